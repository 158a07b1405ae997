"""Verifies a checkpoint's transition tables against the loaded model, and rebuilds them for that model.

The native engine sees a model only through its tables. If the loaded model agrees with every stored table entry, it
would have produced the stored search, whatever happened to its source files, data files or environment.

An entry applies to a *region*: a set of candidate values for each field. The model function runs on one state of the
region. Being deterministic, it takes the same path in every state that agrees on its reads; the remaining states form
smaller regions, which are verified in turn. Unchanged code therefore needs one evaluation per entry, and neither
function names nor the order of reads matter.
"""

from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from zabcheck.checker import _core
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.values import Exact
from zabcheck.checker.errors import CheckerError, StaleCheckpointError, TableMismatchError
from zabcheck.checker.native_engine.table_builder import BOUND, FALSE

if TYPE_CHECKING:
    from zabcheck.checker.native_engine.persistence.tables import Journal
    from zabcheck.checker.native_engine.table_builder import Path, TableBuilder, Write

Candidates = frozenset[int]
# Value ids by field; a missing field can have any stored value.
Region = dict[int, Candidates]

# The budget for splitting regions, which is exponential in the number of newly read fields.
EVALUATIONS_PER_ENTRY, EXTRA_EVALUATIONS = 20, 10_000


class StoredTables:
    """A journal, indexed for verification. Views, lookup tables and leaves are numbered in journal order."""

    def __init__(self, journal: Journal) -> None:
        self.values: dict[int, list[int]] = defaultdict(list)
        self.leaves: list[dict[int, Write]] = []
        self.entries: list[tuple[int, Path, int]] = []
        self.effects: dict[int, dict[int, int]] = defaultdict(dict)
        self.dependencies: dict[int, set[int]] = defaultdict(set)
        self.bounds: set[Path] = set()
        self._viewed_fields: list[int] = []
        preimages: dict[int, dict[Exact, set[int]]] = defaultdict(lambda: defaultdict(set))
        for record in journal:
            match record:
                case ("value", field, _):
                    self.values[field].append(len(self.values[field]))
                case ("view", field, *_):
                    self._viewed_fields.append(field)
                case ("result", slot, value, result):
                    preimages[slot][Exact((result,))].add(value)
                case ("entry", table, before, after):
                    self.effects[table][before] = after
                case ("leaf", *writes):
                    self.leaves.append({write[0]: write for write in writes})
                case ("outcome" | "inherited", tree, path, outcome):
                    self.entries.append((tree, path, outcome))
                case ("dependencies", tree, fields):
                    self.dependencies[tree] |= fields
                case ("bound", path):
                    self.bounds.add(path)
        self._preimages = {slot: list(map(frozenset, sets.values())) for slot, sets in preimages.items()}
        self._domains = {table: frozenset(effect) for table, effect in self.effects.items()}
        self._intersect = cache(frozenset.intersection)

    def drop_trees(self, dropped: range, shift: int) -> None:
        """Forget some trees, and add ``shift`` to the numbers of the later ones."""

        def renumber(tree: int) -> int:
            return tree + shift if tree >= dropped.stop else tree

        self.entries = [
            (renumber(tree), path, leaf) for tree, path, leaf in self.entries if tree not in dropped
        ]
        self.dependencies = defaultdict(
            set, {renumber(tree): fields for tree, fields in self.dependencies.items() if tree not in dropped}
        )

    def find_region(self, path: Path, outcome: int) -> Region:
        """Return the states to which the engine could have applied an entry."""
        region: Region = {}
        for field, candidates in self._list_constraints(path, outcome):
            region[field] = self._intersect(region[field], candidates) if field in region else candidates
        return region

    def _list_constraints(self, path: Path, outcome: int) -> Iterator[tuple[int, Candidates]]:
        """Yield (field, allowed value ids) for each read of an entry and for each lookup table that its leaf uses."""
        fields = len(self.values)
        for slot, value in _iterate_reads(path):
            if slot >= fields:
                yield self._viewed_fields[slot - fields], self._preimages[slot][value]
            elif slot >= 0:
                yield slot, frozenset((value,))
        for field, kind, table in self.leaves[outcome].values() if outcome >= 0 else ():
            if kind == _core.WRITE_APPLY:
                yield field, self._domains[table]

    def apply_write(self, write: Write, value: int) -> int:
        """Return the id of a field's value after a stored write."""
        _, kind, argument = write
        return self.effects[argument][value] if kind == _core.WRITE_APPLY else argument


