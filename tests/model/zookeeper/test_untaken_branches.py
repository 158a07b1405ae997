"""Each branch of ``protocol/`` and ``state/storage.py`` is taken by a search of the standard suite, or has a reason."""

import json
import runpy
import tomllib
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core
from zabcheck.model.zookeeper.presets.suite import SCOPES

LIST = Path(__file__).with_name("untaken_branches.toml")
SCRIPT = Path(__file__).parents[3] / "benchmarks/_suite_coverage.py"


@pytest.mark.slow
@pytest.mark.long_cases("all scopes")
@needs_core
@pytest.mark.parametrize("count", [1, len(SCOPES)], ids=["first scope", "all scopes"])
def test_exactly_the_listed_branches_are_untaken(count):
    pytest.importorskip("coverage")
    groups = tomllib.loads(LIST.read_text(encoding="utf-8"))["group"]
    listed = [name for group in groups for name in group["branches"]]
    assert all(group["reason"] and group["branches"] for group in groups)
    assert len(listed) == len(set(listed))
    script = runpy.run_path(str(SCRIPT))
    scopes = script["measure_suite"](script["PACKAGE"], count)
    assert len(scopes) == count
    is_taken = dict(script["list_branches"](scopes))
    assert any(is_taken.values())
    untaken = [name for name, taken in is_taken.items() if not taken] if count == len(SCOPES) else []
    changes = {
        "add, with a reason": [name for name in untaken if name not in listed],
        "remove, as taken": [name for name in listed if is_taken.get(name)],
        "remove, as gone": [name for name in listed if name not in is_taken],
    }
    lines = [
        f"In {LIST.name}, {change}:" + "".join(f"\n    {json.dumps(name)}," for name in names)
        for change, names in changes.items()
        if names
    ]
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)
