"""Runs a function that uses kazoo as a process of the model.

Python cannot copy a running function. To resume a client, the function is replayed from its start with one more
message. Client states are compared by `hash_state`, not by the messages that led to them.
"""

import linecache
import operator
import pickle
import sys
import traceback
from collections import deque
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from functools import partial
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck import testing
from zabcheck.checker import Answer, Process, Task
from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import locate_function
from zabcheck.model.recipes.narration import FAILURE_PREFIX, format_request
from zabcheck.model.recipes.requests import Event
from zabcheck.testing.kazoo.connection import ModelConnection
from zabcheck.testing.kazoo.failures import PATH_ATTRIBUTE, find_expected_cause, is_normal_exit
from zabcheck.testing.kazoo.module_state import ModuleState
from zabcheck.testing.kazoo.patches import apply_patches
from zabcheck.testing.kazoo.scheduler import (
    ChoiceNeeded,
    CooperativeThread,
    Scheduler,
    StateHashable,
    UnexplorableCode,
    use_scheduler,
)
from zabcheck.testing.kazoo.source_lines import (
    is_called_from,
    locate_own_line,
    locate_user_call,
    select_own_line,
)
from zabcheck.testing.kazoo.state_hash import explain_missing_hash, hash_state
from zabcheck.testing.kazoo.stores import StoreRecorder
from zabcheck.testing.kazoo.tasks import (
    CHOICE,
    CONNECTED,
    CONTINUE,
    DISCONNECT,
    EXPIRE,
    IN_LISTENER,
    LOST,
    RECONNECT,
    RUN,
    SUSPENDED,
    TIMEOUT_ERROR,
    Choice,
    Idle,
    Inside,
    Running,
    Section,
    Timer,
    Turn,
)

if TYPE_CHECKING:
    from zabcheck.checker import Id

# A client that needs more messages to reach a state is assumed not to terminate.
MAX_MESSAGES = 200
# Thread switches count as this fraction of a message.
SWITCHES_PER_MESSAGE = 5
# A bound is needed because the first option may continue a loop forever.
MAX_ASSUMED_CHOICES = 8
FIRST_OPTION = Answer(0, CHOICE)

NONDETERMINISM_REMEDY = "remove clocks, random numbers and mutable state outside the function"


class KazooProcess(Process):
    """A `Process` that runs a blocking function ``(client, me)`` instead of a generator.

    An answer is one message, or has as its value a tuple of messages that are all delivered before any thread runs.
    A message is a watch event, the reply to the oldest request, or one of those that `tasks` names.
    """

    def __init__(self, function: Callable[[Any, str], object], modules: ModuleState | None = None) -> None:
        self._modules = modules or ModuleState(function)
        self.failure_lines: dict[str, str] = {}
        """``file:line`` of each exception that has ended a replay, by its `Task.place`, which has no directory."""
        super().__init__(function)  # type: ignore[arg-type] # not a generator function

    def resume(self, task: Task, answer: Answer, *arguments: Any) -> Task:
        """Return the task after ``answer``. A state that cannot be hashed is identified by its history instead."""
        key = Exact((task.place, answer, *arguments))
        if key not in self._memoized_steps:
            # Every option of a choice is explored, so one replay also answers the choices that follow with the first.
            tasks = self._run(arguments, (*task.answers, answer), task.request, MAX_ASSUMED_CHOICES)
            for after in tasks:
                step = Exact((task.place, answer, *arguments))
                task = after if after.place else replace(after, place=(task.place, answer))
                self._memoized_steps[step], answer = task, FIRST_OPTION
        return self._memoized_steps[key]

    def list_stores(self, task: Task, thread: str, me: Id) -> list[str]:
        """Describe the values that ``thread`` stores in shared variables when it runs next, up to its first choice."""
        recorder = StoreRecorder()
        self._run((me,), (*task.answers, Answer(thread, RUN)), task.request, 0, recorder)
        return recorder.stores

    def _replay(self, arguments: tuple[Any, ...], answers: tuple[Answer, ...], expected: Any = None) -> Task:
        """Run the function afresh through ``answers``; the last answer must be to the request ``expected``."""
        return self._run(arguments, answers, expected, 0)[0]

    def _run(
        self,
        arguments: tuple[Any, ...],
        answers: tuple[Answer, ...],
        expected: Any,
        max_assumed_choices: int,
        recorder: StoreRecorder | None = None,
    ) -> list[Task]:
        """Return the task after ``answers`` and, while that is a choice, the task after its first option."""
        (me,) = arguments
        scheduler = Scheduler(int(me.name[1:]))
        scheduler.max_assumed_choices = max_assumed_choices
        # Each search starts with a replay without answers, and then runs no other code that changes the modules.
        with use_scheduler(scheduler), apply_patches(self._modules, verify=not answers):
            try:
                last = [_ClientRun(self.function, me, answers, scheduler).replay(expected, recorder)]
                if scheduler.user_error:
                    self.failure_lines[last[0].place] = _locate_error(scheduler.user_error)
            except ChoiceNeeded as needed:
                scheduler.assumed_choices.append(needed)
                last = []
            except UnexplorableCode as refused:
                raise refused.error from None
            finally:
                testing.observer = None
                scheduler.shut_down()
        return [
            Running(Choice(one.options, one.subject, one.settings), None, answers + (FIRST_OPTION,) * n)
            for n, one in enumerate(scheduler.assumed_choices)
        ] + last


