"""Keeps an option that the caller has not set from causing a violation.

A model's defaults are chosen to keep a search small, so a correct trace often exceeds them. They are to blame if other
values of the unset options enable the refused step. An option may also act through a domain, the initial state or an
inferred step, so a rejected trace is validated again with other values, which also yields the ones to suggest. An
option that only changes the effect of a step, or a property, excuses nothing.
"""

import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.scope import format_flag, format_flags, list_options
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.watchdog import run_within_limits
from zabcheck.traces.step_matching.log_mismatch import format_instance
from zabcheck.traces.step_matching.log_validation import LogValidation, suppress_input_errors
from zabcheck.traces.step_matching.option_guards import GuardProbe, change_options

if TYPE_CHECKING:
    from dataclasses import Field

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.traces.step_matching.binding import BoundEntry, OutsideDomainError
    from zabcheck.traces.step_matching.option_guards import Changes

ROUND_VALUES = tuple(10**exponent for exponent in range(1, 7))
# This many of an option's least values are tried in place of a larger default.
LOWER_VALUES = 8
# Up to this value, further trials find the least one that matches.
MAX_EXACT_VALUE = 100
# The least value that stands for an unlimited budget.
MIN_AMPLE_VALUE = 1000
# A larger budget may let inferred steps go on for long, so a trial gets only this much more than the rejection took.
EXTRA_STATES, EXTRA_SECONDS, SECONDS_PER_ENTRY = 1000, 10.0, 0.002


def blame_defaults(validation: LogValidation) -> str:
    """If unset options keep the trace from matching, set `doubt` and return their flags. At a limit, set `stop`."""
    if (
        validation.stop
        or validation.is_matched
        or not read_assumed_defaults(validation)
        or _is_forced(validation)
    ):
        return ""
    try:
        changes, best = _Trials(validation).find_best()
        if changes and (step := _find_disabled_step(validation, best)):
            result = "the trace matches" if best.is_matched else "more of the trace matches"
        else:
            refused = [validation.mismatch.bound] if validation.mismatch and not validation.violations else []
            step, changes = _enable_step(validation, refused) or (None, {})
            result = "that step is enabled"
    except StopSearch as stop:
        validation.stop = stop
        return ""
    if not step:
        return ""
    flags = " and ".join(map(format_flag, changes))
    validation.doubt = f"the trace needs {format_instance(step)}, and does not fit the default of {flags}"
    validation.remedy = f"pass the values that apply to the service; {result} with `{format_flags(changes)}`"
    return flags


def read_assumed_defaults(validation: LogValidation) -> dict[str, Any]:
    """Return the values of the options that neither the caller nor the trace has set."""
    if validation.log.header or validation.log.is_event_file:  # a run of the model gives its options
        return {}
    return {option.name: getattr(validation.query.scope, option.name) for option in _list_unset(validation)}


def name_limiting_options(validation: LogValidation, error: OutsideDomainError) -> UsageError:
    """Return the error, with a hint that names the unset options that enlarge the action's domain."""

    def count_values(each: LogValidation) -> int:
        return len(
            {repr(i.named_arguments.get(error.parameter)) for i in each.binder.instances[error.action]}
        )

    flags = []
    for option in _list_unset_numbers(validation):
        larger = _create_trial(validation, {option.name: getattr(validation.query.scope, option.name) + 1})
        if larger and count_values(larger) > count_values(validation):
            flags.append(format_flag(option.name))
    if not flags:
        return error
    return UsageError(error.message, hint=f"{error.hint}; the domain grows with {' and '.join(flags)}")


def _list_unset(validation: LogValidation) -> list[Field[Any]]:
    query = validation.query
    return [option for option in list_options(query.model.scope) if option.name not in query.given]


def _list_unset_numbers(validation: LogValidation) -> list[Field[Any]]:
    return [option for option in _list_unset(validation) if not option.metadata["choices"]]


