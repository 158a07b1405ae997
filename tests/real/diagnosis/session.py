"""A client session with one server, which pipelines its requests, and the reading of data trees through it.

`KazooClient` does not fit: it cannot abandon a session or create containers and TTL znodes, and a server that has lost
transactions refuses it because of its last zxid. This client uses only kazoo's encoding.
"""

from __future__ import annotations

import socket
import struct
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from itertools import count
from typing import TYPE_CHECKING, Any, NamedTuple, Self

from kazoo.protocol.serialization import Close, Connect, GetACL, GetChildren, GetData, ReplyHeader, Sync

from tests.real.diagnosis.cluster import PROBE_SECONDS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from tests.real.diagnosis.cluster import Server

NO_SESSION = (0, bytes(16))
NO_NODE = -101
SESSION_MILLIS = 60_000
# The children of these znodes never change, so a tree omits them. The parent's Stat counts them.
BALLAST = ("/b", "/d")

Tree = dict[str, list]
"""By path, the data, the fields of the Stat and the ACL; or only the error with which a server refuses to read them."""


class SessionExpiredError(ConnectionError):
    pass


class Reply(NamedTuple):
    zxid: int
    error: int
    body: bytes


class Session:
    """Raises `OSError` when the connection ends. Leaving the context closes only the connection."""

    def __init__(self, server: Server, millis: int, credentials: tuple[int, bytes] = NO_SESSION) -> None:
        self._xids = count(1)
        with ExitStack() as cleanup:
            address = (server.ip, server.client_port)
            self._stream = cleanup.enter_context(socket.create_connection(address, timeout=PROBE_SECONDS))
            self._input = cleanup.enter_context(self._stream.makefile("rb"))
            self._send([Connect(0, 0, millis, *credentials, False).serialize()])
            response, _ = Connect.deserialize(self._receive(), 0)
            if response.time_out <= 0:
                raise SessionExpiredError
            self._cleanup = cleanup.pop_all()
        self.credentials = (response.session_id, response.passwd)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._cleanup.close()

    def exchange(self, requests: Sequence[Any]) -> Iterator[Reply]:
        """Send all requests at once, and yield their replies."""
        self._send([struct.pack(">ii", next(self._xids), each.type) + each.serialize() for each in requests])
        for _ in requests:
            message = self._receive()
            header, offset = ReplyHeader.deserialize(message, 0)
            yield Reply(header.zxid, header.err, message[offset:])

    def call(self, request: Any) -> Any:
        """Return the result of a request that can fail only with its session."""
        [reply] = self.exchange([request])
        if reply.error:
            raise ConnectionError(f"error {reply.error}")
        return request.deserialize(reply.body, 0)

    def end(self) -> None:
        list(self.exchange([Close]))

    def _send(self, messages: Sequence[bytes]) -> None:
        self._stream.sendall(b"".join(struct.pack(">i", len(message)) + message for message in messages))

    def _receive(self) -> bytes:
        return self._read_exactly(int.from_bytes(self._read_exactly(4)))

    def _read_exactly(self, size: int) -> bytes:
        if len(data := self._input.read(size)) < size:
            raise ConnectionError("closed by the server")
        return data


@contextmanager
def open_session(server: Server) -> Iterator[Session]:
    with Session(server, SESSION_MILLIS) as session:
        yield session
        session.end()


def read_znodes(session: Session, paths: Collection[str]) -> Tree:
    """Return those of the znodes that exist after a sync."""
    session.call(Sync("/"))
    # The root has only markers and fixed znodes as children, and their ACLs never change.
    requests = [GetData(path, None) for path in paths] + [GetACL(path) for path in paths if "/" in path[1:]]
    tree: Tree = {}
    for request, reply in zip(requests, session.exchange(requests), strict=True):
        if reply.error not in (0, NO_NODE):
            tree[request.path] = [f"error {reply.error}"]
        elif not reply.error and isinstance(request, GetData):
            data, stat = request.deserialize(reply.body, 0)
            tree[request.path] = [(data or b"").decode("latin-1"), *stat]
        elif not reply.error and request.path in tree:
            acl, _ = request.deserialize(reply.body, 0)
            tree[request.path].append(" ".join(f"{entry.perms}:{entry.id.id}" for entry in acl))
    return tree


def walk_tree(session: Session) -> Tree:
    tree: Tree = {}
    parents = ["/"]
    session.call(Sync("/"))
    while parents:
        replies = session.exchange([GetChildren(parent, None) for parent in parents])
        paths = [
            f"{parent.rstrip('/')}/{name}"
            for parent, reply in zip(parents, replies, strict=True)
            for name in ([] if reply.error else GetChildren.deserialize(reply.body, 0))
        ]
        level = read_znodes(session, [path for path in paths if path != "/zookeeper"])
        tree |= level
        # The tenth field of a Stat is numChildren.
        parents = [path for path, znode in level.items() if any(znode[10:11]) and path not in BALLAST]
    return tree


def read_trees(servers: Sequence[Server]) -> list[Tree]:
    """Return the tree outside ``/zookeeper`` that each server serves.

    Without any client, the leader still deletes ephemerals, containers and TTL znodes. The znodes that differ are
    therefore read again, until they are equal or no longer change.
    """
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        sessions = [stack.enter_context(open_session(server)) for server in servers]
        trees, previous = list(pool.map(walk_tree, sessions)), None
        while trees != previous:
            paths = {path for tree in trees for path in tree if any(t.get(path) != tree[path] for t in trees)}
            previous = trees
            trees = [
                {path: tree[path] for path in tree.keys() - paths} | read_znodes(session, paths)
                for session, tree in zip(sessions, trees, strict=True)
            ]
    return trees
