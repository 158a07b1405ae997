"""The ZooKeeper service as clients observe it: totally ordered writes, and reads from a possibly stale server.

The model gives exactly ZooKeeper's guarantees. A session observes states in commit order and reads its own writes. A
watch event arrives before the change can be read. An ephemeral node lives as long as its session. After a connection
loss, a write may or may not have taken effect, and a session can expire without its client knowing. Process pauses
need no transition, because any client may be arbitrarily slow.

The transitions are `read`, `decide`, `answer`, `wake`, `rest`, `use`, `notice`, `arrive` and `reap`. The faults are
`lose`, `expire` and `reset`.

After a connection loss, the client reconnects to a server that has at least the state of its last *response*. That
server may lack a change that a watch event reported. An unanswered write may still take effect until the client is
back. A watch fires once, and a ``multi`` fires watches in operation order. A connection loss drops all watches, as in
kazoo; the Java client sets them again. A new session sees all earlier commits, because creating it is a transaction. If
its first connection breaks before any response, the next server may be further behind.

Tests check random histories of the reference server and of Apache ZooKeeper 3.8.0 against these rules.

A parent numbers its sequential children with a counter of all children ever created. Since ZooKeeper 3.6, the counter
stops at 2147483647, and further znodes get that same number. If creates are concurrent or in one ``multi``, their
numbers wrap to -2147483648 instead.
"""

from __future__ import annotations

from annotationlib import Format
from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass, field, replace
from functools import partial, wraps
from inspect import isgeneratorfunction, signature
from itertools import combinations
from typing import Any

from zabcheck.checker import (
    Answer,
    Assertion,
    Channel,
    ContractError,
    Id,
    Model,
    Process,
    Task,
    because,
    choose,
    constant,
    narrate,
    option,
    require,
)
from zabcheck.model.properties import MODEL_GLOSSARY, PROPERTIES
from zabcheck.model.recipes.lifecycle import summarize_client
from zabcheck.model.recipes.narration import (
    describe_connection_loss,
    describe_reply,
    describe_request,
    describe_response,
    describe_wait,
    describe_withdrawal,
    describe_write,
    format_event,
)
from zabcheck.model.recipes.replica import Replica, Server
from zabcheck.model.recipes.requests import (
    ERRORS,
    LOCAL,
    READS,
    WRITES,
    Belief,
    Event,
    Exists,
    MySession,
    NextEvent,
    Node,
    Rest,
    Say,
    Sync,
    Unsay,
    Use,
    fault_of,
)
from zabcheck.model.recipes.tree import Change, Leader, Tree

LOST = "connection lost"  # queued among a client's watch events

LOSSES_HELP = "maximum number of connection losses"
EXPIRIES_HELP = "maximum number of session expiries of running clients"


@dataclass(frozen=True)
class Bounds:
    """The number of clients and the fault budgets."""

    clients: int = option(2, "number of clients", minimum=1)
    losses: int = option(1, LOSSES_HELP, minimum=0)
    expiries: int = option(1, EXPIRIES_HELP, minimum=0)
    resets: int = option(
        0, "maximum number of times that a client abandons a live session and opens a new one", minimum=0
    )


@dataclass(frozen=True)
class Scope(Bounds):
    """A recipe's bounds and enabled flaws."""

    earlier: int = option(0, "initial value of each parent znode's sequence counter", minimum=0)
    flaws: frozenset[str] = frozenset()
    """The names of the enabled variants, each of which makes the recipe misbehave."""


@dataclass(frozen=True)
class Session:
    """A client's session, numbered from 1."""

    client: Id
    number: int = 1

    def __str__(self) -> str:
        return f"{self.client}.{self.number}"


@dataclass
class Client:
    """One client's suspended recipe, session and server."""

    task: Task
    session: Session
    server: Server
    name: Id = constant()  # noqa: RUF009 - a dataclass field
    open: bool = True
    """True until the leader expires the session."""
    events: Channel[Event | str] = field(default_factory=Channel)
    """Watch events, or `LOST`, that the recipe has not consumed."""
    asked: bool = False
    """True if the leader has processed the write on which the recipe is blocked."""
    late: Any = None
    """The session and request of a write that was in flight when the connection was lost."""
    old: Session | None = None
    """A session that the client abandoned and the leader has not expired."""
    beliefs: frozenset[tuple[Belief, int]] = frozenset()
    ended: str = ""
    """How the recipe finished: ``returned``, an error, or "" while it runs."""


