"""Master election: the client that makes ``/master`` is it, and the others wait until the node is gone.

A master that is paused may go on after its session has ended. So each has an epoch, the version of ``/epoch``, and what
masters write to refuses an older one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import (
    Belief,
    ConnectionLoss,
    Create,
    Delete,
    GetData,
    MySession,
    NextEvent,
    Node,
    NodeExists,
    NoNode,
    Say,
    SessionExpired,
    SetData,
    Sync,
    Unsay,
    Use,
    surely,
)
from zabcheck.model.recipes.service import (
    FENCING,
    Scope,
    State,
    coordination,
    flaw,
    must_end,
    not_both,
    pairs,
)

if TYPE_CHECKING:
    from collections.abc import Generator

    from zabcheck.checker import Id, because

MASTER = "/master"
EPOCH = "/epoch"
LEADS = Belief("is the master", MASTER)


def run_for_master(me: Id, scope: Scope) -> Generator[Any, Any, None]:
    """Become master once, write once as master, and resign."""
    while True:
        try:
            mine = yield from campaign(me, scope)
            epoch = yield from surely(SetData(EPOCH, ""))
            yield Say(LEADS, epoch)
            yield Use(-1 if "no-fencing" in scope.flaws else epoch)
            yield Unsay(LEADS)
            yield from resign(mine, scope)
        except SessionExpired:
            yield Unsay(LEADS)
        else:
            return


def campaign(me: Id, scope: Scope) -> Generator[Any, Any, Any]:
    """The data of the master's node when it is ours; by it we know the node, even if the answer was lost."""
    mine = me if "knows-its-name" in scope.flaws else (yield MySession())
    while True:
        try:
            yield Create(MASTER, mine, ephemeral=True)
        except ConnectionLoss:
            continue
        except NodeExists:
            if (yield from await_ownership(mine, scope)):
                return mine
        else:
            return mine


def await_ownership(mine: Any, scope: Scope) -> Generator[Any, Any, bool]:
    """True if the master's node is ours; otherwise ``False`` as soon as it is gone."""
    try:
        node = yield GetData(MASTER, watch=True)
        if node.data == mine and "does-not-know-itself" not in scope.flaws:
            return True
        yield NextEvent()
    except (NoNode, ConnectionLoss):
        pass
    return False


def resign(mine: Any, scope: Scope) -> Generator[Any, Any, None]:
    """Delete the master's node; once an answer was lost, only if it is not the next one's by now."""
    while True:
        try:
            yield Delete(MASTER)
        except ConnectionLoss:
            if "resigns-blindly" in scope.flaws or (yield from is_still_master(mine)):
                continue
        except NoNode:
            pass
        return


def is_still_master(mine: Any) -> Generator[Any, Any, bool]:
    """True if the master's node is still ours."""
    yield from surely(Sync())
    try:
        node = yield from surely(GetData(MASTER))
    except NoNode:
        return False
    return bool(node.data == mine)


model = coordination(
    "election", "Master election by one ephemeral node", run_for_master, lambda _scope: [Node(EPOCH)]
)
must_end(model)
model.assertion(FENCING.name)


@model.invariant(over=pairs, name="MutualExclusion")
def one_master(s: State, a: Id, b: Id) -> bool | because:
    """No two clients are master in sessions that are open."""
    return not_both(s, a, b, LEADS)


flaw(
    model,
    "does-not-know-itself",
    "the node of a write whose answer was lost is taken for another's",
    "Deadlock",
    losses=1,
)
flaw(
    model,
    "knows-its-name",
    "the node of the session before is taken for one's own",
    "MutualExclusion",
    "Kafka before KAFKA-6082",
    resets=1,
)
flaw(
    model,
    "no-fencing",
    "what masters write to does not look at the epoch",
    "Fencing",
    "KAFKA-6082",
    expiries=1,
)
flaw(
    model,
    "resigns-blindly",
    "a deletion whose answer was lost is repeated, and hits the next master's node",
    "MutualExclusion",
    losses=1,
    expiries=1,
)
