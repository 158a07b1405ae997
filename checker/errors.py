"""The checker's exceptions, and helpers that locate the offending source line.

A verdict (holds, violated, incomplete) is a result, never an exception. Exceptions report an error of the caller or
of the model; each message gives the problem, its location and a remedy.
"""

import os
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from types import FrameType
    from typing import Any

# Frames below this directory are skipped when an error is attributed to a source line.
CHECKER_DIR = os.path.dirname(__file__)  # noqa: PTH120 - pathlib takes longer to load than a short command

# The prefixes of an error's lines on standard error. Parent processes parse them with `parse_error_output`.
ERROR_PREFIX = "zabcheck: error: "
HINT_PREFIX = "hint: "

# Raised by stored data of the wrong shape. A valid checksum rules out accidental damage, but not an edited file.
SHAPE_ERRORS = (
    TypeError,
    ValueError,
    LookupError,
    AttributeError,
    ArithmeticError,
    RecursionError,
    StopIteration,
)


class CheckerError(Exception):
    """The base class of all exceptions that the checker raises deliberately.

    ``str(error)`` is one line: the message, followed by the hint in parentheses.

    Attributes:
        hint: how to fix the error, or ``""``. The command line prints it on a line of its own.
    """

    def __init__(self, *args: object, hint: str = "") -> None:
        super().__init__(*args)
        self.hint = hint

    @property
    def message(self) -> str:
        """The problem and its location, without the hint."""
        return super().__str__()

    def __str__(self) -> str:
        return f"{self.message} ({self.hint})" if self.hint else self.message


class StopRequest(Exception):  # noqa: N818 - not an error
    """The base class of `StopSearch`, for the layers that only let it pass."""


class UsageError(CheckerError):
    """An invalid request: an unknown name, an impossible scope, or a file that cannot be read or written."""


class ContractError(CheckerError):
    """A violation of the modeling rules, such as a nondeterministic transition or a mutable field value.

    Attributes:
        where: ``file:line`` of the offending function or value, or the model's name if there is no line.
        remedy: one sentence that tells the model's author how to fix the error.
        trace: the `ErrorTrace` to an exception in a transition or property, if a search or a simulation met one.
    """

    # `Any` stands for a class of a module that imports this one.
    trace: Any = None
    _origin: ErrorOrigin | None = None

    def __init__(self, what: str, *, where: str, remedy: str) -> None:
        super().__init__(f"{where}: {what}", hint=remedy)
        self.where = where
        self.remedy = remedy


class ErrorOrigin:
    """The transition, property or constraint that raised an exception, and a callback that builds its trace.

    Attributes:
        function: the `Declaration` that raised the exception.
        explain: a search's callback that returns the error with its trace.
    """

    def __init__(self, function: Any) -> None:
        self.function = function
        self.explain: Callable[[], ContractError] | None = None


def set_origin(error: ContractError, function: Any) -> None:
    """Record the `Declaration` that raised ``error``. This is no method, because `ContractError` is public."""
    error._origin = ErrorOrigin(function)  # noqa: SLF001


def get_origin(error: BaseException) -> ErrorOrigin | None:
    """Return the origin of an exception in a transition, property or constraint, and ``None`` for other errors."""
    return error._origin if isinstance(error, ContractError) else None  # noqa: SLF001


class PremiseError(CheckerError):
    """The model contradicts the premise of a state-space reduction, so a search with it is inconclusive."""


class CheckpointError(UsageError):
    """A checkpoint that is damaged, or belongs to another query."""


class StaleCheckpointError(CheckpointError):
    """The states in a checkpoint cannot be reused; the message gives the reason."""


class TableMismatchError(StaleCheckpointError):
    """The loaded model contradicts the content of a checkpoint."""


def parse_error_output(lines: Sequence[str]) -> CheckerError:
    """Return the error that ends the standard error of a zabcheck process, or else its last line as an error."""
    *_, previous, last = "", "", *lines
    if previous.startswith(ERROR_PREFIX) and last.startswith(HINT_PREFIX):
        return CheckerError(previous.removeprefix(ERROR_PREFIX), hint=last.removeprefix(HINT_PREFIX))
    return CheckerError(last.removeprefix(ERROR_PREFIX))


def locate_function(function: Callable[..., Any]) -> str:
    """Return ``file:line`` of a function's definition, or its qualified name if it is not written in Python."""
    while not hasattr(function, "__code__") and hasattr(function, "func"):  # a functools.partial
        function = function.func
    if code := getattr(function, "__code__", None):
        return f"{code.co_filename}:{code.co_firstlineno}"
    if not hasattr(function, "__qualname__") and callable(function):
        return locate_function(type(function).__call__)
    owner = getattr(function, "__module__", None) or "builtins"
    return f"{owner}.{getattr(function, '__qualname__', function)}"


def is_model_frame(filename: str, function: str) -> bool:
    """Return whether a frame runs the model's source, not the checker, an ABC mixin or a method of ``@dataclass``."""
    is_generated = filename == "<string>" and function.startswith("__")
    return not (is_generated or filename.startswith((CHECKER_DIR, "<frozen ")))


def locate_caller() -> str:
    """Return ``file:line`` of the innermost caller outside the checker."""
    frame: FrameType | None = sys._getframe()  # noqa: SLF001 - cheaper than extracting a traceback
    while frame and not is_model_frame(frame.f_code.co_filename, frame.f_code.co_name):
        frame = frame.f_back
    return f"{frame.f_code.co_filename}:{frame.f_lineno}" if frame else "model"
