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
from zabcheck.formats.jute import Cursor

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.formats.streams.source import Source

MAGIC = b"ZKSN"
FILE_HEADER = Struct(">4siq")
"""Magic, version (not looked at), id of the database."""

BEGINNING = FILE_HEADER.pack(MAGIC, 2, -1)
"""The header that a server writes."""

END_OF_NODES = jute.text("/")

_SESSION = Struct(">qi")
_STAT = Struct(">qqqqiiiqq")
_DIGEST = Struct(">Qiq")
"""Zxid, version, and the digest of the tree at that zxid."""
_SEAL = Struct(">Qi1s")
"""Adler-32 and the path ``/``."""
_LAST_ZXID = Struct(">Q")


class Stat(NamedTuple):
    """The numbers of a node, in their order on the disk (``StatPersisted``)."""

    czxid: int
    mzxid: int
    ctime: int
    mtime: int
    version: int
    cversion: int
    """the number of children ever created; clients are shown how often the children changed"""
    aversion: int
    owner: int
    """a session, or what marks a container or a time to live (``EphemeralType``), or 0"""
    pzxid: int


class StoredNode(NamedTuple):
    """A node of the tree, as a snapshot has it."""

    path: str
    """the root is the empty text"""
    data: bytes | None
    key: int
    """of its permissions"""
    stat: Stat


def read_sessions(cursor: Cursor) -> Iterator[tuple[int, int]]:
    """Sessions with their time-outs in milliseconds."""
    for _ in range(cursor.integer()):
        yield cursor.long(), cursor.integer()


def read_permissions(cursor: Cursor) -> Iterator[tuple[int, tuple[jute.Acl, ...]]]:
    """Permissions with the keys that nodes have for them (``ReferenceCountedACLCache.deserialize``)."""
    for _ in range(cursor.integer()):
        yield cursor.long(), cursor.acl()


def read_nodes(cursor: Cursor) -> Iterator[StoredNode]:
    """The nodes, parents before their children."""
    while (path := cursor.text()) != "/":
        yield StoredNode(path, cursor.buffer(), cursor.long(), Stat(*cursor.unpack(_STAT)))


def sessions(timeouts: dict[int, int]) -> bytes:
    """The bytes that `read_sessions` reads."""
    return jute.vector([_SESSION.pack(*each) for each in timeouts.items()])


def permissions(key: int, acl: tuple[jute.Acl, ...]) -> bytes:
    """One entry of those that `read_permissions` reads; their number is in front of them."""
    return jute.long(key) + jute.acl(acl)


def node(found: StoredNode) -> bytes:
    """One of the nodes that `read_nodes` reads; `END_OF_NODES` is behind them."""
    return jute.text(found.path) + jute.buffer(found.data) + jute.long(found.key) + _STAT.pack(*found.stat)


def check_header(cursor: Cursor) -> None:
    """A refusal unless a snapshot begins here."""
    if cursor.unpack(FILE_HEADER)[0] != MAGIC:
        raise cursor.wrong("this is no snapshot, which begins with ZKSN", back=FILE_HEADER.size)


def check_seal(cursor: Cursor) -> None:
    """A refusal unless the checksum of all before it is here."""
    checksum = cursor.checksum()
    if cursor.unpack(_SEAL) != (checksum, 1, b"/"):
        raise cursor.wrong("the checksum is wrong", back=_SEAL.size)


def seal(checksum: int) -> bytes:
    """The end of a part whose Adler-32 this is."""
    return _SEAL.pack(checksum, 1, b"/")


class Ending(NamedTuple):
    """The parts behind the nodes of a whole snapshot."""

    digest_zxid: int | None = None
    digest: int | None = None
    last_zxid: int | None = None
    rest: int | None = None
    """the offset of bytes that no known release writes"""


def read_ending(cursor: Cursor) -> Ending:
    """All behind the nodes; damage is an `UnreadableError` where ZooKeeper passes a snapshot over.

    Older servers and settings leave out either of the later parts. Whatever is there, the last bytes of the file are
    those of a seal (``SnapStream.isValidSnapshot``).
    """
    check_seal(cursor)
    digest_zxid = digest = last_zxid = rest = None
    if cursor.left(_DIGEST.size + _SEAL.size) >= _DIGEST.size + _SEAL.size:
        zxid, _, value = cursor.unpack(_DIGEST)
        check_seal(cursor)
        if zxid:  # 0: nothing was applied yet
            digest_zxid, digest = zxid, value
    if cursor.left(_LAST_ZXID.size + _SEAL.size) >= _LAST_ZXID.size + _SEAL.size:
        (last_zxid,) = cursor.unpack(_LAST_ZXID)
        check_seal(cursor)
    if cursor.left(1):
        rest, last = cursor.offset, b""
        while count := cursor.left(len(END_OF_NODES)):
            at = cursor.skip(count)
            last = (last + cursor.data[at : at + count])[-len(END_OF_NODES) :]
        if last != END_OF_NODES:
            raise cursor.wrong("it does not end as a snapshot does", back=cursor.offset - rest)
    return Ending(digest_zxid, digest, last_zxid, rest)


class Nodes:
    """The nodes of a snapshot, one after another; sessions are known with the first one, the ending after the last.

    Damage is an `UnreadableError`, perhaps only after the last node: the checksum is behind them.
    """

    def __init__(self, source: Source) -> None:
        self.source = source
        self.sessions: dict[int, int] = {}
        """with their time-outs in milliseconds"""
        self.ending = Ending()

    def __iter__(self) -> Iterator[StoredNode]:
        with self.source.open() as stream:
            cursor = Cursor(self.source.name, stream=stream)
            check_header(cursor)
            self.sessions.update(read_sessions(cursor))
            for _ in read_permissions(cursor):
                pass
            yield from read_nodes(cursor)
            self.ending = read_ending(cursor)
