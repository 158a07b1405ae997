"""Decides which known bug, if any, a report names for a symptom.

A rule names the bug that typically produces what it saw. That is only a candidate: the server at fault must have run
a release that has the bug when the fault can have happened.

An unknown release may have any bug. A vendor's build counts as its base release, so a report may name a bug that the
vendor has fixed.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import structs

from zabcheck.checker import UsageError
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges, resolve_release
from zabcheck.traces.event import Loaded, Started, SyncReceived, Warned
from zabcheck.traces.results.details.anomalies import AckBeforeNewleader
from zabcheck.traces.symptoms import SYMPTOMS, Impact

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Anomaly, Finding
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

# A candidate only for a server that was seen to rejoin after a failed write.
FAILED_WRITE_BUG = "ZOOKEEPER-4882"
# By the bug that a rule names: all bugs with that symptom, the most specific first.
CANDIDATES_BY_BUG = {
    "ZOOKEEPER-4646": (FAILED_WRITE_BUG, "ZOOKEEPER-4646", "ZOOKEEPER-3911"),
    "ZOOKEEPER-4541": (FAILED_WRITE_BUG, "ZOOKEEPER-4541"),
}


def may_have_bug(release: str, name: str) -> bool:
    """Return whether the catalog lets a release, as a server logs it, have a bug."""
    try:
        release, _ = resolve_release(release)
    except UsageError:
        # A release before 3.4 or after 3.x can still be compared with the affected ranges.
        if not re.match(r"\d+\.\d", release):
            return True
    bug = find_bug(name)
    # No server runs `FIXED`. It is the model's release, into which any bug can be injected.
    return bug is None or release == FIXED or is_in_ranges(release, bug.affects)


def _select_processes(starts: Sequence[Started], events: Sequence[Base]) -> Sequence[Started]:
    """Return the starts of those of a server's processes that may have caused the events."""
    tracks = {start.track for start in starts}
    if own := [event for event in events if {event.track} == tracks]:
        first = min(own, key=lambda event: event.seq)
        # The data that a process loads was written by the one before.
        begin = sum(start.seq <= first.seq for start in starts) - 1 - isinstance(first, (Started, Loaded))
        return [start for start in starts[max(begin, 0) :] if start.seq <= max(event.seq for event in own)]
    # Only times relate the log to other sources. A process that ended before their first event is not at fault.
    time = min((event.wall for event in events if event.wall), default=0)
    return starts[sum((start.wall or time) < time for start in starts[1:]) :]


class KnownBugs:
    """Collects the releases that each server ran, and replaces or removes the bugs that they do not have."""

    def __init__(self, context: ValidationContext) -> None:
        self._members = context.members
        self._reports = context.inventory.reports
        self._starts: defaultdict[int | None, list[Started]] = defaultdict(list)
        self._has_failed_write: set[int | None] = set()  # in the current process
        self._rejoined_after_failed_write: set[int | None] = set()

    def get_handlers(self) -> EventHandlers:
        return {Started: self._on_started, Warned: self._on_warned, SyncReceived: self._on_sync_received}

    def _on_started(self, event: Started) -> None:
        self._has_failed_write.discard(event.server)
        self._starts[event.server].append(event)

    def _on_warned(self, event: Warned) -> None:
        if SYMPTOMS[event.symptom].impact is Impact.FAILED_WRITE:
            self._has_failed_write.add(event.server)

    def _on_sync_received(self, event: SyncReceived) -> None:
        if event.server in self._has_failed_write:
            self._rejoined_after_failed_write.add(event.server)

    def choose(self, name: str | None, *sids: int | None, events: Sequence[Base] = ()) -> str | None:
        """Return the first bug with the symptom of ``name`` that one of these servers may have had at ``events``."""
        for bug in CANDIDATES_BY_BUG.get(name, (name,)) if name else ():
            suspects = self._rejoined_after_failed_write & {*sids} if bug == FAILED_WRITE_BUG else sids
            if any(self._may_have(sid, bug, events) for sid in suspects):
                return bug
        return None

    def _may_have(self, sid: int | None, bug: str, events: Sequence[Base]) -> bool:
        """Judge a server by its releases at the events, else by any of its own, else by those of the ensemble."""
        stated = set() if self._members.is_release_assumed else {self._members.release}
        releases = (
            {start.release for start in _select_processes(self._starts[sid], events) if start.release}
            or self._list_releases(sid)
            or stated.union(*map(self._list_releases, {*self._starts, *self._reports}))
        )
        return not releases or any(may_have_bug(release, bug) for release in releases)

    def _list_releases(self, sid: int | None) -> set[str]:
        """Return the releases in a server's log and probe."""
        sources = (*self._starts[sid], self._reports.get(sid or 0))
        return {source.release for source in sources if source and source.release}

    def revise_finding(self, finding: Finding) -> Finding:
        return replace(
            finding, known_bug=self.choose(finding.known_bug, finding.server, events=finding.events)
        )

    def revise_anomaly(self, anomaly: Anomaly) -> Anomaly:
        if not isinstance(detail := anomaly.detail, AckBeforeNewleader):
            return anomaly
        bug = self.choose(detail.known_bug, detail.learner, events=anomaly.events)
        return replace(anomaly, detail=structs.replace(detail, known_bug=bug))

    def revise_incident(self, incident: Incident) -> Incident:
        if stall := incident.stall:
            stall = replace(stall, known_bug=self.choose(stall.known_bug, *stall.running))
        disks = (
            replace(each, known_bug=self.choose(each.known_bug, each.server)) for each in incident.replaced
        )
        incident = replace(incident, stall=stall, replaced=tuple(disks))
        if not (split := incident.split_brain):
            return incident
        sids = (sid for leader, followers in split.groups for sid in (leader, *followers))
        return replace(incident, split_brain=replace(split, known_bug=self.choose(split.known_bug, *sids)))
