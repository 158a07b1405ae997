"""A minimal state machine, a flat map from path to data, that uses ZooKeeper's snapshot format."""

from __future__ import annotations

import struct
from typing import TYPE_CHECKING

from zabcheck.implementation.replication import Request, TxnEntry

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.formats.jute import JuteReader

SET_DATA = 5
STAT = b"\xff" * 8 + bytes(60)


def encode_buffer(data: bytes) -> bytes:
    """Encode a length-prefixed buffer."""
    return struct.pack(">i", len(data)) + data


def body(path: str, data: bytes) -> bytes:
    """Encode the body of a ``setData`` transaction."""
    return encode_buffer(path.encode()) + encode_buffer(data) + struct.pack(">i", 1)


def write(cxid: int, path: str = "/n", data: bytes = b"x", session: int = 0x100) -> Request:
    """Return a ``setData`` request."""
    return Request(session, cxid, SET_DATA, body(path, data))


class TinyStateMachine:
    """A `StateMachine` without sessions or ACLs, which records the applied transactions and completed syncs."""

    def __init__(self) -> None:
        self.last_zxid = 0
        self.nodes: dict[bytes, bytes] = {}
        self.syncs: list[tuple[int, int]] = []
        self.applied: list[tuple[int, TxnEntry]] = []

    def prepare(self, request: Request) -> TxnEntry:
        return TxnEntry(request.session, request.cxid, 1_700_000_000_000, request.type, request.body)

    def start_leading(self, *, epoch_zxid: int) -> None:
        pass

    def touch_session(self, session: int, timeout: int) -> bool:
        return False

    def set_session_owner(self, session: int, server: int) -> None:
        pass

    def collect_expiry_requests(self) -> list[Request]:
        return []

    def stop_leading(self) -> None:
        pass

    def apply(self, zxid: int, entry: TxnEntry) -> None:
        assert zxid > self.last_zxid
        self.last_zxid = zxid
        self.applied.append((zxid, entry))
        if entry.type == SET_DATA:
            (length,) = struct.unpack_from(">i", entry.body)
            path = entry.body[4 : 4 + length]
            (size,) = struct.unpack_from(">i", entry.body, 4 + length)
            self.nodes[path] = entry.body[8 + length : 8 + length + size]

    def serialize(self) -> Iterator[bytes]:
        nodes = {b"": b"", **self.nodes}
        return iter(
            [
                struct.pack(">ii", 0, 0),
                *(encode_buffer(path) + encode_buffer(data) + STAT for path, data in nodes.items()),
                encode_buffer(b"/"),
            ]
        )

    def deserialize(self, reader: JuteReader, zxid: int) -> None:
        self.nodes.clear()
        self.applied.clear()
        self.last_zxid = zxid
        for _ in range(reader.read_vector_length()):
            reader.skip(12)
        for _ in range(reader.read_vector_length()):
            reader.skip(8)
            for _ in range(reader.read_vector_length()):
                reader.skip(4)
                reader.read_buffer()
                reader.read_buffer()
        while (path := reader.read_buffer()) != b"/":
            data = reader.read_buffer()
            reader.skip(len(STAT))
            if path:
                self.nodes[path] = data or b""

    def complete_sync(self, session: int, cxid: int) -> None:
        self.syncs.append((session, cxid))
