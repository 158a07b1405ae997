"""A client of real servers that runs a recipe, and asks for nothing before it is let."""

from __future__ import annotations

import queue
import socket
import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Answer, Process, Task
from zabcheck.conformance.recipes.driver import REST_SECONDS, create_client, stop_client
from zabcheck.conformance.recipes.kazoo_adapter import RECIPE_ERRORS, KazooAdapter
from zabcheck.conformance.recipes.lagging_servers import WAIT_TIMEOUT, wait_until
from zabcheck.model.recipes import requests as ask
from zabcheck.model.recipes.service import Session

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from kazoo.client import KazooClient
    from kazoo.protocol.states import WatchedEvent

    from zabcheck.checker import Id

SESSION_TIMEOUT = 40.0
"""Seconds that a session lasts of which the leader hears nothing, because its server is held up."""

CONNECTION_LOSS, SESSION_EXPIRY = (
    Answer(error=error.__name__) for error in (ask.ConnectionLoss, ask.SessionExpired)
)


def connect_client(address: str, **options: Any) -> KazooClient:
    """A client of one server."""
    client = create_client(address, SESSION_TIMEOUT, **options)
    client.start(WAIT_TIMEOUT)
    return client


class SteppedClient:
    """A client and its recipe.

    Args:
        name: the client, as the recipe knows it.
        address: its server, as kazoo takes it.
        recipe: a generator function of the client's name and the scope.
        scope: the bounds of the model.
        use: what the recipe protects, called with a token; false if it refuses.
        names: the values for which words on the servers stand, the same for all clients; sessions are added.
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
        self.claims: dict[ask.Belief, int] = {}
        self.late_request: Any = None
        """a write that was under way when the connection broke, and gets to the leader after all"""
        self.abandoned_client: KazooClient | None = None
        """one that was given up, and whose session goes on"""
        self._session = Session(name, 0)
        self._names = names
        self._adapter = KazooAdapter("", names)
        self._executor = ThreadPoolExecutor()
        self._pending: Future[Any] | None = None
        self._events = queue.SimpleQueue[Answer]()
        self._use = use
        self._address = address
        self._begin_session(connect_client(address))
        self._process = Process(partial(recipe, scope=scope), ask.ERRORS)
        self.task = self._run_local_requests(self._process.begin(name))
        """the place in the recipe, comparable with that in the model"""

    @property
    def request(self) -> Any:
        """The request that the recipe waits for."""
        return self.task.request

    def _begin_session(self, client: KazooClient) -> None:
        self._client = client
        self._session = Session(self.name, self._session.number + 1)
        self._names |= dict.fromkeys((str(self._session), f"{client.client_id[0]:x}"), self._session)
        self._events, self._pending = queue.SimpleQueue(), None

    def send_request(self, request: Any = None) -> None:
        """Send what the recipe asks for, or another request."""
        events = self._events

        def heard(event: WatchedEvent) -> None:
            if event.type != "NONE":
                events.put(Answer(self._adapter.convert_event(event)))

        self._pending = self._executor.submit(
            self._adapter.execute, self._client, request or self.request, heard, {}
        )

    @property
    def has_pending_request(self) -> bool:
        """True if a request is under way that no server has answered."""
        return self._pending is not None and not self._pending.done()

    def await_response(self) -> Answer:
        """The answer to the request that was sent."""
        asked, self._pending = self._pending, None
        if asked is None:
            raise AssertionError(self.request)
        try:
            value = asked.result(WAIT_TIMEOUT)
        except TimeoutError:
            return Answer(error=f"no answer in {WAIT_TIMEOUT:g} seconds")
        except tuple(RECIPE_ERRORS) as error:
            return Answer(error=RECIPE_ERRORS[type(error)].__name__)
        if isinstance(value, ask.Node):
            value = replace(value, owner=self._names.get(str(value.owner)))
        return Answer(value)

    def await_event(self, seconds: float = WAIT_TIMEOUT) -> Answer:
        """The next event of a watch."""
        try:
            return self._events.get(timeout=seconds)
        except queue.Empty:
            return Answer(error=f"no event in {seconds:g} seconds")

    def resume_recipe(self, answer: Answer) -> None:
        """Let the recipe go on with an answer, up to its next request to somebody else."""
        self.task = self._run_local_requests(self._process.resume(self.task, answer, self.name))

    def _run_local_requests(self, task: Task) -> Task:
        while not task.ended and isinstance(task.request, ask.LOCAL):
            match task.request:
                case ask.Say(belief, token):
                    self.claims[belief] = token
                case ask.Unsay(belief):
                    self.claims.pop(belief, None)
            value = self._session if isinstance(task.request, ask.MySession) else None
            task = self._process.resume(task, Answer(value), self.name)
        return task

    def use_resource(self) -> Answer:
        """Use what the recipe protects."""
        return Answer(self._use(self.request.token))

    def reconnect(self, address: str, *, tells: bool) -> None:
        """Break the connection, and be back at another server, with the same session and no watches.

        With ``tells``, the recipe is told as soon as it waits for an event.

        kazoo numbers its requests anew on each connection. Apache's servers tell writes of a session apart by these
        numbers alone, and may answer one with the outcome of an earlier one that was still under way. Here they go on,
        as in ZooKeeper's own client (``ClientCnxn.getXid``).
        """
        self._client.set_hosts(address)
        self._address = address
        connection = self._client._connection  # noqa: SLF001 - kazoo has no other way to lose a connection
        before, number = connection._socket, connection._xid  # noqa: SLF001
        before.shutdown(socket.SHUT_RDWR)
        wait_until(
            lambda: self._client.connected and connection._socket is not before,  # noqa: SLF001
            f"{self.name} finds no server",
        )
        connection._xid = number  # noqa: SLF001
        self._events = queue.SimpleQueue()
        if tells:
            self._events.put(CONNECTION_LOSS)

    def await_new_session(self) -> None:
        """Wait until the client has heard that its session is over, and has a new one."""
        before = self._client.client_id[0]
        wait_until(
            lambda: self._client.connected and self._client.client_id[0] not in (0, before),
            f"{self.name} gets no new session",
        )
        self._begin_session(self._client)

    def abandon_session(self) -> None:
        """Give up the session, which goes on, and begin a new one."""
        self.abandoned_client = self._client
        self._begin_session(connect_client(self._address))

    def expire_session(self, address: str) -> None:
        """Let the leader end the session: somebody else, at another server, closes it."""
        self._executor.submit(stop_client, connect_client(address, client_id=self._client.client_id))

    def close_abandoned_session(self) -> None:
        """Let the leader end the session that was given up."""
        if self.abandoned_client is not None:
            self._executor.submit(stop_client, self.abandoned_client)

    def run_freely(self, seconds: float) -> None:
        """Run the recipe to its end, or for so long."""
        end = time.monotonic() + seconds
        while not self.task.ended and (left := end - time.monotonic()) > 0:
            match self.request:
                case ask.NextEvent():
                    answer = self.await_event(left)
                    if answer.error and answer != CONNECTION_LOSS:
                        return
                case ask.Use():
                    answer = self.use_resource()
                case ask.Rest():
                    time.sleep(REST_SECONDS)
                    answer = Answer()
                case _:
                    if self._pending is None:
                        self.send_request()
                    answer = self.await_response()
            self.resume_recipe(answer)

    def close(self) -> None:
        """End all sessions."""
        for client in (self._client, self.abandoned_client):
            if client is not None:
                stop_client(client)
        self._executor.shutdown(wait=False, cancel_futures=True)
