"""The values that describe a suspended kazoo client to the model, and the messages that resume it."""

from dataclasses import dataclass
from typing import Any

from zabcheck.checker import Task
from zabcheck.model.recipes.narration import format_request
from zabcheck.model.recipes.requests import Use

# The error names of messages. The value of the first three is the name of a thread.
RUN = "run"
TIMEOUT_ERROR = "time is up"
CONTINUE = "continue"  # inside an exclusive() block
CHOICE = "choice"  # the value is the index of an option
DISCONNECT = "disconnect"  # the value is the number of trailing requests that were not yet submitted
EXPIRE = "expire"
RECONNECT = "reconnect"  # the value is true if the queued requests fail first

# The phases of a connection, named as in KazooState.
CONNECTED, SUSPENDED, LOST = "CONNECTED", "SUSPENDED", "LOST"
# The phase while a state listener blocks kazoo's connection thread. Only the client's threads can act.
IN_LISTENER = "IN_LISTENER"


@dataclass(frozen=True)
class Turn:
    """A request for a scheduling decision among runnable ``threads``."""

    threads: tuple[str, ...]

    def __str__(self) -> str:
        return f"go on with {' or '.join(self.threads)}"


@dataclass(frozen=True)
class Choice:
    """A request for one of ``options``. It is answered within the step that raises it."""

    options: tuple[str, ...]
    subject: str = ""
    settings: tuple[int, ...] = ()
    """For a property of the ensemble, the value of each option. The answer is then a value instead of an index."""


@dataclass(frozen=True)
class Inside(Use):
    """The request of a client that is inside an `exclusive` block for the resource ``place``."""

    place: str = ""

    def __str__(self) -> str:
        return f"use {self.place}"


@dataclass(frozen=True)
class Idle:
    """The pseudo-request of a client that has no outstanding request and waits for an event or a timeout."""

    where: str = ""  # file:line at which the user's code waits
    called: str = ""  # the kazoo function that it called there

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
class Section:
    """An `exclusive` block that a thread has entered and not left."""

    resource: str
    thread: str
    shared: bool
    token: int | None
    where: str
    outlived_session: bool
    """True if the session of the client's last response has expired."""

    def __post_init__(self) -> None:
        if isinstance(self.resource, str):
            hash(self.resource)  # text that `stamps` has marked must be rejected while the client still runs

    def __str__(self) -> str:
        return f"{self.resource} in {self.thread}"


@dataclass(frozen=True)
class Timer:
    """A sleep or timed wait in progress."""

    thread: str
    where: str
    is_sleep: bool
    awaits_response: bool
    """True if the expiry is a request timeout, which counts as a fault."""


@dataclass(frozen=True)
class Running(Task):
    """The task of a kazoo client that can still act."""

    under_way: tuple[Any, ...] = ()
    """The outstanding requests, in order."""
    origins: tuple[str, ...] = ()
    """For each of them, ``file:line`` of the user's code that caused it."""
    retractable: int = 0
    """The number of trailing requests whose threads have not run since, and so may not have submitted them yet."""
    runnable: tuple[str, ...] = ()
    timers: tuple[Timer, ...] = ()
    sections: tuple[Section, ...] = ()
    entering: tuple[str, ...] = ()
    """The threads that are paused at the start of an `exclusive` block."""
    phase: str = CONNECTED
    has_abandoned_session: bool = False
    """True if the client was closed while disconnected, so that it will not resume its session."""
    final: Task | None = None
    """How the function ended, once it and all non-daemon threads have."""

    @property
    def is_busy(self) -> bool:
        """True if the client has something to do before the next timeout or watch event."""
        return bool(self.under_way or self.runnable or self.entering or self.phase != CONNECTED)
