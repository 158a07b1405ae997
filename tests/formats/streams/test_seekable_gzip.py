"""Random access to a gzip file returns the same bytes as sequential decompression."""

from __future__ import annotations

import gzip
import io
import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.seekable_gzip import MAX_CHECKPOINTS, GzipIndex, SeekableGzipReader

WORDS = random.Random(1).choices([b"leader", b"follower", b"observer", b"\0" * 40], k=9000)
CONTENT = b"".join(WORDS)
COMPRESSED = gzip.compress(CONTENT[:30_000]) + gzip.compress(CONTENT[30_000:]) + bytes(512)


@pytest.mark.slow
@given(st.lists(st.tuples(st.integers(0, len(CONTENT) + 100), st.integers(0, 5000)), max_size=20))
def test_readers_sharing_an_index_seek_correctly(reads: list[tuple[int, int]]) -> None:
    index = GzipIndex(spacing=1000)
    streams = [
        io.BufferedReader(SeekableGzipReader("f", io.BytesIO(COMPRESSED), 10**9, index)) for _ in range(2)
    ]
    for number, (offset, length) in enumerate(reads):
        stream = streams[number % 2]
        assert stream.seek(offset) == min(offset, len(CONTENT))
        assert stream.read(length) == CONTENT[offset : offset + length]
    for stream in streams:
        stream.seek(0)
        assert stream.read() == CONTENT


def test_checkpoints_are_thinned_at_the_limit() -> None:
    index = GzipIndex(spacing=100)
    stream = SeekableGzipReader("f", io.BytesIO(COMPRESSED), 10**9, index)
    while stream.read(100):
        pass
    assert MAX_CHECKPOINTS // 2 <= len(index.checkpoints) <= MAX_CHECKPOINTS
    assert index.spacing > 100


@pytest.mark.parametrize("length", [1, 9, 15, 1000, pytest.param(len(COMPRESSED) - 600, id="near-end")])
def test_truncated_input_raises_eof_error(length: int, golden) -> None:
    stream = SeekableGzipReader("f", io.BytesIO(COMPRESSED[:length]), 10**9)
    with pytest.raises(EOFError) as error:
        stream.readall()
    golden(error.value)


def test_output_is_limited(golden) -> None:
    assert SeekableGzipReader("f", io.BytesIO(b""), 10).readall() == b""
    assert SeekableGzipReader("f", io.BytesIO(gzip.compress(b"")), 10).readall() == b""
    assert SeekableGzipReader("f", io.BytesIO(gzip.compress(bytes(10))), 10).readall() == bytes(10)
    with pytest.raises(UnreadableError) as error:
        SeekableGzipReader("f", io.BytesIO(gzip.compress(bytes(11))), 10).readall()
    golden(error.value)
