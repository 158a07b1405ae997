"""Checks that the memoized model commutes with the symmetry group.

A *region* is a set of reads, and stands for all states that agree with them. On a miss, the checker enumerates the
orbit of the missed instance and its region. For each member of the orbit and each generator of the group, it checks
that the member's image reads nothing outside the image of the region, and makes the image of the member's writes. If
not, it adds the offending reads to the region and starts again. Projections and effects are checked likewise, for the
orbit of each argument. If the search decides deadlocks or liveness, a bound must also map to a bound, and not to a
guard.

Two generators per set of ids suffice because the orbit is closed: any permutation is a product of generators, and
each step of that product leads from a checked member to a checked member. Testing the generators only in the missed
state would be unsound.

Every member then becomes a path of its instance's tree: the function's own reads, followed by the rest of the region.
The core therefore applies an outcome only to states for which it was checked.

A conjunct of an invariant, or a run of a split step, is checked like an instance, against its image (see
`conjunct_images`). If that fails, the whole function is checked instead, so splitting does not change which functions
are rejected.
"""

import sys
from collections.abc import Callable, Iterable, Iterator
from functools import reduce
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from zabcheck.checker import _core
from zabcheck.checker.dsl.declarations import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.dsl.values import is_same_value, permute
from zabcheck.checker.errors import CheckerError, ContractError, UsageError
from zabcheck.checker.evaluation.conjunct_images import NoImageError
from zabcheck.checker.evaluation.dict_order import DictOrderError
from zabcheck.checker.evaluation.symmetry import (
    InternedPermutation,
    LazyMap,
    make_asymmetry_error,
    select_generators,
)

if TYPE_CHECKING:
    from zabcheck.checker.dsl.values import Id
    from zabcheck.checker.evaluation.conjunct_images import LabeledConjunct
    from zabcheck.checker.evaluation.read_tracking import StateIds
    from zabcheck.checker.native_engine.table_builder import Path, TableBuilder, Write

# A slot and a value id.
Read = tuple[int, int]
Region = frozenset[Read]
# The reads of a region, each after those that preceded it in the evaluation that made it. A projection may be
# undefined in states that disagree with the earlier reads.
ReadOrder = tuple[Read, ...]
# The writes of each enabled branch. A true predicate has one branch without writes.
Effects = frozenset[frozenset["Write"]]


class _Evaluation(NamedTuple):
    outcomes: list[tuple[Path, int]]
    order: ReadOrder
    reads: Region
    effects: Effects
    is_at_bound: bool
    conjunct: LabeledConjunct | None


class _Member(NamedTuple):
    """An instance with a region, one state of that region, and the evaluation that holds in all of the region."""

    tree: int
    region: Region
    order: ReadOrder
    ids: StateIds
    evaluation: _Evaluation

    def refine(self, reads: Iterable[Read]) -> _Member:
        """Return this member with further reads of its state."""
        order = tuple(dict.fromkeys(chain(self.order, reads)))
        return self._replace(region=frozenset(order), order=order)


class _Generator(InternedPermutation):
    """A generator of the group, lifted to the builder's projections, effects and leaves."""

    def __init__(self, builder: TableBuilder, mapping: dict[Id, Id]) -> None:
        super().__init__(builder, builder.selection, mapping)
        self._builder = builder
        self._reads: dict[Read, Read] = {}
        self._writes = LazyMap(self._permute_write)
        self.effects = LazyMap(self._permute_effects)

    def permute_reads(self, order: ReadOrder, ids: StateIds) -> ReadOrder:
        """Return the images of reads of the state ``ids``."""
        try:
            return tuple(map(self._reads.__getitem__, order))
        except KeyError:
            unknown = [read for read in order if read not in self._reads]
        for slot, value_id in unknown:
            self._reads[slot, value_id] = (
                (self.field_map[slot], self.permute_value(slot, value_id))
                if slot < len(ids)
                else self.check_projection(slot, ids[self._builder.projections[slot][0]])
            )
        return self.permute_reads(order, ids)

    def check_projection(self, slot: int, value_id: int) -> Read:
        """Return the image of a projection's read of a value; raise `UsageError` if it is not symmetric."""
        builder = self._builder
        index, function, args = builder.projections[slot]
        _, result_id = builder.project(index, function, args, value_id)
        image_slot, image_id = _project(
            builder,
            self.field_map[index],
            function,
            permute(args, self.mapping),
            self.permute_value(index, value_id),
        )
        expected = permute(builder.values[slot][result_id], self.mapping)
        if not is_same_value(expected, builder.values[image_slot][image_id]):
            raise _make_view_error(function)
        return image_slot, image_id

    def check_effect(self, table: int, value_id: int) -> None:
        """Raise `UsageError` unless an effect on a value commutes with this generator."""
        index, _, declared = self._builder.effect_operations[table]
        write, apply = (index, _core.WRITE_APPLY, table), self._builder.apply_write
        expected = self.permute_value(index, apply(write, value_id))
        if apply(self._writes[write], self.permute_value(index, value_id)) != expected:
            raise make_asymmetry_error(declared.label)

    def _permute_write(self, write: Write) -> Write:
        index, kind, argument = write
        if kind == _core.WRITE_SET:
            return self.field_map[index], kind, self.permute_value(index, argument)
        _, chain, declared = self._builder.effect_operations[argument]
        image = [(function, permute(args, self.mapping)) for function, args in chain]
        return (
            self.field_map[index],
            kind,
            self._builder.intern_effect(self.field_map[index], image, declared),
        )

    def _permute_effects(self, effects: Effects) -> Effects:
        return frozenset(frozenset(map(self._writes.__getitem__, sorted(writes))) for writes in effects)


