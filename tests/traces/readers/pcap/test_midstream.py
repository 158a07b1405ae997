"""Captures that start after the connections were opened, are tunneled, or cannot be used."""

from __future__ import annotations

import io
import struct
from pathlib import Path

import dpkt
import pytest

from tests.traces.captures import Connection, capture, ethernet, packet, pcap, vote
from zabcheck import validate
from zabcheck.traces.event import Ballot, Sent
from zabcheck.traces.ingest.bundled import load_bundled_files
from zabcheck.traces.readers.pcap.parser import read_capture
from zabcheck.traces.results.status import ProblemKind, Status

EPOCH = 1 << 32
LEADER = ("10.0.0.3", 2888)
ZOO_CFG = "".join(f"server.{sid}=10.0.0.{sid}:2888:3888\n" for sid in (1, 2, 3))
DEMO = {Path(name).relative_to("lost-write"): data for name, data in load_bundled_files("lost-write").items()}
DEMO_FRAMES = list(dpkt.pcap.Reader(io.BytesIO(DEMO[Path("peer-traffic.pcap")])))


def propose(zxid, value=b"value"):
    return packet("PROPOSAL", zxid, struct.pack(">qiQqi", 7, 1, zxid, 0, 5) + value)


def build_broadcast(sid=1, skipped=()):
    """Return a connection without a handshake, on which four transactions are committed."""
    connection = Connection((f"10.0.0.{sid}", 40000), LEADER)
    connection.send(0, packet("PING", EPOCH, b""))
    connection.send(1, packet("PING", EPOCH))
    for zxid in range(EPOCH + 1, EPOCH + 5):
        for side, kind in ((1, "PROPOSAL"), (0, "ACK"), (1, "COMMIT")):
            if (kind, zxid - EPOCH) not in skipped:
                connection.send(side, propose(zxid) if kind == "PROPOSAL" else packet(kind, zxid))
    return connection


def validate_packets(folder, packets):
    (folder / "zoo.cfg").write_text(ZOO_CFG)
    (folder / "peers.pcap").write_bytes(capture(*packets).getvalue())
    return validate(folder)


def validate_demo(folder, frames, link=1, demo="discarded-write"):
    """Validate a demo's logs with another capture. Those of the default are healthy."""
    for name, data in load_bundled_files(demo).items():
        path = Path(name).relative_to(demo)
        if path.name in ("zookeeper.log", "zoo.cfg"):
            (folder / path).parent.mkdir(exist_ok=True)
            (folder / path).write_bytes(data)
    with (folder / "peers.pcap").open("wb") as stream:
        writer = dpkt.pcap.Writer(stream, 65535, link)
        for time, frame in frames:
            writer.writepkt(frame, time)
    return validate(folder)


@pytest.mark.slow
@pytest.mark.parametrize("segment_size", [1, 7, 1000])
def test_resumes_at_a_packet_boundary_from_any_offset(segment_size):
    packets = [propose(EPOCH + 1), packet("COMMIT", EPOCH + 1), propose(EPOCH + 2), packet("PING", EPOCH + 2)]
    stream = b"".join(packets)
    for offset in range(1, len(packets[0]) + 1):
        connection = Connection(("10.0.0.1", 40000), LEADER)
        for start in range(offset, len(stream), segment_size):
            connection.send(1, stream[start : start + segment_size])
        events = [e for e in read_capture(capture(*connection.packets), "x") if isinstance(e, Sent)]
        assert [(e.type, e.zxid - EPOCH) for e in events] == [("COMMIT", 1), ("PROPOSAL", 2), ("PING", 2)]


def test_ignores_a_packet_inside_a_znode_value():
    connection = Connection(("10.0.0.1", 40000), LEADER)
    connection.send(1, propose(EPOCH + 1, packet("COMMIT", EPOCH + 9))[20:] + packet("COMMIT", EPOCH + 1))
    events = read_capture(capture(*connection.packets), "x")
    assert [event.zxid for event in events if isinstance(event, Sent)] == [EPOCH + 1]


def test_resumes_an_election_connection():
    connection = Connection(("10.0.0.3", 40000), ("10.0.0.1", 3888))
    connection.send(0, vote(0, 3, 5, 1, 0, ZOO_CFG.encode())[9:] + vote(0, 2, 6, 1, 0, ZOO_CFG.encode()))
    (ballot,) = (e for e in read_capture(capture(*connection.packets), "x") if isinstance(e, Ballot))
    assert (ballot.server, ballot.to, ballot.leader, ballot.zxid) == (3, 1, 2, 6)


def test_checks_the_broadcast_of_a_stable_ensemble(tmp_path):
    outcome = validate_packets(tmp_path, build_broadcast().packets)
    holding = {result.property.name for result in outcome.properties if result.verdict == "holds"}
    assert holding >= {"ProposalConsistent", "CommitConsistent", "AckConsistent", "CommitSupport"}
    assert (outcome.findings, outcome.problems) == ((), ())


