"""Text for the comparison of data trees and for saved ``srvr``, ``stat`` and ``mntr`` output."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch
from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import format_count, join_with_and
from zabcheck.reports.text.sanitize import quote_spaces, sanitize_line
from zabcheck.traces.results.replicas import SkipReason
from zabcheck.traces.results.server_reports import ServerMode

if TYPE_CHECKING:
    from zabcheck.traces.results.replicas import DigestMismatch, PathDifference, ReplicaComparison
    from zabcheck.traces.results.server_reports import ServerReport, ServerReports

MAX_SUMMARY_PATHS = 3
MAX_VERBOSE_PATHS = 50

_SKIP_REASONS = {
    SkipReason.EMPTY: "no transactions",
    SkipReason.NO_SNAPSHOT: "no valid snapshot",
    SkipReason.INCOMPLETE_LOG: "transactions after the snapshot are missing or unreadable",
    SkipReason.NO_COMMON_ZXID: "no common zxid can be rebuilt",
    SkipReason.OTHER_HISTORY: "its history omits transactions of another log",
    SkipReason.REUSED_ZXID: "its log has different records with the same zxid",
    SkipReason.OUT_OF_ORDER: "its log goes back to earlier zxids",
    SkipReason.DAMAGED: "the running tree is damaged",
}


def describe_divergence(comparison: ReplicaComparison | None, reports: ServerReports | None) -> str:
    """Return the headline for a divergence, or an empty string if neither source shows one."""
    if comparison and comparison.difference_count:
        when = "after different histories" if comparison.has_two_histories else f"at zxid {comparison.zxid}"
        extent = f"in {format_count(comparison.difference_count, 'znode')} {when}"
        if odd := comparison.odd_servers:
            verb = "differs" if len(odd) == 1 else "differ"
            return f"{format_servers(odd)} {verb} from {format_servers(comparison.agreeing_servers)} {extent}"
        return f"{format_servers([replica.server for replica in comparison.replicas])} differ {extent}"
    if comparison and comparison.digest_mismatches and not comparison.unconfirmed_servers:
        servers = [mismatch.server for mismatch in comparison.digest_mismatches]
        return f"the data tree of {format_servers(servers)} does not match its digest"
    if reports and (conflicting := reports.conflicting):
        ordered = sorted(conflicting, key=lambda report: report.server not in reports.odd_servers)
        counts = join_with_and([f"{report.node_count:,} on server {report.server}" for report in ordered])
        return f"the node count at zxid {conflicting[0].zxid} is {counts}"
    return ""


def describe_reported_state(reports: ServerReports) -> str:
    """Return the headline for the modes that the servers report: split brain, an outage, or the leader."""
    leaders, standalone = reports.list_servers(ServerMode.LEADER), reports.list_servers(ServerMode.STANDALONE)
    if reports.is_split_brain:
        parts = [
            f"{format_servers(servers)} {singular if len(servers) == 1 else plural}"
            for servers, singular, plural in (
                (leaders, "leads", "lead"),
                (standalone, "runs standalone", "run standalone"),
            )
            if servers
        ]
        return f"split brain: {', and '.join(parts)}"
    if servers := reports.unavailable:
        requests = "writes" if reports.list_servers(ServerMode.READ_ONLY) else "requests"
        return f"{format_servers(servers)} {'is' if len(servers) == 1 else 'are'} not serving {requests}"
    if standalone:
        return f"{format_servers(standalone)} runs standalone"
    return f"{format_servers(leaders)} leads" if leaders else "the leader's state was not supplied"


def list_replica_fields(
    comparison: ReplicaComparison | None,
    reports: ServerReports | None,
    omitted: Sequence[int] = (),
    *,
    verbose: bool = False,
    is_brief: bool = False,
) -> list[tuple[str, str]]:
    """Return (label, text) for each line about the data trees and the servers' reports.

    ``omitted`` has the zxids of the transactions that some server kept although a later epoch started without them.
    With ``is_brief``, servers that only lag are not told apart from the others.
    """
    fields = (
        list(_list_comparison_fields(comparison, omitted, verbose=verbose, is_brief=is_brief))
        if comparison
        else []
    )
    if reports:
        fields.append(("Reported", "; ".join(map(_describe_report, reports.reports))))
    return fields


def _list_comparison_fields(
    comparison: ReplicaComparison, omitted: Sequence[int], *, verbose: bool, is_brief: bool
) -> Iterator[tuple[str, str]]:
    if comparison.unfinished:
        yield "Trees", f"not compared: {comparison.unfinished}"
        return
    # Without a second server there is nothing to compare, and a matching digest is not worth a line.
    if verbose or len(comparison.replicas) + len(comparison.skipped) > 1:
        yield "Trees", "; ".join(_describe_trees(comparison, omitted, is_brief=is_brief))
    listed = comparison.differences[: MAX_VERBOSE_PATHS if verbose else MAX_SUMMARY_PATHS]
    for difference in listed:
        yield "Differs", _describe_difference(difference)
    if unlisted := comparison.difference_count - len(listed):
        yield "Differs", f"{unlisted:,} more; `--json FILE` lists {len(comparison.differences):,}"
    for mismatch in comparison.digest_mismatches:
        yield "Digest", _describe_mismatch(mismatch)


def _describe_trees(
    comparison: ReplicaComparison, omitted: Sequence[int], *, is_brief: bool
) -> Iterator[str]:
    replicas, zxid = comparison.replicas, comparison.zxid
    # The comparison replays the newest log on every server, even if a later epoch omits the end of that log.
    replayed = max(
        (each for each in omitted if zxid and get_epoch(zxid) == get_epoch(each) and each <= zxid), default=0
    )
    lacking = [replica.server for replica in replicas if replica.last_zxid < replayed]
    # Only these trees were built without the end of another server's log.
    current = [replica.server for replica in replicas if replica.last_zxid == zxid]
    lagging = [r.server for r in replicas if not r.has_discarded_tail and r.last_zxid < (zxid or 0)]
    if is_brief and current and lagging:
        size, servers = (
            format_count(comparison.count_nodes(replicas[0]), "znode"),
            format_servers(sorted(current + lagging)),
        )
        yield f"{servers} are consistent, with {size} at zxid {zxid}"
        lagging = []
    elif comparison.difference_count:
        yield join_with_and(
            [
                f"{format_count(comparison.count_nodes(replica), 'znode')} on server {replica.server}"
                for replica in replicas
            ]
        )
    elif current and not lacking:
        size = format_count(comparison.count_nodes(replicas[0]), "znode")
        yield f"{format_servers(current)} {'have the same' if len(current) > 1 else 'has'} {size} at zxid {zxid}"
    for replica in replicas:
        if replica.has_discarded_tail:
            yield f"the log of server {replica.server} ends at {replica.last_zxid}, which a later epoch omits"
    if comparison.has_two_histories:
        yield "the logs have different records with the same zxid"
    elif lacking:
        yield f"{format_servers(lacking)} {'lacks' if len(lacking) == 1 else 'lack'} {replayed:#x}"
    elif lagging:
        verb, copula = ("lags", "is") if len(lagging) == 1 else ("lag", "are")
        result = "so the comparison replayed" if comparison.is_diverged else f"but {copula} consistent with"
        yield f"{format_servers(lagging)} {verb}, {result} the others' logs"
    for reason, text in _SKIP_REASONS.items():
        if skipped := [entry.server for entry in comparison.skipped if entry.reason is reason]:
            yield f"{format_servers(skipped)} not compared: {text}"


def _describe_difference(difference: PathDifference) -> str:
    parts = [f"missing on {format_servers(difference.missing_on)}"] if difference.missing_on else []
    if difference.fields:
        groups = " versus ".join(map(format_servers, reversed(difference.groups)))
        parts.append(f"different {join_with_and(difference.fields)} on {groups}")
    return f"{quote_spaces(sanitize_line(difference.path))}: {'; '.join(parts)}"


def _describe_mismatch(mismatch: DigestMismatch) -> str:
    digest = "the digest in its snapshot at" if mismatch.is_in_snapshot else "the leader's digest from"
    return f"the tree of server {mismatch.server} does not match {digest} zxid {mismatch.zxid}"


def _describe_report(report: ServerReport) -> str:
    zxid = "" if report.zxid is None else f" at {report.zxid}"
    count = "" if report.node_count is None else f", node count {report.node_count:,}"
    # A standalone server without a `myid` has the placeholder id 0.
    is_anonymous = report.server == 0 and report.mode == "standalone"
    name = "" if is_anonymous else f"server {report.server} "
    return f"{name}{report.mode}{zxid}{count}{' (superseded)' * report.is_superseded}"
