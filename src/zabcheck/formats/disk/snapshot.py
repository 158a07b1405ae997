"""The snapshot file format (``snapshot.<zxid>``, optionally ``.gz`` or ``.snappy``), read in constant memory.

A snapshot contains a header, the sessions, the ACL cache and the nodes, terminated by the path ``/``
(``FileSnap.serialize``, ``SerializeUtils.serializeSnapshot``, ``DataTree.serialize``). Up to three *seals* follow,
each a checksum of all preceding bytes: after the tree, after the tree's digest and, since 3.9, after the last zxid.
A snapshot without a digest needs only the first.

The reader does not verify the digest or that every node has a parent. Snapshots may be *fuzzy*: transactions are
applied while one is written, so a node may be newer than the zxid in the file name.
"""

from __future__ import annotations

from contextlib import contextmanager
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.streams import snappy

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from zabcheck.formats.streams.source import Source

T = TypeVar("T")

MAGIC = b"ZKSN"
# Magic, version (ignored), database id.
FILE_HEADER = Struct(">4siq")

HEADER_BYTES = FILE_HEADER.pack(MAGIC, 2, -1)

END_OF_NODES = jute.encode_string("/")

_SESSION = Struct(">qi")
STAT = Struct(">qqqqiiiqq")
# The ACL key and the Stat, which follow a node's data.
_NODE_TAIL_SIZE = 8 + STAT.size
_LENGTH = Struct(">i")
# Zxid, digest version, digest of the tree at that zxid.
_DIGEST = Struct(">Qiq")
# Adler-32 checksum, then the string "/".
_SEAL = Struct(">Qi1s")
_LAST_ZXID = Struct(">Q")


class StatPersisted(NamedTuple):
    """A znode's metadata, with the fields in on-disk order."""

    czxid: int
    mzxid: int
    ctime: int
    mtime: int
    version: int
    # Number of children ever created. Clients see a derived value that also counts deletions.
    cversion: int
    aversion: int
    # A session id, a container or TTL marker (EphemeralType), or 0.
    ephemeral_owner: int
    pzxid: int


class SnapshotNode(NamedTuple):
    """A znode as stored in a snapshot."""

    # Empty for the root.
    path: str
    data: bytes | None
    # Key into the snapshot's ACL cache.
    acl_key: int
    stat: StatPersisted


def read_sessions(reader: JuteReader) -> Iterator[tuple[int, int]]:
    """Yield (session id, timeout in milliseconds) for each entry of the session table."""
    for _ in range(reader.read_int()):
        yield reader.read_long(), reader.read_int()


def read_acl_cache(reader: JuteReader) -> Iterator[tuple[int, tuple[jute.Acl, ...]]]:
    """Yield (key, ACL) for each entry of the ACL cache (``ReferenceCountedACLCache.deserialize``)."""
    for _ in range(reader.read_int()):
        yield reader.read_long(), reader.read_acl()


def read_nodes(reader: JuteReader) -> Iterator[SnapshotNode]:
    """Yield the nodes, parents before children, and consume the terminator."""
    while (path := reader.read_string()) != "/":
        yield SnapshotNode(
            path, reader.read_buffer(), reader.read_long(), StatPersisted(*reader.unpack(STAT))
        )


def read_encoded_nodes(reader: JuteReader) -> Iterator[tuple[bytes, bytes | None, bytes]]:
    """Like `read_nodes`, but faster: yield the encoded path, the data, and the encoded ACL key and Stat."""
    unpack = _LENGTH.unpack_from
    while True:
        buffer, position = reader.data, reader.position
        limit = len(buffer) - _NODE_TAIL_SIZE
        # Fast path: nodes that are wholly buffered. A path of one byte is the terminator.
        while position < limit and (length := unpack(buffer, position)[0]) > 1:
            data_start = position + length + 8
            if data_start > limit:
                break
            size = unpack(buffer, data_start - 4)[0]
            tail_start = data_start if size == -1 else data_start + size
            if not data_start <= tail_start <= limit:
                break
            yield (
                buffer[position + 4 : data_start - 4],
                None if size == -1 else buffer[data_start:tail_start],
                buffer[tail_start : (position := tail_start + _NODE_TAIL_SIZE)],
            )
        reader.position = position
        if (path := reader.read_buffer() or b"") == b"/":
            return
        data = reader.read_buffer()
        start = reader.skip(_NODE_TAIL_SIZE)
        yield path, data, reader.data[start : start + _NODE_TAIL_SIZE]


def encode_sessions(timeouts: dict[int, int]) -> bytes:
    """Encode the session table from the timeouts by session id."""
    return jute.encode_vector([_SESSION.pack(*entry) for entry in timeouts.items()])


