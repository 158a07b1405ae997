"""The causes of disruptions as labelled lines: those of the ongoing ones, and separately the earlier ones."""

from collections.abc import Iterator, Sequence
from itertools import accumulate, permutations
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_advice
from zabcheck.reports.text.errors import describe_errors
from zabcheck.reports.text.humanize import format_duration
from zabcheck.reports.text.servers import name_servers
from zabcheck.reports.text.timeline import MAX_VERBOSE_LINES, find_leader_stops
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.disruption import CauseKind, DisruptionScope
from zabcheck.traces.results.incident import StallKind, format_log_time

if TYPE_CHECKING:
    from zabcheck.traces.results.disruption import Cause, Disruption, Hearing
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.timeline import IncidentTimeline

# Limits of the default summary. The JSON report has everything.
MAX_CAUSE_LINES = 5
MAX_ERRORS_PER_CONCLUSION = 2
MAX_EARLIER_CAUSES = 3

# These follow from a lost connection alone, which the summary does not list once it is over.
UNEXPLAINED_ADVICE = (AdviceKind.READ_PEER_LOGS, AdviceKind.READ_LEADER_LOG)
BACKUP_ADVICE = (AdviceKind.BACK_UP_BEFORE_REPAIR, AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH)

# In the present tense and the past.
NETWORK_FAULTS = {
    CauseKind.CONNECTIONS_CLOSED: (
        "connections between servers are accepted and then closed",
        "connections between servers were accepted and then closed",
    ),
    CauseKind.ONE_WAY_LINK: (
        "the network works in one direction only",
        "the network worked in one direction only",
    ),
    CauseKind.PARTITION: ("the network is partitioned", "the network was partitioned"),
    CauseKind.BLOCKED_PORT: ("the election port is cut off", "the election port was cut off"),
    CauseKind.TLS_FAILURE: ("TLS connections fail", "TLS connections failed"),
    CauseKind.SASL_FAILURE: ("SASL authentication fails", "SASL authentication failed"),
}
TEXT_BY_STALL = {
    StallKind.ELECTION: (
        "a pending reconfiguration needs the vote of {joiners}, which the voters ignore because it is for no server; "
        "they never reach its election round"
    ),
    StallKind.JOINER_AHEAD: (
        "a pending reconfiguration needs the vote of {joiners}, which cannot lead, and supports no running voter "
        "because its own epoch or log is ahead of theirs"
    ),
    StallKind.PROMOTION: (
        "the promotion of {joiners} needs an ACK from a stopped voter, because an observer sends none; the leader "
        "still counts the observer toward its quorum, so no election begins"
    ),
}


def describe_stall(incident: Incident) -> str:
    """Return the reason why a pending reconfiguration cannot complete, or an empty string."""
    stall = incident.stall
    return TEXT_BY_STALL[stall.kind].format(joiners=name_servers(stall.joiners, incident)) if stall else ""


def list_cause_fields(incident: Incident, outage_label: str) -> Iterator[tuple[str, str]]:
    """Yield the lines on the causes of the ongoing disruptions. Damaged files have their own lines."""
    damaged = {damage.server for damage in incident.damages}
    fields = [(outage_label, describe_stall(incident))] if incident.stall else []
    ongoing = (item for item in incident.disruptions if item.is_ongoing)
    for scope, cause in ((item.scope, cause) for item in ongoing for cause in item.causes):
        # A stopped or frozen minority is not the cause of the status.
        label = (
            outage_label
            if incident.needs_help or incident.stall or scope is DisruptionScope.EXCERPT
            else "Absent"
        )
        errors = [error for error in cause.errors if not (error.about == "start" and error.server in damaged)]
        clauses = describe_errors(errors, incident)
        if not (conclusion := _describe_conclusion(cause, incident, is_past=False)):
            fields += ((label, clause) for clause in clauses)
            continue
        fields.append((label, conclusion))
        if cause.kind is not CauseKind.SERVER_STOPPED:
            # Closed connections fail with several exceptions that mean the same.
            count = 1 if cause.kind is CauseKind.CONNECTIONS_CLOSED else MAX_ERRORS_PER_CONCLUSION
            fields += (("Error", clause) for clause in clauses[:count])
    fields = list(dict.fromkeys(fields))
    yield from fields[:MAX_CAUSE_LINES]
    if len(fields) > MAX_CAUSE_LINES:
        yield "Note", f"{len(fields) - MAX_CAUSE_LINES} more not shown; `--json FILE` lists all causes"


