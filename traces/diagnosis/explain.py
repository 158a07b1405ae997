"""The stage "Explain": adds the explanations to an outcome whose status is final, and then the action."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.checker.exploration.watchdog import RESULT_GRACE, run_within_limits
from zabcheck.traces.diagnosis.advice import RecoveryFacts, add_advice
from zabcheck.traces.diagnosis.copies import add_lost_transactions
from zabcheck.traces.diagnosis.pending_reconfig import find_pending_reconfig
from zabcheck.traces.diagnosis.recovery_plan import build_plan, find_unfit_servers, needs_plan
from zabcheck.traces.diagnosis.repair import find_safe_repair
from zabcheck.traces.diagnosis.resync import find_safe_reset
from zabcheck.traces.diagnosis.root_cause import add_finding_events, add_root_cause
from zabcheck.traces.diagnosis.shrink import shrink_findings
from zabcheck.traces.diagnosis.unchecked import add_unchecked_guarantees
from zabcheck.traces.disruptions.builder import add_disruptions
from zabcheck.traces.results.incident import EvidenceSource

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.diagnostics import StopReason
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.rule_engine import Validator

# After a limit has stopped the validation, this suffices for the explanations that read nothing.
MIN_SECONDS = 0.25


class View(NamedTuple):
    """The validator that has read one view of a recording, and its own outcome."""

    validator: Validator
    outcome: Outcome


def explain(
    outcome: Outcome,
    recording: OpenRecording,
    views: Sequence[View],
    *,
    may_read: bool = True,
    is_live: bool = False,
) -> Outcome:
    """Add the explanations that the limits leave time for. None of them changes the status.

    Args:
        outcome: the decided outcome, whose incident is that of one of the ``views``.
        recording: the recording that was validated.
        views: the views that were read.
        may_read: false to omit the explanations that read the recording again.
        is_live: whether only the logs were validated, as they grew.
    """
    facts = RecoveryFacts()

    def add_explanations() -> Outcome:
        nonlocal outcome
        validator, own = next(view for view in views if view.outcome.incident is outcome.incident)
        if may_read or is_live:  # otherwise, the unread events may have the evidence
            outcome = add_unchecked_guarantees(outcome, validator.final_histories, validator.final_disks)
        facts.pending = find_pending_reconfig(
            outcome, validator.final_histories, validator.members, validator.final_disks
        )
        has_empty_voter = _has_empty_voter(recording, validator)
        facts.has_lost_disk = has_empty_voter or _has_older_disk(outcome, validator)
        # After a power loss, the logs end with a leader too. Unfit directories contradict them, but not a probe.
        is_from_logs = outcome.incident is not None and outcome.incident.as_of_source is EvidenceSource.LOGS
        unfit = find_unfit_servers(outcome, recording, validator.final_disks)
        has_data = any(disk.last_zxid for disk in validator.final_disks.values())
        lacks_quorum = has_data and not validator.members.is_quorum(
            frozenset(validator.members.voters) - unfit
        )
        facts.is_serving = outcome.is_serving and not (is_from_logs and (has_empty_voter or lacks_quorum))
        if configs := validator.members.config_history:
            facts.removed = (
                frozenset(validator.members.sids)
                - configs.latest_committed.sids
                - configs.configurations[-1].sids
            )
        facts.removed |= frozenset(recording.removed_servers)
        # The search models one configuration, and stops every server.
        may_search = not (is_live or facts.is_serving or facts.pending)
        facts.needs_plan = may_search and needs_plan(outcome, recording, validator.final_disks)
        outcome = add_finding_events(outcome)
        outcome = add_disruptions(
            outcome,
            validator.final_histories,
            validator.context.histories.journals,
            own.timeline.intervals if own.timeline else (),
            validator.members,
            validator.inventory,
            {sid: disk.last_zxid for sid, disk in validator.final_disks.items()},
        )
        if not may_read:
            return outcome
        if not is_live:
            for index, view in enumerate(views):
                outcome = shrink_findings(view.validator, outcome, index)
            outcome = add_lost_transactions(outcome, recording)
            outcome = add_root_cause(outcome, recording)
        facts.reset = find_safe_reset(outcome, recording)
        if facts.needs_plan:
            facts.plan = build_plan(outcome, recording)
            outcome = replace(outcome, restart=facts.plan.restart)
        facts.repair = find_safe_repair(outcome, recording.members)
        return outcome

    def on_stop(reason: StopReason) -> Outcome:
        return replace(outcome, remarks=(*outcome.remarks, f"the diagnosis is incomplete: {reason}"))

    explained = run_within_limits(add_explanations, on_stop, grace=RESULT_GRACE, min_seconds=MIN_SECONDS)
    return add_advice(explained, recording.conflict_kind, facts)


def add_resync_advice(outcome: Outcome, recording: OpenRecording) -> Outcome:
    """Return the outcome with a reset as its action, if that is safe. Only programs for earlier releases call this."""
    return add_advice(
        outcome,
        recording.conflict_kind,
        RecoveryFacts(is_serving=outcome.is_serving, reset=find_safe_reset(outcome, recording)),
    )


def _has_empty_voter(recording: OpenRecording, validator: Validator) -> bool:
    """Return whether a voter's directory has no transaction, or only a ``myid``, while another has some."""
    zxids = dict.fromkeys(recording.files.myids, 0) | {
        sid: disk.last_zxid for sid, disk in validator.final_disks.items()
    }
    return any(zxids.values()) and any(zxids.get(sid) == 0 for sid in recording.members.voters)


def _has_older_disk(outcome: Outcome, validator: Validator) -> bool:
    """Return whether a server has restarted with less than it had, and has not regained that."""
    zxids = {sid: history.disk.last_zxid for sid, history in validator.final_histories.items()}
    zxids |= {sid: max(disk.last_zxid, zxids.get(sid, 0)) for sid, disk in validator.final_disks.items()}
    replaced = outcome.incident.replaced if outcome.incident else ()
    return any(zxids.get(disk.server, 0) < disk.had for disk in replaced)
