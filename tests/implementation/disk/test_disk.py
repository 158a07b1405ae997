"""Log and snapshot files: the validator's readers accept them, and corruption is detected."""

from __future__ import annotations

import gzip
import os
from contextlib import closing
from typing import TYPE_CHECKING
from unittest.mock import Mock

import pytest

from tests.implementation.client_requests import create, opening, request, set_data
from tests.implementation.group import ensemble
from tests.traces.zookeeper_files import compress_with_snappy
from zabcheck.checker import UsageError
from zabcheck.conformance.in_process import writes
from zabcheck.formats.disk.snapshot import SnapshotReader
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.streams.source import walk_sources
from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.clients.sessions import SessionTracker
from zabcheck.implementation.disk import entries
from zabcheck.implementation.disk.directory import lock_directory
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.snapshot_files import (
    list_snapshots,
    load_newest_snapshot,
    purge_old_files,
    write_snapshot,
)
from zabcheck.implementation.disk.storage import Storage
from zabcheck.implementation.peer_configuration import PeerConfiguration
from zabcheck.implementation.replication import TxnEntry
from zabcheck.model.transaction import Txn
from zabcheck.traces.event import Record, Snapshot, Torn
from zabcheck.traces.readers.disks.data_dir import read_snapshot, read_transaction_log
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from pathlib import Path


def make_entry(number: int, session: int = -7) -> TxnEntry:
    return TxnEntry(session, number, 1000 + number, OpCode.SET_DATA, set_data("/a", b"x" * number, number))


def txn(zxid: int) -> Txn:
    return Txn(unpack_zxid(zxid), make_entry(zxid % 2**16))


def write_log(folder: Path, zxids: range, preallocation: int = 2**16) -> TransactionLog:
    log = TransactionLog(folder, preallocation)
    for zxid in zxids:
        log.append(txn(zxid))
        log.commit()
    return log


def read_zxids(log: TransactionLog, after: int = -1) -> list[int]:
    return [pack_zxid(txn.zxid) for txn in log.read(after)]


def test_transaction_round_trips() -> None:
    assert entries.decode_entry(entries.encode_entry(txn(5))) == txn(5)


def test_epoch_beyond_java_int_is_rejected(tmp_path: Path) -> None:
    with closing(write_log(tmp_path, range(2**63 - 1, 2**63 + 1))) as log:
        records = log.read()
        assert next(records) == txn(2**63 - 1)
        with pytest.raises(UsageError, match="zxid 0x8000000000000000"):
            next(records)
    with pytest.raises(DecodeError, match="zxid 0x8000000000000000"):
        entries.decode_entry(entries.encode_entry(txn(2**63)))


@pytest.mark.slow
def test_committed_records_are_readable_by_validator(tmp_path: Path) -> None:
    log = write_log(tmp_path, range(1, 200))
    log.close()
    (path,) = log.list_files()
    assert path.name == "log.1"
    assert path.stat().st_size == 2**16
    (source,) = walk_sources(path)
    events = list(read_transaction_log(source, Track("disk"), detail=True))
    records = [event for event in events if isinstance(event, Record)]
    assert len(events) == 200
    assert [record.zxid for record in records] == list(range(1, 200))
    assert records[4].path == "/a"
    assert list(log.read()) == [txn(zxid) for zxid in range(1, 200)]
    assert read_zxids(log, after=150) == list(range(151, 200))
    assert log.read_last_zxid() == 199


@pytest.mark.slow
def test_log_grows_in_preallocation_steps(tmp_path: Path) -> None:
    log = write_log(tmp_path, range(1, 900), 2**16)
    assert log.list_files()[0].stat().st_size % 2**16 == 0
    assert read_zxids(log) == list(range(1, 900))
    log.close()


def test_log_opens_after_a_kill_before_the_header_of_a_new_file(tmp_path: Path, monkeypatch) -> None:
    write_log(tmp_path, range(1, 3)).close()
    with closing(TransactionLog(tmp_path, 2**16)) as log:
        log.append(txn(3))
        monkeypatch.setattr(os, "pwrite", Mock(side_effect=SystemExit))
        with pytest.raises(SystemExit):
            log.commit()
    log.remove_headerless_file()
    assert read_zxids(log) == [1, 2]


@pytest.mark.slow
def test_each_sync_of_a_truncation_covers_one_file_from_the_end(tmp_path: Path, monkeypatch) -> None:
    """With two unsynced changes, a power loss could keep the older file's alone, and leave a hole."""
    for first in (1, 3, 5):
        write_log(tmp_path, range(first, first + 2)).close()
    log, synced = TransactionLog(tmp_path), []
    monkeypatch.setattr(os, "fsync", lambda _: synced.append(read_zxids(log)))
    log.truncate(1)
    assert synced == [[1, 2, 3, 4], [1, 2], [1]]


def test_nothing_is_written_before_the_commit(tmp_path: Path) -> None:
    log = TransactionLog(tmp_path)
    log.append(txn(1))
    assert log.list_files() == []
    log.commit()
    assert read_zxids(log) == [1]
    log.close()


