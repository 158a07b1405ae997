"""The evaluation cache and concurrent row interning do not change results. This file also runs under the sanitizers."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import permutations

import pytest

from tests.checker.agreement import CONFIGURATIONS, agree, native, needs_core
from tests.checker.protocols import Scope, people
from zabcheck.checker import Channel, Model, require

pytestmark = [pytest.mark.slow, needs_core]


@dataclass
class Post:
    height: int = 0
    painted: bool = False


@dataclass
class Fence:
    posts: dict[int, Post]


fence = Model("fence", "steps read more blocks than a tree has classifiers, and some fields only late", Scope)


@fence.initial
def flat(scope: Scope) -> Fence:
    return Fence({i: Post() for i in range(scope.size)})


@fence.transition(over=people)
def lift(s: Fence, i: int) -> None:
    require(s.posts[i].height < 3 and all(post.height >= s.posts[i].height for post in s.posts.values()))
    s.posts[i].height += 1


@fence.transition(over=lambda _: (0, 1))
def paint(s: Fence, i: int) -> None:
    s.posts[i].painted = True


@fence.transition(over=lambda _: permutations(range(3), 2))
def wash(s: Fence, i: int, j: int) -> None:
    require(s.posts[i].height == 2 and s.posts[j].height == 3 and s.posts[j].painted)
    s.posts[j].painted = False


@fence.invariant()
def unfinished(s: Fence) -> bool:
    return any(post.height < 3 for post in s.posts.values()) or not s.posts[0].painted


@pytest.mark.parametrize("narrowed", [0, 14], ids=["all classes", "two classes"], indirect=True)
@pytest.mark.usefixtures("narrowed")
def test_reads_that_no_classifier_covers_are_still_evaluated() -> None:
    result = agree(fence, Scope(6), all_violations=True)
    assert result.distinct_states == (3 * 63 + 1) * 4
    assert result.properties["unfinished"].depth == 1 + 3 * 6 + 1


@dataclass
class Line:
    queues: dict[int, Channel[int]]
    waited: int = 0
    has_sighed: bool = False


line = Model("line", "a projection is first evaluated long after the field's values are interned", Scope)


@line.initial
def empty(_: Scope) -> Line:
    return Line({0: Channel()})


@line.transition(over=people)
def join(s: Line, i: int) -> None:
    require(s.waited > 0 and len(s.queues[0]) < 3)
    s.queues[0].send(i)


@line.transition()
def wait(s: Line) -> None:
    require(0 < s.waited < 5 or (s.waited < 7 and s.queues[0].head == (1 if s.waited else None)))
    s.waited += 1


@line.transition()
def sigh(s: Line) -> None:
    """Revisits the same rows after their evaluations have become cacheable."""
    s.has_sighed = True


def test_rows_with_unevaluated_projections_get_distinct_classes() -> None:
    assert agree(line, Scope(3)).distinct_states == 2 * (1 + 5 * 40 + 2 * 13)


@dataclass
class Dial:
    a: int = 0
    b: int = 0
    c: int = 0
    d: int = 0
    e: int = 0


dial = Model("dial", "each state is a row of its own", Scope)


@dial.initial
def zeros(_: Scope) -> Dial:
    return Dial()


@dial.transition(over=lambda _: list("abcde"))
def turn(s: Dial, wheel: str) -> None:
    setattr(s, wheel, (getattr(s, wheel) + 1) % 10)


@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
def test_row_ids_widen_past_16_bits_during_a_parallel_search(workers: int, store: str) -> None:
    result = native(dial, Scope(), workers=workers, store=store)
    assert (result.distinct_states, result.generated_states, result.depth) == (100_000, 500_001, 46)
