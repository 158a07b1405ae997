"""Evaluates an invariant one conjunct at a time, so that each conjunct is memoized on its own reads.

``all(ok(n) for n in nodes)`` reads every node, so it misses in nearly every state. Split into conjuncts, it misses only
when one node has a new value. Each conjunction becomes a choice node of the invariant's decision tree, and the engine
follows all of its edges, in program order, up to the first that is not true. For loops over a `SetOf`, see
`set_members`; for symmetry reduction, `conjunct_images`.

Only ``True`` is accepted from a conjunct. After any other result or an exception, the original function decides, so
violations and errors are exactly the interpreter's.
"""

import dataclasses
import itertools
from collections.abc import Callable, Iterable, Sequence
from enum import Enum, EnumType
from operator import is_
from types import CellType, CoroutineType, FunctionType, MethodType
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.class_keys import list_kind_keys
from zabcheck.checker.dsl.class_names import is_shipped_module
from zabcheck.checker.dsl.declarations import PropertyKind
from zabcheck.checker.dsl.model_exceptions import is_control_flow
from zabcheck.checker.dsl.primitives import SetOf
from zabcheck.checker.dsl.proxy_classes import StateProxy
from zabcheck.checker.dsl.values import ATOMIC_TYPES, is_frozen_dataclass
from zabcheck.checker.evaluation.branch_selection import BranchSelector
from zabcheck.checker.evaluation.conjunct_images import NoImageError, OptionLabeler
from zabcheck.checker.evaluation.conjunct_rewriting import SELECTOR, rewrite_function
from zabcheck.checker.evaluation.dict_order import iteration_logs
from zabcheck.checker.evaluation.dict_proxies import _Items, _Keys, _Values
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, evaluate_property
from zabcheck.checker.evaluation.ignored_fields import pending_reads
from zabcheck.checker.evaluation.set_members import MemberQuery, filter_bucket, is_partitioned_set
from zabcheck.checker.evaluation.state_proxies import FixedKeyDict, NestedFixedKeyDict

if TYPE_CHECKING:
    from types import CodeType

    from zabcheck.checker.dsl.declarations import Instance, Property
    from zabcheck.checker.evaluation.conjunct_images import LabeledConjunct
    from zabcheck.checker.evaluation.read_tracking import StateIds, TrackingAccessor, ValueInterner

# The engine visits every conjunct in a state, so very many cost more than they save.
MAX_CONJUNCTS = 2048
# Every conjunct depends on the fields that were read before its choice, so a loop is not split after more reads.
MAX_SHARED_READS = 3
# Conjuncts that all read the same single field in an initial state are assumed to be guarded by it, up to this many.
MAX_GUARDED_CONJUNCTS = 64

_VIEWS = (_Keys, _Values, _Items)
_DICT_VIEWS: tuple[type, ...] = (type({}.keys()), type({}.values()), type({}.items()))
# These may advance a generator, which may modify a member that it has already yielded.
_LAZY = (enumerate, zip, itertools.pairwise)
# Iterables whose members can be listed ahead of the loop without running the loop's own code.
_LISTABLE = frozenset(
    {
        *(tuple, list, range, set, frozenset, dict, NestedFixedKeyDict, EnumType, *_DICT_VIEWS, *_LAZY),
        *(itertools.combinations, itertools.combinations_with_replacement),
        *(itertools.permutations, itertools.product),
    }
)


class _SharedObjectError(Exception):
    """Conjuncts share an object whose modification cannot be detected."""


