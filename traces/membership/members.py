"""The servers and release of a recorded ensemble, expressed as a scope of the ZooKeeper model."""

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

# Values from here up are negative Java longs. ZooKeeper uses them as placeholders for a zxid, epoch or sid, for
# example in the vote of a non-voting server or for an unexpectedly empty database.
UNSET = 1 << 63
# Larger than any round or epoch in a recording.
UNBOUNDED = 2**62


@dataclass(frozen=True)
class RecordedEnsemble(Scope):
    """An unbounded model scope with the recorded server ids, which lets rules call the model's functions."""

    recorded_voters: tuple[int, ...] = field(default=(), kw_only=True)
    recorded_observers: tuple[int, ...] = field(default=(), kw_only=True)
    # Set if the ensemble was reconfigured. The voters are then those of the last committed configuration, and all
    # other past or present members count as observers.
    config_history: ConfigHistory | None = field(default=None, kw_only=True)
    # Whether ``oraclePath`` is set, or cannot be excluded for a pair of voters.
    may_use_oracle: bool = field(default=False, kw_only=True)
    # Whether local sessions can be upgraded; ``None`` without a zoo.cfg.
    upgrades_sessions: bool | None = field(default=None, kw_only=True)
    # Whether `release` is the default, because neither the user nor a log names one.
    is_release_assumed: bool = field(default=False, kw_only=True)
    # Whether the user named `release`, which then replaces the one in each server's log.
    is_release_given: bool = field(default=False, kw_only=True)

    def with_config_history(self, history: ConfigHistory) -> RecordedEnsemble:
        """Return a copy that has this configuration history and the voters of its last committed configuration."""
        all_sids = frozenset(self.sids).union(*(config.sids for config in history.configurations))
        quorums = history.latest_committed.quorums
        return replace(
            self._with_quorums(quorums),
            recorded_observers=tuple(sorted(all_sids - quorums.voters)),
            config_history=history,
        )

    def for_zxid(self, number: int) -> RecordedEnsemble:
        """Return a copy with the voters and quorum that were required to commit the zxid ``number``."""
        return (
            self._with_quorums(self.config_history.get_quorum_for(unpack_zxid(number)))
            if self.config_history
            else self
        )

    def before_zxid(self, number: int = UNSET) -> RecordedEnsemble:
        """Return a copy that accepts a quorum of any configuration before the zxid ``number``.

        A lagging server may still be using any of them.
        """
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
        """The recorded ids of the voting servers."""
        return self.recorded_voters

    @cached_property
    def members(self) -> tuple[int, ...]:
        """The recorded ids of the voters, followed by those of the observers."""
        return self.recorded_voters + self.recorded_observers


def build_recorded_ensemble(
    voters: frozenset[int],
    observers: frozenset[int] = frozenset(),
    quorums: QuorumVerifier | None = None,
    release: str | None = None,
) -> RecordedEnsemble:
    """Return the scope for these servers. The defaults are majority quorums and the default release."""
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
        is_release_assumed=release is None,
    )


def is_unset(number: int) -> bool:
    """Return whether a recorded zxid, epoch or sid is a negative placeholder; see `UNSET`."""
    return number < 0 or number >= UNSET
