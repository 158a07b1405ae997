"""The ledger of a validation: how often each property was decided, the findings, and the gaps in the evidence."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, TypeAlias

from zabcheck.model.properties import OF_RECORDINGS, PROPERTIES
from zabcheck.traces.event import Hex
from zabcheck.traces.results.finding import Anomaly, Finding

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import Members

Handlers: TypeAlias = "Mapping[type[Base], Callable[[Any], None]]"
"""The method that takes each kind of event."""
MOST_FINDINGS = 1000
"""Findings of one property that are kept, the rest are counted; and anomalies of one kind, each once."""


@dataclass(frozen=True)
class Property:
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
        return [old for old, new in OF_RECORDINGS.former.items() if new == self.name]

    def __or__(self, other: Property) -> Property:
        """The property with another kind of evidence."""
        shows = f"{self.shows} {other.shows}".strip()
        return replace(self, needs=f"{self.needs}; or {other.needs}", shows=shows)


def evidence(name: str, needs: str, shows: str = "", *, of_members: bool = True) -> Property:
    """One kind of evidence for a property of the catalogue."""
    return Property(name, PROPERTIES[name].sentence, needs, shows, of_members)


@dataclass
class Ledger:
    """The findings of all rules, and their common knowledge: the ensemble, and the tracks that are incomplete."""

    members: Members
    checked: Counter[str] = field(default_factory=Counter)
    """number of places at which each property was decided"""
    alias_checks: Counter[str] = field(default_factory=Counter)
    """the same by former property name, each of which covers one kind of evidence"""
    violated: Counter[str] = field(default_factory=Counter)
    doubtful: Counter[str] = field(default_factory=Counter)
    findings: list[Finding] = field(default_factory=list)
    anomalies: list[Anomaly] = field(default_factory=list)
    remarked: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    """by kind, the texts of anomalies"""
    incomplete: dict[tuple[str, int | None], str] = field(default_factory=dict)
    """kinds of evidence of a server (``log``, ``disk``, ``wire``, ``client``) that lack something, and what"""

    left_out: list[range] = field(default_factory=list)
    """zxids that a later epoch began without"""
    first: dict[str, Base] = field(default_factory=dict)
    latest: dict[str, Base] = field(default_factory=dict)
    """the first and the last event of each track so far"""
    logs: dict[int | None, str] = field(default_factory=dict)
    """by server, the track of its log"""

    def is_left_out(self, zxid: int) -> bool:
        """True if a later epoch began without this transaction."""
        number = int(zxid)  # a `range` looks through its numbers for any other kind
        return any(number in zxids for zxids in self.left_out)

    def judge(self, name: str, ok: bool, *, alias: str = "") -> bool:  # noqa: FBT001 - the judged condition
        """Count that property ``name`` was decided at one place; what is not ``ok`` there is to be reported."""
        self.checked[name] += 1
        if alias:
            self.alias_checks[alias] += 1
        return ok

    def add(self, found: Finding) -> None:
        """Keep a finding."""
        tally = self.doubtful if found.doubt else self.violated
        tally[found.property] += 1
        if tally[found.property] <= MOST_FINDINGS:
            self.findings.append(found)

    def remark(self, kind: str, text: str, *events: Base) -> None:
        """Keep an anomaly, if it is new."""
        known = self.remarked[kind]
        if text not in known and len(known) < MOST_FINDINGS:
            known.add(text)
            self.anomalies.append(Anomaly(kind, text, events))

    def lacks(self, evidence: str, *servers: int | None) -> str | None:
        """The gap in the evidence of these servers, or of this kind as a whole; ``None`` if it is complete."""
        for server in (*servers, None):
            if why := self.incomplete.get((evidence, server)):
                return why
        return None

    def outside(self, server: int, event: Base) -> str | None:
        """The reason why the log of a server may lack something: it is in parts that are gone, or were written later.

        Clocks prove nothing, so this only ever gives a reason for doubt.
        """
        first, last = (ends.get(self.logs.get(server, "")) for ends in (self.first, self.latest))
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

    properties: tuple[Property, ...] = ()

    def __init__(self, ledger: Ledger) -> None:
        self.ledger = ledger

    @property
    def members(self) -> Members:
        """The ensemble."""
        return self.ledger.members

    def handlers(self) -> Handlers:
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
        self.ledger.add(Finding(name, server, observed, allowed, guard, events, known_bug, doubt, zxid=about))

    def finish(self) -> None:
        """Decide what can only be decided when there are no more events."""
