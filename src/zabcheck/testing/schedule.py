"""Assertions on a fixed sequence of steps, such as a counterexample kept as a regression test."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from zabcheck.checker.counterexample.prerequisites import PrerequisiteTracker
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.dict_order import restart_on_dict_order
from zabcheck.checker.stepping.stepper import PropertyStatus, StepNotEnabled, Stepper
from zabcheck.testing.failures import fail_on_checker_error, fail_test

if TYPE_CHECKING:
    from collections.abc import Callable

    import pytest

    from zabcheck.checker.exploration.query import Query


class _SearchAssertions(Protocol):
    """The assertions that a search of the whole scope decides; implemented by `ModelAssertions`."""

    def holds(self) -> object: ...

    def violated_by(self, name: str) -> object: ...


class Schedule:
    """A run of a model given by step names, replayed up to its first disabled step."""

    def __init__(
        self,
        query: Query,
        steps: tuple[str, ...],
        initial: int,
        item: pytest.Item,
        restrict_to: Callable[[str], _SearchAssertions],
        *,
        search: bool = False,
    ) -> None:
        self._restrict_to = restrict_to
        self._search = search
        self._query = query
        self._steps = steps
        self._item = item
        if not 0 <= initial < (count := len(self._build_stepper().initial)):
            raise UsageError(
                f"initial state {initial} does not exist",
                hint=f"the highest index is {count - 1}",
            )
        self._initial = initial

    def keeps(self, name: str) -> None:
        """Assert that the property ``name`` holds along the schedule, up to the first disabled step.

        With ``search``, it must also hold in the whole scope. A step that the model does not define fails the test.
        """
        violation, reached, blocked = self._replay(name)
        if violation is not None:
            fail_test(f"{name} to hold", f"after step {reached}, {violation}", self._query.title)
        self._report_blocked(reached, blocked)
        if self._search:
            self._restrict_to(name).holds()

    def violates(self, name: str) -> None:
        """Assert that the schedule violates the property ``name``.

        If a step is disabled, or with ``search``, a violation anywhere in the scope is accepted too.
        """
        violation, reached, blocked = self._replay(name)
        if violation is not None:
            return
        self._report_blocked(reached, blocked)
        if blocked or self._search:
            self._restrict_to(name).violated_by(name)
        else:
            fail_test(f"{name} to be violated", f"{name} holds after all {reached} steps", self._query.title)

    def _report_blocked(self, reached: int, blocked: str) -> None:
        """Add a note to the test's report if the schedule stopped at a disabled step."""
        if blocked:
            note = f"step {reached + 1} of {len(self._steps)} is not enabled: {blocked}"
            self._item.add_report_section("call", "zabcheck", note)

    def _replay(self, name: str) -> tuple[PropertyStatus | None, int, str]:
        """Return the first violation of ``name`` or ``None``, the number of steps taken, and why replay stopped."""
        with fail_on_checker_error():
            return restart_on_dict_order(lambda: self._replay_with(self._build_stepper(), name))

    def _build_stepper(self) -> Stepper:
        return Stepper(self._query.model, self._query.scope, variants=self._query.variants)

    def _replay_with(self, stepper: Stepper, name: str) -> tuple[PropertyStatus | None, int, str]:
        for step in self._steps:
            stepper.resolve_step(step)  # rejects an unknown step, even after a disabled one
        state = stepper.initial[self._initial]
        prerequisites = PrerequisiteTracker(stepper.evaluator)
        for number, step in enumerate(("", *self._steps)):
            try:
                state = stepper.take_step(state, step).state if number else state
            except StepNotEnabled as reason:
                instance = stepper.resolve_step(step)[0]
                if prerequisites.skip_if_taken(instance):
                    continue
                if (early := prerequisites.take_before(state, instance)) is None:
                    return None, number - 1, f"{step}: {reason}"
                state = stepper.take_step(early[1], step).state
            if (status := stepper.get_status(state, name)).violated:
                return status, number, ""
        return None, len(self._steps), ""
