"""A leader's uncommitted proposals and their acknowledgements (``Leader.outstandingProposals``)."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, optional

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn, Zxid


@dataclass(frozen=True)
class Outstanding:
    """An uncommitted proposal, and the servers that have acknowledged it."""

    txn: Txn
    acks: frozenset[int] = frozenset()
    # The configurations in force when it was proposed; it needs a quorum of each (``qvAcksetPairs``).
    needs: tuple[Configuration, ...] | None = optional()

    def with_acks(self, acks: frozenset[int]) -> Outstanding:
        """Return a copy with ``acks`` as its acknowledgements."""
        return Outstanding(self.txn, acks, needs=self.needs)

    def __str__(self) -> str:
        return f"{self.txn} ({', '.join(map(str, sorted(self.acks)))})"


def _add(proposals: tuple[Outstanding, ...], proposal: Outstanding) -> tuple[Outstanding, ...]:
    return (*proposals, proposal)


def _find(proposals: tuple[Outstanding, ...], zxid: Zxid) -> Outstanding | None:
    """Return the outstanding proposal with ``zxid``, or ``None``."""
    return next((proposal for proposal in proposals if proposal.txn.zxid == zxid), None)


def _first(proposals: tuple[Outstanding, ...]) -> Zxid | None:
    """Return the zxid of the oldest outstanding proposal, if any."""
    return proposals[0].txn.zxid if proposals else None


def _replace(proposals: tuple[Outstanding, ...], changed: Outstanding) -> tuple[Outstanding, ...]:
    """Substitute ``changed`` for the proposal with the same zxid."""
    return tuple(changed if proposal.txn.zxid == changed.txn.zxid else proposal for proposal in proposals)


def _remove(proposals: tuple[Outstanding, ...], zxid: Zxid) -> tuple[Outstanding, ...]:
    return tuple(proposal for proposal in proposals if proposal.txn.zxid != zxid)


class Proposals(Cell[tuple[Outstanding, ...]]):
    """A leader's outstanding proposals, in zxid order."""

    def __init__(self, value: tuple[Outstanding, ...] = ()) -> None:
        super().__init__(value)

    @property
    def first(self) -> Zxid | None:
        """The zxid of the oldest outstanding proposal, or ``None`` if there is none."""
        return self.view(_first)

    def find(self, zxid: Zxid) -> Outstanding | None:
        """Return the outstanding proposal with ``zxid``, or ``None``."""
        return self.view(_find, zxid)

    def add(self, proposal: Outstanding) -> None:
        self.apply(_add, proposal)

    def replace(self, changed: Outstanding) -> None:
        """Substitute ``changed`` for the proposal with the same zxid."""
        self.apply(_replace, changed)

    def remove(self, zxid: Zxid) -> None:
        self.apply(_remove, zxid)

    def clear(self) -> None:
        self.value = ()
