"""Barrier recipe: every client registers, and proceeds once all have registered.

The client that sees all registrations creates the persistent node ``/open``. Counting children is not enough, because
clients delete their nodes after passing.
"""

from collections.abc import Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because
from zabcheck.model.recipes.requests import (
    Belief,
    Child,
    ConnectionLoss,
    Create,
    Delete,
    Exists,
    GetChildren,
    NextEvent,
    Node,
    NodeExists,
    NoNode,
    Say,
    SessionExpired,
    surely,
)
from zabcheck.model.recipes.service import Scope, State, clients, coordination, flaw, must_end, said

if TYPE_CHECKING:
    from zabcheck.checker import Id

FOLDER = "/barrier"
OPEN = "/open"
PASSED = Belief("has passed", FOLDER, "NobodyPassesEarly")


def meet(me: Id, scope: Scope) -> Generator[Any, Any]:
    """Register, wait for the other clients, pass the barrier and deregister."""
    mine = Child(FOLDER, me)
    while True:
        try:
            yield from make(mine, ephemeral=True)
            yield from wait_for_all(scope)
            break
        except SessionExpired:  # the ephemeral node was deleted with the session
            continue
    yield Say(PASSED)
    with suppress(NoNode, SessionExpired):
        yield from surely(Delete(mine))


def make(path: Any, *, ephemeral: bool = False) -> Generator[Any, Any]:
    """Create a node unless it exists, retrying after a connection loss."""
    with suppress(NodeExists):
        yield from surely(Create(path, ephemeral=ephemeral))


def wait_for_all(scope: Scope) -> Generator[Any, Any]:
    """Wait until all clients have registered."""
    gate = "as-taught" not in scope.flaws
    while True:
        try:
            if gate and (yield Exists(OPEN, watch=True)):
                return
            if len((yield GetChildren(FOLDER, watch=not gate))) >= scope.clients:
                break
            yield NextEvent()
        except ConnectionLoss:
            if "any-event-opens" not in scope.flaws:
                continue
        if "any-event-opens" in scope.flaws:
            return
    if gate:
        yield from make(OPEN)


model = coordination(
    "barrier",
    "Barrier: clients proceed once all have registered",
    meet,
    lambda _scope: [Node(FOLDER)],
    history=True,
)
must_end(model)


@model.invariant(over=clients, name="NobodyPassesEarly")
def nobody_passes_early(s: State, c: Id) -> bool | because:
    """No client passes before all clients have registered."""
    if said(s, c, PASSED) is None:
        return True
    missing = [str(d) for d in s.clients if not s.leader.has_had(Child(FOLDER, d))]
    return because(f"{c} passed the barrier before {' and '.join(missing)} registered") if missing else True


flaw(model, "as-taught", "clients only count the children, so an early leaver blocks the others", "Deadlock")
flaw(
    model,
    "any-event-opens",
    "a client treats a connection loss as the watch event that opens the barrier",
    "NobodyPassesEarly",
    "Curator 1290",
    losses=1,
)
