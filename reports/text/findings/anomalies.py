"""Sentences for anomalies."""

from zabcheck.reports.text.findings.base import describe_anomaly, describe_finding, format_sids
from zabcheck.reports.text.findings.doubts import PHRASE_BY_LOSS_CAUSE
from zabcheck.traces.results.details import anomalies


@describe_anomaly.register
def _describe_server_alarm(detail: anomalies.ServerAlarm) -> str:
    return f"server {detail.server}: {detail.message}"


@describe_anomaly.register
def _describe_start_refused(detail: anomalies.StartRefused) -> str:
    return f"server {detail.server} did not start: {detail.reason}"


@describe_anomaly.register
def _describe_leader_not_joined(detail: anomalies.LeaderNotJoined) -> str:
    return f"server {detail.server} had a leader, and got nothing of it"


@describe_anomaly.register
def _describe_epoch_not_activated(detail: anomalies.EpochNotActivated) -> str:
    return f"server {detail.server} led, and no quorum joined it"


@describe_anomaly.register
def _describe_sync_not_completed(detail: anomalies.SyncNotCompleted) -> str:
    return f"server {detail.server} began to be synchronized ({detail.mode.upper()}), and did not finish"


@describe_anomaly.register
def _describe_epoch_exhausted(detail: anomalies.EpochExhausted) -> str:
    text = f"server {detail.server} had no zxids left in its epoch, and gave way to a new one ({detail.location})"
    if detail.time is None:
        return text
    return f"{text} at {detail.time}; at this rate the next one is full at {detail.predicted_next_time}"


@describe_anomaly.register
def _describe_unreadable_snapshot(detail: anomalies.UnreadableSnapshot) -> str:
    return f"server {detail.server} has a snapshot at {detail.zxid} that it cannot read"


@describe_anomaly.register
def _describe_loaded_digest_mismatch(detail: anomalies.LoadedDigestMismatch) -> str:
    return (
        f"at {detail.zxid} server {detail.server} has a tree with digest {detail.digest}, "
        f"server {detail.other_server} one with {detail.other_digest}"
    )


@describe_anomaly.register
def _describe_unusual_epoch_start(detail: anomalies.UnusualEpochStart) -> str:
    return f"the first proposal of epoch {detail.zxid >> 32} to server {detail.learner} is {detail.zxid}"


@describe_anomaly.register
def _describe_ack_before_newleader(detail: anomalies.AckBeforeNewleader) -> str:
    return (
        f"the first acknowledgement of server {detail.learner} in epoch {detail.epoch} is of {detail.zxid}, "
        "not of NEWLEADER, so the leader does not count it (ZOOKEEPER-4685)"
    )


@describe_anomaly.register
def _describe_digest_omitted(detail: anomalies.DigestOmitted) -> str:
    return f"proposal {detail.zxid} is sent with and without a digest"


@describe_anomaly.register
def _describe_finding_dropped(detail: anomalies.FindingDropped) -> str:
    observed = describe_finding(detail.finding).observed
    return f"{detail.property_name} is not decided, because {PHRASE_BY_LOSS_CAUSE[detail.cause]}: {observed}"


@describe_anomaly.register
def _describe_quorum_undecided(detail: anomalies.QuorumUndecided) -> str:
    if detail.reconfigured:
        reason = "the ensemble was reconfigured"
    elif detail.unobserved_voters:
        reason = f"the capture does not show what {format_sids(detail.unobserved_voters)} said"
    else:
        reason = "the capture does not show its beginning"
    return f"{detail.property_name} of epoch {detail.epoch} is not decided: {reason}"
