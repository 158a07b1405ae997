"""The ground truth of a drawn ensemble: its epochs, its transactions, and what each server has stored."""

from copy import deepcopy
from dataclasses import dataclass, field
from struct import pack
from typing import NamedTuple

from tests.traces.replica_files import SESSIONS, Leader

VICTIM = "/victim"  # the first transaction creates it, and a wrong replica lacks it
START_TIME, MINUTE = 1_780_000_000_000, 60_000  # in ms


class Txn(NamedTuple):
    """Identifies a transaction, which a zxid does not if an epoch's number is used again. They sort by time."""

    serial: int  # of its epoch
    zxid: int

    def __bool__(self):
        return bool(self.zxid)

    def __deepcopy__(self, memo):
        return self

    @property
    def epoch(self):
        return self.zxid >> 32

    def advance(self, count):
        return Txn(self.serial, self.zxid + count)


ORIGIN = Txn(0, 0)  # precedes each history


@dataclass
class Epoch:
    serial: int  # counts the epochs in the order of time, from 1
    number: int
    base: Txn  # the end of its initial history
    is_established: bool = False


@dataclass
class Disk:
    last: Txn = ORIGIN
    current: int = 0
    accepted: int = 0
    logs: list = field(default_factory=list)  # the transactions of each file
    snapshots: dict = field(
        default_factory=lambda: {ORIGIN: False}
    )  # by transaction: whether it lacks VICTIM

    @property
    def is_wrong(self):
        return self.snapshots[max(self.snapshots)]

    def append(self, txn):
        self.logs[-1].append(txn)
        self.last = txn

    def take_snapshot(self, is_wrong):
        self.snapshots[self.last] = is_wrong
        self.logs.append([])

    def purge(self, count):
        self.snapshots = dict(sorted(self.snapshots.items())[-count:])
        first = max(
            (each[0] for each in self.logs if each and each[0] <= min(self.snapshots)), default=ORIGIN
        )
        self.logs = [each for each in self.logs if each and each[0] >= first] + [[]]


class Ensemble:
    """The oracle uses it to relate the records and snapshots that it finds in files."""

    def __init__(self, random, size, second=None, features=()):
        self.random, self.second, self.features, self.quorum = random, second, features, size // 2 + 1
        self.writer = Leader(has_digests="no digests" not in features)
        self.writer.time = START_TIME
        self.disks = {sid: Disk() for sid in range(1, size + 1)}
        self.epochs, self.backups, self.events = [], [], sorted(features)
        self.copies = {sid: {} for sid in self.disks}  # by the name of the folder
        self.acknowledged = set()
        self.with_wrong_digest = set()  # the transactions of a leader with a wrong tree
        # By transaction:
        self.histories = {ORIGIN: frozenset()}  # the transactions up to it
        self.trees = {ORIGIN: self.writer.trees[0]}  # the right tree after it
        self.records, self.times = {}, {}
        self.paths = {}  # the znode of a client write; a session's creation has none
        self.ends = {}  # the last one that has entered its fuzzy snapshot on any disk
        self.snapshots = {}  # by the zxid and the content of a file: its transaction

    def omits(self, epoch, txn):
        return txn.serial < epoch.serial and txn not in self.histories[epoch.base]

    def propose(self, leader):
        """Return the next transaction. The record has the digest of the leader's tree, even if that is wrong."""
        writer, tree, random = self.writer, self.trees[leader.last], self.random
        lacking = {VICTIM: tree[VICTIM]} if leader.is_wrong else {}
        writer.tree = {path: node for path, node in tree.items() if path not in lacking}
        writer.zxid = max(leader.last.zxid, leader.current << 32)
        writer.time += 1000 + len(self.trees)
        name, paths = f"/n{writer.zxid + 1:x}", [path for path in tree if path.startswith("/n")]
        kind, session = random.randrange(10), SESSIONS[0]
        if not leader.last:
            operation = writer.create(path := VICTIM)
        elif kind == 0 and paths:
            operation = writer.delete(path := random.choice(paths))
        elif kind < 3 and paths:
            operation = writer.set_data(path := random.choice(paths), name.encode())
        elif kind == 3:
            operation, session, path = (-10, pack(">i", 30_000)), SESSIONS[1] + len(self.trees), None
        else:
            operation = writer.create(path := name, session=session if kind == 4 else 0)
        txn = Txn(len(self.epochs), writer.commit(operation, session))
        self.trees[txn], self.histories[txn] = writer.tree | lacking, self.histories[leader.last] | {txn}
        self.records[txn], self.times[txn] = writer.records[txn.zxid], writer.time
        if lacking and writer.has_digests:
            self.with_wrong_digest.add(txn)
        if path:
            self.paths[txn] = path
        return txn

    def synchronize(self, disk, leader):
        history = self.histories[leader.last] | {ORIGIN}
        disk.logs = [[txn for txn in each if txn in history] for each in disk.logs] + [[]]
        disk.snapshots = {txn: each for txn, each in disk.snapshots.items() if txn in history}
        missing = sorted(self.histories[leader.last] - self.histories[disk.last])
        disk.last = leader.last
        is_snap = not disk.snapshots or (missing and not leader.is_wrong and self.random.random() < 0.2)
        if is_snap or (leader.is_wrong and disk is not leader and "spreading damage" in self.features):
            disk.take_snapshot(leader.is_wrong)
        else:
            disk.logs[-1] += missing

    def send_snapshot(self, sid, leader):
        """Let a server join by SNAP, which leaves its old records in its log."""
        disk = self.disks[sid]
        disk.last, disk.current, disk.accepted = leader.last, leader.current, leader.current
        disk.take_snapshot(leader.is_wrong)
        self.events.append(f"{sid} gets a SNAP")

    def elect(self, members, number=None):
        """Begin an epoch, and return the members with their leader first."""
        disks = self.disks
        members = sorted(
            members, key=lambda sid: (disks[sid].current, disks[sid].last.zxid, sid), reverse=True
        )
        number = number or max(disks[sid].accepted for sid in members) + 1
        self.epochs.append(Epoch(len(self.epochs) + 1, number, disks[members[0]].last))
        self.writer.time += MINUTE
        for sid in members:
            disks[sid].accepted = number
        return members

    def join(self, members, leader):
        epoch = self.epochs[-1]
        for sid in members:
            self.synchronize(self.disks[sid], leader)
            self.disks[sid].current = epoch.number
        self.events.append(f"{members} join epoch {epoch.number} at {leader.last.zxid:#x}")
        epoch.is_established = len(members) >= self.quorum

    def broadcast(self, members, count):
        random, leader = self.random, self.disks[members[0]]
        for _ in range(count):
            if leader.last and random.random() < 0.25:
                members = members[:1] + random.sample(members[1:], max(len(members) - 2, 0))
            txn = self.propose(leader)
            if len(members) >= self.quorum:
                self.acknowledged.add(txn)
            for sid in members:
                (disk := self.disks[sid]).append(txn)
                if len(members) >= self.quorum and random.random() < 0.15:
                    turns_wrong = random.random() < 0.08 and not any(d.is_wrong for d in self.disks.values())
                    turns_wrong |= "spreading damage" in self.features and self.second.random() < 0.5
                    if turns_wrong:
                        self.events.append(f"{sid} loses {VICTIM} at {txn.zxid:#x}")
                    disk.take_snapshot(disk.is_wrong or turns_wrong)
                    if random.random() < 0.3:
                        disk.purge(random.randint(1, 3))
            self.backups.append(deepcopy(self.disks))
