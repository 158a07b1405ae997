"""Detects when memoization is not effective, and lets the interpreted engine take over if it is much faster.

The miss rate of a search is normally high at first and then falls. It stays high if a function reads a field that
has a new value in nearly every state. The monitor then names that function and starts an *interpreter trial*.

The interpreter must repeat the search from the initial states, and no sample predicts how many states remain or
whether the misses will fall. The native search is therefore only paused. The later a trial starts, the more work it
repeats, so a trial that clearly lost is not tried again.
"""

import math
import time
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import NoteKind, SearchNote
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.native_engine.interpreter_trial import InterpreterTrial, NativeSample, TrialLostError
from zabcheck.checker.native_engine.miss_advice import explain_miss_rate, suggest_instances

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem, SearchStats
    from zabcheck.checker.native_engine.session import NativeSession
    from zabcheck.checker.native_engine.table_builder import TableBuilder

# New states needed for a sample.
MIN_SAMPLE_STATES = 1000
# Misses per new state above which a function is reported, unless its rate is falling.
HIGH_MISS_RATE = 0.5
# A property that over= would speed up is reported after this many misses, whatever its rate.
MANY_MISSES = 20_000
# A miss rate is falling if it is at most this fraction of the previous sample's rate.
STEADY_RATIO = 0.75
# CPU time before which a search never falls back, because it may be about to finish.
GRACE_SECONDS = 0.15
# A probe that narrowly fails is repeated at the next sample, up to this many trials in total.
MAX_TRIALS = 3


class FallbackMonitor:
    """A monitor that samples each function's misses per new state whenever the state count has doubled.

    ``clock`` returns CPU seconds. Misses are evaluated on this thread, so the time of the workers is excluded.
    """

    def __init__(self, problem: Problem, clock: Callable[[], float] | None = None) -> None:
        self._problem = problem
        self._clock = clock or time.thread_time
        self._start_time = self._clock()
        # By function name: why its miss rate stays high.
        self.notes: dict[str, SearchNote] = {}
        # The notes on the user's own functions. Users cannot change a shipped model.
        self.reported_notes: list[SearchNote] = []
        self._trials_left = MAX_TRIALS
        self.reset()

    def reset(self) -> None:
        """Discard the samples, because the search restarts or resumes."""
        self._last_state_count = 0
        self._last_evaluations: dict[str, int] = {}
        self._last_miss_rates: dict[str, float] = {}
        self._last_sample_time = self._clock()
        # CPU seconds per state in the last two samples; an import or a garbage collection can inflate one.
        self._costs = deque([0.0], maxlen=2)

    @property
    def advice(self) -> dict[str, str]:
        """By function name: the cause of its misses, and any remedy."""
        return {name: note.detail for name, note in self.notes.items()}

    def add_advice(self, stats: SearchStats) -> None:
        """Add the advice to ``stats``. That on a property or on a set's reads also becomes a note of the result."""
        stats.advice, properties = self.advice, self._problem.model.properties
        stats.search_notes += [
            n for n in self.reported_notes if n.function in properties or n.kind is NoteKind.WHOLE_SET_READ
        ]

    def note_whole_set_reads(self, builder: TableBuilder, states: int) -> None:
        """Add a note for each transition that reads all of a growing set, unless it has one."""
        for note in builder.whole_set_reads.list_notes(builder, states):
            if self.notes.setdefault(note.function, note) is note:
                self.reported_notes.append(note)

    def should_fall_back(self, session: NativeSession, states: int) -> bool:
        """Update `notes`, and return whether misses have stayed frequent enough for a trial. Call between phases."""
        new_states = states - self._last_state_count
        if new_states < max(self._last_state_count, MIN_SAMPLE_STATES):
            return False
        now, evaluations, previous = self._clock(), session.builder.evaluations, self._last_miss_rates
        rates = {
            name: (count - self._last_evaluations.get(name, 0)) / new_states
            for name, count in evaluations.items()
        }
        frequent = [
            name
            for name, rate in rates.items()
            if rate > max(HIGH_MISS_RATE, STEADY_RATIO * previous.get(name, math.inf))
        ]
        for name in [name for name in rates if name not in self.notes]:
            if name in frequent or evaluations[name] > MANY_MISSES:
                self._explain(session.builder, name, needs_remedy=name not in frequent)
        self._costs.append((now - self._last_sample_time) / new_states)
        self._last_state_count, self._last_evaluations = states, dict(evaluations)
        self._last_miss_rates, self._last_sample_time = rates, self._clock()
        is_steady = bool(frequent) and sum(rates.values()) > STEADY_RATIO * sum(previous.values())
        return is_steady and self._trials_left > 0 and now - self._start_time > GRACE_SECONDS

    def _explain(self, builder: TableBuilder, name: str, *, needs_remedy: bool) -> None:
        """Add a note on a function's misses; with ``needs_remedy``, only if it can suggest a rewrite."""
        model = self._problem.model
        declared = model.transitions.get(name) or model.properties[name]
        if needs_remedy and not suggest_instances(declared):
            return
        cause, remedy = explain_miss_rate(builder, declared)
        if remedy or not needs_remedy:
            detail = f"{cause}; {remedy}" if remedy else cause
            self.notes[name] = SearchNote(NoteKind.FREQUENT_MISSES, declared.where, detail, function=name)
            if not declared.is_shipped:
                self.reported_notes.append(self.notes[name])

    def try_interpreter(self) -> SearchStats | None:
        """Run an interpreter trial; return its statistics, or ``None`` if the native search should continue."""
        problem = self._problem
        problem.announce_restart("the interpreted engine may be faster")  # also shows the notes
        miss_rates = {name: self._last_miss_rates.get(name, 0.0) for name in self.notes}
        native = NativeSample(self._last_state_count, min(self._costs), miss_rates)
        start_time = self._clock()
        trial = InterpreterTrial(problem, self._clock, native)
        try:
            stats = trial.run()
        except TrialLostError as loss:
            self._trials_left = self._trials_left - 1 if loss.is_close else 0
            problem.restart_reason = "the native engine is faster after all"
            self._last_sample_time += self._clock() - start_time
            return None
        if stats.stop_reason and len(trial.visited) < self._last_state_count:
            raise StopSearch(stats.stop_reason)  # the native search got further
        stats.search_notes.insert(0, SearchNote(NoteKind.FELL_BACK))
        self.add_advice(stats)
        return stats
