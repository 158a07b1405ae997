"""The snapshot file format (``snapshot.<zxid>``, optionally ``.gz`` or ``.snappy``), read in constant memory.

A snapshot contains a header, the sessions, the ACL cache and the nodes, terminated by the path ``/``
(``FileSnap.serialize``, ``SerializeUtils.serializeSnapshot``, ``DataTree.serialize``). Up to three *seals* follow,
each a checksum of all preceding bytes: after the tree, after the tree's digest and, since 3.9, after the last zxid.
A snapshot without a digest needs only the first.

The reader does not verify the digest or that every node has a parent. Snapshots may be *fuzzy*: transactions are
applied while one is written, so a node may be newer than the zxid in the file name.
"""

from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats import jute
from zabcheck.formats.errors import UncaughtError, UnreadableError
from zabcheck.formats.jute import DEFAULT_LENGTH_LIMIT, JuteReader
from zabcheck.formats.streams import snappy

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source


MAGIC = b"ZKSN"
# Magic, version (ignored), database id.
FILE_HEADER = Struct(">4siq")

HEADER_BYTES = FILE_HEADER.pack(MAGIC, 2, -1)

END_OF_NODES = jute.encode_string("/")

_SESSION = Struct(">qi")
STAT = Struct(">qqqqiiiqq")
# The ACL key and the Stat, which follow a node's data.
_NODE_TAIL_SIZE = 8 + STAT.size
_NODES_PER_READ = 256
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


# The encoded path, the data, and the encoded ACL key and Stat.
type EncodedNode = tuple[bytes, bytes | None, bytes]


def _reject_null(reader: JuteReader, subject: str) -> None:
    """Raise `UncaughtError` if the next vector or string is null."""
    if reader.fill(len(jute.NULL)) and reader.data.startswith(jute.NULL, reader.position):
        raise UncaughtError(reader.file, reader.offset, f"{subject} is null")


def _read_path(reader: JuteReader) -> bytes:
    _reject_null(reader, "a path")
    return reader.read_buffer() or b""


def read_sessions(reader: JuteReader) -> Iterator[tuple[int, int]]:
    """Yield (session id, timeout in milliseconds) for each entry of the session table."""
    for _ in range(reader.read_int()):
        yield reader.read_long(), reader.read_int()


def read_acl_cache(reader: JuteReader) -> Iterator[tuple[int, tuple[jute.Acl, ...]]]:
    """Yield (key, ACL) for each entry of the ACL cache (``ReferenceCountedACLCache.deserialize``)."""
    for _ in range(reader.read_int()):
        key = reader.read_long()
        _reject_null(reader, "an ACL")
        yield key, reader.read_acl()


def read_nodes(reader: JuteReader) -> Iterator[SnapshotNode]:
    """Yield the nodes, parents before children, and consume the terminator."""
    while (path := _read_path(reader)) != b"/":
        yield SnapshotNode(
            path.decode("utf-8", "replace"),
            reader.read_buffer(),
            reader.read_long(),
            StatPersisted(*reader.unpack(STAT)),
        )


def read_adjacent_nodes(
    reader: JuteReader, max_count: int, last_paths: Container[bytes] = ()
) -> list[EncodedNode]:
    """Read the next node and those that follow it in the buffer, up to one of ``last_paths``.

    After the last node, consume the terminator and return an empty list.
    """
    if (path := _read_path(reader)) == b"/":
        return []
    data = reader.read_buffer()
    start = reader.skip(_NODE_TAIL_SIZE)
    buffer, position = reader.data, reader.position
    nodes = [(path, data, buffer[start:position])]
    unpack, limit = _LENGTH.unpack_from, len(buffer) - _NODE_TAIL_SIZE
    for _ in range(max_count - 1):
        # A path of one byte is the terminator.
        if path in last_paths or position >= limit or (length := unpack(buffer, position)[0]) <= 1:
            break
        data_start = position + length + 8
        if data_start > limit:
            break
        size = unpack(buffer, data_start - 4)[0]
        tail_start = data_start if size == -1 else data_start + size
        if not data_start <= tail_start <= limit:
            break
        path, position = buffer[position + 4 : data_start - 4], tail_start + _NODE_TAIL_SIZE
        nodes.append(
            (path, None if size == -1 else buffer[data_start:tail_start], buffer[tail_start:position])
        )
    reader.position = position
    return nodes


def read_encoded_nodes(
    reader: JuteReader, consume: Callable[[bytes, int], int] | None = None
) -> Iterator[EncodedNode]:
    """Like `read_nodes`, but faster.

    After each node that is yielded, ``consume`` may take any number of the following ones, which are then not yielded.
    It gets the buffer and the position in it, and returns the new position.
    """
    while nodes := read_adjacent_nodes(reader, 1 if consume else _NODES_PER_READ):
        yield from nodes
        if consume:
            reader.position = consume(reader.data, reader.position)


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


