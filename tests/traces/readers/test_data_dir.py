"""The files of a server as one track."""

from __future__ import annotations

import pytest

from tests.traces.zookeeper_files import kinds, log_of, snapshot
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.event import Base, Epochs, Image, LogFile, Record, Snapshot
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.readers.data_dir import read_data_dir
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


def reading(files: dict[str, bytes], server: int | None = 1, **options: bool) -> list[Base]:
    found = list(
        read_data_dir(
            [source_from_bytes(name, data) for name, data in files.items()],
            Track("s1/disk", server),
            "i",
            **options,
        )
    )
    assert [event.seq for event in found] == list(range(len(found)))
    return list(found)


def test_order() -> None:
    found = reading(FILES)
    assert isinstance(found[0], Image)
    assert found[0].name == "i"
    assert isinstance(found[1], Epochs)
    assert (found[1].accepted, found[1].current) == (3, 2)
    assert [(e.zxid, e.valid) for e in found if isinstance(e, Snapshot)] == [
        (0, True),
        (15, False),
        (16, True),
    ]
    assert [e.zxid for e in found if isinstance(e, LogFile)] == [9, 10, 0x100000001]
    assert [e.zxid for e in found if isinstance(e, Record)] == [9, 10, 11, 0x100000001]
    assert [e.what for e in found if "Unrec" in type(e).__name__] == [  # type: ignore[attr-defined]
        "version-2/snapshot.f at byte 0: 16 bytes expected, but it ends after 6"
    ]


def test_detail() -> None:
    assert {e.path for e in reading(FILES, detail=True) if isinstance(e, Record)} == {"/a"}


def test_nothing_at_all() -> None:
    assert kinds(reading({})) == ["Image"]
    assert kinds(reading({"acceptedEpoch": b"1"})) == ["Image", "Epochs"]


def test_the_server_is_known_from_its_file() -> None:
    assert {event.server for event in reading({"data/myid": b"7\n", **FILES}, None)} == {7}
    assert {event.server for event in reading({"data/myid": b"7\n", **FILES}, 1)} == {1}


def test_other_files_are_named() -> None:
    found = reading({"log4j.properties": b"", "currentEpoch.tmp": b"", "initialize": b"", "log.x": b""})
    assert [event.at for event in found[1:]] == ["log.x", "log4j.properties"]


def test_files_of_two_servers() -> None:
    with pytest.raises(UnreadableError, match=r"s2/log\.1: there is also s1/log.1"):
        reading({"s1/log.1": log_of(1), "s2/log.1": log_of(1)})


def test_files_are_known_by_their_zxid_and_beginning() -> None:
    """As a server reads names; a log of words that was rotated and packed is no transaction log."""
    names = {"log.1.gz": log_of(1), "log.1A": log_of(26), "log.30": b"", "snapshot.1A": snapshot()}
    words = "s1/log.2.gz"
    found = discover_files(
        [
            *(source_from_bytes(f"s1/version-2/{name}", data) for name, data in names.items()),
            source_from_bytes(words, b"Hi"),
        ]
    )
    assert {source.basename for source in found.disks[1]["s1/version-2"]} == set(names)
    assert found.unrecognized == [words]
