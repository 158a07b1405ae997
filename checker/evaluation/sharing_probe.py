"""Tests whether a model function behaves as in Python although the checker copies shared objects.

The function runs twice: on the usual proxies, and *with references*. In the second run, all places of a shared object
hold one proxy, and an assignment stores the object itself. See `sharing`.
"""

import math
import sys
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import cached_property, partial, reduce
from typing import TYPE_CHECKING, Any, Self

from zabcheck.checker.dsl.assignments import assignment_logs, restore_members
from zabcheck.checker.dsl.dict_of import DictOf
from zabcheck.checker.dsl.report_data import CopyWarning
from zabcheck.checker.dsl.values import Exact, encode_canonical
from zabcheck.checker.errors import locate_caller
from zabcheck.checker.evaluation.probe import Probe, ScratchAccessor
from zabcheck.checker.evaluation.sharing import (
    SHARED_OBJECTS,
    CopyDependenceError,
    find_groups,
    get_member,
    set_member,
)

if TYPE_CHECKING:
    from types import FrameType

    from zabcheck.checker.dsl.declarations import Instance
    from zabcheck.checker.dsl.primitives import StateAccessor
    from zabcheck.checker.evaluation.probe import Choices
    from zabcheck.checker.evaluation.sharing import Group, Path, Place
    from zabcheck.checker.evaluation.state_proxies import SchemaNode
    from zabcheck.checker.evaluation.state_schema import StateSchema

# A loop that moves items from one place to another never ends if both places hold one object. A run with references
# therefore counts as different once it has executed this many more lines than all runs with copies together.
MAX_EXTRA_LINES = 1000


class _LocatingAccessor(ScratchAccessor):
    """Notes the line of each write, for the warning."""

    def begin(self, ids: tuple[int, ...]) -> None:
        super().begin(ids)
        self.locations: dict[int, str] = {}

    def write(self, index: int, value: Any) -> None:
        self.locations[index] = locate_caller()
        super().write(index, value)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        self.locations[index] = locate_caller()
        super().apply(index, function, args)


class _LineCounter:
    """Counts the executed lines of the user's code, and raises `OverflowError` beyond ``limit``."""

    def __init__(self, limit: float = math.inf) -> None:
        self.count, self._limit = 0, limit

    def __enter__(self) -> Self:
        self._previous = sys.gettrace()
        sys.settrace(self._on_call)
        return self

    def __exit__(self, *_: object) -> None:
        sys.settrace(self._previous)

    def _on_call(self, frame: FrameType, _event: str, _argument: object) -> Any:
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        return None if package == "zabcheck" or package in sys.stdlib_module_names else self._on_line

    def _on_line(self, _frame: FrameType, event: str, _argument: object) -> Any:
        self.count += event == "line"
        if self.count > self._limit:
            raise OverflowError
        return self._on_line


