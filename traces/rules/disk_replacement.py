"""Detects, from the logs, disks that were wiped or replaced by an older copy, and the data loss that follows."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.event import Hex, LearnerCame
from zabcheck.traces.results.incident import DataLoss, ReplacedDisk, format_log_time

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.event import Activated, Base, Started, SyncInputs
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import ValidationContext
    from zabcheck.traces.rules.server_state import ServerStatus


class DiskReplacementTracker:
    """The replaced disks, each with the start that first used the new disk, and the first data loss."""

    def __init__(self, context: ValidationContext, statuses: Mapping[int, ServerStatus]) -> None:
        self.disks: dict[int, tuple[ReplacedDisk, Started]] = {}
        self.loss: DataLoss | None = None
        self._context = context
        self._statuses = statuses
        self._quorum_zxid_before_replacement = 0

    def check_vote(self, status: ServerStatus, epoch: int) -> None:
        """Record a disk replacement if the first vote after a start has both an older epoch and an older zxid."""
        is_older = epoch < status.persisted_epoch and status.election_zxid < status.last_known_zxid
        if is_older and status.awaits_first_vote and status.election_zxid >> 32 <= epoch:
            self.record_replacement(status, status.election_zxid)
        status.persisted_epoch, status.awaits_first_vote = max(status.persisted_epoch, epoch), False

    def record_replacement(self, status: ServerStatus, zxid: int) -> None:
        """Record that the server restarted with a wiped or older disk that ends at ``zxid``."""
        start = status.role_state.start_event
        if start is None:
            return
        self._quorum_zxid_before_replacement = max(
            self._quorum_zxid_before_replacement, self._find_quorum_zxid()
        )
        disk = ReplacedDisk(
            status.server, format_log_time(start.wall), Hex(status.last_known_zxid), Hex(zxid)
        )
        self.disks[status.server] = disk, start
        status.last_known_zxid, status.epoch, status.persisted_epoch = zxid, zxid >> 32, 0

    def _find_quorum_zxid(self) -> int:
        """Return the highest zxid that a quorum is known to have, according to the logs."""
        zxid_by_sid = {sid: status.last_known_zxid for sid, status in self._statuses.items()}
        for zxid in sorted(set(zxid_by_sid.values()), reverse=True):
            if self._context.members.is_quorum(
                frozenset(sid for sid in zxid_by_sid if zxid_by_sid[sid] >= zxid)
            ):
                return zxid
        return 0

    def check_activation(self, status: ServerStatus, event: Activated) -> None:
        """Record a data loss if the new leader lacks a zxid that a quorum had before a replacement."""
        if self.disks and status.election_zxid < self._quorum_zxid_before_replacement and self.loss is None:
            self.loss = DataLoss(
                Hex(status.election_zxid),
                Hex(self._quorum_zxid_before_replacement),
                format_log_time(event.wall),
            )
            self.loss_activation = event

    def check_learner(self, status: ServerStatus, event: SyncInputs) -> None:
        """Record a data loss if a learner arrives with transactions of this epoch that this leader never sent.

        The epoch was then used before, by servers that have since lost their data. The leader overwrites the copy.
        """
        activation, learner = status.role_state.activation, status.last_learner_events.get(event.learner)
        is_first_sync = event.learner not in status.synchronized_learners
        status.synchronized_learners.add(event.learner)
        if (
            activation is not None
            and status.role_state.is_in_role
            and not status.steps.is_sampled
            and is_first_sync
            and event.learner not in activation.supporters
            and isinstance(learner, LearnerCame)
            and not learner.observer  # an observer may have been served by a follower
            and event.peer_last >> 32 == activation.epoch
            and event.peer_last > event.last_processed
            and self.loss is None
        ):
            time, self.loss_activation = format_log_time(activation.wall), activation
            self.loss = DataLoss(Hex(status.election_zxid), event.peer_last, time, is_probable=True)

    def spans_replacement(self, finding: Finding) -> bool:
        """Return whether a finding has both events of a server after its disk was replaced and other events."""
        after = [self._is_after_disk_replacement(event) for event in finding.events]
        return any(after) and not all(after)

    def _is_after_disk_replacement(self, event: Base) -> bool:
        """Return whether an event comes from a replaced disk, or from its server's log after the replacement."""
        replaced = self.disks.get(event.server or 0)
        return replaced is not None and (event.track != replaced[1].track or event.seq >= replaced[1].seq)
