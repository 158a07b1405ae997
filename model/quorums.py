"""Quorum systems: simple majorities, and hierarchical quorums with groups and weights.

`QuorumVerifier.is_quorum` is written over 0/1 membership indicators. With integers it decides one set; with solver
terms it builds the formula for the quorum intersection proof. It therefore uses only sums, comparisons and ``&``.

The results match ZooKeeper's ``QuorumMaj`` and ``QuorumHierarchical``, including the corner cases: groups of
weight zero do not count, and division truncates toward zero as in Java, which matters for negative weights.
"""

from abc import ABC, abstractmethod
from collections.abc import Container, Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class QuorumVerifier(ABC):
    """An immutable quorum system: decides which sets of servers form a quorum.

    Only ``voters`` count toward a quorum.
    """

    voters: frozenset[int]

    @abstractmethod
    def weight(self, sid: int) -> int:
        """Return a voter's weight. A voter of weight 0 is never elected."""

    @abstractmethod
    def is_quorum(self, inside: Mapping[int, Any]) -> Any:
        """Return whether the voters with ``inside[sid] == 1`` form a quorum; given solver terms, return a formula."""

    def contains_quorum(self, sids: Container[int]) -> bool:
        """Return whether the voters among ``sids`` form a quorum."""
        return bool(self.is_quorum({sid: int(sid in sids) for sid in self.voters}))


@dataclass(frozen=True)
class Majority(QuorumVerifier):
    """Quorums of more than half of the voters (``QuorumMaj``)."""

    def weight(self, sid: int) -> int:  # noqa: ARG002 - all voters have the same weight
        return 1

    def is_quorum(self, inside: Mapping[int, Any]) -> Any:
        return sum(inside[sid] for sid in self.voters) > len(self.voters) // 2


@dataclass(frozen=True)
class Group:
    """A group of servers in a hierarchical quorum system (``group.N`` in zoo.cfg)."""

    number: int
    sids: frozenset[int]


@dataclass(frozen=True)
class Hierarchical(QuorumVerifier):
    """Quorums of more than half of the weight in more than half of the groups (``QuorumHierarchical``).

    ``weights`` holds (sid, weight) pairs; the default weight is 1. A non-voting member adds to the total weight of
    its group but never contributes to a quorum.
    """

    groups: tuple[Group, ...]
    weights: frozenset[tuple[int, int]] = frozenset()

    def weight(self, sid: int) -> int:
        return dict(self.weights).get(sid, 1)

    def group_weight(self, group: Group) -> int:
        """Return the total weight of a group's members."""
        return sum(map(self.weight, group.sids))

    def is_quorum(self, inside: Mapping[int, Any]) -> Any:
        """Return whether the set has a weighted majority in more than half of the groups of non-zero weight."""
        weighted_groups = sum(self.group_weight(group) != 0 for group in self.groups)
        return sum(self._has_group_majority(group, inside) for group in self.groups) > weighted_groups // 2

    def _has_group_majority(self, group: Group, inside: Mapping[int, Any]) -> Any:
        """Return whether (or the formula that) the set has a member of ``group`` and over half of its weight."""
        voters = group.sids & self.voters
        present = sum(inside[sid] for sid in voters)
        weight = sum(inside[sid] * self.weight(sid) for sid in voters)
        total = self.group_weight(group)
        half = total // 2 if total >= 0 else -(-total // 2)
        return (present > 0) & (weight > half)
