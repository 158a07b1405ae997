"""A packet capture as events: the messages between servers.

Each direction of a connection is a track. Whether a connection is one of the quorum or of an election is recognised by
how it begins, or by its port; what is neither is named, since it may be either one, encrypted.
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
from zabcheck.traces import event as e
from zabcheck.traces.event import Hex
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
PACKETS_WITHOUT_ZXID = frozenset({"REQUEST", "REVALIDATE", "SYNC", "UPTODATE"})
"""Types of packets whose zxid is a filler."""
MAX_UNIDENTIFIED_BYTES = 1 << 16
"""Bytes that wait for a connection to be recognised."""


def read_capture(
    stream: BinaryIO,
    name: str,
    addresses: Mapping[tuple[str, int] | str, int] | None = None,
    ports: Mapping[int, PeerProtocol] | None = None,
    prefix: str = "wire",
) -> Iterator[Base]:
    """The events of the capture in ``stream``, in the order in which its frames complete them.

    ``addresses`` are those of the servers as far as known, ``ports`` the ones they listen on. Events of several
    captures need different prefixes.
    """
    return _CaptureParser(name, SidResolver(addresses or {}), ports or {}, prefix).read(stream)


@dataclass(eq=False)
class _FlowState:
    """One direction, as far as it is understood."""

    flow: TcpFlow
    track: Track
    decoder: QuorumDecoder | ElectionDecoder | None = None
    buffered: bytearray = field(default_factory=bytearray)
    """bytes from before the connection was recognised"""
    sid: int | None = None
    """of the server that writes here"""


@dataclass(eq=False)
class _ConnectionState:
    """A connection on which something was said."""

    name: str
    client: _FlowState
    server: _FlowState
    protocol: PeerProtocol | None = None
    abandoned: bool = False


class _CaptureParser:
    """One capture being read."""

    def __init__(
        self, name: str, addresses: SidResolver, ports: Mapping[int, PeerProtocol], prefix: str
    ) -> None:
        self.name = name
        self.resolver = addresses
        self.ports = ports
        self.prefix = prefix
        self.connection_count = 0
        self.seen_configs: set[tuple[int, bool]] = set()
        self.capture_track = Track(prefix)
        self.location = name
        self.time: float | None = None

    def read(self, stream: BinaryIO) -> Iterator[Base]:
        """See `zabcheck.traces.readers.pcap.parser.read`."""
        streams = TcpReassembler()
        for found in read_tcp_segments(stream, self.name):
            self.location = f"{self.name}, frame {found.frame_number}"
            if isinstance(found, CaptureGap):
                yield self.capture_track.create_event(e.Missing, self.location, what=found.reason)
                continue
            self.time = found.time
            for piece in streams.feed(found):
                yield from self._on_stream_item(piece)
        for lost in streams.finish():
            yield from self._on_lost(lost)

    def _on_stream_item(self, piece: StreamData | StreamLost | StreamEnd) -> Iterator[Base]:
        if isinstance(piece, StreamEnd):
            talk = piece.flow.connection.parser_state
            if isinstance(talk, _ConnectionState):
                side = talk.client if talk.client.flow is piece.flow else talk.server
                yield self._create_event(side, e.Closed, connection=talk.name)
        elif isinstance(piece, StreamData):
            yield from self._on_data(piece.flow, piece.data)
        else:
            yield from self._on_lost(piece)

    def _on_lost(self, lost: StreamLost) -> Iterator[Base]:
        talk, side = self._get_states(lost.flow)
        side.decoder = None
        talk.abandoned |= talk.protocol is None
        ends = lost.flow.source, lost.flow.target
        what = f"connection {_format_endpoint(ends[0])} - {_format_endpoint(ends[1])}: {lost.reason}"
        foreign = self.ports and talk.protocol is None and not any(port in self.ports for _, port in ends)
        yield self._create_event(side, e.Unrecognised if foreign else e.Missing, what=what)

    def _on_data(self, flow: TcpFlow, data: bytes) -> Iterator[Base]:
        talk, side = self._get_states(flow)
        if talk.abandoned:
            return
        if talk.protocol is not None:
            yield from self._decode(talk, side, data)
            return
        side.buffered += data
        why = self._detect_protocol(talk)
        if why:
            talk.abandoned = True
            ends = (
                f"{_format_endpoint(talk.client.flow.source)} - {_format_endpoint(talk.server.flow.source)}"
            )
            yield self._create_event(side, e.Unrecognised, what=f"connection {ends}: {why}")
        elif talk.protocol is not None:
            for each in (talk.client, talk.server):
                early, each.buffered = bytes(each.buffered), bytearray()
                if early:
                    yield from self._decode(talk, each, early)

    def _detect_protocol(self, talk: _ConnectionState) -> str | None:
        """Find out what is spoken; returns why that cannot be read."""
        start = talk.client.buffered[:8]
        port = self.ports.get(talk.server.flow.source[1])
        if start[:2] == b"\x16\x03":
            return "encrypted by TLS"
        if len(start) < 8:
            return (
                "the side that did not connect speaks first"
                if len(talk.server.buffered) > MAX_UNIDENTIFIED_BYTES
                else None
            )
        (number,) = struct.unpack(">q", start)
        if number == SASL_MAGIC:
            return "the servers authenticate each other by SASL, which is not read"
        if number in PROTOCOL_VERSIONS or (number >= 0 and port == "election"):
            talk.protocol = "election"
            talk.client.decoder = ElectionDecoder(from_initiator=True)
            talk.server.decoder = ElectionDecoder(from_initiator=False)
        elif number >> 32 in (11, 16) or port == "quorum":
            talk.protocol = "quorum"
            talk.client.decoder, talk.server.decoder = (
                QuorumDecoder(keep_payloads=False),
                QuorumDecoder(keep_payloads=False),
            )
        else:
            return "neither the protocol of a quorum nor that of an election, or encrypted"
        return None

    def _get_states(self, flow: TcpFlow) -> tuple[_ConnectionState, _FlowState]:
        """The conversation on a connection, which begins with its first bytes."""
        connection: TcpConnection = flow.connection
        talk = connection.parser_state
        if not isinstance(talk, _ConnectionState):
            self.connection_count += 1
            name = f"{self.prefix}/{self.connection_count}"
            talk = _ConnectionState(
                name,
                self._create_flow_state(name, connection.client),
                self._create_flow_state(name, connection.server),
            )
            connection.parser_state = talk
        return talk, talk.client if talk.client.flow is flow else talk.server

    def _create_flow_state(self, name: str, flow: TcpFlow) -> _FlowState:
        track = Track(f"{name}/{_format_endpoint(flow.source)}-{_format_endpoint(flow.target)}")
        return _FlowState(flow, track, sid=self.resolver.resolve(flow.source))

    def _decode(self, talk: _ConnectionState, side: _FlowState, data: bytes) -> Iterator[Base]:
        other = talk.server if side is talk.client else talk.client
        decoder = side.decoder
        if decoder is None:
            return
        damage = None
        try:
            found = decoder.feed(data)
        except DecodeError as error:
            damage = error
            found = decoder.take_decoded()
        for each in found:
            if isinstance(each, IgnoredMessage):
                yield self._create_event(side, e.Unrecognised, what=each.reason)
            elif isinstance(each, InitialMessage):
                yield self._on_handshake(side, each)
            elif isinstance(each, VoteMessage):
                yield self._on_vote(side, other, each)
                yield from self._emit_new_configs(parse_config_text(each.config.encode(), committed=True))
            else:
                yield self._on_quorum_packet(talk, side, other, each)
                yield from self._emit_new_configs(
                    parse_config_text(each.data)
                    if each.type == "NEWLEADER"
                    else parse_reconfig_transaction(each.transaction)
                )
        if damage:
            side.decoder = None
            ends = f"{_format_endpoint(side.flow.source)} - {_format_endpoint(side.flow.target)}"
            yield self._create_event(side, e.Unrecognised, what=f"connection {ends}: {damage}")

    def _emit_new_configs(self, found: Iterable[dict[str, Any]]) -> Iterator[Base]:
        """An event for each configuration that is new, or newly known to be committed."""
        for fields in found:
            if (key := (fields["version"], fields["committed"])) not in self.seen_configs:
                self.seen_configs.add(key)
                yield self.capture_track.create_event(e.Configured, self.location, wall=self.time, **fields)

    def _on_handshake(self, side: _FlowState, hello: InitialMessage) -> Base:
        side.sid = hello.sid
        self.resolver.add_sender(side.flow.source[0], hello.sid)
        return self._create_event(side, e.Handshake, sender=hello.sid, address=hello.address or None)

    def _on_vote(self, side: _FlowState, other: _FlowState, vote: VoteMessage) -> Base:
        if vote.config:
            self.resolver.add_configuration(vote.config)
        self._resolve_sids(side, other)
        return self._create_event(
            side,
            e.Ballot,
            state=vote.state,
            leader=vote.leader,
            zxid=Hex(vote.zxid),
            epoch=Hex(vote.epoch % 2**64),
            round=Hex(vote.round),
            to=other.sid,
        )

    def _on_quorum_packet(
        self, talk: _ConnectionState, side: _FlowState, other: _FlowState, packet: QuorumPacket
    ) -> Base:
        if packet.sid is not None:
            side.sid = packet.sid
        if packet.type == "NEWLEADER" and packet.data:
            self.resolver.add_configuration(packet.data.decode(errors="replace"))
        self._resolve_sids(side, other)
        return self._create_event(
            side,
            e.Sent,
            connection=talk.name,
            type=packet.type,
            to=other.sid,
            zxid=None if packet.type in PACKETS_WITHOUT_ZXID else Hex(packet.zxid),
            epoch=packet.epoch,
            body=None if packet.transaction is None else Hex(fingerprint_txn(packet.transaction)),
        )

    def _resolve_sids(self, *sides: _FlowState) -> None:
        """Look for the sids again: more is known as the capture goes on."""
        for side in sides:
            if side.sid is None:
                side.sid = self.resolver.resolve(side.flow.source)

    def _create_event(self, side: _FlowState, kind: type[Base], **fields: object) -> Base:
        return side.track.create_event(kind, self.location, server=side.sid, wall=self.time, **fields)


def _format_endpoint(endpoint: Endpoint) -> str:
    """An address and a port, in one word."""
    host, port = endpoint
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
