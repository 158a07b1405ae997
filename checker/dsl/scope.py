"""Bounds of a scope: fields that the command line offers, their sensible values, and how one types them."""

from __future__ import annotations

import dataclasses
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping


def option(
    default: int | str,
    help: str,  # noqa: A002 - the word users expect
    *,
    minimum: int = 0,
    maximum: int | None = None,
    choices: tuple[str, ...] = (),
    known: Callable[[str], tuple[str, str]] | None = None,
    minor: bool = False,
) -> Any:
    """A field of a scope that the command line offers: its default, what it means, its sensible values.

    It is a number between ``minimum`` and ``maximum``, or one of the words in ``choices``. Where other words stand for
    these, ``known`` gives the choice that one means, with a remark or ``""``, or raises a `UsageError`. The summary
    of a result lists a ``minor`` option only if it differs from its default.
    """
    sensible = {"help": help, "minimum": minimum, "maximum": maximum, "choices": choices, "known": known}
    return dataclasses.field(default=default, metadata=sensible | {"minor": minor})


def override_default(scope: type, name: str, default: int | str) -> Any:
    """Redeclare an option of ``scope`` with another default, in the scope class of a preset."""
    (declared,) = (f for f in list_options(scope) if f.name == name)
    return dataclasses.field(default=default, metadata={**declared.metadata, "minor": False})


def list_main_bounds(scope: object) -> dict[str, Any]:
    """Return the options of a scope by name, except minor ones that have their default."""
    values = ((f, getattr(scope, f.name)) for f in list_options(type(scope)))
    return {f.name: value for f, value in values if value != f.default or not f.metadata.get("minor")}


def list_options(scope: type) -> tuple[dataclasses.Field[Any], ...]:
    """The fields of a scope class that were declared with `option`."""
    return tuple(f for f in dataclasses.fields(scope) if "help" in f.metadata)


def resolve_choice_aliases(scope: type, given: Mapping[str, Any]) -> tuple[dict[str, Any], list[str]]:
    """Values of a scope with the choices that other words stand for, and the remarks on these."""
    meant, remarks = dict(given), []
    for f in list_options(scope):
        if f.metadata["known"] and isinstance(word := given.get(f.name), str):
            meant[f.name], remark = f.metadata["known"](word)
            remarks += [remark] if remark else []
    return meant, remarks


def validate_scope(scope: object) -> None:
    """Refuse a scope whose values make no sense, naming the option."""
    for f in list_options(type(scope)):
        value, least, most = getattr(scope, f.name), f.metadata["minimum"], f.metadata["maximum"]
        if choices := f.metadata["choices"]:
            if value not in choices:
                raise UsageError(f"{f.name} must be one of {', '.join(choices)}, not {value}")
            continue
        if not isinstance(value, int) or value < least:
            raise UsageError(f"{f.name} must be a whole number, at least {least}, not {value}")
        if most is not None and value > most:
            raise UsageError(f"{f.name} must be at most {most}, not {value}")


def meets_need(value: int | str, needed: int | str) -> bool:
    """True if an option's value is enough for a property: the word that is needed, or a number at least as large."""
    return value == needed if isinstance(needed, str) else value >= needed  # type: ignore[operator]


def find_unmet(scope: object, needs: Mapping[str, int | str]) -> dict[str, int | str]:
    """Return the ``needs`` that ``scope`` does not meet."""
    return {name: needed for name, needed in needs.items() if not meets_need(getattr(scope, name), needed)}


def format_flag(name: str) -> str:
    """The option of a field: ``--write-failures`` for ``write_failures``."""
    return f"--{name.replace('_', '-')}"


def format_flags(bounds: Mapping[str, object]) -> str:
    """Bounds as one types them: ``--servers 3 --epochs 2``."""
    return " ".join(f"{format_flag(name)} {value}" for name, value in bounds.items())


def format_subject(name: str, chosen: Mapping[str, object], variants: Iterable[str]) -> str:
    """The subject of a question, within a sentence: ``ZooKeeper 3.8.0 with --crashes 2``.

    ``chosen`` are the bounds that were asked for, without those that ``name`` tells already.
    """
    also = " and ".join(filter(None, (*variants, format_flags(chosen))))
    return f"{name} with {also}" if also else name


def format_title(model: str, bounds: Mapping[str, object], variants: Iterable[str]) -> str:
    """A question as one types it: model, bounds and variants."""
    return " ".join(filter(None, (model, format_flags(bounds), *(f"--variant {name}" for name in variants))))
