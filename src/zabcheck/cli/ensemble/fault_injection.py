"""Random fault injection during a recipe workload. Each server or link fault is undone before the next one."""

import math
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.implementation.local.layout import EnsembleLayout

if TYPE_CHECKING:
    from zabcheck.conformance.recipes.workload import RecipeWorkload

# Maps each fault to the shell command that undoes it. With one fault at a time, a quorum remains or recovers.
UNDO_COMMANDS = {
    "kill leader": "start",
    "kill follower": "start",
    "pause leader": "resume",
    "pause follower": "resume",
    "isolate leader": "heal",
    "cut leader follower": "heal",
}
# The faults that separate the leader from all followers.
LEADER_FAULTS = ("kill leader", "pause leader", "isolate leader")

# In multiples of the time that a failover takes. A shorter pause or partition only delays packets.
FAULT_DURATION_RANGE = (0.03, 1.2)
# Seconds for an election and the synchronization of the followers.
ELECTION_SECONDS = 1.0

# Seconds between faults.
FAULT_INTERVAL_RANGE = (0.1, 1.0)

# Client faults barely affect the other clients, so they can be frequent.
CLIENT_FAULT_PROBABILITY = 0.7

DEFAULT_LAYOUT = EnsembleLayout(Path())


class ServerFaults:
    """Injects server and link faults. The first one lasts long enough to replace the leader.

    Args:
        execute: runs a shell command on the ensemble.
        layout: has the ensemble's timeouts, which determine the duration of a fault.
        wait: blocks for the given seconds, or until the workload stops.
    """

    def __init__(
        self, execute: Callable[[str], object], layout: EnsembleLayout, wait: Callable[[float], object]
    ) -> None:
        self.counts = Counter[str]()
        self._execute = execute
        self._wait = wait
        # A server may notice the timeout only at its next tick.
        self._failover_seconds = (layout.sync_limit + 1) * layout.tick / 1000 + ELECTION_SECONDS

    def inject(self, random: Random, max_seconds: float = math.inf) -> None:
        """Inject one of the possible faults, count it, and undo it after at most ``max_seconds``."""
        faults = [*(UNDO_COMMANDS if self.counts else LEADER_FAULTS)]
        first = faults.index(random.choice(faults))
        duration = random.uniform(*FAULT_DURATION_RANGE) if self.counts else max(FAULT_DURATION_RANGE)
        for fault in faults[first:] + faults[:first]:
            try:
                self._execute(fault)
            except UsageError:  # no server has the role at the moment, or the links have no proxy
                continue
            self.counts[fault] += 1
            self._wait(min(duration * self._failover_seconds, max_seconds))
            self._execute(UNDO_COMMANDS[fault])
            return


def inject_faults(
    execute: Callable[[str], object],
    workload: RecipeWorkload,
    seconds: float,
    seed: int,
    layout: EnsembleLayout = DEFAULT_LAYOUT,
) -> Counter[str]:
    """Inject a leader fault and then random faults for ``seconds``, and return the count of each kind.

    Args:
        execute: runs a shell command on the ensemble.
        workload: the clients. Injection ends early if the workload stops.
        seconds: how long to inject faults.
        seed: determines the sequence of faults and their timing.
        layout: has the ensemble's timeouts.
    """
    random, counts = Random(seed), Counter[str]()
    # The number of client faults during a server fault depends on timing, so it must not affect `random`.
    client_random = Random(random.random())

    def inject_client_faults(duration: float) -> None:
        end = time.monotonic() + duration
        while (left := end - time.monotonic()) > 0:
            if workload.stopping.wait(min(left, client_random.uniform(*FAULT_INTERVAL_RANGE))):
                return
            if client_random.random() < CLIENT_FAULT_PROBABILITY:
                counts[workload.inject_client_fault(client_random)] += 1

    servers = ServerFaults(execute, layout, inject_client_faults)
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and not workload.stopping.wait(random.uniform(*FAULT_INTERVAL_RANGE)):
        if servers.counts and random.random() < CLIENT_FAULT_PROBABILITY:
            counts[workload.inject_client_fault(random)] += 1
        else:
            servers.inject(random, deadline - time.monotonic())
    return servers.counts + counts