def _locate_error(error: BaseException) -> str:
    lines = list(traceback.walk_tb(error.__traceback__))[::-1]
    return select_own_line(lines) or f"{lines[0][0].f_code.co_filename}:{lines[0][1]}"


def format_error(error: BaseException) -> str:
    """Format an exception with the znode that it concerns, and the file and line of the user's code that got it."""
    file, _, number = _locate_error(error).rpartition(":")
    path = getattr(error, PATH_ATTRIBUTE, "")
    text = str(error) or linecache.getline(file, int(number)).strip()
    return f"{type(error).__name__}{f' for {path}' if path else ''}: {text} ({Path(file).name}:{number})"


def _make_failed_task(error: BaseException) -> Task:
    return Task(None, f"{FAILURE_PREFIX} {format_error(error)}")


class _ClientRun(StateHashable):
    """One replay of a client's function, from its start through a sequence of answers."""

    def __init__(self, function: Any, me: Id, answers: tuple[Answer, ...], scheduler: Scheduler) -> None:
        self._function = function
        self._answers = answers
        self._remaining = deque(answers)
        self._scheduler = scheduler
        self._phase = CONNECTED
        self._sections: list[Section] = []
        self._entering: list[str] = []
        # Since the last reply: whether the session has expired, and whether a fault has failed a request or woken a
        # thread. Code that enters a block after an expiry that it was not told of still acts for the old session.
        self._has_expired = self._was_interrupted = False
        self._last_origin = ""
        # True after a reply that renews the session of an open block, which the properties must see.
        self._must_pause = False
        self._origins: dict[Any, str] = {}
        self._ending: Task | None = None  # of the function; other threads may still run
        scheduler.default_location = locate_function(function)
        scheduler.read_choice = self._read_choice
        self._connection = ModelConnection(scheduler)
        self._main = scheduler.spawn(self._run_main_thread, self._connection.client, me.name)
        self._main.daemon = False
        testing.observer = self._on_exclusive

    def list_state(self) -> list[Any]:
        ending = self._ending and (self._ending.request, self._ending.place)
        return [self._scheduler, self._connection, ending, self._has_expired, self._was_interrupted]

    def replay(self, expected: Any, recorder: StoreRecorder | None = None) -> Task:
        """Deliver all answers and return the client's task; the last answer must be to the request ``expected``.

        A ``recorder`` observes the thread that the last answer runs.
        """
        self._run_sole_thread()
        while self._remaining and not self._scheduler.user_error:
            answer = self._remaining.popleft()
            if not self._remaining and (request := self._find_next_request()) != expected:
                raise self._make_nondeterminism_error(request, expected)
            observation: AbstractContextManager[None] = nullcontext()
            if recorder and not self._remaining:
                observation = recorder.observe(self._find_thread(answer.value).greenlet)
            with observation:
                for message in answer.value if isinstance(answer.value, tuple) else (answer,):
                    self._deliver(message)
            self._run_sole_thread()
        if isinstance(self._scheduler.user_error, MemoryError):  # no failure of the client
            raise self._scheduler.user_error
        if self._scheduler.user_error:
            return _make_failed_task(self._scheduler.user_error)
        self._answers += (FIRST_OPTION,) * len(self._scheduler.assumed_choices)
        task = self._build_task()
        if task.final and not task.runnable and not self._can_be_resumed():
            return task.final
        switches = sum(answer.error == RUN for answer in self._answers)
        if len(self._answers) - switches + switches // SWITCHES_PER_MESSAGE > MAX_MESSAGES:
            obstacle = explain_missing_hash(self)
            raise self._make_error(
                f"still reaches new states after {MAX_MESSAGES} responses and events"
                + (f"; equal states are not merged because {obstacle}" if obstacle else ""),
                "make the function terminate, for example by checking one iteration of its main loop",
            )
        # The task's fields belong to the state: some of them cannot be derived from the client's objects.
        state_hash = hash_state(self, repr(replace(task, request=None, under_way=())))
        return replace(task, place=state_hash and (state_hash,))

    def _build_task(self) -> Running:
        """Return the client's task, without its state hash."""
        is_in_listener = self._scheduler.is_listener_blocked()
        submissions = [] if is_in_listener else self._connection.submissions
        is_finished = all(thread.daemon for thread in self._scheduler.list_live())
        return Running(
            self._find_next_request(),
            None,
            self._answers,
            under_way=() if is_in_listener else tuple(self._connection.requests),
            origins=tuple(
                submission.where or self._origins.get(submission, "") for submission in submissions
            ),
            retractable=len(list(takewhile(lambda last: last.is_latest_action, reversed(submissions)))),
            runnable=tuple(thread.name for thread in self._list_runnable()),
            timers=tuple(map(self._describe_timer, self._list_timed())),
            sections=tuple(self._sections),
            entering=tuple(thread.name for thread in self._list_unpaused() if thread.name in self._entering),
            phase=IN_LISTENER if is_in_listener else self._phase,
            has_abandoned_session=self._connection.has_abandoned_session,
            final=self._ending if is_finished else None,
        )

    def _find_next_request(self) -> Any:
        """Return the first of the things that the client waits for."""
        if runnable := self._list_runnable():
            return Turn(tuple(thread.name for thread in runnable))
        for section in reversed(self._sections):
            if section.thread in self._entering:
                return Inside(place=section.resource)
        if self._scheduler.is_listener_blocked():
            frame = self._scheduler.connection_thread.greenlet.gr_frame
            return Idle(locate_user_call(frame)[0], "a state listener")
        if self._connection.requests:
            return self._connection.requests[0]
        return Idle(*locate_user_call(self._find_foreground_frame()))

    def _find_foreground_frame(self) -> Any:
        """Return the frame in which the main thread, or else a thread that outlives it, is blocked."""
        threads = sorted(
            self._scheduler.list_live(), key=lambda t: (t is not self._main, t.daemon, not t.has_timeout)
        )
        return threads[0].greenlet.gr_frame if threads else None

    def _list_unpaused(self) -> list[CooperativeThread]:
        # A paused thread may hold what the listener waits for, and the client cannot reconnect before that.
        paused = [] if self._scheduler.is_listener_blocked() else self._connection.paused_threads
        return [thread for thread in self._scheduler.list_live() if thread not in paused]

    def _list_runnable(self) -> list[CooperativeThread]:
        return [thread for thread in self._list_unpaused() if thread.wake_condition()]

    def _list_timed(self) -> list[CooperativeThread]:
        return [
            thread for thread in self._list_unpaused() if thread.has_timeout and not thread.wake_condition()
        ]

    def _describe_timer(self, thread: CooperativeThread) -> Timer:
        frame = thread.greenlet.gr_frame
        # No response can arrive while a listener blocks, so a timeout then needs no fault.
        awaits_response = not (thread.is_sleeping or self._scheduler.is_listener_blocked()) and (
            any(submission.thread is thread for submission in self._connection.submissions)
            or (
                bool(self._connection.requests or self._list_runnable())  # a completion may still be queued
                and is_called_from(frame, "AsyncResult.get", "AsyncResult.wait")
            )
        )
        return Timer(thread.name, locate_own_line(frame), thread.is_sleeping, awaits_response)

    def _can_be_resumed(self) -> bool:
        """Return whether anything but a fault can happen to the client while none of its threads runs."""
        connection = self._connection
        watchers = (*connection.client._data_watchers.values(), *connection.client._child_watchers.values())  # noqa: SLF001
        return bool(
            connection.requests
            or self._phase != CONNECTED
            or self._scheduler.is_listener_blocked()
            or self._entering
            or any(watchers)
            or self._list_timed()
        )

    def _run_sole_thread(self) -> None:
        """Run threads for as long as there is no alternative. Otherwise the model decides what happens next."""
        while not self._scheduler.user_error and len(runnable := self._list_runnable()) == 1:
            if self._must_pause or self._can_be_resumed():
                return
            self._switch_to(runnable[0])

    def _switch_to(self, thread: CooperativeThread) -> None:
        if thread is self._scheduler.connection_thread:
            self._observe_interruptions(partial(self._scheduler.switch_to, thread))
            return
        self._scheduler.switch_to(thread)
        if thread is self._scheduler.threads[0]:
            # kazoo's completion thread continues the call that caused the last reply, as for makepath.
            for submission in self._connection.submissions:
                if submission.thread is thread:
                    self._origins.setdefault(submission, self._last_origin)

    def _read_choice(self) -> int | None:
        if not self._remaining:
            return None
        if (answer := self._remaining.popleft()).error != CHOICE:
            raise self._make_divergence_error()
        return int(answer.value)

    def _make_divergence_error(self) -> UnexplorableCode:
        return self._make_error(
            "is nondeterministic: after the same responses, its threads took different steps in two replays",
            NONDETERMINISM_REMEDY,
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
            NONDETERMINISM_REMEDY,
        )

    def _make_error(self, message: str, remedy: str) -> UnexplorableCode:
        """Return an error located at the line where the client's main thread is blocked."""
        frame = self._find_foreground_frame()
        return UnexplorableCode(f"'{self._function.__name__}' {message}", remedy, frame)

    def _run_main_thread(self, client: Any, me: str) -> None:
        """Call the user's function and record how it ended."""
        try:
            value = self._function(client, me)
        except (Exception, SystemExit) as error:  # noqa: BLE001 - a failure of the client, unless it is expected
            if is_normal_exit(error):
                self._record_result(None)
                return
            self._ending = Task(None, type(find_expected_cause(error) or error).__name__)
            if self._connection.is_use_after_close(find_expected_cause(error)):
                self._scheduler.user_error = self._scheduler.user_error or error
            self._scheduler.on_uncaught_error(error)
        else:
            self._record_result(value)

    def _record_result(self, value: Any) -> None:
        """Pickle the function's return value, so that ``after`` gets its own copy in any process."""
        try:
            pickled = pickle.dumps(value)
        except Exception:  # noqa: BLE001 - pickling can raise any exception
            where = locate_function(self._function)
            message = f"'{self._function.__name__}' returns a {type(value).__name__}, which cannot be pickled"
            raise UnexplorableCode(message, "return plain data, or None", where=where) from None
        self._ending = Task(pickled, "returned", (Answer(pickled),))

    def _deliver(self, message: Answer) -> None:
        """Deliver one message. Only a message that names a thread runs one."""
        self._must_pause = False
        if message.error in (RUN, TIMEOUT_ERROR, CONTINUE):
            self._resume_thread(message.value, message.error)
        elif message.error in (DISCONNECT, EXPIRE, RECONNECT):
            job = partial(self._change_phase, message)
            self._observe_interruptions(partial(self._scheduler.run_on_connection_thread, job))
        elif isinstance(message.value, Event):
            self._connection.deliver_event(message.value)
        elif message.error == CHOICE or not self._connection.requests:
            raise self._make_divergence_error()
        else:
            submission = self._connection.submissions[0]
            self._last_origin = submission.where or self._origins.get(submission, "")
            self._has_expired = self._was_interrupted = False
            self._must_pause = any(section.outlived_session for section in self._sections)
            self._mark_sections(outlived_session=False)
            self._scheduler.run_on_connection_thread(partial(self._connection.deliver_reply, message))

    def _find_thread(self, name: str) -> CooperativeThread:
        for thread in self._scheduler.list_live():
            if thread.name == name:
                return thread
        raise self._make_divergence_error()

    def _resume_thread(self, name: str, reason: str) -> None:
        thread = self._find_thread(name)
        if reason == CONTINUE and name in self._entering:
            self._entering.remove(name)
        if not (thread.has_timeout if reason == TIMEOUT_ERROR else thread.wake_condition()):
            raise self._make_divergence_error()
        thread.timed_out = reason == TIMEOUT_ERROR
        self._switch_to(thread)

    def _change_phase(self, message: Answer) -> None:
        """Disconnect the client, expire its session or reconnect it."""
        connection = self._connection
        if message.error == DISCONNECT:
            self._phase = SUSPENDED
            connection.suspend(message.value)
        elif message.error == EXPIRE:
            self._phase, self._has_expired = LOST, True
            self._mark_sections(outlived_session=True)
            connection.expire_session()
        else:
            self._phase = CONNECTED
            if message.value:
                connection.reject_queued()
            connection.reconnect()

    def _observe_interruptions(self, run_connection_thread: Callable[[], None]) -> None:
        """Record whether the connection thread wakes another thread."""
        runnable = [*self._scheduler.list_runnable(), self._scheduler.connection_thread]
        run_connection_thread()
        self._was_interrupted |= any(thread not in runnable for thread in self._scheduler.list_runnable())

    def _mark_sections(self, *, outlived_session: bool) -> None:
        self._sections = [replace(section, outlived_session=outlived_session) for section in self._sections]

    def _on_exclusive(self, resource: str, shared: bool, entering: bool, token: Any = None) -> None:  # noqa: FBT001 - observer signature
        """Track the open blocks. On entry, pause the thread so that anything can happen while it is inside."""
        thread = self._scheduler.current
        name = thread.name if thread else ""
        if not entering:
            # A block that a generator or an ExitStack holds open may be left by another thread.
            matching = [section for section in self._sections if section.resource == resource]
            own = [section for section in matching if section.thread == name]
            if matching:
                self._sections.remove((own or matching)[-1])
            return
        try:
            token = None if token is None else operator.index(token)
        except TypeError:
            message = f"the fencing token {token!r} is not an integer"
            raise UnexplorableCode(message, "pass a number that increases with each holder") from None
        outlived_session = self._has_expired and not self._was_interrupted
        where = locate_own_line(sys._getframe())  # noqa: SLF001 - documented, despite the underscore
        self._sections.append(Section(resource, name, bool(shared), token, where, outlived_session))
        self._entering.append(name)
        self._scheduler.wait(lambda: name not in self._entering)
