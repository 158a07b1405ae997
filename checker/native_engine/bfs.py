"""The native engine: levels driven from here, explored in C, with Python called for what is not known yet."""

from __future__ import annotations

import gc
import math
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.dsl.model import PropertyKind
from zabcheck.checker.errors import CheckpointError, StaleCheckpointError, UsageError
from zabcheck.checker.evaluation.symmetry import build_symmetry_group
from zabcheck.checker.exploration.liveness import check_liveness
from zabcheck.checker.exploration.problem import (
    POLL_INTERVAL,
    Problem,
    PropertyHit,
    SearchStats,
    StopSearch,
    read_current_memory,
)
from zabcheck.checker.native_engine.fallback import FallbackMonitor
from zabcheck.checker.native_engine.liveness_graph import NativeGraph
from zabcheck.checker.native_engine.memory_budget import NO_LIMIT
from zabcheck.checker.native_engine.persistence.cache import SEARCHES
from zabcheck.checker.native_engine.persistence.checkpoint import rename_to_backup, require_replaceable
from zabcheck.checker.native_engine.persistence.resume import load_search, save_search
from zabcheck.checker.native_engine.session import NativeSession
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.native_engine.state_layout import Layout

CHECKPOINT_INTERVAL, MAX_CHECKPOINT_OVERHEAD = 180.0, 0.02
"""Seconds between checkpoints, and the most of the time that goes into writing them."""
MIN_STATES_FOR_ADVICE = 100_000
"""States below which a limit was too tight for advice."""


class FallBackToInterpreter(Exception):  # noqa: N818 - a request, not an error
    """The end of a native search that learns too little: plain Python is to begin anew."""


