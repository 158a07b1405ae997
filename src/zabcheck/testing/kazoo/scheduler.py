"""Cooperative threads on greenlets: the checker picks the next one whenever a thread blocks or synchronizes."""

import sys
import uuid
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from typing import TYPE_CHECKING, Any, NoReturn

from greenlet import getcurrent, greenlet

from zabcheck.checker import ContractError
from zabcheck.testing.kazoo.failures import find_expected_cause, is_normal_exit, is_swallowed_by_kazoo
from zabcheck.testing.kazoo.source_lines import (
    is_called_from,
    is_user_frame,
    locate_own_line,
    locate_user_line,
)

if TYPE_CHECKING:
    from types import FrameType


class ReplayFinished(BaseException):
    """Raised in blocked threads to unwind them when a replay is finished."""


class UnexplorableCode(BaseException):
    """Reports client code that cannot be explored. It is not an `Exception`, which kazoo would log and swallow."""

    def __init__(self, message: str, remedy: str, frame: FrameType | None = None, where: str = "") -> None:
        super().__init__(message)
        where = where or locate_user_line(frame or sys._getframe(1))  # noqa: SLF001 - documented, despite the underscore
        self.error = ContractError(message, where=where or get_scheduler().default_location, remedy=remedy)
        get_scheduler().fatal_error = self  # raised again by the scheduler, even if client code catches it


class ChoiceNeeded(BaseException):
    """Ends a replay at a call of `Scheduler.choose` for which it has no answer."""

    def __init__(self, options: tuple[str, ...], subject: str, settings: tuple[int, ...] = ()) -> None:
        super().__init__()
        self.options = options
        self.subject = subject
        self.settings = settings


class StateHashable:
    """A harness object that tells `hash_state` which of its attributes to include."""

    def list_state(self) -> list[Any]:
        """Return the objects on which the client's future behaviour depends."""
        raise NotImplementedError


class CooperativeThread(StateHashable):
    """A thread that runs on a greenlet, with the condition on which it is blocked."""

    def __init__(self, name: str, run: Callable[[], object], parent: greenlet) -> None:
        self.name = name
        self.greenlet = greenlet(run, parent)
        self.wake_condition: Callable[[], object] = lambda: True
        self.has_timeout = False
        self.timed_out = False
        self.daemon = True
        self.run_count = 0
        self.is_sleeping = False
        # The exception that the thread was handling when it blocked. No frame refers to it.
        self.handled_error: BaseException | None = None
        # For a worker of kazoo's handler, the wake condition while it waits for its next callback.
        self.idle_condition: Callable[[], object] | None = None

    def list_state(self) -> list[Any]:
        runner = self.greenlet
        if runner.dead:
            return [vars(runner)]
        # An idle worker's frames hold no state, so it is the same as a worker that has not started.
        if self.wake_condition == self.idle_condition and not runner.gr_context:
            return [self.name, self.daemon, self.wake_condition, vars(runner)]
        waiting = [self.wake_condition, self.has_timeout, self.timed_out, self.handled_error]
        return [self.name, self.daemon, *waiting, runner]

    def join(self, timeout: float | None = None) -> None:
        if self.greenlet is getcurrent():
            raise RuntimeError("cannot join current thread")
        get_scheduler().wait(lambda: self.greenlet.dead, timeout)

    def is_alive(self) -> bool:
        return not self.greenlet.dead


class ConnectionThread(CooperativeThread):
    """kazoo's connection thread, which runs the state listeners. The scheduler lists it only while it has jobs."""

    def __init__(self, run: Callable[[], object], parent: greenlet) -> None:
        super().__init__("thread 0", run, parent)
        # The first job is running or blocked.
        self.jobs: deque[Callable[[], object]] = deque()

    def list_state(self) -> list[Any]:
        return [*super().list_state(), self.jobs]


@dataclass(frozen=True, eq=False)
class Submission:
    """The thread that submitted a request, or ``None`` for a state listener, and the line of user code."""

    thread: CooperativeThread | None
    run_count: int
    where: str

    @property
    def is_latest_action(self) -> bool:
        """True if the thread has not run again, so that it could still be about to submit the request."""
        return bool(self.thread and self.thread.greenlet and self.thread.run_count == self.run_count)


