"""Runs one transition or property on the state proxies and on plain objects, and rejects a difference.

The plain objects keep their identity, as in Python. If a difference disappears once they are copied as zabcheck copies
them, it becomes a warning, and they are copied from then on.
"""

import traceback
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Literal, NoReturn

from zabcheck.checker.counterexample.builder import list_chosen
from zabcheck.checker.dsl.assignments import restore_members
from zabcheck.checker.dsl.primitives import Cell, NotEnabled, set_step_context
from zabcheck.checker.dsl.values import explain_invalid_value, render
from zabcheck.checker.errors import CHECKER_DIR, CheckerError, ContractError
from zabcheck.checker.evaluation.evaluator import (
    ChoiceEnumerator,
    Evaluator,
    PathStep,
    evaluate_property,
    no_poll,
)
from zabcheck.checker.exploration.plain_state import MISSING, Difference, PlainStates, Scratch
from zabcheck.checker.result import CopyWarning, format_chosen, format_step_name

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Declaration, Instance
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.exploration.problem import Problem


# A transition is first compared on this many combinations of choices, and on all of them only if those differ.
MAX_RUNS = 32
MAX_STEPS_SHOWN = 6
# The cost of one call of a model function, in the unit of `PlainStates.work`.
WORK_PER_CALL = 80

ORDER_REMEDY = "make the dict a collections.OrderedDict, or iterate over sorted(...)"
GENERAL_REMEDY = (
    "use isinstance() instead of `type(x) is`, compare values with == instead of `is`, "
    "and keep each mutable object in exactly one field of the state"
)


# The copies of states that are in use at the same time.
_Role = Literal["guarded", "before", "after"]


class BudgetExhausted(Exception):  # noqa: N818 - not an error
    """Ends a comparison early. The ``poll`` callback raises it."""


class _TooManyRuns(Exception):  # noqa: N818 - not an error
    """Ends the enumeration of a transition's choices."""


@dataclass(frozen=True, eq=False)
class StatePair:
    """A reachable state in both forms. ``plain`` was built by running the same steps on plain objects."""

    state: State
    plain: Any
    level: int = 1
    parent: StatePair | None = None
    step: PathStep | None = None


class _PlainContext(ChoiceEnumerator):
    """The step context of a plain run, which collects the failed assertions."""

    def __init__(self, poll: Callable[[], None]) -> None:
        super().__init__(poll)
        self.failed: set[str] = set()

    def fail(self, name: str) -> None:
        self.failed.add(name)


@dataclass(frozen=True)
class _Outcome:
    """The successor of one enabled plain run, and the assertions and step properties that failed in it."""

    plain: Any
    failed: set[str]