@dataclass
class State:
    """The leader's tree, the clients and the remaining fault budgets."""

    scope: Bounds
    leader: Leader
    clients: dict[Id, Client]
    losses: int
    expiries: int
    resets: int
    process: Process = constant()  # noqa: RUF009 - as above
    token: int = -1
    """The newest fencing token that the protected resource has seen."""


FENCING = Assertion("Fencing", *PROPERTIES["Fencing"][:2])


NO_HERD = Assertion("NoHerd", *PROPERTIES["NoHerd"][:2])


def clients(scope: Any) -> tuple[Id, ...]:
    """Return the client ids ``c1``, ``c2``, ..."""
    return tuple(Id(f"c{i + 1}") for i in range(scope.clients))


def pairs(scope: Any) -> list[tuple[Id, Id]]:
    """Return every unordered pair of clients."""
    return list(combinations(clients(scope), 2))


class Coordination(Model[Any]):
    """A model of clients that run a recipe. Keeps the recipe, so that real clients can run it too."""

    recipe: Callable[..., Generator[Any, Any, Any]]
    nodes: Callable[[Any], Iterable[Node]]
    """Returns the nodes that exist initially in a scope."""

    def subject_in(self, scope: Any) -> str:
        """Return the display name. By default it says "recipe", because ``election`` also suggests ZooKeeper's own."""
        subject = super().subject_in(scope)
        return f"the {subject} recipe" if subject == self.name else subject


def coordination(
    name: str,
    sentence: str,
    recipe: Callable[..., Generator[Any, Any, Any]],
    nodes: Callable[[Any], Iterable[Node]],
    *,
    scope: type[Scope] = Scope,
    alike: Callable[[Any], tuple[Id, ...]] = clients,
    history: bool = False,
) -> Coordination:
    """Build a model in which every client runs ``recipe(me, scope)``, starting with the nodes ``nodes(scope)``.

    ``alike`` returns the clients that are interchangeable under ``--symmetry``. With ``history``, the leader records
    every path ever created, for `Leader.has_had`.
    """
    if (
        not isgeneratorfunction(recipe)
        or len(signature(recipe, annotation_format=Format.FORWARDREF).parameters) != 2
    ):
        raise ContractError(
            f"recipe '{recipe.__name__}' is not a generator function with two parameters",
            where=f"{recipe.__code__.co_filename}:{recipe.__code__.co_firstlineno}",
            remedy=f"define it as `def {recipe.__name__}(me, scope)` and yield its requests",
        )
    model = Coordination(name, sentence, scope, MODEL_GLOSSARY)
    model.recipe, model.nodes = recipe, nodes

    @model.initial
    def initial(scope: Any) -> State:
        """Every client has an open session and is at the start of its recipe."""

        @wraps(recipe)
        def part(me: Id) -> Generator[Any, Any, Any]:
            return recipe(me, scope)

        process = Process(part, ERRORS, fault_of)
        initial_nodes = frozenset(nodes(scope))
        counters = frozenset((node.path, scope.earlier) for node in initial_nodes if scope.earlier)
        tree = Tree(initial_nodes, counters, frozenset() if history else None)
        state = State(scope, Leader(tree), {}, scope.losses, scope.expiries, scope.resets, process)
        for c in clients(scope):
            state.clients[c] = client = Client(
                process.begin(c), Session(c), Server(Replica(initial_nodes)), c
            )
            settle(state, client)
        return state

    model.follow()(summarize_client)
    model.flawless(lambda bounds: replace(bounds, flaws=frozenset()))
    model.identities(alike)
    for step in (read, decide, answer, wake, rest, use, notice, arrive, reap):
        model.transition(over=clients)(step)
    for fault in (lose, expire, reset):
        model.transition(over=clients, fault=True)(fault)
    return model


def flaw(
    model: Model[Any], name: str, sentence: str, caught_by: str, source: str = "", **needs: int | str
) -> None:
    """Declare a variant that reproduces a known bug, the property that it violates, and the bounds that it needs."""

    def switch_on(scope: Any) -> Any:
        return replace(scope, flaws=scope.flaws | {name})

    bounds = {"losses": 0, "expiries": 0} | needs
    model.variant(name, sentence, caught_by=(caught_by,), source=source, needs=bounds)(switch_on)


def tell(s: State, client: Client, answer: Answer) -> None:
    """Resume a client's recipe with a response, and run it to its next non-local request."""
    client.task = s.process.resume(client.task, answer, client.name)
    settle(s, client)


