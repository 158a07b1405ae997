"""The releases of ZooKeeper as sets of switches: their known bugs, and the other differences between their tags."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

from zabcheck.model.zookeeper.catalog.bugs import BUGS
from zabcheck.model.zookeeper.catalog.switches import Switches, shown, switched
from zabcheck.model.zookeeper.catalog.versions import FIXED, RELEASED, is_among

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.catalog.bugs import Bug

BEHAVIOURS = {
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


def bugs_of(release: str) -> tuple[Bug, ...]:
    """The known bugs of a release."""
    return tuple(bug for bug in BUGS if release != FIXED and is_among(release, bug.affects))


def upgrade_from(release: str) -> str | None:
    """The first later release that has none but open bugs, or ``None`` where that is so already."""
    later = RELEASED[RELEASED.index(release) :]
    first = next(name for name in later if all(bug.is_open for bug in bugs_of(name)))
    return None if first == release else first


def _switches(release: str) -> Switches:
    changes: dict[str, Any] = {}
    for bug in bugs_of(release):
        changes |= bug.switches
    for ranges, behaviour in BEHAVIOURS.items():
        if release != FIXED and is_among(release, ranges):
            changes |= switched(behaviour)
    return dataclasses.replace(Switches(), **changes)


RELEASES = {name: _switches(name) for name in RELEASED}
"""The switches of each release, oldest first."""
DEFAULT = "3.9.4"
"""The release that is asked about where none is named."""


def described() -> list[dict[str, Any]]:
    """Every release as plain data: the one that it behaves like, its bugs, the one to take instead, its switches."""
    fixed, listed = RELEASES[FIXED], []
    first: dict[tuple[str, Switches], str] = {}
    for name, switches in RELEASES.items():
        same = first.setdefault((name.rpartition(".")[0] or name, switches), name)
        values = {f.name: getattr(switches, f.name) for f in dataclasses.fields(switches)}
        aliases = {"log_writes_fail": not switches.stops_when_log_fails}
        listed.append(
            {
                "name": name,
                "same_as": None if same == name else same,
                "bugs": [bug.name for bug in bugs_of(name)],
                "upgrade_to": upgrade_from(name),
                "differs": {k: shown(v) for k, v in values.items() if v != getattr(fixed, k)},
                "switches": {k: shown(v) for k, v in (values | aliases).items()},
            }
        )
    return listed
