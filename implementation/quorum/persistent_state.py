"""The record of a server with what is behind it: files, the database, and the diary of what happens to it."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from zabcheck.implementation.disk.storage import Storage, epochs_in
from zabcheck.implementation.quorum.histories import AppliedHistory, CommittedWindow, DiskHistory
from zabcheck.implementation.quorum.queues import Backlog, ProposalsByZxid
from zabcheck.implementation.tracing.trace_file import Recorder
from zabcheck.implementation.tracing.tracer import Diary
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.ensemble import new_server

if TYPE_CHECKING:
    from collections.abc import Callable
    from concurrent.futures import Future

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.zookeeper.scope import Scope


class StoredServer:
    """A server's record with its files, which it owns; ``keep`` transactions stay in memory."""

    def __init__(
        self,
        configuration: PeerConfiguration,
        machine: StateMachine,
        scope: Scope,
        keep: int,
        kind: type[DiskHistory] = DiskHistory,
        clock: Callable[[], float] = time.time,
    ) -> None:
        members = configuration.members
        self._release = members.release
        storage = Storage(configuration, announces_epoch=members.switches.epoch_marker)
        # after the storage, which keeps a second server out of the folder
        self._recorder = Recorder(configuration.recording, members, configuration.sid, clock)
        self.diary = Diary(self._recorder)
        self.disk = kind(storage, machine, keep, self.diary.logged)
        self.tree = AppliedHistory(machine, self.disk, keep)
        self.disk.tree_zxid = lambda: self.tree.zxid
        self.me = new_server(scope, configuration.sid)
        self.me.disk, self.me.tree = self.disk, self.tree
        self.me.committed_log = CommittedWindow(scope.window)
        self.me.not_logged, self.me.packets_committed = Backlog(), Backlog()
        self.me.to_log = self.to_log = Backlog[Txn]()
        self.me.to_apply, self.me.pending = Backlog(), Backlog()
        self.me.outstanding = ProposalsByZxid()
        self._epochs: tuple[int | None, int | None] = (None, None)
        """accepted and current epoch, as they were written last"""

    def read_epochs(self) -> None:
        """Read the epochs from their files; where there is none, the epoch is that of the last transaction."""
        accepted, current = self._epochs = epochs_in(self.disk.storage.data)
        latest = self.me.disk.zxid.epoch
        self.me.accepted_epoch = latest if accepted is None else accepted
        self.me.current_epoch = latest if current is None else current

    def write_epochs(self) -> Future[None] | None:
        """Begin to write the epochs that have changed, if one has."""
        now = (self.me.accepted_epoch, self.me.current_epoch)
        if now == self._epochs:
            return None
        changed = [new if new != old else None for new, old in zip(now, self._epochs, strict=True)]
        self._epochs = now
        return self.disk.thread.submit(self.disk.storage.write_epochs, *changed)

    def begin(self) -> None:
        """Record from now on, as the process has started."""
        self.diary.begin(self.me, self._release)

    def close(self) -> None:
        """Write what was handed over, and let go of the files."""
        self.disk.thread.close()
        self._recorder.close()
