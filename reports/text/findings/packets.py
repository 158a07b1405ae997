"""Sentences for findings in packet captures."""

from zabcheck.reports.text.findings.base import describe_finding, format_sids
from zabcheck.traces.results.details import packets
from zabcheck.traces.results.finding import FindingText

_PHRASE_BY_RESPONSE = {
    packets.QuorumResponse.FOLLOWERINFO: "had come to it with an earlier epoch",
    packets.QuorumResponse.ACKEPOCH: "had promised its epoch",
    packets.QuorumResponse.NEWLEADER_ACK: "had acknowledged NEWLEADER",
    packets.QuorumResponse.PROPOSAL_ACK: "had acknowledged {zxid}",
}


def _format_connection_ends(ends: packets.ConnectionEnds) -> str:
    leader, learner = ("(unknown)" if sid is None else sid for sid in (ends.leader, ends.learner))
    return f"leader {leader} and {'observer' if ends.is_observer else 'follower'} {learner}"


def format_packet_zxid(zxid: int | None) -> str:
    """Format a packet's zxid in hexadecimal, or return an empty string if the packet has none."""
    return "" if zxid is None else hex(zxid)


@describe_finding.register
def _describe_unexpected_packet(detail: packets.UnexpectedPacket) -> FindingText:
    return FindingText(
        observed=f"{detail.packet_type} between {_format_connection_ends(detail.ends)}, "
        f"sent when the sender had reached the stage {detail.stage!r}",
        allowed=f"one of {', '.join(sorted(detail.allowed_types))}",
        guard=f"{detail.packet_type} belongs to the stage {detail.stage!r}: it does not",
    )


@describe_finding.register
def _describe_premature_packet(detail: packets.PrematurePacket) -> FindingText:
    return FindingText(
        observed=f"{detail.packet_type} between {_format_connection_ends(detail.ends)}, "
        f"sent when the other side had only reached the stage {detail.peer_stage!r}",
        allowed=f"{detail.packet_type} when the other side has reached the stage {detail.required_stages[0]!r}",
        guard=f"stage of the other side, {detail.peer_stage!r}, is one of {', '.join(detail.required_stages)}",
    )


@describe_finding.register
def _describe_wrong_ack_epoch(detail: packets.WrongAckEpoch) -> FindingText:
    accepted, offered = detail.accepted_epoch, detail.offered_epoch
    if accepted > offered:
        allowed = "no answer"
    elif accepted == offered:
        allowed = "current epoch -1"
    else:
        allowed = "its current epoch"
    return FindingText(
        observed=f"server {detail.learner} had accepted epoch {accepted} and answers epoch {offered} "
        f"with current epoch {detail.reported_epoch}",
        allowed=allowed,
        guard=f"epoch -1 if and only if offered == accepted, and offered >= accepted: {offered}, {accepted}",
    )


@describe_finding.register
def _describe_wrong_sync_zxid(detail: packets.WrongSyncZxid) -> FindingText:
    packet, last_zxid = detail.packet_type, detail.learner_last_zxid
    relation = "before" if packet == "TRUNC" else "not before"
    return FindingText(
        observed=f"{packet} {detail.zxid} for server {detail.learner}, whose last zxid is {last_zxid}",
        allowed="TRUNC to an earlier zxid, DIFF to a later one, or SNAP",
        guard=f"end of the {packet} is {relation} the last zxid: {detail.zxid}, {last_zxid}",
    )


@describe_finding.register
def _describe_wrong_newleader_zxid(detail: packets.WrongNewleaderZxid) -> FindingText:
    return FindingText(
        observed=f"NEWLEADER {detail.zxid} for server {detail.learner} after LEADERINFO {detail.leaderinfo_zxid}",
        allowed=f"NEWLEADER {detail.leaderinfo_zxid}",
        guard=f"zxid of NEWLEADER is that of LEADERINFO: {detail.zxid} == {detail.leaderinfo_zxid}",
    )


@describe_finding.register
def _describe_incomplete_diff(detail: packets.IncompleteDiff) -> FindingText:
    end, reached = detail.diff_zxid, detail.last_committed
    return FindingText(
        observed=f"DIFF {end} for server {detail.learner} is followed by transactions up to {reached} only",
        allowed=f"all committed transactions up to {end} before NEWLEADER",
        guard=f"last transaction committed before NEWLEADER is not before {end}: {reached}",
    )


