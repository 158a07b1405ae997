"""TCP reassembly recovers the sent bytes from any segmentation and order, and reports gaps."""

from __future__ import annotations

import itertools
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.captures import ACK, FIN, RST, SYN, Connection, capture, segment
from zabcheck.traces.readers.pcap import reassembly
from zabcheck.traces.readers.pcap.reassembly import StreamData, StreamEnd, StreamLost, TcpReassembler
from zabcheck.traces.readers.pcap.segments import TcpSegment, read_tcp_segments

A, B = ("10.0.0.1", 40000), ("10.0.0.2", 2888)


def reassemble(packets: list[Any]) -> list[StreamData | StreamLost | StreamEnd]:
    reassembler = TcpReassembler()
    items: list[StreamData | StreamLost | StreamEnd] = []
    for item in read_tcp_segments(capture(*packets), "x"):
        assert isinstance(item, TcpSegment)
        items += reassembler.feed(item)
    return items + list(reassembler.finish())


def join_data(items: list[StreamData | StreamLost | StreamEnd], source: tuple[str, int] = A) -> bytes:
    return b"".join(
        item.data for item in items if isinstance(item, StreamData) and item.flow.source == source
    )


@pytest.mark.slow
@given(
    data=st.binary(min_size=1, max_size=300),
    cuts=st.lists(st.integers(1, 299), max_size=10),
    extra=st.lists(st.tuples(st.integers(0, 299), st.integers(1, 100)), max_size=10),
    order=st.randoms(use_true_random=False),
)
def test_reassembles_any_segmentation_duplication_and_order(
    data: bytes, cuts: list[int], extra: list[tuple[int, int]], order: Any
) -> None:
    connection = Connection(A, B).open()
    start = connection.sent[0]
    ends = sorted({0, len(data), *(cut for cut in cuts if cut < len(data))})
    ranges = list(itertools.pairwise(ends)) + [(at, min(at + size, len(data))) for at, size in extra]
    late = [segment(A, B, start + a, 1001, ACK, data[a:b]) for a, b in ranges if a < b]
    order.shuffle(late)
    assert join_data(reassemble(connection.packets + late)) == data


def test_reassembles_both_directions_until_fin() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"question")
    connection.send(1, b"answer")
    connection.send(0, b"!", ACK | FIN)
    connection.send(1, b"", ACK | FIN)
    items = reassemble(connection.packets)
    assert (join_data(items), join_data(items, B)) == (b"question!", b"answer")
    assert [item.flow.source for item in items if isinstance(item, StreamEnd)] == [A, B]


def test_reset_ends_both_directions() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"question")
    connection.send(1, b"", RST)
    connection.send(0, b"more")
    items = reassemble(connection.packets)
    assert join_data(items) == b"question"
    assert sum(isinstance(item, StreamEnd) for item in items) == 2


def test_refused_connection_yields_no_data() -> None:
    packets = [segment(A, B, 5, 0, SYN), segment(B, A, 0, 6, RST | ACK)]
    assert join_data(reassemble(packets)) == b""


@pytest.mark.parametrize("whole", [True, False])
def test_reused_ports_start_new_connection(whole: bool) -> None:  # noqa: FBT001 - a parameter of the test
    first, second = Connection(A, B).open(), Connection(A, B, [77, 5000]).open()
    first.send(0, b"one")
    if whole:
        first.send(0, b"", ACK | FIN)
        first.send(1, b"", ACK | FIN)
    second.send(0, b"two")
    items = reassemble([*first.packets, *second.packets])
    payloads = [(item.flow.connection.number, item.data) for item in items if isinstance(item, StreamData)]
    assert payloads == [(1, b"one"), (2, b"two")]


def test_tolerates_missing_syn() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"data")
    assert join_data(reassemble(connection.packets[1:])) == b"data"


def test_tolerates_missing_syn_ack() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"question")
    connection.send(1, b"answer")
    items = reassemble([connection.packets[0], *connection.packets[2:]])
    assert (join_data(items), join_data(items, B)) == (b"question", b"answer")
    items = reassemble([connection.packets[0], connection.packets[3]])
    assert [item.flow.source for item in items if isinstance(item, StreamLost)] == [B, A]


def test_reset_after_gap_reports_loss() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"not seen", lost=True)
    connection.send(0, b"behind")
    connection.send(0, b"", RST)
    assert [type(item) for item in reassemble(connection.packets)] == [StreamLost, StreamEnd]


def test_connection_without_handshake_starts_at_its_first_payload() -> None:
    connection = Connection(A, B)
    connection.send(0, b"earlier", lost=True)
    connection.send(0, b"question")
    connection.send(1, b"answer")
    items = reassemble(connection.packets)
    assert [type(item) for item in items] == [StreamData, StreamData]
    assert (join_data(items), join_data(items, B)) == (b"question", b"answer")


def test_detects_gap_from_peer_ack(golden) -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"seen")
    connection.send(0, b"not seen", lost=True)
    for _ in range(reassembly.MAX_REORDER_SEGMENTS + 2):
        connection.send(1, b".")
    connection.send(0, b"behind")
    items = reassemble(connection.packets)
    assert join_data(items) == b"seen"
    (lost,) = (item for item in items if isinstance(item, StreamLost))
    golden(lost.reason)


def test_detects_gap_at_end_of_capture() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"not seen", lost=True)
    connection.send(1, b"answer")
    assert [type(item) for item in reassemble(connection.packets)] == [StreamData, StreamLost]


def test_abandons_flow_on_buffer_overflow(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reassembly, "MAX_BUFFERED_BYTES", 1000)
    connection = Connection(A, B).open()
    connection.send(0, b"not seen", lost=True)
    for _ in range(20):
        connection.send(0, bytes(100))
    items = reassemble(connection.packets)
    assert [type(item) for item in items] == [StreamLost]


def test_sequence_numbers_wrap_around() -> None:
    connection = Connection(A, B, [2**32 - 1000, 0]).open()
    expected = b""
    for number in range(30):
        expected += bytes([number]) * 100
        connection.send(0, bytes([number]) * 100)
    assert join_data(reassemble(connection.packets)) == expected


def test_ignores_keep_alive_byte() -> None:
    connection = Connection(A, B).open()
    connection.send(0, b"data")
    connection.packets.append(segment(A, B, connection.sent[0] - 1, 1001, ACK, b"\0"))
    connection.send(0, b"more")
    assert join_data(reassemble(connection.packets)) == b"datamore"
