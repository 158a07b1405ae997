"""Publish/subscribe recipe: c1 changes a configuration value, and the other clients track the changes.

A watch event carries no data, so a subscriber reads the node again and sets the next watch in the same request.
"""

from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because, option
from zabcheck.model.recipes.requests import (
    BadVersion,
    Belief,
    ConnectionLoss,
    Create,
    Delete,
    Exists,
    GetData,
    Multi,
    NextEvent,
    Node,
    Say,
    SessionExpired,
    SetData,
)
from zabcheck.model.recipes.service import Scope, State, clients, coordination, flaw, said

if TYPE_CHECKING:
    from zabcheck.checker import Id

DATABASE = "/database"
USES = Belief("uses the configuration", DATABASE, "LastValue")


@dataclass(frozen=True)
class Changes(Scope):
    """The scope of the configuration recipe."""

    changes: int = option(2, "number of configuration changes to publish", minimum=1)


def take_part(me: Id, scope: Changes) -> Generator[Any, Any]:
    """Run the first client as the publisher, and the others as subscribers."""
    yield from publish(scope) if me == clients(scope)[0] else follow(scope)


def publish(scope: Changes) -> Generator[Any, Any]:
    """Write the values 1, 2, ... Conditional writes prevent a duplicate after a lost response."""
    version = 0
    while version < scope.changes:
        try:
            if "compares-versions" in scope.flaws:  # a recreated node restarts at version 0
                yield Multi((Delete(DATABASE), Create(DATABASE, version + 1)))
                version += 1
            else:
                version = yield SetData(DATABASE, version + 1, version)
        except BadVersion:
            version += 1
        except ConnectionLoss, SessionExpired:
            continue


def follow(scope: Changes) -> Generator[Any, Any]:
    """Read and watch the configuration forever, and report each value in use."""
    version = -1
    while True:
        try:
            node = yield GetData(DATABASE, watch="watches-after-reading" not in scope.flaws)
            if "compares-versions" not in scope.flaws or node.version > version:
                version = node.version
                yield Say(USES, int(node.data))
            if "watches-after-reading" in scope.flaws:
                yield Exists(DATABASE, watch=True)
            yield NextEvent()
        except ConnectionLoss:
            if "forgets-watches" in scope.flaws:
                return
        except SessionExpired:
            if "forgets-watches" in scope.flaws:
                return


model = coordination(
    "configuration",
    "Publish/subscribe: clients track a changing configuration",
    take_part,
    lambda _scope: [Node(DATABASE, 0)],
    scope=Changes,
    alike=lambda scope: clients(scope)[1:],
)


def list_subscribers(scope: Any) -> tuple[Id, ...]:
    return clients(scope)[1:]


def is_current(s: State, c: Id) -> bool | because:
    """Every subscriber eventually uses the last published value."""
    last = s.leader.data(DATABASE)
    used = said(s, c, USES)
    return used == last or because(f"{c} keeps using configuration {used}, but the latest is {last}")


@model.final
def all_current(s: State) -> bool | because:
    """In a terminal state, every subscriber uses the last published value."""
    return next((answer for c in list_subscribers(s.scope) if not (answer := is_current(s, c))), True)


model.eventually(over=list_subscribers, name="LastValue")(is_current)


@model.step_property(over=list_subscribers, name="NoWayBack")
def never_regresses(before: State, after: State, c: Id) -> bool:
    """No subscriber returns to an older configuration."""
    old, new = said(before, c, USES), said(after, c, USES)
    return old is None or (new is not None and new >= old)


flaw(
    model,
    "watches-after-reading",
    "a subscriber reads the znode and sets the watch in separate requests",
    "Deadlock",
    "watchconf 5",
)
flaw(
    model,
    "forgets-watches",
    "a subscriber does not set its watch again after a connection loss or session expiry",
    "Deadlock",
    "kazoo 29, kazoo 257",
    losses=1,
)
flaw(
    model,
    "compares-versions",
    "a subscriber ignores lower versions, although a recreated znode restarts at version 0",
    "Deadlock",
    "CURATOR-391",
)
