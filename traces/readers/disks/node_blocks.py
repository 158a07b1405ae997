"""Decodes the znodes of a snapshot in blocks, and a block that several snapshots have in common only once.

Servers write their znodes in nearly the same order, so two snapshots have equal bytes between the znodes that changed
from one to the other. A block is looked up by the path of the znode before it. Decoding stops at such a path, so the
blocks line up again after a znode that only one snapshot has.
"""

from collections.abc import Callable, Iterator, Mapping
from struct import Struct
from typing import TYPE_CHECKING, NamedTuple
from zlib import crc32

from zabcheck.formats.config.config_string import CONFIG_NODE
from zabcheck.formats.data_tree import is_session_id
from zabcheck.formats.disk.snapshot import STAT, read_adjacent_nodes

if TYPE_CHECKING:
    from zabcheck.formats.disk.snapshot import EncodedNode
    from zabcheck.formats.jute import JuteReader

# In znodes. A longer block costs less per znode, but is more likely to contain a change.
BLOCK_LENGTH = 32
# Znodes below this path are not part of the digest.
SYSTEM_PREFIX = "/zookeeper/"

# A packed znode is its encoded Stat, the CRC-32 of its path and data, the data's length and the index of its ACL.
_PACKED = Struct(f">{STAT.size}sIII")
# The ACL key, mzxid, ephemeralOwner and pzxid of a znode in a snapshot.
_NEEDED_FIELDS = Struct(">q8xQ28xqQ")


class NodeBlock(NamedTuple):
    """A decoded run of consecutive znodes in a snapshot, with its partial digest."""

    packed: dict[str, bytes]
    # The parents that must precede the block.
    parents: list[str]
    # Pairs of a session and a path.
    ephemerals: list[tuple[int, str]]
    digest: int
    highest_zxid: int
    non_ascii_path_count: int
    # By key. Each snapshot has its own table of ACLs.
    acl_indexes: dict[int, int]
    last_path: bytes
    # The length and the 64-bit hash of the encoded znodes, unless they began in an earlier buffer.
    size: int
    hash: int | None


# By the encoded path of the preceding znode.
type KnownBlocks = dict[bytes, NodeBlock]


def read_blocks(
    reader: JuteReader, known: KnownBlocks, get_acl_index: Callable[[int], int]
) -> Iterator[NodeBlock]:
    """Yield the blocks of a snapshot, and add them to ``known``. ``get_acl_index`` takes a key of this snapshot."""
    previous_path = b"/"  # no znode has this path in a snapshot
    while True:
        block, start = known.get(previous_path), reader.offset
        if block and _is_next(block, reader, get_acl_index):
            reader.skip(block.size)
        elif nodes := read_adjacent_nodes(reader, BLOCK_LENGTH, known):
            encoded = reader.data[start - reader.start : reader.position] if start >= reader.start else b""
            similar = block.packed if block else {}
            block = known[previous_path] = _decode_block(nodes, encoded, similar, get_acl_index)
        else:
            return
        yield block
        previous_path = block.last_path


def _is_next(block: NodeBlock, reader: JuteReader, get_acl_index: Callable[[int], int]) -> bool:
    """Return whether the reader's buffer continues with the bytes of a block, and its keys have the same ACLs."""
    return hash(reader.data[reader.position : reader.position + block.size]) == block.hash and all(
        get_acl_index(key) == index for key, index in block.acl_indexes.items()
    )


def _decode_block(
    nodes: list[EncodedNode],
    encoded: bytes,
    similar: Mapping[str, bytes],
    get_acl_index: Callable[[int], int],
) -> NodeBlock:
    """Pack the znodes. Entries that equal those of ``similar`` share their memory."""
    packed: dict[str, bytes] = {}
    parents, ephemerals, acl_indexes = list[str](), list[tuple[int, str]](), dict[int, int]()
    digest = highest_zxid = non_ascii_path_count = 0
    checked_parent = None
    # This loop runs once per znode, so it decodes only the fields that it needs.
    for encoded_path, data, tail in nodes:
        path = encoded_path.decode("utf-8", "replace") or "/"
        is_digested = not path.startswith(SYSTEM_PREFIX)
        if not is_digested and path == CONFIG_NODE:
            continue
        if encoded_path and (parent := path.rpartition("/")[0]) != checked_parent:
            if (parent or "/") not in packed:
                parents.append(parent or "/")
            checked_parent = parent
        acl_key, mzxid, owner, pzxid = _NEEDED_FIELDS.unpack(tail)
        if acl_key not in acl_indexes:
            acl_indexes[acl_key] = get_acl_index(acl_key)
        data = data or b""  # noqa: PLW2901 - null and empty data have the same digest
        checksum = crc32(data, crc32(encoded_path))
        entry = _PACKED.pack(tail[8:], checksum, len(data), acl_indexes[acl_key])
        packed[path] = shared if (shared := similar.get(path)) == entry else entry
        if mzxid > highest_zxid or pzxid > highest_zxid:
            highest_zxid = max(mzxid, pzxid)
        if is_digested:
            digest += crc32(entry[:16] + entry[52:60] + entry[16:52], checksum)
        if owner and is_session_id(owner):
            ephemerals.append((owner, path))
        if not path.isascii():
            non_ascii_path_count += 1
    return NodeBlock(
        packed,
        parents,
        ephemerals,
        digest,
        highest_zxid,
        non_ascii_path_count,
        acl_indexes,
        last_path=nodes[-1][0],
        size=len(encoded),
        hash=hash(encoded) if encoded else None,
    )
