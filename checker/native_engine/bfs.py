"""The native engine: levels driven from here, explored in C, with Python called for what is not known yet."""

from __future__ import annotations

import gc
import math
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.dsl.model import Kind
from zabcheck.checker.errors import CheckpointError, StaleCheckpointError, UsageError
from zabcheck.checker.evaluation.symmetry import group
from zabcheck.checker.exploration.liveness import decide
from zabcheck.checker.exploration.problem import REPORT_EVERY, Found, Problem, Stop, Tally, current_memory
from zabcheck.checker.native_engine.fallback import Payoff
from zabcheck.checker.native_engine.liveness_graph import NativeGraph
from zabcheck.checker.native_engine.memory_budget import NO_LIMIT
from zabcheck.checker.native_engine.persistence.cache import SEARCHES
from zabcheck.checker.native_engine.persistence.checkpoint import rename_to_backup, require_replaceable
from zabcheck.checker.native_engine.persistence.resume import load_search, save_search
from zabcheck.checker.native_engine.session import TaughtCore
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import State, Taken
    from zabcheck.checker.evaluation.read_tracking import Ids
    from zabcheck.checker.native_engine.state_layout import Layout

CHECKPOINT_EVERY, PAUSE = 180.0, 0.02
"""Seconds between checkpoints, and the most of the time that goes into writing them."""
MANY = 100_000
"""States below which a limit was too tight for advice."""


class PlainIsCheaper(Exception):  # noqa: N818 - a request, not an error
    """The end of a native search that learns too little: plain Python is to begin anew."""


