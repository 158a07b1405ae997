"""A packet capture of all that relays carry, made without tcpdump and its privileges.

Bytes and times are those that the relays saw. The TCP headers around them are made up, as if caller and server had
one connection with nothing between them: so ``zabcheck validate`` and Wireshark read it like any other.
"""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING

import dpkt

from zabcheck.traces.readers.pcap.segments import ACK, FIN, SYN

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.readers.pcap.segments import Endpoint

MAX_SEGMENT_SIZE = 1 << 15
"""Bytes in a frame, at most: the length of an IP packet has 16 bits."""


class PcapWriter:
    """A pcap file, whole after every frame."""

    def __init__(self, path: Path) -> None:
        self._writer = dpkt.pcap.Writer(path.open("wb", buffering=0), snaplen=2 * MAX_SEGMENT_SIZE)

    def write(self, source: Endpoint, target: Endpoint, **fields: int | bytes) -> None:
        """Add a TCP segment with these ``fields`` of `dpkt.tcp.TCP`, seen now."""
        segment = dpkt.tcp.TCP(sport=source[1], dport=target[1], **fields)
        hosts = {"src": socket.inet_aton(source[0]), "dst": socket.inet_aton(target[0])}
        packet = dpkt.ip.IP(p=dpkt.ip.IP_PROTO_TCP, data=segment, **hosts)
        self._writer.writepkt(dpkt.ethernet.Ethernet(data=packet))

    def close(self) -> None:
        """Close the file."""
        self._writer.close()


class ConnectionTap:
    """One connection in a capture; without a capture, nothing is kept."""

    def __init__(self, capture: PcapWriter | None, caller: Endpoint, server: Endpoint) -> None:
        self._writer = capture
        self._opposite = {caller: server, server: caller}
        self._sequence = {caller: 0, server: 0}
        self._write_segment(caller, SYN)
        self._write_segment(server, SYN | ACK)

    def record(self, source: Endpoint, data: bytes) -> None:
        """Keep bytes that one end has sent."""
        for at in range(0, len(data), MAX_SEGMENT_SIZE):
            self._write_segment(source, ACK, data[at : at + MAX_SEGMENT_SIZE])

    def close(self) -> None:
        """End both directions."""
        for source in self._opposite:
            self._write_segment(source, FIN | ACK)

    def _write_segment(self, source: Endpoint, flags: int, data: bytes = b"") -> None:
        if self._writer is not None:
            target = self._opposite[source]
            sent, got = self._sequence[source], self._sequence[target]
            self._writer.write(source, target, seq=sent, ack=got, flags=flags, data=data)
            self._sequence[source] = (sent + (len(data) or 1)) % 2**32  # SYN and FIN count as a byte
