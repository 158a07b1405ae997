"""Builders for quorum packets, election messages, TCP segments and capture files."""

from __future__ import annotations

import io
import struct
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Any

import dpkt

from zabcheck.formats.wire.quorum_packets import TYPE_NAMES
from zabcheck.traces.event import Hex, Sent

NUMBERS = {name: number for number, name in TYPE_NAMES.items()}
FIN, SYN, RST, ACK = 1, 2, 4, 16


def buffer(data: bytes | None) -> bytes:
    """Encode a Jute buffer."""
    return struct.pack(">i", -1) if data is None else struct.pack(">i", len(data)) + data


def packet(
    kind: str, zxid: int = -1, data: bytes | None = None, identities: tuple[bytes, ...] | None = None
) -> bytes:
    """Encode a QuorumPacket."""
    end = struct.pack(">i", -1 if identities is None else len(identities))
    end += b"".join(buffer(b"ip") + buffer(item) for item in identities or ())
    return struct.pack(">iQ", NUMBERS[kind], zxid % 2**64) + buffer(data) + end


def info(sid: int, accepted: int = 0, kind: str = "FOLLOWERINFO") -> bytes:
    """Encode a FOLLOWERINFO or OBSERVERINFO packet."""
    return packet(kind, accepted << 32, struct.pack(">qiq", sid, 0x10000, 0))


def database(nodes: dict[bytes, bytes | None], sessions: int = 2) -> bytes:
    """Encode the snapshot that follows a SNAP packet."""
    acls = struct.pack(">iqi", 2, 1, 1) + struct.pack(">i", 31) + buffer(b"world") + buffer(b"anyone")
    acls += struct.pack(">qi", 2, -1)
    encoded = struct.pack(">i", sessions) + bytes(12 * sessions) + acls
    for path, data in nodes.items():
        encoded += buffer(path) + buffer(data) + bytes(68)
    return encoded + buffer(b"/") + buffer(b"BenWasHere")


def hello(sid: int, address: bytes, version: int = -65536) -> bytes:
    """Encode the handshake of an election connection."""
    return struct.pack(">qqi", version, sid, len(address)) + address


def vote(state: int, leader: int, zxid: int, election: int, epoch: int, config: bytes = b"") -> bytes:
    """Encode an election notification."""
    body = struct.pack(">iqqqqii", state, leader, zxid, election, epoch, 2, len(config)) + config
    return buffer(body)


def segment(
    source: tuple[str, int],
    target: tuple[str, int],
    sequence: int,
    acknowledged: int,
    flags: int,
    data: bytes = b"",
) -> Any:
    """Build an IP packet that contains a TCP segment."""
    raw = [ip_address(host).packed for host, _ in (source, target)]
    tcp = dpkt.tcp.TCP(
        sport=source[1],
        dport=target[1],
        seq=sequence % 2**32,
        ack=acknowledged % 2**32,
        flags=flags,
        data=data,
    )
    if len(raw[0]) == 16:
        return dpkt.ip6.IP6(src=raw[0], dst=raw[1], nxt=6, plen=len(tcp), data=tcp)
    ip_packet = dpkt.ip.IP(src=raw[0], dst=raw[1], p=6, data=tcp)
    ip_packet.len = len(ip_packet)
    return ip_packet


@dataclass
class Connection:
    """A simulated TCP connection that collects its packets."""

    client: tuple[str, int]
    server: tuple[str, int]
    # The next sequence number of the client and of the server. The client's wraps around early.
    sent: list[int] = field(default_factory=lambda: [2**32 - 5, 1000])
    packets: list[Any] = field(default_factory=list)

    def open(self) -> Connection:
        """Append the SYN and the SYN-ACK."""
        a, b = self.sent
        self.packets.append(segment(self.client, self.server, a, 0, SYN))
        self.packets.append(segment(self.server, self.client, b, a + 1, SYN | ACK))
        self.sent = [a + 1, b + 1]
        return self

    def send(self, side: int, data: bytes, flags: int = ACK, *, lost: bool = False) -> Any:
        """Send data from the client (0) or the server (1) and return the packet. A lost one is not captured."""
        ends = (self.client, self.server) if side == 0 else (self.server, self.client)
        ip_packet = segment(*ends, self.sent[side], self.sent[1 - side], flags, data)
        self.sent[side] += len(data) + bool(flags & FIN)
        if not lost:
            self.packets.append(ip_packet)
        return ip_packet


def ethernet(packet: Any) -> bytes:
    kind = 0x86DD if isinstance(packet, dpkt.ip6.IP6) else 0x0800
    return bytes(12) + struct.pack(">H", kind) + bytes(packet)


def pcap(frames: list[bytes], link: int = 1, order: str = "<", *, nano: bool = False) -> bytes:
    magic = 0xA1B23C4D if nano else 0xA1B2C3D4
    encoded = struct.pack(order + "IHHiIII", magic, 2, 4, 0, 0, 65535, link)
    for number, frame in enumerate(frames):
        encoded += struct.pack(order + "IIII", 1000 + number, 500, len(frame), len(frame)) + frame
    return encoded


def pcapng(frames: list[tuple[int, bytes]], links: tuple[int, ...] = (1,), order: str = "<") -> bytes:
    """Encode (interface index, frame) pairs as pcapng. Interfaces after the first count nanoseconds."""
    encoded = struct.pack(order + "IIIHHqI", 0x0A0D0D0A, 28, 0x1A2B3C4D, 1, 0, -1, 28)
    for number, link in enumerate(links):
        options = struct.pack(order + "HHBxxxHH", 9, 1, 9, 0, 0) if number else b""
        size = 20 + len(options)
        encoded += (
            struct.pack(order + "IIHHI", 1, size, link, 0, 0) + options + struct.pack(order + "I", size)
        )
    for number, (interface, frame) in enumerate(frames):
        padded = frame + bytes(-len(frame) % 4)
        time = (1000 + number) * (10**9 if interface else 10**6)
        size = 32 + len(padded)
        encoded += struct.pack(
            order + "IIIIIII", 6, size, interface, time >> 32, time % 2**32, len(frame), len(frame)
        )
        encoded += padded + struct.pack(order + "I", size)
    return encoded


def capture(*packets: Any) -> io.BytesIO:
    """Return a pcap stream of these IP packets."""
    return io.BytesIO(pcap([ethernet(item) for item in packets]))


@dataclass
class Line:
    """A compact description of one quorum packet, from which `events` builds a `Sent` event."""

    connection: int
    server: int
    to: int
    type: str
    zxid: int | None = None
    epoch: int | None = None
    body: int | None = None


def events(lines: list[Line]) -> list[Sent]:
    """Convert packet descriptions to events, with one track per direction of each connection."""
    tracks: dict[str, int] = {}
    sent_events = []
    for number, line in enumerate(lines):
        name = f"wire/{line.connection}"
        track = f"{name}/{line.server}-{line.to}"
        seq = tracks.get(track, 0)
        tracks[track] = seq + 1
        sent_events.append(
            Sent(
                track=track,
                seq=seq,
                at=f"frame {number}",
                connection=name,
                server=line.server,
                to=line.to,
                type=line.type,
                zxid=None if line.zxid is None else Hex(line.zxid),
                epoch=line.epoch,
                body=None if line.body is None else Hex(line.body),
            )
        )
    return sent_events
