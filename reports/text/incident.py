"""The operator's summary of an incident: leadership, data loss, causes, and the recommended next step."""

from __future__ import annotations

import re
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.humanize import join_with_and

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome

# The JSON report lists all errors.
MAX_ERROR_GROUPS = 4

# A leader's errors for lacking a quorum. During an outage they are the symptom, not the cause.
NO_QUORUM_PATTERN = re.compile(
    "Not sufficient followers|Only [0-9]+ followers|epoch from quorum|acked by quorum"
)

RESOLVE = "make {host} resolve where server {server} runs."


class Remedy(NamedTuple):
    """The next step for a recognised error."""

    pattern: str
    """matched against the `Complaint` as ``ABOUT REASON ADDRESS``"""
    step: str

    def matches(self, error: ReportedError) -> bool:
        """Return whether this remedy applies to the complaint."""
        return bool(re.search(self.pattern, f"{error.about} {error.reason} {error.address}"))


REMEDIES = (
    Remedy(
        "less than accepted epoch|Epoch of leader is lower",
        "back up server {server} and keep its data: its epoch is ahead of the leader's, "
        "so it may hold the only copy of some writes.",
    ),
    Remedy("^id", "give each server its own number in the file myid, that of its line server.N."),
    Remedy(r"^listen.*Unresolved address.*(?<! None)$", RESOLVE),
    Remedy(
        "^listen.*(?:Unresolved address|assign requested address|Address not available|already in use)",
        "see that the address in the line server.{server} is one of the machine where it runs, and free.",
    ),
    Remedy(
        "not in the peer list",
        "write the N of its line server.N into the file myid of server {server}, or add that line to every zoo.cfg.",
    ),
    Remedy(
        "[Nn]o space left",
        "make room on the disk of server {server}, and start it. Do not delete snapshots or transaction logs by hand.",
    ),
    Remedy(
        "OutOfMemory|heap space|buffer memory",
        "give server {server} more memory, such as a larger heap (-Xmx).",
    ),
    Remedy("Address (?:already )?in use", "find out which process is using the ports of server {server}."),
    Remedy(
        "^start (?:Error processing |myid file is missing|[^ ]+ is not set|serverid |Unrecognised |Address unresolved)",
        "correct the configuration of server {server}, and start it.",
    ),
    Remedy("^reach (?:unknown host|Unresolved|.*service not known)", RESOLVE),
    Remedy(
        r"^reach.* 0\.0\.0\.0:",
        "write an address of {to} that others reach into its line server.N, in every zoo.cfg.",
    ),
    Remedy("^reach Connection refused", "start {to}, or see why nothing listens at {address}."),
    Remedy(
        "^reach (?:[Cc]onnect(?:ion)? timed out|No route to host|(?:Network|Host) is unreachable)",
        "see why server {server} cannot connect to {address}: a firewall, a network policy, a wrong address.",
    ),
    Remedy("^join.*initLimit", "raise initLimit on all servers, if server {server} is slow to get the data."),
)
"""In order of priority.

Each pattern names a specific error, so that an unknown error gets no remedy. No step may remove, replace or skip
stored data: an error message cannot show that another server has a complete copy.
"""


def describe_incident(outcome: Outcome) -> tuple[str, ...]:
    """Return the summary as sentences, the first on leadership and data loss. Empty if there is no incident."""
    incident = outcome.incident
    return () if incident is None else tuple(_generate_sentences(incident, outcome))


def _generate_sentences(incident: Incident, outcome: Outcome) -> Iterator[str]:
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
            f"{format_servers(incident.followers)} {_verb(incident.followers, 'follow')} it"
            if incident.followers
            else ""
        )
        yield f"{followers_clause or 'It leads'}{_format_time_clause(', since', incident.since)}."
        for sid, when in incident.parted:
            yield f"Server {sid} followed it{_format_time_clause(' until', when)}, and did not come back."
    if lost:
        yield f"{lost.observed}."
    yield from _describe_replaced_disks(incident)
    damaged = {damage.server: damage for damage in incident.damages}
    groups = _group_errors(
        c for c in _filter_root_errors(incident) if c.about != "start" or c.server not in damaged
    )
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
        differ = "name different" in incident.changed
        word, space, rest = incident.changed.partition(" ")
        step = ": unless somebody reconfigured it, give all servers the same list" if differ else ""
        yield f"{word.capitalize() if word.isalpha() else word}{space}{rest}{step}."
    if incident.is_outage and not incident.needed:
        yield f"{format_servers(incident.left)} may be up: no quorum, which is a majority in each of most groups."
    if incident.is_outage and incident.needed > 1:
        yield f"A leader needs {incident.needed} of the servers {join_with_and(incident.voters)}."
    step = recommend_next_step(incident, groups)
    if (lost or outcome.has_lost) and not step:
        step = "copy all data directories now: one of them, or a backup, may have it."
    if step:
        yield f"Next: {step}"


