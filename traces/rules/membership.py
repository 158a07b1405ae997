"""Collects the configurations of an ensemble that was reconfigured during the recording.

The validator then checks the recording against that `ConfigHistory`. If a configuration is missing, as it is with logs
alone, elections and activations stay unchecked, and other findings that depend on the members become inconclusive.
"""

from collections.abc import Sequence
from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import RECONFIG
from zabcheck.formats.zxids import make_zxid, unpack_zxid
from zabcheck.traces.event import Activated, Configured, ElectionRestarted, Notified, Record, Sent
from zabcheck.traces.membership.config_events import build_config_history
from zabcheck.traces.results.details.doubts import (
    Doubt,
    ExternalDoubt,
    OracleQuorum,
    UnknownConfigVersion,
    UnknownEpochMembers,
    UnknownReconfiguration,
)
from zabcheck.traces.results.details.evidence import ServerList
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.connections import RECONFIG_COMMIT_TYPES
from zabcheck.traces.rules.logs.elections import DECISION_SUPPORT, VOTE_ORDER
from zabcheck.traces.rules.logs.epochs import ACTIVATION_SUPPORT
from zabcheck.traces.rules.logs.transactions import COMMIT_SUPPORT
from zabcheck.traces.rules.packets.leader_epochs import EPOCH_SUPPORT

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.config_history import ConfigHistory
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

# The properties that count votes or ACKs.
QUORUM_PROPERTIES = frozenset(
    {VOTE_ORDER, DECISION_SUPPORT, ACTIVATION_SUPPORT, COMMIT_SUPPORT, EPOCH_SUPPORT}
)


class MembershipRule(Rule):
    """Collects configurations, and answers whether the quorums that a finding assumes are known."""

    def __init__(
        self,
        context: ValidationContext,
        rules: Sequence[Rule],
        *,
        unknown_membership_reason: str | None = None,
    ) -> None:
        super().__init__(context)
        self._membership_independent = {
            declared.name for rule in rules for declared in rule.properties if not declared.of_members
        }
        self._conflict = ExternalDoubt(unknown_membership_reason) if unknown_membership_reason else None
        self._configs: dict[int, Configured] = {}  # by version
        self._committed_versions: set[int] = set()
        # By version, the first record or packet that introduces it.
        self._reconfig_events: dict[int, Base] = {}
        self._first_vote_by_version: dict[int, Base] = {}
        self._election_restart: Base | None = None
        self._activations: dict[int, Base] = {}  # by epoch

    def get_handlers(self) -> EventHandlers:
        return {
            Configured: self._on_configured,
            Record: self._on_record,
            Sent: self._on_packet,
            Notified: self._on_notified,
            Activated: self._on_activated,
            ElectionRestarted: self._on_election_restarted,
        }

    def _on_configured(self, event: Configured) -> None:
        """Record a configuration, and whether it is known to be committed."""
        self._configs.setdefault(event.version, event)
        if event.committed:
            self._committed_versions.add(event.version)

    def _on_record(self, event: Record) -> None:
        """Record the version that a reconfig transaction introduces."""
        if event.type == RECONFIG:
            self._reconfig_events.setdefault(event.zxid, event)

    def _on_packet(self, event: Sent) -> None:
        """Record the version that COMMITANDACTIVATE or INFORMANDACTIVATE commits."""
        if event.type in RECONFIG_COMMIT_TYPES and event.zxid:
            self._reconfig_events.setdefault(event.zxid, event)
            self._committed_versions.add(event.zxid)

    def _on_notified(self, event: Notified) -> None:
        """Record the configuration version in a vote, which proves that the version was committed."""
        if event.version:
            self._first_vote_by_version.setdefault(event.version, event)
            self._committed_versions.add(event.version)

    def _on_activated(self, event: Activated) -> None:
        """Record an activated epoch, whose members must be known."""
        self._activations.setdefault(event.epoch, event)

    def _on_election_restarted(self, event: ElectionRestarted) -> None:
        """Record the first election restart, which is a sign of a reconfiguration."""
        self._election_restart = self._election_restart or event

    @property
    def config_history(self) -> ConfigHistory | None:
        """The configurations found so far, or ``None`` if they add nothing to the assumed membership."""
        return build_config_history(
            self._configs.values(),
            self._committed_versions,
            self.members,
            has_joiner=self._election_restart is not None,
        )

    @property
    def doubt(self) -> Doubt | None:
        """The reason why the quorums are unknown, such as a missing configuration. Read it after the last event."""
        return self._conflict or self._missing_config

    @cached_property
    def _missing_config(self) -> Doubt | None:
        history = self.members.config_history
        known = {config.version for config in history.configurations} if history else set()
        # Votes that all carry the same version are no sign of a reconfiguration.
        votes = self._first_vote_by_version if history or len(self._first_vote_by_version) > 1 else {}
        for version, event in sorted((self._reconfig_events | votes).items()):
            if unpack_zxid(version) not in known and (version not in self._configs or self.config_history):
                return UnknownConfigVersion(version, event.at)
        if self._election_restart and not known:
            return UnknownReconfiguration(self._election_restart.at)
        if known and self._activations and unpack_zxid(make_zxid(min(self._activations))) < min(known):
            return UnknownEpochMembers(int(min(self._activations)))
        return None

    def find_missing(self, finding: Finding) -> Doubt | None:
        """Return the missing configuration, if the finding only compares votes or supporters with the voters."""
        needs_voters = finding.detail.needs.server_list is ServerList.VOTER_QUORUM
        return self._missing_config if needs_voters and not self._conflict else None

    def find_doubt(self, finding: Finding) -> Doubt | None:
        """Return a doubt if other quorums than the assumed ones could make the finding legal."""
        # The evidence of such a commit uses the quorum then in force, not that of any file.
        is_omission = finding.kind in (
            FindingKind.COMMIT_OMITTED_BY_EPOCH,
            FindingKind.COMMIT_MISSING_FROM_HISTORY,
        )
        if (
            doubt := self._missing_config
            if is_omission and self.context.inventory.is_one_ensemble
            else self.doubt
        ):
            return None if finding.property in self._membership_independent else doubt
        return (
            OracleQuorum() if self.members.may_use_oracle and finding.property in QUORUM_PROPERTIES else None
        )
