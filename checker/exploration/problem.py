"""Questions to a search, and the parts of an answer that do not depend on the engine."""

from __future__ import annotations

import math
import os
import resource
import sys
import time
from collections import Counter
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import LIVENESS_KINDS, Model, Property, PropertyKind
from zabcheck.checker.dsl.scope import validate_scope
from zabcheck.checker.dsl.values import hash_field
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator, State
from zabcheck.checker.evaluation.selection import Selection, build_selection

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterable, Iterator, Mapping

    from zabcheck.checker.counterexample.builder import LivenessViolation
    from zabcheck.checker.evaluation.evaluator import PathStep
    from zabcheck.checker.result import Progress

POLL_INTERVAL = 0.1
"""Seconds between two looks at the clock, the listener and signals."""

MAX_WORKERS = 1024


UNDECIDED_UNDER_SYMMETRY = "with --symmetry one cannot tell who is who along a run"
"""The reason why symmetry leaves liveness undecided: to whom a run is fair, or for whom something becomes true."""


@dataclass(frozen=True)
class Limits:
    """Limits of a search, each ``None`` for none. Stopping at one makes the verdict ``incomplete``.

    ``depth`` counts levels, the initial states being level 1; ``memory`` is in bytes, of the whole process.
    """

    depth: int | None = None
    states: int | None = None
    seconds: float | None = None
    memory: int | None = None


@dataclass(frozen=True)
class Options:
    """Options of a search: properties (all when empty), limits, workers, store, symmetry, liveness, checkpoint.

    With ``all_violations`` it goes on after the first one, to find the shortest run to each.
    """

    properties: tuple[str, ...] = ()
    limits: Limits = field(default_factory=Limits)
    workers: int = 1
    store: str = "fingerprint"
    symmetry: bool = False
    liveness: bool = True
    witness: str | None = None
    all_violations: bool = False
    checkpoint: Path | None = None
    resume: Path | None = None
    cache: bool = True
    on_progress: Callable[[Progress], None] | None = None


def _accept_former_positions(init: Callable[..., None]) -> Callable[..., None]:
    """Accept calls that predate ``all_violations``: their eighth argument is a path or ``None``, never a bool."""

    @wraps(init)
    def initialize(self: Options, *args: object, **kwargs: object) -> None:
        if len(args) > 7 and isinstance(args[7], os.PathLike | str | None):
            args = (*args[:7], kwargs.pop("all_violations", False), *args[7:])
        init(self, *args, **kwargs)

    return initialize


Options.__init__ = _accept_former_positions(Options.__init__)  # type: ignore[method-assign]


class StopSearch(Exception):  # noqa: N818 - a request, not an error
    """The end of a search with what it has: raised by a progress listener (Ctrl-C), or with the limit reached."""

    @property
    def reason(self) -> str:
        """The reason for a verdict that is incomplete."""
        return str(self) or "interrupted"


@dataclass
class PropertyHit:
    """The state that decides a property, at the first level that has one: the least by fingerprint."""

    depth: int
    fingerprint: int
    build_path: Callable[[], tuple[State, list[PathStep]]]
    """makes the path to the state: its initial state and the steps; for liveness, perhaps on into a cycle"""
    liveness_violation: LivenessViolation | None = None


def _validate_options(options: Options) -> None:
    """Refuse what no engine can do, in one line."""
    if options.workers < 1:
        raise UsageError(f"there must be at least 1 worker, not {options.workers}")
    if options.workers > MAX_WORKERS:
        raise UsageError(f"there may be at most {MAX_WORKERS} workers, not {options.workers}")
    if options.store not in ("fingerprint", "exact"):
        raise UsageError(f"unknown store {options.store}: choose fingerprint or exact")
    for name in ("depth", "states", "seconds", "memory"):
        limit = getattr(options.limits, name)
        if limit is not None and limit < 0:
            raise UsageError(f"the limit on {name} must not be negative, but is {limit}")


