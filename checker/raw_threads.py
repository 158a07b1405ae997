"""Starts threads without `threading`, which checks of kazoo code patch, and whose locks a signal handler must avoid."""

from _thread import start_new_thread  # by name, because of the same patches

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable


def start_raw_thread(work: Callable[[], None]) -> bool:
    """Run ``work`` in a daemon thread, without blocking. Return false if no thread can be started."""
    try:
        start_new_thread(work, ())
    except RuntimeError:
        return False
    return True
