"""Details of findings in server logs: elections, epochs, synchronization and transactions."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.details.kinds import FindingDetail, FindingKind

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.state.messages import Role, Vote
    from zabcheck.traces.event import Hex, ModeName, RoleName


class VoteValue(NamedTuple):
    """The candidate that a notification proposes, with the candidate's last zxid and epoch."""

    leader: int
    zxid: int
    epoch: int


class ReceivedVote(NamedTuple):
    """An entry of FastLeaderElection's ``recvset``."""

    sender: int
    role: Role
    leader: int


class SyncChoice(NamedTuple):
    """A permitted synchronization: DIFF, TRUNC or SNAP, with inclusive bounds on the zxid in that packet."""

    mode: str
    min_zxid: int
    max_zxid: int

    def matches(self, mode: str, zxid: int | None) -> bool:
        """Return whether a logged synchronization is this choice. An unknown zxid matches any bounds."""
        return mode == self.mode and (zxid is None or self.min_zxid <= zxid <= self.max_zxid)


class RevokedAck(NamedTuple):
    """A server that acknowledged a proposal and was then rolled back to an earlier zxid."""

    server: int | None
    rollback_zxid: Hex


class UnexpectedVote(FindingDetail, frozen=True):
    """A vote that FastLeaderElection cannot produce from the notifications that the server received."""

    kind = FindingKind.UNEXPECTED_VOTE
    server: int | None
    vote: Vote
    round: int
    expected_votes: tuple[Vote, ...]  # may contain repeats
    expected_rounds: frozenset[int]


class UnsupportedDecision(FindingDetail, frozen=True):
    """An election that ended with a role or leader which the received notifications do not justify."""

    kind = FindingKind.UNSUPPORTED_DECISION
    server: int | None
    role: RoleName
    leader: int | None
    candidate: int | None
    received: tuple[ReceivedVote, ...]
    has_quorum: bool


class RoleContradictsLeader(FindingDetail, frozen=True):
    """A notification in which a leader names another server as leader, or a follower names itself."""

    kind = FindingKind.ROLE_CONTRADICTS_LEADER
    sender: int
    role: RoleName
    leader: int


class UnsentVote(FindingDetail, frozen=True):
    """A received or captured vote that is absent from its sender's log."""

    kind = FindingKind.UNSENT_VOTE
    sender: int
    vote: VoteValue
    round: int
    logged_votes: frozenset[VoteValue]


class TruncIgnored(FindingDetail, frozen=True):
    """A server that reloaded a later zxid than the one to which TRUNC had truncated its log."""

    kind = FindingKind.TRUNC_IGNORED
    server: int | None
    trunc_zxid: Hex
    loaded_zxid: Hex


class VoteDiffersFromDisk(FindingDetail, frozen=True):
    """An election that a server started with another zxid than the one it had loaded from disk."""

    kind = FindingKind.VOTE_DIFFERS_FROM_DISK
    server: int | None
    vote_zxid: Hex
    loaded_zxid: Hex


class WrongFirstVote(FindingDetail, frozen=True):
    """A first vote that does not propose the voter itself with the zxid at the start of the election."""

    kind = FindingKind.WRONG_FIRST_VOTE
    server: int
    leader: int
    vote_zxid: Hex
    election_zxid: Hex


class VoteZxidDecreased(FindingDetail, frozen=True):
    """An initial vote with a lower zxid than the previous one, with no restart, TRUNC or SNAP in between."""

    kind = FindingKind.VOTE_ZXID_DECREASED
    server: int | None
    zxid: Hex
    previous_zxid: Hex


class EpochDecreased(FindingDetail, frozen=True):
    """A server that used a lower epoch than it had used before."""

    kind = FindingKind.EPOCH_DECREASED
    server: int
    epoch: int
    previous_epoch: int


class SyncDiffersFromVote(FindingDetail, frozen=True):
    """A leader whose last zxid at its first synchronization is not the zxid with which it was elected."""

    kind = FindingKind.SYNC_DIFFERS_FROM_VOTE
    leader: int | None
    last_processed: Hex
    vote_zxid: Hex


class EpochActivatedTwice(FindingDetail, frozen=True):
    """A second activation of the same epoch."""

    kind = FindingKind.EPOCH_ACTIVATED_TWICE
    leader: int | None
    epoch: int
    first_leader: int


class ActivationWithoutQuorum(FindingDetail, frozen=True):
    """An activation whose supporters are not a quorum that includes the leader."""

    kind = FindingKind.ACTIVATION_WITHOUT_QUORUM
    leader: int | None
    epoch: Hex
    supporters: frozenset[int]
    voters: frozenset[int]


