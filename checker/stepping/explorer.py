"""The model side of the interactive explorer.

Every request identifies a state by the index of an initial state and the names of the steps from there. Requests are
stateless, so such a path can be shared as text and means the same in any process with the same model and scope.
"""

import copy
import dataclasses
import random
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING, Any

from zabcheck.checker.counterexample.builder import build_trace, diff_states, list_chosen, render_state
from zabcheck.checker.counterexample.ensemble_views import EnsembleViewBuilder
from zabcheck.checker.dsl.declarations import Instance, PropertyKind
from zabcheck.checker.dsl.model_exceptions import tolerate_errors
from zabcheck.checker.dsl.primitives import capture_narration
from zabcheck.checker.errors import ContractError, UsageError
from zabcheck.checker.evaluation.evaluator import evaluate_property
from zabcheck.checker.exploration.error_search import add_trace
from zabcheck.checker.exploration.problem import Limits, Options, Problem, StopSearch
from zabcheck.checker.result import format_chosen
from zabcheck.checker.run import run_search
from zabcheck.checker.stepping.ensemble_driver import EnsembleDriver
from zabcheck.checker.stepping.scenario import prepare_initial_state
from zabcheck.checker.stepping.stepper import SAFETY_KINDS, PropertyStatus, StepNotEnabled, Successor
from zabcheck.checker.stepping.tolerant_stepper import TolerantStepper

if TYPE_CHECKING:
    from zabcheck.checker.diagnostics import StopCause
    from zabcheck.checker.dsl.declarations import Property
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.dsl.report_data import CopyWarning
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.result import Control, EnsembleView, FieldChange, Trace

# Steps are cached because consecutive requests share most of their path.
_STEP_CACHE_SIZE = 4096
# The picture marks the entries that were removed in at most this many steps, which bounds the time of a request.
_PICTURE_STEPS = 200


@dataclass(frozen=True)
class EnabledStep:
    """An enabled step, and the fields that it would change."""

    name: str
    transition: str
    changes: tuple[FieldChange, ...]
    story: str = ""  # the model's narration, if any
    label: str = ""  # see `Step.label`


@dataclass(frozen=True)
class PathState:
    """The state that a path reaches before its first disabled step, with its enabled steps and property values."""

    taken: tuple[str, ...]
    stopped: str  # why only the prefix `taken` could be followed; empty if the whole path was
    fields: tuple[tuple[str, str], ...]
    changed: tuple[FieldChange, ...]  # by the last step
    enabled: tuple[EnabledStep, ...]
    statuses: tuple[PropertyStatus, ...]
    story: str = ""  # of the last step
    view: EnsembleView | None = None
    controls: tuple[Control, ...] = ()
    errors: tuple[str, ...] = ()  # the exceptions that the model raises in this state


@dataclass(frozen=True)
class PathSearchResult:
    """The names of the steps to a state that was searched for, or ``None`` and the reason why none was found.

    If the model raised an exception, ``reason`` describes it, and ``steps`` lead to its state if that is known.
    """

    steps: tuple[str, ...] | None
    reason: str = ""
    copy_warning: CopyWarning | None = None
    stop_cause: StopCause | None = None
    has_raised: bool = False


