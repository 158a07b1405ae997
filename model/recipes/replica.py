"""The possibly stale server to which one client is connected, with that client's watches.

The server's identity is abstracted away. After a connection loss the client reaches any server that has at least the
state of its last response. Watch events and new sessions do not raise that bound, because they carry no zxid for the
client to present (``ClientCnxn.SendThread.readResponse``).

Transactions are applied lazily, only when the client could observe them. This removes most interleavings and no
observable behaviour.
"""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import reduce
from itertools import islice
from typing import Any

from zabcheck.checker import Answer, Cell, choose, require
from zabcheck.model.recipes.requests import Event, Exists, GetChildren, Path
from zabcheck.model.recipes.tree import Change, Nodes, Query, changed, children, find, parent

Watch = tuple[str, Path]  # the kind, "data" or "children", and the watched path


@dataclass(frozen=True)
class Replica:
    """The nodes as of the client's last response, the transactions committed since, and the client's watches."""

    nodes: Nodes
    later: tuple[Change, ...] = ()
    applied: int = 0  # length of the prefix of `later` that the current server has applied
    watches: frozenset[Watch] = frozenset()

    @property
    def unapplied(self) -> tuple[Change, ...]:
        """The committed transactions that the server has not applied."""
        return self.later[self.applied :]


def trigger_watches(change: Change, watches: frozenset[Watch]) -> tuple[tuple[Event, ...], frozenset[Watch]]:
    """Return the watch events that a transaction triggers, in order, and the remaining watches."""
    events = []
    for path, kind in change.kinds if watches else ():
        node_watches = {("data", path)} | ({("children", path)} if kind == "deleted" else set())
        parent_watches = {("children", parent(path))} if kind != "changed" else set()
        for event, triggered in (
            (Event(kind, path), node_watches),
            (Event("children", parent(path)), parent_watches),
        ):
            if watches & triggered:
                events.append(event)
                watches -= triggered
    return tuple(events), watches


def _apply_change(replica: Replica, change: Change) -> tuple[Replica, tuple[Event, ...]]:
    """Return the replica after one transaction, and the watch events that the transaction triggers."""
    events, watches = trigger_watches(change, replica.watches)
    return replace(replica, nodes=changed(replica.nodes, change), watches=watches), events


def _iterate_server_states(
    replica: Replica, session: Any, *, through_response: bool = False
) -> Iterator[tuple[Replica, tuple[Event, ...]]]:
    """Yield each state from which the server could respond, with all watch events up to that state.

    The sequence starts at the current state and ends before the transaction that closes ``session``. It also
    ends before the client's oldest unanswered write or, with ``through_response``, after that write.
    """
    all_events: tuple[Event, ...] = ()
    remaining = replica.unapplied
    nodes = reduce(changed, replica.later[: replica.applied], replica.nodes)
    replica = Replica(nodes, watches=replica.watches)
    yield replace(replica, later=remaining), all_events
    while remaining and (remaining[0].ended is None or remaining[0].ended != session):
        change, remaining = remaining[0], remaining[1:]
        if change.answer and not through_response:
            return
        replica, events = _apply_change(replica, change)
        all_events += events
        yield replace(replica, later=remaining), all_events
        if change.answer:
            return


Response = tuple[Answer, tuple[Event, ...]]  # an answer, and the watch events delivered before it


def answer_read(nodes: Nodes, request: Any) -> Answer:
    """Evaluate a read request on a set of nodes."""
    if isinstance(request, Query):
        return request.evaluate(nodes)
    node = find(nodes, request.path)
    if isinstance(request, Exists):
        return Answer(node)
    if node is None:
        return Answer(error="NoNode")
    return Answer(children(nodes, request.path) if isinstance(request, GetChildren) else node)


def _enumerate_reads(replica: Replica, session: Any, request: Any) -> Iterator[tuple[Replica, Response]]:
    """Yield each distinct response to a read, with the replica in the oldest state that gives that response.

    Equal responses are kept apart if the transaction between them would trigger the new watch, for example a multi
    that deletes and recreates the node.
    """
    last = None
    kind = "children" if isinstance(request, GetChildren) else "data"
    watches = frozenset({(kind, request.path)} if request.watch else ())
    for change, (server, events) in zip(
        (Change(), *replica.unapplied), _iterate_server_states(replica, session), strict=False
    ):
        response = answer_read(server.nodes, request), events
        if response == last and not trigger_watches(change, watches)[0]:
            continue
        last = response
        if isinstance(request, Exists) or not response[0].error:
            server = replace(server, watches=server.watches | watches)  # noqa: PLW2901
        yield server, response


