"""Sentences for findings in server logs."""

from collections.abc import Iterable

from zabcheck.reports.text.findings.base import describe_finding, format_sids
from zabcheck.traces.results.details import logs
from zabcheck.traces.results.details.kinds import FindingDetail
from zabcheck.traces.results.finding import FindingText


def describe_under_replication(detail: FindingDetail, *, is_lost: bool, has_other_violations: bool) -> str:
    """Return the remark that says whether an under-replicated commit has been lost."""
    observed = describe_finding(detail).observed
    if is_lost:
        return f"{observed}; it is gone"
    status = "it is not lost yet" if has_other_violations else "nothing is lost yet"
    return f"{observed}; {status}, as far as this recording shows"


def format_sync(mode: str, zxid: int | None) -> str:
    """Format a synchronization packet, as in ``DIFF 0x100000002``."""
    return mode.upper() + ("" if zxid is None else f" {zxid:#x}")


def _format_sync_choices(choices: Iterable[logs.SyncChoice]) -> str:
    """Format permitted synchronizations, as in ``DIFF 0x5 or TRUNC 0x0 to 0x4``."""
    texts = (
        format_sync(mode, low) + ("" if low == high else f" to {high:#x}") for mode, low, high in choices
    )
    return " or ".join(sorted(texts))


def _format_sid_set(sids: Iterable[int]) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"


def _format_vote_value(vote: logs.VoteValue) -> str:
    return f"{vote.leader} ({vote.zxid:#x}, epoch {vote.epoch})"


def _describe_skipped_zxid(detail: logs.ProposalOutOfOrder | logs.CommitOutOfOrder, verb: str) -> FindingText:
    expected = hex(detail.previous_zxid + 1)
    return FindingText(
        observed=f"server {detail.server} {verb} {detail.zxid} after {detail.previous_zxid}",
        allowed=f"{expected} next",
        guard=f"zxid must be the one before and 1: {detail.zxid} == {expected}",
    )


@describe_finding.register
def _describe_unexpected_vote(detail: logs.UnexpectedVote) -> FindingText:
    votes = " or ".join(sorted({str(vote) for vote in detail.expected_votes}))
    rounds = " or ".join(map(str, sorted(detail.expected_rounds)))
    return FindingText(
        observed=f"server {detail.server} votes {detail.vote} in round {detail.round}",
        allowed=f"a vote for {votes or 'nobody'} in round {rounds or 'none'}",
        guard=f"the vote must be the one that follows from what it was told: {votes or 'none'}; "
        f"it is {detail.vote}",
    )


@describe_finding.register
def _describe_unsupported_decision(detail: logs.UnsupportedDecision) -> FindingText:
    leader = "" if detail.leader is None else f" with leader {detail.leader}"
    candidate = "none" if detail.candidate is None else detail.candidate
    received = ", ".join(f"{vote.sender} {vote.role.name} for {vote.leader}" for vote in detail.received)
    return FindingText(
        observed=f"server {detail.server} ends its election {detail.role}{leader}",
        allowed=f"going on to look: its candidate is {candidate} and it has heard {received or 'nobody'}",
        guard=f"a quorum must support its candidate: {detail.has_quorum}",
    )


@describe_finding.register
def _describe_role_contradicts_leader(detail: logs.RoleContradictsLeader) -> FindingText:
    return FindingText(
        observed=f"server {detail.sender} says that it is {detail.role}, with leader {detail.leader}",
        allowed="a leader that names itself, a follower that names another",
        guard=f"(leader == sender) == (it leads): {detail.leader == detail.sender} == {detail.role == 'leading'}",
    )


@describe_finding.register
def _describe_unsent_vote(detail: logs.UnsentVote) -> FindingText:
    vote = _format_vote_value(detail.vote)
    logged = " or ".join(map(_format_vote_value, sorted(detail.logged_votes))) or "nobody"
    return FindingText(
        observed=f"a vote of server {detail.sender} for {vote} in round {detail.round} arrives",
        allowed=f"in round {detail.round} it votes, by its own log, for {logged}",
        guard=f"the vote must be in the log of server {detail.sender}, as a later one is: it is not",
    )


