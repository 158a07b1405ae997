"""Runs the walks of a simulation in the order of their numbers, up to the first violation, and shrinks that one."""

from collections import Counter
from contextlib import nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.dict_order import collect_sampled_dicts, note_sampled_dicts
from zabcheck.checker.exploration.problem import PropertyHit, SearchStats, StopSearch, read_current_memory
from zabcheck.checker.exploration.vacuity import find_idle
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.checker.result import Progress, Vacuity, WalkSample
from zabcheck.checker.walks.scopes import WALKS_PER_SCOPE, ScopeSource
from zabcheck.checker.walks.shrinking import ScopedWalk, Shrinker
from zabcheck.checker.walks.walker import Walker
from zabcheck.checker.walks.workers import Workers
from zabcheck.own_process import can_fork

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.walks.walker import Walk

# The walks that a worker takes between two messages.
BATCH_SIZE = 2 * WALKS_PER_SCOPE
IN_NO_WALK = "no walk drew the options that it needs"
_OUTSIDE_COVERAGE = "no walk that checked it reached its coverage goal"
OUTSIDE_COVERAGE = Vacuity(_OUTSIDE_COVERAGE, _OUTSIDE_COVERAGE, "raise --walks, or the bounds")
UNCONFIRMED = StopReason(StopCause.OTHER, detail="confirmed by no walk")
UNREACHED = StopReason(StopCause.OTHER, detail="reached by no walk")


@dataclass
class Tally:
    """The statistics of consecutive walks, of which only the last can have failed."""

    walks: int = 0
    steps: int = 0
    longest: int = 0
    terminal: int = 0
    failed: int | None = None
    unconfirmed: list[int] = field(default_factory=list)
    fired: Counter[str] = field(default_factory=Counter)
    # By goal: the first walk, and its steps.
    reached: dict[str, tuple[int, int]] = field(default_factory=dict)
    checked: set[str] = field(default_factory=set)
    # By property that some walk did not exercise: the reason.
    idle: dict[str, Vacuity] = field(default_factory=dict)
    exercised: set[str] = field(default_factory=set)
    pending: set[str] = field(default_factory=set)
    confirmed: set[str] = field(default_factory=set)
    discarded_failures: set[tuple[str, str]] = field(default_factory=set)
    exemptions: dict[str, str] = field(default_factory=dict)
    drawn: dict[str, set[Any]] = field(default_factory=dict)  # by option: its values
    may_share: bool = False  # see `Sharing.is_possible`
    sampled_dicts: set[str] = field(default_factory=set)

    def add(self, later: Tally) -> None:
        self.walks += later.walks
        self.steps += later.steps
        self.longest = max(self.longest, later.longest)
        self.terminal += later.terminal
        self.failed = later.failed
        self.unconfirmed += later.unconfirmed
        self.fired.update(later.fired)
        self.reached = later.reached | self.reached
        self.checked |= later.checked
        self.idle = later.idle | self.idle
        self.exercised |= later.exercised
        self.pending |= later.pending
        self.confirmed |= later.confirmed
        self.discarded_failures |= later.discarded_failures
        self.exemptions |= later.exemptions
        for name, values in later.drawn.items():
            self.drawn.setdefault(name, set()).update(values)
        self.may_share |= later.may_share
        self.sampled_dicts |= later.sampled_dicts