def check_seal(reader: JuteReader, *, is_compressed: bool = False) -> None:
    """Consume a seal; raise `UnreadableError` unless it matches the checksum of all preceding bytes."""
    checksum = reader.compute_checksum()
    if reader.read_long() != checksum:
        raise reader.make_error("checksum mismatch", back=8)
    if reader.read_buffer() != b"/" and not is_compressed:  # see `looks_finished`
        raise reader.make_error("the snapshot's end marker is missing")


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


def read_trailer(reader: JuteReader, *, is_compressed: bool = False) -> SnapshotTrailer:
    """Read the seals, digest and last zxid; raise `UnreadableError` where ZooKeeper would not load the snapshot.

    Depending on the release and its settings, the digest or the last zxid may be absent. An uncompressed file must
    end like a seal (see `looks_finished`). A compressed one may end in any way after its last section.
    """
    has_ended = False

    def has_bytes(size: int) -> bool:
        nonlocal has_ended
        if not is_compressed:
            return reader.fill(size + _SEAL.size) >= size + _SEAL.size
        try:
            has_ended = has_ended or reader.fill(size) < size
        except UnreadableError:
            has_ended = True
        return not has_ended

    check_seal(reader, is_compressed=is_compressed)
    digest_zxid = digest = last_zxid = unknown_offset = None
    # With its seal, the last zxid is longer than a digest, which a server omits with digest.enabled=false.
    sealed_size = _LAST_ZXID.size + _SEAL.size
    if has_bytes(_DIGEST.size) and reader.fill(sealed_size + 1) != sealed_size:
        zxid, version, value = reader.unpack(_DIGEST)
        # Before version 2 the digest was a hexadecimal string, so ZooKeeper takes its upper half for a length.
        if version < 2 and 0 <= (length := value >> 32) <= DEFAULT_LENGTH_LIMIT:
            if length <= 4 + reader.fill(length):
                raise UncaughtError(reader.file, reader.offset - _DIGEST.size, "invalid digest version")
            reader.position = max(
                reader.position, len(reader.data) - len(END_OF_NODES)
            )  # as if it had no digest
        else:
            check_seal(reader, is_compressed=is_compressed)
            if zxid:  # 0 if no transaction had been applied
                digest_zxid, digest = zxid, value
    if has_bytes(_LAST_ZXID.size):
        (last_zxid,) = reader.unpack(_LAST_ZXID)
        check_seal(reader, is_compressed=is_compressed)
    if not is_compressed and reader.fill(1):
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
        # See `JuteReader`.
        self.on_refill: Callable[[], None] | None = None

    def __iter__(self) -> Iterator[SnapshotNode]:
        return self.read_with(read_nodes)

    def read_encoded(self, consume: Callable[[bytes, int], int] | None = None) -> Iterator[EncodedNode]:
        """Yield the nodes as `read_encoded_nodes` does."""
        return self.read_with(lambda reader: read_encoded_nodes(reader, consume))

    @contextmanager
    def open_body(self) -> Iterator[JuteReader]:
        """Check the header and provide a reader for the sessions, ACLs and nodes. On exit, check the trailer."""
        with self.source.open() as stream:
            # A buffer would read ahead, and fail at damage beyond the end that ZooKeeper never sees.
            is_compressed = self.source.basename.lower().endswith((".gz", ".snappy"))
            raw = getattr(stream, "raw", stream) if is_compressed else stream
            reader = JuteReader(self.source.name, stream=raw, on_refill=self.on_refill)
            check_header(reader)
            yield reader
            self.trailer = read_trailer(reader, is_compressed=is_compressed)

    def read_with[T](self, read_body: Callable[[JuteReader], Iterator[T]]) -> Iterator[T]:
        """Yield what ``read_body`` makes of the nodes. It must consume their terminator."""
        with self.open_body() as reader:
            self.sessions.update(read_sessions(reader))
            self.acls.update(read_acl_cache(reader))
            yield from read_body(reader)


def looks_finished(source: Source) -> bool:
    """Return whether ZooKeeper tries to load a snapshot file (``SnapStream.isValidSnapshot``).

    It checks only the magic number of a compressed file, and the end marker of another.
    """
    suffix, tail, size = source.basename.lower().rpartition(".")[2], b"", 0
    with suppress(UnreadableError), source.open() as stream:
        if suffix == "snappy":
            return stream.read(len(snappy.MAGIC)) == snappy.MAGIC
        if suffix == "gz":
            return bool(stream.read(1))
        while chunk := stream.read(jute.CHUNK_SIZE):
            tail, size = (tail + chunk)[-len(END_OF_NODES) :], size + len(chunk)
    return size >= 2 * len(END_OF_NODES) and tail == END_OF_NODES


def open_snapshot(source: Source) -> SnapshotReader:
    """Return a reader for a snapshot file. A gzipped file is already decompressed by its `Source`."""
    is_snappy = source.basename.lower().endswith(".snappy")
    return SnapshotReader(snappy.decompress_source(source) if is_snappy else source)
