"""Double barrier recipe: all clients enter together and leave together.

As in ZooKeeper's recipe, a client watches ``/ready`` before registering. Otherwise the other clients could pass
between its count and its watch.
"""

from collections.abc import Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because
from zabcheck.model.recipes.barrier import make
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
READY = "/ready"
ENTERED = Belief("has entered", FOLDER, "NobodyPassesEarly")
LEFT = Belief("has left", FOLDER, "LeaveTogether")


def meet(me: Id, scope: Scope) -> Generator[Any, Any]:
    """Enter and then leave the barrier. A client whose session expires counts as having left."""
    mine = Child(FOLDER, me)
    yield from enter(mine, scope)
    yield Say(ENTERED)
    with suppress(SessionExpired):
        yield from leave(mine)
    yield Say(LEFT)


def enter(mine: Child, scope: Scope) -> Generator[Any, Any]:
    """Register, and wait until all clients have registered."""
    late = "watches-too-late" in scope.flaws
    while True:
        try:
            if not late and (yield Exists(READY, watch=True)):
                return
            with suppress(NodeExists):
                yield Create(mine, ephemeral=True)
            if len((yield GetChildren(FOLDER))) >= scope.clients:
                yield from make(READY)
                return
            if late:
                yield Exists(READY, watch=True)
            yield NextEvent()
            late = False
        except ConnectionLoss, SessionExpired:  # the watch is lost, and after an expiry the node too
            continue


def leave(mine: Child) -> Generator[Any, Any]:
    """Deregister, and wait until all clients have deregistered."""
    with suppress(NoNode):
        yield from surely(Delete(mine))
    while (yield from surely(GetChildren(FOLDER, watch=True))):
        try:
            yield NextEvent()
        except ConnectionLoss:
            continue


model = coordination(
    "double-barrier",
    "Double barrier: clients enter together and leave together",
    meet,
    lambda _scope: [Node(FOLDER)],
    history=True,
)
must_end(model)


@model.invariant(over=clients, name="NobodyPassesEarly")
def begin_together(s: State, c: Id) -> bool | because:
    """No client enters before all clients have registered."""
    if said(s, c, ENTERED) is None:
        return True
    missing = [str(d) for d in s.clients if not s.leader.has_had(Child(FOLDER, d))]
    return because(f"{c} entered before {' and '.join(missing)} registered") if missing else True


@model.invariant(over=clients, name="LeaveTogether")
def leave_together(s: State, c: Id) -> bool | because:
    """No client leaves before all clients have entered, except clients whose session expired."""
    if said(s, c, LEFT) is None or not is_in_first_session(s, c):
        return True
    inside = [str(d) for d in s.clients if said(s, d, ENTERED) is None and is_in_first_session(s, d)]
    return because(f"{c} left before {' and '.join(inside)} entered") if inside else True


def is_in_first_session(s: State, c: Id) -> bool:
    """Return whether no session of the client has ended."""
    return s.clients[c].open and s.clients[c].session.number == 1


flaw(model, "watches-too-late", "a client watches /ready only after it has counted the children", "Deadlock")
