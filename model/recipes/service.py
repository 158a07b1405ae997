"""ZooKeeper as its clients see it: one order of writes, and for each client a server that may be behind.

The promises are those of the real one and no more. Writes take effect in one order. A session is shown states in that
order, never back, and its own writes before their answers; an event comes before the change it tells of can be read.
An ephemeral node is there as long as its session. A lost connection leaves open whether a write has happened, and a
session can end without its client knowing. Clients are as slow as they like: that is what a pause is.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial, wraps
from inspect import isgeneratorfunction, signature
from itertools import combinations
from typing import TYPE_CHECKING, Any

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
    describe_request,
    describe_response,
    describe_wait,
    describe_write,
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

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable

LOST = "connection lost"
"""Among events: the connection was lost, and all watches with it."""


@dataclass(frozen=True)
class Bounds:
    """Clients, and what may go wrong."""

    clients: int = option(2, "clients", minimum=1)
    losses: int = option(1, "connections that break", minimum=0)
    expiries: int = option(1, "sessions that end while their client is alive", minimum=0)
    resets: int = option(
        0, "sessions that a client gives up for a new one while the old one goes on", minimum=0
    )


@dataclass(frozen=True)
class Scope(Bounds):
    """The bounds of a recipe, and what it does wrong on purpose."""

    earlier: int = option(0, "nodes that each folder has had before", minimum=0)
    flaws: frozenset[str] = frozenset()
    """the variants that are switched on; a recipe does their part wrong"""


@dataclass(frozen=True)
class Session:
    """A session of a client; a client that begins a new one counts on."""

    client: Id
    number: int = 1

    def __str__(self) -> str:
        return f"{self.client}.{self.number}"


@dataclass
class Client:
    """A client: its recipe, its session, and its server."""

    task: Task
    session: Session
    server: Server
    name: Id = constant()  # noqa: RUF009 - a dataclass field
    open: bool = True
    """the leader has not ended the session"""
    events: Channel[Event | str] = field(default_factory=Channel)
    """events that the recipe has not asked for yet, or `LOST`"""
    asked: bool = False
    """the leader has decided on the write that the recipe waits for"""
    late: Any = None
    """a write, with its session, that was under way when the connection broke"""
    old: Session | None = None
    """a session that was given up, and goes on"""
    beliefs: frozenset[tuple[Belief, int]] = frozenset()
    ended: str = ""
    """the outcome of the recipe"""


@dataclass
class State:
    """The whole system."""

    scope: Bounds
    leader: Leader
    clients: dict[Id, Client]
    losses: int
    expiries: int
    resets: int
    process: Process = constant()  # noqa: RUF009 - as above
    token: int = -1
    """the newest fencing token that what is protected has seen"""


FENCING = Assertion("Fencing", *PROPERTIES["Fencing"][:2])


NO_HERD = Assertion("NoHerd", *PROPERTIES["NoHerd"][:2])


def clients(scope: Any) -> tuple[Id, ...]:
    """The clients."""
    return tuple(Id(f"c{i + 1}") for i in range(scope.clients))


def pairs(scope: Any) -> list[tuple[Id, Id]]:
    """Every two clients."""
    return list(combinations(clients(scope), 2))


class Coordination(Model[Any]):
    """A model of clients that run a recipe, which real clients can run as well."""

    recipe: Callable[..., Generator[Any, Any, Any]]
    nodes: Callable[[Any], Iterable[Node]]
    """from a scope to the nodes that are there from the start"""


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
    """A model of clients that run ``recipe(me, scope)``; ``nodes(scope)`` are there from the start.

    Clients that do the same part are ``alike``: ``--symmetry`` does not tell them apart. With ``history``, the leader
    remembers all nodes that there have been, for properties that ask.
    """
    if not isgeneratorfunction(recipe) or len(signature(recipe).parameters) != 2:
        raise ContractError(
            f"{recipe.__name__} is no generator function of (me, scope)",
            where=f"{recipe.__code__.co_filename}:{recipe.__code__.co_firstlineno}",
            remedy="let it take both, and yield what it asks for",
        )
    model = Coordination(name, sentence, scope, MODEL_GLOSSARY)
    model.recipe, model.nodes = recipe, nodes

    @model.initial
    def initial(scope: Any) -> State:
        """Every client has a session and is about to begin."""

        @wraps(recipe)
        def part(me: Id) -> Generator[Any, Any, Any]:
            return recipe(me, scope)

        process = Process(part, ERRORS, fault_of)
        there = frozenset(nodes(scope))
        counted = frozenset((node.path, scope.earlier) for node in there if scope.earlier)
        tree = Tree(there, counted, frozenset() if history else None)
        state = State(scope, Leader(tree), {}, scope.losses, scope.expiries, scope.resets, process)
        for c in clients(scope):
            state.clients[c] = client = Client(process.begin(c), Session(c), Server(Replica(there)), c)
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


def flaw(model: Model[Any], name: str, sentence: str, caught_by: str, source: str = "", **needs: int) -> None:
    """Declare a known bug of a recipe: a variant, the property that it violates, and the bounds in which it shows."""

    def switch_on(scope: Any) -> Any:
        return replace(scope, flaws=scope.flaws | {name})

    bounds = {"losses": 0, "expiries": 0} | needs
    model.variant(name, sentence, caught_by=(caught_by,), source=source, needs=bounds)(switch_on)


def tell(s: State, client: Client, answer: Answer) -> None:
    """The recipe goes on with an answer, up to its next request to somebody else."""
    client.task = s.process.resume(client.task, answer, client.name)
    settle(s, client)


def settle(s: State, client: Client) -> None:
    """Do what the recipe asks of no server."""
    task, beliefs = client.task, dict(client.beliefs)
    while not task.ended and isinstance(task.request, LOCAL):
        match task.request:
            case Say(belief, token):
                beliefs[belief] = token
                narrate(partial("now {} {}".format, client.name, belief))
            case Unsay(belief) if beliefs.pop(belief, None) is not None:
                narrate(partial("{} {} no longer".format, client.name, belief))
        value = client.session if isinstance(task.request, MySession) else None
        task = s.process.resume(task, Answer(value), client.name)
    client.task, client.beliefs = task, frozenset(beliefs.items())
    if task.ended:
        client.ended = task.place
        client.server.discard()


def commit(s: State, change: Change, asked: Client | None = None) -> None:
    """Every server gets a transaction; the answer goes only to the client that asked."""
    told = replace(change, answer=None)
    if change.gone:
        woken = sum(client.open and client.server.triggers_watch(change) for client in s.clients.values())
        NO_HERD.check(woken <= 1, lambda: f"one deletion wakes {woken} clients")
    for client in s.clients.values():
        if client is asked:
            client.server.commit(change)
        elif change.matters and not client.ended:
            client.server.commit(told)


def hear(client: Client, events: tuple[Event, ...]) -> None:
    """Events wait until the recipe asks for them."""
    for event in events:
        client.events.send(event)


def read(s: State, c: Id) -> None:
    """A server answers a read from what it has applied."""
    client = s.clients[c]
    request = client.task.request
    require(not client.ended and isinstance(request, READS))
    client.late = None
    found, events = client.server.read(client.session, request)
    if isinstance(request, Exists) and found.value:
        found = replace(
            found, value=replace(found.value, data="")
        )  # a server tells of the node, not its data
    narrate(
        lambda: (
            f"{describe_request(c, request)}: {describe_response(found, request)}{client.server.describe_lag(request)}"
        )
    )
    hear(client, events)
    tell(s, client, found)


def decide(s: State, c: Id) -> None:
    """The leader puts a write into the order of all, or refuses it."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, WRITES))
    require(not client.asked and client.open)
    client.asked = True
    client.late = None
    change = s.leader.decide(client.session, client.task.request)
    narrate(lambda: describe_write(c, client.task.request, change))
    commit(s, change, client)