def _format_time_clause(word: str, time: str) -> str:
    """Return ``" since 12:00:00"`` or similar, or an empty string if the time is unknown."""
    return f"{word} {time}" if time else ""


def _filter_root_errors(incident: Incident) -> Iterator[ReportedError]:
    """Yield the errors that may be causes.

    Omits failures to reach a server that reports its own fatal error and, during an outage, a leader's lack of
    quorum.
    """
    down = {c.server for c in incident.complaints if c.about in ("start", "stop")}
    for error in incident.complaints:
        if error.to not in down and not (incident.is_outage and NO_QUORUM_PATTERN.search(error.reason)):
            yield error


def _describe_one_way_partitions(incident: Incident) -> Iterator[str]:
    """Yield a sentence for each pair of servers whose connections fail in one direction only."""
    blocked = {
        (c.server, c.to) for c in incident.complaints if c.about == "reach" and "refused" not in c.reason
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
            yield f"{format_servers(sids)} came back with {disks}{_format_time_clause(' at', min(r.when for r in replaced))}: {explanation}."
    if incident.loss:
        yield (
            f"What came after {incident.loss.after} is gone{_format_time_clause(' since', incident.loss.when)}, "
            f"at least up to {incident.loss.until}, the last that the logs show."
        )


def _group_errors(errors: Iterable[ReportedError]) -> list[list[ReportedError]]:
    """Group errors by server, kind and reason. Connection errors are grouped across servers and sorted last."""

    def key(error: ReportedError) -> tuple[int, str, str]:
        return 1 << 64 if error.about == "reach" else error.server, error.about, error.reason

    return [list(group) for _, group in groupby(sorted(errors, key=key), key)]


def _describe_error_group(group: list[ReportedError], day: str) -> str:
    """Return one sentence for a group of equal errors, with their count and times. The date ``day`` is omitted."""
    error, times = group[0], sum(c.times for c in group)
    first, last = (
        time.removeprefix(day).lstrip() for time in (min(c.first for c in group), max(c.last for c in group))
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
    }[error.about]
    occurrences = f" ({', '.join(when)})" if when else ""
    return f"Server {error.server} {predicate}: {error.reason}{occurrences}."


def _describe_unreachable_peers(group: list[ReportedError]) -> str:
    """The servers that cannot reach others, and those others, without the first word and number."""
    by_server = {
        server: [c for c in group if c.server == server] for server in sorted({c.server for c in group})
    }
    clauses = [f"{server} cannot reach {_format_targets(incident)}" for server, incident in by_server.items()]
    return (
        ", ".join(clauses)
        .removeprefix(f"{group[0].server} ")
        .replace(" servers ", " ")
        .replace(" server ", " ")
    )


def _format_targets(group: list[ReportedError]) -> str:
    """The servers that another cannot reach, or an address where no server is named."""
    sids = tuple(sorted({c.to for c in group if c.to is not None}))
    return format_servers(sids).lower() if sids else join_with_and(sorted({str(c.address) for c in group}))


def recommend_next_step(incident: Incident, groups: list[list[ReportedError]]) -> str:
    """Return the next safe step, or an empty string if none is needed or the cause is unknown."""
    if incident.changed and "a myid of its own" in incident.changed:
        return ""
    if incident.loss and incident.loss.still_on:
        having = format_servers(incident.loss.still_on).lower()
        return f"stop the clients and back up all data directories: the lost writes are still on {having}."
    if incident.loss:
        return "stop the clients, back up all data directories, and keep every remaining volume and backup."
    if any(damage.server in incident.out for damage in incident.damages):
        return "back up all data directories before you change any of them."
    unknown = [c for group in groups for c in group if not any(remedy.matches(c) for remedy in REMEDIES)]
    for remedy in REMEDIES:
        for group in groups:
            fitting = [c for c in group if remedy.matches(c) and not _is_superseded(c, unknown)]
            fitting = [c for c in fitting if c.server == fitting[0].server]
            if fitting:
                addresses = sorted({str(c.address) for c in fitting})
                return remedy.step.format(
                    server=fitting[0].server,
                    to=_format_targets(fitting),
                    address=join_with_and(addresses),
                    host=join_with_and(address.rpartition(":")[0] or address for address in addresses),
                )
    return ""


def _is_superseded(error: ReportedError, others: Iterable[ReportedError]) -> bool:
    """Return whether the server later reported a fatal error, or another error for the same connection."""
    return any(
        other.about in ("start", "stop") or (other.about == "reach" and other.to == error.to)
        for other in others
        if other.server == error.server and other.first > error.last
    )


def format_servers(sids: tuple[int, ...]) -> str:
    """Return ``Server 1`` or ``Servers 1, 2 and 3``, capitalized to start a sentence."""
    return f"Server{'s' * (len(sids) > 1)} {join_with_and(sids)}"


def _verb(sids: tuple[int, ...], verb: str) -> str:
    """Conjugate a regular verb for one server or several."""
    return verb if len(sids) > 1 else f"{verb}s"
