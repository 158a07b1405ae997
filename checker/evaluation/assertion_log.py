"""Decides what a failed assertion means if its step is then disabled.

A bound exists only in the model, so it does not excuse the failure: the step runs on past it. Unless a guard then
disables the step, the assertion is violated. The step is *cut short*: it keeps the failure and loses its writes, so
that no state lies beyond the bound. Any other failure in a disabled step is discarded, and prevents a pass. That
includes a fault or an intervention, in which a bound is a guard.
"""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.primitives import ignored_writes
from zabcheck.checker.errors import ContractError
from zabcheck.checker.evaluation.dict_order import DictOrderError

if TYPE_CHECKING:
    from zabcheck.checker.evaluation.selection import Selection

# A loop may end only at a bound, so a run is followed past this many false bounds, and no further.
MAX_LIFTED_BOUNDS = 10


def explain_discarded(failures: Iterable[tuple[str, str]]) -> Iterator[StopReason]:
    """Yield the doubt about each of `AssertionLog.discarded`."""
    for name, transition in sorted(failures):
        yield StopReason(
            StopCause.DISCARDED_ASSERTION,
            properties=(name,),
            detail=f"the assertion {name} fails in {transition}, where a later guard disables the step",
            remedy=f"in {transition}, move the guard above the assertion",
        )


class AssertionLog:
    """The failures of the selected assertions in the runs of one evaluator.

    Attributes:
        failed: those of the latest run, up to its first false bound.
        is_past_bound: whether that run went on past a false bound.
        discarded: (assertion, transition) for each failure that a guard has discarded.
    """

    def __init__(self, selection: Selection) -> None:
        self._selected, self._unreliable = selection.assertions, selection.unreliable
        self._transition, self._false_bounds = "", 0
        self.failed: list[str] = []
        self.is_past_bound = False
        self.discarded: set[tuple[str, str]] = set()

    def begin(self, transition: str) -> None:
        """Start a run of the transition with this name."""
        self._transition = transition
        if self.failed:
            self.failed, self._false_bounds, self.is_past_bound = [], 0, False

    def record(self, name: str) -> bool:
        """Note that an assertion is false; return whether that counts."""
        counts = name in self._selected and not self.is_past_bound
        if counts:
            self.failed.append(name)
        return counts

    def lift_bound(self) -> bool:
        """Return whether the run goes on past a false bound."""
        if not self.failed or self._transition in self._unreliable:
            return False
        self._false_bounds += 1
        self.is_past_bound = True
        return self._false_bounds <= MAX_LIFTED_BOUNDS

    def excuses(self, error: Exception) -> bool:
        """Return whether ``error`` merely ends the run, because code need not work beyond its bound."""
        return (
            self.is_past_bound and isinstance(error, ContractError) and not isinstance(error, DictOrderError)
        )

    def finish(self, *, is_disabled: bool) -> bool:
        """End a run that has a failure. Return whether it is cut short; the caller must then undo its writes."""
        if is_disabled and self._false_bounds <= MAX_LIFTED_BOUNDS:
            self.discarded.update((name, self._transition) for name in self.failed)
            return False
        if self.is_past_bound:
            ignored_writes.clear()
        return self.is_past_bound
