"""A kazoo client that executes a recipe one request at a time, under the control of a replay."""

import queue
import socket
import time
from collections.abc import Callable, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Answer, Process, Task
from zabcheck.conformance.recipes.driver import REST_SECONDS, create_client, stop_client
from zabcheck.conformance.recipes.kazoo_adapter import RECIPE_ERRORS, KazooAdapter
from zabcheck.conformance.recipes.lagging_servers import WAIT_TIMEOUT, wait_until
from zabcheck.conformance.recipes.paths import format_session
from zabcheck.model.recipes import requests
from zabcheck.model.recipes.service import Session

if TYPE_CHECKING:
    from kazoo.client import KazooClient
    from kazoo.protocol.states import WatchedEvent

    from zabcheck.checker import Id

# Seconds. Long, because the leader receives no heartbeats for a session whose server is blocked.
SESSION_TIMEOUT = 40.0

CONNECTION_LOSS, SESSION_EXPIRY = (
    Answer(error=error.__name__) for error in (requests.ConnectionLoss, requests.SessionExpired)
)


def connect_client(address: str, **options: Any) -> KazooClient:
    """Return a started kazoo client that is connected to the single server at ``address``."""
    client = create_client(address, SESSION_TIMEOUT, **options)
    client.start(WAIT_TIMEOUT)
    return client


