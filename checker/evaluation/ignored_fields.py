"""Fields that are excluded from state comparison: counters, histories and labels that exist only for display.

A search discards writes to these fields, so they are equal in all states. A trace is replayed with the writes enabled.
This is sound only if nothing depends on the fields. TLC trusts a ``VIEW`` on that point; here, reading one is an error.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn, Self

from zabcheck.checker.dsl.primitives import _narration_enabled
from zabcheck.checker.errors import ContractError, locate_caller

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.dsl.primitives import StateAccessor

# Ignored values that the current function has read and not yet written back. Any left at its end are an error.
pending_reads: list[IgnoredValue] = []


class IgnoredValue:
    """The placeholder read from an ignored field. It may only be updated and written back, as ``+=`` does."""

    def __init__(self, label: str) -> None:
        self._label, self._where = label, locate_caller()

    def reject_use(self, *_: object) -> NoReturn:
        """Raise `ContractError` at the line that read the ignored field."""
        pending_reads.clear()
        raise ContractError(
            f"field '{self._label}' is marked @ignored, so transitions and properties cannot read it",
            where=self._where,
            remedy="only assign the field or update it with +=, -= or |=, or remove it from @ignored",
        )

    def __add__(self, _other: object) -> Self:
        return self

    __sub__ = __or__ = __add__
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
        else:
            self._accessor.write(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """Return a projection of a field; reject one of an ignored field unless narration is being captured."""
        if index in self._labels and not _narration_enabled:
            IgnoredValue(self._labels[index]).reject_use()
        return self._accessor.project(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """Apply an operation to a field, unless the field is ignored."""
        if index not in self._labels:
            self._accessor.apply(index, function, args)

    def snapshot(self) -> StateAccessor:
        return IgnoringAccessor(self._accessor.snapshot(), self._labels)