def answer(s: State, c: Id) -> None:
    """A client's server has applied its write, and answers."""
    client = s.clients[c]
    require(client.asked)
    found, events = client.server.answer_write()
    client.asked = False
    narrate(lambda: f"{c} gets the answer: {describe_response(found, client.task.request)}")
    hear(client, events)
    tell(s, client, found)


def wake(s: State, c: Id) -> None:
    """A client that waits for an event is told of one, or that its connection was lost and its watches with it."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, NextEvent))
    if client.events.is_empty:
        hear(client, client.server.take_events(client.session))
    event = client.events.receive()
    narrate(lambda: f"{c} is told: {event}")
    tell(s, client, Answer(error="ConnectionLoss") if event is LOST else Answer(event))


def rest(s: State, c: Id) -> None:
    """Time passes for a client that looks again and again."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, Rest))
    narrate(lambda: f"{c} waits a while")
    client.server.catch_up()
    tell(s, client, Answer())


def use(s: State, c: Id) -> None:
    """A client writes to what is protected, which refuses a token that is older than one it has seen."""
    client = s.clients[c]
    require(not client.ended and isinstance(client.task.request, Use))
    shown = client.task.request.token
    real = max((token for _, token in client.beliefs), default=0)
    accepted = shown < 0 or shown >= s.token
    FENCING.check(
        not accepted or real >= s.token,
        lambda: f"{c} uses what is protected after a client that was granted the right later",
    )
    s.token = max(s.token, real)
    narrate(
        lambda: (
            f"{describe_request(c, client.task.request)}, which is {'accepted' if accepted else 'refused'}"
        )
    )
    tell(s, client, Answer(accepted))


