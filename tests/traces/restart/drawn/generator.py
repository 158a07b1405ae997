"""Draws the history of an ensemble and the damage to its disks, and writes each server's folder."""

from copy import deepcopy
from dataclasses import dataclass, field
from itertools import count
from struct import pack

from tests.traces.replica_files import SESSIONS, Leader, compute_digest, encode_snapshot
from tests.traces.zookeeper_files import log

VICTIM = "/victim"  # the first transaction creates it, and a wrong replica lacks it
MAX_LAG = 3  # the most transactions that enter a fuzzy snapshot
DAMAGE = ("wipe", "restore", "old copy", "moved logs", "empty log", "torn log", "epoch file")
# By name, the share of the seeds that have it. They use a second random sequence, so a seed keeps its history.
FEATURES = {"no digests": 0.25, "fuzzy snapshots": 0.4, "lost logs": 0.25, "spreading damage": 0.2}


@dataclass
class Disk:
    last: int = 0
    current: int = 0
    accepted: int = 0
    logs: list = field(default_factory=list)  # the zxids of each file
    snapshots: dict = field(default_factory=lambda: {0: False})  # by zxid: whether it lacks VICTIM

    @property
    def is_wrong(self):
        return self.snapshots[max(self.snapshots)]

    def append(self, zxid):
        self.logs[-1].append(zxid)
        self.last = zxid

    def take_snapshot(self, is_wrong):
        self.snapshots[self.last] = is_wrong
        self.logs.append([])

    def purge(self, count):
        self.snapshots = dict(sorted(self.snapshots.items())[-count:])
        first = max((each[0] for each in self.logs if each and each[0] <= min(self.snapshots)), default=0)
        self.logs = [each for each in self.logs if each and each[0] >= first] + [[]]


