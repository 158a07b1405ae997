"""The server of one client: what it has applied, what has been committed since, and the watches of the client there.

Which server that is does not matter: after a lost connection it is another one, which has at least the state of the
client's last answer. An event, or a new session, does not count: neither tells the client a zxid that it would ask the
next server for (``ClientCnxn.SendThread.readResponse``). A server need not apply a transaction before its client can
notice; that saves most of the states.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import reduce
from itertools import islice
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Answer, Cell, choose, require
from zabcheck.model.recipes.requests import Event, Exists, GetChildren, Path
from zabcheck.model.recipes.tree import Change, Nodes, changed, children, find, parent

if TYPE_CHECKING:
    from collections.abc import Iterator

Watch = tuple[str, Path]
"""A watch: ``data`` (a node comes, changes or goes) or ``children``, with the path."""


@dataclass(frozen=True)
class Replica:
    """The state that a client was answered from, the transactions since then, and the client's watches."""

    nodes: Nodes
    later: tuple[Change, ...] = ()
    applied: int = 0
    """so many of the later transactions has the server of now applied"""
    watches: frozenset[Watch] = frozenset()

    @property
    def unapplied(self) -> tuple[Change, ...]:
        """The transactions that the server has not applied yet."""
        return self.later[self.applied :]


def trigger_watches(change: Change, watches: frozenset[Watch]) -> tuple[tuple[Event, ...], frozenset[Watch]]:
    """The events of a transaction for a client with these watches, in order, and the watches that are left."""
    events = []
    for path, kind in change.kinds if watches else ():
        of_node = {("data", path)} | ({("children", path)} if kind == "deleted" else set())
        of_folder = {("children", parent(path))} if kind != "changed" else set()
        for event, those in ((Event(kind, path), of_node), (Event("children", parent(path)), of_folder)):
            if watches & those:
                events.append(event)
                watches -= those
    return tuple(events), watches


def _apply_change(replica: Replica, change: Change) -> tuple[Replica, tuple[Event, ...]]:
    """The server after one more transaction, and the events that its client is told of before it can read that."""
    events, watches = trigger_watches(change, replica.watches)
    return replace(replica, nodes=changed(replica.nodes, change), watches=watches), events


def _iterate_server_states(replica: Replica, session: Any) -> Iterator[tuple[Replica, tuple[Event, ...]]]:
    """The server after each transaction that it may apply before it closes the session, with all events up to there.

    In each the client is answered.
    """
    told: tuple[Event, ...] = ()
    left = replica.unapplied
    nodes = reduce(changed, replica.later[: replica.applied], replica.nodes)
    replica = Replica(nodes, watches=replica.watches)
    yield replace(replica, later=left), told
    while left and (left[0].ended is None or left[0].ended != session):
        replica, events = _apply_change(replica, left[0])
        left = left[1:]
        told += events
        yield replace(replica, later=left), told


Response = tuple[Answer, tuple[Event, ...]]
"""An answer to a client, and the events that come before it."""


def answer_read(nodes: Nodes, request: Any) -> Answer:
    """The answer to a read from these nodes."""
    node = find(nodes, request.path)
    if isinstance(request, Exists):
        return Answer(node)
    if node is None:
        return Answer(error="NoNode")
    return Answer(children(nodes, request.path) if isinstance(request, GetChildren) else node)


def _enumerate_reads(replica: Replica, session: Any, request: Any) -> Iterator[tuple[Replica, Response]]:
    """The possible answers to a read, each from the oldest state in which it is, with the server after it.

    A transaction may leave the answer as it was and yet wake the watch: a multi that deletes a node and makes it again.
    """
    last = None
    kind = "children" if isinstance(request, GetChildren) else "data"
    watches = frozenset({(kind, request.path)} if request.watch else ())
    for change, (server, events) in zip(
        (Change(), *replica.unapplied), _iterate_server_states(replica, session), strict=False
    ):
        told = answer_read(server.nodes, request), events
        if told == last and not trigger_watches(change, watches)[0]:
            continue
        last = told
        if isinstance(request, Exists) or not told[0].error:
            server = replace(server, watches=server.watches | watches)  # noqa: PLW2901
        yield server, told


def _list_read_responses(replica: Replica, session: Any, request: Any) -> tuple[Response, ...]:
    return tuple(told for _, told in _enumerate_reads(replica, session, request))


