"""Master election recipe: the client that creates ``/master`` wins, and the others watch for its deletion.

A paused master may resume after its session has expired. Each master therefore uses the version of ``/epoch`` as a
fencing token, and the protected resource rejects older tokens.
"""

from collections.abc import Generator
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
    from zabcheck.checker import Id, because

MASTER = "/master"
EPOCH = "/epoch"
LEADS = Belief("is the master", MASTER)


def serve(me: Id, scope: Scope) -> Generator[Any, Any]:
    """Become master, write once to the protected resource, and resign."""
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
    """Wait until this client owns ``/master``. Return the node's data, which identifies it after a lost response."""
    mine = me if "knows-its-name" in scope.flaws else (yield MySession())
    while True:
        try:
            yield Create(MASTER, mine, ephemeral=True)
        except ConnectionLoss:
            continue
        except NodeExists:
            if (yield from is_mine(mine, scope)):
                return mine
        else:
            return mine


def is_mine(mine: Any, scope: Scope) -> Generator[Any, Any, bool]:
    """Return true if this client owns ``/master``; otherwise wait for the node's deletion and return false."""
    try:
        node = yield GetData(MASTER, watch=True)
        if node.data == mine and "does-not-know-itself" not in scope.flaws:
            return True
        yield NextEvent()
    except NoNode, ConnectionLoss:
        pass
    return False


def resign(mine: Any, scope: Scope) -> Generator[Any, Any]:
    """Delete ``/master``. After a lost response, retry only if the node still belongs to this client."""
    while True:
        try:
            yield Delete(MASTER)
        except ConnectionLoss:
            if "resigns-blindly" in scope.flaws or (yield from is_left(mine)):
                continue
        except NoNode:
            pass
        return


def is_left(mine: Any) -> Generator[Any, Any, bool]:
    """Sync, then return whether ``/master`` still holds this client's data."""
    yield from surely(Sync())
    try:
        node = yield from surely(GetData(MASTER))
    except NoNode:
        return False
    return bool(node.data == mine)


model = coordination(
    "election",
    "Master election among clients (not FastLeaderElection)",
    serve,
    lambda _scope: [Node(EPOCH)],
)
must_end(model)
model.assertion(FENCING.name)


@model.invariant(over=pairs, name="MutualExclusion")
def one_master(s: State, a: Id, b: Id) -> bool | because:
    """No two clients with open sessions are master."""
    return not_both(s, a, b, LEADS)


flaw(
    model,
    "does-not-know-itself",
    "after a lost response, a client does not recognize the znode that it created",
    "Deadlock",
    losses=1,
)
flaw(
    model,
    "knows-its-name",
    "a client treats the znode of its previous session as its own",
    "MutualExclusion",
    "Kafka before KAFKA-6082",
    resets=1,
)
flaw(
    model,
    "no-fencing",
    "the protected resource does not check the master's epoch",
    "Fencing",
    "KAFKA-6082",
    expiries=1,
)
flaw(
    model,
    "resigns-blindly",
    "a client retries a delete after a lost response, and removes the next master's znode",
    "MutualExclusion",
    losses=1,
    expiries=1,
)
