"""Finds the incomplete log or the earlier server list that explains a finding.

Many findings rest on the absence of a log line, which proves nothing where a log may have a gap. Findings about quorums
rest on the voters, but a static ``zoo.cfg`` shows only the final server list, and a rolling restart can change it.
Each kind of finding declares which of these it assumes, in `FindingDetail.needs`.
"""

from typing import TYPE_CHECKING, assert_never

from zabcheck.formats.zxids import pack_zxid
from zabcheck.model.quorums import Hierarchical, Majority
from zabcheck.traces.event import GroupsRead, Notified
from zabcheck.traces.results.details.doubts import (
    DifferentServerList,
    LinesMayBeLost,
    LinesOmitted,
    LogEndsEarlier,
    LogStartMissing,
    LogStartsLater,
    NoServerLog,
    PossibleRotationGap,
    UnknownWeights,
    UnrecordedProcess,
)
from zabcheck.traces.results.details.evidence import ServerList, Span
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.results.details.logs import (
    ActivationWithoutQuorum,
    LoggedTransactionLost,
    UnknownLearnerZxid,
    UnmatchedSync,
)
from zabcheck.traces.results.details.packets import PacketWithoutQuorum
from zabcheck.traces.results.location import is_from_text_log
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.logs.lost_lines import LostLineRule
from zabcheck.traces.rules.logs.missing_files import MissingFileDetector
from zabcheck.traces.rules.logs.unrecorded_processes import UnrecordedProcessDetector

if TYPE_CHECKING:
    from zabcheck.traces.results.details.doubts import Doubt
    from zabcheck.traces.results.details.kinds import FindingDetail
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.logs.segments import LogSegment, LogSegmentRule

# Doubts which mean that the evidence for a check is not in the recording at all.
COVERAGE_DOUBTS = (
    LinesOmitted,
    LogEndsEarlier,
    LogStartMissing,
    LogStartsLater,
    NoServerLog,
    PossibleRotationGap,
)


