"""With random requests, prepared transactions apply cleanly, and the log and snapshots reproduce the state."""

from __future__ import annotations

import io
from typing import TYPE_CHECKING, Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.implementation.client_requests import create, multi, opening, request, set_acl, set_data, versioned
from tests.java_values import make_session_id
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from zabcheck.formats.jute import JuteReader
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import OpCode
from zabcheck.implementation.clients.sessions import SessionTracker

if TYPE_CHECKING:
    from zabcheck.implementation.clients.results import TxnResult
    from zabcheck.implementation.replication import Request, TxnEntry

PATHS = st.sampled_from(["/a", "/b", "/a/a", "/a/b", "/a/a/a", "/b/n-"])
OPEN_SESSIONS = (make_session_id(255), make_session_id(128))
SESSIONS = st.sampled_from([*OPEN_SESSIONS, make_session_id(0)])
VERSIONS = st.sampled_from([-1, -1, 0, 1])
ACLS = st.sampled_from([OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE])
DATA = st.sampled_from([None, b"", b"x"])

PARTS = st.one_of(
    st.tuples(
        st.sampled_from([OpCode.CREATE, OpCode.CREATE_2]),
        st.builds(create, PATHS, DATA, st.integers(0, 3), ACLS),
    ),
    st.tuples(st.just(OpCode.CREATE_CONTAINER), st.builds(create, PATHS, DATA, st.just(4), ACLS)),
    st.tuples(st.just(OpCode.DELETE), st.builds(versioned, PATHS, VERSIONS)),
    st.tuples(st.just(OpCode.SET_DATA), st.builds(set_data, PATHS, DATA, VERSIONS)),
    st.tuples(st.just(OpCode.CHECK), st.builds(versioned, PATHS, VERSIONS)),
)
REQUESTS = st.one_of(
    st.builds(lambda part, session: request(part[0], part[1], session), PARTS, SESSIONS),
    st.builds(
        lambda parts, session: request(OpCode.MULTI, multi(*parts), session),
        st.lists(PARTS, max_size=4),
        SESSIONS,
    ),
    st.builds(
        lambda path, acl, session: request(OpCode.SET_ACL, set_acl(path, acl), session), PATHS, ACLS, SESSIONS
    ),
    st.builds(opening, SESSIONS),
    st.builds(lambda session: request(OpCode.CLOSE_SESSION, b"", session), SESSIONS),
    st.builds(request, st.sampled_from(list(OpCode)), st.binary(max_size=30)),
)
# Each step is a request and the number of transactions to apply after preparing it.
STEPS = st.lists(st.tuples(REQUESTS, st.integers(0, 3)), max_size=40)


def capture_state(database: Database) -> dict[str, Any]:
    tree = database.tree
    return {
        "nodes": {path: (n.data, n.acl, n.stat, n.children) for path, n in tree.nodes.items()},
        "ephemerals": {session: set(paths) for session, paths in tree.ephemerals.items()},
        "containers": set(tree.containers),
        "sessions": database.sessions,
        "size": tree.approximate_size,
        "zxid": database.last_zxid,
    }


def make_leader() -> Database:
    database = Database(clock=lambda: 5)
    database.start_leading(SessionTracker(1000, 0))
    return database


def restore(snapshot: bytes, zxid: int) -> Database:
    database = Database()
    reader = JuteReader("a snapshot", stream=io.BytesIO(snapshot))
    database.deserialize(reader, zxid)
    assert reader.fill(1) == 0
    return database


def execute(steps: list[tuple[Request, int]]) -> tuple[Database, list[TxnEntry], list[tuple[int, bytes]]]:
    """Execute ``steps``; return the final database, its log, and a (zxid, snapshot) for each step."""
    database = make_leader()
    log: list[TxnEntry] = []
    waiting: list[TxnEntry] = []
    snapshots = []
    results: list[TxnResult] = []
    database.on_txn_applied = lambda _zxid, _entry, result: results.append(result)

    def apply(count: int) -> None:
        for _ in range(min(count, len(waiting))):
            entry = waiting.pop(0)
            log.append(entry)
            database.apply(len(log), entry)
            failed = entry.type == OpCode.ERROR or any(part.code for part in results[-1].multi_results)
            assert bool(results[-1].code) == failed

    for client_request, count in [*((opening(session), 0) for session in OPEN_SESSIONS), *steps]:
        waiting.append(database.prepare(client_request))
        apply(count)
        snapshots.append((database.last_zxid, b"".join(database.serialize())))
    apply(len(waiting))
    return database, log, snapshots


@pytest.mark.slow
@given(STEPS)
def test_prepared_transactions_succeed_and_log_replay_reproduces_state(
    steps: list[tuple[Request, int]],
) -> None:
    database, log, _ = execute(steps)
    replica = Database()
    for zxid, entry in enumerate(log, 1):
        replica.apply(zxid, entry)
    assert capture_state(replica) == capture_state(database)


@pytest.mark.slow
@given(STEPS, st.data())
def test_snapshot_plus_overlapping_log_reproduces_state(
    steps: list[tuple[Request, int]], data: st.DataObject
) -> None:
    database, log, snapshots = execute(steps)
    zxid, snapshot = data.draw(st.sampled_from(snapshots))
    replica = restore(snapshot, zxid)
    start = data.draw(st.integers(0, zxid))
    for number, entry in enumerate(log[start:], start + 1):
        replica.apply(number, entry)
    assert capture_state(replica) == capture_state(database)


@pytest.mark.slow
@given(STEPS)
def test_snapshot_round_trips(steps: list[tuple[Request, int]]) -> None:
    database, _, _ = execute(steps)
    chunks = database.serialize()
    copy = b"".join(chunks)
    replica = restore(copy, database.last_zxid)
    assert capture_state(replica) == capture_state(database)
    assert b"".join(replica.serialize()) == copy


def test_snapshot_ignores_changes_made_during_iteration() -> None:
    database = make_leader()
    for zxid, client_request in enumerate([opening(1), request(OpCode.CREATE, create("/a"), 1)], 1):
        database.apply(zxid, database.prepare(client_request))
    before, chunks = capture_state(database), database.serialize()
    first = next(chunks)
    database.apply(3, database.prepare(request(OpCode.SET_DATA, set_data("/a", b"later"), 1)))
    database.apply(4, database.prepare(request(OpCode.CREATE, create("/b", b"later"), 1)))
    assert capture_state(restore(first + b"".join(chunks), 2))["nodes"].keys() == before["nodes"].keys()