@describe_finding.register
def _describe_proposal_packet_out_of_order(detail: packets.ProposalPacketOutOfOrder) -> FindingText:
    previous = detail.previous_zxid
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} for server {detail.learner} comes after {previous}",
        allowed=f"{previous + 1:#x}, or the first of a later epoch",
        guard=f"zxid is the one before and 1, or the first of a later epoch: {detail.zxid}, {previous}",
    )


@describe_finding.register
def _describe_proposal_of_wrong_epoch(detail: packets.ProposalOfWrongEpoch) -> FindingText:
    epoch = detail.leader_epoch
    suffix, relation = (" or earlier", "<=") if detail.before_newleader else ("", "==")
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} for server {detail.learner} in epoch {epoch}",
        allowed=f"proposals of epoch {epoch}{suffix}",
        guard=f"epoch of the proposal {relation} epoch of the leader: {detail.zxid >> 32}, {epoch}",
    )


@describe_finding.register
def _describe_commit_packet_out_of_order(detail: packets.CommitPacketOutOfOrder) -> FindingText:
    oldest = "none" if detail.oldest_outstanding is None else detail.oldest_outstanding
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} for server {detail.learner}, "
        f"whose oldest uncommitted proposal is {oldest}",
        allowed="nothing to commit" if detail.oldest_outstanding is None else f"COMMIT {oldest}",
        guard=f"zxid is that of the oldest uncommitted proposal: {detail.zxid}, {oldest}",
    )


@describe_finding.register
def _describe_ack_of_unsent_zxid(detail: packets.AckOfUnsentZxid) -> FindingText:
    return FindingText(
        observed=f"server {detail.learner} acknowledges {detail.zxid}, which leader {detail.leader} had not sent it",
        allowed="ACK of the leader's epoch after NEWLEADER, or of a proposal that was sent",
        guard=f"{detail.zxid} is among what was sent on this connection: it is not",
    )


@describe_finding.register
def _describe_packet_without_quorum(detail: packets.PacketWithoutQuorum) -> FindingText:
    responded = _PHRASE_BY_RESPONSE[detail.required_response].format(zxid=detail.proposal_zxid)
    packet, responders = (
        f"{detail.packet_type} {format_packet_zxid(detail.packet_zxid)}",
        format_sids(detail.responders),
    )
    return FindingText(
        observed=f"leader {detail.leader} of epoch {detail.epoch} sends {packet} "
        f"when {responders} {responded}, itself counted",
        allowed=f"{detail.packet_type} after a quorum {responded}",
        guard=f"a quorum of {format_sids(detail.voters)} is within {responders}",
    )


@describe_finding.register
def _describe_superseded_epoch(detail: packets.SupersededEpoch) -> FindingText:
    packet = f"{detail.packet_type} {format_packet_zxid(detail.packet_zxid)}"
    return FindingText(
        observed=f"server {detail.leader} acts as leader of epoch {detail.epoch} ({packet}) "
        f"after it had offered epoch {detail.later_epoch}",
        allowed=f"nothing in an epoch before {detail.later_epoch}",
        guard=f"epoch is the latest that the leader offered: {detail.epoch} == {detail.later_epoch}",
    )


@describe_finding.register
def _describe_two_leaders(detail: packets.TwoLeaders) -> FindingText:
    first, second = detail.first_leader, detail.second_leader
    return FindingText(
        observed=f"servers {first} and {second} both send NEWLEADER of epoch {detail.epoch}",
        allowed="one leader of an epoch",
        guard=f"leader of epoch {detail.epoch} is the same: {first}, {second}",
    )


@describe_finding.register
def _describe_incomplete_initial_history(detail: packets.IncompleteInitialHistory) -> FindingText:
    end, committed = detail.history_end, detail.committed_zxid
    return FindingText(
        observed=f"leader {detail.leader} of epoch {detail.epoch} gives server {detail.learner} a history "
        f"that ends at {end}, but {committed} was committed in epoch {detail.committed_epoch}",
        allowed=f"a history with {committed} in it",
        guard=f"end of the initial history is not before what was committed: {end}, {committed}",
    )


@describe_finding.register
def _describe_proposal_mismatch(detail: packets.ProposalMismatch) -> FindingText:
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} of server {detail.sender} to {detail.receiver} "
        f"has other bytes than that of server {detail.first_sender} to {detail.first_receiver}",
        allowed="the same bytes for the same zxid",
        guard=f"checksum and length are the same: {detail.first_checksum}, {detail.checksum}",
    )
