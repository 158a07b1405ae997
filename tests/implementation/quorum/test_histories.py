"""`DiskHistory`: background snapshots, truncation, and write failures."""

from __future__ import annotations

import threading
from concurrent.futures import wait
from typing import TYPE_CHECKING

import pytest

from tests.implementation.group import ensemble
from tests.implementation.tiny import TinyStateMachine, body
from zabcheck.formats.config.ensemble import PeerAddress
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import list_snapshots
from zabcheck.implementation.disk.storage import Storage, read_epoch_files
from zabcheck.implementation.peer_configuration import PeerConfiguration
from zabcheck.implementation.quorum.histories import FileBackedHistory
from zabcheck.implementation.replication import TxnEntry
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import Stored

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers
SECONDS = 20


class BlockingStateMachine(TinyStateMachine):
    """A database whose serialization blocks until the test allows it to continue."""

    def __init__(self) -> None:
        super().__init__()
        self.may_continue = threading.Event()

    def serialize(self) -> Iterator[bytes]:
        for chunk in super().serialize():
            assert self.may_continue.wait(SECONDS)
            yield chunk


def txn(counter: int) -> Txn:
    entry = TxnEntry(1, counter, 1_700_000_000_000, OpCode.SET_DATA, body("/n", b"x"))
    return Txn(Zxid(1, counter), entry)


def make_disk_history(
    folder: Path, machine: TinyStateMachine, factor: float = 0.33, **settings
) -> FileBackedHistory:
    data = folder / "version-2"
    data.mkdir()
    endpoints = {1: PeerAddress("127.0.0.1", 1, 2)}
    storage = Storage(
        PeerConfiguration(1, data, data, ensemble(1), endpoints, snapshot_size_factor=factor, **settings),
        uses_epoch_marker=True,
    )
    return FileBackedHistory(storage, machine, 100, lambda _: None)


def log_txns(disk: FileBackedHistory, *counters: int) -> None:
    txns = tuple(map(txn, counters))
    wait([disk.write_ahead(txns)], SECONDS)
    disk.thread.raise_if_failed()
    for logged in txns:
        disk.append(logged)


def test_log_writes_continue_during_background_snapshot(tmp_path: Path) -> None:
    machine = BlockingStateMachine()
    disk = make_disk_history(tmp_path, machine)
    log_txns(disk, 1, 2)
    assert disk.thread.start_background_snapshot(Zxid(1, 2))
    log_txns(disk, 3)
    assert not disk.thread.start_background_snapshot(Zxid(1, 3))
    assert list_snapshots(disk.storage.snap_dir) == []
    machine.may_continue.set()
    disk.wait()
    assert [zxid for zxid, _ in list_snapshots(disk.storage.snap_dir)] == [0x100000002]
    assert all(disk.has(Zxid(1, counter)) for counter in (1, 2, 3))
    assert disk.thread.start_background_snapshot(Zxid(1, 3))
    disk.thread.close()


def test_truncate_waits_for_background_snapshot_and_deletes_it(tmp_path: Path) -> None:
    machine = BlockingStateMachine()
    disk = make_disk_history(tmp_path, machine)
    log_txns(disk, 1, 2)
    disk.thread.start_background_snapshot(Zxid(1, 2))
    threading.Timer(0.1, machine.may_continue.set).start()
    disk.truncate(Zxid(1, 1))
    assert list_snapshots(disk.storage.snap_dir) == []
    assert not disk.has(Zxid(1, 2))
    disk.thread.close()


def test_snapshot_of_a_snap_replaces_later_ones_despite_autopurge(tmp_path: Path) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine(), snap_retain_count=3)
    for counter in (4, 5, 6):
        disk.take_snapshot(Stored(zxid=Zxid(1, counter)))
    assert disk.get_snapshot_zxid() == Zxid(1, 6)
    disk.replace_snapshot(Stored(zxid=Zxid(1, 2)))
    assert [zxid for zxid, _ in list_snapshots(disk.storage.snap_dir)] == [0x100000002]
    disk.thread.close()


def test_all_writes_fail_after_first_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine())

    def failing_commit(log: TransactionLog) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patched:
        patched.setattr(TransactionLog, "commit", failing_commit)
        failed = disk.write_ahead((txn(1),))
        epochs = disk.thread.submit(disk.storage.write_epochs, 2, 2)
        wait([failed, epochs], SECONDS)
    assert epochs.exception() is failed.exception()
    with pytest.raises(OSError, match="No space left"):
        disk.thread.raise_if_failed()
    assert read_epoch_files(disk.storage.snap_dir) == (None, None)
    disk.thread.close()


def test_epoch_marker_exists_between_snapshot_and_epoch_write(tmp_path: Path) -> None:
    disk = make_disk_history(tmp_path, TinyStateMachine())
    marker = disk.storage.snap_dir / "updatingEpoch"
    disk.take_snapshot(disk.value)
    assert marker.exists()
    wait([disk.thread.submit(disk.storage.write_epochs, None, 1)], SECONDS)
    assert not marker.exists()
    disk.thread.close()
