"""Tunes Python's cyclic garbage collector for work that builds many long-lived objects."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

# Allocations between runs of the garbage collector. Python's default is 700 or 2,000.
GC_THRESHOLD = 50_000


@contextmanager
def collect_garbage_rarely() -> Iterator[None]:
    """Avoid repeated traversals of objects that stay alive, such as the tables of a search."""
    thresholds = gc.get_threshold()
    gc.set_threshold(thresholds[0] and max(thresholds[0], GC_THRESHOLD))  # 0 disables the collector
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
