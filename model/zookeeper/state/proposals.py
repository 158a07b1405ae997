"""Proposals of a leader that are not committed, each with its acknowledgements (``Leader.outstandingProposals``)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, optional

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid


@dataclass(frozen=True)
class Outstanding:
    """A proposal that is not committed, and the servers that have acknowledged it."""

    txn: Txn
    acks: frozenset[int] = frozenset()
    needs: tuple[Configuration, ...] | None = optional()
    """the configurations of the moment at which it was proposed: it needs a quorum of each (``qvAcksetPairs``)"""

    def with_acks(self, acks: frozenset[int]) -> Outstanding:
        """The same proposal with other acknowledgements."""
        return Outstanding(self.txn, acks, needs=self.needs)

    def __str__(self) -> str:
        return f"{self.txn} ({', '.join(map(str, sorted(self.acks)))})"


def _add(proposals: tuple[Outstanding, ...], proposal: Outstanding) -> tuple[Outstanding, ...]:
    return (*proposals, proposal)


def _find(proposals: tuple[Outstanding, ...], zxid: Zxid) -> Outstanding | None:
    return next((each for each in proposals if each.txn.zxid == zxid), None)


def _first(proposals: tuple[Outstanding, ...]) -> Zxid | None:
    return proposals[0].txn.zxid if proposals else None


def _replace(proposals: tuple[Outstanding, ...], changed: Outstanding) -> tuple[Outstanding, ...]:
    return tuple(changed if each.txn.zxid == changed.txn.zxid else each for each in proposals)


def _remove(proposals: tuple[Outstanding, ...], zxid: Zxid) -> tuple[Outstanding, ...]:
    return tuple(each for each in proposals if each.txn.zxid != zxid)


class Proposals(Cell[tuple[Outstanding, ...]]):
    """The outstanding proposals in the order of their zxids."""

    def __init__(self, value: tuple[Outstanding, ...] = ()) -> None:
        super().__init__(value)

    @property
    def first(self) -> Zxid | None:
        """The zxid that is committed next, or ``None`` if nothing is outstanding."""
        return self.view(_first)

    def find(self, zxid: Zxid) -> Outstanding | None:
        """The proposal ``zxid``, or ``None`` if it is not outstanding."""
        return self.view(_find, zxid)

    def add(self, proposal: Outstanding) -> None:
        """Put a proposal at the end."""
        self.apply(_add, proposal)

    def replace(self, changed: Outstanding) -> None:
        """Put a proposal in the place of the one with its zxid."""
        self.apply(_replace, changed)

    def remove(self, zxid: Zxid) -> None:
        """Take the proposal ``zxid`` out."""
        self.apply(_remove, zxid)

    def clear(self) -> None:
        """Forget all."""
        self.value = ()
