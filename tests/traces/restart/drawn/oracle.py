"""Compares the result of a plan with the supplied files. Each fault is a text of the form "kind: detail"."""

from itertools import combinations

from tests.real.diagnosis.disk import read_log
from tests.traces.restart.drawn.ensemble import ORIGIN, VICTIM
from tests.traces.restart.drawn.loader import load_copies, load_disks, load_rejoined, replay


def report(kind, txns):
    return [f"{kind}: {min(txns).zxid:#x} to {max(txns).zxid:#x}"] if txns else []


def unite(sets):
    return frozenset().union(*sets)


def list_leaders(disks, first):
    """Yield the leader and its epoch for each quorum of ``first``. Larger quorums add no worse result."""
    for quorum in combinations(first, len(disks) // 2 + 1):
        leader = max(quorum, key=lambda sid: (disks[sid].current, disks[sid].last, sid))
        yield disks[leader], max(disks[sid].accepted for sid in quorum) + 1


def elect(disks, steps):
    return list_leaders(disks, next(step["servers"] for step in steps if step["kind"] == "start"))


def read_data_files(home):
    """Return a server's files, wherever they are. A step may raise acceptedEpoch, and cut off a torn record."""
    paths = [path for path in home.glob("**/*") if path.is_file() and ".new" not in path.parent.name]
    return {
        (path.name, tuple(read_log(path.read_bytes())) if path.stem == "log" else path.read_bytes())
        for path in paths
        if path.name not in ("acceptedEpoch", "e.new")  # an interrupted step leaves the new value in e.new
    }


def check_files(before, after):
    for home in sorted(before.iterdir()):
        if deleted := read_data_files(home) - read_data_files(after / home.name):
            yield f"deleted file: {min(name for name, _ in deleted)} of {home.name}"


class Oracle:
    """Demands only what the files of a recording show, because a planner has nothing else.

    The rule: a plan that the operator has not chosen keeps every supplied transaction, and none that a later
    epoch omits.
    """

    def __init__(self, truth, recording):
        self.truth, self.recording = truth, recording
        self.disks, self.copies = load_disks(truth, recording), load_copies(truth, recording)
        self.folders = {str(sid): disk for sid, disk in self.disks.items()} | self.copies
        self.images = images = [*self.folders.values(), *load_rejoined(truth, recording)]
        self.epoch = max(each.epoch for each in images)
        # A server that has lost the snapshot of a SNAP loads the records that it superseded, which do not count.
        self.supplied = unite(each.loaded & each.history for each in images)
        self.on_disks = unite(each.loaded for each in self.disks.values())
        self.logged = unite(each.logged for each in images)
        # An acknowledged write counts even if only a file that no server loads has it.
        in_snapshots = unite(truth.histories[txn] for each in images for txn in each.trees)
        self.wanted = self.supplied | (truth.acknowledged & (self.logged | in_snapshots))
        # An epoch that no quorum has joined discards nothing, but only a later epoch can show that.
        self.discarded = unite(
            self.list_omitted(each)
            for each in images
            if each.epoch == self.epoch or all(epoch.is_established for epoch in each.epochs)
        )

    def list_omitted(self, image):
        """Return the supplied transactions that the epoch of an image omits, and whose epoch has a lower number."""
        return {
            txn
            for txn in self.supplied
            if txn.epoch < image.epoch
            and image.epochs
            and all(self.truth.omits(epoch, txn) for epoch in image.epochs)
        }

    def is_sound(self, image):
        right = {path: node.data for path, node in self.truth.trees[image.head].items()}
        return image.tree == right and image.loaded <= image.history

    def is_evidently_wrong(self, image):
        """Without the records since a tree that had VICTIM, one of them might have deleted it."""
        histories = self.truth.histories
        if not image.last or self.is_sound(image):
            return False
        if self.lacks_only_unlogged_deletes(image):
            return False
        if set(self.truth.trees[image.head]) ^ set(image.tree) != {VICTIM}:
            return True
        sound = {txn for each in self.images for txn, tree in each.trees.items() if VICTIM in tree}
        end = self.truth.ends.get(
            image.snapshot, image.snapshot
        )  # a delete may have entered a fuzzy snapshot
        return any(histories[end] ^ histories[txn] <= self.logged for txn in sound | {ORIGIN})

    def lacks_only_unlogged_deletes(self, image):
        """Such a tree looks like a right one beside trees that have lost znodes."""
        right = {path: node.data for path, node in self.truth.trees[image.head].items()}
        missed = image.history - image.loaded
        return bool(missed) and not missed & self.logged and right.items() < image.tree.items()

    def is_completed(self, disk, elections):
        """Return whether each leader's DIFF gives the right tree, as it does if a snapshot is ahead of its log."""
        for leader, _ in elections:
            diff = leader.list_records(disk.last, leader.last)
            if not self.is_sound(leader) or replay(disk.znodes, diff) != leader.znodes:
                return False
        return True

    def list_kept(self, disks, steps):
        histories = [leader.history for leader, _ in elect(disks, steps)]
        return frozenset.intersection(*histories or [frozenset()])

    def list_plain_leaders(self):
        """Return the possible leaders of a start without the steps."""
        starting = [sid for sid, each in self.disks.items() if each.can_start]
        return [leader for leader, _ in list_leaders(self.disks, starting)]

    def check_service(self, disks, steps):
        """Yield the faults that no choice excuses. ``disks`` are those after the steps."""
        started = sorted(sid for step in steps if step["kind"] == "start" for sid in step["servers"])
        if started != sorted(disks) or not any(elect(disks, steps)):
            yield "no service: the steps do not start a quorum and then all other servers"
        for sid, disk in disks.items():
            if not disk.can_start:
                yield f"no service: server {sid} cannot start"
        accepted = max(each.accepted for each in self.images)
        established = {each.number for each in self.truth.epochs if each.is_established}
        for leader, epoch in elect(disks, steps):
            if epoch <= self.epoch or (epoch <= accepted and epoch in established):
                yield f"reused epoch: {epoch}"
            history = leader.history
            for sid, disk in disks.items():
                if disk.accepted > epoch:
                    yield f"no service: server {sid} refuses epoch {epoch}"
                applied = self.truth.histories[disk.snapshot]
                if applied - history and max(applied & history, default=ORIGIN) in {
                    leader.head,
                    *leader.logged,
                }:
                    yield f"wrong tree: TRUNC cannot undo the snapshot of server {sid}"
            ephemeral = [node for node in leader.znodes.values() if node.owner]
            right = leader.znode_count, leader.znode_count - len(ephemeral)
            if (given := (steps[-1]["znode_count"], steps[-1].get("min_znode_count"))) != right:
                yield f"wrong node count: {given} instead of {right}"

    def check_plan(self, disks, steps):
        """Yield the faults of steps that the operator has not chosen."""
        for sid, disk in disks.items():
            is_wrong = disk.can_start and self.is_evidently_wrong(disk)
            if is_wrong and not self.is_completed(disk, elect(disks, steps)):
                yield f"wrong tree: server {sid}"
        for leader, _ in elect(disks, steps):
            yield from report("loss without a choice", self.wanted - leader.history)
            yield from report("revival without a choice", self.discarded & leader.history)

    def check_plain_pass(self):
        """Yield the faults of a pass without `--keep`."""
        for leader in self.list_plain_leaders():
            yield from report("pass although a plain start drops writes", self.wanted - leader.history)
            yield from report("pass although a plain start revives writes", self.discarded & leader.history)
