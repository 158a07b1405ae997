"""Random walks by the native core."""

from __future__ import annotations

from typing import Any

from zabcheck.checker import _core
from zabcheck.checker.exploration.problem import REPORT_EVERY, Stop
from zabcheck.checker.exploration.simulation import Walks
from zabcheck.checker.native_engine.session import TaughtCore


class NativeWalks(Walks):
    """Random walks in C, with Python called for what is not known yet."""

    engine = "native"

    def _walk(self) -> None:
        taught, journal, states = TaughtCore(self.problem).recall()
        while self._walk_by(taught, journal, states):
            taught, journal = taught.anew(taught.teacher.outgrown()), []
            self.tally.found.clear()

    def _walk_by(self, taught: TaughtCore, journal: list[tuple[Any, ...]], states: int) -> bool:
        """Take all walks; true if they have to begin anew, with another layout."""
        core, simulation = taught.core, self.simulation
        taught.begin(journal)
        if taught.teacher.outgrown():
            return True
        core.walks(simulation.seed, simulation.walks, simulation.length)
        try:
            while (why := core.simulate(REPORT_EVERY)) != _core.WALK_DONE:
                self._collect(taught)
                if self.problem.is_violated(self.tally.found):
                    break
                if why == _core.WALK_MISS:
                    taught.teacher.learn(*core.walk_miss())
                    if taught.teacher.outgrown():
                        return True
                self.tally.generated = core.statistics()["generated"]
                self.problem.pause()
            self._collect(taught)
            taught.teacher.recheck_samples()
        except Stop as stop:
            self.tally.reason = stop.reason
        self.walks = core.walk()[0]
        taught.count(self.tally)
        taught.keep(states)
        return False

    def _collect(self, taught: TaughtCore) -> None:
        if decided := [name for name, _ in taught.decided()]:
            _, _, first, steps, _ = taught.core.walk()
            self._note(decided, *taught.path(first, steps))
            taught.leave_out(self.tally.found)
