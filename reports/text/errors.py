"""The errors that servers logged, as clauses."""

from collections.abc import Iterable, Sequence
from itertools import permutations
from typing import TYPE_CHECKING

from zabcheck.model.formatting import join_with_and
from zabcheck.reports.text.sanitize import quote_spaces
from zabcheck.reports.text.servers import name_server, name_servers
from zabcheck.traces.results.incident import ErrorCause

if TYPE_CHECKING:
    from zabcheck.traces.results.incident import Incident, ReportedError

# The times of different servers are joined if they are this close. Otherwise they may be on different clocks.
MAX_JOINED_GAP_SECONDS = 60
# By `ReportedError.about`, and whether the server was the leader.
PREDICATE_BY_ERROR = {
    ("start", False): "fails to start",
    ("stop", False): "stopped on a fatal error",
    ("join", False): "cannot join the leader",
    ("join", True): "cannot establish a quorum as leader",
    ("leave", False): "lost the leader",
    ("leave", True): "stepped down as leader",
    ("listen", False): "cannot listen on the election port",
    ("id", False): "rejected a connection",
    ("write", False): "cannot write to disk",
    ("warn", False): "logged",
}
# The verb, and its object if the peer is unknown.
PHRASES_BY_CONNECTION_ERROR = {
    "reach": ("cannot connect to", "a peer"),
    "channel": ("lost the election connection with", "a peer"),
    "learner": ("lost the quorum connection with", "a follower"),
}
PAST_TENSE = {"cannot": "could not", "fails": "failed"}


def describe_errors(
    errors: Iterable[ReportedError], incident: Incident, *, is_past: bool = False
) -> list[str]:
    """Return one clause for each group of equal errors, with its count and times."""
    groups: dict[tuple[object, ...], list[ReportedError]] = {}
    for error in errors:
        groups.setdefault((error.about, error.as_leader, error.is_quorum_port, error.reason), []).append(
            error
        )
    return [
        f"{_describe_failure(group, incident, is_past=is_past)}: {quote_spaces(group[0].reason)}"
        + _describe_times(group, incident, group[0].first if is_past else incident.since)
        for group in groups.values()
    ]


def _describe_failure(group: Sequence[ReportedError], incident: Incident, *, is_past: bool) -> str:
    """Return ``server 1 cannot connect to servers 2 and 3; server 2 cannot connect to server 3``, or similar."""
    example, sids = group[0], sorted({error.server for error in group})

    def write(subjects: Sequence[int], predicate: str) -> str:
        verb, space, rest = predicate.partition(" ")
        verb = PAST_TENSE.get(verb, verb) if is_past else verb
        return (
            f"{name_servers(subjects, incident)} {verb.removesuffix('s' * (len(subjects) > 1))}{space}{rest}"
        )

    if example.cause is ErrorCause.SILENT_EXIT:
        return write(sids, "stopped and restarted")
    if example.about not in PHRASES_BY_CONNECTION_ERROR:
        addresses = join_with_and(sorted({quote_spaces(error.address) for error in group if error.address}))
        return write(
            sids, PREDICATE_BY_ERROR[example.about, example.as_leader] + f" at {addresses}" * bool(addresses)
        )
    verb, unknown = PHRASES_BY_CONNECTION_ERROR[example.about]
    if example.is_quorum_port:
        return write(sids, f"{verb} the leader's quorum port")
    if {(error.server, error.to) for error in group} == set(permutations(sids, 2)):
        return write(sids, f"{verb} each other")
    subjects_by_object: dict[str, list[int]] = {}
    for sid in sids:
        own = [error for error in group if error.server == sid]
        peers = sorted({error.to for error in own if error.to is not None})
        addresses = join_with_and(sorted({quote_spaces(error.address) for error in own if error.address}))
        subjects_by_object.setdefault(
            name_servers(peers, None) if peers else addresses or unknown, []
        ).append(sid)
    return "; ".join(write(subjects, f"{verb} {peers}") for peers, subjects in subjects_by_object.items())


def _describe_times(group: Sequence[ReportedError], incident: Incident, known_time: str) -> str:
    """Return the count and the times in parentheses, without the date of ``known_time``, which the report gives."""
    example, times, day = group[0], sum(error.times for error in group), known_time.rpartition(" ")[0]
    is_joined = (
        max(error.start for error in group) <= min(error.end for error in group) + MAX_JOINED_GAP_SECONDS
    )
    timed = group if is_joined else [error for error in group if error.server == example.server]
    first, last = min(error.first for error in timed), max(error.last for error in timed)
    when = [f"{times} times"] if times > len(group) else []
    if first:
        start, end = first.removeprefix(day).lstrip(), last.removeprefix(first.rpartition(" ")[0]).lstrip()
        period = f"at {start}" if first == last else f"{start} to {end}"
        when.append(period + f" for {name_server(example.server, incident)}" * (len(timed) < len(group)))
    return f" ({', '.join(when)})" if when else ""
