"""Carries memoized evaluations over to a layout that splits more sets, watches more fields or splits fewer invariants.

An evaluation is deterministic, so under the new layout it yields the same path unless it touches a field whose
treatment has changed. Such paths are dropped, and the search evaluates them again when they miss. Everything else keeps
its value ids; slots, lookup tables and leaves are renumbered.
"""

from itertools import count
from typing import TYPE_CHECKING, Any

from zabcheck.checker import _core
from zabcheck.checker.native_engine.table_builder import FALSE

if TYPE_CHECKING:
    from zabcheck.checker.native_engine.persistence.tables import Journal
    from zabcheck.checker.native_engine.table_builder import Path, TableBuilder, Write


def migrate_journal(old: TableBuilder, new: TableBuilder, mappings: list[dict[Any, Any]]) -> Journal:
    """Return the records of the builder ``old`` that remain valid for the empty builder ``new``."""
    migration = _Migration(old, new, mappings)
    return [*new.journal, *filter(None, map(migration.translate, old.journal[1:]))]


class _Migration:
    """Translates the records of one journal, in order."""

    def __init__(self, old: TableBuilder, new: TableBuilder, mappings: list[dict[Any, Any]]) -> None:
        before, after = old.partitions, new.partitions
        self._split = {
            index for index, slots in before.slots.items() if len(slots) != len(after.slots[index])
        }
        # By old number: the new number, unless the item is dropped.
        self._slots = {index: index for index in range(before.failed_index + 1) if index not in self._split}
        for index in before.slots.keys() - self._split:
            self._slots.update(zip(before.slots[index], after.slots[index], strict=True))
        self._tables: dict[int, int] = {}
        self._leaves: dict[int, int] = {}
        self._old_slots, self._new_slots = count(len(before.fields)), count(len(after.fields))
        self._old_tables, self._old_leaves = count(), count()
        # The images are included because a symmetric outcome was checked together with theirs.
        watched = {
            image[index] for image in map(after.permute_fields, mappings) for index in old.unwatched_fields
        }
        self._newly_watched = {slot for slot, owner in enumerate(before.owner) if owner in watched}
        # An operation on a whole set is deferred if the set has one part, but reads all parts if it has several.
        self._trees_with_new_reads = {tree for tree, index in old.discarded_writes if index in self._split}
        # The outcomes of steps that are disabled, or may be cut short (see `AssertionLog`).
        self._outcomes_without_writes = {FALSE}.union(
            leaf
            for leaf, writes in old.leaf_writes.items()
            if [w[0] for w in writes] == [before.failed_index]
        )
        coarsened = old.layout.finely_split - new.layout.finely_split
        coarsened |= old.layout.splittable_steps - new.layout.splittable_steps
        self._dropped_trees = {
            tree
            for tree in range(len(old.selection.instances))
            if old.get_declaration(tree).name in coarsened
        }

    def translate(self, record: tuple[Any, ...]) -> tuple[Any, ...] | None:
        """Return the record for the new layout, or ``None`` to drop it."""
        if record[0] == "leaf":
            return self._translate_leaf(record[1:])
        tag, subject, *rest = record
        match tag:
            case "value" | "result":
                return (tag, self._slots[subject], *rest) if subject in self._slots else None
            case "view" | "effect":
                return self._translate_table(tag, subject, rest)
            case "entry":
                return (tag, self._tables[subject], *rest) if subject in self._tables else None
            case "outcome":
                return self._translate_outcome(subject, *rest)
            case "bound":
                return None if (path := self._translate_path(subject)) is None else (tag, path)
            case "members":
                return None if subject in self._split else record
            case "checked" | "discarded" | "failure" | "shared":
                return record
        return (
            None  # "watched" is now part of the layout; the other records describe a resumed search's states
        )

    def _translate_table(self, tag: str, index: int, rest: list[Any]) -> tuple[Any, ...] | None:
        """Translate a projection or an effect. Both kinds of lookup table share one numbering."""
        table = next(self._old_tables)
        slot = next(self._old_slots) if tag == "view" else None
        if index not in self._slots:
            return None
        self._tables[table] = len(self._tables)
        if slot is not None:
            self._slots[slot] = next(self._new_slots)
        return tag, self._slots[index], *rest

    def _translate_leaf(self, writes: tuple[Write, ...]) -> tuple[Any, ...] | None:
        leaf = next(self._old_leaves)
        if any(index not in self._slots or index in self._newly_watched for index, _, _ in writes):
            return None
        self._leaves[leaf] = len(self._leaves)
        return "leaf", *(
            (self._slots[index], kind, self._tables[argument] if kind == _core.WRITE_APPLY else argument)
            for index, kind, argument in writes
        )

    def _translate_outcome(self, tree: int, path: Path, outcome: int) -> tuple[Any, ...] | None:
        if tree in self._dropped_trees or (
            outcome in self._outcomes_without_writes and tree in self._trees_with_new_reads
        ):
            return None
        # A leaf omits a write that restores the value that was read, but step properties are evaluated after it.
        if outcome >= 0 and (outcome not in self._leaves or not self._newly_watched.isdisjoint(path[::2])):
            return None
        new_path = self._translate_path(path)
        return None if new_path is None else ("outcome", tree, new_path, self._leaves.get(outcome, outcome))

    def _translate_path(self, path: Path) -> Path | None:
        result = list(path)
        try:
            result[::2] = [slot if slot < 0 else self._slots[slot] for slot in path[::2]]
        except KeyError:
            return None
        return tuple(result)
