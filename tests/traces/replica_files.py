"""Writes data directories with valid digests, from a plain model of the tree that shares no code with zabcheck's."""

from __future__ import annotations

from dataclasses import dataclass, replace
from struct import pack
from typing import TYPE_CHECKING
from zlib import crc32

from tests.java_values import COUNTERS, EPOCHS, SERVER_IDS, UPTIMES, VERSIONS, as_int, make_session_id
from tests.traces.zookeeper_files import log, record, sealed, text, vector

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path
    from random import Random

SESSIONS = (make_session_id(200), make_session_id(1))
CREATE_TYPES = {"create": 1, "create2": 15, "container": 19, "ttl": 21}
# The permissions of an ACL that no snapshot's table has, as if it were added after that was written.
LATE_ACL = 32


def encode_acl(permissions: int) -> bytes:
    return vector(pack(">i", permissions) + text("world") + text("anyone"))


@dataclass(frozen=True)
class Node:
    data: bytes = b""
    permissions: int = 31
    czxid: int = 0
    mzxid: int = 0
    version: int = 0
    cversion: int = 0
    aversion: int = 0
    owner: int = 0
    pzxid: int = 0
    ctime: int | None = None
    mtime: int | None = None

    @property
    def times(self) -> tuple[int, int]:
        """By default, the time of a transaction equals its zxid."""
        return self.ctime or self.czxid, self.mtime or self.mzxid


Tree = dict[str, Node]


def compute_digest(tree: Tree) -> int:
    return sum(
        crc32(
            path.encode()
            + n.data
            + pack(
                ">5q3iq",
                n.czxid,
                n.mzxid,
                n.pzxid,
                *n.times,
                n.version,
                n.cversion,
                n.aversion,
                n.owner,
            )
        )
        for path, n in tree.items()
        if not path.startswith("/zookeeper/")
    )


def get_parent(path: str) -> str:
    return path.rpartition("/")[0]


