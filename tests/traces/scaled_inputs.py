"""Recordings of any size, each growing along one dimension. `benchmarks/growth.py` and the growth tests share them."""

from __future__ import annotations

import json
import zipfile
from struct import pack
from typing import TYPE_CHECKING, Any, NamedTuple

from tests.traces import captures, outages
from tests.traces import zookeeper_files as files
from tests.traces.packets import Message, write_messages
from tests.traces.replica_files import Leader, Node, write_file
from tests.traces.story import ONE, Story, add_broadcast, add_election, add_sync
from zabcheck.traces import jsonl

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from pathlib import Path

SIDS = (1, 2, 3)


class InputKind(NamedTuple):
    write: Callable[[Path, int], None]
    size: int  # large enough that the fixed cost of a run is a small part
    status: int  # the expected exit status, which shows that the input reached the rules
    options: tuple[str, ...] = ()


def write_input(kind: InputKind, folder: Path, size: int) -> list[str]:
    """Write a recording to a new directory, and return the command line that validates it."""
    folder.mkdir()
    (folder / "zoo.cfg").write_text(outages.ZOO_CFG)
    kind.write(folder, size)
    reports = ("--html", f"{folder}.html", "--json", f"{folder}.json")
    return ["validate", str(folder), *kind.options, *reports]


# Server logs


def build_logs(epochs: int, is_wrong: Callable[[int], bool]) -> list[outages.ServerLog]:
    """Restart all servers in each epoch. If ``is_wrong(epoch)``, a follower gets a DIFF that no leader sent."""
    logs = [outages.ServerLog(sid) for sid in SIDS]
    for epoch in range(1, epochs + 1):
        zxid = (epoch - 1 << 32) + (epoch > 1)
        for log in logs:
            log.start(zxid)
            log.say("ZKDatabase", f"Snapshot loaded in 1 ms, highest zxid is {zxid:#x}, digest is 1")
            log.lines.insert(-2, log.lines.pop())  # before the election begins
            log.vote(log.sid, zxid=zxid, epoch=epoch - 1)
            if log.sid != 3:
                log.vote(3, 3, log.sid, zxid=zxid, epoch=epoch - 1)
            log.vote(3, *({1, 2, 3} - {log.sid}), zxid=zxid, epoch=epoch - 1)
            log.second += 1
            log.say("QuorumPeer", "LEADING" if log.sid == 3 else "FOLLOWING")
        for log in logs[:2]:
            _synchronize(logs[2], log, zxid, zxid + (log.sid == 1 and is_wrong(epoch)) * 7)
        activated = f"starting up and setting last processed zxid: {epoch << 32:#x}"
        logs[2].say("Leader", f"Have quorum of supporters, sids: [[2,3],[2,3]]; {activated}")
        for log in logs:
            log.second += 60
            log.say("FileTxnLog", f"Creating new log file: log.{(epoch << 32) + 1:x}")
    return logs


def _synchronize(leader: outages.ServerLog, follower: outages.ServerLog, zxid: int, received: int) -> None:
    names = ("maxCommittedLog", "minCommittedLog", "lastProcessedZxid", "peerLastZxid")
    for text in (
        f"Follower sid: {follower.sid} : info : x",
        f"Synchronizing with Learner sid: {follower.sid} " + " ".join(f"{name}={zxid:#x}" for name in names),
        f"Sending DIFF zxid={zxid:#x} for peer sid: {follower.sid}",
    ):
        leader.say("LearnerHandler", text, thread=f"LearnerHandler-/10.0.0.{follower.sid}:5")
    follower.say("Learner", f"Getting a diff from the leader {received:#x}")
    follower.say("Learner", "Learner received NEWLEADER message")
    follower.say("Learner", "Learner received UPTODATE message")


