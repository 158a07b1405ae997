"""The ledger of a validation: how often each property was decided, the findings, and the gaps in the evidence."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, TypeAlias

from zabcheck.model.properties import PROPERTIES, RECORDING_GLOSSARY
from zabcheck.traces.event import Hex
from zabcheck.traces.results.finding import Anomaly, Finding

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import RecordedEnsemble

EventHandlers: TypeAlias = "Mapping[type[Base], Callable[[Any], None]]"
"""The method that takes each kind of event."""
MAX_FINDINGS = 1000
"""Findings of one property that are kept, the rest are counted; and anomalies of one kind, each once."""


@dataclass(frozen=True)
class TraceProperty:
    """A property that is judged on recordings, with the kinds of evidence for it."""

    name: str
    sentence: str
    needs: str
    """the part of a recording that decides it"""
    shows: str = ""
    """the form that it takes there"""
    of_members: bool = True
    """true if it depends on who is in the ensemble, and so on its configuration"""

    @property
    def old_names(self) -> list[str]:
        """Names that it had before."""
        return [old for old, new in RECORDING_GLOSSARY.former.items() if new == self.name]

    def __or__(self, other: TraceProperty) -> TraceProperty:
        """The property with another kind of evidence."""
        shows = f"{self.shows} {other.shows}".strip()
        return replace(self, needs=f"{self.needs}; or {other.needs}", shows=shows)


def declare_property(
    name: str, needs: str, shows: str = "", *, depends_on_membership: bool = True
) -> TraceProperty:
    """One kind of evidence for a property of the catalogue."""
    return TraceProperty(name, PROPERTIES[name].sentence, needs, shows, depends_on_membership)


@dataclass
class ValidationContext:
    """The findings of all rules, and their common knowledge: the ensemble, and the tracks that are incomplete."""

    members: RecordedEnsemble
    check_counts: Counter[str] = field(default_factory=Counter)
    """number of places at which each property was decided"""
    alias_check_counts: Counter[str] = field(default_factory=Counter)
    """the same by former property name, each of which covers one kind of evidence"""
    violation_counts: Counter[str] = field(default_factory=Counter)
    inconclusive_counts: Counter[str] = field(default_factory=Counter)
    findings: list[Finding] = field(default_factory=list)
    anomalies: list[Anomaly] = field(default_factory=list)
    anomaly_keys: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """by kind, the texts of anomalies"""
    evidence_gaps: dict[tuple[str, int | None], str] = field(default_factory=dict)
    """kinds of evidence of a server (``log``, ``disk``, ``wire``, ``client``) that lack something, and what"""

    discarded_ranges: list[range] = field(default_factory=list)
    """zxids that a later epoch began without"""
    first_events: dict[str, Base] = field(default_factory=dict)
    last_events: dict[str, Base] = field(default_factory=dict)
    """the first and the last event of each track so far"""
    log_tracks: dict[int | None, str] = field(default_factory=dict)
    """by server, the track of its log"""

    def is_discarded(self, zxid: int) -> bool:
        """True if a later epoch began without this transaction."""
        number = int(zxid)  # a `range` looks through its numbers for any other kind
        return any(number in zxids for zxids in self.discarded_ranges)

    def judge(self, name: str, ok: bool, *, alias: str = "") -> bool:  # noqa: FBT001 - the judged condition
        """Count that property ``name`` was decided at one place; what is not ``ok`` there is to be reported."""
        self.check_counts[name] += 1
        if alias:
            self.alias_check_counts[alias] += 1
        return ok

    def add_finding(self, found: Finding) -> None:
        """Keep a finding."""
        tally = self.inconclusive_counts if found.doubt else self.violation_counts
        tally[found.property] += 1
        if tally[found.property] <= MAX_FINDINGS:
            self.findings.append(found)

    def add_anomaly(self, kind: str, text: str, *events: Base) -> None:
        """Keep an anomaly, if it is new."""
        known = self.anomaly_keys[kind]
        if text not in known and len(known) < MAX_FINDINGS:
            known.add(text)
            self.anomalies.append(Anomaly(kind, text, events))

    def find_evidence_gap(self, evidence: str, *servers: int | None) -> str | None:
        """The gap in the evidence of these servers, or of this kind as a whole; ``None`` if it is complete."""
        for server in (*servers, None):
            if why := self.evidence_gaps.get((evidence, server)):
                return why
        return None

    def explain_outside_log(self, server: int, event: Base) -> str | None:
        """The reason why the log of a server may lack something: it is in parts that are gone, or were written later.

        Clocks prove nothing, so this only ever gives a reason for doubt.
        """
        first, last = (
            ends.get(self.log_tracks.get(server, "")) for ends in (self.first_events, self.last_events)
        )
        if event.wall is None:
            return None
        if last is not None and last.wall is not None and last.wall < event.wall:
            return f"the log of server {server} ends, by the clocks, before {event.at or 'that'}"
        if first is not None and first.wall is not None and first.wall > event.wall:
            return f"the log of server {server} begins, by the clocks, after {event.at or 'that'}"
        return None


class Rule:
    """Some properties that are decided together, event by event.

    A rule keeps little, so that a recording may be as long as it likes.
    """

    properties: tuple[TraceProperty, ...] = ()

    def __init__(self, ledger: ValidationContext) -> None:
        self.context = ledger

    @property
    def members(self) -> RecordedEnsemble:
        """The ensemble."""
        return self.context.members

    def get_handlers(self) -> EventHandlers:
        """The method that takes each kind of event."""
        raise NotImplementedError

    def report(  # noqa: PLR0913 - the parts of a finding
        self,
        name: str,
        observed: str,
        allowed: str,
        guard: str,
        events: tuple[Base, ...],
        server: int | None = None,
        known_bug: str | None = None,
        doubt: str | None = None,
        *,
        zxid: int | None = None,
    ) -> None:
        """Keep a finding on property ``name``, about the server of the last event if no other is given."""
        server = events[-1].server if server is None else server
        about = None if zxid is None else Hex(zxid)
        self.context.add_finding(
            Finding(name, server, observed, allowed, guard, events, known_bug, doubt, zxid=about)
        )

    def finish(self) -> None:
        """Decide what can only be decided when there are no more events."""
