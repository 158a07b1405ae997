"""Connects a `KazooClient` to the model, translating kazoo's requests and the model's replies.

Only kazoo's socket is replaced. Its request queue, session state, listeners and watch tables run unchanged. When the
connection is lost, kazoo drops all watches and calls them with an event of type NONE.
"""

import struct
import sys
from base64 import b64encode
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from hashlib import sha1
from traceback import walk_stack
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.client import KazooClient
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol import serialization as wire
from kazoo.protocol.connection import ConnectionHandler
from kazoo.protocol.states import KeeperState

from zabcheck.model.recipes.requests import Event, Node
from zabcheck.model.recipes.znodes import CloseSession, CreateZnode
from zabcheck.testing.kazoo.children import list_orders
from zabcheck.testing.kazoo.failures import PATH_ATTRIBUTE
from zabcheck.testing.kazoo.scheduler import (
    Scheduler,
    StateHashable,
    Submission,
    UnexplorableCode,
    get_scheduler,
)
from zabcheck.testing.kazoo.stat import SessionId, Unknown, build_stat
from zabcheck.testing.kazoo.synchronization import Event as CooperativeEvent
from zabcheck.testing.kazoo.translation import (
    KAZOO_ERRORS,
    Caller,
    Translation,
    require_valid_size,
    translate_request,
)

if TYPE_CHECKING:
    from zabcheck.checker import Answer

# Watcher.Event.EventType
EVENT_TYPE_CODES = {"created": 1, "deleted": 2, "changed": 3, "children": 4}

# ensure_path() sends this request and only tests the reply for truth, so it is answered without a model step.
ROOT_EXISTS = wire.Exists("/", None)

# After an expiry, kazoo fails requests at once until it starts to connect again. `reject_queued` fails one more.
REJECTIONS_AFTER_EXPIRY = 4
# After a connection loss, kazoo fails requests until its queue is empty. A thread that an error wakes can refill it.
REJECTIONS_AFTER_LOSS = 2

ONE_CLIENT_REMEDY = (
    "use one KazooClient at a time: stop() one before you start the next, and check each as a client"
)


class OrderedSet(list[Any]):
    """A set that iterates in insertion order, so that replays are deterministic."""

    def add(self, item: Any) -> None:
        if item not in self:
            self.append(item)

    def discard(self, item: Any) -> None:
        if item in self:
            self.remove(item)

    def choose_order(self, subject: str) -> None:
        """Let the checker choose the order of the callbacks, which in kazoo's sets depends on their addresses."""
        names = [f"{n + 1} ({getattr(item, '__name__', type(item).__name__)})" for n, item in enumerate(self)]
        orders = {", ".join(order): order for order in list_orders(names)}
        self[:] = [self[names.index(name)] for name in orders[get_scheduler().choose(list(orders), subject)]]


class CooperativeHandler(SequentialThreadingHandler):  # type: ignore[misc] # kazoo has no types
    """kazoo's threading handler, which spawns the scheduler's threads without a `threading.Thread` around them."""

    def __init__(self, scheduler: Scheduler) -> None:
        super().__init__()
        self.spawn = scheduler.spawn


class _StopFlag(CooperativeEvent):
    """A client's ``_stopped`` event. It is also set after the replay, when a finalizer may call ``stop()``."""

    def __init__(self) -> None:
        super().__init__()
        self.scheduler = get_scheduler()
        self.set()

    def is_set(self) -> bool:
        return self._set or self.scheduler.is_shut_down


class ModelSocket(ConnectionHandler):  # type: ignore[misc] # as above
    """Replaces a client's connection thread and socket. It has no state of its own."""

    def __init__(self, client: KazooClient) -> None:
        replaced = client._connection
        super().__init__(client, replaced.retry_sleeper, replaced.logger, replaced.sasl_options)
        self._write_sock = self
        self._scheduler = get_scheduler()
        client._stopped = _StopFlag()

    def start(self) -> None:
        self._scheduler.extensions[ModelConnection.__name__].attach(self.client)

    def send(self, _wake: bytes) -> None:
        """Submit the newest request in the client's queue. kazoo calls this to wake its connection thread."""
        self._scheduler.extensions[ModelConnection.__name__].submit(self.client)

    def stop(self, _timeout: float | None = None) -> bool:
        """Wait for the session to close. kazoo joins its connection thread here, without a timeout."""
        client = self.client
        self._scheduler.wait(lambda: client._state == KeeperState.CLOSED)
        return _wait_for_listeners()

    def close(self) -> None:
        if self.client._state != KeeperState.CLOSED and not self._scheduler.is_shut_down:
            raise Exception("Cannot close connection until it is stopped")  # noqa: TRY002 - as kazoo


