"""Valid inputs for the fuzz tests, written by zabcheck's encoders and the tests' generators."""

from __future__ import annotations

import json
import tempfile
from functools import cache
from pathlib import Path
from random import Random
from zlib import adler32

from tests.java_values import make_session_id
from tests.traces import outages, scaled_inputs, story
from tests.traces.replica_files import Leader, encode_snapshot
from zabcheck.formats import jute
from zabcheck.formats.disk import snapshot, transaction_log
from zabcheck.formats.transactions import RECONFIG, TXN_HEADER, SetDataTxn, encode_body
from zabcheck.formats.wire import election_messages as election
from zabcheck.formats.wire.quorum_packets import QuorumPacket, append_signature, encode_packet
from zabcheck.traces import jsonl
from zabcheck.traces.ingest.opening import open_recording

ONE = 1 << 32
ZOO_CFG = outages.ZOO_CFG.encode()
CONFIG = f"{outages.ZOO_CFG}version=100000000"
CONFIGS = (
    b"tickTime=2000\ninitLimit=10\ndataDir=/data\nclientPort=2181\nautopurge.purgeInterval=1h\n" + ZOO_CFG,
    b"server.1=[::1]:1:2|zk1:3:4:participant;0.0.0.0:5\nserver.2 : zk2:1:2\\\n  ;5\nserver.3=zk3:1:2:observer\n",
    ZOO_CFG + b"group.1=1:2\ngroup.2=3\nweight.1=2\nweight.2=0\n# comment\nversion=100000000\n",
    b"standaloneEnabled=false\nreconfigEnabled=true\ndynamicConfigFile=zoo.cfg.dynamic.100000000\n",
)


@cache
def build_leader() -> Leader:
    leader = Leader()
    leader.sessions = (make_session_id(128), make_session_id(255))
    leader.write_randomly(Random(1), 12)
    return leader


@cache
def list_transactions() -> tuple[bytes, ...]:
    """Return consecutive serialized transactions of most types, ending with a reconfiguration."""
    leader = build_leader()
    reconfig = encode_body(RECONFIG, SetDataTxn("/zookeeper/config", CONFIG.encode(), -1))
    header = TXN_HEADER.pack(1, 1, leader.zxid + 1, 0, RECONFIG)
    return (*(record[12:-1] for record in leader.records.values()), header + reconfig)


def encode_log(transactions: list[bytes]) -> bytes:
    return (
        transaction_log.HEADER_BYTES + b"".join(map(transaction_log.encode_record, transactions)) + bytes(20)
    )


def encode_tree(zxid: int) -> bytes:
    """Return a snapshot up to its first checksum."""
    return encode_snapshot(build_leader().trees[zxid], None)[: -len(snapshot.encode_seal(0))]


def seal(content: bytes) -> bytes:
    return content + snapshot.encode_seal(adler32(content))


@cache
def build_data_dirs() -> dict[str, bytes]:
    files = {"zoo.cfg": ZOO_CFG}
    for sid, zxid in ((1, ONE + 4), (2, ONE + 8), (3, 0)):
        home = f"s{sid}/version-2"
        files |= {
            f"s{sid}/myid": b"%d\n" % sid,
            f"{home}/log.100000001": encode_log(list_transactions()[:-1]),
            f"{home}/snapshot.{zxid:x}": seal(encode_tree(zxid)),
            f"{home}/currentEpoch": b"1",
            f"{home}/acceptedEpoch": b"1",
        }
    return files


