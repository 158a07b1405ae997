"""The process that runs one of the user's functions with a real kazoo client, and reports to its parent."""

import logging
import os
import pickle
import signal
import sys
import threading
import traceback
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from time import monotonic, sleep
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionClosedError

from zabcheck import testing
from zabcheck.conformance.recipes.driver import CONNECT_TIMEOUT
from zabcheck.model_loader import load_client_function
from zabcheck.testing.kazoo.failures import find_expected_cause, is_normal_exit, is_swallowed_by_kazoo
from zabcheck.testing.live.faults import Fault, FaultKind, Phase, Point
from zabcheck.testing.live.injection import FaultInjector
from zabcheck.testing.live.instrumentation import Instrumentation
from zabcheck.testing.live.locations import format_error, locate_main_thread

if TYPE_CHECKING:
    from multiprocessing.connection import Connection
    from pathlib import Path
    from types import FrameType

# Seconds that a client stays in an exclusive() block at least, so that its own threads can overlap.
HOLD_SECONDS = 0.03


class Command(Enum):
    """A message to a client process.

    The process sends a `ClientReport` once it has connected, in response to REPORT and PROBE, and when it crashes.
    """

    # Start the function, or end its current pauses.
    RESUME = auto()
    REPORT = auto()
    # Also find out whether the client is blocked.
    PROBE = auto()
    EXIT = auto()


class Notice(Enum):
    """An unrequested message from a client process."""

    # A thread waits for RESUME.
    PAUSED = auto()
    ENDED = auto()


class Ending(Enum):
    """How a function ended."""

    RETURNED = auto()
    # With an error that NoFailure exempts.
    GAVE_UP = auto()
    FAILED = auto()
    CRASHED = auto()
    # The function cannot be run; `ClientReport.error` says why.
    INVALID = auto()


@dataclass(frozen=True)
class ClientPlan:
    """The arguments of a client process."""

    source: str  # FILE or FILE:FUNCTION
    # "work", "before" or "after"
    role: str
    name: str
    hosts: str
    log: Path
    seed: int = 0
    faults: tuple[Fault, ...] = ()
    # The pickled return value of each client, for after().
    results: dict[str, bytes | None] = field(default_factory=dict)


@dataclass
class Section:
    """One stay in an `exclusive` block. Times are from `time.monotonic`, which all processes share."""

    resource: str
    is_shared: bool
    token: int | None
    thread: int
    session: int | None
    entered: float
    left: float = float("inf")


@dataclass(frozen=True)
class InjectedFault:
    """A fault that was injected."""

    kind: FaultKind
    point: str  # such as "before SetData /n"
    where: str  # the user's file:line, or empty


@dataclass
class ClientReport:
    """The observations of one client process so far."""

    ending: Ending | None = None
    error: str = ""
    result: bytes | None = None
    sections: list[Section] = field(default_factory=list)
    faults: list[InjectedFault] = field(default_factory=list)
    open_until: dict[int, float] = field(default_factory=dict)
    passwords: dict[int, bytes] = field(default_factory=dict, repr=False)  # by session id
    points: list[Point] = field(default_factory=list)
    request_count: int = 0
    # After a PROBE: whether only another client can make this one continue.
    is_blocked: bool = False
    is_polling: bool = False
    where: str = ""  # the user's file:line that the function is at