def list_earlier_fields(
    incident: Incident, timeline: IncidentTimeline, *, verbose: bool = False, is_brief: bool = False
) -> Iterator[tuple[str, str]]:
    """Yield the lines on past disruptions. The summary has the longest of each cause, and one line for all restarts.

    A brief summary omits the restarts. The verbose report also has advice on each disruption, and the errors of the
    ongoing ones that are not decisive.
    """
    past = [item for item in incident.disruptions if not item.is_ongoing]
    if verbose:
        for disruption in past[-MAX_VERBOSE_LINES:]:
            yield "Earlier", _describe_past(disruption, disruption.causes, incident)
            is_check = not disruption.advice.changes_server and disruption.advice.kind not in BACKUP_ADVICE
            yield "Next", ("" if is_check else "if it happens again, ") + format_advice(disruption.advice)
        ongoing_errors = (
            error
            for item in incident.disruptions
            for error in item.errors
            if item.is_ongoing
            and error.about != "warn"
            and not any(error in cause.errors for cause in item.causes)
        )
        yield from (("Error", text) for text in describe_errors(ongoing_errors, incident)[:MAX_VERBOSE_LINES])
        return
    # By cause: the start of its ongoing disruption.
    ongoing = {
        (cause.kind, cause.servers): item.start or 0
        for item in incident.disruptions
        for cause in item.causes
        if item.is_ongoing
    }
    # Other lines report these.
    reported = {sid for kind, sids in ongoing if kind is CauseKind.SERVER_STOPPED for sid in sids}
    reported |= {disk.server for disk in incident.replaced}
    groups: dict[tuple[object, ...], list[Disruption]] = {}
    stops: list[Disruption] = []
    for disruption in past:
        for cause in disruption.causes[:1] if disruption.advice.kind not in UNEXPLAINED_ADVICE else ():
            key = cause.kind, cause.servers, any(error.is_quorum_port for error in cause.errors)
            if cause.kind is CauseKind.SERVER_STOPPED:
                stops += [disruption] * (not (disruption.is_startup or reported.issuperset(cause.servers)))
            # A cause that is ongoing has its own lines, unless it has occurred before.
            elif key[:2] not in ongoing or (disruption.end or 0) < ongoing[key[:2]]:
                groups[key] = [*groups.pop(key, ()), disruption]
    for group in [*groups.values()][-MAX_EARLIER_CAUSES:]:
        longest, count = max(group, key=lambda item: item.seconds or 0), _count_separate(group)
        remark = f" (the longest of {count})" * (count > 1)
        yield "Earlier", _describe_past(longest, longest.causes[:1], incident, remark)
    if len(groups) > MAX_EARLIER_CAUSES:
        yield (
            "Note",
            f"{len(groups) - MAX_EARLIER_CAUSES} more earlier causes not shown; `--verbose` lists them",
        )
    # The line on the downtime has the stops of leaders.
    stopped = {(item.start, sid) for item in stops for sid in item.causes[0].servers}
    if not is_brief and stopped - find_leader_stops(timeline, incident):
        sids = sorted({sid for item in stops for sid in item.causes[0].servers})
        count, last = _count_separate(stops), format_log_time(stops[-1].start)
        when = (
            f" {count} times" + f", last at {last}" * bool(last) if count > 1 else f" at {last}" * bool(last)
        )
        yield "Earlier", f"{name_servers(sids, incident)} stopped or crashed{when}"


def _count_separate(disruptions: Sequence[Disruption]) -> int:
    """Count disruptions in order of time. A server's absence and the election that it causes are one."""
    ends = accumulate((item.end or 0 for item in disruptions), max)
    return 1 + sum((item.start or 0) > end for item, end in zip(disruptions[1:], ends, strict=False))


