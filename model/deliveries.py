"""The history variable of all deliveries, with which `zab` and `zookeeper` compare servers across crashes."""

from itertools import permutations
from typing import TYPE_CHECKING

from zabcheck.checker import Cell, because
from zabcheck.model.broadcast_properties import Txns, find_misordered_pair, is_prefix
from zabcheck.model.formatting import format_log, format_txn_pair

if TYPE_CHECKING:
    from zabcheck.model.broadcast_properties import Verdict

Sequences = tuple[Txns, ...]


def _add(sequences: Sequences, new: Txns) -> Sequences:
    if not new or any(is_prefix(new, known) for known in sequences):
        return sequences
    return (*(known for known in sequences if not is_prefix(known, new)), new)


def _list_pairs(sequences: Sequences) -> tuple[tuple[Txns, Txns], ...]:
    return tuple(permutations(sequences, 2))


class Deliveries(Cell[Sequences]):
    """Every sequence that a server has delivered, except the prefixes of others. As in the paper, a commit delivers.

    A correct run has one sequence, that of the committed transactions, so this variable adds no states.
    """

    def add(self, sequence: Txns) -> None:
        self.apply(_add, sequence)

    def list_txns(self) -> Txns:
        return tuple(dict.fromkeys(txn for sequence in self.value for txn in sequence))

    def check_prefix_consistency(self) -> Verdict:
        for first, second in self.view(_list_pairs):
            return because(f"both {format_log(first)} and {format_log(second)} have been delivered")
        return True

    def check_agreement(self) -> Verdict:
        """Compare two sequences up to their first difference, since a server may have stopped there."""
        for first, second in self.view(_list_pairs):
            for pair in zip(dict.fromkeys(first), dict.fromkeys(second), strict=False):
                if pair[0] != pair[1]:
                    a, b = format_txn_pair(*pair)
                    return because(f"{a} has been delivered without {b}, and {b} without {a}")
        return True

    def check_total_order(self) -> Verdict:
        for first, second in self.view(_list_pairs):
            if pair := find_misordered_pair(first, second):
                early, late = format_txn_pair(*pair)
                return because(f"{late} has been delivered both with and without {early} before it")
        return True
