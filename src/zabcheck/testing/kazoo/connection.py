"""Connects a `KazooClient` to the model, translating kazoo's requests and the model's replies.

Only kazoo's socket is replaced. Its request queue, session state, listeners and watch tables run unchanged. When the
connection is lost, kazoo drops all watches and calls them with an event of type NONE.
"""

from __future__ import annotations

import struct
import zlib
from collections import defaultdict
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol import serialization as wire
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
from zabcheck.testing.kazoo.failures import PATH_ATTRIBUTE
from zabcheck.testing.kazoo.scheduler import Queue, Scheduler, StateHashable, Submission, UnexplorableCode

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
# Watcher.Event.EventType
EVENT_TYPE_CODES = {"created": 1, "deleted": 2, "changed": 3, "children": 4}

# kazoo sends this request before it creates a path. The reply never changes, so it is answered without a model step.
ROOT_EXISTS = wire.Exists("/", None)

# A model request, and the function that converts the model's answer to kazoo's result.
Translation = tuple[Any, "Callable[[Any], Any]"]


class OrderedSet(list[Any]):
    """A set that iterates in insertion order, so that replays are deterministic."""

    def add(self, item: Any) -> None:
        if item not in self:
            self.append(item)

    def discard(self, item: Any) -> None:
        if item in self:
            self.remove(item)


class CooperativeHandler(SequentialThreadingHandler):  # type: ignore[misc] # kazoo has no types
    """kazoo's threading handler, with its completion and callback workers on the cooperative scheduler."""

    queue_impl = Queue

    def __init__(self, scheduler: Scheduler) -> None:
        super().__init__()
        self.spawn = scheduler.spawn
        self.sleep_func = scheduler.sleep
        self._running = True
        for queue in (self.completion_queue, self.callback_queue):
            self._create_thread_worker(queue).wake_condition = queue.has_items


class ModelConnection(StateHashable):
    """A connected `KazooClient` whose socket is the model. ``requests`` are its outstanding requests, in order."""

    def __init__(self, scheduler: Scheduler) -> None:
        self.client = KazooClient(handler=CooperativeHandler(scheduler))
        self.requests: list[Any] = []
        self._reply_converters: list[Callable[[Any], Any]] = []
        self.submissions: list[Submission] = []  # one per outstanding request
        # The requests that threads were about to submit when the connection broke, each with its bookkeeping.
        self._unsent: list[tuple[Any, Any, Submission, Any]] = []
        self._scheduler = scheduler
        self._session = scheduler.client_number << 16
        self.client._connection._write_sock = self
        self.client._stopped.clear()
        self.client.state_listeners = OrderedSet()
        self._connect()

    def _connect(self) -> None:
        """Start a new session."""
        self._session += 1
        self.client._session_id = self._session
        self._set_session_state(KeeperState.CONNECTING)
        self._set_session_state(KeeperState.CONNECTED)

    def _set_session_state(self, state: str) -> None:
        """Notify kazoo of a new session state. In any state but ``CONNECTED``, reset the watch tables."""
        self.client._session_callback(state)
        if state != KeeperState.CONNECTED:
            self.client._data_watchers = defaultdict(OrderedSet)
            self.client._child_watchers = defaultdict(OrderedSet)

    def list_state(self) -> list[Any]:
        return [self.client, self.requests, [(request, pending) for request, _, _, pending in self._unsent]]

    def send(self, _wake: bytes) -> None:
        """Move a request from kazoo's queue to the outstanding ones. kazoo calls this to wake its connection thread."""
        self._scheduler.raise_if_shut_down()
        request, result = self.client._queue.popleft()
        if isinstance(request, wire.Exists) and request == ROOT_EXISTS:
            result.set(build_stat(Node("")))
            return
        model_request, reply = translate_request(request)
        self.requests.append(model_request)
        self._reply_converters.append(reply)
        self.submissions.append(self._scheduler.record_submission())
        self.client._pending.append((request, result, 0))

    def deliver_reply(self, answer: Answer) -> None:
        """Complete the oldest outstanding request with the model's ``answer``."""
        self.requests.pop(0)
        self.submissions.pop(0)
        reply = self._reply_converters.pop(0)
        request, result, _ = self.client._pending[0]
        error = (
            KAZOO_ERRORS[answer.error].code
            if answer.error and not isinstance(request, wire.Transaction)
            else 0
        )
        if not error:
            value = reply(answer)
            request.deserialize = lambda *_: value  # there are no bytes to parse
            if value is None:
                error = exceptions.NoNodeError.code  # the wire form of a negative exists()
        self.client._connection._read_response(wire.ReplyHeader(0, 0, error), b"", 0)
        if result.exception is not None:
            setattr(result.exception, PATH_ATTRIBUTE, getattr(request, "path", ""))

    def deliver_event(self, event: Event) -> None:
        """Pass a watch event to kazoo."""
        message = struct.pack("!ii", EVENT_TYPE_CODES[event.kind], 3) + wire.write_string(
            str(event.path) or "/"
        )
        self.client._connection._read_watch_event(message, 0)

    @property
    def paused_threads(self) -> list[Any]:
        """The threads that submit a request once the client has reconnected, and do not run before."""
        return [submission.thread for _, _, submission, _ in self._unsent]

    def suspend(self, unsent: int = 0) -> None:
        """Drop the connection. The outstanding requests fail, except the last ``unsent``, which were not yet submitted."""
        for _ in range(unsent):
            entry = self.requests.pop(), self._reply_converters.pop(), self.submissions.pop()
            self._unsent.insert(0, (*entry, self.client._pending.pop()))
        self._forget_requests()
        self._set_session_state(KeeperState.CONNECTING)

    def expire_session(self) -> None:
        """Report the session of a suspended client as expired, which fails the requests queued since."""
        self._forget_requests()
        self._set_session_state(KeeperState.EXPIRED_SESSION)
        self.client._session_id = None
        self._set_session_state(KeeperState.CONNECTING)

    def reject_queued(self) -> None:
        """Fail the requests queued after an expiry, as kazoo does until it starts to connect again."""
        self._forget_requests()
        self.client._notify_pending(KeeperState.EXPIRED_SESSION)

    def reconnect(self) -> None:
        """Connect again, in a new session if the old one has expired, and submit the unsent requests."""
        while self._unsent:
            request, reply, submission, pending = self._unsent.pop()
            self.requests.insert(0, request)
            self._reply_converters.insert(0, reply)
            self.submissions.insert(0, submission)
            self.client._pending.appendleft(pending)
        if self.client._session_id is None:
            self._connect()
        else:
            self._set_session_state(KeeperState.CONNECTED)

    def _forget_requests(self) -> None:
        self.requests.clear()
        self._reply_converters.clear()
        self.submissions.clear()