@pytest.mark.parametrize("keep", [0, 1, 4, 5, 7, 9, 10])
def test_truncate_keeps_records_up_to_zxid(tmp_path: Path, keep: int) -> None:
    log = write_log(tmp_path, range(1, 5))
    log.roll()
    for zxid in range(5, 11):
        log.append(txn(zxid))
    log.commit()
    log.truncate(keep)
    assert read_zxids(log) == list(range(1, keep + 1))
    assert [path.name for path in log.list_files()] == ["log.1", "log.5"][
        : 0 if not keep else 1 if keep < 5 else 2
    ]
    log.append(txn(keep + 1))
    log.commit()
    log.close()
    assert read_zxids(log) == list(range(1, keep + 2))


@pytest.mark.parametrize("lost", range(1, 60, 7))
def test_torn_record_is_dropped_and_log_continues_in_new_file(tmp_path: Path, lost: int) -> None:
    log = write_log(tmp_path, range(1, 6), 0)
    log.close()
    (path,) = log.list_files()
    os.truncate(path, path.stat().st_size - lost)
    (source,) = walk_sources(path)
    assert any(isinstance(event, Torn) for event in read_transaction_log(source, Track("disk")))
    log = TransactionLog(tmp_path, 0)
    assert read_zxids(log) == [1, 2, 3, 4]
    log.append(txn(5))
    log.commit()
    log.close()
    assert read_zxids(log) == [1, 2, 3, 4, 5]


def test_headerless_last_file_is_removed(tmp_path: Path) -> None:
    log = write_log(tmp_path, range(1, 4))
    log.close()
    (tmp_path / "log.4").write_bytes(b"ZK")
    log.remove_headerless_file()
    assert read_zxids(log) == [1, 2, 3]


def make_database() -> Database:
    database = Database()
    database.start_leading(SessionTracker(1000, 0))
    for zxid, client_request in enumerate(
        [opening(), request(OpCode.CREATE, create("/a")), request(OpCode.CREATE, create("/a/b"))], 1
    ):
        database.apply(zxid, database.prepare(client_request))
    return database


def test_snapshot_is_readable_by_validator(tmp_path: Path) -> None:
    database = make_database()
    path = write_snapshot(tmp_path, database.last_zxid, database.serialize())
    assert path.name == "snapshot.3"
    (source,) = walk_sources(path)
    (event,) = read_snapshot(source, Track("disk"))
    assert isinstance(event, Snapshot)
    assert event.valid
    nodes = SnapshotReader(source)
    assert [node.path for node in nodes][-2:] == ["/a", "/a/b"]
    assert list(nodes.sessions.values()) == [10_000]
    recovered = Database()
    assert load_newest_snapshot(tmp_path, recovered) == 3
    assert recovered.tree.nodes == database.tree.nodes


@pytest.mark.slow
def test_corrupt_snapshot_is_skipped(tmp_path: Path) -> None:
    database = make_database()
    write_snapshot(tmp_path, 2, database.serialize())
    path = write_snapshot(tmp_path, 3, database.serialize())
    content = bytearray(path.read_bytes())
    for offset in range(0, len(content), 13):
        damaged = content.copy()
        damaged[offset] ^= 0xFF
        path.write_bytes(damaged)
        assert load_newest_snapshot(tmp_path, Database()) == 2
    path.write_bytes(content[:-1])
    assert load_newest_snapshot(tmp_path, Database()) == 2


with_each_compression = pytest.mark.parametrize("suffix", [".gz", ".snappy"])


def write_compressed_snapshot(folder: Path, zxid: int, suffix: str) -> Path:
    plain = write_snapshot(folder, zxid, make_database().serialize())
    path = plain.rename(f"{plain}{suffix}")
    path.write_bytes((gzip.compress if suffix == ".gz" else compress_with_snappy)(path.read_bytes()))
    return path


