"""Breadth-first search with the native engine: Python drives the levels and resolves misses, and C expands states."""

import gc
import math
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.counterexample.builder import ReplayError
from zabcheck.checker.counterexample.failure import attach_path
from zabcheck.checker.diagnostics import (
    INTERRUPTED,
    LimitAdvice,
    NoteKind,
    RemedyKind,
    SearchNote,
    StopCause,
    StopReason,
)
from zabcheck.checker.dsl.declarations import Property, PropertyKind
from zabcheck.checker.dsl.values import is_same_value
from zabcheck.checker.errors import CheckpointError, StaleCheckpointError, UsageError
from zabcheck.checker.evaluation.symmetry import build_symmetry_group
from zabcheck.checker.exploration.bfs import InterpretedSearch
from zabcheck.checker.exploration.checkpoint_log import make_unsaved_note
from zabcheck.checker.exploration.liveness import check_liveness
from zabcheck.checker.exploration.problem import (
    POLL_INTERVAL,
    Problem,
    PropertyHit,
    SearchStats,
    StopSearch,
    read_current_memory,
)
from zabcheck.checker.exploration.watchdog import block_preemption, defer_preemption
from zabcheck.checker.garbage_collection import collect_garbage_rarely
from zabcheck.checker.native_engine import owner_selection
from zabcheck.checker.native_engine.fallback import FallbackMonitor
from zabcheck.checker.native_engine.liveness_graph import NativeGraph, is_triggered
from zabcheck.checker.native_engine.memory_budget import NO_LIMIT
from zabcheck.checker.native_engine.persistence.cache import SEARCHES
from zabcheck.checker.native_engine.persistence.checkpoint import rename_to_backup, require_replaceable
from zabcheck.checker.native_engine.persistence.destination import (
    remove_partial_checkpoints,
    require_writable,
)
from zabcheck.checker.native_engine.persistence.resume import load_search, save_search
from zabcheck.checker.native_engine.session import NativeSession
from zabcheck.checker.result import Progress

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.checker.evaluation.evaluator import PathStep, State
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.native_engine.distributed_core import DistributedCore
    from zabcheck.checker.native_engine.state_layout import Layout

# The minimum number of seconds between checkpoints, and the largest share of the run time spent on writing them.
CHECKPOINT_INTERVAL, MAX_CHECKPOINT_OVERHEAD = 180.0, 0.02
# A search that stops with fewer states had a tight limit, so advice on scaling would not help.
MIN_STATES_FOR_ADVICE = 100_000
RESOURCE_LIMITS = (StopCause.MEMORY_LIMIT, StopCause.TIME_LIMIT)
FAILURE_NOTES = (NoteKind.CHECKPOINT_FAILED, NoteKind.CHECKPOINT_NOT_WRITTEN)


class FallBackToInterpreter(Exception):  # noqa: N818 - a request, not an error
    """Ends a native search because the interpreted engine has overtaken it. The argument is its `SearchStats`."""