def settle(s: State, client: Client) -> None:
    """Process the client's local requests (`Say`, `Unsay`, `MySession`) until its recipe blocks or finishes."""
    task, beliefs = client.task, dict(client.beliefs)
    while not task.ended and isinstance(task.request, LOCAL):
        match task.request:
            case Say(belief, token):
                beliefs[belief] = token
                narrate(partial("now {} {}".format, client.name, belief))
            case Unsay(belief) if beliefs.pop(belief, None) is not None:
                narrate(partial(describe_withdrawal, client.name, belief))
        value = client.session if isinstance(task.request, MySession) else None
        task = s.process.resume(task, Answer(value), client.name)
    client.task, client.beliefs = task, frozenset(beliefs.items())
    if task.ended:
        client.ended = task.place
        client.server.discard()


def commit(s: State, change: Change, asked: Client | None = None) -> None:
    """Queue a transaction at every client's server. Only the requesting client, ``asked``, gets the response."""
    without_answer = replace(change, answer=None)
    if change.gone:
        woken = sum(client.open and client.server.triggers_watch(change) for client in s.clients.values())
        NO_HERD.check(woken <= 1, lambda: f"one deletion wakes {woken} clients")
    for client in s.clients.values():
        if client is asked:
            client.server.commit(change)
        elif change.matters and not client.ended:
            client.server.commit(without_answer)


def hear(client: Client, events: tuple[Event, ...]) -> None:
    """Queue watch events until the recipe consumes them."""
    for event in events:
        client.events.send(event)


def read(s: State, c: Id) -> None:
    """A client's server answers a read, possibly from a stale state."""
    client = s.clients[c]
    request = client.task.request
    require(not client.ended and isinstance(request, READS))
    client.late = None
    response, events = client.server.read(client.session, request)
    if isinstance(request, Exists) and response.value:
        response = replace(response, value=replace(response.value, data=""))  # exists returns no data
    narrate(
        lambda: (
            f"{describe_request(c, request)}: {describe_response(response, request)}"
            f"{client.server.describe_lag(request)}"
        )
    )
    hear(client, events)
    tell(s, client, response)


def decide(s: State, c: Id) -> None:
    """The leader commits or rejects a client's write."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, WRITES))
    require(not client.asked and client.open)
    client.asked = True
    client.late = None
    change = s.leader.decide(client.session, client.task.request)
    narrate(lambda: describe_write(c, client.task.request, change))
    commit(s, change, client)


def answer(s: State, c: Id) -> None:
    """A client's server applies the client's write and responds."""
    client = s.clients[c]
    require(client.asked)
    response, events = client.server.answer_write()
    client.asked = False
    narrate(lambda: describe_reply(c, client.task.request, response))
    hear(client, events)
    tell(s, client, response)


def wake(s: State, c: Id) -> None:
    """A waiting client receives a watch event, or learns that it lost its connection and its watches."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, NextEvent))
    if client.events.is_empty:
        hear(client, client.server.take_events(client.session))
    event = client.events.receive()
    narrate(
        lambda: (
            f"{c} receives {format_event(event)}"
            if isinstance(event, Event)
            else f"{c} is notified of the connection loss"
        )
    )
    tell(s, client, Answer(error="ConnectionLoss") if event is LOST else Answer(event))


def rest(s: State, c: Id) -> None:
    """A polling client sleeps while its server applies one more transaction."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, Rest))
    narrate(lambda: describe_request(c, client.task.request))
    client.server.catch_up()
    tell(s, client, Answer())


def use(s: State, c: Id) -> None:
    """A client accesses the protected resource, which rejects a stale fencing token."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, Use))
    presented = client.task.request.token
    granted = max((token for _, token in client.beliefs), default=0)
    accepted = presented < 0 or presented >= s.token
    FENCING.check(
        not accepted or granted >= s.token,
        lambda: f"{c} uses the protected resource after a client with a newer fencing token",
    )
    s.token = max(s.token, granted)
    narrate(lambda: f"{describe_request(c, client.task.request)} ({'accepted' if accepted else 'rejected'})")
    tell(s, client, Answer(accepted))


def notice(s: State, c: Id) -> None:
    """A client learns that its session has expired, and opens a new one."""
    client = s.clients[c]
    require(not client.open and not client.ended and not isinstance(client.task.request, Use))
    narrate(lambda: f"{c} learns that session {client.session} has expired, and opens a new session")
    begin_session(s, client)


def begin_session(s: State, client: Client) -> None:
    """Open a new session, discard the old session's events, and raise `SessionExpired` in the recipe."""
    client.session = Session(client.session.client, client.session.number + 1)
    client.open = True
    client.asked = False
    client.server.start_session()
    client.events.clear()
    tell(s, client, Answer(error="SessionExpired"))


