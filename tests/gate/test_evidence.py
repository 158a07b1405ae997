"""The evidence directory of a failed gate, and the reports that refer to it."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING
from xml.etree import ElementTree as ET

import pytest

from tests.cli.masking import mask_measurements
from zabcheck.cli.main import main

if TYPE_CHECKING:
    from typing import Any

    from tests.browser import Page

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
HASTY = '[[check]]\nmodel = "{}"\nvariant = "hasty"\nexpect = "{}"\n'
TINY = 'model = "zab"\nservers = 2\ntimeouts = 0\ntransactions = 1\nepochs = 1\nrestarts = 0\n'
MODEL = "a 'b' ünd.py"


@pytest.fixture(autouse=True)
def _project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "ci").mkdir()
    shutil.copy(ROOT / "tests/model/two_phase_commit.py", tmp_path / "ci" / MODEL)
    monkeypatch.chdir(tmp_path)


def run_gate(text: str, *options: str) -> tuple[int, list[dict[str, Any]]]:
    Path("ci/zabcheck.toml").write_text(text, encoding="utf-8")
    status = main(["gate", "ci/zabcheck.toml", "--json", "gate.json", "--quiet", *options])
    return status, json.loads(Path("gate.json").read_bytes())["cells"]


def list_names(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


def test_each_failed_check_gets_replayable_evidence(capsys: pytest.CaptureFixture[str], golden) -> None:
    text = HASTY.format(MODEL, "holds") + f'[[check]]\n{TINY}property = "Integrity"\nexpect = "holds"\n'
    text += f'[[check]]\n{TINY}expect = "violated by Integrity"\n'
    status, (violated, passed, held) = run_gate(text, "--junit", "gate.xml")
    assert status == 1
    assert passed["evidence"] is None
    folder = Path(violated["evidence"])
    assert folder.parent == Path("ci/zabcheck-evidence")
    assert list_names(folder.parent) == {".gitignore", "index.html", folder.name, Path(held["evidence"]).name}
    assert list_names(folder) == {"README.txt", "page.html", "picture.svg", "run.json"}
    assert list_names(Path(held["evidence"])) == {"README.txt"}

    readme = (folder / "README.txt").read_text(encoding="utf-8")
    command = """cd ci && zabcheck check 'a '"'"'b'"'"' ünd.py' --variant hasty"""
    assert f": {command}\n" in readme
    golden(mask_measurements(readme))
    failure = ET.parse("gate.xml").find(".//failure")  # noqa: S314 - trusted output
    assert failure is not None
    assert command in (failure.text or "")
    assert str(folder) in (failure.text or "")
    assert main(["gate", "ci/zabcheck.toml"]) == 1
    assert "ci/zabcheck-evidence" in capsys.readouterr().out


@pytest.mark.parametrize(
    "command", ["gate ci/zabcheck.toml", "check ci/reads.py --variant hasty --evidence out/a"]
)
def test_the_replay_command_works_in_the_evidence_folder(command: str) -> None:
    Path("ci/reads.py").write_text(
        Path("ci", MODEL).read_text("utf-8") + "\nopen('data.txt').close()\n", "utf-8"
    )
    Path("ci/zabcheck.toml").write_text(HASTY.format("reads.py", "holds"), encoding="utf-8")
    Path("ci/data.txt" if command.startswith("gate") else "data.txt").touch()
    assert main(command.split()) == 1
    (readme,) = Path().rglob("README.txt")
    (replay,) = re.findall(r"replay it with `(.*)`", readme.read_text(encoding="utf-8"))
    script = f'zabcheck() {{ {shlex.quote(sys.executable)} -m zabcheck "$@"; }}; {replay}'
    done = subprocess.run(
        ["sh", "-c", script], cwd=readme.parent, capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stdout.partition(":")[0]) == (1, "violated"), done.stderr


def test_text_that_looks_like_a_report_stays_text() -> None:
    model = Path("ci", MODEL)
    sentence = "No resource manager has committed while another has aborted"
    model.write_text(model.read_text("utf-8").replace(sentence, "Reproduce: it"), "utf-8")
    assert run_gate(HASTY.format(MODEL, "holds"), "--junit", "gate.xml")[0] == 1
    details = ET.parse("gate.xml").findtext(".//failure")  # noqa: S314 - trusted output
    assert "Reproduce: it" in " ".join(details.split())
    assert details.count("cd ci && ") == 1


def test_file_name_cannot_inject_workflow_commands(capsys: pytest.CaptureFixture[str]) -> None:
    shutil.copy(Path("ci", MODEL), "ci/a\n::error::b.py")
    assert run_gate(HASTY.format("a\\n::error::b.py", "holds"))[0] == 1
    assert main(["gate", "ci/zabcheck.toml"]) == 1
    assert not [line for line in capsys.readouterr().out.splitlines() if line.lstrip().startswith("::")]


def test_next_run_replaces_or_removes_evidence(capsys: pytest.CaptureFixture[str]) -> None:
    cached = HASTY.format("two-phase-commit", "holds")
    run_gate(cached)
    evidence = Path("ci/zabcheck-evidence")
    first = {file: file.read_bytes() for file in evidence.rglob("*") if file.is_file()}
    run_gate(cached)
    assert {file: file.read_bytes() for file in evidence.rglob("*") if file.is_file()} == first, (
        "the cached evidence differs"
    )
    assert run_gate(HASTY.format(MODEL, "violated by consistent"))[0] == 0
    assert not evidence.exists()
    run_gate(HASTY.format(MODEL, "holds"))
    assert main(["gate", "ci/zabcheck.toml", "--list"]) == 0
    assert evidence.exists()
    Path("ci/zabcheck.toml").write_text("[[check]\n", encoding="utf-8")
    assert main(["gate", "ci/zabcheck.toml"]) == 2
    assert not evidence.exists()
    capsys.readouterr()


def test_evidence_directory_comes_from_file_or_option(capsys: pytest.CaptureFixture[str], golden) -> None:
    text = f'evidence = "out/of"\n{HASTY.format(MODEL, "holds")}'
    assert run_gate(text)[1][0]["evidence"].startswith("ci/out/of/1-")
    assert run_gate(text, "--evidence", "mine")[1][0]["evidence"].startswith("mine/1-")
    Path("ci/out/of/precious").touch()
    Path("ci/out/of/.gitignore").unlink()
    capsys.readouterr()
    assert main(["gate", "ci/zabcheck.toml"]) == 2
    golden(capsys.readouterr().err)
    assert Path("ci/out/of/precious").exists()


def test_rejected_recording_exports_its_events(capsys: pytest.CaptureFixture[str]) -> None:
    """The exported events violate the same properties as the original recording."""
    shutil.copy(ROOT / "src/zabcheck/recordings/lost-write.zip", "ci")
    status, (cell,) = run_gate('[[validate]]\nrecordings = "*.zip"\nexpect = "conforms"\n')
    assert status == 1
    folder = Path(cell["evidence"])
    assert list_names(folder) == {"README.txt", "page.html", "picture.svg", "events.jsonl"}
    violated = []
    for recording in ("ci/lost-write.zip", str(folder / "events.jsonl")):
        assert main(["validate", recording, "--json", "v.json", "--quiet"]) == 1
        properties = json.loads(Path("v.json").read_bytes())["properties"]
        violated.append({name for name, verdict in properties.items() if verdict == "violated"})
    assert violated[0] == violated[1]
    capsys.readouterr()


@pytest.mark.parametrize(
    ("scheme", "width"), [("light", 1280), pytest.param("dark", 375, marks=pytest.mark.long)]
)
def test_index_page_is_accessible_and_links_to_checks(
    page: Page, tmp_path: Path, scheme: Any, width: int
) -> None:
    run_gate(HASTY.format(MODEL, "holds") + f'[[check]]\n{TINY}expect = "violated by Integrity"\n')
    page.tab.emulate_media(color_scheme=scheme)
    page.tab.set_viewport_size({"width": width, "height": 800})
    tab = page.open((tmp_path / "ci/zabcheck-evidence/index.html").as_uri())
    assert tab.locator("h2").count() == 2
    assert tab.evaluate("document.querySelector('img').naturalWidth") > 0
    assert page.axe() == []
    assert tab.evaluate("document.documentElement.scrollWidth <= innerWidth")
    tab.locator("a").first.click()
    assert "consistent" in tab.locator("h1").inner_text()
