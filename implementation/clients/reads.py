"""Answers to requests that change nothing, from the tree of the server that the client is connected to.

The half of ``FinalRequestProcessor.processRequest`` that is not about transactions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.formats import jute
from zabcheck.formats.jute import Cursor
from zabcheck.implementation.clients.acl import Identities, allow, check, without_secrets
from zabcheck.implementation.clients.opcodes import Event, Op, Permission
from zabcheck.implementation.clients.paths import read_path
from zabcheck.implementation.clients.requests import PARTS_OF_MULTI_READ, Part, Reading, read_multi
from zabcheck.implementation.clients.watches import Watcher, WatchMode
from zabcheck.implementation.errors import Code, RefusedError

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.clients.tree import DataTree, Znode
    from zabcheck.model.zookeeper.catalog.client_behavior import Answers

_ADDED = {0: WatchMode.PERSISTENT, 1: WatchMode.RECURSIVE}
"""``ZooDefs.AddWatchModes``"""

_NONE = WatchMode(0)
_KINDS = {
    1: (_NONE, WatchMode.STANDARD),
    2: (WatchMode.STANDARD, _NONE),
    3: (WatchMode.ALL, WatchMode.ALL),
    4: (WatchMode.PERSISTENT, WatchMode.PERSISTENT),
    5: (WatchMode.RECURSIVE, _NONE),
}
"""The modes of watches for data and for children that each ``Watcher.WatcherType`` names."""
_FIRST_WITH_MODE = 4


class ClientReads:
    """The reads of one client."""

    def __init__(self, tree: DataTree, watcher: Watcher, answers: Answers) -> None:
        self._tree = tree
        self._answers = answers
        self._watcher = watcher
        self.session = 0
        self.identities: Identities = ()
        """those that the request was sent with"""

    def answer(self, kind: int, body: bytes, identities: Identities) -> bytes:
        """The record of the answer; a `RefusedError` or `UnreadableError` if there is only a code."""
        self.identities = identities
        if kind not in _ANSWERS:
            raise RefusedError(Code.UNIMPLEMENTED)
        return _ANSWERS[kind](self, Cursor("a request", body))

    def _readable(self, path: str) -> Znode:
        node = self._tree.get(path)
        check(node.acl, Permission.READ, self.identities)
        return node

    def exists(self, cursor: Cursor) -> bytes:
        """The ``Stat`` of a node; a watch may wait for it to appear."""
        path, watch = read_path(cursor), cursor.boolean()
        if "\0" in path:
            raise RefusedError(Code.BAD_ARGUMENTS)
        node = self._tree.nodes.get(path or "/")
        if node is not None and self._answers.exists_needs_read:
            check(node.acl, Permission.READ, self.identities)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return self._tree.get(path).client_stat()

    def data(self, cursor: Cursor) -> bytes:
        """Data and ``Stat``."""
        path, watch = read_path(cursor), cursor.boolean()
        node = self._readable(path)
        if watch:
            self._tree.data_watches.add(path, self._watcher)
        return jute.buffer(node.data) + node.client_stat()

    def children(self, cursor: Cursor) -> bytes:
        """The names of the children."""
        path, watch = read_path(cursor), cursor.boolean()
        node = self._readable(path)
        if watch:
            self._tree.child_watches.add(path, self._watcher)
        return jute.texts(node.children)

    def children_with_stat(self, cursor: Cursor) -> bytes:
        """The names of the children, and the ``Stat``."""
        at = cursor.at
        path = read_path(cursor)
        cursor.at = at
        return self.children(cursor) + self._tree.get(path).client_stat()

    def number_below(self, cursor: Cursor) -> bytes:
        """The number of nodes below one."""
        path = read_path(cursor)
        self._readable(path)
        if path == "/":
            return jute.integer(len(self._tree.nodes) - 1)
        return jute.integer(sum(name.startswith(f"{path}/") for name in self._tree.nodes))

    def acl(self, cursor: Cursor) -> bytes:
        """Permissions and ``Stat``."""
        node = self._tree.get(read_path(cursor))
        check(node.acl, Permission.READ | Permission.ADMIN, self.identities)
        shown = node.acl if allow(node.acl, Permission.ADMIN, self.identities) else without_secrets(node.acl)
        return jute.acl(shown) + node.client_stat()

    def ephemerals(self, cursor: Cursor) -> bytes:
        """The client's own ephemeral nodes below a path."""
        prefix = cursor.text()
        own = self._tree.ephemerals.get(self.session, {})
        return jute.texts([path for path in own if prefix.strip() in ("", "/") or path.startswith(prefix)])

    def identity(self, _: Cursor) -> bytes:
        """The client's identities, without secrets (``AuthUtil.getClientInfos``)."""
        return jute.vector(
            [
                jute.text(scheme) + jute.text(name.partition(":")[0] if scheme == "digest" else name)
                for scheme, name in self.identities
            ]
        )

    def several(self, cursor: Cursor) -> bytes:
        """Several reads at once, each with its own success."""
        found = []
        for kind, part in read_multi(cursor, PARTS_OF_MULTI_READ):
            try:
                found.append(result_header(kind) + self._part(kind, part))
            except RefusedError as error:
                found.append(failed_part(error.code))
        return b"".join(found) + END_OF_RESULTS

    def _part(self, kind: int, part: Part) -> bytes:
        if not isinstance(part, Reading):
            raise RefusedError(Code.BAD_ARGUMENTS)
        node = self._readable(part.path)
        if kind == Op.GET_CHILDREN:
            return jute.texts(node.children)
        return jute.buffer(node.data) + node.client_stat()

    def set_watches(self, cursor: Cursor) -> bytes:
        """Go on watching after a change of the server; what was missed is told (``DataTree.setWatches``)."""
        self._set_again(cursor.long(), *(_texts(cursor) for _ in range(3)))
        return b""

    def set_more_watches(self, cursor: Cursor) -> bytes:
        """Go on watching like `set_watches`, with persistent watches too."""
        zxid = cursor.long()
        *lists, persistent, recursive = (_texts(cursor) for _ in range(5))
        self._set_again(zxid, *lists)
        for path in persistent:
            self._watch_on(path, WatchMode.PERSISTENT)
        for path in recursive:
            self._watch_on(path, WatchMode.RECURSIVE)
        return b""

    def _watch_on(self, path: str, mode: WatchMode) -> None:
        self._tree.data_watches.add(path, self._watcher, mode)
        if mode is WatchMode.PERSISTENT or not self._answers.watches_keep_modes:
            self._tree.child_watches.add(path, self._watcher, mode)

    def _set_again(self, zxid: int, data: list[str], exist: list[str], child: list[str]) -> None:
        tree, nodes = self._tree, self._tree.nodes
        for path in data:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(Event.DELETED, path, ())
            elif node.stat.mzxid > zxid:
                self._watcher.notify(Event.DATA_CHANGED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in exist:
            if (node := nodes.get(path or "/")) is not None:
                self._watcher.notify(Event.CREATED, path, ())
            else:
                tree.data_watches.add(path, self._watcher)
        for path in child:
            if (node := nodes.get(path or "/")) is None:
                self._watcher.notify(Event.DELETED, path, ())
            elif node.stat.pzxid > zxid:
                self._watcher.notify(Event.CHILDREN_CHANGED, path, ())
            else:
                tree.child_watches.add(path, self._watcher)

    def add_watch(self, cursor: Cursor) -> bytes:
        """Watch until told otherwise."""
        path, mode = read_path(cursor), _ADDED.get(cursor.integer())
        if mode is None:
            raise cursor.wrong("no such mode of a watch", back=4)
        self._watch_on(path, mode)
        return jute.integer(Code.OK)

    def remove_watches(self, cursor: Cursor) -> bytes:
        """Watch no more."""
        path, data, child = self._named_watches(cursor)
        removed = self._tree.data_watches.remove(path, self._watcher, data)
        if not self._tree.child_watches.remove(path, self._watcher, child) and not removed:
            raise RefusedError(Code.NO_WATCHER)
        return b""

    def check_watches(self, cursor: Cursor) -> bytes:
        """Refuse if there is no such watch."""
        path, data, child = self._named_watches(cursor)
        has = self._tree.data_watches.has(path, self._watcher, data)
        if not has and not self._tree.child_watches.has(path, self._watcher, child):
            raise RefusedError(Code.NO_WATCHER)
        return b""

    def _named_watches(self, cursor: Cursor) -> tuple[str, WatchMode, WatchMode]:
        path, kind = read_path(cursor), cursor.integer()
        if kind not in _KINDS or (kind >= _FIRST_WITH_MODE and not self._answers.watches_keep_modes):
            raise cursor.wrong("no such kind of watch", back=4)
        return path, *_KINDS[kind]

    def forget(self) -> None:
        """Remove the watches of a connection that is gone."""
        self._tree.data_watches.forget(self._watcher)
        self._tree.child_watches.forget(self._watcher)


END_OF_RESULTS = jute.integer(-1) + jute.boolean(True) + jute.integer(-1)
"""``MultiHeader`` behind the last result of a multi."""


def result_header(kind: int, code: int = 0) -> bytes:
    """``MultiHeader`` in front of a result."""
    return jute.integer(kind) + jute.boolean(False) + jute.integer(code)


def failed_part(code: int) -> bytes:
    """The result of a part that was not done."""
    return result_header(Op.ERROR, code) + jute.integer(code)


def _texts(cursor: Cursor) -> list[str]:
    return [cursor.text() for _ in range(cursor.count())]


_ANSWERS: dict[int, Callable[[ClientReads, Cursor], bytes]] = {
    Op.PING: lambda _reader, _cursor: b"",
    Op.SYNC: lambda _reader, cursor: jute.text(cursor.text()),
    Op.EXISTS: ClientReads.exists,
    Op.GET_DATA: ClientReads.data,
    Op.GET_ACL: ClientReads.acl,
    Op.GET_CHILDREN: ClientReads.children,
    Op.GET_CHILDREN_2: ClientReads.children_with_stat,
    Op.GET_ALL_CHILDREN_NUMBER: ClientReads.number_below,
    Op.GET_EPHEMERALS: ClientReads.ephemerals,
    Op.WHO_AM_I: ClientReads.identity,
    Op.MULTI_READ: ClientReads.several,
    Op.SET_WATCHES: ClientReads.set_watches,
    Op.SET_WATCHES_2: ClientReads.set_more_watches,
    Op.ADD_WATCH: ClientReads.add_watch,
    Op.REMOVE_WATCHES: ClientReads.remove_watches,
    Op.CHECK_WATCHES: ClientReads.check_watches,
}
