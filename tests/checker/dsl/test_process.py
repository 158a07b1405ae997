"""Suspended generators as values: equal tasks must behave identically."""

from __future__ import annotations

import random
from contextlib import suppress
from functools import reduce
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import mask_line_numbers
from zabcheck.checker import Answer, ContractError, Process, Task

if TYPE_CHECKING:
    from collections.abc import Generator


class Lost(Exception):  # noqa: N818 - named like ZooKeeper's errors
    """An error that is raised into a process."""


def simple(limit: int) -> Generator[Any, Any, int]:
    """Count up to a limit. The previous answer is a dead variable at the ``yield``."""
    seen = 0
    while seen < limit:
        answer = yield "simple"
        seen += answer == 1
    return seen


def nested(limit: int) -> Generator[Any, Any, Any]:
    """Yield inside loops, expressions, exception handlers and nested generators."""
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


def collect_requests(process: Process, task: Task, answers: list[Answer]) -> list[Any]:
    """Return the requests that a task makes when it receives ``answers``."""
    seen = [task.request]
    for answer in answers:
        if task.ended:
            break
        task = process.resume(task, answer, 3)
        seen.append((task.request, task.ended))
    return seen


@pytest.mark.slow
@pytest.mark.parametrize("function", [simple, nested])
def test_equal_tasks_have_the_same_future(function: Any) -> None:
    rng = random.Random(3)
    process = Process(function, (Lost,))
    reached: dict[Task, Task] = {}
    for _ in range(100):
        task = process.begin(3)
        while not task.ended:
            other = reached.setdefault(task, task)
            future = rng.choices(ANSWERS, k=6)
            fresh = Process(function, (Lost,))  # has no memoized steps, so both histories are replayed
            assert collect_requests(fresh, task, future) == collect_requests(
                Process(function, (Lost,)), other, future
            )
            task = process.resume(task, rng.choice(ANSWERS), 3)
    assert len(reached) < 100


def test_dead_variables_do_not_distinguish_tasks() -> None:
    process = Process(simple, (Lost,))
    begun = process.begin(3)
    assert process.resume(begun, Answer(0), 3) == process.resume(begun, Answer(7), 3) == begun
    # Stored counterexamples are compared by their rendered values.
    assert repr(process.resume(begun, Answer(7), 3)) == repr(begun)
    assert process.resume(begun, Answer(1), 3) != begun


def with_a_closure() -> Generator[Any, Any, Any]:
    """Keep a closure over the first answer."""
    answer = yield "first"

    def get_answer() -> Any:
        return answer

    yield "second"
    yield get_answer()


def test_closure_contents_distinguish_tasks() -> None:
    process = Process(with_a_closure)
    one, other = (process.resume(process.begin(), Answer(answer)) for answer in "ab")
    assert one != other
    assert [process.resume(task, Answer()).request for task in (one, other)] == ["a", "b"]


def endless() -> Generator[Any, Any]:
    count = 0
    while True:
        count += yield count


def with_a_file() -> Generator[Any, Any]:
    with open(__file__) as file:  # noqa: PTH123 - the open file is under test
        yield
        file.read()


def test_rejects_a_process_with_unbounded_state(golden: Any) -> None:
    process = Process(endless)
    task = process.begin()
    with pytest.raises(ContractError) as raised:
        reduce(process.resume, [Answer(1)] * 500, task)
    golden(mask_line_numbers(raised.value))


def test_rejects_a_process_that_holds_an_open_file(golden: Any) -> None:
    with pytest.raises(ContractError) as raised:
        Process(with_a_file).begin()
    golden(mask_line_numbers(raised.value))
