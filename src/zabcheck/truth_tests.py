"""Lets the pytest plugin see that a test takes the truth of a result. pytest always loads it, so it imports little."""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

# The listeners of the running tests, innermost last. Each takes the text of a warning.
listeners: list[Callable[[str], None]] = []


def report_truth_test(finding: str) -> None:
    """Warn the running test, if any, unless zabcheck itself called the ``__bool__`` that calls this function."""
    caller = sys._getframe(1).f_back  # noqa: SLF001 - documented, despite the underscore
    if listeners and caller and str(caller.f_globals.get("__name__")).partition(".")[0] != "zabcheck":
        listeners[-1](f"the test takes the truth of a result, which is always true, but {finding}")
