"""Encoding and decoding of every transaction type."""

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
@pytest.mark.parametrize(("kind", "body", "expected"), BODIES)
def test_decodes_every_type(kind: int, body: bytes, expected: TxnBody, digest: bytes) -> None:
    txn = decode_txn(payload(9, kind, body, digest), "f")
    assert txn.body == expected
    assert txn.digest == (-77 if digest else None)
    assert (txn.zxid, txn.type, txn.trailing_bytes) == (9, kind, 0)


@pytest.mark.parametrize(("kind", "body", "expected"), BODIES)
def test_every_type_round_trips(kind: int, body: bytes, expected: TxnBody) -> None:
    assert decode_body(kind, encode_body(kind, expected)) == expected
    if body != jute.NULL:  # an empty vector is not encoded as null
        assert encode_body(kind, expected) == body


def test_decodes_legacy_create_without_parent_cversion() -> None:
    assert decode_txn(payload(9, 1, CREATED + b"\1", b""), "f").body == CreateTxn(
        "/a", b"x", WORLD, ephemeral=True
    )


def test_exposes_path_and_data_fingerprint() -> None:
    txn = decode_txn(payload(9, 1, CREATED + b"\0" + pack(">i", 4)), "f")
    assert (txn.path, txn.data_fingerprint) == ("/a", fingerprint_bytes(b"x"))
    txn = decode_txn(payload(9, -10, pack(">i", 4)), "f")
    assert (txn.path, txn.data_fingerprint) == (None, None)


def test_fingerprint_of_failed_multi_covers_only_header() -> None:
    """The body of a failed multi can differ between logs."""

    def multi(*parts: bytes) -> bytes:
        return payload(9, 14, vector(*parts))

    succeeded, failed, marked = (
        pack(">i", kind) + text(body) for kind, body in ((2, text("/a")), (-1, b"abcd"), (-1, b"efgh"))
    )
    assert fingerprint_txn(payload(9)) == fingerprint_bytes(payload(9))
    assert fingerprint_txn(multi(succeeded)) == fingerprint_bytes(multi(succeeded))
    assert (
        fingerprint_txn(multi(succeeded, failed))
        == fingerprint_txn(multi(marked, failed))
        != fingerprint_txn(multi(succeeded))
    )
    assert fingerprint_txn(payload(9, 14, b"damaged")) == fingerprint_bytes(payload(9, 14, b"damaged"))


def test_unknown_type_decodes_without_body() -> None:
    txn = decode_txn(payload(9, 99, b"whatever", b""), "f")
    assert (txn.body, txn.digest, txn.trailing_bytes) == (None, None, 8)
    assert (get_type_name(99), get_type_name(-11), get_type_name(15)) == ("99", "closeSession", "create2")


MALFORMED_BODIES = {
    "negative-length": (2, pack(">i", -5)),
    "huge-length": (2, pack(">i", 2**31 - 1)),
    "truncated-string": (2, pack(">i", 1000)),
    "negative-count": (-11, pack(">ii", -7, 0)),
    "truncated-vector": (-11, pack(">ii", 2**31 - 1, 0)),
    "nested-multi": (14, vector(pack(">i", 14) + text(vector()))),
    "unknown-type-in-multi": (14, vector(pack(">i", 99) + text(b""))),
    "truncated-operation": (14, vector(pack(">i", 2) + text(pack(">i", 9)))),
}


@pytest.mark.parametrize(("kind", "body"), MALFORMED_BODIES.values(), ids=list(MALFORMED_BODIES))
def test_malformed_body_error_gives_offset(kind: int, body: bytes, golden) -> None:
    with pytest.raises(UnreadableError) as error:
        decode_txn(payload(9, kind, body, b""), "f", 100)
    golden(error.value)


@pytest.mark.slow
@given(st.sampled_from([kind for kind, _, _ in BODIES]), st.binary(max_size=100))
def test_arbitrary_body_is_decoded_or_rejected_in_bounded_memory(kind: int, body: bytes) -> None:
    def run() -> None:
        with suppress(UnreadableError):
            assert decode_txn(payload(9, kind, body, b""), "f").trailing_bytes >= 0

    assert memory_of(run) < 2**16