class Explorer:
    """Describes, extends and searches from paths through one model in one scope."""

    def __init__(
        self,
        model: Model[Any],
        scope: Any,
        properties: Iterable[str] = (),
        variants: Iterable[str] = (),
        prepare: Callable[[Any], None] | None = None,
    ) -> None:
        """``prepare`` replaces the initial states with that of a scenario; see `Script.prepare`."""
        variants = tuple(variants)
        self.stepper = TolerantStepper(model, scope, properties, variants)
        self._take_step = lru_cache(_STEP_CACHE_SIZE)(self.stepper.take_step)
        if prepare:
            evaluator = self.stepper.evaluator
            self.stepper.initial = evaluator.initial = [prepare_initial_state(evaluator, prepare)]
        spec = model.ensemble_spec
        self._driver = EnsembleDriver(self.stepper, spec) if spec else None
        self._views = EnsembleViewBuilder(self.stepper.evaluator, spec) if spec else None
        self.model = model
        self._scope = model.varied(scope, variants)

    @property
    def default_root(self) -> int:
        """The index of the initial state to open if there is no trace."""
        spec = self.model.ensemble_spec
        return spec.get_explorer_root(self._scope) % len(self.stepper.initial) if spec else 0

    def describe_roots(self, limit: int) -> list[str]:
        """Describe the first ``limit`` initial states by the values of a few fields that tell them apart."""
        roots = [render_state(self.stepper.evaluator, root) for root in self.stepper.initial[:limit]]
        labels: list[tuple[str, ...]] = [()] * len(roots)
        for column in zip(*roots, strict=True):
            longer = [(*label, " = ".join(field)) for label, field in zip(labels, column, strict=True)]
            if len(set(longer)) > len(set(labels)):
                labels = longer
        return [", ".join(label) for label in labels]

    def describe_state(self, root: int, path: Sequence[str]) -> PathState:
        """Describe the state that ``path`` reaches from the initial state with index ``root``."""
        states, successors, stopped = self._follow_path(root, path)
        evaluator, state = self.stepper.evaluator, states[-1]
        enabled = tuple(self._describe_step(state, each) for each in self.stepper.list_successors(state))
        view, controls, errors = None, [], self.stepper.list_errors(state)
        if self._driver and self._views:
            steps = [successor.step for successor in successors[-_PICTURE_STEPS:]]
            words = {step.name: step.story or step.label for step in enabled}
            with tolerate_errors("the picture", errors):
                view = self._views.build(states[-len(steps) - 1 :], steps)[-1]
                controls = self._driver.list_controls(state, view, words)
        return PathState(
            taken=tuple(path[: len(states) - 1]),
            stopped=stopped,
            fields=render_state(evaluator, state),
            changed=diff_states(evaluator, states[-2], state) if len(states) > 1 else (),
            enabled=enabled,
            statuses=self.stepper.evaluate_properties(state),
            story=self._narrate(states[-2], successors[-1]) if successors else "",
            view=view,
            controls=tuple(controls),
            errors=tuple(errors),
        )

    def _describe_step(self, state: State, successor: Successor) -> EnabledStep:
        step = successor.step
        chosen = list_chosen(self.stepper.evaluator, state, step)
        return EnabledStep(
            successor.name,
            step.instance.name,
            diff_states(self.stepper.evaluator, state, successor.state),
            self._narrate(state, successor),
            self.stepper.format_step(step.instance) + format_chosen(chosen) if chosen else successor.name,
        )

    def _narrate(self, state: State, successor: Successor) -> str:
        evaluator = self.stepper.evaluator
        # A narration may read the ignored fields, whose values only a trace has.
        return (
            ""
            if evaluator.schema.ignored
            else capture_narration(lambda: evaluator.take_step(state, successor.step))
        )

    def can_follow(self, root: int, path: Sequence[str]) -> bool:
        """Return whether every step of a path is enabled."""
        return not self._follow_path(root, path)[2]

    def run_until_idle(self, root: int, path: Sequence[str]) -> tuple[str, ...]:
        """Return the names of the steps that the servers take by themselves after a path, up to an exception."""
        if self._driver is None:
            raise UsageError(
                f"model '{self.model.name}' does not say which steps its servers take by themselves"
            )
        run = self._driver.run_until_idle(self._follow_path(root, path)[0][-1])
        failing = (count for count, step in enumerate(run, 1) if self.stepper.list_errors(step.state))
        return tuple(step.name for step in run[: next(failing, len(run))])

    def build_trace(self, root: int, path: Sequence[str]) -> Trace:
        """Return the trace of a path, with its messages, for a diagram."""
        states, successors, _ = self._follow_path(root, path)
        return build_trace(self.stepper.evaluator, states, [successor.step for successor in successors])

    def _follow_path(self, root: int, path: Sequence[str]) -> tuple[list[State], list[Successor], str]:
        """Return the states along a path, the steps between them, and why the path ended early (or ``""``)."""
        if not 0 <= root < len(self.stepper.initial):
            last = len(self.stepper.initial) - 1
            raise UsageError(f"initial state {root} does not exist", hint=f"the highest index is {last}")
        states, successors = [self.stepper.initial[root]], []
        for number, name in enumerate(path, 1):
            try:
                successors.append(self._take_step(states[-1], name))
            except (StepNotEnabled, UsageError) as reason:
                return states, successors, f"step {number}, {name}, is not enabled: {reason}"
            except ContractError as error:
                return states, successors, f"step {number}, {name}, cannot be taken: {error}"
            states.append(successors[-1].state)
        return states, successors, ""

    def walk_randomly(self, root: int, path: Sequence[str], steps: int, seed: int) -> tuple[str, ...]:
        """Extend a path by up to ``steps`` random steps and return their names.

        Stop at a dead end, a violation or an exception.
        """
        state, names = self._follow_path(root, path)[0][-1], []
        rng = random.Random(seed)
        for _ in range(steps):
            successors = self.stepper.list_successors(state)
            if not successors:
                break
            successor = rng.choice(successors)
            names.append(successor.name)
            state = successor.state
            is_violating = any(status.violated for status in self.stepper.evaluate_properties(state))
            if is_violating or self.stepper.list_errors(state):
                break
        return tuple(names)

    def find_shortest_path(
        self, root: int, path: Sequence[str], name: str, seconds: float, stopped: Callable[[], bool] = bool
    ) -> PathSearchResult:
        """Search breadth first from the end of ``path`` for a state that violates the property or reaches the goal.

        The search ends after ``seconds``, or when ``stopped()`` returns true.
        """
        prop = self.model.properties.get(name)
        if prop is None or prop not in self.stepper.evaluator.selection.checked:
            raise UsageError(f"model '{self.model.name}' checks no property '{name}' within these bounds")

        def check_cancelled(_: object) -> None:
            if stopped():
                raise StopSearch

        restricted = copy.copy(self.model)
        # The other properties are not selected, but a goal among them may exempt a deadlock.
        restricted.properties = self.model.properties | {
            name: prop if prop.kind in SAFETY_KINDS else _negate_goal(prop)
        }
        limits = Limits(seconds=seconds)
        options = Options((name,), limits, liveness=False, cache=False, on_progress=check_cancelled)
        problem = Problem(restricted, self._scope, options, coverage=False)
        problem.evaluator.initial = [self._follow_path(root, path)[0][-1]]
        try:
            stats = run_search(problem)
        except ContractError as error:
            trace = add_trace(error, problem, run_search).trace
            to_error = tuple(step.name for step in trace.run.steps) if trace else None
            return PathSearchResult(to_error, str(error), has_raised=True)
        if name not in stats.hits:
            reason = str(stats.stop_reason or "no such state is reachable from here within these bounds")
            cause = stats.stop_reason.cause if stats.stop_reason else None
            return PathSearchResult(None, reason, stats.copy_warning, cause)
        _, steps = stats.hits[name].build_path()
        names = tuple(self.stepper.format_step(step.instance, step.choices) for step in steps)
        return PathSearchResult(names, copy_warning=stats.copy_warning)


def _negate_goal(prop: Property) -> Property:
    """Return an invariant that negates a goal, so that the search ends at the first state that reaches the goal."""

    def never(*arguments: Any) -> bool:
        return not evaluate_property(prop, Instance(prop.name, prop.function, ()), *arguments)

    return dataclasses.replace(
        prop, function=never, kind=PropertyKind.INVARIANT, when=None, explicit_sentence=prop.sentence
    )
