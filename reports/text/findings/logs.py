"""Sentences for findings in server logs."""

from collections.abc import Iterable

from zabcheck.model.formatting import format_disks
from zabcheck.reports.text.findings.base import describe_finding, format_sids, name_servers
from zabcheck.reports.text.humanize import format_count
from zabcheck.traces.results.details import logs
from zabcheck.traces.results.details.kinds import FindingDetail
from zabcheck.traces.results.finding import FindingText


def describe_under_replication(detail: FindingDetail, *, is_lost: bool, has_other_violations: bool) -> str:
    """Return the remark that says whether an under-replicated commit has been lost."""
    observed = describe_finding(detail).observed
    if is_lost:
        return f"{observed}; the transaction was lost"
    subject = "the transaction has not" if has_other_violations else "no data has"
    return f"{observed}; {subject} been lost by the end of the recording"


def format_sync(mode: str, zxid: int | None) -> str:
    """Format a synchronization packet, as in ``DIFF 0x100000002``."""
    return mode.upper() + ("" if zxid is None else f" {zxid:#x}")


def _format_sync_choices(choices: Iterable[logs.SyncChoice]) -> str:
    """Format permitted synchronizations, as in ``DIFF 0x5 or TRUNC 0x0 to 0x4``."""
    texts = (
        format_sync(mode, low) + ("" if low == high else f" to {high:#x}") for mode, low, high in choices
    )
    return " or ".join(sorted(texts))


def _format_vote_value(vote: logs.VoteValue) -> str:
    return f"server {vote.leader} (zxid {vote.zxid:#x}, epoch {vote.epoch})"


def _describe_skipped_zxid(detail: logs.ProposalOutOfOrder | logs.CommitOutOfOrder, verb: str) -> FindingText:
    expected = hex(detail.previous_zxid + 1)
    return FindingText(
        observed=f"server {detail.server} {verb} {detail.zxid} after {detail.previous_zxid}",
        allowed=f"{expected} as the next zxid",
        guard=f"zxid ({detail.zxid}) == previous zxid + 1 ({expected})",
    )


@describe_finding.register
def _describe_unexpected_vote(detail: logs.UnexpectedVote) -> FindingText:
    votes = " or ".join(sorted({str(vote) for vote in detail.expected_votes}))
    rounds = " or ".join(map(str, sorted(detail.expected_rounds)))
    return FindingText(
        observed=f"server {detail.server} votes for {detail.vote} in round {detail.round}",
        allowed=f"a vote for {votes} in round {rounds}" if votes else "no vote",
        guard="the vote follows from the notifications that the server has received",
    )


@describe_finding.register
def _describe_unsupported_decision(detail: logs.UnsupportedDecision) -> FindingText:
    leader = "" if detail.leader is None else f" with leader {detail.leader}"
    candidate = "no candidate" if detail.candidate is None else f"candidate {detail.candidate}"
    received = ", ".join(
        f"server {vote.sender} ({vote.role.name}) for {vote.leader}" for vote in detail.received
    )
    return FindingText(
        observed=f"server {detail.server} ends its election as {detail.role.upper()}{leader}",
        allowed=f"the server stays LOOKING, with {candidate} and {f'votes by {received}' if received else 'no votes'}",
        guard="the role and leader match the candidate that a quorum supports"
        if detail.has_quorum
        else "a quorum supports the candidate",
    )


@describe_finding.register
def _describe_role_contradicts_leader(detail: logs.RoleContradictsLeader) -> FindingText:
    return FindingText(
        observed=f"server {detail.sender} sends a {detail.role.upper()} notification that names leader {detail.leader}",
        allowed="a leader names itself, and a follower names another server",
        guard=f"leader ({detail.leader}) == sender ({detail.sender}) if and only if the sender is LEADING",
    )


@describe_finding.register
def _describe_unsent_vote(detail: logs.UnsentVote) -> FindingText:
    vote = _format_vote_value(detail.vote)
    logged = " or ".join(map(_format_vote_value, sorted(detail.logged_votes)))
    return FindingText(
        observed=f"a vote of server {detail.sender} for {vote} in round {detail.round} is received",
        allowed=f"{f'a vote for {logged}' if logged else 'no vote'} in round {detail.round}, as in the sender's log",
        guard=f"the log of server {detail.sender}, which contains a later vote, also contains this vote",
    )


@describe_finding.register
def _describe_trunc_ignored(detail: logs.TruncIgnored) -> FindingText:
    server, limit = detail.server, detail.trunc_zxid
    return FindingText(
        observed=f"server {server} receives TRUNC {limit} but still has {detail.loaded_zxid}",
        allowed=f"server {server} removes all transactions after {limit}, and the snapshots that contain them",
        guard=f"last zxid after TRUNC ({detail.loaded_zxid}) <= {limit}",
    )


