"""The pytest plugin, which checks models and validates recordings from a user's tests, and `exclusive`.

The fixtures ``zabcheck`` and ``recording`` take the options of the command line and call the same functions. A *claim*
is an assertion such as ``.holds()``. A false or undecided claim fails the test with a report and without a traceback.

May import: `checker`, `model`, `traces`, `reports`, the top-level API modules and pytest. This module imports only the
standard library, because production code may call `exclusive`.
"""

from __future__ import annotations

from contextlib import contextmanager

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

# While a client's code is explored, exclusive() calls observer(resource, is_shared, is_entering).
# On entry to a block with a fencing token, the token is a fourth argument.
observer: Callable[..., None] | None = None


@contextmanager
def exclusive(what: str, *, shared: bool = False, token: int | None = None) -> Iterator[None]:
    """Mark a critical section: no other client or thread may hold the resource ``what`` at the same time.

    ``zabcheck check`` searches for runs in which two clients are inside at once; elsewhere this does nothing.
    Sections with ``shared=True``, such as those of readers, may overlap each other. A ``token`` declares that the
    resource is fenced: it rejects every request whose token is lower than one that it has seen.
    """
    if observer:
        observer(what, shared, True, *(() if token is None else (token,)))
    try:
        yield
    finally:
        if observer:
            observer(what, shared, False)
