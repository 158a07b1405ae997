"""The entry point of trace validation: runs the rules on each view, then shrinks and explains the findings."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import Limits, StopSearch, read_current_memory
from zabcheck.checker.suggestions import require_known
from zabcheck.formats import zxids
from zabcheck.model import MODEL_NAMES, shipped
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.traces.diagnosis.advice import add_advice
from zabcheck.traces.diagnosis.root_cause import add_finding_events, add_root_cause
from zabcheck.traces.diagnosis.shrink import shrink_findings
from zabcheck.traces.results.outcome import InconclusiveCause, InconclusiveReason
from zabcheck.traces.rule_engine import Validator, merge_outcomes
from zabcheck.traces.step_matching.adapter import validate_step_recording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.membership.config_history import ConfigHistory
    from zabcheck.traces.results.outcome import Outcome

# Default limit of the step matching search.
DEFAULT_MAX_STATES = 1_000_000
MAX_LISTED_CONFIGS = 3
# In events.
LIMIT_CHECK_INTERVAL = 4096


def validate_recording(
    recording: OpenRecording,
    limits: Limits | None = None,
    listener: Callable[[int, Base], None] | None = None,
) -> Outcome:
    """Validate every view of a recording and return the combined outcome.

    Args:
        recording: the recording to validate.
        limits: reaching the time or memory limit makes the verdict inconclusive. The state limit applies only to
            recordings of a model's own steps.
        listener: called every `LIMIT_CHECK_INTERVAL` events with the event count and the next event. It may raise
            `StopSearch` to end the validation with the findings so far.
    """
    limits = limits or Limits()
    if recording.model_name is not None:
        require_known(recording.model_name, MODEL_NAMES, "model", "zabcheck")
        states = DEFAULT_MAX_STATES if limits.states is None else limits.states
        return validate_step_recording(
            shipped(recording.model_name), list(recording.read_events()), replace(limits, states=states)
        )
    start_time, outcomes, unfinished = time.monotonic(), [], None
    for view in range(recording.view_count):
        validator, unfinished = (
            Validator(recording.members, unknown_membership_reason=recording.membership_conflict),
            None,
        )
        try:
            validator.feed(_iter_within_limits(recording.read_events(view), limits, start_time, listener))
            if (learned := validator.discovered_members) != recording.members:
                # The events revealed reconfigurations, so repeat the pass with the full configuration history.
                recording = replace(recording, members=learned)
                validator = Validator(learned, unknown_membership_reason=recording.membership_conflict)
                validator.feed(_iter_within_limits(recording.read_events(view), limits, start_time, listener))
        except StopSearch as stop:
            unfinished = stop.reason
        outcomes.append(shrink_findings(validator, validator.build_outcome(unfinished)))
        if unfinished:
            break
    outcome = add_advice(merge_outcomes(outcomes), recording.conflict_kind)
    return add_ingest_remarks(
        recording, add_finding_events(outcome) if unfinished else add_root_cause(outcome, recording)
    )


def add_ingest_remarks(recording: OpenRecording, outcome: Outcome) -> Outcome:
    """Add the recording's read errors, notes and configuration history to the outcome's remarks.

    A conforming verdict becomes inconclusive if any file could not be read.
    """
    if recording.read_errors and outcome.verdict == "conforms":
        reason = InconclusiveReason(InconclusiveCause.UNREADABLE_INPUT)
        outcome = replace(outcome, verdict="inconclusive", reason=str(reason), inconclusive_reason=reason)
    return replace(
        outcome,
        remarks=(
            *(error for error in recording.read_errors if error != recording.membership_conflict),
            *outcome.remarks,
            *_describe_config_history(recording.members.config_history),
            *recording.notes,
        ),
    )


def _describe_config_history(history: ConfigHistory | None) -> Iterator[str]:
    """Yield a remark that lists the latest configurations, if there was more than one."""
    if history and len(history.configurations) > 1:
        descriptions = (
            f"{replace(config, version=ZERO_ZXID)} from {zxids.pack_zxid(config.version):#x}"
            + " (proposed)" * (config.version not in history.committed_versions)
            for config in history.configurations[-MAX_LISTED_CONFIGS:]
        )
        count = len(history.configurations)
        ellipsis = "…, " * (count > MAX_LISTED_CONFIGS)
        yield f"validated against {count} configurations: {ellipsis}{', '.join(descriptions)}"


def validate_partial(recording: OpenRecording, events: Iterable[Base], unfinished: str) -> Outcome:
    """Validate a subset of a recording's events, skipping the end-of-recording checks.

    ``unfinished`` describes the subset and becomes the reason for an inconclusive verdict.
    """
    validator = Validator(recording.members, unknown_membership_reason=recording.membership_conflict)
    validator.feed(events)
    return add_advice(validator.build_outcome(unfinished), recording.conflict_kind)


def _iter_within_limits(
    events: Iterator[Base], limits: Limits, start_time: float, listener: Callable[[int, Base], None] | None
) -> Iterator[Base]:
    """Yield ``events``, periodically checking the limits and calling ``listener``."""
    for number, event in enumerate(events):
        if number % LIMIT_CHECK_INTERVAL == 0:
            check_limits(limits, start_time)
            if listener is not None:
                listener(number, event)
        yield event


def check_limits(limits: Limits, start_time: float) -> None:
    """Raise `StopSearch` if the time since ``start_time`` (monotonic clock) or the memory use exceeds its limit."""
    if limits.seconds is not None and time.monotonic() - start_time > limits.seconds:
        raise StopSearch(f"the time limit of {limits.seconds:g} s was reached")
    if limits.memory is not None and read_current_memory() > limits.memory:
        raise StopSearch(f"the memory limit of {limits.memory:,} bytes was reached")