@describe_finding.register
def _describe_vote_differs_from_disk(detail: logs.VoteDiffersFromDisk) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} votes with zxid {detail.vote_zxid}",
        allowed=f"a vote with {detail.loaded_zxid}, the last zxid loaded from disk",
        guard=f"proposed zxid ({detail.vote_zxid}) == last zxid on disk ({detail.loaded_zxid})",
    )


@describe_finding.register
def _describe_wrong_first_vote(detail: logs.WrongFirstVote) -> FindingText:
    return FindingText(
        observed=f"the first vote of server {detail.server} is for server {detail.leader} with zxid {detail.vote_zxid}",
        allowed=f"a vote for itself with {detail.election_zxid}, its last zxid at the start of the election",
        guard=f"(leader, zxid) == ({detail.server}, {detail.election_zxid})",
    )


@describe_finding.register
def _describe_vote_zxid_decreased(detail: logs.VoteZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} votes with zxid {detail.zxid}",
        allowed=f"at least {detail.previous_zxid}, the zxid of its previous vote, since its log was not truncated",
        guard=f"proposed zxid ({detail.zxid}) >= previous proposed zxid ({detail.previous_zxid})",
    )


@describe_finding.register
def _describe_epoch_decreased(detail: logs.EpochDecreased) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} is in epoch {detail.epoch}",
        allowed=f"epoch {detail.previous_epoch} or later, which the server has already reached",
        guard=f"epoch ({detail.epoch}) >= previous epoch ({detail.previous_epoch})",
    )


@describe_finding.register
def _describe_sync_differs_from_vote(detail: logs.SyncDiffersFromVote) -> FindingText:
    return FindingText(
        observed=f"leader {detail.leader} synchronizes its learners to {detail.last_processed}",
        allowed=f"synchronization to {detail.vote_zxid}, the zxid with which the leader was elected",
        guard=f"lastProcessedZxid ({detail.last_processed}) == zxid of the leader's vote ({detail.vote_zxid})",
    )


@describe_finding.register
def _describe_epoch_activated_twice(detail: logs.EpochActivatedTwice) -> FindingText:
    return FindingText(
        observed=f"server {detail.leader} establishes epoch {detail.epoch}",
        allowed=f"a new epoch, because server {detail.first_leader} has already established epoch {detail.epoch}",
        guard=f"epoch {detail.epoch} is established at most once",
    )


@describe_finding.register
def _describe_activation_without_quorum(detail: logs.ActivationWithoutQuorum) -> FindingText:
    supporters, voters = format_sids(detail.supporters), format_sids(detail.voters)
    return FindingText(
        observed=f"server {detail.leader} establishes epoch {int(detail.epoch)} with supporters {supporters}",
        allowed="a quorum of supporters that includes the leader",
        guard=f"{supporters} contains server {detail.leader} and a quorum of {voters}",
    )


@describe_finding.register
def _describe_unconnected_supporters(detail: logs.UnconnectedSupporters) -> FindingText:
    return FindingText(
        observed=f"the supporters of epoch {int(detail.epoch)} include {name_servers(detail.unconnected)}, "
        "which never connected to the leader",
        allowed=f"supporters among {format_sids(detail.connected)}",
        guard="every supporter has sent FOLLOWERINFO",
    )


@describe_finding.register
def _describe_acked_history_lost(detail: logs.AckedHistoryLost) -> FindingText:
    initial, actual = detail.initial_zxid, detail.zxid_after_restart
    return FindingText(
        observed=f"server {detail.server} acknowledged epoch {detail.epoch}, whose initial history ends at {initial}, "
        f"but has only {actual} after a restart",
        allowed=f"server {detail.server} has {initial} on disk before acknowledging NEWLEADER",
        guard=f"last zxid after the restart ({actual}) >= end of the initial history ({initial})",
    )


@describe_finding.register
def _describe_too_few_newleaders(detail: logs.TooFewNewleaders) -> FindingText:
    activations, newleaders = detail.activation_count, detail.newleader_count
    return FindingText(
        observed=f"server {detail.server} is counted as a supporter of {format_count(activations, 'epoch')} "
        f"but received {format_count(newleaders, 'NEWLEADER packet')}",
        allowed="a leader counts only the servers that acknowledged NEWLEADER",
        guard=f"NEWLEADER packets received ({newleaders}) >= epochs supported ({activations})",
    )


@describe_finding.register
def _describe_commit_omitted_by_epoch(detail: logs.CommitOmittedByEpoch) -> FindingText:
    return FindingText(
        observed=f"{detail.zxid} was committed, but server {detail.leader} established epoch {detail.epoch} "
        f"from {detail.initial_zxid}",
        allowed=f"an initial history that contains {detail.zxid}, because every epoch starts with all committed "
        "transactions",
        guard=f"{detail.initial_zxid} >= {detail.zxid}",
    )


