"""Naming recipe: sequential nodes yield unique numbers as long as their parent is never deleted."""

from collections.abc import Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because
from zabcheck.model.recipes.requests import (
    Belief,
    Child,
    ConnectionLoss,
    Create,
    Delete,
    GetChildren,
    Node,
    NodeExists,
    NoNode,
    NotEmpty,
    Numbered,
    Say,
    SessionExpired,
)
from zabcheck.model.recipes.service import Scope, State, coordination, flaw, must_end, pairs, said
from zabcheck.model.recipes.tree import LAST

if TYPE_CHECKING:
    from zabcheck.checker import Id

FOLDER = "/jobs"
NAMED = Belief("has a name", FOLDER, "UniqueNames")


def name_a_job(_me: Id, scope: Scope) -> Generator[Any, Any]:
    """Create a sequential node and claim its number. A lost response leaves one number unused."""
    while True:
        try:
            job = yield Create(Child(FOLDER, "job"), sequential=True)
            break
        except ConnectionLoss, SessionExpired:
            continue
        except NoNode:
            yield from make_folder()
    yield Say(NAMED, job.number)
    if scope.flaws:
        yield from tidy_up(job, scope)


def make_folder() -> Generator[Any, Any]:
    """Recreate the parent node, ignoring failures."""
    with suppress(NodeExists, ConnectionLoss, SessionExpired):
        yield Create(FOLDER)


def tidy_up(job: Numbered, scope: Scope) -> Generator[Any, Any]:
    """Delete the job's node. The flaw ``tidies-up`` also deletes the empty parent, like a container node."""
    with suppress(NoNode, NotEmpty, ConnectionLoss, SessionExpired):
        yield Delete(job)
        if "tidies-up" in scope.flaws and not (yield GetChildren(FOLDER)):
            yield Delete(FOLDER)


model = coordination(
    "naming", "Unique names from sequential znodes", name_a_job, lambda _scope: [Node(FOLDER)]
)
must_end(model)


@model.invariant(over=pairs, name="UniqueNames")
def unique(s: State, a: Id, b: Id) -> bool | because:
    """No two clients got the same name."""
    one = said(s, a, NAMED)
    return one is None or one != said(s, b, NAMED) or because(f"{a} and {b} both have the name job-{one}")


flaw(
    model,
    "tidies-up",
    "the empty parent znode is deleted, which resets its sequence counter",
    "UniqueNames",
)
flaw(
    model,
    "counter-at-limit",
    "the parent's sequence counter reaches 2147483647, so a deleted znode's name is reused",
    "UniqueNames",
    "ZOOKEEPER-3249",
    earlier=LAST,
)
