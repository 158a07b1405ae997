"""A virtual clock for `time` and `datetime`, whose readings are symbolic numbers.

Any amount of time may pass between two readings, and at least the duration of each sleep or timeout between them.
Clients do not share a clock, so a timestamp from a znode cannot be compared (see `stamps`).
"""

import math
import queue
import sched
import sys
import threading
import time
import timeit
from collections.abc import Callable
from datetime import UTC, date, datetime, timedelta
from fractions import Fraction
from functools import partial
from typing import TYPE_CHECKING, Any, NoReturn

from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.handlers.utils import AsyncResult
from kazoo.protocol import serialization as wire
from kazoo.recipe import lock as lock_recipes
from kazoo.recipe.lease import MultiNonBlockingLease, NonBlockingLease
from kazoo.retry import ForceRetryError, KazooRetry

from zabcheck.testing.kazoo.conversions import is_only_formatted, is_only_logged
from zabcheck.testing.kazoo.environment import get_environment
from zabcheck.testing.kazoo.hashes import reject_sent_hashes
from zabcheck.testing.kazoo.scheduler import StateHashable, UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.symbolic import (
    CLOCK,
    PLACEHOLDER,
    PLACEHOLDER_PATTERN,
    SymbolicFloat,
    finish_visit,
    is_placeholder_duration,
    record_visit,
    reject_use,
)

if TYPE_CHECKING:
    from zabcheck.testing.kazoo.zone import Variable

# A lower bound of time.time(), in 2020, and the origin of time.monotonic(). It precedes every znode's ctime.
EARLIEST_TIME = 1_600_000_000

_PLACEHOLDER_DATE = datetime.fromtimestamp(PLACEHOLDER, UTC)
_READ_REQUESTS = (wire.Exists, wire.GetData, wire.GetChildren, wire.GetChildren2, wire.GetACL, wire.Sync)


def _advance() -> Variable:
    """Let an unknown, positive amount of time pass, and return the new point in time."""
    environment = get_environment()
    zone = environment.zone
    now = zone.add_variable()
    zone.constrain(environment.now or zone.zero, now, Fraction(0 if environment.now else -EARLIEST_TIME))
    environment.now = now
    return now


def read_clock() -> Any:
    """Return the current time in seconds since the epoch, as a symbolic number."""
    get_scheduler().raise_if_shut_down()
    return SymbolicFloat({_advance(): Fraction(1)}, Fraction(0), CLOCK)


def start_timer(seconds: Any) -> tuple[Any, Callable[[], None]]:
    """Begin a sleep or a timed wait. Return a plain duration, and the function to call if the duration elapses."""
    start, least = get_environment().now, seconds
    if isinstance(seconds, SymbolicFloat):
        difference = seconds.as_difference()
        if seconds.source == CLOCK and difference and difference[2] == 1:
            # A wait for `deadline - reading` begins after the reading, so it ends after the deadline.
            start, least = difference[0], seconds.constant - seconds.error
        else:
            least = max(seconds.compute_lower_bound(), 0)
        seconds = 1.0
    elif seconds is not None and (seconds <= 0 or is_placeholder_duration(seconds)):
        start = None
    if start is None or least is None or not math.isfinite(least):
        return seconds, _do_nothing
    return seconds, partial(_expire_timer, start, str(Fraction(least)))


def _do_nothing() -> None:
    pass


def _expire_timer(start: Variable, seconds: str) -> None:
    visits = record_visit("timer")
    get_environment().zone.constrain(start, _advance(), -Fraction(seconds))
    finish_visit(*visits)


def _sleep(seconds: Any) -> None:
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    get_scheduler().sleep(seconds)


class _RetryClock:
    """The time as a `KazooRetry` sees it: its deadline may have passed after any failed attempt.

    Applications send most requests through a retry, so this avoids a variable in the zone for each request.
    """

    def __add__(self, _seconds: object) -> _RetryClock:
        return self

    def __ge__(self, _deadline: object) -> bool:
        retry = sys._getframe(1).f_locals["self"]
        if retry.delay * (1 - retry.max_jitter) >= retry.deadline:
            return True
        # Connection errors end when faults do, but only the deadline ends other retries without progress.
        if isinstance(sys.exception(), ForceRetryError) and record_visit("retry")[0]:
            return True
        return get_scheduler().choose(("passes", "does not pass"), "the deadline of a retry") == "passes"


