"""Recommends the operator's next step for an incident.

If data is at risk, the step is a backup: after a loss, a split brain or a divergence, even a restart can truncate
the only copy. Otherwise it is that of the most important cause. `resync` looks for the evidence that allows a reset.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.known_errors import REMEDIES, build_advice
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.incident import ConflictKind
from zabcheck.traces.results.status import ProblemKind, Status

if TYPE_CHECKING:
    from zabcheck.traces.results.disruption import Disruption
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.outcome import Outcome


def add_advice(outcome: Outcome, conflict_kind: ConflictKind | None) -> Outcome:
    """Return the outcome with its incident, if any, completed by the kind of membership conflict and by advice."""
    if outcome.incident is None:
        return outcome
    incident = replace(outcome.incident, conflict_kind=conflict_kind)
    if outcome.status is not Status.OUTAGE or outcome.problems:
        incident = replace(incident, disruptions=tuple(map(_withdraw_election, incident.disruptions)))
    advice = (None if incident.loss else _recommend_backup(outcome)) or recommend_next_step(incident)
    return replace(outcome, incident=replace(incident, advice=advice))


def _withdraw_election(disruption: Disruption) -> Disruption:
    """Replace the advice to force an election, which is known to be safe only if nothing else is wrong."""
    if disruption.advice.kind is not AdviceKind.FORCE_ELECTION:
        return disruption
    return replace(
        disruption, advice=Advice(AdviceKind.KEEP_SERVER_WITH_NEWER_EPOCH, disruption.advice.server)
    )


def _recommend_backup(outcome: Outcome) -> Advice | None:
    """Return a backup if the servers' data may conflict, since a restart can then truncate the only copy."""
    for problem in outcome.problems:
        if problem.kind is ProblemKind.ONLY_COPY:
            return Advice(AdviceKind.RESCUE_LOST_WRITES, peers=problem.servers)
        if problem.kind is ProblemKind.WEAK_QUORUM:
            return Advice(AdviceKind.BACK_UP_BEFORE_START, peers=problem.servers)
    kinds = {problem.kind for problem in outcome.problems}
    if ProblemKind.STANDALONE_BESIDE_ENSEMBLE in kinds:
        return Advice(AdviceKind.CHECK_STANDALONE_SERVER)
    reports = outcome.server_reports
    if (reports and reports.is_split_brain) or ProblemKind.TWO_LEADERS in kinds:
        return Advice(AdviceKind.PRESERVE_SPLIT_BRAIN)
    if outcome.status is Status.DATA_LOSS or outcome.probably_lost:
        return Advice(AdviceKind.COPY_DATA_DIRECTORIES)
    return Advice(AdviceKind.PRESERVE_DIVERGED_REPLICAS) if outcome.status is Status.DIVERGED else None


def recommend_next_step(incident: Incident) -> Advice | None:
    """Return the next safe step, or ``None`` if none is needed."""
    if incident.conflict_kind is ConflictKind.DUPLICATE_ID:
        return None  # The description of the conflict already includes the fix.
    if incident.loss and incident.loss.still_on:
        return Advice(AdviceKind.RESCUE_LOST_WRITES, peers=incident.loss.still_on)
    if incident.loss:
        return Advice(AdviceKind.PRESERVE_ALL_VOLUMES)
    if any(damage.server in incident.out for damage in incident.damages):
        return Advice(AdviceKind.BACK_UP_BEFORE_REPAIR)
    ongoing = [item for item in incident.disruptions if item.is_ongoing]
    if ongoing:
        return min(
            ongoing, key=lambda item: (set(item.servers).isdisjoint(incident.out), not item.causes)
        ).advice
    # An incident that a program has built has only its complaints.
    errors = [error for group in incident.group_root_errors() for error in group]
    for remedy in REMEDIES:
        if matching := list(filter(remedy.matches, errors)):
            return build_advice(remedy.advice, matching)
    return None
