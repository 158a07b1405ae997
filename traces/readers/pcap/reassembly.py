"""TCP stream reassembly: rebuilds the bytes that each side of a connection sent from captured segments.

Segments may be retransmitted, overlap or arrive out of order, and sequence numbers wrap around (RFC 1982 serial
number arithmetic). Out-of-order data is buffered until the bytes before it arrive.

The output of a flow is always a contiguous part of the sent stream, with each byte delivered once. It starts at the
first byte or, if the connection was opened before the capture, at the first captured payload. This assumes that
retransmissions carry the same bytes and that segments are within 2**31 of the expected sequence number. A gap in the
capture is detected when the peer acknowledges bytes that never appear, or when the buffer overflows. The flow is then
abandoned.
"""

from collections import OrderedDict
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import msgspec

from zabcheck.traces.readers.pcap.segments import ACK, FIN, RST, SYN

if TYPE_CHECKING:
    from zabcheck.traces.readers.pcap.segments import Endpoint, TcpSegment

# Out-of-order bytes per flow. A receive window is rarely larger.
MAX_BUFFERED_BYTES = 1 << 23
MAX_BUFFERED_SEGMENTS = 1 << 13
# Segments to wait for data that the peer has already acknowledged, before treating it as not captured. A
# multi-queue capture may write frames out of order.
MAX_REORDER_SEGMENTS = 64
# The least recently active connections are evicted.
MAX_CONNECTIONS = 1 << 14
HALF_SEQUENCE_SPACE = 1 << 31
SEQUENCE_SPACE = 1 << 32


@dataclass(eq=False)
class TcpFlow:
    """The reassembly state of one direction of a connection."""

    connection: TcpConnection
    source: Endpoint
    target: Endpoint
    syn_sequence: int | None = None
    # Whether `next_sequence` is known.
    is_synchronized: bool = False
    # The next byte to deliver. Unwrapped, so it may exceed 32 bits.
    next_sequence: int = 0
    # Payloads by unwrapped sequence number.
    out_of_order: dict[int, bytes] = field(default_factory=dict)
    buffered_bytes: int = 0
    fin_sequence: int | None = None
    # The connection's segment count when the peer first acknowledged bytes that were not captured.
    gap_noticed_at: int | None = None
    # The flow has ended or was abandoned.
    is_finished: bool = False

    def unwrap_sequence(self, sequence: int) -> int:
        """Return the unwrapped value of a 32-bit sequence number that is nearest to `next_sequence`."""
        return (
            self.next_sequence
            + (sequence - self.next_sequence + HALF_SEQUENCE_SPACE) % SEQUENCE_SPACE
            - HALF_SEQUENCE_SPACE
        )


@dataclass(eq=False)
class TcpConnection:
    """The two flows of a TCP connection, the client's first."""

    number: int
    flows: tuple[TcpFlow, ...] = ()
    syn_seen: bool = False
    segment_count: int = 0
    # Reserved for the consumer of the reassembled streams.
    parser_state: object = None

    @property
    def client(self) -> TcpFlow:
        """The flow from the side that opened the connection, if that is known."""
        return self.flows[0]

    @property
    def server(self) -> TcpFlow:
        """The flow from the side that accepted the connection."""
        return self.flows[1]

    @property
    def is_finished(self) -> bool:
        """Whether both flows have ended or were abandoned."""
        return self.client.is_finished and self.server.is_finished


class StreamData(msgspec.Struct, frozen=True):
    """The next in-order bytes of a flow."""

    flow: TcpFlow
    data: bytes


class StreamLost(msgspec.Struct, frozen=True):
    """A gap in the capture, after which a flow yields no more data."""

    flow: TcpFlow
    reason: str


class StreamEnd(msgspec.Struct, frozen=True):
    """The end of a flow, by FIN or RST, with no data missing."""

    flow: TcpFlow


type StreamItem = StreamData | StreamLost | StreamEnd