@describe_finding.register
def _describe_trunc_ignored(detail: logs.TruncIgnored) -> FindingText:
    server, limit = detail.server, detail.trunc_zxid
    return FindingText(
        observed=f"server {server} is told to cut its log after {limit}, and still has {detail.loaded_zxid}",
        allowed=f"server {server} drops what comes after {limit}, also the snapshots that have it",
        guard=f"zxid after TRUNC <= {limit}: it is {detail.loaded_zxid}",
    )


@describe_finding.register
def _describe_vote_differs_from_disk(detail: logs.VoteDiffersFromDisk) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} votes with zxid {detail.vote_zxid}",
        allowed=f"a vote with {detail.loaded_zxid}, the last zxid that it read from disk",
        guard=f"proposed zxid == highest zxid on disk: {detail.vote_zxid} == {detail.loaded_zxid}",
    )


@describe_finding.register
def _describe_wrong_first_vote(detail: logs.WrongFirstVote) -> FindingText:
    return FindingText(
        observed=f"the first vote of server {detail.server} is for {detail.leader} with {detail.vote_zxid}",
        allowed=f"a vote for itself with {detail.election_zxid}, the zxid it begins the election with",
        guard=f"leader, zxid == {detail.server}, {detail.election_zxid}: "
        f"they are {detail.leader}, {detail.vote_zxid}",
    )


@describe_finding.register
def _describe_vote_zxid_decreased(detail: logs.VoteZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} votes with {detail.zxid}",
        allowed=f"a vote with {detail.previous_zxid} or more: it voted with that before, and was not cut back since",
        guard=f"proposed zxid >= the one before: {detail.zxid} >= {detail.previous_zxid}",
    )


@describe_finding.register
def _describe_epoch_decreased(detail: logs.EpochDecreased) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} is in epoch {detail.epoch}",
        allowed=f"epoch {detail.previous_epoch} or later, in which it was before",
        guard=f"epoch >= the one before: {detail.epoch} >= {detail.previous_epoch}",
    )


@describe_finding.register
def _describe_sync_differs_from_vote(detail: logs.SyncDiffersFromVote) -> FindingText:
    return FindingText(
        observed=f"leader {detail.leader} synchronizes from {detail.last_processed}",
        allowed=f"from {detail.vote_zxid}, with which it was elected",
        guard=f"lastProcessedZxid == zxid of its vote: {detail.last_processed} == {detail.vote_zxid}",
    )


@describe_finding.register
def _describe_epoch_activated_twice(detail: logs.EpochActivatedTwice) -> FindingText:
    return FindingText(
        observed=f"server {detail.leader} activates epoch {detail.epoch}",
        allowed=f"another epoch: server {detail.first_leader} activated {detail.epoch}",
        guard=f"no epoch is activated twice; {detail.epoch} was",
    )


@describe_finding.register
def _describe_activation_without_quorum(detail: logs.ActivationWithoutQuorum) -> FindingText:
    supporters, voters = _format_sid_set(detail.supporters), _format_sid_set(detail.voters)
    return FindingText(
        observed=f"server {detail.leader} activates epoch {detail.epoch} with {supporters}",
        allowed="an activation by the leader and a quorum of voters",
        guard=f"supporters must contain a quorum of {voters} and {detail.leader}: they are {supporters}",
    )


@describe_finding.register
def _describe_unconnected_supporters(detail: logs.UnconnectedSupporters) -> FindingText:
    unconnected = _format_sid_set(detail.unconnected)
    return FindingText(
        observed=f"epoch {detail.epoch} is activated with {unconnected}, who never came to the leader",
        allowed=f"supporters among {_format_sid_set(detail.connected)}",
        guard=f"each supporter sent FOLLOWERINFO first; {unconnected} did not",
    )


@describe_finding.register
def _describe_acked_history_lost(detail: logs.AckedHistoryLost) -> FindingText:
    initial, actual = detail.initial_zxid, detail.zxid_after_restart
    return FindingText(
        observed=f"server {detail.server} acknowledged epoch {detail.epoch}, which begins with {initial}, "
        f"and has only {actual} after a restart",
        allowed=f"server {detail.server} has {initial}: what a server acknowledges is on its disk",
        guard=f"zxid after the restart >= end of the initial history: {actual} >= {initial}",
    )


