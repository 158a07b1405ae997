"""Cluster management recipe: the coordinator c1 assigns log sources to the live collectors.

Each collector has a persistent host node that lists its sources, and a status child that shows it is alive, either by
being ephemeral or by receiving heartbeats. When a collector joins or fails, the coordinator reassigns either all
sources or as few as possible. The new owner may read its list before the old owner does, so a collector must also lock
each source by creating an ephemeral node.

The coordinator knows the names of all possible collectors in advance. With heartbeats, ``--unreliable N --heartbeats
K`` lets N collectors be late or crash until they have sent K heartbeats. From then on, they stay alive and on time. To
keep that search small with other faults enabled, add ``--crashes 0``.
"""

from collections.abc import Generator
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import combinations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Standing, Task, because, narrate, option, require
from zabcheck.model.recipes.heartbeat import (
    LAST_HEARTBEAT,
    make_heartbeat,
    mark_dead_if_silent,
    parse_dead_mark,
    read_live_status,
)
from zabcheck.model.recipes.lifecycle import summarize_client
from zabcheck.model.recipes.narration import CRASHED
from zabcheck.model.recipes.requests import (
    Belief,
    ConnectionLoss,
    Create,
    Delete,
    Exists,
    GetData,
    MySession,
    NextEvent,
    Node,
    NodeExists,
    NoNode,
    Rest,
    Say,
    SessionExpired,
    SetData,
    Sync,
    Unsay,
    surely,
)
from zabcheck.model.recipes.service import (
    EXPIRIES_HELP,
    LOSSES_HELP,
    Scope,
    State,
    believes,
    clients,
    commit,
    coordination,
    flaw,
    not_both,
)
from zabcheck.model.recipes.tree import Tree, find

if TYPE_CHECKING:
    from zabcheck.checker import Id


@dataclass(frozen=True)
class Collectors(Scope):
    """The scope of the collectors recipe."""

    clients: int = option(3, "number of clients: one coordinator, and the collectors", minimum=2)
    losses: int = option(0, LOSSES_HELP, minimum=0)
    expiries: int = option(0, EXPIRIES_HELP, minimum=0)
    sources: int = option(2, "number of log sources", minimum=1)
    division: str = option(
        "global",
        "when the collectors change, reassign all sources (global) or as few as possible (local)",
        choices=("global", "local"),
    )
    polls: int = option(0, "1 makes the coordinator poll instead of setting watches", minimum=0)
    crashes: int = option(1, "maximum number of collectors that crash and never restart; one always survives")
    registration: str = option(
        "static",
        "the collectors' host znodes exist from the start (static), or each collector creates its own (dynamic)",
        choices=("static", "dynamic"),
    )
    detector: str = option(
        "session",
        "detect a failed collector by its ephemeral status znode (session) or by a missed heartbeat (heartbeat; "
        "add --sources 1 --division local to keep the search small)",
        choices=("session", "heartbeat"),
    )
    heartbeats: int = option(
        1,
        "with --detector heartbeat, number of heartbeats that an unreliable collector may miss",
        minimum=1,
        minor=True,
    )
    unreliable: int = option(
        1, "with --detector heartbeat, number of collectors that may miss a heartbeat or crash", minor=True
    )


@dataclass(frozen=True)
class Plan(Belief):
    """The coordinator's claim that it is writing ``lists``: each live host with its new sources."""

    lists: tuple[tuple[str, str], ...] = ()


def list_sources(scope: Any) -> str:
    """Return the log sources as a string with one letter per source."""
    return "ABCDEFGH"[: scope.sources]


def list_collectors(scope: Any) -> tuple[Id, ...]:
    """Return all clients except the coordinator."""
    return clients(scope)[1:]


def make_claim(source: str) -> Belief:
    """Return the claim that a client collects ``source``."""
    return Belief(f"collects {source}", f"/{source}", "OneCollector")


def make_plan(lists: dict[str, str]) -> Plan:
    """Return the claim that the coordinator is writing the source lists ``lists``."""
    shares = ", ".join(f"{sources or 'nothing'} to {host[1:]}" for host, sources in lists.items())
    return Plan(f"assigns {shares}", promise="MinimalReassignment", lists=tuple(lists.items()))


def has_ephemeral_hosts(scope: Any) -> bool:
    return "ephemeral-host" in scope.flaws and scope.registration == "dynamic"


def get_status_path(host: str, scope: Any) -> str:
    """Return the node that shows a host to be alive. An ephemeral host node needs no status child."""
    return host if has_ephemeral_hosts(scope) and scope.detector == "session" else f"{host}/status"


