"""Builders for transaction logs and snapshots, independent of the readers under test."""

from __future__ import annotations

import tracemalloc
from struct import pack
from typing import TYPE_CHECKING
from zlib import adler32

import cramjam
from hypothesis import strategies as st

from zabcheck.formats.streams.source import source_from_bytes
from zabcheck.traces.event import Base, Record
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from zabcheck.formats.streams.source import Source

# A session of server 255, unsigned as in events.
SESSION = 0xFF00_0035_3874_0005
ACL = pack(">ii5si6s", 31, 5, b"world", 6, b"anyone")
DIGEST = pack(">iq", 2, -77)


def text(content: str | bytes | None) -> bytes:
    """Encode a Jute string or buffer."""
    if content is None:
        return pack(">i", -1)
    data = content.encode() if isinstance(content, str) else content
    return pack(">i", len(data)) + data


def vector(*items: bytes) -> bytes:
    """Encode a Jute vector."""
    return pack(">i", len(items)) + b"".join(items)


def payload(
    zxid: int, kind: int = 5, body: bytes | None = None, digest: bytes = DIGEST, cxid: int = 3
) -> bytes:
    """Encode a transaction with its header and digest. The default is a setData."""
    if body is None:
        body = text("/a") + text(b"value") + pack(">i", 7)
    return pack(">QiQqi", SESSION, cxid, zxid, 1_700_000_000_500, kind) + body + digest


def record(content: bytes, *, checksum: int | None = None, end: bytes = b"B") -> bytes:
    """Frame a transaction as a log record: checksum, length, content and end marker."""
    return pack(">Qi", adler32(content) if checksum is None else checksum, len(content)) + content + end


def log(*records: bytes, zeros: int = 100) -> bytes:
    """Encode a transaction log file, padded with zeros as by preallocation."""
    return b"ZKLG" + pack(">iq", 2, 0) + b"".join(records) + bytes(zeros)


def log_of(*zxids: int) -> bytes:
    """Encode a transaction log file with one setData per zxid."""
    return log(*(record(payload(zxid)) for zxid in zxids))


def compress_with_snappy(content: bytes) -> bytes:
    """Encode a stream of snappy-java, with one block."""
    block = bytes(cramjam.snappy.compress_raw(content))
    return b"\x82SNAPPY\0" + pack(">iii", 1, 1, len(block)) + block


def node(path: str, data: bytes | None, zxid: int = 1, owner: int = 0) -> bytes:
    """Encode a znode of a snapshot."""
    stat = pack(">QQqqiiiQQ", zxid, zxid + 1, 5, 6, 1, 2, 3, owner, zxid + 2)
    return text(path) + text(data) + pack(">q", -1) + stat


def sealed(content: bytes) -> bytes:
    """Append the checksum and the marker that end a section of a snapshot."""
    return content + pack(">Q", adler32(content)) + text("/")


def tree(*nodes: bytes, sessions: tuple[int, ...] = (SESSION,)) -> bytes:
    """Encode a snapshot's header, sessions, ACLs and znodes."""
    return (
        b"ZKSN"
        + pack(">iq", 2, -1)
        + vector(*(pack(">Qi", session, 4000) for session in sessions))
        + vector(pack(">q", 1) + vector(ACL))
        + b"".join(nodes)
        + text("/")
    )


def snapshot(*nodes: bytes, digest_zxid: int | None = 9, last_zxid: int | None = None) -> bytes:
    content = sealed(tree(*(nodes or (node("", b""), node("/a", b"value")))))
    if digest_zxid is not None:
        content = sealed(content + pack(">Qiq", digest_zxid, 2, -77))
    if last_zxid is not None:
        content = sealed(content + pack(">Q", last_zxid))
    return content


def events(read: Callable[[Source, Track], Iterable[Base]], name: str, data: bytes) -> list[Base]:
    """Return the events that a reader yields for a file, after checking their track and numbering."""
    items = list(read(source_from_bytes(name, data), Track("s1/disk", 1)))
    assert [event.seq for event in items] == list(range(len(items)))
    assert {(event.track, event.server) for event in items} <= {("s1/disk", 1)}
    return items


def kinds(items: Iterable[object]) -> list[str]:
    return [type(item).__name__ for item in items]


def zxids(items: Iterable[object]) -> list[int]:
    return [item.zxid for item in items if isinstance(item, Record)]


def memory_of(action: Callable[[], object]) -> int:
    """Return the peak memory that an action allocates, in bytes."""
    tracemalloc.start()
    try:
        action()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@st.composite
def damaged(draw: st.DrawFn, *files: bytes) -> bytes:
    """Generate one of the files with bytes changed, deleted, inserted or truncated, or else arbitrary bytes."""
    if draw(st.integers(0, 9)) == 0:
        return draw(st.binary(max_size=200))
    data = bytearray(draw(st.sampled_from(files)))
    for _ in range(draw(st.integers(1, 4))):
        offset = draw(st.integers(0, len(data)))
        match draw(st.sampled_from(("change", "number", "cut", "insert", "end"))):
            case "change":
                data[offset : offset + 1] = draw(st.binary(min_size=1, max_size=1))
            case "number":
                numbers = (-(2**31), -2, -1, 0, 1, 2, 0x7FFFFFFF, 0x100000, 0x4000000)
                data[offset : offset + 4] = pack(">i", draw(st.sampled_from(numbers)))
            case "cut":
                del data[offset : offset + draw(st.integers(1, 20))]
            case "insert":
                data[offset:offset] = draw(st.binary(max_size=20))
            case "end":
                del data[offset:]
    return bytes(data)


def cut(data: bytes) -> Iterator[bytes]:
    """Yield every proper prefix of ``data``."""
    return (data[:length] for length in range(len(data)))