class ConjunctEvaluator(BranchSelector):
    """Runs rewritten invariants on ``proxy``, a read-only proxy of ``tracker``, and acts as their selector.

    ``finely_split`` names the invariants that are also split over sets and with symmetry.
    """

    def __init__(
        self,
        interner: ValueInterner,
        tracker: TrackingAccessor,
        proxy: Any,
        poll: Callable[[], None],
        finely_split: frozenset[str],
        *,
        is_symmetric: bool,
    ) -> None:
        super().__init__(interner, tracker)
        self._proxy, self._poll = proxy, poll
        self._finely_split = finely_split
        self._has_sets = any(issubclass(field.cell, SetOf) for field in interner.schema.fields)
        self._labeler = OptionLabeler(proxy) if is_symmetric else None
        # By id() of the original code, which the entry keeps alive, and by whether sets are split.
        self._rewritten: dict[tuple[int, bool], tuple[CodeType | None, CodeType]] = {}
        # False from the first conjunction of a run that is evaluated as a whole.
        self._is_splitting = False
        # The mutable containers that conjuncts share, each with its earlier content.
        self._watched: list[tuple[Any, list[Any]]] = []
        # Whether the current invariant may be split over sets.
        self._splits_sets = False
        # The parts of the sets that this run has split, and the positions in its path of the reads that did so.
        self._split_parts: set[int] = set()
        self._member_reads: set[int] = set()
        # Whether the original function decided the latest evaluation.
        self.used_original = False

    def should_split(self, prop: Property, instance: Instance, ids: StateIds) -> bool:
        """Return whether ``prop`` is a user's invariant whose conjuncts each read less than the whole in a state."""
        self._splits_sets = self._has_sets and instance.name in self._finely_split
        function = self._rewrite(instance.function) if prop.kind is PropertyKind.INVARIANT else None
        if function is None or (self._labeler and instance.name not in self._finely_split):
            return False
        self._choices = ChoiceEnumerator(self._poll)
        splits_set = False
        read_sets: list[set[int]] = []
        for _ in self._choices.iterate_runs():
            self._tracker.begin(ids)
            if len(read_sets) == MAX_CONJUNCTS or not self._run_conjunct(instance):
                return False
            read_sets.append({slot for slot in self._tracker.path[::2] if slot >= 0})
            splits_set |= self.has_split_set
        if splits_set:
            return True
        total = len(set().union(*read_sets))
        if total > 1 and len(read_sets) > 1:
            return max(map(len, read_sets)) < total
        # A guard may skip the loop, or most of its body, in this state.
        names = function.__code__.co_names
        may_loop = "select" in names or (self._splits_sets and "resolve" in names)
        return may_loop and len(read_sets) <= MAX_GUARDED_CONJUNCTS

    def evaluate(self, prop: Property, instance: Instance, branch: Sequence[int]) -> object:
        """Evaluate the first conjunct whose choices start with ``branch``; the tracker records them in its path."""
        self._choices = ChoiceEnumerator(taken=branch)
        # A choice at the root distinguishes the tree of a split invariant, also in a checkpoint.
        self._tracker.path += (-1, self._choices.choose(1))
        self.used_original = not self._run_conjunct(instance)
        return evaluate_property(prop, instance, self._proxy) if self.used_original else True

    def evaluate_image(self, instance: Instance, image: LabeledConjunct) -> None:
        """Evaluate the conjunct with these choices; raise `NoImageError` unless it exists and is true."""
        self._tracker.path += (-1, 0)
        if not self._run_conjunct(instance, image) or len(self.labeled_choices) != len(image):
            raise NoImageError

    @property
    def has_split_set(self) -> bool:
        """Whether the latest evaluation split a loop over a set."""
        return bool(self._split_parts)

    @property
    def has_read_split_set(self) -> bool:
        """Whether it also read all members of that set."""
        return self.has_split_set and (
            self.used_original or not self._split_parts.isdisjoint(self._tracker.fully_read)
        )

    def _run_conjunct(self, instance: Instance, image: LabeledConjunct | None = None) -> bool:
        """Return whether the selected conjunct is true and independent of the others."""
        self._is_splitting, self._watched = True, []
        self._splits_sets = self._has_sets and instance.name in self._finely_split
        self._split_parts, self._member_reads = set(), set()
        self._image, self.labeled_choices = image, ()
        order_log: dict[Any, Any] = {}
        iteration_logs.append(order_log)
        try:
            function = self._rewrite(instance.function)
            result = function and function(self._proxy, *instance.arguments)
        except BaseException as error:  # the original function raises it again, unless the split caused it
            if is_control_flow(error):
                raise
            result = False
        finally:
            iteration_logs.pop()
        if type(result) is CoroutineType:
            result.close()  # avoids Python's warning; the original function's result is rejected with an error
        if pending_reads:
            pending_reads.clear()
            return False
        # The test of other dict orders applies to the original function.
        return result is True and not order_log and all(itertools.starmap(_is_unchanged, self._watched))

    def _rewrite(self, function: Any) -> FunctionType | None:
        """Return the rewritten form of a user's function, or ``None`` if it has none."""
        if type(function) is not FunctionType or is_shipped_module(function.__globals__.get("__name__", "")):
            return None
        original = function.__code__
        key = id(original), self._splits_sets
        if key not in self._rewritten:
            self._rewritten[key] = rewrite_function(function, for_sets=self._splits_sets), original
        if (code := self._rewritten[key][0]) is None:
            return None
        cells = dict(zip(original.co_freevars, function.__closure__ or (), strict=True))
        cells[SELECTOR] = CellType(self)
        closure = tuple(map(cells.__getitem__, code.co_freevars))
        rewritten = FunctionType(code, function.__globals__, None, function.__defaults__, closure)
        rewritten.__kwdefaults__ = function.__kwdefaults__
        return rewritten

    def _can_split(self, *, is_loop: bool = False) -> bool:
        """Return whether the reads so far allow a choice. The result depends only on the tracked path."""
        if self._is_splitting:
            path = self._tracker.path
            values = [
                self._interner.values[path[i]][path[i + 1]]
                for i in range(0, len(path), 2)
                if path[i] >= 0 and i not in self._member_reads
            ]
            # A loop over a collection in the state would miss once per member for each new collection. Other choices
            # are then made only if they may lead to a loop over a set.
            has_read_collection = any(type(value) in (tuple, frozenset) for value in values)
            self._is_splitting = len(values) <= MAX_SHARED_READS and not (
                has_read_collection and (is_loop or not self._splits_sets)
            )
        return self._is_splitting

    def _select_member(self, query: MemberQuery) -> tuple[Any, ...]:
        """Return the selected member of a set as a tuple, which is empty if the selected bucket is."""
        tracker, parts, start = self._tracker, query.parts, len(self._tracker.path)
        self._split_parts.update(parts)
        part = parts[self._take_option(range(len(parts)))]
        members = self._read_bucket(query, part, filter_bucket, self._labeler is not None)
        self._member_reads.update(range(start, len(tracker.path)))
        return (self._take_option(members),) if members else ()

    # The selector's methods, which rewritten code calls.

    def choose(self, count: int) -> int | None:
        """Return which of ``count`` operands or statements to evaluate, or ``None`` for all."""
        return self._take_option(range(count)) if self._can_split() else None

    def select(self, iterable: Any) -> Iterable[Any]:
        """Return one member of ``iterable`` as a tuple, or else all members."""
        if type(iterable) is MemberQuery:
            return self._select_member(iterable) if self._can_split() else iterable.read_all()
        if self._splits_sets and is_partitioned_set(iterable) and self._can_split():
            return self._select_member(MemberQuery(iterable))
        mapping = iterable._mapping if type(iterable) in _VIEWS else iterable  # noqa: SLF001 - our own views
        is_fixed = type(mapping) is FixedKeyDict and not mapping._node.is_reordered  # noqa: SLF001
        if not (self._can_split(is_loop=True) and (is_fixed or type(iterable) in _LISTABLE)):
            self._is_splitting = False
            whole: Iterable[Any] = iterable
            return whole
        # Listing the values of a fixed-key map would read them, so its keys are listed.
        remaining = iter(mapping)
        listed = map(self.share, remaining) if type(iterable) in _LAZY else remaining
        members = list(itertools.islice(listed, MAX_CONJUNCTS))
        if not members:
            return ()
        if len(members) == MAX_CONJUNCTS or not self._can_split(is_loop=True):
            self._is_splitting = False
            return iterable if is_fixed else itertools.chain(members, remaining)
        member = self._take_option(members)
        if type(iterable) is _Values:
            member = mapping[member]
        elif type(iterable) is _Items:
            member = member, mapping[member]
        return (self.share(member),)

    def defer(self, method: Any) -> Any:
        """Return a form of `SetOf.of` that leaves the reading to `select`, or else ``method`` itself."""
        is_query = type(method) is MethodType and method.__func__ is SetOf.of
        if not (is_query and is_partitioned_set(method.__self__)):
            return method
        return lambda kind, /, **having: MemberQuery(
            method.__self__, list_kind_keys(kind), tuple(having.items())
        )

    def resolve(self, function: Any) -> Any:
        """Return the rewritten form of a helper function or method, or else ``function`` itself."""
        is_method = type(function) is MethodType
        rewritten = self._can_split() and self._rewrite(function.__func__ if is_method else function)
        if not rewritten:
            return function
        receiver = (function.__self__,) if is_method else ()

        def call(*args: Any, **kwargs: Any) -> Any:
            if self._watch((*receiver, *args, *kwargs.values())):
                return rewritten(*receiver, *args, **kwargs)
            return function(*args, **kwargs)

        return call

    def share(self, value: Any) -> Any:
        """Return ``value``, which several conjuncts may use, after ensuring that a modification is noticed."""
        if not self._watch(value):
            raise _SharedObjectError
        return value

    def share_captured(self, value: Any) -> Any:
        """Like `share`, but for a function, share its closure and defaults."""
        if type(value) is not FunctionType:
            return self.share(value)
        cells = [cell.cell_contents for cell in value.__closure__ or ()]
        for captured in (*cells, *(value.__defaults__ or ()), *(value.__kwdefaults__ or {}).values()):
            self.share_captured(captured)
        return value

    def _watch(self, value: Any) -> bool:
        """Record the content of the containers in ``value``; return false if it has any other mutable part."""
        kind = type(value)
        if (
            kind in ATOMIC_TYPES
            or kind in (range, MemberQuery, *_VIEWS)
            or issubclass(kind, (StateProxy, Enum))
        ):
            return True
        if kind in (list, set, dict):
            self._watched.append((value, _list_content(value)))
        elif is_frozen_dataclass(value):
            return all(self._watch(getattr(value, f.name)) for f in dataclasses.fields(value))
        elif not issubclass(kind, (tuple, frozenset, *_DICT_VIEWS)):
            return False
        return all(map(self._watch, _list_content(value)))


def _list_content(container: Any) -> list[Any]:
    return [*container, *container.values()] if type(container) is dict else list(container)


def _is_unchanged(container: Any, before: list[Any]) -> bool:
    after = _list_content(container)
    return len(after) == len(before) and all(map(is_, after, before))
