"""Decoding captures to events, including traffic that cannot be decoded."""

from __future__ import annotations

import io
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.captures import ACK, FIN, Connection, capture, ethernet, hello, info, packet, pcap, vote
from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.event import Ballot, Closed, Handshake, Missing, Sent, Unrecognised
from zabcheck.traces.readers.pcap.parser import is_opaque_connection, read_capture

L, F = ("10.0.0.3", 2888), ("10.0.0.1", 40000)
CONFIG = b"server.1=10.0.0.1:2888:3888:participant;2181\nserver.3=10.0.0.3:2888:3888:participant\nversion=0"


def open_quorum_connection(leader: tuple[str, int] = L, learner: tuple[str, int] = F) -> Connection:
    connection = Connection(learner, leader).open()
    connection.send(0, info(1))
    connection.send(1, packet("LEADERINFO", 1 << 32, bytes(4)))
    return connection


def open_election_connection(config: bytes = b"") -> Connection:
    connection = Connection(("10.0.0.3", 41000), ("10.0.0.1", 3888)).open()
    connection.send(0, hello(3, b"10.0.0.3:3888"))
    connection.send(0, vote(0, 3, 5, 1, 0, config))
    connection.send(1, vote(0, 1, 4, 1, 0, config))
    return connection


def list_kinds(events: list[Any]) -> list[str]:
    return [item.type if isinstance(item, Sent) else type(item).__name__ for item in events]


def test_decodes_quorum_connection() -> None:
    connection = open_quorum_connection()
    connection.send(0, b"", ACK | FIN)
    events: list[Any] = list(read_capture(capture(*connection.packets), "x", {L: 3}))
    assert list_kinds(events) == ["FOLLOWERINFO", "LEADERINFO", "Closed"]
    first, second, closed = events
    assert (first.server, first.to, second.server, second.to) == (1, 3, 3, 1)
    assert first.track == "wire/1/10.0.0.1:40000-10.0.0.3:2888"
    assert second.track == "wire/1/10.0.0.3:2888-10.0.0.1:40000"
    assert (first.connection, second.connection, closed.connection) == ("wire/1",) * 3
    assert [item.seq for item in events] == [0, 0, 1]
    assert first.at == "x, frame 3"
    assert isinstance(closed, Closed)


@pytest.mark.parametrize("addresses", [{L: 3}, {"10.0.0.3": 3}, {"10.0.0.3": 3, "10.0.0.1": 1}])
def test_identifies_leader_by_address(addresses: dict[Any, int]) -> None:
    events = list(read_capture(capture(*open_quorum_connection().packets), "x", addresses))
    assert [item.server for item in events] == [1, 3]


def test_distinguishes_servers_on_one_host_by_port() -> None:
    connection = open_quorum_connection(("127.0.0.1", 2883), ("127.0.0.1", 40000))
    addresses: dict[Any, int] = {("127.0.0.1", 2881): 1, ("127.0.0.1", 2883): 3}
    first, second = read_capture(capture(*connection.packets), "x", addresses)
    assert (first.server, second.server) == (1, 3)
    assert next(iter(read_capture(capture(*connection.packets), "x"))).server == 1
    assert [item.server for item in read_capture(capture(*connection.packets), "x")][1] is None


@pytest.mark.parametrize("config", [CONFIG, b""])
def test_identifies_servers_from_election_traffic(config: bytes) -> None:
    events: list[Any] = list(
        read_capture(
            capture(*open_election_connection(config).packets, *open_quorum_connection().packets), "x"
        )
    )
    assert list_kinds(events) == ["Handshake", "Ballot", "Ballot", "FOLLOWERINFO", "LEADERINFO"]
    handshake, first, second = events[:3]
    assert isinstance(handshake, Handshake)
    assert (handshake.sender, handshake.address) == (3, "10.0.0.3:3888")
    assert isinstance(first, Ballot)
    assert (first.server, first.to, first.leader, first.state) == (3, 1 if config else None, 3, "looking")
    assert (second.server, second.to) == (1 if config else None, 3)
    assert [item.server for item in events[3:]] == [1, 3]


def test_buffers_data_until_protocol_is_detected() -> None:
    connection = Connection(F, L).open()
    start = info(1)
    parts = [connection.send(0, start[:5], lost=True), connection.send(0, start[5:], lost=True)]
    connection.send(1, packet("LEADERINFO", 1 << 32))
    events = list(read_capture(capture(*connection.packets, parts[1], parts[0]), "x"))
    assert sorted(list_kinds(events)) == ["FOLLOWERINFO", "LEADERINFO"]


