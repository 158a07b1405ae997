"""The operator's summary of an incident: a headline, then causes, recommended action, leadership and data loss."""

from __future__ import annotations

from itertools import permutations
from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and
from zabcheck.traces.results.incident import Advice, AdviceKind, ConflictKind
from zabcheck.traces.results.outcome import LOST

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome

# The JSON report lists all errors.
MAX_ERROR_GROUPS = 4

ADVICE_TEMPLATES = {
    AdviceKind.RESCUE_LOST_WRITES: (
        "stop the clients and back up all data directories; the lost writes are still on {to}"
    ),
    AdviceKind.PRESERVE_ALL_VOLUMES: (
        "stop the clients, back up all data directories, and keep every remaining volume and backup"
    ),
    AdviceKind.BACK_UP_BEFORE_REPAIR: "back up all data directories before you change any of them",
    AdviceKind.COPY_DATA_DIRECTORIES: (
        "copy all data directories now; one of them, or a backup, may still contain the transaction"
    ),
    AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH: (
        "back up server {server} and keep its data; its epoch is ahead of the leader's, "
        "so the server may hold the only copy of some writes"
    ),
    AdviceKind.ASSIGN_UNIQUE_IDS: "give each server a unique myid that matches its server.N line",
    AdviceKind.FIX_NAME_RESOLUTION: "make sure that server {server} can resolve {host}",
    AdviceKind.FIX_LISTEN_ADDRESS: (
        "check that the address in server.{server} belongs to that server's host and that its ports are free"
    ),
    AdviceKind.ADD_TO_PEER_LIST: (
        "correct the myid file of server {server}, or add a server.{server} line to every zoo.cfg"
    ),
    AdviceKind.FREE_DISK_SPACE: (
        "free disk space on server {server} and restart the server; "
        "do not delete snapshots or transaction logs by hand"
    ),
    AdviceKind.ADD_MEMORY: "give server {server} more memory, such as a larger heap (-Xmx)",
    AdviceKind.FREE_PORTS: "find out which process is using the ports of server {server}",
    AdviceKind.FIX_CONFIGURATION: "correct the configuration of server {server} and restart the server",
    AdviceKind.REPLACE_WILDCARD_ADDRESS: "replace 0.0.0.0 with a reachable address for {to} in every zoo.cfg",
    AdviceKind.START_PEER: "start {to}, or check why nothing is listening on {address}",
    AdviceKind.CHECK_NETWORK: (
        "check the route from server {server} to {address} for a firewall, a network policy or a wrong address"
    ),
    AdviceKind.RAISE_INIT_LIMIT: (
        "raise initLimit on all servers if server {server} needs more time to synchronize"
    ),
}
# By `ReportedError.about`. Connection errors ("reach") name their peers instead.
PREDICATE_BY_ERROR_KIND = {
    "start": "fails to start",
    "stop": "stopped on a fatal error",
    "join": "cannot join the leader",
    "listen": "cannot listen on its election port",
    "id": "rejected a connection",
}


def describe_incident(outcome: Outcome, *, with_violations: bool = True) -> tuple[str, ...]:
    """Return the headline and the labelled lines as sentences, or nothing if the recording has no server logs."""
    if outcome.incident is None:
        return ()
    headline = format_headline(outcome, with_violations=with_violations)
    lines = (headline[0].upper() + headline[1:], *map(": ".join, list_incident_fields(outcome)))
    return tuple(f"{line.removesuffix('.')}." for line in lines)


def format_headline(outcome: Outcome, *, with_violations: bool = True) -> str:
    """Return the worst harm and any loss of availability. Without either, name the leader.

    Violated properties count as harm only if ``with_violations`` is true.
    """
    incident, harm = outcome.incident, describe_data_harm(outcome)
    if not harm and with_violations and (violated := list_violated_properties(outcome)):
        harm = f"{join_with_and(violated)} {_choose_copula(violated)} violated"
    if problems := "; ".join(filter(None, (harm, _describe_unavailability(incident)))):
        return problems
    if incident is None:
        return outcome.reason
    if incident.leader is None:
        return "the logs end before a leader is established"
    return f"server {incident.leader} is the leader"


def describe_data_harm(outcome: Outcome) -> str:
    """Describe a lost or resurrected write, or return an empty string if there is none."""
    if outcome.followed and outcome.followed.moments[-1].status == LOST:
        return f"committed {outcome.followed.subject} was lost"
    if outcome.has_lost or (outcome.incident and _find_lost_commit(outcome)):
        return "committed data was lost"
    return "a discarded write has reappeared" if outcome.has_returned else ""


