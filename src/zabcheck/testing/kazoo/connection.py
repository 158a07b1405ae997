"""The far end of a `KazooClient`: its requests as those of the model, and the model's answers as those of a server.

All of kazoo runs but its socket: the queue of requests, the state of the session with its listeners, and the tables of
watches. On a lost connection kazoo drops all watches, and calls them with an event of type NONE.
"""

from __future__ import annotations

import struct
import zlib
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol import serialization as asked
from kazoo.protocol.states import KeeperState, ZnodeStat

from zabcheck.model.recipes.requests import (
    Check,
    Create,
    Delete,
    Event,
    Exists,
    GetChildren,
    GetData,
    Multi,
    Node,
    SetData,
    Sync,
)
from zabcheck.testing.kazoo.scheduler import Queue, Refused, Scheduler, StateHashable

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.checker import Answer

KAZOO_ERRORS = {
    "NoNode": exceptions.NoNodeError,
    "NodeExists": exceptions.NodeExistsError,
    "BadVersion": exceptions.BadVersionError,
    "NotEmpty": exceptions.NotEmptyError,
    "NoChildrenForEphemerals": exceptions.NoChildrenForEphemeralsError,
}
EVENT_TYPE_CODES = {"created": 1, "deleted": 2, "changed": 3, "children": 4}
"""The types of events on the wire (``Watcher.Event.EventType``)."""

ROOT_EXISTS = asked.Exists("/", None)
"""A request that kazoo makes before it creates a path, with an answer that never changes: no server is asked."""

Translation = tuple[Any, "Callable[[Any], Any]"]
"""A request of the model, and what kazoo is answered for the model's answer."""


class OrderedSet(list[Any]):
    """A set that is gone through in the order in which it was filled, so that all runs are alike."""

    def add(self, item: Any) -> None:
        """Put ``item`` in."""
        if item not in self:
            self.append(item)

    def discard(self, item: Any) -> None:
        """Take ``item`` out, if it is in."""
        if item in self:
            self.remove(item)


class CooperativeHandler(SequentialThreadingHandler):  # type: ignore[misc] # kazoo has no types
    """kazoo's handler and its two workers, over threads that take turns."""

    queue_impl = Queue

    def __init__(self, scheduler: Scheduler) -> None:
        super().__init__()
        self.spawn = scheduler.spawn
        self.sleep_func = lambda _seconds: scheduler.yield_control()
        self._running = True
        for queue in (self.completion_queue, self.callback_queue):
            self._create_thread_worker(queue).wake_condition = queue.has_items


class ModelConnection(StateHashable):
    """A client that is connected, with the requests that it waits for, in their order."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.client = KazooClient(handler=CooperativeHandler(scheduler))
        self.requests: list[Any] = []
        self._reply_converters: list[Callable[[Any], Any]] = []
        self._scheduler = scheduler
        self._session = scheduler.client_number << 16
        self.client._connection._write_sock = self
        self.client._stopped.clear()
        self.client.state_listeners = OrderedSet()
        self._connect()

    def _connect(self) -> None:
        self._session += 1
        self.client._session_id = self._session
        self._set_session_state(KeeperState.CONNECTING)
        self._set_session_state(KeeperState.CONNECTED)

    def _set_session_state(self, state: str) -> None:
        """Tell kazoo of a new state of the session; in all but `CONNECTED`, it has no watches any more."""
        self.client._session_callback(state)
        if state != KeeperState.CONNECTED:
            self.client._data_watchers = defaultdict(OrderedSet)
            self.client._child_watchers = defaultdict(OrderedSet)

    def list_state(self) -> list[Any]:
        """The client, and what it waits for."""
        return [self.client, self.requests]

    def send(self, _wake: bytes) -> None:
        """Take a request out of kazoo's queue, as its connection's thread does to write it to the socket."""
        self._scheduler.raise_if_shut_down()
        request, result = self.client._queue.popleft()
        if isinstance(request, asked.Exists) and request == ROOT_EXISTS:
            result.set(build_stat(Node("")))
            return
        wanted, reply = translate_request(request)
        self.requests.append(wanted)
        self._reply_converters.append(reply)
        self.client._pending.append((request, result, 0))

    def deliver_reply(self, answer: Answer) -> None:
        """The server answers the first request."""
        self.requests.pop(0)
        reply = self._reply_converters.pop(0)
        request = self.client._pending[0][0]
        error = (
            KAZOO_ERRORS[answer.error].code
            if answer.error and not isinstance(request, asked.Transaction)
            else 0
        )
        if not error:
            value = reply(answer)
            request.deserialize = lambda *_: value  # it is no bytes that would have to be read
            if value is None:
                error = exceptions.NoNodeError.code  # how a server answers that nothing exists
        self.client._connection._read_response(asked.ReplyHeader(0, 0, error), b"", 0)

    def deliver_event(self, event: Event) -> None:
        """A watch has fired."""
        message = struct.pack("!ii", EVENT_TYPE_CODES[event.kind], 3) + asked.write_string(
            str(event.path) or "/"
        )
        self.client._connection._read_watch_event(message, 0)

    def lose_connection(self) -> None:
        """The connection breaks, and the client finds another server."""
        self._disconnect()
        self._set_session_state(KeeperState.CONNECTED)

    def expire_session(self) -> None:
        """The connection breaks, and the next server says that the session is over."""
        self._disconnect()
        self.requests.clear()
        self._reply_converters.clear()
        self._set_session_state(KeeperState.EXPIRED_SESSION)
        self._connect()

    def _disconnect(self) -> None:
        self.requests.clear()
        self._reply_converters.clear()
        self._set_session_state(KeeperState.CONNECTING)


class Stat(ZnodeStat):  # type: ignore[misc] # as above
    """The ``Stat`` of a node, as far as there is one; the model has no clocks, and zxids only to compare."""

    __slots__ = ()

    @property
    def ctime(self) -> int:
        """When the node was made."""
        raise Refused("the time at which a node was made differs from run to run", "compare versions")

    @property
    def mtime(self) -> int:
        """When the node was changed."""
        raise Refused("the time at which a node was changed differs from run to run", "compare versions")

    @property
    def czxid(self) -> int:
        """The transaction that made the node."""
        raise Refused("the model does not number transactions", "use the number of a sequential node")

    @property
    def numChildren(self) -> int:  # noqa: N802 - kazoo's name
        """The number of children."""
        raise Refused("the model's servers do not count children", "use get_children()")


def build_stat(node: Node) -> Stat:
    """A node's properties. Its mzxid is a number that differs after each change, and says nothing about the order."""
    owner = int(node.owner.client.name[1:]) << 16 | node.owner.number if node.owner else 0
    mzxid = zlib.crc32(repr((node.data, node.version, owner)).encode())
    return Stat(0, mzxid, 0, 0, node.version, 0, 0, owner, len(encode_data(node)), 0, 0)