class Leader:
    """Generates a history, and keeps each transaction and the tree after it by zxid. The root's path is empty."""

    def __init__(self, *, has_digests: bool = True) -> None:
        self.tree: Tree = {
            path: Node() for path in ("", "/zookeeper", "/zookeeper/quota", "/zookeeper/config")
        }
        self.has_digests = has_digests
        self.zxid = 1 << 32
        self.trees = {0: dict(self.tree)}
        self.records: dict[int, bytes] = {}
        self.sessions = SESSIONS
        self.time: int | None = None  # of the next transaction, in ms; by default, its zxid

    def start_at_extremes(self, random: Random) -> None:
        """Continue as an ensemble with unusual server ids, whose zxids and versions are close to a boundary."""
        self.sessions = tuple(
            make_session_id(random.choice(SERVER_IDS), random.choice(UPTIMES), number) for number in (1, 2)
        )
        self.zxid = random.choice(EPOCHS) << 32 | random.choice(COUNTERS) + 1
        for path in ("/a", "/b"):
            version, cversion, aversion = random.choices(VERSIONS, k=3)
            self.tree[path] = Node(b"", 31, self.zxid, self.zxid, version, cversion, aversion, 0, self.zxid)
        self.trees[self.zxid] = dict(self.tree)

    def start_epoch(self, last_zxid: int) -> None:
        """Start the next epoch from the tree at ``last_zxid``. Later transactions stay in `records`."""
        self.tree, self.zxid = dict(self.trees[last_zxid]), (self.zxid >> 32) + 1 << 32

    def commit(
        self,
        operation: tuple[int, bytes],
        session: int = SESSIONS[0],
        cxid: int | None = None,
        delay: int = 0,
    ) -> int:
        """Log an operation that one of the methods below has applied, and return its zxid.

        A ``delay``, in milliseconds, is added to the time, which makes the digest wrong.
        """
        self.zxid += 1
        digest = pack(">iq", 2, compute_digest(self.tree)) if self.has_digests else b""
        cxid = as_int(self.zxid) if cxid is None else cxid
        header = pack(">qiqqi", session, cxid, self.zxid, (self.time or self.zxid) + delay, operation[0])
        self.records[self.zxid] = record(header + operation[1] + digest)
        self.trees[self.zxid] = dict(self.tree)
        return self.zxid

    def create(
        self, path: str, data: bytes = b"", kind: str = "create", session: int = 0
    ) -> tuple[int, bytes]:
        zxid, parent = self.zxid + 1, self.tree[get_parent(path)]
        owner = {"container": -(2**63), "ttl": -(2**56) | 5000}.get(kind, session)
        if (cversion := as_int(parent.cversion + 1)) > parent.cversion:  # ZooKeeper ignores an overflow
            self.tree[get_parent(path)] = replace(parent, cversion=cversion, pzxid=zxid)
        self.tree[path] = Node(
            data, czxid=zxid, mzxid=zxid, pzxid=zxid, owner=owner, ctime=self.time, mtime=self.time
        )
        flag = pack("?", bool(session)) if kind.startswith("create") else b""
        body = text(path) + text(data) + encode_acl(31) + flag + pack(">i", cversion)
        return CREATE_TYPES[kind], body + pack(">q", 5000) * (kind == "ttl")

    def delete(self, path: str) -> tuple[int, bytes]:
        del self.tree[path]
        self.tree[get_parent(path)] = replace(self.tree[get_parent(path)], pzxid=self.zxid + 1)
        return 2, text(path)

    def set_data(self, path: str, data: bytes) -> tuple[int, bytes]:
        node = self.tree[path]
        self.tree[path] = replace(
            node, data=data, mzxid=self.zxid + 1, mtime=self.time, version=as_int(node.version + 1)
        )
        return 5, text(path or "/") + text(data) + pack(">i", as_int(node.version + 1))

    def set_acl(self, path: str, permissions: int) -> tuple[int, bytes]:
        node = self.tree[path]
        self.tree[path] = replace(node, permissions=permissions, aversion=as_int(node.aversion + 1))
        return 7, text(path or "/") + encode_acl(permissions) + pack(">i", as_int(node.aversion + 1))

    def close_session(self, session: int) -> tuple[int, bytes]:
        paths = [path for path, node in self.tree.items() if node.owner == session]
        for path in paths:
            self.delete(path)
        return -11, vector(*map(text, paths)) if self.has_digests else b""

    def write_randomly(self, random: Random, count: int) -> list[int]:
        """Commit ``count`` transactions of all types on a few paths, and return their zxids."""
        zxids = []
        for _ in range(count):
            session, choice = random.choice(self.sessions), random.randrange(12)
            if choice == 0:
                operation = self.close_session(session)
            elif choice == 1:
                operation = self.set_acl(random.choice(self._list_paths()), random.randint(1, 31))
            elif choice == 2:
                failed = [(2, text(random.choice(self._list_paths()) or "/")), (-1, pack(">i", -101))]
                operation = encode_multi(failed)
            elif choice == 3:
                operation = encode_multi([self._change_randomly(random, session) for _ in range(3)])
            else:
                operation = self._change_randomly(random, session)
            zxids.append(self.commit(operation, session))
        return zxids

    def _list_paths(self) -> list[str]:
        return [path for path in self.tree if not path.startswith("/zookeeper")]

    def _change_randomly(self, random: Random, session: int) -> tuple[int, bytes]:
        parents = [
            path
            for path in self._list_paths()
            if self.tree[path].owner not in self.sessions and path.count("/") < 3
        ]
        path, data = f"{random.choice(parents)}/{random.choice('ab')}", random.randbytes(random.randrange(4))
        if path not in self.tree:
            # TTL znodes require extendedTypesEnabled, which forbids the server id 255.
            has_server_255 = any(other >> 56 == -1 for other in self.sessions)
            kind = random.choice([kind for kind in CREATE_TYPES if kind != "ttl" or not has_server_255])
            is_ephemeral = kind.startswith("create") and random.random() < 0.4
            return self.create(path, data, kind, session * is_ephemeral)
        if random.random() < 0.7 and not any(get_parent(other) == path for other in self.tree):
            return self.delete(path)
        return self.set_data(random.choice([path, get_parent(path)]), data)

    def copy_fuzzily(self, random: Random, zxids: list[int]) -> Tree:
        """Traverse the tree as ``DataTree.serialize`` does, while it advances through ``zxids``."""
        copy, stack, position = {}, [""], 0
        while stack:
            position = min(position + random.randrange(4), len(zxids) - 1)
            tree, path = self.trees[zxids[position]], stack.pop()
            if path in tree:
                copy[path] = tree[path]
                stack += [other for other in tree if other and get_parent(other) == path]
        return copy

    def write_log(self, home: Path, zxids: Iterable[int]) -> None:
        if zxids := list(zxids):
            write_file(home, f"log.{zxids[0]:x}", log(*(self.records[zxid] for zxid in zxids)))

    def write_snapshot(self, home: Path, zxid: int, tree: Tree | None = None, end: int | None = None) -> Path:
        """Write the snapshot at ``zxid``, or ``tree`` in its place. A fuzzy one has the digest at ``end``."""
        tree = self.trees[zxid] if tree is None else tree
        digest = (zxid, compute_digest(tree)) if end is None else (end, compute_digest(self.trees[end]))
        return write_file(
            home, f"snapshot.{zxid:x}", encode_snapshot(tree, digest if self.has_digests else None)
        )


def encode_multi(operations: list[tuple[int, bytes]]) -> tuple[int, bytes]:
    return 14, vector(*(pack(">i", kind) + text(body) for kind, body in operations))


def encode_snapshot(tree: Tree, digest: tuple[int, int] | None, sessions: Iterable[int] = ()) -> bytes:
    """Encode a snapshot with an optional (zxid, digest). The key of an ACL is its permissions."""
    keys = {node.permissions for node in tree.values()} - {LATE_ACL}
    acls = vector(*(pack(">q", key) + encode_acl(key) for key in keys))
    nodes = (
        text(path)
        + text(n.data)
        + pack(">5q", n.permissions, n.czxid, n.mzxid, *n.times)
        + pack(">3i2q", n.version, n.cversion, n.aversion, n.owner, n.pzxid)
        for path, n in sorted(tree.items())
    )
    timeouts = vector(*(pack(">qi", session, 4000) for session in sessions))
    content = sealed(b"ZKSN" + pack(">iq", 2, -1) + timeouts + acls + b"".join(nodes) + text("/"))
    return content if digest is None else sealed(content + pack(">qiq", digest[0], 2, digest[1]))


def write_file(home: Path, name: str, content: bytes) -> Path:
    path = home / "version-2" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    return path
