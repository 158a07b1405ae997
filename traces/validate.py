"""A recording held against the model: every view of it, within limits, each finding with as little as shows it."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.exploration.problem import Limits, Stop, current_memory
from zabcheck.checker.suggestions import require_known
from zabcheck.formats import zxids
from zabcheck.model import NAMES, shipped
from zabcheck.model.transaction import NONE
from zabcheck.traces.diagnosis.root_cause import with_events, with_story
from zabcheck.traces.diagnosis.shrink import minimised
from zabcheck.traces.rule_engine import Validator, combined
from zabcheck.traces.step_matching.adapter import refined

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.recording import Whole
    from zabcheck.traces.membership.config_history import Succession
    from zabcheck.traces.results.outcome import Outcome

STATES = 1_000_000
"""States that the search for a run of the model may visit, if no limit is given."""
SHOWN = 3
"""Configurations that are named."""
CHECKED = 4096
"""Events between two looks at the limits."""


def judge(
    whole: Whole, limits: Limits | None = None, listener: Callable[[int, Base], None] | None = None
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
    if whole.steps_of is not None:
        require_known(whole.steps_of, NAMES, "model", "zabcheck")
        states = STATES if limits.states is None else limits.states
        return refined(shipped(whole.steps_of), list(whole.events()), replace(limits, states=states))
    begun, outcomes, unfinished = time.monotonic(), [], None
    for view in range(whole.views):
        validator, unfinished = Validator(whole.members, changed=whole.changed), None
        try:
            validator.feed(_limited(whole.events(view), limits, begun, listener))
            if (learned := validator.learned) != whole.members:
                whole = replace(whole, members=learned)
                validator = Validator(learned, changed=whole.changed)
                validator.feed(_limited(whole.events(view), limits, begun, listener))
        except Stop as stop:
            unfinished = stop.reason
        outcomes.append(minimised(validator, validator.outcome(unfinished)))
        if unfinished:
            break
    outcome = combined(outcomes)
    return remarked(whole, with_events(outcome) if unfinished else with_story(outcome, whole))


def remarked(whole: Whole, outcome: Outcome) -> Outcome:
    """The outcome with what was noted when the recording was opened. What could not be read may change the verdict."""
    if whole.unread and outcome.verdict == "conforms":
        outcome = replace(outcome, verdict="inconclusive", reason="what can be judged conforms")
    return replace(
        outcome,
        remarks=(
            *(why for why in whole.unread if why != whole.changed),
            *outcome.remarks,
            *_changes(whole.members.succession),
            *whole.notes,
        ),
    )


def _changes(succession: Succession | None) -> Iterator[str]:
    """The configurations that the recording was judged by, if it has several: the last few."""
    if succession and len(succession.known) > 1:
        told = (
            f"{replace(each, version=NONE)} from {zxids.number(each.version):#x}"
            + " (proposed)" * (each.version not in succession.committed)
            for each in succession.known[-SHOWN:]
        )
        number = len(succession.known)
        yield f"judged by {number} configurations: {'…, ' * (number > SHOWN)}{', '.join(told)}"


def judge_part(whole: Whole, events: Iterable[Base], unfinished: str) -> Outcome:
    """The outcome of some events of a recording; ``unfinished`` says which."""
    validator = Validator(whole.members, changed=whole.changed)
    validator.feed(events)
    return validator.outcome(unfinished)


def _limited(
    events: Iterator[Base], limits: Limits, begun: float, listener: Callable[[int, Base], None] | None
) -> Iterator[Base]:
    """The events, until a limit is reached."""
    for number, event in enumerate(events):
        if number % CHECKED == 0:
            heed(limits, begun)
            if listener is not None:
                listener(number, event)
        yield event


def heed(limits: Limits, begun: float) -> None:
    """Raise `Stop` when the seconds since ``begun`` or the memory have reached their limit."""
    if limits.seconds is not None and time.monotonic() - begun > limits.seconds:
        raise Stop(f"{limits.seconds:g} seconds were over")
    if limits.memory is not None and current_memory() > limits.memory:
        raise Stop(f"the limit of {limits.memory:,} bytes of memory was reached")
