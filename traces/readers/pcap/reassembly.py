"""TCP streams from captured segments: what one side of a connection wrote, in the order it wrote it.

Segments come twice, late and in any order, and sequence numbers wrap around. What was never captured is recognised by
the acknowledgement of the other side, or by how much waits behind it; then the direction is given up, because a stream
without frames cannot be understood again in its middle.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.readers.pcap.segments import ACK, FIN, RST, SYN

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.readers.pcap.segments import Endpoint, TcpSegment

MAX_BUFFERED_BYTES = 1 << 23
"""Bytes that wait for others before them, in one direction; a receive window is seldom larger."""
MAX_BUFFERED_SEGMENTS = 1 << 13
MAX_REORDER_SEGMENTS = 64
"""Segments of a connection that may come before a missing one which the other side has acknowledged.

A capture on several queues may write frames in another order than they came.
"""
MAX_CONNECTIONS = 1 << 14
"""Connections that are remembered; the ones that were quiet for longest are forgotten."""
HALF_SEQUENCE_SPACE = 1 << 31
SEQUENCE_SPACE = 1 << 32


@dataclass(eq=False)
class TcpFlow:
    """One direction of a connection."""

    connection: TcpConnection
    source: Endpoint
    target: Endpoint
    syn_sequence: int | None = None
    """the sequence number of its SYN"""
    is_synchronized: bool = False
    """true if it is known where it begins"""
    next_sequence: int = 0
    """the sequence number of the next byte, not wrapped around"""
    out_of_order: dict[int, bytes] = field(default_factory=dict)
    buffered_bytes: int = 0
    fin_sequence: int | None = None
    """the sequence number of the FIN"""
    gap_noticed_at: int | None = None
    """the count of segments when the other side had acknowledged what was not captured"""
    is_finished: bool = False
    """nothing more comes from it: it ended, or was given up"""

    def unwrap_sequence(self, sequence: int) -> int:
        """The full number that is nearest to the next byte."""
        return (
            self.next_sequence
            + (sequence - self.next_sequence + HALF_SEQUENCE_SPACE) % SEQUENCE_SPACE
            - HALF_SEQUENCE_SPACE
        )


@dataclass(eq=False)
class TcpConnection:
    """Two directions. ``client`` is the side that connected, if that is known."""

    number: int
    flows: tuple[TcpFlow, ...] = ()
    syn_seen: bool = False
    """true if the beginning was seen"""
    segment_count: int = 0
    has_data: bool = False
    """true if any data came"""
    parser_state: object = None
    """the reader's own record of the connection"""

    @property
    def client(self) -> TcpFlow:
        """The stream of the side that connected."""
        return self.flows[0]

    @property
    def server(self) -> TcpFlow:
        """The stream of the other side."""
        return self.flows[1]

    @property
    def is_finished(self) -> bool:
        """True if both directions are."""
        return self.client.is_finished and self.server.is_finished


@dataclass(frozen=True, slots=True)
class StreamData:
    """The next bytes of a direction."""

    flow: TcpFlow
    data: bytes


@dataclass(frozen=True, slots=True)
class StreamLost:
    """From here on a direction cannot be read."""

    flow: TcpFlow
    reason: str


@dataclass(frozen=True, slots=True)
class StreamEnd:
    """A direction is over."""

    flow: TcpFlow


