"""Rejects iterators that outlive one call of a model function: every later use would find them exhausted."""

import dis
import gc
import itertools
from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache, partial
from types import CodeType, FunctionType, MethodType
from typing import Any, NoReturn

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.errors import ContractError

ENDLESS = (itertools.count, itertools.cycle, itertools.repeat)
MAX_SCANNED_ITEMS = 100

# By the module whose functions a scan follows, then by id(): the objects that have been scanned.
Scanned = dict[str | None, dict[int, object]]

# The iterators that serve as a domain, by id(): the iterator, the only declaration that may use it, and its items.
_consumed: dict[int, tuple[object, str, list[Any]]] = {}


def is_exhaustible(value: object) -> bool:
    """Return whether ``value`` is a finite built-in iterator, such as a generator or a `zip` object."""
    is_builtin = type(value).__module__ in ("builtins", "itertools")
    return is_builtin and isinstance(value, Iterator) and not isinstance(value, ENDLESS)


def reject_iterator(subject: str, where: str, name: str = "") -> NoReturn:
    """Raise the `ContractError` for a function, ``subject``, that shares an iterator."""
    raise ContractError(
        f"{subject} uses {f'the iterator {name!r}' if name else 'an iterator'}, which is empty after its first use",
        where=where,
        remedy="store its items with tuple(...), or create the iterator inside the function",
    )


def iterate_domain(
    over: Callable[[Any], Iterable[Any]], scope: object, label: str, where: str
) -> Iterator[Any]:
    """Yield the members of ``over(scope)``; raise `ContractError` if they come from a shared iterator.

    An iterator that is the domain of a single declaration is valid: its items are kept for later calls.
    """
    subject = f"the over= function of {label}"
    domain, again = over(scope), over(scope)
    if domain is again and is_exhaustible(domain):
        if id(domain) not in _consumed:
            _consumed[id(domain)] = domain, label + where, list(domain)
        _, owner, items = _consumed[id(domain)]
        if owner != label + where or not items:
            reject_iterator(subject, where)
        yield from items
        return
    require_no_shared_iterator(over, subject, where)
    # Two domains that draw on one iterator differ in length.
    rest = iter(again)
    for member in domain:
        if next(rest, rest) is rest or any(
            map(is_exhaustible, member if type(member) is tuple else (member,))
        ):
            reject_iterator(subject, where)
        yield member
    if next(rest, rest) is not rest:
        reject_iterator(subject, where)


def require_no_shared_iterator(
    function: object, subject: str, where: str, scanned: Scanned | None = None
) -> None:
    """Raise `ContractError` if a user's function, or one that it refers to, can reach an existing iterator.

    Consecutive calls may share ``scanned``, so that common helpers are scanned once.
    """
    module = getattr(function, "__module__", None)
    pending: list[tuple[str, Any]] = [("", function)]
    visited = {} if scanned is None else scanned.setdefault(module, {})
    while pending:
        name, value = pending.pop()
        if id(value) not in visited:
            if is_exhaustible(value):
                reject_iterator(subject, where, name)
            visited[id(value)] = value
            pending += _list_references(name, value, module)


def _list_references(name: str, value: Any, module: str | None) -> Iterable[tuple[str, Any]]:
    """Return the named objects that ``value`` refers to. Only functions and classes of ``module`` are followed."""
    if isinstance(value, MethodType):
        return [(name, value.__func__)]
    if isinstance(value, partial):
        return [(name, part) for part in (value.func, *value.args, *value.keywords.values())]
    if type(value) in (dict, list, tuple):
        items = itertools.islice(value.values() if type(value) is dict else value, MAX_SCANNED_ITEMS)
        return [(name, item) for item in items if is_exhaustible(item)]
    if (
        not isinstance(value, FunctionType | type)
        or value.__module__ != module
        or is_shipped_module(module or "")
    ):
        return ()
    if isinstance(value, type):
        return [(f"{value.__name__}.{key}", item) for key, item in vars(value).items()]
    code, namespace = value.__code__, value.__globals__
    cells = zip(code.co_freevars, value.__closure__ or (), strict=True)
    names = _list_names(code)
    variables = [
        (key, namespace[key]) for opname, key in names if opname == "LOAD_GLOBAL" and key in namespace
    ]
    attributes = {key for opname, key in names if opname == "LOAD_ATTR"}
    return [
        *variables,
        *(
            (f"{key}.{attribute}", item)
            for key, owner in variables
            for attribute, item in getattr(owner, "__dict__", {}).items()
            if attribute in attributes and is_exhaustible(item)
        ),
        *((key, content) for key, cell in cells for content in gc.get_referents(cell)),
        *(("", default) for default in (*(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values())),
    ]


@lru_cache(4096)  # every declaration scans the functions that it shares with the others
def _list_names(code: CodeType) -> tuple[tuple[str, str], ...]:
    """Return each instruction that uses a global or an attribute, with that name. Nested functions are included."""
    names = [(i.opname, i.argval) for i in dis.get_instructions(code) if i.opcode in dis.hasname]
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            names += _list_names(constant)
    return tuple(dict.fromkeys(names))
