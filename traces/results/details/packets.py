"""Details of findings in packet captures."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind

if TYPE_CHECKING:
    from zabcheck.traces.event import Hex


class ConnectionEnds(NamedTuple):
    """The sids at the two ends of a leader-learner connection; ``None`` if not identified."""

    leader: int | None
    learner: int | None
    is_observer: bool


class QuorumResponse(Enum):
    """A packet that a leader must receive from a quorum before it proceeds."""

    FOLLOWERINFO = auto()
    ACKEPOCH = auto()
    NEWLEADER_ACK = auto()
    PROPOSAL_ACK = auto()


class UnexpectedPacket(FindingDetail, frozen=True):
    """A packet that its sender may not send at its current stage of the protocol."""

    kind = FindingKind.UNEXPECTED_PACKET
    packet_type: str
    ends: ConnectionEnds
    stage: str
    allowed_types: frozenset[str]


class PrematurePacket(FindingDetail, frozen=True):
    """A response that was sent before the peer had sent the packet which it responds to."""

    kind = FindingKind.PREMATURE_PACKET
    packet_type: str
    ends: ConnectionEnds
    peer_stage: str
    required_stages: tuple[str, ...]


class WrongAckEpoch(FindingDetail, frozen=True):
    """An ACKEPOCH that contradicts the learner's accepted epoch and the epoch in LEADERINFO."""

    kind = FindingKind.WRONG_ACK_EPOCH
    learner: int | None
    accepted_epoch: int
    offered_epoch: int
    reported_epoch: int  # -1 means that the learner had already accepted the offered epoch


class WrongSyncZxid(FindingDetail, frozen=True):
    """A TRUNC that is not below the learner's last zxid, or a DIFF that is below it."""

    kind = FindingKind.WRONG_SYNC_ZXID
    packet_type: str
    zxid: Hex
    learner: int | None
    learner_last_zxid: Hex


class WrongNewleaderZxid(FindingDetail, frozen=True):
    """A NEWLEADER whose zxid differs from the LEADERINFO on the same connection."""

    kind = FindingKind.WRONG_NEWLEADER_ZXID
    learner: int | None
    zxid: Hex
    leaderinfo_zxid: Hex


class IncompleteDiff(FindingDetail, frozen=True):
    """A DIFF whose commits stop short of the announced zxid when NEWLEADER is sent."""

    kind = FindingKind.INCOMPLETE_DIFF
    learner: int | None
    diff_zxid: Hex
    last_committed: Hex


class ProposalPacketOutOfOrder(FindingDetail, frozen=True):
    """A proposal that is not the successor of the previous zxid on its connection."""

    kind = FindingKind.PROPOSAL_PACKET_OUT_OF_ORDER
    packet_type: str
    learner: int | None
    zxid: Hex
    previous_zxid: Hex


class ProposalOfWrongEpoch(FindingDetail, frozen=True):
    """A proposal from a later epoch than the leader's or, after NEWLEADER, from an earlier one."""

    kind = FindingKind.PROPOSAL_OF_WRONG_EPOCH
    packet_type: str
    learner: int | None
    zxid: Hex
    leader_epoch: int
    before_newleader: bool


class CommitPacketOutOfOrder(FindingDetail, frozen=True):
    """A COMMIT or INFORM that does not commit the oldest outstanding proposal on its connection."""

    kind = FindingKind.COMMIT_PACKET_OUT_OF_ORDER
    packet_type: str
    learner: int | None
    zxid: Hex
    oldest_outstanding: Hex | None


class AckOfUnsentZxid(FindingDetail, frozen=True):
    """An ACK for a proposal or NEWLEADER that the leader had not sent on that connection."""

    kind = FindingKind.ACK_OF_UNSENT_ZXID
    leader: int | None
    learner: int | None
    zxid: Hex


class PacketWithoutQuorum(FindingDetail, frozen=True):
    """A packet that a leader sent before it had the required response from a quorum."""

    kind = FindingKind.PACKET_WITHOUT_QUORUM
    leader: int
    epoch: int
    packet_type: str
    packet_zxid: Hex | None
    required_response: QuorumResponse
    responders: frozenset[int]  # includes the leader
    voters: frozenset[int]
    proposal_zxid: Hex | None = None  # set for PROPOSAL_ACK


class SupersededEpoch(FindingDetail, frozen=True):
    """A leader that acted in an epoch after it had offered a later one."""

    kind = FindingKind.SUPERSEDED_EPOCH
    leader: int
    epoch: int
    later_epoch: int
    packet_type: str
    packet_zxid: Hex | None


class TwoLeaders(FindingDetail, frozen=True):
    """Two servers that sent NEWLEADER for the same epoch."""

    kind = FindingKind.TWO_LEADERS
    epoch: int
    first_leader: int
    second_leader: int


class IncompleteInitialHistory(FindingDetail, frozen=True):
    """A leader that synchronized a learner to a history which lacks a commit of an earlier epoch."""

    kind = FindingKind.INCOMPLETE_INITIAL_HISTORY
    leader: int
    epoch: int
    learner: int | None
    history_end: Hex
    committed_zxid: Hex
    committed_epoch: int


class ProposalMismatch(FindingDetail, frozen=True):
    """Two captured proposals with the same zxid and different bytes."""

    kind = FindingKind.PROPOSAL_MISMATCH
    packet_type: str
    zxid: Hex
    sender: int | None
    receiver: int | None
    checksum: Hex
    first_sender: int | None
    first_receiver: int | None
    first_checksum: Hex
