"""A pytest plugin that selects the cases of `make test` and of a CI run, by their markers and recorded durations.

Every case is in one tier. `make test` runs the quick tier. CI then runs the standard tier and one slot of the
rotating tier. A case without a recorded duration counts as free, so CI runs a new test on the commit that adds it.
"""

import hashlib
import math
from dataclasses import dataclass
from enum import Enum

import pytest

from tests.durations import get_key, read_durations

MAX_QUICK_SECONDS = 0.1
ROTATE_ABOVE_SECONDS = {"servers": 2.0, "slow": 0.5}
"""Cases with one of these markers rotate, except for the cheap ones."""
MIN_SLOT_SECONDS = 600
"""CPU seconds of each slot, not counting server tests."""
START_FIRST_SECONDS = 60
"""Longer cases start first, so that no worker is left alone with one at the end."""
CODE_FOLDERS = ("model", "checker", "traces", "implementation", "reports", "src/zabcheck", "tests")
CODE_SUFFIXES = (".py", ".c", ".h")


class Tier(Enum):
    QUICK = "quick"
    STANDARD = "standard"
    ROTATING = "rotating"


@dataclass(frozen=True)
class Case:
    key: tuple[str, str]
    markers: frozenset[str]
    seconds: float

    @property
    def tier(self):
        if "quick" in self.markers:
            return Tier.QUICK
        if self.seconds <= MAX_QUICK_SECONDS and self.markers.isdisjoint({"slow", "servers", "browser"}):
            return Tier.QUICK
        rotates = any(self.seconds > ROTATE_ABOVE_SECONDS.get(marker, math.inf) for marker in self.markers)
        return Tier.ROTATING if rotates and "always" not in self.markers else Tier.STANDARD


CASES = pytest.StashKey[list[Case]]()
"""All collected cases, before any is deselected."""
SUMMARY = pytest.StashKey[str]()


def sum_seconds(cases):
    return sum(case.seconds for case in cases)


def balance(cases, count):
    """Partition cases into ``count`` lists of about equal duration (longest processing time first)."""
    parts, seconds = [[] for _ in range(count)], [0.0] * count
    for case in sorted(cases, key=lambda case: (-case.seconds, case.key)):
        shortest = seconds.index(min(seconds))
        parts[shortest].append(case)
        seconds[shortest] += case.seconds
    return parts


def build_slots(cases):
    """Partition the rotating cases into as many slots as can have `MIN_SLOT_SECONDS` each."""
    rotating = [case for case in cases if case.tier is Tier.ROTATING]
    waiting = [case for case in rotating if "servers" in case.markers]
    computing = [case for case in rotating if "servers" not in case.markers]
    count = max(1, int(sum_seconds(computing) // MIN_SLOT_SECONDS))
    while count > 1 and min(map(sum_seconds, balance(computing, count))) < MIN_SLOT_SECONDS:
        count -= 1
    return [a + b for a, b in zip(balance(computing, count), balance(waiting, count), strict=True)]


def hash_code(root):
    """Hash the contents of the source and test files. Docs, commit ids and build products have no effect."""
    paths = (
        path for name in CODE_FOLDERS for path in (root / name).rglob("*") if path.suffix in CODE_SUFFIXES
    )
    digest = hashlib.sha256()
    # A set of resolved paths, because src/zabcheck has symbolic links to the other folders.
    for path in sorted({path.resolve() for path in paths if path.is_file()}):
        digest.update(path.read_bytes())
    return int.from_bytes(digest.digest())


def select_for_ci(config, cases):
    """Return the cases that CI runs after `make test`, and a line that says what it omits."""
    slots = build_slots(cases)
    number = config.getoption("slot")
    if number is None:
        number = hash_code(config.rootpath) % len(slots) + 1
    slot = slots[(number - 1) % len(slots)]
    omitted = sum(map(len, slots)) - len(slot)
    summary = (
        f"rotation: slot {(number - 1) % len(slots) + 1} of {len(slots)}, with {len(slot):,} cases; "
        f"this CI run omits {omitted:,} of {len(cases):,} cases"
    )
    return {*slot, *(case for case in cases if case.tier is Tier.STANDARD)}, summary


def pytest_addoption(parser):
    parser.addoption(
        "--tier", choices=("quick", "ci"), help="run the cases of `make test`, or those that CI runs after it"
    )
    parser.addoption("--slot", type=int, help="with --tier ci, run this slot in place of the code's own")


@pytest.hookimpl(tryfirst=True)  # before -m and -k, so that the slots do not depend on them
def pytest_collection_modifyitems(config, items):
    durations = read_durations(config.rootpath)
    cases = config.stash[CASES] = [
        Case(key, frozenset(marker.name for marker in item.iter_markers()), durations.get(key, 0.0))
        for item, key in zip(items, map(get_key, items), strict=True)
    ]
    match config.getoption("tier"):
        case "quick":
            selected = {case for case in cases if case.tier is Tier.QUICK}
            summary = f"quick tier: {len(selected):,} of {len(cases):,} cases; `make test-all` runs them all"
        case "ci":
            selected, summary = select_for_ci(config, cases)
        case _:
            return
    config.stash[SUMMARY] = getattr(config, "workeroutput", {})["tier"] = summary
    pairs = sorted(zip(items, cases, strict=True), key=lambda pair: pair[1].seconds < START_FIRST_SECONDS)
    config.hook.pytest_deselected(items=[item for item, case in pairs if case not in selected])
    items[:] = [item for item, case in pairs if case in selected]


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node):
    """Under xdist only the workers collect, so take the summary from them."""
    if summary := getattr(node, "workeroutput", {}).get("tier"):
        node.config.stash[SUMMARY] = summary


def pytest_terminal_summary(terminalreporter, config):
    if SUMMARY in config.stash:
        terminalreporter.write_line(config.stash[SUMMARY])
