"""The writes of all campaigns' clients: bursts of every kind of request, many of which fail.

Each burst ends with the create of a *marker*, a child of the root with a unique name that is never changed or deleted.
A server that lacks an acknowledged marker has therefore lost a transaction, whatever the other requests did.

Concurrent sessions send pipelined bursts of creates, deletes, data and ACL changes and multis. They create ephemeral,
sequential, container and TTL znodes, and some sessions expire.
"""

from __future__ import annotations

import re
import struct
from dataclasses import dataclass
from itertools import count
from typing import TYPE_CHECKING, Any

from kazoo.protocol.serialization import (
    CheckVersion,
    Create,
    Create2,
    Delete,
    Exists,
    SetACL,
    SetData,
    Transaction,
)
from kazoo.security import OPEN_ACL_UNSAFE, make_acl

from tests.real.diagnosis.session import BALLAST, Session

if TYPE_CHECKING:
    import random
    from collections.abc import Iterator

    from kazoo.security import ACL

    from tests.real.diagnosis.cluster import Server

PERSISTENT, EPHEMERAL, SEQUENTIAL, CONTAINER, WITH_TTL = 0, 1, 2, 4, 5
ANY_VERSION = -1
# A snapshot writes the ballast between these znodes, so it reads them at different times.
TOPS = ("/a", "/c", "/e")
PARENTS = tuple(f"{top}/p{index}" for top in TOPS for index in range(2))
FIXED_ACLS = 3
TTL_MILLIS = 100
GUEST_MILLIS = 2000
MARKER = re.compile(r"/m\d+-\d+")


class CreateContainer(Create):
    type = 19


class CreateWithTtl(Create):
    type = 21

    def serialize(self) -> bytes:
        return super().serialize() + struct.pack(">q", TTL_MILLIS)


@dataclass(frozen=True)
class Mix:
    ballast: int = 100
    """the number of znodes that never change, which make a snapshot last for several transactions"""
    has_replay_hazards: bool = False
    """whether parents are created again and ACLs come and go, after which ZooKeeper may load a snapshot wrongly; see
    docs/found/zookeeper-restart-loses-znode.md"""
    has_create2_in_multis: bool = False
    """whether a multi may have a create2, which tears it on the older servers of a mixed ensemble"""


def make_user_acl(user: int) -> list[ACL]:
    """Every ACL lets anyone do anything, so the entry for the user only makes it distinct."""
    return [*OPEN_ACL_UNSAFE, *([make_acl("digest", f"user{user}:x", read=True)] if user else [])]


class Writer:
    """One client's writes. Writers of the same ensemble need different numbers."""

    def __init__(self, number: int, rng: random.Random, mix: Mix | None) -> None:
        """Without a ``mix``, every write creates a marker."""
        self._number = number
        self._rng = rng
        self._mix = mix
        self._serials = count(1)

    def send_burst(self, session: Session, size: int) -> Iterator[tuple[str, int]]:
        """Send about ``size`` writes, and yield the path and zxid of each marker when it is acknowledged."""
        requests: list[Any] = []
        if self._mix:
            [reply] = session.exchange([Exists(TOPS[0], None)])
            requests += [self._create_fixed_znodes()] if reply.error else []
        while len(requests) < size - 1:
            requests += self._draw_writes() if self._mix else [self._create_marker()]
        requests.append(self._create_marker())
        for request, reply in zip(requests, session.exchange(requests), strict=True):
            if MARKER.fullmatch(getattr(request, "path", "")):
                if reply.error:
                    raise ConnectionError(f"error {reply.error}")
                yield request.path, reply.zxid

    def visit(self, server: Server, size: int) -> Iterator[tuple[str, int]]:
        """Send a burst in a short session, and close the session or leave it to expire."""
        with Session(server, GUEST_MILLIS) as session:
            yield from self.send_burst(session, size)
            if self._rng.random() < 0.8:
                session.end()

    def _make_name(self) -> str:
        return f"{self._number}-{next(self._serials)}"

    def _create_marker(self) -> Create:
        return Create(f"/m{self._make_name()}", b"", OPEN_ACL_UNSAFE, PERSISTENT)

    def _create_fixed_znodes(self) -> Transaction:
        """Return one multi, which also keeps each of the fixed ACLs in use."""
        ballast = [f"{BALLAST[index % len(BALLAST)]}/n{index}" for index in range(self._mix.ballast)]
        paths = enumerate([*TOPS, *PARENTS, *BALLAST, *ballast])
        return Transaction(
            [Create(path, b"", make_user_acl(n % FIXED_ACLS), PERSISTENT) for n, path in paths]
        )

    def _draw_data(self) -> bytes | None:
        size = self._rng.randrange(-1, 12)
        return None if size < 0 else self._rng.randbytes(size).hex().encode()

    def _draw_acl(self) -> list[ACL]:
        is_rare = self._mix.has_replay_hazards and self._rng.random() < 0.1
        return make_user_acl(self._rng.randrange(1000 if is_rare else FIXED_ACLS))

    def _create(self, path: str, flags: int = PERSISTENT, kind: type | None = None) -> Any:
        return (kind or self._rng.choice((Create, Create2)))(path, self._draw_data(), self._draw_acl(), flags)

    def _draw_writes(self) -> list[Any]:
        rng = self._rng
        parent = rng.choice(PARENTS)
        leaf = f"{parent}/n{rng.randrange(6)}"
        weights = {"create": 8, "delete": 6, "set": 8, "acl": 3, "multi": 8, "ephemeral": 3, "sequential": 2}
        weights |= {"ttl": 1, "container": 1, "reserve": 1, "renew": int(self._mix.has_replay_hazards)}
        in_multi = None if self._mix.has_create2_in_multis else Create
        match rng.choices(list(weights), list(weights.values()))[0]:
            case "create":
                return [self._create(leaf)]
            case "delete":
                return [Delete(leaf, ANY_VERSION)]
            case "set":
                return [SetData(rng.choice((parent, leaf)), self._draw_data(), ANY_VERSION)]
            case "acl":
                return [SetACL(leaf, self._draw_acl(), ANY_VERSION)]
            case "multi":
                operations = [SetData(rng.choice(TOPS), self._draw_data(), ANY_VERSION)]
                operations += rng.choice(([], [CheckVersion(leaf, 0)], [Delete(leaf, ANY_VERSION)]))
                return [Transaction([*operations, self._create(leaf, kind=in_multi)])]
            case "reserve":  # as ClickHouse commits a merged part
                path = f"{parent}/v{self._make_name()}"
                paths = (path, path, f"{path}/c")[: 2 + self._mix.has_replay_hazards]
                first, *others = (self._create(each, kind=in_multi) for each in paths)
                return [Transaction([first, Delete(path, ANY_VERSION), *others])]
            case "ephemeral":
                return [self._create(leaf, EPHEMERAL)]
            case "sequential":
                return [self._create(f"{parent}/s", SEQUENTIAL | (EPHEMERAL if rng.random() < 0.8 else 0))]
            case "ttl":
                return [self._create(leaf, WITH_TTL, CreateWithTtl)]
            case "container":
                path = f"{parent}/k{self._make_name()}"
                container = self._create(path, CONTAINER, CreateContainer)
                return [container, self._create(f"{path}/c"), Delete(f"{path}/c", ANY_VERSION)]
            case _:
                paths = (f"{parent}/r", f"{parent}/r/c")
                return [*(Delete(path, ANY_VERSION) for path in reversed(paths)), *map(self._create, paths)]
