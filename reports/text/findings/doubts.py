"""Sentences for the reasons why a finding is inconclusive."""

from zabcheck.reports.text.findings.base import describe_doubt, format_sids
from zabcheck.traces.results.details import doubts

PHRASE_BY_LOSS_CAUSE = {
    doubts.CaptureLossCause.FRAMES_MISSING: "frames were not captured",
    doubts.CaptureLossCause.RECONFIGURED: "the ensemble was reconfigured",
}
_ADD_CONFIGS_ADVICE = "add the files zoo.cfg.dynamic.* of a server"


@describe_doubt.register
def _describe_external_doubt(doubt: doubts.ExternalDoubt) -> str:
    return doubt.text


@describe_doubt.register
def _describe_sequence_gap(doubt: doubts.SequenceGap) -> str:
    missing_count = doubt.seq - doubt.expected_seq
    if missing_count > 0:
        return f"{doubt.track}: {missing_count} events are missing before number {doubt.seq}"
    return f"{doubt.track}: event {doubt.seq} comes after {doubt.expected_seq - 1}"


@describe_doubt.register
def _describe_no_server_log(doubt: doubts.NoServerLog) -> str:
    return f"there is no log of server {doubt.server}"


@describe_doubt.register
def _describe_incomplete_logging(doubt: doubts.IncompleteLogging) -> str:
    return f"release {doubt.release} does not log all that it does"


@describe_doubt.register
def _describe_log_start_missing(_doubt: doubts.LogStartMissing) -> str:
    return "the beginning of its log is missing"


@describe_doubt.register
def _describe_log_ends_earlier(doubt: doubts.LogEndsEarlier) -> str:
    return f"the log of server {doubt.server} ends, by the clocks, before {doubt.location or 'that'}"


@describe_doubt.register
def _describe_log_starts_later(doubt: doubts.LogStartsLater) -> str:
    return f"the log of server {doubt.server} begins, by the clocks, after {doubt.location or 'that'}"


@describe_doubt.register
def _describe_log_may_precede_epoch(doubt: doubts.LogMayPrecedeEpoch) -> str:
    return f"the log of server {doubt.server} may end before"


@describe_doubt.register
def _describe_unreported_log_records(_doubt: doubts.UnreportedLogRecords) -> str:
    return "servers of this release may have more on disk than they report"


@describe_doubt.register
def _describe_earlier_quorum(_doubt: doubts.EarlierQuorum) -> str:
    return "a quorum had it before, and the commit may have been decided then"


@describe_doubt.register
def _describe_commit_may_precede_rollback(doubt: doubts.CommitMayPrecedeRollback) -> str:
    return f"server {doubt.learner} may have had it when it was committed"


@describe_doubt.register
def _describe_stale_disk_copies(doubt: doubts.StaleDiskCopies) -> str:
    servers = format_sids(doubt.servers)
    return f"the disks of servers {servers} were copied before their logs end: their epochs are earlier ones"


@describe_doubt.register
def _describe_no_lock_nodes(doubt: doubts.NoLockNodes) -> str:
    return f"no transaction in the logs makes a sequential node below {doubt.path}"


@describe_doubt.register
def _describe_capture_loss(doubt: doubts.CaptureLoss) -> str:
    return f"{doubt.track}: {PHRASE_BY_LOSS_CAUSE[doubt.cause]}"


@describe_doubt.register
def _describe_unknown_config_version(doubt: doubts.UnknownConfigVersion) -> str:
    problem = f"version {doubt.version:#x} is not known ({doubt.location})"
    return f"the ensemble was reconfigured, and {problem}: {_ADD_CONFIGS_ADVICE}"


@describe_doubt.register
def _describe_unknown_reconfiguration(doubt: doubts.UnknownReconfiguration) -> str:
    return f"the ensemble was reconfigured ({doubt.location}): {_ADD_CONFIGS_ADVICE}"


@describe_doubt.register
def _describe_unknown_epoch_members(doubt: doubts.UnknownEpochMembers) -> str:
    problem = f"the members of epoch {doubt.epoch} are not known"
    return f"the ensemble was reconfigured, and {problem}: {_ADD_CONFIGS_ADVICE}"