class Problem:
    """One question: a model in a scope, with the properties asked for and how to go about it."""

    def __init__(
        self,
        model: Model[Any],
        scope: Any,
        options: Options,
        variants: tuple[str, ...] = (),
        *,
        walking: bool = False,
        coverage: bool = True,
    ) -> None:
        validate_scope(scope)
        _validate_options(options)
        self.model = model
        self.scope = scope
        self.options = options
        self.variants = variants
        names = options.properties
        if names and options.witness and options.witness not in names:
            names = (*names, options.witness)
        self.coverage_goals: tuple[str, ...] = ()
        """goals that are searched for only because they exercise a selected property"""
        if coverage and not walking:
            selected = [name for name in map(model.property_name, names) if name in model.properties]
            goals = (model.find_coverage_goal(name) for name in selected)
            self.coverage_goals = tuple(goal.name for goal in goals if goal and goal.name not in selected)
            names = (*names, *self.coverage_goals)
        self.is_simulation = walking
        self.started = time.monotonic()
        self._get_progress: Callable[[], Progress] | None = None
        self._next_poll = self._compute_next_poll()
        selection = build_selection(model, scope, names, self._explain_exclusion)
        self.selection: Selection = replace(
            selection,
            clears_failed_assertions=options.all_violations
            and bool(selection.step_properties or selection.assertions),
        )
        self.evaluator = Evaluator(model, scope, self.selection, self.poll)
        self.schema = self.evaluator.schema
        self._state_predicates = {
            at_end: [
                (prop, instance)
                for prop, instance in self.selection.predicates
                if prop.kind not in LIVENESS_KINDS and (prop.kind is PropertyKind.FINAL) == at_end
            ]
            for at_end in (False, True)
        }

    def _explain_exclusion(self, prop: Property) -> str:
        """The reason why a property cannot be decided in this way, or nothing."""
        if prop.kind not in LIVENESS_KINDS:
            return ""
        if self.is_simulation:
            return "random walks say nothing about all runs"
        if not self.options.liveness:
            return "--no-liveness leaves it out"
        is_about_one = prop.kind is PropertyKind.EVENTUALLY or prop.over is not None
        return UNDECIDED_UNDER_SYMMETRY if self.options.symmetry and is_about_one else ""

    def fingerprint(self, state: State) -> int:
        """The 128-bit content fingerprint of ``state``, the same in every engine and process."""
        result = 0
        for f, value in zip(self.schema.fields, state, strict=True):
            result ^= hash_field(f.key, value)
        return result

    def find_decided(
        self, state: State, known: Container[str] = (), *, at_end: bool = False
    ) -> Iterator[str]:
        """The names of the properties that a state decides, except ``known`` ones: true goals, false others.

        Those that only a state without successors can decide are asked with ``at_end``, and alone.
        """
        for prop, instance in self._state_predicates[at_end]:
            if prop.name not in known:
                self.poll()
                holds = bool(self.evaluator.evaluate(state, prop, instance))
                if holds == (prop.kind is PropertyKind.GOAL):
                    yield prop.name
        if not at_end:
            yield from state[self.schema.failed_index]

    def has_violation(self, decided: Iterable[str]) -> bool:
        """True if one of the properties that were decided is no goal."""
        return any(self.model.properties[name].kind is not PropertyKind.GOAL for name in decided)

    def should_stop(self, decided: Iterable[str]) -> bool:
        """True if the search ends with what was decided: at the first violation, unless all are asked for."""
        return not self.options.all_violations and self.has_violation(decided)

    def count_constraint_hits(self, fired: Mapping[str, int]) -> dict[str, int]:
        """The constraints that are false somewhere, each with how often that ended the search, or held up a walk."""
        return {c.name: fired[c.name] for c in self.selection.constraints if fired.get(c.name)}

    @contextmanager
    def enable_polling(self, progress: Callable[[], Progress]) -> Iterator[None]:
        """While entered, `pause` keeps the limit on time and tells the listener of the ``progress``."""
        self._get_progress = progress
        try:
            yield
        finally:
            self._get_progress = None

    def poll(self) -> None:
        """Let the listener and the clock speak, some ten times a second; called between any two evaluations.

        Raises:
            Stop: The listener said so, or time is up.
        """
        if self._get_progress and time.monotonic() >= self._next_poll:
            self.poll_now()

    def poll_now(self) -> None:
        """Do at once what `pause` does now and then."""
        limit, listener = self.options.limits.seconds, self.options.on_progress
        if listener and self._get_progress:
            listener(self._get_progress())
        if limit is not None and self.seconds >= limit:
            raise StopSearch(f"the limit of {limit:g} seconds was reached")
        self._next_poll = self._compute_next_poll()

    def _compute_next_poll(self) -> float:
        limit = self.options.limits.seconds
        return min(time.monotonic() + POLL_INTERVAL, self.started + (math.inf if limit is None else limit))

    @property
    def seconds(self) -> float:
        """Seconds since the question was put."""
        return time.monotonic() - self.started


@dataclass
class SearchStats:
    """The numbers of a search, while it runs and once it has ended."""

    engine: str
    workers: int = 1
    store: str = "exact"
    states_by_depth: list[int] = field(default_factory=list)
    generated: int = 0
    fired: Counter[str] = field(default_factory=Counter)
    terminal: int = 0
    deadlocks: int = 0
    hits: dict[str, PropertyHit] = field(default_factory=dict)
    reason: str = ""
    """the limit or the interruption that ended the search early; empty if it left out no state"""
    undecided: dict[str, str] = field(default_factory=dict)
    """properties that the search could not decide although it left out no state, each with the reason"""
    bytes_per_state: float = 0.0
    collision_bound: float = 0.0
    evaluations: dict[str, int] = field(default_factory=dict)
    advice: dict[str, str] = field(default_factory=dict)
    symmetric_states: int | None = None
    notes: tuple[str, ...] = ()
    varying_fields: set[int] = field(default_factory=set)
    """fields that do not have the same value in all states"""
    checked_assertions: set[str] = field(default_factory=set)
    """assertions that some step has checked"""
    triggered: set[str] = field(default_factory=set)
    """liveness properties that are demanded in some state"""
    bounded: set[str] = field(default_factory=set)
    """liveness properties that some runs leave unfulfilled only because they reach a bound"""

    def record_hit(self, name: str, found: PropertyHit) -> None:
        """Keep the state that decides a property, if it is the first by level and then by fingerprint."""
        known = self.hits.get(name)
        if known is None or (found.depth, found.fingerprint) < (known.depth, known.fingerprint):
            self.hits[name] = found


def count_usable_cpus() -> int:
    """The processors that this process may use, at most `MOST_WORKERS`."""
    usable = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min(usable, MAX_WORKERS)


def read_peak_memory() -> int:
    """The largest resident size that this process has had, in bytes."""
    with suppress(
        OSError, ValueError, IndexError
    ):  # Linux: what getrusage tells includes the parent's before exec
        status = Path("/proc/self/status").read_text(encoding="ascii")
        return int(status.split("VmHWM:")[1].split()[0]) * 1024
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak if sys.platform == "darwin" else peak * 1024


def read_current_memory() -> int:
    """The resident size of this process, in bytes."""
    try:
        pages = int(Path("/proc/self/statm").read_text(encoding="ascii").split()[1])
    except (OSError, ValueError, IndexError):
        return read_peak_memory()
    return pages * resource.getpagesize()