@describe_finding.register
def _describe_too_few_newleaders(detail: logs.TooFewNewleaders) -> FindingText:
    activations, newleaders = detail.activation_count, detail.newleader_count
    return FindingText(
        observed=f"server {detail.server} supports {activations} activations, and got NEWLEADER {newleaders} times",
        allowed="an activation counts the servers that acknowledged NEWLEADER",
        guard=f"NEWLEADER received >= activations that count it: {newleaders} >= {activations}",
    )


@describe_finding.register
def _describe_acked_epoch_lost(detail: logs.AckedEpochLost) -> FindingText:
    activations, newleaders = detail.activation_count, detail.newleader_count
    return FindingText(
        observed=f"server {detail.server} votes in epoch {detail.vote_epoch}, supports {activations} activations "
        f"of later ones, and gets NEWLEADER {newleaders} times after that vote",
        allowed="a vote in the latest epoch whose NEWLEADER it acknowledged before",
        guard=f"NEWLEADER received after the vote >= activations of later epochs: {newleaders} >= {activations}",
    )


@describe_finding.register
def _describe_wrong_sync_decision(detail: logs.WrongSyncDecision) -> FindingText:
    sync, choices = format_sync(detail.mode, detail.zxid), _format_sync_choices(detail.choices)
    return FindingText(
        observed=f"leader {detail.leader} sends learner {detail.learner} {sync}",
        allowed=choices,
        guard=f"the decision for last zxid {detail.peer_last} with proposals from {detail.min_committed} to "
        f"{detail.max_committed} and database at {detail.last_processed} is {choices}",
    )


@describe_finding.register
def _describe_unmatched_sync(detail: logs.UnmatchedSync) -> FindingText:
    choices = _format_sync_choices(detail.unmatched_choices)
    return FindingText(
        observed=f"server {detail.learner} gets {format_sync(detail.mode, detail.zxid)}",
        allowed=f"what a leader decided for it: {choices or 'nothing else was'}",
        guard="a leader decided so for this learner: none did",
    )


@describe_finding.register
def _describe_unknown_learner_zxid(detail: logs.UnknownLearnerZxid) -> FindingText:
    zxids = " or ".join(sorted(map(hex, detail.election_zxids)))
    return FindingText(
        observed=f"leader {detail.leader} hears that server {detail.learner} has {detail.zxid}",
        allowed=f"what server {detail.learner} had: {zxids}",
        guard=f"last zxid of the learner is one that it began an election with: {detail.zxid}",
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
        allowed=f"a zxid later than {detail.previous_zxid}",
        guard=f"zxid > the one before: {detail.zxid} > {detail.previous_zxid}",
    )


@describe_finding.register
def _describe_commit_without_quorum(detail: logs.CommitWithoutQuorum) -> FindingText:
    return FindingText(
        observed=f"leader {detail.leader} commits {detail.zxid} after {detail.ack_count} acknowledgements",
        allowed="a commit after acknowledgements of a quorum",
        guard=f"the servers that acknowledged {detail.zxid} must contain a quorum of "
        f"{format_sids(detail.voters)}: they are {format_sids(detail.ackers)}",
    )


@describe_finding.register
def _describe_under_replicated_commit(detail: logs.UnderReplicatedCommit) -> FindingText:
    holders = format_sids(detail.holders)
    copies = {0: "no copy on disk", 1: f"one copy on disk, that of server {holders}"}.get(
        len(detail.holders), f"{len(detail.holders)} copies on disk, those of servers {holders}"
    )
    rollbacks = ", ".join(
        f"server {ack.server} had acknowledged it and went back to {ack.rollback_zxid}"
        for ack in detail.revoked_acks
    )
    return FindingText(
        observed=f"{detail.zxid} was committed with {copies}: {rollbacks}",
        allowed="a commit when a quorum has it on disk: a server that went back to an earlier zxid has it no longer",
        guard=f"the servers that have {detail.zxid} must contain a quorum of {format_sids(detail.voters)}: "
        f"they are {holders}",
    )


@describe_finding.register
def _describe_digest_mismatch(detail: logs.DigestMismatch) -> FindingText:
    return FindingText(
        observed=f"after {detail.zxid} server {detail.server} has another tree than server {detail.other_server}",
        allowed="the same tree after the same transactions",
        guard=f"digest after {detail.zxid}: {detail.digest} == {detail.other_digest}",
    )
