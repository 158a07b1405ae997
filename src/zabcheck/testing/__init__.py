"""Models and recordings in a user's own tests: the fixtures ``zabcheck`` and ``recording`` of pytest.

Whatever a claim is about is asked in the words of the command line, and decided by the same functions. A claim that
is not met, or that could not be decided, is a failure of the test, in words and without a traceback of ours.
"""

from __future__ import annotations

from contextlib import contextmanager

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

observer: Callable[[str, bool, bool], None] | None = None
"""Told by `exclusive` who comes and goes, while ``zabcheck check`` explores a client's code."""


@contextmanager
def exclusive(what: str, *, shared: bool = False) -> Iterator[None]:
    """A block of code in which nobody else may have ``what``.

    ``zabcheck check`` looks for runs in which two clients are in such blocks at once; anywhere else this does nothing.
    Those with ``shared=True``, such as readers, may be there together.
    """
    if observer:
        observer(what, shared, True)
    try:
        yield
    finally:
        if observer:
            observer(what, shared, False)
