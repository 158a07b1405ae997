"""Keeps clients from agreeing on a `hash` or an `id` that would differ between real processes.

Python salts the hashes of strings per process, and derives default hashes from addresses, but all clients run in the
checker's process. Such a number keeps its value, so that dicts and sets work, and is marked. Code may combine it,
test it for equality and return it from ``__hash__``. It may not reduce it to a few outcomes, or send it to ZooKeeper.
"""

import builtins
import sys
from collections.abc import Callable
from datetime import timedelta
from numbers import Number
from types import FunctionType
from typing import TYPE_CHECKING, Any, NoReturn
from uuid import UUID

from zabcheck.testing.kazoo.conversions import is_only_logged
from zabcheck.testing.kazoo.environment import get_environment
from zabcheck.testing.kazoo.import_hashes import STABLE_HASH_REMEDY
from zabcheck.testing.kazoo.scheduler import StateHashable, UnexplorableCode, get_scheduler
from zabcheck.testing.kazoo.source_lines import is_installed, is_user_frame, is_user_module

if TYPE_CHECKING:
    from types import FrameType

_hash, _id = hash, id

# The classes whose hashes are the same in every process.
_STABLE_TYPES = (Number, range, timedelta, UUID, type(None))

# A result of arithmetic that is at least this large is marked in turn. Smaller ones could be used as an index.
_MIN_MARKED = 2**20
# Fewer digits of such a number could occur in a request by chance.
_MIN_DIGITS = 6


def _reject(use: str) -> NoReturn:
    get_scheduler().raise_if_shut_down()
    raise UnexplorableCode(
        f"a hash() or id() that differs between processes is {use}, which cannot be explored",
        STABLE_HASH_REMEDY,
    )


def _is_private_use(frame: FrameType | None, *methods: str) -> bool:
    """Return whether an operation belongs to an installed package, or serves a ``__hash__`` or one of ``methods``."""
    while frame and not is_user_frame(frame):
        frame = frame.f_back
    if frame is None or is_installed(frame.f_code.co_filename):
        return True
    while frame and frame.f_code.co_name not in ("__hash__", *methods):
        frame = frame.f_back
    return frame is not None


class ProcessDependentInt(int):
    """A number that would be different in another process."""

    def __new__(cls, value: int) -> Any:
        get_environment().process_dependent_numbers.add(int.__abs__(value))
        return super().__new__(cls, value)

    def __copy__(self) -> Any:
        return self

    def __deepcopy__(self, _memo: object) -> Any:
        return self

    def __reduce_ex__(self, _protocol: object) -> NoReturn:
        _reject("returned or pickled")


class _Hash(ProcessDependentInt):
    """A result of `hash`. Unlike an address, it is rarely formatted to name something within one process."""

    def __format__(self, spec: str) -> str:
        return int.__format__(self._require_logging(), spec)

    def __repr__(self) -> str:
        return int.__repr__(self._require_logging())

    def _require_logging(self) -> int:
        frame = sys._getframe(2)  # noqa: SLF001 - the frame that formats
        is_harness = frame.f_globals.get("__package__") == __package__
        if not (is_harness or _is_private_use(frame, "__repr__", "__str__") or is_only_logged(frame)):
            _reject("formatted")
        return int.__int__(self)


def _make_operation(name: str) -> Callable[..., Any]:
    def apply(self: ProcessDependentInt, *arguments: Any, **keywords: Any) -> Any:
        result = getattr(int, name)(self, *arguments, **keywords)
        # The order of two addresses is that of a set's members, and matters as little.
        is_address_order = type(result) is bool and type(self) is type(arguments[0]) is ProcessDependentInt
        if result is NotImplemented or is_address_order:
            return result
        if type(result) is int and abs(result) >= _MIN_MARKED and name in _WIDE_OPERATIONS:
            return type(self)(result)
        frame = sys._getframe(1)  # noqa: SLF001 - the caller
        if not (_is_private_use(frame) or is_only_logged(frame)):
            _reject("used to decide or compute something")
        is_marked = type(result) is int and name != "__int__" and not is_installed(frame.f_code.co_filename)
        return type(self)(result) if is_marked else result

    return apply


_WIDE_OPERATIONS = {
    *(
        f"__{side}{name}__"
        for name in ("add", "sub", "mul", "and", "or", "xor", "lshift")
        for side in ("", "r")
    ),
    *(f"__{name}__" for name in ("abs", "neg", "pos", "invert")),
}
for _name in (
    *_WIDE_OPERATIONS,
    *(
        f"__{side}{name}__"
        for name in ("mod", "divmod", "floordiv", "truediv", "rshift", "pow")
        for side in ("", "r")
    ),
    *(f"__{name}__" for name in ("lt", "le", "gt", "ge", "int", "float", "round", "trunc", "floor", "ceil")),
    *("to_bytes", "bit_length", "bit_count"),
):
    setattr(ProcessDependentInt, _name, _make_operation(_name))


def _depends_on_process(value: Any) -> bool:
    """Return whether the hash of a value may differ between processes."""
    method: Any = type(value).__hash__
    if method in (tuple.__hash__, frozenset.__hash__):
        return any(map(_depends_on_process, value))
    if isinstance(method, FunctionType) and is_user_module(method.__globals__.get("__name__", "")):
        result, names = method(value), method.__code__.co_names  # hash() would drop the mark
        if isinstance(result, ProcessDependentInt) or "__hash__" in names:
            return True
        # A large number that the method does not compute may be a hash that was cached at import.
        return "hash" not in names and bool(abs(result) >= 2**48)
    return isinstance(value, ProcessDependentInt | StateHashable) or not isinstance(value, _STABLE_TYPES)


def _is_called_for_user(name: str) -> bool:
    """Return whether user code calls a builtin, or has passed it to a library that calls it."""
    frame = sys._getframe(2)  # noqa: SLF001 - the builtin's caller
    return name not in frame.f_code.co_names or is_user_frame(frame)


def _mark_hash(value: Any, /) -> int:
    result = _hash(value)
    return _Hash(result) if result and _is_called_for_user("hash") and _depends_on_process(value) else result


def _mark_id(value: Any, /) -> int:
    return ProcessDependentInt(_id(value)) if _is_called_for_user("id") else _id(value)


def _guard_formatting(original: Callable[[Any], str]) -> Callable[[Any], str]:
    return lambda number, /: original(number._require_logging() if isinstance(number, _Hash) else number)  # noqa: SLF001


def reject_sent_hashes(request: Any) -> None:
    """Reject a request with either end of a marked number that was formatted unnoticed, as by ``%d`` or `json`."""
    if numbers := get_environment().process_dependent_numbers:
        text = f"{getattr(request, 'path', '')} {getattr(request, 'data', '')}".lower()
        digits = (f"{number:{base}}" for number in numbers if number >= _MIN_MARKED for base in "dx")
        if any(each[:_MIN_DIGITS] in text or each[-_MIN_DIGITS:] in text for each in digits):
            _reject("sent to ZooKeeper")


PATCHES: list[tuple[Any, str, Any]] = [
    (builtins, "hash", _mark_hash),
    (builtins, "id", _mark_id),
    *((builtins, function.__name__, _guard_formatting(function)) for function in (hex, oct, bin)),
]
