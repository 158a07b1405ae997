"""Per-client status lines for the summary of a recipe's counterexample."""

from typing import TYPE_CHECKING, Any

from zabcheck.checker import Standing
from zabcheck.model.recipes.narration import CRASHED, describe_ending
from zabcheck.model.recipes.requests import NextEvent

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.recipes.service import Client, State


def summarize_client(s: State, c: Id) -> Standing:
    """Describe a client's claims or wait, its ephemeral nodes, and whether its session has expired."""
    client = s.clients[c]
    nodes = " and ".join(
        sorted(str(node.path) for node in s.leader.value.nodes if node.owner and node.owner.client == c)
    )
    activity, owned = _describe_role(client), nodes and f"owns {nodes}"
    role = f"{activity} ({owned})" if activity and owned else activity or owned
    if client.ended == CRASHED:
        return Standing(role, is_implied=True)
    lost = "" if client.open or not role else ", but its session has expired"
    return Standing(role + lost, active=bool(client.beliefs), is_implied=bool(owned) and not activity)


def _describe_role(client: Client) -> str:
    """Describe whether a client has finished, holds claims or waits for an event."""
    if client.ended:
        return describe_ending(client.ended)
    if client.beliefs:
        return " and ".join(sorted(_describe_claim(claim) for claim, _ in client.beliefs))
    return "waits for a watch event" if isinstance(client.task.request, NextEvent) else ""


def _describe_claim(claim: Any) -> str:
    """Describe a recipe's `Belief`, or the name of a resource that user code holds exclusively."""
    return f"holds {claim}" if isinstance(claim, str) else str(claim)