def _start_untracked_timer(seconds: float) -> tuple[float, Callable[[], object]]:
    return seconds, lambda: None


class Scheduler(StateHashable):
    """The cooperative threads of one client in one replay, and the client's deterministic UUID source."""

    def __init__(self, client: int) -> None:
        self.threads: list[CooperativeThread] = []
        self.client_number = client
        self.uuid_count = 0
        self._hub = getcurrent()
        self._current: CooperativeThread | None = None
        self.connection_thread = ConnectionThread(self._run_connection_jobs, self._hub)
        # The thread that has handed a job to the connection thread, and continues as soon as that blocks or is idle.
        self._job_submitter: CooperativeThread | None = None
        # Aborts the whole check, even if client code catches it.
        self.fatal_error: BaseException | None = None
        # Fails the client: an assertion error in a callback, or an exception that ended a user's thread.
        self.user_error: BaseException | None = None
        # ``file:line`` for an error that is raised while no user code is on the stack.
        self.default_location = ""
        self._shutdown_count = 0
        self._has_skipped_backoff = False
        # A virtual clock's hook: maps a timeout to its length in seconds and a function to call if it expires.
        self.start_timer: Callable[[Any], tuple[float, Callable[[], object]]] = _start_untracked_timer
        # Per-replay objects of other modules. They are part of the state.
        self.extensions: dict[str, Any] = {}
        # Returns the index of the next recorded choice, or None if the replay has used all its answers.
        self.read_choice: Callable[[], int | None] = lambda: 0
        # The choices that had no recorded answer and got their first option. One beyond the limit ends the replay.
        self.assumed_choices: list[ChoiceNeeded] = []
        self.max_assumed_choices = 0

    def spawn(self, function: Callable[..., object], *arguments: Any, **keywords: Any) -> CooperativeThread:
        """Create a runnable thread for ``function``. As in Python, an exception ends only that thread."""

        def run() -> None:
            try:
                function(*arguments, **keywords)
            except ReplayFinished:
                pass
            except (Exception, SystemExit) as error:  # noqa: BLE001 - fails the client
                if not is_normal_exit(error):
                    self.on_uncaught_error(error)
            except BaseException as failure:  # noqa: BLE001 - raised again in switch_to()
                self.fatal_error = failure

        self.threads = self.list_live()
        used_names = {thread.name for thread in self.threads}
        name = next(name for n in count(1) if (name := f"thread {n}") not in used_names)
        self.threads.append(thread := CooperativeThread(name, run, self._hub))
        if is_user_frame(sys._getframe(1)):  # noqa: SLF001 - the caller
            offer_switch()
        return thread

    def run_on_connection_thread(self, job: Callable[[], object]) -> None:
        """Run ``job`` until it ends or a state listener blocks. If one is blocked already, queue the job."""
        self.raise_if_shut_down()
        thread = self.connection_thread
        if self._current is thread:
            job()
            return
        thread.jobs.append(job)
        if len(thread.jobs) > 1:
            return
        self.threads.append(thread)
        if self._current is None:
            self.switch_to(thread)
        else:
            self._job_submitter, self._current = self._current, thread
            thread.greenlet.switch()
            self.raise_if_shut_down()

    def _run_connection_jobs(self) -> None:
        thread = self.connection_thread
        try:
            while True:
                while thread.jobs:
                    thread.jobs[0]()
                    thread.jobs.popleft()
                self.threads.remove(thread)
                self._hub.switch()
        except ReplayFinished:
            pass
        except SystemExit as error:  # whatever the status, the process would go on without a connection
            self.user_error = self.user_error or error
        except BaseException as failure:  # noqa: BLE001 - raised again in switch_to()
            self.fatal_error = failure

    def is_listener_blocked(self) -> bool:
        """Return whether the connection thread is suspended in a state listener, and so sends and receives nothing."""
        thread = self.connection_thread
        return bool(thread.jobs) and self._current is not thread

    def on_uncaught_error(self, error: BaseException) -> None:
        """Fail the client for an exception that ends a thread or callback, unless a fault explains it."""
        if self.user_error is None and find_expected_cause(error) is None:
            self.user_error = error

    def on_swallowed_error(self, error: BaseException | None) -> None:
        """Handle a logged exception. One that the client's own code has caught counts only if it is an assertion."""
        if error is not None and (isinstance(error, AssertionError) or is_swallowed_by_kazoo(error)):
            self.on_uncaught_error(error)

    def record_submission(self) -> Submission:
        """Return the origin of the request that the calling thread submits."""
        thread = None if self._current is self.connection_thread else self._current
        return Submission(thread, thread.run_count if thread else 0, locate_own_line(sys._getframe(1)))  # noqa: SLF001 - the caller

    def list_state(self) -> list[Any]:
        local_data = vars(self.connection_thread.greenlet).items()
        return [self.uuid_count, self.extensions, *self.list_live(), *local_data]

    @property
    def current(self) -> CooperativeThread | None:
        """The running thread, if any."""
        return self._current

    def list_live(self) -> list[CooperativeThread]:
        """Return the threads that have not ended."""
        return [thread for thread in self.threads if not thread.greenlet.dead]

    def list_runnable(self) -> list[CooperativeThread]:
        """Return the live threads whose wake condition is true or whose timeout has expired."""
        return [thread for thread in self.list_live() if thread.timed_out or thread.wake_condition()]

    def switch_to(self, thread: CooperativeThread) -> None:
        """Run ``thread`` until it blocks or ends."""
        self._current = thread
        thread.run_count += 1
        self._has_skipped_backoff = False
        thread.greenlet.switch()
        while self._job_submitter and self.fatal_error is None:
            self._current, self._job_submitter = self._job_submitter, None
            self._current.greenlet.switch()
        self._current = None
        if self.fatal_error is not None:
            raise self.fatal_error

    def wait(self, until: Callable[[], object], timeout: float | None = None) -> bool:
        """Block the current thread until ``until()`` is true; return false if the wait timed out."""
        self.raise_if_shut_down()
        if until():
            return True
        on_expiry = None
        if timeout is not None:
            timeout, on_expiry = self.start_timer(timeout)
            if timeout <= 0:
                return False
        thread = self._current
        if thread is None:
            raise UnexplorableCode(
                "code blocks outside the client's threads, for example in a finalizer",
                "block in the client function or in a thread",
            )
        return self._block(thread, until, on_expiry)

    def _block(
        self, thread: CooperativeThread, until: Callable[[], object], on_expiry: Callable[[], object] | None
    ) -> bool:
        """Suspend ``thread``, with a timeout if ``on_expiry`` is given; return false if the wait timed out."""
        thread.wake_condition, thread.has_timeout = until, on_expiry is not None
        thread.handled_error = sys.exception()
        self._hub.switch()
        timed_out = thread.timed_out
        thread.has_timeout = thread.timed_out = thread.is_sleeping = False
        self.raise_if_shut_down()
        if timed_out and on_expiry:
            on_expiry()
        return not timed_out

    def can_preempt(self) -> bool:
        """Return whether a thread other than the connection thread is running while another is runnable."""
        thread = self._current
        if thread is None or self._shutdown_count or thread.greenlet is not getcurrent():
            return False
        if thread is self.connection_thread:
            return False
        return any(other is not thread and other.wake_condition() for other in self.list_live())

    def preempt(self) -> None:
        """Suspend the running thread, so that the checker can run another first."""
        if self._current:
            self._block(self._current, lambda: True, None)

    def choose[T](self, options: Sequence[T], subject: str = "") -> T:
        """Return one of ``options``; the checker explores each. Their order must be deterministic.

        With a ``subject``, traces show it, followed by the chosen option.
        """
        self.raise_if_shut_down()
        index = self.read_choice() if len(options) > 1 else 0
        if index is None:
            needed = ChoiceNeeded(tuple(map(str, options if subject else range(len(options)))), subject)
            if len(self.assumed_choices) == self.max_assumed_choices:
                self._end_replay(needed)
            self.assumed_choices.append(needed)
        return options[index or 0]

    def choose_setting(self, subject: str, options: dict[int, str]) -> int:
        """Return a property of the ensemble, which is the same for all clients. ``subject`` identifies it.

        The first client to ask chooses a key of its ``options``. Traces show that key's text, unless it is empty.
        """
        self.raise_if_shut_down()
        if subject not in self.extensions:
            value = self.read_choice()
            if value is None:
                self._end_replay(ChoiceNeeded(tuple(options.values()), subject, tuple(options)))
            self.extensions[subject] = value
        return int(self.extensions[subject])

    def _end_replay(self, needed: ChoiceNeeded) -> NoReturn:
        if getcurrent() is not self._hub:
            # Raising in the thread would run the client's exception handlers.
            self.fatal_error = needed
            self._hub.switch()
            self.raise_if_shut_down()
        raise needed

    def sleep(self, seconds: float) -> None:
        """Block the current thread until the checker wakes it. Anything can happen meanwhile, whatever the duration."""
        self.raise_if_shut_down()
        is_backoff = is_called_from(sys._getframe(), "KazooRetry.__call__")  # noqa: SLF001 - documented
        # The state hash omits a retry's current delay, so the clock must not depend on it.
        seconds, on_expiry = (_start_untracked_timer if is_backoff else self.start_timer)(seconds)
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        thread = self._current
        if thread is None:
            on_expiry()
        elif is_backoff and not self._has_skipped_backoff:
            # The model can already pause a thread before it handles an error and before it submits a request, so a
            # backoff between the two adds only states. A second one blocks, since the retry may be polling a flag.
            self._has_skipped_backoff = True
        else:
            thread.is_sleeping = True
            self._block(thread, bool, on_expiry)

    @property
    def is_shut_down(self) -> bool:
        """True once the replay is finished."""
        return bool(self._shutdown_count)

    def raise_if_shut_down(self) -> None:
        """Raise `ReplayFinished` if the replay is finished."""
        if self._shutdown_count:
            self._shutdown_count += 1
            # The thread catches every exception and retries forever, so abandon it.
            if self._shutdown_count > 100 * len(self.threads):
                self._hub.switch()
            raise ReplayFinished

    def shut_down(self) -> None:
        """Unwind the threads that are still blocked."""
        self._shutdown_count = 1
        for thread in dict.fromkeys([*self.threads, self.connection_thread]):
            if thread.greenlet:
                thread.greenlet.throw(ReplayFinished)
                if thread.greenlet:
                    _UNKILLABLE_THREADS.append(thread)

    def generate_uuid(self) -> uuid.UUID:
        """Return a deterministic UUID that is unique across clients, in place of a random one."""
        self.uuid_count += 1
        return DeterministicUUID(int=self.client_number << 64 | self.uuid_count)


