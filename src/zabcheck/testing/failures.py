"""Reports failed claims and checker errors as pytest failures without tracebacks."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import NoReturn

import pytest

from zabcheck.checker.errors import CheckerError

_PLUGIN_DIR = Path(__file__).parent


def locate_assertion() -> str:
    """Return ``file:line`` of the innermost caller outside the plugin, which is the test's assertion."""
    frame = sys._getframe()  # noqa: SLF001 - documented, despite the underscore
    while frame.f_back is not None and Path(frame.f_code.co_filename).parent == _PLUGIN_DIR:
        frame = frame.f_back
    path = Path(frame.f_code.co_filename)
    display_path = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    return f"{display_path}:{frame.f_lineno}"


def fail_test(claim: str, reason: str, details: str = "", *, undecided: bool = False) -> NoReturn:
    """Fail the test because ``claim``, a verb phrase such as ``hold``, is false or undecided.

    ``reason`` goes on the first line, the only one that pytest's summary shows. ``details`` follows the location.
    """
    prefix = "not decided whether it does" if undecided else "it does not"
    pytest.fail(f"{prefix} {claim}: {reason}\n{locate_assertion()}\n\n{details}".rstrip(), pytrace=False)


class fail_on_checker_error:  # noqa: N801 - used like a function
    """A context manager that turns a `CheckerError` into a one-line test failure."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if isinstance(error, CheckerError):
            raise pytest.fail.Exception(f"{locate_assertion()}: {error}", pytrace=False) from None
