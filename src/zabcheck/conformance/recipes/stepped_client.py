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
from zabcheck.conformance.recipes.driver import RESTS, kazoo_client, stop
from zabcheck.conformance.recipes.kazoo_adapter import TOLD, Translation
from zabcheck.conformance.recipes.lagging_servers import PATIENCE, wait
from zabcheck.model.recipes import requests as ask
from zabcheck.model.recipes.service import Session

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from kazoo.client import KazooClient
    from kazoo.protocol.states import WatchedEvent

    from zabcheck.checker import Id

SESSION = 40.0
"""Seconds that a session lasts of which the leader hears nothing, because its server is held up."""

LOSS, EXPIRY = (Answer(error=error.__name__) for error in (ask.ConnectionLoss, ask.SessionExpired))


def connected(address: str, **options: Any) -> KazooClient:
    """A client of one server."""
    client = kazoo_client(address, SESSION, **options)
    client.start(PATIENCE)
    return client


class HeldClient:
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
        self.beliefs: dict[ask.Belief, int] = {}
        self.late: Any = None
        """a write that was under way when the connection broke, and gets to the leader after all"""
        self.former: KazooClient | None = None
        """one that was given up, and whose session goes on"""
        self._session = Session(name, 0)
        self._names = names
        self._translation = Translation("", names)
        self._threads = ThreadPoolExecutor()
        self._asked: Future[Any] | None = None
        self._events = queue.SimpleQueue[Answer]()
        self._use = use
        self._address = address
        self._begin_session(connected(address))
        self._process = Process(partial(recipe, scope=scope), ask.ERRORS)
        self.task = self._settled(self._process.begin(name))
        """the place in the recipe, comparable with that in the model"""

    @property
    def request(self) -> Any:
        """The request that the recipe waits for."""
        return self.task.request

    def _begin_session(self, client: KazooClient) -> None:
        self._client = client
        self._session = Session(self.name, self._session.number + 1)
        self._names |= dict.fromkeys((str(self._session), f"{client.client_id[0]:x}"), self._session)
        self._events, self._asked = queue.SimpleQueue(), None

    def ask(self, request: Any = None) -> None:
        """Send what the recipe asks for, or another request."""
        events = self._events

        def heard(event: WatchedEvent) -> None:
            if event.type != "NONE":
                events.put(Answer(self._translation.event(event)))

        self._asked = self._threads.submit(
            self._translation.answer, self._client, request or self.request, heard, {}
        )

    @property
    def is_asking(self) -> bool:
        """True if a request is under way that no server has answered."""
        return self._asked is not None and not self._asked.done()

    def answer(self) -> Answer:
        """The answer to the request that was sent."""
        asked, self._asked = self._asked, None
        if asked is None:
            raise AssertionError(self.request)
        try:
            value = asked.result(PATIENCE)
        except TimeoutError:
            return Answer(error=f"no answer in {PATIENCE:g} seconds")
        except tuple(TOLD) as error:
            return Answer(error=TOLD[type(error)].__name__)
        if isinstance(value, ask.Node):
            value = replace(value, owner=self._names.get(str(value.owner)))
        return Answer(value)

    def next_event(self, seconds: float = PATIENCE) -> Answer:
        """The next event of a watch."""
        try:
            return self._events.get(timeout=seconds)
        except queue.Empty:
            return Answer(error=f"no event in {seconds:g} seconds")

    def tell(self, answer: Answer) -> None:
        """Let the recipe go on with an answer, up to its next request to somebody else."""
        self.task = self._settled(self._process.resume(self.task, answer, self.name))

    def _settled(self, task: Task) -> Task:
        while not task.ended and isinstance(task.request, ask.LOCAL):
            match task.request:
                case ask.Say(belief, token):
                    self.beliefs[belief] = token
                case ask.Unsay(belief):
                    self.beliefs.pop(belief, None)
            value = self._session if isinstance(task.request, ask.MySession) else None
            task = self._process.resume(task, Answer(value), self.name)
        return task

    def use(self) -> Answer:
        """Use what the recipe protects."""
        return Answer(self._use(self.request.token))

    def move(self, address: str, *, tells: bool) -> None:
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
        wait(
            lambda: self._client.connected and connection._socket is not before,  # noqa: SLF001
            f"{self.name} finds no server",
        )
        connection._xid = number  # noqa: SLF001
        self._events = queue.SimpleQueue()
        if tells:
            self._events.put(LOSS)

    def lose_session(self) -> None:
        """Wait until the client has heard that its session is over, and has a new one."""
        before = self._client.client_id[0]
        wait(
            lambda: self._client.connected and self._client.client_id[0] not in (0, before),
            f"{self.name} gets no new session",
        )
        self._begin_session(self._client)

    def reset(self) -> None:
        """Give up the session, which goes on, and begin a new one."""
        self.former = self._client
        self._begin_session(connected(self._address))

    def end_session(self, address: str) -> None:
        """Let the leader end the session: somebody else, at another server, closes it."""
        self._threads.submit(stop, connected(address, client_id=self._client.client_id))

    def end_former(self) -> None:
        """Let the leader end the session that was given up."""
        if self.former is not None:
            self._threads.submit(stop, self.former)

    def run(self, seconds: float) -> None:
        """Run the recipe to its end, or for so long."""
        end = time.monotonic() + seconds
        while not self.task.ended and (left := end - time.monotonic()) > 0:
            match self.request:
                case ask.NextEvent():
                    answer = self.next_event(left)
                    if answer.error and answer != LOSS:
                        return
                case ask.Use():
                    answer = self.use()
                case ask.Rest():
                    time.sleep(RESTS)
                    answer = Answer()
                case _:
                    if self._asked is None:
                        self.ask()
                    answer = self.answer()
            self.tell(answer)

    def close(self) -> None:
        """End all sessions."""
        for client in (self._client, self.former):
            if client is not None:
                stop(client)
        self._threads.shutdown(wait=False, cancel_futures=True)
