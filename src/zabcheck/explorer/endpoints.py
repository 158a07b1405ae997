"""The base class of the explorer's JSON API."""

import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    Handler = Callable[[dict[str, Any]], dict[str, Any]]


class Endpoints:
    """The JSON endpoints of one explorer page, by name. Requests are handled one at a time."""

    page: str  # the name of the front end: "model" or "recording"

    def __init__(self, **handlers: Handler) -> None:
        self._handlers = handlers
        self._lock = threading.Lock()  # model functions can be bound to only one engine at a time
        self.closing = threading.Event()  # set on shutdown, to cancel a long search
        self._is_abandoned: Callable[[], bool] = bool

    def dispatch(
        self, endpoint: str, request: dict[str, Any], is_abandoned: Callable[[], bool] = bool
    ) -> dict[str, Any] | None:
        """Return the response of ``endpoint`` to ``request``, or ``None`` if there is no such endpoint.

        ``is_abandoned`` tells whether the client has stopped waiting for the response.

        Raises:
            CheckerError: the request is invalid, or the model broke its contract.
        """
        if endpoint not in self._handlers:
            return None
        with self._lock:
            self._is_abandoned = is_abandoned
            return self._run(self._handlers[endpoint], request)

    def _run(self, handler: Handler, request: dict[str, Any]) -> dict[str, Any]:
        return handler(request)

    def is_cancelled(self) -> bool:
        """Return whether the response to the current request is no longer needed."""
        return self.closing.is_set() or self._is_abandoned()


def require_int(request: dict[str, Any], key: str, maximum: int) -> int:
    """Return ``request[key]``. Raise `UsageError` unless it is an integer from 0 to ``maximum``."""
    value = request.get(key)
    if not isinstance(value, int) or isinstance(value, bool) or not 0 <= value <= maximum:
        raise UsageError(f"'{key}' must be an integer from 0 to {maximum}")
    return value