def list_violated_properties(outcome: Outcome) -> list[str]:
    """Return the names of the properties that have a conclusive finding, in the order of the findings."""
    return list(dict.fromkeys(finding.property for finding in outcome.findings if not finding.doubt_reason))


def list_incident_fields(outcome: Outcome, *, with_finding: bool = True) -> list[tuple[str, str]]:
    """Return the (label, text) pairs on causes, action, leadership and data, or nothing if there is no incident.

    Unless ``with_finding`` is false, the lines restate the finding that shows the loss of a committed transaction.
    """
    incident = outcome.incident
    if incident is None:
        return []
    fields = [*_describe_replaced_disks(incident), *_describe_errors(incident)]
    if incident.changed and (
        incident.needs_help or any(finding.doubt == incident.changed for finding in outcome.findings)
    ):
        configs_differ = incident.conflict_kind is ConflictKind.DIFFERENT_CONFIGS
        remedy = "; unless the ensemble was reconfigured, give all servers the same list" * configs_differ
        fields.append(("Warning", f"{incident.changed}{remedy}"))
    lost = _find_lost_commit(outcome)
    if incident.advice or lost or outcome.has_lost:
        fields.append(("Action", format_advice(incident.advice or Advice(AdviceKind.COPY_DATA_DIRECTORIES))))
    data = [lost.observed] if lost and with_finding else []
    data += _describe_lost_range(incident) if describe_data_harm(outcome) else ["no loss detected"]
    return [
        *fields,
        ("Ensemble", "; ".join(_describe_leadership(incident))),
        *(("Data", text) for text in (*data, *_describe_intact_log(incident))),
    ]


def format_advice(advice: Advice) -> str:
    """Return the advice as an imperative in lower case, without a final period."""
    addresses = join_with_and(advice.addresses)
    return ADVICE_TEMPLATES[advice.kind].format(
        server=advice.server,
        to=format_servers(advice.peers) if advice.peers else addresses,
        address=addresses,
        host=join_with_and(address.rpartition(":")[0] or address for address in advice.addresses),
    )


def format_servers(sids: Sequence[int]) -> str:
    """Return ``server 1`` or ``servers 1, 2 and 3``."""
    return f"server{'s' * (len(sids) > 1)} {join_with_and(sids)}"


def _choose_copula(subjects: Sequence[object]) -> str:
    return "are" if len(subjects) > 1 else "is"


def _format_time_clause(word: str, time: str) -> str:
    """Return ``" since 12:00:00"`` or similar, or an empty string if the time is unknown."""
    return f" {word} {time}" if time else ""


def _find_lost_commit(outcome: Outcome) -> Finding | None:
    """Return the first violation of P1s, unless the findings concern a write that reappeared."""
    if outcome.has_returned:
        return None
    return next((f for f in outcome.findings if f.property == "P1s" and not f.doubt_reason), None)


def _describe_unavailability(incident: Incident | None) -> str:
    """Describe an outage, or the servers that cannot start or join. Empty if all servers are available."""
    if incident is None or not incident.needs_help:
        return ""
    if not incident.is_outage:
        return f"{format_servers(incident.out)} {_choose_copula(incident.out)} unavailable"
    if len(incident.voters) == 1:
        return f"the server has been down since {incident.since}" if incident.since else "the server is down"
    return f"no leader{_format_time_clause('since', incident.since)}"


def _describe_leadership(incident: Incident) -> Iterator[str]:
    """Yield clauses on the leader and its followers, or on the quorum that is missing."""
    if incident.leader is not None:
        yield f"leader {incident.leader}{_format_time_clause('since', incident.since)}"
        if incident.followers:
            yield f"follower{'s' * (len(incident.followers) > 1)} {join_with_and(incident.followers)}"
        for sid, time in incident.parted:
            yield f"server {sid} disconnected{_format_time_clause('at', time)} and did not rejoin"
    elif not incident.is_outage:
        yield "no leader yet"
    elif len(incident.voters) == 1:
        yield "a single server"
    elif incident.needed:
        yield f"no quorum (requires {incident.needed} of {format_servers(incident.voters)})"
    else:
        yield "no quorum (requires a weighted majority in a majority of the groups)"
        if incident.left:
            yield f"only {format_servers(incident.left)} may still be running"


