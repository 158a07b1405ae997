"""Checks the form of a stored journal, before anything uses it.

The core checks the indexes that it is given. This module covers the records and the sizes that the core does not see.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import TableMismatchError
from zabcheck.checker.native_engine.set_partitioning import MAX_PARTS
from zabcheck.checker.native_engine.state_layout import Layout
from zabcheck.checker.native_engine.table_builder import TRUE

if TYPE_CHECKING:
    from zabcheck.checker.native_engine.table_builder import TableBuilder

# The core visits every option of a choice. Each option has a record, unless a change of the layout has dropped it.
MAX_DROPPED_OPTIONS = 1 << 16
INDEX_LIMIT = 1 << 31


def get_layout(journal: Any) -> Layout:
    """Return the layout of a stored journal; raise `ValueError` if it is malformed."""
    match journal:
        case [
            ("layout", Layout(dict(parts), dict(watched), tuple(blocks), frozenset(), frozenset()) as layout),
            *_,
        ] if (
            type(journal) is list
            and _are_indexes([*parts, *watched, *blocks])
            and all(type(count) is int and 0 < count <= MAX_PARTS for count in parts.values())
            and all(type(fields) is frozenset and _are_indexes(fields) for fields in watched.values())
        ):
            return layout
    raise ValueError("the layout is invalid")


def validate_records(journal: list[Any], builder: TableBuilder) -> None:
    """Check the records after the layout, for an empty builder with that layout.

    Raises:
        TableMismatchError: The journal belongs to a state with other fields.
        ValueError: A record is malformed.
    """
    fields = len(builder.schema.fields)
    if {record[1] for record in journal if record[0] == "value"} != set(range(fields)):
        raise TableMismatchError("the state has different fields")
    max_options = len(journal) + MAX_DROPPED_OPTIONS
    for number, record in enumerate(journal[1:], 1):
        if type(record) is not tuple or not _is_valid(record, fields, max_options):
            raise ValueError(f"record {number} of the tables is invalid")


def _is_valid(record: tuple[Any, ...], fields: int, max_options: int) -> bool:
    """Return whether a record has the parameters of the method ``TableBuilder._add_<tag>``."""
    match record:
        case ("outcome" | "inherited", int(tree), tuple(path), int(outcome)):
            valid = 0 <= tree < INDEX_LIMIT and TRUE <= outcome < INDEX_LIMIT and _is_path(path, max_options)
        case ("result", slot, value_id, _):
            valid = _are_indexes((slot, value_id)) and slot >= fields
        case ("entry", table, before, after):
            valid = _are_indexes((table, before, after))
        case ("leaf", *writes):
            valid = all(type(write) is tuple and len(write) == 3 and _are_indexes(write) for write in writes)
        case ("value", field, _) | ("view", field, str(), tuple()) | ("effect", field, tuple()):
            valid = _are_indexes((field,), fields)
        case ("members", number, frozenset(), index) | ("discarded", number, index):
            valid = _are_indexes((number, index))
        case ("dependencies" | "watched", number, frozenset(indexes)):
            valid = _are_indexes((number,)) and _are_indexes(indexes, fields)
        case ("bound", tuple(path)):
            valid = _is_path(path, max_options)
        case ("shared", tree):
            valid = _are_indexes((tree,))
        case ("failure", str(), str()):
            valid = True
        case ("checked", set(names)):
            valid = all(type(name) is str for name in names)
        case _:
            valid = False
    return valid


def _are_indexes(values: Iterable[Any], end: int = INDEX_LIMIT) -> bool:
    return all(type(value) is int and 0 <= value < end for value in values)


def _is_path(path: tuple[Any, ...], max_options: int) -> bool:
    """Return whether ``path`` consists of pairs of numbers. A sum with any other value is no integer, or fails."""
    return len(path) % 2 == 0 and type(sum(path)) is int and min(path, default=0) >= -max_options
