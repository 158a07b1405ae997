"""A function that uses kazoo, run as far as the messages go that its client has had: a process of the model.

Python cannot copy a running function. To go on from a state, the function is run again from its beginning, with one
message more. Where a client stands is told by its `picture`, not by the messages that led there.
"""

from __future__ import annotations

import linecache
import pickle
import traceback
from collections import deque
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck import testing
from zabcheck.checker import Answer, Process, Task
from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import locate_function
from zabcheck.model.recipes.requests import Event, Use
from zabcheck.testing.kazoo.connection import ModelConnection
from zabcheck.testing.kazoo.patches import EXPECTED_ERRORS, apply_patches
from zabcheck.testing.kazoo.scheduler import (
    Refused,
    Scheduler,
    StateHashable,
    locate_user_call,
    locate_user_line,
    use_scheduler,
)
from zabcheck.testing.kazoo.state_hash import hash_state

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker import Id

TIMEOUT_ERROR = "time is up"
"""The error of a wait that has a time-out."""

FAILURE_PREFIX = "failed:"
"""The beginning of how code has ended that raised anything else."""

MAX_MESSAGES = 200
"""Messages that a client may need to get where it is."""


@dataclass(frozen=True)
class Turn:
    """Several threads can go on; the answer is the name of the one that does."""

    threads: tuple[str, ...]

    def __str__(self) -> str:
        return f"go on with {' or '.join(self.threads)}"


@dataclass(frozen=True)
class Inside(Use):
    """The client is where only one may be."""

    place: str = ""

    def __str__(self) -> str:
        return f"use {self.place}"


@dataclass(frozen=True)
class Idle:
    """No request is under way: the client waits for something to happen."""

    where: str = ""
    """``file:line`` where the function waits"""
    called: str = ""
    """the function of kazoo that it has called"""
    timed: tuple[str, ...] = ()
    """threads that do not wait for ever"""

    def __str__(self) -> str:
        called = self.called.removesuffix(".__enter__")
        return f"go on{' with ' * bool(called)}{called} at {self.where}"


@dataclass(frozen=True)
class Running(Task):
    """A client's code that waits, with what it believes to have for itself."""

    beliefs: frozenset[tuple[str, int]] = frozenset()
    under_way: tuple[Any, ...] = ()
    """all requests that are not answered, in their order"""


