"""Random simulation with the native engine."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.counterexample.failure import attach_path
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.exploration.simulation import RandomSimulation
from zabcheck.checker.native_engine.session import NativeSession

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import PathStep, State


class NativeSimulation(RandomSimulation):
    """Random walks that run in the C core and call Python only on a miss."""

    engine = "native"

    def _run_walks(self) -> None:
        """Run the simulation, restarting it whenever the table builder requires a new layout."""
        session, journal, states = NativeSession(self.problem).load_cache()
        while self._run_with_session(session, journal, states):
            session, journal = session.with_layout(session.builder.required_layout()), []
            self.stats.hits.clear()

    def _run_with_session(self, session: NativeSession, journal: list[tuple[Any, ...]], states: int) -> bool:
        """Run all walks; return whether they must be restarted with a new layout."""
        core, simulation = session.core, self.simulation
        session.initialize_tables(journal)
        if session.builder.required_layout():
            return True
        core.start_simulation(simulation.seed, simulation.walks, simulation.length)
        try:
            while (reason := core.simulate(POLL_INTERVAL)) != _core.WALK_DONE:
                self._collect_hits(session)
                if self.problem.has_violation(self.stats.hits):
                    break
                if reason == _core.WALK_MISS:
                    with attach_path(self.problem.evaluator, lambda _: _decode_walk(session)):
                        session.builder.memoize(*core.simulation_miss())
                    if session.builder.required_layout():
                        return True
                self.stats.generated = core.statistics()["generated"]
                self.problem.poll()
            self._collect_hits(session)
            session.builder.recheck_samples()
        except StopSearch as stop:
            self.stats.stop_reason = stop.stop_reason
        self.walk_count = core.current_walk()[0]
        session.copy_counters(self.stats)
        session.save_cache(states)
        return False

    def _collect_hits(self, session: NativeSession) -> None:
        """Record newly decided properties, with the current walk as their trace, and stop evaluating them."""
        if decided := [name for name, _ in session.take_hits()]:
            self._record_hits(decided, *_decode_walk(session))
            session.deactivate_properties(self.stats.hits)


def _decode_walk(session: NativeSession) -> tuple[State, list[PathStep]]:
    """Return the initial state and the steps of the core's current walk."""
    _, _, initial_index, steps, _ = session.core.current_walk()
    return session.decode_path(initial_index, steps)
