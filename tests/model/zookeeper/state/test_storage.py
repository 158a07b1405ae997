"""Restoring a history from separate snapshot and txn log files."""

from __future__ import annotations

from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.state.log import EMPTY_LOG, History, Stored, make_log
from zabcheck.model.zookeeper.state.storage import Files

A, B, C = (Txn(Zxid(1, counter), counter) for counter in (1, 2, 3))
ALL = Files(make_log(A, B, C))


def test_records_later_than_the_snapshot_are_replayed() -> None:
    restored = ALL.take_snapshot(Stored(make_log(A, B), B.zxid)).restore()
    assert (restored.log, restored.zxid, restored.base) == (make_log(A, B, C), C.zxid, 2)


def test_a_snapshot_may_be_at_the_beginning_of_an_epoch() -> None:
    restored = Files(make_log(A)).take_snapshot(Stored(make_log(A, B), Zxid(2, 0))).restore()
    assert (restored.log, restored.zxid) == (make_log(A, B), Zxid(2, 0))


def test_an_older_snapshot_does_not_count() -> None:
    newer = Files().take_snapshot(Stored(make_log(A, B), B.zxid))
    assert newer.take_snapshot(Stored(make_log(A), A.zxid)) == newer


def test_truncation_affects_the_snapshot_only_on_request() -> None:
    saved = ALL.take_snapshot(Stored(make_log(A, B, C), C.zxid))
    assert saved.truncate(A.zxid, snapshots=True).restore().log == make_log(A)
    only_in_snapshot = Files().take_snapshot(Stored(make_log(A, B), B.zxid))
    assert only_in_snapshot.truncate(A.zxid, snapshots=True).restore().log == EMPTY_LOG
    kept = saved.truncate(A.zxid, snapshots=False)
    assert (kept.records, kept.restore().log) == (make_log(A), make_log(A, B, C))


def test_history_updates_its_files() -> None:
    disk = History(Files(make_log(A)).restore())
    disk.append(B)
    assert (disk.log, disk.records) == (make_log(A, B), (A, B))
    disk.take_snapshot(Stored(make_log(A, B), B.zxid))
    disk.append(C)
    disk.truncate(B.zxid)
    assert (disk.log, disk.records, disk.value.base) == (make_log(A, B), (A, B), 2)
    assert (
        str(disk.value) == f"{make_log(A, B)} (log {make_log(A, B)}, snapshot {make_log(A, B)} at {B.zxid})"
    )


def test_empty_files_restore_an_empty_log() -> None:
    assert Files().restore().log == EMPTY_LOG
