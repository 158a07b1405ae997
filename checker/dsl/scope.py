"""Scope options: their declaration, validation and command-line form."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError

if TYPE_CHECKING:
    from zabcheck.checker.dsl.report_data import Remark


def option(
    default: int | str,
    help: str,  # noqa: A002 - the word users expect
    *,
    minimum: int = 0,
    maximum: int | None = None,
    choices: tuple[str, ...] = (),
    known: Callable[[str], tuple[str, str | Remark]] | None = None,
    minor: bool = False,
    formerly: int | str | None = None,
) -> Any:
    """Declare a scope field that the command line offers as an option.

    The value is an integer between ``minimum`` and ``maximum``, or one of ``choices``. ``known`` resolves aliases of
    the choices: it returns the choice and a note, a `Remark` that warns, or ``""``; or it raises `UsageError`. The
    summary of a result lists a ``minor`` option only if it differs from its default. Checkpoints and traces that were
    stored before the option existed use the value ``formerly``, if it is given, and otherwise the default.
    """
    metadata = {"help": help, "minimum": minimum, "maximum": maximum, "choices": choices, "known": known}
    return dataclasses.field(default=default, metadata=metadata | {"minor": minor, "formerly": formerly})


def override_default(scope: type, name: str, default: int | str) -> Any:
    """Redeclare an option of ``scope`` with another default, in the scope class of a preset."""
    (declared,) = (f for f in list_options(scope) if f.name == name)
    return dataclasses.field(default=default, metadata={**declared.metadata, "minor": False})


def list_former_values(scope: type) -> dict[str, Any]:
    """Return the options of a scope class that have another value in data that was stored without them."""
    return {f.name: value for f in list_options(scope) if (value := f.metadata["formerly"]) is not None}


def list_main_bounds(scope: object) -> dict[str, Any]:
    """Return the options of a scope by name, except minor ones that have their default."""
    values = ((f, getattr(scope, f.name)) for f in list_options(type(scope)))
    return {f.name: value for f, value in values if value != f.default or not f.metadata.get("minor")}


def require_dataclass(scope: type) -> None:
    """Raise `UsageError` unless a model's scope class is a dataclass."""
    if not dataclasses.is_dataclass(scope):
        raise UsageError(
            f"the scope '{getattr(scope, '__name__', scope)}' is not a dataclass",
            hint="decorate the scope class with @dataclass(frozen=True)",
        )


def list_options(scope: type) -> tuple[dataclasses.Field[Any], ...]:
    """Return the fields of a scope class that were declared with `option`."""
    require_dataclass(scope)
    return tuple(f for f in dataclasses.fields(scope) if "help" in f.metadata)


def read_choices(scope: type) -> dict[str, tuple[str, ...]]:
    """Return the choices of each option of a scope class. A number has none."""
    return {f.name: f.metadata["choices"] for f in list_options(scope)}


def resolve_choice_aliases(
    scope: type, given: Mapping[str, Any]
) -> tuple[dict[str, Any], list[str | Remark]]:
    """Return ``given`` with aliases replaced by the choices that they stand for, and the remarks on those aliases."""
    resolved, remarks = dict(given), []
    for f in list_options(scope):
        if f.metadata["known"] and isinstance(alias := given.get(f.name), str):
            resolved[f.name], remark = f.metadata["known"](alias)
            remarks += [remark] if remark else []
    return resolved, remarks


def validate_scope(scope: object) -> None:
    """Raise `UsageError` if an option is out of range or not among its choices."""
    for f in list_options(type(scope)):
        value, minimum, maximum = getattr(scope, f.name), f.metadata["minimum"], f.metadata["maximum"]
        if choices := f.metadata["choices"]:
            if value not in choices:
                raise UsageError(
                    f"invalid value {value!r} for option '{f.name}'", hint=f"choose from {', '.join(choices)}"
                )
            continue
        if not isinstance(value, int) or value < minimum:
            raise UsageError(f"option '{f.name}' must be an integer of at least {minimum}, not {value!r}")
        if maximum is not None and value > maximum:
            raise UsageError(f"option '{f.name}' must be at most {maximum}, not {value}")


def meets_need(value: int | str, needed: int | str) -> bool:
    """Return whether an option's value satisfies a need: the same choice, or a number that is at least as large."""
    return value == needed if isinstance(needed, str) else value >= needed  # type: ignore[operator]


def find_unmet(scope: object, needs: Mapping[str, int | str]) -> dict[str, int | str]:
    """Return the ``needs`` that ``scope`` does not meet."""
    return {name: needed for name, needed in needs.items() if not meets_need(getattr(scope, name), needed)}


def format_flag(name: str) -> str:
    """Return the command-line flag of a scope field: ``--write-failures`` for ``write_failures``."""
    return f"--{name.replace('_', '-')}"


def format_flags(bounds: Mapping[str, object]) -> str:
    """Format bounds as command-line flags: ``--servers 3 --epochs 2``."""
    return " ".join(f"{format_flag(name)} {value}" for name, value in bounds.items())


def format_subject(name: str, chosen: Mapping[str, object], variants: Iterable[str]) -> str:
    """Format the checked system as a noun phrase: ``ZooKeeper 3.8.0 with --crashes 2``.

    ``chosen`` are the caller's bounds, except those that ``name`` already expresses.
    """
    details = " and ".join(filter(None, (*variants, format_flags(chosen))))
    conjunction = "and" if " with " in name else "with"
    return f"{name} {conjunction} {details}" if details else name


def format_title(model: str, bounds: Mapping[str, object], variants: Iterable[str]) -> str:
    """Format a query as command-line arguments: model, bounds and variants."""
    return " ".join(filter(None, (model, format_flags(bounds), *(f"--variant {name}" for name in variants))))