def count_heartbeats(host: str, scope: Any) -> int:
    """Return the number of heartbeats that a host writes after it has created its status node."""
    is_unreliable = host[1:] in map(str, list_collectors(scope)[: scope.unreliable])
    return int(scope.heartbeats) if scope.detector == "heartbeat" and is_unreliable else 0


def take_part(me: Id, scope: Collectors) -> Generator[Any, Any]:
    """Run the first client as the coordinator, and the others as collectors."""
    yield from divide(scope) if me == clients(scope)[0] else collect(me, scope)


def divide(scope: Collectors) -> Generator[Any, Any]:
    """Assign the sources to the live collectors, and reassign them whenever that set changes."""
    hosts = [f"/{c}" for c in list_collectors(scope)]
    polls = scope.polls or scope.detector == "heartbeat"
    known: list[str] | None = []  # None if the writes were interrupted
    while True:
        try:
            there, versions = [], []
            for host in hosts:
                status = get_status_path(host, scope)
                if scope.detector == "session":
                    if (yield Exists(status, watch=not polls)):
                        there += [host]
                elif node := (yield from read_live_status(status)):
                    there += [host]
                    versions += [(status, node.version)] * (node.data != LAST_HEARTBEAT)
            if there and there != known:
                if known is None:
                    yield Sync()  # the server may lack a write whose response was lost
                known = None
                yield from assign(hosts, there, scope)
                known = there
            yield Rest() if polls else NextEvent()
            for status, version in versions:
                yield from mark_dead_if_silent(status, version, scope)
        except ConnectionLoss, SessionExpired, NoNode:  # NoNode: an ephemeral host node is gone
            continue


def assign(hosts: list[str], there: list[str], scope: Collectors) -> Generator[Any, Any]:
    """Compute the assignment for the live hosts ``there``, and write the source lists that changed."""
    old = {}
    for host in hosts:
        try:
            old[host] = (yield GetData(host)).data
        except NoNode:  # not registered
            old[host] = ""
    kept = old if scope.division == "local" and "reassigns-all" not in scope.flaws else {}
    new = rebalance({host: kept.get(host, "") for host in there}, list_sources(scope))
    if scope.division == "local":
        yield Say(make_plan(new))
    error = None
    try:
        for host in hosts:
            if old[host] != new.get(host, ""):
                yield SetData(host, new.get(host, ""))
    except (ConnectionLoss, SessionExpired, NoNode) as raised:
        error = raised
    if scope.division == "local":
        yield Unsay(make_plan(new))
    if error:
        raise error


def rebalance(lists: dict[str, str], sources: str) -> dict[str, str]:
    """Assign each missing source and even out the lists' lengths, moving as few sources as possible."""
    for source in sources:
        # An interrupted assignment can leave a source on several lists.
        for host in sorted((h for h in lists if source in lists[h]), key=lambda h: len(lists[h]))[1:]:
            lists[host] = lists[host].replace(source, "")
    for source in sources:
        if source not in "".join(lists.values()):
            lists[min(lists, key=lambda host: len(lists[host]))] += source
    while True:
        least, most = (choice(lists, key=lambda host: len(lists[host])) for choice in (min, max))
        if len(lists[most]) - len(lists[least]) < 2:
            return lists
        lists[least] += lists[most][-1]
        lists[most] = lists[most][:-1]


def collect(me: Id, scope: Collectors) -> Generator[Any, Any]:
    """Register and collect the assigned sources. After a session expiry, drop all claims and start over."""
    host = f"/{me}"
    while True:
        try:
            if scope.registration == "dynamic" and get_status_path(host, scope) != host:
                yield from register(host, scope)
            yield from join(host, scope)
            yield from follow(host, scope)
        except SessionExpired:
            for source in list_sources(scope):
                yield Unsay(make_claim(source))


def register(host: str, scope: Collectors) -> Generator[Any, Any]:
    """Create the host node. It already exists after a lost response or a session expiry."""
    try:
        yield from surely(Create(host, ephemeral=has_ephemeral_hosts(scope)))
    except NodeExists:
        if "fails-if-registered" in scope.flaws:
            raise


def join(host: str, scope: Collectors) -> Generator[Any, Any]:
    """Create the status node. If an abandoned session still owns it, first wait for its deletion."""
    status = get_status_path(host, scope)
    data = LAST_HEARTBEAT if scope.detector == "heartbeat" and not count_heartbeats(host, scope) else ""
    ephemeral = scope.detector == "session" and "persistent-status" not in scope.flaws
    while True:
        try:
            try:
                yield Create(status, data, ephemeral=ephemeral)
            except NodeExists:
                if not ephemeral or "adopts-old-status" in scope.flaws:
                    return
            else:
                return
            if node := (yield Exists(status, watch=True)):
                if node.owner == (yield MySession()):  # the response to an earlier create was lost
                    return
                yield NextEvent()
        except ConnectionLoss:
            continue


