"""Sentences for findings in packet captures."""

from zabcheck.reports.text.findings.base import describe_finding, format_sids, name_servers
from zabcheck.traces.results.details import packets
from zabcheck.traces.results.finding import FindingText

_PHRASE_BY_RESPONSE = {
    packets.QuorumResponse.FOLLOWERINFO: "had sent FOLLOWERINFO with an earlier epoch",
    packets.QuorumResponse.ACKEPOCH: "had sent ACKEPOCH",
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
        observed=f"{detail.packet_type} is sent between {_format_connection_ends(detail.ends)} "
        f"while the sender is at stage {detail.stage!r}",
        allowed=f"one of {', '.join(sorted(detail.allowed_types))}",
        guard=f"{detail.packet_type} is allowed at stage {detail.stage!r}",
    )


@describe_finding.register
def _describe_premature_packet(detail: packets.PrematurePacket) -> FindingText:
    return FindingText(
        observed=f"{detail.packet_type} is sent between {_format_connection_ends(detail.ends)} "
        f"while the receiver is still at stage {detail.peer_stage!r}",
        allowed=f"{detail.packet_type} only after the receiver has reached stage {detail.required_stages[0]!r}",
        guard=f"the receiver's stage ({detail.peer_stage}) is {' or '.join(detail.required_stages)}",
    )


@describe_finding.register
def _describe_wrong_ack_epoch(detail: packets.WrongAckEpoch) -> FindingText:
    accepted, offered = detail.accepted_epoch, detail.offered_epoch
    if accepted > offered:
        allowed = "no ACKEPOCH"
    elif accepted == offered:
        allowed = "ACKEPOCH with current epoch -1"
    else:
        allowed = "ACKEPOCH with the server's current epoch"
    return FindingText(
        observed=f"server {detail.learner} has accepted epoch {accepted} and acknowledges epoch {offered} "
        f"with current epoch {detail.reported_epoch}",
        allowed=allowed,
        guard=f"offered epoch ({offered}) >= accepted epoch ({accepted}), "
        "and the reported epoch is -1 if and only if they are equal",
    )


@describe_finding.register
def _describe_wrong_sync_zxid(detail: packets.WrongSyncZxid) -> FindingText:
    packet, last_zxid = detail.packet_type, detail.learner_last_zxid
    relation = "<" if packet == "TRUNC" else ">="
    return FindingText(
        observed=f"{packet} {detail.zxid} is sent to server {detail.learner}, whose last zxid is {last_zxid}",
        allowed="TRUNC to an earlier zxid, DIFF to the same or a later zxid, or SNAP",
        guard=f"{packet} zxid ({detail.zxid}) {relation} the learner's last zxid ({last_zxid})",
    )


@describe_finding.register
def _describe_wrong_newleader_zxid(detail: packets.WrongNewleaderZxid) -> FindingText:
    return FindingText(
        observed=f"NEWLEADER {detail.zxid} is sent to server {detail.learner} "
        f"after LEADERINFO {detail.leaderinfo_zxid}",
        allowed=f"NEWLEADER {detail.leaderinfo_zxid}",
        guard=f"NEWLEADER zxid ({detail.zxid}) == LEADERINFO zxid ({detail.leaderinfo_zxid})",
    )


@describe_finding.register
def _describe_incomplete_diff(detail: packets.IncompleteDiff) -> FindingText:
    end, reached = detail.diff_zxid, detail.last_committed
    return FindingText(
        observed=f"DIFF {end} to server {detail.learner} is followed by transactions only up to {reached}",
        allowed=f"all committed transactions up to {end} before NEWLEADER",
        guard=f"last commit before NEWLEADER ({reached}) >= DIFF zxid ({end})",
    )


@describe_finding.register
def _describe_proposal_packet_out_of_order(detail: packets.ProposalPacketOutOfOrder) -> FindingText:
    previous = detail.previous_zxid
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} to server {detail.learner} follows {previous}",
        allowed=f"{previous + 1:#x}, or the first zxid of a later epoch",
        guard=f"zxid ({detail.zxid}) is the successor of {previous} or starts a later epoch",
    )


