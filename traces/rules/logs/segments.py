"""Splits each server's log into *segments*: runs of lines from one process, without a known or possible gap.

A gap is known if a reader reports it. A gap is possible between any two files of a log, because a dated file may be
absent and ``copytruncate`` loses lines. An *omission* is a gap inside a file, as left by sampling or by a log level. It
shows as an event whose predecessor is absent, although ZooKeeper's control flow always logs that predecessor first.
Only such unconditional pairs count: `lost_lines` judges the absence of a vote or a NEWLEADER.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, get_args

from zabcheck.formats.zxids import get_epoch
from zabcheck.traces.event import (
    Activated,
    Base,
    ElectionBegan,
    ElectionRestarted,
    EpochSet,
    Event,
    FirstProposal,
    LearnerCame,
    Missing,
    Notified,
    Operation,
    PhaseEntered,
    Record,
    Recording,
    RoleTaken,
    Sent,
    Started,
    SyncInputs,
    SyncSent,
    Unreached,
    UptodateReceived,
)
from zabcheck.traces.history.steps import NON_ADVANCING_EVENTS, PREDECESSORS
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.results.details.doubts import LinesOmitted, LogStartMissing, PossibleRotationGap
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.track import is_log_track

if TYPE_CHECKING:
    from zabcheck.traces.results.details.doubts import Doubt
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

# Not subscribed to, for speed.
BULK_NON_LOG_EVENTS = frozenset({Operation, Record, Sent})
# With this many omissions in a recording, its logs are taken to be filtered, including those that show none.
MIN_OMISSIONS_FOR_FILTERING = 2


@dataclass
class LogSegment:
    """One segment, with the evidence of the server list that the process had loaded."""

    first_seq: int
    gap: Doubt | None  # the gap before the segment; None if the segment begins with a process start
    # Servers that the process treated as voters. It only logs votes from voters, and tries to reach each of them.
    voters: set[int] = field(default_factory=set)
    # The candidates in the votes of peers, and in the process's own votes.
    peer_candidates: set[int] = field(default_factory=set)
    own_candidates: set[int] = field(default_factory=set)
    voters_by_epoch: dict[int, frozenset[int]] = field(default_factory=dict)  # `voters` at each activation
    # At each activation, the version of the configuration in the server's own latest vote.
    versions_by_epoch: dict[int, int | None] = field(default_factory=dict)
    config_version: int | None = None
    has_observed: bool = False
    has_led_alone: bool = False  # established an epoch without another supporter
    election_count: int = 0
    second_election_seq: int | None = None
    last_step: type[Base] | None = None  # the latest of the main thread's events
    role_epoch: int | None = None  # of the latest role, if the log shows it
    # Learners with `SyncInputs` in the latest role. None if the segment lacks the start of that role.
    synchronized_learners: set[int] | None = None


class LogSegmentRule(Rule):
    """Finds the segments of each log, and resets the other rules' state at each gap. Must be the first rule."""

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self.segments: dict[int, list[LogSegment]] = defaultdict(list)  # by sid, in log order
        self.omissions: dict[int, LinesOmitted] = {}  # by sid, the first one
        # By sid and by the track that mentions it.
        self.first_mentions: dict[int, dict[str, Base]] = defaultdict(dict)
        self._omission_count = 0
        # By sid. A reference server begins a new event file when its server list changes.
        self._header_voters: dict[int | None, tuple[int, ...]] = {}
        self._file_prefixes: dict[str, str] = {}  # by track: the current file's name and a colon
        self._handlers: dict[type[Base], Callable[[Any, LogSegment], object]] = {
            ElectionBegan: self._on_election_began,
            ElectionRestarted: self._on_election_restarted,
            Notified: self._on_notified,
            Unreached: self._on_connect_failed,
            RoleTaken: self._on_role_taken,
            Activated: self._on_activated,
            FirstProposal: self._on_first_proposal,
            EpochSet: self._on_epoch_set,
            LearnerCame: lambda event, _: self.first_mentions[event.learner].setdefault(event.track, event),
            PhaseEntered: self._on_phase_entered,
            SyncInputs: self._on_sync_inputs,
            SyncSent: self._on_sync_sent,
        }

    def get_handlers(self) -> EventHandlers:
        return dict.fromkeys(set(get_args(Event)) - BULK_NON_LOG_EVENTS, self._on_event)

    def find_segment(self, event: Base) -> LogSegment | None:
        """Return the segment that contains an event, or ``None`` if the event is not from a log."""
        segments = self.segments.get(event.server or 0, []) if is_log_track(event.track) else []
        index = bisect_right(segments, event.seq, key=lambda segment: segment.first_seq)
        return segments[index - 1] if index else None

    def list_observers(self) -> frozenset[int]:
        """Return the servers whose logs show them as observers at some time."""
        return frozenset(sid for sid, own in self.segments.items() if any(each.has_observed for each in own))

    def _on_event(self, event: Base) -> None:
        """Begin a new segment if the event follows a start or a gap, then record the event in its segment."""
        track, event_type = event.track, type(event)
        if not is_log_track(track):
            if isinstance(event, Recording):
                self._header_voters[event.server] = event.voters
            return
        segments = self.segments[event.server or 0]
        prefix = self._file_prefixes.get(track)
        if event.at and (prefix is None or not event.at.startswith(prefix)):
            self._file_prefixes[track] = event.at[: event.at.rfind(":") + 1]
            if prefix is not None:
                self._begin_segment_after_gap(event, PossibleRotationGap(event.server or 0, event.at))
        if event_type is Started:
            segments.append(LogSegment(event.seq, None, last_step=Started))
        elif event_type is Missing or not segments:
            segments.append(LogSegment(event.seq, LogStartMissing()))
        if segments[-1].first_seq == event.seq and not is_from_text_log(event):
            segments[-1].voters.update(self._header_voters.get(event.server, ()))
        if (predecessors := PREDECESSORS.get(event_type)) is not None:
            if segments[-1].last_step not in (None, *predecessors):
                self._record_omission(event)
            if event_type not in NON_ADVANCING_EVENTS:
                segments[-1].last_step = event_type
        if handler := self._handlers.get(event_type):
            handler(event, segments[-1])

    def _begin_segment_after_gap(self, event: Base, gap: Doubt) -> None:
        self.segments[event.server or 0].append(LogSegment(event.seq, gap))
        self.context.gaps.possible_in_logs.setdefault(event.server or 0, gap)
        self.context.histories.mark_possible_gap(event.server)

    def _record_omission(self, event: Base, *, ends_segment: bool = True) -> None:
        """Record that lines are absent before the event."""
        if event.wall is None or not is_from_text_log(event):
            return
        omission = LinesOmitted(event.server or 0, event.at)
        self.omissions.setdefault(omission.server, omission)
        self._omission_count += 1
        self.context.gaps.possible_in_logs.setdefault(omission.server, omission)
        if ends_segment:
            self._begin_segment_after_gap(event, omission)

    def _on_election_began(self, event: ElectionBegan, segment: LogSegment) -> None:
        segment.election_count += 1
        if segment.election_count == 2:
            segment.second_election_seq = event.seq

    def _on_election_restarted(self, _event: ElectionRestarted, segment: LogSegment) -> None:
        """Accept any next step, because another thread logs the restart."""
        segment.last_step = None

    def _on_notified(self, event: Notified, segment: LogSegment) -> None:
        """Record a voter, and detect an own vote with an epoch that the log does not show the server joining."""
        if event.sender != event.server:
            self.first_mentions[event.sender].setdefault(event.track, event)
        elif (
            event.leader == event.server
            and segment.role_epoch is not None
            and not is_unset(event.epoch)
            and event.epoch > segment.role_epoch
        ):
            self._record_omission(event)
        segment = self.segments[event.server or 0][-1]
        segment.voters.add(event.sender)
        if event.sender == event.server:
            segment.config_version = event.version
        (segment.own_candidates if event.sender == event.server else segment.peer_candidates).add(
            event.leader
        )

    def _on_connect_failed(self, event: Unreached, segment: LogSegment) -> None:
        """Record a voter. A server also connects to an observer, to answer its notification."""
        if event.to is not None and event.to not in self.members.recorded_observers:
            segment.voters.add(event.to)

    def _on_role_taken(self, event: RoleTaken, segment: LogSegment) -> None:
        segment.has_observed |= event.role == "observing"
        segment.role_epoch, segment.synchronized_learners = None, set()

    def _on_activated(self, event: Activated, segment: LogSegment) -> None:
        """Record the supporters as voters, and detect a leader's log without the lines of its learner threads."""
        segment.voters.update(set(event.supporters) - set(self.members.recorded_observers))
        segment.voters_by_epoch[event.epoch] = frozenset(segment.voters)
        segment.versions_by_epoch[event.epoch] = segment.config_version
        segment.has_led_alone |= event.supporters == (event.server,)
        if segment.synchronized_learners == set() and len(event.supporters) > 1:
            self._record_omission(event, ends_segment=False)  # the main thread's lines are complete

    def _on_phase_entered(self, event: PhaseEntered, segment: LogSegment) -> None:
        """Detect a log without the lines of a learner's synchronization, or without a leader's activation."""
        if event.phase == "broadcast" and segment.last_step is RoleTaken:
            self._record_omission(event)

    def _on_epoch_set(self, event: EpochSet, segment: LogSegment) -> None:
        """Detect a learner that stores its leader's epoch without a logged DIFF, TRUNC or SNAP."""
        if segment.last_step is RoleTaken:
            self._record_omission(event)

    def _on_sync_inputs(self, event: SyncInputs, segment: LogSegment) -> None:
        if segment.synchronized_learners is not None:
            segment.synchronized_learners.add(event.learner)

    def _on_first_proposal(self, event: FirstProposal, segment: LogSegment) -> None:
        """Record the leader's epoch. A proposal before UPTODATE may be from an earlier epoch."""
        if segment.last_step is UptodateReceived:
            segment.role_epoch = get_epoch(event.zxid)

    def _on_sync_sent(self, event: SyncSent, segment: LogSegment) -> None:
        """Detect a synchronization whose inputs are not logged."""
        if segment.synchronized_learners is not None and event.learner not in segment.synchronized_learners:
            self._record_omission(event)

    @property
    def is_filtered(self) -> bool:
        """Whether omissions are so frequent that any log may have more of them."""
        return self._omission_count >= MIN_OMISSIONS_FOR_FILTERING

    def finish(self) -> None:
        """Extend frequent omissions to all logs."""
        if self.is_filtered:
            first = next(iter(self.omissions.values()))
            for sid in self.segments:
                self.context.gaps.possible_in_logs.setdefault(sid, self.omissions.setdefault(sid, first))
