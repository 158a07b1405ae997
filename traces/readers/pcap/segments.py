"""Extracts the TCP segments from a pcap or pcapng file.

Tunnels of container networks (VXLAN, Geneve, IP in IP, GRE) are unwrapped, and other frames are skipped. Damaged
frames, unknown link types and a truncated file are reported as `CaptureGap`, so that consumers know that bytes may be
missing.

dpkt decodes any frame, but builds an object for each layer. So the usual frames of a Linux capture are unpacked by
`_unpack_plain_segment` instead, which gives the same segments several times faster.

A file that is not a capture, or has invalid block lengths, raises `UnreadableError`.
"""

import struct
import zlib
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from ipaddress import IPv6Address, ip_address
from itertools import chain
from typing import Any, BinaryIO

import dpkt
import msgspec

from zabcheck.formats.errors import UnreadableError

# Far above libpcap's maximum frame size of 256 KiB.
MAX_BLOCK_BYTES = 1 << 24
# Bytes of the file per batch of segments. The interpreter is about a third faster if each stage of the validation
# handles a hundred packets in a row than if each packet passes through all stages.
BATCH_BYTES = 1 << 14
# (IP address, port)
type Endpoint = tuple[str, int]

FIN, SYN, RST, ACK = 1, 2, 4, 16

# The EtherTypes of 802.1Q, 802.1ad and its predecessor.
VLAN_ETHER_TYPES = (b"\x81\x00", b"\x88\xa8", b"\x91\x00")
# UDP ports. Linux, and therefore flannel and Cilium, defaults to 8472 rather than IANA's 4789.
VXLAN_PORTS = (4789, 8472)
GENEVE_PORT = 6081
# IPv4 and IPv6 as the payload of an IP packet.
IP_IN_IP_PROTOCOLS = (4, 41)

# The offsets of the EtherType and of the IP header, for the link types Ethernet, SLL and SLL2.
_PLAIN_LINK_OFFSETS = {1: (12, 14), 113: (14, 16), 276: (0, 20)}
# An IP header and the TCP header after it. Both end with: the addresses and ports, the sequence and acknowledgement
# numbers, and the TCP header's length and flags.
_IPV4_TCP = struct.Struct(
    ">BxH2xHxB2x12sIIH6x"
)  # version and header length, total length, fragment, protocol
_IPV6_TCP = struct.Struct(">4xHBx36sIIH6x")  # payload length, next header

# The exceptions that dpkt raises for a malformed frame.
FRAME_DECODE_ERRORS = (
    dpkt.Error,
    struct.error,
    ValueError,
    IndexError,
    KeyError,
    TypeError,
    AttributeError,
    RecursionError,
)


class TcpSegment(msgspec.Struct, frozen=True, gc=False):
    """A captured TCP segment."""

    # Counted from 1, as in Wireshark.
    frame_number: int
    time: float
    source: Endpoint
    target: Endpoint
    sequence: int
    acknowledged: int
    flags: int
    data: bytes
    # Payload bytes sent. ``data`` is shorter if the capture's snapshot length truncated the frame.
    length: int


@dataclass(frozen=True, slots=True)
class CaptureGap:
    """A report that frames are missing from the capture or cannot be decoded."""

    # The last frame read before the report.
    frame_number: int
    reason: str


def read_tcp_segments(stream: BinaryIO, name: str) -> Iterator[TcpSegment | CaptureGap]:
    """Yield the TCP segments of the capture file ``name`` in file order, followed by any gaps."""
    return chain.from_iterable(read_segment_batches(stream, name))


