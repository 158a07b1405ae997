"""The first things told of a run of clients: who holds what, with which nodes, and whether its session still counts."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker import Standing
from zabcheck.model.recipes.requests import NextEvent

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.recipes.service import Client, State


def summarize_client(s: State, c: Id) -> Standing:
    """The belief of a client, or the event that it waits for, and the nodes that its sessions keep."""
    client = s.clients[c]
    nodes = " and ".join(
        sorted(str(node.path) for node in s.leader.value.nodes if node.owner and node.owner.client == c)
    )
    role = (
        " with ".join(filter(None, (_describe_role(client), nodes)))
        if _describe_role(client)
        else nodes and f"has {nodes}"
    )
    lost = "" if client.open or not role else ", but its session is over"
    return Standing(role + lost, active=bool(client.beliefs))


def _describe_role(client: Client) -> str:
    if client.ended:
        return "is done" if client.ended == "returned" else f"has failed: {client.ended}"
    if client.beliefs:
        return " and ".join(sorted(_describe_claim(what) for what, _ in client.beliefs))
    return "waits for an event" if isinstance(client.task.request, NextEvent) else ""


def _describe_claim(what: Any) -> str:
    """A belief of a recipe, or the name of what a user's own code has for itself."""
    return f"has {what}" if isinstance(what, str) else str(what)
