"""Tells whether zabcheck is the main program of this process, or a library of another program."""

import sys

_is_own = False


def claim_process() -> None:
    """Record that zabcheck is the main program."""
    global _is_own  # noqa: PLW0603 - a fact about the whole process
    _is_own = True


def is_own_process() -> bool:
    """Return whether zabcheck is the main program."""
    return _is_own


def can_fork() -> bool:
    """Return whether this process may fork.

    Another program may have threads, locks and fork handlers, which a copy of its process would inherit in any state.
    The system libraries of macOS are not safe after a fork.
    """
    return _is_own and sys.platform == "linux"
