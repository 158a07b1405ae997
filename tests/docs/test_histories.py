"""A gate file and a pytest marker pass the guide's history, and fail it under the strict model."""

import re
from pathlib import Path

import pytest

from zabcheck.cli.main import main

pytestmark = pytest.mark.slow


PAGE = (Path(__file__).parents[2] / "docs/guides/validating-your-service.md").read_text(encoding="utf-8")
_, GUIDE = PAGE.split("\n## Histories\n")
(HISTORY,) = re.findall(r"```clojure\n(.*?)```", GUIDE, re.DOTALL)
(SETTING,) = re.findall(r"`(consistency = .*?)`", GUIDE)
GATE = f'[[validate]]\nrecordings = "*.edn"\n{SETTING}\nexpect = "conforms"\n'
TEST = f"""\
import pytest

@pytest.mark.recordings("*.edn", {SETTING})
def test_the_history_is_consistent(recording):
    recording.conforms()
"""


@pytest.fixture(autouse=True)
def _write_history(pytester, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(pytester.path / "cache"))
    (pytester.path / "history.edn").write_text(HISTORY)


def test_the_gate_example(capsys):
    strict = GATE.replace("zookeeper", "linearizable")
    Path("zabcheck.toml").write_text(GATE + strict.replace("conforms", "violates Linearizability") + strict)
    assert main(["gate"]) == 1
    assert "1 failed, 2 passed" in capsys.readouterr().out
    (evidence,) = Path("zabcheck-evidence").glob("*/*.html")
    assert 'class="blocked"' in evidence.read_text(encoding="utf-8")


def test_the_pytest_example(pytester):
    pytester.makepyfile(
        test_zookeeper=TEST.replace("*", f"{pytester.path}/*"),
        test_strict=TEST.replace("zookeeper", "linearizable"),
    )
    result = pytester.runpytest_inprocess("-p", "no:cacheprovider")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(
        ["*process 2: read 1 cannot follow", "*history.edn --consistency linearizable"]
    )
