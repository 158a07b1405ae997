"""The evidence that bears on one absence, and the clues to its causes."""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.disruptions.absences import NOTICE_SECONDS
from zabcheck.traces.history.clocks import TOLERANCE_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.incidents.timeline import LOOKBACK_SECONDS
from zabcheck.traces.symptoms import Impact, select_symptoms

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.absences import Absence
    from zabcheck.traces.disruptions.evidence import ServerEvidence
    from zabcheck.traces.results.advice import AdviceKind
    from zabcheck.traces.results.disruption import CauseKind, Hearing
    from zabcheck.traces.results.incident import ReportedError

FATAL_SYMPTOMS = select_symptoms(Impact.FAILED_WRITE, Impact.FATAL)
STALL_SYMPTOMS = select_symptoms(Impact.STALL)
PEER_SYMPTOMS = select_symptoms(Impact.PEER)


class Weight(IntEnum):
    """The strength of a clue, strongest first."""

    DECISIVE = auto()
    LIKELY = auto()  # a healthy ensemble may log this too
    CONSEQUENCE = auto()  # shows only that something else failed
    ROUTINE = auto()  # concerns one client, and counts only in an excerpt that shows nothing else


class Clue(NamedTuple):
    """Evidence for a cause."""

    kind: CauseKind
    advice: AdviceKind
    servers: tuple[int, ...]  # for a connection: the server whose absence it explains, and then its peers
    since: float
    errors: tuple[ReportedError, ...] = ()
    weight: Weight = Weight.DECISIVE
    hearing: Hearing | None = None


@dataclass(frozen=True)
class EnsembleEvidence:
    """The histories and absences of all members."""

    servers: Mapping[int, ServerEvidence]
    absences: Mapping[int, Sequence[Absence]]
    voters: Sequence[int]

    def list_absences(self, sid: int, start: float, end: float) -> Sequence[Absence]:
        """Return the absences of a server that overlap an interval."""
        absences = self.absences[sid]
        first = bisect_left(absences, start, key=lambda absence: absence.end)
        return absences[first : bisect_right(absences, end, key=lambda absence: absence.start)]

    def is_down(self, sid: int, time: float) -> bool:
        """Return whether a server's process is known not to have run at a time, or not to have listened yet."""
        server, absences = self.servers[sid], self.list_absences(sid, time, time + NOTICE_SECONDS)
        if server.get_period(time).state is State.UNKNOWN:
            return False
        return server.is_between_processes(time) or any(time <= absence.silent_until for absence in absences)


class AbsenceEvidence:
    """An absence, with the errors that its server logged and those of other servers that may concern it."""

    def __init__(self, absence: Absence, ensemble: EnsembleEvidence) -> None:
        self.absence, self.ensemble = absence, ensemble
        self.sid, self.server = absence.server, ensemble.servers[absence.server]
        self.process_starts = self.server.list_starts(absence.start, absence.end)
        self.own_errors = [*self._list_precursors(), *self.server.list_errors(absence.start, absence.end)]
        self.peer_errors = [
            error
            for peer in ensemble.servers.values()
            if peer is not self.server
            for error in peer.list_errors(absence.start - NOTICE_SECONDS, absence.end)
            if error.to == self.sid
            or (error.to is None and error.about in ("channel", "learner"))
            or error.symptom in PEER_SYMPTOMS
        ]
        self.errors = [*self.own_errors, *self.peer_errors]

    def _list_precursors(self) -> list[ReportedError]:
        """Return the errors shortly before the absence that a server can survive for a moment.

        If the log begins within the absence, return all errors before the first line that shows the server's state.
        """
        start = self.absence.start
        if math.isinf(start):
            return []
        served_since = self.server.find_previous_start(start)
        if self.absence.is_startup and math.isinf(served_since) and start not in self.process_starts:
            return [error for error in self.server.list_errors(-math.inf, start) if error.end < start]
        return [
            error
            for error in self.server.list_errors(start - LOOKBACK_SECONDS, start)
            if error.end < start
            and (
                (error.symptom in (*FATAL_SYMPTOMS, *STALL_SYMPTOMS) and error.end >= served_since)
                or (error.symptom == "error" and error.end >= start - TOLERANCE_SECONDS)
                # A server without a listener can join a leader before it gives up and exits.
                or (error.about == "listen" and self.server.get_period(start).state is State.STOPPED)
            )
        ]