def _describe_errors(incident: Incident) -> Iterator[tuple[str, str]]:
    """Yield a line for each damaged disk, group of equal errors, and one-way partition."""
    for damage in {damage.server: damage for damage in incident.damages}.values():
        position = f" (last readable zxid {damage.last})" if damage.last else ""
        if damage.server in incident.out:
            yield ("Cause", f"server {damage.server} cannot load {damage.what}{position}")
        else:
            yield ("Warning", f"server {damage.server} has a damaged file, {damage.what}{position}")
    groups = incident.group_root_errors()
    for group in groups[:MAX_ERROR_GROUPS]:
        yield ("Cause", _describe_error_group(group, incident.since.rpartition(" ")[0]))
    if len(groups) > MAX_ERROR_GROUPS:
        yield ("Note", f"{len(groups) - MAX_ERROR_GROUPS} more not shown; `--json FILE` lists all causes")
    blocked = {
        (error.server, error.to)
        for error in incident.complaints
        if error.about == "reach" and "refused" not in error.server_message
    }
    for server, to in sorted((a, b) for a, b in blocked if b in incident.out and (b, a) not in blocked):
        yield (
            "Note",
            f"the partition may be one-way; server {to} does not report a blocked connection to server {server}",
        )


def _describe_replaced_disks(incident: Incident) -> Iterator[tuple[str, str]]:
    """Yield a line on the servers that restarted with empty data, and one on those with older data."""
    for state, explanation in (
        ("empty", "deleted, or the volume was not mounted"),
        ("older", "a restored backup, or another volume"),
    ):
        if replaced := [disk for disk in incident.replaced if bool(disk.has) == (state == "older")]:
            sids = sorted(disk.server for disk in replaced)
            directories = f"{state} data directories" if len(sids) > 1 else f"an {state} data directory"
            time = _format_time_clause("at", min(disk.when for disk in replaced))
            yield (
                "Cause" if incident.loss else "Warning",
                f"{format_servers(sids)} restarted with {directories}{time} ({explanation})",
            )


def _describe_lost_range(incident: Incident) -> Iterator[str]:
    """Yield the range of the transactions that were lost with replaced disks, if any."""
    if loss := incident.loss:
        transactions = f"the transactions after {loss.after}" if loss.after else "all transactions"
        yield (
            f"{transactions} up to at least {loss.until} (the last zxid in the logs) "
            f"were lost{_format_time_clause('at', loss.when)}"
        )


def _describe_intact_log(incident: Incident) -> Iterator[str]:
    """If a disk is damaged, yield a comparison with the most recent intact disk."""
    if incident.sound:
        sid, end = incident.sound
        is_complete = all(damage.last is None or damage.last <= end for damage in incident.damages)
        coverage = "includes all" if is_complete else "lacks some"
        yield f"the intact history of server {sid} ends at {end} and {coverage} of the records before the damage"


def _describe_error_group(group: list[ReportedError], day: str) -> str:
    """Describe a group of equal errors, with their count and times. The date ``day`` is omitted."""
    example, times = group[0], sum(error.times for error in group)
    first, last = (
        time.removeprefix(day).lstrip()
        for time in (min(error.first for error in group), max(error.last for error in group))
    )
    when = [f"{times} times"] if times > 1 else []
    if first:
        when.append(
            f"at {first}" if times == 1 else first + _format_time_clause("to", last if first != last else "")
        )
    failure = (
        _describe_unreachable_peers(group)
        if example.about == "reach"
        else f"server {example.server} {PREDICATE_BY_ERROR_KIND[example.about]}"
    )
    occurrences = f" ({', '.join(when)})" if when else ""
    return f"{failure}: {example.reason}{occurrences}"


def _describe_unreachable_peers(group: list[ReportedError]) -> str:
    """Return ``server 1 cannot connect to servers 2 and 3, nor server 2 to server 3``."""
    servers = sorted({error.server for error in group})
    if {(error.server, error.to) for error in group} == set(permutations(servers, 2)):
        return f"{format_servers(servers)} cannot connect to each other"
    clauses: list[str] = []
    for server in servers:
        errors = [error for error in group if error.server == server]
        sids = sorted({error.to for error in errors if error.to is not None})
        peers = (
            format_servers(sids) if sids else join_with_and(sorted({str(error.address) for error in errors}))
        )
        clauses.append(
            f"nor server {server} to {peers}" if clauses else f"server {server} cannot connect to {peers}"
        )
    return ", ".join(clauses)
