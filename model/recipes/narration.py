"""Descriptions of client requests and responses for counterexample steps."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import WRITES, Create, Multi, NextEvent, Node

if TYPE_CHECKING:
    from zabcheck.checker import Answer, Id
    from zabcheck.model.recipes.tree import Change


def describe_request(client: Id, request: Any) -> str:
    """Describe a request as a client's action, such as ``c1 creates /lock``."""
    verb, _, rest = str(request).partition(" ")
    return f"{client} {verb}s {rest}".rstrip()


def describe_write(client: Id, request: Any, change: Change) -> str:
    """Describe a write together with its outcome."""
    answer = change.answer
    if answer is None or answer.error:
        return f"{describe_request(client, request)}: {answer.error if answer else change}"
    if isinstance(request, Create):
        request = replace(request, path=answer.value, sequential=False)
    if isinstance(request, Multi):
        return f"{client} does all of this at once: {change}"
    return describe_request(client, request)


def describe_response(answer: Answer, request: Any) -> str:
    value = answer.value
    if answer.error:
        return answer.error
    if isinstance(request, WRITES):
        return "done"
    if isinstance(value, frozenset):
        return ", ".join(sorted(str(path).rpartition("/")[2] for path in value)) or "it has no children"
    if isinstance(value, Node):
        return "it is there" if value.data == "" else str(value.data)
    return "it is not there"


def describe_wait(client: Id, request: Any) -> str:
    """Describe the request or event on which a client is blocked."""
    return (
        f"{client} waits for an event" if isinstance(request, NextEvent) else f"{client} waits to {request}"
    )
