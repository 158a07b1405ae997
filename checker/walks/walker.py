"""One random walk in one scope: a storm with faults, and then a fair phase in which every liveness goal is required.

Safety is checked after every step. Most fair phases start with as many faults as the model must tolerate, such as
crashes until only a quorum is left. After reaching its goals, the walk restarts servers and heals partitions, and must
reach them again. Most storms leave one request for the fair phase, to test that the system still serves requests.

A walk can miss a goal by bad luck, so a search of up to `MAX_STATES` states must confirm a liveness violation.
"""

from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import chain
from math import inf
from random import Random
from typing import TYPE_CHECKING, NoReturn

from zabcheck.checker.counterexample.builder import LivenessViolation
from zabcheck.checker.counterexample.failure import attach_path
from zabcheck.checker.counterexample.recovery import MAX_STATES, Continuation, search_from
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.values import is_same_value
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.checker.evaluation.incremental import IncrementalEvaluator
from zabcheck.checker.walks.obligations import History
from zabcheck.checker.walks.schedule import Schedule, draw_log_uniform
from zabcheck.checker.walks.storm import StepGroups, Storm

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.checker.evaluation.incremental import NumberedStep
    from zabcheck.checker.evaluation.selection import LivenessInstance
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.walks.obligations import Obligation

# A search decides the goals that are still false after this many fair steps, or this many in a row to known states.
MAX_FAIR_STEPS, MAX_REPEATS = 3000, 100
# A random run leaves most fair cycles, so the first repeated state starts a search for one among this many states.
SMALL_SEARCH_STATES = 100
# Steps per actor after which a phase without further events ends: the range for a storm, and that for the repair.
STORM_STEPS, REPAIR_STEPS = (15, 80), 25
# Interventions per actor in the repair.
MAX_REPAIRS = 4
# After its last planned event, a storm goes on for a few steps, and again after each further event, up to this many.
MAX_EXTRA_EVENTS = 100
# The share of the storms that are shorter, so that the fair phase also starts from early states.
SHORT_STORM_SHARE = 0.05
# The share of the walks whose fair phase starts with as many faults as the model must tolerate.
SLACK_SHARE = 0.7
# The share of the storms that leave a request for the fair phase. In the others, faults can follow the last request.
SAVING_SHARE = 0.75


@dataclass
class Walk:
    """A walk from the initial state with the index ``root``, and its outcome."""

    root: int
    steps: list[NumberedStep] = field(default_factory=list)
    reached: dict[str, int] = field(default_factory=dict)  # by goal: the number of steps to it
    violated: str = ""
    liveness: LivenessViolation | None = None
    is_unconfirmed: bool = False  # a liveness goal was neither reached nor shown to be violated
    is_terminal: bool = False  # it met a state without a successor
    false_constraint: str = ""
    # As in `SearchStats`.
    varying_fields: set[int] = field(default_factory=set)
    checked_assertions: set[str] = field(default_factory=set)
    discarded_failures: set[tuple[str, str]] = field(default_factory=set)
    triggered: set[str] = field(default_factory=set)
    pending: set[str] = field(default_factory=set)  # liveness properties whose goal was required and false
    confirmed: set[str] = field(default_factory=set)  # those of them whose goal it then reached


class _WalkEnded(Exception):  # noqa: N818 - not an error
    """Leaves the phases of a walk whose outcome is known."""


