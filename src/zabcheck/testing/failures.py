"""Reports failed claims and checker errors as pytest failures without tracebacks."""

import functools
import sys
from pathlib import Path
from typing import NoReturn

import pytest

from zabcheck.checker.errors import CheckerError, ContractError
from zabcheck.reports.text.job_log import escape_lines
from zabcheck.reports.tty.error_trace import format_error_trace

_PLUGIN_DIR = Path(__file__).parent


def _is_internal(filename: str) -> bool:
    # `functools.cached_property` puts a frame between a fixture's assertion and its cached result.
    return (
        Path(filename).parent == _PLUGIN_DIR
        or filename == functools.cached_property.__get__.__code__.co_filename
    )


def locate_assertion() -> str:
    """Return ``file:line`` of the innermost caller outside the plugin, which is the test's assertion."""
    frame = sys._getframe()  # noqa: SLF001 - documented, despite the underscore
    while frame.f_back is not None and _is_internal(frame.f_code.co_filename):
        frame = frame.f_back
    path = Path(frame.f_code.co_filename)
    display_path = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    return f"{display_path}:{frame.f_lineno}"


def fail_test(claim: str, reason: str, details: str = "", *, undecided: bool = False) -> NoReturn:
    """Fail the test because ``claim``, a phrase such as ``P to be violated``, is false or undecided.

    ``reason`` goes on the first line, the only one that pytest's summary shows. ``details`` follows the location.
    """
    prefix = f"expected {claim}, but the result is inconclusive" if undecided else f"expected {claim}; actual"
    pytest.fail(
        escape_lines(f"{prefix}: {reason}\n{locate_assertion()}\n\n{details}".rstrip()), pytrace=False
    )


class fail_on_checker_error:  # noqa: N801 - used like a function
    """A context manager that turns a `CheckerError` into a test failure without a traceback."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if isinstance(error, CheckerError):
            message = f"{locate_assertion()}: {error}"
            if isinstance(error, ContractError) and error.trace:
                message += f"\n\n{format_error_trace(error.trace)}"
            raise pytest.fail.Exception(escape_lines(message), pytrace=False) from None
