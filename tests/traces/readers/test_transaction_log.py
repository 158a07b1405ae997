"""A transaction log is read as far as a server reads it, and rejected if a server would not start with it."""

from __future__ import annotations

import time
from contextlib import suppress
from functools import partial
from struct import pack
from zlib import adler32

import pytest
from hypothesis import given

from tests.traces.zookeeper_files import (
    SESSION,
    cut,
    damaged,
    events,
    kinds,
    log,
    log_of,
    memory_of,
    payload,
    record,
    zxids,
)
from zabcheck.formats.disk.transaction_log import TxnLogReader
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.formats.transactions import fingerprint_bytes
from zabcheck.traces.event import Base, LogFile, Record, Torn
from zabcheck.traces.readers.disks.data_dir import read_transaction_log
from zabcheck.traces.track import Track

NAME = "log.100000001"
FIRST = 0x100000001


def read_bytes(data: bytes, *, detail: bool = False) -> list[Base]:
    return events(partial(read_transaction_log, detail=detail), NAME, data)


def test_reads_all_record_fields() -> None:
    content = payload(FIRST)
    first, result = read_bytes(log(record(content)), detail=True)
    assert first == LogFile(track="s1/disk", seq=0, server=1, at=NAME, zxid=first.zxid)  # type: ignore[attr-defined]
    assert isinstance(result, Record)
    assert result.zxid == FIRST
    assert result.body == adler32(content) << 32 | len(content) == fingerprint_bytes(content)
    assert (result.type, result.session, result.cxid, result.digest) == (5, SESSION, 3, -77)
    assert (result.path, result.value) == ("/a", fingerprint_bytes(b"value"))
    assert (result.wall, result.at) == (1_700_000_000.5, f"{NAME} at byte 16")


def test_decodes_path_and_data_only_with_detail() -> None:
    _, result = read_bytes(log_of(FIRST))
    assert isinstance(result, Record)
    assert (result.path, result.value, result.digest) == (None, None, None)


@pytest.mark.parametrize("zeros", [0, 1, 11, 12, 13, 4096, 3 * 2**20])
def test_log_ends_at_zero_padding_or_end_of_file(zeros: int) -> None:
    data = log(record(payload(FIRST)), record(payload(FIRST + 1)), zeros=zeros)
    assert kinds(read_bytes(data)) == ["LogFile", "Record", "Record"]


def test_reads_header_only_and_empty_files() -> None:
    assert kinds(read_bytes(log())) == ["LogFile"]
    assert kinds(read_bytes(log(zeros=0))) == ["LogFile"]
    assert kinds(read_bytes(b"")) == ["LogFile", "Torn"]


def test_truncation_keeps_complete_records(golden) -> None:
    data = log(record(payload(FIRST)), record(payload(FIRST + 1)), zeros=0)
    complete = len(log(record(payload(FIRST)), zeros=0))
    header_errors = set()
    for part in cut(data):
        if 0 < len(part) < 16:
            with pytest.raises(UnreadableError) as error:
                read_bytes(part)
            header_errors.add(str(error.value))
            continue
        result = read_bytes(part)
        assert len(zxids(result)) == (len(part) >= complete)
        torn = len(part) not in (16, complete) and part[complete if len(part) > complete else 16 :].strip(
            b"\0"
        )
        assert ("Torn" in kinds(result)) == bool(torn or not part)
    golden("\n".join(sorted(header_errors)))


def test_partly_written_record_is_torn() -> None:
    """A crash leaves zeros in place of the end of the record, because the file is preallocated."""
    complete = record(payload(FIRST + 1))
    for length in range(5, len(complete)):
        result = read_bytes(log(record(payload(FIRST)), complete[:length], zeros=200))
        assert zxids(result) == [FIRST]
        assert isinstance(result[-1], Torn)
        assert result[-1].at == f"{NAME} at byte {16 + len(complete)}"


@pytest.mark.slow
def test_scans_large_padding_after_torn_record_quickly() -> None:
    data = log(record(payload(FIRST)), record(payload(FIRST + 1))[:60], zeros=2**26)
    start = time.process_time()
    assert kinds(read_bytes(data)) == ["LogFile", "Record", "Torn"]
    assert time.process_time() - start < 2


