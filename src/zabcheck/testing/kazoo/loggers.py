"""Turns off `logging` and loguru. Loggers and handlers outlive a replay, so they keep their configuration and locks."""

import logging
import sys
from typing import Any

from zabcheck.testing.kazoo.concurrency import NullStream
from zabcheck.testing.kazoo.scheduler import get_scheduler


def _do_nothing(*_: object, **__: object) -> None:
    pass


def _log_exception(*_: object, **__: object) -> None:
    get_scheduler().on_swallowed_error(sys.exception())


def _log_with_loguru(
    _logger: object, _level: object, _from_decorator: object, options: Any, *_: object
) -> None:
    if options[0]:  # set by exception() and catch()
        _log_exception()


_LOGURU_METHODS = {
    "_log": _log_with_loguru,
    "add": lambda *_, **__: 0,
    "configure": lambda *_, **__: [],
    "level": lambda logger, name, *_, **__: logger._core.levels.get(name),  # noqa: SLF001 - only reads
    **dict.fromkeys(("remove", "complete", "enable", "disable"), _do_nothing),
}


def list_loguru_patches() -> list[tuple[Any, str, Any]]:
    """Return the patches for loguru, or none if the checked code has not imported it."""
    kind = getattr(sys.modules.get("loguru._logger"), "Logger", None)
    return [(kind, name, method) for name, method in _LOGURU_METHODS.items()] if kind else []


PATCHES: list[tuple[Any, str, Any]] = [
    (logging.Logger, "isEnabledFor", lambda *_: False),
    (logging.Logger, "exception", _log_exception),
    *((logging.Logger, name, _do_nothing) for name in ("addHandler", "removeHandler", "setLevel", "handle")),
    (logging, "basicConfig", _do_nothing),
    (logging.Handler, "createLock", lambda handler: setattr(handler, "lock", None)),
    (logging.FileHandler, "_open", lambda _: NullStream()),
]