def _make_clock(origin: int, units_per_second: int) -> Callable[[], Any]:
    def read() -> Any:
        caller = sys._getframe(1).f_globals.get("__name__")  # noqa: SLF001 - documented
        if caller == "kazoo.retry":
            return _RetryClock()
        # kazoo's locks only compute how much of a timeout is left, and a timeout can expire at any time anyway.
        if caller == "kazoo.recipe.lock":
            return 0
        return (read_clock() - origin) * units_per_second

    return read


def _reject_calendar_use(*_: object, **__: object) -> NoReturn:
    reject_use(CLOCK, "split into calendar fields")


def _reject_clock(name: str, *_: object) -> NoReturn:
    raise UnexplorableCode(f"the clock time.{name}() is not modeled", "use time.time() or time.monotonic()")


def _check_text(text: str) -> str:
    """Return a formatted time if it is only logged, or can be recognized as the placeholder later."""
    frame: Any = sys._getframe(1)  # noqa: SLF001 - documented
    while frame.f_globals is globals():
        frame = frame.f_back
    if not (PLACEHOLDER_PATTERN.search(text) or is_only_logged(frame)):
        reject_use(CLOCK, "formatted without its date")
    return text


def _to_seconds(value: Any) -> Any:
    """Return a duration in seconds, or a point in time in seconds since the epoch. Local time is UTC."""
    if isinstance(value, _SymbolicTime):
        return value.value
    if isinstance(value, timedelta):
        return value.total_seconds()
    return (value.replace(tzinfo=value.tzinfo or UTC) - datetime(1970, 1, 1, tzinfo=UTC)).total_seconds()


class _SymbolicTime(StateHashable):
    """The comparisons of a `datetime` or `timedelta` whose ``value``, in seconds, is symbolic."""

    value: Any

    def list_state(self) -> list[Any]:
        return [self.value, str(getattr(self, "tzinfo", ""))]

    def _subtract(self, other: Any) -> Any:
        """Return ``self - other`` in seconds. Raise `TypeError` for operands that Python does not compare."""
        base: Any = datetime if isinstance(self, datetime) else timedelta
        if not isinstance(other, base):
            raise TypeError(f"can't compare {base.__name__} to {type(other).__name__}")
        base.__lt__(self, other)  # fails for a naive and an aware datetime
        return self.value - _to_seconds(other)

    def __lt__(self, other: Any) -> Any:
        return self._subtract(other) < 0

    def __le__(self, other: Any) -> Any:
        return self._subtract(other) <= 0

    def __gt__(self, other: Any) -> Any:
        return self._subtract(other) > 0

    def __ge__(self, other: Any) -> Any:
        return self._subtract(other) >= 0

    def __eq__(self, other: object) -> Any:
        return type(other) is type(self) and self.value == other.value

    def __ne__(self, other: object) -> Any:
        return not self == other

    def __hash__(self) -> int:
        return PLACEHOLDER

    def __copy__(self) -> Any:
        return self

    def __deepcopy__(self, _memo: object) -> Any:
        return self

    def __reduce_ex__(self, _protocol: object) -> NoReturn:
        reject_use(CLOCK, "returned or pickled")


class SymbolicTimedelta(_SymbolicTime, timedelta):
    """The difference of two points in time, at least one of which is a clock reading."""

    def total_seconds(self) -> Any:
        return self.value

    def __add__(self, other: Any) -> Any:
        if isinstance(other, datetime):
            return make_datetime(self.value + _to_seconds(other), other.tzinfo)
        return _make_timedelta(self.value + _to_seconds(other))

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        return _make_timedelta(self._subtract(other))

    def __rsub__(self, other: Any) -> Any:
        return -self + other

    def __mul__(self, factor: Any) -> Any:
        return _make_timedelta(self.value * factor)

    __rmul__ = __mul__

    def __neg__(self) -> Any:
        return self * -1

    def __abs__(self) -> Any:
        return _make_timedelta(abs(self.value))

    def __truediv__(self, other: Any) -> Any:
        if isinstance(other, timedelta):
            return self.value / _to_seconds(other)
        return _make_timedelta(self.value / other)

    def __str__(self) -> str:
        return str(self.value)

    __repr__ = __str__
    __floordiv__ = __rfloordiv__ = __rtruediv__ = __mod__ = __rmod__ = __divmod__ = _reject_calendar_use
    days = seconds = microseconds = property(_reject_calendar_use)


