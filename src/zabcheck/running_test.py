"""Passes warnings to the running pytest test, if there is one. pytest always loads it, so it imports little."""

from __future__ import annotations

import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

# The names of pytest's user properties.
CAVEAT_PROPERTY = "caveat"
TRUTH_WARNING_PROPERTY = "truth_warning"

# The listeners of the running tests, innermost last. Each takes the name and the text of a user property.
listeners: list[Callable[[str, str], None]] = []


def warn_running_test(text: str) -> bool:
    """Give the running test a warning among its caveats. Return whether a test is running."""
    if listeners:
        listeners[-1](CAVEAT_PROPERTY, f"Warning: {text}")
    return bool(listeners)


def report_truth_test(finding: str) -> None:
    """Warn the running test, if any, unless zabcheck itself called the ``__bool__`` that calls this function."""
    caller = sys._getframe(1).f_back  # noqa: SLF001 - documented, despite the underscore
    if listeners and caller and str(caller.f_globals.get("__name__")).partition(".")[0] != "zabcheck":
        listeners[-1](
            TRUTH_WARNING_PROPERTY,
            f"the test takes the truth of a result, which is always true, but {finding}",
        )