class RandomSimulation:
    """The walks of ``simulation``. Their options are those of ``problem``, except what ``query`` leaves to be drawn."""

    engine = "interpreted"

    def __init__(self, problem: Problem, simulation: Simulation, query: Query | None = None) -> None:
        self.problem, self.simulation = problem, simulation
        self._scopes = ScopeSource(problem, query, simulation.seed)
        self._tally = Tally()
        # The walks of this process. Later ones do not look for the same evidence again.
        self._seen = Tally()
        self._known: set[str] = set()
        self._walker: Walker | None = None
        self._phase = ""

    def run(self) -> SearchStats:
        """Take walks until all are done, one violates a property, or a limit is reached."""
        problem, tally = self.problem, self._tally
        stats = SearchStats(self.engine, problem.options.workers, store="none")
        reason, failure = StopReason(StopCause.WALKS_FINISHED), None
        with problem.enable_polling(self._get_progress), collect_garbage_rarely():
            try:
                self._take_walks()
            except StopSearch as stop:
                reason = stop.stop_reason
        witness = (
            self._repeat(tally.reached[name][0])
            if (name := problem.options.witness) in tally.reached
            else None
        )
        if tally.failed is not None:
            shrinker = Shrinker(self._scopes, self._repeat(tally.failed))
            self._phase = f"shrinking walk {tally.failed:,}"
            with problem.enable_polling(self._get_progress), collect_garbage_rarely():
                failure = shrinker.run()
        problem.schema.sharing.is_possible |= tally.may_share
        note_sampled_dicts(tally.sampled_dicts)
        stats.generated, stats.fired, stats.terminal = tally.fired.total(), tally.fired, tally.terminal
        stats.discarded_failures = tally.discarded_failures
        self._record_traces(stats, failure, witness)
        if not failure:
            self._record_undecided(stats)
        stats.stop_reason = replace(reason, walks=tally.walks, steps=tally.steps)
        return stats

    def _record_undecided(self, stats: SearchStats) -> None:
        """Record what the walks left open."""
        tally, options = self._tally, self.problem.options
        checked = (stats.problem or self.problem).selection.checked
        unreached = {*options.properties, options.witness} - tally.reached.keys()
        for prop in checked:
            if prop.name in tally.pending - tally.confirmed:
                stats.undecided_reasons[prop.name] = UNCONFIRMED
            elif prop.kind is PropertyKind.GOAL and prop.name in unreached:
                stats.undecided_reasons[prop.name] = UNREACHED

    def _take_walks(self) -> None:
        first, tally, count = self.simulation.first, self._tally, self.problem.options.workers
        batches = range(first, first + self.simulation.walks, BATCH_SIZE)
        self._take_batch(first, tally)  # before a fork, so that a short run or an early failure needs none
        if tally.failed is not None or not batches[1:]:
            return
        workers, count = Workers[Tally](batches[1:]), len(batches[1 : 1 + count])
        with workers.start(self._take_batch_in_worker, count) if count > 1 and can_fork() else nullcontext():
            for start in batches[1:]:
                if (later := workers.receive(start, self.problem.poll)) is None:
                    self._take_batch(start, tally)
                else:
                    tally.add(later)
                if tally.failed is not None:
                    return
                self.problem.poll()

    def _take_batch_in_worker(self, start: int) -> Tally:
        tally = Tally()
        with self.problem.enable_polling(None), collect_sampled_dicts() as tally.sampled_dicts:
            self._take_batch(start, tally)
        return tally

    def _take_batch(self, start: int, tally: Tally) -> None:
        end = min(start + BATCH_SIZE, self.simulation.first + self.simulation.walks)
        for number in range(start, end):
            tally.add(self._take_and_count(number)[1])
            if tally.failed is not None:
                return
            self.problem.poll()

    def take_walk(self, number: int) -> ScopedWalk:
        """Take one walk. It does not report what earlier calls have reached or confirmed."""
        return self._take_and_count(number)[0]

    def _take_and_count(self, number: int) -> tuple[ScopedWalk, Tally]:
        scope, seen = self._scopes.get(number), self._seen
        needed = {p.exercised_by for p in scope.problem.selection.checked if p.name not in seen.exercised}
        self._known.clear()
        self._known |= (seen.reached.keys() - needed) | (seen.confirmed & seen.exercised)
        if self._walker is None or self._walker.problem is not scope.problem:
            self._walker = Walker(scope.problem, self._known)
        try:
            walk = self._walker.run(
                Random(f"walk {self.simulation.seed} {number}"), self.simulation.max_length
            )
        except ContractError:
            if scope.options:
                self.problem.failed_in = (
                    scope.problem,
                    f"in walk {number}, with {format_flags(scope.options)}",
                )
            raise
        seen.add(tally := _count_walk(number, scope.options, scope.problem, walk, seen.exercised))
        return ScopedWalk(scope.options, self._walker, walk), tally

    def _repeat(self, number: int) -> ScopedWalk:
        """Take a walk again, because a worker sends only its counts."""
        self._seen = Tally()
        return self.take_walk(number)

    def _record_traces(
        self, stats: SearchStats, failure: ScopedWalk | None, witness: ScopedWalk | None
    ) -> None:
        """Record the hits, and the problem whose scope the result shows: that of its trace, if it has one."""
        base, tally, shown = self.problem, self._tally, failure or witness
        for name, (_, steps) in tally.reached.items():
            walked = witness if name == base.options.witness else None
            stats.hits[name] = _build_hit(walked, steps) if walked else PropertyHit(steps + 1, 0, _lacks_path)
        if failure:
            name = failure.walk.violated
            stats.hits[name] = replace(
                _build_hit(failure, len(failure.walk.steps)), liveness_violation=failure.walk.liveness
            )
            stats.deadlocks = int(base.model.properties[name].kind is PropertyKind.FINAL)
        stats.problem = problem = base.derive(shown.walker.problem.scope) if shown and shown.options else base
        # A property counts as checked if it applied in any walk.
        checked = tally.checked or {prop.name for prop in problem.selection.checked}
        idle = dict.fromkeys((p.name for p in problem.selection.checked if p.name not in checked), IN_NO_WALK)
        problem.selection = replace(
            problem.selection,
            checked=tuple(prop for prop in base.model.properties.values() if prop.name in checked),
            unchecked={name: why for name, why in problem.selection.unchecked.items() if name not in checked}
            | idle,
            exemptions={**problem.selection.exemptions, **tally.exemptions},
        )
        stats.walks = WalkSample(
            self.simulation.seed,
            tally.walks,
            tally.steps,
            tally.longest + 1,
            self.simulation.max_length,
            tuple(tally.unconfirmed),
            tally.failed,
            {name: tuple(sorted(values)) for name, values in tally.drawn.items()},
            dict(shown.options) if shown else {},
            {name: why for name, why in tally.idle.items() if name not in tally.exercised},
        )

    def _get_progress(self) -> Progress:
        return Progress(
            seconds=self.problem.seconds,
            generated_states=self._tally.steps,
            memory_bytes=read_current_memory(),
            phase=self._phase,
            walks=self._tally.walks,
        )


