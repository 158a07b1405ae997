"""Membership: an ensemble that changed while it was recorded.

Its configurations are gathered from wherever they show, and the recording is then judged by their `Succession`. Where
one is missing, as in logs alone, what is found of quorums or votes is in doubt; the other properties are decided.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import RECONFIG
from zabcheck.formats.zxids import zxid
from zabcheck.traces.event import Activated, Configured, ElectionRestarted, Notified, Record, Sent
from zabcheck.traces.membership.config_events import succession_of
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.connections import ACTIVATIONS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.config_history import Succession
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import Handlers, Ledger


class Membership(Rule):
    """The configurations of a recording, and the signs of those that it lacks."""

    def __init__(self, ledger: Ledger, rules: Iterable[Rule], *, changed: str | None = None) -> None:
        super().__init__(ledger)
        self._fixed = {p.name for rule in rules for p in rule.properties if not p.of_members}
        self.changed = changed
        """the reason why the quorums of the recording are not known"""
        self._found: dict[int, Configured] = {}
        self._committed: set[int] = set()
        self._changes: dict[int, Base] = {}
        self._voted: dict[int, Base] = {}
        """by version, the first transaction or packet that changes to it, and the first vote that has it"""
        self._restarted: Base | None = None
        self._epochs: dict[int, Base] = {}

    def handlers(self) -> Handlers:
        """Configurations, their versions, and epochs that need one."""
        return {
            Configured: self._configured,
            Record: self._record,
            Sent: self._sent,
            Notified: self._notified,
            Activated: self._activated,
            ElectionRestarted: self._restarts,
        }

    def _configured(self, event: Configured) -> None:
        self._found.setdefault(event.version, event)
        if event.committed:
            self._committed.add(event.version)

    def _record(self, event: Record) -> None:
        if event.type == RECONFIG:
            self._changes.setdefault(event.zxid, event)

    def _sent(self, event: Sent) -> None:
        if event.type in ACTIVATIONS and event.zxid:
            self._changes.setdefault(event.zxid, event)
            self._committed.add(event.zxid)

    def _notified(self, event: Notified) -> None:
        if event.version:
            self._voted.setdefault(event.version, event)
            self._committed.add(event.version)

    def _activated(self, event: Activated) -> None:
        self._epochs.setdefault(event.epoch, event)

    def _restarts(self, event: ElectionRestarted) -> None:
        self._restarted = self._restarted or event

    @property
    def succession(self) -> Succession | None:
        """The configurations that were found, if there is more to them than the members that were assumed."""
        return succession_of(
            self._found.values(), self._committed, self.members, has_joiner=self._restarted is not None
        )

    def _lacking(self) -> str | None:
        """The first configuration that is needed and was not judged by, with what to do."""
        succession = self.members.succession
        known = {each.version for each in succession.known} if succession else set()
        remedy = "add the files zoo.cfg.dynamic.* of a server"
        for version, event in sorted(
            (self._changes | (self._voted if succession or len(self._voted) > 1 else {})).items()
        ):
            if zxid(version) not in known and (version not in self._found or self.succession):
                return f"the ensemble was reconfigured, and version {version:#x} is not known ({event.at}): {remedy}"
        if self._restarted and not known:
            return f"the ensemble was reconfigured ({self._restarted.at}): {remedy}"
        if known and self._epochs and zxid(min(self._epochs) << 32) < min(known):
            epoch = int(min(self._epochs))
            return f"the ensemble was reconfigured, and the members of epoch {epoch} are not known: {remedy}"
        return None

    def finish(self) -> None:
        """Take back what was found by quorums that may have been others."""
        self.changed = self.changed or self._lacking()
        if self.changed is None:
            return
        ledger = self.ledger
        for name in set(ledger.violated) - self._fixed:
            ledger.doubtful[name] += ledger.violated.pop(name)
        ledger.findings[:] = [self._doubted(f) for f in ledger.findings]

    def _doubted(self, finding: Finding) -> Finding:
        if finding.property in self._fixed:
            return finding
        return replace(finding, doubt=finding.doubt or self.changed)
