"""The record of a server with what is behind it: files, the database, and the diary of what happens to it."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from zabcheck.implementation.disk.storage import Storage, read_epoch_files
from zabcheck.implementation.quorum.histories import AppliedHistory, CommittedWindow, DiskHistory
from zabcheck.implementation.quorum.queues import MutableQueue, ProposalsByZxid
from zabcheck.implementation.tracing.trace_file import TraceWriter
from zabcheck.implementation.tracing.tracer import Tracer
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.ensemble import new_server

if TYPE_CHECKING:
    from collections.abc import Callable
    from concurrent.futures import Future

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.zookeeper.scope import Scope


class PersistentServer:
    """A server's record with its files, which it owns; ``keep`` transactions stay in memory."""

    def __init__(
        self,
        configuration: PeerConfiguration,
        machine: StateMachine,
        scope: Scope,
        keep: int,
        disk_class: type[DiskHistory] = DiskHistory,
        clock: Callable[[], float] = time.time,
    ) -> None:
        members = configuration.members
        self._release = members.release
        storage = Storage(configuration, uses_epoch_marker=members.switches.epoch_marker)
        # after the storage, which keeps a second server out of the folder
        self._trace_writer = TraceWriter(configuration.trace_dir, members, configuration.sid, clock)
        self.tracer = Tracer(self._trace_writer)
        self.disk = disk_class(storage, machine, keep, self.tracer.on_txn_logged)
        self.tree = AppliedHistory(machine, self.disk, keep)
        self.disk.get_tree_zxid = lambda: self.tree.zxid
        self.me = new_server(scope, configuration.sid)
        self.me.disk, self.me.tree = self.disk, self.tree
        self.me.committed_log = CommittedWindow(scope.window)
        self.me.not_logged, self.me.packets_committed = MutableQueue(), MutableQueue()
        self.me.to_log = self.to_log = MutableQueue[Txn]()
        self.me.to_apply, self.me.pending = MutableQueue(), MutableQueue()
        self.me.outstanding = ProposalsByZxid()
        self._written_epochs: tuple[int | None, int | None] = (None, None)
        """accepted and current epoch, as they were written last"""

    def read_epochs(self) -> None:
        """Read the epochs from their files; where there is none, the epoch is that of the last transaction."""
        accepted, current = self._written_epochs = read_epoch_files(self.disk.storage.snap_dir)
        latest = self.me.disk.zxid.epoch
        self.me.accepted_epoch = latest if accepted is None else accepted
        self.me.current_epoch = latest if current is None else current

    def write_epochs(self) -> Future[None] | None:
        """Begin to write the epochs that have changed, if one has."""
        now = (self.me.accepted_epoch, self.me.current_epoch)
        if now == self._written_epochs:
            return None
        changed = [new if new != old else None for new, old in zip(now, self._written_epochs, strict=True)]
        self._written_epochs = now
        return self.disk.thread.submit(self.disk.storage.write_epochs, *changed)

    def start_tracing(self) -> None:
        """Record from now on, as the process has started."""
        self.tracer.on_started(self.me, self._release)

    def close(self) -> None:
        """Write what was handed over, and let go of the files."""
        self.disk.thread.close()
        self._trace_writer.close()