class NativeSearch:
    """One breadth-first search by the native core.

    With ``may_yield`` it raises `PlainIsCheaper` where that is so, and the interpreted engine can do what is asked.
    """

    def __init__(self, problem: Problem, *, may_yield: bool = False) -> None:
        self.problem = problem
        options = problem.options
        self._may_yield = may_yield and not (options.symmetry or options.checkpoint or options.resume)
        self._take_up(TaughtCore(problem))
        self.reason = ""
        self.phase = ""
        """of the work after the search, in a word or two"""
        self.allocated = 0
        self._mid_level = False
        """taken up in the middle of a level, which is to be finished even if it was decided in its first part"""
        self._saved_at = time.monotonic()
        self._wait = CHECKPOINT_EVERY
        self._kept: Path | None = None
        """the file in the cache for this search, which stays if the process is killed"""
        self._remarks: tuple[str, ...] = ()
        self._checkpoint_notes: list[str] = []
        self._stale: Path | None = None
        """a checkpoint that could not be resumed, and must not be overwritten"""

    def _take_up(self, taught: TaughtCore) -> None:
        """Begin with a new core."""
        self.taught, self.core, self.teacher = taught, taught.core, taught.teacher
        self.payoff = Payoff(self.problem)
        self.levels: list[int] = []
        self.hits: dict[str, tuple[int, Ids]] = {}
        """property: the level and the state (value ids) that decides it"""

    def run(self) -> Tally:
        """Search to the end, to a violation, or to a limit."""
        with self.problem.watched(self._progress):
            try:
                self._begin()
                while self._explore():
                    self._take_up(self.taught.anew(self.teacher.outgrown()))
                    self._start([], 0)
            except PlainIsCheaper:
                self._forget()
                self.problem.report()
                self.teacher.recheck_samples()
                raise
            except Stop as why:
                self.reason = why.reason
                self._collect(len(self.levels))
            tally = self._tally()
            decide(self.problem, tally, lambda: NativeGraph(self))
            if self.reason and self.problem.options.checkpoint and self.levels:
                self._checkpoint(self.problem.options.checkpoint)
                tally.notes = (*tally.notes, f"checkpoint written to {self.problem.options.checkpoint}")
            elif self.reason == Stop().reason and self._kept and self._kept.exists() and self._keep():
                tally.notes = (
                    *tally.notes,
                    "the same command goes on from here (--no-cache: from the start)",
                )
            elif Stop().reason not in tally.undecided.values():
                self._forget()
            tally.notes = (*self._checkpoint_notes, *tally.notes)
            with suppress(Stop):
                self.teacher.recheck_samples()
        if self.levels:
            self.taught.keep(sum(self.levels))
        return tally

    def _begin(self) -> None:
        options = self.problem.options
        if options.checkpoint:
            require_replaceable(options.checkpoint)
        elif not self.taught.spread and (key := self.taught.table_key):
            # A search that has passed a limit would give a verdict that a new search cannot reach.
            limits = options.limits
            self._kept = SEARCHES.locate(
                f"{key}-{options.store}-{options.all_violations}-{limits.depth}-{limits.states}"
            )
        if options.resume:
            try:
                self._resume(options.resume)
                return
            except StaleCheckpointError as reason:
                self._stale = options.resume
                self._take_up(TaughtCore(self.problem))  # the attempt may have reordered the instances
                self._checkpoint_notes.append(
                    f"the checkpoint {options.resume} cannot be resumed: {reason}. "
                    "The file is kept, and the search runs from the start"
                )
        elif self._kept and self._kept.exists():
            with suppress(CheckpointError):
                self._resume(self._kept)
                self._remarks = (
                    f"going on from {sum(self.levels):,} states of a search that was cut off (not with --no-cache)",
                )
                return
        taught, journal, states = self.taught.recall()
        self._take_up(taught)
        self._start(journal, states)

    def _resume(self, path: Path) -> None:
        self.phase = "loading the checkpoint"
        try:
            taught, progress = load_search(self.problem, path)
        finally:
            self.phase = ""
        self._take_up(taught)
        self.levels, self.hits = progress["levels"], progress["hits"]
        if path != self._kept:
            self._checkpoint_notes.append(f"resumed {path} at {self.core.statistics()['states']:,} states")
        self._drop_decided()
        self._mid_level = True
        taught.settle(self.core.next_miss)

    def _start(self, journal: list[tuple[Any, ...]], states: int) -> None:
        """Take up the initial states."""
        self.taught.begin(journal)
        self.core.start(states, self.taught.memory_limit, False)
        self.levels = [self.core.next_level()]
        self._collect(0)

    def _explore(self) -> bool:
        """Search to the end, or to a violation; true if it has to begin anew, with another layout."""
        depth = self.problem.options.limits.depth
        while self._mid_level or not self.problem.is_settled(self.hits):
            self._mid_level = False
            if depth is not None and len(self.levels) >= depth:
                raise Stop(f"the depth limit of {depth} was reached")
            self._expand_level()
            if self.teacher.outgrown(sum(self.levels)):
                return True
            self._collect(len(self.levels))
            found = self.core.next_level()
            if not found:
                break
            self.levels.append(found)
            self._drop_decided()
            if not self.problem.is_settled(self.hits) and (layout := self.taught.better_blocks(self.levels)):
                self._regroup(layout)
        return False

    def _regroup(self, layout: Layout) -> None:
        """Begin anew with other blocks, and with all that was learned."""
        taught, journal = self.taught.anew(layout), self.teacher.journal
        taught.teacher.succeed(self.teacher)
        self._take_up(taught)
        gc.collect()  # the earlier core
        self._start(journal, 0)

    def _expand_level(self) -> None:
        limits = self.problem.options.limits
        states = NO_LIMIT if limits.states is None else min(limits.states, NO_LIMIT)
        while (why := self.core.run(REPORT_EVERY, states, self.taught.memory_limit)) != _core.STOP_NONE:
            if why == _core.STOP_STATES:
                raise Stop(f"the limit of {limits.states:,} states was reached")
            if why == _core.STOP_MEMORY:
                limit = f"limit of {limits.memory:,} bytes of memory was reached" if limits.memory else ""
                raise Stop(f"the {limit or 'memory of this machine is used up'}")
            if why == _core.STOP_MISSES:
                self.taught.settle(self.core.next_miss)
                if self.payoff.is_lost(self.taught, self.core.statistics()["states"]) and self._may_yield:
                    raise PlainIsCheaper
            self.problem.pause()
            if time.monotonic() - self._saved_at > self._wait:
                if self.problem.options.checkpoint:
                    self._checkpoint(self.problem.options.checkpoint)
                elif not self._keep():
                    self._wait = math.inf

    # -- what was found --

    def _collect(self, expanded: int) -> None:
        """Note what decided a property while level ``expanded`` was expanded (0: in the initial states)."""
        for name, ids in self.taught.decided():
            depth = expanded + (self.problem.model.properties[name].kind is not Kind.FINAL)
            known = self.hits.get(name)
            if known is None or (depth, self._fingerprint(ids)) < (known[0], self._fingerprint(known[1])):
                self.hits[name] = (depth, ids)

    def _fingerprint(self, ids: Ids) -> int:
        return self.teacher.fingerprint(ids)

    def _drop_decided(self) -> None:
        self.taught.leave_out({name for name, (depth, _) in self.hits.items() if depth <= len(self.levels)})

    def path(self, depth: int, ids: Ids) -> tuple[State, list[Taken]]:
        """The path to a state of level ``depth``, by searching once more with a note of each state's parent.

        One worker, everything known: the order is that of the interpreted engine, and so is the path.
        """
        core, taught = self.core, self.taught
        for number in range(len(self.problem.selection.predicates)):
            core.set_active(number, False)
        core.start(0, taught.memory_limit, True)
        starts, total = [0], core.next_level()
        for _ in range(depth - 1):
            while (why := core.run(REPORT_EVERY, NO_LIMIT, taught.memory_limit)) != _core.STOP_NONE:
                if why == _core.STOP_MISSES:
                    taught.settle(core.next_miss)
                elif why != _core.STOP_TIME:
                    raise UsageError(
                        "the memory limit is too small to rebuild the counterexample; raise --max-memory"
                    )
            starts.append(total)
            total += core.next_level()
        if taught.spread:
            return taught.first_way(taught.spread.ways_to(self._fingerprint(ids)))
        position = core.find(ids)
        if position < 0:
            raise ReplayError("the state that decides a property was not found again; please report this")
        return taught.path(*core.path(starts, position))

    # -- checkpoints and progress --

    def _keep(self) -> bool:
        """Write the search into the cache; false if that cannot be done, which is no reason to end it."""
        if self._kept and SEARCHES.reserve(self._kept, self.core.statistics()["allocated"]):
            with suppress(CheckpointError):
                self._checkpoint(self._kept)
                return True
        return False

    def _forget(self) -> None:
        """Remove the search from the cache: it has come to an end."""
        if self._kept:
            with suppress(OSError):
                self._kept.unlink(missing_ok=True)

    def _checkpoint(self, path: Path) -> None:
        began = time.monotonic()
        if self.taught.spread:
            self.taught.spread.ask("exchange")
        self._collect(len(self.levels))
        if self._stale and self._stale.exists() and self._stale.resolve() == path.resolve():
            self._checkpoint_notes.append(f"the earlier checkpoint was renamed to {rename_to_backup(path)}")
            self._stale = None
        save_search(self.taught, path, {"levels": self.levels, "hits": self.hits})
        self._saved_at = time.monotonic()
        self._wait = max(CHECKPOINT_EVERY, (self._saved_at - began) / PAUSE)

    def _progress(self) -> Progress:
        """The progress of the search, or of the phase after it."""
        statistics = self.core.statistics()
        self.allocated = max(self.allocated, statistics["allocated"])
        following = statistics["following"]
        return Progress(
            seconds=self.problem.seconds,
            distinct_states=statistics["states"],
            generated_states=statistics["generated"],
            depth=len(self.levels) + (following > 0),
            frontier=following,
            memory_bytes=current_memory(),
            evaluations=self.taught.evaluations,
            states_by_depth=[*self.levels, following],
            phase=self.phase,
            remarks=(
                *self._remarks,
                *self._checkpoint_notes,
                *(f"{name} {why}" for name, why in self.payoff.advice.items()),
            ),
        )

    def _tally(self) -> Tally:
        statistics, options = self.core.statistics(), self.problem.options
        states, partial = statistics["states"], statistics["following"] if self.reason else 0
        self.allocated = max(self.allocated, statistics["allocated"])
        tally = Tally(
            engine="native",
            workers=max(1, options.workers),
            store=options.store,
            states_by_depth=[*self.levels, partial] if partial else self.levels,
            found={name: self._found(name) for name in self.hits},
            reason=self.reason,
            bytes_per_state=self.allocated / max(1, states),
            collision_bound=0.0 if options.store == "exact" else self._collision_bound(states),
            evaluations=self.teacher.evaluations,
            symmetric_states=statistics["orbit_states"] if options.symmetry else None,
            moving=self._moving(),
            checked=self.teacher.checked,
        )
        self.taught.count(tally)
        if states > MANY and any(limit in self.reason for limit in ("memory", "seconds")):
            tally.notes = (f"what would help: {'; '.join(self._remedies())}",)
        if spread := self.taught.spread:
            most = max(spread.ask("peak_memory")) >> 20
            tally.notes += (f"{spread.ranks} ranks shared the states, in at most {most:,} MiB each",)
            tally.workers *= spread.ranks
        tally.advice = self.payoff.advice
        return tally

    def _remedies(self) -> Iterator[str]:
        """The ways to get further in the same memory or time, each with its gain."""
        problem, options = self.problem, self.problem.options
        if options.store == "exact":
            yield "--store fingerprint takes half the memory or less"
        with suppress(UsageError):
            if not options.symmetry and (times := len(group(problem.evaluator, symmetry=True))) > 1:
                yield f"--symmetry leaves up to {times} times fewer states"
        yield "N machines hold N times as many (mpirun -n N zabcheck check)"

    def _moving(self) -> set[int]:
        """The fields with several values, and with symmetry those in whose place they could be."""
        values, owner = self.teacher.values, self.teacher.parted.owner
        moving = {index for slot, index in enumerate(owner) if len(values[slot]) > 1}
        places = map(self.problem.shape.permutation, self.taught.mappings)
        return {place[index] for place in places for index in moving}

    def _collision_bound(self, states: int) -> float:
        """At most this is the probability that two states share as much of a fingerprint as is stored.

        An orbit's fingerprint is the least of several, and those are a little denser near zero.
        """
        ranks = self.taught.spread.ranks if self.taught.spread else 1  # only states of one rank meet
        alike = max(len(self.taught.mappings) / 2.0**128, 0.5 ** self.core.statistics()["bits"] / ranks)
        return alike * states * (states - 1) / 2

    def _found(self, name: str) -> Found:
        depth, ids = self.hits[name]
        return Found(depth, self._fingerprint(ids), lambda: self.path(depth, ids))
