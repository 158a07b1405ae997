"""Recommends the operator's next step for an incident.

Advice is given only for specific, recognized errors. It never removes, replaces or skips stored data, because an
error message cannot show that another server has a complete copy.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.incident import ConflictKind, ErrorCause

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.results.incident import Incident, ReportedError
    from zabcheck.traces.results.outcome import Outcome


class Remedy(NamedTuple):
    """The advice for server errors that match a regular expression or have a given cause."""

    # Searched in "ABOUT SERVER_MESSAGE ADDRESS", from the fields of a `ReportedError`.
    pattern: str
    advice: AdviceKind
    # The `about` and `cause` of errors that match regardless of the pattern.
    cause: tuple[str, ErrorCause] | None = None

    def matches(self, error: ReportedError) -> bool:
        text = f"{error.about} {error.server_message} {error.address}"
        return (error.about, error.cause) == self.cause or bool(re.search(self.pattern, text))


# In order of priority.
REMEDIES = (
    Remedy("less than accepted epoch|Epoch of leader is lower", AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH),
    Remedy("^id", AdviceKind.ASSIGN_UNIQUE_IDS),
    Remedy(r"^listen.*Unresolved address.*(?<! None)$", AdviceKind.FIX_NAME_RESOLUTION),
    Remedy(
        "^listen.*(?:Unresolved address|assign requested address|Address not available|already in use)",
        AdviceKind.FIX_LISTEN_ADDRESS,
    ),
    Remedy("not in the peer list", AdviceKind.ADD_TO_PEER_LIST),
    Remedy("[Nn]o space left", AdviceKind.FREE_DISK_SPACE),
    Remedy("OutOfMemory|heap space|buffer memory", AdviceKind.ADD_MEMORY),
    Remedy("Address (?:already )?in use", AdviceKind.FREE_PORTS),
    Remedy(
        "^start (?:Error processing |myid file is missing|[^ ]+ is not set|serverid |Unrecognised |Address unresolved)",
        AdviceKind.FIX_CONFIGURATION,
    ),
    Remedy(
        "^reach (?:unknown host|Unresolved|.*service not known)",
        AdviceKind.FIX_NAME_RESOLUTION,
        ("reach", ErrorCause.UNKNOWN_HOST),
    ),
    Remedy(r"^reach.* 0\.0\.0\.0:", AdviceKind.REPLACE_WILDCARD_ADDRESS),
    Remedy("^reach Connection refused", AdviceKind.START_PEER),
    Remedy(
        "^reach (?:[Cc]onnect(?:ion)? timed out|No route to host|(?:Network|Host) is unreachable)",
        AdviceKind.CHECK_NETWORK,
    ),
    Remedy("^join.*initLimit", AdviceKind.RAISE_INIT_LIMIT, ("join", ErrorCause.SYNC_TIMEOUT)),
)


def add_advice(outcome: Outcome, conflict_kind: ConflictKind | None) -> Outcome:
    """Return the outcome with its incident, if any, completed by the kind of membership conflict and by advice."""
    if outcome.incident is None:
        return outcome
    incident = replace(outcome.incident, conflict_kind=conflict_kind)
    return replace(outcome, incident=replace(incident, advice=recommend_next_step(incident)))


def recommend_next_step(incident: Incident) -> Advice | None:
    """Return the next safe step, or ``None`` if none is needed or the cause is unknown."""
    if incident.conflict_kind is ConflictKind.DUPLICATE_ID:
        return None  # The description of the conflict already includes the fix.
    if incident.loss and incident.loss.still_on:
        return Advice(AdviceKind.RESCUE_LOST_WRITES, peers=incident.loss.still_on)
    if incident.loss:
        return Advice(AdviceKind.PRESERVE_ALL_VOLUMES)
    if any(damage.server in incident.out for damage in incident.damages):
        return Advice(AdviceKind.BACK_UP_BEFORE_REPAIR)
    return _find_remedy(incident.group_root_errors())


def _find_remedy(groups: list[list[ReportedError]]) -> Advice | None:
    """Return the advice of the first remedy that matches an error which no unrecognized error has superseded."""
    unknown = [
        error for group in groups for error in group if not any(remedy.matches(error) for remedy in REMEDIES)
    ]
    for remedy in REMEDIES:
        for group in groups:
            if matching := [
                error for error in group if remedy.matches(error) and not _is_superseded(error, unknown)
            ]:
                server = matching[0].server
                errors = [error for error in matching if error.server == server]
                return Advice(
                    remedy.advice,
                    server,
                    peers=tuple(sorted({error.to for error in errors if error.to is not None})),
                    addresses=tuple(sorted({str(error.address) for error in errors})),
                )
    return None


def _is_superseded(error: ReportedError, others: Iterable[ReportedError]) -> bool:
    """Return whether the server later reported a fatal error, or another error for the same connection."""
    return any(
        other.about in ("start", "stop") or (other.about == "reach" and other.to == error.to)
        for other in others
        if other.server == error.server and other.first > error.last
    )
