"""Each branch of ``protocol/`` is taken by a search of the standard suite, or is listed with a reason."""

import json
import runpy
import tomllib
from pathlib import Path

import pytest

from tests.checker.agreement import needs_core

LIST = Path(__file__).with_name("untaken_branches.toml")
SCRIPT = Path(__file__).parents[3] / "benchmarks/_suite_coverage.py"


@needs_core
@pytest.mark.slow
def test_exactly_the_listed_branches_are_untaken():
    pytest.importorskip("coverage")
    groups = tomllib.loads(LIST.read_text(encoding="utf-8"))["group"]
    listed = [name for group in groups for name in group["branches"]]
    assert all(group["reason"] and group["branches"] for group in groups)
    assert len(listed) == len(set(listed))
    script = runpy.run_path(str(SCRIPT))
    is_taken = dict(script["list_branches"](script["measure_suite"]()))
    changes = {
        "add, with a reason": [name for name, taken in is_taken.items() if not taken and name not in listed],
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
