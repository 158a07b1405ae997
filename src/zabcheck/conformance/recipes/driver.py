"""One client that runs recipes on real servers, through kazoo, and notes what it is told and what it believes."""

from __future__ import annotations

import logging
import queue
import threading
import time
import traceback
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from kazoo import exceptions
from kazoo.client import KazooClient, KazooState
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.protocol.connection import _CONNECTION_DROP, _SESSION_EXPIRED
from kazoo.protocol.states import Callback

from zabcheck.checker import UsageError
from zabcheck.conformance.recipes.kazoo_adapter import RECIPE_ERRORS, KazooAdapter
from zabcheck.model.recipes import requests as ask
from zabcheck.model.recipes.service import clients

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from kazoo.protocol.states import WatchedEvent

    from zabcheck.checker import Id

INDETERMINATE_ERRORS = tuple(
    error for error, told in RECIPE_ERRORS.items() if told in (ask.ConnectionLoss, ask.SessionExpired)
)
"""Errors that leave open whether a write has happened."""

RETRY_POLICY = {"max_tries": -1, "delay": 0.05, "backoff": 1}
"""The retries of a client that looks for a server, or must get something done."""

SILENT_LOGGER = logging.getLogger("zabcheck.kazoo")
SILENT_LOGGER.disabled = True
"""A log that nobody reads: kazoo tells of every lost connection."""

SESSION_TIMEOUT = 4.0
"""Seconds after which a session ends of which nothing is heard."""

CONNECT_TIMEOUT = 20.0
"""Seconds in which a client has to find a server."""

STOP_TIMEOUT = 2.0
"""Seconds in which a recipe that is to end gets an answer; then its client is stopped."""

SESSION_LOST = _SESSION_EXPIRED
"""A client gives up its session by its own clock; for the servers it goes on until its time is over."""

DROP_DELAY = 0.001
"""Seconds after which a request has left, and its answer is not there yet."""

POLL_INTERVAL = 0.2
"""Seconds between two looks at the session, while a recipe waits for an event."""

REST_SECONDS = 0.5
"""Seconds that a recipe which looks again and again lets pass."""


class _RecipeCancelled(Exception):  # noqa: N818 - not an error
    """Nobody waits for the end of the recipe any more."""


def create_client(hosts: str, timeout: float = SESSION_TIMEOUT, **options: Any) -> KazooClient:
    """A client that looks for a server until it is stopped.

    Raises:
        UsageError: ``hosts`` is no list of addresses.
    """
    retries = {"connection_retry": RETRY_POLICY, "command_retry": RETRY_POLICY}
    try:
        return KazooClient(hosts, timeout=timeout, logger=SILENT_LOGGER, **retries, **options)
    except ValueError as error:
        raise UsageError(f"expected servers such as a:2181,b:2181, not {hosts}") from error


def start_client(client: KazooClient, over: threading.Event) -> None:
    """Find a server, unless it is over before.

    Raises:
        KazooTimeoutError: none answers.
    """
    found, end = client.start_async(), time.monotonic() + CONNECT_TIMEOUT
    while not found.wait(POLL_INTERVAL):
        if over.is_set() or time.monotonic() > end:
            stop_client(client)
            raise KazooTimeoutError("no server answers")


def stop_client(client: KazooClient) -> None:
    """End the session of a client, or leave it to the servers if none answers."""
    with suppress(exceptions.WriterNotClosedException):
        client.stop()
        client.close()


def _inject_loss(client: KazooClient, what: object) -> None:
    """Let a client lose something, as kazoo's own tests do."""
    with suppress(AttributeError):  # it has no connection now
        client._call(what, None)  # noqa: SLF001


