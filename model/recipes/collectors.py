"""Cluster management: c1 divides log sources among the collectors that are there, which collect them.

Each collector has a node that stays, with the list of its sources, and below it a status that goes with its session.
When a collector is gone, others get its sources: all are divided anew, or only those that nobody has. A list is no more
than a wish: the new collector may read it before the old one does. So a source belongs to whoever has made its node.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from itertools import combinations
from typing import TYPE_CHECKING, Any

from zabcheck.checker import option
from zabcheck.model.recipes.barrier import make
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
    Unsay,
)
from zabcheck.model.recipes.service import Scope, State, believes, clients, coordination, flaw, not_both

if TYPE_CHECKING:
    from collections.abc import Generator

    from zabcheck.checker import Id, because


@dataclass(frozen=True)
class Collectors(Scope):
    """The bounds."""

    clients: int = option(3, "the one that divides, and collectors", minimum=2)
    losses: int = option(0, "connections that break", minimum=0)
    expiries: int = option(0, "sessions that end while their client is alive", minimum=0)
    sources: int = option(2, "sources of logs", minimum=1)
    division: str = option(
        "global", "what is divided anew when collectors change", choices=("global", "local")
    )
    polls: int = option(0, "1: the one that divides looks now and then, in place of watching", minimum=0)


def list_sources(scope: Any) -> str:
    """The sources, a letter each."""
    return "ABCDEFGH"[: scope.sources]


def list_collectors(scope: Any) -> tuple[Id, ...]:
    """The clients that collect."""
    return clients(scope)[1:]


def make_claim(source: str) -> Belief:
    """The belief of the collector of a source."""
    return Belief(f"collects {source}", f"/{source}", "OneCollector")


def run_client(me: Id, scope: Collectors) -> Generator[Any, Any, None]:
    """The first client divides the sources, the others collect."""
    yield from coordinate(scope) if me == clients(scope)[0] else collect(me, scope)


def coordinate(scope: Collectors) -> Generator[Any, Any, None]:
    """Give every source to a collector that is there, again whenever others are."""
    hosts = [f"/{c}" for c in list_collectors(scope)]
    known = None
    while True:
        try:
            there = []
            for host in hosts:
                if (yield Exists(f"{host}/status", watch=not scope.polls)):
                    there += [host]
            if there and there != known:
                known = None  # until all is written
                yield from assign(hosts, there, scope)
                known = there
            yield Rest() if scope.polls else NextEvent()
        except (ConnectionLoss, SessionExpired):
            continue


def assign(hosts: list[str], there: list[str], scope: Collectors) -> Generator[Any, Any, None]:
    """Write the lists that change."""
    old = {}
    for host in hosts:
        node = yield GetData(host)
        old[host] = node.data
    kept = old if scope.division == "local" else {}
    new = rebalance({host: kept.get(host, "") for host in there}, list_sources(scope))
    for host in hosts:
        if old[host] != new.get(host, ""):
            yield SetData(host, new.get(host, ""))


def rebalance(lists: dict[str, str], wanted: str) -> dict[str, str]:
    """Lists in which each source is once, and none is much longer than another; as few as possible are moved."""
    for source in wanted:
        if source not in "".join(lists.values()):
            lists[min(lists, key=lambda host: len(lists[host]))] += source
    while True:
        least, most = (choice(lists, key=lambda host: len(lists[host])) for choice in (min, max))
        if len(lists[most]) - len(lists[least]) < 2:
            return lists
        lists[least] += lists[most][-1]
        lists[most] = lists[most][:-1]


def collect(me: Id, scope: Collectors) -> Generator[Any, Any, None]:
    """Register, and collect what the list says; when the session ends, stop and begin again."""
    while True:
        try:
            yield from make(f"/{me}/status", ephemeral=True)
            yield from follow_assignment(f"/{me}", scope)
        except SessionExpired:
            for source in list_sources(scope):
                yield Unsay(make_claim(source))


def follow_assignment(host: str, scope: Collectors) -> Generator[Any, Any, None]:
    """Take what comes onto the list, and give away what is not there any more."""
    while True:
        try:
            node = yield GetData(host, watch=True)
            for source in list_sources(scope):
                if source not in node.data:
                    yield from release_source(source, scope)
                elif (yield from acquire_source(source, scope)):
                    yield Say(make_claim(source))
            yield NextEvent()
        except ConnectionLoss:
            continue


def acquire_source(source: str, scope: Collectors) -> Generator[Any, Any, bool]:
    """True if a source is ours now; otherwise an event tells when its owner has given it away."""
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


def release_source(source: str, scope: Collectors) -> Generator[Any, Any, None]:
    """Stop collecting a source, and let another have it."""
    yield Unsay(make_claim(source))
    if "as-taught" in scope.flaws:
        return
    owner = yield Exists(f"/{source}")
    if owner and owner.owner == (yield MySession()):
        with suppress(NoNode):
            yield Delete(f"/{source}")


model = coordination(
    "collectors",
    "Cluster management: who collects which logs",
    run_client,
    lambda scope: [Node(f"/{c}") for c in list_collectors(scope)],
    scope=Collectors,
    alike=lambda _scope: (),
)


def list_collector_pairs(scope: Any) -> list[tuple[str, Id, Id]]:
    """Every source with every two collectors."""
    return [
        (source, a, b) for source in list_sources(scope) for a, b in combinations(list_collectors(scope), 2)
    ]


@model.invariant(over=list_collector_pairs, name="OneCollector")
def one_collector(s: State, source: str, a: Id, b: Id) -> bool | because:
    """The sessions of both are open."""
    return not_both(s, a, b, make_claim(source))


def list_source_names(scope: Any) -> list[str]:
    """Every source."""
    return list(list_sources(scope))


@model.eventually(over=list_source_names, name="AllCollected")
def all_collected(s: State, source: str) -> bool:
    """It may change hands again."""
    return any(believes(s, c, make_claim(source)) for c in s.clients)


flaw(model, "as-taught", "the list alone says who collects a source", "OneCollector", clients=3)