class TcpReassembler:
    """All connections of a capture."""

    def __init__(self) -> None:
        self._connections: OrderedDict[frozenset[Endpoint], TcpConnection] = OrderedDict()
        self._count = 0

    def feed(self, segment: TcpSegment) -> Iterator[StreamData | StreamLost | StreamEnd]:
        """The data that a segment completes."""
        connection, flow = self._find_or_open_connection(segment)
        if connection is None or flow is None:
            return
        connection.segment_count += 1
        other = connection.server if flow is connection.client else connection.client
        if segment.flags & SYN:
            self._on_syn(flow, other, segment)
        if segment.length and not connection.syn_seen and not connection.has_data:
            connection.has_data = True
            for each in connection.flows:
                each.is_finished = True
            yield StreamLost(flow, "the connection began before the capture")
            return
        if (
            segment.flags & (ACK | RST) == ACK
            and connection.syn_seen
            and not other.is_synchronized
            and not other.is_finished
        ):
            # The answer to the SYN was not captured, but its acknowledgement tells where that side begins.
            other.is_synchronized, other.next_sequence = True, segment.acknowledged
        if flow.is_synchronized and not flow.is_finished:
            yield from self._on_payload(flow, segment)
        elif segment.length and not flow.is_finished and connection.syn_seen:
            yield self._abandon_flow(flow)
        if segment.flags & RST:
            for each in connection.flows:
                if not each.is_finished:
                    missing = each.gap_noticed_at is not None or each.out_of_order
                    yield self._abandon_flow(each) if missing else StreamEnd(each)
                    each.is_finished = True
                    each.out_of_order.clear()
        elif segment.flags & ACK and other.is_synchronized and not other.is_finished:
            yield from self._on_ack(connection, other, segment)

    def finish(self) -> Iterator[StreamLost]:
        """The gaps that are left when no more segments come."""
        for connection in self._connections.values():
            for flow in connection.flows:
                if not flow.is_finished and (flow.gap_noticed_at is not None or flow.out_of_order):
                    yield StreamLost(flow, "bytes of the connection were not captured")

    def _find_or_open_connection(
        self, segment: TcpSegment
    ) -> tuple[TcpConnection, TcpFlow] | tuple[None, None]:
        """The connection and direction of a segment; a SYN may begin another on the same ports."""
        key = frozenset((segment.source, segment.target))
        connection = self._connections.get(key)
        opens = bool(segment.flags & SYN)
        if connection is not None:
            flow = next(f for f in connection.flows if f.source == segment.source)
            answers = bool(segment.flags & ACK) and flow.syn_sequence is None and connection.syn_seen
            if not opens or answers or flow.syn_sequence == segment.sequence:
                self._connections.move_to_end(key)
                return connection, flow
        elif not opens and not segment.length:
            return None, None
        self._count += 1
        connection = TcpConnection(self._count)
        ends = segment.source, segment.target
        if opens and segment.flags & ACK:
            ends = ends[1], ends[0]
        connection.flows = TcpFlow(connection, *ends), TcpFlow(connection, ends[1], ends[0])
        self._connections[key] = connection
        self._connections.move_to_end(key)
        while len(self._connections) > MAX_CONNECTIONS:
            self._connections.popitem(last=False)
        return connection, next(f for f in connection.flows if f.source == segment.source)

    @staticmethod
    def _on_syn(flow: TcpFlow, other: TcpFlow, segment: TcpSegment) -> None:
        """Number the bytes of a direction; the SYN of the accepting side tells the numbers of both."""
        flow.syn_sequence = segment.sequence
        if not flow.is_synchronized:
            flow.is_synchronized, flow.next_sequence = True, (segment.sequence + 1) % SEQUENCE_SPACE
        if segment.flags & ACK and not other.is_synchronized:
            other.is_synchronized, other.next_sequence = True, segment.acknowledged
        flow.connection.syn_seen = True

    def _on_payload(
        self, flow: TcpFlow, segment: TcpSegment
    ) -> Iterator[StreamData | StreamLost | StreamEnd]:
        """Take the bytes of a segment, and hand on what is next."""
        start = flow.unwrap_sequence((segment.sequence + bool(segment.flags & SYN)) % SEQUENCE_SPACE)
        if segment.flags & FIN and flow.fin_sequence is None:
            flow.fin_sequence = start + segment.length
        if segment.data and start + len(segment.data) > flow.next_sequence:
            flow.connection.has_data = True
            self._buffer_payload(flow, start, segment.data)
        yield from self._drain_in_order(flow)
        if (
            start > flow.next_sequence + MAX_BUFFERED_BYTES
            or flow.buffered_bytes > MAX_BUFFERED_BYTES
            or len(flow.out_of_order) > MAX_BUFFERED_SEGMENTS
        ):
            yield self._abandon_flow(flow)
        elif flow.next_sequence == flow.fin_sequence:
            flow.is_finished = True
            yield StreamEnd(flow)

    @staticmethod
    def _buffer_payload(flow: TcpFlow, start: int, data: bytes) -> None:
        if start < flow.next_sequence:
            start, data = flow.next_sequence, data[flow.next_sequence - start :]
        old = flow.out_of_order.get(start, b"")
        if len(old) < len(data):
            flow.out_of_order[start] = data
            flow.buffered_bytes += len(data) - len(old)

    @staticmethod
    def _drain_in_order(flow: TcpFlow) -> Iterator[StreamData]:
        """The bytes that nothing is missing before."""
        while flow.out_of_order:
            start = flow.next_sequence if flow.next_sequence in flow.out_of_order else min(flow.out_of_order)
            if start > flow.next_sequence:
                return
            data = flow.out_of_order.pop(start)
            flow.buffered_bytes -= len(data)
            if fresh := data[flow.next_sequence - start :]:
                flow.next_sequence += len(fresh)
                yield StreamData(flow, fresh)
        flow.gap_noticed_at = None

    def _on_ack(self, connection: TcpConnection, flow: TcpFlow, segment: TcpSegment) -> Iterator[StreamLost]:
        """Notice what the other side got and the capture did not."""
        reached = flow.unwrap_sequence(segment.acknowledged)
        if reached > flow.next_sequence:
            if flow.gap_noticed_at is None:
                flow.gap_noticed_at = connection.segment_count
            elif connection.segment_count - flow.gap_noticed_at > MAX_REORDER_SEGMENTS:
                yield self._abandon_flow(flow)

    @staticmethod
    def _abandon_flow(flow: TcpFlow) -> StreamLost:
        flow.is_finished = True
        flow.out_of_order.clear()
        return StreamLost(flow, "bytes of the connection were not captured")
