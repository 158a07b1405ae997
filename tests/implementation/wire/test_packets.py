"""Messages encoded by the server decode to the same values, in both the server and the capture reader."""

from __future__ import annotations

from struct import pack

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.java_values import counters, epochs, ints, server_ids, session_ids
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.wire.election_messages import (
    ElectionDecoder,
    InitialMessage,
    VoteMessage,
    encode_initial_message,
)
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, QuorumPacket, append_signature
from zabcheck.implementation.disk import entries
from zabcheck.implementation.replication import Request, TxnEntry
from zabcheck.implementation.wire import notifications
from zabcheck.implementation.wire.quorum_messages import (
    LearnerInfo,
    Ping,
    QuorumMessage,
    ReceivedSnapshot,
    RevalidateRequest,
    RevalidateResponse,
    SyncResponse,
    decode_from_leader,
    decode_from_learner,
    encode_message,
)
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.protocol.election import NULL_VOTE
from zabcheck.model.zookeeper.state import messages
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote

TXN = Txn(Zxid(3, 7), TxnEntry(-0x1234, 5, 1_700_000_000_000, 5, b"\0\0\0\2/a\0\0\0\1x\0\0\0\1"))
FROM_LEADER: list[QuorumMessage] = [
    messages.LeaderInfo(4),
    messages.Diff(Zxid(3, 9)),
    messages.Trunc(Zxid(2, 1)),
    messages.Proposal(TXN),
    messages.Inform(TXN),
    messages.Commit(Zxid(3, 7)),
    messages.NewLeader(4),
    messages.UpToDate(),
    Ping(Zxid(3, 7)),
    SyncResponse(),
    RevalidateResponse(-3, valid=True),
]
FROM_LEARNER: list[QuorumMessage] = [
    messages.AckEpoch(2, Zxid(3, 7)),
    messages.AckEpoch(None, Zxid(3, 7)),
    messages.AckEpoch(2, Zxid(3, 7), snapshot=Zxid(3, 5)),
    messages.Ack(Zxid(3, 7)),
    Ping(Zxid(3, 7), ((-3, 4000), (9, 5000))),
    Ping(Zxid(3, 7), ()),
    Request(-3, 17, 1, b"body", (("ip", "127.0.0.1"), ("digest", "a:b"))),
    RevalidateRequest(-3, 4000),
]
zxids = st.builds(Zxid, epochs, counters)


def decode_in_chunks(data: bytes, size: int) -> list[QuorumPacket]:
    """Decode ``data``, feeding it to the decoder in chunks of ``size`` bytes."""
    decoder = QuorumDecoder(keep_payloads=True)
    return [raw for offset in range(0, len(data), size) for raw in decoder.feed(data[offset : offset + size])]


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_leader_messages_round_trip(size: int) -> None:
    data = b"".join(encode_message(packet) for packet in FROM_LEADER)
    assert [decode_from_leader(raw) for raw in decode_in_chunks(data, size)] == FROM_LEADER


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_learner_messages_round_trip(size: int) -> None:
    data = b"".join(encode_message(packet) for packet in FROM_LEARNER)
    assert [decode_from_learner(raw) for raw in decode_in_chunks(data, size)] == FROM_LEARNER


@pytest.mark.parametrize("observer", [False, True])
def test_learner_info_round_trips(observer: bool) -> None:  # noqa: FBT001 - test parameter
    (raw,) = decode_in_chunks(encode_message(messages.FollowerInfo(4), sid=3, observer=observer), 100)
    assert decode_from_learner(raw) == LearnerInfo(3, observer, messages.FollowerInfo(4))


