"""Findings and anomalies of a recording: plain data, for whoever shows it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.traces.track import parse_log_track

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.event import Base, Hex


@dataclass(frozen=True)
class Finding:
    """A property that the recording violates, and what shows it.

    ``events`` are what shows it, the last one being the place: without any of them there would be no finding.
    """

    property: str
    server: int | None
    observed: str
    """the observation, one sentence"""
    allowed: str
    """the behaviour that the model would have allowed there"""
    guard: str
    """the condition that was false, with both values"""
    events: tuple[Base, ...]
    known_bug: str | None = None
    """the JIRA id of a bug that leaves such a trace"""
    doubt: str | None = None
    """a gap in the recording that could explain it; then it is no violation, and not conforming either"""
    minimal: bool = False
    """the events show it by themselves, and none of them can be left out"""
    zxid: Hex | None = None
    """the transaction that it is about, if it is about one"""
    cause: Base | None = None
    """the one of its events at which it went wrong, if later ones only show that"""


def describe_known_bug(finding: Finding) -> str:
    """The known bug that leaves such a trace, with the releases that have it and those that fix it; empty for none."""
    bug = find_bug(finding.known_bug) if finding.known_bug else None
    return f"{finding.known_bug}, {bug.history}" if bug else finding.known_bug or ""


def find_consistent_prefix(finding: Finding) -> dict[str, int]:
    """The part of each track that is free of contradiction: the number of the last event before a finding.

    What is up to there on these tracks agrees with the model as far as this property goes.
    """
    last: dict[str, int] = {}
    for event in finding.events:
        last[event.track] = max(event.seq, last.get(event.track, 0))
    return {track: seq - 1 for track, seq in last.items()}


def merge_duplicate_findings(findings: Iterable[Finding]) -> list[Finding]:
    """The findings; those that say the same by other evidence are one, with the events of all."""
    made: dict[tuple[str, str], Finding] = {}
    for finding in findings:
        key = finding.property, finding.observed
        first = made.setdefault(key, finding)
        events = {(event.track, event.seq): event for event in (*first.events, *finding.events)}
        made[key] = replace(first, events=tuple(events.values()))
    return list(made.values())


def find_view_index(finding: Finding) -> int:
    """The view of a recording that has the events of a finding (`zabcheck.traces.ingest.recording`)."""
    logs = (parse_log_track(event.track) for event in finding.events)
    return max((log[1] - 1 for log in logs if log is not None), default=0)


@dataclass(frozen=True)
class Anomaly:
    """Something that an operator may want to know, and that breaks no property."""

    kind: str
    text: str
    events: tuple[Base, ...]
