"""A free-running kazoo client that executes a recipe and records its operations and claims in a history."""

import logging
import queue
import threading
import time
import traceback
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.client import KazooClient, KazooState
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.protocol.connection import _CONNECTION_DROP, _SESSION_EXPIRED, ConnectionHandler
from kazoo.protocol.states import Callback

from zabcheck.checker import UsageError
from zabcheck.conformance.recipes.kazoo_adapter import RECIPE_ERRORS, KazooAdapter
from zabcheck.conformance.recipes.paths import format_session
from zabcheck.model.recipes import requests
from zabcheck.model.recipes.service import clients

if TYPE_CHECKING:
    from kazoo.protocol.states import WatchedEvent

    from zabcheck.checker import Id

# After these errors, a write may or may not have been applied.
INDETERMINATE_ERRORS = tuple(
    error
    for error, recipe_error in RECIPE_ERRORS.items()
    if recipe_error in (requests.ConnectionLoss, requests.SessionExpired)
)

# Retry connections and commands forever, at a constant interval.
RETRY_POLICY = {"max_tries": -1, "delay": 0.05, "backoff": 1}

SILENT_LOGGER = logging.getLogger("zabcheck.kazoo")
# kazoo would log every lost connection.
SILENT_LOGGER.disabled = True

# All durations are in seconds.
SESSION_TIMEOUT = 4.0

CONNECT_TIMEOUT = 20.0

# Time for a cancelled recipe to get its pending response before its client is stopped.
STOP_TIMEOUT = 2.0

# Makes the client abandon its session, which stays alive on the servers until it times out.
SESSION_LOST = _SESSION_EXPIRED

# Long enough for a request to be sent, and too short for its response to arrive.
DROP_DELAY = 0.001

# Interval at which blocking waits check for cancellation and session loss.
POLL_INTERVAL = 0.2

# Duration of a ``Rest`` request, with which a polling recipe sleeps.
REST_SECONDS = 0.5


class _RecipeCancelled(Exception):  # noqa: N818 - not an error
    """Raised in a recipe's thread to stop the recipe at its next request."""


class _ContinuingXids(ConnectionHandler):  # type: ignore[misc]
    """A connection whose xids continue after a reconnection, as in the Java client (``ClientCnxn.getXid``).

    kazoo sets them back to 0. Apache ZooKeeper tells a session's requests apart only by xid, so it could answer a new
    write or ``sync`` with the commit of a write from the earlier connection, and then answer it again.
    """

    _last_xid = 0

    @property
    def _xid(self) -> int:
        return self._last_xid

    @_xid.setter
    def _xid(self, xid: int) -> None:
        self._last_xid = xid or self._last_xid


def create_client(hosts: str, timeout: float = SESSION_TIMEOUT, **options: Any) -> KazooClient:
    """Create an unstarted kazoo client that retries forever.

    Raises:
        UsageError: ``hosts`` is not a valid connect string.
    """
    retries = {"connection_retry": RETRY_POLICY, "command_retry": RETRY_POLICY}
    try:
        client = KazooClient(hosts, timeout=timeout, logger=SILENT_LOGGER, **retries, **options)
    except ValueError as error:
        raise UsageError(
            f"invalid connect string '{hosts}'", hint="use HOST:PORT pairs, such as a:2181,b:2181"
        ) from error
    client._connection.__class__ = _ContinuingXids  # noqa: SLF001 - kazoo has no option for this
    return client


def start_client(client: KazooClient, cancelled: threading.Event) -> None:
    """Connect ``client``, waiting at most `CONNECT_TIMEOUT`.

    Raises:
        KazooTimeoutError: No server responded in time, or ``cancelled`` was set.
    """
    connected, deadline = client.start_async(), time.monotonic() + CONNECT_TIMEOUT
    while not connected.wait(POLL_INTERVAL):
        if cancelled.is_set() or time.monotonic() > deadline:
            stop_client(client)
            raise KazooTimeoutError("no server responded")