@describe_finding.register
def _describe_discarded_proposal_kept(detail: logs.DiscardedProposalKept) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} has {detail.zxid} in epoch {detail.current_epoch}, although epoch "
        f"{detail.omitting_epoch} started without that proposal",
        allowed=f"no proposal of an earlier epoch after {detail.initial_zxid}, where the initial history of epoch "
        f"{detail.omitting_epoch} ends",
        guard=f"{detail.zxid} <= {detail.initial_zxid}",
    )


@describe_finding.register
def _describe_acked_epoch_lost(detail: logs.AckedEpochLost) -> FindingText:
    activations, newleaders = detail.activation_count, detail.newleader_count
    return FindingText(
        observed=f"server {detail.server} votes with epoch {detail.vote_epoch} and supports "
        f"{format_count(activations, 'later epoch')}, but receives {format_count(newleaders, 'NEWLEADER packet')} "
        "after that vote",
        allowed="a vote with the latest epoch whose NEWLEADER the server has acknowledged",
        guard=f"NEWLEADER packets received after the vote ({newleaders}) >= later epochs supported ({activations})",
    )


@describe_finding.register
def _describe_wrong_sync_decision(detail: logs.WrongSyncDecision) -> FindingText:
    sync, choices = format_sync(detail.mode, detail.zxid), _format_sync_choices(detail.choices)
    return FindingText(
        observed=f"leader {detail.leader} sends {sync} to server {detail.learner}",
        allowed=choices,
        guard=f"the leader chooses {choices} for peerLastZxid {detail.peer_last}, minCommittedLog "
        f"{detail.min_committed}, maxCommittedLog {detail.max_committed} and lastProcessedZxid {detail.last_processed}",
    )


@describe_finding.register
def _describe_unmatched_sync(detail: logs.UnmatchedSync) -> FindingText:
    choices = _format_sync_choices(detail.unmatched_choices)
    return FindingText(
        observed=f"server {detail.learner} receives {format_sync(detail.mode, detail.zxid)}",
        allowed=f"{choices}, as a leader logged"
        if choices
        else "no synchronization, since no leader logged one",
        guard="a leader's log shows this synchronization of the learner",
    )


@describe_finding.register
def _describe_unknown_learner_zxid(detail: logs.UnknownLearnerZxid) -> FindingText:
    zxids = " or ".join(sorted(map(hex, detail.election_zxids)))
    return FindingText(
        observed=f"leader {detail.leader} logs {detail.zxid} as the last zxid of server {detail.learner}",
        allowed=f"{zxids}, as in the log of server {detail.learner}",
        guard=f"the learner started an election with zxid {detail.zxid}",
    )


@describe_finding.register
def _describe_proposal_out_of_order(detail: logs.ProposalOutOfOrder) -> FindingText:
    return _describe_skipped_zxid(detail, "proposes")


@describe_finding.register
def _describe_commit_out_of_order(detail: logs.CommitOutOfOrder) -> FindingText:
    return _describe_skipped_zxid(detail, "commits")


@describe_finding.register
def _describe_apply_out_of_order(detail: logs.ApplyOutOfOrder) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} applies {detail.zxid} after {detail.previous_zxid}",
        allowed=f"a zxid after {detail.previous_zxid}",
        guard=f"zxid ({detail.zxid}) > previous zxid ({detail.previous_zxid})",
    )


@describe_finding.register
def _describe_commit_without_quorum(detail: logs.CommitWithoutQuorum) -> FindingText:
    return FindingText(
        observed=f"leader {detail.leader} commits {detail.zxid} after {format_count(detail.ack_count, 'ACK')}",
        allowed="a commit only after ACKs from a quorum",
        guard=f"the servers that acknowledged {detail.zxid}, {format_sids(detail.ackers)}, form a quorum of "
        f"{format_sids(detail.voters)}",
    )


@describe_finding.register
def _describe_under_replicated_commit(detail: logs.UnderReplicatedCommit) -> FindingText:
    rollbacks = ", and ".join(
        f"server {ack.server} had rolled back to {ack.rollback_zxid} after its ACK"
        for ack in detail.revoked_acks
    )
    return FindingText(
        observed=f"{detail.zxid} was committed while it was on {format_disks(detail.holders)}; {rollbacks}",
        allowed="a commit only while a quorum has the transaction on disk",
        guard=f"the servers that have {detail.zxid}, {format_sids(detail.holders)}, form a quorum of "
        f"{format_sids(detail.voters)}",
    )


@describe_finding.register
def _describe_digest_mismatch(detail: logs.DigestMismatch) -> FindingText:
    return FindingText(
        observed=f"the data trees of servers {detail.server} and {detail.other_server} differ after {detail.zxid}",
        allowed="the same data tree after the same transactions",
        guard=f"the digests after {detail.zxid} are equal ({detail.digest} and {detail.other_digest})",
    )
