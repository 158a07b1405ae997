"""The questions of a page and their answers: plain JSON values, and one question at a time."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable

    Handler = Callable[[dict[str, Any]], dict[str, Any]]


class Endpoints:
    """Answers to the questions of ``page``; ``closing`` is set when the server ends, so that a long search does too."""

    page: str

    def __init__(self, **known: Handler) -> None:
        self._handlers = known
        self._lock = threading.Lock()  # the functions of a model speak to one engine at a time
        self.closing = threading.Event()

    def dispatch(self, question: str, given: dict[str, Any]) -> dict[str, Any] | None:
        """The answer to ``question``, or ``None`` if there is no such question.

        Raises:
            CheckerError: what was given makes no sense, or the model broke its contract.
        """
        if question not in self._handlers:
            return None
        with self._lock:
            return self._handlers[question](given)


def require_int(given: dict[str, Any], key: str, most: int) -> int:
    """The whole number from 0 to ``most`` that a question gives; a `UsageError` where it gives something else."""
    value = given.get(key)
    if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value <= most:
        raise UsageError(f"{key} must be a whole number from 0 to {most}")
    return value
