"""Sentences for findings about client sessions and recipes."""

from zabcheck.reports.text.findings.base import describe_finding
from zabcheck.traces.results.details import clients
from zabcheck.traces.results.finding import FindingText


@describe_finding.register
def _describe_reply_zxid_decreased(detail: clients.ReplyZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} is shown the state at {detail.zxid}",
        allowed=f"the state at {detail.previous_zxid} or later, which it was shown before",
        guard=f"zxid of the reply >= the one before: {detail.zxid} >= {detail.previous_zxid}",
    )


@describe_finding.register
def _describe_reply_behind_change(detail: clients.ReplyBehindChange) -> FindingText:
    reply, change = detail.reply_zxid, detail.change_zxid
    return FindingText(
        observed=f"client {detail.client} is told of a change at {change}, and shown the state at {reply}",
        allowed=f"the state at {change} or later",
        guard=f"zxid of the reply >= that of the change: {reply} >= {change}",
    )


@describe_finding.register
def _describe_node_zxid_decreased(detail: clients.NodeZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} finds {detail.path} as of {detail.mzxid}",
        allowed=f"as of {detail.previous_mzxid} or later, as which it knew it before",
        guard=f"zxid of the last change >= the one known before: {detail.mzxid} >= {detail.previous_mzxid}",
    )


@describe_finding.register
def _describe_write_out_of_order(detail: clients.WriteOutOfOrder) -> FindingText:
    return FindingText(
        observed=f"a write of client {detail.client} has {detail.zxid}",
        allowed=f"a zxid later than {detail.previous_zxid}, that of its write before",
        guard=f"zxid > the one before: {detail.zxid} > {detail.previous_zxid}",
    )


@describe_finding.register
def _describe_version_mismatch(detail: clients.VersionMismatch) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} finds version {detail.version} of {detail.path} at {detail.mzxid}",
        allowed=f"version {detail.other_version}, as client {detail.other_client} was told",
        guard=f"the version at {detail.mzxid} must be one: {detail.other_version} and {detail.version}",
    )


@describe_finding.register
def _describe_value_mismatch(detail: clients.ValueMismatch) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} reads {detail.value!r} in {detail.path} at {detail.mzxid}",
        allowed=f"{detail.other_value!r}, which was {'written' if detail.other_is_write else 'read'} there",
        guard=f"the value at {detail.mzxid} must be one: {detail.other_value!r} and {detail.value!r}",
    )


@describe_finding.register
def _describe_write_mismatch(detail: clients.WriteMismatch) -> FindingText:
    return FindingText(
        observed=f"under {detail.zxid} there is a write to {detail.logged_path}",
        allowed=f"the {detail.operation} of {detail.path} with {detail.value!r} "
        f"that client {detail.client} was told of",
        guard=f"path and data of {detail.zxid} must be those of the client: they are not",
    )


@describe_finding.register
def _describe_read_of_unrelated_record(detail: clients.ReadOfUnrelatedRecord) -> FindingText:
    record = f"about {detail.logged_path}" if detail.logged_path else f"of type {detail.logged_opcode}"
    return FindingText(
        observed=f"client {detail.client} reads {detail.path} as changed by {detail.mzxid}, and that is {record}",
        allowed=f"a zxid under which {detail.path} was written",
        guard=f"path of {detail.mzxid} must be {detail.path}: it is {detail.logged_path}",
    )


@describe_finding.register
def _describe_duplicate_lock_node(detail: clients.DuplicateLockNode) -> FindingText:
    return FindingText(
        observed=f"session {detail.session} makes {detail.path}, and has {detail.first_path} since {detail.first_zxid}",
        allowed="one node in the line: the client waits for itself, until its session ends",
        guard="nodes of one session and name <= 1: 2 <= 1",
    )


@describe_finding.register
def _describe_unused_lock(detail: clients.UnusedLock) -> FindingText:
    return FindingText(observed=f"nobody stands in line below {detail.path}", allowed="", guard="")


@describe_finding.register
def _describe_claim_version_decreased(detail: clients.ClaimVersionDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim} of version {detail.version}",
        allowed=f"version {detail.previous_version} or later, which it had before",
        guard=f"version >= the one before: {detail.version} >= {detail.previous_version}",
    )


@describe_finding.register
def _describe_stale_final_version(detail: clients.StaleFinalVersion) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} ends with version {detail.version} of {detail.path}",
        allowed=f"version {detail.written_version}, which was written at {detail.written_zxid}",
        guard=f"version >= the last one: {detail.version} >= {detail.written_version}",
    )


@describe_finding.register
def _describe_overlapping_claims(detail: clients.OverlappingClaims) -> FindingText:
    end = detail.other_end_zxid
    return FindingText(
        observed=f"client {detail.client} {detail.claim} in the state at {detail.start_zxid}",
        allowed=f"that only after {end}: up to there client {detail.other_client} {detail.other_claim}",
        guard=f"the state that it had seen > {end}: it is {detail.start_zxid}",
    )


@describe_finding.register
def _describe_barrier_passed_early(detail: clients.BarrierPassedEarly) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim} in the state at {detail.zxid}",
        allowed=f"that only from {detail.registration_zxid} on, when client {detail.other_client} registered",
        guard=f"the state that it had seen >= {detail.registration_zxid}: it is {detail.zxid}",
    )


@describe_finding.register
def _describe_duplicate_name(detail: clients.DuplicateName) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim}: {detail.token} of {detail.path}",
        allowed=f"another one, since client {detail.first_client} has it",
        guard=f"{detail.token} must be given once: it is given twice",
    )