@pytest.mark.slow
@with_each_compression
def test_compressed_snapshot_is_loaded_unless_truncated(tmp_path: Path, suffix: str) -> None:
    write_snapshot(tmp_path, 0, Database().serialize())
    path = write_compressed_snapshot(tmp_path, 3, suffix)
    database, _ = restore(tmp_path)
    assert (database.last_zxid, "/a/b" in database.tree.nodes) == (3, True)
    content = path.read_bytes()
    # Like ZooKeeper, the server does not read a gzip trailer.
    for length in (0, 1, 17, len(content) // 2, len(content) - (12 if suffix == ".gz" else 1)):
        path.write_bytes(content[:length])
        database, _ = restore(tmp_path)
        assert (database.last_zxid, "/a" in database.tree.nodes) == (0, False)


@with_each_compression
def test_new_snapshot_replaces_compressed_one_of_same_zxid(tmp_path: Path, suffix: str) -> None:
    write_compressed_snapshot(tmp_path, 3, suffix)
    path = write_snapshot(tmp_path, 3, Database().serialize())
    assert list_snapshots(tmp_path) == [(3, path)]


@with_each_compression
def test_compressed_snapshots_are_purged_and_truncated(tmp_path: Path, suffix: str) -> None:
    paths = [write_compressed_snapshot(tmp_path, zxid, suffix) for zxid in (1, 2, 3, 4)]
    assert purge_old_files(tmp_path, tmp_path, 3) == paths[:1]
    configuration = PeerConfiguration(1, tmp_path, tmp_path, ensemble(1), {})
    with closing(Storage(configuration, uses_epoch_marker=False)) as storage:
        storage.truncate(3, snapshots=True)
    assert list_snapshots(tmp_path) == [(3, paths[2]), (2, paths[1])]


def test_failed_snapshot_leaves_no_snapshot_file(tmp_path: Path) -> None:
    def failing() -> object:
        yield b"\0\0\0\0"
        raise OSError(28, "No space left on device")

    with pytest.raises(OSError, match="No space"):
        write_snapshot(tmp_path, 9, failing())  # type: ignore[arg-type]
    assert list_snapshots(tmp_path) == []


def test_purge_keeps_files_needed_for_recovery(tmp_path: Path) -> None:
    database = make_database()
    log = TransactionLog(tmp_path, 0)
    for zxid in range(1, 41):
        log.append(txn(zxid))
        if zxid % 10 == 0:
            log.roll()
            write_snapshot(tmp_path, zxid + 3 if zxid == 30 else zxid, database.serialize())
    log.close()
    removed = purge_old_files(tmp_path, tmp_path, 2)
    assert {path.name for path in removed} == {"snapshot.a", "snapshot.14", "log.1", "log.b", "log.15"}
    assert read_zxids(log, after=0x21) == list(range(0x22, 41))
    assert purge_old_files(tmp_path, tmp_path, 2) == []


def restore(folder: Path) -> tuple[Database, int]:
    """Recover a database from ``folder``; return it with the number of transactions replayed."""
    database = Database()
    with closing(
        Storage(PeerConfiguration(1, folder, folder, ensemble(1), {}), uses_epoch_marker=False)
    ) as storage:
        storage.restore(database, 1)
    return database, storage.replayed_count


def test_restore_replays_log_and_requires_valid_snapshot(tmp_path: Path, golden) -> None:
    log = TransactionLog(tmp_path, 0)
    assert restore(tmp_path)[1] == 0
    assert list_snapshots(tmp_path)[0][0] == 0
    database = Database()
    database.start_leading(SessionTracker(1000, 0))
    for zxid, client_request in enumerate([opening(), request(OpCode.CREATE, create("/a"))], 1):
        prepared = database.prepare(client_request)
        log.append(Txn(unpack_zxid(zxid), prepared))
        database.apply(zxid, prepared)
    log.roll()
    recovered, replayed = restore(tmp_path)
    assert replayed == 2
    assert recovered.tree.nodes == database.tree.nodes
    assert recovered.last_zxid == 2
    path = write_snapshot(tmp_path, 2, database.serialize())
    assert restore(tmp_path)[1] == 0
    for _, snapshot_path in list_snapshots(tmp_path):
        snapshot_path.write_bytes(b"ZKSN")
    with pytest.raises(UsageError) as error:
        restore(tmp_path)
    golden(error.value)
    for _, snapshot_path in list_snapshots(tmp_path):
        snapshot_path.unlink()
    assert not path.exists()
    with pytest.raises(UsageError) as error:
        restore(tmp_path)
    golden(error.value)


@pytest.mark.parametrize(
    ("snapshot_zxid", "records", "applied"),
    [(0, (1, 2, 3, 2, 3, 4), (1, 2, 3, 4)), (0, (1, 4, 2), (1, 2, 4)), (3, (1, 4, 2), (2, 4))],
    ids=["repeated", "out of order", "older than the snapshot"],
)
def test_every_record_from_the_first_after_the_snapshot_is_applied(
    tmp_path: Path, snapshot_zxid, records, applied
) -> None:
    write_snapshot(tmp_path, snapshot_zxid, Database().serialize())
    log = TransactionLog(tmp_path, 0)
    for zxid in records:
        log.append(Txn(unpack_zxid(zxid), writes.make_entry(zxid)))
    log.commit()
    log.close()
    database, _ = restore(tmp_path)
    assert database.last_zxid == 4
    assert tuple(pack_zxid(txn.zxid) for txn in writes.reconstruct_log(database)) == applied


@pytest.mark.slow
def test_snapshot_dir_is_unlocked_if_log_dir_is_in_use(tmp_path: Path, golden) -> None:
    data, logs = tmp_path / "data", tmp_path / "logs"
    configuration = PeerConfiguration(1, data, logs, ensemble(1), {})
    in_use = lock_directory(logs)
    with pytest.raises(UsageError) as error:
        Storage(configuration, uses_epoch_marker=False)
    golden(error.value)
    os.close(in_use)
    Storage(configuration, uses_epoch_marker=False).close()