class RecipeDriver:
    """A client of real servers.

    Each of its sessions has a client of kazoo's, which would go on in the next session without a word.

    Args:
        name: the client, as the recipe knows it.
        hosts: the servers, as kazoo takes them.
        note: called with each line of the client's history.
    """

    def __init__(self, name: Id, hosts: str, note: Callable[[dict[str, Any]], None]) -> None:
        self.name = name
        self.request: Any = None
        """the condition that the recipe waits for"""
        self.fatal_error = ""
        """the error of ZooKeeper that has ended the recipe"""
        self.recipe_error: UsageError | None = None
        """a defect of the recipe that has ended it"""
        self._hosts = hosts
        self._on_history_entry = note
        self._client: KazooClient | None = None
        self._session = 0
        self._last_zxid = 0
        """zxid of the latest state that it was shown"""
        self._token = -1
        """that of its last belief"""
        self._thread = threading.Thread()
        self._cancelled, self._session_lost = threading.Event(), threading.Event()
        self._pause_before: type | tuple[()] = ()
        """the requests before which it is to stand still"""
        self._pending_loss: object = None
        """the loss that its next write is to suffer, as kazoo calls it"""
        self._events: queue.Queue[ask.Event | type[_RecipeCancelled] | None] = queue.Queue()
        """events of watches; ``None``: the connection was lost, and they with it"""
        self._adapter = KazooAdapter("", {})

    def connect(self) -> None:
        """Find a server, and begin a session.

        Raises:
            KazooTimeoutError: no server answers.
        """
        self.close()
        self._session_lost.clear()
        self._client = client = create_client(self._hosts)
        start_client(client, self._cancelled)
        while not (known := client.client_id) and not self._cancelled.wait(POLL_INTERVAL):
            pass  # the connection is lost again
        self._session = known[0] if known else 0
        client.add_listener(self._on_state_change)

    def close(self) -> None:
        """End the session."""
        if client := self._client:
            self._client = None
            client.remove_listener(self._on_state_change)
            stop_client(client)

    def schedule_pause(self, before: type = object) -> None:
        """Let the client stand still before its next request, or that of a kind, for longer than its session lasts."""
        self._pause_before = before

    def schedule_loss(self, what: object = _CONNECTION_DROP) -> None:
        """Let the client lose its connection right after its next write was sent, or `SESSION_LOST` besides."""
        self._pending_loss = what

    def start_recipe(
        self,
        recipe: Callable[..., Generator[Any, Any, Any]],
        scope: Any,
        below: str,
        use: Callable[[int, int], bool],
    ) -> None:
        """Begin to run a recipe.

        Args:
            recipe: a generator function of the client's name and the scope.
            scope: the bounds, which say how many clients there are.
            below: the node below which all nodes of the recipe are.
            use: what the recipe protects, called with the token that it is shown and that of the client's last belief;
                false if it refuses.
        """
        self._cancelled.clear()
        self._adapter = KazooAdapter(below, {str(c): c for c in clients(scope)})
        self._events, self._token, self.fatal_error = queue.Queue(), -1, ""
        process = recipe(self.name, scope)
        self._thread = threading.Thread(target=self._run_recipe, args=(process, use), daemon=True)
        self._thread.start()

    def has_ended(self, seconds: float = 0) -> bool:
        """True if the recipe ends within these seconds."""
        if self._thread.is_alive():
            self._thread.join(seconds)
        return not self._thread.is_alive()

    def drain_and_stop(self, seconds: float) -> None:
        """Let a recipe that goes on for ever learn of what has happened, and end it.

        A server answers ``sync`` after all events that it has for the client, and kazoo keeps them in order.
        """
        if client := self._client:
            with suppress(exceptions.KazooException, KazooTimeoutError):
                client.sync_async("/").get(timeout=seconds)
                client.handler.dispatch_callback(Callback("watch", self._events.put, (_RecipeCancelled,)))
                if self.has_ended(seconds):
                    self._record({"op": "end", "ok": True})
        self.stop_recipe()

    def stop_recipe(self) -> None:
        """End the recipe at its next request."""
        self._cancelled.set()
        if not self.has_ended(STOP_TIMEOUT) and (client := self._client):
            with suppress(exceptions.WriterNotClosedException):
                client.stop()
            self.has_ended(STOP_TIMEOUT)

    def _run_recipe(self, process: Generator[Any, Any, Any], use: Callable[[int, int], bool]) -> None:
        """Run a recipe until it ends, and keep the error that ends it."""
        answer, error = None, None
        try:
            while True:
                self.request = request = process.throw(error) if error else process.send(answer)
                answer, error = None, None
                try:
                    answer = self._handle_request(request, use)
                except tuple(RECIPE_ERRORS) as told:
                    error = self._recover_from(told)
                except (exceptions.KazooException, TypeError) as refusal:
                    raise UsageError(
                        f"{_locate_yield(process)}: {request}: {refusal or type(refusal).__name__}"
                    ) from None
        except (StopIteration, _RecipeCancelled):
            pass
        except ask.ERRORS as told:
            self.fatal_error = type(told).__name__
        except UsageError as mistake:
            self.recipe_error = mistake
        except Exception as mistake:  # noqa: BLE001 - the recipe may be anybody's
            place = traceback.extract_tb(mistake.__traceback__)[-1]
            self.recipe_error = UsageError(
                f"{place.filename}:{place.lineno}: {type(mistake).__name__}: {mistake}"
            )
        with suppress(RuntimeError):  # it may ask for more on its way out
            process.close()

    def _handle_request(self, request: Any, use: Callable[[int, int], bool]) -> Any:
        match request:
            case ask.MySession():
                return f"{self._session:x}"
            case ask.Say(belief, token):
                self._token = token
                return self._record({"op": "say", "token": token, **self._describe_claim(belief)})
            case ask.Unsay(belief):
                return self._record({"op": "unsay", **self._describe_claim(belief)})
        if self._cancelled.is_set():
            raise _RecipeCancelled
        if isinstance(request, self._pause_before):
            self._simulate_long_pause()
        match request:
            case ask.Use(token):
                return use(token, self._token)
            case ask.Rest():
                return time.sleep(REST_SECONDS)
            case ask.NextEvent():
                return self._await_event()
        return self._send_request(request)

    def _send_request(self, request: Any) -> Any:
        line = {"op": OPERATION_NAMES.get(type(request), "?"), "start": time.time(), "ok": None}
        try:
            self._require_session()
            if self._pending_loss and isinstance(request, ask.WRITES):
                threading.Timer(DROP_DELAY, _inject_loss, (self._client, self._pending_loss)).start()
                self._pending_loss = None
            answer = self._adapter.execute(self._client, request, self._make_watcher(), line)
            self._require_session()  # else the answer may be one to the next session
        except exceptions.KazooException as error:
            line |= {"error": type(error).__name__} | (
                {} if isinstance(error, INDETERMINATE_ERRORS) else {"ok": False}
            )
            self._record(line)
            raise
        self._record(line | {"ok": True})
        return answer

    def _describe_claim(self, belief: ask.Belief) -> dict[str, Any]:
        of = self._adapter.encode_path(belief.of)
        return {"belief": belief.text, "of": of, "promise": belief.promise, "shared": belief.shared}

    def _make_watcher(self) -> Callable[[WatchedEvent], None]:
        """A callback that puts events into the present queue; after a lost connection there is another one."""
        events, words = self._events, self._adapter

        def heard(event: WatchedEvent) -> None:
            if event.type != "NONE":
                events.put(words.convert_event(event))

        return heard

    def _on_state_change(self, state: str) -> None:
        self._record({"op": "state", "state": state})
        if state == KazooState.LOST:
            self._session_lost.set()
        if state != KazooState.CONNECTED:
            self._events.put(None)

    def _await_event(self) -> ask.Event:
        while not self._cancelled.is_set():
            self._require_session()
            try:
                event = self._events.get(timeout=POLL_INTERVAL)
            except queue.Empty:
                continue
            if event is None:
                raise exceptions.ConnectionLoss
            if isinstance(event, ask.Event):
                return event
            break
        raise _RecipeCancelled

    def _recover_from(self, error: Exception) -> Exception:
        """The error as a recipe knows it. Watches are gone with a connection; after a session there is a new one."""
        kind = RECIPE_ERRORS[type(error)]
        if kind in (ask.ConnectionLoss, ask.SessionExpired):
            self._events = queue.Queue()
        while kind is ask.SessionExpired and not self._cancelled.is_set():
            with suppress(KazooTimeoutError):
                self.connect()
                break
        return kind()

    def _require_session(self) -> None:
        """Raise the error that a recipe is told before it asks for anything in a new session."""
        if self._session_lost.is_set():
            raise exceptions.SessionExpiredError

    def _simulate_long_pause(self) -> None:
        """Let the session end as if nothing had been heard of the client, and the others go on."""
        self._pause_before = ()
        if known := self._client and self._client.client_id:
            other = create_client(self._hosts, client_id=known)
            with suppress(exceptions.KazooException, KazooTimeoutError):
                start_client(other, self._cancelled)
                stop_client(other)
            self._session_lost.wait(SESSION_TIMEOUT)
        time.sleep(REST_SECONDS)

    def _record(self, line: dict[str, Any]) -> None:
        if client := self._client:
            self._last_zxid = client.last_zxid or self._last_zxid
        seen = {"client": str(self.name), "session": f"{self._session:#x}", "hdr_zxid": self._last_zxid}
        self._on_history_entry({**seen, **line, "end": time.time()})


def _locate_yield(process: Any) -> str:
    """``file:line`` of the innermost ``yield`` at which a recipe waits."""
    while getattr(process.gi_yieldfrom, "gi_frame", None):
        process = process.gi_yieldfrom
    return f"{process.gi_code.co_filename}:{process.gi_frame.f_lineno}"


OPERATION_NAMES = {
    ask.Create: "create",
    ask.Delete: "delete",
    ask.SetData: "set",
    ask.Multi: "multi",
    ask.Sync: "sync",
    ask.GetData: "get",
    ask.Exists: "exists",
    ask.GetChildren: "children",
}
"""The names of requests in a history."""