def save_logs(folder: Path, logs: Iterable[outages.ServerLog], file_count: int = 1) -> None:
    for log in logs:
        home = folder / f"s{log.sid}"
        home.mkdir(exist_ok=True)
        (home / "myid").write_text(f"{log.sid}\n")
        step = len(log.lines) // file_count
        for index in range(file_count):
            age = file_count - 1 - index
            text = "".join(log.lines[index * step : (index + 1) * step if age else None])
            (home / ("zookeeper.log" + f".{age}" * bool(age))).write_text(text)


def write_elections(folder: Path, size: int) -> None:
    save_logs(folder, build_logs(size, lambda epoch: epoch == 2))


def write_findings(folder: Path, size: int) -> None:
    save_logs(folder, build_logs(size, lambda _: True))


def write_rotated_logs(folder: Path, size: int) -> None:
    save_logs(folder, build_logs(size, lambda _: False), size)


def write_election_rounds(folder: Path, size: int) -> None:
    """One election in which a peer keeps starting new rounds."""
    log = outages.ServerLog(3)
    log.start()
    log.vote(3)
    for number in range(2, size):
        log.vote(1, 1)
        log.vote(3)
        log.lines[-2:] = [line.replace("n.round:0x1", f"n.round:{number:#x}") for line in log.lines[-2:]]
        log.second += 1
    save_logs(folder, [log])


def write_warnings(folder: Path, size: int) -> None:
    logs = outages.serving()
    for number in range(size):
        logs[1].second += 10
        logs[1].say(
            "FileTxnLog", f"fsync-ing the write ahead log in SyncThread:1 took {number + 1000}ms which"
        )
        logs[1].cannot_reach(2, why=f"java.io.IOException: reason {number:x}")
    save_logs(folder, logs.values())


def write_zip_members(folder: Path, size: int) -> None:
    with zipfile.ZipFile(folder / "bundle.zip", "w") as archive:
        for sid, log in outages.serving().items():
            archive.writestr(f"s{sid}/zookeeper.log", "".join(log.lines))
        for number in range(size):
            archive.writestr(f"s1/etc/{number}.dat", "x")


def write_events(folder: Path, size: int) -> None:
    story = Story()
    add_election(story, 0, 0)
    add_sync(story, 0, 1)
    add_broadcast(story, [ONE + number for number in range(1, size)])
    (folder / "events.jsonl").write_bytes(jsonl.lines(story.events()))


# Client histories


def _save_history(folder: Path, entries: Iterable[dict[str, Any]]) -> None:
    (folder / "client.jsonl").write_text("".join(json.dumps(entry) + "\n" for entry in entries))


def _entry(client: int, op: str, counter: int, **fields: Any) -> dict[str, Any]:
    return {"client": f"c{client}", "op": op, "session": client + 1, "hdr_zxid": ONE + counter, **fields}


def _claim(client: int, op: str, counter: int, path: str = "/lock", **fields: Any) -> dict[str, Any]:
    return _entry(client, op, counter, belief="holds the lock", of=path, token=counter, **fields)


def _write(client: int, op: str, counter: int, path: str) -> dict[str, Any]:
    return _entry(client, op, counter, ok=True, path=path, zxid=ONE + counter)


def write_operations(folder: Path, size: int) -> None:
    """Each session writes one znode and reads it."""
    pairs = (
        (_write(n, "set", n, f"/{n}"), _entry(n, "get", n, ok=True, path=f"/{n}", mzxid=ONE + n))
        for n in range(1, size)
    )
    _save_history(folder, (entry for pair in pairs for entry in pair))


def write_lock_claims(folder: Path, size: int) -> None:
    claims = (_claim(n % 5, op, 2 * n + end) for n in range(size) for end, op in enumerate(("say", "unsay")))
    _save_history(folder, claims)


def write_held_locks(folder: Path, size: int) -> None:
    """One client acquires many locks and then releases them."""
    claims = [_claim(0, "say", 0, f"/{n}") for n in range(size)]
    _save_history(folder, claims + [_write(0, "delete", n + 1, f"/{n}/a") for n in range(size)])


