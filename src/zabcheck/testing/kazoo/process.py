"""Runs a function that uses kazoo as a process of the model.

Python cannot copy a running function. To resume a client, the function is replayed from its start with one more
message. Client states are compared by `hash_state`, not by the messages that led to them.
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
from zabcheck.model.recipes.narration import FAILURE_PREFIX, format_request
from zabcheck.model.recipes.requests import Event, Use
from zabcheck.testing.kazoo.connection import ModelConnection
from zabcheck.testing.kazoo.patches import EXPECTED_ERRORS, apply_patches
from zabcheck.testing.kazoo.scheduler import (
    ChoiceNeeded,
    Scheduler,
    StateHashable,
    UnexplorableCode,
    locate_user_call,
    locate_user_line,
    use_scheduler,
)
from zabcheck.testing.kazoo.state_hash import hash_state

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker import Id

# The error name in an answer that makes a thread's timed wait expire.
TIMEOUT_ERROR = "time is up"

# A client that needs more messages to reach a state is assumed not to terminate.
MAX_MESSAGES = 200


@dataclass(frozen=True)
class Turn:
    """A request for a scheduling decision among runnable ``threads``. The answer is the name of one."""

    threads: tuple[str, ...]

    def __str__(self) -> str:
        return f"go on with {' or '.join(self.threads)}"


@dataclass(frozen=True)
class Inside(Use):
    """The request of a client that is inside an `exclusive` section for the resource ``place``."""

    place: str = ""

    def __str__(self) -> str:
        return f"use {self.place}"


@dataclass(frozen=True)
class Idle:
    """The pseudo-request of a client that has no outstanding request and waits for an event or a timeout."""

    where: str = ""  # file:line at which the user's function waits
    called: str = ""  # the kazoo function that it called there
    timed: tuple[str, ...] = ()  # the threads whose wait has a timeout

    def __str__(self) -> str:
        called = self.called.removesuffix(".__enter__")
        return f"go on{' with ' * bool(called)}{called} at {self.where}"


@format_request.register
def _format_turn(turn: Turn) -> str:
    return f"schedule {' or '.join(turn.threads)}"


@format_request.register
def _format_inside(inside: Inside) -> str:
    return f"use {inside.place}"


@format_request.register
def _format_idle(idle: Idle) -> str:
    called = idle.called.removesuffix(".__enter__")
    return f"wait{' in ' * bool(called)}{called} at {idle.where}"


@dataclass(frozen=True)
class Running(Task):
    """The task of a suspended kazoo client."""

    # (resource, is shared) for each open exclusive() section
    beliefs: frozenset[tuple[str, int]] = frozenset()
    under_way: tuple[Any, ...] = ()  # the outstanding requests, in order


class KazooProcess(Process):
    """A `Process` that runs a blocking function ``(client, me)`` instead of a generator.

    An answer is a tuple of messages that are all delivered before any thread runs: events, the reply to the oldest
    request, or the name of the error that ended the connection or session. The answer to a `Turn` is a thread's name.
    """

    def __init__(self, function: Callable[[Any, str], object]) -> None:
        super().__init__(function)  # type: ignore[arg-type] # not a generator function

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """Return the task after ``answer``. A state that cannot be hashed is identified by its history instead."""
        key = Exact((task.place, answer, *arguments))
        after = self._memoized_steps.get(key)
        if after is None:
            after = self._replay(arguments, (*task.answers, answer), task.request)
            if not after.place:
                after = replace(after, place=(task.place, answer))
            self._memoized_steps[key] = after
        return after

    def _replay(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """Run the function afresh through ``answers``; the last answer must be to the request ``expected``."""
        (me,) = arguments
        scheduler = Scheduler(int(me.name[1:]))
        with use_scheduler(scheduler), apply_patches():
            try:
                return _ClientRun(self.function, me, answers, scheduler).replay(expected)
            except ChoiceNeeded as needed:
                return Running(Turn(tuple(map(str, range(len(needed.options))))), None, answers)
            except UnexplorableCode as refused:
                raise refused.error from None
            finally:
                testing.observer = None
                scheduler.shut_down()


def format_error(error: BaseException) -> str:
    """Format an exception with the file and line of the user's code that raised it."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    where = locate_user_line(frames[-1])
    file, _, number = where.rpartition(":")
    text = str(error) or linecache.getline(file, int(number)).strip()
    return f"{type(error).__name__}: {text} ({Path(file).name}:{number})"


