"""Fields that are excluded from state comparison: counters, histories and labels that exist only for display.

A search discards writes to these fields, so they are equal in all states. A trace is replayed with the writes enabled.
This is sound only if nothing depends on the fields. TLC trusts a ``VIEW`` on that point; here, reading one is an error.
"""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, NoReturn, Self

from zabcheck.checker.dsl.primitives import _narration_enabled, append, ignored_writes
from zabcheck.checker.errors import ContractError, locate_caller

if TYPE_CHECKING:
    from zabcheck.checker.dsl.declarations import Transition
    from zabcheck.checker.dsl.primitives import StateAccessor

# Ignored values that the current function has read and not yet written back. Any left at its end are an error.
pending_reads: list[IgnoredValue] = []


def affects_fairness(transition: Transition, choices: tuple[int, ...]) -> bool:
    """Return whether the latest step, if it changed only ignored fields, must be kept as a self-loop.

    Such a step satisfies its instance's fairness, unlike a stuttering step. Dropping it is harmless only under weak
    fairness and without a choice: the instance is then disabled in that state, which satisfies its fairness too.
    """
    if not ignored_writes or transition.fault or not transition.fair:
        return False
    return bool(choices) or transition.fair == "strongly"


class IgnoredValue:
    """The placeholder read from an ignored field. It may only be updated and written back, as ``+=`` does."""

    def __init__(self, label: str) -> None:
        self._label, self._where = label, locate_caller()
        self.is_changed = False

    def reject_use(self, *_: object) -> NoReturn:
        """Raise `ContractError` at the line that read the ignored field."""
        pending_reads.clear()
        raise ContractError(
            f"field '{self._label}' is marked @ignored, so transitions and properties cannot read it",
            where=self._where,
            remedy="only assign the field or update it with +=, -= or |=, or remove it from @ignored",
        )

    def __add__(self, other: object) -> Self:
        self.is_changed = not self.is_changed and isinstance(other, int | str | bytes | tuple) and bool(other)
        return self

    def __or__(self, _other: object) -> Self:
        return self

    __sub__ = __add__
    __bool__ = __eq__ = __hash__ = __str__ = reject_use


class IgnoringAccessor:
    """A `StateAccessor` wrapper that hides the ignored fields. ``labels`` maps their indices to their labels."""

    def __init__(self, accessor: StateAccessor, labels: Mapping[int, str]) -> None:
        self._accessor, self._labels = accessor, labels

    def read(self, index: int) -> Any:
        """Return a field's value, or a placeholder for an ignored field unless narration is being captured."""
        if index not in self._labels or _narration_enabled:
            return self._accessor.read(index)
        pending_reads.append(IgnoredValue(self._labels[index]))
        return pending_reads[-1]

    def write(self, index: int, value: Any) -> None:
        """Set a field's value; discard a write to an ignored field."""
        if index in self._labels:
            pending_reads[:] = [other for other in pending_reads if other is not value]
            self._record_write(index, is_change=isinstance(value, IgnoredValue) and value.is_changed)
        else:
            self._accessor.write(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Return a projection of a field; reject one of an ignored field unless narration is being captured."""
        if index in self._labels and not _narration_enabled:
            IgnoredValue(self._labels[index]).reject_use()
        return self._accessor.project(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Apply an operation to a field, unless the field is ignored."""
        if index in self._labels:
            self._record_write(index, is_change=function is append)
        else:
            self._accessor.apply(index, function, args)

    def _record_write(self, index: int, *, is_change: bool) -> None:
        """Add a field to `ignored_writes`. A second write may undo the first."""
        ignored_writes[self._labels[index]] = is_change and self._labels[index] not in ignored_writes

    def snapshot(self) -> StateAccessor:
        return IgnoringAccessor(self._accessor.snapshot(), self._labels)
