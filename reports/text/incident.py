"""The answer to an operator: is there a leader, is anything lost, why, and what to do next, in a few sentences."""

from __future__ import annotations

import re
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.reports.text.humanize import join_with_and

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome

MAX_ERROR_GROUPS = 4
"""Reasons that are said; JSON has all."""

NO_QUORUM_PATTERN = re.compile(
    "Not sufficient followers|Only [0-9]+ followers|epoch from quorum|acked by quorum"
)
"""The reasons of a leader that has no quorum: that is the outage itself."""

RESOLVE = "make {host} resolve where server {server} runs."


class Remedy(NamedTuple):
    """The next step for a recognised error."""

    pattern: str
    """matched against the `Complaint` as ``ABOUT REASON ADDRESS``"""
    step: str

    def matches(self, complaint: ReportedError) -> bool:
        """Return whether this remedy applies to the complaint."""
        return bool(re.search(self.pattern, f"{complaint.about} {complaint.reason} {complaint.address}"))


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
    """The sentences, the first one about the leader and losses; none if no log tells."""
    found = outcome.incident
    return () if found is None else tuple(_generate_sentences(found, outcome))


def _generate_sentences(found: Incident, outcome: Outcome) -> Iterator[str]:
    missing = (
        f for f in outcome.findings if f.property == "P1s" and not f.doubt and not outcome.has_returned
    )
    lost = next(missing, None)
    loss = "a write that was discarded is back" if outcome.has_returned else "nothing is known to be lost"
    if lost or outcome.has_lost:
        loss = "committed data is lost"
    if found.is_outage and len(found.voters) == 1:
        yield f"The server is down{_format_time_clause(' since', found.since)}; {loss}."
    elif found.is_outage:
        yield f"No leader{_format_time_clause(' since', found.since)}; {loss}."
    elif found.leader is not None:
        yield f"Server {found.leader} leads; {loss}."
    else:
        yield f"No leader yet when the logs end; {loss}."
    if found.leader is not None:
        follow = (
            f"{format_servers(found.followers)} {_verb(found.followers, 'follow')} it"
            if found.followers
            else ""
        )
        yield f"{follow or 'It leads'}{_format_time_clause(', since', found.since)}."
        for sid, when in found.parted:
            yield f"Server {sid} followed it{_format_time_clause(' until', when)}, and did not come back."
    if lost:
        yield f"{lost.observed}."
    yield from _describe_replaced_disks(found)
    damaged = {damage.server: damage for damage in found.damages}
    grouped = _group_errors(
        c for c in _filter_root_errors(found) if c.about != "start" or c.server not in damaged
    )
    for damage in damaged.values():
        before = f", after {damage.last}" if damage.last else ""
        verb = "does not start" if damage.server in found.out else "has a damaged file"
        yield f"Server {damage.server} {verb}: {damage.what}{before}."
    if found.sound:
        sid, end = found.sound
        whole = all(damage.last is None or damage.last <= end for damage in found.damages)
        yield f"Server {sid} has {'all that can be read there' if whole else 'less'}, up to {end}."
    yield from (
        _describe_error_group(same, found.since.rpartition(" ")[0]) for same in grouped[:MAX_ERROR_GROUPS]
    )
    if len(grouped) > MAX_ERROR_GROUPS:
        yield f"There are {len(grouped) - MAX_ERROR_GROUPS} more reasons, which --json FILE lists."
    yield from _describe_one_way_partitions(found)
    if found.changed and (found.needs_help or any(f.doubt == found.changed for f in outcome.findings)):
        differ = "name different" in found.changed
        word, space, more = found.changed.partition(" ")
        step = ": unless somebody reconfigured it, give all servers the same list" if differ else ""
        yield f"{word.capitalize() if word.isalpha() else word}{space}{more}{step}."
    if found.is_outage and not found.needed:
        yield f"{format_servers(found.left)} may be up: no quorum, which is a majority in each of most groups."
    if found.is_outage and found.needed > 1:
        yield f"A leader needs {found.needed} of the servers {join_with_and(found.voters)}."
    step = recommend_next_step(found, grouped)
    if (lost or outcome.has_lost) and not step:
        step = "copy all data directories now: one of them, or a backup, may have it."
    if step:
        yield f"Next: {step}"


def _format_time_clause(word: str, time: str) -> str:
    """A word and a time; nothing if the logs have no times."""
    return f"{word} {time}" if time else ""


def _filter_root_errors(found: Incident) -> Iterator[ReportedError]:
    """The complaints that are not due to a server that is down, which another one is about."""
    down = {c.server for c in found.complaints if c.about in ("start", "stop")}
    for complaint in found.complaints:
        if complaint.to not in down and not (found.is_outage and NO_QUORUM_PATTERN.search(complaint.reason)):
            yield complaint