class SteppedClient:
    """A client whose recipe sends a request or receives a response only when the replay calls for it.

    Args:
        name: the client's id in the recipe.
        address: the ``host:port`` of its server.
        recipe: a generator function that takes the client's id and the scope.
        scope: the model's scope.
        use: accesses the protected resource with a token, and returns False if the access is rejected.
        names: maps strings on the servers to model values. Shared by all clients, which add their session ids.
    """

    def __init__(
        self,
        name: Id,
        address: str,
        recipe: Callable[..., Generator[Any, Any, Any]],
        scope: Any,
        use: Callable[[int], bool],
        names: dict[str, Any],
    ) -> None:
        self.name = name
        # The fencing token of each current claim.
        self.claims: dict[requests.Belief, int] = {}
        # A write that was in flight when the connection broke and that still reaches the leader.
        self.late_request: Any = None
        # The kazoo client of a session that was abandoned but is still alive on the servers.
        self.abandoned_client: KazooClient | None = None
        self._session = Session(name, 0)
        self._names = names
        self._adapter = KazooAdapter("", names)
        self._executor = ThreadPoolExecutor()
        self._pending: Future[Any] | None = None
        self._events = queue.SimpleQueue[Answer]()
        self._use = use
        self._address = address
        self._begin_session(connect_client(address))
        self._process = Process(partial(recipe, scope=scope), requests.ERRORS)
        # The position in the recipe, comparable with the model's.
        self.task = self._run_local_requests(self._process.begin(name))

    @property
    def request(self) -> Any:
        """The request that the recipe is blocked on."""
        return self.task.request

    def _begin_session(self, client: KazooClient) -> None:
        """Switch to the session of ``client`` and map its real id to the model's next session."""
        self._client = client
        self._session = Session(self.name, self._session.number + 1)
        self._names |= dict.fromkeys((str(self._session), format_session(client.client_id[0])), self._session)
        self._events, self._pending = queue.SimpleQueue(), None

    def send_request(self, request: Any = None) -> None:
        """Send ``request``, or by default the recipe's current request, without waiting for the response."""
        events = self._events

        def on_event(event: WatchedEvent) -> None:
            if event.type != "NONE":
                events.put(Answer(self._adapter.convert_event(event)))

        self._pending = self._executor.submit(
            self._adapter.execute, self._client, request or self.request, on_event, {}
        )

    @property
    def has_pending_request(self) -> bool:
        """Whether a request has been sent and no server has responded yet."""
        return self._pending is not None and not self._pending.done()

    def await_response(self) -> Answer:
        """Wait for the response to the pending request. Timeouts and ZooKeeper errors become error responses."""
        pending, self._pending = self._pending, None
        if pending is None:
            raise AssertionError(self.request)
        try:
            value = pending.result(WAIT_TIMEOUT)
        except TimeoutError:
            return Answer(error=f"no response within {WAIT_TIMEOUT:g} s")
        except tuple(RECIPE_ERRORS) as error:
            return Answer(error=RECIPE_ERRORS[type(error)].__name__)
        if isinstance(value, requests.Node):
            value = replace(value, owner=self._names.get(str(value.owner)))
        return Answer(value)

    def await_event(self, seconds: float = WAIT_TIMEOUT) -> Answer:
        """Wait for the next watch event. A timeout becomes an error response."""
        try:
            return self._events.get(timeout=seconds)
        except queue.Empty:
            return Answer(error=f"no watch event within {seconds:g} s")

    def resume_recipe(self, response: Answer) -> None:
        """Resume the recipe with ``response`` and run it up to its next non-local request."""
        if response.error and response.error not in (error.__name__ for error in requests.ERRORS):
            self.task = Task(None, response.error)  # a timeout, which no recipe handles
        else:
            self.task = self._run_local_requests(self._process.resume(self.task, response, self.name))

    def _run_local_requests(self, task: Task) -> Task:
        """Execute the requests that need no server (claims and session lookups), and return the resulting task."""
        while not task.ended and isinstance(task.request, requests.LOCAL):
            match task.request:
                case requests.Say(claim, token):
                    self.claims[claim] = token
                case requests.Unsay(claim):
                    self.claims.pop(claim, None)
            value = self._session if isinstance(task.request, requests.MySession) else None
            task = self._process.resume(task, Answer(value), self.name)
        return task

    def use_resource(self) -> Answer:
        """Access the protected resource with the token of the current ``Use`` request."""
        return Answer(self._use(self.request.token))

    def reconnect(self, address: str, *, reports_loss: bool) -> None:
        """Break the connection and reconnect to ``address``, keeping the session but no watches.

        With ``reports_loss``, the recipe's next wait for an event raises ConnectionLoss.
        """
        self._client.set_hosts(address)
        self._address = address
        connection = self._client._connection  # noqa: SLF001 - kazoo has no API for dropping a connection
        old_socket = connection._socket  # noqa: SLF001
        old_socket.shutdown(socket.SHUT_RDWR)
        wait_until(
            lambda: self._client.connected and connection._socket is not old_socket,  # noqa: SLF001
            f"{self.name} did not reconnect",
        )
        self._events = queue.SimpleQueue()
        if reports_loss:
            self._events.put(CONNECTION_LOSS)

    def await_new_session(self) -> None:
        """Wait until kazoo has noticed the session's expiry and opened a new session."""
        old_session_id = self._client.client_id[0]
        wait_until(
            lambda: self._client.connected and self._client.client_id[0] not in (0, old_session_id),
            f"{self.name} did not get a new session",
        )
        self._begin_session(self._client)

    def abandon_session(self) -> None:
        """Open a new session, leaving the current one alive on the servers."""
        self.abandoned_client = self._client
        self._begin_session(connect_client(self._address))

    def expire_session(self, address: str) -> None:
        """Simulate expiry by closing the session from a second client connected to ``address``."""
        self._executor.submit(stop_client, connect_client(address, client_id=self._client.client_id))

    def close_abandoned_session(self) -> None:
        """Close the session left by `abandon_session`, without waiting."""
        if self.abandoned_client is not None:
            self._executor.submit(stop_client, self.abandoned_client)

    def run_freely(self, seconds: float) -> None:
        """Run the recipe without step control until it ends or ``seconds`` have passed."""
        deadline = time.monotonic() + seconds
        while not self.task.ended and (remaining := deadline - time.monotonic()) > 0:
            match self.request:
                case requests.NextEvent():
                    response = self.await_event(remaining)
                    if response.error and response != CONNECTION_LOSS:
                        return
                case requests.Use():
                    response = self.use_resource()
                case requests.Rest():
                    time.sleep(REST_SECONDS)
                    response = Answer()
                case _:
                    if self._pending is None:
                        self.send_request()
                    response = self.await_response()
            self.resume_recipe(response)

    def close(self) -> None:
        """End all sessions."""
        for client in (self._client, self.abandoned_client):
            if client is not None:
                stop_client(client)
        self._executor.shutdown(wait=False, cancel_futures=True)