def list_quorum_packets() -> list[tuple[bool, bytes]]:
    """Return the packets of one connection, each with whether the leader sends it."""
    database = b"".join(append_signature([encode_tree(ONE + 4)[snapshot.FILE_HEADER.size :]]))
    packets = [
        (False, QuorumPacket("FOLLOWERINFO", 0, jute.encode_long(1) + jute.encode_int(0x10000) + bytes(8))),
        (True, QuorumPacket("LEADERINFO", ONE, jute.encode_int(0x10000))),
        (False, QuorumPacket("ACKEPOCH", 0, jute.encode_int(0))),
        (True, QuorumPacket("SNAP", ONE + 10, database=database)),
        (True, QuorumPacket("NEWLEADER", ONE, CONFIG.encode())),
        (False, QuorumPacket("ACK", ONE)),
        (True, QuorumPacket("UPTODATE", -1)),
        (False, QuorumPacket("REQUEST", -1, bytes(20), (("ip", "10.0.0.9"),))),
        (True, QuorumPacket("PING", ONE + 10)),
    ]
    for zxid, txn in enumerate(list_transactions()[10:], ONE + 11):
        packets += [(True, QuorumPacket("PROPOSAL", zxid, txn)), (False, QuorumPacket("ACK", zxid))]
        packets.append((True, QuorumPacket("COMMIT", zxid)))
    return [(by_leader, encode_packet(packet)) for by_leader, packet in packets]


def list_election_messages() -> list[bytes]:
    votes = (election.VoteMessage(state, 3, ONE, 1, 1, CONFIG) for state in ("looking", "following"))
    return [election.encode_initial_message(1, "10.0.0.1", 3888), *map(election.encode_vote, votes)]


def build_capture() -> scaled_inputs.CaptureBuilder:
    capture = scaled_inputs.CaptureBuilder()
    capture.connect(1, 3888)
    for message in list_election_messages():
        capture.send(1, message, port=3888)
    capture.connect(1)
    for by_leader, packet in list_quorum_packets():
        capture.send(1, packet, by_leader=by_leader)
    capture.join(2, 2, ONE + 13)
    capture.commit(2, 2 * ONE + 1)
    capture.close(2)
    return capture


def read_written_files(write) -> dict[str, bytes]:
    """Call ``write`` with an empty directory, and return the files that it creates there."""
    with tempfile.TemporaryDirectory() as name:
        write(Path(name))
        paths = sorted(path for path in Path(name).rglob("*") if path.is_file())
        return {str(path.relative_to(name)): path.read_bytes() for path in paths}


@cache
def list_log_sets() -> list[dict[int, bytes]]:
    """Return the servers' logs, by id, of two elections and of each kind of outage."""
    cases = [
        scaled_inputs.build_logs(2, lambda _: False),
        *(case().values() for case in outages.CASES.values()),
    ]
    return [{sid: "".join(log.lines).encode() for sid, log in enumerate(logs, 1)} for logs in cases]


@cache
def list_event_logs() -> list[list[dict]]:
    """Return recordings as lists of JSON events: one of each reader's output, and a legal run."""
    recordings = [list(story.legal().events())]
    with tempfile.TemporaryDirectory() as name:
        logs, traffic, claims = (Path(name, kind) for kind in ("logs", "traffic", "claims"))
        outages.save(outages.emptied(), logs)
        for folder in (traffic, claims):
            folder.mkdir()
            (folder / "zoo.cfg").write_bytes(ZOO_CFG)
        build_capture().save(traffic)
        scaled_inputs.write_overlapping_locks(claims, 2)
        scaled_inputs.write_lock_queue(claims, 2)
        recordings += [list(open_recording([str(path)]).read_events()) for path in (logs, traffic, claims)]
    return [list(map(json.loads, jsonl.lines(events).splitlines())) for events in recordings]


@cache
def list_history_entries() -> list[dict]:
    writers = (scaled_inputs.write_operations, scaled_inputs.write_barrier, scaled_inputs.write_lock_claims)
    texts = (read_written_files(lambda folder, w=write: w(folder, 3))["client.jsonl"] for write in writers)
    entries = [json.loads(line) for text in texts for line in text.splitlines()]
    entries.append({"client": "c0", "op": "state", "state": "LOST"})
    common = {"server": 1, "start": 1.5, "end": 2.5, "value": "x", "version": 1}
    return [common | entry for entry in entries]
