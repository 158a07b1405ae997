"""Read/write lock recipe: a reader waits for earlier writers, and a writer waits for all earlier clients."""

from collections.abc import Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.checker import because, option
from zabcheck.model.recipes.lock import FOLDER, acquire, is_before, release
from zabcheck.model.recipes.requests import Belief, Node, Numbered, Say, SessionExpired, Unsay, Use
from zabcheck.model.recipes.service import (
    Scope,
    State,
    believes,
    clients,
    coordination,
    flaw,
    must_end,
    pairs,
)

if TYPE_CHECKING:
    from zabcheck.checker import Id

READS = Belief("reads", FOLDER, shared=True)
WRITES = Belief("writes", FOLDER)


@dataclass(frozen=True)
class Readers(Scope):
    """The scope of the read/write lock recipe."""

    readers: int = option(1, "number of clients that read; the others write", minimum=0)


def list_readers(scope: Any) -> tuple[Id, ...]:
    return clients(scope)[: scope.readers]


def list_writers(scope: Any) -> tuple[Id, ...]:
    return clients(scope)[scope.readers :]


def work(me: Id, scope: Readers) -> Generator[Any, Any]:
    """Acquire the lock as a reader or writer, use the protected resource, and release the lock."""
    belief = READS if me in list_readers(scope) else WRITES
    mine = yield from acquire(me, scope, belief.text, is_ahead)
    try:
        yield Say(belief, mine.number)
        yield Use(mine.number)
        yield Unsay(belief)
        yield from release(mine, scope)
    except SessionExpired:
        yield Unsay(belief)


def is_ahead(other: Numbered, mine: Numbered, scope: Readers) -> bool:
    """Return whether ``other`` blocks ``mine``: it is earlier, and at least one of the two is a writer."""
    if "waits-for-later-writers" in scope.flaws and other.label[0] == WRITES.text:
        return True
    return is_before(other, mine, scope) and WRITES.text in (other.label[0], mine.label[0])


model = coordination(
    "shared-lock",
    "Read/write lock: a reader waits only for earlier writers",
    work,
    lambda _scope: [Node(FOLDER)],
    scope=Readers,
    alike=list_writers,
)
must_end(model)


def list_conflicting_pairs(scope: Any) -> list[tuple[Id, Id]]:
    """Return every pair of a writer and another client."""
    return [(a, b) for a in list_writers(scope) for b in clients(scope) if a != b]


@model.invariant(over=list_conflicting_pairs, name="MutualExclusion")
def exclusive(s: State, writer: Id, other: Id) -> bool | because:
    """No client with an open session reads or writes while another client writes."""
    if not believes(s, writer, WRITES):
        return True
    conflict = next((claim for claim in (READS, WRITES) if believes(s, other, claim)), None)
    return conflict is None or because(f"{writer} {WRITES} while {other} {conflict}")


@model.goal(over=pairs, name="ReadersShare", needs={"readers": 2})
def readers_share(s: State, a: Id, b: Id) -> bool:
    """Two clients read at once."""
    return believes(s, a, READS) and believes(s, b, READS)


flaw(
    model,
    "waits-for-later-writers",
    "a reader also waits for writers that arrived later",
    "Deadlock",
    "kazoo 649",
)