def read_segment_batches(stream: BinaryIO, name: str) -> Iterator[list[TcpSegment | CaptureGap]]:
    """Like `read_tcp_segments`, with one list for about every `BATCH_BYTES` of the file."""
    source = _CaptureStream(stream, name)
    magic = source.peek(4)
    frames = _read_pcapng_frames(source) if magic == b"\n\r\r\n" else _read_pcap_frames(source)
    number = damaged = batch_offset = 0
    unknown_links: set[int] = set()
    batch: list[TcpSegment | CaptureGap] = []
    try:
        for number, (time, link, frame) in enumerate(frames, 1):
            segment = _unpack_plain_segment(number, time, link, frame)
            if link not in LINK_DECODERS:
                unknown_links.add(link)
            elif segment is None:
                try:
                    segment = _extract_tcp_segment(number, time, LINK_DECODERS[link](frame))
                except FRAME_DECODE_ERRORS:
                    damaged += 1
            if segment is not None:
                batch.append(segment)
            if source.offset - batch_offset >= BATCH_BYTES:
                yield batch
                batch, batch_offset = [], source.offset
    except EOFError:
        batch.append(CaptureGap(number, f"the file is truncated after frame {number}"))
    except UnreadableError:
        yield batch  # the segments before the error
        raise
    for link in sorted(unknown_links):
        batch.append(CaptureGap(number, f"frames of the unsupported link type {link} were skipped"))
    if damaged:
        batch.append(CaptureGap(number, f"damaged or fragmented frames were skipped ({damaged} in all)"))
    yield batch


class _CaptureStream:
    """A file reader with bounded reads that distinguishes a clean end of file from a truncated record."""

    def __init__(self, stream: BinaryIO, name: str) -> None:
        self.stream = stream
        self.name = name
        self.offset = 0
        self._lookahead = b""

    def peek(self, size: int) -> bytes:
        """Return up to ``size`` bytes without consuming them."""
        data = self._read_up_to(size)
        self.offset -= len(data)
        self._lookahead = data + self._lookahead
        return data

    def read(self, size: int) -> bytes:
        """Return ``size`` bytes, or empty bytes at the end of the file. Raises `EOFError` on a partial read."""
        if not 0 <= size <= MAX_BLOCK_BYTES:
            raise self.make_error(f"invalid length {size}")
        data = self._read_up_to(size)
        if data and len(data) < size:
            raise EOFError
        return data

    def read_exactly(self, size: int) -> bytes:
        """Return ``size`` bytes. Raises `EOFError` if fewer remain."""
        data = self.read(size)
        if len(data) < size:
            raise EOFError
        return data

    def make_error(self, reason: str) -> UnreadableError:
        """Return an `UnreadableError` for the current file offset."""
        return UnreadableError(self.name, self.offset, reason)

    def _read_up_to(self, size: int) -> bytes:
        data = b""
        if self._lookahead:
            data, self._lookahead = self._lookahead[:size], self._lookahead[size:]
        try:
            while len(data) < size and (more := self.stream.read(size - len(data))):
                data += more
        except EOFError:  # A truncated compressed file.
            pass
        except (OSError, ValueError, zlib.error) as error:
            raise self.make_error(f"{error}") from error
        self.offset += len(data)
        return data


def _read_pcap_frames(source: _CaptureStream) -> Iterator[tuple[float, int, bytes]]:
    """Yield (time, link type, bytes) for each frame of a pcap file."""
    try:
        magic = int.from_bytes(source.peek(4))
        link = dpkt.pcap.Reader(source).datalink() & 0xFFFF
        layout = struct.Struct(dpkt.pcap.MAGIC_TO_PKT_HDR[magic].__hdr_fmt__)
        has_nanoseconds = magic in (dpkt.pcap.TCPDUMP_MAGIC_NANO, dpkt.pcap.PMUDPCT_MAGIC_NANO)
        while header := source.read(layout.size):
            seconds, fraction, size = layout.unpack(header)[:3]
            frame = source.read(size)
            if not frame and not source.peek(1):
                raise EOFError
            time = (seconds * 10**9 + fraction) / 10**9 if has_nanoseconds else seconds + fraction / 1e6
            yield time, link, frame
    except EOFError:
        if source.offset < dpkt.pcap.FileHdr.__hdr_len__:
            raise source.make_error("not a packet capture") from None
        raise
    except FRAME_DECODE_ERRORS as error:
        raise source.make_error(f"not a packet capture: {error}") from error


@dataclass
class _CaptureInterface:
    """A pcapng interface description: the link type and how to convert timestamps to seconds."""

    link_type: int
    ticks_per_second: int = 10**6
    time_offset: int = 0


