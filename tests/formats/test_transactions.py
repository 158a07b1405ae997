"""Bodies of transactions of every type."""

from __future__ import annotations

from contextlib import suppress
from struct import pack

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.zookeeper_files import ACL, DIGEST, memory_of, payload, text, vector
from zabcheck.formats import jute
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import Acl
from zabcheck.formats.transactions import (
    CheckVersionTxn,
    CloseSessionTxn,
    CreateSessionTxn,
    CreateTxn,
    DeleteTxn,
    ErrorTxn,
    MultiTxn,
    SetAclTxn,
    SetDataTxn,
    TxnBody,
    decode_body,
    decode_txn,
    encode_body,
    fingerprint_bytes,
    fingerprint_txn,
    get_type_name,
)

WORLD = (Acl(31, "world", "anyone"),)
CREATED = text("/a") + text(b"x") + vector(ACL)
BODIES: list[tuple[int, bytes, TxnBody]] = [
    (1, CREATED + b"\1" + pack(">i", 4), CreateTxn("/a", b"x", WORLD, ephemeral=True, parent_cversion=4)),
    (15, CREATED + b"\0" + pack(">i", 4), CreateTxn("/a", b"x", WORLD, parent_cversion=4)),
    (19, CREATED + pack(">i", 4), CreateTxn("/a", b"x", WORLD, parent_cversion=4)),
    (21, CREATED + pack(">iq", 4, 900), CreateTxn("/a", b"x", WORLD, parent_cversion=4, time_to_live=900)),
    (2, text("/a"), DeleteTxn("/a")),
    (20, text("/a"), DeleteTxn("/a")),
    (5, text("/a") + text(None) + pack(">i", 3), SetDataTxn("/a", None, 3)),
    (16, text("/zookeeper/config") + text("c") + pack(">i", 3), SetDataTxn("/zookeeper/config", b"c", 3)),
    (7, text("/a") + vector(ACL) + pack(">i", 3), SetAclTxn("/a", WORLD, 3)),
    (13, text("/a") + pack(">i", 3), CheckVersionTxn("/a", 3)),
    (-10, pack(">i", 4000), CreateSessionTxn(4000)),
    (-11, vector(), CloseSessionTxn(())),
    (-11, vector(text("/a"), text("/b")), CloseSessionTxn(("/a", "/b"))),
    (-11, b"", CloseSessionTxn(None)),
    (-1, pack(">i", -110), ErrorTxn(-110)),
    (
        14,
        vector(pack(">i", 2) + text(text("/a")), pack(">i", -1) + text(pack(">i", -2))),
        MultiTxn(((2, DeleteTxn("/a")), (-1, ErrorTxn(-2)))),
    ),
    (14, pack(">i", -1), MultiTxn(())),
]


@pytest.mark.parametrize("digest", [DIGEST, b""])
@pytest.mark.parametrize(("kind", "body", "meant"), BODIES)
def test_every_type(kind: int, body: bytes, meant: TxnBody, digest: bytes) -> None:
    found = decode_txn(payload(9, kind, body, digest), "f")
    assert found.body == meant
    assert found.digest == (-77 if digest else None)
    assert (found.zxid, found.type, found.trailing_bytes) == (9, kind, 0)


@pytest.mark.parametrize(("kind", "body", "meant"), BODIES)
def test_every_type_is_written_as_it_is_read(kind: int, body: bytes, meant: TxnBody) -> None:
    assert decode_body(kind, encode_body(kind, meant)) == meant
    if body != jute.NULL:  # an empty vector is not written as null
        assert encode_body(kind, meant) == body


def test_a_create_of_old_servers_has_no_version_of_the_parent() -> None:
    assert decode_txn(payload(9, 1, CREATED + b"\1", b""), "f").body == CreateTxn(
        "/a", b"x", WORLD, ephemeral=True
    )


def test_path_and_value() -> None:
    found = decode_txn(payload(9, 1, CREATED + b"\0" + pack(">i", 4)), "f")
    assert (found.path, found.data_fingerprint) == ("/a", fingerprint_bytes(b"x"))
    found = decode_txn(payload(9, -10, pack(">i", 4)), "f")
    assert (found.path, found.data_fingerprint) == (None, None)


def test_what_stands_for_a_transaction() -> None:
    """Its bytes; but those of a refused multi differ from log to log, so only its header."""

    def multi(*parts: bytes) -> bytes:
        return payload(9, 14, vector(*parts))

    done, refused, marked = (
        pack(">i", kind) + text(body) for kind, body in ((2, text("/a")), (-1, b"abcd"), (-1, b"efgh"))
    )
    assert fingerprint_txn(payload(9)) == fingerprint_bytes(payload(9))
    assert fingerprint_txn(multi(done)) == fingerprint_bytes(multi(done))
    assert (
        fingerprint_txn(multi(done, refused))
        == fingerprint_txn(multi(marked, refused))
        != fingerprint_txn(multi(done))
    )
    assert fingerprint_txn(payload(9, 14, b"damaged")) == fingerprint_bytes(payload(9, 14, b"damaged"))


def test_a_type_of_the_future_is_no_damage() -> None:
    found = decode_txn(payload(9, 99, b"whatever", b""), "f")
    assert (found.body, found.digest, found.trailing_bytes) == (None, None, 8)
    assert (get_type_name(99), get_type_name(-11), get_type_name(15)) == ("99", "closeSession", "create2")


@pytest.mark.parametrize(
    ("kind", "body", "why"),
    [
        (2, pack(">i", -5), "byte 132: a length of -5"),
        (2, pack(">i", 2**31 - 1), "byte 132: a length of 2147483647"),
        (2, pack(">i", 1000), "byte 136: 1000 bytes expected, but it ends after 0"),
        (-11, pack(">ii", -7, 0), "byte 132: a vector of -7 items"),
        (-11, pack(">ii", 2**31 - 1, 0), "byte 140: 4 bytes expected"),
        (14, vector(pack(">i", 14) + text(vector())), "a multi inside of a multi"),
        (14, vector(pack(">i", 99) + text(b"")), "byte 136: there is no transaction of type 99"),
        (14, vector(pack(">i", 2) + text(pack(">i", 9))), "byte 148: 9 bytes expected"),
    ],
)
def test_damage_says_where(kind: int, body: bytes, why: str) -> None:
    with pytest.raises(UnreadableError, match=f"^f at .*{why}" if why.startswith("a ") else f"^f at {why}"):
        decode_txn(payload(9, kind, body, b""), "f", 100)


@given(st.sampled_from([kind for kind, _, _ in BODIES]), st.binary(max_size=100))
def test_any_body_is_decoded_or_refused(kind: int, body: bytes) -> None:
    def run() -> None:
        with suppress(UnreadableError):
            assert decode_txn(payload(9, kind, body, b""), "f").trailing_bytes >= 0

    assert memory_of(run) < 2**16
