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
class JointQuorum(QuorumVerifier):
    """A quorum of one of some configurations, and of each of others."""

    any_of: tuple[Configuration, ...]
    all_of: tuple[Configuration, ...]

    def weight(self, sid: int) -> int:
        """The weight in the latest of them."""
        return (self.any_of + self.all_of)[-1].quorums.weight(sid)

    def is_quorum(self, inside: Mapping[int, Any]) -> bool:
        """Of plain sets only."""
        return any(c.quorums.is_quorum(inside) for c in self.any_of) and all(
            c.quorums.is_quorum(inside) for c in self.all_of
        )


def build_joint_quorum(one_of: tuple[Configuration, ...], *each_of: Configuration) -> JointQuorum:
    """The quorums of these configurations together."""
    return JointQuorum(frozenset().union(*(each.voters for each in one_of + each_of)), one_of, each_of)


@dataclass(frozen=True)
class ConfigHistory:
    """All configurations that are known, by version."""

    configurations: tuple[Configuration, ...]
    committed_versions: frozenset[Zxid]
    """the versions that some server went by"""

    @property
    def latest_committed(self) -> Configuration:
        """The last one that is known to be committed, or else the first."""
        return next(
            (each for each in reversed(self.configurations) if each.version in self.committed_versions),
            self.configurations[0],
        )

    def get_configs_before(self, zxid: Zxid) -> tuple[Configuration, ...]:
        """The configurations with an earlier version; the first one where there is none."""
        return tuple(each for each in self.configurations if each.version < zxid) or self.configurations[:1]

    def get_quorum_for(self, zxid: Zxid) -> JointQuorum:
        """The quorums that commit a proposal, or with counter 0 establish an epoch."""
        earlier = self.get_configs_before(zxid)
        sure = [
            place
            for place, each in enumerate(earlier)
            if each.version in self.committed_versions or each.version.epoch == zxid.epoch
        ]
        return build_joint_quorum(
            earlier[max(sure, default=0) :], *(each for each in self.configurations if each.version == zxid)
        )
