"""Distributed lock recipe without the herd effect: each client watches only its predecessor.

In a trace, ``/lock/c1.1-0`` is the znode of client ``c1``, session 1, with sequence number 0.
"""

from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import (
    Belief,
    Child,
    ConnectionLoss,
    Create,
    Delete,
    Exists,
    GetChildren,
    MySession,
    NextEvent,
    Node,
    NoNode,
    Numbered,
    Say,
    SessionExpired,
    Sync,
    Unsay,
    Use,
)
from zabcheck.model.recipes.service import (
    FENCING,
    NO_HERD,
    Scope,
    State,
    coordination,
    flaw,
    must_end,
    not_both,
    pairs,
)
from zabcheck.model.recipes.tree import LAST

if TYPE_CHECKING:
    from zabcheck.checker import Id, because

FOLDER = "/lock"
HOLDS = Belief("holds the lock", FOLDER)


def lock(me: Id, scope: Scope) -> Generator[Any, Any]:
    """Acquire the lock, use the protected resource with a fencing token, and release the lock."""
    mine = yield from acquire(me, scope)
    try:
        yield Say(HOLDS, mine.number)
        yield Use(-1 if "no-fencing" in scope.flaws else mine.number)
        yield Unsay(HOLDS)
        yield from release(mine, scope)
    except SessionExpired:
        yield Unsay(HOLDS)


def is_before(node: Numbered, other: Numbered, scope: Scope) -> bool:
    """Return whether ``node`` was created before ``other``. Valid until the parent's counter reaches `LAST`."""
    if "orders-by-name" in scope.flaws:
        return str(node) < str(other)
    return node.number < other.number


def acquire(
    me: Id, scope: Scope, kind: str = "", is_ahead: Callable[[Numbered, Numbered, Any], bool] = is_before
) -> Generator[Any, Any, Numbered]:
    """Wait for the lock and return the client's lock node. Start over if the session expires.

    ``is_ahead(other, mine, scope)`` returns whether this client must wait for the node ``other``.
    """
    while True:
        try:
            name = me if "adopts-old-node" in scope.flaws else (yield MySession())
            mine = yield from queue_up(Child(FOLDER, (kind, name) if kind else name), scope)
            yield from wait_for_turn(mine, scope, is_ahead)
        except SessionExpired:
            continue
        return mine


def queue_up(path: Child, scope: Scope) -> Generator[Any, Any, Numbered]:
    """Create exactly one sequential ephemeral node, looking for it by its label after a connection loss."""
    while True:
        try:
            made: Numbered = yield Create(path, ephemeral=True, sequential=True)
        except ConnectionLoss:
            if "gives-up" in scope.flaws:
                raise
        else:
            return made
        if "creates-again" not in scope.flaws and (found := (yield from find(path, scope))):
            return found


def find(path: Child, scope: Scope) -> Generator[Any, Any, Numbered | None]:
    """Return the lock node with the label of ``path``, if a create whose response was lost succeeded."""
    while True:
        try:
            if "finds-without-sync" not in scope.flaws:
                yield Sync()
            nodes = yield GetChildren(FOLDER)
            return next((node for node in nodes if node.label == path.label), None)
        except ConnectionLoss:
            continue


def wait_for_turn(
    mine: Numbered, scope: Scope, is_ahead: Callable[[Numbered, Numbered, Any], bool]
) -> Generator[Any, Any]:
    """Watch the immediate predecessor until no node is ahead of ``mine``."""
    while True:
        try:
            nodes = yield GetChildren(FOLDER, watch="herd" in scope.flaws)
            if mine not in nodes:
                raise SessionExpired
            ahead = [node for node in nodes if node != mine and is_ahead(node, mine, scope)]
            if not ahead:
                return
            last = next(node for node in ahead if not any(is_before(node, other, scope) for other in ahead))
            if "herd" in scope.flaws or (yield Exists(last, watch=True)) or "as-taught" in scope.flaws:
                yield NextEvent()
        except ConnectionLoss:
            if "gives-up" in scope.flaws:
                raise


def release(mine: Numbered, scope: Scope) -> Generator[Any, Any]:
    """Delete the lock node, retrying after a connection loss."""
    while True:
        try:
            yield Delete(mine)
        except NoNode:
            return
        except ConnectionLoss:
            if "gives-up" in scope.flaws:
                raise
        else:
            return


model = coordination(
    "lock",
    "Distributed lock: each client watches its predecessor",
    lock,
    lambda _scope: [Node(FOLDER)],
)
must_end(model)
model.assertion(FENCING.name)
model.assertion(NO_HERD.name)


@model.invariant(over=pairs, name="MutualExclusion")
def exclusive(s: State, a: Id, b: Id) -> bool | because:
    """No two clients with open sessions hold the lock."""
    return not_both(s, a, b, HOLDS)


flaw(
    model, "as-taught", "a client waits for its predecessor without checking that it still exists", "Deadlock"
)
flaw(model, "herd", "every client watches the parent znode, so each release wakes all", "NoHerd", clients=3)
flaw(
    model,
    "gives-up",
    "a client gives up after a connection loss and leaves its znode behind",
    "Deadlock",
    "CURATOR-45",
    losses=1,
)
flaw(
    model,
    "creates-again",
    "a client creates a second znode after a connection loss",
    "Deadlock",
    "zk-ruby 54",
    losses=1,
)
flaw(
    model,
    "finds-without-sync",
    "after a connection loss, a client looks for its znode without sync, misses it, and creates another",
    "Deadlock",
    "CURATOR-264; kazoo 2.11",
    losses=1,
)
flaw(
    model,
    "no-fencing",
    "the protected resource accepts writes without a fencing token",
    "Fencing",
    FENCING.source,
    expiries=1,
)
flaw(
    model,
    "counter-at-limit",
    "the parent's sequence counter reaches 2147483647, so all further znodes get the same number",
    "MutualExclusion",
    "ZOOKEEPER-3249",
    earlier=LAST,
)
flaw(
    model,
    "orders-by-name",
    "znodes are sorted by name instead of by sequence number",
    "MutualExclusion",
    "ZOOKEEPER-2931",
)
flaw(
    model,
    "adopts-old-node",
    "a client adopts the znode of its previous session, which is deleted when that session expires",
    "MutualExclusion",
    "CURATOR-498",
    losses=1,
    resets=1,
)