class SymmetryChecker:
    """Adds paths to a builder's trees, after checking them under the symmetry group ``mappings``."""

    def __init__(self, builder: TableBuilder, mappings: list[dict[Id, Id]]) -> None:
        self._builder = builder
        self._generators = [_Generator(builder, mapping) for mapping in select_generators(mappings)]
        # The new entries of projections and effects, as (slot or lookup table, value id).
        self.unchecked_results: list[tuple[int, int]] = []
        self.unchecked_entries: list[tuple[int, int]] = []
        # The paths that were added for images of a miss.
        self.image_path_count = 0
        # By tree and conjunct: the evaluations for the current miss.
        self._evaluations: dict[tuple[int, LabeledConjunct | None], list[_Evaluation]] = {}
        self._effects = LazyMap(self._collect_effects)
        kinds = {prop.kind for prop in builder.selection.checked}
        self._compares_bounds = not kinds.isdisjoint((PropertyKind.FINAL, *LIVENESS_KINDS))

    def add_outcomes(
        self,
        tree: int,
        ids: StateIds,
        outcomes: list[tuple[Path, int]],
        conjunct: LabeledConjunct | None = None,
    ) -> None:
        """Check and memoize the outcomes of an instance in a state; raise `UsageError` if they are not symmetric."""
        root = self._make_member(tree, ids, outcomes, conjunct)
        # A checked path also misses if it meets a value that a projection or an effect has not been applied to.
        if all(self._follow_path(tree, path, ids)[1] for path, _ in outcomes):
            self._add_member(root)
            return
        orbit = self._close_orbit(root)
        # The state's region may be represented by a state that takes another path.
        refined = [] if orbit[0] is root else [self._find_subregion(orbit, root)._replace(ids=ids)]
        for member in orbit + refined:
            self._add_member(member)
        self.image_path_count += sum(len(member.evaluation.outcomes) for member in orbit)

    def add_branch(
        self, tree: int, ids: StateIds, outcomes: list[tuple[Path, int]], conjunct: LabeledConjunct
    ) -> bool:
        """Memoize a true conjunct or a run of a split step if all its images agree, and return whether they do."""
        try:
            self.add_outcomes(tree, ids, outcomes, conjunct)
        except NoImageError:
            return False
        return True

    def add_with_whole_invariant(self, tree: int, ids: StateIds, outcomes: list[tuple[Path, int]]) -> None:
        """Memoize the outcome of a conjunct for a region in which the whole invariant is checked to be symmetric."""
        whole = self._make_member(tree, ids, self._builder.evaluate(tree, ids))
        checked = self._find_subregion(self._close_orbit(whole), whole)
        self._add_member(self._make_member(tree, ids, outcomes).refine(checked.order))

    def are_images_at_bound(self, tree: int, ids: StateIds) -> bool:
        """Return whether a bound that disables an instance in a state also disables its images, where that matters."""
        return not self._compares_bounds or all(
            self._builder.has_bound(self._builder.evaluate(each.instance_map[tree], each.permute_state(ids)))
            for each in self._generators
        )

    def _make_member(
        self,
        tree: int,
        ids: StateIds,
        outcomes: list[tuple[Path, int]],
        conjunct: LabeledConjunct | None = None,
    ) -> _Member:
        evaluation = self._summarize(outcomes, conjunct)
        return _Member(tree, evaluation.reads, evaluation.order, ids, evaluation)

    def _find_subregion(self, orbit: list[_Member], root: _Member) -> _Member:
        """Return the member of a closed orbit that applies to the instance, conjunct and state of ``root``."""
        for member in orbit:
            is_same_call = (member.tree, member.evaluation.conjunct) == (root.tree, root.evaluation.conjunct)
            if is_same_call and self._contains(member.order, root.ids):
                return member
        raise NoImageError

    def check_new_entries(self) -> None:
        """Check the new entries of projections and effects. This adds their images, which are checked in turn."""
        while self.unchecked_results or self.unchecked_entries:
            pending = self.unchecked_results or self.unchecked_entries
            check = _Generator.check_projection if self.unchecked_results else _Generator.check_effect
            entry = pending.pop()
            for generator in self._generators:
                check(generator, *entry)

    def _close_orbit(self, root: _Member) -> list[_Member]:
        """Return the orbit of a subregion of ``root`` that contains its state, with every step checked."""
        self._evaluations = {(root.tree, root.evaluation.conjunct): [root.evaluation]}
        while isinstance(result := self._try_closing_orbit(root), _Member):
            root = result
        return result

    def _try_closing_orbit(self, root: _Member) -> list[_Member] | _Member:
        """Return the orbit of ``root``, or else a member of the orbit with the additional reads that it needs."""
        orbit, members = [root], {(root.tree, root.region, root.evaluation.conjunct): root}
        for member in orbit:
            for generator in self._generators:
                order = generator.permute_reads(member.order, member.ids)
                tree, region = generator.instance_map[member.tree], frozenset(order)
                key = tree, region, permute(member.evaluation.conjunct, generator.mapping)
                image = members.get(key)
                if image is None:
                    ids = generator.permute_state(member.ids)
                    image = members[key] = _Member(tree, region, order, ids, self._evaluate(*key, ids))
                    if not image.evaluation.reads <= image.region:
                        return image.refine(image.evaluation.order)
                    orbit.append(image)
                if member.evaluation.is_at_bound != image.evaluation.is_at_bound:
                    self._reject(image, "a permutation changes whether require_bound disables it")
                expected = generator.effects[member.evaluation.effects]
                if expected != image.evaluation.effects:
                    image = image._replace(ids=generator.permute_state(member.ids))
                    if reads := self._reconcile(expected, image):
                        return image.refine(sorted(reads))
        return orbit

    def _evaluate(
        self, tree: int, region: Region, conjunct: LabeledConjunct | None, ids: StateIds
    ) -> _Evaluation:
        """Evaluate an instance in a state of ``region``, unless an earlier evaluation holds in all of the region."""
        earlier = self._evaluations.setdefault((tree, conjunct), [])
        for evaluation in earlier:
            if evaluation.reads <= region:
                return evaluation
        self._builder.evaluator.poll()
        if conjunct is None:
            earlier.append(self._summarize(self._evaluate_whole(tree, ids), None))
        else:
            earlier.append(self._summarize(*self._builder.evaluate_image(tree, ids, conjunct)))
        return earlier[-1]

    def _evaluate_whole(self, tree: int, ids: StateIds) -> list[tuple[Path, int]]:
        """Evaluate an instance in an image. That state may be unreachable, so an error shows only an asymmetry."""
        try:
            return self._builder.evaluate(tree, ids)
        except DictOrderError:
            raise
        except ContractError as error:
            label = self._builder.get_declaration(tree).label
            raise make_asymmetry_error(label, f"after a permutation, {error.message}") from error

    def _summarize(self, outcomes: list[tuple[Path, int]], conjunct: LabeledConjunct | None) -> _Evaluation:
        order = tuple(chain.from_iterable([_list_reads(path) for path, _ in outcomes]))
        effects = self._effects[tuple([outcome for _, outcome in outcomes])]
        is_at_bound = self._compares_bounds and self._builder.has_bound(outcomes)
        return _Evaluation(outcomes, order, frozenset(order), effects, is_at_bound, conjunct)

    def _collect_effects(self, outcomes: tuple[int, ...]) -> Effects:
        return frozenset(map(frozenset, self._builder.list_writes(outcomes)))

    def _reconcile(self, expected: Effects, member: _Member) -> Region:
        """Compare writes that differ in form, such as two orders of insertion into a set, by their results.

        The results are known only for fields that the region fixes. Return the reads of further fields that are needed
        for the comparison; none if the results are equal. Raise `UsageError` if they differ.
        """
        actual, ids = member.evaluation.effects, member.ids
        all_expected, all_actual = frozenset().union(*expected), frozenset().union(*actual)
        for writes in (all_expected ^ all_actual, all_expected | all_actual):
            if reads := frozenset((index, ids[index]) for index, _, _ in writes) - member.region:
                return reads
            if self._resolve_writes(expected, member) == self._resolve_writes(actual, member):
                return frozenset()
        return self._reject(member)

    def _reject(self, member: _Member, detail: str = "") -> NoReturn:
        """Raise for a member that differs from its preimage. A conjunct or a run may differ if the whole does not."""
        if member.evaluation.conjunct is not None:
            raise NoImageError
        raise make_asymmetry_error(self._builder.get_declaration(member.tree).label, detail)

    def _resolve_writes(self, effects: Effects, member: _Member) -> Effects:
        """Replace each write to a field that the region fixes by its result, or omit it if nothing changes."""

        def resolve(writes: Iterable[Write]) -> Iterator[Write]:
            for write in sorted(writes):
                before = member.ids[write[0]]
                if (write[0], before) not in member.region:
                    yield write
                elif (after := self._builder.apply_write(write, before)) != before:
                    yield write[0], _core.WRITE_SET, after

        return frozenset(frozenset(resolve(writes)) for writes in effects)

    def _contains(self, order: ReadOrder, ids: StateIds) -> bool:
        return all(self._read(slot, ids) == value_id for slot, value_id in order)

    def _read(self, slot: int, ids: StateIds) -> int:
        """Return the id of a slot's value in a state."""
        if slot < len(ids):
            return ids[slot]
        builder = self._builder
        if slot not in builder.projections:  # known only from a journal
            index, name, args = builder.view_keys[slot]
            builder.projections[slot] = index, _import_function(name), args
        index, function, args = builder.projections[slot]
        return _project(builder, index, function, args, ids[index])[1]

    def _follow_path(self, tree: int, path: Path, ids: StateIds) -> tuple[Path, bool]:
        """Extend a path by the reads that the tree makes after it; also return whether they lead to an outcome."""
        while (slot := self._builder.core.find_next_read(tree, path)) >= 0:
            path += (slot, self._read(slot, ids))
        return path, slot == _core.PATH_COMPLETE

    def _add_member(self, member: _Member) -> None:
        """Add each branch of a member to its tree, followed by the remaining reads of its region."""
        for own_path, outcome in member.evaluation.outcomes:
            path, is_complete = self._follow_path(member.tree, own_path, member.ids)
            if not is_complete and (
                len(member.evaluation.outcomes) > 1 or member.region != member.evaluation.reads
            ):
                known = set(_list_reads(path))
                for slot, value_id in dict.fromkeys(read for read in member.order if read not in known):
                    path += self._make_replayable(slot, value_id, member.ids)
            self._builder.add_path(member.tree, path, outcome)

    def _make_replayable(self, slot: int, value_id: int, ids: StateIds) -> Read:
        """Return a read that `_read` can repeat from a journal: the given one, or else that of its whole field."""
        if slot >= len(ids):
            index, function, _ = self._builder.projections[slot]
            if _import_function(self._builder.view_keys[slot][1]) is not function:
                return index, ids[index]
        return slot, value_id


def _project(
    builder: TableBuilder, index: int, function: Callable[..., Any], args: tuple[Any, ...], value_id: int
) -> Read:
    """Evaluate a projection that a symmetric model evaluates, without an error, in an image of a reachable state."""
    try:
        return builder.project(index, function, args, value_id)
    except CheckerError, MemoryError:
        raise
    except Exception as error:
        raise _make_view_error(function, f"it raised {type(error).__name__}") from error


def _make_view_error(function: Callable[..., Any], detail: str = "") -> UsageError:
    return make_asymmetry_error(f"the view function '{function.__qualname__}'", detail)


def _list_reads(path: Path) -> Iterable[Read]:
    """Return the steps of a path other than its choices."""
    steps = iter(path)
    pairs = zip(steps, steps)  # noqa: B905 - the keyword is slow, and the length is even
    return pairs if min(path, default=0) >= 0 else [pair for pair in pairs if pair[0] >= 0]


def _import_function(name: str) -> Any:
    """Return the function of a loaded module that `OperationNames` calls ``name``, or ``None``."""
    module, _, qualified_name = name.partition(":")
    return reduce(
        lambda owner, part: getattr(owner, part, None), qualified_name.split("."), sys.modules.get(module)
    )