class Walker:
    """Takes walks in the scope of ``problem``. They do not report reaching or confirming a property in ``known``."""

    def __init__(self, problem: Problem, known: Container[str] = ()) -> None:
        self.problem, self._known = problem, known
        self._current = current = IncrementalEvaluator(problem.evaluator)
        selection = problem.selection
        self._liveness = selection.liveness_instances
        self._groups = groups = StepGroups(problem)
        self._all, self._uniform = groups.all, [1.0] * len(groups.names)
        declared = (problem.model.transitions[name] for name in groups.by_name)
        self._repairing = frozenset[int]().union(
            *(groups.by_name[t.name] for t in declared if t.fair and not t.fault)
        )
        self._fair = self._repairing & current.reliable
        self._actors = max(3, len(groups.by_actor.keys() - {None}))
        self._durable = {index for index, each in enumerate(problem.schema.fields) if each.durable}
        self._predicates = {
            kind: {
                current.first_predicate + i for i, (p, _) in enumerate(selection.predicates) if p.kind is kind
            }
            for kind in PropertyKind
        }
        self._watched: set[int] = set()
        self._max_steps = inf
        self.walk = Walk(0)
        self._history = History(current, self.walk.steps)
        # The steps taken and the states searched so far. Unlike a time, it is the same in every run.
        self.work = 0

    def run(self, random: Random, max_states: int | None = None) -> Walk:
        """Take a random walk of at most ``max_states`` states."""
        with self._end_at_outcome():
            self._start(random.randrange(len(self.problem.evaluator.initial)), max_states)
            self._storm(random)
            if self._liveness:
                schedule = Schedule(random, self._uniform)
                if random.random() < SLACK_SHARE:
                    self._remove_slack(random, schedule)
                # A fair run may omit the steps that are not fair, or take them. Either can prevent a goal.
                allowed = random.choice((self._fair, self._current.reliable))
                self._settle(schedule, allowed)
                self._repair(schedule)
                self._settle(schedule, allowed)
                self._search_short_cycles(self._history.list_open())  # those steps may have triggered a goal
                self._seek_deadlock(schedule)
        if not self.walk.violated:
            self._record_confirmed()
        return self.walk

    def _record_confirmed(self) -> None:
        walk = self.walk
        found = self._history.trace([each for each in self._liveness if each.prop.name not in self._known])
        walk.triggered, walk.pending = found.triggered, found.pending
        walk.confirmed |= found.met
        if walk.is_unconfirmed:
            walk.confirmed -= {each.liveness.prop.name for each in found.open}

    def replay(self, root: int, steps: Iterable[NumberedStep], *, searches: bool = False) -> Walk:
        """Take those of ``steps`` that are enabled in turn, and then check for a deadlock and for liveness.

        The liveness goals get a fair phase, or with ``searches``, only a search from the last state.
        """
        with self._end_at_outcome():
            self._start(root % len(self.problem.evaluator.initial), None)
            self._follow(steps)
            if self._predicates[PropertyKind.FINAL]:
                self._check_deadlock()
            if searches:
                self._confirm(self._history.list_open(), MAX_STATES)
            else:
                self._search_short_cycles(self._history.list_open())
                self._settle(Schedule(Random(0), self._uniform), self._fair)
        return self.walk

    def translate(self, steps: Iterable[NumberedStep], origin: Walker) -> list[NumberedStep]:
        """Return those steps of a walk in another scope that exist in this one."""
        numbers = {instance: number for number, instance in enumerate(self.problem.selection.transitions)}
        instances = origin.problem.selection.transitions
        return [(numbers[instances[n]], choices) for n, choices in steps if instances[n] in numbers]

    def get_path(self, walk: Walk, length: int | None = None) -> tuple[State, list[PathStep]]:
        """Return the initial state and the first ``length`` steps of ``walk``, in the interpreter's form."""
        instances = self.problem.selection.transitions
        steps = [PathStep(instances[number], choices) for number, choices in walk.steps[:length]]
        return self.problem.evaluator.initial[walk.root], steps

    @contextmanager
    def _end_at_outcome(self) -> Iterator[None]:
        """Leave the block when the walk ends, and give an exception of the model its trace."""
        with attach_path(self.problem.evaluator, lambda _: self.get_path(self.walk)), suppress(_WalkEnded):
            yield

    def _start(self, root: int, max_states: int | None) -> None:
        self.walk = Walk(root)
        self._max_steps = inf if max_states is None else max_states - 1
        goals = self._predicates[PropertyKind.GOAL]
        self._watched = self._predicates[PropertyKind.INVARIANT] | {
            number for number in goals if self._get_name(number) not in self._known
        }
        initial = self.problem.evaluator.initial
        pairs = enumerate(zip(initial[0], initial[root], strict=True))
        self.walk.varying_fields.update(index for index, pair in pairs if root and not is_same_value(*pair))
        self._current.load(initial[root])
        self._current.checked_assertions = self.walk.checked_assertions
        self._current.assertion_log.discarded = self.walk.discarded_failures
        self._history = History(self._current, self.walk.steps)
        self._check_state(self._watched)

    def _get_name(self, predicate: int) -> str:
        return self.problem.selection.predicates[predicate - self._current.first_predicate][0].name

    def _fail(self, name: str, liveness: LivenessViolation | None = None) -> NoReturn:
        self.walk.violated, self.walk.liveness = name, liveness
        raise _WalkEnded

    def _check_state(self, predicates: set[int]) -> None:
        """Evaluate these invariants and goals, and end the walk at a violation or a false constraint."""
        current, goals, walk = self._current, self._predicates[PropertyKind.GOAL], self.walk
        violated = ""
        for number in sorted(predicates):
            holds = current.holds(number - current.first_predicate)
            if number not in goals:
                violated = violated or ("" if holds else self._get_name(number))
            elif holds:
                walk.reached.setdefault(name := self._get_name(number), len(walk.steps))
                self._watched -= {each for each in goals if self._get_name(each) == name}
        if violated or (walk.steps and current.failed):
            self._fail(violated or current.failed[0])
        if constraint := current.find_false_constraint():
            walk.false_constraint, walk.is_unconfirmed = constraint.name, bool(self._liveness)
            raise _WalkEnded

    def _take(self, numbers: Iterable[int], prefer: Callable[[int, int], int]) -> int | None:
        """Take the first enabled one of these instances, check its successor, and return its number."""
        current, walk = self._current, self.walk
        if (step := current.take_first(numbers, prefer)) is None:
            return None
        walk.steps.append(step)
        walk.varying_fields.update(current.changed)
        if self._liveness:
            self._history.states.append(current.save())
        self.work += 1
        self._check_state(self._watched & current.stale)
        return step[0]

    def _follow(self, steps: Iterable[NumberedStep]) -> None:
        """Take each step that is enabled. If its choices are not, it makes others."""
        for number, choices in steps:
            self._take([number], lambda _, position: (*choices[position:], 0)[0])  # noqa: B023 - called at once

    def _step(self, schedule: Schedule, allowed: frozenset[int] | set[int]) -> int | None:
        """Take a random one of the ``allowed`` instances, and return its number, or ``None`` if all are disabled."""
        if len(self.walk.steps) >= self._max_steps:
            self.walk.is_unconfirmed = bool(self._liveness)
            raise _WalkEnded
        return self._take(schedule.order(self._current.stale & allowed), schedule.prefer)

    def _storm(self, random: Random) -> None:
        """Take steps until the storm's events have occurred, or none has for long.

        Under a limit, the storm takes at most half of the steps if a fair phase follows, and otherwise all.
        """
        saves_request = bool(self._liveness) and random.random() < SAVING_SHARE
        storm, current = Storm(self._groups, random, saves_request=saves_request), self._current
        patience, end = draw_log_uniform(random, *STORM_STEPS) * self._actors, inf
        if not self._liveness:
            patience, storm.events_left = (
                (inf, inf) if self._max_steps < inf else (2 * patience, 2 * storm.events_left)
            )
        elif self._max_steps < inf:
            end = random.uniform(0, self._max_steps / 2)
        elif random.random() < SHORT_STORM_SHARE:
            end = random.randrange(STORM_STEPS[0] * self._actors)
        tail = random.choice((0, 0, 2, 5, 10, patience))
        sample = 0  # the steps to a state of the storm, each with the same probability
        while len(self.walk.steps) < end and storm.events_left > -MAX_EXTRA_EVENTS:
            if storm.steps_since_event >= (patience if storm.events_left > 0 else tail):
                return
            candidates = chain(storm.list_candidates(), () if self._liveness else [self._all])
            steps = (self._step(storm.schedule, allowed) for allowed in candidates)
            if (number := next((each for each in steps if each is not None), None)) is None:
                self._check_deadlock()
                # Otherwise the fair phase of a small model would always start in its last states.
                if self._liveness and random.random() < 0.5:
                    self._rewind(sample)
                return
            if random.random() * (len(self.walk.steps) + 1) < 1:
                sample = len(self.walk.steps)
            storm.record(number, has_written=not self._durable.isdisjoint(current.changed))

    def _rewind(self, steps: int) -> None:
        """Return to the state that the walk had after this many steps."""
        walk, states = self.walk, self._history.states
        del walk.steps[steps:], states[steps + 1 :]
        walk.reached = {name: length for name, length in walk.reached.items() if length <= steps}
        self._current.load(states[steps])

    def _remove_slack(self, random: Random, schedule: Schedule) -> None:
        """Take each fault after which the same goals are required. In a quorum system, that leaves a bare quorum."""
        current = self._current
        kinds = random.sample(self._groups.faults, len(self._groups.faults))
        for number in [number for name in kinds for number in schedule.order(self._groups.by_name[name])]:
            if number not in current.stale:
                continue
            before = current.save()
            triggers = [
                each.when for each in self._liveness if each.when is not None and current.holds(each.when)
            ]
            if current.take_first([number], schedule.prefer):
                is_required = all(map(current.holds, triggers))
                current.load(before)
                if is_required and len(self.walk.steps) < self._max_steps:
                    self._take([number], schedule.prefer)

    def _settle(self, schedule: Schedule, allowed: frozenset[int]) -> None:
        """Take steps until each goal that is required now has been true. Search if the steps stop advancing."""
        current, pending = self._current, self._history.list_open()
        # A hash of the difference from the first state. A collision only starts a search sooner.
        digest, seen, repeats, has_repeated = 0, {0}, 0, False
        for _ in range(MAX_FAIR_STEPS):
            if not pending or repeats == MAX_REPEATS:
                break
            if self._step(schedule, allowed) is None:
                self._check_deadlock()
                break
            pending = self._drop_reached(pending)
            for index, old in current.changed.items():
                digest ^= hash((index, old)) ^ hash((index, current.values[index]))
            repeats = repeats + 1 if digest in seen else 0
            seen.add(digest)
            if repeats and not has_repeated:
                has_repeated = True
                self._search_short_cycles(pending)
        # If most steps led to new states, there are probably too many to search.
        max_states = MAX_STATES if len(seen) < MAX_FAIR_STEPS // 2 else SMALL_SEARCH_STATES
        self._confirm(pending, max_states)

    def _drop_reached(self, pending: list[Obligation]) -> list[Obligation]:
        """Return the goals that are still false. A ``recoverable`` one may be seen late, so it waits for its turn."""
        left: list[Obligation] = []
        for each in pending:
            kind = each.liveness.prop.kind
            is_queued = bool(left) and kind is PropertyKind.RECOVERY is left[-1].liveness.prop.kind
            if is_queued or not self._current.holds(each.liveness.strict_goal):
                left.append(each)
        return left

    def _search_short_cycles(self, pending: Iterable[Obligation]) -> None:
        for liveness, since in pending:
            if liveness.prop.kind is PropertyKind.EVENTUALLY:
                self._search_fair_cycle(liveness, since, SMALL_SEARCH_STATES)

    def _confirm(self, pending: Iterable[Obligation], max_states: int) -> None:
        """Search for a violation of each obligation."""
        for liveness, since in pending:
            if liveness.prop.kind is PropertyKind.EVENTUALLY:
                is_decided = self._search_fair_cycle(liveness, since, max_states)
            else:
                is_decided = self._current.holds(liveness.strict_goal) or self._search_recovery(
                    liveness,
                    len(self.walk.steps) if self._history.is_triggered(liveness) else since,
                    max_states,
                )
            if not is_decided:  # the search for each other goal would be as long
                self.walk.is_unconfirmed = True
                raise _WalkEnded
            self.walk.confirmed.add(liveness.prop.name)

    def _search_recovery(self, liveness: LivenessInstance, steps: int, max_states: int) -> bool:
        """Fail if the goal is unreachable from the state after ``steps``. Return whether it is found."""
        outcome, states = search_from(self._current, self._history.states[steps], liveness, max_states)
        self.work += states
        if outcome is Continuation.STUCK:
            self._rewind(steps)
            self._fail(liveness.prop.name, LivenessViolation(liveness, steps))
        return outcome is Continuation.GOAL

    def _search_fair_cycle(self, liveness: LivenessInstance, since: int, max_states: int) -> bool:
        """Fail if a fair run avoids the goal. Otherwise return whether the search has seen every run."""
        from zabcheck.checker.walks.fair_cycles import FairCycleSearch  # noqa: PLC0415 - networkx takes long to load

        search = FairCycleSearch(self._current, liveness, max_states)
        self.work += search.size
        if lasso := search.find_lasso():
            steps, cycle_from = lasso
            violation = LivenessViolation(liveness, since, len(self.walk.steps) + cycle_from)
            self._follow(steps)
            self._fail(liveness.prop.name, violation)
        return search.is_complete

    def _repair(self, schedule: Schedule) -> None:
        """Take fair steps, including interventions such as restarts, until none has occurred for a while."""
        patience = REPAIR_STEPS * (self._actors if self._repairing != self._fair else 1)
        left, repairs_left = patience, MAX_REPAIRS * self._actors
        while left and repairs_left and (number := self._step(schedule, self._repairing)) is not None:
            left, repairs_left = (
                (left - 1, repairs_left) if number in self._fair else (patience, repairs_left - 1)
            )

    def _is_final(self) -> bool:
        first = self._current.first_predicate
        return all(self._current.holds(number - first) for number in self._predicates[PropertyKind.FINAL])

    def _seek_deadlock(self, schedule: Schedule) -> None:
        """If the fair steps end in a state that is not final, take the other steps too, until none is enabled."""
        current = self._current
        if current.list_successors(self._repairing):
            return
        for _ in range(STORM_STEPS[1] * self._actors):
            if self._is_final() or self._step(schedule, self._all) is None:
                self._check_deadlock()
                return

    def _check_deadlock(self) -> None:
        """Fail if the current state is a deadlock."""
        if not self._current.list_successors(self._all):
            self.walk.is_terminal = True
            if final := self.problem.evaluator.find_deadlock(self._current.save()):
                self._fail(final.name)