def _create_trial(base: LogValidation, changes: Changes) -> LogValidation | None:
    """Return a validation with other options that has not run, or ``None`` if the model refuses them."""
    with suppress(Exception):
        query = change_options(base.query, changes)
        return LogValidation(query, base.log, base.options, base.poll, base.interpretation)
    return None


def _enable_step(validation: LogValidation, entries: Sequence[BoundEntry]) -> tuple[Instance, Changes] | None:
    """Return a step of one of the next ``entries`` that only unset options disable, and values that enable it."""

    def find() -> tuple[Instance, Changes] | None:
        with suppress_input_errors():
            ids, matcher = validation.matching_run[-1].ids, validation.matcher
            probe = GuardProbe(validation, options)
            refused = (bound for bound in entries if not any(matcher.iter_candidates(ids, bound)))
            for instance in (instance for bound in refused for instance in bound.candidates):
                if changes := probe.find_enabling_values(instance):
                    return instance, changes
        return None

    if not (entries and (options := _list_unset(validation))):
        return None
    found = run_within_limits(find, lambda _: None, max_seconds=EXTRA_SECONDS)
    validation.poll(object())
    return found


def _is_forced(validation: LogValidation) -> bool:
    """Return whether the lines determine every step up to the failure, and none of these steps is disabled."""
    if validation.unlogged or len(validation.order.tracks) > 1:
        return False
    steps = [(node.step, node.bound) for node in validation.matching_run]
    if (mismatch := validation.mismatch) and not validation.violations:
        candidates = list(validation.matcher.iter_candidates(mismatch.node.ids, mismatch.bound))
        if not candidates:
            return False
        steps += ((step, mismatch.bound) for step, _ in candidates)
    return all(
        bound and not step.choices and len(bound.arguments) == len(step.instance.arguments)
        for step, bound in steps
        if step
    )


def _find_disabled_step(base: LogValidation, other: LogValidation) -> Instance | None:
    """Replay the run of ``other`` in the scope of ``base``. Return the step at which it ends, if that is disabled."""
    matcher = base.matcher
    entries = {id(bound.entry): bound for track in base.order.tracks for bound in track}
    states = set(map(matcher.memoized.intern_state, matcher.evaluator.initial))
    for node in other.matching_run:
        bound = node.bound and entries[id(node.bound.entry)]
        if step := node.step:
            instances = bound.candidates if bound else base.binder.instances[step.instance.name]
            same = [
                i for i in instances if (i.name, i.arguments) == (step.instance.name, step.instance.arguments)
            ]
            successors = (pair for ids in states for pair in matcher.iter_successors(ids, same))
            states = {after for taken, after in successors if taken.choices == step.choices}
            if not states:
                return step.instance
        if bound:
            states = {ids for ids in states if not any(matcher.iter_differences(ids, bound))}
            if not states:
                return None
    return None


