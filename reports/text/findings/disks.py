"""Sentences for findings in data directories."""

from zabcheck.model.formatting import format_disks
from zabcheck.reports.text.findings.base import describe_finding, format_sids
from zabcheck.traces.results.details import disks
from zabcheck.traces.results.finding import FindingText


def _format_log_name(server: int, image_name: str = "") -> str:
    return f"the log of server {server}" + (f" in the copy {image_name}" if image_name else "")


@describe_finding.register
def _describe_record_mismatch(detail: disks.RecordMismatch) -> FindingText:
    copy, other = detail.copy, detail.other_copy
    verb, other_verb = ("proposes" if side.is_proposal else "has" for side in (copy, other))
    return FindingText(
        observed=f"server {copy.server} {verb} other bytes under {detail.zxid} than server {other.server} {other_verb}",
        allowed="one transaction for each zxid: an epoch has one leader, who gives each number once",
        guard=f"checksum and length of {detail.zxid} must be equal: {copy.checksum} and {other.checksum}",
    )


@describe_finding.register
def _describe_log_gap(detail: disks.LogGap) -> FindingText:
    log = _format_log_name(detail.server, detail.image_name)
    previous, zxid = detail.previous_zxid, detail.zxid
    snapshots = ", ".join(map(hex, sorted(detail.snapshot_zxids))) or "no place"
    return FindingText(
        observed=f"{log} goes from {previous} to {zxid}: {zxid - previous - 1} missing",
        allowed=f"{previous + 1:#x} next",
        guard=f"zxid after {previous} must be {previous + 1:#x}, or a snapshot must cover what is missing: "
        f"it is {zxid}, and the snapshots are at {snapshots}",
    )


@describe_finding.register
def _describe_inconsistent_epoch_files(detail: disks.InconsistentEpochFiles) -> FindingText:
    log, last_epoch = _format_log_name(detail.server, detail.image_name), detail.last_zxid >> 32
    return FindingText(
        observed=f"{log} has accepted epoch {detail.stored_accepted_epoch}, "
        f"current epoch {detail.stored_current_epoch} and ends at {detail.last_zxid}",
        allowed=f"accepted epoch >= current epoch >= {last_epoch}",
        guard=f"{detail.accepted_epoch} >= {detail.current_epoch} >= {last_epoch}",
    )


@describe_finding.register
def _describe_epoch_start_mismatch(detail: disks.EpochStartMismatch) -> FindingText:
    return FindingText(
        observed=f"{_format_log_name(detail.server)} begins epoch {detail.epoch} with {detail.first_zxid}",
        allowed=f"{detail.other_first_zxid}, with which server {detail.other_server} begins it",
        guard=f"first zxid of epoch {detail.epoch} must be {detail.other_first_zxid}: it is {detail.first_zxid}",
    )


@describe_finding.register
def _describe_epoch_end_mismatch(detail: disks.EpochEndMismatch) -> FindingText:
    return FindingText(
        observed=f"epoch {detail.epoch} ends with {detail.longer_end} on server {detail.longer_server}, "
        f"with {detail.shorter_end} on server {detail.shorter_server}, and both went on into later epochs",
        allowed="one end of each epoch for all that have records of later ones",
        guard=f"last zxid of epoch {detail.epoch} must be equal: {detail.longer_end} and {detail.shorter_end}",
    )


@describe_finding.register
def _describe_record_of_unactivated_epoch(detail: disks.RecordOfUnactivatedEpoch) -> FindingText:
    return FindingText(
        observed=f"server {detail.server} has {detail.zxid}, and nobody activated epoch {detail.epoch}",
        allowed="records of epochs that a leader activated, before it proposed the first of them",
        guard=f"some server has a quorum of supporters for epoch {detail.epoch}: none has",
    )


@describe_finding.register
def _describe_commit_on_too_few_disks(detail: disks.CommitOnTooFewDisks) -> FindingText:
    return FindingText(
        observed=f"{detail.zxid} was committed, and is on {format_disks(detail.holders)}",
        allowed="a quorum of disks that have it",
        guard=f"servers with {detail.zxid} must contain a quorum: they are {format_sids(detail.holders)}",
    )


@describe_finding.register
def _describe_commit_missing_from_history(detail: disks.CommitMissingFromHistory) -> FindingText:
    return FindingText(
        observed=f"{detail.zxid} was committed, and is absent from the history of server {detail.server}, "
        f"which has {detail.later_epoch_zxid} of a later epoch",
        allowed=f"a history with {detail.zxid}: every later epoch begins with all that was committed",
        guard=f"the history must have {detail.zxid} between {detail.previous_zxid} and {detail.next_zxid}: "
        "it has nothing there",
    )


@describe_finding.register
def _describe_under_replicated_commit_lost(detail: disks.UnderReplicatedCommitLost) -> FindingText:
    observed = f"{detail.commit.zxid} was committed, and a later epoch began without it"
    return describe_finding(detail.commit)._replace(observed=observed)


@describe_finding.register
def _describe_commit_truncated_by_leader(detail: disks.CommitTruncatedByLeader) -> FindingText:
    loss = describe_finding(detail.loss)
    cause = f"leader {detail.leader} told server {detail.learner} to cut what it had proposed itself"
    return loss._replace(observed=f"{cause}: {loss.observed}")
