"""Cached transition tables of shipped models."""

import io
import pickle
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from zabcheck.checker.native_engine.persistence.cache import TABLES, make_key
from zabcheck.checker.native_engine.persistence.files import UNPICKLING_ERRORS, ValueUnpickler
from zabcheck.checker.native_engine.persistence.loaded_code import hash_shipped_code

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Problem

Journal = list[tuple[Any, ...]]

# The stored count sizes the visited set in advance, and nothing confirms it. A larger search grows the set as usual.
MAX_EXPECTED_STATES = 1 << 26


def make_table_key(problem: Problem) -> str | None:
    """Return the key of a query's tables, or ``None`` if they must not be reused without verification."""
    code, selection = hash_shipped_code(problem.model, problem.scope), problem.selection
    if code is None:
        return None
    # Tables record the order of reads, which can follow set order and hence the hash seed.
    order = hash("set order"), selection.list_labels()
    properties = [prop.name for prop in selection.checked]
    return make_key(code, order, properties, problem.options.symmetry, selection.clears_failed_assertions)


def load_tables(problem: Problem, key: str) -> tuple[Journal, int]:
    """Return the cached journal, not yet validated, and its search's state count; on a miss, ``[]`` and 0."""
    if content := TABLES.load(key):
        with suppress(*UNPICKLING_ERRORS):
            journal, states = ValueUnpickler(io.BytesIO(content), problem.model).load()
            if type(states) is int and states >= 0:
                return journal, min(states, MAX_EXPECTED_STATES)
    return [], 0


def store_tables(key: str, journal: Journal, states: int) -> None:
    """Cache a journal for the next run."""
    with suppress(pickle.PicklingError, AttributeError):
        TABLES.store(key, pickle.dumps((journal, states), protocol=5))
