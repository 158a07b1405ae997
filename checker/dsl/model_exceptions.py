"""Tells the exceptions of a model's code from those that only pass through it, and describes them."""

import signal
import traceback
from collections.abc import Iterator
from contextlib import contextmanager

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.errors import CheckerError, StopRequest, is_model_frame, locate_caller


def is_control_flow(error: BaseException) -> bool:
    """Return whether ``error`` is an interrupt, zabcheck's own unwinding, or a timeout from a signal handler.

    Anything else that the model's code raises is its failure, even `SystemExit`.
    """
    if isinstance(error, Exception):
        return False
    if isinstance(error, KeyboardInterrupt) or is_shipped_module(type(error).__module__):
        return True
    handlers = {getattr(signal.getsignal(number), "__code__", None) for number in signal.valid_signals()}
    return not handlers.isdisjoint(frame.f_code for frame, _ in traceback.walk_tb(error.__traceback__))


def describe_exception(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}" if str(error) else type(error).__name__


def locate_exception(error: BaseException) -> str:
    """Return ``file:line`` of the innermost frame in the model, or ``""`` if the model's code was not entered."""
    frames = [f for f in traceback.extract_tb(error.__traceback__) if is_model_frame(f.filename, f.name)]
    return f"{frames[-1].filename}:{frames[-1].lineno}" if frames else ""


@contextmanager
def tolerate_errors(subject: str, errors: list[str]) -> Iterator[None]:
    """Run code that only explains a trace. Append a description of its exception to ``errors``, instead of raising it.

    This applies to shipped code too, because it may assume a behavior that the user has edited.
    """
    try:
        yield
    except BaseException as error:
        if isinstance(error, StopRequest | MemoryError) or is_control_flow(error):
            raise
        errors.append(describe_failure(subject, error))


def describe_failure(subject: str, error: BaseException) -> str:
    if isinstance(error, CheckerError):  # its message has the location
        return f"{subject} failed: {error.message}"
    return f"{subject} at {locate_exception(error) or locate_caller()} raised {describe_exception(error)}"
