"""Conversion of requests to transactions, and their application to the tree."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

import pytest

from tests.implementation.client_requests import (
    SESSION,
    create,
    multi,
    opening,
    request,
    set_acl,
    set_data,
    versioned,
)
from tests.implementation.pipelines import make_pipeline
from tests.java_values import SERVER_IDS, make_session_id
from zabcheck.formats.data_tree import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from zabcheck.formats.jute import Acl
from zabcheck.formats.keeper_error import ErrorCode
from zabcheck.formats.transactions import CreateTxn, MultiTxn, decode_body, encode_body
from zabcheck.implementation.clients.acl import authenticate
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.clients.opcodes import WRITE_OPCODES, CreateMode, OpCode
from zabcheck.implementation.clients.sessions import SessionTracker
from zabcheck.implementation.replication import TxnEntry

if TYPE_CHECKING:
    from zabcheck.implementation.clients.results import TxnResult
    from zabcheck.implementation.replication import Request

# The position in an encoded Stat.
EPHEMERAL_OWNER = slice(44, 52)
(ALICE,) = authenticate("digest", b"alice:secret")
(BOB,) = authenticate("digest", b"bob:secret")


class Server:
    """A leader's database whose prepared transactions are applied when the test chooses."""

    def __init__(self, **options: bool) -> None:
        self.database = Database(clock=lambda: 1000, **options)
        self.database.start_leading(SessionTracker(1000, 0))
        self.results: list[TxnResult] = []
        self.database.on_txn_applied = lambda _zxid, _entry, result: self.results.append(result)
        self.prepared: list[TxnEntry] = []
        self.execute(opening())

    def prepare(self, client_request: Request) -> TxnEntry:
        entry = self.database.prepare(client_request)
        self.prepared.append(entry)
        return entry

    def apply(self) -> TxnResult:
        self.database.apply(self.database.last_zxid + 1, self.prepared.pop(0))
        return self.results[-1]

    def execute(self, client_request: Request) -> TxnResult:
        self.prepare(client_request)
        while self.prepared:
            result = self.apply()
        return result


@pytest.fixture
def server() -> Server:
    return Server()


def test_create_sets_stat_from_transaction(server: Server) -> None:
    result = server.execute(request(OpCode.CREATE_2, create("/a", b"x")))
    node = server.database.tree.nodes["/a"]
    assert (result.path, node.data) == ("/a", b"x")
    assert node.stat[:5] == (2, 2, 1000, 1000, 0)
    assert node.stat.pzxid == 2
    assert result.stat == node.encode_stat()
    assert server.database.tree.nodes["/"].stat.pzxid == 2


@pytest.mark.parametrize(
    ("path", "code"),
    [
        ("a", ErrorCode.BAD_ARGUMENTS),
        ("/zookeeper/", ErrorCode.BAD_ARGUMENTS),
        ("//", ErrorCode.BAD_ARGUMENTS),
        ("/a/", ErrorCode.NO_NODE),
        ("/.", ErrorCode.BAD_ARGUMENTS),
        ("/zookeeper/..", ErrorCode.BAD_ARGUMENTS),
        ("/\0", ErrorCode.BAD_ARGUMENTS),
        ("/x\u0001", ErrorCode.BAD_ARGUMENTS),
        ("/", ErrorCode.NODE_EXISTS),
        ("/zookeeper", ErrorCode.NODE_EXISTS),
        ("/no/parent", ErrorCode.NO_NODE),
        ("/..b", 0),
        ("/ä", 0),
    ],
)
def test_create_validates_path(server: Server, path: str, code: int) -> None:
    assert server.execute(request(OpCode.CREATE, create(path))).code == code