class ModelConnection(StateHashable):
    """The connection of one model client. ``requests`` are its outstanding requests, in order.

    It serves one `KazooClient` at a time: the one that is passed to the checked function, or the latest that the
    function has started.
    """

    def __init__(self, scheduler: Scheduler) -> None:
        self.requests: list[Any] = []
        self._reply_converters: list[Callable[[Any], Any]] = []
        self.submissions: list[Submission] = []  # one per outstanding request
        # The requests that threads were about to submit when the connection broke, each with its bookkeeping.
        self._unsent: list[tuple[Any, Any, Submission, Any]] = []
        # True from when a disconnected client leaves its session open until the model reports that session as expired.
        self.has_abandoned_session = False
        self._is_expired = self._has_given_up = False
        self._rejections_left = 0
        self._scheduler = scheduler
        self._session = scheduler.client_number << 16
        self._is_online = True
        self._may_own_ephemerals = False
        scheduler.extensions[ModelConnection.__name__] = self
        self.client = KazooClient(handler=CooperativeHandler(scheduler))
        self.client.start_async()

    def list_state(self) -> list[Any]:
        unsent = [(request, pending) for request, _, _, pending in self._unsent]
        session = [
            self._session,
            self._is_online,
            self._is_expired,
            self._rejections_left,
            self.has_abandoned_session,
        ]
        return [self.client, self.requests, unsent, *session, self._may_own_ephemerals, self._has_given_up]

    def attach(self, client: KazooClient) -> None:
        """Start a session for ``client``, in place of a client that is stopped or has no state on the server.

        This needs no model step: a session that starts later behaves like one that starts now and then pauses.
        """
        old = self.client
        if old is not client and (old._state != KeeperState.CLOSED or self._scheduler.is_listener_blocked()):
            watches = old._data_watchers or old._child_watchers or old.state_listeners
            if self.requests or self._unsent or self._may_own_ephemerals or watches:
                raise UnexplorableCode(
                    "a KazooClient is started while another is in use, but a client of the model has one session",
                    ONE_CLIENT_REMEDY,
                )
        _list_identities(client)
        self.client = client
        self._scheduler.run_on_connection_thread(self._start_connecting)

    def _start_connecting(self) -> None:
        self._set_session_state(KeeperState.CONNECTING)
        if self._is_online:
            self._connect()

    def _close_without_request(self, client: KazooClient) -> None:
        if client is not self.client:
            client._session_callback(KeeperState.CLOSED)
        elif client._state != KeeperState.CLOSED:
            self._abandon_session()

    def _connect(self) -> None:
        """Start a new session, in which the queued requests are sent."""
        self._session += 1
        self._may_own_ephemerals = False
        self.client._session_id = SessionId(self._session)
        self.client.last_zxid = Unknown("KazooClient.last_zxid")
        self.requests[:] = [self._translate(request)[0] for request, _, _ in self.client._pending]
        self._set_session_state(KeeperState.CONNECTED)

    def _set_session_state(self, state: str) -> None:
        """Notify kazoo of a new session state. In any state but ``CONNECTED``, reset the watch tables."""
        client = self.client
        is_silent = state == KeeperState.CONNECTING and client._state != KeeperState.CONNECTED
        # kazoo's own listeners only set flags and spawn threads, so their order is irrelevant.
        modules = [str(getattr(listener, "__module__", "")) for listener in client.state_listeners]
        if not is_silent and sum(not module.startswith("kazoo.") for module in modules) > 1:
            client.state_listeners.choose_order("the state listeners run in the order")
        client._session_callback(state)
        if state != KeeperState.CONNECTED:
            client._data_watchers = defaultdict(OrderedSet)
            client._child_watchers = defaultdict(OrderedSet)

    def submit(self, client: KazooClient) -> None:
        """Move the newest request in the queue of ``client`` to the outstanding ones."""
        self._scheduler.raise_if_shut_down()
        is_close = isinstance(client._queue[-1][0], wire.Close)
        if client._stopped.is_set() and not is_close:
            return  # kazoo fails the request when the session closes
        request, result = client._queue.pop()
        if is_close and (client is not self.client or client._state != KeeperState.CONNECTED):
            self._scheduler.run_on_connection_thread(partial(self._close_without_request, client))
        elif client is not self.client:
            raise UnexplorableCode(
                "a KazooClient is used after another was started, but a client of the model has one session",
                ONE_CLIENT_REMEDY,
            )
        elif not is_close and self._choose_rejection():
            self._rejections_left -= 1
            result.set_exception(
                exceptions.SessionExpiredError() if self._is_expired else exceptions.ConnectionLoss()
            )
        elif isinstance(request, wire.Exists) and request == ROOT_EXISTS and _is_ensuring_path():
            result.set(build_stat(Node("")))
        else:
            model_request, reply = self._translate(request)
            require_valid_size(request)
            self._rejections_left = 0
            self.requests.append(model_request)
            self._reply_converters.append(reply)
            self.submissions.append(self._scheduler.record_submission())
            client._pending.append((request, result, 0))

    def _choose_rejection(self) -> bool:
        """Let the checker choose whether a new request fails at once, because of the latest loss or expiry."""
        if not self._rejections_left or self.requests:
            return False
        # KazooRetry backs off for at least as long as kazoo rejects requests, and each attempt would be a new state.
        if any(frame.f_code.co_qualname == "KazooRetry.__call__" for frame, _ in walk_stack(sys._getframe())):
            return False
        return bool(self._scheduler.choose(("", "fails at once"), "its next request"))

    def _translate(self, request: Any) -> Translation:
        client = self.client
        is_external = bool(client._connection.sasl_options or client.certfile)
        translation = translate_request(request, Caller(self._session, _list_identities(client), is_external))
        operations = getattr(translation[0], "requests", translation[:1])
        self._may_own_ephemerals |= any(isinstance(one, CreateZnode) and one.ephemeral for one in operations)
        return translation

    def _abandon_session(self) -> None:
        """Close the client without telling the server."""
        self.has_abandoned_session |= self.client._session_id is not None
        self._is_expired, self._rejections_left = False, 0
        self.client._pending.extend(pending for *_, pending in self._unsent)
        self._unsent.clear()
        self._forget_requests()
        self._set_session_state(KeeperState.CLOSED)

    def deliver_reply(self, answer: Answer) -> None:
        """Complete the oldest outstanding request with the model's ``answer``."""
        self.requests.pop(0)
        self.submissions.pop(0)
        reply = self._reply_converters.pop(0)
        request, result, _ = self.client._pending[0]
        if isinstance(request, wire.Close):
            self._set_session_state(KeeperState.CLOSED)
            return
        failed = answer.error and not isinstance(request, wire.Transaction)
        value = KAZOO_ERRORS[answer.error]() if failed else reply(answer)
        if value is None:
            value = exceptions.NoNodeError()  # the wire form of a negative exists()
        error = value.code if isinstance(value, exceptions.ZookeeperError) else 0
        request.deserialize = lambda *_: value  # there are no bytes to parse
        self.client._connection._read_response(wire.ReplyHeader(0, 0, error), b"", 0)
        if result.exception is not None:
            setattr(result.exception, PATH_ATTRIBUTE, getattr(request, "path", ""))

    def deliver_event(self, event: Event) -> None:
        """Pass a watch event to kazoo."""
        path = str(event.path) or "/"
        tables = {
            "children": [self.client._child_watchers],
            "deleted": [self.client._data_watchers, self.client._child_watchers],
        }.get(event.kind, [self.client._data_watchers])
        for table in tables:
            if len(table.get(path, ())) > 1:
                table[path].choose_order(f"the watchers of {path} run in the order")
        message = struct.pack("!ii", EVENT_TYPE_CODES[event.kind], 3) + wire.write_string(path)
        self.client._connection._read_watch_event(message, 0)

    def is_use_after_close(self, error: BaseException | None) -> bool:
        """Return whether ``error`` comes from a client that the code has stopped or not started, not from a fault."""
        return isinstance(error, exceptions.ConnectionClosedError) and not self._has_given_up

    @property
    def paused_threads(self) -> list[Any]:
        """The threads that submit a request once the client has reconnected, and do not run before."""
        return [submission.thread for _, _, submission, _ in self._unsent]

    def suspend(self, unsent: int = 0) -> None:
        """Drop the connection. The outstanding requests fail, except the last ``unsent``, not yet submitted."""
        for _ in range(unsent):
            entry = self.requests.pop(), self._reply_converters.pop(), self.submissions.pop()
            self._unsent.insert(0, (*entry, self.client._pending.pop()))
        self._is_online = False
        self._rejections_left = REJECTIONS_AFTER_LOSS if self.requests else 0
        was_closing = CloseSession() in self.requests
        self._forget_requests()
        if self.client._state != KeeperState.CLOSED:
            self._set_session_state(KeeperState.CONNECTING)
            if was_closing or _gives_up_reconnecting(self.client):
                self._has_given_up |= not was_closing
                self._abandon_session()

    def expire_session(self) -> None:
        """Report the session of a suspended client as expired, which fails the requests queued since."""
        self.has_abandoned_session = False
        if self.client._session_id is None:  # stopped, or started during the disconnection
            return
        self._is_expired, self._rejections_left = True, REJECTIONS_AFTER_EXPIRY
        options = ("only in the new session", "before the client learns of the expiry")
        while (
            self._unsent and get_scheduler().choose(options, "the paused request is submitted") == options[1]
        ):
            self.client._pending.append(self._unsent.pop(0)[-1])
        was_closing = any(isinstance(request, wire.Close) for request, _, _ in self.client._pending)
        self._forget_requests()
        self._set_session_state(KeeperState.EXPIRED_SESSION)
        self.client._session_id = None
        self._set_session_state(KeeperState.CONNECTING)
        if was_closing:
            self._abandon_session()

    def reject_queued(self) -> None:
        """Fail the requests queued after an expiry, as kazoo does until it starts to connect again."""
        if self._is_expired:
            self._forget_requests()
            self.client._notify_pending(KeeperState.EXPIRED_SESSION)

    def reconnect(self) -> None:
        """Connect again, in a new session if the old one has expired, and submit the unsent requests."""
        self._is_online, self._is_expired, self._rejections_left = True, False, 0
        if self.client._state == KeeperState.CLOSED:
            return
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


