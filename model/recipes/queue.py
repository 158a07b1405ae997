"""FIFO queue recipe: each client creates a sequential ephemeral node, and is served when its node is first.

The steps are those of the lock recipe. The additional property is that no client is overtaken.
"""

from collections.abc import Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because
from zabcheck.model.recipes.lock import FOLDER, acquire, release
from zabcheck.model.recipes.requests import Belief, Node, Say, SessionExpired
from zabcheck.model.recipes.service import Scope, State, clients, coordination, flaw, must_end, said

if TYPE_CHECKING:
    from zabcheck.checker import Id

SERVED = Belief("has been served", FOLDER, "FirstInFirstOut")


def line_up(me: Id, scope: Scope) -> Generator[Any, Any]:
    """Join the queue, wait to be served, and leave."""
    mine = yield from acquire(me, scope)
    yield Say(SERVED, mine.number)
    with suppress(SessionExpired):
        yield from release(mine, scope)


model = coordination(
    "queue", "FIFO queue: clients are served in order of arrival", line_up, lambda _scope: [Node(FOLDER)]
)
must_end(model)


@model.step_property(over=clients, name="FirstInFirstOut")
def in_order(before: State, after: State, c: Id) -> bool | because:
    """No client with an open session is served after a client that joined later."""
    mine = said(after, c, SERVED)
    if mine is None or said(before, c, SERVED) is not None or not after.clients[c].open:
        return True
    later = [str(d) for d in after.clients if d != c and (said(before, d, SERVED) or -1) > mine]
    return because(f"{c} is served after {' and '.join(later)}, which joined later") if later else True


flaw(
    model, "as-taught", "a client waits for its predecessor without checking that it still exists", "Deadlock"
)
flaw(
    model,
    "orders-by-name",
    "znodes are sorted by name instead of by sequence number",
    "FirstInFirstOut",
    "ZOOKEEPER-2931",
)