class Stat(ZnodeStat):  # type: ignore[misc] # as above
    """A node's ``Stat`` that rejects access to the fields which the model lacks: times, czxid and the child count."""

    __slots__ = ()

    @property
    def ctime(self) -> int:
        raise UnexplorableCode("Stat.ctime is not modeled", "compare znode versions instead")

    @property
    def mtime(self) -> int:
        raise UnexplorableCode("Stat.mtime is not modeled", "compare znode versions instead")

    @property
    def czxid(self) -> int:
        raise UnexplorableCode("Stat.czxid is not modeled", "use the number of a sequential znode instead")

    @property
    def numChildren(self) -> int:  # noqa: N802 - kazoo's name
        raise UnexplorableCode(
            "Stat.numChildren is not modeled", "use len(client.get_children(path)) instead"
        )


def build_stat(node: Node) -> Stat:
    """Return a node's ``Stat``. The mzxid is a checksum: it changes with the node, but its order is meaningless."""
    owner = int(node.owner.client.name[1:]) << 16 | node.owner.number if node.owner else 0
    mzxid = zlib.crc32(repr((node.data, node.version, owner)).encode())
    return Stat(0, mzxid, 0, 0, node.version, 0, 0, owner, len(encode_data(node)), 0, 0)


def decode_data(content: bytes | None) -> str:
    """Convert kazoo's bytes to the string that the model stores; `encode_data` is the inverse."""
    return (content or b"").decode("utf-8", "surrogateescape")


def encode_data(node: Node) -> bytes:
    """Return a model node's data as bytes."""
    return str.encode(node.data, "utf-8", "surrogateescape")


def _to_model_path(path: str) -> str:
    """Convert a kazoo path to the model's form, in which the root is the empty string."""
    return "" if path == "/" else path


def _list_child_names(answer: Answer) -> list[str]:
    """Return the child names in an answer to ``GetChildren``, sorted. A real server guarantees no order."""
    return sorted(str(path).rpartition("/")[2] for path in answer.value if path)


def translate_request(request: Any) -> Translation:
    """Return the model's request for a kazoo request, and the converter for its answer."""
    match request:
        case wire.Create(path=path, data=content, flags=flags) if flags < 4:
            model_request = Create(
                _to_model_path(path),
                decode_data(content),
                ephemeral=bool(flags & 1),
                sequential=bool(flags & 2),
            )
            return model_request, lambda answer: answer.value
        case wire.Delete(path=path, version=version):
            return Delete(_to_model_path(path), version), lambda _: True
        case wire.SetData(path=path, data=content, version=version):
            new = decode_data(content)
            return SetData(_to_model_path(path), new, version), lambda answer: build_stat(
                Node(path, new, answer.value)
            )
        case wire.CheckVersion(path=path, version=version):
            return Check(_to_model_path(path), version), lambda _: True
        case wire.Sync(path=path):
            return Sync(), lambda _: path
        case wire.Exists(path=path, watcher=watcher):
            return Exists(
                _to_model_path(path), bool(watcher)
            ), lambda answer: answer.value and build_stat(answer.value)
        case wire.GetData(path=path, watcher=watcher):
            return GetData(_to_model_path(path), bool(watcher)), lambda answer: (
                encode_data(answer.value),
                build_stat(answer.value),
            )
        case wire.GetChildren(path=path, watcher=watcher):
            return GetChildren(_to_model_path(path), bool(watcher)), _list_child_names
        case wire.Transaction(operations=operations):
            parts = [translate_request(operation) for operation in operations]
            return Multi(
                tuple(model_request for model_request, _ in parts)
            ), lambda answer: _convert_multi_results(parts, answer)
    raise UnexplorableCode(f"the request {request} is not modeled", "remove the call from the checked code")


def _convert_multi_results(parts: list[Translation], answer: Answer) -> list[Any]:
    """Return a transaction's results; if it was rejected, one error per operation, as in ``MultiResponse``."""
    if not answer.error:
        return [reply(type(answer)(value)) for value, (_, reply) in zip(answer.value, parts, strict=True)]
    failed = answer.value or 0
    return [
        exceptions.RolledBackError()
        if index < failed
        else KAZOO_ERRORS[answer.error]()
        if index == failed
        else exceptions.RuntimeInconsistency()
        for index in range(len(parts))
    ]
