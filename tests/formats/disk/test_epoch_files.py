"""Every reader of the epoch files and ``myid`` parses them as ZooKeeper does."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.implementation.server_config import read_configuration
from zabcheck.checker import UsageError
from zabcheck.formats.disk import epoch_files
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import source_from_bytes, walk_sources
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.implementation.peer_configuration import build_peer_configuration
from zabcheck.traces.event import Epochs
from zabcheck.traces.ingest.discovery import discover_files
from zabcheck.traces.readers.disks.data_dir import read_data_dir
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

REFUSED = None
# The results of Long.parseLong(new BufferedReader(new FileReader(file)).readLine()) with Java 17 and 25.
NUMBERS = {
    b"3": 3,
    b"3\n": 3,
    b"3\n7\n": 3,
    b"3\r\n": 3,
    b"3\r7": 3,
    b"+3\n": 3,
    b"-1\n": -1,
    b"-0": 0,
    b"0000000000000000000000003": 3,
    b"9223372036854775807": 2**63 - 1,
    b"-9223372036854775808": -(2**63),
    "\u0663".encode(): 3,  # Arabic-Indic digit
    "\uff13\n".encode(): 3,  # full-width digit
    "\U0001d7d1".encode(): REFUSED,  # mathematical digit, which takes two UTF-16 chars
    b"": REFUSED,
    b"\n": REFUSED,
    b"\n3\n": REFUSED,
    b" 3 \n": REFUSED,
    b"3 \n": REFUSED,
    b"3\0": REFUSED,
    b"3\f": REFUSED,
    b"3L": REFUSED,
    b"3_0": REFUSED,
    b"0x3": REFUSED,
    b"+": REFUSED,
    b"-": REFUSED,
    b"\xef\xbb\xbf3": REFUSED,
    b"\xb2": REFUSED,
    b"9223372036854775808": REFUSED,
    b"9" * 25: REFUSED,
    b"9" * 10_000: REFUSED,
}


def read_or_refused(read: Callable[[], int | None]) -> int | None:
    """Return the number read, or `REFUSED` if reading fails with a printable one-line error."""
    try:
        return read()
    except UsageError as error:
        assert str(error).isprintable()  # noqa: PT017
        return REFUSED


@pytest.mark.slow
@pytest.mark.parametrize(("content", "expected"), NUMBERS.items())
def test_all_readers_agree_with_java(content: bytes, expected: int | None, tmp_path: Path) -> None:
    data = tmp_path / "version-2"
    data.mkdir()
    for path in (data / "currentEpoch", tmp_path / "myid"):
        path.write_bytes(content)
    lines = [f"server.{sid}=h:1:2" for sid in {1, 2, 3 if expected is None else expected}]
    (tmp_path / "zoo.cfg").write_text(
        "\n".join([f"dataDir={tmp_path}", "clientPort=1", "initLimit=1", "syncLimit=1", *lines])
    )

    def read_as_validator() -> int | None:
        events = read_data_dir(walk_sources(data), Track("s", 1))
        return next((event.current for event in events if isinstance(event, Epochs)), REFUSED)

    def read_as_server() -> int | None:
        return read_epoch_files(read_configuration(tmp_path / "zoo.cfg").snap_dir)[1]

    def read_as_discovery() -> int | None:
        files = discover_files(source for source in walk_sources(tmp_path) if source.basename != "zoo.cfg")
        # Without a valid myid, the only data directory gets a placeholder id.
        return next((sid for sid in files.disks if sid != files.anonymous_server), REFUSED)

    assert read_or_refused(read_as_validator) == expected
    assert read_or_refused(read_as_discovery) == expected
    assert read_or_refused(read_as_server) == expected
    assert (
        read_or_refused(lambda: build_peer_configuration(read_configuration(tmp_path / "zoo.cfg")).sid)
        == expected
    )


def list_parse_errors() -> list[str]:
    """Return the error messages for an empty file and for a file that contains no number."""
    messages = []
    for data in (b"", b"three"):
        with pytest.raises(UnreadableError) as raised:
            epoch_files.read_long(source_from_bytes("f", data))
        messages.append(str(raised.value))
    return messages


def test_rejects_file_without_a_number(golden) -> None:
    golden("\n".join(list_parse_errors()))


@pytest.mark.slow
@given(st.binary(max_size=30))
def test_arbitrary_bytes_parse_or_raise_unreadable(data: bytes) -> None:
    try:
        assert -(2**63) <= epoch_files.read_long(source_from_bytes("f", data)) < 2**63
    except UnreadableError as error:
        assert str(error).startswith("f: expected a number on the first line, ")  # noqa: PT017
        assert str(error).isprintable()  # noqa: PT017


@pytest.mark.slow
@given(st.integers(-(2**63), 2**63 - 1))
def test_number_round_trips(number: int) -> None:
    assert epoch_files.read_long(source_from_bytes("f", epoch_files.encode_long(number))) == number