def test_rejects_wrong_checksum(golden) -> None:
    data = log(record(payload(FIRST)), record(payload(FIRST + 1), checksum=5))
    with pytest.raises(UnreadableError) as error:
        read_bytes(data)
    golden(error.value)


@pytest.mark.parametrize("length", [-(2**31), -2, -1, 2**26 + 1, 2**31 - 1])
def test_rejects_invalid_record_length(length: int, golden) -> None:
    with pytest.raises(UnreadableError) as error:
        read_bytes(log(pack(">Qi", 5, length)))
    golden(error.value)


@pytest.mark.parametrize(
    "between", [record(payload(FIRST), end=b"\0"), record(payload(FIRST))[:50], bytes(5000)]
)
def test_reports_valid_records_after_damage(between: bytes) -> None:
    data = log(record(payload(FIRST)), between, record(payload(FIRST + 1)), record(payload(FIRST + 2)))
    with pytest.raises(
        UnreadableError, match=f"follow at byte {16 + len(record(payload(FIRST))) + len(between)}"
    ):
        read_bytes(data)


def test_reports_trailing_garbage() -> None:
    result = read_bytes(log(record(payload(FIRST))) + b"something" + bytes(100))
    assert kinds(result) == ["LogFile", "Record", "Unrecognised"]
    assert result[-1].at.endswith(f"at byte {len(log(record(payload(FIRST))))}")


def test_rejects_wrong_magic_name_or_header(golden) -> None:
    with pytest.raises(UnreadableError) as error:
        read_bytes(b"ZKSN" + bytes(100))
    golden(error.value)
    with pytest.raises(UnreadableError) as error:
        events(read_transaction_log, "log.txt", log())
    golden(error.value)
    with pytest.raises(UnreadableError) as error:
        read_bytes(log(record(b"short")))
    golden(error.value)


def test_corrupt_body_is_detected_only_with_detail(golden) -> None:
    data = log(record(payload(FIRST, body=b"\0\0\0\5/a")))
    assert zxids(read_bytes(data)) == [FIRST]
    with pytest.raises(UnreadableError) as error:
        read_bytes(log(record(payload(FIRST, body=b"\x7f\0\0\5/a"))), detail=True)
    golden(error.value)


@pytest.mark.slow
def test_reads_record_spanning_chunks() -> None:
    large = payload(FIRST, body=b"\0\0\0\2/a" + pack(">i", 3 * 2**20) + bytes(3 * 2**20) + b"\0\0\0\1")
    small = [record(payload(FIRST + 1 + i)) for i in range(20000)]
    result = read_bytes(log(record(large), *small), detail=True)
    assert zxids(result) == list(range(FIRST, FIRST + 20001))


@pytest.mark.slow
def test_memory_is_independent_of_file_size_and_length_fields() -> None:
    data = log(*[record(payload(FIRST + i)) for i in range(10000)])

    def run() -> None:
        for _ in read_transaction_log(source_from_bytes(NAME, data), Track("s")):
            pass

    assert memory_of(run) < 4 * 2**20 + len(data)  # the copy that a stream of bytes in memory makes

    def read_huge_length() -> None:
        assert kinds(read_bytes(log(pack(">Qi", 5, 2**26)))) == ["LogFile", "Torn"]

    assert memory_of(read_huge_length) < 2**20


@pytest.mark.slow
@given(damaged(log_of(FIRST, FIRST + 1, FIRST + 3), log(), log_of(FIRST)))
def test_corrupt_log_is_read_or_rejected(data: bytes) -> None:
    for detail in (False, True):
        with suppress(UnreadableError):
            assert set(kinds(read_bytes(data, detail=detail))) <= {
                "LogFile",
                "Record",
                "Torn",
                "Unrecognised",
            }


def test_reader_yields_raw_payloads() -> None:
    contents = [payload(FIRST), payload(FIRST + 1, -1, b"\0\0\0\1", b"")]
    records = TxnLogReader(source_from_bytes(NAME, log(*map(record, contents))))
    assert [content for _, _, content in records] == contents
    assert (records.torn_offset, records.garbage_offset) == (None, None)