def describe_cause(cause: Cause, incident: Incident, *, is_past: bool, max_errors: int | None = None) -> str:
    """Return a cause with its decisive errors."""
    errors = describe_errors(cause.errors, incident, is_past=is_past)[:max_errors]
    clauses = (_describe_conclusion(cause, incident, is_past=is_past), *errors)
    return "; ".join(filter(None, clauses)) or f"{cause.kind} on {name_servers(cause.servers, incident)}"


def _describe_past(
    disruption: Disruption, causes: Sequence[Cause], incident: Incident, remark: str = ""
) -> str:
    is_ensemble = disruption.scope is DisruptionScope.ENSEMBLE
    text = "no leader" if is_ensemble else f"{name_servers(disruption.servers, incident)} did not serve"
    if disruption.seconds is not None:
        text += f" for {format_duration(disruption.seconds)} from {format_log_time(disruption.start)}"
    reasons = "; ".join(describe_cause(cause, incident, is_past=True, max_errors=1) for cause in causes)
    return f"{text}{remark}: {reasons or 'no cause was logged'}"


def _describe_conclusion(cause: Cause, incident: Incident, *, is_past: bool) -> str:
    """Return what zabcheck concludes from the evidence, or nothing if the errors say it."""
    names = name_servers(cause.servers, incident)
    if cause.kind is CauseKind.OTHER and cause.hearing:
        return f"the election of {names} keeps timing out, although notifications arrive"
    if cause.hearing or (
        cause.kind in NETWORK_FAULTS and all(e.is_stall or e.is_closed_by_peer for e in cause.errors)
    ):
        fault = NETWORK_FAULTS.get(cause.kind, ("", ""))[is_past]
        return ": ".join(filter(None, (fault, _describe_hearing(cause.hearing, incident, is_past=is_past))))
    # Only the errors of other servers show which end of a connection failed.
    is_witnessed = not cause.errors or any(error.server not in cause.servers for error in cause.errors)
    match cause.kind:
        case CauseKind.STALLED_RECONFIG:
            return describe_stall(incident)
        case CauseKind.UNRESPONSIVE_SERVER if is_witnessed and cause.servers:
            return f"{names} stopped responding"
        case CauseKind.SERVER_STOPPED if not any(error.is_refusal for error in cause.errors):
            return f"{names} stopped or crashed"
        case CauseKind.INIT_LIMIT if not any(error.cause for error in cause.errors):
            return f"the snapshot transfer to {names} did not finish within initLimit"
        case CauseKind.UNRESOLVED_HOST if any(error.about == "listen" for error in cause.errors):
            own = "their own host names" if len(cause.servers) > 1 else "its own host name"
            return f"{names} {'could not' if is_past else 'cannot'} resolve {own}"
    return ""


def _describe_hearing(rows: Sequence[Hearing], incident: Incident, *, is_past: bool) -> str:
    """Return ``server 1 hears server 2 but not server 3``, with one clause for servers that miss the same peers."""
    sids = sorted(row.server for row in rows)
    missed = {(row.server, sid) for row in rows for sid in row.misses}
    if missed and missed == set(permutations(sids, 2)):
        return f"{name_servers(sids, incident)} {'did' if is_past else 'do'} not hear each other"
    groups: dict[tuple[int, ...], list[Hearing]] = {}
    for row in sorted(rows, key=lambda row: row.server):
        groups.setdefault(row.misses, []).append(row)
    clauses = []
    for misses, group in groups.items():
        subject = name_servers([row.server for row in group], incident)
        verb = "heard" if is_past else "hears" if len(group) == 1 else "hear"
        heard = (
            f"{name_servers(group[0].hears, None)} but not"
            if len(group) == 1 and group[0].hears
            else "nothing from"
        )
        clauses.append(f"{subject} {verb} {heard} {name_servers(misses, None) if misses else 'any peer'}")
    return "; ".join(clauses)
