"""Draws the runs of a campaign: their bounds, as the random walks do, and then their steps.

Besides the known deviations, the random traces of ``zabcheck conform`` omit:

- ensembles with one server or more than five, late ACKs, periodic snapshots, and a smaller DIFF window or zxid
  counter;
- log writes after the connection to the leader closes, which can throw a `NullPointerException` on 3.8;
- a reconfig whose quorum needs a follower that has just disconnected;
- the interrupted steps that `replayable_steps` excludes;
- vote-by-vote elections with observers or membership changes, and resets of idle election connections;
- membership changes, by default, on a machine without the address 127.0.0.2, such as macOS.
"""

from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Any

from zabcheck.conformance.apache.deviations import find_deviation
from zabcheck.conformance.apache.random_runs import generate_run
from zabcheck.conformance.expansion import REAL_OPTIONS
from zabcheck.model.zookeeper.random_options import draw_options
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.evaluator import Evaluator
    from zabcheck.conformance.apache.random_runs import ModelRun

# The harness has no steps for late ACKs and periodic snapshots.
REPLAYABLE_OPTIONS = REAL_OPTIONS | {"late_acks": 0, "snapshots": 0}
# Each server is a JVM, and a larger ensemble spends most of a run on its first synchronization.
MAX_SERVERS = 5
# Each run draws the probability of a fault per step. The drawn bounds allow so many that few writes would commit.
FAULT_PROBABILITIES = (0.03, 0.06, 0.12)


def draw_bounds(random: Random, reconfigurations: int | None) -> dict[str, Any]:
    """Return the options of one run. The number of membership changes is drawn too if ``reconfigurations`` is None."""
    while True:
        options: dict[str, Any] = draw_options(random) | REPLAYABLE_OPTIONS
        if reconfigurations is not None:
            if bool(reconfigurations) != ("reconfigurations" in options):
                continue
            if options.get("change_by") == "restart" and reconfigurations > options["reconfigurations"]:
                continue  # see `random_options.ONE_ROLLING_CHANGE`
            options["reconfigurations"] = reconfigurations
        scope = Scope(**options)
        if scope.reconfigurations or scope.observers:
            # The harness holds neither an observer's votes, nor the configurations that votes carry.
            options |= {"election": "coarse", "resets": 0}
        if 1 < len(scope.sids) <= MAX_SERVERS:  # a single server has no peer
            return options


class RandomRunSource:
    """Draws runs of at most ``length`` steps that enter no known deviation, and counts those that it discards."""

    def __init__(self, length: int, reconfigurations: int | None) -> None:
        self._length, self._reconfigurations = length, reconfigurations
        # The names of the transitions in the scopes of the runs, as an ordered set.
        self.transitions: dict[str, None] = {}
        # For each discarded run: the deviation that it entered.
        self.redrawn: list[str] = []

    def draw(self, seed: int, make_evaluator: Callable[[dict[str, Any]], Evaluator]) -> ModelRun:
        """Return the run of ``seed``. ``make_evaluator`` builds the model for the drawn options."""
        random = Random(seed)
        while True:
            evaluator = make_evaluator(draw_bounds(random, self._reconfigurations))
            run = generate_run(evaluator, random, self._length, random.choice(FAULT_PROBABILITIES))
            if not (deviation := find_deviation(run.run_until_idle())):
                self.transitions |= dict.fromkeys(each.name for each in evaluator.selection.transitions)
                return run
            self.redrawn.append(deviation.description)
