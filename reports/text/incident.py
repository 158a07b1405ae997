"""The operator's summary of an incident: leadership, data loss, causes, and the recommended next step."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and
from zabcheck.traces.results.incident import Advice, AdviceKind, ConflictKind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome

# The JSON report lists all errors.
MAX_ERROR_GROUPS = 4

ADVICE_TEMPLATES = {
    AdviceKind.RESCUE_LOST_WRITES: (
        "stop the clients and back up all data directories: the lost writes are still on {to}."
    ),
    AdviceKind.PRESERVE_ALL_VOLUMES: (
        "stop the clients, back up all data directories, and keep every remaining volume and backup."
    ),
    AdviceKind.BACK_UP_BEFORE_REPAIR: "back up all data directories before you change any of them.",
    AdviceKind.COPY_DATA_DIRECTORIES: (
        "copy all data directories now: one of them, or a backup, may have it."
    ),
    AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH: (
        "back up server {server} and keep its data: its epoch is ahead of the leader's, "
        "so it may hold the only copy of some writes."
    ),
    AdviceKind.ASSIGN_UNIQUE_IDS: (
        "give each server its own number in the file myid, that of its line server.N."
    ),
    AdviceKind.FIX_NAME_RESOLUTION: "make {host} resolve where server {server} runs.",
    AdviceKind.FIX_LISTEN_ADDRESS: (
        "see that the address in the line server.{server} is one of the machine where it runs, and free."
    ),
    AdviceKind.ADD_TO_PEER_LIST: (
        "write the N of its line server.N into the file myid of server {server}, or add that line to every zoo.cfg."
    ),
    AdviceKind.FREE_DISK_SPACE: (
        "make room on the disk of server {server}, and start it. Do not delete snapshots or transaction logs by hand."
    ),
    AdviceKind.ADD_MEMORY: "give server {server} more memory, such as a larger heap (-Xmx).",
    AdviceKind.FREE_PORTS: "find out which process is using the ports of server {server}.",
    AdviceKind.FIX_CONFIGURATION: "correct the configuration of server {server}, and start it.",
    AdviceKind.REPLACE_WILDCARD_ADDRESS: (
        "write an address of {to} that others reach into its line server.N, in every zoo.cfg."
    ),
    AdviceKind.START_PEER: "start {to}, or see why nothing listens at {address}.",
    AdviceKind.CHECK_NETWORK: (
        "see why server {server} cannot connect to {address}: a firewall, a network policy, a wrong address."
    ),
    AdviceKind.RAISE_INIT_LIMIT: (
        "raise initLimit on all servers, if server {server} is slow to get the data."
    ),
}


def describe_incident(outcome: Outcome, *, with_finding: bool = True) -> tuple[str, ...]:
    """Return the summary as sentences, the first on leadership and data loss. Empty if there is no incident.

    Unless ``with_finding`` is false, the summary restates the finding that shows the loss of a committed transaction.
    """
    incident = outcome.incident
    return (
        () if incident is None else tuple(_generate_sentences(incident, outcome, with_finding=with_finding))
    )


def _generate_sentences(incident: Incident, outcome: Outcome, *, with_finding: bool) -> Iterator[str]:
    """Yield the sentences of the summary: status, replaced and damaged disks, errors, quorum size, and advice."""
    missing = (
        f for f in outcome.findings if f.property == "P1s" and not f.doubt and not outcome.has_returned
    )
    lost = next(missing, None)
    loss = "a write that was discarded is back" if outcome.has_returned else "nothing is known to be lost"
    if lost or outcome.has_lost:
        loss = "committed data is lost"
    if incident.is_outage and len(incident.voters) == 1:
        yield f"The server is down{_format_time_clause(' since', incident.since)}; {loss}."
    elif incident.is_outage:
        yield f"No leader{_format_time_clause(' since', incident.since)}; {loss}."
    elif incident.leader is not None:
        yield f"Server {incident.leader} leads; {loss}."
    else:
        yield f"No leader yet when the logs end; {loss}."
    if incident.leader is not None:
        followers_clause = (
            f"{format_servers(incident.followers)} {_conjugate(incident.followers, 'follow')} it"
            if incident.followers
            else ""
        )
        yield f"{followers_clause or 'It leads'}{_format_time_clause(', since', incident.since)}."
        for sid, when in incident.parted:
            yield f"Server {sid} followed it{_format_time_clause(' until', when)}, and did not come back."
    if lost and with_finding:
        yield f"{lost.observed}."
    yield from _describe_replaced_disks(incident)
    damaged = {damage.server: damage for damage in incident.damages}
    groups = incident.group_root_errors()
    for damage in damaged.values():
        before = f", after {damage.last}" if damage.last else ""
        verb = "does not start" if damage.server in incident.out else "has a damaged file"
        yield f"Server {damage.server} {verb}: {damage.what}{before}."
    if incident.sound:
        sid, end = incident.sound
        is_complete = all(damage.last is None or damage.last <= end for damage in incident.damages)
        yield f"Server {sid} has {'all that can be read there' if is_complete else 'less'}, up to {end}."
    yield from (
        _describe_error_group(group, incident.since.rpartition(" ")[0]) for group in groups[:MAX_ERROR_GROUPS]
    )
    if len(groups) > MAX_ERROR_GROUPS:
        yield f"There are {len(groups) - MAX_ERROR_GROUPS} more reasons, which --json FILE lists."
    yield from _describe_one_way_partitions(incident)
    if incident.changed and (
        incident.needs_help or any(f.doubt == incident.changed for f in outcome.findings)
    ):
        configs_differ = incident.conflict_kind is ConflictKind.DIFFERENT_CONFIGS
        # The sentence may start with a path, which must keep its case.
        word, space, rest = incident.changed.partition(" ")
        step = ": unless somebody reconfigured it, give all servers the same list" if configs_differ else ""
        yield f"{word.capitalize() if word.isalpha() else word}{space}{rest}{step}."
    if incident.is_outage and not incident.needed:
        servers = format_servers(incident.left)
        yield f"{servers} may be up: no quorum, which is a majority in each of most groups."
    if incident.is_outage and incident.needed > 1:
        yield f"A leader needs {incident.needed} of the servers {join_with_and(incident.voters)}."
    if incident.advice:
        yield f"Next: {format_advice(incident.advice)}"
    elif lost or outcome.has_lost:
        yield f"Next: {format_advice(Advice(AdviceKind.COPY_DATA_DIRECTORIES))}"


def format_advice(advice: Advice) -> str:
    """Return the advice as an imperative sentence that starts in lower case."""
    addresses = join_with_and(advice.addresses)
    return ADVICE_TEMPLATES[advice.kind].format(
        server=advice.server,
        to=format_servers(advice.peers).lower() if advice.peers else addresses,
        address=addresses,
        host=join_with_and(address.rpartition(":")[0] or address for address in advice.addresses),
    )


def _format_time_clause(word: str, time: str) -> str:
    """Return ``" since 12:00:00"`` or similar, or an empty string if the time is unknown."""
    return f"{word} {time}" if time else ""


def _describe_one_way_partitions(incident: Incident) -> Iterator[str]:
    """Yield a sentence for each pair of servers whose connections fail in one direction only."""
    blocked = {
        (error.server, error.to)
        for error in incident.complaints
        if error.about == "reach" and "refused" not in error.server_message
    }
    for server, to in sorted((a, b) for a, b in blocked if b in incident.out and (b, a) not in blocked):
        yield f"Server {to} does reach server {server}: the way from {server} to {to} is blocked."


def _describe_replaced_disks(incident: Incident) -> Iterator[str]:
    """Yield sentences on servers that restarted with empty or older disks, and on the resulting data loss."""
    for disk, explanation in (
        ("empty", "deleted, or started without the volume"),
        ("older", "a backup, or another volume"),
    ):
        replaced = [r for r in incident.replaced if bool(r.has) == (disk == "older")]
        if replaced:
            sids = tuple(sorted(r.server for r in replaced))
            disks = f"{disk} disks" if len(sids) > 1 else f"an {disk} disk"
            when = _format_time_clause(" at", min(r.when for r in replaced))
            yield f"{format_servers(sids)} came back with {disks}{when}: {explanation}."
    if incident.loss:
        yield (
            f"What came after {incident.loss.after} is gone{_format_time_clause(' since', incident.loss.when)}, "
            f"at least up to {incident.loss.until}, the last that the logs show."
        )


def _describe_error_group(group: list[ReportedError], day: str) -> str:
    """Return one sentence for a group of equal errors, with their count and times. The date ``day`` is omitted."""
    example, times = group[0], sum(error.times for error in group)
    first, last = (
        time.removeprefix(day).lstrip()
        for time in (min(error.first for error in group), max(error.last for error in group))
    )
    when = [f"{times} times"] if times > 1 else []
    if first:
        when.append(
            f"at {first}" if times == 1 else first + _format_time_clause(" to", last if first != last else "")
        )
    predicate = {
        "start": "does not start",
        "stop": "ended by itself",
        "join": "cannot join",
        "reach": _describe_unreachable_peers(group),
        "listen": "cannot listen for elections",
        "id": "is not alone",
    }[example.about]
    occurrences = f" ({', '.join(when)})" if when else ""
    return f"Server {example.server} {predicate}: {example.reason}{occurrences}."


def _describe_unreachable_peers(group: list[ReportedError]) -> str:
    """Return ``cannot reach 2 and 3, 2 cannot reach 3``. The caller names the first server, as the subject."""
    clauses: list[str] = []
    for server in sorted({error.server for error in group}):
        errors = [error for error in group if error.server == server]
        sids = sorted({error.to for error in errors if error.to is not None})
        targets = join_with_and(sids or sorted({str(error.address) for error in errors}))
        clauses.append(f"{server} cannot reach {targets}" if clauses else f"cannot reach {targets}")
    return ", ".join(clauses)


def format_servers(sids: tuple[int, ...]) -> str:
    """Return ``Server 1`` or ``Servers 1, 2 and 3``, capitalized to start a sentence."""
    return f"Server{'s' * (len(sids) > 1)} {join_with_and(sids)}"


def _conjugate(sids: tuple[int, ...], verb: str) -> str:
    """Conjugate a regular verb for one server or several."""
    return verb if len(sids) > 1 else f"{verb}s"