def reap(s: State, c: Id) -> None:
    """The leader expires an abandoned session."""
    commit(s, end_abandoned_session(s, c))


def end_abandoned_session(s: State, c: Id) -> Change:
    """Expire the session that a client has abandoned, and return the transaction."""
    client = s.clients[c]
    require(client.old is not None)
    change = s.leader.end(client.old)
    narrate(lambda: f"the leader expires the abandoned session of {c}{change.loss}")
    client.old = None
    return change


def arrive(s: State, c: Id) -> None:
    """A write that was in flight during a connection loss reaches the leader before the client reconnects."""
    client = s.clients[c]
    require(client.late is not None)
    session, request = client.late
    client.late = None
    require(client.open if session == client.session else session == client.old)
    change = s.leader.decide(session, request)
    narrate(lambda: f"a delayed write reaches the leader: {describe_write(c, request, change)}")
    commit(s, replace(change, answer=None))


def lose(s: State, c: Id) -> None:
    """A client loses its connection and its watches. Its pending request fails, unless it was not yet sent."""
    require(s.losses)
    client = s.clients[c]
    require(not client.ended and not isinstance(client.task.request, Use))
    s.losses -= 1
    request, asked = client.task.request, client.asked
    client.asked = False
    client.server.disconnect()
    client.events.clear()
    if not asked and choose((False, True)):
        client.events.send(LOST)
        narrate(lambda: f"{c} loses its connection and its watches, and reconnects before its next request")
    else:
        narrate(lambda: describe_connection_loss(c, request))
        if isinstance(request, WRITES) and not asked and not isinstance(request, Sync):
            client.late = (client.session, request)
        tell(s, client, Answer(error="ConnectionLoss"))


def expire(s: State, c: Id) -> None:
    """The leader expires a session before the client notices."""
    commit(s, end_current_session(s, c))


def end_current_session(s: State, c: Id) -> Change:
    """Expire the session of a running client, as one fault, and return the transaction."""
    require(s.expiries)
    client = s.clients[c]
    require(client.open and not client.ended)
    s.expiries -= 1
    client.open = False
    change = s.leader.end(client.session)
    narrate(lambda: f"the leader expires the session of {c}{change.loss} ({c} does not know yet)")
    return change


def reset(s: State, c: Id) -> None:
    """A client abandons its session on a local timeout and opens a new one, while the old session stays alive."""
    abandon_session(s, c)
    client = s.clients[c]
    require(not isinstance(client.task.request, Use))
    narrate(lambda: f"{c} abandons its live session {client.old} and opens a new session")
    begin_session(s, client)


def abandon_session(s: State, c: Id) -> None:
    """Leave the open session of a running client to expire later, as one fault."""
    require(s.resets)
    client = s.clients[c]
    require(client.open and client.old is None and not client.ended)
    s.resets -= 1
    client.old, client.open = client.session, False


def said(s: State, c: Id, belief: Belief) -> int | None:
    """Return the token with which a client claims ``belief``, or ``None``. The session may have expired."""
    return next((token for held, token in s.clients[c].beliefs if held == belief), None)


def believes(s: State, c: Id, belief: Belief) -> bool:
    """Return whether a client claims ``belief`` and its session is open."""
    return said(s, c, belief) is not None and s.clients[c].open


def not_both(s: State, a: Id, b: Id, belief: Belief) -> bool | because:
    """Check that two clients with open sessions do not both hold an exclusive claim."""
    return not (believes(s, a, belief) and believes(s, b, belief)) or because(
        f"{a} {belief} while {b} {belief}"
    )


def nobody_waits(s: State) -> bool | because:
    """In a terminal state, every client has finished its recipe."""
    waiting = [describe_wait(c, client.task.request) for c, client in s.clients.items() if not client.ended]
    return because(f"{' and '.join(waiting)}, and no step is enabled") if waiting else True


def ends(s: State, c: Id) -> bool:
    """Every client eventually finishes its recipe, with or without an error."""
    return bool(s.clients[c].ended)


def all_return(s: State) -> bool:
    """All clients finish their recipes without an error."""
    return all(client.ended == "returned" for client in s.clients.values())


def must_end(model: Model[Any]) -> None:
    """Add the deadlock, liveness and reachability properties which say that every client finishes."""
    model.final(nobody_waits)
    model.eventually(over=clients, name="EverybodyDone")(ends)
    model.goal(name="AllReturn")(all_return)
