"""A user's model with every kind of value that a step log can observe."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any

from zabcheck.checker import Channel, Model, SetOf, constant, option, require, require_bound


class Role(Enum):
    FOLLOWER = 0
    LEADER = 1


@dataclass(frozen=True)
class Entry:
    key: str
    version: int


@dataclass
class Tally:
    writes: int = 0


@dataclass
class Server:
    sid: int = constant()
    role: Role = Role.FOLLOWER
    log: tuple[Entry, ...] = ()
    voters: frozenset[int] = frozenset()


@dataclass(frozen=True)
class Scope:
    servers: int = option(2, "number of servers", minimum=1)
    release: int = option(3, "the highest version; named like an option of `validate`")
    is_careless: bool = False


@dataclass
class State:
    scope: Scope
    servers: dict[int, Server]
    tallies: dict[int, Tally] = field(default_factory=dict)
    store: dict[str, int] = field(default_factory=dict)
    links: SetOf[tuple[int, Role]] = field(default_factory=SetOf)
    queue: Channel[Entry] = field(default_factory=Channel)
    last: Entry | None = None
    token: bytes = b"\xff\x00"
    is_ready: bool = False


model = Model("kv", "a key-value store", Scope)
model.initial(lambda scope: State(scope, {sid: Server(sid) for sid in range(1, scope.servers + 1)}))
model.variant("careless", "Elects a second leader.")(lambda scope: replace(scope, is_careless=True))
versions_fit = model.assertion("versions_fit", "No version is 3.")


@model.transition(over=lambda scope: range(1, scope.servers + 1))
def elect(s: Any, server: int) -> None:
    require(s.scope.is_careless or all(other.role is Role.FOLLOWER for other in s.servers.values()))
    s.servers[server].role = Role.LEADER
    s.servers[server].voters = frozenset(s.servers)
    s.links.update((sid, other.role) for sid, other in s.servers.items())
    s.is_ready = True


@model.transition(
    over=lambda scope: [(sid, key) for sid in range(1, scope.servers + 1) for key in ("apple", "pear")]
)
def write(s: Any, server: int, key: str) -> None:
    require(s.servers[server].role is Role.LEADER)
    version = s.store.get(key, 0) + 1
    require_bound(version <= s.scope.release)
    versions_fit.check(version != 3)
    s.store[key], s.last = version, Entry(key, version)
    s.servers[server].log += (s.last,)
    s.queue.send(s.last)
    s.tallies[server] = Tally(len(s.servers[server].log))


@model.invariant()
def one_leader(s: Any) -> bool:
    """At most one server leads."""
    return sum(server.role is Role.LEADER for server in s.servers.values()) <= 1