def _read_pcapng_frames(source: _CaptureStream) -> Iterator[tuple[float, int, bytes]]:
    """Yield (time, link type, bytes) for each frame of a pcapng file.

    Each section has its own byte order and interfaces. `dpkt.pcapng.Reader` is not used because it attributes every
    frame to the first interface.
    """
    order = "<"
    interfaces: list[_CaptureInterface] = []
    while head := source.read(8):
        if head[:4] == b"\n\r\r\n":
            bom = source.read_exactly(4)
            order = {b"\x1a\x2b\x3c\x4d": ">", b"\x4d\x3c\x2b\x1a": "<"}.get(bom, "")
            if not order:
                raise source.make_error("unknown byte order")
            interfaces = []
            (length,) = struct.unpack(order + "I", head[4:])
            source.read_exactly(_check_block_length(source, length, 16) - 12)
            continue
        kind, length = struct.unpack(order + "II", head)
        body = source.read_exactly(_check_block_length(source, length, 12) - 8)[:-4]
        try:
            if kind == 1:  # Interface Description Block
                interfaces.append(_parse_interface(order, body))
            elif kind in (2, 6):  # Packet Block (obsolete), Enhanced Packet Block
                number, high, low, size = struct.unpack_from(
                    order + ("HxxIII" if kind == 2 else "IIII"), body
                )
                interface = interfaces[number]
                time = interface.time_offset + (high << 32 | low) / interface.ticks_per_second
                yield time, interface.link_type, body[20 : 20 + size]
            elif kind == 3:  # Simple Packet Block, which has no timestamp
                yield 0.0, interfaces[0].link_type, body[4 : 4 + struct.unpack_from(order + "I", body)[0]]
        except (struct.error, IndexError) as error:
            raise source.make_error(f"a block of type {kind} is damaged: {error}") from error


def _check_block_length(source: _CaptureStream, length: int, minimum: int) -> int:
    """Return a pcapng block length, or raise `UnreadableError` if it is out of range or misaligned."""
    if not minimum <= length <= MAX_BLOCK_BYTES or length % 4:
        raise source.make_error(f"invalid block length {length}")
    return length


def _parse_interface(order: str, body: bytes) -> _CaptureInterface:
    """Parse a pcapng Interface Description Block, including its timestamp options."""
    interface = _CaptureInterface(struct.unpack_from(order + "H", body)[0])
    offset = 8
    while offset + 4 <= len(body):
        code, size = struct.unpack_from(order + "HH", body, offset)
        value = body[offset + 4 : offset + 4 + size]
        if code == 9 and value:  # if_tsresol
            interface.ticks_per_second = (2 if value[0] & 0x80 else 10) ** min(value[0] & 0x7F, 63)
        elif code == 14 and len(value) == 8:  # if_tsoffset
            (interface.time_offset,) = struct.unpack(order + "q", value)
        offset += 4 + (size + 3) // 4 * 4
    return interface


def _unpack_plain_segment(number: int, time: float, link: int, frame: bytes) -> TcpSegment | None:
    """Return the segment in a complete frame that has no tag, tunnel or IP option, or ``None`` for any other frame."""
    try:
        type_at, ip_at = _PLAIN_LINK_OFFSETS[link]
        ether_type = frame[type_at : type_at + 2]
        if ether_type == b"\x08\x00":
            first, size, fragment, protocol, ends, sequence, acked, bits = _IPV4_TCP.unpack_from(frame, ip_at)
            if first != 0x45 or fragment & 0x1FFF:
                return None
            tcp_at, end = ip_at + 20, ip_at + size
        elif ether_type == b"\x86\xdd":
            size, protocol, ends, sequence, acked, bits = _IPV6_TCP.unpack_from(frame, ip_at)
            tcp_at, end = ip_at + 40, ip_at + 40 + size
        else:
            return None
    except KeyError, struct.error:
        return None
    start = tcp_at + 4 * (bits >> 12)
    if protocol != dpkt.ip.IP_PROTO_TCP or not tcp_at + 20 <= start <= end <= len(frame):
        return None
    source, target = _unpack_endpoints(ends)
    return TcpSegment(
        number, time, source, target, sequence, acked, bits & 0x1FF, frame[start:end], end - start
    )


@lru_cache(maxsize=1024)
def _unpack_endpoints(packed: bytes) -> tuple[Endpoint, Endpoint]:
    """Return the source and the target, given both IP addresses followed by both ports."""
    size = len(packed) // 2 - 2
    source, target, source_port, target_port = struct.unpack(f">{size}s{size}sHH", packed)
    return (_format_ip_address(source), source_port), (_format_ip_address(target), target_port)


