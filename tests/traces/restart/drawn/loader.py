"""Loads the drawn files as ZooKeeper does, without zabcheck's readers. A tree maps paths to data."""

from io import BytesIO

from tests.real.diagnosis.disk import get_zxid, read_log
from tests.traces.restart.drawn.ensemble import ORIGIN

RELEASE = "3.8.0"  # refuses to start with an empty log
CREATE, DELETE, SET_DATA = 1, 2, 5
ACL_SIZE, STAT_SIZE = 35, 68  # each with the key of an ACL


def read_buffer(stream):
    return stream.read(int.from_bytes(stream.read(4)))


def read_snapshot(content):
    stream, tree = BytesIO(content[20:]), {}  # after the header and the empty table of sessions
    stream.read(int.from_bytes(stream.read(4)) * ACL_SIZE)
    while (path := read_buffer(stream).decode()) != "/":
        tree[path] = read_buffer(stream)
        if len(stream.read(STAT_SIZE)) < STAT_SIZE:
            return None
    return tree if stream.read() else None  # a checksum follows


def replay(tree, records):
    tree = dict(tree)
    for record in (each for each in records if each.kind in (CREATE, DELETE, SET_DATA)):
        path = read_buffer(stream := BytesIO(record.body)).decode()
        if record.kind == DELETE:
            tree.pop(path, None)
        elif record.kind == CREATE or path in tree:
            tree[path] = read_buffer(stream)
    return tree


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
        self.last_log = max((get_zxid(path) for path in files if path.stem == "log"), default=0)
        later = (record for zxid, record in sorted(self.records.items()) if zxid > self.base)
        self.tree = replay(self.snapshots.get(self.base, {}), later)
        epochs = {path.name: int(files[path] or -1) for path in files if path.name.endswith("Epoch")}
        self.current = epochs.get("currentEpoch", self.last >> 32)
        self.accepted = epochs.get("acceptedEpoch", self.last >> 32)
        self.epoch = max(self.current, self.last >> 32)
        self.has_damaged_epoch = bool(self.last) and not self.last >> 32 <= epochs.get(
            "currentEpoch", -1
        ) <= epochs.get("acceptedEpoch", -1)
        is_readable = all(logs) and bool(self.snapshots or not logs)
        self.can_start = is_readable and self.last >> 32 <= self.current <= self.accepted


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
    """Yield the folders that were set aside, and moved logs with the rest of their disk if they continue it."""
    for home in sorted(hosts.iterdir()):
        for name in sorted({path.name for path in home.glob("**/version-2.*") if ".new" not in path.name}):
            yield Replica(truth, home.glob(f"**/{name}/*"), home.glob(f"**/{name}"))
        if moved := list(home.glob("backup/version-2/*")):
            rest = [path for path in list_disk_files(home) if path.stem != "log"]
            logs, whole = (Replica(truth, paths, [moved[0].parent]) for paths in (moved, moved + rest))
            yield whole if whole.head == logs.head and whole.snapshot in {ORIGIN, *logs.history} else logs
