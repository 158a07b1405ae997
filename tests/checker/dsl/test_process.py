"""Processes as values: equal exactly if they go on in the same way."""

from __future__ import annotations

import random
from contextlib import suppress
from functools import reduce
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker import Answer, ContractError, Process, Task

if TYPE_CHECKING:
    from collections.abc import Generator


class Lost(Exception):  # noqa: N818 - as ZooKeeper names its own
    """The values that a process may be told."""


def simple(limit: int) -> Generator[Any, Any, int]:
    """Counts up to a limit; what it was told last does not matter any more."""
    seen = 0
    while seen < limit:
        told = yield "simple"
        seen += told == 1
    return seen


def nested(limit: int) -> Generator[Any, Any, Any]:
    """Waits in loops, expressions, handlers and other generators."""
    kept: list[Any] = []
    for number in range(limit):
        try:
            kept.append([number, (yield "first"), (yield "second")])
        except Lost:
            with suppress(Lost):
                kept = [(yield from simple(1)), (yield "third")]
        if len(kept) > 1:
            kept.pop(0)
    return kept


ANSWERS = (Answer(0), Answer(1), Answer(error="Lost"))


def end_of(process: Process, task: Task, answers: list[Answer]) -> list[Any]:
    """The requests of a process that is given these answers, and its end."""
    seen = [task.request]
    for answer in answers:
        if task.ended:
            break
        task = process.resume(task, answer, 3)
        seen.append((task.request, task.ended))
    return seen


@pytest.mark.parametrize("function", [simple, nested])
def test_equal_tasks_have_the_same_future(function: Any) -> None:
    chance = random.Random(3)
    process = Process(function, (Lost,))
    reached: dict[Task, Task] = {}
    for _ in range(100):
        task = process.begin(3)
        while not task.ended:
            other = reached.setdefault(task, task)
            future = chance.choices(ANSWERS, k=6)
            fresh = Process(function, (Lost,))  # remembers nothing, so that each list of answers is played
            assert end_of(fresh, task, future) == end_of(Process(function, (Lost,)), other, future)
            task = process.resume(task, chance.choice(ANSWERS), 3)
    assert len(reached) < 100


def test_what_is_not_read_again_makes_no_difference() -> None:
    process = Process(simple, (Lost,))
    begun = process.begin(3)
    assert process.resume(begun, Answer(0), 3) == process.resume(begun, Answer(7), 3) == begun
    assert repr(process.resume(begun, Answer(7), 3)) == repr(
        begun
    )  # a counterexample is compared as it is written
    assert process.resume(begun, Answer(1), 3) != begun


def with_a_closure() -> Generator[Any, Any, Any]:
    """Keeps a function that remembers what it was told."""
    told = yield "first"

    def tell() -> Any:
        return told

    yield "second"
    yield tell()


def test_a_function_that_is_kept_is_what_it_remembers() -> None:
    process = Process(with_a_closure)
    one, other = (process.resume(process.begin(), Answer(told)) for told in "ab")
    assert one != other
    assert [process.resume(task, Answer()).request for task in (one, other)] == ["a", "b"]


def endless() -> Generator[Any, Any, None]:
    count = 0
    while True:
        count += yield count


def with_a_file() -> Generator[Any, Any, None]:
    with open(__file__) as file:  # noqa: PTH123 - what it holds is the point
        yield
        file.read()


def test_a_process_that_never_meets_an_old_place_is_refused() -> None:
    process = Process(endless)
    task = process.begin()
    with pytest.raises(
        ContractError, match=r"test_process\.py:\d+: endless waits in a new place even after 400 answers"
    ):
        reduce(process.resume, [Answer(1)] * 500, task)


def test_a_process_that_keeps_what_is_no_value_is_refused() -> None:
    with pytest.raises(
        ContractError, match=r"test_process\.py:\d+: a process keeps a TextIOWrapper while it waits"
    ):
        Process(with_a_file).begin()
