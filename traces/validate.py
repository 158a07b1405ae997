"""A recording held against the model: every view of it, within limits, each finding with as little as shows it."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import Limits, StopSearch, read_current_memory
from zabcheck.checker.suggestions import require_known
from zabcheck.formats import zxids
from zabcheck.model import MODEL_NAMES, shipped
from zabcheck.model.transaction import ZERO_ZXID
from zabcheck.traces.diagnosis.root_cause import add_finding_events, add_root_cause
from zabcheck.traces.diagnosis.shrink import shrink_findings
from zabcheck.traces.rule_engine import Validator, merge_outcomes
from zabcheck.traces.step_matching.adapter import validate_step_recording

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.membership.config_history import ConfigHistory
    from zabcheck.traces.results.outcome import Outcome

DEFAULT_MAX_STATES = 1_000_000
"""States that the search for a run of the model may visit, if no limit is given."""
MAX_LISTED_CONFIGS = 3
"""Configurations that are named."""
LIMIT_CHECK_INTERVAL = 4096
"""Events between two looks at the limits."""


def validate_recording(
    whole: OpenRecording, limits: Limits | None = None, listener: Callable[[int, Base], None] | None = None
) -> Outcome:
    """The outcome of all views of a recording.

    Args:
        whole: the recording.
        limits: seconds and memory, at which the verdict becomes inconclusive; states, for a recording of a model's own
            steps.
        listener: called every `CHECKED` events with their number so far and the next one; `Stop` out of it ends the
            validation with what was found.
    """
    limits = limits or Limits()
    if whole.model_name is not None:
        require_known(whole.model_name, MODEL_NAMES, "model", "zabcheck")
        states = DEFAULT_MAX_STATES if limits.states is None else limits.states
        return validate_step_recording(
            shipped(whole.model_name), list(whole.read_events()), replace(limits, states=states)
        )
    begun, outcomes, unfinished = time.monotonic(), [], None
    for view in range(whole.view_count):
        validator, unfinished = (
            Validator(whole.members, unknown_membership_reason=whole.membership_conflict),
            None,
        )
        try:
            validator.feed(_iter_within_limits(whole.read_events(view), limits, begun, listener))
            if (learned := validator.discovered_members) != whole.members:
                whole = replace(whole, members=learned)
                validator = Validator(learned, unknown_membership_reason=whole.membership_conflict)
                validator.feed(_iter_within_limits(whole.read_events(view), limits, begun, listener))
        except StopSearch as stop:
            unfinished = stop.reason
        outcomes.append(shrink_findings(validator, validator.build_outcome(unfinished)))
        if unfinished:
            break
    outcome = merge_outcomes(outcomes)
    return add_ingest_remarks(
        whole, add_finding_events(outcome) if unfinished else add_root_cause(outcome, whole)
    )


def add_ingest_remarks(whole: OpenRecording, outcome: Outcome) -> Outcome:
    """The outcome with what was noted when the recording was opened. What could not be read may change the verdict."""
    if whole.read_errors and outcome.verdict == "conforms":
        outcome = replace(outcome, verdict="inconclusive", reason="what can be judged conforms")
    return replace(
        outcome,
        remarks=(
            *(why for why in whole.read_errors if why != whole.membership_conflict),
            *outcome.remarks,
            *_describe_config_history(whole.members.config_history),
            *whole.notes,
        ),
    )


def _describe_config_history(succession: ConfigHistory | None) -> Iterator[str]:
    """The configurations that the recording was judged by, if it has several: the last few."""
    if succession and len(succession.configurations) > 1:
        told = (
            f"{replace(each, version=ZERO_ZXID)} from {zxids.pack_zxid(each.version):#x}"
            + " (proposed)" * (each.version not in succession.committed_versions)
            for each in succession.configurations[-MAX_LISTED_CONFIGS:]
        )
        number = len(succession.configurations)
        yield f"judged by {number} configurations: {'…, ' * (number > MAX_LISTED_CONFIGS)}{', '.join(told)}"


def validate_partial(whole: OpenRecording, events: Iterable[Base], unfinished: str) -> Outcome:
    """The outcome of some events of a recording; ``unfinished`` says which."""
    validator = Validator(whole.members, unknown_membership_reason=whole.membership_conflict)
    validator.feed(events)
    return validator.build_outcome(unfinished)


def _iter_within_limits(
    events: Iterator[Base], limits: Limits, begun: float, listener: Callable[[int, Base], None] | None
) -> Iterator[Base]:
    """The events, until a limit is reached."""
    for number, event in enumerate(events):
        if number % LIMIT_CHECK_INTERVAL == 0:
            check_limits(limits, begun)
            if listener is not None:
                listener(number, event)
        yield event


def check_limits(limits: Limits, begun: float) -> None:
    """Raise `Stop` when the seconds since ``begun`` or the memory have reached their limit."""
    if limits.seconds is not None and time.monotonic() - begun > limits.seconds:
        raise StopSearch(f"{limits.seconds:g} seconds were over")
    if limits.memory is not None and read_current_memory() > limits.memory:
        raise StopSearch(f"the limit of {limits.memory:,} bytes of memory was reached")
