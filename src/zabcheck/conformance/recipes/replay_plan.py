"""The moments of a recipe's run, as its states tell them: how many transactions each has, and how far clients are."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.model.recipes import service

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.checker import Id, Task
    from zabcheck.checker.counterexample.replay import ReplayedRun

SESSION_CLOSING_STEPS = (service.expire, service.reap)
"""Steps by which a session ends, which is a transaction even if it had no nodes."""


@dataclass(frozen=True)
class ExpectedProgress:
    """A state of the model, as far as servers and clients are held to it."""

    logged: int
    """transactions that the leader has put in order"""
    applied: Mapping[Id, int]
    """of these, how many the server of each client has"""
    tasks: Mapping[Id, Task]
    """by client, the place in its recipe"""
    disconnected: frozenset[Id]
    """the clients that have lost their connection, and will hear of it when they wait for an event"""


def hoist_connection_losses(run: ReplayedRun) -> ReplayedRun:
    """The same run, in which each connection breaks as soon as its client has done its last step before.

    A server that a client comes back to asks the leader about the session, and has all that was committed when it is
    told. So the server can only lack a write if the client was back before that. Nobody else notices when it is back.
    """
    path = list(run.path)
    for place, taken in enumerate(run.path):
        if taken.instance.function is service.lose:
            own = [
                n
                for n, other in enumerate(path[:place])
                if other.instance.arguments == taken.instance.arguments
            ]
            path.insert(own[-1] + 1 if own else 0, path.pop(place))
    states = [run.states[0]]
    for taken in path:
        after = run.evaluator.take_step(states[-1], taken)
        if after is None:
            return run
        states.append(after)
    return replace(run, path=tuple(path), states=tuple(states)) if states[-1] == run.states[-1] else run


def list_expected_progress(run: ReplayedRun) -> list[ExpectedProgress]:
    """The initial state of a run, and the one after each step."""
    found: list[ExpectedProgress] = []
    nodes, decided = None, -1
    for taken, values in zip((None, *run.path), run.states, strict=True):
        state: service.State = run.evaluator.load_proxy(values)
        ends = taken is not None and taken.instance.function in SESSION_CLOSING_STEPS
        decided += ends or state.leader.nodes != nodes
        nodes = state.leader.nodes
        behind = {
            c: sum(change.matters for change in client.server.value.unapplied)
            for c, client in state.clients.items()
        }
        found.append(
            ExpectedProgress(
                decided,
                {c: decided - missing for c, missing in behind.items()},
                {c: client.task for c, client in state.clients.items()},
                frozenset(c for c, client in state.clients.items() if service.LOST in client.events.value),
            )
        )
    return found