def encode_acl_entry(key: int, acl: tuple[jute.Acl, ...]) -> bytes:
    """Encode one entry of the ACL cache. The caller writes the number of entries first."""
    return jute.encode_long(key) + jute.encode_acl(acl)


def encode_node(node: SnapshotNode) -> bytes:
    """Encode one node. The caller writes `END_OF_NODES` after the last."""
    return (
        jute.encode_string(node.path)
        + jute.encode_buffer(node.data)
        + jute.encode_long(node.acl_key)
        + STAT.pack(*node.stat)
    )


def check_header(reader: JuteReader) -> None:
    """Consume the file header; raise `UnreadableError` if the magic number is wrong."""
    if reader.unpack(FILE_HEADER)[0] != MAGIC:
        raise reader.make_error("not a snapshot (the magic number ZKSN is missing)", back=FILE_HEADER.size)


def check_seal(reader: JuteReader) -> None:
    """Consume a seal; raise `UnreadableError` unless it matches the checksum of all preceding bytes."""
    checksum = reader.compute_checksum()
    if reader.unpack(_SEAL) != (checksum, 1, b"/"):
        raise reader.make_error("checksum mismatch", back=_SEAL.size)


def encode_seal(checksum: int) -> bytes:
    """Encode a seal from the Adler-32 checksum of all preceding bytes."""
    return _SEAL.pack(checksum, 1, b"/")


class SnapshotTrailer(NamedTuple):
    """The optional fields that follow the nodes of a snapshot."""

    digest_zxid: int | None = None
    digest: int | None = None
    last_zxid: int | None = None
    # Offset of trailing bytes that no known release writes.
    unknown_data_offset: int | None = None


def read_trailer(reader: JuteReader) -> SnapshotTrailer:
    """Read the seals, digest and last zxid; raise `UnreadableError` where ZooKeeper would skip the snapshot.

    Depending on the release and its settings, the digest or the last zxid may be absent. In every case the file
    must end like a seal (``SnapStream.isValidSnapshot``).
    """
    check_seal(reader)
    digest_zxid = digest = last_zxid = unknown_offset = None
    if reader.fill(_DIGEST.size + _SEAL.size) >= _DIGEST.size + _SEAL.size:
        zxid, _, value = reader.unpack(_DIGEST)
        check_seal(reader)
        if zxid:  # 0 if no transaction had been applied
            digest_zxid, digest = zxid, value
    if reader.fill(_LAST_ZXID.size + _SEAL.size) >= _LAST_ZXID.size + _SEAL.size:
        (last_zxid,) = reader.unpack(_LAST_ZXID)
        check_seal(reader)
    if reader.fill(1):
        unknown_offset, tail = reader.offset, b""
        while count := reader.fill(len(END_OF_NODES)):
            start = reader.skip(count)
            tail = (tail + reader.data[start : start + count])[-len(END_OF_NODES) :]
        if tail != END_OF_NODES:
            raise reader.make_error(
                "the snapshot's end marker is missing", back=reader.offset - unknown_offset
            )
    return SnapshotTrailer(digest_zxid, digest, last_zxid, unknown_offset)


class SnapshotReader:
    """An iterable over the nodes of a snapshot file.

    ``sessions`` and ``acls`` are filled before the first node is yielded, and ``trailer`` after the last. Corruption
    raises `UnreadableError`, possibly only after the last node, because the checksum follows the nodes.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        # Timeout in milliseconds by session id.
        self.sessions: dict[int, int] = {}
        self.acls: dict[int, tuple[jute.Acl, ...]] = {}
        self.trailer = SnapshotTrailer()

    def __iter__(self) -> Iterator[SnapshotNode]:
        return self._read(read_nodes)

    def read_encoded(self) -> Iterator[tuple[bytes, bytes | None, bytes]]:
        """Yield the nodes in the form of `read_encoded_nodes`."""
        return self._read(read_encoded_nodes)

    @contextmanager
    def open_body(self) -> Iterator[JuteReader]:
        """Check the header and provide a reader for the sessions, ACLs and nodes. On exit, check the trailer."""
        with self.source.open() as stream:
            reader = JuteReader(self.source.name, stream=stream)
            check_header(reader)
            yield reader
            self.trailer = read_trailer(reader)

    def _read(self, read_body: Callable[[JuteReader], Iterator[T]]) -> Iterator[T]:
        with self.open_body() as reader:
            self.sessions.update(read_sessions(reader))
            self.acls.update(read_acl_cache(reader))
            yield from read_body(reader)


def open_snapshot(source: Source) -> SnapshotReader:
    """Return a reader for a snapshot file. A gzipped file is already decompressed by its `Source`."""
    is_snappy = source.basename.lower().endswith(".snappy")
    return SnapshotReader(snappy.decompress_source(source) if is_snappy else source)
