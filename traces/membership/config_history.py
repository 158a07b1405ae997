"""The configurations of a recorded ensemble one after another, and the quorums that a zxid needed.

A version is the zxid of its change, so no clock is asked. A proposal needs a quorum of the latest configuration up to
it, and a change one of the configuration before, too. Where it is not known whether a change of an earlier epoch was
committed or cut, either way is allowed.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.model.quorums import QuorumVerifier

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Zxid


@dataclass(frozen=True)
class Joint(QuorumVerifier):
    """A quorum of one of some configurations, and of each of others."""

    one_of: tuple[Configuration, ...]
    each_of: tuple[Configuration, ...]

    def weight(self, sid: int) -> int:
        """The weight in the latest of them."""
        return (self.one_of + self.each_of)[-1].quorums.weight(sid)

    def is_quorum(self, inside: Mapping[int, Any]) -> bool:
        """Of plain sets only."""
        return any(c.quorums.is_quorum(inside) for c in self.one_of) and all(
            c.quorums.is_quorum(inside) for c in self.each_of
        )


def joint(one_of: tuple[Configuration, ...], *each_of: Configuration) -> Joint:
    """The quorums of these configurations together."""
    return Joint(frozenset().union(*(each.voters for each in one_of + each_of)), one_of, each_of)


@dataclass(frozen=True)
class Succession:
    """All configurations that are known, by version."""

    known: tuple[Configuration, ...]
    committed: frozenset[Zxid]
    """the versions that some server went by"""

    @property
    def latest(self) -> Configuration:
        """The last one that is known to be committed, or else the first."""
        return next((each for each in reversed(self.known) if each.version in self.committed), self.known[0])

    def before(self, zxid: Zxid) -> tuple[Configuration, ...]:
        """The configurations with an earlier version; the first one where there is none."""
        return tuple(each for each in self.known if each.version < zxid) or self.known[:1]

    def quorums_for(self, zxid: Zxid) -> Joint:
        """The quorums that commit a proposal, or with counter 0 establish an epoch."""
        earlier = self.before(zxid)
        sure = [
            place
            for place, each in enumerate(earlier)
            if each.version in self.committed or each.version.epoch == zxid.epoch
        ]
        return joint(earlier[max(sure, default=0) :], *(each for each in self.known if each.version == zxid))
