"""The properties of `exclusive` blocks, and the search for such blocks in the user's code."""

import dis
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from importlib.machinery import PathFinder
from itertools import combinations, product
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any

from zabcheck import testing
from zabcheck.checker import Id, because
from zabcheck.model.recipes.service import Bounds, clients, pairs
from zabcheck.testing.kazoo.source_lines import LIBRARY_PACKAGES
from zabcheck.testing.kazoo.transitions import ClientState, KazooState, format_origin

if TYPE_CHECKING:
    from zabcheck.testing.kazoo.tasks import Section

    Holder = tuple[ClientState, Section]

# pytest is listed because rewritten assertions refer to it, and it refers to every test.
_PACKAGES_WITHOUT_BLOCKS = {*LIBRARY_PACKAGES, "kazoo", "pytest", "_pytest"}


def list_client_pairs(scope: Bounds) -> list[tuple[Id, Id]]:
    """Return every pair of clients, and each client with itself, since its threads can conflict."""
    return [*pairs(scope), *((c, c) for c in clients(scope))]


def is_mutually_exclusive(s: KazooState, a: Id, b: Id) -> bool | because:
    """No two clients or threads with open sessions are in conflicting exclusive() blocks."""
    for holders in _list_conflicts(s.clients[a], s.clients[b]):
        if all(client.open and not section.outlived_session for client, section in holders):
            return _describe_conflict(*holders)
    return True


def is_exclusive_across_expiry(s: KazooState, a: Id, b: Id) -> bool | because:
    """No two clients or threads are in conflicting exclusive() blocks, even if a session has expired."""
    for holders in _list_conflicts(s.clients[a], s.clients[b]):
        return _describe_conflict(*holders)
    return True


def _list_conflicts(a: ClientState, b: ClientState) -> Iterator[tuple[Holder, Holder]]:
    """Yield the pairs of open blocks that must not overlap."""
    is_one_client = a.name == b.name
    for first, second in combinations(a.sections, 2) if is_one_client else product(a.sections, b.sections):
        is_nested = is_one_client and first.thread == second.thread
        if first.resource == second.resource and not (is_nested or (first.shared and second.shared)):
            holders = (a, first), (b, second)
            if not _is_fenced_off(*holders) and not _is_fenced_off(*reversed(holders)):
                yield holders


def _is_fenced_off(stale: Holder, current: Holder) -> bool:
    """Return whether ``stale`` has lost a session and has the lower token, so that the resource rejects it."""
    (client, section), (_, other) = stale, current
    if section.token is None or other.token is None or section.token >= other.token:
        return False
    return not client.open or client.session.number > 1


def _describe_conflict(first: Holder, second: Holder) -> because:
    (a, section), (b, other) = first, second
    holders = f"two threads of {a.name}" if a.name == b.name else f"{a.name} and {b.name}"
    is_fenced = section.token is not None or other.token is not None
    tokens = f", with the fencing tokens {section.token} and {other.token}" if is_fenced else ""
    lines = "".join(map(format_origin, dict.fromkeys((section.where, other.where))))
    return because(f"{holders} both hold {section.resource}{lines}{tokens}")


def references_exclusive(work: Callable[..., object]) -> bool:
    """Return whether code that ``work`` can reach refers to `exclusive`.

    An attribute of a reached module, class or object is reached if any reached code uses its name.
    """
    names: set[str] = set()
    namespaces: list[dict[str, Any]] = []
    seen: dict[int, object] = {}
    worklist: list[Any] = [work]
    while worklist:
        while worklist:
            value = worklist.pop()
            if value is testing.exclusive or (value is testing and "exclusive" in names):
                return True
            if id(value) not in seen:
                seen[id(value)] = value
                worklist += _list_references(value, names, namespaces)
        reached = (namespace[name] for namespace in namespaces for name in names & namespace.keys())
        worklist = [value for value in reached if id(value) not in seen]
    return False


def _list_references(value: Any, names: set[str], namespaces: list[dict[str, Any]]) -> list[Any]:
    """Return the objects that ``value`` uses directly; record the names that it uses and the attributes that it has."""
    kind = type(value)  # isinstance() would trigger lazy proxies
    if kind is FunctionType:
        references = [vars(value).get("__wrapped__"), value.__defaults__]
        for cell in value.__closure__ or ():
            with suppress(ValueError):  # an empty cell
                references.append(cell.cell_contents)
        if _is_user_module(value.__globals__.get("__name__")):
            for code in _walk_code(value.__code__):
                names.update(code.co_names)
                references += map(value.__globals__.get, code.co_names)
                references += _list_imported_modules(code, value.__globals__.get("__package__") or "")
        return references
    if kind in (list, tuple, set, frozenset, dict):
        return list(value.values() if kind is dict else value)
    if kind is partial:
        return [value.func, value.args, value.keywords]
    if kind in (MethodType, staticmethod, classmethod, property):
        return [getattr(value, name, None) for name in ("__func__", "__self__", "fget", "fset")]
    if issubclass(kind, ModuleType):
        if _is_user_module(value.__name__):
            namespaces.append(vars(value))
    elif issubclass(kind, type):
        if _is_user_module(value.__module__):
            # Special methods and overrides are called without being named.
            return [*vars(value).values(), *value.__bases__]
    elif _is_user_module(kind.__module__):
        with suppress(AttributeError):
            namespaces.append(object.__getattribute__(value, "__dict__"))
        return [kind]
    return []


def _is_user_module(name: object) -> bool:
    return isinstance(name, str) and name.partition(".")[0] not in _PACKAGES_WITHOUT_BLOCKS


def _walk_code(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _walk_code(constant)


def _list_imported_modules(code: CodeType, package: str) -> Iterator[Any]:
    """Yield the modules that a function imports. One that is not loaded yet is searched for `exclusive` as code."""
    if dis.opmap["IMPORT_NAME"] not in code.co_code[::2]:
        return
    for instruction in dis.get_instructions(code):
        if instruction.opname != "IMPORT_NAME":
            continue
        name = instruction.argval
        if name.startswith("zabcheck") and "exclusive" in code.co_names:
            yield testing.exclusive
        elif module := sys.modules.get(name) or sys.modules.get(f"{package}.{name}".rstrip(".")):
            yield module
        elif _is_user_module(name) and _unloaded_module_names_exclusive(name):
            yield testing.exclusive


def _unloaded_module_names_exclusive(name: str) -> bool:
    spec: Any = None
    with suppress(ImportError, SyntaxError, AttributeError, OSError, TypeError):
        for part in name.split("."):
            spec = PathFinder.find_spec(part, spec and spec.submodule_search_locations)
        names = {used for code in _walk_code(spec.loader.get_code(spec.name)) for used in code.co_names}
        return "exclusive" in names and any(used.startswith("zabcheck") for used in names)
    return False
