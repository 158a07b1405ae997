"""Splits a step's `choose` over a `SetOf`, so that each run depends only on the member that it chooses.

The choice becomes three: a part, a bucket and a member (see `set_members`). Each member is still chosen exactly once,
but in another order than the interpreter's. A run that selects an empty bucket of a set with members has no
counterpart in the interpreter. It is *abandoned*, and counts as disabled.

With symmetry reduction, all images of a member share its bucket, which therefore has very many values. A run then
selects one of those images, and is abandoned unless the set contains it.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker.dsl.primitives import NotEnabled, SelectingContext, list_candidates, require
from zabcheck.checker.evaluation.branch_selection import BranchSelector
from zabcheck.checker.evaluation.conjunct_images import NoImageError, OptionLabeler
from zabcheck.checker.evaluation.set_members import (
    MemberQuery,
    contains_exactly,
    filter_bucket,
    has_members,
    is_partitioned_set,
    list_bucket_images,
)

if TYPE_CHECKING:
    from zabcheck.checker.dsl.values import Id
    from zabcheck.checker.evaluation.conjunct_images import LabeledConjunct
    from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator
    from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner


class StepSelector(BranchSelector, SelectingContext):
    """The step context of the transitions that may be split. They run on ``proxy``; see also `StepContext`."""

    def __init__(
        self,
        interner: ValueInterner,
        tracker: TrackingAccessor,
        proxy: Any,
        fail: Callable[[str], None],
        lift_bound: Callable[[], bool],
        mappings: list[dict[Id, Id]],
    ) -> None:
        super().__init__(interner, tracker)
        # Empty without symmetry reduction.
        self._id_sets = frozenset(
            frozenset(m[i] for m in mappings) for i in mappings[-1] if len(mappings) > 1
        )
        self._proxy, self.fail, self.lift_bound = proxy, fail, lift_bound
        self._is_labeled = False
        # Whether the latest run split a choice, and whether it met other options than its image expected.
        self.has_split_set = self._has_diverged = False
        # If the latest run was abandoned: the length of its path then. The step may have caught the exception.
        self.abandoned_at: int | None = None

    def begin(self, choices: ChoiceEnumerator, image: LabeledConjunct | None, *, is_labeled: bool) -> None:
        """Start a run that takes the options of ``image``, if any, and otherwise those of ``choices``."""
        self._choices, self._image, self._is_labeled = choices, image, is_labeled
        self.labeled_choices, self.abandoned_at = (), None
        self.has_split_set = self._has_diverged = False

    def require_image(self, image: LabeledConjunct) -> None:
        """Raise `NoImageError` unless the latest run made exactly the choices of ``image``."""
        if self._has_diverged or len(self.labeled_choices) != len(image):
            raise NoImageError

    def choose(self, count: int) -> int:
        return self.select(range(count))

    def select[T](self, options: Iterable[T]) -> T:
        # A step replaces the proxy of a record that it assigns, so a labeler is valid for one choice.
        self._labeler = OptionLabeler(self._proxy) if self._is_labeled else None
        try:
            candidates = (
                self._select_bucket(options) if self._may_split(options) else list_candidates(options)
            )
            require(bool(candidates))
            return self._take_option(candidates) if self.abandoned_at is None else candidates[0]
        except NoImageError:
            self._has_diverged = True
            self._abandon()

    def _may_split(self, options: object) -> bool:
        """Return whether ``options`` is a set of the state on whose value the run does not depend yet."""
        return (
            self.abandoned_at is None
            and is_partitioned_set(options)
            and not self._tracker.fully_read.issuperset(MemberQuery(options).parts)
        )

    def _select_bucket(self, cell: object) -> Sequence[Any]:
        """Return the members of the selected bucket. Only the first part's run represents an empty set."""
        self.has_split_set, query = True, MemberQuery(cell)
        part = query.parts[self._take_option(range(len(query.parts)))]
        if not self._id_sets:
            members = self._read_bucket(query, part, filter_bucket, False)
        elif members := self._read_bucket(query, part, list_bucket_images, self._id_sets):
            members = (self._take_option(members),)
            if not query.cell._accessor_.project_part(part, contains_exactly, members):
                self._abandon()
        if not members and (
            part != query.parts[0] or any(query.project(p, has_members) for p in query.parts)
        ):
            self._abandon()
        return members

    def _abandon(self) -> NoReturn:
        self.abandoned_at = len(self._tracker.path)
        raise NotEnabled