@pytest.mark.parametrize(
    ("data", "is_opaque"),
    [
        (b"\x16\x03\x01\x02\x00\x01\x00\x01", True),
        (bytes.fromhex("5f2435013501edcc"), True),
        (b"GET / HTTP/1.1\r\n\r\n", False),
    ],
    ids=["TLS", "SASL", "HTTP"],
)
def test_reports_undecodable_protocol(data: bytes, *, is_opaque: bool, golden) -> None:
    connection = Connection(F, L).open()
    connection.send(0, data)
    connection.send(0, data)
    event, unusable = read_capture(capture(*connection.packets), "x")
    assert (type(unusable), unusable.track) == (Unrecognised if data[0] == 0x16 else Missing, "wire")
    assert isinstance(event, Unrecognised)
    assert is_opaque_connection(event) == is_opaque
    golden(event.what)


def test_abandons_connection_where_only_the_server_sends() -> None:
    connection = Connection(F, L).open()
    for _ in range(70):
        connection.send(1, bytes(1000))
    assert list_kinds(list(read_capture(capture(*connection.packets), "x"))) == ["Unrecognised", "Missing"]


def test_reports_invalid_packet(golden) -> None:
    connection = open_quorum_connection()
    connection.send(1, bytes(12))
    connection.send(1, packet("DIFF", 0))
    events: list[Any] = list(read_capture(capture(*connection.packets), "x"))
    assert list_kinds(events) == ["FOLLOWERINFO", "LEADERINFO", "Unrecognised"]
    golden(events[2].what)


def test_detects_legacy_election_protocol_by_port() -> None:
    connection = Connection(F, ("10.0.0.3", 3888)).open()
    connection.send(0, (1).to_bytes(8, "big") + vote(0, 1, 0, 1, 0))
    assert list_kinds(list(read_capture(capture(*connection.packets), "x", {}, {3888: "election"}))) == [
        "Handshake",
        "Ballot",
    ]
    assert list_kinds(list(read_capture(capture(*connection.packets), "x"))) == ["Unrecognised", "Missing"]


def test_reports_connection_opened_before_capture() -> None:
    connection = open_quorum_connection()
    events = list(read_capture(capture(*connection.packets[2:]), "x", {"10.0.0.1": 1}))
    assert list_kinds(events) == ["Missing", "Missing"]
    assert isinstance(events[0], Missing)
    assert (events[0].server, events[1].track) == (1, "wire")
    assert list_kinds(list(read_capture(capture(*connection.packets[2:]), "x", {}, {2181: "quorum"}))) == [
        "Unrecognised",
        "Missing",
    ]


def test_reports_uncaptured_bytes() -> None:
    connection = open_quorum_connection()
    connection.send(0, packet("ACKEPOCH", 0), lost=True)
    connection.send(1, packet("DIFF", 0))
    events: list[Any] = list(read_capture(capture(*connection.packets), "x"))
    assert list_kinds(events) == ["FOLLOWERINFO", "LEADERINFO", "DIFF", "Missing"]
    assert events[3].track.endswith("/10.0.0.1:40000-10.0.0.3:2888")


def test_reports_truncated_file() -> None:
    raw = pcap([ethernet(item) for item in open_quorum_connection().packets])
    events: list[Any] = list(read_capture(io.BytesIO(raw[:-1]), "x", prefix="wire2"))
    assert list_kinds(events) == ["FOLLOWERINFO", "Missing"]
    assert [item.track for item in events] == ["wire2/1/10.0.0.1:40000-10.0.0.3:2888", "wire2"]


@pytest.mark.slow
@given(st.data())
def test_corrupt_capture_is_rejected_or_numbered_consecutively(data: Any) -> None:
    raw = bytearray(
        pcap(
            [
                ethernet(item)
                for item in [*open_election_connection(CONFIG).packets, *open_quorum_connection().packets]
            ]
        )
    )
    for _ in range(data.draw(st.integers(1, 8))):
        offset = data.draw(st.integers(0, len(raw) - 1))
        raw[offset] = data.draw(st.integers(0, 255))
    try:
        events = list(read_capture(io.BytesIO(bytes(raw)), "x"))
    except UnreadableError:
        return
    counts: dict[str, int] = {}
    for item in events:
        assert item.seq == counts.get(item.track, 0)
        counts[item.track] = item.seq + 1