class MissingEvidenceRule(Rule):
    """Answers, after the last event, whether the logs have the evidence that a failed check needs."""

    def __init__(self, context: ValidationContext, logs: LogSegmentRule) -> None:
        super().__init__(context)
        self._logs = logs
        self._has_logged_groups = False
        self._missing_files = MissingFileDetector(context)
        self.lost_lines = LostLineRule(context)
        self.unrecorded = UnrecordedProcessDetector(context.gaps)

    def get_handlers(self) -> EventHandlers:
        return {**self._missing_files.get_handlers(), GroupsRead: self._on_groups_read}

    def _on_groups_read(self, _event: GroupsRead) -> None:
        self._has_logged_groups = True

    def find_missing(self, finding: Finding) -> Doubt | None:
        """Return the missing evidence that explains a finding, if any."""
        return (
            self._find_log_gap(finding)
            or self._find_different_server_list(finding)
            or self.lost_lines.find_missing(finding)
        )

    def find_doubt(self, finding: Finding) -> Doubt | None:
        """Return a doubt if lines that the logs may have lost would explain a finding."""
        segment = self._logs.find_segment(finding.events[-1])
        if finding.detail.needs.span is Span.UNFILTERED_LOGS and segment and self._logs.is_filtered:
            return self._logs.omissions[finding.events[-1].server or 0]
        is_logged = is_from_text_log(finding.events[-1])
        edit = self._find_edited_config(finding.detail, segment) if segment and is_logged else None
        return edit or self._find_unrecorded_process(finding) or self.lost_lines.find_doubt(finding)

    def _find_edited_config(self, detail: FindingDetail, segment: LogSegment) -> Doubt | None:
        """Return a doubt if the server may have had quorums that no file of the recording has."""
        counts_servers = detail.needs.server_list in (ServerList.VOTER_QUORUM, ServerList.ACK_QUORUM)
        if counts_servers and (self._has_logged_groups or isinstance(self.members.quorums, Hierarchical)):
            return UnknownWeights()
        if not isinstance(detail, ActivationWithoutQuorum) or detail.leader not in detail.supporters:
            return None
        logged = segment.voters_by_epoch.get(detail.epoch, frozenset())
        # A leader also connects to an observer, which may have been promoted since.
        voters = logged - (self._logs.list_observers() - detail.supporters)
        if 2 * len(detail.supporters & voters) <= max(len(voters), 2):
            return None
        if history := self.members.config_history:
            # A list that was edited by hand has no version of its own.
            used = segment.versions_by_epoch.get(detail.epoch), voters
            recorded = [(pack_zxid(config.version), config.voters) for config in history.configurations]
            return None if used in recorded else DifferentServerList(detail.leader or 0, voters)
        if voters != logged:
            return DifferentServerList(detail.leader or 0, voters)
        # Voters that appear only later suggest a restart with a longer list, whose lines are lost.
        return LinesMayBeLost(detail.leader) if voters != segment.voters else None

    def _find_unrecorded_process(self, finding: Finding) -> Doubt | None:
        """Return a doubt if a process without a log may have received a TRUNC, or led the epoch in question."""
        gaps = self.context.gaps
        if isinstance(finding.detail, LoggedTransactionLost):
            logged, loaded = finding.events
            return gaps.find_unrecorded_process(loaded.server or 0, logged.wall or 0, loaded.wall or 0)
        if finding.kind is FindingKind.RECORD_OF_UNACTIVATED_EPOCH:
            return next((UnrecordedProcess(sid) for sid, each in gaps.unrecorded.items() if each), None)
        return None

    def _find_log_gap(self, finding: Finding) -> Doubt | None:
        """Return a gap in the logs that could contain the lines whose absence caused the finding."""
        if isinstance(finding.doubt_reason, COVERAGE_DOUBTS):
            return finding.doubt_reason
        match span := finding.detail.needs.span:
            case Span.NONE | Span.UNFILTERED_LOGS:  # `find_doubt` tests the latter
                return None
            case Span.LEARNER_LOG | Span.ANY_LOG:
                return self._find_gap_in_other_log(finding.detail)
            case Span.OWN_LOG | Span.ELECTION | Span.BETWEEN_EVENTS:
                return self._find_gap_in_own_log(finding, span)
        assert_never(span)

    def _find_gap_in_own_log(self, finding: Finding, span: Span) -> Doubt | None:
        last = finding.events[-1]
        if (segment := self._logs.find_segment(last)) is None:
            return None  # the event is not from a log
        if omission := self._logs.omissions.get(last.server or 0):
            return omission
        if span is Span.ELECTION:
            is_first_election = segment.second_election_seq is None or last.seq < segment.second_election_seq
            return segment.gap if is_first_election else None
        if span is Span.BETWEEN_EVENTS:
            first_seq = min(event.seq for event in finding.events if event.track == last.track)
            segments = self._logs.segments[last.server or 0]
            return next((s.gap for s in segments if s.gap and first_seq < s.first_seq <= last.seq), None)
        return None

    def _find_gap_in_other_log(self, detail: FindingDetail) -> Doubt | None:
        omissions = self._logs.omissions
        if isinstance(detail, UnknownLearnerZxid):  # the absent line is the learner's
            return omissions.get(detail.learner)
        if isinstance(detail, UnmatchedSync):  # the absent line is that of any possible leader
            return next((doubt for sid, doubt in omissions.items() if sid != detail.learner), None)
        if detail.kind is FindingKind.RECORD_OF_UNACTIVATED_EPOCH:
            return self._find_unlogged_leader()
        return next(iter(omissions.values()), None)  # it may be any server's

    def _find_unlogged_leader(self) -> Doubt | None:
        """Return a doubt if some server may have led an epoch outside the recorded logs."""
        for sid, mentions in self._logs.first_mentions.items():
            if sid not in self.members.recorded_observers:
                for event in mentions.values():
                    if doubt := self.context.gaps.explain_outside_log(sid, event):
                        return doubt
        return next(iter(self.context.gaps.possible_in_logs.values()), None)

    def _find_different_server_list(self, finding: Finding) -> Doubt | None:
        """Return a doubt if the server's log suggests that it had other voters, which could explain the finding."""
        if self.members.config_history:
            return None
        last, detail = finding.events[-1], finding.detail
        sid = (detail.leader if isinstance(detail, PacketWithoutQuorum) else finding.server) or 0
        segments = self._logs.segments.get(sid, [])
        match detail.needs.server_list:
            case ServerList.UNUSED:
                return None
            case ServerList.RECEIVER:
                # A server does not log its replies to servers outside its list.
                receiver = getattr(last, "to", last.server)
                candidates = [s for s in segments[:-1] if len(s.voters) > 1 and receiver not in s.voters]
            case ServerList.PACKET_QUORUM:
                candidates = [s for s in segments if len(s.voters) > 1 and self._has_other_quorums(sid, s)]
            case ServerList.VOTER_QUORUM | ServerList.ACK_QUORUM:
                segment = self._logs.find_segment(last)
                candidates = [segment] if segment and self._is_explained_by_voters(finding, segment) else []
            case unknown:
                assert_never(unknown)
        return DifferentServerList(sid, frozenset(candidates[0].voters)) if candidates else None

    def _has_other_quorums(self, sid: int, segment: LogSegment) -> bool:
        """Return whether the voters that a segment shows have other quorums than the recording's voters."""
        configured = frozenset(self.members.voters)
        if segment.voters - configured or (segment.has_observed and sid in configured):
            return True
        if isinstance(self.members.quorums, Majority):
            return len(segment.voters) // 2 != len(configured) // 2
        return segment.voters != configured

    def _is_explained_by_voters(self, finding: Finding, segment: LogSegment) -> bool:
        """Return whether the finding could be legal with the voters that its segment shows."""
        sid, detail = finding.events[-1].server or 0, finding.detail
        if not segment.voters:
            return False
        if segment.voters == {sid}:
            # A sole voter needs no quorum. Without its start, only a later restart suggests that it had no peers.
            return segment.has_led_alone and any(
                s.gap is None and s.first_seq >= segment.first_seq for s in self._logs.segments[sid]
            )
        if isinstance(detail, ActivationWithoutQuorum):
            if sid not in detail.supporters or len(detail.supporters & segment.voters) == 1:
                return False
            is_majority = 2 * len(detail.supporters & segment.voters) > len(segment.voters)
            # An omission may hide a restart, so that the segment mixes two lists.
            return sid in self._logs.omissions or (is_majority and segment.voters != set(self.members.voters))
        unknown_candidates = segment.peer_candidates - segment.own_candidates - segment.voters - {sid}
        if detail.needs.span is Span.ELECTION and unknown_candidates:
            return True  # a server ignores the votes for a candidate outside its list
        if finding.kind is FindingKind.UNSUPPORTED_DECISION and segment.voters <= set(self.members.voters):
            # A vote for a peer answers that peer's vote, which may precede the election in the log.
            has_peer_vote = any(
                isinstance(e, Notified) and {e.sender, e.leader} != {sid} for e in finding.events
            )
            return has_peer_vote and self._has_other_quorums(sid, segment)
        return self._has_other_quorums(sid, segment)
