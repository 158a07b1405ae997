"""Prepares a recipe's counterexample for replay: reorders connection losses and extracts the expected progress."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.model.recipes import collectors, service

if TYPE_CHECKING:
    from zabcheck.checker import Id, Task
    from zabcheck.checker.counterexample.replay import ReplayedRun

# Closing a session is a transaction even if the session owns no znode.
SESSION_CLOSING_STEPS = (service.expire, service.reap, collectors.crash)


@dataclass(frozen=True)
class ExpectedProgress:
    """The part of one model state that the real servers and clients must match during a recipe replay."""

    # Number of transactions in the leader's log.
    logged: int
    # Number of those transactions that each client's server has applied.
    applied: Mapping[Id, int]
    # Each client's position in its recipe.
    tasks: Mapping[Id, Task]
    # Clients that have disconnected their connection and will notice when they next wait for an event.
    disconnected: frozenset[Id]


def hoist_connection_losses(run: ReplayedRun) -> ReplayedRun:
    """Move each connection loss to just after its client's previous step. Keeps the run if its outcome would change.

    A server that accepts a reconnecting client revalidates the session with the leader, and by then has every committed
    write. It can lag only if the client reconnected before the write. Other clients cannot observe the earlier loss.
    """
    path = list(run.path)
    for index, step in enumerate(run.path):
        if step.instance.function is service.lose:
            earlier_steps = [
                position
                for position, other in enumerate(path[:index])
                if other.instance.arguments == step.instance.arguments
            ]
            path.insert(earlier_steps[-1] + 1 if earlier_steps else 0, path.pop(index))
    states = [run.states[0]]
    for step in path:
        after = run.evaluator.take_step(states[-1], step)
        if after is None:
            return run
        states.append(after)
    return replace(run, path=tuple(path), states=tuple(states)) if states[-1] == run.states[-1] else run


def list_expected_progress(run: ReplayedRun) -> list[ExpectedProgress]:
    """Return the expected progress in the initial state and after each step of ``run``."""
    progress: list[ExpectedProgress] = []
    nodes, logged = None, -1
    for step, values in zip((None, *run.path), run.states, strict=True):
        state: service.State = run.evaluator.load_proxy(values)
        closes_session = step is not None and step.instance.function in SESSION_CLOSING_STEPS
        logged += closes_session or state.leader.nodes != nodes
        nodes = state.leader.nodes
        behind = {
            client_id: sum(change.matters for change in client.server.value.unapplied)
            for client_id, client in state.clients.items()
        }
        progress.append(
            ExpectedProgress(
                logged,
                {client_id: logged - missing for client_id, missing in behind.items()},
                {client_id: client.task for client_id, client in state.clients.items()},
                frozenset(
                    client_id
                    for client_id, client in state.clients.items()
                    if service.LOST in client.events.value
                ),
            )
        )
    return progress