@pytest.mark.slow
@given(server_ids, session_ids, ints, zxids)
def test_messages_round_trip_any_ids(sid: int, session: int, xid: int, zxid: Zxid) -> None:
    txn = Txn(zxid, TxnEntry(session, xid, 0, 1, b"body"))
    assert entries.encode_entry(txn)[:20] == pack(">qiII", session, xid, zxid.epoch, zxid.counter)
    for decode, message in (
        (decode_from_leader, messages.Proposal(txn)),
        (decode_from_leader, messages.Inform(txn, designated=sid)),
        (decode_from_leader, messages.Commit(zxid, designated=sid)),
        (decode_from_learner, messages.AckEpoch(zxid.epoch, zxid, snapshot=zxid)),
        (decode_from_learner, Ping(zxid, ((session, 4000),))),
        (decode_from_learner, Request(session, xid, 1, b"body")),
        (decode_from_learner, RevalidateRequest(session, 4000)),
    ):
        assert list(map(decode, decode_in_chunks(encode_message(message), 1000))) == [message]


def test_capture_decoder_reads_every_message() -> None:
    data = b"".join(encode_message(packet, config="version=0") for packet in FROM_LEADER + FROM_LEARNER)
    seen = QuorumDecoder(keep_payloads=False).feed(data)
    assert [packet.type for packet in seen] == [
        *("LEADERINFO", "DIFF", "TRUNC", "PROPOSAL", "INFORM", "COMMIT", "NEWLEADER", "UPTODATE"),
        *("PING", "SYNC", "REVALIDATE", "ACKEPOCH", "ACKEPOCH", "ACKEPOCH", "ACK", "PING", "PING", "REQUEST"),
        "REVALIDATE",
    ]
    assert seen[3].transaction == seen[4].transaction == entries.encode_entry(TXN)
    assert seen[3].zxid == 0x3_0000_0007
    assert [seen[11].epoch, seen[12].epoch] == [2, -1]


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_snap_carries_complete_snapshot(size: int) -> None:
    node = b"\0\0\0\0" + b"\0\0\0\1x" + bytes(68)
    body = b"\0\0\0\1" + bytes(12) + b"\0\0\0\0" + node + b"\0\0\0\1/"
    snap = messages.Snap(ReceivedSnapshot(zxid=Zxid(3, 0)))
    data = encode_message(snap) + b"".join(append_signature([body])) + encode_message(messages.NewLeader(4))
    first, second = map(decode_from_leader, decode_in_chunks(data, size))
    assert isinstance(first, messages.Snap)
    assert isinstance(first.tree, ReceivedSnapshot)
    assert first.tree.zxid == Zxid(3, 0)
    assert first.tree.body == b"".join(append_signature([body]))
    assert second == messages.NewLeader(4)
    assert [packet.type for packet in QuorumDecoder(keep_payloads=False).feed(data)] == ["SNAP", "NEWLEADER"]


@pytest.mark.slow
@given(st.binary(max_size=200))
def test_arbitrary_bytes_decode_or_raise_decode_error(data: bytes) -> None:
    try:
        for raw in QuorumDecoder(keep_payloads=True).feed(data):
            for read in (decode_from_leader, decode_from_learner):
                try:
                    read(raw)
                except DecodeError:
                    continue
    except DecodeError:
        return


@pytest.mark.slow
@given(
    st.builds(
        Notification,
        st.builds(Vote, server_ids, zxids, epochs) | st.just(NULL_VOTE),
        st.integers(-1, 2**63 - 1),
        st.sampled_from([Role.LOOKING, Role.FOLLOWING, Role.LEADING, Role.OBSERVING]),
    )
)
def test_notification_round_trips(notification: Notification) -> None:
    data = notifications.encode_notification(notification, "server.1=127.0.0.1:1:2:participant\nversion=0")
    (seen,) = ElectionDecoder(from_initiator=False).feed(data)
    assert isinstance(seen, VoteMessage)
    assert notifications.decode_notification(seen) == notification


def test_handshake_brackets_ipv6_address() -> None:
    (seen,) = ElectionDecoder(from_initiator=True).feed(encode_initial_message(3, "::1", 3888))
    assert seen == InitialMessage(3, "[::1]:3888")


def test_vote_with_zxid_minus_one_is_ignored() -> None:
    lost = Notification(Vote(1, Zxid(2**32 - 1, 2**32 - 1), 0), 1, Role.LOOKING)
    (seen,) = ElectionDecoder(from_initiator=False).feed(notifications.encode_notification(lost, ""))
    assert isinstance(seen, VoteMessage)
    assert notifications.decode_notification(seen) is None
