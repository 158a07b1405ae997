"""Reading a data directory as one track."""

from __future__ import annotations

import pytest

from tests.traces.zookeeper_files import kinds, log_of, snapshot
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.event import Base, Damaged, Epochs, Image, LogFile, Record, Snapshot, Unrecognised
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.readers.disks.data_dir import read_data_dir, summarize_damage
from zabcheck.traces.track import Track

FILES = {
    "version-2/acceptedEpoch": b"3",
    "version-2/currentEpoch": b"2",
    "version-2/log.a": log_of(10, 11),
    "version-2/log.9": log_of(9),
    "version-2/log.100000001": log_of(0x100000001),
    "version-2/snapshot.0": snapshot(),
    "version-2/snapshot.10.gz": snapshot(),
    "version-2/snapshot.f": b"broken",
}


def read_files(files: dict[str, bytes], server: int | None = 1, **options: bool) -> list[Base]:
    result = list(
        read_data_dir(
            [source_from_bytes(name, data) for name, data in files.items()],
            Track("s1/disk", server),
            "i",
            **options,
        )
    )
    assert [event.seq for event in result] == list(range(len(result)))
    return list(result)


def test_yields_epochs_then_snapshots_and_logs_in_zxid_order(golden) -> None:
    result = read_files(FILES)
    assert isinstance(result[0], Image)
    assert result[0].name == "i"
    assert isinstance(result[1], Epochs)
    assert (result[1].accepted, result[1].current) == (3, 2)
    assert [(event.zxid, event.valid) for event in result if isinstance(event, Snapshot)] == [
        (0, True),
        (15, False),
        (16, True),
    ]
    assert [event.zxid for event in result if isinstance(event, LogFile)] == [9, 10, 0x100000001]
    assert [event.zxid for event in result if isinstance(event, Record)] == [9, 10, 11, 0x100000001]
    (damage,) = (event for event in result if isinstance(event, Unrecognised))
    golden(damage.what)


def test_detail_adds_znode_paths() -> None:
    assert {event.path for event in read_files(FILES, detail=True) if isinstance(event, Record)} == {"/a"}


def test_missing_files_yield_no_events() -> None:
    assert kinds(read_files({})) == ["Image"]
    assert kinds(read_files({"acceptedEpoch": b"1"})) == ["Image", "Epochs"]


def test_myid_sets_server_only_if_unknown() -> None:
    assert {event.server for event in read_files({"data/myid": b"7\n", **FILES}, None)} == {7}
    assert {event.server for event in read_files({"data/myid": b"7\n", **FILES}, 1)} == {1}


def test_reports_unexpected_files() -> None:
    result = read_files({"log4j.properties": b"", "acceptedEpoch.tmp": b"", "initialize": b"", "log.x": b""})
    assert [event.at for event in result[1:]] == ["log.x", "log4j.properties"]


def test_rejects_files_of_two_servers(golden) -> None:
    with pytest.raises(UnreadableError) as error:
        read_files({"s1/log.1": log_of(1), "s2/log.1": log_of(1)})
    golden(error.value)


def test_recognizes_data_files_by_name_and_header() -> None:
    """File names are recognized as ZooKeeper does it. A rotated, compressed text log is not a transaction log."""
    names = {"log.1.gz": log_of(1), "log.1A": log_of(26), "log.30": b"", "snapshot.1A": snapshot()}
    text_log = "s1/log.2.gz"
    result = discover_files(
        [
            *(source_from_bytes(f"s1/version-2/{name}", data) for name, data in names.items()),
            source_from_bytes(text_log, b"Hi"),
        ]
    )
    assert {source.basename for source in result.disks[1]["s1/version-2"]} == set(names)
    assert result.unrecognized == [text_log]


def test_empty_transaction_log_is_damage_but_a_torn_record_is_not(golden) -> None:
    assert kinds(read_files({"log.1": log_of(1)[:30]})) == ["Image", "LogFile", "Torn"]
    damage = read_files({"version-2/log.1": log_of(1), "version-2/log.2": b""})[-1]
    assert isinstance(damage, Damaged)
    assert (damage.last, damage.fault) == (1, "empty")
    golden(summarize_damage(damage.what))
