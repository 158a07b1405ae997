"""Builds the model's server state on top of real files, the database and a trace."""

import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import MAX_EPOCH
from zabcheck.implementation.disk.storage import Storage, read_epoch_files
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.quorum.histories import AppliedHistory, CommittedWindow, FileBackedHistory
from zabcheck.implementation.quorum.queues import MutableQueue, ProposalsByZxid
from zabcheck.implementation.tracing.trace_file import TraceWriter
from zabcheck.implementation.tracing.tracer import Tracer
from zabcheck.model.transaction import Txn
from zabcheck.model.zookeeper.ensemble import new_server

if TYPE_CHECKING:
    from concurrent.futures import Future

    from zabcheck.implementation.peer_configuration import PeerConfiguration
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.model.zookeeper.scope import Scope


class PersistentServer:
    """The model's ``Server`` (``me``), with its histories backed by storage and its queues made mutable.

    This object owns the data files and the trace file. At least ``keep`` recent transactions stay in memory.
    ``clock`` supplies trace timestamps, in seconds.
    """

    def __init__(
        self,
        configuration: PeerConfiguration,
        machine: StateMachine,
        scope: Scope,
        keep: int,
        disk_class: type[FileBackedHistory] = FileBackedHistory,
        clock: Callable[[], float] = time.time,
    ) -> None:
        members = configuration.members
        self._release = members.release
        storage = Storage(configuration, uses_epoch_marker=members.switches.epoch_marker)
        # Open the trace only after Storage has locked the directory against a second server.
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
        # (accepted, current) as last read from or submitted to the disk.
        self._written_epochs: tuple[int | None, int | None] = (None, None)

    def read_epochs(self) -> None:
        """Load the epochs into ``me``. A missing file defaults to the epoch of the last zxid on disk."""
        accepted, current = self._written_epochs = read_epoch_files(self.disk.storage.snap_dir)
        if (highest := max(accepted or 0, current or 0)) > MAX_EPOCH:
            raise ServerError(f"{self.disk.storage.snap_dir}: the epoch {highest} exceeds {MAX_EPOCH}")
        log_epoch = self.me.disk.zxid.epoch
        self.me.accepted_epoch = log_epoch if accepted is None else accepted
        self.me.current_epoch = log_epoch if current is None else current

    def write_epochs(self) -> Future[None] | None:
        """Start writing the epochs that have changed; return the future to await before sending, or ``None``."""
        epochs = (self.me.accepted_epoch, self.me.current_epoch)
        if epochs == self._written_epochs:
            return None
        changed = [new if new != old else None for new, old in zip(epochs, self._written_epochs, strict=True)]
        self._written_epochs = epochs
        return self.disk.thread.submit(self.disk.storage.write_epochs, *changed)

    def start_tracing(self) -> None:
        """Trace the server's startup, and enable the tracing of state changes."""
        self.tracer.on_started(self.me, self._release)

    def close(self) -> None:
        """Finish the submitted writes and close all files."""
        self.disk.thread.close()
        self._trace_writer.close()