class SymbolicDatetime(_SymbolicTime, datetime):
    """A clock reading as a `datetime`. C code that reads its fields sees the placeholder."""

    def timestamp(self) -> Any:
        return self.value

    def __add__(self, other: Any) -> Any:
        if not isinstance(other, timedelta):
            return NotImplemented
        return make_datetime(self.value + _to_seconds(other), self.tzinfo)

    __radd__ = __add__

    def __sub__(self, other: Any) -> Any:
        return self + -other if isinstance(other, timedelta) else _make_timedelta(self._subtract(other))

    def __rsub__(self, other: Any) -> Any:
        return -(self - other)

    def astimezone(self, tz: Any = None) -> Any:
        return make_datetime(self.value, tz or UTC)

    def replace(self, *fields: Any, **named: Any) -> Any:
        zones = self.tzinfo, named.pop("tzinfo", self.tzinfo)
        if fields or named or any(zone and zone.utcoffset(_PLACEHOLDER_DATE) for zone in zones):
            _reject_calendar_use()
        return make_datetime(self.value, zones[1])

    def strftime(self, format: str) -> str:  # noqa: A002 - as Python's
        return _check_text(_PLACEHOLDER_DATE.replace(tzinfo=self.tzinfo).strftime(format))

    date = time = timetz = timetuple = utctimetuple = toordinal = _reject_calendar_use
    weekday = isoweekday = isocalendar = _reject_calendar_use
    year = month = day = property(_reject_calendar_use)
    hour = minute = second = microsecond = property(_reject_calendar_use)


def _make_timedelta(seconds: Any) -> timedelta:
    if not isinstance(seconds, SymbolicFloat):
        return timedelta(seconds=seconds)
    result = SymbolicTimedelta(seconds=PLACEHOLDER)
    result.value = seconds
    return result


def make_datetime(seconds: Any, tz: Any = None, _convert: Any = datetime.fromtimestamp) -> Any:
    if not isinstance(seconds, SymbolicFloat):
        return _convert(seconds, tz)
    result = SymbolicDatetime(*_PLACEHOLDER_DATE.timetuple()[:6], tzinfo=tz)
    result.value = seconds
    return result


def _make_timestamp_converter(name: str) -> Any:
    """Return a replacement for a class method of `datetime` that converts a timestamp, which may be symbolic."""
    original = vars(datetime)[name]

    def convert(cls: type, timestamp: Any, *arguments: Any, **keywords: Any) -> Any:
        if isinstance(timestamp, SymbolicFloat):
            return make_datetime(timestamp, *arguments, **keywords)
        return original(cls, timestamp, *arguments, **keywords)

    return classmethod(convert)


def _make_calendar_function(original: Callable[[Any], Any]) -> Callable[..., Any]:
    def convert(seconds: Any = None) -> Any:
        if seconds is None or isinstance(seconds, SymbolicFloat):
            if not is_only_formatted(sys._getframe(1)):  # noqa: SLF001 - the caller
                _reject_calendar_use()
            return _PLACEHOLDER_DATE.timetuple()
        return original(seconds)

    return convert


def _format_time(template: str, fields: Any = None, _strftime: Any = time.strftime) -> Any:
    if fields in (None, _PLACEHOLDER_DATE.timetuple()):
        return _check_text(_strftime(template, _PLACEHOLDER_DATE.timetuple()))
    return _strftime(template, fields)


def _format_ctime(seconds: Any = None, _ctime: Any = time.ctime) -> Any:
    return _ctime(PLACEHOLDER if seconds is None else seconds)