def decode_data(content: bytes | None) -> str:
    """Data as the model keeps it, for people to read; `data` is the way back."""
    return (content or b"").decode("utf-8", "surrogateescape")


def encode_data(node: Node) -> bytes:
    """The data of a node as kazoo has it."""
    return str.encode(node.data, "utf-8", "surrogateescape")


def _to_model_path(path: str) -> str:
    return "" if path == "/" else path


def _list_child_names(answer: Answer) -> list[str]:
    """The names of children; a server has them in no order."""
    return sorted(str(path).rpartition("/")[2] for path in answer.value if path)


def translate_request(request: Any) -> Translation:
    """A request of kazoo in the words of the model, and the way back for the answer."""
    match request:
        case asked.Create(path=path, data=content, flags=flags) if flags < 4:
            wanted = Create(
                _to_model_path(path),
                decode_data(content),
                ephemeral=bool(flags & 1),
                sequential=bool(flags & 2),
            )
            return wanted, lambda answer: answer.value
        case asked.Delete(path=path, version=version):
            return Delete(_to_model_path(path), version), lambda _: True
        case asked.SetData(path=path, data=content, version=version):
            new = decode_data(content)
            return SetData(_to_model_path(path), new, version), lambda answer: build_stat(
                Node(path, new, answer.value)
            )
        case asked.CheckVersion(path=path, version=version):
            return Check(_to_model_path(path), version), lambda _: True
        case asked.Sync(path=path):
            return Sync(), lambda _: path
        case asked.Exists(path=path, watcher=watcher):
            return Exists(
                _to_model_path(path), bool(watcher)
            ), lambda answer: answer.value and build_stat(answer.value)
        case asked.GetData(path=path, watcher=watcher):
            return GetData(_to_model_path(path), bool(watcher)), lambda answer: (
                encode_data(answer.value),
                build_stat(answer.value),
            )
        case asked.GetChildren(path=path, watcher=watcher):
            return GetChildren(_to_model_path(path), bool(watcher)), _list_child_names
        case asked.Transaction(operations=operations):
            parts = [translate_request(operation) for operation in operations]
            return Multi(tuple(wanted for wanted, _ in parts)), lambda answer: _convert_multi_results(
                parts, answer
            )
    raise Refused(f"the model does not know the request {request}", "leave it out of what is checked")


def _convert_multi_results(parts: list[Translation], answer: Answer) -> list[Any]:
    """The results of a transaction: of one that was refused, an error for each request (``MultiResponse``)."""
    if not answer.error:
        return [reply(type(answer)(value)) for value, (_, reply) in zip(answer.value, parts, strict=True)]
    failed = answer.value or 0
    return [
        exceptions.RolledBackError()
        if at < failed
        else KAZOO_ERRORS[answer.error]()
        if at == failed
        else exceptions.RuntimeInconsistency()
        for at in range(len(parts))
    ]