class TcpReassembler:
    """Reassembles all TCP connections of a capture."""

    def __init__(self) -> None:
        self._connections: OrderedDict[frozenset[Endpoint], TcpConnection] = OrderedDict()
        self._count = 0

    def feed(self, segment: TcpSegment) -> list[StreamItem]:
        """Process one segment and return the data, gaps and flow ends that result from it."""
        items: list[StreamItem] = []
        if (connection := self._find_or_open_connection(segment)) is None:
            return items
        connection.segment_count += 1
        flow, other = connection.flows
        if flow.source != segment.source:
            flow, other = other, flow
        flags = segment.flags
        if flags & SYN:
            self._on_syn(flow, other, segment)
        if not flow.is_synchronized and not connection.syn_seen and (segment.length or flags & FIN):
            flow.is_synchronized, flow.next_sequence = True, segment.sequence
        if (
            not other.is_synchronized
            and not other.is_finished
            and connection.syn_seen
            and flags & (ACK | RST) == ACK
        ):
            # The SYN-ACK was not captured, but the ACK for it gives that side's initial sequence number.
            other.is_synchronized, other.next_sequence = True, segment.acknowledged
        if flow.is_synchronized and not flow.is_finished:
            self._on_payload(flow, segment, items)
        elif segment.length and not flow.is_finished and connection.syn_seen:
            items.append(self._abandon_flow(flow))
        if flags & RST:
            for direction in connection.flows:
                if not direction.is_finished:
                    missing = direction.gap_noticed_at is not None or direction.out_of_order
                    items.append(self._abandon_flow(direction) if missing else StreamEnd(direction))
                    direction.is_finished = True
        elif (
            flags & ACK
            and other.is_synchronized
            and not other.is_finished
            and 0 < (segment.acknowledged - other.next_sequence) % SEQUENCE_SPACE < HALF_SEQUENCE_SPACE
        ):
            self._on_ack_of_missing_bytes(other, items)
        return items

    def finish(self) -> Iterator[StreamLost]:
        """Yield a `StreamLost` for each flow that still has a gap at the end of the capture."""
        for connection in self._connections.values():
            for flow in connection.flows:
                if not flow.is_finished and (flow.gap_noticed_at is not None or flow.out_of_order):
                    yield StreamLost(flow, "some bytes of the connection were not captured")

    def _find_or_open_connection(self, segment: TcpSegment) -> TcpConnection | None:
        """Return the segment's connection. A new SYN on the same ports starts a new connection.

        Returns ``None`` for an empty segment of an unknown connection.
        """
        key = frozenset((segment.source, segment.target))
        connection = self._connections.get(key)
        is_syn = segment.flags & SYN
        if connection is not None:
            if not is_syn or self._is_own_syn(connection, segment):
                self._connections.move_to_end(key)
                return connection
        elif not is_syn and not segment.length:
            return None
        self._count += 1
        connection = TcpConnection(self._count)
        endpoints = segment.source, segment.target
        if is_syn and segment.flags & ACK:
            endpoints = endpoints[1], endpoints[0]
        connection.flows = TcpFlow(connection, *endpoints), TcpFlow(connection, endpoints[1], endpoints[0])
        self._connections[key] = connection
        self._connections.move_to_end(key)
        while len(self._connections) > MAX_CONNECTIONS:
            self._connections.popitem(last=False)
        return connection

    @staticmethod
    def _is_own_syn(connection: TcpConnection, segment: TcpSegment) -> bool:
        """Return whether a SYN is the connection's first SYN-ACK or a retransmission."""
        flow = connection.client if connection.client.source == segment.source else connection.server
        is_reply = bool(segment.flags & ACK) and flow.syn_sequence is None and connection.syn_seen
        return is_reply or flow.syn_sequence == segment.sequence

    @staticmethod
    def _on_syn(flow: TcpFlow, other: TcpFlow, segment: TcpSegment) -> None:
        """Set the flow's initial sequence number. A SYN-ACK also gives that of the opposite flow."""
        flow.syn_sequence = segment.sequence
        if not flow.is_synchronized:
            flow.is_synchronized, flow.next_sequence = True, (segment.sequence + 1) % SEQUENCE_SPACE
        if segment.flags & ACK and not other.is_synchronized:
            other.is_synchronized, other.next_sequence = True, segment.acknowledged
        flow.connection.syn_seen = True

    def _on_payload(self, flow: TcpFlow, segment: TcpSegment, items: list[StreamItem]) -> None:
        """Append the bytes that are now in order to ``items``. End the flow at its FIN, or abandon it on overflow."""
        data = segment.data
        start = flow.unwrap_sequence(segment.sequence + 1 if segment.flags & SYN else segment.sequence)
        if segment.flags & FIN and flow.fin_sequence is None:
            flow.fin_sequence = start + segment.length
        if start == flow.next_sequence and not flow.out_of_order:
            flow.gap_noticed_at = None
            if data:
                flow.next_sequence += len(data)
                items.append(StreamData(flow, data))
        else:
            if data and start + len(data) > flow.next_sequence:
                self._buffer_payload(flow, start, data)
            if start <= flow.next_sequence or not flow.out_of_order:  # a later segment cannot fill the gap
                items += self._drain_in_order(flow)
            if (
                start > flow.next_sequence + MAX_BUFFERED_BYTES
                or flow.buffered_bytes > MAX_BUFFERED_BYTES
                or len(flow.out_of_order) > MAX_BUFFERED_SEGMENTS
            ):
                items.append(self._abandon_flow(flow))
                return
        if flow.next_sequence == flow.fin_sequence:
            flow.is_finished = True
            items.append(StreamEnd(flow))

    @staticmethod
    def _buffer_payload(flow: TcpFlow, start: int, data: bytes) -> None:
        """Buffer the undelivered part of a payload. Of two payloads with the same start, keep the longer."""
        if start < flow.next_sequence:
            start, data = flow.next_sequence, data[flow.next_sequence - start :]
        old = flow.out_of_order.get(start, b"")
        if len(old) < len(data):
            flow.out_of_order[start] = data
            flow.buffered_bytes += len(data) - len(old)

    @staticmethod
    def _drain_in_order(flow: TcpFlow) -> Iterator[StreamData]:
        """Remove and yield the buffered bytes that are contiguous with those already delivered."""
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

    def _on_ack_of_missing_bytes(self, flow: TcpFlow, items: list[StreamItem]) -> None:
        """Abandon ``flow`` if the bytes that its peer acknowledged stay missing for `MAX_REORDER_SEGMENTS` segments."""
        if flow.gap_noticed_at is None:
            flow.gap_noticed_at = flow.connection.segment_count
        elif flow.connection.segment_count - flow.gap_noticed_at > MAX_REORDER_SEGMENTS:
            items.append(self._abandon_flow(flow))

    @staticmethod
    def _abandon_flow(flow: TcpFlow) -> StreamLost:
        """Finish a flow that has a gap, and discard its buffered data."""
        flow.is_finished = True
        flow.out_of_order.clear()
        return StreamLost(flow, "some bytes of the connection were not captured")