def _send_request(client: Any, request: Any, result: Any, _call: Any = KazooClient._call) -> Any:  # noqa: SLF001
    """Replace `KazooClient._call`: record writes, and reject a path whose uniqueness or order depends on the clock."""
    for operation in getattr(request, "operations", [request]):
        reject_sent_hashes(operation)
        if PLACEHOLDER_PATTERN.search(getattr(operation, "path", "")):
            raise UnexplorableCode(
                "a znode's name contains a clock reading or a random number, which cannot be explored",
                "use a sequential znode, a UUID or the client's name instead",
            )
    environment = get_environment()
    if environment.loop_states and not isinstance(request, _READ_REQUESTS):
        environment.pending_writes.append(result)
    return _call(client, request, result)


def _get_result(result: Any, *arguments: Any, _get: Any = AsyncResult.get, **keywords: Any) -> Any:
    """Replace `AsyncResult.get`: reject znode data that contains the placeholder, but that `stamps` cannot mark."""
    value = _get(result, *arguments, **keywords)
    is_unmarked_data = type(value) is tuple and value and type(value[0]) is bytes
    if is_unmarked_data and PLACEHOLDER_PATTERN.search(value[0].decode("latin-1")):
        raise UnexplorableCode(
            "the client reads a znode that contains a clock reading or a random number, which cannot be explored",
            "store it as text, and parse it with the standard json module; or store a fixed value",
        )
    return value


def _get_utc_now() -> Any:
    return make_datetime(read_clock())


def _replace_default(kind: Any, original: Any, replacement: Any) -> tuple[Any, str, Any]:
    """Return a patch that replaces a default argument of a constructor."""
    defaults = tuple(replacement if value == original else value for value in kind.__init__.__defaults__)
    return kind.__init__, "__defaults__", defaults


PATCHES: list[tuple[Any, str, Any]] = [
    # kazoo requires a client's handler and its retry policies to have the same sleep function.
    (time, "sleep", _sleep),
    (SequentialThreadingHandler, "sleep_func", staticmethod(_sleep)),
    _replace_default(KazooRetry, time.sleep, _sleep),
    _replace_default(NonBlockingLease, datetime.utcnow, _get_utc_now),
    _replace_default(MultiNonBlockingLease, datetime.utcnow, _get_utc_now),
    (time, "time", _make_clock(0, 1)),
    (time, "time_ns", _make_clock(0, 10**9)),
    *(
        (owner, name, _make_clock(EARLIEST_TIME, 1))
        for owner, name in (
            (time, "monotonic"),
            (time, "perf_counter"),
            (threading, "_time"),
            (queue, "time"),
        )
    ),
    # Before kazoo 2.10, the locks import time.monotonic under this name.
    *([(lock_recipes, "now", _make_clock(EARLIEST_TIME, 1))] if hasattr(lock_recipes, "now") else []),
    *((time, name, _make_clock(EARLIEST_TIME, 10**9)) for name in ("monotonic_ns", "perf_counter_ns")),
    *((time, name, _make_calendar_function(getattr(time, name))) for name in ("gmtime", "localtime")),
    (timeit, "default_timer", _make_clock(EARLIEST_TIME, 1)),
    (sched.scheduler.__init__, "__defaults__", (_make_clock(EARLIEST_TIME, 1), _sleep)),
    *(
        (time, f"{name}{suffix}", partial(_reject_clock, name + suffix))
        for name in ("clock_gettime", "process_time", "thread_time")
        for suffix in ("", "_ns")
    ),
    (time, "strftime", _format_time),
    (time, "ctime", _format_ctime),
    (datetime, "now", staticmethod(lambda tz=None: make_datetime(read_clock(), tz))),
    (datetime, "utcnow", staticmethod(_get_utc_now)),
    *((datetime, name, _make_timestamp_converter(name)) for name in ("fromtimestamp", "utcfromtimestamp")),
    (date, "today", classmethod(lambda cls: cls.now() if cls is datetime else _reject_calendar_use())),
    (KazooClient, "_call", _send_request),
    (AsyncResult, "get", _get_result),
]
