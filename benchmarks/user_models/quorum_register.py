"""A multi-writer atomic register that is replicated on majorities (the ABD protocol).

An operation queries a majority for its tags, and then stores a tag on a majority. A read stores the highest tag that
it saw, and a write stores a higher one. A tag stands for the value written with it. Messages are never removed, so
they can be delayed, reordered and duplicated.
"""

from dataclasses import dataclass, field, replace
from itertools import combinations

from zabcheck.checker import Model, SetOf, choose, option, require

Tag = tuple[int, int]  # counter, writer
INITIAL: Tag = (0, 0)


@dataclass(frozen=True)
class Scope:
    replicas: int = option(3, "number of replicas", minimum=1)
    clients: int = option(3, "number of clients", minimum=1)
    operations: int = option(2, "number of operations of all clients together", minimum=1)
    no_write_back: bool = False


@dataclass(frozen=True)
class Query:
    op: int


@dataclass(frozen=True)
class Reply:
    op: int
    replica: int
    tag: Tag


@dataclass(frozen=True)
class Store:
    op: int
    tag: Tag


@dataclass(frozen=True)
class Ack:
    op: int
    replica: int


@dataclass
class Client:
    phase: str = "idle"
    kind: str = "none"
    op: int = 0
    tag: Tag = INITIAL
    floor: Tag = INITIAL  # history: the highest completed tag when the operation began


@dataclass
class State:
    scope: Scope
    stored: dict[int, Tag]
    clients: dict[int, Client]
    started: int = 0
    completed: Tag = INITIAL  # history: the highest tag of a completed operation
    network: SetOf[Query | Reply | Store | Ack] = field(default_factory=SetOf)


model = Model("quorum-register", "An atomic register on majorities of replicas", Scope)


def replicas(scope: Scope) -> range:
    return range(1, scope.replicas + 1)


def clients(scope: Scope) -> range:
    return range(1, scope.clients + 1)


def majority(scope: Scope) -> int:
    return scope.replicas // 2 + 1


@model.initial
def initial(scope: Scope) -> State:
    return State(scope, {r: INITIAL for r in replicas(scope)}, {c: Client() for c in clients(scope)})


@model.transition(over=clients)
def begin(s: State, c: int) -> None:
    """A client begins a read or a write, and queries the replicas."""
    require(s.clients[c].phase == "idle")
    require(s.started < s.scope.operations)
    s.started += 1
    s.clients[c] = Client("query", choose(("read", "write")), s.started, INITIAL, s.completed)
    s.network.add(Query(s.started))


@model.transition(over=replicas)
def answer_query(s: State, r: int) -> None:
    """A replica reports its tag, once per query."""
    m = choose(s.network)
    require(isinstance(m, Query))
    require(not s.network.of(Reply, op=m.op, replica=r))
    s.network.add(Reply(m.op, r, s.stored[r]))


@model.transition(over=clients)
def pick_tag(s: State, c: int) -> None:
    """A client takes one reply from each member of a majority, and asks the replicas to store a tag."""
    client = s.clients[c]
    require(client.phase == "query")
    quorum = choose(combinations(replicas(s.scope), majority(s.scope)))
    highest = max(choose(s.network.of(Reply, op=client.op, replica=r)).tag for r in quorum)
    client.tag = highest if client.kind == "read" else (highest[0] + 1, c)
    client.phase = "store"
    s.network.add(Store(client.op, client.tag))


@model.transition(over=replicas)
def store(s: State, r: int) -> None:
    """A replica keeps the higher tag, and acknowledges."""
    m = choose(s.network)
    require(isinstance(m, Store))
    s.stored[r] = max(s.stored[r], m.tag)
    s.network.add(Ack(m.op, r))


@model.transition(over=clients)
def finish(s: State, c: int) -> None:
    """An operation returns once a majority has acknowledged its tag."""
    client = s.clients[c]
    require(client.phase == "store")
    if not (s.scope.no_write_back and client.kind == "read"):
        require(len(s.network.of(Ack, op=client.op)) >= majority(s.scope))
    s.completed = max(s.completed, client.tag)
    s.clients[c] = Client()


@model.invariant(over=clients)
def real_time_order(s: State, c: int) -> bool:
    """A read is at least as new as every operation that completed before it began, and a write is newer."""
    client = s.clients[c]
    if client.phase != "store":
        return True
    return client.tag >= client.floor if client.kind == "read" else client.tag > client.floor


@model.invariant()
def completed_on_majority(s: State) -> bool:
    """A majority holds the highest completed tag or a higher one."""
    return sum(tag >= s.completed for tag in s.stored.values()) >= majority(s.scope)


@model.invariant()
def acks_are_honest(s: State) -> bool:
    """A replica that has acknowledged a tag holds that tag or a higher one."""
    return all(s.stored[a.replica] >= m.tag for m in s.network.of(Store) for a in s.network.of(Ack, op=m.op))


@model.goal(over=clients)
def reads_a_write(s: State, c: int) -> bool:
    """A read sees a written value."""
    return s.clients[c].kind == "read" and s.clients[c].tag != INITIAL


@model.variant("no-write-back", "a read returns before its tag is stored", caught_by=("completed_on_majority",))
def no_write_back(scope: Scope) -> Scope:
    return replace(scope, no_write_back=True)


@model.final
def all_idle(s: State) -> bool:
    """A run ends only between operations."""
    return all(client.phase == "idle" for client in s.clients.values())