def _describe_one_way_partitions(found: Incident) -> Iterator[str]:
    """Connections that are possible in one direction only."""
    blocked = {(c.server, c.to) for c in found.complaints if c.about == "reach" and "refused" not in c.reason}
    for server, to in sorted((a, b) for a, b in blocked if b in found.out and (b, a) not in blocked):
        yield f"Server {to} does reach server {server}: the way from {server} to {to} is blocked."


def _describe_replaced_disks(found: Incident) -> Iterator[str]:
    for disk, why in (
        ("empty", "deleted, or started without the volume"),
        ("older", "a backup, or another volume"),
    ):
        back = [r for r in found.replaced if bool(r.has) == (disk == "older")]
        if back:
            sids = tuple(sorted(r.server for r in back))
            disks = f"{disk} disks" if len(sids) > 1 else f"an {disk} disk"
            yield f"{format_servers(sids)} came back with {disks}{_format_time_clause(' at', min(r.when for r in back))}: {why}."
    if found.loss:
        yield (
            f"What came after {found.loss.after} is gone{_format_time_clause(' since', found.loss.when)}, "
            f"at least up to {found.loss.until}, the last that the logs show."
        )


def _group_errors(complaints: Iterable[ReportedError]) -> list[list[ReportedError]]:
    """The complaints that differ only in who cannot reach whom, together; they come last."""

    def key(complaint: ReportedError) -> tuple[int, str, str]:
        return 1 << 64 if complaint.about == "reach" else complaint.server, complaint.about, complaint.reason

    return [list(same) for _, same in groupby(sorted(complaints, key=key), key)]


def _describe_error_group(same: list[ReportedError], day: str) -> str:
    """The sentence for complaints of one kind; times of this day are without it."""
    one, times = same[0], sum(c.times for c in same)
    first, last = (
        time.removeprefix(day).lstrip() for time in (min(c.first for c in same), max(c.last for c in same))
    )
    when = [f"{times} times"] if times > 1 else []
    if first:
        when.append(
            f"at {first}" if times == 1 else first + _format_time_clause(" to", last if first != last else "")
        )
    what = {
        "start": "does not start",
        "stop": "ended by itself",
        "join": "cannot join",
        "reach": _describe_unreachable_peers(same),
        "listen": "cannot listen for elections",
        "id": "is not alone",
    }[one.about]
    often = f" ({', '.join(when)})" if when else ""
    return f"Server {one.server} {what}: {one.reason}{often}."


def _describe_unreachable_peers(same: list[ReportedError]) -> str:
    """The servers that cannot reach others, and those others, without the first word and number."""
    by_server = {
        server: [c for c in same if c.server == server] for server in sorted({c.server for c in same})
    }
    clauses = [f"{server} cannot reach {_format_targets(found)}" for server, found in by_server.items()]
    return (
        ", ".join(clauses)
        .removeprefix(f"{same[0].server} ")
        .replace(" servers ", " ")
        .replace(" server ", " ")
    )


def _format_targets(same: list[ReportedError]) -> str:
    """The servers that another cannot reach, or an address where no server is named."""
    sids = tuple(sorted({c.to for c in same if c.to is not None}))
    return format_servers(sids).lower() if sids else join_with_and(sorted({str(c.address) for c in same}))


def recommend_next_step(found: Incident, grouped: list[list[ReportedError]]) -> str:
    """Return the next safe step, or an empty string if none is needed or the cause is unknown."""
    if found.changed and "a myid of its own" in found.changed:
        return ""
    if found.loss and found.loss.still_on:
        having = format_servers(found.loss.still_on).lower()
        return f"stop the clients and back up all data directories: the lost writes are still on {having}."
    if found.loss:
        return "stop the clients, back up all data directories, and keep every remaining volume and backup."
    if any(damage.server in found.out for damage in found.damages):
        return "back up all data directories before you change any of them."
    unknown = [c for same in grouped for c in same if not any(remedy.matches(c) for remedy in REMEDIES)]
    for remedy in REMEDIES:
        for same in grouped:
            fitting = [c for c in same if remedy.matches(c) and not _is_superseded(c, unknown)]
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


def _is_superseded(complaint: ReportedError, others: Iterable[ReportedError]) -> bool:
    """Return whether the server later reported a fatal error, or another error for the same connection."""
    return any(
        other.about in ("start", "stop") or (other.about == "reach" and other.to == complaint.to)
        for other in others
        if other.server == complaint.server and other.first > complaint.last
    )


def format_servers(sids: tuple[int, ...]) -> str:
    """Some servers, as the beginning of a sentence."""
    return f"Server{'s' * (len(sids) > 1)} {join_with_and(sids)}"


def _verb(sids: tuple[int, ...], verb: str) -> str:
    return verb if len(sids) > 1 else f"{verb}s"