@pytest.mark.parametrize("start", range(13))
def test_no_start_of_the_capture_causes_a_finding(tmp_path, start):
    outcome = validate_packets(tmp_path, build_broadcast().packets[start:])
    assert outcome.findings == ()


@pytest.mark.parametrize(
    ("kind", "name"), [("PROPOSAL", "ProposalConsistent"), ("COMMIT", "CommitConsistent")]
)
def test_detects_a_skipped_packet(tmp_path, kind, name):
    assert validate_packets(tmp_path, build_broadcast(skipped=[(kind, 2)]).packets).violates(name)


@pytest.mark.slow
@pytest.mark.parametrize("stride", [72, pytest.param(9, marks=pytest.mark.long)])
def test_late_start_of_a_real_capture_adds_no_finding_and_keeps_the_lost_write(stride, tmp_path):
    expected = {(name, EPOCH + 3) for name in ("CommitSupport", "LeaderLogCompleteness", "P1s")}
    for start in range(0, len(DEMO_FRAMES), stride):
        outcome = validate_demo(tmp_path, DEMO_FRAMES[start:], demo="lost-write")
        assert {(finding.property, finding.zxid) for finding in outcome.findings} <= expected, start
        # Frame 229 has the ACK that the leader later miscounts.
        assert start > 229 or outcome.violates("LeaderLogCompleteness"), start


def wrap_in_ip(protocol, payload):
    header = struct.pack(">BBHHHBBH", 0x45, 0, 20 + len(payload), 0, 0, 64, protocol, 0) + bytes(8)
    return bytes(12) + b"\x08\x00" + header + payload


def wrap_in_udp(port, payload):
    return wrap_in_ip(17, struct.pack(">HHHH", 40000, port, 8 + len(payload), 0) + payload)


# Each has a link type and a function from an Ethernet frame to the captured frame.
ENCAPSULATIONS = {
    "vxlan": (1, lambda frame: wrap_in_udp(4789, b"\x08" + bytes(7) + frame)),
    "flannel": (1, lambda frame: wrap_in_udp(8472, b"\x08" + bytes(7) + frame)),
    "geneve": (1, lambda frame: wrap_in_udp(6081, b"\x01\0\x65\x58" + bytes(8) + frame)),
    "ipip": (1, lambda frame: wrap_in_ip(4, frame[14:])),
    "gre": (1, lambda frame: wrap_in_ip(47, b"\0\0" + frame[12:])),
    "sll-vlan": (113, lambda frame: bytes(14) + b"\x81\0\0\5" + frame[12:]),
    "sll-qinq": (113, lambda frame: bytes(14) + b"\x88\xa8\0\5\x81\0\0\6" + frame[12:]),
    "sll2-vlan": (276, lambda frame: b"\x81\0" + bytes(18) + b"\0\5" + frame[12:]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", ENCAPSULATIONS)
def test_encapsulation_does_not_change_the_events(name):
    link, wrap = ENCAPSULATIONS[name]
    frames = [frame for _, frame in DEMO_FRAMES]
    expected = list(read_capture(io.BytesIO(pcap(frames)), "x"))
    assert any(isinstance(event, Sent) for event in expected)
    assert list(read_capture(io.BytesIO(pcap([wrap(frame) for frame in frames], link)), "x")) == expected


@pytest.mark.slow
@pytest.mark.parametrize("is_opened_earlier", [False, True])
def test_encrypted_capture_is_named_and_leaves_the_status(tmp_path, is_opened_earlier):
    connection = Connection(("127.0.0.11", 40000), ("127.0.0.13", 2888))
    if not is_opened_earlier:
        connection.open().send(0, b"\x16\x03" + bytes(100))
    connection.send(1, b"\x17\x03\x03\x00\x20" + bytes(range(32)))
    outcome = validate_demo(tmp_path, [(0, ethernet(item)) for item in connection.packets])
    assert (outcome.status, outcome.problems) == (Status.HEALTHY, ())
    assert f"{tmp_path}/peers.pcap was not checked, because it is encrypted with TLS" in outcome.remarks


@pytest.mark.slow
@pytest.mark.parametrize(
    ("frames", "link", "reason"),
    [
        ([(time, frame[:96]) for time, frame in DEMO_FRAMES], 1, "snapshot length"),
        (DEMO_FRAMES, 147, "link type 147"),
        ([(0, wrap_in_udp(53, b"query"))], 1, "no traffic of the quorum or election protocol"),
        ([], 1, "no traffic of the quorum or election protocol"),
    ],
    ids=["snaplen", "link", "foreign", "empty"],
)
def test_unusable_capture_is_named_and_not_healthy(tmp_path, frames, link, reason):
    outcome = validate_demo(tmp_path, frames, link)
    (problem,) = outcome.problems
    assert (problem.kind, Path(problem.at).name) == (ProblemKind.UNUSABLE_FILE, "peers.pcap")
    assert reason in problem.detail
    assert outcome.status is Status.INCONCLUSIVE