def stop_client(client: KazooClient) -> None:
    """Close a client's session. If no server is reachable, the session is left to expire."""
    with suppress(exceptions.WriterNotClosedException):
        client.stop()
        client.close()


def _inject_loss(client: KazooClient, loss: object) -> None:
    """Make kazoo drop its connection or session, using the sentinels of kazoo's own tests."""
    with suppress(AttributeError):  # not connected
        client._call(loss, None)  # noqa: SLF001


class RecipeDriver:
    """One client that runs a recipe against real servers in its own thread.

    Each session gets a new kazoo client, because kazoo would silently continue in a new session.

    Args:
        name: the client's id in the recipe.
        hosts: the ZooKeeper connect string.
        on_history_entry: called with each entry of the client's history.
    """

    def __init__(self, name: Id, hosts: str, on_history_entry: Callable[[dict[str, Any]], None]) -> None:
        self.name = name
        # The request that the recipe is blocked on.
        self.request: Any = None
        # The name of the unhandled ZooKeeper error that ended the recipe.
        self.fatal_error = ""
        # A bug in the recipe's code that ended it.
        self.recipe_error: UsageError | None = None
        self._hosts = hosts
        self._on_history_entry = on_history_entry
        self._client: KazooClient | None = None
        self._session = 0
        # The highest zxid seen in a response header.
        self._last_zxid = 0
        # The fencing token of the latest claim.
        self._token = -1
        self._thread = threading.Thread()
        self._cancelled, self._session_lost = threading.Event(), threading.Event()
        # The request type before which to pause; ``()`` matches none.
        self._pause_before: type | tuple[()] = ()
        # The kazoo sentinel to inject after the next write.
        self._pending_loss: object = None
        # Watch events. None means that the connection, and with it every watch, was lost.
        self._events: queue.Queue[requests.Event | type[_RecipeCancelled] | None] = queue.Queue()
        self._adapter = KazooAdapter("", {})

    def connect(self) -> None:
        """Close any current session and open a new one.

        Raises:
            KazooTimeoutError: No server responded.
        """
        self.close()
        self._session_lost.clear()
        self._client = client = create_client(self._hosts)
        start_client(client, self._cancelled)
        while not (client_id := client.client_id) and not self._cancelled.wait(POLL_INTERVAL):
            pass  # disconnected again before the session id could be read
        self._session = client_id[0] if client_id else 0
        client.add_listener(self._on_state_change)

    def close(self) -> None:
        """Close the session, if there is one."""
        if client := self._client:
            self._client = None
            client.remove_listener(self._on_state_change)
            stop_client(client)

    def schedule_pause(self, before: type = object) -> None:
        """Schedule a pause that outlasts the session, before the next request of type ``before``."""
        self._pause_before = before

    def schedule_loss(self, loss: object = _CONNECTION_DROP) -> None:
        """Schedule a connection loss, or `SESSION_LOST`, for just after the next write is sent."""
        self._pending_loss = loss

    def start_recipe(
        self,
        recipe: Callable[..., Generator[Any, Any, Any]],
        scope: Any,
        root: str,
        use: Callable[[int, int], bool],
    ) -> None:
        """Start running a recipe in a background thread.

        Args:
            recipe: a generator function that takes the client's id and the scope.
            scope: the model's scope, which determines the set of clients.
            root: the znode below which the recipe's paths are placed.
            use: accesses the protected resource, given the token presented and the token of the latest claim.
                Returns False if the resource rejects the access.
        """
        self._cancelled.clear()
        self._adapter = KazooAdapter(root, {str(c): c for c in clients(scope)})
        self._events, self._token, self.fatal_error = queue.Queue(), -1, ""
        generator = recipe(self.name, scope)
        self._thread = threading.Thread(target=self._run_recipe, args=(generator, use), daemon=True)
        self._thread.start()

    def has_ended(self, seconds: float = 0) -> bool:
        """Wait up to ``seconds`` and return whether the recipe's thread has finished."""
        if self._thread.is_alive():
            self._thread.join(seconds)
        return not self._thread.is_alive()

    def drain_and_stop(self, seconds: float) -> None:
        """Let a non-terminating recipe process all outstanding watch events, then stop it.

        A server replies to ``sync`` after every event that it has for the client, and kazoo preserves that order.
        """
        if client := self._client:
            with suppress(exceptions.KazooException, KazooTimeoutError):
                client.sync_async("/").get(timeout=seconds)
                client.handler.dispatch_callback(Callback("watch", self._events.put, (_RecipeCancelled,)))
                if self.has_ended(seconds):
                    self._record({"op": "end", "ok": True})
        self.stop_recipe()

    def stop_recipe(self) -> None:
        """Cancel the recipe at its next request, and stop the kazoo client if the recipe stays blocked."""
        self._cancelled.set()
        if not self.has_ended(STOP_TIMEOUT) and (client := self._client):
            with suppress(exceptions.WriterNotClosedException):
                client.stop()
            self.has_ended(STOP_TIMEOUT)

    def _run_recipe(self, generator: Generator[Any, Any, Any], use: Callable[[int, int], bool]) -> None:
        """Drive the recipe's generator to its end, storing any error in ``fatal_error`` or ``recipe_error``."""
        response, error = None, None
        try:
            while True:
                self.request = request = generator.throw(error) if error else generator.send(response)
                response, error = None, None
                try:
                    response = self._handle_request(request, use)
                except tuple(RECIPE_ERRORS) as raised:
                    error = self._recover_from(raised)
                except (exceptions.KazooException, TypeError) as rejection:
                    raise UsageError(
                        f"{_locate_yield(generator)}: {request}: {str(rejection) or type(rejection).__name__}"
                    ) from None
        except StopIteration, _RecipeCancelled:
            pass
        except requests.ERRORS as raised:
            self.fatal_error = type(raised).__name__
        except UsageError as bug:
            self.recipe_error = bug
        except Exception as bug:  # noqa: BLE001 - the recipe is user code
            frame = traceback.extract_tb(bug.__traceback__)[-1]
            self.recipe_error = UsageError(f"{frame.filename}:{frame.lineno}: {type(bug).__name__}: {bug}")
        with suppress(RuntimeError):  # the generator may yield again in a finally block
            generator.close()

    def _handle_request(self, request: Any, use: Callable[[int, int], bool]) -> Any:
        """Execute one request of the recipe, locally or on the server, and return the response."""
        match request:
            case requests.MySession():
                return format_session(self._session)
            case requests.Say(claim, token):
                self._token = token
                return self._record({"op": "say", "token": token, **self._describe_claim(claim)})
            case requests.Unsay(claim):
                return self._record({"op": "unsay", **self._describe_claim(claim)})
        if self._cancelled.is_set():
            raise _RecipeCancelled
        if isinstance(request, self._pause_before):
            self._simulate_long_pause()
        match request:
            case requests.Use(token):
                return use(token, self._token)
            case requests.Rest():
                return time.sleep(REST_SECONDS)
            case requests.NextEvent():
                return self._await_event()
        return self._send_request(request)

    def _send_request(self, request: Any) -> Any:
        """Send a request through kazoo, inject any scheduled loss, and record the outcome in the history."""
        entry = {"op": OPERATION_NAMES.get(type(request), "?"), "start": time.time(), "ok": None}
        try:
            self._require_session()
            if self._pending_loss and isinstance(request, requests.WRITES):
                threading.Timer(DROP_DELAY, _inject_loss, (self._client, self._pending_loss)).start()
                self._pending_loss = None
            response = self._adapter.execute(self._client, request, self._make_watcher(), entry)
            self._require_session()  # otherwise the response may belong to the next session
        except exceptions.KazooException as error:
            entry |= {"error": type(error).__name__} | (
                {} if isinstance(error, INDETERMINATE_ERRORS) else {"ok": False}
            )
            self._record(entry)
            raise
        self._record(entry | {"ok": True})
        return response

    def _describe_claim(self, claim: requests.Belief) -> dict[str, Any]:
        """Return the history fields that describe a claim."""
        path = self._adapter.encode_path(claim.of)
        return {"belief": claim.text, "of": path, "promise": claim.promise, "shared": claim.shared}

    def _make_watcher(self) -> Callable[[WatchedEvent], None]:
        """Return a watch callback bound to the current event queue, which is replaced after a connection loss."""
        events, adapter = self._events, self._adapter

        def on_event(event: WatchedEvent) -> None:
            if event.type != "NONE":
                events.put(adapter.convert_event(event))

        return on_event

    def _on_state_change(self, state: str) -> None:
        """Record a change of kazoo's connection state, and wake the recipe if the connection is gone."""
        self._record({"op": "state", "state": state})
        if state == KazooState.LOST:
            self._session_lost.set()
        if state != KazooState.CONNECTED:
            self._events.put(None)

    def _await_event(self) -> requests.Event:
        """Block until the next watch event. Raises on connection loss, session expiry or cancellation."""
        while not self._cancelled.is_set():
            self._require_session()
            try:
                event = self._events.get(timeout=POLL_INTERVAL)
            except queue.Empty:
                continue
            if event is None:
                raise exceptions.ConnectionLoss
            if isinstance(event, requests.Event):
                return event
            break
        raise _RecipeCancelled

    def _recover_from(self, error: Exception) -> Exception:
        """Return the recipe's error for a kazoo error, after dropping lost watches and replacing an expired session."""
        kind = RECIPE_ERRORS[type(error)]
        if kind in (requests.ConnectionLoss, requests.SessionExpired):
            self._events = queue.Queue()
        while kind is requests.SessionExpired and not self._cancelled.is_set():
            with suppress(KazooTimeoutError):
                self.connect()
                break
        return kind()

    def _require_session(self) -> None:
        """Raise ``SessionExpiredError`` if the session was lost, so that the recipe learns of it before continuing."""
        if self._session_lost.is_set():
            raise exceptions.SessionExpiredError

    def _simulate_long_pause(self) -> None:
        """Simulate a pause longer than the session timeout: close the session from a second client, then sleep."""
        self._pause_before = ()
        if client_id := self._client and self._client.client_id:
            other = create_client(self._hosts, client_id=client_id)
            with suppress(exceptions.KazooException, KazooTimeoutError):
                start_client(other, self._cancelled)
                stop_client(other)
            self._session_lost.wait(SESSION_TIMEOUT)
        time.sleep(REST_SECONDS)

    def _record(self, entry: dict[str, Any]) -> None:
        """Add the client, session, last seen zxid and end time to a history entry, and emit it."""
        if client := self._client:
            self._last_zxid = client.last_zxid or self._last_zxid
        context = {
            "client": str(self.name),
            "session": f"0x{format_session(self._session)}",
            "hdr_zxid": self._last_zxid,
        }
        self._on_history_entry({**context, **entry, "end": time.time()})


def _locate_yield(generator: Any) -> str:
    """Return ``file:line`` of the innermost ``yield`` at which a recipe's generator is suspended."""
    while getattr(generator.gi_yieldfrom, "gi_frame", None):
        generator = generator.gi_yieldfrom
    return f"{generator.gi_code.co_filename}:{generator.gi_frame.f_lineno}"


# The ``op`` of each request type in a client history.
OPERATION_NAMES = {
    requests.Create: "create",
    requests.Delete: "delete",
    requests.SetData: "set",
    requests.Multi: "multi",
    requests.Sync: "sync",
    requests.GetData: "get",
    requests.Exists: "exists",
    requests.GetChildren: "children",
}
