"""Membership: an ensemble that changed while it was recorded.

Its configurations are gathered from wherever they show, and the recording is then judged by their `Succession`. Where
one is missing, as in logs alone, what is found of quorums or votes is in doubt; the other properties are decided.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import RECONFIG
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.traces.event import Activated, Configured, ElectionRestarted, Notified, Record, Sent
from zabcheck.traces.membership.config_events import build_config_history
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.connections import RECONFIG_COMMIT_TYPES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.config_history import ConfigHistory
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext


class MembershipRule(Rule):
    """The configurations of a recording, and the signs of those that it lacks."""

    def __init__(
        self, ledger: ValidationContext, rules: Iterable[Rule], *, changed: str | None = None
    ) -> None:
        super().__init__(ledger)
        self._membership_independent = {p.name for rule in rules for p in rule.properties if not p.of_members}
        self.unknown_membership_reason = changed
        """the reason why the quorums of the recording are not known"""
        self._configs: dict[int, Configured] = {}
        self._committed_versions: set[int] = set()
        self._reconfig_events: dict[int, Base] = {}
        self._first_vote_by_version: dict[int, Base] = {}
        """by version, the first transaction or packet that changes to it, and the first vote that has it"""
        self._election_restart: Base | None = None
        self._activations: dict[int, Base] = {}

    def get_handlers(self) -> EventHandlers:
        """Configurations, their versions, and epochs that need one."""
        return {
            Configured: self._on_configured,
            Record: self._on_record,
            Sent: self._on_packet,
            Notified: self._on_notified,
            Activated: self._on_activated,
            ElectionRestarted: self._on_election_restarted,
        }

    def _on_configured(self, event: Configured) -> None:
        self._configs.setdefault(event.version, event)
        if event.committed:
            self._committed_versions.add(event.version)

    def _on_record(self, event: Record) -> None:
        if event.type == RECONFIG:
            self._reconfig_events.setdefault(event.zxid, event)

    def _on_packet(self, event: Sent) -> None:
        if event.type in RECONFIG_COMMIT_TYPES and event.zxid:
            self._reconfig_events.setdefault(event.zxid, event)
            self._committed_versions.add(event.zxid)

    def _on_notified(self, event: Notified) -> None:
        if event.version:
            self._first_vote_by_version.setdefault(event.version, event)
            self._committed_versions.add(event.version)

    def _on_activated(self, event: Activated) -> None:
        self._activations.setdefault(event.epoch, event)

    def _on_election_restarted(self, event: ElectionRestarted) -> None:
        self._election_restart = self._election_restart or event

    @property
    def config_history(self) -> ConfigHistory | None:
        """The configurations that were found, if there is more to them than the members that were assumed."""
        return build_config_history(
            self._configs.values(),
            self._committed_versions,
            self.members,
            has_joiner=self._election_restart is not None,
        )

    def _explain_missing_config(self) -> str | None:
        """The first configuration that is needed and was not judged by, with what to do."""
        succession = self.members.config_history
        known = {each.version for each in succession.configurations} if succession else set()
        remedy = "add the files zoo.cfg.dynamic.* of a server"
        for version, event in sorted(
            (
                self._reconfig_events
                | (self._first_vote_by_version if succession or len(self._first_vote_by_version) > 1 else {})
            ).items()
        ):
            if unpack_zxid(version) not in known and (version not in self._configs or self.config_history):
                return f"the ensemble was reconfigured, and version {version:#x} is not known ({event.at}): {remedy}"
        if self._election_restart and not known:
            return f"the ensemble was reconfigured ({self._election_restart.at}): {remedy}"
        if known and self._activations and unpack_zxid(min(self._activations) << 32) < min(known):
            epoch = int(min(self._activations))
            return f"the ensemble was reconfigured, and the members of epoch {epoch} are not known: {remedy}"
        return None

    def finish(self) -> None:
        """Take back what was found by quorums that may have been others."""
        self.unknown_membership_reason = self.unknown_membership_reason or self._explain_missing_config()
        if self.unknown_membership_reason is None:
            return
        ledger = self.context
        for name in set(ledger.violation_counts) - self._membership_independent:
            ledger.inconclusive_counts[name] += ledger.violation_counts.pop(name)
        ledger.findings[:] = [self._mark_inconclusive(f) for f in ledger.findings]

    def _mark_inconclusive(self, finding: Finding) -> Finding:
        if finding.property in self._membership_independent:
            return finding
        return replace(finding, doubt=finding.doubt or self.unknown_membership_reason)
