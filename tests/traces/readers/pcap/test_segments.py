"""Capture files: formats, link types, and damage."""

from __future__ import annotations

import io
import struct
from contextlib import suppress

import dpkt
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.traces.captures import Connection, ethernet, pcap, pcapng, segment
from zabcheck.formats.errors import UnreadableError
from zabcheck.traces.readers.pcap import segments
from zabcheck.traces.readers.pcap.segments import CaptureGap, TcpSegment, normalize_host, read_tcp_segments

A, B = ("10.0.0.1", 2888), ("10.0.0.2", 40000)
SIX = ("2001:db8::1", 2888), ("2001:db8::2", 40000)


def read(raw: bytes) -> list[TcpSegment | CaptureGap]:
    return list(read_tcp_segments(io.BytesIO(raw), "x.pcap"))


def read_single(raw: bytes) -> TcpSegment:
    (parsed,) = read(raw)
    assert isinstance(parsed, TcpSegment)
    return parsed


@pytest.mark.parametrize("order", "<>")
@pytest.mark.parametrize("nano", [False, True])
def test_reads_pcap_in_any_byte_order_and_resolution(order: str, nano: bool) -> None:  # noqa: FBT001 - a parameter of the test
    parsed = read_single(pcap([ethernet(segment(A, B, 7, 9, 16, b"data"))], order=order, nano=nano))
    assert (parsed.source, parsed.target, parsed.data, parsed.length) == (A, B, b"data", 4)
    assert (parsed.sequence, parsed.acknowledged, parsed.flags, parsed.frame_number) == (7, 9, 16, 1)
    assert parsed.time == pytest.approx(1000.0000005 if nano else 1000.0005, abs=1e-8)


@pytest.mark.parametrize("order", "<>")
def test_reads_pcapng_with_several_interfaces(order: str) -> None:
    packet = segment(A, B, 7, 9, 16, b"data")
    raw = pcapng([(0, ethernet(packet)), (1, bytes(packet))], (1, 101), order)
    first, second = read(raw)
    assert isinstance(first, TcpSegment)
    assert isinstance(second, TcpSegment)
    assert (first.data, first.time, second.data, second.time) == (b"data", 1000, b"data", 1001)


@pytest.mark.parametrize("magic", dpkt.pcap.MAGIC_TO_PKT_HDR, ids=hex)
def test_reads_the_same_times_as_dpkt(magic: int) -> None:
    header = dpkt.pcap.MAGIC_TO_PKT_HDR[magic]
    frame = ethernet(segment(A, B, 7, 9, 16, b"data"))
    raw = magic.to_bytes(4) + pcap([], order=header.__hdr_fmt__[0])[4:]
    for fraction in range(0, 10**9, 9_999_991):
        raw += bytes(header(tv_sec=1_800_000_000, tv_usec=fraction, caplen=len(frame))) + frame
    assert [item.time for item in read(raw)] == [float(time) for time, _ in dpkt.pcap.Reader(io.BytesIO(raw))]


def add_link_header(link: int, packet: dpkt.Packet) -> bytes:
    six = isinstance(packet, dpkt.ip6.IP6)
    kind = struct.pack(">H", 0x86DD if six else 0x0800)
    before = {
        0: struct.pack("<I", 30 if six else 2),
        1: bytes(12) + kind,
        108: struct.pack(">I", 30 if six else 2),
        113: bytes(14) + kind,
        276: kind + bytes(18),
    }.get(link, b"")
    return before + bytes(packet)


@pytest.mark.parametrize("ends", [(A, B), SIX])
@pytest.mark.parametrize("link", [0, 1, 12, 101, 108, 113, 276, 228])
def test_decodes_each_link_type(link: int, ends: tuple[tuple[str, int], tuple[str, int]]) -> None:
    parsed = read_single(pcap([add_link_header(link, segment(*ends, 1, 1, 16, b"data"))], link))
    assert (parsed.source, parsed.target, parsed.data) == (*ends, b"data")


@pytest.mark.parametrize("ends", [(A, B), SIX, (("::ffff:10.0.0.1", 2888), ("::ffff:10.0.0.2", 40000))])
@pytest.mark.parametrize("link", [1, 113, 276])
def test_unpacks_plain_frames_like_dpkt(link, ends, monkeypatch) -> None:
    frame = add_link_header(link, segment(*ends, 2**31 + 7, 2**31 + 9, 24, b"sixteen bytes..."))
    with monkeypatch.context() as patch:
        patch.setitem(segments.LINK_DECODERS, link, lambda _: pytest.fail("dpkt decoded a plain frame"))
        read_single(pcap([frame], link))
    frames = [(frame + bytes(8))[:size] for size in range(1, len(frame) + 8)]
    for offset, byte in enumerate(frame):
        values = 0, 255, (byte - 1) % 256, *(byte ^ 1 << bit for bit in range(8))
        frames += [frame[:offset] + bytes([value]) + frame[offset + 1 :] for value in values]
    unpacked = read(pcap(frames, link))
    monkeypatch.setattr(segments, "_unpack_plain_segment", lambda *_: None)
    assert unpacked == read(pcap(frames, link))


