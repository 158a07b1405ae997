"""Decodes the quorum and election messages in a packet capture to events.

Each direction of a connection is a track. A connection's protocol is detected from its first bytes or its port. A
connection with an unknown protocol is reported, since it may be encrypted ZooKeeper traffic.

A connection that was opened before the capture starts with a `Missing` event, and each direction is decoded from its
first message boundary. A `Missing` event on the capture's own track means that the file could not be used in full.
"""

import struct
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, Any, BinaryIO, Literal

from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.formats.streams.incremental import DecodeError
from zabcheck.formats.transactions import fingerprint_txn, fingerprint_without_digest
from zabcheck.formats.wire.election_messages import (
    PROTOCOL_VERSIONS,
    SASL_MAGIC,
    ElectionDecoder,
    InitialMessage,
    VoteMessage,
)
from zabcheck.formats.wire.quorum_packets import QuorumDecoder, QuorumPacket
from zabcheck.formats.wire.resynchronization import find_notification_boundary, find_packet_boundary
from zabcheck.traces.event import Ballot, Closed, Configured, Handshake, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.membership.config_events import parse_config_text, parse_reconfig_transaction
from zabcheck.traces.readers.pcap.addresses import SidResolver
from zabcheck.traces.readers.pcap.reassembly import StreamData, StreamEnd, TcpReassembler
from zabcheck.traces.readers.pcap.segments import CaptureGap, read_segment_batches
from zabcheck.traces.readers.pcap.usability import CaptureUsage
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.readers.pcap.reassembly import StreamItem, StreamLost, TcpConnection, TcpFlow
    from zabcheck.traces.readers.pcap.segments import Endpoint, TcpSegment

type PeerProtocol = Literal["quorum", "election"]
# The zxid field of these packets is a placeholder.
PACKETS_WITHOUT_ZXID = frozenset({"REQUEST", "REVALIDATE", "SYNC", "UPTODATE"})
# Bytes buffered from the accepting side while a connection's protocol is unknown.
MAX_UNIDENTIFIED_BYTES = 1 << 16
# The most recent bytes of a flow in which a message boundary is sought.
RESYNCHRONIZATION_WINDOW_BYTES = 1 << 14
# Events that are decoded before the rules get any; see `segments.BATCH_BYTES`. One segment can complete many more.
MAX_BATCH_EVENTS = 256
OPENED_EARLIER = "the connection was opened before the capture started"
# Protocols that cannot be decoded but may carry traffic between servers.
OPAQUE_PROTOCOLS = ("TLS", "SASL")
ENCRYPTED = "encrypted with TLS"
# The header of a record in TLS 1.2 and 1.3. No message between servers starts like this.
TLS_APPLICATION_DATA = b"\x17\x03\x03"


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
    # Bytes received before the protocol was detected or a message boundary was found.
    buffered: bytearray = field(default_factory=bytearray)
    # The sending server.
    sid: int | None = None
    # Whether the flow's start was not captured and no message boundary has been found yet.
    seeks_boundary: bool = False