def _decode_raw_ip(frame: bytes) -> Any:
    """Decode a frame without a link-layer header as an IPv4 or IPv6 packet."""
    return dpkt.ip6.IP6(frame) if frame[:1] and frame[0] >> 4 == 6 else dpkt.ip.IP(frame)


def _decode_sll(frame: bytes) -> Any:
    """Decode a frame of ``tcpdump -i any``. dpkt parses VLAN tags only after an Ethernet header."""
    is_tagged = frame[14:16] in VLAN_ETHER_TYPES
    return dpkt.ethernet.Ethernet(bytes(12) + frame[14:]) if is_tagged else dpkt.sll.SLL(frame)


def _decode_sll2(frame: bytes) -> Any:
    """Like `_decode_sll`, for the 20-byte header that starts with the EtherType."""
    is_tagged = frame[:2] in VLAN_ETHER_TYPES
    return dpkt.ethernet.Ethernet(bytes(12) + frame[:2] + frame[20:]) if is_tagged else dpkt.sll2.SLL2(frame)


# By pcap LINKTYPE value.
LINK_DECODERS: dict[int, Callable[[bytes], Any]] = {
    0: dpkt.loopback.Loopback,
    108: dpkt.loopback.Loopback,
    1: dpkt.ethernet.Ethernet,
    12: _decode_raw_ip,
    14: _decode_raw_ip,
    101: _decode_raw_ip,
    228: _decode_raw_ip,
    229: _decode_raw_ip,
    113: _decode_sll,
    276: _decode_sll2,
}


def _unwrap_tunnel(packet: Any) -> Any:
    """Return the frame or packet that an IP packet tunnels, or ``None`` if it is not part of a known tunnel."""
    payload = packet.data
    if isinstance(payload, dpkt.Packet) and not isinstance(payload, dpkt.udp.UDP):
        return payload if packet.p in (*IP_IN_IP_PROTOCOLS, dpkt.ip.IP_PROTO_GRE) else None
    if packet.p in IP_IN_IP_PROTOCOLS:
        return _decode_raw_ip(payload)
    if not isinstance(payload, dpkt.udp.UDP):
        return None
    datagram = bytes(payload.data)
    if payload.dport in VXLAN_PORTS and datagram and datagram[0] & 0x08:  # the flag for a valid network id
        return dpkt.ethernet.Ethernet(datagram[8:])
    if payload.dport == GENEVE_PORT and datagram[2:4] == b"\x65\x58":  # the payload is Ethernet
        return dpkt.ethernet.Ethernet(datagram[8 + 4 * (datagram[0] & 0x3F) :])
    return None


def _extract_tcp_segment(number: int, time: float, frame: Any) -> TcpSegment | None:
    """Return the TCP segment in a decoded frame, or ``None`` if the frame is not TCP."""
    packet = frame
    while not (is_ip := isinstance(packet, dpkt.ip.IP | dpkt.ip6.IP6)) or packet.p != dpkt.ip.IP_PROTO_TCP:
        if not isinstance(packet, dpkt.Packet):
            return None
        packet = _unwrap_tunnel(packet) if is_ip else packet.data
    if isinstance(packet, dpkt.ip.IP):
        sent = packet.len - packet.hl * 4 if packet.len else 0
    else:
        sent = (
            packet.plen - sum(header.length for header in packet.all_extension_headers) if packet.plen else 0
        )
    tcp = packet.data
    if not isinstance(tcp, dpkt.tcp.TCP):
        raise dpkt.UnpackError("no TCP header")
    data = bytes(tcp.data)
    length = max(sent - tcp.off * 4, len(data)) if sent else len(data)
    source, target = _format_ip_address(packet.src), _format_ip_address(packet.dst)
    return TcpSegment(
        number, time, (source, tcp.sport), (target, tcp.dport), tcp.seq, tcp.ack, tcp.flags, data, length
    )


@lru_cache(maxsize=1024)
def _format_ip_address(raw: bytes) -> str:
    """Format a packed IP address. An IPv4-mapped IPv6 address is formatted as IPv4."""
    address = ip_address(raw)
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        address = address.ipv4_mapped
    return str(address)


def normalize_host(host: str) -> str:
    """Return an IP address in the canonical form used by `Endpoint`. A host name is returned unchanged."""
    try:
        return _format_ip_address(ip_address(host.strip("[]")).packed)
    except ValueError:
        return host
