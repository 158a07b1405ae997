"""Loads the drawn files as ZooKeeper does, without zabcheck's readers."""

from io import BytesIO
from struct import Struct
from typing import NamedTuple

from tests.real.diagnosis.disk import get_zxid, read_log
from tests.traces.restart.drawn.ensemble import ORIGIN

RELEASE = "3.8.0"  # refuses to start with an empty log
MOVED_LOGS = "backup/version-2"
CREATE, DELETE, SET_DATA = 1, 2, 5
ACL_SIZE = 35  # with its key
STAT = Struct(">8x4q2i4xQ8x")  # skips the key of the ACL, aversion and pzxid
CREATE_END = Struct(">27x?i")  # skips the ACL


class Znode(NamedTuple):
    data: bytes = b""
    czxid: int = 0
    mzxid: int = 0
    ctime: int = 0
    mtime: int = 0
    version: int = 0
    cversion: int = 0
    owner: int = 0


BUILT_IN = dict.fromkeys(("", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"), Znode())


def read_buffer(stream):
    return stream.read(int.from_bytes(stream.read(4)))


def read_snapshot(content):
    stream, znodes = BytesIO(content[20:]), {}  # after the header and the empty table of sessions
    stream.read(int.from_bytes(stream.read(4)) * ACL_SIZE)
    while (path := read_buffer(stream).decode()) != "/":
        data = read_buffer(stream)
        if len(stat := stream.read(STAT.size)) < STAT.size:
            return None
        znodes[path] = Znode(data, *STAT.unpack(stat))
    return znodes if stream.read() else None  # a checksum follows


def replay(znodes, records):
    """Apply records. All drawn znodes are children of the root, whose path is empty."""
    znodes = dict(znodes)
    for record in (each for each in records if each.kind in (CREATE, DELETE, SET_DATA)):
        path, zxid, time = read_buffer(stream := BytesIO(record.body)).decode(), record.zxid, record.millis
        if record.kind == DELETE:
            znodes.pop(path, None)
        elif record.kind == CREATE:
            data = read_buffer(stream)
            is_ephemeral, cversion = CREATE_END.unpack(stream.read(CREATE_END.size))
            owner = record.session if is_ephemeral else 0
            znodes.setdefault(path, Znode(data, zxid, zxid, time, time, owner=owner))
            znodes[""] = znodes[""]._replace(cversion=max(znodes[""].cversion, cversion))
        elif path in znodes:
            data, version = read_buffer(stream), int.from_bytes(stream.read(4))
            znodes[path] = znodes[path]._replace(data=data, mzxid=zxid, mtime=time, version=version)
    return znodes


class Image:
    """The files of a disk or of a copy, and the state of a server that starts from them."""

    def __init__(self, paths):
        files = {path: path.read_bytes() for path in sorted(paths) if path.is_file()}
        logs = [content for path, content in files.items() if path.stem == "log"]
        self.records = {record.zxid: record for content in logs for record in read_log(content)}
        trees = {get_zxid(path): read_snapshot(files[path]) for path in files if path.stem == "snapshot"}
        self.snapshots = {zxid: tree for zxid, tree in trees.items() if tree}
        self.base = max(self.snapshots, default=0)
        self.snapshot_files = {get_zxid(path): files[path] for path in files if path.stem == "snapshot"}
        self.last = max([self.base, *self.records])
        self.znodes = self.load(self.last)
        self.tree = {path: node.data for path, node in self.znodes.items()}
        self.znode_count = len(self.znodes) + 1  # ZooKeeper counts the root twice
        epochs = {path.name: int(files[path] or -1) for path in files if path.name.endswith("Epoch")}
        self.current = epochs.get("currentEpoch", self.last >> 32)
        self.accepted = epochs.get("acceptedEpoch", self.last >> 32)
        self.epoch = max(self.current, self.last >> 32)
        self.has_damaged_epoch = bool(self.last) and not self.last >> 32 <= epochs.get(
            "currentEpoch", -1
        ) <= epochs.get("acceptedEpoch", -1)
        is_readable = all(logs) and bool(self.snapshots or not logs)
        self.can_start = is_readable and self.last >> 32 <= self.current <= self.accepted

    def list_records(self, after, last):
        return [record for zxid, record in sorted(self.records.items()) if after < zxid <= last]

    def load(self, last):
        """Return the znodes after a start with logs that end at ``last``."""
        return replay(self.snapshots.get(self.base, BUILT_IN), self.list_records(self.base, last))

    def follow(self, leader):
        """Return the znodes after `LearnerHandler.syncFollower`, if the leader prefers its logs to a SNAP."""
        if self.last >= leader.last:
            return self.load(leader.last)
        common = max((zxid for zxid in leader.records if zxid <= self.last), default=None)
        diff = leader.list_records(self.last, leader.last)
        if common is None or leader.last not in leader.records:
            return leader.znodes
        if common < self.last and diff[0].zxid >> 32 != self.last >> 32:  # no TRUNC crosses epochs
            return leader.znodes
        return replay(self.load(common), diff)


class Replica(Image):
    """An image whose records and snapshots are identified in the ground truth."""

    def __init__(self, truth, paths, folders=()):
        super().__init__(paths)
        self.folders = set(folders)  # of a copy
        by_time = {time: txn for txn, time in truth.times.items()}
        self.logged = {by_time[record.millis] for record in self.records.values()}
        self.trees = {
            truth.snapshots[zxid, self.snapshot_files[zxid]]: tree for zxid, tree in self.snapshots.items()
        }
        self.snapshot = max(self.trees, key=lambda txn: txn.zxid, default=ORIGIN)
        replayed = {txn for txn in self.logged if txn.zxid > self.base}
        self.head = max(replayed, key=lambda txn: txn.zxid, default=self.snapshot)
        self.history = truth.histories[self.head]
        # It lacks the transactions of a lost log, and the records that a SNAP has superseded.
        self.loaded = truth.histories[self.snapshot] | replayed
        # The epochs that it may be in. There are several if they have the same number, and no record tells.
        self.epochs = [
            epoch
            for epoch in truth.epochs
            if epoch.number == self.epoch
            and (epoch.serial == self.head.serial or self.history <= truth.histories[epoch.base])
        ]


def list_disk_files(home):
    return [*home.glob("data*/version-2/*"), *home.glob("version-2/*")]


def load_disks(truth, hosts):
    return {int(home.name[1:]): Replica(truth, list_disk_files(home)) for home in sorted(hosts.iterdir())}


def load_copies(truth, hosts):
    """Return the folders that were set aside or have moved logs, by their names for `--keep`."""
    copies = {}
    for home in sorted(hosts.iterdir()):
        names = sorted({path.name for path in home.glob("**/version-2.*") if ".new" not in path.name})
        for name, pattern in ({name: f"**/{name}" for name in names} | {"backup": MOVED_LOGS}).items():
            if paths := list(home.glob(f"{pattern}/*")):
                copies[f"{home.name[1:]}:{name}"] = Replica(truth, paths, home.glob(pattern))
    return copies


def load_rejoined(truth, hosts):
    """Yield moved logs with the rest of their disk, if they continue it."""
    for home in sorted(hosts.iterdir()):
        if moved := list(home.glob(f"{MOVED_LOGS}/*")):
            rest = [path for path in list_disk_files(home) if path.stem != "log"]
            logs, whole = Replica(truth, moved), Replica(truth, moved + rest)
            if whole.head == logs.head and whole.snapshot in {ORIGIN, *logs.history}:
                yield whole