def _list_read_responses(replica: Replica, session: Any, request: Any) -> tuple[Response, ...]:
    return tuple(response for _, response in _enumerate_reads(replica, session, request))


def _list_missed_changes(replica: Replica, request: Any) -> tuple[str, ...]:
    """Describe the unapplied transactions that affect the requested node or its children."""
    path = request.path
    return tuple(
        ", ".join(f"{touched} {kind}" for touched, kind in change.kinds)
        for change in replica.unapplied
        if any(path in (touched, parent(touched)) for touched, _ in change.kinds)
    )


def _advance_to_read(replica: Replica, session: Any, request: Any, choice: int) -> Replica:
    """Return the replica after the read response with index ``choice``."""
    return next(islice(_enumerate_reads(replica, session, request), choice, None))[0]


def _run_to_next_events(replica: Replica, session: Any) -> tuple[Replica, tuple[Event, ...]]:
    """Advance to the next transaction that triggers a watch. Return the replica and the events, if any."""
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
    """Advance past the client's oldest pending write. Return the replica and the response."""
    answer = next(change.answer for change in replica.unapplied if change.answer)
    *_, (server, events) = _iterate_server_states(replica, None, through_response=True)
    return server, (answer, events)


def _peek_write_response(replica: Replica) -> Response:
    return _run_to_write_response(replica)[1]


def _advance_to_write_response(replica: Replica) -> Replica:
    return _run_to_write_response(replica)[0]


def _triggers_watch(replica: Replica, change: Change) -> bool:
    """Return whether ``change`` would trigger a watch once the server has caught up."""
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
    """Drop the watches and pending responses, and fall back to the state of the last response."""
    later = (replace(change, answer=None) for change in replica.later if change.matters)
    return Replica(replica.nodes, tuple(later))


def _start_session(replica: Replica) -> Replica:
    """Reconnect to a server that has applied every committed transaction."""
    disconnected = _disconnect(replica)
    return replace(disconnected, applied=len(disconnected.later))


def _discard_replica(_replica: Replica) -> Replica:
    return Replica(frozenset())


class Server(Cell[Replica]):
    """A state cell that holds a `Replica`. Methods read projections, so that steps are memoized by their results."""

    def commit(self, change: Change) -> None:
        """Queue a committed transaction for this server."""
        self.apply(_enqueue_change, change)

    def read(self, session: Any, request: Any, *, latest: bool = False) -> Response:
        """Answer a read from a nondeterministically chosen server state, and set the watch.

        With ``latest``, give the newest response, and disable the step if there is no older one.
        """
        responses = self.view(_list_read_responses, session, request)
        choice = choose(range(1, len(responses))[-1:] if latest else range(len(responses)))
        self.apply(_advance_to_read, session, request, choice)
        return responses[choice]

    def describe_lag(self, request: Any) -> str:
        """Describe the unapplied transactions that affect a read, as a suffix for the step's narration."""
        changes = self.view(_list_missed_changes, request)
        return f" (stale read; not yet applied: {', '.join(changes)})" if changes else ""

    def answer_write(self) -> Response:
        """Apply transactions up to the client's pending write, and return its response."""
        response = self.view(_peek_write_response)
        self.apply(_advance_to_write_response)
        return response

    def take_events(self, session: Any) -> tuple[Event, ...]:
        """Apply transactions until a watch fires and return the events. Disable the step if none fires."""
        events = self.view(_peek_events, session)
        require(events)
        self.apply(_advance_to_events, session)
        return events

    def triggers_watch(self, change: Change) -> bool:
        """Return whether a transaction that is about to be committed triggers one of the client's watches."""
        return self.view(_triggers_watch, change)

    def catch_up(self) -> None:
        """Apply the next transaction, if there is one."""
        self.apply(_apply_next_change)

    def disconnect(self) -> None:
        """Drop the client's watches and pending responses after a connection loss."""
        self.apply(_disconnect)

    def start_session(self) -> None:
        """Catch up, because a server applies createSession before it responds (``FinalRequestProcessor``)."""
        self.apply(_start_session)

    def discard(self) -> None:
        """Clear the replica of a finished client, so that its contents no longer distinguish states."""
        self.apply(_discard_replica)