def follow(host: str, scope: Collectors) -> Generator[Any, Any]:
    """Watch the host's source list, acquiring added sources and releasing removed ones, and write heartbeats."""
    heartbeats = count_heartbeats(host, scope)
    while True:
        try:
            assigned = (yield GetData(host, watch=not heartbeats)).data
            for source in list_sources(scope):
                if source not in assigned:
                    yield from give(source, scope)
                elif (yield from take(source, scope)):
                    yield Say(make_claim(source))
            if heartbeats:
                yield Rest()
                yield make_heartbeat(get_status_path(host, scope), heartbeats - 1)
                heartbeats -= 1
            else:
                yield NextEvent()
        except ConnectionLoss:
            continue


def take(source: str, scope: Collectors) -> Generator[Any, Any, bool]:
    """Try to lock a source and return whether this session owns it. Otherwise watch for its release."""
    if "as-taught" in scope.flaws:
        return True
    session = yield MySession()
    while True:
        try:
            yield Create(f"/{source}", ephemeral=True)
        except NodeExists:
            owner = yield Exists(f"/{source}", watch=True)
            if owner:
                return bool(owner.owner == session)
        else:
            return True


def give(source: str, scope: Collectors) -> Generator[Any, Any]:
    """Stop collecting a source, and delete its lock node if this session owns it."""
    yield Unsay(make_claim(source))
    if "as-taught" in scope.flaws:
        return
    owner = yield Exists(f"/{source}")
    if owner and owner.owner == (yield MySession()):
        with suppress(NoNode):
            yield Delete(f"/{source}")


model = coordination(
    "collectors",
    "Cluster management: assigning log sources to live collectors",
    take_part,
    lambda scope: [Node(f"/{c}") for c in list_collectors(scope) if scope.registration == "static"],
    scope=Collectors,
    alike=lambda _scope: (),
)
model.version = 2


def _find_node(tree: Tree, path: str) -> Node | None:
    return find(tree.nodes, path)


@model.transition(over=list_collectors, fault=True)
def crash(s: State, c: Id) -> None:
    """A collector crashes and never restarts, and the leader expires its session."""
    # The delay before the expiry needs no state, because a crashed client is indistinguishable from a slow one.
    scope: Any = s.scope
    client, collectors = s.clients[c], list_collectors(scope)
    require(scope.crashes and not client.ended)
    require(sum(s.clients[d].ended == CRASHED for d in collectors) < min(scope.crashes, len(collectors) - 1))
    require(client.open)  # a client whose session has expired can open a new one first
    if scope.detector == "heartbeat":
        require(count_heartbeats(f"/{c}", scope))
        require(s.leader.data(get_status_path(f"/{c}", scope)) != LAST_HEARTBEAT)
    client.task, client.ended, client.beliefs = Task(None, CRASHED), CRASHED, frozenset()
    client.open, client.asked, client.late = False, False, None
    client.events.clear()
    client.server.discard()
    change = s.leader.end(client.session)
    narrate(lambda: f"{c} crashes, and the leader expires its session{change.loss}")
    commit(s, change)


def summarize_member(s: State, c: Id) -> Standing:
    """Describe a client, including a crash and the last write to its status node."""
    if s.clients[c].ended == CRASHED:
        return Standing("has crashed")
    standing = summarize_client(s, c)
    if c not in list_collectors(s.scope):
        return replace(standing, active=False)
    if status := s.leader.data(f"/{c}/status"):
        return replace(
            standing, role=" and ".join(filter(None, (standing.role, f"has the status '{status}'")))
        )
    return standing


model.lifecycle_spec = model.lifecycle_spec and replace(model.lifecycle_spec, get_standing=summarize_member)


def list_collector_pairs(scope: Any) -> list[tuple[str, Id, Id]]:
    """Return every combination of a source and two collectors."""
    return [
        (source, a, b) for source in list_sources(scope) for a, b in combinations(list_collectors(scope), 2)
    ]


@model.invariant(over=list_collector_pairs, name="OneCollector")
def one_collector(s: State, source: str, a: Id, b: Id) -> bool | because:
    """No two collectors with open sessions collect the same source."""
    return not_both(s, a, b, make_claim(source))


def list_source_names(scope: Any) -> list[str]:
    return list(list_sources(scope))


@model.eventually(over=list_source_names, name="AllCollected")
def all_collected(s: State, source: str) -> bool:
    """Every source is eventually collected, although its owner may change again."""
    return any(believes(s, c, make_claim(source)) for c in s.clients)


@model.final
def may_rest(_s: State) -> bool:
    """Collectors never finish, so a run may end wherever they all wait. ``AllCollected`` judges such an end."""
    return True