class NativeSearch:
    """One breadth-first search by the native core.

    With ``may_yield`` it raises `PlainIsCheaper` where that is so, and the interpreted engine can do what is asked.
    """

    def __init__(self, problem: Problem, *, may_fall_back: bool = False) -> None:
        self.problem = problem
        options = problem.options
        self._may_fall_back = may_fall_back and not (options.symmetry or options.checkpoint or options.resume)
        self._use_session(NativeSession(problem))
        self.reason = ""
        self.phase = ""
        """of the work after the search, in a word or two"""
        self.peak_allocated = 0
        self._resumed_mid_level = False
        """taken up in the middle of a level, which is to be finished even if it was decided in its first part"""
        self._last_checkpoint_time = time.monotonic()
        self._checkpoint_interval = CHECKPOINT_INTERVAL
        self._autosave_path: Path | None = None
        """the file in the cache for this search, which stays if the process is killed"""
        self._progress_notes: tuple[str, ...] = ()
        self._checkpoint_notes: list[str] = []
        self._stale_checkpoint: Path | None = None
        """a checkpoint that could not be resumed, and must not be overwritten"""

    def _use_session(self, taught: NativeSession) -> None:
        """Begin with a new core."""
        self.session, self.core, self.builder = taught, taught.core, taught.builder
        self.fallback_monitor = FallbackMonitor(self.problem)
        self.level_sizes: list[int] = []
        self.hits: dict[str, tuple[int, StateIds]] = {}
        """property: the level and the state (value ids) that decides it"""

    def run(self) -> SearchStats:
        """Search to the end, to a violation, or to a limit."""
        with self.problem.enable_polling(self._measure_progress):
            try:
                self._resume_or_start()
                while self._explore_levels():
                    self._use_session(self.session.with_layout(self.builder.required_layout()))
                    self._start_from_initial_states([], 0)
            except FallBackToInterpreter:
                self._delete_autosave()
                self.problem.poll_now()
                self.builder.recheck_samples()
                raise
            except StopSearch as why:
                self.reason = why.reason
                self._collect_hits(len(self.level_sizes))
            tally = self._build_stats()
            check_liveness(self.problem, tally, lambda: NativeGraph(self))
            if self.reason and self.problem.options.checkpoint and self.level_sizes:
                self._write_checkpoint(self.problem.options.checkpoint)
                tally.notes = (*tally.notes, f"checkpoint written to {self.problem.options.checkpoint}")
            elif (
                self.reason == StopSearch().reason
                and self._autosave_path
                and self._autosave_path.exists()
                and self._autosave()
            ):
                tally.notes = (
                    *tally.notes,
                    "the same command goes on from here (--no-cache: from the start)",
                )
            elif StopSearch().reason not in tally.undecided.values():
                self._delete_autosave()
            tally.notes = (*self._checkpoint_notes, *tally.notes)
            with suppress(StopSearch):
                self.builder.recheck_samples()
        if self.level_sizes:
            self.session.save_cache(sum(self.level_sizes))
        return tally

    def _resume_or_start(self) -> None:
        options = self.problem.options
        if options.checkpoint:
            require_replaceable(options.checkpoint)
        elif not self.session.distributed and (key := self.session.table_key):
            # A search that has passed a limit would give a verdict that a new search cannot reach.
            limits = options.limits
            self._autosave_path = SEARCHES.locate(
                f"{key}-{options.store}-{options.all_violations}-{limits.depth}-{limits.states}"
            )
        if options.resume:
            try:
                self._resume(options.resume)
                return
            except StaleCheckpointError as reason:
                self._stale_checkpoint = options.resume
                self._use_session(NativeSession(self.problem))  # the attempt may have reordered the instances
                self._checkpoint_notes.append(
                    f"the checkpoint {options.resume} cannot be resumed: {reason}. "
                    "The file is kept, and the search runs from the start"
                )
        elif self._autosave_path and self._autosave_path.exists():
            with suppress(CheckpointError):
                self._resume(self._autosave_path)
                self._progress_notes = (
                    f"going on from {sum(self.level_sizes):,} states of a search that was cut off (not with --no-cache)",
                )
                return
        taught, journal, states = self.session.load_cache()
        self._use_session(taught)
        self._start_from_initial_states(journal, states)

    def _resume(self, path: Path) -> None:
        self.phase = "loading the checkpoint"
        try:
            taught, progress = load_search(self.problem, path)
        finally:
            self.phase = ""
        self._use_session(taught)
        self.level_sizes, self.hits = progress["levels"], progress["hits"]
        if path != self._autosave_path:
            self._checkpoint_notes.append(f"resumed {path} at {self.core.statistics()['states']:,} states")
        self._deactivate_decided()
        self._resumed_mid_level = True
        taught.resolve_misses(self.core.next_miss)

    def _start_from_initial_states(self, journal: list[tuple[Any, ...]], states: int) -> None:
        """Take up the initial states."""
        self.session.initialize_tables(journal)
        self.core.start(states, self.session.memory_limit, False)
        self.level_sizes = [self.core.next_level()]
        self._collect_hits(0)

    def _explore_levels(self) -> bool:
        """Search to the end, or to a violation; true if it has to begin anew, with another layout."""
        depth = self.problem.options.limits.depth
        while self._resumed_mid_level or not self.problem.should_stop(self.hits):
            self._resumed_mid_level = False
            if depth is not None and len(self.level_sizes) >= depth:
                raise StopSearch(f"the depth limit of {depth} was reached")
            self._expand_level()
            if self.builder.required_layout(sum(self.level_sizes)):
                return True
            self._collect_hits(len(self.level_sizes))
            found = self.core.next_level()
            if not found:
                break
            self.level_sizes.append(found)
            self._deactivate_decided()
            if not self.problem.should_stop(self.hits) and (
                layout := self.session.propose_blocks(self.level_sizes)
            ):
                self._restart_with_blocks(layout)
        return False

    def _restart_with_blocks(self, layout: Layout) -> None:
        """Begin anew with other blocks, and with all that was learned."""
        taught, journal = self.session.with_layout(layout), self.builder.journal
        taught.builder.inherit_counters(self.builder)
        self._use_session(taught)
        gc.collect()  # the earlier core
        self._start_from_initial_states(journal, 0)

    def _expand_level(self) -> None:
        limits = self.problem.options.limits
        states = NO_LIMIT if limits.states is None else min(limits.states, NO_LIMIT)
        while (why := self.core.run(POLL_INTERVAL, states, self.session.memory_limit)) != _core.STOP_NONE:
            if why == _core.STOP_STATES:
                raise StopSearch(f"the limit of {limits.states:,} states was reached")
            if why == _core.STOP_MEMORY:
                limit = f"limit of {limits.memory:,} bytes of memory was reached" if limits.memory else ""
                raise StopSearch(f"the {limit or 'memory of this machine is used up'}")
            if why == _core.STOP_MISSES:
                self.session.resolve_misses(self.core.next_miss)
                if (
                    self.fallback_monitor.should_fall_back(self.session, self.core.statistics()["states"])
                    and self._may_fall_back
                ):
                    raise FallBackToInterpreter
            self.problem.poll()
            if time.monotonic() - self._last_checkpoint_time > self._checkpoint_interval:
                if self.problem.options.checkpoint:
                    self._write_checkpoint(self.problem.options.checkpoint)
                elif not self._autosave():
                    self._checkpoint_interval = math.inf

    # -- what was found --

    def _collect_hits(self, expanded: int) -> None:
        """Note what decided a property while level ``expanded`` was expanded (0: in the initial states)."""
        for name, ids in self.session.take_hits():
            depth = expanded + (self.problem.model.properties[name].kind is not PropertyKind.FINAL)
            known = self.hits.get(name)
            if known is None or (depth, self._fingerprint(ids)) < (known[0], self._fingerprint(known[1])):
                self.hits[name] = (depth, ids)

    def _fingerprint(self, ids: StateIds) -> int:
        return self.builder.fingerprint(ids)

    def _deactivate_decided(self) -> None:
        self.session.deactivate_properties(
            {name for name, (depth, _) in self.hits.items() if depth <= len(self.level_sizes)}
        )

    def rebuild_path(self, depth: int, ids: StateIds) -> tuple[State, list[PathStep]]:
        """The path to a state of level ``depth``, by searching once more with a note of each state's parent.

        One worker, everything known: the order is that of the interpreted engine, and so is the path.
        """
        core, taught = self.core, self.session
        for number in range(len(self.problem.selection.predicates)):
            core.set_active(number, False)
        core.start(0, taught.memory_limit, True)
        starts, total = [0], core.next_level()
        for _ in range(depth - 1):
            while (why := core.run(POLL_INTERVAL, NO_LIMIT, taught.memory_limit)) != _core.STOP_NONE:
                if why == _core.STOP_MISSES:
                    taught.resolve_misses(core.next_miss)
                elif why != _core.STOP_TIME:
                    raise UsageError(
                        "the memory limit is too small to rebuild the counterexample; raise --max-memory"
                    )
            starts.append(total)
            total += core.next_level()
        if taught.distributed:
            return taught.find_path_through(taught.distributed.find_ancestors(self._fingerprint(ids)))
        position = core.find(ids)
        if position < 0:
            raise ReplayError("the state that decides a property was not found again; please report this")
        return taught.decode_path(*core.path(starts, position))

    # -- checkpoints and progress --

    def _autosave(self) -> bool:
        """Write the search into the cache; false if that cannot be done, which is no reason to end it."""
        if self._autosave_path and SEARCHES.reserve(self._autosave_path, self.core.statistics()["allocated"]):
            with suppress(CheckpointError):
                self._write_checkpoint(self._autosave_path)
                return True
        return False

    def _delete_autosave(self) -> None:
        """Remove the search from the cache: it has come to an end."""
        if self._autosave_path:
            with suppress(OSError):
                self._autosave_path.unlink(missing_ok=True)

    def _write_checkpoint(self, path: Path) -> None:
        began = time.monotonic()
        if self.session.distributed:
            self.session.distributed.call_all("exchange")
        self._collect_hits(len(self.level_sizes))
        if (
            self._stale_checkpoint
            and self._stale_checkpoint.exists()
            and self._stale_checkpoint.resolve() == path.resolve()
        ):
            self._checkpoint_notes.append(f"the earlier checkpoint was renamed to {rename_to_backup(path)}")
            self._stale_checkpoint = None
        save_search(self.session, path, {"levels": self.level_sizes, "hits": self.hits})
        self._last_checkpoint_time = time.monotonic()
        self._checkpoint_interval = max(
            CHECKPOINT_INTERVAL, (self._last_checkpoint_time - began) / MAX_CHECKPOINT_OVERHEAD
        )

    def _measure_progress(self) -> Progress:
        """The progress of the search, or of the phase after it."""
        statistics = self.core.statistics()
        self.peak_allocated = max(self.peak_allocated, statistics["allocated"])
        following = statistics["following"]
        return Progress(
            seconds=self.problem.seconds,
            distinct_states=statistics["states"],
            generated_states=statistics["generated"],
            depth=len(self.level_sizes) + (following > 0),
            frontier=following,
            memory_bytes=read_current_memory(),
            evaluations=self.session.evaluations,
            states_by_depth=[*self.level_sizes, following],
            phase=self.phase,
            remarks=(
                *self._progress_notes,
                *self._checkpoint_notes,
                *(f"{name} {why}" for name, why in self.fallback_monitor.advice.items()),
            ),
        )

    def _build_stats(self) -> SearchStats:
        statistics, options = self.core.statistics(), self.problem.options
        states, partial = statistics["states"], statistics["following"] if self.reason else 0
        self.peak_allocated = max(self.peak_allocated, statistics["allocated"])
        tally = SearchStats(
            engine="native",
            workers=max(1, options.workers),
            store=options.store,
            states_by_depth=[*self.level_sizes, partial] if partial else self.level_sizes,
            hits={name: self._build_witness(name) for name in self.hits},
            reason=self.reason,
            bytes_per_state=self.peak_allocated / max(1, states),
            collision_bound=0.0 if options.store == "exact" else self._bound_collision_probability(states),
            evaluations=self.builder.evaluations,
            symmetric_states=statistics["orbit_states"] if options.symmetry else None,
            varying_fields=self._find_changing_fields(),
            checked_assertions=self.builder.checked_assertions,
        )
        self.session.copy_counters(tally)
        if states > MIN_STATES_FOR_ADVICE and any(limit in self.reason for limit in ("memory", "seconds")):
            tally.notes = (f"what would help: {'; '.join(self._suggest_remedies())}",)
        if spread := self.session.distributed:
            most = max(spread.call_all("peak_memory")) >> 20
            tally.notes += (f"{spread.ranks} ranks shared the states, in at most {most:,} MiB each",)
            tally.workers *= spread.ranks
        tally.advice = self.fallback_monitor.advice
        return tally

    def _suggest_remedies(self) -> Iterator[str]:
        """The ways to get further in the same memory or time, each with its gain."""
        problem, options = self.problem, self.problem.options
        if options.store == "exact":
            yield "--store fingerprint takes half the memory or less"
        with suppress(UsageError):
            if (
                not options.symmetry
                and (times := len(build_symmetry_group(problem.evaluator, symmetry=True))) > 1
            ):
                yield f"--symmetry leaves up to {times} times fewer states"
        yield "N machines hold N times as many (mpirun -n N zabcheck check)"

    def _find_changing_fields(self) -> set[int]:
        """The fields with several values, and with symmetry those in whose place they could be."""
        values, owner = self.builder.values, self.builder.partitions.owner
        moving = {index for slot, index in enumerate(owner) if len(values[slot]) > 1}
        places = map(self.problem.schema.permute_fields, self.session.mappings)
        return {place[index] for place in places for index in moving}

    def _bound_collision_probability(self, states: int) -> float:
        """At most this is the probability that two states share as much of a fingerprint as is stored.

        An orbit's fingerprint is the least of several, and those are a little denser near zero.
        """
        ranks = (
            self.session.distributed.ranks if self.session.distributed else 1
        )  # only states of one rank meet
        alike = max(len(self.session.mappings) / 2.0**128, 0.5 ** self.core.statistics()["bits"] / ranks)
        return alike * states * (states - 1) / 2

    def _build_witness(self, name: str) -> PropertyHit:
        depth, ids = self.hits[name]
        return PropertyHit(depth, self._fingerprint(ids), lambda: self.rebuild_path(depth, ids))
