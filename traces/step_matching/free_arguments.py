"""Converts logged JSON values to the arguments of parameters that have no domain.

With a domain, the model's values determine how a logged one is read. Without one, the parameter's annotation does, or
else the JSON type. The result is always a value that a state field may hold.

Without an annotation, an array becomes a tuple, an object a read-only ``Mapping``, and a whole number an ``int``. The
annotation ``int`` also converts a string such as ``"1"``. For an enum inside another type, as in ``frozenset[Role]``,
the log must have the member's value, not its name.
"""

import math
from annotationlib import Format, get_annotations
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from enum import EnumType
from functools import cached_property, partial
from types import SimpleNamespace
from typing import Any, get_type_hints

import msgspec

from zabcheck.checker.dsl.values import Id, encode_canonical, explain_invalid_value
from zabcheck.traces.log_entry import Pairs
from zabcheck.traces.step_matching.json_values import format_value, matches

# Comparing and rendering a value take several stack frames per level.
MAX_DEPTH = 64


@dataclass(frozen=True, eq=False, repr=False)
class LoggedObject(Mapping[Any, Any]):
    """An immutable dict."""

    _pairs: tuple[tuple[Any, Any], ...]  # sorted, so that the order of the logged keys does not matter

    @cached_property
    def _dict(self) -> dict[Any, Any]:
        return dict(self._pairs)

    def __getitem__(self, key: Any) -> Any:
        return self._dict[key]

    def __iter__(self) -> Iterator[Any]:
        return iter(self._dict)

    def __len__(self) -> int:
        return len(self._pairs)

    def __hash__(self) -> int:
        return hash(self._pairs)

    def __str__(self) -> str:
        return format_value(self)

    def __repr__(self) -> str:
        return repr(self._dict)


@dataclass(frozen=True, eq=False, repr=False)
class LoggedFloat(float):
    """A float that a state field may hold, because its text identifies it."""

    _text: str

    def __str__(self) -> str:
        return self._text


def resolve_annotation(function: Callable[..., Any], parameter: str) -> Any:
    """Return a parameter's type, or `Any` if it has none that exists at run time."""
    # The other annotations may name classes that are imported only for type checkers.
    annotations = get_annotations(function, format=Format.FORWARDREF)
    only = SimpleNamespace(__annotations__={"type": annotations.get(parameter, Any)})
    try:
        return get_type_hints(only, getattr(function, "__globals__", {}))["type"]
    except NameError, AttributeError, SyntaxError, TypeError:
        return Any


def convert_argument(logged: Any, annotation: Any) -> Any:
    """Return the model's value for a logged argument; raise `ValueError` with the reason if there is none."""
    if annotation is Any or logged is None:
        return _freeze(logged)
    if isinstance(annotation, EnumType):
        for member in annotation.__members__.values():  # type: ignore[var-annotated]
            if matches(logged, member):
                return member
        raise ValueError(f"it is no member of {annotation.__name__}")
    try:
        value = _freeze(msgspec.convert(logged, annotation, strict=False, dec_hook=_convert_id))
    except (msgspec.ValidationError, TypeError, NameError) as error:
        raise ValueError(f"it does not fit the annotation ({error})") from None
    if reason := explain_invalid_value(value):
        raise ValueError(f"the annotation makes it {reason}")
    if not matches(logged, value):  # msgspec drops unknown fields
        raise ValueError(f"the annotation makes it {format_value(value)}")
    return value


def _convert_id(kind: type, logged: Any) -> Any:
    return Id(str(logged)) if kind is Id else logged


def _freeze(value: Any, depth: int = 0) -> Any:
    if depth > MAX_DEPTH:
        raise ValueError(f"it is nested more than {MAX_DEPTH} levels deep")
    freeze = partial(_freeze, depth=depth + 1)
    if isinstance(value, (dict, Pairs)):
        pairs = (
            (freeze(key), freeze(item)) for key, item in (value.items() if isinstance(value, dict) else value)
        )
        return LoggedObject(tuple(sorted(pairs, key=lambda pair: encode_canonical(pair[0]))))
    if type(value) in (list, tuple):
        return tuple(map(freeze, value))
    if isinstance(value, (set, frozenset)):
        return frozenset(map(freeze, value))
    if isinstance(value, float):
        if not math.isfinite(value):
            raise ValueError("it is not a finite number")
        return int(value) if value.is_integer() else LoggedFloat(repr(value))
    return str(value) if isinstance(value, str) else value