class DeterministicUUID(uuid.UUID):
    """A UUID whose ``hex`` is short and names its client: ``c1``, ``c1x2``."""

    @property
    def hex(self) -> str:
        """The client's name, followed by the UUID's sequence number unless it is the first."""
        number = self.int % 2**64
        return f"c{self.int >> 64}" + f"x{number}" * (number > 1)


# Threads that swallowed `ReplayFinished`. They are kept alive, since finalizing a greenlet would run it again.
_UNKILLABLE_THREADS: list[CooperativeThread] = []

_scheduler_stack: list[Scheduler] = []


def get_scheduler() -> Scheduler:
    """Return the scheduler of the client that is being replayed."""
    return _scheduler_stack[-1]


@contextmanager
def use_scheduler(scheduler: Scheduler) -> Iterator[None]:
    """Make ``scheduler`` the current one for the duration of the block."""
    _scheduler_stack.append(scheduler)
    try:
        yield
    finally:
        _scheduler_stack.pop()


def offer_switch() -> None:
    """Preempt the current thread if user code has just started a thread, released a lock or signaled.

    kazoo's own synchronization is not preempted, except in ``rawlink()``: that would multiply the states of every call.
    Neither is that of `concurrent.futures`, which locks in the order of ``id()``.
    """
    if not (_scheduler_stack and get_scheduler().can_preempt()):
        return
    frame: FrameType | None = sys._getframe(1)  # noqa: SLF001 - the caller
    while frame is not None and not is_user_frame(frame):
        name = frame.f_code.co_qualname
        is_atomic = frame.f_globals.get("__name__", "").startswith(("kazoo.", "concurrent."))
        if name == "Condition.wait" or (is_atomic and name != "AsyncResult.rawlink"):
            return
        frame = frame.f_back
    if frame is not None:
        get_scheduler().preempt()
