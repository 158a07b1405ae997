"""The failure of a claim: the claim, the truth, and what shows it."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import NoReturn

import pytest

from zabcheck.checker.errors import CheckerError

_PLUGIN_DIR = Path(__file__).parent


def locate_assertion() -> str:
    """``file:line`` of the innermost caller outside this package: the claim that is being decided."""
    frame = sys._getframe()  # noqa: SLF001 - documented, and the only way to a caller's line
    while frame.f_back is not None and Path(frame.f_code.co_filename).parent == _PLUGIN_DIR:
        frame = frame.f_back
    path = Path(frame.f_code.co_filename)
    shown = path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path
    return f"{shown}:{frame.f_lineno}"


def fail_test(claim: str, why: str, told: str = "", *, undecided: bool = False) -> NoReturn:
    """Fail the test: a claim, such as ``hold``, is false or was not decided, and ``why``.

    That comes first, since the summary of pytest has room for nothing else. ``told`` is what shows that it is not so.
    """
    what = "not decided whether it does" if undecided else "it does not"
    pytest.fail(f"{what} {claim}: {why}\n{locate_assertion()}\n\n{told}".rstrip(), pytrace=False)


class fail_on_checker_error:  # noqa: N801 - used like a function
    """Lets a mistake of the caller or of the model fail the test in its own words."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: object) -> None:
        if isinstance(error, CheckerError):
            raise pytest.fail.Exception(f"{locate_assertion()}: {error}", pytrace=False) from None
