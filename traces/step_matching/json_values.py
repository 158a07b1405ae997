"""Compares logged JSON values with the values of a model.

JSON has fewer types than a model, so the model's value determines how the logged one is read: an array may be a tuple
or a set, and an object a record or a dict. A record may omit fields; a tuple, set or dict must be complete.
"""

import dataclasses
import json
from base64 import b64encode
from collections.abc import Collection, Iterator, Mapping
from enum import Enum
from typing import Any, NamedTuple

from zabcheck.checker.dsl.values import Id, render, render_repr
from zabcheck.traces.log_entry import Pairs, Rendered

# The key of an object that may name the record's class.
TYPE_KEY = "type"


class Item(NamedTuple):
    """An observation of one key of a dict, index of a tuple, or field of a record."""

    key: str
    logged: Any


def matches(logged: Any, value: Any) -> bool:
    """Return whether a logged value describes the model's ``value``."""
    if isinstance(logged, Rendered):
        # Exports use a repr for values that look alike, in which sets are sorted.
        return logged in (render(value), repr(value)) or (
            "frozenset({" in logged and logged == render_repr(value)
        )
    if isinstance(logged, Item):
        found = [item for key, item in _list_items(value) if matches_key(logged.key, key)]
        if not found:
            return logged.logged is None and isinstance(value, Mapping)
        return any(matches(logged.logged, item) for item in found)
    if isinstance(value, Enum):
        return _matches_enum(logged, value)
    if value is None or isinstance(value, bool):
        return logged is value or logged == str(value)
    if isinstance(value, (int, float)):
        # Protocol Buffers and JavaScript write 64-bit integers as strings.
        return not isinstance(logged, bool) and logged in (value, str(value))
    if isinstance(value, str):
        return bool(logged == value)
    if isinstance(value, Id):
        return isinstance(logged, (str, int)) and str(logged) == value.name
    if isinstance(value, bytes):
        return logged in (value.decode("utf-8", "surrogateescape"), b64encode(value).decode(), repr(value))
    if isinstance(logged, str):
        is_empty_record = dataclasses.is_dataclass(value) and not dataclasses.fields(value)
        return logged == render(value) or (is_empty_record and logged == type(value).__name__)
    return _matches_collection(logged, value)


def matches_key(logged: Any, key: Any) -> bool:
    """Return whether a logged dict key, which JSON turns into a string, describes the model's ``key``."""
    if matches(logged, key):
        return True
    if not isinstance(logged, str) or type(key) in (str, int):
        return False
    try:
        decoded = json.loads(f"[{logged.strip('()[]')}]" if isinstance(key, tuple) else logged)
    except ValueError, RecursionError:
        decoded = (
            [part.strip() for part in logged.strip("()[]").split(",")] if isinstance(key, tuple) else logged
        )
    return matches(decoded, key)


def _matches_enum(logged: Any, member: Enum) -> bool:
    """Match a member by its exact name, else by its value, else by its name in any case."""
    kind = type(member)
    if isinstance(logged, dict) and "tag" in logged:  # a variant of Quint or Apalache
        logged = logged["tag"]
    if isinstance(logged, str):
        logged = logged.removeprefix(f"{kind.__name__}.")
        if logged in kind.__members__:
            return kind[logged] is member
    if matches(logged, member.value):
        return True
    is_same_name = isinstance(logged, str) and logged.casefold() == (member.name or "").casefold()
    return is_same_name and not any(matches(logged, other.value) for other in kind)


def _matches_collection(logged: Any, value: Any) -> bool:
    if logged is None:  # Go writes a nil slice or map as null
        return isinstance(value, (tuple, frozenset, Mapping)) and not value
    if isinstance(value, Mapping):
        pairs = list(map(list, logged.items())) if isinstance(logged, dict) else logged
        return isinstance(pairs, list) and _matches_pairs(pairs, value)
    if isinstance(value, frozenset):
        if isinstance(logged, dict):  # Go's map[T]bool and map[T]struct{}
            is_set = all(isinstance(flag, bool) or flag == {} for flag in logged.values())
            members = [key for key, flag in logged.items() if flag is not False]
            return is_set and _has_perfect_matching(members, value, matches_key)
        return isinstance(logged, list) and _has_perfect_matching(logged, value, matches)
    if isinstance(logged, dict):
        return _matches_record(logged, value)
    items = [item for _, item in _list_items(value)] if not isinstance(value, tuple) else value
    if isinstance(logged, Pairs):  # TLA+ sequences are functions from 1..n
        return _matches_pairs(logged, dict(enumerate(items, 1)))
    return isinstance(logged, list) and len(logged) == len(items) and all(map(matches, logged, items))