class _Trials:
    """A greedy search for the values of the unset options with which most of the trace matches."""

    def __init__(self, base: LogValidation) -> None:
        self._base = self._best = base
        self._changes: Changes = {}
        self._options = _list_unset_numbers(base)
        self._max_stalled = EXTRA_STATES + 2 * (base.states - base.safe_level)
        self._max_seconds = (
            EXTRA_SECONDS + SECONDS_PER_ENTRY * len(base.log.entries) + 2 * (time.monotonic() - base.started)
        )
        arguments = (value for track in base.order.tracks for b in track for value in b.arguments.values())
        self._largest_argument = max((value for value in arguments if type(value) is int), default=0)
        self._sizes = {option.name for option in self._options if self._is_size(option.name)}

    def find_best(self) -> tuple[Changes, LogValidation]:
        """Return the changes and their validation. Raise `StopSearch` at one of the caller's limits."""
        while not self._best.is_matched:
            level = self._best.safe_level + 1
            if not any(self._adopt(self._changes | move, level) for move in self._iter_moves()):
                break
        for name in list(self._changes):
            self._shrink(name)
        return self._changes, self._best

    def _shrink(self, name: str) -> None:
        """Restore an option's default, or else lower it, if as much of the trace still matches."""
        default, level = getattr(self._base.query.scope, name), self._best.safe_level
        others = {other: value for other, value in self._changes.items() if other != name}
        if (others and self._adopt(others, level)) or isinstance(default, str):
            return
        too_low = default
        for value in sorted({default + 1, *ROUND_VALUES}):
            if default < value < self._changes[name] and not self._adopt(
                self._changes | {name: value}, level
            ):
                too_low = value
        # Users copy the value, and a service that gives up once its budget is spent matches only with the least one.
        while too_low + 1 < self._changes[name] <= MAX_EXACT_VALUE:
            middle = (too_low + self._changes[name]) // 2
            if not self._adopt(self._changes | {name: middle}, self._best.safe_level):
                too_low = middle

    def _is_size(self, name: str) -> bool:
        """Return whether the option adds steps or initial data, so that a large value would be too costly."""

        def measure(validation: LogValidation) -> tuple[int, int, list[Any]]:
            initial = validation.matcher.evaluator.initial
            data = [None if type(value) is int else value for value in initial[0]]
            return sum(map(len, validation.binder.instances.values())), len(initial), data

        larger = _create_trial(self._base, {name: getattr(self._base.query.scope, name) + 1})
        return larger is None or measure(larger) != measure(self._base)

    def _iter_moves(self) -> Iterator[Changes]:
        """Yield the changes to try, the likeliest first. Several budgets may refuse the same step."""
        values = {option.name: getattr(self._best.query.scope, option.name) for option in self._options}
        ample = {
            o.name: self._choose_ample(o, values[o.name]) for o in self._options if o.name not in self._sizes
        }
        ample = {name: value for name, value in ample.items() if value > values[name]}
        yield from ({name: value} for name, value in ample.items())
        if len(ample) > 1:
            yield ample
        for name in (name for name in values if name in self._sizes):
            value = values[name]
            yield from ({name: n} for n in dict.fromkeys((value + 1, value + 2, 2 * value + 1)))
        order = self._best.order
        ready = [
            order.tracks[t][node.cut[t]]
            for node in self._best.matching_run[-1:]
            for t in order.list_ready(node.cut)
        ]
        if found := _enable_step(self._best, ready):
            yield found[1]
        for option in _list_unset(self._base):
            name, default = option.name, getattr(self._base.query.scope, option.name)
            # A guard may also demand at least the value, or a majority of it.
            lowest = max(option.metadata["minimum"], 1)
            others = option.metadata["choices"] or reversed(range(lowest, default)[:LOWER_VALUES])
            yield from ({name: value} for value in others if value != default and name not in self._changes)

    def _choose_ample(self, option: Field[Any], value: int) -> int:
        """Return a value that is unlikely to limit the trace. It is no larger, as a model may enumerate up to it."""
        wanted = 10 * max(value, self._largest_argument, MIN_AMPLE_VALUE // 10)
        ample = next((n for n in ROUND_VALUES if n >= wanted), max(ROUND_VALUES[-1], 10 * value))
        return ample if option.metadata["maximum"] is None else min(ample, int(option.metadata["maximum"]))

    def _adopt(self, changes: Changes, level: int) -> bool:
        """Validate with ``changes``. If at least ``level`` entries match, keep them and return true."""
        is_shrinking = level <= self._best.safe_level

        def run() -> LogValidation | None:
            with suppress_input_errors():
                if trial := _create_trial(self._base, changes):
                    trial.run_briefly(self._max_stalled, self._max_seconds)
                    # A change that only alters the effect of a step would hide a fault.
                    if trial.safe_level >= level and (is_shrinking or _find_disabled_step(self._best, trial)):
                        return trial
            return None

        trial = run_within_limits(run, lambda _: None, max_seconds=self._max_seconds)
        self._base.poll(object())  # a trial that the caller's limit has ended is no evidence
        if trial is None:
            return False
        self._changes, self._best = changes, trial
        return True