def notice(s: State, c: Id) -> None:
    """A client hears that its session is over, and begins a new one."""
    client = s.clients[c]
    require(not client.open and not client.ended and not isinstance(client.task.request, Use))
    narrate(lambda: f"{c} hears that its session {client.session} is over, and begins a new one")
    begin_session(s, client)


def begin_session(s: State, client: Client) -> None:
    """A new session, in which nothing is left of the one before."""
    client.session = Session(client.session.client, client.session.number + 1)
    client.open = True
    client.asked = False
    client.server.start_session()
    client.events.clear()
    tell(s, client, Answer(error="SessionExpired"))


def reap(s: State, c: Id) -> None:
    """The leader ends a session that was given up."""
    client = s.clients[c]
    require(client.old is not None)
    change = s.leader.end(client.old)
    narrate(lambda: f"the leader ends the session that {c} gave up{change.loss}")
    commit(s, change)
    client.old = None


def arrive(s: State, c: Id) -> None:
    """A write that was under way when the connection broke gets to the leader, before the client is back."""
    client = s.clients[c]
    require(client.late is not None)
    session, request = client.late
    client.late = None
    require(client.open if session == client.session else session == client.old)
    change = s.leader.decide(session, request)
    narrate(
        lambda: f"what {c} had asked for gets to the leader after all: {describe_write(c, request, change)}"
    )
    commit(s, replace(change, answer=None))


def lose(s: State, c: Id) -> None:
    """A connection breaks. The request that waits fails, or was not sent yet; watches are gone."""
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
        narrate(
            lambda: f"{c} loses its connection, with all watches, and is back before it asks for anything"
        )
    else:
        narrate(
            lambda: f"{c} loses its connection, and does not know what became of its request to {request}"
        )
        if isinstance(request, WRITES) and not asked and not isinstance(request, Sync):
            client.late = (client.session, request)
        tell(s, client, Answer(error="ConnectionLoss"))


def expire(s: State, c: Id) -> None:
    """The leader ends a session; its client does not know yet."""
    require(s.expiries)
    client = s.clients[c]
    require(client.open and not client.ended)
    s.expiries -= 1
    client.open = False
    change = s.leader.end(client.session)
    narrate(lambda: f"the leader ends the session of {c}, which does not know yet{change.loss}")
    commit(s, change)


def reset(s: State, c: Id) -> None:
    """A client gives up its session by its own clock and begins a new one; for the leader the old one goes on."""
    require(s.resets)
    client = s.clients[c]
    require(client.open and client.old is None)
    require(not client.ended and not isinstance(client.task.request, Use))
    s.resets -= 1
    client.old = client.session
    narrate(lambda: f"{c} gives up its session {client.old}, which goes on, and begins a new one")
    begin_session(s, client)


def said(s: State, c: Id, belief: Belief) -> int | None:
    """The token with which a client believes something, whatever has become of its session."""
    return next((token for what, token in s.clients[c].beliefs if what == belief), None)


def believes(s: State, c: Id, belief: Belief) -> bool:
    """True if a client believes something, and its session is open."""
    return said(s, c, belief) is not None and s.clients[c].open


def not_both(s: State, a: Id, b: Id, belief: Belief) -> bool | because:
    """False, with the reason, if two clients believe at once what only one may."""
    return not (believes(s, a, belief) and believes(s, b, belief)) or because(
        f"{a} {belief}, and {b} {belief} too"
    )


def nobody_waits(s: State) -> bool | because:
    """Nobody waits for ever: every client comes to its end."""
    waiting = [describe_wait(c, client.task.request) for c, client in s.clients.items() if not client.ended]
    return because(f"{' and '.join(waiting)}, and nothing happens any more") if waiting else True


def ends(s: State, c: Id) -> bool:
    """Whatever its end is."""
    return bool(s.clients[c].ended)


def all_return(s: State) -> bool:
    """All clients come to their end without an error."""
    return all(client.ended == "returned" for client in s.clients.values())


def must_end(model: Model[Any]) -> None:
    """Declare that every client comes to its end."""
    model.final(nobody_waits)
    model.eventually(over=clients, name="EverybodyDone")(ends)
    model.goal(name="AllReturn")(all_return)