def _matches_pairs(pairs: list[Any], mapping: Mapping[Any, Any]) -> bool:
    if len(pairs) != len(mapping) or not all(isinstance(pair, list) and len(pair) == 2 for pair in pairs):
        return False
    if all(type(key) in (str, int) for key in mapping):
        by_text = {str(key): logged for key, logged in pairs}
        if by_text.keys() == set(map(str, mapping)) and len(by_text) == len(mapping):
            return all(matches(by_text[str(key)], item) for key, item in mapping.items())
    return _has_perfect_matching(
        pairs,
        list(mapping.items()),
        lambda pair, item: matches_key(pair[0], item[0]) and matches(pair[1], item[1]),
    )


def _matches_record(logged: dict[str, Any], value: Any) -> bool:
    fields, name = _get_fields(value), type(value).__name__
    if fields is None:
        return False
    if logged.keys() == {"tag", "value"} and "tag" not in fields:  # a variant of Quint or Apalache
        payload = logged["value"]
        is_only_field = len(fields) == 1 and matches(payload, *fields.values())
        return logged["tag"] == name and (is_only_field or matches(payload, value))
    return all(
        matches(item, fields[key]) if key in fields else key == TYPE_KEY and item == name
        for key, item in logged.items()
    )


def _has_perfect_matching(logged: list[Any], members: Collection[Any], is_match: Any) -> bool:
    """Return whether the logged items and the members can be paired. Partial records may match several members."""
    if len(logged) != len(members):
        return False
    kinds = set(map(type, logged)) | set(map(type, members))
    if kinds <= {int} or kinds <= {str}:
        return set(logged) == set(members)
    options = [[j for j, member in enumerate(members) if is_match(item, member)] for item in logged]
    if all(len(indexes) <= 1 for indexes in options):
        return len({j for indexes in options for j in indexes}) == len(members)
    import networkx as nx  # noqa: PLC0415 - slow to load, and rarely needed

    graph: nx.Graph[int] = nx.Graph((-1 - i, j) for i, indexes in enumerate(options) for j in indexes)
    matching = nx.bipartite.hopcroft_karp_matching(graph, [node for node in graph if node < 0])
    return len(matching) == 2 * len(members)


def _get_fields(value: Any) -> dict[str, Any] | None:
    """Return the fields of a dataclass or named tuple, or ``None`` for any other value."""
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    return value._asdict() if hasattr(value, "_asdict") else None


def _list_items(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield the keys and values of a dict, record or tuple."""
    yield from (value if isinstance(value, Mapping) else _get_fields(value) or {}).items()
    if type(value) is tuple:
        yield from enumerate(value)


def find_unknown_field(logged: Any, value: Any) -> tuple[str, list[str]] | None:
    """Return a key in ``logged`` that no corresponding record in ``value`` has, and the fields that they do have."""
    if isinstance(logged, Item):
        logged = {logged.key: logged.logged}
    if isinstance(logged, list) and isinstance(value, (tuple, frozenset)):
        return next(filter(None, (_find_unknown_among(item, list(value)) for item in logged)), None)
    if isinstance(logged, dict) and isinstance(value, Mapping):
        return next(
            filter(None, (_find_unknown_among(item, list(value.values())) for item in logged.values())), None
        )
    return _find_unknown_among(logged, [value])


def _find_unknown_among(logged: Any, values: list[Any]) -> tuple[str, list[str]] | None:
    known = {name: item for value in values for name, item in (_get_fields(value) or {}).items()}
    for key, item in logged.items() if known and isinstance(logged, dict) else ():
        if (
            found := find_unknown_field(item, known[key])
            if key in known
            else key != TYPE_KEY and (key, [*known])
        ):
            return found
    return None


def format_logged(logged: Any) -> str:
    """Format a logged value for a report: a string as it is, and anything else as JSON."""
    if isinstance(logged, Item):
        return f"{{{logged.key}: {format_logged(logged.logged)}, …}}"
    return logged if isinstance(logged, str) and logged else json.dumps(logged, ensure_ascii=False)


def format_value(value: Any) -> str:
    """Format a model's value for a report."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{render(key)}: {render(item)}" for key, item in value.items()) + "}"
    return render(value)
