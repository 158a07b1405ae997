"""Sentences for findings about client sessions and recipes."""

from zabcheck.reports.text.findings.base import describe_finding
from zabcheck.traces.results.details import clients
from zabcheck.traces.results.finding import FindingText


@describe_finding.register
def _describe_reply_zxid_decreased(detail: clients.ReplyZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} receives a reply at zxid {detail.zxid}",
        allowed=f"a reply at {detail.previous_zxid} or later, which the session has already seen",
        guard=f"reply zxid ({detail.zxid}) >= previous reply zxid ({detail.previous_zxid})",
    )


@describe_finding.register
def _describe_reply_behind_change(detail: clients.ReplyBehindChange) -> FindingText:
    reply, change = detail.reply_zxid, detail.change_zxid
    return FindingText(
        observed=f"client {detail.client} receives a reply at zxid {reply} that reports a change at {change}",
        allowed=f"a reply at {change} or later",
        guard=f"reply zxid ({reply}) >= zxid of the change ({change})",
    )


@describe_finding.register
def _describe_node_zxid_decreased(detail: clients.NodeZxidDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} reads {detail.path} with mzxid {detail.mzxid}",
        allowed=f"mzxid {detail.previous_mzxid} or later, which the session has already seen",
        guard=f"mzxid ({detail.mzxid}) >= previous mzxid ({detail.previous_mzxid})",
    )


@describe_finding.register
def _describe_write_out_of_order(detail: clients.WriteOutOfOrder) -> FindingText:
    return FindingText(
        observed=f"a write of client {detail.client} has zxid {detail.zxid}",
        allowed=f"a zxid after {detail.previous_zxid}, the session's previous write",
        guard=f"zxid ({detail.zxid}) > zxid of the previous write ({detail.previous_zxid})",
    )


@describe_finding.register
def _describe_version_mismatch(detail: clients.VersionMismatch) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} sees version {detail.version} of {detail.path} at mzxid {detail.mzxid}",
        allowed=f"version {detail.other_version}, which client {detail.other_client} saw at that mzxid",
        guard=f"the versions at mzxid {detail.mzxid} are equal ({detail.other_version} and {detail.version})",
    )


@describe_finding.register
def _describe_value_mismatch(detail: clients.ValueMismatch) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} reads {detail.value!r} from {detail.path} at mzxid {detail.mzxid}",
        allowed=f"{detail.other_value!r}, which was {'written' if detail.other_is_write else 'read'} at that mzxid",
        guard=f"the values at mzxid {detail.mzxid} are equal ({detail.other_value!r} and {detail.value!r})",
    )


@describe_finding.register
def _describe_write_mismatch(detail: clients.WriteMismatch) -> FindingText:
    return FindingText(
        observed=f"the transaction log has a different write to {detail.logged_path} at {detail.zxid}",
        allowed=f"the {detail.operation} of {detail.path} with {detail.value!r} "
        f"that was acknowledged to client {detail.client}",
        guard=f"the path and data of {detail.zxid} equal those of the client's request",
    )


@describe_finding.register
def _describe_read_of_unrelated_record(detail: clients.ReadOfUnrelatedRecord) -> FindingText:
    record = f"writes {detail.logged_path}" if detail.logged_path else f"has opcode {detail.logged_opcode}"
    return FindingText(
        observed=f"client {detail.client} reads {detail.path} with mzxid {detail.mzxid}, but that transaction {record}",
        allowed=f"the zxid of a write to {detail.path}",
        guard=f"transaction {detail.mzxid} writes {detail.path}",
    )


@describe_finding.register
def _describe_duplicate_lock_node(detail: clients.DuplicateLockNode) -> FindingText:
    return FindingText(
        observed=f"session {detail.session} creates {detail.path} while it still owns {detail.first_path} "
        f"(created at {detail.first_zxid})",
        allowed="one lock znode; with two, the client waits for itself until its session ends",
        guard="a session has at most one znode with a given prefix in the lock's queue",
    )


@describe_finding.register
def _describe_unused_lock(detail: clients.UnusedLock) -> FindingText:
    return FindingText(observed=f"no client queues for the lock {detail.path}", allowed="", guard="")


@describe_finding.register
def _describe_claim_version_decreased(detail: clients.ClaimVersionDecreased) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim} at version {detail.version}",
        allowed=f"version {detail.previous_version} or later, which the client has already used",
        guard=f"version ({detail.version}) >= previous version ({detail.previous_version})",
    )


@describe_finding.register
def _describe_stale_final_version(detail: clients.StaleFinalVersion) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} ends with version {detail.version} of {detail.path}",
        allowed=f"version {detail.written_version}, which was written at {detail.written_zxid}",
        guard=f"final version ({detail.version}) >= last written version ({detail.written_version})",
    )


@describe_finding.register
def _describe_overlapping_claims(detail: clients.OverlappingClaims) -> FindingText:
    end = detail.other_end_zxid
    return FindingText(
        observed=f"client {detail.client} {detail.claim} at zxid {detail.start_zxid}",
        allowed=f"a zxid after {end}, up to which client {detail.other_client} {detail.other_claim}",
        guard=f"start of the claim ({detail.start_zxid}) > end of the conflicting claim ({end})",
    )


@describe_finding.register
def _describe_barrier_passed_early(detail: clients.BarrierPassedEarly) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim} at zxid {detail.zxid}",
        allowed=f"zxid {detail.registration_zxid} or later, when client {detail.other_client} registered",
        guard=f"last seen zxid ({detail.zxid}) >= zxid of the registration ({detail.registration_zxid})",
    )


@describe_finding.register
def _describe_duplicate_name(detail: clients.DuplicateName) -> FindingText:
    return FindingText(
        observed=f"client {detail.client} {detail.claim} (number {detail.token} under {detail.path})",
        allowed=f"a different number, because client {detail.first_client} already has {detail.token}",
        guard=f"number {detail.token} is assigned at most once",
    )
