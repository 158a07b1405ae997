"""Decides which exceptions of client code are failures."""

from kazoo import exceptions
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.retry import RetryFailedError

# Errors that a lost connection or a timeout explains. A client may end with one of them without failing the check.
EXPECTED_ERRORS: tuple[type[BaseException], ...] = (
    exceptions.ConnectionLoss,
    exceptions.SessionExpiredError,
    exceptions.OperationTimeoutError,
    exceptions.LockTimeout,
    exceptions.CancelledError,
    RetryFailedError,
    KazooTimeoutError,
)

# The modules in which kazoo catches the exception of a callback or listener, logs it and continues.
_SWALLOWING_MODULES = ("kazoo.handlers.threading", "kazoo.client", "kazoo.recipe.cache")

# The attribute of a kazoo exception that holds the path of the rejected request.
PATH_ATTRIBUTE = "_zabcheck_path"


def find_expected_cause(error: BaseException) -> BaseException | None:
    """Return the expected error that ``error`` is, or wraps with ``raise ... from``. An assertion wraps none."""
    seen = set()
    cause: BaseException | None = error
    while cause is not None and id(cause) not in seen and not isinstance(cause, AssertionError):
        if isinstance(cause, EXPECTED_ERRORS):
            return cause
        seen.add(id(cause))
        cause = cause.__cause__
    return None


def is_normal_exit(error: BaseException) -> bool:
    """Return whether ``error`` would end the process with status 0."""
    return isinstance(error, SystemExit) and isinstance(error.code, int | None) and not error.code


def is_swallowed_by_kazoo(error: BaseException) -> bool:
    """Return whether kazoo, rather than the client's own code, has caught ``error``."""
    catcher = error.__traceback__
    return catcher is not None and catcher.tb_frame.f_globals.get("__name__") in _SWALLOWING_MODULES
