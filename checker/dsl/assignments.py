"""Rejects writes to an object after it was assigned to the state, and notes assignments that may share an object.

Assignment copies, because a state is a tree. In Python, a later write to the assigned object would change the state;
here it would be lost. A detached proxy rejects such a write at once. An ordinary object cannot, so it is compared with
its earlier content when the transition ends.
"""

import dis
import gc
import sys
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from operator import is_
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.primitives import Cell
from zabcheck.checker.dsl.proxy_classes import StateProxy
from zabcheck.checker.dsl.values import ATOMIC_TYPES, get_field_names, is_record, is_same_value
from zabcheck.checker.errors import CHECKER_DIR, ContractError, locate_caller

if TYPE_CHECKING:
    from types import CodeType, FrameType

    from zabcheck.checker.dsl.primitives import StateAccessor

_REMEDY = "assignment copies; modify the object before assigning it, or read it back from the state first"

# Ordinary mutable objects, each with its members by name or key.
Contents = list[tuple[Any, dict[Any, Any]]]


class AssignmentLog(dict[Any, Any]):
    """The assignments of one running transition.

    It maps the id of each assigned proxy to the proxy, and (id, destination) of each assigned ordinary object to a
    `_Copy`. A mutable constant that was read has the destination None.
    """

    # Whether the step may still reach an assigned object in another way than through its new place.
    may_share = False
    # Whether assignments store the object itself, as in Python, instead of a copy. See `sharing_probe`.
    keeps_references = False

    @cached_property
    def originals(self) -> Contents:
        """With references: the assigned ordinary objects as they were, since they may outlive the step."""
        return []

    @cached_property
    def locations(self) -> dict[int, str]:
        """With references: the line that last assigned each object, by its id."""
        return {}

    @cached_property
    def cells(self) -> dict[int, Any]:
        """With references: the cell that stands for each assigned set or dict, by its id."""
        return {}


assignment_logs: list[AssignmentLog] = []


def keeps_references() -> bool:
    """Return whether the running function's assignments store references."""
    return bool(assignment_logs) and assignment_logs[-1].keeps_references


@dataclass(slots=True)
class _Copy:
    """The content of an ordinary object and its descendants when it was assigned, and the assigning instruction."""

    contents: Contents
    code: CodeType
    offset: int
    line: int
    constant: str = ""  # the label, if the object is a constant
    sources: Sequence[Any] = ()  # see `_capture`


def find_model_frame(depth: int = 1) -> FrameType:
    """Return the innermost frame outside the checker and the standard library's mixin methods, from ``depth`` up."""
    frame = sys._getframe(depth)  # noqa: SLF001 - traceback.extract_stack is too slow for every assignment
    while frame.f_back and frame.f_code.co_filename.startswith((CHECKER_DIR, "<frozen ")):
        frame = frame.f_back
    return frame


def log_assignment(value: Any, destination: object) -> None:
    """Note that the mutable object ``value`` is being copied to the place that ``destination`` identifies."""
    if not assignment_logs:
        return
    log, frame = assignment_logs[-1], find_model_frame()
    proxies: dict[int, Any] = {}
    sources: list[Any] = []
    contents = list(_capture(value, proxies, sources))
    ids = [id(member) for member, _ in contents] + list(map(id, sources))
    if log.keeps_references:
        log.originals.extend(contents + [item for record in sources for item in _capture(record, {}, [])])
        log.locations.update(dict.fromkeys((*proxies, *ids), f"{frame.f_code.co_filename}:{frame.f_lineno}"))
        return
    # zabcheck's own models do not depend on copying, and must not pay for a second search.
    if not log.may_share and not is_shipped_module(frame.f_globals.get("__name__", "")):
        has_proxies = bool(proxies) or any(isinstance(record, StateProxy) for record in sources)
        log.may_share = (
            has_proxies or _has_other_references(ids, log, frame) or bool(ids and _binds_next(frame))
        )
    log.update(proxies)
    if contents:
        # Assigning the object to the same place again stores the writes made in between.
        log[id(value), destination] = _Copy(
            contents, frame.f_code, frame.f_lasti, frame.f_lineno, sources=sources
        )


def _has_other_references(ids: list[int], log: AssignmentLog, frame: FrameType) -> bool:
    """Return whether one of these objects is assigned twice, or is a variable of ``frame`` or a member of one."""
    variables = list(frame.f_locals.values())
    copies = [copy for copy in log.values() if type(copy) is _Copy]
    assigned = [value for copy in copies for value, _ in copy.contents]
    assigned += (record for copy in copies for record in copy.sources)
    others = map(id, (*variables, *gc.get_referents(*variables), *assigned))
    return len(set(ids)) < len(ids) or not set(ids).isdisjoint(others)


def _binds_next(frame: FrameType) -> bool:
    """Return whether the next instruction assigns a variable, as in ``s.a = node = Node()``."""
    names = (dis.opname[opcode] for opcode in frame.f_code.co_code[frame.f_lasti + 2 :: 2])
    return next((name for name in names if name not in ("CACHE", "EXTENDED_ARG")), "").startswith("STORE_")


