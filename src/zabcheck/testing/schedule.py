"""Claims about one run that is written down, step by step, such as a counterexample that was found earlier."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from zabcheck.checker.errors import UsageError
from zabcheck.checker.stepping.stepper import Impossible, Judgement, Walk
from zabcheck.testing.failures import one_line_for_mistakes, refuse

if TYPE_CHECKING:
    from collections.abc import Callable

    import pytest

    from zabcheck.checker.exploration.query import Question


class _Search(Protocol):
    """The claims that a search of the whole scope decides."""

    def holds(self) -> object: ...

    def violated_by(self, name: str) -> object: ...


class Schedule:
    """A run of a model by the names of its steps, to be taken as far as it is possible."""

    def __init__(
        self,
        asked: Question,
        steps: tuple[str, ...],
        initial: int,
        item: pytest.Item,
        select: Callable[[str], _Search],
        *,
        search: bool = False,
    ) -> None:
        self._select = select
        self._search = search
        self._asked = asked
        self._steps = steps
        self._item = item
        self._walk = Walk(asked.model, asked.scope, variants=asked.variants)
        if not 0 <= initial < len(self._walk.initial):
            raise UsageError(f"there is no initial state {initial}; there are {len(self._walk.initial)}")
        self._initial = initial

    def keeps(self, name: str) -> None:
        """Assert that the property ``name`` holds along the schedule, up to the first disabled step.

        With ``search``, it must also hold in the whole scope. A step that the model does not define fails the test.
        """
        violation, reached, blocked = self._follow(name)
        if violation is not None:
            refuse(f"keep {name}", f"after step {reached}, {violation}", self._asked.title)
        self._report_blocked(reached, blocked)
        if self._search:
            self._select(name).holds()

    def violates(self, name: str) -> None:
        """Assert that the schedule violates the property ``name``.

        If a step is disabled, or with ``search``, a violation anywhere in the scope is accepted too.
        """
        violation, reached, blocked = self._follow(name)
        if violation is not None:
            return
        self._report_blocked(reached, blocked)
        if blocked or self._search:
            self._select(name).violated_by(name)
        else:
            refuse(f"violate {name}", blocked or f"true after all {reached} steps", self._asked.title)

    def _report_blocked(self, reached: int, blocked: str) -> None:
        if blocked:
            note = f"step {reached + 1} of {len(self._steps)} is not possible any more: {blocked}"
            self._item.add_report_section("call", "zabcheck", note)

    def _follow(self, name: str) -> tuple[Judgement | None, int, str]:
        """The judgement that contradicts the property, or `None`; the steps taken; the reason why no more were."""
        with one_line_for_mistakes():
            self._require_steps()
            state = self._walk.initial[self._initial]
            for number, step in enumerate(("", *self._steps)):
                try:
                    state = self._walk.move(state, step).after if number else state
                except Impossible as reason:
                    return None, number - 1, f"{step}: {reason}"
                if (judgement := self._walk.judgement(state, name)).violated:
                    return judgement, number, ""
            return None, len(self._steps), ""

    def _require_steps(self) -> None:
        for step in self._steps:
            self._walk.require(step)
