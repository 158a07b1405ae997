"""Sentences for the reasons why a finding is inconclusive."""

from zabcheck.reports.text.findings.base import describe_doubt, name_servers
from zabcheck.traces.results.details import doubts

PHRASE_BY_LOSS_CAUSE = {
    doubts.CaptureLossCause.FRAMES_MISSING: "the capture lacks some frames",
    doubts.CaptureLossCause.RECONFIGURED: "the ensemble was reconfigured",
}
_ADD_CONFIGS_ADVICE = "add a server's zoo.cfg.dynamic.* files to the recording"


@describe_doubt.register
def _describe_external_doubt(doubt: doubts.ExternalDoubt) -> str:
    return doubt.text


@describe_doubt.register
def _describe_sequence_gap(doubt: doubts.SequenceGap) -> str:
    missing_count = doubt.seq - doubt.expected_seq
    if missing_count > 0:
        events = "1 event is" if missing_count == 1 else f"{missing_count} events are"
        return f"{events} missing before event {doubt.seq} of track {doubt.track}"
    return f"event {doubt.seq} of track {doubt.track} follows event {doubt.expected_seq - 1}"


@describe_doubt.register
def _describe_no_server_log(doubt: doubts.NoServerLog) -> str:
    return f"the recording has no log of server {doubt.server}"


@describe_doubt.register
def _describe_incomplete_logging(doubt: doubts.IncompleteLogging) -> str:
    return f"release {doubt.release} does not log every protocol step"


@describe_doubt.register
def _describe_log_start_missing(_doubt: doubts.LogStartMissing) -> str:
    return "the earlier part of the server's log is missing"


@describe_doubt.register
def _describe_possible_rotation_gap(doubt: doubts.PossibleRotationGap) -> str:
    return f"the log of server {doubt.server} may have lost lines in the rotation before {doubt.location}"


@describe_doubt.register
def _describe_lines_omitted(doubt: doubts.LinesOmitted) -> str:
    return f"the log of server {doubt.server} lacks lines before {doubt.location}"


@describe_doubt.register
def _describe_different_server_list(doubt: doubts.DifferentServerList) -> str:
    voters = name_servers(doubt.voters)
    return f"server {doubt.server} may have had another server list; its log then names {voters} as voters"


@describe_doubt.register
def _describe_oracle_quorum(_doubt: doubts.OracleQuorum) -> str:
    return "with oraclePath, a server may lead or follow without a quorum"


@describe_doubt.register
def _describe_log_ends_earlier(doubt: doubts.LogEndsEarlier) -> str:
    return f"by its timestamps, the log of server {doubt.server} ends before {doubt.location or 'this event'}"


@describe_doubt.register
def _describe_log_starts_later(doubt: doubts.LogStartsLater) -> str:
    return (
        f"by its timestamps, the log of server {doubt.server} starts after {doubt.location or 'this event'}"
    )


@describe_doubt.register
def _describe_log_may_precede_epoch(doubt: doubts.LogMayPrecedeEpoch) -> str:
    return f"the log of server {doubt.server} may end before the epoch was established"


@describe_doubt.register
def _describe_unreported_log_records(_doubt: doubts.UnreportedLogRecords) -> str:
    return "servers of this release may have more records on disk than they report"


@describe_doubt.register
def _describe_earlier_quorum(_doubt: doubts.EarlierQuorum) -> str:
    return "a quorum had the transaction earlier, and the leader may have committed at that time"


@describe_doubt.register
def _describe_commit_may_precede_rollback(doubt: doubts.CommitMayPrecedeRollback) -> str:
    return f"server {doubt.learner} may still have had the transaction at the time of the commit"


@describe_doubt.register
def _describe_stale_disk_copies(doubt: doubts.StaleDiskCopies) -> str:
    return (
        f"the data of {name_servers(doubt.servers)} was copied in an earlier epoch than the server logs reach"
    )


@describe_doubt.register
def _describe_missing_transaction_log(doubt: doubts.MissingTransactionLog) -> str:
    return f"log.{doubt.zxid:x} is missing from the data directory of server {doubt.server}, or from its copy"


@describe_doubt.register
def _describe_no_lock_nodes(doubt: doubts.NoLockNodes) -> str:
    return f"no logged transaction creates a sequential znode under {doubt.path}"


@describe_doubt.register
def _describe_capture_loss(doubt: doubts.CaptureLoss) -> str:
    return f"{PHRASE_BY_LOSS_CAUSE[doubt.cause]} (affects {doubt.track})"


@describe_doubt.register
def _describe_unknown_config_version(doubt: doubts.UnknownConfigVersion) -> str:
    problem = f"the ensemble was reconfigured to the unknown version {doubt.version:#x} ({doubt.location})"
    return f"{problem}; {_ADD_CONFIGS_ADVICE}"


@describe_doubt.register
def _describe_unknown_reconfiguration(doubt: doubts.UnknownReconfiguration) -> str:
    return f"the ensemble was reconfigured ({doubt.location}); {_ADD_CONFIGS_ADVICE}"


@describe_doubt.register
def _describe_unknown_epoch_members(doubt: doubts.UnknownEpochMembers) -> str:
    problem = f"the members of epoch {doubt.epoch} are unknown"
    return f"the ensemble was reconfigured, and {problem}; {_ADD_CONFIGS_ADVICE}"