@describe_finding.register
def _describe_proposal_of_wrong_epoch(detail: packets.ProposalOfWrongEpoch) -> FindingText:
    epoch = detail.leader_epoch
    suffix, relation = (" or earlier", "<=") if detail.before_newleader else ("", "==")
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} is sent to server {detail.learner} in epoch {epoch}",
        allowed=f"proposals of epoch {epoch}{suffix}",
        guard=f"the proposal's epoch ({detail.zxid >> 32}) {relation} the leader's epoch ({epoch})",
    )


@describe_finding.register
def _describe_commit_packet_out_of_order(detail: packets.CommitPacketOutOfOrder) -> FindingText:
    oldest = detail.oldest_outstanding
    state = (
        "which has no uncommitted proposal"
        if oldest is None
        else f"whose oldest uncommitted proposal is {oldest}"
    )
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} is sent to server {detail.learner}, {state}",
        allowed="no commit" if oldest is None else f"COMMIT {oldest}",
        guard=f"{detail.zxid} is the oldest uncommitted proposal",
    )


@describe_finding.register
def _describe_ack_of_unsent_zxid(detail: packets.AckOfUnsentZxid) -> FindingText:
    return FindingText(
        observed=f"server {detail.learner} acknowledges {detail.zxid}, which leader {detail.leader} has not sent",
        allowed="an ACK for NEWLEADER or for a proposal that was sent",
        guard=f"{detail.zxid} was sent on this connection",
    )


@describe_finding.register
def _describe_packet_without_quorum(detail: packets.PacketWithoutQuorum) -> FindingText:
    responded = _PHRASE_BY_RESPONSE[detail.required_response].format(zxid=detail.proposal_zxid)
    packet = f"{detail.packet_type} {format_packet_zxid(detail.packet_zxid)}".rstrip()
    return FindingText(
        observed=f"leader {detail.leader} of epoch {detail.epoch} sends {packet} "
        f"when only {name_servers(detail.responders)} (counting the leader) {responded}",
        allowed=f"{detail.packet_type} only after a quorum {responded}",
        guard=f"{format_sids(detail.responders)} contains a quorum of {format_sids(detail.voters)}",
    )


@describe_finding.register
def _describe_superseded_epoch(detail: packets.SupersededEpoch) -> FindingText:
    packet = f"{detail.packet_type} {format_packet_zxid(detail.packet_zxid)}".rstrip()
    return FindingText(
        observed=f"server {detail.leader} sends {packet} as the leader of epoch {detail.epoch} "
        f"after proposing epoch {detail.later_epoch}",
        allowed=f"no packet of an epoch before {detail.later_epoch}",
        guard=f"epoch ({detail.epoch}) == latest epoch that the leader proposed ({detail.later_epoch})",
    )


@describe_finding.register
def _describe_two_leaders(detail: packets.TwoLeaders) -> FindingText:
    first, second = detail.first_leader, detail.second_leader
    return FindingText(
        observed=f"servers {first} and {second} both send NEWLEADER for epoch {detail.epoch}",
        allowed="one leader per epoch",
        guard=f"the leaders of epoch {detail.epoch} are the same server ({first} and {second})",
    )


@describe_finding.register
def _describe_incomplete_initial_history(detail: packets.IncompleteInitialHistory) -> FindingText:
    end, committed = detail.history_end, detail.committed_zxid
    return FindingText(
        observed=f"leader {detail.leader} of epoch {detail.epoch} sends server {detail.learner} a history "
        f"that ends at {end}, but {committed} was committed in epoch {detail.committed_epoch}",
        allowed=f"a history that contains {committed}",
        guard=f"end of the initial history ({end}) >= last committed zxid ({committed})",
    )


@describe_finding.register
def _describe_proposal_mismatch(detail: packets.ProposalMismatch) -> FindingText:
    return FindingText(
        observed=f"{detail.packet_type} {detail.zxid} from server {detail.sender} to server {detail.receiver} "
        f"differs from the proposal that server {detail.first_sender} sent to server {detail.first_receiver}",
        allowed="the same bytes for the same zxid",
        guard=f"the checksums and lengths are equal ({detail.first_checksum} and {detail.checksum})",
    )