class NativeSearch:
    """A breadth-first search on the native core, with checkpoints and counterexample reconstruction.

    With ``may_fall_back``, `run` can raise `FallBackToInterpreter`, unless the query needs a native-only feature.
    """

    def __init__(self, problem: Problem, *, may_fall_back: bool = False) -> None:
        self.problem = problem
        options = problem.options
        self._may_fall_back = may_fall_back and not (options.symmetry or options.checkpoint or options.resume)
        self.fallback_monitor = FallbackMonitor(problem)
        self._use_session(NativeSession(problem))
        self.stop_reason: StopReason | None = None
        # Names the work outside the search proper in progress reports, such as "building the liveness graph".
        self.phase = ""
        self.peak_allocated = 0
        # True if the core, `level_sizes` and `hits` describe one search, which the final checkpoint does not hold yet.
        self._can_save = False
        # The triggers of liveness properties may not have been evaluated in the states of a checkpoint.
        self._is_resumed = False
        self._may_regroup = True
        # False with symmetry, under which only a fingerprint is the same for all states of an orbit.
        self._may_select_owners = not options.symmetry
        self._expected_states = 0
        self._last_checkpoint_time = time.monotonic()
        self._checkpoint_interval = CHECKPOINT_INTERVAL
        # The checkpoint in the cache, from which the same command resumes after the process is killed.
        self._autosave_path: Path | None = None
        self._progress_notes: tuple[str, ...] = ()
        self._checkpoint_notes = problem.checkpoints.notes

    def _use_session(self, session: NativeSession) -> None:
        """Switch to a new session and reset the progress of the search."""
        self.session, self.core, self.builder = session, session.core, session.builder
        self.fallback_monitor.reset()
        self.level_sizes: list[int] = []
        # By property name: the depth and value ids of the state that decides it.
        self.hits: dict[str, tuple[int, StateIds]] = {}

    @contextmanager
    def _update_atomically(self) -> Iterator[None]:
        """Change the search in several steps. A preemption waits for them; after an error, the search is not saved."""
        with block_preemption():
            self._can_save = False
            yield
            self._can_save = bool(self.level_sizes)

    def run(self) -> SearchStats:
        """Search until no state is left, the query is decided or a limit is reached; then check liveness."""
        with (
            self.problem.enable_polling(self._measure_progress),
            collect_garbage_rarely(),
            attach_path(self.problem.evaluator, lambda _: self._rebuild_path_to_miss()),
        ):
            try:
                self._resume_or_start()
                self._explore_levels()
            except FallBackToInterpreter:
                self._delete_autosave()
                with suppress(StopSearch):
                    self.builder.recheck_samples()
                raise
            except StopSearch as stop:
                self.stop_reason = stop.stop_reason
                self._settle()
            stats = self._build_stats()
            self._check_liveness(stats)
            stats.has_reached_bound = bool(self.builder.bound_paths)
            self._save_or_discard_progress(stats)
            with suppress(StopSearch):
                self.builder.recheck_samples()
        if self.level_sizes:
            self.session.save_cache(sum(self.level_sizes))
        return stats

    def _check_liveness(self, stats: SearchStats) -> None:
        """Decide the liveness properties. The core's graph has no self-loops, so use the interpreter if they matter."""
        problem = self.problem
        instances = problem.selection.liveness_instances
        if not instances or self.stop_reason or problem.should_stop(stats.hits):
            return
        if not self._is_resumed and not any(is_triggered(self.session, liveness) for liveness in instances):
            return
        # The graph replaces the visited set, so a later stop could not save the search.
        self._write_final_checkpoint()
        uses_fairness = any(p.kind is PropertyKind.EVENTUALLY for p in problem.selection.checked)
        if not (uses_fairness and self.builder.may_hide_steps):
            check_liveness(problem, stats, lambda: NativeGraph(self))
            return
        reference = InterpretedSearch(problem).run()
        names = [liveness.prop.name for liveness in instances]
        stats.hits |= {name: hit for name, hit in reference.hits.items() if name in names}
        stats.triggered, stats.bounded = reference.triggered, reference.bounded
        stats.undecided_run = reference.undecided_run
        stop_reason = reference.stop_reason
        stats.undecided_reasons = (
            dict.fromkeys(names, stop_reason) if stop_reason else reference.undecided_reasons
        )

    def _save_or_discard_progress(self, stats: SearchStats) -> None:
        """Checkpoint a stopped search if requested. Otherwise keep the automatic checkpoint only after an interrupt."""
        if not self.level_sizes:
            return  # there is nothing to save, and a checkpoint that was being loaded must stay intact
        if self.stop_reason and self.problem.options.checkpoint:
            self._write_final_checkpoint()
        elif self.stop_reason == INTERRUPTED and self._has_autosave() and self._autosave():
            stats.search_notes.append(SearchNote(NoteKind.RESUMABLE))
        elif INTERRUPTED not in stats.undecided_reasons.values():
            self._delete_autosave()

    def _resume_or_start(self) -> None:
        """Resume the given or the automatic checkpoint; otherwise start afresh, with any cached tables."""
        options = self.problem.options
        if options.checkpoint:
            require_replaceable(options.checkpoint)
            require_writable(options.checkpoint)
            if self.session.distributed:
                self.session.distributed.call_all("require_writable", options.checkpoint)
            self.problem.checkpoints.on_stop = self._save_preempted_search
        elif not self.session.distributed and (key := self.session.table_key):
            # A search that has passed a limit would give a verdict that a new search cannot reach.
            limits = options.limits
            self._autosave_path = SEARCHES.locate(
                f"{key}-{options.store}-{options.all_violations}-{limits.depth}-{limits.states}"
            )
        remove_partial_checkpoints(options.checkpoint, options.resume, self._autosave_path)
        if options.resume:
            try:
                self._resume(options.resume)
                return
            except StaleCheckpointError as error:
                self.problem.checkpoints.stale_notes.append(
                    SearchNote(NoteKind.CHECKPOINT_STALE, path=str(options.resume), detail=str(error))
                )
        elif self._autosave_path and self._autosave_path.is_file():
            with suppress(CheckpointError):
                self._resume(self._autosave_path)
                states = sum(self.level_sizes)
                self._progress_notes = (
                    f"resuming an interrupted search at {states:,} states (--no-cache starts over)",
                )
                return
        self._report_start()
        session, journal, states = self.session.load_cache()
        self._use_session(session)
        session.initialize_tables(journal)
        with self._update_atomically():
            self._start_from_initial_states(states)

    def _report_start(self) -> None:
        """Report progress before any slow step, because until then a signal ends the command without saving."""
        if self.problem.options.checkpoint:
            self.problem.poll_now()

    def _resume(self, path: Path) -> None:
        """Load the search from a checkpoint and resolve the misses that were pending when it was saved."""
        self.phase = "loading the checkpoint"
        try:
            self._report_start()
            session, progress = load_search(self.problem, path)
        except BaseException as error:
            if not isinstance(error, CheckpointError):
                self._checkpoint_notes.append(SearchNote(NoteKind.CHECKPOINT_NOT_LOADED, str(path)))
            raise
        finally:
            self.phase = ""
        with self._update_atomically():
            self._use_session(session)
            self.level_sizes, self.hits = progress["levels"], progress["hits"]
            if path == self._autosave_path:
                self.problem.cache_entry = path
            else:
                self.problem.resumed_checkpoint = path
                states = self.core.statistics()["states"]
                self._checkpoint_notes.append(
                    SearchNote(NoteKind.CHECKPOINT_RESUMED, str(path), states=states)
                )
        self._deactivate_decided()
        self._is_resumed = True
        session.resolve_misses(self.core.next_miss)

    def _start_from_initial_states(self, states: int) -> None:
        """Make the initial states level 1; ``states`` sizes the visited set."""
        self._expected_states = states
        self.core.start(states, self.session.memory_limit, _core.LOG_NONE)
        self.level_sizes = [self.core.next_level()]
        self._collect_hits(0)

    def _explore_levels(self) -> None:
        """Expand levels until none is left or the query is decided."""
        depth = self.problem.options.limits.depth
        while not self.problem.should_stop(self._list_settled_hits()):
            if depth is not None and len(self.level_sizes) >= depth:
                raise StopSearch(StopReason(StopCause.DEPTH_LIMIT, depth))
            self._expand_level()
            with self._update_atomically():
                self._collect_hits(len(self.level_sizes))
            layout = self.builder.required_layout(self.core.statistics()["states"])
            if layout and (self.builder.unwatched_fields or not self.problem.should_stop(self.hits)):
                self._restart_with_layout(layout)
                continue
            with self._update_atomically():
                if not (level_size := self.core.next_level()):
                    break
                self.level_sizes.append(level_size)
            self._deactivate_decided()
            if self._may_regroup and not self.problem.should_stop(self.hits):
                self._regroup_if_useful()
            if self.session.distributed and not self.problem.should_stop(self.hits):
                self._reassign_if_useful(self.session.distributed)

    def _list_settled_hits(self) -> list[str]:
        """Return the hits of completely expanded levels. A resumed search finishes its level, whatever that has hit."""
        properties = self.problem.model.properties
        return [
            name
            for name, (depth, _) in self.hits.items()
            if depth + (properties[name].kind is PropertyKind.FINAL) <= len(self.level_sizes)
        ]

    def _restart_with_layout(self, layout: Layout) -> None:
        """Search again from the initial states. Until the new tables are ready, a limit stops the old search."""
        fields, builder = self.problem.schema.fields, self.builder
        if unwatched := builder.unwatched_fields:
            reason = f"a step property also reads {fields[min(unwatched)].label}"
        elif coarsened := builder.layout.finely_split - layout.finely_split:
            reason = f"the conditions of {min(coarsened)} cannot be memoized separately"
        elif coarsened := builder.layout.splittable_steps - layout.splittable_steps:
            reason = f"the choices of {min(coarsened)} cannot be memoized separately"
        else:
            grown = min(
                index for index, count in layout.parts.items() if builder.layout.parts.get(index) != count
            )
            reason = f"{fields[grown].label} has outgrown its representation"
        session = self.session.migrate(layout)
        self.problem.announce_restart(reason)
        del builder
        with self._update_atomically():
            self._use_session(session)
            gc.collect()  # free the previous core before the new one allocates
            self._start_from_initial_states(0)

    def _regroup_if_useful(self) -> None:
        """Continue the search with another grouping into blocks, if one is proposed and fits in memory."""
        if not (layout := self.session.propose_blocks(self.level_sizes)):
            return
        if not (session := self.session.regroup(layout)):
            self._may_regroup = False
        else:
            with self._update_atomically():
                session.core.take_fingerprints(self.core)
                self.session, self.core, self.builder = session, session.core, session.builder
            self._deactivate_decided()
        gc.collect()  # free the core that is not used

    def _reassign_if_useful(self, core: DistributedCore) -> None:
        """Search again if other blocks should decide the ranks of states: a stored fingerprint cannot be moved."""
        if core.local_shard.owner_blocks:
            if not owner_selection.is_unbalanced(core.count_states_by_rank()):
                return
            blocks: tuple[int, ...] = ()
            reason = "the states are spread unevenly over the ranks"
            self._may_select_owners = False
        elif (
            self._may_select_owners
            and owner_selection.is_due(self.level_sizes)
            and (blocks := core.propose_owner_blocks())
        ):
            reason = "another assignment of states to ranks needs fewer messages"
        else:
            return
        self.problem.announce_restart(reason)
        with self._update_atomically():
            core.set_owner_blocks(blocks)
            self.session.activate_properties(self.hits)
            self.hits = {}
            self._start_from_initial_states(self._expected_states)

    def _expand_level(self) -> None:
        """Run the core until the current level is expanded, resolving misses and writing periodic checkpoints."""
        limits = self.problem.options.limits
        states = NO_LIMIT if limits.states is None else min(limits.states, NO_LIMIT)
        while (reason := self.core.run(POLL_INTERVAL, states, self.session.memory_limit)) != _core.STOP_NONE:
            if reason == _core.STOP_STATES:
                raise StopSearch(StopReason(StopCause.STATE_LIMIT, limits.states))
            if reason == _core.STOP_MEMORY:
                raise StopSearch(StopReason(StopCause.MEMORY_LIMIT, limits.memory or None))
            if reason == _core.STOP_MISSES:
                self.session.resolve_misses(self.core.next_miss)
                monitor, found = self.fallback_monitor, self.core.statistics()["states"]
                monitor.note_whole_set_reads(self.builder, found)
                is_slow = monitor.should_fall_back(self.session, found)
                if is_slow and self._may_fall_back and (stats := monitor.try_interpreter()):
                    raise FallBackToInterpreter(stats)
            self.problem.poll()
            if time.monotonic() - self._last_checkpoint_time > self._checkpoint_interval:
                if self.problem.options.checkpoint:
                    self._try_checkpoint(self.problem.options.checkpoint)
                elif not self._autosave():
                    self._checkpoint_interval = math.inf

    def _settle(self) -> None:
        """Deliver the states that are queued for other ranks and record the hits, in the middle of a level."""
        with self._update_atomically():
            if self.session.distributed and self.level_sizes:
                self.session.distributed.call_all("exchange")
            self._collect_hits(len(self.level_sizes))

    def _collect_hits(self, expanded: int) -> None:
        """Record the hits from expanding level ``expanded``, which is 0 for the initial states.

        Each property keeps its shallowest hit, with ties broken by fingerprint. A final property is decided in an
        expanded state, any other in a successor.
        """
        for name, ids in self.session.take_hits():
            depth = expanded + (self.problem.model.properties[name].kind is not PropertyKind.FINAL)
            hit = depth, ids
            if name not in self.hits or self._rank_hit(*hit) < self._rank_hit(*self.hits[name]):
                self.hits[name] = hit

    def _rank_hit(self, depth: int, ids: StateIds) -> tuple[int, int]:
        """Return the sort key of a hit; the hit with the least key is reported."""
        return depth, self.builder.fingerprint(ids)

    def _deactivate_decided(self) -> None:
        """Stop evaluating the properties that a completed level has decided."""
        self.session.deactivate_properties(
            {name for name, (depth, _) in self.hits.items() if depth <= len(self.level_sizes)}
        )

    def rebuild_path(self, depth: int, ids: StateIds) -> tuple[State, list[PathStep]]:
        """Return the initial state and the steps that lead to a state of level ``depth``.

        The search stores no parent pointers, so it is repeated with a parent log. The repetition uses one worker
        and complete tables, so its order and its path are those of the interpreted engine. Several ranks and split
        steps change that order, so they need a log of all edges.
        """
        self._write_final_checkpoint()  # the repetition replaces the search, and can take as long
        core, session, selection = self.core, self.session, self.problem.selection
        for predicate in range(len(selection.predicates + selection.step_properties)):
            core.set_active(predicate, False)
        logs_edges = bool(session.distributed or self.builder.split_steps)
        core.start(0, session.memory_limit, _core.LOG_EDGES if logs_edges else _core.LOG_PARENTS)
        edge_offsets, level_starts, total = [core.edge_log_length()], [0], core.next_level()
        for _ in range(depth - 1):
            while (reason := core.run(POLL_INTERVAL, NO_LIMIT, session.memory_limit)) != _core.STOP_NONE:
                if reason == _core.STOP_MISSES:
                    session.resolve_misses(core.next_miss)
                elif reason != _core.STOP_TIME:
                    limit = self.problem.options.limits.memory
                    raise StopSearch(StopReason(StopCause.MEMORY_LIMIT, limit or None))
            edge_offsets.append(core.edge_log_length())
            level_starts.append(total)
            total += core.next_level()
        if logs_edges:
            return session.find_logged_path(edge_offsets, ids)
        position = core.find_state(ids)
        if position < 0:
            raise ReplayError("the search that rebuilds the trace did not reach its last state")
        return session.decode_path(*core.read_path(level_starts, position))

    def _rebuild_path_to_miss(self) -> tuple[State, list[PathStep]]:
        """Return the path to the state of the miss whose evaluation raised an exception."""
        if self.session.current_miss is None:
            raise ReplayError("the exception was not raised in a state of the search")
        (tree, ids), selection = self.session.current_miss, self.problem.selection
        function = self.builder.get_declaration(tree)
        is_final = isinstance(function, Property) and function.kind is PropertyKind.FINAL
        # Transitions and the final predicate run in the level that is being expanded, the others in its successors.
        is_expanded = tree < len(selection.transitions) or is_final
        self._settle()
        self._can_save = False
        # The path to a successor needs the rest of the level, in which a transition may raise an exception too.
        with attach_path(self.problem.evaluator, lambda _: self._rebuild_path_to_miss()):
            return self.rebuild_path(len(self.level_sizes) + (not is_expanded), ids)

    def _has_autosave(self) -> bool:
        return self._autosave_path is not None and self._autosave_path.exists()

    def _autosave(self) -> bool:
        """Write a checkpoint into the cache; return false if that fails, which does not end the search."""
        if self._autosave_path and SEARCHES.reserve(self._autosave_path, self.core.statistics()["allocated"]):
            with suppress(CheckpointError, MemoryError):
                self._write_checkpoint(self._autosave_path)
                return True
        return False

    def _delete_autosave(self) -> None:
        """Remove the automatic checkpoint from the cache."""
        if self._autosave_path:
            with suppress(OSError):
                self._autosave_path.unlink(missing_ok=True)

    def _save_preempted_search(self) -> None:
        """Write the final checkpoint, and report the counts that it holds, which become those of the result."""
        listener = self.problem.options.on_progress
        if self._write_final_checkpoint() and listener:
            with suppress(StopSearch):
                listener(replace(self._measure_progress(), remarks=()))

    def _write_final_checkpoint(self) -> bool:
        """Write and announce the requested checkpoint, at most once; return whether this call did."""
        if not (self._can_save and (path := self.problem.options.checkpoint)):
            return False
        with defer_preemption():
            is_written, self._can_save = self._try_checkpoint(path), False
            if is_written:
                self._checkpoint_notes.append(SearchNote(NoteKind.CHECKPOINT_WRITTEN, path=str(path)))
        return is_written

    def _try_checkpoint(self, path: Path) -> bool:
        """Write the requested checkpoint. A failure becomes a note, which stays until a later attempt succeeds."""
        notes = self._checkpoint_notes
        notes[:] = [note for note in notes if note.kind not in FAILURE_NOTES]
        try:
            self._write_checkpoint(path)
        except CheckpointError as error:
            notes.append(SearchNote(NoteKind.CHECKPOINT_FAILED, str(path), error.message))
        except MemoryError:  # also raised by a core that has dropped states
            notes.append(make_unsaved_note(path, "the memory did not suffice to keep all states"))
        else:
            return True
        self._last_checkpoint_time = time.monotonic()
        return False

    @defer_preemption()
    def _write_checkpoint(self, path: Path) -> None:
        """Save the search to ``path`` and schedule the next checkpoint. A stale file there is renamed first."""
        start_time = time.monotonic()
        self._settle()
        if self.problem.checkpoints.holds_stale_search(path):
            backup = rename_to_backup(path)
            self.problem.checkpoints.stale_notes.append(SearchNote(NoteKind.CHECKPOINT_RENAMED, str(backup)))
        save_search(self.session, path, {"levels": self.level_sizes, "hits": self.hits})
        self._last_checkpoint_time = time.monotonic()
        self._checkpoint_interval = max(
            CHECKPOINT_INTERVAL, (self._last_checkpoint_time - start_time) / MAX_CHECKPOINT_OVERHEAD
        )

    def _measure_progress(self) -> Progress:
        statistics = self.core.statistics()
        self.peak_allocated = max(self.peak_allocated, statistics["allocated"])
        next_level_states = statistics["next_level_states"]
        return Progress(
            seconds=self.problem.seconds,
            distinct_states=statistics["states"],
            generated_states=statistics["generated"],
            depth=max(1, len(self.level_sizes) + (next_level_states > 0)),  # 0 would denote a simulation
            frontier=next_level_states,
            memory_bytes=read_current_memory(),
            evaluations=self.session.evaluations,
            states_by_depth=[*self.level_sizes, next_level_states],
            phase=self.phase or ("" if self.level_sizes else "evaluating the initial states"),
            remarks=(
                *self._progress_notes,
                *map(str, () if self.stop_reason else self._checkpoint_notes),  # the result repeats them
                *map(str, self.fallback_monitor.reported_notes),
            ),
        )

    def _build_stats(self) -> SearchStats:
        """Summarize the finished or stopped search: counts, hits, the collision bound and notes."""
        statistics, options = self.core.statistics(), self.problem.options
        states, partial = statistics["states"], statistics["next_level_states"] if self.stop_reason else 0
        self.peak_allocated = max(self.peak_allocated, statistics["allocated"])
        stats = SearchStats(
            engine="native",
            workers=max(1, options.workers),
            store=options.store,
            states_by_depth=[*self.level_sizes, partial] if partial else self.level_sizes,
            hits={name: self._build_hit(name) for name in self.hits},
            stop_reason=self.stop_reason,
            bytes_per_state=self.peak_allocated / max(1, states),
            collision_bound=0.0 if options.store == "exact" else self._bound_collision_probability(states),
            evaluations=self.builder.evaluations,
            symmetric_states=statistics["orbit_states"] if options.symmetry else None,
            varying_fields=self._find_changing_fields(),
            checked_assertions=self.builder.checked_assertions,
            discarded_failures=self.builder.discarded_failures,
        )
        self.session.copy_counters(stats)
        if (index := self.problem.outcome_index) is not None:
            # The value of a plain field is interned only for an initial state, or for a step of a reached state.
            stats.outcomes = set(self.builder.values[self.builder.partitions.owner.index(index)])
        if states > MIN_STATES_FOR_ADVICE and self.stop_reason and self.stop_reason.cause in RESOURCE_LIMITS:
            stats.search_notes.append(SearchNote(NoteKind.REMEDIES, remedies=tuple(self._suggest_remedies())))
        if distributed := self.session.distributed:
            peak = max(distributed.call_all("peak_memory"))
            note = SearchNote(NoteKind.DISTRIBUTED, ranks=distributed.ranks, peak_memory_bytes=peak)
            stats.search_notes.append(note)
            stats.workers *= distributed.ranks
        self.fallback_monitor.note_whole_set_reads(self.builder, states)
        self.fallback_monitor.add_advice(stats)
        return stats

    def _suggest_remedies(self) -> Iterator[LimitAdvice]:
        """Yield options that would let the search get further in the same time and memory."""
        problem, options = self.problem, self.problem.options
        if options.store == "exact":
            yield LimitAdvice(RemedyKind.FINGERPRINT_STORE)
        with suppress(UsageError):
            if (
                not options.symmetry
                and (group_order := len(build_symmetry_group(problem.evaluator, symmetry=True))) > 1
            ):
                yield LimitAdvice(RemedyKind.SYMMETRY, group_order)
        yield LimitAdvice(RemedyKind.MORE_MACHINES)

    def _find_changing_fields(self) -> set[int]:
        """Return the indexes of the fields that took several values, closed under the symmetry group."""
        builder, owner = self.builder, self.builder.partitions.owner
        changing = {index for slot, index in enumerate(owner) if len(builder.values[slot]) > 1}
        if self.problem.starts_asymmetric:  # the images of a constant field's value are values too
            changing &= {owner[slot] for writes in builder.leaf_writes.values() for slot, _, _ in writes}
            for index, (first, *others) in enumerate(zip(*self.problem.evaluator.initial, strict=True)):
                if not all(is_same_value(first, other) for other in others):
                    changing.add(index)
        permutations = map(self.problem.schema.permute_fields, self.session.mappings)
        return {permutation[index] for permutation in permutations for index in changing}

    def _bound_collision_probability(self, states: int) -> float:
        """Return the birthday bound on the probability that two of ``states`` states share their stored bits.

        An orbit's fingerprint is the least of several hashes, which makes a collision up to that many times likelier.
        """
        # Only states on the same rank can collide.
        distributed = self.session.distributed
        share = max(distributed.count_states_by_rank()) / max(1, states) if distributed else 1
        pair_probability = max(
            len(self.session.mappings) / 2.0**128, 0.5 ** self.core.statistics()["key_bits"] * share
        )
        return pair_probability * states * (states - 1) / 2

    def _build_hit(self, name: str) -> PropertyHit:
        """Return the hit of a property, with a callback that rebuilds the path on demand."""
        depth, ids = self.hits[name]
        return PropertyHit(depth, self.builder.fingerprint(ids), lambda: self.rebuild_path(depth, ids))
