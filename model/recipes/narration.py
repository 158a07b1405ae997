"""Requests and their answers in words, for people who read a run."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.requests import WRITES, Create, Multi, NextEvent, Node

if TYPE_CHECKING:
    from zabcheck.checker import Answer, Id
    from zabcheck.model.recipes.tree import Change


def describe_request(who: Id, request: Any) -> str:
    """A request as what a client does."""
    verb, _, rest = str(request).partition(" ")
    return f"{who} {verb}s {rest}".rstrip()


def describe_write(who: Id, request: Any, change: Change) -> str:
    """A write with what has become of it."""
    answer = change.answer
    if answer is None or answer.error:
        return f"{describe_request(who, request)}: {answer.error if answer else change}"
    if isinstance(request, Create):
        request = replace(request, path=answer.value, sequential=False)
    if isinstance(request, Multi):
        return f"{who} does all of this at once: {change}"
    return describe_request(who, request)


def describe_response(answer: Answer, request: Any) -> str:
    """The answer to a request."""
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


def describe_wait(who: Id, request: Any) -> str:
    """The request, or event, at which a client is stuck."""
    return f"{who} waits for an event" if isinstance(request, NextEvent) else f"{who} waits to {request}"