def run_client_process(plan: ClientPlan, pipe: Connection) -> None:
    """Connect, and serve the parent's commands until EXIT or until the parent is gone."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent decides when to stop
    log = os.open(plan.log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o666)
    for descriptor in (1, 2):
        os.dup2(log, descriptor)
    try:
        _ClientProcess(plan, pipe).serve()
    except Exception:  # noqa: BLE001 - the parent reports the exit and names the log
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        os._exit(0)  # the function's threads may be blocked forever


class _ClientProcess:
    def __init__(self, plan: ClientPlan, pipe: Connection) -> None:
        self._plan = plan
        self._pipe = pipe
        self._lock = threading.RLock()
        self._report = ClientReport()
        self._injector = FaultInjector(plan.hosts, plan.faults, self._on_fault, self._pause, self._crash)
        self._hooks = Instrumentation(plan.hosts, self._injector, plan.seed)
        # RESUME sets and replaces this event.
        self._resumed = threading.Event()
        self._main = threading.main_thread()

    def serve(self) -> None:
        """Run the function in the main thread, where it may install signal handlers, and serve in another."""
        self._hooks.install()
        work = load_client_function(self._plan.source)
        function = work if self._plan.role == "work" else work and work.__globals__[self._plan.role]
        client = KazooClient()
        try:
            client.start(CONNECT_TIMEOUT)
            client.sync("/")  # the server may lag behind the previous function's writes
        except Exception as error:
            if not find_expected_cause(error):
                raise
            self._pipe.send(ClientReport(Ending.GAVE_UP, type(error).__name__))
            return
        self._pipe.send(self._report)
        started = self._resumed
        server = threading.Thread(target=self._serve_commands, daemon=True)
        server.start()
        started.wait()
        self._run(function, client)
        server.join()

    def _serve_commands(self) -> None:
        with suppress(EOFError, OSError):
            while (command := self._pipe.recv()) is not Command.EXIT:
                if command is Command.RESUME:
                    with self._lock:
                        self._resumed.set()
                        self._resumed = threading.Event()
                else:
                    self._send_report(is_blocked=command is Command.PROBE and self._is_blocked())
        self._hooks.stop_clients()
        with suppress(OSError, ValueError):
            sys.stdout.flush()
        os._exit(0)

    def _run(self, function: Any, client: KazooClient) -> None:
        """Call the function, wait for its non-daemon threads, and record how it ended."""
        plan = self._plan
        self._observe_errors()
        testing.observer = self._on_exclusive
        results = {name: value and pickle.loads(value) for name, value in plan.results.items()}  # noqa: S301 - our own
        arguments = {"work": (plan.name,), "before": (), "after": (results,)}[plan.role]
        self._injector.is_armed = True
        try:
            value = function(client, *arguments)
        except BaseException as error:  # noqa: BLE001 - reported to the parent
            if not is_normal_exit(error):
                cause = find_expected_cause(error)
                self._on_error(error)
                self._finish()
                self._end(Ending.GAVE_UP, type(cause).__name__)
                return
            value = None
        self._finish()
        if plan.role == "after" and value is False:
            self._end(Ending.FAILED)
        try:
            result = pickle.dumps(value if plan.role == "work" else None)
        except Exception:  # noqa: BLE001 - pickling can raise any exception
            self._end(Ending.INVALID, f"returns a {type(value).__name__}, which cannot be pickled")
        else:
            self._end(Ending.RETURNED, result=result)

    def _finish(self) -> None:
        """Wait for non-daemon threads, as the interpreter does at exit, and for the effects that after() must see."""
        if pools := sys.modules.get("concurrent.futures.thread"):
            pools._python_exit()  # noqa: SLF001 - ends the idle workers of pools that were not shut down
        while threads := [
            each for each in threading.enumerate() if not each.daemon and each is not self._main
        ]:
            threads[0].join()
        self._injector.is_armed = False
        self._hooks.drain()

    def _pause(self) -> None:
        """Block the calling thread until the parent has let the other clients run."""
        with self._lock, suppress(OSError):
            resumed = self._resumed
            self._pipe.send(Notice.PAUSED)
        resumed.wait()

    def _crash(self) -> None:
        """Send the last report, and stop all threads without any cleanup."""
        with self._lock:
            if self._record_ending(Ending.CRASHED):
                self._send_report(is_blocked=False)
                os.kill(os.getpid(), signal.SIGKILL)

    def _observe_errors(self) -> None:
        """Report the exceptions that end a thread, and those of callbacks, which kazoo only logs."""
        log_exception = logging.Logger.exception

        def on_logged_exception(logger: logging.Logger, *arguments: Any, **keywords: Any) -> None:
            if (error := sys.exception()) and is_swallowed_by_kazoo(error):
                self._on_error(error)
            log_exception(logger, *arguments, **keywords)

        def on_thread_exception(details: threading.ExceptHookArgs) -> None:
            if details.exc_value and not is_normal_exit(details.exc_value):
                self._on_error(details.exc_value)

        logging.Logger.exception = on_logged_exception  # type: ignore[method-assign, assignment]
        threading.excepthook = on_thread_exception

    def _on_error(self, error: BaseException) -> None:
        cause = find_expected_cause(error)
        is_use_after_close = isinstance(cause, ConnectionClosedError) and not self._hooks.has_given_up
        if (not cause or is_use_after_close) and not self._report.ending:
            traceback.print_exception(error)
            self._end(Ending.FAILED, format_error(error))

    def _end(self, ending: Ending, error: str = "", result: bytes | None = None) -> None:
        """Record and report the first ending."""
        with self._lock, suppress(OSError):
            if self._record_ending(ending, error, result):
                self._pipe.send(Notice.ENDED)

    def _record_ending(self, ending: Ending, error: str = "", result: bytes | None = None) -> bool:
        """Record an ending, and return whether it is the first. The caller holds the lock."""
        if self._report.ending:
            return False
        self._injector.is_armed = False
        for section in self._report.sections:
            section.left = min(section.left, monotonic())
        self._report = replace(self._report, ending=ending, error=error, result=result)
        return True

    def _send_report(self, *, is_blocked: bool) -> None:
        hooks = self._hooks
        with self._lock:
            report = replace(
                self._report,
                open_until=hooks.list_open_times(),
                passwords=dict(hooks.passwords),
                points=list(self._injector.points),
                is_polling=self._injector.is_polling,
                request_count=hooks.request_count,
                is_blocked=is_blocked,
                where=locate_main_thread(),
            )
            self._pipe.send(report)

    def _on_fault(self, fault: Fault, point: str) -> None:
        self._report.faults.append(InjectedFault(fault.kind, point, fault.point.where))

    def _on_exclusive(self, resource: str, shared: bool, entering: bool, token: int | None = None) -> None:  # noqa: FBT001 - observer signature
        thread, now = threading.get_ident(), monotonic()
        if self._report.ending:
            return
        if entering:
            self._report.sections.append(
                Section(str(resource), shared, token, thread, self._hooks.session, now)
            )
            self._hooks.reach_point(Phase.EXCLUSIVE, str(resource))
            # Before a planned fault, a pause would let the other clients finish too early to meet that fault.
            if not (self._injector.has_pending_faults or self._hooks.is_connection_thread()):
                self._pause()
            sleep(HOLD_SECONDS)
            return
        # A block that a generator or an ExitStack holds open may be left by another thread.
        matching = [
            each for each in self._report.sections if each.resource == str(resource) and each.left > now
        ]
        if matching:
            ([each for each in matching if each.thread == thread] or matching)[-1].left = now

    def _is_blocked(self) -> bool:
        """Return whether no message is under way and, unless the function has ended, no thread can run or time out."""
        requests = self._hooks.request_count
        if not (self._are_threads_blocked() and self._hooks.is_quiescent()):
            return False
        # A response may have woken a thread, which may even be waiting for its next response already.
        return self._are_threads_blocked() and requests == self._hooks.request_count

    def _are_threads_blocked(self) -> bool:
        ignored = {thread.ident for thread in self._hooks.list_connection_threads() if thread}
        return bool(self._report.ending) or all(
            _is_waiting_forever(frame)
            for ident, frame in sys._current_frames().items()  # noqa: SLF001
            if ident not in (*ignored, threading.get_ident())
        )


def _is_waiting_forever(frame: FrameType) -> bool:
    """Return whether a thread is in one of `threading`'s waits, has no timeout, and has not been notified."""
    is_wait = frame.f_code.co_name in ("wait", "join", "_wait_for_tstate_lock")
    if not (is_wait and frame.f_globals is vars(threading)):
        return False
    variables = frame.f_locals
    if variables.get("timeout") not in (None, -1):
        return False
    owner = variables["self"]
    if isinstance(owner, threading.Condition):
        return variables.get("waiter") in list(vars(owner)["_waiters"])
    return isinstance(owner, threading.Thread)
