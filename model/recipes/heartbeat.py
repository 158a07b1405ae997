"""Failure detection by heartbeats, for the collectors recipe.

A collector periodically writes to its persistent status node. The coordinator reads the node's version, sleeps for one
window, and marks the node as dead with a write that is conditional on that version. The write fails if there was a
heartbeat meanwhile, so neither synchronized clocks nor fresh reads are needed. A later heartbeat overwrites the mark.

The number of heartbeats is bounded. The last one stands for a collector that stays on time forever: without that
assumption, every live collector would end up declared dead. A reliable collector starts with its last heartbeat.
"""

from collections.abc import Generator
from contextlib import suppress
from typing import Any

from zabcheck.model.recipes.requests import BadVersion, GetData, Node, NoNode, SetData

LAST_HEARTBEAT = "last heartbeat"
DEAD_PREFIX = "dead since version "


def make_heartbeat(status: str, remaining: int) -> SetData:
    """Return the write of a heartbeat, after which ``remaining`` others follow."""
    return SetData(status, "heartbeat" if remaining else LAST_HEARTBEAT)


def parse_dead_mark(node: Node) -> int | None:
    """Return the version at which the coordinator found a status node silent, or ``None`` if it is not marked dead."""
    return int(node.data.removeprefix(DEAD_PREFIX)) if node.data.startswith(DEAD_PREFIX) else None


def read_live_status(status: str) -> Generator[Any, Any, Node | None]:
    """Return a status node, or ``None`` if it is missing or marked dead."""
    try:
        node: Node = yield GetData(status)
    except NoNode:
        return None
    return node if parse_dead_mark(node) is None else None


def mark_dead_if_silent(status: str, version: int, scope: Any) -> Generator[Any, Any]:
    """Mark a status node as dead, unless it has changed since ``version``."""
    if "trusts-stale-heartbeat" not in scope.flaws:
        with suppress(BadVersion):
            yield SetData(status, f"{DEAD_PREFIX}{version}", version)
    elif (yield GetData(status)).version == version:
        yield SetData(status, f"{DEAD_PREFIX}{version}")