def test_yields_the_segments_before_an_error() -> None:
    raw = pcap([ethernet(segment(A, B, 1, 1, 16, b"data"))] * 1000) + struct.pack("<4I", 0, 0, 1 << 31, 0)
    numbers = []
    with pytest.raises(UnreadableError, match=f"at byte {len(raw)}: invalid length"):
        numbers.extend(item.frame_number for item in read_tcp_segments(io.BytesIO(raw), "x.pcap"))
    assert numbers == list(range(1, 1001))


def test_reads_only_one_batch_ahead() -> None:
    stream = io.BytesIO(pcap([ethernet(segment(A, B, 1, 1, 16, b"data")), *[bytes(1000)] * 100]))
    assert next(read_tcp_segments(stream, "x.pcap")).data == b"data"
    assert stream.tell() < 2 * segments.BATCH_BYTES


def test_strips_padding_and_vlan_tags() -> None:
    packet = bytes(segment(A, B, 1, 1, 16, b"d"))
    assert read_single(pcap([bytes(12) + b"\x08\x00" + packet + bytes(5)])).data == b"d"
    assert read_single(pcap([bytes(12) + b"\x81\x00\x00\x05\x08\x00" + packet])).data == b"d"


def test_truncated_frame_keeps_original_length() -> None:
    parsed = read_single(pcap([ethernet(segment(A, B, 1, 1, 16, bytes(100)))[:60]]))
    assert (len(parsed.data), parsed.length) == (6, 100)


def test_skips_non_tcp_frames() -> None:
    arp = bytes(12) + b"\x08\x06" + bytes(28)
    udp = ethernet(segment(A, B, 1, 1, 16))
    udp = udp[:23] + b"\x11" + udp[24:]
    assert read(pcap([arp, udp])) == []


def test_reports_ip_fragments_as_gap(golden) -> None:
    frame = bytearray(ethernet(segment(A, B, 1, 1, 16, b"data")))
    frame[20:22] = b"\x00\x05"
    (gap,) = read(pcap([bytes(frame)]))
    assert (type(gap), gap.frame_number) == (CaptureGap, 1)
    golden(gap.reason)


@pytest.mark.parametrize(
    "make", [pcap, lambda frames: pcapng([(0, frame) for frame in frames])], ids=["pcap", "pcapng"]
)
def test_reports_truncated_file_as_gap(make: object, golden) -> None:
    frame = ethernet(segment(A, B, 1, 1, 16, b"data"))
    complete = make([frame, frame])  # type: ignore[operator]
    gaps = set()
    for cut in range(1, len(frame)):
        first, gap = read(complete[:-cut])
        assert isinstance(first, TcpSegment)
        gaps.add(gap)
    (gap,) = gaps
    assert (type(gap), gap.frame_number) == (CaptureGap, 1)
    golden(gap.reason)


@pytest.mark.parametrize(
    "raw",
    [
        b"",
        b"\xd4\xc3\xb2\xa1",
        b"no capture at all, only text",
        pcap([])[:24] + struct.pack("<IIII", 0, 0, 1 << 31, 1 << 31),
        pcapng([])[:8] + b"nono" + bytes(16),
        pcapng([])[:28] + struct.pack("<II", 6, 1 << 30),
        pcapng([])[:28] + struct.pack("<II", 6, 3),
        pcapng([(3, b"frame")]),
    ],
)
def test_rejects_malformed_files(raw: bytes) -> None:
    with pytest.raises(UnreadableError, match=r"^x.pcap at byte \d+: "):
        read(raw)


@pytest.mark.slow
@given(st.binary(max_size=300), st.integers(0, 400), st.sampled_from([0, 1, 101, 113, 276]), st.booleans())
def test_arbitrary_bytes_raise_only_unreadable_error(noise: bytes, offset: int, link: int, ng: bool) -> None:  # noqa: FBT001 - drawn
    connection = Connection(B, A).open()
    connection.send(0, b"some data")
    frames = [ethernet(item) for item in connection.packets]
    raw = pcapng([(0, frame) for frame in frames], (link,)) if ng else pcap(frames, link)
    for item in (noise, raw[:offset] + noise + raw[offset + len(noise) :], raw[:24] + noise):
        with suppress(UnreadableError):
            read(item)


def test_normalizes_ip_addresses() -> None:
    assert normalize_host("[2001:DB8:0::1]") == "2001:db8::1"
    assert normalize_host("::ffff:10.0.0.1") == "10.0.0.1"
    assert normalize_host("zoo1.example.org") == "zoo1.example.org"