def _list_missed_changes(replica: Replica, request: Any) -> tuple[str, ...]:
    path = request.path
    return tuple(
        str(change)
        for change in replica.unapplied
        if any(path in (touched, parent(touched)) for touched, _ in change.kinds)
    )


def _advance_to_read(replica: Replica, session: Any, request: Any, which: int) -> Replica:
    return next(islice(_enumerate_reads(replica, session, request), which, None))[0]


def _run_to_next_events(replica: Replica, session: Any) -> tuple[Replica, tuple[Event, ...]]:
    """The server after the next transaction of which its client is told, and the events, if there are any."""
    for server, events in _iterate_server_states(replica, session):
        if events:
            applied = len(replica.later) - len(server.later)
            return replace(replica, applied=applied, watches=server.watches), events
    return replica, ()


def _peek_events(replica: Replica, session: Any) -> tuple[Event, ...]:
    return _run_to_next_events(replica, session)[1]


def _advance_to_events(replica: Replica, session: Any) -> Replica:
    return _run_to_next_events(replica, session)[0]


def _run_to_write_response(replica: Replica) -> tuple[Replica, Response]:
    """The server after the write for which its client waits, and what the client is told."""
    answer = next(change.answer for change in replica.unapplied if change.answer)
    for server, events in _iterate_server_states(replica, None):
        if not any(change.answer for change in server.unapplied):
            return server, (answer, events)
    raise AssertionError(answer)


def _peek_write_response(replica: Replica) -> Response:
    return _run_to_write_response(replica)[1]


def _advance_to_write_response(replica: Replica) -> Replica:
    return _run_to_write_response(replica)[0]


def _triggers_watch(replica: Replica, change: Change) -> bool:
    watches = replica.watches
    for earlier in replica.unapplied:
        _, watches = trigger_watches(earlier, watches)
    return bool(trigger_watches(change, watches)[0])


def _enqueue_change(replica: Replica, change: Change) -> Replica:
    return replace(replica, later=(*replica.later, change))


def _apply_next_change(replica: Replica) -> Replica:
    if not replica.unapplied:
        return replica
    _, watches = trigger_watches(replica.unapplied[0], replica.watches)
    return replace(replica, applied=replica.applied + 1, watches=watches)


def _disconnect(replica: Replica) -> Replica:
    later = (replace(change, answer=None) for change in replica.later if change.matters)
    return Replica(replica.nodes, tuple(later))


def _start_session(replica: Replica) -> Replica:
    found = _disconnect(replica)
    return replace(found, applied=len(found.later))


def _discard_replica(_replica: Replica) -> Replica:
    return Replica(frozenset())


class Server(Cell[Replica]):
    """A replica in a state; steps depend only on what they ask it."""

    def commit(self, change: Change) -> None:
        """A transaction is on its way to this server."""
        self.apply(_enqueue_change, change)

    def read(self, session: Any, request: Any) -> Response:
        """Answer a read from any state that the server may have by now, and set its watch."""
        readings = self.view(_list_read_responses, session, request)
        which = choose(range(len(readings)))
        self.apply(_advance_to_read, session, request, which)
        return readings[which]

    def describe_lag(self, request: Any) -> str:
        """The changes around what is read that this server has not applied yet, for people."""
        changes = self.view(_list_missed_changes, request)
        return f" (its server does not know yet: {', '.join(changes)})" if changes else ""

    def answer_write(self) -> Response:
        """Answer the write on which the leader has decided."""
        told = self.view(_peek_write_response)
        self.apply(_advance_to_write_response)
        return told

    def take_events(self, session: Any) -> tuple[Event, ...]:
        """The next events for the client; not enabled if there are none."""
        events = self.view(_peek_events, session)
        require(events)
        self.apply(_advance_to_events, session)
        return events

    def triggers_watch(self, change: Change) -> bool:
        """True if the client watches what a transaction that is about to be committed deletes."""
        return self.view(_triggers_watch, change)

    def catch_up(self) -> None:
        """Apply the next transaction, if there is one."""
        self.apply(_apply_next_change)

    def disconnect(self) -> None:
        """The client has lost its connection: nobody waits here for answers or events any more."""
        self.apply(_disconnect)

    def start_session(self) -> None:
        """The client begins a new session, a transaction that its server applies first (``FinalRequestProcessor``)."""
        self.apply(_start_session)

    def discard(self) -> None:
        """The client needs no server any more."""
        self.apply(_discard_replica)
