"""A pytest plugin that puts each case in one tier, by its markers. docs/development/testing.md describes the tiers.

The code tier has the first two slow cases of each function, and those that compare with a recorded file. The other slow
cases are the sweeps. Other markers than `long` apply to a whole function or file. An unknown id in `long_cases` or
`long_except` is an error.
"""

from collections import Counter
from enum import Enum

import pytest

CODE_CASES = 2
"""How many slow cases of a function are in the code tier. Two cover a test that runs on both engines."""


class Tier(Enum):
    QUICK = "quick"
    CODE = "code"
    SWEEPS = "sweeps"
    SYSTEM = "system"
    LONG = "long"


SELECTIONS = {tier.value: {tier} for tier in Tier} | {"ci": set(Tier) - {Tier.LONG}}
TIER = pytest.StashKey[Tier]()


def pytest_addoption(parser):
    parser.addoption("--tier", choices=SELECTIONS, help="run only the cases of this tier; ci is all but long")


def mark_long_cases(name, cases):
    """Turn the ``long_cases`` or ``long_except`` of one function into ``long`` on its cases."""
    marker = cases[0].get_closest_marker("long_cases") or cases[0].get_closest_marker("long_except")
    if marker is None:
        return
    by_id = {case.callspec.id: case for case in cases if hasattr(case, "callspec")}
    if unknown := set(marker.args) - by_id.keys():
        raise pytest.Collector.CollectError(
            f"{name} has no case {min(unknown)!r}; give {marker.name} some of these ids: {list(by_id)}"
        )
    for case_id in marker.args if marker.name == "long_cases" else by_id.keys() - marker.args:
        by_id[case_id].add_marker("long")


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(name):
    """See all cases of a function, even if the command line selects only some."""
    cases = yield
    if isinstance(cases, list) and cases:
        mark_long_cases(name, cases)
        if all(case.get_closest_marker("long") for case in cases):
            raise pytest.Collector.CollectError(
                f"every case of {name} is long, so CI would run none; add a small case"
            )
    return cases


@pytest.hookimpl(tryfirst=True)  # before -m and -k, so that the tiers do not depend on them
def pytest_collection_modifyitems(config, items):
    slow_cases = Counter()
    for item in items:
        markers = {marker.name for marker in item.iter_markers()}
        if "long" in markers:
            item.stash[TIER] = Tier.LONG
        elif markers & {"system", "servers", "browser"}:
            item.stash[TIER] = Tier.SYSTEM
        elif "slow" in markers:
            function = item.nodeid.partition("[")[0]
            slow_cases[function] += 1
            is_code = slow_cases[function] <= CODE_CASES or "golden" in markers
            item.stash[TIER] = Tier.CODE if is_code else Tier.SWEEPS
        else:
            item.stash[TIER] = Tier.QUICK
    if tiers := SELECTIONS.get(config.getoption("tier")):
        config.hook.pytest_deselected(items=[item for item in items if item.stash[TIER] not in tiers])
        items[:] = [item for item in items if item.stash[TIER] in tiers]