class _ClientRun(StateHashable):
    """One replay of a client's function, from its start through a sequence of answers."""

    def __init__(self, function: Any, me: Id, answers: tuple[Answer, ...], scheduler: Scheduler) -> None:
        self._function = function
        self._answers = answers
        self._remaining = deque(answers)
        self._scheduler = scheduler
        self._entered_sections: list[Inside] = []
        self._held_resources: dict[str, int] = {}
        self._final_task: Task | None = None
        scheduler.read_choice = lambda: int(self._remaining.popleft().value) if self._remaining else None
        self._connection = ModelConnection(scheduler)
        self._main = scheduler.spawn(self._run_main_thread, self._connection.client, me.name)
        testing.observer = self._on_exclusive

    def list_state(self) -> list[Any]:
        return [self._scheduler, self._connection, self._entered_sections, self._held_resources]

    def replay(self, expected: Any) -> Task:
        """Deliver all answers and return the client's task; the last answer must be to the request ``expected``."""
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
                f"still reaches new states after {MAX_MESSAGES} responses and events",
                "make the function terminate, for example by checking one iteration of its main loop",
            )
        state_hash = hash_state(self)
        outstanding = tuple(self._connection.requests)
        return Running(
            request,
            state_hash and (state_hash,),
            self._answers,
            frozenset(self._held_resources.items()),
            outstanding,
        )

    def _make_nondeterminism_error(self, request: Any, expected: Any) -> UnexplorableCode:
        """Return the error for a replay that made ``request`` where an earlier replay made ``expected``."""
        actual, earlier = format_request(request), format_request(expected)
        change = (
            f"its next step was '{earlier}' in one replay and '{actual}' in another"
            if actual != earlier
            else f"its request '{actual}' had different data in two replays"
        )
        return self._make_error(
            f"is nondeterministic: after the same responses, {change}",
            "remove clocks, random numbers and mutable state outside the function",
        )

    def _make_error(self, message: str, remedy: str) -> UnexplorableCode:
        """Return an error located at the line where the client's main thread is blocked."""
        frame = self._main.greenlet.gr_frame
        return UnexplorableCode(f"'{self._function.__name__}' {message}", remedy, frame)

    def _run_main_thread(self, client: Any, me: str) -> None:
        """Call the user's function and record how it ended."""
        try:
            value = self._function(client, me)
        except EXPECTED_ERRORS as error:
            self._final_task = Task(None, type(error).__name__)
        except Exception as error:  # noqa: BLE001 - reported as a failure of the client
            self._final_task = Task(None, f"{FAILURE_PREFIX} {format_error(error)}")
        else:
            pickled = self._pickle_result(value)
            self._final_task = Task(pickled, "returned", (Answer(pickled),))

    def _pickle_result(self, value: Any) -> bytes:
        """Pickle the function's return value, so that ``after`` gets its own copy in any process."""
        try:
            return pickle.dumps(value)
        except Exception:  # noqa: BLE001 - pickling can raise any exception
            where = locate_function(self._function)
            message = f"'{self._function.__name__}' returns a {type(value).__name__}, which cannot be pickled"
            raise UnexplorableCode(message, "return plain data, or None", where=where) from None

    def _deliver(self, messages: tuple[Answer, ...]) -> None:
        """Deliver a batch of replies, events, connection errors and timeouts without running any thread."""
        for message in messages:
            if isinstance(message.value, Event):
                self._connection.deliver_event(message.value)
            elif message.error == "ConnectionLoss":
                self._connection.suspend()
                self._connection.reconnect()
            elif message.error == "SessionExpired":
                self._connection.suspend()
                self._connection.expire_session()
                self._connection.reconnect()
            elif message.error == TIMEOUT_ERROR:
                next(
                    thread for thread in self._scheduler.threads if thread.name == message.value
                ).timed_out = True
            elif self._entered_sections:
                self._entered_sections.pop(0)
            else:
                self._connection.deliver_reply(message)

    def _on_exclusive(self, resource: str, shared: bool, entering: bool) -> None:  # noqa: FBT001 - observer signature
        """Track the held resources. On entry, block the thread so that other clients can interleave."""
        self._held_resources.pop(resource, None)
        if entering:
            self._held_resources[resource] = int(shared)
            self._entered_sections.append(section := Inside(place=resource))
            self._scheduler.wait(lambda: section not in self._entered_sections)

    def _run_until_blocked(self) -> Any:
        """Run threads until all are blocked or a scheduling decision is needed; return the client's next request."""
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
