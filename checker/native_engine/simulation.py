"""Random walks by the native core."""

from __future__ import annotations

from typing import Any

from zabcheck.checker import _core
from zabcheck.checker.exploration.problem import POLL_INTERVAL, StopSearch
from zabcheck.checker.exploration.simulation import RandomSimulation
from zabcheck.checker.native_engine.session import NativeSession


class NativeSimulation(RandomSimulation):
    """Random walks in C, with Python called for what is not known yet."""

    engine = "native"

    def _run_walks(self) -> None:
        taught, journal, states = NativeSession(self.problem).load_cache()
        while self._run_with_session(taught, journal, states):
            taught, journal = taught.with_layout(taught.builder.required_layout()), []
            self.stats.hits.clear()

    def _run_with_session(self, taught: NativeSession, journal: list[tuple[Any, ...]], states: int) -> bool:
        """Take all walks; true if they have to begin anew, with another layout."""
        core, simulation = taught.core, self.simulation
        taught.initialize_tables(journal)
        if taught.builder.required_layout():
            return True
        core.walks(simulation.seed, simulation.walks, simulation.length)
        try:
            while (why := core.simulate(POLL_INTERVAL)) != _core.WALK_DONE:
                self._collect_hits(taught)
                if self.problem.has_violation(self.stats.hits):
                    break
                if why == _core.WALK_MISS:
                    taught.builder.memoize(*core.walk_miss())
                    if taught.builder.required_layout():
                        return True
                self.stats.generated = core.statistics()["generated"]
                self.problem.poll()
            self._collect_hits(taught)
            taught.builder.recheck_samples()
        except StopSearch as stop:
            self.stats.reason = stop.reason
        self.walk_count = core.walk()[0]
        taught.copy_counters(self.stats)
        taught.save_cache(states)
        return False

    def _collect_hits(self, taught: NativeSession) -> None:
        if decided := [name for name, _ in taught.take_hits()]:
            _, _, first, steps, _ = taught.core.walk()
            self._record_hits(decided, *taught.decode_path(first, steps))
            taught.deactivate_properties(self.stats.hits)
