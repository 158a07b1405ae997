"""Combines the servers' absences and the intervals without a leader into disruptions, each with its causes."""

import math
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS, Absence, list_absences
from zabcheck.traces.disruptions.clues import AbsenceEvidence, Clue, EnsembleEvidence, Weight
from zabcheck.traces.disruptions.evidence import ServerEvidence
from zabcheck.traces.disruptions.next_step import Advisor
from zabcheck.traces.disruptions.selection import list_clues, merge_clues, merge_errors, select_clues
from zabcheck.traces.history.journal import Journal
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.history.server import ServerHistory
from zabcheck.traces.incidents.timeline import LOOKBACK_SECONDS
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.disruption import Cause, CauseKind, Disruption, DisruptionScope
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.inventory import ServerInventory
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.timeline import LeaderlessInterval

STALL_EFFECTS = (CauseKind.OTHER, CauseKind.SERVER_STOPPED)


def add_disruptions(
    outcome: Outcome,
    histories: Mapping[int, ServerHistory],
    journals: Mapping[int, Journal],
    intervals: Sequence[LeaderlessInterval],
    members: RecordedEnsemble,
    inventory: ServerInventory,
    disk_zxids: Mapping[int, int],
    *,
    omits_past: bool = False,
) -> Outcome:
    """Return the outcome with its incident's disruptions, each with the remedy for its cause, and the other errors."""
    if (incident := outcome.incident) is None:
        return outcome
    if intervals and intervals[-1].is_recurring:
        # The intervals within a crash loop are parts of the ongoing disruption.
        intervals = [each for each in intervals if each.end <= (incident.outage_start or math.inf)]

    def read_last_sign(sid: int) -> float | None:
        history = histories.get(sid) or ServerHistory(sid)
        if history.probe and not history.is_down:
            return math.inf
        return inventory.read_last_line_time(sid) or history.log_end_time

    servers = {
        sid: ServerEvidence(
            histories.get(sid) or ServerHistory(sid),
            journals.get(sid) or Journal(),
            partial(read_last_sign, sid),
        )
        for sid in sorted({*histories, *members.sids, *incident.out})
    }
    # The incident has already told the shutdown of an ensemble from a failure.
    serving = () if incident.is_outage else (incident.leader, *incident.followers)
    absences = {
        sid: [
            item
            for item in list_absences(server, servers, intervals)
            if not (item.is_ongoing and sid in serving)
        ]
        for sid, server in servers.items()
    }
    ensemble = EnsembleEvidence(servers, absences, members.voters)
    is_only_outage = outcome.status is Status.OUTAGE and not outcome.problems
    advisor = Advisor(incident, histories, members, inventory.ports, disk_zxids, is_only_outage)
    finder = _DisruptionFinder(
        ensemble, advisor, [interval for interval in intervals if not interval.is_ongoing]
    )
    past = () if omits_past else finder.list_past()
    disruptions = (
        *sorted(past, key=lambda item: item.start or 0),
        *finder.list_ongoing(),
        *map(_build_duplicate_id, sorted(inventory.duplicate_ids)),
    )
    listed = {error.identity for disruption in disruptions for error in disruption.errors}
    errors = (error for server in servers.values() for error in server.list_errors(-math.inf, math.inf))
    other_errors = tuple(error for error in errors if error.identity not in listed)
    return replace(outcome, incident=replace(incident, disruptions=disruptions, other_errors=other_errors))


def _build_duplicate_id(sid: int) -> Disruption:
    """Return the disruption of servers that share an id. Their logs do not show which of them serves when."""
    return Disruption(
        DisruptionScope.EXCERPT,
        (sid,),
        None,
        None,
        is_ongoing=True,
        is_startup=False,
        causes=(Cause(CauseKind.DUPLICATE_ID, (sid,)),),
        errors=(),
        advice=Advice(AdviceKind.ASSIGN_UNIQUE_IDS, sid),
    )