def write_shared_locks(folder: Path, size: int, *, shared: bool = True) -> None:
    claims = [_claim(n, "say", n, shared=shared) for n in range(size)]
    _save_history(folder, claims + [_write(n, "delete", size + n, f"/lock/{n}") for n in range(size)])


def write_overlapping_locks(folder: Path, size: int) -> None:
    write_shared_locks(folder, size, shared=False)


def write_barrier(folder: Path, size: int) -> None:
    claims = [_claim(n, "say", size, promise="NobodyPassesEarly") for n in range(size)]
    _save_history(folder, [_write(n, "create", n, f"/lock/{n}") for n in range(size)] + claims)


# Data directories


def _save_log(folder: Path, sid: int, records: dict[int, bytes]) -> None:
    write_file(folder / f"s{sid}", f"log.{min(records):x}", files.log(*map(files.record, records.values())))


def _save_set_data(folder: Path, sid: int, zxids: Iterable[int]) -> None:
    _save_log(folder, sid, {zxid: files.payload(zxid, digest=b"") for zxid in zxids})


def write_transactions(folder: Path, size: int) -> None:
    for sid in SIDS:
        _save_set_data(folder, sid, range(ONE + 1, ONE + size))


def write_log_files(folder: Path, size: int) -> None:
    """Each epoch has its own transaction log file and snapshot."""
    leader = Leader()
    for _ in range(size):
        zxid = leader.commit(leader.set_data("", b"x"))
        for sid in SIDS:
            leader.write_log(folder / f"s{sid}", [zxid])
            leader.write_snapshot(folder / f"s{sid}", zxid)
        leader.start_epoch(zxid)


def write_lost_writes(folder: Path, size: int) -> None:
    """The last acknowledged write of each epoch is on no disk."""
    epochs = range(1, size)
    for sid in SIDS:
        _save_set_data(folder, sid, [(epoch << 32) + 1 for epoch in epochs])
    _save_history(folder, (_write(0, "set", (epoch - 1 << 32) + 2, "/a") for epoch in epochs))


def write_lock_queue(folder: Path, size: int) -> None:
    """Each session queues under its own prefix. Half of them delete their nodes, and the others close."""
    paths = [files.text(f"/lock/{number:x}-lock-{number:010}") for number in range(size)]
    tail = files.text(b"") + files.vector(files.ACL) + b"\1" + pack(">i", -1)
    operations = [(number, 1, path + tail) for number, path in enumerate(paths)]
    operations += [(n, 2, path) if n % 2 else (n, -11, files.vector(path)) for n, path in enumerate(paths)]
    records = {
        zxid: pack(">QiQqi", session + 1, 1, zxid, 0, kind) + body
        for zxid, (session, kind, body) in enumerate(operations, ONE + 1)
    }
    _save_log(folder, 1, records)


def write_snapshots(folder: Path, size: int) -> None:
    leader = Leader()
    leader.tree |= {f"/{number}": Node(b"value") for number in range(size)}
    zxids = [leader.commit(leader.set_data("", b"x")) for _ in range(2)]
    for sid in SIDS:
        leader.write_snapshot(folder / f"s{sid}", zxids[sid % 2])
        leader.write_log(folder / f"s{sid}", zxids)


# Captures