def _count_walk(number: int, options: Any, problem: Problem, walk: Walk, exercised: set[str]) -> Tally:
    """Return the tally of one walk, without deciding again whether the properties in ``exercised`` are."""
    selection = problem.selection
    others = [prop for prop in selection.checked if prop.name not in exercised]
    missed = {prop.name for prop in selection.checked} - walk.reached.keys()
    idle = {p.name: OUTSIDE_COVERAGE for p in others if p.exercised_by in missed} | find_idle(
        problem, walk, others
    )
    fired = Counter(selection.transitions[instance].name for instance, _ in walk.steps)
    fired.update(filter(None, [walk.false_constraint]))  # see `Model.constraint`
    return Tally(
        walks=1,
        steps=len(walk.steps),
        longest=len(walk.steps),
        terminal=walk.is_terminal,
        failed=number if walk.violated else None,
        unconfirmed=[number] * (walk.is_unconfirmed and not walk.violated),
        fired=fired,
        reached={name: (number, steps) for name, steps in walk.reached.items()},
        checked={prop.name for prop in selection.checked},
        idle=idle,
        exercised={prop.name for prop in others} - idle.keys(),
        pending=walk.pending,
        confirmed=walk.confirmed,
        discarded_failures=walk.discarded_failures,
        exemptions=dict(selection.exemptions),
        drawn={name: {value} for name, value in options.items()},
        may_share=problem.schema.sharing.is_possible,
    )


def _build_hit(walked: ScopedWalk, steps: int) -> PropertyHit:
    build_path = partial(walked.walker.get_path, walked.walk, steps)
    return PropertyHit(steps + 1, 0, build_path, evaluator=walked.walker.problem.evaluator)


def _lacks_path() -> Any:
    raise AssertionError("only the witness and the counterexample have a path")
