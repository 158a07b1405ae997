"""For random requests, the reference server responds exactly as Apache ZooKeeper of the same release does.

One client sends valid and invalid requests, and compares the bytes of the responses. The comparison omits the order of
the ACL entries that the `auth` scheme produces, `check` outside a multi, and TTL modes in a multi.

The score in docs/accuracy.md is that of ZooKeeper 3.8.0 and 3.9.5. It is not held out.
"""

from __future__ import annotations

import re
import subprocess
import sys
import time
from contextlib import suppress
from itertools import product
from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.implementation import acl_ids
from tests.implementation.client_requests import create, multi, set_acl, set_data, versioned
from tests.implementation.raw_client import RawClient
from tests.real.ensemble import TIMEOUT, Ensemble
from tests.real.jars import DEBIAN, PINNED, require_build
from zabcheck.formats import jute
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from zabcheck.formats.jute import Acl
from zabcheck.implementation.clients.acl import authenticate
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.local.apache import build_classpath, detect_release

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers

PATHS = (
    "/a",
    "/b",
    "/a/b",
    "/a/c",
    "/a/b/c",
    "/seq-",
    "/a/",
    "/",
    "",
    "a",
    "/a//b",
    "/.",
    "/x\0",
    "/zookeeper",
)
(ALICE,) = authenticate("digest", b"alice:secret")
ACLS = (
    *(OPEN_ACL_UNSAFE,) * 6,
    READ_ACL_UNSAFE,
    (Acl(30, "world", "anyone"),),
    (Acl(31, *ALICE),),
    (Acl(31, "auth", ""),),
    (Acl(1, "ip", "127.0.0.1"), Acl(1, *ALICE)),
    (Acl(31, "digest", "nobody"),),
    (Acl(31, "unheard-of", "x"),),
    (),
)
NOW = time.time_ns() // 10**6
# Matches the timestamps, in milliseconds, of at least 18 hours, because the test can run long after it is collected.
TIMES = re.compile(
    b"|".join(re.escape(jute.encode_long(NOW + (step << 24))[:5]) + b"..." for step in range(5)), re.DOTALL
)
EVENT = jute.encode_int(-1)
# Invalid opcodes, which make the server close the connection.
UNKNOWN_OPCODES = (0, 4711)
# Requests whose responses are unordered.
UNORDERED_OPCODES = (
    OpCode.GET_CHILDREN,
    OpCode.GET_CHILDREN_2,
    OpCode.MULTI_READ,
    OpCode.GET_EPHEMERALS,
    OpCode.WHO_AM_I,
)


class RequestGenerator:
    """A generator of random requests of all kinds, most of them valid."""

    def __init__(self, seed: int) -> None:
        self.random = Random(seed)

    def __call__(self) -> tuple[int, bytes]:
        choice = self.random.random()
        if choice < 0.01:
            return self.random.choice(UNKNOWN_OPCODES), versioned("/a")
        if choice < 0.03:
            return OpCode.AUTH, jute.encode_int(0) + jute.encode_string("digest") + jute.encode_buffer(
                b"alice:secret"
            )
        if choice < 0.5:
            return self.write()
        if choice < 0.6:
            return OpCode.MULTI, multi(*(self.write(modes=4) for _ in range(self.random.randint(0, 3))))
        kind, body = self.read()
        if choice > 0.98:
            body = body[: self.random.randrange(len(body) + 1)]
        return kind, body

    def path(self) -> str:
        return self.random.choice(PATHS[:6] if self.random.random() < 0.9 else PATHS)

    def write(self, modes: int = 7) -> tuple[int, bytes]:
        """Return a random write. In a multi, releases differ in how they reject create modes beyond the first 4."""
        random, path = self.random, self.path()
        version = random.choice([-1, -1, -1, 0, 1, 2])
        acl = random.choice(ACLS)
        return random.choice(
            [
                (OpCode.CREATE, create(path, b"x", random.choice([0, 1, 2, 3, 0, 5, 9][:modes]), acl)),
                (OpCode.CREATE_2, create(path, None, random.choice([0, 0, 1, 2]), acl)),
                (OpCode.CREATE_CONTAINER, create(path, b"", 4)),
                (OpCode.DELETE, versioned(path, version)),
                (OpCode.DELETE, versioned(path)),
                (OpCode.SET_DATA, set_data(path, random.choice([None, b"", b"data"]), version)),
                (OpCode.SET_ACL, set_acl(path, acl, version)),
            ]
        )

    def read(self) -> tuple[int, bytes]:
        random, path = self.random, jute.encode_string(self.path())
        watched = path + jute.encode_bool(random.random() < 0.5)
        parts = [(random.choice([OpCode.GET_DATA, OpCode.GET_CHILDREN]), path + b"\0") for _ in range(2)]
        return random.choice(
            [
                (OpCode.EXISTS, watched),
                (OpCode.GET_DATA, watched),
                (OpCode.GET_CHILDREN, watched),
                (OpCode.GET_CHILDREN_2, watched),
                (OpCode.GET_ACL, path),
                (OpCode.SYNC, path),
                (OpCode.GET_ALL_CHILDREN_NUMBER, path),
                (OpCode.GET_EPHEMERALS, path),
                (OpCode.WHO_AM_I, b""),
                (OpCode.MULTI_READ, multi(*parts)),
                (OpCode.ADD_WATCH, path + jute.encode_int(random.randrange(3))),
                (OpCode.REMOVE_WATCHES, path + jute.encode_int(random.randrange(7))),
                (OpCode.CHECK_WATCHES, jute.encode_string("/a") + jute.encode_int(random.randrange(7))),
                (
                    OpCode.SET_WATCHES,
                    jute.encode_long(random.randrange(200)) + jute.encode_vector([path]) * 3,
                ),
                (
                    OpCode.SET_WATCHES_2,
                    jute.encode_long(random.randrange(200)) + jute.encode_vector([path]) * 5,
                ),
            ]
        )