@model.invariant(over=list_collectors, name="LiveMembership", needs={"detector": "session"})
def live_membership(s: State, c: Id) -> bool | because:
    """A collector has a status node only while it has an open session, and always while it collects."""
    client, path = s.clients[c], get_status_path(f"/{c}", s.scope)
    status = s.leader.view(_find_node, path)
    if status is None:
        return not (client.open and client.beliefs) or because(f"{c} collects, but {path} does not exist")
    has_session = client.open or (client.old is not None and status.owner == client.old)
    return has_session or because(f"{path} exists, but {c} has no open session")


@model.invariant(over=list_collectors, name="Registration", needs={"registration": "dynamic"})
def registration(s: State, c: Id) -> bool | because:
    """No collector fails to register, or collects without a host node."""
    client = s.clients[c]
    if client.ended not in ("", CRASHED):
        return because(f"{c} has failed with {client.ended}")
    is_registered = s.leader.data(f"/{c}") is not None
    return is_registered or not (client.open and client.beliefs) or because(f"{c} collects without /{c}")


@model.step_property(over=list_collectors, name="DurableAssignment", needs={"registration": "dynamic"})
def durable_assignment(before: State, after: State, c: Id) -> bool | because:
    """No host node is deleted while it lists sources."""
    sources = before.leader.data(f"/{c}")
    is_lost = sources and after.leader.data(f"/{c}") is None
    return not is_lost or because(f"/{c} is deleted with its source list {sources}")


@model.invariant(over=list_collectors, name="HeartbeatAccuracy", needs={"detector": "heartbeat"})
def heartbeat_accuracy(s: State, c: Id) -> bool | because:
    """A collector is declared dead only if it wrote no heartbeat since the coordinator's previous poll."""
    status = s.leader.view(_find_node, get_status_path(f"/{c}", s.scope))
    if status is None or (polled := parse_dead_mark(status)) is None or status.version == polled + 1:
        return True
    return because(f"{c} is declared dead, although it wrote a heartbeat after version {polled} of {status}")


def count_necessary_moves(loads: list[int], sources: int) -> int:
    """Return how many sources the live hosts must give up, so that their ``loads`` differ by at most one."""
    share, extra = divmod(sources, len(loads))
    return sum(max(0, load - share - (rank < extra)) for rank, load in enumerate(sorted(loads, reverse=True)))


@model.step_property(name="MinimalReassignment", needs={"division": "local"})
def minimal_reassignment(before: State, after: State) -> bool | because:
    """The coordinator takes no more sources from live collectors than an even load requires."""
    coordinator = clients(before.scope)[0]
    new_claims = after.clients[coordinator].beliefs - before.clients[coordinator].beliefs
    for plan in (claim for claim, _ in new_claims if isinstance(claim, Plan)):
        old = {host: before.leader.data(host) or "" for host, _ in plan.lists}
        listed = "".join(old.values())
        if len(set(listed)) < len(listed):  # the plan repairs an interrupted assignment
            continue
        moved = [f"{x} from {host[1:]}" for host, new in plan.lists for x in old[host] if x not in new]
        necessary = count_necessary_moves(list(map(len, old.values())), len(list_sources(before.scope)))
        if len(moved) > necessary:
            return because(
                f"{coordinator} takes {' and '.join(moved)}, but an even load needs {necessary} moved"
            )
    return True


flaw(
    model,
    "as-taught",
    "a collector trusts its assignment list and does not lock the source",
    "OneCollector",
    clients=3,
    crashes=0,
)
flaw(
    model,
    "persistent-status",
    "the status znode is persistent, so a crashed collector remains a member",
    "LiveMembership",
    crashes=1,
)
flaw(
    model,
    "adopts-old-status",
    "a collector relies on the status znode of its abandoned session, which then expires",
    "LiveMembership",
    clients=2,
    sources=1,
    resets=1,
)
flaw(
    model,
    "fails-if-registered",
    "a collector that registers again treats NodeExists as an error",
    "Registration",
    clients=2,
    sources=1,
    expiries=1,
    registration="dynamic",
)
flaw(
    model,
    "ephemeral-host",
    "the host znode is ephemeral, so its source list is deleted with the session",
    "DurableAssignment",
    registration="dynamic",
    crashes=1,
)
flaw(
    model,
    "trusts-stale-heartbeat",
    "the coordinator declares a collector dead after a read, instead of with a conditional write",
    "HeartbeatAccuracy",
    detector="heartbeat",
    clients=2,
    sources=1,
)
flaw(
    model,
    "reassigns-all",
    "local reassignment ignores the current source lists, and moves unaffected sources",
    "MinimalReassignment",
    division="local",
    sources=1,
    crashes=0,
)
