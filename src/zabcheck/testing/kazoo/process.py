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
from zabcheck.checker.errors import line_of
from zabcheck.model.recipes.requests import Event, Use
from zabcheck.testing.kazoo.connection import Connection
from zabcheck.testing.kazoo.patches import TROUBLE, surroundings
from zabcheck.testing.kazoo.scheduler import Pictured, Refused, Scheduler, line, place, run_with
from zabcheck.testing.kazoo.state_hash import picture

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker import Id

TIME_IS_UP = "time is up"
"""The error of a wait that has a time-out."""

FAILED = "failed:"
"""The beginning of how code has ended that raised anything else."""

LONGEST = 200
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


class Code(Process):
    """A function of a `KazooClient` and of a client's name.

    Its answers are tuples of messages that are there before any thread goes on: events, and the answer to the first
    request, or the name of the error that ended a connection or session. To a `Turn`, the answer is the thread's name.
    """

    def __init__(self, function: Callable[[Any, str], object]) -> None:
        super().__init__(function)  # type: ignore[arg-type] # it is no generator

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """The process after an answer. Where it has no picture, it is told apart by how it got there."""
        key = Exact((task.place, answer, *arguments))
        after = self._known.get(key)
        if after is None:
            after = self._play(arguments, (*task.answers, answer), task.request)
            if not after.place:
                after = replace(after, place=(task.place, answer))
            self._known[key] = after
        return after

    def _play(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """The process after all answers; before the last one it must have made the request ``expected``."""
        (me,) = arguments
        threads = Scheduler(int(me.name[1:]))
        with run_with(threads), surroundings():
            try:
                return _Run(self.function, me, answers, threads).task(expected)
            except Refused as refused:
                raise refused.error from None
            finally:
                testing.observer = None
                threads.clear()


def shown(error: BaseException) -> str:
    """An error with the line of the user's code that raised it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    where = line(frames[-1])
    file, _, number = where.rpartition(":")
    text = str(error) or linecache.getline(file, int(number)).strip()
    return f"{type(error).__name__}: {text} ({Path(file).name}:{number})"


class _Run(Pictured):
    """One run of a client's function from its beginning."""

    def __init__(self, function: Any, me: Id, answers: tuple[Answer, ...], threads: Scheduler) -> None:
        self._function = function
        self._answers = answers
        self._left = deque(answers)
        self._threads = threads
        self._places: list[Inside] = []
        self._beliefs: dict[str, int] = {}
        self._end: Task | None = None
        self._connection = Connection(threads)
        self._main = threads.spawn(self._work, self._connection.client, me.name)
        testing.observer = self._entered

    def ahead(self) -> list[Any]:
        """The threads, the connection, and what the client has for itself."""
        return [self._threads, self._connection, self._places, self._beliefs]

    def task(self, expected: Any) -> Task:
        """The function, when all messages are told."""
        request = self._next()
        while self._left:
            answer = self._left.popleft()
            if not self._left and request != expected:
                raise self._differs(request, expected)
            self._tell(answer.value if isinstance(answer.value, tuple) else (answer,))
            request = self._next()
        if self._end:
            return self._end
        if len(self._answers) > LONGEST:
            raise self._refused(
                f"still does new things after {LONGEST} messages",
                "let it end: ask for one round of what a program repeats",
            )
        seen = picture(self)
        under_way = tuple(self._connection.requests)
        return Running(request, seen and (seen,), self._answers, frozenset(self._beliefs.items()), under_way)

    def _differs(self, request: Any, expected: Any) -> Refused:
        """The error of code that has asked for ``expected`` when it was told the same."""
        one, other = str(request), str(expected)
        change = f"wanted to {other} before" if one != other else "had other data before"
        return self._refused(
            f"does not do the same when it is told the same: it wants to {one}, and {change}",
            "leave out what differs from run to run, and variables outside of the function",
        )

    def _refused(self, what: str, remedy: str) -> Refused:
        return Refused(f"{self._function.__name__} {what}", remedy, self._main.greenlet.gr_frame)

    def _work(self, client: Any, me: str) -> None:
        try:
            value = self._function(client, me)
        except TROUBLE as error:
            self._end = Task(None, type(error).__name__)
        except Exception as error:  # noqa: BLE001 - it is what there is to report
            self._end = Task(None, f"{FAILED} {shown(error)}")
        else:
            kept = self._kept(value)
            self._end = Task(kept, "returned", (Answer(kept),))

    def _kept(self, value: Any) -> bytes:
        """The value that the function has returned, as bytes: `after` is given a copy, in any process."""
        try:
            return pickle.dumps(value)
        except Exception:  # noqa: BLE001 - each class has its own way to refuse
            where = line_of(self._function)
            what = f"{self._function.__name__} returns a {type(value).__name__}, which cannot be kept"
            raise Refused(what, "return data", where=where) from None

    def _tell(self, messages: tuple[Answer, ...]) -> None:
        """Answers and events that came together are all there before any thread goes on."""
        for message in messages:
            if isinstance(message.value, Event):
                self._connection.hear(message.value)
            elif message.error == "ConnectionLoss":
                self._connection.lose()
            elif message.error == "SessionExpired":
                self._connection.expire()
            elif message.error == TIME_IS_UP:
                next(thread for thread in self._threads.threads if thread.name == message.value).late = True
            elif self._places:
                self._places.pop(0)
            else:
                self._connection.answer(message)

    def _entered(self, what: str, shared: bool, comes: bool) -> None:  # noqa: FBT001 - as `exclusive` says it
        self._beliefs.pop(what, None)
        if comes:
            self._beliefs[what] = int(shared)
            self._places.append(here := Inside(place=what))
            self._threads.wait(lambda: here not in self._places)

    def _next(self) -> Any:
        """Let the threads run until all wait, or it is open which one goes on."""
        while not self._end and (ready := self._threads.ready()):
            if len(ready) > 1:
                turn = Turn(tuple(thread.name for thread in ready))
                if not self._left:
                    return turn
                chosen = self._left.popleft().value
                ready = [thread for thread in ready if thread.name == chosen]
                if not ready:
                    raise self._differs(turn, chosen)
            self._threads.go_on(ready[0])
            if self._threads.denied:
                self._end = Task(None, f"{FAILED} {shown(self._threads.denied)}")
        timed = tuple(thread.name for thread in self._threads.threads if thread.timed)
        idle = Idle(*place(self._main.greenlet.gr_frame), timed)
        return (*self._places, *self._connection.requests, idle)[0]
