"""Sentences for findings in data directories."""

from zabcheck.model.formatting import format_disks
from zabcheck.reports.text.findings.base import describe_finding, format_sids
from zabcheck.traces.results.details import disks
from zabcheck.traces.results.finding import FindingText


def _format_log_name(server: int, image_name: str = "") -> str:
    return f"the log of server {server}" + (f" (copy in {image_name})" if image_name else "")


@describe_finding.register
def _describe_record_mismatch(detail: disks.RecordMismatch) -> FindingText:
    copy, other = detail.copy, detail.other_copy
    verb, other_verb = ("proposed by" if side.is_proposal else "logged by" for side in (copy, other))
    return FindingText(
        observed=f"{detail.zxid} as {verb} server {copy.server} differs from {detail.zxid} "
        f"as {other_verb} server {other.server}",
        allowed="one transaction per zxid, because an epoch has one leader, which assigns each zxid once",
        guard=f"the checksums and lengths of {detail.zxid} are equal ({copy.checksum} and {other.checksum})",
    )


@describe_finding.register
def _describe_log_gap(detail: disks.LogGap) -> FindingText:
    log = _format_log_name(detail.server, detail.image_name)
    previous, zxid = detail.previous_zxid, detail.zxid
    snapshots = ", ".join(map(hex, sorted(detail.snapshot_zxids)))
    return FindingText(
        observed=f"{log} jumps from {previous} to {zxid} ({zxid - previous - 1} missing)",
        allowed=f"{previous + 1:#x} as the next record",
        guard=f"{previous + 1:#x} follows {previous}, or a snapshot covers the gap "
        f"({f'snapshots are at {snapshots}' if snapshots else 'there is no snapshot'})",
    )


@describe_finding.register
def _describe_inconsistent_epoch_files(detail: disks.InconsistentEpochFiles) -> FindingText:
    log, last_epoch = _format_log_name(detail.server, detail.image_name), detail.last_zxid >> 32
    return FindingText(
        observed=f"{log} ends at {detail.last_zxid}, with acceptedEpoch {detail.stored_accepted_epoch} "
        f"and currentEpoch {detail.stored_current_epoch}",
        allowed=f"acceptedEpoch >= currentEpoch >= {last_epoch}",
        guard=f"{detail.accepted_epoch} >= {detail.current_epoch} >= {last_epoch}",
    )


@describe_finding.register
def _describe_epoch_start_mismatch(detail: disks.EpochStartMismatch) -> FindingText:
    return FindingText(
        observed=f"{_format_log_name(detail.server)} begins epoch {detail.epoch} with {detail.first_zxid}",
        allowed=f"{detail.other_first_zxid}, the first record of that epoch on server {detail.other_server}",
        guard=f"the first zxids of epoch {detail.epoch} are equal ({detail.other_first_zxid} and {detail.first_zxid})",
    )


@describe_finding.register
def _describe_epoch_end_mismatch(detail: disks.EpochEndMismatch) -> FindingText:
    return FindingText(
        observed=f"epoch {detail.epoch} ends at {detail.longer_end} on server {detail.longer_server} and "
        f"at {detail.shorter_end} on server {detail.shorter_server}, and both servers have later epochs",
        allowed="the same end of an epoch on all servers that have records of later epochs",
        guard=f"the last zxids of epoch {detail.epoch} are equal ({detail.longer_end} and {detail.shorter_end})",
    )


@describe_finding.register
def _describe_record_of_unactivated_epoch(detail: disks.RecordOfUnactivatedEpoch) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} has {detail.zxid}, but no leader established epoch {detail.epoch}",
        allowed="records only of epochs that a leader has established",
        guard=f"a quorum acknowledged NEWLEADER for epoch {detail.epoch}",
    )


@describe_finding.register
def _describe_commit_on_too_few_disks(detail: disks.CommitOnTooFewDisks) -> FindingText:
    return FindingText(
        observed=f"{detail.zxid} was committed but is on {format_disks(detail.holders)}",
        allowed="a quorum has the transaction on disk",
        guard=f"the servers that have {detail.zxid}, {format_sids(detail.holders)}, form a quorum",
    )


@describe_finding.register
def _describe_commit_missing_from_history(detail: disks.CommitMissingFromHistory) -> FindingText:
    return FindingText(
        observed=f"{detail.zxid} was committed but is missing from the history of server {detail.server}, "
        f"which has {detail.later_epoch_zxid} from a later epoch",
        allowed=f"a history that contains {detail.zxid}, because every epoch starts with all committed transactions",
        guard=f"the history contains {detail.zxid} between {detail.previous_zxid} and {detail.next_zxid}",
    )


@describe_finding.register
def _describe_under_replicated_commit_lost(detail: disks.UnderReplicatedCommitLost) -> FindingText:
    observed = f"{detail.commit.zxid} was committed, but a later epoch started without that transaction"
    return describe_finding(detail.commit)._replace(observed=observed)


@describe_finding.register
def _describe_commit_truncated_by_leader(detail: disks.CommitTruncatedByLeader) -> FindingText:
    loss = describe_finding(detail.loss)
    cause = f"leader {detail.leader} truncated its own proposal from the log of server {detail.learner}"
    return loss._replace(observed=f"{cause}; {loss.observed}")
