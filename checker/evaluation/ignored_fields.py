"""Fields that are ignored when states are compared: counters, histories and labels that only people look at.

A search never writes them, so they are equal in all its states; a run that is shown is taken once more with them. That
is sound only if nothing depends on them. TLC trusts a ``VIEW`` in that; here a function that reads one is refused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn, Self

from zabcheck.checker.dsl.primitives import _listening
from zabcheck.checker.errors import ContractError, calling_line

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.checker.dsl.primitives import Tree

taken: list[Unknown] = []
"""The ignored values that the function under way has read, and not put back."""


class Unknown:
    """The value of an ignored field in a search. It may be put back with something added, as ``+=`` does."""

    def __init__(self, label: str) -> None:
        self._label, self._where = label, calling_line()

    def refuse(self, *_: object) -> NoReturn:
        """Refuse the function that has used it for anything else."""
        taken.clear()
        raise ContractError(
            f"{self._label} is ignored when states are compared, so nothing may depend on it",
            where=self._where,
            remedy="assign it, or add to it with +=, -= or |=; or take it out of @ignored",
        )

    def __add__(self, _other: object) -> Self:
        return self

    __sub__ = __or__ = __add__
    __bool__ = __eq__ = __hash__ = __str__ = refuse


class Ignoring:
    """A tree without the fields that ``labels`` names by their numbers."""

    def __init__(self, tree: Tree, labels: Mapping[int, str]) -> None:
        self._tree, self._labels = tree, labels

    def read(self, index: int) -> Any:
        """The value of a field; words for people may use an ignored one."""
        if index not in self._labels or _listening:
            return self._tree.read(index)
        taken.append(Unknown(self._labels[index]))
        return taken[-1]

    def write(self, index: int, value: Any) -> None:
        """Give a field a new value, unless it is ignored."""
        if index in self._labels:
            taken[:] = [other for other in taken if other is not value]
        else:
            self._tree.write(index, value)

    def project(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> Any:
        """A view of a field; there is none of an ignored one."""
        if index in self._labels and not _listening:
            Unknown(self._labels[index]).refuse()
        return self._tree.project(index, function, args)

    def apply(self, index: int, function: Callable[..., Any], args: tuple[Any, ...]) -> None:
        """An operation on a field, unless it is ignored."""
        if index not in self._labels:
            self._tree.apply(index, function, args)

    def past(self) -> Tree:
        """The fields as they are now, to be looked at later."""
        return Ignoring(self._tree.past(), self._labels)