class CaptureBuilder:
    """Writes the traffic of leader 3 and its followers."""

    def __init__(self) -> None:
        self.messages: list[Message] = []
        self._connection_count = 0
        self._numbers: dict[int, int] = {}  # of each follower's latest connection

    def connect(self, sid: int, port: int = 2888) -> None:
        self._connection_count += 1
        self._numbers[sid] = self._connection_count
        self.send(sid, b"", kind="begin", port=port)

    def send(
        self, sid: int, data: bytes, *, by_leader: bool = False, kind: str = "packet", port: int = 2888
    ) -> None:
        ends = [(f"10.0.0.{sid}", 10_000 + self._numbers[sid]), ("10.0.0.3", port)]
        source, target = reversed(ends) if by_leader else ends
        self.messages.append(Message((len(self.messages), 0), source, target, self._numbers[sid], kind, data))

    def join(self, sid: int, epoch: int, zxid: int) -> None:
        self.connect(sid)
        self.send(sid, captures.info(sid, epoch - 1))
        self.send(sid, captures.packet("LEADERINFO", epoch << 32, pack(">i", 0x10000)), by_leader=True)
        self.send(sid, captures.packet("ACKEPOCH", zxid, pack(">i", epoch - 1)))
        self.send(sid, captures.packet("DIFF", zxid), by_leader=True)
        self.send(sid, captures.packet("NEWLEADER", epoch << 32), by_leader=True)
        self.send(sid, captures.packet("ACK", epoch << 32))
        self.send(sid, captures.packet("UPTODATE"), by_leader=True)

    def commit(self, sid: int, zxid: int, *, is_acked: bool = True) -> None:
        self.send(sid, captures.packet("PROPOSAL", zxid, files.payload(zxid)), by_leader=True)
        if is_acked:
            self.send(sid, captures.packet("ACK", zxid))
        self.send(sid, captures.packet("COMMIT", zxid), by_leader=True)

    def close(self, sid: int) -> None:
        self.send(sid, b"", kind="end")
        self.send(sid, b"", kind="end", by_leader=True)

    def save(self, folder: Path) -> None:
        write_messages(folder / "peers.pcap", self.messages)


def write_packets(folder: Path, size: int) -> None:
    capture = CaptureBuilder()
    capture.join(1, 1, 0)
    for number in range(1, size):
        capture.commit(1, ONE + number)
    capture.save(folder)


def write_reconnections(folder: Path, size: int) -> None:
    """A follower reconnects again and again. The other follower, which supplies the quorum, is not captured."""
    capture = CaptureBuilder()
    for number in range(size):
        capture.join(1, 1, ONE + 3 * number if number else 0)
        for offset in (1, 2, 3):
            capture.commit(1, ONE + 3 * number + offset, is_acked=False)
        capture.close(1)
    capture.save(folder)


def write_captured_epochs(folder: Path, size: int) -> None:
    capture = CaptureBuilder()
    for epoch in range(1, size):
        capture.join(1, epoch, (epoch - 1 << 32) + (epoch > 1))
        capture.commit(1, (epoch << 32) + 1)
        capture.close(1)
    capture.save(folder)


INPUT_KINDS = {
    "elections": InputKind(write_elections, 20, 1),
    "findings": InputKind(write_findings, 15, 1),
    "rotated-logs": InputKind(write_rotated_logs, 20, 4),  # the restarts are a crash loop
    "election-rounds": InputKind(write_election_rounds, 400, 4),
    "warnings": InputKind(write_warnings, 1000, 0),
    "zip-members": InputKind(write_zip_members, 500, 0),
    "events": InputKind(write_events, 1500, 0),
    "operations": InputKind(write_operations, 5000, 0),
    "lock-claims": InputKind(write_lock_claims, 3000, 0),
    "held-locks": InputKind(write_held_locks, 2500, 0),
    "shared-locks": InputKind(write_shared_locks, 5000, 0),
    "overlapping-locks": InputKind(write_overlapping_locks, 500, 1),
    "barrier": InputKind(write_barrier, 5000, 0),
    "transactions": InputKind(write_transactions, 5000, 0),
    "log-files": InputKind(write_log_files, 50, 3),  # no INFO log covers the leader changes
    "lost-writes": InputKind(write_lost_writes, 500, 1),
    "lock-queue": InputKind(write_lock_queue, 2000, 0, ("--recipe", "lock=/lock")),
    "snapshots": InputKind(write_snapshots, 10_000, 0),
    "packets": InputKind(write_packets, 400, 0),
    "reconnections": InputKind(write_reconnections, 80, 0),
    "captured-epochs": InputKind(write_captured_epochs, 100, 0),
}
