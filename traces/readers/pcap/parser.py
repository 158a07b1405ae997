"""Decodes the quorum and election messages in a packet capture to events.

Each direction of a connection is a track. A connection's protocol is detected from its first bytes or its port. A
connection with an unknown protocol is reported, since it may be encrypted ZooKeeper traffic.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, BinaryIO, Literal, TypeAlias

from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import fingerprint_txn
from zabcheck.formats.wire.election_messages import (
    PROTOCOL_VERSIONS,
    SASL_MAGIC,
    ElectionDecoder,
    IgnoredMessage,
    InitialMessage,
    VoteMessage,
)
from zabcheck.formats.wire.quorum_packets import QuorumDecoder
from zabcheck.traces.event import Ballot, Closed, Configured, Handshake, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.membership.config_events import parse_config_text, parse_reconfig_transaction
from zabcheck.traces.readers.pcap.addresses import SidResolver
from zabcheck.traces.readers.pcap.reassembly import StreamData, StreamEnd, TcpReassembler
from zabcheck.traces.readers.pcap.segments import CaptureGap, read_tcp_segments
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from zabcheck.formats.wire.quorum_packets import QuorumPacket
    from zabcheck.traces.event import Base
    from zabcheck.traces.readers.pcap.reassembly import StreamLost, TcpConnection, TcpFlow
    from zabcheck.traces.readers.pcap.segments import Endpoint

PeerProtocol: TypeAlias = Literal["quorum", "election"]
# The zxid field of these packets is a placeholder.
PACKETS_WITHOUT_ZXID = frozenset({"REQUEST", "REVALIDATE", "SYNC", "UPTODATE"})
# Bytes buffered from the accepting side while a connection's protocol is unknown.
MAX_UNIDENTIFIED_BYTES = 1 << 16
# Protocols that cannot be decoded but may carry traffic between servers.
OPAQUE_PROTOCOLS = ("TLS", "SASL")


def read_capture(
    stream: BinaryIO,
    name: str,
    addresses: Mapping[tuple[str, int] | str, int] | None = None,
    ports: Mapping[int, PeerProtocol] | None = None,
    prefix: str = "wire",
) -> Iterator[Base]:
    """Yield the events of a capture, in the order of the frames that complete them.

    ``addresses`` maps known endpoints or hosts to server ids, and ``ports`` maps listening ports to protocols.
    Track names start with ``prefix``, which must differ between the captures of one recording.
    """
    return _CaptureParser(name, SidResolver(addresses or {}), ports or {}, prefix).read(stream)


def is_opaque_connection(event: Unrecognised) -> bool:
    """Return whether the event reports a TLS or SASL connection, which may hide traffic between servers.

    The event schema stores only the text, so this must match the reasons in `_CaptureParser._detect_protocol`.
    """
    return any(protocol in event.what for protocol in OPAQUE_PROTOCOLS)


@dataclass(eq=False)
class _FlowState:
    """The decoding state of one direction of a connection."""

    flow: TcpFlow
    track: Track
    decoder: QuorumDecoder | ElectionDecoder | None = None
    # Bytes received before the protocol was detected.
    buffered: bytearray = field(default_factory=bytearray)
    # The sending server.
    sid: int | None = None


@dataclass(eq=False)
class _ConnectionState:
    """The decoding state of both directions of a connection."""

    name: str
    client: _FlowState
    server: _FlowState
    protocol: PeerProtocol | None = None
    abandoned: bool = False


class _CaptureParser:
    """The state of decoding one capture."""

    def __init__(
        self, name: str, addresses: SidResolver, ports: Mapping[int, PeerProtocol], prefix: str
    ) -> None:
        self.name = name
        self.resolver = addresses
        self.ports = ports
        self.prefix = prefix
        self.connection_count = 0
        # (version, committed) pairs that have been emitted.
        self.seen_configs: set[tuple[int, bool]] = set()
        self.capture_track = Track(prefix)
        self.location = name
        self.time: float | None = None

    def read(self, stream: BinaryIO) -> Iterator[Base]:
        """Reassemble the capture's TCP streams and yield their events."""
        reassembler = TcpReassembler()
        for segment in read_tcp_segments(stream, self.name):
            self.location = f"{self.name}, frame {segment.frame_number}"
            if isinstance(segment, CaptureGap):
                yield self.capture_track.create_event(Missing, self.location, what=segment.reason)
                continue
            self.time = segment.time
            for item in reassembler.feed(segment):
                yield from self._on_stream_item(item)
        for lost in reassembler.finish():
            yield from self._on_lost(lost)

    def _on_stream_item(self, item: StreamData | StreamLost | StreamEnd) -> Iterator[Base]:
        """Yield the events for one output of the reassembler: data, a gap, or the end of a flow."""
        if isinstance(item, StreamEnd):
            state = item.flow.connection.parser_state
            if isinstance(state, _ConnectionState):
                side = state.client if state.client.flow is item.flow else state.server
                yield self._create_event(side, Closed, connection=state.name)
        elif isinstance(item, StreamData):
            yield from self._on_data(item.flow, item.data)
        else:
            yield from self._on_lost(item)

    def _on_lost(self, lost: StreamLost) -> Iterator[Base]:
        """Stop decoding a flow that has a gap. Emit `Missing`, or `Unrecognised` if no ZooKeeper port is involved."""
        state, side = self._get_states(lost.flow)
        side.decoder = None
        state.abandoned |= state.protocol is None
        endpoints = lost.flow.source, lost.flow.target
        message = (
            f"connection {_format_endpoint(endpoints[0])} - {_format_endpoint(endpoints[1])}: {lost.reason}"
        )
        foreign = (
            self.ports and state.protocol is None and not any(port in self.ports for _, port in endpoints)
        )
        yield self._create_event(side, Unrecognised if foreign else Missing, what=message)

    def _on_data(self, flow: TcpFlow, data: bytes) -> Iterator[Base]:
        """Decode the next bytes of a flow, buffering them until the connection's protocol is known."""
        state, side = self._get_states(flow)
        if state.abandoned:
            return
        if state.protocol is not None:
            yield from self._decode(state, side, data)
            return
        side.buffered += data
        reason = self._detect_protocol(state)
        if reason:
            state.abandoned = True
            endpoints = (
                f"{_format_endpoint(state.client.flow.source)} - {_format_endpoint(state.server.flow.source)}"
            )
            yield self._create_event(side, Unrecognised, what=f"connection {endpoints}: {reason}")
        elif state.protocol is not None:
            for direction in (state.client, state.server):
                buffered, direction.buffered = bytes(direction.buffered), bytearray()
                if buffered:
                    yield from self._decode(state, direction, buffered)

    def _detect_protocol(self, state: _ConnectionState) -> str | None:
        """Set the connection's protocol and decoders if enough bytes have arrived.

        Returns the reason if the connection cannot be decoded, otherwise ``None``.
        """
        start = state.client.buffered[:8]
        port = self.ports.get(state.server.flow.source[1])
        if start[:2] == b"\x16\x03":
            return "encrypted with TLS"
        if len(start) < 8:
            return (
                "unknown protocol, in which the accepting side sends first"
                if len(state.server.buffered) > MAX_UNIDENTIFIED_BYTES
                else None
            )
        (number,) = struct.unpack(">q", start)
        if number == SASL_MAGIC:
            return "authenticated with SASL, which zabcheck cannot decode"
        if number in PROTOCOL_VERSIONS or (number >= 0 and port == "election"):
            state.protocol = "election"
            state.client.decoder = ElectionDecoder(from_initiator=True)
            state.server.decoder = ElectionDecoder(from_initiator=False)
        elif number >> 32 in (11, 16) or port == "quorum":  # FOLLOWERINFO or OBSERVERINFO
            state.protocol = "quorum"
            state.client.decoder, state.server.decoder = (
                QuorumDecoder(keep_payloads=False),
                QuorumDecoder(keep_payloads=False),
            )
        else:
            return "encrypted, or neither the quorum protocol nor the election protocol"
        return None

    def _get_states(self, flow: TcpFlow) -> tuple[_ConnectionState, _FlowState]:
        """Return the decoding states of the flow's connection and of the flow, creating them on first use."""
        connection: TcpConnection = flow.connection
        state = connection.parser_state
        if not isinstance(state, _ConnectionState):
            self.connection_count += 1
            name = f"{self.prefix}/{self.connection_count}"
            state = _ConnectionState(
                name,
                self._create_flow_state(name, connection.client),
                self._create_flow_state(name, connection.server),
            )
            connection.parser_state = state
        return state, state.client if state.client.flow is flow else state.server

    def _create_flow_state(self, name: str, flow: TcpFlow) -> _FlowState:
        track = Track(f"{name}/{_format_endpoint(flow.source)}-{_format_endpoint(flow.target)}")
        return _FlowState(flow, track, sid=self.resolver.resolve(flow.source))

    def _decode(self, state: _ConnectionState, side: _FlowState, data: bytes) -> Iterator[Base]:
        """Feed bytes to a flow's decoder and yield an event per message. A decoding error ends the flow."""
        other = state.server if side is state.client else state.client
        decoder = side.decoder
        if decoder is None:
            return
        damage = None
        try:
            messages = decoder.feed(data)
        except DecodeError as error:
            damage = error
            messages = decoder.take_decoded()
        for message in messages:
            if isinstance(message, IgnoredMessage):
                yield self._create_event(side, Unrecognised, what=message.reason)
            elif isinstance(message, InitialMessage):
                yield self._on_handshake(side, message)
            elif isinstance(message, VoteMessage):
                yield self._on_vote(side, other, message)
                yield from self._emit_new_configs(parse_config_text(message.config.encode(), committed=True))
            else:
                yield self._on_quorum_packet(state, side, other, message)
                yield from self._emit_new_configs(
                    parse_config_text(message.data)
                    if message.type == "NEWLEADER"
                    else parse_reconfig_transaction(message.transaction)
                )
        if damage:
            side.decoder = None
            endpoints = f"{_format_endpoint(side.flow.source)} - {_format_endpoint(side.flow.target)}"
            yield self._create_event(side, Unrecognised, what=f"connection {endpoints}: {damage}")

    def _emit_new_configs(self, configs: Iterable[dict[str, Any]]) -> Iterator[Base]:
        """Yield a `Configured` event for each configuration that is new or newly known to be committed."""
        for fields in configs:
            if (key := (fields["version"], fields["committed"])) not in self.seen_configs:
                self.seen_configs.add(key)
                yield self.capture_track.create_event(Configured, self.location, wall=self.time, **fields)

    def _on_handshake(self, side: _FlowState, hello: InitialMessage) -> Base:
        """Return a `Handshake` event, and record the sender's id for its flow and host."""
        side.sid = hello.sid
        self.resolver.add_sender(side.flow.source[0], hello.sid)
        return self._create_event(side, Handshake, sender=hello.sid, address=hello.address or None)

    def _on_vote(self, side: _FlowState, other: _FlowState, vote: VoteMessage) -> Base:
        """Return a `Ballot` event, and record the addresses in the notification's configuration."""
        if vote.config:
            self.resolver.add_configuration(vote.config)
        self._resolve_sids(side, other)
        return self._create_event(
            side,
            Ballot,
            state=vote.state,
            leader=vote.leader,
            zxid=Hex(vote.zxid),
            epoch=Hex(vote.epoch % 2**64),
            round=Hex(vote.round),
            to=other.sid,
        )

    def _on_quorum_packet(
        self, state: _ConnectionState, side: _FlowState, other: _FlowState, packet: QuorumPacket
    ) -> Base:
        """Return a `Sent` event, and record any server id or configuration in the packet."""
        if packet.sid is not None:
            side.sid = packet.sid
        if packet.type == "NEWLEADER" and packet.data:
            self.resolver.add_configuration(packet.data.decode(errors="replace"))
        self._resolve_sids(side, other)
        return self._create_event(
            side,
            Sent,
            connection=state.name,
            type=packet.type,
            to=other.sid,
            zxid=None if packet.type in PACKETS_WITHOUT_ZXID else Hex(packet.zxid),
            epoch=packet.epoch,
            body=None if packet.transaction is None else Hex(fingerprint_txn(packet.transaction)),
        )

    def _resolve_sids(self, *sides: _FlowState) -> None:
        """Retry resolving unknown server ids, since later traffic may have revealed their addresses."""
        for side in sides:
            if side.sid is None:
                side.sid = self.resolver.resolve(side.flow.source)

    def _create_event(self, side: _FlowState, kind: type[Base], **fields: object) -> Base:
        """Create the next event on a flow's track, at the current frame and time."""
        return side.track.create_event(kind, self.location, server=side.sid, wall=self.time, **fields)


def _format_endpoint(endpoint: Endpoint) -> str:
    """Return ``host:port``, with an IPv6 host in brackets."""
    host, port = endpoint
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
