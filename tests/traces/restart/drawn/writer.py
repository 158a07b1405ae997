"""Writes the folder of each server of a drawn ensemble, and damages it."""

from itertools import count

from tests.traces.replica_files import compute_digest, encode_snapshot
from tests.traces.restart.drawn.ensemble import VICTIM
from tests.traces.zookeeper_files import log

MAX_LAG = 3  # the most transactions that enter a fuzzy snapshot
DAMAGE = ("wipe", "restore", "old copy", "moved logs", "empty log", "torn log", "epoch file")
BACKUP = "version-2.bak"


def damage_snapshots(files, random):
    """Delete the newest snapshot or all of them, or cut the newest short. Return what happened."""
    names = [name for name in files if name.startswith("snapshot.")]
    damage = random.choice(["loses its last snapshot", "loses all snapshots", "torn snapshot"])
    if damage == "torn snapshot":
        files[names[-1]] = files[names[-1]][: random.randrange(len(files[names[-1]]) // 2)]
    else:
        for name in names if damage == "loses all snapshots" else names[-1:]:
            del files[name]
    return damage


class Writer:
    def __init__(self, truth, *, is_split=False, fourth=None):
        self.truth, self.is_split, self.fourth = truth, is_split, fourth
        self.lags = {}  # by snapshot: the number of transactions that may enter it

    def build_tree(self, txn, is_wrong):
        return {path: node for path, node in self.truth.trees[txn].items() if not is_wrong or path != VICTIM}

    def find_end(self, disk, txn):
        """Return the last transaction that a server has applied while it wrote a snapshot."""
        if "fuzzy snapshots" not in self.truth.features:
            return txn
        lag = self.lags.setdefault(txn, self.truth.second.randrange(MAX_LAG + 1))
        applied = self.truth.acknowledged & {each for log in disk.logs for each in log}
        return txn.advance(next(n for n in count() if n == lag or txn.advance(n + 1) not in applied))

    def encode(self, disk):
        files = {"currentEpoch": b"%d" % disk.current, "acceptedEpoch": b"%d" % disk.accepted}
        for txn, is_wrong in disk.snapshots.items():
            tree = last = self.build_tree(txn, is_wrong)
            if (end := self.find_end(disk, txn)) > txn:
                self.truth.ends[txn] = max(end, self.truth.ends.get(txn, txn))
                # The traversal passes the root and some znodes before the writes, and the others after them.
                last, passed = self.build_tree(end, is_wrong), sorted(tree)[: txn.zxid % 3 * len(tree) // 2]
                tree = {path: node for path, node in last.items() if path in tree or not passed} | {
                    path: tree[path] for path in passed
                }
            digest = (end.zxid, compute_digest(last)) if self.truth.writer.has_digests else None
            files[f"snapshot.{txn.zxid:x}"] = content = encode_snapshot(tree, digest)
            self.truth.snapshots[txn.zxid, content] = txn
        return files | {
            f"log.{each[0].zxid:x}": log(*map(self.truth.records.get, each)) for each in disk.logs if each
        }

    def write_server(self, hosts, sid, damage=None):
        random, disk, home = self.truth.random, self.truth.disks[sid], hosts / f"s{sid}"
        files, moved = self.encode(disk), {}
        copies = {name: self.encode(each) for name, each in self.truth.copies[sid].items()}
        logs = [name for name in files if name.startswith("log.")]
        if damage in ("wipe", "restore"):
            if random.random() < 0.4:
                copies[BACKUP] = files
            backups = random.choice([self.truth.backups, self.truth.backups[-4:]])
            files = self.encode(random.choice(backups)[sid]) if damage == "restore" else {}
        elif damage == "old copy":
            copies[BACKUP] = self.encode(random.choice(self.truth.backups)[sid])
        elif damage == "moved logs":
            moved = {name: files.pop(name) for name in logs}
        elif damage == "empty log":
            files[f"log.{max(disk.last.zxid, disk.current << 32) + 1:x}"] = b""
        # A record that was torn before a later epoch began is not in the history of that epoch.
        elif damage == "torn log" and logs and disk.last.epoch == disk.current:
            files[logs[-1]] = files[logs[-1]].rstrip(b"\0")[: -random.randint(1, 30)] + bytes(
                random.choice([0, 100])
            )
        elif damage == "epoch file":
            name = random.choice(["currentEpoch", "acceptedEpoch"])
            del files[name]
            files |= random.choice(
                [{}, {name: b""}, {name: b"%d" % random.randrange(max(disk.last.epoch, 1))}]
            )
        elif "lost logs" in self.truth.features and logs[1:] and self.truth.second.random() < 0.7:
            del files[lost := self.truth.second.choice(logs[:-1][-2:])]
            damage = f"loses {lost}"
        elif self.fourth and self.fourth.random() < 0.5:
            damage = damage_snapshots(files, self.fourth)
        if damage:
            self.truth.events.append(f"{sid}: {damage}")

        log_dir = "datalog" if self.is_split else "data"
        config = "dataDir=data\n" + "dataLogDir=datalog\n" * self.is_split
        config += "".join(f"server.{n}=zk{n}:2888:3888\n" for n in self.truth.disks)
        contents = {"zoo.cfg": config.encode(), "data/myid": b"%d" % sid}
        contents |= {f"backup/version-2/{name}": content for name, content in moved.items()}
        for folder, each in (("version-2", files), *copies.items()):
            contents |= {
                f"{log_dir if name.startswith('log.') else 'data'}/{folder}/{name}": each[name]
                for name in each
            }
        (home / log_dir / random.choice(["", "version-2"])).mkdir(parents=True)
        for name, content in contents.items():
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).write_bytes(content)