class SharingProbe(Probe):
    """Runs the test, and finds the objects that are shared after a step."""

    accessor_class = _LocatingAccessor

    def __init__(self, schema: StateSchema, accessor: StateAccessor) -> None:
        super().__init__(schema, accessor)
        self.index = schema.index[SHARED_OBJECTS,]
        self._sharing = schema.sharing
        # From the latest runs with references: the groups after each, the modified fields, and the sharing lines.
        self._groups_after: dict[Choices, frozenset[Group]] = {}
        self._modified: dict[int, str] = {}
        self._assignments: list[str] = []

    @cached_property
    def _root(self) -> SchemaNode:
        return self._schema.build_root_node()

    def require_same_behavior(
        self, instance: Instance, states: Sequence[StateAccessor]
    ) -> dict[Choices, frozenset[frozenset[Group]]]:
        """Raise `CopyDependenceError` if copying changes the outcomes of ``instance`` in ``states``.

        Return the possible groups after each enabled run. There are several if runs differ only in what they share.
        """
        return self._run_memoized(self._compare, instance, states)

    def _compare(self, instance: Instance) -> dict[Choices, frozenset[frozenset[Group]]]:
        groups = [self._read((n, self.index, None, Exact())) for n in range(len(self._states))]
        matches = self._match_references(instance, groups)
        if matches is None:
            raise CopyDependenceError(self._explain(instance, groups))
        return {
            choices: frozenset(self._groups_after.get(other, groups[0]) for other in others)
            for choices, others in matches.items()
        }

    def _match_references(
        self, instance: Instance, groups: Sequence[Iterable[Group]]
    ) -> dict[Choices, list[Choices]] | None:
        self._groups_after, self._modified, self._assignments = {}, {}, []
        expected, run = self._list_outcomes(instance), partial(self._run_with_references, instance, groups)
        matches = self._match(expected, self._list_outcomes(instance, partial(run, MAX_EXTRA_LINES)))
        if matches is not None:
            return matches
        # Counting is slow, so the runs with copies are counted only now.
        with _LineCounter() as lines:
            self._list_outcomes(instance)
        return self._match(
            expected, self._list_outcomes(instance, partial(run, lines.count + MAX_EXTRA_LINES))
        )

    def _run_with_references(
        self,
        instance: Instance,
        groups: Sequence[Iterable[Group]],
        max_lines: int,
        get_choices: Callable[[], Choices],
    ) -> Any:
        """Call ``instance`` with the given groups in each state, then store the first state's objects as a tree."""
        sharing, log = self._sharing, assignment_logs[-1]
        log.keeps_references = True
        accessors: list[Any] = [accessor for accessor, _ in self._scratch[: len(groups)]]
        roots = [self._root.build_proxy(self._schema.hide_ignored(accessor)) for accessor in accessors]
        homes = {place.path: place.value for place in sharing.list_places(roots[0])}
        for root, shared in zip(roots, groups, strict=True):
            for group in sorted(shared, key=encode_canonical):
                _link(root, group)
        before = {place.path: place.value for place in sharing.list_places(roots[0])}
        try:
            try:
                with _LineCounter(max_lines):
                    result = bool(instance.function(*roots, *instance.arguments))
            finally:
                self._modified |= accessors[0].locations
                self._assignments += log.locations.values()
            places = list(sharing.list_places(roots[0]))
            after = find_groups(places)
            for group, value in after.items():
                if id(value) in log.locations:
                    sharing.locations |= dict.fromkeys(group, log.locations[id(value)])
            self._groups_after[get_choices()] = frozenset(after)
            if not any(map(self._locate_write, groups[0])):
                # Storing an object reads its fields, and every read makes memoization less effective.
                places = [
                    place
                    for place in places
                    if place.value is not before.get(place.path) or self._locate_write([place.path])
                ]
            self._store(places, homes)
            return result
        finally:
            restore_members(log.originals)

    def _store(self, places: list[Place], homes: dict[Path, Any]) -> None:
        """Copy each object to the fields of its place. ``homes`` are the proxies that have those fields."""
        for place in places:
            if isinstance(place.value, DictOf):
                place.value._store_references_()
        # Read everything before the first write: an object may have the fields of another place.
        writes = [
            write
            for path, value, _ in places
            if path in homes and value is not homes[path]
            for write in reduce(lambda node, key: node.children[key], path, self._root).list_own_writes(
                homes[path], value
            )
        ]
        for accessor, index, content in writes:
            accessor.write(index, content)

    def _explain(self, instance: Instance, groups: Sequence[frozenset[Group]]) -> CopyWarning:
        """Return the warning on the first object whose sharing alone changes the outcomes."""
        sharing, where = self._sharing, self._sharing.initial_location
        if self._match_references(instance, [() for _ in groups]) is None:
            suspects = sorted(frozenset().union(*self._groups_after.values()), key=encode_canonical)
            if not suspects:
                return CopyWarning(
                    next(iter(self._assignments), where),
                    f"{instance} depends on whether the assigned object is the same as the original",
                    "after the assignment, use only the object in its new place; or assign copy.deepcopy(...)",
                )
            group = next((group for group in suspects if self._locate_write(group)), suspects[0])
        else:
            for group in sorted(frozenset().union(*groups), key=encode_canonical):
                if self._match_references(instance, [shared & {group} for shared in groups]) is None:
                    break
        first, second, *_ = paths = sorted(group, key=sharing.format_path)
        where = next((sharing.locations[path] for path in paths if path in sharing.locations), where)
        write = self._locate_write(group)
        use = f"modifies it at {write}" if write else "modifies it or tests its identity"
        names = f"'{sharing.format_path(first)}' and '{sharing.format_path(second)}'"
        return CopyWarning(where, f"{names} are the same object, and {instance} {use}")

    def _locate_write(self, paths: Collection[Path]) -> str:
        """Return the line of a write to a field of an object at one of ``paths``, or to the dict that holds it."""
        for index, where in self._modified.items():
            field = self._schema.fields[index].path
            if any(field[: len(path)] == path[: len(field)] for path in paths):
                return where
        return ""


def _link(root: Any, group: Group) -> None:
    """Put the object at one path of ``group`` in all the others."""
    first, *others = sorted(group, key=encode_canonical)
    value = reduce(get_member, first, root)
    for *parents, key in others:
        set_member(reduce(get_member, parents, root), key, value)
