"""Outcomes of a validation: plain data, for whoever shows it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Literal, NamedTuple

from zabcheck.model.properties import RECORDING_GLOSSARY

if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Lifecycle
    from zabcheck.traces.event import Base
    from zabcheck.traces.results.finding import Anomaly, Finding
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.rules.base import TraceProperty

LOST = "lost"
"""The status of a transaction that was committed, and that a later epoch began without."""
DISCARDED = "discarded"
"""The status of one that was not committed, and that a later epoch began without."""
Verdict = Literal["conforms", "violates", "inconclusive"]


@dataclass(frozen=True)
class PropertyOutcome:
    """A property, and what was found out about it."""

    property: TraceProperty
    verdict: Literal["holds", "violated", "inconclusive", "not decidable"]
    checked: int
    """at how many places it was decided"""
    alias_checks: tuple[tuple[str, int], ...] = ()
    """each former name of the property, with the number of those checks that it covers"""

    def derive_aliases(self) -> dict[str, PropertyOutcome]:
        """Return the result under each former name. One whose kind of evidence is missing does not hold."""
        counts = dict.fromkeys(self.property.old_names, 0) | dict(self.alias_checks)
        return {
            alias: replace(
                self,
                checked=count,
                verdict="not decidable" if self.verdict == "holds" and not count else self.verdict,
            )
            for alias, count in counts.items()
        }


@dataclass(frozen=True)
class ModelCoverage:
    """The part of the model that a recording shows."""

    seen: tuple[str, ...]
    """transitions, in the model's order"""
    never: tuple[str, ...]
    phases: tuple[tuple[str, str], ...]
    """roles, each with a phase in which a server was seen in it"""
    never_in: tuple[tuple[str, str], ...]


class RelevantEvent(NamedTuple):
    """An event that belongs to what went wrong."""

    time: float | None
    """as the logs show it, also for what has another clock than a log"""
    event: Base


@dataclass(frozen=True)
class Outcome:
    """The verdict on a recording, and its reasons."""

    verdict: Verdict
    reason: str
    properties: tuple[PropertyOutcome, ...]
    findings: tuple[Finding, ...]
    anomalies: tuple[Anomaly, ...]
    events: int
    kinds: dict[str, int]
    tracks: dict[str, int]
    coverage: ModelCoverage
    seconds: float
    notes: tuple[str, ...] = ()
    """parts of the recording that were not understood, or lack something"""
    remarks: tuple[str, ...] = ()
    """facts that belong to the verdict, such as that nothing is lost yet, or the servers taken for voters"""

    incident: Incident | None = None
    """the state that the ensemble is in at the end, if logs tell"""

    followed: Lifecycle | None = None
    """the course of the transaction that the first finding is about, if the recording violates anything; a moment has
    the number of its event among those `shown`, from 1"""
    shown: tuple[RelevantEvent, ...] = ()
    """the events that show findings, and those at which something became of the transaction, in their order"""

    @property
    def has_lost(self) -> bool:
        """True if acknowledged data is gone, whoever removed it."""
        followed = self.followed is not None and self.followed.moments[-1].status == LOST
        return followed or (self.incident is not None and self.incident.loss is not None)

    @property
    def has_returned(self) -> bool:
        """True if the findings are about a transaction that was discarded, and that some server has all the same."""
        return self.followed is not None and self.followed.moments[-1].status == DISCARDED

    @property
    def first(self) -> Finding | None:
        """The first violation, or else the first finding that is not decided."""
        return min(self.findings, key=lambda finding: bool(finding.doubt), default=None)

    def violates(self, name: str) -> bool:
        """True if the property that is or was called ``name`` is violated, beyond doubt."""
        found = {finding.property for finding in self.findings if not finding.doubt}
        return RECORDING_GLOSSARY.present(name, found) in found
