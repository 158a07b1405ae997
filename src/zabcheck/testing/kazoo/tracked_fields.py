"""Finds the ``Stat`` fields that client code may read, so that the model tracks only those.

The search follows names through the code, so it can miss a field. That is sound: using an untracked field is refused.
"""

import queue
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import TYPE_CHECKING, Any

from zabcheck.model.recipes.znodes import OPTIONAL_FIELDS, TIME_FIELDS, ZXID_FIELDS, build_empty_tree
from zabcheck.testing.kazoo.module_state import is_untracked
from zabcheck.testing.kazoo.stat import UntrackedFieldError

if TYPE_CHECKING:
    from zabcheck.model.recipes.tree import Tree

# The fields behind each attribute of kazoo's ZnodeStat, and those that kazoo's recipes read.
_FIELDS_BY_NAME: dict[str, set[str]] = {
    **{name: {name} for name in OPTIONAL_FIELDS},
    "creation_transaction_id": {"czxid"},
    "last_modified_transaction_id": {"mzxid"},
    "created": {"ctime"},
    "last_modified": {"mtime"},
    "children_version": {"cversion"},
    "children_count": {"numChildren"},
    "DataWatch": {"mzxid"},
    "TreeCache": {"mzxid"},
}
# kazoo's queues read numChildren only in __len__.
_QUEUE_NAMES = {"Queue", "LockingQueue"}


def build_initial_tree(
    tracked: frozenset[str],
    set_up: Callable[[Tree], Tree],
    try_out: Callable[[Tree], object] = lambda _: None,
) -> Tree:
    """Return the result of ``set_up`` on an empty tree.

    ``try_out`` runs the checked code once. The fields that either function uses are added to ``tracked``.
    """
    while True:
        try:
            tree = set_up(build_empty_tree(tracked))
            try_out(tree)
        except UntrackedFieldError as error:
            if error.fields <= tracked:
                raise
            tracked |= error.fields
        else:
            return tree


def list_stat_assumptions(tree: Any) -> Iterator[str]:
    """Yield the assumptions about the fields that ``tree`` tracks."""
    if tree.tracked & ZXID_FIELDS:
        yield "only the order of zxids matters, also after they are converted to text"
    if tree.tracked & TIME_FIELDS:
        yield "the timestamps of transactions are either all equal or all a day apart"


def find_tracked_fields(*functions: object) -> frozenset[str]:
    """Return the fields that are named in ``functions`` or in the application code that they refer to."""
    names: set[str] = set()
    seen: dict[int, object] = {}
    worklist = list(functions)
    members: dict[str, list[object]] = defaultdict(list)  # of the classes found so far, until code names them
    while worklist or (
        worklist := [member for name in names & members.keys() for member in members.pop(name)]
    ):
        value = worklist.pop()
        if id(value) in seen:
            continue
        seen[id(value)] = value
        kind = type(value)  # isinstance() would run the code of proxy objects
        if kind is FunctionType:
            worklist += _scan_function(value, names)
        elif issubclass(kind, type):
            if _is_application_code(value):
                worklist += _scan_class(value, members)
            else:
                names.add(value.__name__)  # type: ignore[attr-defined] # a recipe, under any alias
        else:
            worklist += _list_wrapped(value)
    fields = {field for name in names & _FIELDS_BY_NAME.keys() for field in _FIELDS_BY_NAME[name]}
    return frozenset(fields | ({"numChildren"} if names & _QUEUE_NAMES and "len" in names else set()))


def _is_application_code(value: Any) -> bool:
    return not is_untracked(getattr(value, "__module__", ""))


def _list_wrapped(value: Any) -> list[Any]:
    """Return the functions and classes through which an object of another kind can run code."""
    kind = type(value)
    if kind in (MethodType, staticmethod, classmethod):
        return [value.__func__]
    if kind is property:
        return [value.fget, value.fset]
    if kind is partial:
        return [value.func, *value.args]
    return [kind] if _is_application_code(kind) else []


def _scan_class(kind: Any, members: dict[str, list[object]]) -> list[Any]:
    """Return the bases of a class and the members that Python or a library calls; add the rest to ``members``."""
    found = list(kind.__bases__)
    library_bases = [base for base in kind.__mro__ if not _is_application_code(base)]
    for name, member in vars(kind).items():
        is_implicit = name.startswith("__") or any(name in vars(base) for base in library_bases)
        (found if is_implicit else members[name]).append(member)
    return found


def _scan_function(function: Any, names: set[str]) -> list[Any]:
    """Add the names in a function to ``names``, and return the objects that it refers to."""
    found = [vars(function).get("__wrapped__"), *(function.__defaults__ or ())]
    for cell in function.__closure__ or ():
        try:
            found.append(cell.cell_contents)
        except ValueError:  # not yet assigned
            continue
    if not _is_application_code(function):
        return found
    own = set(_iterate_names(function.__code__))
    found += [function.__globals__.get(name) for name in own]
    found += [sys.modules.get(name) for name in own]  # imported inside the function
    modules = set()
    for value in found:  # grows, for a chain such as package.module.function
        if type(value) is ModuleType and value not in modules:
            modules.add(value)
            if not is_untracked(value.__name__):
                found += [vars(value).get(name) for name in own]
    if any(value is queue or value is queue.Queue for value in found):
        own.discard("Queue")  # not kazoo's
    names |= own
    return found


def _iterate_names(code: CodeType) -> Iterator[str]:
    """Yield the attribute and global names in ``code``, and the field names that it may pass to `getattr`."""
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _iterate_names(constant)
        else:
            parts = constant if isinstance(constant, tuple) else (constant,)
            yield from (part for part in parts if isinstance(part, str) and part in OPTIONAL_FIELDS)