def list_access_requests() -> Iterator[tuple[int, bytes]]:
    """Yield requests that set and use each kind of ACL id, and authenticate in each way."""
    ids = [*acl_ids.list_ids(acl_ids.VALID), *acl_ids.list_ids(acl_ids.INVALID), ("auth", "x")]
    ids += [("ip", network) for network in acl_ids.IPV6]
    null_ids = [(scheme, None) for scheme in ("digest", "ip", "world", "auth", "sasl", None)]
    for number, fields in enumerate([*ids, *null_ids]):
        path = jute.encode_string(f"/acl{number}")
        entry = b"".join(jute.NULL if text is None else jute.encode_string(text) for text in fields)
        readable = jute.encode_int(1) + jute.encode_string("world") + jute.encode_string("anyone")
        acl = jute.encode_vector([jute.encode_int(2) + entry, readable])
        yield OpCode.CREATE, path + jute.NULL + acl + jute.encode_int(0)
        yield OpCode.SET_DATA, set_data(f"/acl{number}", b"")
        yield OpCode.GET_ACL, path
        yield OpCode.MULTI, multi((OpCode.CREATE, path + jute.NULL + acl + jute.encode_int(0)))
    secrets = (None, b"", b"x", b":", b"u:", b"u:a:b", "é:é".encode(), b"u:\xff")
    for number, (scheme, secret) in enumerate(product(("ip", "digest", "world", "sasl", "IP", ""), secrets)):
        yield OpCode.AUTH, jute.encode_int(0) + jute.encode_string(scheme) + jute.encode_buffer(secret)
        yield OpCode.WHO_AM_I, b""
        yield OpCode.CREATE, create(f"/auth{number}", acl=(Acl(31, "auth", ""),))
        yield OpCode.GET_ACL, jute.encode_string(f"/auth{number}")


class Client:
    """A client that starts a new session whenever its connection is closed."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.sessions: list[bytes] = []
        self.connect()

    def connect(self) -> None:
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            with suppress(OSError):
                self.connection = RawClient(self.port, timeout=10)
                if self.connection.connect(timeout=600_000):
                    self.sessions.append(jute.encode_long(self.connection.session))
                    return
            time.sleep(0.1)
        raise TimeoutError(f"no server at port {self.port}")

    def ask(self, xid: int, kind: int, body: bytes) -> list[bytes]:
        """Return the events and response, with session ids and times masked, then ``b""`` if the server closed."""
        self.connection.ask(xid, kind, body)
        if kind not in UNKNOWN_OPCODES:
            self.connection.ask(-2, OpCode.PING)
        frames: list[bytes] = []
        while frame := self.connection.receive():
            if frame[:4] == jute.encode_int(-2):
                return frames
            for number, session in enumerate(self.sessions):
                frame = frame.replace(session, b"session%d" % number)
            frame = TIMES.sub(b"TIME", frame)
            # ZooKeeper expands the `auth` scheme in the order of a hash set.
            is_unordered = kind in UNORDERED_OPCODES or (kind == OpCode.GET_ACL and b"/auth" in body)
            frames.append(bytes(sorted(frame)) if is_unordered else frame)
        self.connection.socket.close()
        self.connect()
        return [*frames, b""]


@pytest.mark.long_except("300-3.9.6")
@pytest.mark.parametrize("build", [DEBIAN, *PINNED])
@pytest.mark.parametrize("count", [300, 1500])
def test_random_requests_get_same_responses(tmp_path: Path, build: str, count: int) -> None:
    release = detect_release(jars := require_build(build))
    settings = ["maxSessionTimeout=600000", "forceSync=no"]  # no session may expire during the test
    real = Ensemble(tmp_path / "real", 1, jars=build_classpath(jars), extra_settings=settings)
    ours = Ensemble(tmp_path / "ours", 1, extra_settings=settings)
    process = subprocess.Popen(
        [sys.executable, "-m", "zabcheck", "server", "zoo.cfg", "--release", release], cwd=ours.folder / "s1"
    )
    try:
        real.start(1)
        clients = Client(ours.clients[1]), Client(real.clients[1])
        requests = RequestGenerator(seed=1)
        for xid, (kind, body) in enumerate([*list_access_requests(), *(requests() for _ in range(count))], 1):
            mine, theirs = (client.ask(xid, kind, body) for client in clients)
            if build == DEBIAN:  # it fixes ZOOKEEPER-4799, so it withholds events for unreadable znodes
                mine = [frame for frame in mine if frame in theirs or not frame.startswith(EVENT)]
            assert mine == theirs, f"request {xid}, type {kind} {body!r}: {mine}, there {theirs}"
    finally:
        real.stop()
        process.terminate()
        process.wait()