class KazooProcess(Process):
    """A function of a `KazooClient` and of a client's name.

    Its answers are tuples of messages that are there before any thread goes on: events, and the answer to the first
    request, or the name of the error that ended a connection or session. To a `Turn`, the answer is the thread's name.
    """

    def __init__(self, function: Callable[[Any, str], object]) -> None:
        super().__init__(function)  # type: ignore[arg-type] # it is no generator

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """The process after an answer. Where it has no picture, it is told apart by how it got there."""
        key = Exact((task.place, answer, *arguments))
        after = self._memoized_steps.get(key)
        if after is None:
            after = self._replay(arguments, (*task.answers, answer), task.request)
            if not after.place:
                after = replace(after, place=(task.place, answer))
            self._memoized_steps[key] = after
        return after

    def _replay(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """The process after all answers; before the last one it must have made the request ``expected``."""
        (me,) = arguments
        threads = Scheduler(int(me.name[1:]))
        with use_scheduler(threads), apply_patches():
            try:
                return _ClientRun(self.function, me, answers, threads).replay(expected)
            except Refused as refused:
                raise refused.error from None
            finally:
                testing.observer = None
                threads.shut_down()


def format_error(error: BaseException) -> str:
    """An error with the line of the user's code that raised it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    where = locate_user_line(frames[-1])
    file, _, number = where.rpartition(":")
    text = str(error) or linecache.getline(file, int(number)).strip()
    return f"{type(error).__name__}: {text} ({Path(file).name}:{number})"


class _ClientRun(StateHashable):
    """One run of a client's function from its beginning."""

    def __init__(self, function: Any, me: Id, answers: tuple[Answer, ...], threads: Scheduler) -> None:
        self._function = function
        self._answers = answers
        self._remaining = deque(answers)
        self._scheduler = threads
        self._entered_sections: list[Inside] = []
        self._held_resources: dict[str, int] = {}
        self._final_task: Task | None = None
        self._connection = ModelConnection(threads)
        self._main = threads.spawn(self._run_main_thread, self._connection.client, me.name)
        testing.observer = self._on_exclusive

    def list_state(self) -> list[Any]:
        """The threads, the connection, and what the client has for itself."""
        return [self._scheduler, self._connection, self._entered_sections, self._held_resources]

    def replay(self, expected: Any) -> Task:
        """The function, when all messages are told."""
        request = self._run_until_blocked()
        while self._remaining:
            answer = self._remaining.popleft()
            if not self._remaining and request != expected:
                raise self._make_nondeterminism_error(request, expected)
            self._deliver(answer.value if isinstance(answer.value, tuple) else (answer,))
            request = self._run_until_blocked()
        if self._final_task:
            return self._final_task
        if len(self._answers) > MAX_MESSAGES:
            raise self._make_error(
                f"still does new things after {MAX_MESSAGES} messages",
                "let it end: ask for one round of what a program repeats",
            )
        seen = hash_state(self)
        under_way = tuple(self._connection.requests)
        return Running(
            request, seen and (seen,), self._answers, frozenset(self._held_resources.items()), under_way
        )

    def _make_nondeterminism_error(self, request: Any, expected: Any) -> Refused:
        """The error of code that has asked for ``expected`` when it was told the same."""
        one, other = str(request), str(expected)
        change = f"wanted to {other} before" if one != other else "had other data before"
        return self._make_error(
            f"does not do the same when it is told the same: it wants to {one}, and {change}",
            "leave out what differs from run to run, and variables outside of the function",
        )

    def _make_error(self, what: str, remedy: str) -> Refused:
        return Refused(f"{self._function.__name__} {what}", remedy, self._main.greenlet.gr_frame)

    def _run_main_thread(self, client: Any, me: str) -> None:
        try:
            value = self._function(client, me)
        except EXPECTED_ERRORS as error:
            self._final_task = Task(None, type(error).__name__)
        except Exception as error:  # noqa: BLE001 - it is what there is to report
            self._final_task = Task(None, f"{FAILURE_PREFIX} {format_error(error)}")
        else:
            kept = self._pickle_result(value)
            self._final_task = Task(kept, "returned", (Answer(kept),))

    def _pickle_result(self, value: Any) -> bytes:
        """The value that the function has returned, as bytes: `after` is given a copy, in any process."""
        try:
            return pickle.dumps(value)
        except Exception:  # noqa: BLE001 - each class has its own way to refuse
            where = locate_function(self._function)
            what = f"{self._function.__name__} returns a {type(value).__name__}, which cannot be kept"
            raise Refused(what, "return data", where=where) from None

    def _deliver(self, messages: tuple[Answer, ...]) -> None:
        """Answers and events that came together are all there before any thread goes on."""
        for message in messages:
            if isinstance(message.value, Event):
                self._connection.deliver_event(message.value)
            elif message.error == "ConnectionLoss":
                self._connection.lose_connection()
            elif message.error == "SessionExpired":
                self._connection.expire_session()
            elif message.error == TIMEOUT_ERROR:
                next(
                    thread for thread in self._scheduler.threads if thread.name == message.value
                ).timed_out = True
            elif self._entered_sections:
                self._entered_sections.pop(0)
            else:
                self._connection.deliver_reply(message)

    def _on_exclusive(self, what: str, shared: bool, comes: bool) -> None:  # noqa: FBT001 - as `exclusive` says it
        self._held_resources.pop(what, None)
        if comes:
            self._held_resources[what] = int(shared)
            self._entered_sections.append(here := Inside(place=what))
            self._scheduler.wait(lambda: here not in self._entered_sections)

    def _run_until_blocked(self) -> Any:
        """Let the threads run until all wait, or it is open which one goes on."""
        while not self._final_task and (ready := self._scheduler.list_runnable()):
            if len(ready) > 1:
                turn = Turn(tuple(thread.name for thread in ready))
                if not self._remaining:
                    return turn
                chosen = self._remaining.popleft().value
                ready = [thread for thread in ready if thread.name == chosen]
                if not ready:
                    raise self._make_nondeterminism_error(turn, chosen)
            self._scheduler.switch_to(ready[0])
            if self._scheduler.user_error:
                self._final_task = Task(None, f"{FAILURE_PREFIX} {format_error(self._scheduler.user_error)}")
        timed = tuple(thread.name for thread in self._scheduler.threads if thread.has_timeout)
        idle = Idle(*locate_user_call(self._main.greenlet.gr_frame), timed)
        return (*self._entered_sections, *self._connection.requests, idle)[0]