def test_set_data_and_delete_check_version(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a")))
    assert server.execute(request(OpCode.SET_DATA, set_data("/a", b"1", 0))).code == 0
    assert server.execute(request(OpCode.SET_DATA, set_data("/a", b"2", 0))).code == ErrorCode.BAD_VERSION
    assert server.execute(request(OpCode.SET_DATA, set_data("/a", b"2", 1))).code == 0
    assert server.execute(request(OpCode.DELETE, versioned("/a", 1))).code == ErrorCode.BAD_VERSION
    assert server.execute(request(OpCode.DELETE, versioned("/a", 2))).code == 0


def test_version_wraps_and_skips_minus_one(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a")))
    node = server.database.tree.nodes["/a"]
    node.stat = node.stat._replace(version=2**31 - 1)
    server.execute(request(OpCode.SET_DATA, set_data("/a", b"")))
    assert node.stat.version == -(2**31)
    node.stat = node.stat._replace(version=-2)
    server.execute(request(OpCode.SET_DATA, set_data("/a", b"")))
    assert node.stat.version == 0


def test_new_acl_takes_effect_only_when_applied(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a")))
    server.prepare(request(OpCode.SET_ACL, set_acl("/a", READ_ACL_UNSAFE)))
    assert server.prepare(request(OpCode.CREATE, create("/a/b"))).type == OpCode.CREATE
    while server.prepared:
        server.apply()
    assert server.execute(request(OpCode.CREATE, create("/a/c"))).code == ErrorCode.NO_AUTH


def test_sequence_numbers_count_unapplied_creates(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a")))
    bodies = [
        server.prepare(request(OpCode.CREATE, create("/a/n-", flags=CreateMode.PERSISTENT_SEQUENTIAL))).body
        for _ in range(3)
    ]
    creates = [decode_body(OpCode.CREATE, body) for body in bodies]
    assert [txn.path for txn in creates if isinstance(txn, CreateTxn)] == [
        f"/a/n-000000000{n}" for n in range(3)
    ]
    while server.prepared:
        assert server.apply().code == 0
    server.execute(request(OpCode.DELETE, versioned("/a/n-0000000002")))
    assert (
        server.execute(request(OpCode.CREATE, create("/a/", flags=CreateMode.EPHEMERAL_SEQUENTIAL))).path
        == "/a/0000000003"
    )


def test_request_is_validated_against_outstanding_changes(server: Server) -> None:
    server.prepare(request(OpCode.CREATE, create("/a")))
    server.prepare(request(OpCode.CREATE, create("/a/b")))
    assert server.prepare(request(OpCode.DELETE, versioned("/a"))).type == OpCode.ERROR
    server.prepare(request(OpCode.DELETE, versioned("/a/b")))
    assert server.prepare(request(OpCode.DELETE, versioned("/a"))).type == OpCode.DELETE
    assert server.prepare(request(OpCode.SET_DATA, set_data("/a", b""))).type == OpCode.ERROR
    results = []
    while server.prepared:
        results.append(server.apply().code)
    assert results == [0, 0, ErrorCode.NOT_EMPTY, 0, 0, ErrorCode.NO_NODE]


def test_stop_leading_discards_outstanding_changes(server: Server) -> None:
    server.prepare(request(OpCode.CREATE, create("/a")))
    server.database.stop_leading()
    assert server.database.prepare(request(OpCode.CREATE, create("/a"))).type == OpCode.CREATE


def test_ephemeral_nodes_are_childless_and_deleted_with_session(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/e", flags=CreateMode.EPHEMERAL)))
    server.execute(request(OpCode.CREATE, create("/p")))
    assert server.execute(request(OpCode.CREATE, create("/e/x"))).code == ErrorCode.NO_CHILDREN_FOR_EPHEMERALS
    server.prepare(request(OpCode.CREATE, create("/p/late", flags=CreateMode.EPHEMERAL)))
    server.execute(request(OpCode.CLOSE_SESSION, b""))
    assert {"/e", "/p/late"}.isdisjoint(server.database.tree.nodes)
    assert server.database.sessions == {}
    assert server.database.tree.ephemerals == {}
    assert server.execute(request(OpCode.CREATE, create("/x"))).code == ErrorCode.SESSION_EXPIRED


@pytest.mark.parametrize("server_id", SERVER_IDS)
def test_session_of_any_server_owns_its_znodes(server: Server, server_id: int) -> None:
    session = make_session_id(server_id)
    server.execute(opening(session))
    result = server.execute(request(OpCode.CREATE_2, create("/e", flags=CreateMode.EPHEMERAL), session))
    assert result.stat[EPHEMERAL_OWNER] == session.to_bytes(8, signed=True)
    server.execute(request(OpCode.CLOSE_SESSION, b"", session))
    assert "/e" not in server.database.tree.nodes


@pytest.mark.parametrize("enabled", [False, True])
def test_ttl_marker_is_recognized_only_with_extended_types(*, enabled: bool) -> None:
    server = Server(extended_types_enabled=enabled)
    body = encode_body(
        OpCode.CREATE_TTL, CreateTxn("/t", b"", OPEN_ACL_UNSAFE, False, 1, time_to_live=0x1388)
    )
    server.prepared.append(TxnEntry(SESSION, 1, 0, OpCode.CREATE_TTL, body))
    assert server.apply().stat[EPHEMERAL_OWNER].hex() == ("0" * 16 if enabled else "ff00000000001388")
    code = server.execute(request(OpCode.CREATE, create("/t/child"))).code
    assert code == (ErrorCode.OK if enabled else ErrorCode.NO_CHILDREN_FOR_EPHEMERALS)


def test_counters_overflow_as_in_java(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a")))
    node, highest = server.database.tree.nodes["/a"], 2**31 - 1
    node.stat = node.stat._replace(version=highest, cversion=highest, aversion=highest)
    server.execute(request(OpCode.SET_DATA, set_data("/a", b"", highest)))
    sequential = request(OpCode.CREATE, create("/a/n", flags=CreateMode.PERSISTENT_SEQUENTIAL))
    server.prepare(sequential)
    server.execute(sequential)
    # ``DataTree.createNode`` never lowers the stored cversion.
    assert (node.stat.version, node.stat.cversion) == (-(2**31), highest)
    assert node.children == {"n2147483647", "n-2147483648"}
    server.database.tree.create("/a/old", b"", OPEN_ACL_UNSAFE, 0, -1, 9, 9)
    assert node.stat.cversion == highest


def test_closing_session_is_refused_before_close_is_applied(server: Server) -> None:
    server.prepare(request(OpCode.CLOSE_SESSION, b""))
    assert server.prepare(request(OpCode.CREATE, create("/x"))).type == OpCode.ERROR


def test_request_through_old_server_gets_session_moved(server: Server) -> None:
    tracker = server.database.tracker
    assert tracker is not None
    tracker.set_owner(SESSION, 2)
    client_request = request(OpCode.CREATE, create("/x"))
    late = type(client_request)(
        client_request.session, client_request.cxid, client_request.type, client_request.body, owner=1
    )
    assert server.execute(late).code == ErrorCode.SESSION_MOVED


def test_multi_is_atomic(server: Server) -> None:
    good = (
        (OpCode.CREATE, create("/a")),
        (OpCode.CREATE_2, create("/a/b")),
        (OpCode.SET_DATA, set_data("/a", b"1", 0)),
    )
    bad = (OpCode.DELETE, versioned("/a"))
    result = server.execute(request(OpCode.MULTI, multi(*good, bad, good[0])))
    assert [part.code for part in result.multi_results] == [
        0,
        0,
        0,
        ErrorCode.NOT_EMPTY,
        ErrorCode.RUNTIME_INCONSISTENCY,
    ]
    assert "/a" not in server.database.tree.nodes
    result = server.execute(request(OpCode.MULTI, multi(*good, (OpCode.CHECK, versioned("/a", 1)))))
    assert [part.code for part in result.multi_results] == [0, 0, 0, 0]
    assert {"/a", "/a/b"} <= set(server.database.tree.nodes)
    stats = {server.database.tree.nodes[path].stat.mzxid for path in ("/a", "/a/b")}
    assert stats == {server.database.last_zxid}


def test_a_failed_multi_leaves_no_outstanding_change(server: Server) -> None:
    body = multi((OpCode.CREATE, create("/a")), (OpCode.CHECK, versioned("/none")))
    entry = server.prepare(request(OpCode.MULTI, body))
    assert isinstance(decode_body(OpCode.MULTI, entry.body), MultiTxn)
    assert server.prepare(request(OpCode.CREATE, create("/a"))).type == OpCode.CREATE


@pytest.mark.parametrize(
    "body",
    [b"", b"\0", multi((OpCode.GET_DATA, b"")), multi((OpCode.MULTI, multi())), multi()[:-1], b"\0" * 40],
)
def test_malformed_body_gets_marshalling_error(server: Server, body: bytes) -> None:
    assert server.execute(request(OpCode.MULTI, body)).code == ErrorCode.MARSHALLING_ERROR
    assert server.execute(request(OpCode.CREATE, body[:7])).code == ErrorCode.MARSHALLING_ERROR


def test_acl_is_enforced(server: Server) -> None:
    acl = (Acl(31, *ALICE), Acl(1, "world", "anyone"))
    server.execute(request(OpCode.CREATE, create("/a", acl=acl)))
    for kind, body in [
        (OpCode.SET_DATA, set_data("/a", b"")),
        (OpCode.CREATE, create("/a/b")),
        (OpCode.SET_ACL, set_acl("/a", READ_ACL_UNSAFE)),
    ]:
        assert server.execute(request(kind, body)).code == ErrorCode.NO_AUTH
        assert server.execute(request(kind, body, auth=(BOB,))).code == ErrorCode.NO_AUTH
    assert server.execute(request(OpCode.SET_DATA, set_data("/a", b""), auth=(ALICE,))).code == 0
    assert server.execute(request(OpCode.CREATE, create("/a/b"), auth=(BOB, ALICE))).code == 0
    assert server.execute(request(OpCode.DELETE, versioned("/a/b"))).code == ErrorCode.NO_AUTH
    assert server.execute(request(OpCode.DELETE, versioned("/a"))).code == ErrorCode.NOT_EMPTY
    assert (
        server.execute(request(OpCode.SET_ACL, set_acl("/a", READ_ACL_UNSAFE, 1), auth=(ALICE,))).code
        == ErrorCode.BAD_VERSION
    )
    assert server.execute(request(OpCode.SET_ACL, set_acl("/a", READ_ACL_UNSAFE, 0), auth=(ALICE,))).code == 0
    assert server.database.tree.nodes["/a"].stat.aversion == 1


@pytest.mark.parametrize(
    ("acl", "valid"),
    [
        ((), False),
        ((Acl(31, "auth", ""),), True),
        ((Acl(31, "digest", "no-colon"),), False),
        ((Acl(31, "ip", "10.0.0.0/8"),), True),
        ((Acl(31, "ip", "10.0.0.0/99"),), False),
        ((Acl(31, "world", "somebody"),), False),
        ((Acl(31, "sasl", "x"),), False),
    ],
)
def test_create_validates_acl(server: Server, acl: tuple[Acl, ...], valid: bool) -> None:  # noqa: FBT001
    client_request = request(OpCode.CREATE, create("/a", acl=acl), auth=(("ip", "10.1.2.3"), ALICE))
    assert server.execute(client_request).code == (0 if valid else ErrorCode.INVALID_ACL)
    if valid and acl[0].scheme == "auth":
        assert server.database.tree.nodes["/a"].acl == (Acl(31, *ALICE),)


def test_ip_acl_matches_network(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a", acl=(Acl(31, "ip", "10.0.0.0/8"),))))
    body = set_data("/a", b"")
    assert server.execute(request(OpCode.SET_DATA, body, auth=(("ip", "10.9.9.9"),))).code == 0
    assert (
        server.execute(request(OpCode.SET_DATA, body, auth=(("ip", "11.9.9.9"),))).code == ErrorCode.NO_AUTH
    )


def test_superuser_bypasses_acl(server: Server) -> None:
    server.execute(request(OpCode.CREATE, create("/a", acl=(Acl(1, "digest", "nobody:x"),))))
    root = authenticate("digest", b"super:test", "super:D/InIHSb7yEEbrWz8b9l71RjZJU=")
    assert ("super", "") in root
    assert server.execute(request(OpCode.DELETE, versioned("/a"), auth=root)).code == 0
    assert authenticate("digest", b"super:test", "") == (root[1],)


@pytest.mark.parametrize("path", ["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"])
def test_special_paths_cannot_be_deleted(server: Server, path: str) -> None:
    assert server.execute(request(OpCode.DELETE, versioned(path))).code == ErrorCode.BAD_ARGUMENTS


def test_container_is_reaped_only_after_last_child_is_deleted(server: Server) -> None:
    server.execute(request(OpCode.CREATE_CONTAINER, create("/c", flags=CreateMode.CONTAINER)))
    assert server.database.find_emptied_containers() == []
    server.execute(request(OpCode.CREATE, create("/c/x")))
    assert server.database.find_emptied_containers() == []
    server.execute(request(OpCode.DELETE, versioned("/c/x")))
    assert server.database.find_emptied_containers() == ["/c"]


def test_ttl_and_unknown_create_modes_are_rejected(server: Server) -> None:
    assert (
        server.execute(request(OpCode.CREATE, create("/c", flags=CreateMode.PERSISTENT_WITH_TTL))).code
        == ErrorCode.UNIMPLEMENTED
    )
    assert server.execute(request(OpCode.CREATE, create("/c", flags=77))).code == ErrorCode.BAD_ARGUMENTS


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(100))
def test_results_do_not_depend_on_when_transactions_are_applied(seed: int) -> None:
    random = Random(seed)
    writes = [
        request(write.kind, write.body)
        for write in make_pipeline(random, "/a", 60)
        if write.kind in WRITE_OPCODES
    ]
    eager, lazy = Server(), Server()
    for write in writes:
        eager.execute(write)
        lazy.prepare(write)
        while lazy.prepared and random.random() < 0.4:
            lazy.apply()
    while lazy.prepared:
        lazy.apply()
    assert lazy.results == eager.results
    assert lazy.database.tree.nodes.keys() == eager.database.tree.nodes.keys()
