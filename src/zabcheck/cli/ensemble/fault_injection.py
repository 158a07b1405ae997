"""Random fault injection during a recipe workload. Each server or link fault is undone before the next fault."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    import threading
    from collections.abc import Callable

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

# Seconds. The upper end lets some sessions expire.
FAULT_DURATION_RANGE = (0.2, 4.0)

# Seconds between faults.
FAULT_INTERVAL_RANGE = (0.1, 1.0)

# Client faults barely affect the other clients, so they can be frequent.
CLIENT_FAULT_PROBABILITY = 0.7


def inject_faults(
    execute: Callable[[str], object], workload: RecipeWorkload, seconds: float, seed: int
) -> Counter[str]:
    """Inject random client, server and link faults for ``seconds``, and return the count of each kind.

    Args:
        execute: runs a shell command on the ensemble.
        workload: the clients. Injection ends early if the workload stops.
        seconds: how long to inject faults.
        seed: determines the sequence of faults and their timing.
    """
    random, counts = Random(seed), Counter[str]()
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and not workload.stopping.wait(random.uniform(*FAULT_INTERVAL_RANGE)):
        if random.random() < CLIENT_FAULT_PROBABILITY:
            counts[workload.inject_client_fault(random)] += 1
        else:
            inject_server_fault(execute, random, workload.stopping, counts)
    return counts


def inject_server_fault(
    execute: Callable[[str], object], random: Random, stopping: threading.Event, counts: Counter[str]
) -> None:
    """Inject one server or link fault, count it, and undo it after a random time or once ``stopping`` is set."""
    fault = random.choice([*UNDO_COMMANDS])
    with suppress(UsageError):  # no server has the role at the moment
        execute(fault)
        counts[fault] += 1
        stopping.wait(random.uniform(*FAULT_DURATION_RANGE))
    execute(UNDO_COMMANDS[fault])
