"""Fields that are ignored when states are compared: counters, histories and labels that only people look at.

A search never writes them, so they are equal in all its states; a run that is shown is taken once more with them. That
is sound only if nothing depends on them. TLC trusts a ``VIEW`` in that; here a function that reads one is refused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn, Self

from zabcheck.checker.dsl.primitives import _narration_enabled
from zabcheck.checker.errors import ContractError, locate_caller

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.dsl.primitives import StateAccessor

pending_reads: list[IgnoredValue] = []
"""The ignored values that the function under way has read, and not put back."""


class IgnoredValue:
    """The value of an ignored field in a search. It may be put back with something added, as ``+=`` does."""

    def __init__(self, label: str) -> None:
        self._label, self._where = label, locate_caller()

    def reject_use(self, *_: object) -> NoReturn:
        """Refuse the function that has used it for anything else."""
        pending_reads.clear()
        raise ContractError(
            f"{self._label} is ignored when states are compared, so nothing may depend on it",
            where=self._where,
            remedy="assign it, or add to it with +=, -= or |=; or take it out of @ignored",
        )

    def __add__(self, _other: object) -> Self:
        return self

    __sub__ = __or__ = __add__
    __bool__ = __eq__ = __hash__ = __str__ = reject_use


class IgnoringAccessor:
    """A tree without the fields that ``labels`` names by their numbers."""

    def __init__(self, tree: StateAccessor, labels: Mapping[int, str]) -> None:
        self._accessor, self._labels = tree, labels

    def read(self, index: int) -> Any:
        """The value of a field; words for people may use an ignored one."""
        if index not in self._labels or _narration_enabled:
            return self._accessor.read(index)
        pending_reads.append(IgnoredValue(self._labels[index]))
        return pending_reads[-1]

    def write(self, index: int, value: Any) -> None:
        """Give a field a new value, unless it is ignored."""
        if index in self._labels:
            pending_reads[:] = [other for other in pending_reads if other is not value]
        else:
            self._accessor.write(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field; there is none of an ignored one."""
        if index in self._labels and not _narration_enabled:
            IgnoredValue(self._labels[index]).reject_use()
        return self._accessor.project(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """An operation on a field, unless it is ignored."""
        if index not in self._labels:
            self._accessor.apply(index, function, args)

    def snapshot(self) -> StateAccessor:
        """The fields as they are now, to be looked at later."""
        return IgnoringAccessor(self._accessor.snapshot(), self._labels)
