"""Tells whether zabcheck is the main program of this process, or a library of another program."""

_is_own = False


def claim_process() -> None:
    """Record that zabcheck is the main program."""
    global _is_own  # noqa: PLW0603 - a fact about the whole process
    _is_own = True


def is_own_process() -> bool:
    return _is_own