@dataclass(eq=False)
class _ConnectionState:
    """The decoding state of both directions of a connection."""

    name: str
    client: _FlowState
    server: _FlowState
    protocol: PeerProtocol | None = None
    abandoned: bool = False
    has_quorum_packets: bool = False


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
        self.usage = CaptureUsage()
        self.reassembler = TcpReassembler()
        self.has_gap = False

    def read(self, stream: BinaryIO) -> Iterator[Base]:
        """Reassemble the capture's TCP streams and yield their events."""
        for segments in read_segment_batches(stream, self.name):
            events = self._on_segments(segments)
            while batch := list(islice(events, MAX_BATCH_EVENTS)):
                yield from batch
        for lost in self.reassembler.finish():
            yield self._on_lost(lost)
        # A gap already explains a capture without messages.
        if (reason := self.usage.explain_unusable()) and (self.usage.messages or not self.has_gap):
            # Encryption is no defect of the file: no other capture of these servers would show more.
            if self.usage.is_encrypted and not self.usage.messages:
                yield self.capture_track.create_event(Unrecognised, self.name, what=ENCRYPTED)
            else:
                yield self.capture_track.create_event(Missing, self.name, what=reason)

    def _on_segments(self, segments: Iterable[TcpSegment | CaptureGap]) -> Iterator[Base]:
        """Yield the events that the segments complete, and count their bytes."""
        for segment in segments:
            self.location = f"{self.name}, frame {segment.frame_number}"
            if isinstance(segment, CaptureGap):
                yield self.capture_track.create_event(Missing, self.location, what=segment.reason)
                self.has_gap = True
                continue
            self.time = segment.time
            if segment.length and not self._is_foreign(segment.source, segment.target):
                # Without known ports, the bytes may belong to any application.
                self.usage.captured_bytes += segment.length if self.ports else 0
                self.usage.truncated_frames += len(segment.data) < segment.length
            for item in self.reassembler.feed(segment):
                yield from self._on_stream_item(item)

    def _is_foreign(self, one: Endpoint, other: Endpoint) -> bool:
        """Return whether the servers' ports are known, and neither endpoint has one of them."""
        return one[1] not in self.ports and other[1] not in self.ports and bool(self.ports)

    def _on_stream_item(self, item: StreamItem) -> Iterable[Base]:
        """Return the events for one output of the reassembler: data, a gap, or the end of a flow."""
        flow = item.flow
        state = flow.connection.parser_state
        if isinstance(state, _ConnectionState):
            side = state.client if state.client.flow is flow else state.server
            if isinstance(item, StreamData) and side.decoder is not None:
                return self._decode(state, side, item.data)
            if isinstance(item, StreamEnd):
                return [self._create_event(side, Closed, connection=state.name)]
        if isinstance(item, StreamData):
            return self._on_data_without_decoder(flow, item.data)
        return [] if isinstance(item, StreamEnd) else [self._on_lost(item)]

    def _on_lost(self, lost: StreamLost) -> Base:
        """Stop decoding a flow that has a gap, and return the event that reports it."""
        state, side = self._get_states(lost.flow)
        side.decoder = None
        state.abandoned |= state.protocol is None
        return self._report_gap(state, side, lost.reason)

    def _report_gap(self, state: _ConnectionState, side: _FlowState, reason: str) -> Base:
        """Return a `Missing` event for a flow, or `Unrecognised` if no ZooKeeper port is involved."""
        source, target = side.flow.source, side.flow.target
        is_foreign = state.protocol is None and self._is_foreign(source, target)
        if not is_foreign and (reason != OPENED_EARLIER or not self.usage.obstacle):
            self.usage.obstacle = reason
        message = f"connection {_format_endpoint(source)} - {_format_endpoint(target)}: {reason}"
        return self._create_event(side, Unrecognised if is_foreign else Missing, what=message)

    def _join_midstream(self, state: _ConnectionState) -> Base:
        """Start to seek message boundaries on a connection that was opened before the capture."""
        state.client.seeks_boundary = state.server.seeks_boundary = True
        state.abandoned = self._is_foreign(state.client.flow.source, state.server.flow.source)
        # The gap is the connecting side's: a learner's responses to its leader may have been missed.
        is_reversed = state.client.flow.source[1] in self.ports
        return self._report_gap(state, state.server if is_reversed else state.client, OPENED_EARLIER)

    def _resynchronize(self, state: _ConnectionState, side: _FlowState, data: bytes) -> Iterator[Base]:
        """Buffer the bytes of a flow until they contain a message boundary, and decode from there."""
        window = bytes(side.buffered[-RESYNCHRONIZATION_WINDOW_BYTES:]) + data
        protocol = (
            state.protocol or self.ports.get(side.flow.source[1]) or self.ports.get(side.flow.target[1])
        )
        if protocol != "election" and (offset := find_packet_boundary(window)) is not None:
            state.protocol, side.decoder = "quorum", QuorumDecoder(keep_payloads=False)
        elif protocol != "quorum" and (offset := find_notification_boundary(window)) is not None:
            state.protocol, side.decoder = "election", ElectionDecoder(from_initiator=False)
        else:
            side.buffered = bytearray(window)
            return
        side.seeks_boundary, side.buffered = False, bytearray()
        yield from self._decode(state, side, window[offset:])

    def _on_data_without_decoder(self, flow: TcpFlow, data: bytes) -> Iterator[Base]:
        """Buffer the bytes of a flow until its protocol and a message boundary are known, and then decode them."""
        is_new = flow.connection.parser_state is None
        state, side = self._get_states(flow)
        if is_new and not flow.connection.syn_seen and data.startswith(TLS_APPLICATION_DATA):
            yield self._abandon(state, side, ENCRYPTED)
        elif is_new and not flow.connection.syn_seen:
            yield self._join_midstream(state)
        if state.abandoned:
            return
        if side.seeks_boundary:
            yield from self._resynchronize(state, side, data)
            return
        if state.protocol is not None:  # the flow ended at a decoding error
            return
        side.buffered += data
        reason = self._detect_protocol(state)
        if reason:
            yield self._abandon(state, side, reason)
        elif state.protocol is not None:
            for direction in (state.client, state.server):
                buffered, direction.buffered = bytes(direction.buffered), bytearray()
                if buffered:
                    yield from self._decode(state, direction, buffered)

    def _abandon(self, state: _ConnectionState, side: _FlowState, reason: str) -> Base:
        """Stop reading a connection that cannot be decoded, and return the event that says why."""
        state.abandoned = True
        endpoints = state.client.flow.source, state.server.flow.source
        if not self._is_foreign(*endpoints):
            self.usage.obstacle = reason
            self.usage.is_encrypted |= reason == ENCRYPTED
        name = " - ".join(map(_format_endpoint, endpoints))
        return self._create_event(side, Unrecognised, what=f"connection {name}: {reason}")

    def _detect_protocol(self, state: _ConnectionState) -> str | None:
        """Set the connection's protocol and decoders if enough bytes have arrived.

        Returns the reason if the connection cannot be decoded, otherwise ``None``.
        """
        start = state.client.buffered[:8]
        port = self.ports.get(state.server.flow.source[1])
        if start[:2] == b"\x16\x03":
            return ENCRYPTED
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
        self.usage.decoded_bytes += len(data)
        try:
            messages = decoder.feed(data)
        except DecodeError as error:
            damage = error
            messages = decoder.take_decoded()
        self.usage.messages += len(messages)
        for message in messages:
            if isinstance(message, QuorumPacket):
                if state.has_quorum_packets or side.flow.connection.syn_seen or _identifies_sender(message):
                    state.has_quorum_packets = True
                    transaction = message.transaction
                    yield self._on_quorum_packet(state, side, other, message, transaction)
                    if transaction:
                        yield from self._emit_new_configs(parse_reconfig_transaction(transaction))
                    elif message.type == "NEWLEADER":
                        yield from self._emit_new_configs(parse_config_text(message.data))
            elif isinstance(message, VoteMessage):
                yield self._on_vote(side, other, message)
                yield from self._emit_new_configs(parse_config_text(message.config.encode(), committed=True))
            elif isinstance(message, InitialMessage):
                yield self._on_handshake(side, message)
            else:
                yield self._create_event(side, Unrecognised, what=message.reason)
        if damage:
            side.decoder, self.usage.obstacle = None, str(damage)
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
            epoch=Hex(to_unsigned64(vote.epoch)),
            round=Hex(vote.round),
            to=other.sid,
        )

    def _on_quorum_packet(
        self,
        state: _ConnectionState,
        side: _FlowState,
        other: _FlowState,
        packet: QuorumPacket,
        transaction: bytes | None,
    ) -> Base:
        """Return a `Sent` event, and record any server id or configuration in the packet."""
        if (sid := packet.sid) is not None:
            side.sid = sid
        if packet.type == "NEWLEADER" and packet.data:
            self.resolver.add_configuration(packet.data.decode(errors="replace"))
        if side.sid is None or other.sid is None:
            self._resolve_sids(side, other)
        # Not `_create_event`, whose two layers of keyword arguments cost more than the event.
        side.track.length += 1
        return Sent(
            track=side.track.name,
            seq=side.track.length - 1,
            server=side.sid,
            wall=self.time,
            at=self.location,
            connection=state.name,
            type=packet.type,
            to=other.sid,
            zxid=None if packet.type in PACKETS_WITHOUT_ZXID else Hex(packet.zxid),
            epoch=packet.epoch,
            body=None if transaction is None else Hex(fingerprint_txn(transaction)),
            bare_body=Hex(bare)
            if transaction and (bare := fingerprint_without_digest(transaction))
            else None,
        )

    def _resolve_sids(self, *sides: _FlowState) -> None:
        """Retry resolving unknown server ids, since later traffic may have revealed their addresses."""
        for side in sides:
            if side.sid is None:
                side.sid = self.resolver.resolve(side.flow.source)

    def _create_event(self, side: _FlowState, kind: type[Base], **fields: object) -> Base:
        """Create the next event on a flow's track, at the current frame and time."""
        return side.track.create_event(kind, self.location, server=side.sid, wall=self.time, **fields)


def _identifies_sender(packet: QuorumPacket) -> bool:
    """Return whether the rules can tell the leader from the learner by this packet's type.

    Both sides send PING and REVALIDATE, and the rules attribute them to the leader. Only a learner's PING has data.
    """
    return packet.type != "REVALIDATE" and (packet.type != "PING" or packet.data is None)


def _format_endpoint(endpoint: Endpoint) -> str:
    """Return ``host:port``, with an IPv6 host in brackets."""
    host, port = endpoint
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
