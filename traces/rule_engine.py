"""Holding a recording against the model: every event is given to the rules that know its kind, once."""

from __future__ import annotations

import time
from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from zabcheck.traces.coverage import CoverageTracker
from zabcheck.traces.event import Damaged, Image, Missing, RoleTaken, Started, Unrecognised
from zabcheck.traces.readers.logs.patterns import logs_sync_details
from zabcheck.traces.results.outcome import Outcome, PropertyOutcome
from zabcheck.traces.rules.ack_tracker import describe_data_loss
from zabcheck.traces.rules.base import ValidationContext
from zabcheck.traces.rules.client.lock_queues import LockQueueRule
from zabcheck.traces.rules.client.recipe_safety import RecipeSafetyRule
from zabcheck.traces.rules.client.session_consistency import SessionConsistencyRule
from zabcheck.traces.rules.disk_consistency import DiskConsistencyRule
from zabcheck.traces.rules.durability import DurabilityRule
from zabcheck.traces.rules.logs.elections import ElectionRule
from zabcheck.traces.rules.logs.epochs import EpochRule
from zabcheck.traces.rules.logs.synchronization import SynchronizationRule
from zabcheck.traces.rules.logs.transactions import TransactionRule
from zabcheck.traces.rules.logs.vote_delivery import VoteDeliveryRule
from zabcheck.traces.rules.membership import MembershipRule
from zabcheck.traces.rules.packets.leader_epochs import LeaderEpochRule
from zabcheck.traces.rules.packets.packet_order import PacketOrderRule
from zabcheck.traces.rules.server_status import ServerStatusRule
from zabcheck.traces.track import format_log_track, parse_log_track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.outcome import Verdict
    from zabcheck.traces.rules.base import Rule, TraceProperty


def _get_canonical_track(finding: Finding) -> str:
    """The track of the place of a finding, of any log of its server: other evidence for the same is another finding."""
    track = finding.events[-1].track if finding.events else ""
    log = parse_log_track(track)
    return track if log is None else format_log_track(log[0], 1)


def merge_outcomes(outcomes: list[Outcome]) -> Outcome:
    """One outcome of several that look at the same thing: whatever one of them found stands."""
    if len(outcomes) == 1:
        return outcomes[0]
    order = ("violates", "inconclusive", "conforms")
    worst = min(outcomes, key=lambda o: order.index(o.verdict))
    ranks = ("violated", "inconclusive", "holds", "not decidable")
    judged = tuple(
        replace(
            min(same, key=lambda j: ranks.index(j.verdict)),
            alias_check_counts=tuple(map(max, zip(*(j.alias_check_counts for j in same), strict=True))),
        )
        for same in zip(*(o.properties for o in outcomes), strict=True)
    )
    broken = [j.property.name for j in judged if j.verdict == "violated"]
    coverage = CoverageTracker()
    for outcome in outcomes:
        coverage.merge(outcome.coverage)
    kinds: Counter[str] = Counter()
    for outcome in outcomes:
        kinds |= Counter(outcome.kinds)
    return Outcome(
        verdict=worst.verdict,
        reason=", ".join(broken) or worst.reason,
        properties=judged,
        findings=tuple(
            {
                (f.property, f.server, f.observed, _get_canonical_track(f)): f
                for o in outcomes
                for f in o.findings
            }.values()
        ),
        anomalies=tuple({(a.kind, a.text): a for o in outcomes for a in o.anomalies}.values()),
        events=sum(o.events for o in outcomes),
        kinds=dict(kinds),
        tracks={name: n for o in outcomes for name, n in o.tracks.items()},
        coverage=coverage.summarize(),
        seconds=sum(o.seconds for o in outcomes),
        remarks=tuple(dict.fromkeys(remark for o in outcomes for remark in o.remarks)),
        notes=tuple(dict.fromkeys(note for o in outcomes for note in o.notes)),
        incident=max((o.incident for o in outcomes if o.incident), key=lambda i: i.needs_help, default=None),
    )


