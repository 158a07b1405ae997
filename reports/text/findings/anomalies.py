"""Sentences for anomalies."""

from zabcheck.reports.text.findings.base import (
    describe_anomaly,
    describe_doubt,
    describe_finding,
    name_servers,
)
from zabcheck.reports.text.findings.doubts import PHRASE_BY_LOSS_CAUSE
from zabcheck.traces.results.details import anomalies


@describe_anomaly.register
def _describe_server_alarm(detail: anomalies.ServerAlarm) -> str:
    return f"server {detail.server}: {detail.message}"


@describe_anomaly.register
def _describe_start_refused(detail: anomalies.StartRefused) -> str:
    return f"server {detail.server} failed to start: {detail.reason}"


@describe_anomaly.register
def _describe_leader_not_joined(detail: anomalies.LeaderNotJoined) -> str:
    return f"server {detail.server} left its leader before synchronization began"


@describe_anomaly.register
def _describe_epoch_not_activated(detail: anomalies.EpochNotActivated) -> str:
    return f"server {detail.server} was elected, but no quorum acknowledged its NEWLEADER"


@describe_anomaly.register
def _describe_sync_not_completed(detail: anomalies.SyncNotCompleted) -> str:
    return f"server {detail.server} did not finish synchronizing by {detail.mode.upper()}"


@describe_anomaly.register
def _describe_epoch_exhausted(detail: anomalies.EpochExhausted) -> str:
    text = f"leader {detail.server} stepped down because its zxid counter rolled over ({detail.location})"
    if detail.time is None:
        return text
    return f"{text} at {detail.time}; at this rate the next rollover is at {detail.predicted_next_time}"


@describe_anomaly.register
def _describe_unreadable_snapshot(detail: anomalies.UnreadableSnapshot) -> str:
    return f"server {detail.server} has an unreadable snapshot at {detail.zxid}"


@describe_anomaly.register
def _describe_loaded_digest_mismatch(detail: anomalies.LoadedDigestMismatch) -> str:
    return (
        f"at {detail.zxid} the data tree has digest {detail.digest} on server {detail.server} "
        f"and digest {detail.other_digest} on server {detail.other_server}"
    )


@describe_anomaly.register
def _describe_unusual_epoch_start(detail: anomalies.UnusualEpochStart) -> str:
    return f"the first proposal of epoch {detail.zxid >> 32} to server {detail.learner} is {detail.zxid}"


@describe_anomaly.register
def _describe_ack_before_newleader(detail: anomalies.AckBeforeNewleader) -> str:
    return (
        f"the first ACK of server {detail.learner} in epoch {detail.epoch} is for proposal {detail.zxid} "
        "instead of NEWLEADER, so the leader ignores the ACK (ZOOKEEPER-4685)"
    )


@describe_anomaly.register
def _describe_digest_omitted(detail: anomalies.DigestOmitted) -> str:
    return f"proposal {detail.zxid} is sent both with and without a digest"


@describe_anomaly.register
def _describe_finding_dropped(detail: anomalies.FindingDropped) -> str:
    observed = describe_finding(detail.finding).observed
    return f"{detail.property_name} is inconclusive because {PHRASE_BY_LOSS_CAUSE[detail.cause]} ({observed})"


@describe_anomaly.register
def _describe_check_skipped(detail: anomalies.CheckSkipped) -> str:
    return f"{detail.property_name} was not fully checked: {describe_doubt(detail.reason)}"


@describe_anomaly.register
def _describe_quorum_undecided(detail: anomalies.QuorumUndecided) -> str:
    if detail.reconfigured:
        reason = "the ensemble was reconfigured"
    elif detail.unobserved_voters:
        reason = f"the capture lacks the packets of {name_servers(detail.unobserved_voters)}"
    else:
        reason = "the capture lacks the start of the epoch"
    return f"{detail.property_name} is inconclusive for epoch {detail.epoch} because {reason}"
