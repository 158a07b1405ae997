"""Makes the choices that select one branch of a decision tree: a conjunct of an invariant, or one run of a step."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.primitives import _sort_members
from zabcheck.checker.evaluation.conjunct_images import NoImageError
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator
from zabcheck.checker.evaluation.set_members import BUCKETS, has_members

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.conjunct_images import LabeledConjunct, OptionLabeler
    from zabcheck.checker.evaluation.read_tracking import TrackingAccessor, ValueInterner
    from zabcheck.checker.evaluation.set_members import MemberQuery


class BranchSelector:
    """Takes the options of one run, and records them in the path of ``tracker``."""

    def __init__(self, interner: ValueInterner, tracker: TrackingAccessor) -> None:
        self._interner, self._tracker = interner, tracker
        self._choices = ChoiceEnumerator()
        # Set if the run will be compared with its images under the symmetry group.
        self._labeler: OptionLabeler | None = None
        # While an image is evaluated: the choices that it must make.
        self._image: LabeledConjunct | None = None
        # With a labeler: the choices of the latest run.
        self.labeled_choices: LabeledConjunct = ()

    def _take_option[T](self, options: Sequence[T]) -> T:
        """Return the selected option. Raise `NoImageError` if an image meets other options than it expects."""
        count, labeler = len(options), self._labeler
        if labeler and self._image is not None:
            if len(self.labeled_choices) == len(self._image):
                raise NoImageError
            index = labeler.find_option(options, self._image[len(self.labeled_choices)])
        else:
            # A nondeterministic function may have fewer options than before. Its path then contradicts the tree.
            index = min(self._choices.choose(count), count - 1) if count > 1 else 0
        if count > 1:
            self._tracker.path += (-count, index)
        if labeler:
            self.labeled_choices += (labeler.describe_choice(options, index),)
        return options[index]

    def _read_bucket(
        self, query: MemberQuery, part: int, view: Callable[..., Any], symmetry: object
    ) -> Sequence[Any]:
        """Select a bucket of a part, unless the part has no match, and return its ``view``, such as `filter_bucket`."""
        if not query.project(part, has_members):
            return ()
        bucket = self._take_option(range(BUCKETS))
        # A new value of the part misses here first. Without this, each further bucket would miss too.
        for other in range(1, BUCKETS) if bucket == 0 else ():
            arguments = query.class_keys, query.having, symmetry, other
            self._interner.project(part, view, arguments, self._tracker.ids[part])
        return _sort_members(query.project(part, view, symmetry, bucket))