class _DisruptionFinder:
    def __init__(
        self, ensemble: EnsembleEvidence, advisor: Advisor, past: Sequence[LeaderlessInterval]
    ) -> None:
        self._ensemble, self._advisor, self._incident = ensemble, advisor, advisor.incident
        self._last_election = past[-1].end if past else -math.inf
        self._intervals = [
            item for item in past if not (item.is_startup and item.seconds < ELECTION_GRACE_SECONDS)
        ]
        self._get_case = cache(lambda absence: AbsenceEvidence(absence, ensemble))
        self._get_clues = cache(lambda absence: list_clues(self._get_case(absence)))

    def list_past(self) -> Iterator[Disruption]:
        """Yield the intervals without a leader, and the absences that were more than a part in those."""
        ensemble = self._ensemble
        for interval in self._intervals:
            absences = [
                absence
                for sid in ensemble.servers
                for absence in ensemble.list_absences(sid, interval.start, interval.end)
                if sid in ensemble.voters or self._is_routine(absence)
            ]
            # The loss of the leader does not explain why an election took longer.
            election = interval if interval.seconds < ELECTION_GRACE_SECONDS else None
            disruption = self._build(
                DisruptionScope.ENSEMBLE, absences, interval.start, interval.end, election
            )
            yield replace(disruption, is_startup=interval.is_startup)
        absences = [item for items in ensemble.absences.values() for item in items if not item.is_ongoing]
        yield from self._build_for_servers(item for item in absences if not self._is_routine(item))

    def _is_routine(self, absence: Absence) -> bool:
        """Return whether an absence is an ordinary first start, or only the server's part in an election."""
        if absence.is_startup and not any(
            clue.weight is Weight.DECISIVE and absence.server in clue.servers
            for clue in self._get_clues(absence)
        ):
            return True
        index = bisect_left(self._intervals, absence.start, key=lambda interval: interval.end)
        return any(
            interval.start - ELECTION_GRACE_SECONDS <= absence.start
            and absence.end <= interval.end + ELECTION_GRACE_SECONDS
            for interval in self._intervals[index : index + 1]
        )

    def list_ongoing(self) -> Iterator[Disruption]:
        """Yield the outage, or else the absences at the end of the logs and the errors of an excerpt."""
        incident, servers = self._incident, self._ensemble.servers
        if incident.is_outage:
            absences = list(map(self._get_last_absence, servers))
            yield self._build(DisruptionScope.ENSEMBLE, absences, incident.outage_start, math.inf)
            return
        is_partial = incident.leader is None or any(server.log_end is None for server in servers.values())
        uncertain = servers.keys() if is_partial else {item.server for item in incident.unaccounted}
        absent: list[Absence] = []
        excerpt: list[Absence] = []
        for absence in map(self._get_last_absence, servers):
            sid, is_known = absence.server, absence in self._ensemble.absences[absence.server]
            if (
                sid in incident.out
                or (is_known and (absence.is_silent or sid not in uncertain))
                or sid in incident.down
            ):
                absent.append(absence)
            elif sid in uncertain:
                excerpt.append(absence)
        excerpt = [
            each for each in excerpt if self._needs_next_step(each, {other.server for other in absent})
        ]
        # The first server of a shutdown is not missing.
        missing = {
            *incident.missing_voters,
            *incident.down,
            *(sid for sid, _ in incident.parted if sid not in self._ensemble.voters),
        }
        for disruption in self._build_for_servers(absent):
            is_failure = any(cause.kind is not CauseKind.SERVER_STOPPED for cause in disruption.causes)
            is_missing = bool(disruption.causes) and (
                incident.leader is None or not missing.isdisjoint(disruption.servers)
            )
            if is_failure or is_missing or not set(disruption.servers).isdisjoint(incident.out):
                yield disruption
        if excerpt:
            yield self._build(DisruptionScope.EXCERPT, excerpt, None, math.inf)

    def _get_last_absence(self, sid: int) -> Absence:
        """Return the server's ongoing absence or, if its log shows none, the time since its last one."""
        absences = self._ensemble.absences[sid]
        if absences and absences[-1].is_ongoing:
            return absences[-1]
        start = max(absences[-1].end if absences else -math.inf, self._last_election)
        if self._incident.is_outage or sid in self._incident.down:
            # The server has served, so the errors of long before are not the reason.
            end = self._incident.outage_start or self._ensemble.servers[sid].log_end or -math.inf
            start = max(start, end - LOOKBACK_SECONDS)
        return Absence(sid, start, is_start_known=False)

    def _needs_next_step(self, absence: Absence, absent: set[int]) -> bool:
        """Return whether the end of a log has an error that does not concern the ``absent`` servers.

        For a server that serves, it must be a recognized error.
        """
        is_serving = absence.server in (self._incident.leader, *self._incident.followers)
        clues = (clue for clue in self._get_clues(absence) if absent.isdisjoint(clue.servers))
        return any(not is_serving or clue.weight < Weight.CONSEQUENCE for clue in clues)

    def _build_for_servers(self, absences: Iterable[Absence]) -> Iterator[Disruption]:
        """Yield a disruption for each group of absences that began together."""
        groups: list[list[Absence]] = []
        for absence in sorted(absences, key=lambda absence: absence.start):
            if (
                groups
                and absence.start <= groups[-1][0].start + NOTICE_SECONDS
                and all(absence.server != other.server for other in groups[-1])
            ):
                groups[-1].append(absence)
            else:
                groups.append([absence])
        for group in groups:
            start = group[0].start if group[0].is_start_known else None
            yield self._build(DisruptionScope.SERVER, group, start, max(absence.end for absence in group))

    def _build(
        self,
        scope: DisruptionScope,
        absences: Sequence[Absence],
        start: float | None,
        end: float,
        election: LeaderlessInterval | None = None,
    ) -> Disruption:
        sids, is_ongoing = tuple(sorted({absence.server for absence in absences})), math.isinf(end)
        is_startup = bool(absences) and all(absence.is_startup for absence in absences)
        clues = [
            clue
            for absence in absences
            for clue in self._get_clues(absence)
            if clue.since <= end + NOTICE_SECONDS
            and (is_ongoing or not is_startup or clue.weight is Weight.DECISIVE)
        ]
        if scope is not DisruptionScope.EXCERPT:
            clues = [
                clue
                for clue in clues
                if clue.kind is not CauseKind.CLIENT_REJECTED and clue.weight is not Weight.ROUTINE
            ]
        damaged = {damage.server for damage in self._incident.damages}.intersection(sids)
        if is_ongoing:
            clues += (
                Clue(CauseKind.DAMAGED_DATA, AdviceKind.BACK_UP_BEFORE_REPAIR, (sid,), 0)
                for sid in sorted(damaged)
            )
        groups = select_clues(clues, sids if scope is DisruptionScope.SERVER else None, election)
        causes = tuple(map(merge_clues, groups))
        if (stall := self._incident.stall) and is_ongoing and scope is DisruptionScope.ENSEMBLE:
            # For a server that takes part, an unexplained error is a consequence, and a stop is over.
            running = {*stall.running, *stall.joiners}
            others = (each for each in causes if each.kind not in STALL_EFFECTS or {*each.servers} - running)
            causes = (Cause(CauseKind.STALLED_RECONFIG, stall.joiners), *others)
        errors = (
            e
            for absence in absences
            for e in self._get_case(absence).errors
            if e.start <= end + NOTICE_SECONDS
        )
        log_end = max(server.log_end or 0 for server in self._ensemble.servers.values())
        return Disruption(
            scope,
            sids,
            start if start and math.isfinite(start) else None,
            (max(log_end, start or 0) if is_ongoing else end) or None,
            is_ongoing=is_ongoing,
            is_startup=is_startup,
            causes=causes,
            errors=merge_errors((*(error for cause in causes for error in cause.errors), *errors)),
            advice=self._advisor.advise(groups[0] if groups else (), is_ongoing=is_ongoing),
        )