def _wait_for_listeners() -> bool:
    scheduler = get_scheduler()
    return scheduler.wait(lambda: not scheduler.is_listener_blocked())


def _is_ensuring_path() -> bool:
    """Return whether the request that is being submitted comes from ``ensure_path()``."""
    frame: Any = sys._getframe(1)
    while frame and frame.f_code.co_name != "exists_async":
        frame = frame.f_back
    return bool(frame and frame.f_back.f_code.co_name == "ensure_path_async")


def _list_identities(client: KazooClient) -> frozenset[tuple[str, str]]:
    """Return the identities that a server derives from the client's credentials."""
    identities = set()
    for scheme, credential in client.auth_data:
        if scheme != "digest":
            raise UnexplorableCode(
                f"authentication with the scheme '{scheme}' depends on the deployment and is not modeled",
                "use the scheme digest, or no authentication",
            )
        digest = b64encode(sha1(credential.encode(), usedforsecurity=False).digest()).decode()
        identities.add((scheme, f"{credential.partition(':')[0]}:{digest}"))
    return frozenset(identities)


def _gives_up_reconnecting(client: KazooClient) -> bool:
    """Let the checker choose whether a client reaches no server within the limits of its ``connection_retry``."""
    retry = client._connection.retry_sleeper
    if retry.max_tries in (None, -1) and retry.deadline is None:
        return False
    options = ("suffices to reconnect", "is exhausted, which closes the client")
    return get_scheduler().choose(options, "its connection_retry") == options[1]
