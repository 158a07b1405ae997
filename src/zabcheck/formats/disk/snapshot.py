"""A snapshot of ZooKeeper's tree, ``snapshot.<zxid>`` with ``.gz`` or without; read in constant memory.

In order (``FileSnap.serialize``, ``SerializeUtils.serializeSnapshot``, ``DataTree.serialize``): header, sessions,
permissions, nodes and a path ``/`` that ends them; then up to three seals, each the checksum of all before it: over
the tree, over the digest of the tree, and from 3.9 on over the last zxid. Without a digest, one seal is enough.

Not compared: the digest with the tree, and that every node has a parent. Snapshots may be *fuzzy*: transactions
go on while one is written, so a node may be newer than the zxid in the name.
"""

from __future__ import annotations

from struct import Struct
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.formats.streams.source import Source

MAGIC = b"ZKSN"
FILE_HEADER = Struct(">4siq")
"""Magic, version (not looked at), id of the database."""

HEADER_BYTES = FILE_HEADER.pack(MAGIC, 2, -1)
"""The header that a server writes."""

END_OF_NODES = jute.encode_string("/")

_SESSION = Struct(">qi")
_STAT = Struct(">qqqqiiiqq")
_DIGEST = Struct(">Qiq")
"""Zxid, version, and the digest of the tree at that zxid."""
_SEAL = Struct(">Qi1s")
"""Adler-32 and the path ``/``."""
_LAST_ZXID = Struct(">Q")


class StatPersisted(NamedTuple):
    """The numbers of a node, in their order on the disk (``StatPersisted``)."""

    czxid: int
    mzxid: int
    ctime: int
    mtime: int
    version: int
    cversion: int
    """the number of children ever created; clients are shown how often the children changed"""
    aversion: int
    ephemeral_owner: int
    """a session, or what marks a container or a time to live (``EphemeralType``), or 0"""
    pzxid: int


class SnapshotNode(NamedTuple):
    """A node of the tree, as a snapshot has it."""

    path: str
    """the root is the empty text"""
    data: bytes | None
    acl_key: int
    """of its permissions"""
    stat: StatPersisted


def read_sessions(cursor: JuteReader) -> Iterator[tuple[int, int]]:
    """Sessions with their time-outs in milliseconds."""
    for _ in range(cursor.read_int()):
        yield cursor.read_long(), cursor.read_int()


def read_acl_cache(cursor: JuteReader) -> Iterator[tuple[int, tuple[jute.Acl, ...]]]:
    """Permissions with the keys that nodes have for them (``ReferenceCountedACLCache.deserialize``)."""
    for _ in range(cursor.read_int()):
        yield cursor.read_long(), cursor.read_acl()


def read_nodes(cursor: JuteReader) -> Iterator[SnapshotNode]:
    """The nodes, parents before their children."""
    while (path := cursor.read_string()) != "/":
        yield SnapshotNode(
            path, cursor.read_buffer(), cursor.read_long(), StatPersisted(*cursor.unpack(_STAT))
        )


def encode_sessions(timeouts: dict[int, int]) -> bytes:
    """The bytes that `read_sessions` reads."""
    return jute.encode_vector([_SESSION.pack(*each) for each in timeouts.items()])


def encode_acl_entry(key: int, acl: tuple[jute.Acl, ...]) -> bytes:
    """One entry of those that `read_permissions` reads; their number is in front of them."""
    return jute.encode_long(key) + jute.encode_acl(acl)


def encode_node(found: SnapshotNode) -> bytes:
    """One of the nodes that `read_nodes` reads; `END_OF_NODES` is behind them."""
    return (
        jute.encode_string(found.path)
        + jute.encode_buffer(found.data)
        + jute.encode_long(found.acl_key)
        + _STAT.pack(*found.stat)
    )


def check_header(cursor: JuteReader) -> None:
    """A refusal unless a snapshot begins here."""
    if cursor.unpack(FILE_HEADER)[0] != MAGIC:
        raise cursor.make_error("this is no snapshot, which begins with ZKSN", back=FILE_HEADER.size)


def check_seal(cursor: JuteReader) -> None:
    """A refusal unless the checksum of all before it is here."""
    checksum = cursor.compute_checksum()
    if cursor.unpack(_SEAL) != (checksum, 1, b"/"):
        raise cursor.make_error("the checksum is wrong", back=_SEAL.size)


def encode_seal(checksum: int) -> bytes:
    """The end of a part whose Adler-32 this is."""
    return _SEAL.pack(checksum, 1, b"/")


class SnapshotTrailer(NamedTuple):
    """The parts behind the nodes of a whole snapshot."""

    digest_zxid: int | None = None
    digest: int | None = None
    last_zxid: int | None = None
    unknown_data_offset: int | None = None
    """the offset of bytes that no known release writes"""


def read_trailer(cursor: JuteReader) -> SnapshotTrailer:
    """All behind the nodes; damage is an `UnreadableError` where ZooKeeper passes a snapshot over.

    Older servers and settings leave out either of the later parts. Whatever is there, the last bytes of the file are
    those of a seal (``SnapStream.isValidSnapshot``).
    """
    check_seal(cursor)
    digest_zxid = digest = last_zxid = rest = None
    if cursor.fill(_DIGEST.size + _SEAL.size) >= _DIGEST.size + _SEAL.size:
        zxid, _, value = cursor.unpack(_DIGEST)
        check_seal(cursor)
        if zxid:  # 0: nothing was applied yet
            digest_zxid, digest = zxid, value
    if cursor.fill(_LAST_ZXID.size + _SEAL.size) >= _LAST_ZXID.size + _SEAL.size:
        (last_zxid,) = cursor.unpack(_LAST_ZXID)
        check_seal(cursor)
    if cursor.fill(1):
        rest, last = cursor.offset, b""
        while count := cursor.fill(len(END_OF_NODES)):
            at = cursor.skip(count)
            last = (last + cursor.data[at : at + count])[-len(END_OF_NODES) :]
        if last != END_OF_NODES:
            raise cursor.make_error("it does not end as a snapshot does", back=cursor.offset - rest)
    return SnapshotTrailer(digest_zxid, digest, last_zxid, rest)


class SnapshotReader:
    """The nodes of a snapshot, one after another; sessions are known with the first one, the ending after the last.

    Damage is an `UnreadableError`, perhaps only after the last node: the checksum is behind them.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        self.sessions: dict[int, int] = {}
        """with their time-outs in milliseconds"""
        self.trailer = SnapshotTrailer()

    def __iter__(self) -> Iterator[SnapshotNode]:
        with self.source.open() as stream:
            cursor = JuteReader(self.source.name, stream=stream)
            check_header(cursor)
            self.sessions.update(read_sessions(cursor))
            for _ in read_acl_cache(cursor):
                pass
            yield from read_nodes(cursor)
            self.trailer = read_trailer(cursor)