class UnconnectedSupporters(FindingDetail, frozen=True):
    """An activation that counts servers which never sent FOLLOWERINFO to the leader."""

    kind = FindingKind.UNCONNECTED_SUPPORTERS
    epoch: Hex
    unconnected: frozenset[int]
    connected: frozenset[int]  # includes the leader


class AckedHistoryLost(FindingDetail, frozen=True):
    """A server that restarted without the initial history of an epoch whose NEWLEADER it had acknowledged."""

    kind = FindingKind.ACKED_HISTORY_LOST
    server: int
    epoch: int
    initial_zxid: Hex
    zxid_after_restart: Hex


class TooFewNewleaders(FindingDetail, frozen=True):
    """A server that was counted in more activations than it received NEWLEADER packets."""

    kind = FindingKind.TOO_FEW_NEWLEADERS
    server: int
    activation_count: int
    newleader_count: int


class CommitOmittedByEpoch(FindingDetail, frozen=True):
    """A committed transaction that the initial history of a later epoch omits."""

    kind = FindingKind.COMMIT_OMITTED_BY_EPOCH
    zxid: Hex
    leader: int | None
    epoch: int
    initial_zxid: Hex


class DiscardedProposalKept(FindingDetail, frozen=True):
    """A server that has joined an epoch, with a proposal that this epoch or an earlier one started without."""

    kind = FindingKind.DISCARDED_PROPOSAL_KEPT
    server: int | None
    zxid: Hex
    current_epoch: int
    omitting_epoch: int
    initial_zxid: Hex


class AckedEpochLost(FindingDetail, frozen=True):
    """A server that voted with an older epoch than one whose NEWLEADER it must have acknowledged before."""

    kind = FindingKind.ACKED_EPOCH_LOST
    server: int
    vote_epoch: int
    activation_count: int  # of later epochs than `vote_epoch`
    newleader_count: int  # after the vote


class WrongSyncDecision(FindingDetail, frozen=True):
    """A DIFF, TRUNC or SNAP that the model does not choose for the inputs that the leader logged."""

    kind = FindingKind.WRONG_SYNC_DECISION
    leader: int | None
    learner: int
    mode: ModeName
    zxid: Hex | None
    choices: frozenset[SyncChoice]
    peer_last: Hex
    min_committed: Hex
    max_committed: Hex
    last_processed: Hex


class UnmatchedSync(FindingDetail, frozen=True):
    """A DIFF, TRUNC or SNAP that a learner received and that matches no leader's decision."""

    kind = FindingKind.UNMATCHED_SYNC
    learner: int
    mode: ModeName
    zxid: Hex
    unmatched_choices: frozenset[SyncChoice]


class UnknownLearnerZxid(FindingDetail, frozen=True):
    """A learner's last zxid, as logged by the leader, with which the learner never started an election."""

    kind = FindingKind.UNKNOWN_LEARNER_ZXID
    leader: int | None
    learner: int
    zxid: Hex
    election_zxids: frozenset[int]


class ProposalOutOfOrder(FindingDetail, frozen=True):
    """A logged proposal that is not the successor of the leader's previous proposal."""

    kind = FindingKind.PROPOSAL_OUT_OF_ORDER
    server: int | None
    zxid: Hex
    previous_zxid: Hex


class CommitOutOfOrder(FindingDetail, frozen=True):
    """A logged commit that is not the successor of the server's previous commit."""

    kind = FindingKind.COMMIT_OUT_OF_ORDER
    server: int | None
    zxid: Hex
    previous_zxid: Hex


class ApplyOutOfOrder(FindingDetail, frozen=True):
    """A transaction that was applied to the data tree after one with the same or a higher zxid."""

    kind = FindingKind.APPLY_OUT_OF_ORDER
    server: int | None
    zxid: Hex
    previous_zxid: Hex


class CommitWithoutQuorum(FindingDetail, frozen=True):
    """A commit before the leader had logged ACKs from a quorum."""

    kind = FindingKind.COMMIT_WITHOUT_QUORUM
    leader: int | None
    zxid: Hex
    ack_count: int  # includes ACKs whose sender is unknown
    ackers: frozenset[int]
    voters: frozenset[int]


class UnderReplicatedCommit(FindingDetail, frozen=True):
    """A commit that counted revoked ACKs, so that less than a quorum had the transaction on disk."""

    kind = FindingKind.UNDER_REPLICATED_COMMIT
    zxid: Hex
    holders: frozenset[int]
    voters: frozenset[int]
    revoked_acks: tuple[RevokedAck, ...]


class DigestMismatch(FindingDetail, frozen=True):
    """Two servers whose data trees have different digests after the same transaction."""

    kind = FindingKind.DIGEST_MISMATCH
    zxid: Hex
    server: int | None
    digest: int | None
    other_server: int | None
    other_digest: int | None
