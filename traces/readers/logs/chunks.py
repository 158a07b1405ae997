"""Reads a log file in chunks of whole lines, from its first line or from its last."""

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.streams.source import CHUNK_SIZE
from zabcheck.traces.readers.logs.json_layout import is_complete_json_line
from zabcheck.traces.readers.logs.lines import MAX_LINE_BYTES


def count_lines(text: bytes) -> int:
    """Return the number of newlines. `bytes.count` compares byte by byte, and takes twice as long."""
    return len(text) - len(text.replace(b"\n", b""))


def read_chunks(stream: Any) -> Iterator[bytes]:
    """Yield about `CHUNK_SIZE` bytes at a time. Only the last chunk may end within a line.

    A last line of complete JSON gets a line end. An overlong line may lose bytes beyond `MAX_LINE_BYTES`. The lines
    before a read error are still yielded.
    """
    parts, size = list[bytes](), 0
    try:
        while part := stream.read1(CHUNK_SIZE):
            size += len(part)
            if size < CHUNK_SIZE:
                parts.append(part)
            elif end := part.rfind(b"\n") + 1:
                yield b"".join([*parts, memoryview(part)[:end]])
                parts, size = [part[end:]], len(part) - end
            else:
                lines, newline, rest = b"".join([*parts, part]).rpartition(b"\n")
                yield lines + newline
                parts, size = [rest[:MAX_LINE_BYTES]], min(len(rest), MAX_LINE_BYTES)
    except UnreadableError:
        text = b"".join(parts)
        yield text[: text.rfind(b"\n") + 1]
        raise
    text = b"".join(parts)
    yield text + b"\n" if is_complete_json_line(text[text.rfind(b"\n") + 1 :]) else text


@contextmanager
def open_reversed(stream: Any) -> Iterator[tuple[int, Iterator[bytes]]]:
    """Yield a file's line count, and chunks of its lines from last to first. This may need a temporary copy."""
    if stream.seekable():
        yield _reverse(stream)
        return
    with tempfile.TemporaryFile() as copy:
        shutil.copyfileobj(stream, copy, CHUNK_SIZE)
        yield _reverse(copy)


def _reverse(file: Any) -> tuple[int, Iterator[bytes]]:
    file.seek(0)
    newlines, last = 0, b""
    for part in iter(partial(file.read, CHUNK_SIZE), b""):
        newlines, last = newlines + count_lines(part), part
    has_final_newline = last.endswith(b"\n")
    end = file.seek(0, os.SEEK_END) - has_final_newline
    return newlines + 1 - has_final_newline, _read_backwards(file, end)


def _read_backwards(file: Any, end: int) -> Iterator[bytes]:
    first = b""
    while end:
        start = file.seek(max(0, end - CHUNK_SIZE))
        first, *others = (file.read(end - start) + first[:MAX_LINE_BYTES]).split(b"\n")
        yield b"\n".join([*reversed(others), b""])
        end = start
    yield first and first + b"\n"
