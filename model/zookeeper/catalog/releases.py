"""The releases of ZooKeeper as sets of switches: their known bugs, and the other differences between their tags."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper.catalog.bugs import BUGS
from zabcheck.model.zookeeper.catalog.switches import Switches, format_switch_value, switched
from zabcheck.model.zookeeper.catalog.versions import FIXED, RELEASE_NAMES, is_in_ranges

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.catalog.bugs import Bug

SWITCHES_BY_RANGE = {
    "3.4.0-3.4.9, 3.5.0-3.5.2": "newleader=3.4.0 diff-takes-snapshot=yes retains-database=no",
    "3.4.10-3.4.14, 3.5.3-3.5.9, 3.6.0-3.6.2": "newleader=3.4.0",
    "3.5.10, 3.6.3-3.8.4, 3.9.0-3.9.1": "newleader=zookeeper-3911",
    "3.8.5-3.8.6, 3.9.2": "newleader=zookeeper-4785",
    "3.4.0-3.5.9, 3.6.0-3.6.2": "log-thread=stopped-after",
    "3.4.0-3.4.5, 3.5.0-3.5.4": "vote-equality=strict",
    "3.4.0-3.4.14": "respects-epochs=no sends-log=no",
    "3.4.0-3.4.3": "empty-diff-always=no",
    "3.4.6-3.4.14": "saves-before-leading=no truncs-snapshots=no",
}
"""Differences between releases besides known bugs, and the value of a switch in which several bugs meet."""


def list_release_bugs(release: str) -> tuple[Bug, ...]:
    """The known bugs of a release."""
    return tuple(bug for bug in BUGS if release != FIXED and is_in_ranges(release, bug.affects))


def find_upgrade_target(release: str) -> str | None:
    """The first later release that has none but open bugs, or ``None`` where that is so already."""
    later = RELEASE_NAMES[RELEASE_NAMES.index(release) :]
    first = next(name for name in later if all(bug.is_open for bug in list_release_bugs(name)))
    return None if first == release else first


def _build_switches(release: str) -> Switches:
    changes: dict[str, Any] = {}
    for bug in list_release_bugs(release):
        changes |= bug.switches
    for ranges, behaviour in SWITCHES_BY_RANGE.items():
        if release != FIXED and is_in_ranges(release, ranges):
            changes |= switched(behaviour)
    return dataclasses.replace(Switches(), **changes)


RELEASE_SWITCHES = {name: _build_switches(name) for name in RELEASE_NAMES}
"""The switches of each release, oldest first."""
DEFAULT_RELEASE = "3.9.4"
"""The release that is asked about where none is named."""


def describe_releases() -> list[dict[str, Any]]:
    """Every release as plain data: the one that it behaves like, its bugs, the one to take instead, its switches."""
    fixed, listed = RELEASE_SWITCHES[FIXED], []
    first: dict[tuple[str, Switches], str] = {}
    for name, switches in RELEASE_SWITCHES.items():
        same = first.setdefault((name.rpartition(".")[0] or name, switches), name)
        values = {f.name: getattr(switches, f.name) for f in dataclasses.fields(switches)}
        aliases = {"log_writes_fail": not switches.stops_when_log_fails}
        listed.append(
            {
                "name": name,
                "same_as": None if same == name else same,
                "bugs": [bug.name for bug in list_release_bugs(name)],
                "upgrade_to": find_upgrade_target(name),
                "differs": {k: format_switch_value(v) for k, v in values.items() if v != getattr(fixed, k)},
                "switches": {k: format_switch_value(v) for k, v in (values | aliases).items()},
            }
        )
    return listed
