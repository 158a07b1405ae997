"""Answers to requests that change nothing, from the tree of the server that the client is connected to.

The half of ``FinalRequestProcessor.processRequest`` that is not about transactions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.acl import Identities, check_acl, is_allowed, redact_digests
from zabcheck.implementation.clients.opcodes import EventType, OpCode, Permission
from zabcheck.implementation.clients.paths import read_path
from zabcheck.implementation.clients.requests import MULTI_READ_OPCODES, Operation, ReadOperation, read_multi
from zabcheck.implementation.clients.watches import Watcher, WatchMode
from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.clients.tree import DataTree, Znode
    from zabcheck.model.zookeeper.catalog.client_behavior import Answers

_ADD_WATCH_MODES = {0: WatchMode.PERSISTENT, 1: WatchMode.RECURSIVE}
"""``ZooDefs.AddWatchModes``"""

_NO_MODE = WatchMode(0)
_MODES_BY_WATCHER_TYPE = {
    1: (_NO_MODE, WatchMode.STANDARD),
    2: (WatchMode.STANDARD, _NO_MODE),
    3: (WatchMode.ALL, WatchMode.ALL),
    4: (WatchMode.PERSISTENT, WatchMode.PERSISTENT),
    5: (WatchMode.RECURSIVE, _NO_MODE),
}
"""The modes of watches for data and for children that each ``Watcher.WatcherType`` names."""
_FIRST_PERSISTENT_WATCHER_TYPE = 4


class ReadRequestHandler:
    """The reads of one client."""

    def __init__(self, tree: DataTree, watcher: Watcher, answers: Answers) -> None:
        self._tree = tree
        self._behavior = answers
        self._watcher = watcher
        self.session = 0
        self.identities: Identities = ()
        """those that the request was sent with"""

    def handle(self, kind: int, body: bytes, identities: Identities) -> bytes:
        """The record of the answer; a `RefusedError` or `UnreadableError` if there is only a code."""
        self.identities = identities
        if kind not in _HANDLERS:
            raise KeeperError(ErrorCode.UNIMPLEMENTED)
        return _HANDLERS[kind](self, JuteReader("a request", body))

    def _get_readable_node(self, path: str) -> Znode:
        node = self._tree.get(path)
        check_acl(node.acl, Permission.READ, self.identities)
        return node

    def exists(self, cursor: JuteReader) -> bytes:
        """The ``Stat`` of a node; a watch may wait for it to appear."""
        path, watch = read_path(cursor), cursor.read_bool()
        if "\0" in path:
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        node = self._tree.nodes.get(path or "/")
        if node is not None and self._behavior.exists_needs_read:
            check_acl(node.acl, Permission.READ, self.identities)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return self._tree.get(path).encode_stat()

    def get_data(self, cursor: JuteReader) -> bytes:
        """Data and ``Stat``."""
        path, watch = read_path(cursor), cursor.read_bool()
        node = self._get_readable_node(path)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return jute.encode_buffer(node.data) + node.encode_stat()

    def get_children(self, cursor: JuteReader) -> bytes:
        """The names of the children."""
        path, watch = read_path(cursor), cursor.read_bool()
        node = self._get_readable_node(path)
        if watch:
            self._tree.child_watches.add(path, self._watcher)
        return jute.encode_strings(node.children)

    def get_children_with_stat(self, cursor: JuteReader) -> bytes:
        """The names of the children, and the ``Stat``."""
        at = cursor.at
        path = read_path(cursor)
        cursor.at = at
        return self.get_children(cursor) + self._tree.get(path).encode_stat()

    def get_all_children_number(self, cursor: JuteReader) -> bytes:
        """The number of nodes below one."""
        path = read_path(cursor)
        self._get_readable_node(path)
        if path == "/":
            return jute.encode_int(len(self._tree.nodes) - 1)
        return jute.encode_int(sum(name.startswith(f"{path}/") for name in self._tree.nodes))

    def get_acl(self, cursor: JuteReader) -> bytes:
        """Permissions and ``Stat``."""
        node = self._tree.get(read_path(cursor))
        check_acl(node.acl, Permission.READ | Permission.ADMIN, self.identities)
        shown = (
            node.acl if is_allowed(node.acl, Permission.ADMIN, self.identities) else redact_digests(node.acl)
        )
        return jute.encode_acl(shown) + node.encode_stat()

    def get_ephemerals(self, cursor: JuteReader) -> bytes:
        """The client's own ephemeral nodes below a path."""
        prefix = cursor.read_string()
        own = self._tree.ephemerals.get(self.session, {})
        return jute.encode_strings(
            [path for path in own if prefix.strip() in ("", "/") or path.startswith(prefix)]
        )

    def who_am_i(self, _: JuteReader) -> bytes:
        """The client's identities, without secrets (``AuthUtil.getClientInfos``)."""
        return jute.encode_vector(
            [
                jute.encode_string(scheme)
                + jute.encode_string(name.partition(":")[0] if scheme == "digest" else name)
                for scheme, name in self.identities
            ]
        )

    def multi_read(self, cursor: JuteReader) -> bytes:
        """Several reads at once, each with its own success."""
        found = []
        for kind, part in read_multi(cursor, MULTI_READ_OPCODES):
            try:
                found.append(encode_multi_header(kind) + self._read_operation(kind, part))
            except KeeperError as error:
                found.append(encode_error_result(error.code))
        return b"".join(found) + END_OF_RESULTS

    def _read_operation(self, kind: int, part: Operation) -> bytes:
        if not isinstance(part, ReadOperation):
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        node = self._get_readable_node(part.path)
        if kind == OpCode.GET_CHILDREN:
            return jute.encode_strings(node.children)
        return jute.encode_buffer(node.data) + node.encode_stat()

    def set_watches(self, cursor: JuteReader) -> bytes:
        """Go on watching after a change of the server; what was missed is told (``DataTree.setWatches``)."""
        self._restore_watches(cursor.read_long(), *(_read_strings(cursor) for _ in range(3)))
        return b""

    def set_watches2(self, cursor: JuteReader) -> bytes:
        """Go on watching like `set_watches`, with persistent watches too."""
        zxid = cursor.read_long()
        *lists, persistent, recursive = (_read_strings(cursor) for _ in range(5))
        self._restore_watches(zxid, *lists)
        for path in persistent:
            self._add_persistent_watch(path, WatchMode.PERSISTENT)
        for path in recursive:
            self._add_persistent_watch(path, WatchMode.RECURSIVE)
        return b""

    def _add_persistent_watch(self, path: str, mode: WatchMode) -> None:
        self._tree.data_watches.add(path, self._watcher, mode)
        if mode is WatchMode.PERSISTENT or not self._behavior.watches_keep_modes:
            self._tree.child_watches.add(path, self._watcher, mode)

    def _restore_watches(self, zxid: int, data: list[str], exist: list[str], child: list[str]) -> None:
        tree, nodes = self._tree, self._tree.nodes
        for path in data:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(EventType.DELETED, path, ())
            elif node.stat.mzxid > zxid:
                self._watcher.notify(EventType.DATA_CHANGED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in exist:
            if (node := nodes.get(path or "/")) is not None:
                self._watcher.notify(EventType.CREATED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in child:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(EventType.DELETED, path, ())
            elif node.stat.pzxid > zxid:
                self._watcher.notify(EventType.CHILDREN_CHANGED, path, ())
            else:
                tree.child_watches.add(path, self._watcher)

    def add_watch(self, cursor: JuteReader) -> bytes:
        """Watch until told otherwise."""
        path, mode = read_path(cursor), _ADD_WATCH_MODES.get(cursor.read_int())
        if mode is None:
            raise cursor.make_error("no such mode of a watch", back=4)
        self._add_persistent_watch(path, mode)
        return jute.encode_int(ErrorCode.OK)

    def remove_watches(self, cursor: JuteReader) -> bytes:
        """Watch no more."""
        path, data, child = self._read_watch_selector(cursor)
        removed = self._tree.data_watches.remove(path, self._watcher, data)
        if not self._tree.child_watches.remove(path, self._watcher, child) and not removed:
            raise KeeperError(ErrorCode.NO_WATCHER)
        return b""

    def check_watches(self, cursor: JuteReader) -> bytes:
        """Refuse if there is no such watch."""
        path, data, child = self._read_watch_selector(cursor)
        has = self._tree.data_watches.contains(path, self._watcher, data)
        if not has and not self._tree.child_watches.contains(path, self._watcher, child):
            raise KeeperError(ErrorCode.NO_WATCHER)
        return b""

    def _read_watch_selector(self, cursor: JuteReader) -> tuple[str, WatchMode, WatchMode]:
        path, kind = read_path(cursor), cursor.read_int()
        if kind not in _MODES_BY_WATCHER_TYPE or (
            kind >= _FIRST_PERSISTENT_WATCHER_TYPE and not self._behavior.watches_keep_modes
        ):
            raise cursor.make_error("no such kind of watch", back=4)
        return path, *_MODES_BY_WATCHER_TYPE[kind]

    def remove_all_watches(self) -> None:
        """Remove the watches of a connection that is gone."""
        self._tree.data_watches.remove_watcher(self._watcher)
        self._tree.child_watches.remove_watcher(self._watcher)


END_OF_RESULTS = jute.encode_int(-1) + jute.encode_bool(True) + jute.encode_int(-1)
"""``MultiHeader`` behind the last result of a multi."""


def encode_multi_header(kind: int, code: int = 0) -> bytes:
    """``MultiHeader`` in front of a result."""
    return jute.encode_int(kind) + jute.encode_bool(False) + jute.encode_int(code)


def encode_error_result(code: int) -> bytes:
    """The result of a part that was not done."""
    return encode_multi_header(OpCode.ERROR, code) + jute.encode_int(code)


def _read_strings(cursor: JuteReader) -> list[str]:
    return [cursor.read_string() for _ in range(cursor.read_vector_length())]


_HANDLERS: dict[int, Callable[[ReadRequestHandler, JuteReader], bytes]] = {
    OpCode.PING: lambda _reader, _cursor: b"",
    OpCode.SYNC: lambda _reader, cursor: jute.encode_string(cursor.read_string()),
    OpCode.EXISTS: ReadRequestHandler.exists,
    OpCode.GET_DATA: ReadRequestHandler.get_data,
    OpCode.GET_ACL: ReadRequestHandler.get_acl,
    OpCode.GET_CHILDREN: ReadRequestHandler.get_children,
    OpCode.GET_CHILDREN_2: ReadRequestHandler.get_children_with_stat,
    OpCode.GET_ALL_CHILDREN_NUMBER: ReadRequestHandler.get_all_children_number,
    OpCode.GET_EPHEMERALS: ReadRequestHandler.get_ephemerals,
    OpCode.WHO_AM_I: ReadRequestHandler.who_am_i,
    OpCode.MULTI_READ: ReadRequestHandler.multi_read,
    OpCode.SET_WATCHES: ReadRequestHandler.set_watches,
    OpCode.SET_WATCHES_2: ReadRequestHandler.set_watches2,
    OpCode.ADD_WATCH: ReadRequestHandler.add_watch,
    OpCode.REMOVE_WATCHES: ReadRequestHandler.remove_watches,
    OpCode.CHECK_WATCHES: ReadRequestHandler.check_watches,
}
