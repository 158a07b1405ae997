"""Faults while clients run a recipe: orders to their ensemble, each taken back before the next one."""

from __future__ import annotations

import time
from collections import Counter
from contextlib import suppress
from random import Random
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.conformance.recipes.workload import RecipeWorkload

UNDO_COMMANDS = {
    "kill leader": "start",
    "kill follower": "start",
    "pause leader": "resume",
    "pause follower": "resume",
    "isolate leader": "heal",
    "cut leader follower": "heal",
}
"""By order, the one that takes it back: one server or link at a time, so that a quorum is left or comes back."""

FAULT_DURATION_RANGE = (0.2, 4.0)
"""The fewest and most seconds of such a fault; some outlast a session."""

FAULT_INTERVAL_RANGE = (0.1, 1.0)
"""The fewest and most seconds between two faults."""

CLIENT_FAULT_PROBABILITY = 0.7
"""The share of faults that are a client's, which the others hardly notice."""


def inject_faults(
    give: Callable[[str], object], company: RecipeWorkload, seconds: float, seed: int
) -> Counter[str]:
    """Let things go wrong for so long, and put all right. Returns how often each fault happened.

    Args:
        give: gives an order to the ensemble.
        company: the clients.
        seconds: the time for faults, which ends early if the company's does.
        seed: the same one gives the same faults, at the same distances.
    """
    random, happened = Random(seed), Counter[str]()
    end = time.monotonic() + seconds
    while time.monotonic() < end and not company.stopping.wait(random.uniform(*FAULT_INTERVAL_RANGE)):
        if random.random() < CLIENT_FAULT_PROBABILITY:
            happened[company.inject_client_fault(random)] += 1
            continue
        fault = random.choice([*UNDO_COMMANDS])
        with suppress(UsageError):  # nobody leads just now
            give(fault)
            happened[fault] += 1
            company.stopping.wait(random.uniform(*FAULT_DURATION_RANGE))
        give(UNDO_COMMANDS[fault])
    return happened
