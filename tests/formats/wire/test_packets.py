"""Incremental decoding of quorum packets and election messages."""

from __future__ import annotations

import itertools
import struct

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.captures import buffer, database, hello, info, packet, vote
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import (
    ElectionDecoder,
    IgnoredMessage,
    InitialMessage,
    VoteMessage,
)
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, QuorumPacket

PAYLOAD = struct.pack(">qiqqi", 1, 2, 0x100000001, 4, -11)
STREAM = b"".join(
    [
        info(3, 2),
        packet("ACKEPOCH", 0x100000005, struct.pack(">i", -1)),
        packet("SNAP", 0x100000005),
        database({b"": b"", b"/a": b"x" * 100, b"/a/b": None}),
        packet("PROPOSAL", 0x100000006, PAYLOAD),
        packet("REQUEST", -1, bytes(16), (b"1.2.3.4",)),
        packet("INFORMANDACTIVATE", 0x100000007, bytes(8) + PAYLOAD),
        packet("UPTODATE"),
    ]
)


def decode_in_chunks(data: bytes, cuts: list[int] | None = None) -> list[QuorumPacket]:
    decoder = QuorumDecoder(keep_payloads=False)
    ends = sorted({0, len(data), *(cut % len(data) for cut in cuts or ())})
    return [item for a, b in itertools.pairwise(ends) for item in decoder.feed(data[a:b])]


def test_decodes_packet_fields() -> None:
    decoded_items = decode_in_chunks(STREAM)
    kinds = "FOLLOWERINFO ACKEPOCH SNAP PROPOSAL REQUEST INFORMANDACTIVATE UPTODATE"
    assert [item.type for item in decoded_items] == kinds.split()
    assert [item.zxid for item in decoded_items] == [
        0x200000000,
        *2 * [0x100000005],
        0x100000006,
        2**64 - 1,
        0x100000007,
        2**64 - 1,
    ]
    assert (decoded_items[0].sid, decoded_items[1].epoch) == (3, -1)
    assert decoded_items[3].transaction == decoded_items[5].transaction == PAYLOAD
    assert [item.sid for item in decoded_items[1:]] == [None] * 6


@pytest.mark.slow
@given(st.lists(st.integers(0, 10_000), max_size=60))
def test_decoding_is_independent_of_chunk_boundaries(cuts: list[int]) -> None:
    assert decode_in_chunks(STREAM, cuts) == decode_in_chunks(STREAM)


@pytest.mark.slow
@given(st.binary(max_size=100), st.integers(0, len(STREAM)))
def test_arbitrary_quorum_bytes_decode_or_raise_decode_error(noise: bytes, offset: int) -> None:
    for data in (noise, STREAM[:offset] + noise + STREAM[offset + len(noise) :]):
        decoder = QuorumDecoder(keep_payloads=False)
        try:
            decoder.feed(data)
        except DecodeError:
            decoder.take_decoded()
        assert decoder.buffered_bytes <= len(data)


def test_declared_length_is_not_allocated() -> None:
    decoder = QuorumDecoder(keep_payloads=False)
    decoder.feed(struct.pack(">iqi", 2, 1, 1 << 25) + bytes(1000))
    assert decoder.buffered_bytes == 1000


def test_skipped_snapshot_is_not_buffered() -> None:
    decoder = QuorumDecoder(keep_payloads=False)
    raw = packet("SNAP", 5) + database({b"": bytes(1 << 20)})
    peak = 0
    for offset in range(0, len(raw), 1000):
        decoder.feed(raw[offset : offset + 1000])
        peak = max(peak, decoder.buffered_bytes)
    assert peak < 1000
    assert [item.type for item in decoder.feed(packet("UPTODATE"))] == ["UPTODATE"]


MALFORMED_PACKETS = {
    "type-zero": struct.pack(">iqi", 0, 0, -1),
    "negative-length": struct.pack(">iqi", 1, 0, -2),
    "huge-length": struct.pack(">iqi", 1, 0, 1 << 27),
    "negative-identity-count": struct.pack(">iqii", 1, 0, -1, -2),
    "bad-signature": packet("SNAP") + database({})[:-14] + buffer(b"BenWasThere"),
    "null-session-table": packet("SNAP") + struct.pack(">i", -1),
}


@pytest.mark.parametrize("raw", MALFORMED_PACKETS.values(), ids=list(MALFORMED_PACKETS))
def test_rejects_malformed_packet(raw: bytes, golden) -> None:
    with pytest.raises(DecodeError) as error:
        decode_in_chunks(raw)
    golden(error.value)


def test_packets_before_decode_error_are_kept() -> None:
    decoder = QuorumDecoder(keep_payloads=False)
    with pytest.raises(DecodeError):
        decoder.feed(info(1) + bytes(16))
    assert [item.sid for item in decoder.take_decoded()] == [1]


@pytest.mark.parametrize(
    ("raw", "expected"),
    [
        (hello(2, b"10.0.0.2:3888"), InitialMessage(2, "10.0.0.2:3888")),
        (hello(2, b"a:1|b:2", -65535), InitialMessage(2, "a:1|b:2")),
        (struct.pack(">q", 7), InitialMessage(7, "")),
    ],
)
def test_decodes_all_handshake_versions(raw: bytes, expected: InitialMessage) -> None:
    ballot = vote(0, 2, 0x100000003, 4, 1, b"server.1=x")
    decoded_items = ElectionDecoder(from_initiator=True).feed(raw + ballot)
    assert decoded_items[0] == expected
    assert decoded_items[1] == VoteMessage("looking", 2, 0x100000003, 4, 1, "server.1=x")


def test_decodes_legacy_notifications() -> None:
    old = struct.pack(">iqqq", 1, 2, 0x300000004, 5)
    newer = old + struct.pack(">qi", 6, 1)
    decoded_items = ElectionDecoder(from_initiator=False).feed(
        buffer(old) + buffer(newer) + buffer(newer + bytes(2))
    )
    assert [item.epoch for item in decoded_items if isinstance(item, VoteMessage)] == [3, 6, 6]


@pytest.mark.parametrize(
    "message",
    [
        bytes(27),
        bytes(30),
        struct.pack(">iqqq", 4, 0, 0, 0),
        struct.pack(">iqqqqii", 0, 0, 0, 0, 0, 2, 1),
        struct.pack(">iqqqqih", 0, 0, 0, 0, 0, 2, 0),
    ],
)
def test_malformed_notification_is_skipped(message: bytes) -> None:
    decoded_items = ElectionDecoder(from_initiator=False).feed(buffer(message) + vote(2, 1, 0, 1, 0))
    assert [type(item) for item in decoded_items] == [IgnoredMessage, VoteMessage]


@pytest.mark.parametrize(
    "raw", [struct.pack(">q", -1), struct.pack(">qqi", -65536, 1, 0), hello(1, b"a") + bytes(4)]
)
def test_rejects_malformed_election_stream(raw: bytes) -> None:
    with pytest.raises(DecodeError):
        ElectionDecoder(from_initiator=True).feed(raw)


@pytest.mark.slow
@given(st.binary(max_size=200), st.booleans())
def test_arbitrary_election_bytes_decode_or_raise_decode_error(noise: bytes, from_initiator: bool) -> None:  # noqa: FBT001 - drawn
    for data in (noise, hello(1, b"a:1") + noise, hello(1, b"a:1") + buffer(noise)):
        decoder = ElectionDecoder(from_initiator=from_initiator)
        try:
            decoder.feed(data)
        except DecodeError:
            decoder.take_decoded()
