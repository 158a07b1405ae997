"""Serves read and watch requests from the local data tree.

This is the part of ``FinalRequestProcessor.processRequest`` that does not involve transactions.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.jute import JuteReader
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.implementation.clients.acl import Identities, check_acl, is_allowed, redact_digests
from zabcheck.implementation.clients.opcodes import EventType, OpCode, Permission
from zabcheck.implementation.clients.paths import read_path
from zabcheck.implementation.clients.requests import MULTI_READ_OPCODES, Operation, ReadOperation, read_multi
from zabcheck.implementation.clients.watches import Watcher, WatchMode

if TYPE_CHECKING:
    from zabcheck.formats.data_tree import Znode
    from zabcheck.implementation.clients.tree import DataTree
    from zabcheck.model.zookeeper.catalog.client_behavior import Answers

# ZooDefs.AddWatchModes.
_ADD_WATCH_MODES = {0: WatchMode.PERSISTENT, 1: WatchMode.RECURSIVE}

_NO_MODE = WatchMode(0)
# Maps each Watcher.WatcherType to the (data watch, child watch) modes that it selects.
_MODES_BY_WATCHER_TYPE = {
    1: (_NO_MODE, WatchMode.STANDARD),
    2: (WatchMode.STANDARD, _NO_MODE),
    3: (WatchMode.ALL, WatchMode.ALL),
    4: (WatchMode.PERSISTENT, WatchMode.PERSISTENT),
    5: (WatchMode.RECURSIVE, _NO_MODE),
}
_FIRST_PERSISTENT_WATCHER_TYPE = 4


class ReadRequestHandler:
    """Executes the read and watch requests of one client connection.

    Each handler parses a request body from a `JuteReader` and returns the encoded response body.
    """

    def __init__(self, tree: DataTree, watcher: Watcher, behavior: Answers) -> None:
        self._tree = tree
        self._behavior = behavior
        self._watcher = watcher
        # Assigned by the connection once its session is established.
        self.session = 0
        # The identities of the request being handled.
        self.identities: Identities = ()

    def handle(self, opcode: int, body: bytes, identities: Identities) -> bytes:
        """Execute a request and return the response body; raise `KeeperError` or `UnreadableError` if it fails."""
        self.identities = identities
        if opcode not in _HANDLERS:
            raise KeeperError(ErrorCode.UNIMPLEMENTED)
        return _HANDLERS[opcode](self, JuteReader("a request", body))

    def _get_readable_node(self, path: str) -> Znode:
        """Return the znode at ``path``; raise `KeeperError` if it is missing or the client may not read it."""
        node = self._tree.get(path)
        check_acl(node.acl, Permission.READ, self.identities)
        return node

    def exists(self, reader: JuteReader) -> bytes:
        """Return a znode's ``Stat``. A requested watch is set even if the znode does not exist."""
        path, watch = read_path(reader), reader.read_bool()
        if "\0" in path:
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        node = self._tree.nodes.get(path or "/")
        if node is not None and self._behavior.exists_needs_read:
            check_acl(node.acl, Permission.READ, self.identities)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return self._tree.get(path).encode_stat()

    def get_data(self, reader: JuteReader) -> bytes:
        """Return a znode's data and ``Stat``, setting a data watch if requested."""
        path, watch = read_path(reader), reader.read_bool()
        node = self._get_readable_node(path)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return jute.encode_buffer(node.data) + node.encode_stat()

    def get_children(self, reader: JuteReader) -> bytes:
        """Return the names of a znode's children, setting a child watch if requested."""
        path, watch = read_path(reader), reader.read_bool()
        node = self._get_readable_node(path)
        if watch:
            self._tree.child_watches.add(path, self._watcher)
        return jute.encode_strings(node.children)

    def get_children_with_stat(self, reader: JuteReader) -> bytes:
        """Return the `get_children` response followed by the znode's ``Stat`` (``getChildren2``)."""
        start = reader.position
        path = read_path(reader)
        reader.position = start
        return self.get_children(reader) + self._tree.get(path).encode_stat()

    def get_all_children_number(self, reader: JuteReader) -> bytes:
        """Return the number of descendants of a znode."""
        path = read_path(reader)
        self._get_readable_node(path)
        if path == "/":
            return jute.encode_int(len(self._tree.nodes) - 1)
        return jute.encode_int(sum(name.startswith(f"{path}/") for name in self._tree.nodes))

    def get_acl(self, reader: JuteReader) -> bytes:
        """Return a znode's ACL and ``Stat``. Password hashes are redacted unless the client has ADMIN permission."""
        node = self._tree.get(read_path(reader))
        check_acl(node.acl, Permission.READ | Permission.ADMIN, self.identities)
        acl = (
            node.acl if is_allowed(node.acl, Permission.ADMIN, self.identities) else redact_digests(node.acl)
        )
        return jute.encode_acl(acl) + node.encode_stat()

    def get_ephemerals(self, reader: JuteReader) -> bytes:
        """Return the session's ephemeral paths that start with the requested prefix."""
        prefix = reader.read_string()
        owned = self._tree.ephemerals.get(self.session, {})
        return jute.encode_strings(
            [path for path in owned if prefix.strip() in ("", "/") or path.startswith(prefix)]
        )

    def who_am_i(self, _: JuteReader) -> bytes:
        """Return the client's identities without password hashes (``AuthUtil.getClientInfos``)."""
        return jute.encode_vector(
            [
                jute.encode_string(scheme)
                + jute.encode_string(name.partition(":")[0] if scheme == "digest" else name)
                for scheme, name in self.identities
            ]
        )

    def multi_read(self, reader: JuteReader) -> bytes:
        """Execute a batch of reads, each of which succeeds or fails independently."""
        results = []
        for opcode, operation in read_multi(reader, MULTI_READ_OPCODES):
            try:
                results.append(encode_multi_header(opcode) + self._read_operation(opcode, operation))
            except KeeperError as error:
                results.append(encode_error_result(error.code))
        return b"".join(results) + END_OF_RESULTS

    def _read_operation(self, opcode: int, operation: Operation) -> bytes:
        """Execute one ``getData`` or ``getChildren`` operation of a ``multiRead``."""
        if not isinstance(operation, ReadOperation):
            raise KeeperError(ErrorCode.BAD_ARGUMENTS)
        node = self._get_readable_node(operation.path)
        if opcode == OpCode.GET_CHILDREN:
            return jute.encode_strings(node.children)
        return jute.encode_buffer(node.data) + node.encode_stat()

    def set_watches(self, reader: JuteReader) -> bytes:
        """Re-register a client's watches after it reconnects (``DataTree.setWatches``)."""
        self._restore_watches(reader.read_long(), *(_read_strings(reader) for _ in range(3)))
        return b""

    def set_watches2(self, reader: JuteReader) -> bytes:
        """Re-register watches as `set_watches` does, including persistent and recursive ones."""
        zxid = reader.read_long()
        *lists, persistent, recursive = (_read_strings(reader) for _ in range(5))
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

    def _restore_watches(
        self, zxid: int, data_paths: list[str], exist_paths: list[str], child_paths: list[str]
    ) -> None:
        """Re-register one-shot watches, firing instead those whose znode has changed since ``zxid``."""
        tree, nodes = self._tree, self._tree.nodes
        for path in data_paths:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(EventType.DELETED, path, ())
            elif node.stat.mzxid > zxid:
                self._watcher.notify(EventType.DATA_CHANGED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in exist_paths:
            if (node := nodes.get(path or "/")) is not None:
                self._watcher.notify(EventType.CREATED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in child_paths:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(EventType.DELETED, path, ())
            elif node.stat.pzxid > zxid:
                self._watcher.notify(EventType.CHILDREN_CHANGED, path, ())
            else:
                tree.child_watches.add(path, self._watcher)

    def add_watch(self, reader: JuteReader) -> bytes:
        """Add a persistent or persistent recursive watch."""
        path, mode = read_path(reader), _ADD_WATCH_MODES.get(reader.read_int())
        if mode is None:
            raise reader.make_error("unknown watch mode", back=4)
        self._add_persistent_watch(path, mode)
        return jute.encode_int(ErrorCode.OK)

    def remove_watches(self, reader: JuteReader) -> bytes:
        """Remove the selected watches; raise `KeeperError` (``NO_WATCHER``) if there are none."""
        path, data_modes, child_modes = self._read_watch_selector(reader)
        removed = self._tree.data_watches.remove(path, self._watcher, data_modes)
        if not self._tree.child_watches.remove(path, self._watcher, child_modes) and not removed:
            raise KeeperError(ErrorCode.NO_WATCHER)
        return b""

    def check_watches(self, reader: JuteReader) -> bytes:
        """Raise `KeeperError` (``NO_WATCHER``) unless one of the selected watches exists."""
        path, data_modes, child_modes = self._read_watch_selector(reader)
        has_data_watch = self._tree.data_watches.contains(path, self._watcher, data_modes)
        if not has_data_watch and not self._tree.child_watches.contains(path, self._watcher, child_modes):
            raise KeeperError(ErrorCode.NO_WATCHER)
        return b""

    def _read_watch_selector(self, reader: JuteReader) -> tuple[str, WatchMode, WatchMode]:
        """Read a path and ``WatcherType``; return the path with the selected data and child watch modes."""
        path, watcher_type = read_path(reader), reader.read_int()
        if watcher_type not in _MODES_BY_WATCHER_TYPE or (
            watcher_type >= _FIRST_PERSISTENT_WATCHER_TYPE and not self._behavior.watches_keep_modes
        ):
            raise reader.make_error("unknown watcher type", back=4)
        return path, *_MODES_BY_WATCHER_TYPE[watcher_type]

    def remove_all_watches(self) -> None:
        """Remove all watches of this connection."""
        self._tree.data_watches.remove_watcher(self._watcher)
        self._tree.child_watches.remove_watcher(self._watcher)


# The MultiHeader that terminates a multi response.
END_OF_RESULTS = jute.encode_int(-1) + jute.encode_bool(True) + jute.encode_int(-1)


def encode_multi_header(opcode: int, code: int = 0) -> bytes:
    """Encode the ``MultiHeader`` that precedes each result in a multi response."""
    return jute.encode_int(opcode) + jute.encode_bool(False) + jute.encode_int(code)


def encode_error_result(code: int) -> bytes:
    """Encode the result of a failed operation in a multi response."""
    return encode_multi_header(OpCode.ERROR, code) + jute.encode_int(code)


def _read_strings(reader: JuteReader) -> list[str]:
    return [reader.read_string() for _ in range(reader.read_vector_length())]


_HANDLERS: dict[int, Callable[[ReadRequestHandler, JuteReader], bytes]] = {
    OpCode.PING: lambda _handler, _reader: b"",
    OpCode.SYNC: lambda _handler, reader: jute.encode_string(reader.read_string()),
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
