"""Writes the proxy's traffic as a pcap file, without needing tcpdump or its privileges.

Payloads and timestamps are real. The TCP headers are synthesized as if the two servers were connected directly, so
``zabcheck validate`` and Wireshark read the file like any other capture.
"""

import socket
from typing import TYPE_CHECKING

import dpkt

from zabcheck.traces.readers.pcap.segments import ACK, FIN, SYN

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.traces.readers.pcap.segments import Endpoint

# In bytes; must fit the 16-bit length field of an IP packet.
MAX_SEGMENT_SIZE = 1 << 15


class PcapWriter:
    """An unbuffered pcap file, which is valid after every frame."""

    def __init__(self, path: Path) -> None:
        self._writer = dpkt.pcap.Writer(path.open("wb", buffering=0), snaplen=2 * MAX_SEGMENT_SIZE)

    def write(self, source: Endpoint, target: Endpoint, **fields: int | bytes) -> None:
        """Append a TCP segment, timestamped now. ``fields`` are passed to `dpkt.tcp.TCP`."""
        segment = dpkt.tcp.TCP(sport=source[1], dport=target[1], **fields)
        hosts = {"src": socket.inet_aton(source[0]), "dst": socket.inet_aton(target[0])}
        packet = dpkt.ip.IP(p=dpkt.ip.IP_PROTO_TCP, data=segment, **hosts)
        self._writer.writepkt(dpkt.ethernet.Ethernet(data=packet))

    def close(self) -> None:
        self._writer.close()


class ConnectionTap:
    """Synthesizes the TCP segments of one connection, from SYN to FIN. Does nothing if ``writer`` is ``None``."""

    def __init__(self, writer: PcapWriter | None, client: Endpoint, server: Endpoint) -> None:
        self._writer = writer
        self._opposite = {client: server, server: client}
        self._sequence = {client: 0, server: 0}
        self._write_segment(client, SYN)
        self._write_segment(server, SYN | ACK)

    def record(self, source: Endpoint, data: bytes) -> None:
        """Record ``data`` as sent by ``source``."""
        for offset in range(0, len(data), MAX_SEGMENT_SIZE):
            self._write_segment(source, ACK, data[offset : offset + MAX_SEGMENT_SIZE])

    def close(self) -> None:
        """Record a FIN in each direction."""
        for source in self._opposite:
            self._write_segment(source, FIN | ACK)

    def _write_segment(self, source: Endpoint, flags: int, data: bytes = b"") -> None:
        """Write one segment from ``source`` and advance its sequence number."""
        if self._writer is not None:
            target = self._opposite[source]
            seq, ack = self._sequence[source], self._sequence[target]
            self._writer.write(source, target, seq=seq, ack=ack, flags=flags, data=data)
            self._sequence[source] = (seq + (len(data) or 1)) % 2**32  # SYN and FIN count as a byte
