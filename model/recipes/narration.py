"""Descriptions of client requests and responses for counterexample steps.

The ``str`` of a request or event is its form in a rendered state. ``zabcheck replay`` compares that form with stored
traces, so it must stay stable; the wording of steps is here instead.
"""

from dataclasses import replace
from functools import singledispatch
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import (
    READS,
    WRITES,
    Create,
    Event,
    Exists,
    GetChildren,
    GetData,
    Multi,
    NextEvent,
    Node,
    Rest,
    Use,
)

if TYPE_CHECKING:
    from zabcheck.checker import Answer, Id
    from zabcheck.model.recipes.requests import Belief
    from zabcheck.model.recipes.tree import Change

# Starts the final state of a client that raised an unexpected exception.
FAILURE_PREFIX = "failed:"
# The value of `Client.ended` after a crash.
CRASHED = "crashed"

# Watcher.Event.EventType, by `Event.kind`.
EVENT_TYPE_NAMES = {
    "created": "NodeCreated",
    "deleted": "NodeDeleted",
    "changed": "NodeDataChanged",
    "children": "NodeChildrenChanged",
}


@singledispatch
def format_request(request: object) -> str:
    """Return a request as an imperative phrase, such as ``create /lock``. Other modules register their own requests."""
    match request:
        case Exists(path, watch):
            return f"check whether {path or '/'} exists{' (with a watch)' * watch}"
        case GetData(path, watch):
            return f"read {path or '/'}{' (with a watch)' * watch}"
        case GetChildren(path, watch):
            return f"list the children of {path or '/'}{' (with a watch)' * watch}"
        case Multi(operations):
            return f"run a multi ({', '.join(map(str, operations))})"
        case NextEvent():
            return "wait for a watch event"
        case Rest():
            return "sleep between polls"
        case Use(token):
            return f"use the protected resource{f' with fencing token {token}' * (token >= 0)}"
    return str(request)


def describe_request(client: Id, request: Any) -> str:
    """Describe a request as a client's action, such as ``c1 creates /lock``."""
    verb, _, rest = format_request(request).partition(" ")
    return f"{client} {verb}s {rest}".rstrip()


def describe_write(client: Id, request: Any, change: Change) -> str:
    """Describe a write together with its outcome."""
    answer = change.answer
    if answer and answer.error:
        return f"{client} fails to {format_request(request)} ({answer.error})"
    if answer and isinstance(request, Create):
        request = replace(request, path=answer.value, sequential=False)
    return describe_request(client, request)


def describe_response(answer: Answer, request: Any) -> str:
    value = answer.value
    if answer.error:
        return answer.error
    if isinstance(request, WRITES):
        return "OK"
    if isinstance(value, frozenset):
        return ", ".join(sorted(str(path).rpartition("/")[2] for path in value)) or "none"
    if isinstance(value, Node):
        return "found" if isinstance(request, Exists) else str(value.data) or "empty data"
    return "not found"


def describe_reply(client: Id, request: Any, answer: Answer) -> str:
    """Describe the arrival of the response to a write."""
    return f"{client} receives the response {describe_response(answer, request)}"


def describe_connection_loss(client: Id, request: Any) -> str:
    """Describe a connection loss while a client is blocked on ``request``."""
    if isinstance(request, (*READS, *WRITES)):
        return (
            f"{client} loses its connection and gets no response to its request to {format_request(request)}"
        )
    return f"{client} loses its connection and its watches"


def format_event(event: Event) -> str:
    """Return a watch event with ZooKeeper's name for its type, such as ``NodeDeleted for /lock``."""
    return f"{EVENT_TYPE_NAMES[event.kind]} for {event.path or '/'}"


def describe_wait(client: Id, request: Any) -> str:
    """Describe the request or event on which a client is blocked."""
    action = format_request(request)
    return describe_request(client, request) if action.startswith("wait ") else f"{client} waits to {action}"


def describe_withdrawal(client: Id, claim: Belief) -> str:
    """Describe the end of a claim, such as ``c1 no longer holds the lock`` or ``c1 is no longer the master``."""
    verb, _, rest = claim.text.partition(" ")
    return f"{client} is no longer {rest}" if verb == "is" else f"{client} no longer {claim}"


def describe_ending(ended: str) -> str:
    """Return a predicate that says how a client finished, given `Client.ended`."""
    if ended == "returned":
        return "has finished"
    if ended == CRASHED:
        return "has crashed"
    return f"has failed with {ended.removeprefix(FAILURE_PREFIX).strip()}"