INPUT_PROBLEM_EVENTS = frozenset({Missing, Damaged, Unrecognised})
CONTEXT_EVENTS = frozenset({Started, RoleTaken, Image})
"""Kinds of events without which others mean nothing: which life, which role, which disk."""


@dataclass
class Validator:
    """The rules over one recording; feed it events, then ask for the outcome."""

    members: RecordedEnsemble
    context: ValidationContext = field(init=False)
    notes: list[str] = field(default_factory=list)
    unknown_membership_reason: str | None = None
    """the reason why it is known that the ensemble changed while it was recorded"""
    detect_gaps: bool = True
    """true if an event that is missing in a track is missed"""

    def __post_init__(self) -> None:
        self.context = ledger = ValidationContext(self.members)
        epochs, histories = EpochRule(ledger), DiskConsistencyRule(ledger)
        self._rules: list[Rule] = [
            ElectionRule(ledger),
            VoteDeliveryRule(ledger),
            epochs,
            SynchronizationRule(ledger),
            TransactionRule(ledger),
            PacketOrderRule(ledger),
            LeaderEpochRule(ledger),
            histories,
            DurabilityRule(ledger, epochs, histories),
            SessionConsistencyRule(ledger),
            RecipeSafetyRule(ledger),
            LockQueueRule(ledger),
        ]
        self._membership, self._server_status = (
            MembershipRule(ledger, self._rules, changed=self.unknown_membership_reason),
            ServerStatusRule(ledger, histories),
        )
        self._rules += [self._membership, self._server_status]
        self._handlers: dict[type[Base], list[Callable[[Any], None]]] = {}
        self._coverage = CoverageTracker()
        parts: list[Rule | CoverageTracker] = [*self._rules, self._coverage]
        for part in parts:
            for kind, handler in part.get_handlers().items():
                self._handlers.setdefault(kind, []).append(handler)
        self._start_time = time.monotonic()
        self._event_counts: Counter[type[Base]] = Counter()
        self.track_lengths: dict[str, int] = {}
        self.context_events: list[Base] = []
        self._sequence_gaps: list[str] = []
        self._damage_remarks: list[str] = []

    @property
    def discovered_members(self) -> RecordedEnsemble:
        """The members by all configurations that have come; where these are others, the events are to be fed again."""
        succession = self._membership.config_history
        return self.members.with_config_history(succession) if succession else self.members

    def feed(self, events: Iterable[Base]) -> None:
        """Take events, in the order of their tracks."""
        handlers, kinds, tracks, latest = (
            self._handlers,
            self._event_counts,
            self.track_lengths,
            self.context.last_events,
        )
        nothing: list[Callable[[Any], None]] = []
        for event in events:
            kind = type(event)
            kinds[kind] += 1
            track = event.track
            expected = tracks.get(track, 0)
            tracks[track] = event.seq + 1
            if not expected:
                self.context.first_events.setdefault(track, event)
                if track.endswith("/log"):
                    self.context.log_tracks[event.server] = track
            if event.seq != expected and self.detect_gaps:
                self._record_sequence_gap(event, expected)
            if kind in INPUT_PROBLEM_EVENTS:
                self._record_input_problem(event)
            if kind in CONTEXT_EVENTS:
                self.context_events.append(event)
            for handler in handlers.get(kind, nothing):
                handler(event)
            latest[track] = event

    def _record_sequence_gap(self, event: Base, expected: int) -> None:
        """Events of a track are missing: what they would have shown is not known."""
        lost = event.seq - expected
        evidence = event.track.rpartition("/")[2]
        why = (
            f"{event.track}: {lost} events are missing before number {event.seq}"
            if lost > 0
            else f"{event.track}: event {event.seq} comes after {expected - 1}"
        )
        self.context.evidence_gaps.setdefault((evidence, event.server), why)
        self.notes.append(why)
        self._sequence_gaps.append(why)
        lost_here = Missing(track=event.track, seq=event.seq, server=event.server, what=why)
        for handler in self._handlers.get(Missing, ()):
            handler(lost_here)

    def _record_input_problem(self, event: Base) -> None:
        what = getattr(event, "what", "")
        evidence = event.track.rpartition("/")[2] if "/" in event.track else event.track
        if isinstance(event, Missing):
            self.context.evidence_gaps.setdefault((evidence, event.server), f"{event.at}: {what}")
        if isinstance(event, Damaged):
            self._damage_remarks.append(
                f"{what}; before that is all up to {event.last}" if event.last else what
            )
        else:
            self.notes.append(f"{event.at}: {what}" if event.at else what)

    def build_outcome(self, unfinished: str | None = None) -> Outcome:
        """Decide what is left, and say what was found; ``unfinished`` says why not all events were taken."""
        heard = {e.server for e in self.context_events if isinstance(e, (Started, RoleTaken))}
        for sid in self.members.sids:
            if sid not in heard:
                self.context.evidence_gaps.setdefault(("log", sid), f"there is no log of server {sid}")
        for event in self.context_events:
            release = (event.release if isinstance(event, Started) else None) or self.members.release
            if not logs_sync_details(release):
                lacking = f"release {release} does not log all that it does"
                self.context.evidence_gaps.setdefault(("log", event.server), lacking)
        if unfinished is None:
            for rule in self._rules:
                rule.finish()
        ledger = self.context
        properties: dict[str, TraceProperty] = {}
        for found in (p for rule in self._rules for p in rule.properties):
            known = properties.get(found.name)
            properties[found.name] = known | found if known else found
        judged = tuple(
            PropertyOutcome(
                p,
                *self._decide_property(p),
                tuple((alias, ledger.alias_check_counts[alias]) for alias in p.old_names),
            )
            for p in properties.values()
        )
        verdict, reason = self._decide_verdict(judged, unfinished)
        return Outcome(
            verdict=verdict,
            reason=reason,
            properties=judged,
            findings=tuple(ledger.findings),
            anomalies=tuple(ledger.anomalies),
            events=sum(self._event_counts.values()),
            kinds={kind.__name__: n for kind, n in self._event_counts.items()},
            tracks=dict(self.track_lengths),
            coverage=self._coverage.summarize(),
            seconds=time.monotonic() - self._start_time,
            remarks=(*self._damage_remarks, *describe_data_loss(ledger)),
            notes=tuple(self.notes),
            incident=self._server_status.summarize_incident(self._membership.unknown_membership_reason),
        )

    def _decide_property(self, property_: TraceProperty) -> tuple[Any, int]:
        name, ledger = property_.name, self.context
        checked = ledger.check_counts[name]
        if ledger.violation_counts[name]:
            return "violated", checked
        if ledger.inconclusive_counts[name]:
            return "inconclusive", checked
        return ("holds" if checked else "not decidable"), checked

    def _decide_verdict(
        self, judged: tuple[PropertyOutcome, ...], unfinished: str | None
    ) -> tuple[Verdict, str]:
        broken = [j.property.name for j in judged if j.verdict == "violated"]
        if broken:
            return "violates", ", ".join(broken)
        if unfinished is not None:
            return "inconclusive", unfinished
        doubtful = next((f for f in self.context.findings if f.doubt), None)
        if doubtful is not None:
            return "inconclusive", f"{doubtful.property} is not decided: {doubtful.doubt}"
        if not any(j.checked for j in judged):
            return "inconclusive", "nothing in the recording decides any property"
        if self._sequence_gaps:
            return "inconclusive", self._sequence_gaps[0]
        if self._damage_remarks:
            return "inconclusive", "a file is damaged; what is in the others conforms"
        decided = sum(j.verdict == "holds" for j in judged)
        return "conforms", f"{decided} of {len(judged)} properties could be decided, and hold"