class PlainComparison:
    """Compares single evaluations. ``count`` is the number that agreed.

    An evaluation that the checker itself rejects is skipped: the search reports that error if it reaches the state.
    """

    def __init__(self, problem: Problem, poll: Callable[[], None], copy_warning: CopyWarning | None) -> None:
        self.count = 0
        self.copy_warning = copy_warning
        self._calls = 0
        self._poll = poll
        self._runs_left = 0.0
        self.selection = replace(problem.selection, clears_failed_assertions=True)
        self.evaluator = Evaluator(problem.model, problem.scope, self.selection, self._start_run)
        self.states = PlainStates(problem.scope, self._intern)
        self.states.copies_shared = copy_warning is not None
        self._scratches: dict[_Role, Scratch] = {}
        self._step_checks = self.selection.assertions | {p.name for p, _ in self.selection.step_properties}

    @property
    def work(self) -> int:
        """A machine-independent measure of the cost so far."""
        return self.states.work + WORK_PER_CALL * self._calls

    def _intern(self, value: Any) -> Any:
        """Return the checker's instance of ``value``. An ignored field may be assigned an invalid value."""
        return value if explain_invalid_value(value) else self.evaluator.schema.check_value(0, value)

    def _get_copy(self, plain: Any, role: _Role = "before") -> Any:
        """Return a copy of ``plain`` to evaluate on. Even a predicate can modify it, by reading a defaultdict."""
        scratch = self._scratches.get(role)
        if not (scratch and scratch.is_copy_of(plain)):
            scratch = self._scratches[role] = self.states.copy(plain, is_guarded=role == "guarded")
        self.states.work += scratch.size // 4
        return scratch.state

    def _start_run(self) -> None:
        self._poll()
        if self._runs_left <= 0:
            raise _TooManyRuns
        self._runs_left -= 1
        self._calls += 1

    def _allow_copying[T](self, compare: Callable[[], T]) -> T:
        """Return ``compare()``, repeated with copies of the shared objects if it finds a difference."""
        try:
            return compare()
        except ContractError as error:
            if self.states.copies_shared:
                raise
            difference = error
        assigned = {id(value): value for value, _ in self.states.outside_objects}
        self.states.copies_shared = True
        self._scratches.clear()
        poll, self._poll = self._poll, no_poll  # the end of the budget must not hide a difference
        try:
            result = compare()
        finally:
            self._poll = poll
        # The copies have guard classes, which also hide a difference in type(). Copying is not the cause if nothing
        # is shared in the state, and each run assigns only objects of its own.
        is_new = assigned and assigned.keys().isdisjoint(
            id(value) for value, _ in self.states.outside_objects
        )
        if is_new and not self.evaluator.schema.sharing.is_possible:
            raise difference
        where = difference.where
        self.copy_warning = CopyWarning(where, difference.message.removeprefix(f"{where}: "))
        return result

    def compare_predicate(self, pair: StatePair, declared: Declaration, instance: Instance) -> bool | None:
        """Return the agreed result of a state predicate or constraint, or ``None`` if it was skipped."""
        return self._allow_copying(lambda: self._compare_predicate(pair, declared, instance))

    def compare_transition(self, pair: StatePair, instance: Instance) -> list[StatePair]:
        """Return the agreed successors. They are compared as sets, because the order of choices may differ."""
        return self._allow_copying(lambda: self._compare_transition(pair, instance, MAX_RUNS))

    def _compare_predicate(self, pair: StatePair, declared: Declaration, instance: Instance) -> bool | None:
        self._poll()
        self._calls += 2
        try:
            checked = bool(evaluate_property(declared, instance, self.evaluator.load_proxy(pair.state)))
        except CheckerError:
            return None
        try:
            plain = _evaluate_plain(instance, self._get_copy(pair.plain))
        except Exception as error:  # noqa: BLE001 - any error of the model's code
            self._reject_error(pair, declared, instance, error)
            return None
        if plain != checked:
            self.reject(
                pair, declared, instance, f"is {plain} on plain Python objects, but {checked} in zabcheck"
            )
        self.count += 1
        return checked

    def _compare_transition(self, pair: StatePair, instance: Instance, limit: float) -> list[StatePair]:
        declared = self.evaluator.model.transitions[instance.name]
        try:
            successors, is_complete = self._run_checked(pair, instance, limit)
        except CheckerError:
            return []
        try:
            outcomes, is_plain_complete = self._run_plain(pair, instance, limit)
        except Exception as error:  # noqa: BLE001 - any error of the model's code
            self._reject_error(pair, declared, instance, error)
            return []
        pairs, unmatched = [], list(outcomes)
        for choices, after in successors:
            outcome = next((o for o in (*unmatched, *outcomes) if self._is_match(o, after)), None)
            if outcome is None:
                break
            unmatched = [o for o in unmatched if o is not outcome]
            pairs.append(StatePair(after, outcome.plain, pair.level + 1, pair, PathStep(instance, choices)))
        unmatched = [o for o in unmatched if not any(self._is_match(o, after) for _, after in successors)]
        if not unmatched and len(pairs) == len(successors):
            self.count += 1
            return pairs
        if not (is_complete and is_plain_complete):
            return self._compare_transition(pair, instance, float("inf"))
        if not outcomes or not successors:
            plain, checked = ("enabled", "disabled") if outcomes else ("disabled", "enabled")
            self.reject(
                pair, declared, instance, f"is {plain} on plain Python objects, but {checked} in zabcheck"
            )
        position = min(len(pairs), len(successors) - 1)
        outcome = unmatched[0] if unmatched else outcomes[min(position, len(outcomes) - 1)]
        return self._reject_successor(pair, instance, outcome, successors[position][1])

    def _run_checked(
        self, pair: StatePair, instance: Instance, limit: float
    ) -> tuple[list[tuple[tuple[int, ...], State]], bool]:
        """Return the checker's successors from at most ``limit`` runs, and whether those were all runs."""
        self._runs_left = limit
        successors = []
        try:
            for successor in self.evaluator.successors(pair.state, instance):
                if not self.evaluator.assertion_log.is_past_bound:  # a plain run ends at the bound
                    successors.append(successor)  # noqa: PERF401 - keeps the items before an exception
        except _TooManyRuns:
            return successors, False
        return successors, True

    def _run_plain(self, pair: StatePair, instance: Instance, limit: float) -> tuple[list[_Outcome], bool]:
        """Return the outcomes of at most ``limit`` runs on plain objects, and whether those were all runs."""
        substitutions = self.states.substitutions
        self.states.outside_objects.clear()
        outcomes, is_complete = self._run_on_copies(pair, instance, limit, "guarded")
        if self.states.substitutions == substitutions:
            # The step needs no guards, so it can run on the exact classes and on the objects that it assigns.
            outcomes, is_complete = self._run_on_copies(pair, instance, limit, "before")
        for outcome in outcomes:
            for prop, step_instance in self.selection.step_properties:
                self._poll()
                self._calls += 2
                states = self._get_copy(pair.plain), self._get_copy(outcome.plain, "after")
                if not _evaluate_plain(step_instance, *states):
                    outcome.failed.add(prop.name)
        return outcomes, is_complete

    def _run_on_copies(
        self, pair: StatePair, instance: Instance, limit: float, role: _Role
    ) -> tuple[list[_Outcome], bool]:
        outcomes: list[_Outcome] = []
        context = _PlainContext(self._poll)
        outside = [] if role == "guarded" else self.states.outside_objects
        for number, _ in enumerate(context.iterate_runs()):
            if number >= limit:
                return outcomes, False
            self._calls += 1
            after, context.failed = self._get_copy(pair.plain, role), set()
            previous = set_step_context(context)
            try:
                instance.function(after, *instance.arguments)
                del self._scratches[role]  # now belongs to the outcome
                if outside:
                    after = self.states.copy(after).state
            except NotEnabled:
                continue
            finally:
                set_step_context(previous)
                restore_members(outside)
            outcomes.append(_Outcome(after, context.failed & self.selection.assertions))
        return outcomes, True

    def list_failed(self, state: State) -> frozenset[str]:
        """Return the assertions and step properties that failed in the step to ``state``."""
        return self._step_checks.intersection(state[self.evaluator.schema.failed_index])

    def _is_match(self, outcome: _Outcome, after: State) -> bool:
        self._poll()
        return outcome.failed == self.list_failed(after) and not self.find_difference(outcome.plain, after)

    def find_difference(self, plain: Any, state: State) -> Difference | None:
        """Return the first place where a plain state differs from the checker's."""
        return self.states.find_difference(plain, self.evaluator.load_proxy(state))

    def _reject_successor(
        self, pair: StatePair, instance: Instance, outcome: _Outcome, after: State
    ) -> NoReturn:
        model = self.evaluator.model
        if difference := self.find_difference(outcome.plain, after):
            label, plain, checked = difference
            text = (
                f"differs in '{label.removeprefix('.')}', which becomes {_describe_value(plain)} "
                f"on plain Python objects, but {_describe_value(checked)} in zabcheck"
            )
            self.reject(pair, model.transitions[instance.name], instance, text)
        name = min(outcome.failed ^ self.list_failed(after))
        holds = name not in outcome.failed
        text = f"is {holds} on plain Python objects, but {not holds} in zabcheck, for the step {instance}"
        self.reject(pair, model.properties[name], None, text)

    def _reject_error(
        self, pair: StatePair, declared: Declaration, instance: Instance, error: Exception
    ) -> None:
        """Reject a function that raises only on plain objects, unless it uses an initially empty dict as a cell."""
        if isinstance(error, (BudgetExhausted, MemoryError)):
            raise error
        if isinstance(error, RecursionError):  # the guards use stack frames too
            return
        if isinstance(error, AttributeError) and isinstance(error.obj, dict) and error.name in vars(Cell):
            return
        frames = [
            f for f in traceback.extract_tb(error.__traceback__) if not f.filename.startswith(CHECKER_DIR)
        ]
        text = f"raises {type(error).__name__} ({error}) on plain Python objects, but not in zabcheck"
        where = f"{frames[-1].filename}:{frames[-1].lineno}" if frames else ""
        remedy = "change the function so that it also runs on an ordinary instance of the state class"
        if isinstance(error, RuntimeError) and "during iteration" in str(error):
            remedy = "iterate over a copy, such as list(...), while you add or remove keys"
        self.reject(pair, declared, instance, text, where, remedy)

    def reject(
        self,
        pair: StatePair,
        declared: Declaration,
        instance: Instance | None,
        problem: str,
        where: str = "",
        remedy: str = "",
    ) -> NoReturn:
        """Raise `ContractError` for a function in a state. ``problem`` is a predicate with the function as subject."""
        arguments = ", ".join(map(render, instance.arguments)) if instance else ""
        subject = f"{declared.label} with ({arguments})" if arguments else declared.label
        message = f"{subject} {problem}, {_describe_path(self.evaluator, pair)}"
        if not remedy and (
            reordered := self.states.find_reordered_dict(pair.plain, self.evaluator.load_proxy(pair.state))
        ):
            label, plain, checked = reordered
            remedy = (
                f"Python iterates over '{label.removeprefix('.')}' in the order {render(plain)} "
                f"and zabcheck in the order {render(checked)}; {ORDER_REMEDY}"
            )
        raise ContractError(message, where=where or declared.where, remedy=remedy or GENERAL_REMEDY)


def _evaluate_plain(instance: Instance, *states: Any) -> bool:
    try:
        return bool(instance.function(*states, *instance.arguments))
    except NotEnabled:
        return False


def _describe_value(value: Any) -> str:
    if value is MISSING:
        return "missing"
    return repr(value) if isinstance(value, str) or explain_invalid_value(value) else render(value)


def _describe_path(evaluator: Evaluator, pair: StatePair) -> str:
    """Return the last steps that led to a state."""
    names: list[str] = []
    while pair.parent and pair.step and len(names) < MAX_STEPS_SHOWN:
        instance, chosen = pair.step.instance, list_chosen(evaluator, pair.parent.state, pair.step)
        names.insert(
            0, format_step_name(instance.name, map(render, instance.arguments)) + format_chosen(chosen)
        )
        pair = pair.parent
    if pair.parent:
        names.insert(0, f"{pair.level - 1:,} earlier step{'s' * (pair.level != 2)}")
    return f"after {', '.join(names)}" if names else "in an initial state"