class Ensemble:
    """The ground truth. The oracle uses it to relate the zxids that it finds in files."""

    def __init__(self, random, size, second=None):
        self.features = {name for name, share in FEATURES.items() if second and second.random() < share}
        self.random, self.second, self.quorum = random, second, size // 2 + 1
        self.writer = Leader(has_digests="no digests" not in self.features)
        self.committed, self.lags = set(), {}  # by snapshot: the transactions that enter it
        self.ends = {}  # by snapshot: the last of those on any disk
        self.disks = {sid: Disk() for sid in range(1, size + 1)}
        self.histories = {0: frozenset()}  # by zxid: the transactions up to it
        self.trees = dict(self.writer.trees)  # by zxid: the right tree
        self.bases = {}  # by epoch: the last zxid of its initial history
        self.established, self.backups, self.copies, self.events = set(), [], {}, sorted(self.features)
        self.is_split, self.has_damage = random.random() < 0.4, False

    def omits(self, epoch, zxid):
        return zxid >> 32 < epoch and zxid not in self.histories[self.bases[epoch]]

    def propose(self, leader):
        """Return the next zxid. The record has the digest of the leader's tree, even if that is wrong."""
        writer, tree, random = self.writer, self.trees[leader.last], self.random
        lacking = {VICTIM: tree[VICTIM]} if leader.is_wrong else {}
        writer.tree = {path: node for path, node in tree.items() if path not in lacking}
        writer.zxid = max(leader.last, leader.current << 32)
        name, paths = f"/n{writer.zxid + 1:x}", [path for path in tree if path.startswith("/n")]
        kind, session = random.randrange(10), SESSIONS[0]
        if not leader.last:
            operation = writer.create(VICTIM)
        elif kind == 0 and paths:
            operation = writer.delete(random.choice(paths))
        elif kind < 3 and paths:
            operation = writer.set_data(random.choice(paths), name.encode())
        elif kind == 3:
            operation, session = (-10, pack(">i", 30_000)), SESSIONS[1] + len(self.trees)
        else:
            operation = writer.create(name, session=session * (kind == 4))
        zxid = writer.commit(operation, session)
        self.trees[zxid], self.histories[zxid] = writer.tree | lacking, self.histories[leader.last] | {zxid}
        return zxid

    def synchronize(self, disk, leader):
        history = self.histories[leader.last] | {0}
        disk.logs = [[zxid for zxid in each if zxid in history] for each in disk.logs] + [[]]
        disk.snapshots = {zxid: each for zxid, each in disk.snapshots.items() if zxid in history}
        missing = sorted(self.histories[leader.last] - self.histories[disk.last])
        disk.last = leader.last
        is_snap = not disk.snapshots or (missing and not leader.is_wrong and self.random.random() < 0.2)
        if is_snap or (leader.is_wrong and disk is not leader and "spreading damage" in self.features):
            disk.take_snapshot(leader.is_wrong)
        else:
            disk.logs[-1] += missing

    def run_epoch(self, epoch):
        random, disks = self.random, self.disks
        size = len(disks) if epoch == 1 else random.choice([self.quorum, self.quorum, len(disks)])
        members = random.sample(sorted(disks), size)
        if epoch > 1 and random.random() < 0.08:  # a restored quorum continues without committed writes
            backup, self.has_damage = random.choice(self.backups), True
            self.copies |= {sid: disks[sid] for sid in members if random.random() < 0.5}
            disks |= {sid: deepcopy(backup[sid]) for sid in members}
            self.events.append(f"{members} are restored")
        members.sort(key=lambda sid: (disks[sid].current, disks[sid].last, sid), reverse=True)
        leader = disks[members[0]]
        self.bases[epoch] = leader.last
        for sid in members:
            disks[sid].accepted = epoch
        if epoch > 1 and random.random() < 0.2:
            members = random.sample(members, random.randrange(self.quorum))
        for sid in members:
            self.synchronize(disks[sid], leader)
            disks[sid].current = epoch
        self.events.append(f"{members} join epoch {epoch} at {leader.last:#x}")
        if len(members) >= self.quorum:
            self.established.add(epoch)
            self.broadcast(members, random.randint(3 * (epoch == 1), 7))

    def broadcast(self, members, count):
        random, leader = self.random, self.disks[members[0]]
        for _ in range(count):
            if leader.last and random.random() < 0.25:
                members = members[:1] + random.sample(members[1:], max(len(members) - 2, 0))
            zxid = self.propose(leader)
            self.committed |= {zxid} if len(members) >= self.quorum else set()
            for sid in members:
                (disk := self.disks[sid]).append(zxid)
                if len(members) >= self.quorum and random.random() < 0.15:
                    turns_wrong = random.random() < 0.08 and not any(d.is_wrong for d in self.disks.values())
                    turns_wrong |= "spreading damage" in self.features and self.second.random() < 0.5
                    self.events += [f"{sid} loses {VICTIM} at {zxid:#x}"] * turns_wrong
                    disk.take_snapshot(disk.is_wrong or turns_wrong)
                    if random.random() < 0.3:
                        disk.purge(random.randint(1, 3))
            self.backups.append(deepcopy(self.disks))

    def build_tree(self, zxid, is_wrong):
        return {path: node for path, node in self.trees[zxid].items() if not is_wrong or path != VICTIM}

    def find_end(self, disk, zxid):
        """Return the last transaction that a server has applied while it wrote a snapshot."""
        if "fuzzy snapshots" not in self.features:
            return zxid
        lag = self.lags.setdefault(zxid, self.second.randrange(MAX_LAG + 1))
        applied = self.committed & {each for log in disk.logs for each in log}
        return next(end for end in count(zxid) if end == zxid + lag or end + 1 not in applied)

    def encode(self, disk):
        files = {"currentEpoch": b"%d" % disk.current, "acceptedEpoch": b"%d" % disk.accepted}
        for zxid, is_wrong in disk.snapshots.items():
            tree = last = self.build_tree(zxid, is_wrong)
            if (end := self.find_end(disk, zxid)) > zxid:
                self.ends[zxid] = max(end, self.ends.get(zxid, 0))
                # The traversal passes the root and some znodes before the writes, and the others after them.
                last, passed = self.build_tree(end, is_wrong), sorted(tree)[: zxid % 3 * len(tree) // 2]
                tree = {path: node for path, node in last.items() if path in tree or not passed} | {
                    path: tree[path] for path in passed
                }
            digest = (end, compute_digest(last)) if self.writer.has_digests else None
            files[f"snapshot.{zxid:x}"] = encode_snapshot(tree, digest)
        return files | {
            f"log.{each[0]:x}": log(*map(self.writer.records.get, each)) for each in disk.logs if each
        }

    def write_server(self, hosts, sid, damage=None):
        random, disk, home = self.random, self.disks[sid], hosts / f"s{sid}"
        files, moved = self.encode(disk), {}
        copy = self.encode(self.copies[sid]) if sid in self.copies else {}
        logs = [name for name in files if name.startswith("log.")]
        if damage in ("wipe", "restore"):
            copy = files if random.random() < 0.4 else copy
            backups = random.choice([self.backups, self.backups[-4:]])
            files = self.encode(random.choice(backups)[sid]) if damage == "restore" else {}
        elif damage == "old copy":
            copy = self.encode(random.choice(self.backups)[sid])
        elif damage == "moved logs":
            moved = {name: files.pop(name) for name in logs}
        elif damage == "empty log":
            files[f"log.{max(disk.last, disk.current << 32) + 1:x}"] = b""
        # A record that was torn before a later epoch began is not in the history of that epoch.
        elif damage == "torn log" and logs and disk.last >> 32 == disk.current:
            files[logs[-1]] = files[logs[-1]].rstrip(b"\0")[: -random.randint(1, 30)] + bytes(
                random.choice([0, 100])
            )
        elif damage == "epoch file":
            name = random.choice(["currentEpoch", "acceptedEpoch"])
            del files[name]
            files |= random.choice(
                [{}, {name: b""}, {name: b"%d" % random.randrange(max(disk.last >> 32, 1))}]
            )
        elif "lost logs" in self.features and logs[1:] and self.second.random() < 0.7:
            del files[lost := self.second.choice(logs[:-1][-2:])]
            damage = f"loses {lost}"
        self.events += [f"{sid}: {damage}"] * bool(damage)
        self.has_damage |= damage not in (None, "old copy")

        log_dir = "datalog" if self.is_split else "data"
        config = "dataDir=data\n" + "dataLogDir=datalog\n" * self.is_split
        config += "".join(f"server.{n}=zk{n}:2888:3888\n" for n in self.disks)
        contents = {"zoo.cfg": config.encode(), "data/myid": b"%d" % sid}
        contents |= {f"backup/version-2/{name}": content for name, content in moved.items()}
        for folder, each in (("version-2", files), ("version-2.bak", copy)):
            contents |= {
                f"{log_dir if name.startswith('log.') else 'data'}/{folder}/{name}": each[name]
                for name in each
            }
        (home / log_dir / random.choice(["", "version-2"])).mkdir(parents=True)
        for name, content in contents.items():
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).write_bytes(content)


def draw_ensemble(random, hosts, second=None):
    ensemble = Ensemble(random, size := 5 if random.random() < 0.12 else 3, second)
    for epoch in range(1, random.randint(2, 5)):
        ensemble.run_epoch(epoch)
    damaged = random.sample(sorted(ensemble.disks), random.choice([0, 1, 1, size // 2 + 1, size - 1, size]))
    kinds = random.choices(DAMAGE, weights=(4, 5, 1, 1, 1, 1, 1), k=3)
    for sid in ensemble.disks:
        ensemble.write_server(hosts, sid, random.choice(kinds) if sid in damaged else None)
    return ensemble
