"""Recommends the operator's next step for an incident.

Advice is given only for specific, recognized errors, and only if no data is known to be at risk: loss, split brain
and divergence get a backup. No advice here moves stored data, because an error message cannot show that another
server has a complete copy; `resync` looks for that evidence.

Advice that changes a server needs a case in ``tests/real/test_remedies.py``.
"""

from __future__ import annotations

import re
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.incident import ConflictKind, ErrorCause
from zabcheck.traces.results.status import ProblemKind, Status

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


# Errors about a server's own files, which a snapshot from the leader replaces.
DAMAGED_DATA_PATTERN = (
    "^start .*(?:No snapshot found, but there are log entries|CRC check failed|is older than the last zxid)"
)
# At most 8 digits: a length of 100 MB or more, like a negative one, is more likely a corrupt file.
RECORD_LENGTH_PATTERN = "Unreasonable length = ([0-9]{1,8})(?![0-9])"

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
    Remedy("[Nn]o space left|Disk quota exceeded", AdviceKind.FREE_DISK_SPACE),
    Remedy("OutOfMemory|heap space|buffer memory", AdviceKind.ADD_MEMORY),
    Remedy(DAMAGED_DATA_PATTERN, AdviceKind.BACK_UP_BEFORE_REPAIR),
    Remedy(f"^(?:start|join) {RECORD_LENGTH_PATTERN}", AdviceKind.RAISE_MAX_BUFFER),
    Remedy("Check if dataLogDir and dataDir configuration", AdviceKind.FIX_DATA_DIRECTORY_SETTINGS),
    Remedy(
        r"^start .*(?:JAAS configuration|(?i:jaas)[^ /]* \(No such file|Unable to locate a login configuration)",
        AdviceKind.FIX_JAAS_FILE,
    ),
    Remedy("trustAnchors parameter must be non-empty", AdviceKind.FIX_TRUST_STORE),
    Remedy(
        "Failed to create (?:Trust|Key)Manager|SSL(?:Handshake)?Exception|SSL message|SSL/TLS record|fatal alert"
        "|certification path|PKIX|[Kk]eystore|terminated the handshake|^(?:reach|join) NotAfter",
        AdviceKind.CHECK_TLS,
    ),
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
    advice = (None if incident.loss else _recommend_backup(outcome)) or recommend_next_step(incident)
    if advice is not None and advice.server == incident.anonymous:
        advice = replace(advice, server=None)
    return replace(outcome, incident=replace(incident, advice=advice))


def _recommend_backup(outcome: Outcome) -> Advice | None:
    """Return a backup if the servers' data may conflict, since a restart can then truncate the only copy."""
    for problem in outcome.problems:
        if problem.kind is ProblemKind.ONLY_COPY:
            return Advice(AdviceKind.RESCUE_LOST_WRITES, peers=problem.servers)
    kinds = {problem.kind for problem in outcome.problems}
    if ProblemKind.STANDALONE_BESIDE_ENSEMBLE in kinds:
        return Advice(AdviceKind.CHECK_STANDALONE_SERVER)
    reports = outcome.server_reports
    if (reports and reports.is_split_brain) or ProblemKind.TWO_LEADERS in kinds:
        return Advice(AdviceKind.PRESERVE_SPLIT_BRAIN)
    if outcome.status is Status.DATA_LOSS:
        return Advice(AdviceKind.COPY_DATA_DIRECTORIES)
    return Advice(AdviceKind.PRESERVE_DIVERGED_REPLICAS) if outcome.status is Status.DIVERGED else None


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
                length = re.search(RECORD_LENGTH_PATTERN, errors[-1].server_message)
                return Advice(
                    remedy.advice,
                    server,
                    peers=tuple(sorted({error.to for error in errors if error.to is not None})),
                    addresses=tuple(sorted({str(error.address) for error in errors})),
                    length=int(length[1]) if length else None,
                )
    return None


def _is_superseded(error: ReportedError, others: Iterable[ReportedError]) -> bool:
    """Return whether the server later reported a fatal error, or another error for the same connection."""
    return any(
        other.about in ("start", "stop") or (other.about == "reach" and other.to == error.to)
        for other in others
        if other.server == error.server and other.first > error.last
    )