def guard_constant(label: str, value: Any) -> property | None:
    """Return a property that reads a mutable constant and logs the access; ``None`` for an immutable constant."""
    if not (contents := list(_capture(value, {}, []))):
        return None

    def read(_proxy: Any) -> Any:
        if assignment_logs:
            frame = find_model_frame()
            assignment_logs[-1][id(value), None] = _Copy(
                contents, frame.f_code, frame.f_lasti, frame.f_lineno, label
            )
        return value

    return property(read)


def _capture(
    value: Any, log: dict[Any, Any], sources: list[Any], ancestors: tuple[int, ...] = ()
) -> Iterator[tuple[Any, dict[Any, Any]]]:
    """Yield the ordinary mutable objects in ``value`` with their members, and add its proxies to ``log``.

    ``sources`` receives the records that were given to a `DictOf` in ``value``. It has copied them, so they may change.
    """
    if id(value) in ancestors:
        return
    if isinstance(value, StateProxy):
        log[id(value)] = value
        children = value._list_children_()
    elif (members := list_members(value)) is not None:
        yield value, members
        children = members.values()
        if isinstance(value, Cell):
            sources += getattr(value, "_references", {}).values()
    else:
        return
    for child in children:
        if type(child) not in ATOMIC_TYPES:
            yield from _capture(child, log, sources, (*ancestors, id(value)))


def list_members(value: Any) -> dict[Any, Any] | None:
    """Return the members of an ordinary mutable object by name or key, or ``None`` for an immutable value."""
    if is_record(value):
        return {name: getattr(value, name) for name in get_field_names(type(value))}
    if isinstance(value, Cell):
        return {"value": value.value}
    if isinstance(value, dict):
        return dict(value)
    if isinstance(value, (list, deque)):
        return dict(enumerate(value))
    return dict.fromkeys(value) if isinstance(value, set) else None


def restore_members(contents: Contents) -> None:
    """Give each record, dict and cell its earliest members in ``contents``."""
    for value, members in reversed(contents):
        if isinstance(value, dict):
            value.clear()
            for key, member in members.items():
                value[key] = member
        elif isinstance(value, Cell) or is_record(value):
            for name, member in members.items():
                object.__setattr__(value, name, member)


def reject_lost_writes(log: dict[Any, Any]) -> None:
    """Raise `ContractError` if an ordinary object in ``log`` has changed since it was assigned."""
    for copy in log.values():
        for value, before in copy.contents if type(copy) is _Copy else ():
            after = list_members(value) or {}
            if (
                len(after) == len(before)
                and all(map(is_, after.values(), before.values()))
                and after == before
            ):
                continue
            if copy.constant and after != before:
                raise ContractError(
                    f"the constant '{copy.constant}' is modified, so the write would be lost",
                    where=f"{copy.code.co_filename}:{copy.line}",
                    remedy="declare the field without constant(); for a list, use a tuple or a Channel",
                )
            changed = [name for name in before if name in after and _differs(before[name], after[name])]
            if changed or before.keys() != after.keys():
                line = _find_write(copy, changed[0]) if changed and is_record(value) else copy.line
                raise ContractError(
                    f"an instance of {type(value).__name__} is modified after its assignment to the state "
                    f"on line {copy.line}, so the write would be lost",
                    where=f"{copy.code.co_filename}:{line}",
                    remedy=_REMEDY,
                )


def _differs(old: Any, new: Any) -> bool:
    """Compare mutable members by identity, and values by content."""
    if old is new:
        return False
    is_mutable = any(
        isinstance(member, (StateProxy, Cell, dict)) or is_record(member) for member in (old, new)
    )
    return is_mutable or not is_same_value(old, new)


def _find_write(copy: _Copy, name: str) -> int:
    """Return the line of the assigning function's next write to an attribute ``name``, or else the assignment's."""
    for instruction in dis.get_instructions(copy.code):
        if instruction.offset > copy.offset and (instruction.opname, instruction.argval) == (
            "STORE_ATTR",
            name,
        ):
            return (instruction.positions and instruction.positions.lineno) or copy.line
    return copy.line


def require_unassigned(proxy: Any) -> None:
    """Raise `ContractError` if the detached ``proxy``, which is about to be modified, was assigned to the state."""
    if assignment_logs and id(proxy) in assignment_logs[-1]:
        raise ContractError(
            f"an instance of {proxy.__class__.__name__} is modified after its assignment to another place "
            "in the state, so the write would be lost",
            where=locate_caller(),
            remedy=_REMEDY,
        )


class DetachedAccessor:
    """The `StateAccessor` of a detached proxy: a snapshot that rejects writes once the proxy has been assigned."""

    def __init__(self, accessor: StateAccessor, proxy: Any) -> None:
        self._accessor, self._proxy = accessor, proxy
        self.read, self.project, self.snapshot = accessor.read, accessor.project, accessor.snapshot

    def write(self, index: int, value: Any) -> None:
        require_unassigned(self._proxy)
        self._accessor.write(index, value)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        require_unassigned(self._proxy)
        self._accessor.apply(index, function, args)
