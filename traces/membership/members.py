"""The members of a recorded ensemble, and the release that its servers are."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import unpack_zxid
from zabcheck.model.quorums import Majority
from zabcheck.model.zookeeper.catalog.releases import DEFAULT_RELEASE
from zabcheck.model.zookeeper.scope import Scope
from zabcheck.traces.membership.config_history import ConfigHistory, build_joint_quorum

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier

UNSET = 1 << 63
"""No zxid, epoch or sid is this large; what is, stands for a negative number: of a server that may not vote, or of an
empty database that was not expected."""
UNBOUNDED = 2**62
"""A bound that no recording reaches."""


@dataclass(frozen=True)
class RecordedEnsemble(Scope):
    """A scope whose servers have the numbers that the recorded ones have; the model's functions run in it unbounded."""

    recorded_voters: tuple[int, ...] = field(default=(), kw_only=True)
    recorded_observers: tuple[int, ...] = field(default=(), kw_only=True)
    config_history: ConfigHistory | None = field(default=None, kw_only=True)
    """of an ensemble that changed; its voters are then the last ones, and all who ever were members observe"""

    def with_config_history(self, succession: ConfigHistory) -> RecordedEnsemble:
        """The same servers, which had these configurations."""
        everybody = frozenset(self.sids).union(*(each.sids for each in succession.configurations))
        quorums = succession.latest_committed.quorums
        return replace(
            self._with_quorums(quorums),
            recorded_observers=tuple(sorted(everybody - quorums.voters)),
            config_history=succession,
        )

    def for_zxid(self, number: int) -> RecordedEnsemble:
        """The voters and quorums that decide on a zxid."""
        return (
            self._with_quorums(self.config_history.get_quorum_for(unpack_zxid(number)))
            if self.config_history
            else self
        )

    def before_zxid(self, number: int = UNSET) -> RecordedEnsemble:
        """The voters and quorums of any configuration before a zxid: a server that lags may go by each."""
        return (
            self._with_quorums(
                build_joint_quorum(self.config_history.get_configs_before(unpack_zxid(number)))
            )
            if self.config_history
            else self
        )

    def _with_quorums(self, quorums: QuorumVerifier) -> RecordedEnsemble:
        return replace(self, quorum_system=quorums, recorded_voters=tuple(sorted(quorums.voters)))

    @cached_property
    def voters(self) -> tuple[int, ...]:
        """The servers that vote."""
        return self.recorded_voters

    @cached_property
    def members(self) -> tuple[int, ...]:
        """The voters and the observers."""
        return self.recorded_voters + self.recorded_observers


def build_recorded_ensemble(
    voters: frozenset[int],
    observers: frozenset[int] = frozenset(),
    quorums: QuorumVerifier | None = None,
    release: str | None = None,
) -> RecordedEnsemble:
    """The scope of a recorded ensemble."""
    return RecordedEnsemble(
        servers=len(voters),
        observers=len(observers),
        rounds=UNBOUNDED,
        epochs=UNBOUNDED,
        election="fine",
        spares=0,
        reduced=False,
        quorum_system=quorums or Majority(voters),
        recorded_voters=tuple(sorted(voters)),
        recorded_observers=tuple(sorted(observers)),
        release=release or DEFAULT_RELEASE,
    )


def is_unset(number: int) -> bool:
    """True if a recorded number stands for none, see `UNSET`."""
    return number < 0 or number >= UNSET
