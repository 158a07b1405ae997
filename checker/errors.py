"""Mistakes: the three ways in which things go wrong before there is a verdict, and the lines at fault.

A verdict (holds, violated, incomplete) is a result, never an exception. What is raised is a mistake of
the caller or of the model, and each message says what, where and what to do.
"""

from __future__ import annotations

import os

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

CHECKER_DIR = os.path.dirname(__file__)  # noqa: PTH120 - pathlib takes longer to load than a short command
"""The folder of this package, whose own lines are never at fault."""


class CheckerError(Exception):
    """Base of everything that this package raises on purpose."""


class UsageError(CheckerError):
    """A question without sense: an unknown name, an impossible scope, a file that cannot be read or written."""


class ContractError(CheckerError):
    """A model broke the rules that make exploring it meaningful.

    Attributes:
        where: ``file:line`` of the function or value at fault, or the model's name when there is no line.
        remedy: what the model's author should do, one sentence.
    """

    def __init__(self, what: str, *, where: str, remedy: str) -> None:
        super().__init__(f"{where}: {what} ({remedy})")
        self.where = where
        self.remedy = remedy


class CheckpointError(UsageError):
    """A checkpoint that is damaged, or belongs to another query."""


class OtherQueryError(CheckpointError):
    """A checkpoint belongs to a query with other options."""


class StaleCheckpointError(CheckpointError):
    """The states in a checkpoint cannot be reused; the message gives the reason."""


class TableMismatchError(StaleCheckpointError):
    """The loaded model contradicts the content of a checkpoint."""


def locate_function(function: Callable[..., Any]) -> str:
    """``file:line`` of a function, or its name when it is not written in Python."""
    code = getattr(function, "__code__", None)
    return (
        f"{code.co_filename}:{code.co_firstlineno}"
        if code
        else f"{function.__module__}.{function.__qualname__}"
    )


def locate_caller() -> str:
    """``file:line`` of the innermost caller outside this package."""
    import traceback  # noqa: PLC0415 - only where something is at fault

    for frame in reversed(traceback.extract_stack()):
        if not frame.filename.startswith(CHECKER_DIR):
            return f"{frame.filename}:{frame.lineno}"
    return "model"
