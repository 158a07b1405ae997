"""Cluster management recipe: the coordinator c1 assigns log sources to the live collectors.

Each collector has a persistent node that lists its sources, and an ephemeral child that shows it is alive. When a
collector fails, the coordinator reassigns either all sources or only the orphaned ones. The new owner may read its
list before the old owner does, so a collector must also lock each source by creating an ephemeral node.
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
from zabcheck.model.recipes.service import (
    EXPIRIES_HELP,
    LOSSES_HELP,
    Scope,
    State,
    believes,
    clients,
    coordination,
    flaw,
    not_both,
)

if TYPE_CHECKING:
    from collections.abc import Generator

    from zabcheck.checker import Id, because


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


def list_sources(scope: Any) -> str:
    """Return the log sources as a string with one letter per source."""
    return "ABCDEFGH"[: scope.sources]


def list_collectors(scope: Any) -> tuple[Id, ...]:
    """Return all clients except the coordinator."""
    return clients(scope)[1:]


def make_claim(source: str) -> Belief:
    """Return the claim that a client collects ``source``."""
    return Belief(f"collects {source}", f"/{source}", "OneCollector")


def take_part(me: Id, scope: Collectors) -> Generator[Any, Any, None]:
    """Run the first client as the coordinator, and the others as collectors."""
    yield from divide(scope) if me == clients(scope)[0] else collect(me, scope)


def divide(scope: Collectors) -> Generator[Any, Any, None]:
    """Assign the sources to the live collectors, and reassign them whenever that set changes."""
    hosts = [f"/{c}" for c in list_collectors(scope)]
    known = None
    while True:
        try:
            there = []
            for host in hosts:
                if (yield Exists(f"{host}/status", watch=not scope.polls)):
                    there += [host]
            if there and there != known:
                known = None  # forces a retry if the writes are interrupted
                yield from assign(hosts, there, scope)
                known = there
            yield Rest() if scope.polls else NextEvent()
        except (ConnectionLoss, SessionExpired):
            continue


def assign(hosts: list[str], there: list[str], scope: Collectors) -> Generator[Any, Any, None]:
    """Compute the assignment for the live hosts ``there``, and write the source lists that changed."""
    old = {}
    for host in hosts:
        node = yield GetData(host)
        old[host] = node.data
    kept = old if scope.division == "local" else {}
    new = rebalance({host: kept.get(host, "") for host in there}, list_sources(scope))
    for host in hosts:
        if old[host] != new.get(host, ""):
            yield SetData(host, new.get(host, ""))


def rebalance(lists: dict[str, str], sources: str) -> dict[str, str]:
    """Assign each missing source and even out the lists' lengths, moving as few sources as possible."""
    for source in sources:
        if source not in "".join(lists.values()):
            lists[min(lists, key=lambda host: len(lists[host]))] += source
    while True:
        least, most = (choice(lists, key=lambda host: len(lists[host])) for choice in (min, max))
        if len(lists[most]) - len(lists[least]) < 2:
            return lists
        lists[least] += lists[most][-1]
        lists[most] = lists[most][:-1]


def collect(me: Id, scope: Collectors) -> Generator[Any, Any, None]:
    """Register and collect the assigned sources. After a session expiry, drop all claims and start over."""
    while True:
        try:
            yield from make(f"/{me}/status", ephemeral=True)
            yield from follow(f"/{me}", scope)
        except SessionExpired:
            for source in list_sources(scope):
                yield Unsay(make_claim(source))


def follow(host: str, scope: Collectors) -> Generator[Any, Any, None]:
    """Watch the host's source list, acquiring added sources and releasing removed ones."""
    while True:
        try:
            node = yield GetData(host, watch=True)
            for source in list_sources(scope):
                if source not in node.data:
                    yield from give(source, scope)
                elif (yield from take(source, scope)):
                    yield Say(make_claim(source))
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


def give(source: str, scope: Collectors) -> Generator[Any, Any, None]:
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
    "Cluster management: a coordinator assigns log sources to live collectors",
    take_part,
    lambda scope: [Node(f"/{c}") for c in list_collectors(scope)],
    scope=Collectors,
    alike=lambda _scope: (),
)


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


flaw(
    model,
    "as-taught",
    "a collector trusts its assignment list and does not lock the source",
    "OneCollector",
    clients=3,
)