class TableVerifier:
    """Fills an empty `TableBuilder` from the loaded model, and compares its tables with the stored ones."""

    def __init__(self, builder: TableBuilder, journal: Journal) -> None:
        self._builder, self._journal = builder, journal
        self._stored = StoredTables(journal)
        self._all_values = {field: frozenset(values) for field, values in self._stored.values.items()}
        self._budget = EVALUATIONS_PER_ENTRY * len(self._stored.entries) + EXTRA_EVALUATIONS
        # By stored bound: the instances with a disabled entry on its path, and whether a bound still disables them.
        self._is_still_bound: dict[Path, dict[int, bool]] = defaultdict(dict)
        self._partition_once = cache(self._partition)
        self._compare_writes_once = cache(self._compare_writes)

    def verify(self, liveness_trees: range, *, has_header: bool = False) -> None:
        """Raise `StaleCheckpointError` unless the model agrees with every entry.

        ``liveness_trees`` are the stored numbers of the liveness predicates, on which no stored state depends.
        """
        builder, stored = self._builder, self._stored
        selection, instances = builder.selection, builder.selection.instances
        shift = len(selection.liveness_trees) - len(liveness_trees)
        trees = {tree for tree, _, _ in stored.entries}
        # The header lists the properties. The final one has no entry until a terminal state is reached.
        if has_header:
            predicates = enumerate(selection.predicates, len(selection.transitions))
            trees |= {tree for tree, (prop, _) in predicates if prop.kind is PropertyKind.FINAL}
        if trees != set(range(len(instances) - shift)):
            raise TableMismatchError("the transitions or properties differ")
        stored.drop_trees(liveness_trees, shift)
        try:  # stored states refer to values by id, so the values are numbered as before
            builder.replay_journal(
                [record for record in self._journal if record[0] in ("layout", "members", "value")]
            )
        except (LookupError, AttributeError, TypeError) as error:
            raise TableMismatchError("the stored values do not match the state's fields") from error
        # Predicates come last, so that they see values that the transitions have produced in this process.
        predicate_trees = range(len(selection.transitions), len(instances) - len(selection.step_properties))
        entries = sorted(dict.fromkeys(stored.entries), key=lambda entry: entry[0] in predicate_trees)
        for tree, path, outcome in entries:
            name = instances[tree].name
            try:
                agrees = self._verify_entry(tree, path, outcome)
            except CheckerError as error:
                raise StaleCheckpointError(f"the stored results of {name} cannot be verified") from error
            if not agrees:
                raise TableMismatchError(f"{name} behaves differently")
        # A stored bound does not name its instance, and another one may have a guard on the same path.
        if not all(any(by_tree.values()) for by_tree in self._is_still_bound.values()):
            raise TableMismatchError("a bound has become a guard")
        # With symmetry the trees are still empty, so they do not show which changes affect a stored state's predicates.
        for tree, fields in stored.dependencies.items():
            if builder.symmetry and tree >= len(selection.transitions):
                builder.add_dependencies(tree, frozenset(fields))

    def _verify_entry(self, tree: int, stored_path: Path, stored_outcome: int) -> bool:
        """Return whether the model yields the stored choices and outcome in every state that the entry applies to."""
        choices = _list_choices(stored_path)
        regions = [self._stored.find_region(stored_path, stored_outcome)]
        while regions:
            self._budget -= 1
            if self._budget < 0:
                raise StaleCheckpointError("verifying the changed model would take too many evaluations")
            region, state = regions.pop(), [0] * len(self._all_values)
            for field, candidates in region.items():
                state[field] = next(iter(candidates))
            path, outcome = self._builder.memoize_branch(
                tree, tuple(state), [option for _, option in choices]
            )
            if stored_outcome == FALSE and not self._verify_bound(tree, stored_path, tuple(state), outcome):
                return False
            outcome = FALSE if outcome == BOUND else outcome
            regions += self._narrow(region, path)
            self._stored.dependencies[tree].update(region)
            if _list_choices(path) != choices or not self._compare_outcomes(region, stored_outcome, outcome):
                return False
        return True

    def _verify_bound(self, tree: int, stored_path: Path, ids: tuple[int, ...], outcome: int) -> bool:
        """Record whether a bound disables a stored entry in a state; return false if that is not symmetric."""
        for length in range(0, len(stored_path) + 1, 2):  # with symmetry, an entry has further reads
            if (prefix := stored_path[:length]) in self._stored.bounds:
                by_tree = self._is_still_bound[prefix]
                by_tree[tree] = by_tree.get(tree, True) and outcome == BOUND
        symmetry = self._builder.symmetry
        return outcome != BOUND or not symmetry or symmetry.are_images_at_bound(tree, ids)

    def _narrow(self, region: Region, path: Path) -> Iterator[Region]:
        """Restrict ``region`` to the states that take ``path``, and yield the parts that were removed."""
        viewed = self._builder.projections
        for slot, result in _iterate_reads(path):
            if slot >= 0:
                field = viewed[slot][0] if slot in viewed else slot
                parts = self._partition_once(slot, region.get(field, self._all_values[field]))
                yield from (region | {field: part} for other, part in parts.items() if other != result)
                region[field] = parts[result]

    def _partition(self, slot: int, candidates: Candidates) -> dict[int, Candidates]:
        """Group candidate values by the result of a read."""
        view = self._builder.projections.get(slot)
        parts: dict[int, list[int]] = defaultdict(list)
        for value in candidates:
            try:
                parts[self._builder.project(*view, value)[1] if view else value].append(value)
            except Exception as error:  # the model's code, possibly on a value that it never meets
                raise StaleCheckpointError(str(error)) from error
        return {result: frozenset(part) if len(parts) > 1 else candidates for result, part in parts.items()}

    def _compare_outcomes(self, region: Region, stored: int, current: int) -> bool:
        """Return whether two outcomes give the same result in every state of ``region``."""
        if stored < 0 or current < 0:
            return stored == current
        old, new = (
            self._stored.leaves[stored],
            {write[0]: write for write in self._builder.leaf_writes[current]},
        )
        return all(
            self._compare_writes_once(
                old.get(field), new.get(field), region.get(field, self._all_values[field])
            )
            for field in old.keys() | new.keys()
        )

    def _compare_writes(self, old: Write | None, new: Write | None, candidates: Candidates) -> bool:
        """Return whether two writes agree on all candidate values; ``None`` leaves the field unchanged."""
        if old and old[1] == _core.WRITE_SET and old == new:
            return True
        return all(
            (self._stored.apply_write(old, value) if old else value)
            == (self._builder.apply_write(new, value) if new else value)
            for value in candidates
        )


def _iterate_reads(path: Path) -> Iterator[tuple[int, int]]:
    """Split a flattened path into (slot, value id) pairs; a negative slot is a choice."""
    return zip(path[::2], path[1::2], strict=True)


def _list_choices(path: Path) -> list[tuple[int, int]]:
    """Return the (-option count, option) steps of a path, without its reads."""
    return [(slot, option) for slot, option in _iterate_reads(path) if slot < 0]
