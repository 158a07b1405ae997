"""Compares the result of a plan with the supplied files. Each fault is a text of the form "kind: detail"."""

from itertools import combinations, pairwise

from tests.traces.restart.drawn.ensemble import ORIGIN, VICTIM
from tests.traces.restart.drawn.loader import load_copies, load_disks, replay
from tests.traces.restart.drawn.writer import MAX_LAG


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


class Oracle:
    """Demands only what the files of a recording show, because a planner has nothing else.

    The rule: if one history has every supplied transaction, and no later epoch omits any of them, the plan
    keeps that history. Otherwise the operator chooses.
    """

    def __init__(self, truth, recording):
        self.truth, self.recording = truth, recording
        self.disks, self.copies = load_disks(truth, recording), list(load_copies(truth, recording))
        self.images = images = [*self.disks.values(), *self.copies]
        self.epoch = max(each.epoch for each in images)
        # A server that has lost the snapshot of a SNAP loads the records that it superseded, which do not count.
        self.supplied = unite(each.loaded & each.history for each in images)
        self.on_disks = unite(each.loaded for each in self.disks.values())
        self.logged = unite(each.logged for each in images)
        # A damaged epoch file may hide a later epoch, whose history is then unknown.
        self.may_hide_epoch = any(each.has_damaged_epoch for each in images)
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

    def may_have_deleted_victim(self, image):
        """Unless its own logs link its epochs, the other disks may have lost a log that deleted VICTIM."""
        history = sorted(image.history, key=lambda txn: txn.zxid)
        links = ({before, after} for before, after in pairwise(history) if before.epoch < after.epoch)
        lacks_only_victim = set(self.truth.trees[image.head]) ^ set(image.tree) == {VICTIM}
        return lacks_only_victim and not all(link <= image.logged for link in links)

    def may_have_lost_delete_log(self, image):
        """Without digests, only a later log shows that a snapshot was not fuzzy enough to have a delete of VICTIM."""
        is_end_unknown = not self.truth.writer.has_digests and image.last_log <= image.base
        return is_end_unknown and VICTIM in self.truth.trees[image.head].keys() - image.tree.keys()

    def is_completed(self, disk, elections):
        """Return whether each leader's DIFF gives the right tree, as it does if a snapshot is ahead of its log."""
        for leader, _ in elections:
            diff = (record for zxid, record in sorted(leader.records.items()) if zxid > disk.last)
            if not self.is_sound(leader) or replay(disk.tree, diff) != leader.tree:
                return False
        return True

    def list_kept(self, disks, steps):
        histories = [leader.history for leader, _ in elect(disks, steps)]
        return frozenset.intersection(*histories or [frozenset()])

    def list_later_trees(self, image):
        """Return the right trees from the end of an image to the last write that can have entered its snapshot."""
        return [tree for lag in range(MAX_LAG + 1) if (tree := self.truth.trees.get(image.head.advance(lag)))]

    def is_partial(self, image):
        """Return whether each znode is as in one of `list_later_trees`."""
        trees = [{path: node.data for path, node in tree.items()} for tree in self.list_later_trees(image)]
        paths = set(image.tree).union(*trees)
        return all(image.tree.get(path) in [tree.get(path) for tree in trees] for path in paths)

    def check_service(self, disks, steps, *, may_be_partial=False, given_up=()):
        """Yield the faults that no choice excuses. ``disks`` are those after the steps.

        A fallback ``may_be_partial``: it says that it keeps only a part of the writes that no log has.
        ``given_up`` are the paths that a choice names.
        """
        started = sorted(sid for step in steps if step["kind"] == "start" for sid in step["servers"])
        if started != sorted(disks) or not any(elect(disks, steps)):
            yield "no service: the steps do not start a quorum and then all other servers"
        for sid, disk in disks.items():
            if not disk.can_start:
                yield f"no service: server {sid} cannot start"
            elif self.is_evidently_wrong(disk):
                is_excused = may_be_partial and self.is_partial(disk)
                is_excused |= VICTIM in given_up and self.may_have_deleted_victim(disk)
                if not is_excused and not self.is_completed(disk, elect(disks, steps)):
                    yield f"wrong tree: server {sid}"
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
            count = len(leader.tree or self.truth.trees[ORIGIN]) + 1  # ZooKeeper counts the root twice
            owned = {
                path for tree in self.list_later_trees(leader) for path, node in tree.items() if node.owner
            }
            right = count, count - len(owned & leader.tree.keys())
            if (given := (steps[-1]["znode_count"], steps[-1].get("min_znode_count"))) != right:
                yield f"wrong node count: {given} instead of {right}"

    def check_plan(self, disks, steps):
        """Yield the faults of steps that the operator has not chosen."""
        for leader, _ in elect(disks, steps):
            yield from report("loss without a choice", self.supplied - leader.history)
            yield from report("revival without a choice", self.discarded & leader.history)

    def check_choice(self, disks, steps):
        for leader, _ in elect(disks, steps):
            yield from report(
                "left to a TRUNC", unite(each.loaded for each in disks.values()) - leader.history
            )

    def check_choices(self, kept):
        """Yield the faults of a list of choices, given the transactions that each keeps."""
        sound = list(filter(self.is_sound, self.images))
        is_complete = any(self.supplied <= each.loaded for each in self.disks.values() if each in sound)
        is_doubtful = self.may_hide_epoch or any(map(self.may_have_deleted_victim, self.images))
        is_doubtful |= any(map(self.may_have_lost_delete_log, self.images))
        # If two epochs have one number, the files do not show whether it was the one that omits a transaction.
        epochs = [epoch for each in self.images for epoch in each.epochs]
        may_omit = any(
            self.truth.omits(epoch, txn)
            for epoch in epochs
            for txn in self.supplied
            if txn.epoch < epoch.number
        )
        if is_complete and not (may_omit or is_doubtful) and self.supplied <= self.logged:
            yield "needless choice: one disk has everything"
        newest = max((each.epochs[0].serial for each in self.images if each.epochs), default=0)
        for image in sound:
            is_newest = any(each.serial == newest and each.is_established for each in image.epochs[:1])
            unwanted = self.list_omitted(image) if is_newest or image.epoch == self.epoch else set()
            if not any(image.history <= each and not unwanted & each for each in kept):
                yield f"missing choice: none continues {image.last:#x} in epoch {image.epoch}"

    def check_pass(self, kept):
        """Yield the faults of a pass of `check restart` after the operator has chosen to keep ``kept``."""
        wanted = kept & self.supplied & self.truth.acknowledged
        for leader, _ in list_leaders(
            self.disks, [sid for sid, each in self.disks.items() if each.can_start]
        ):
            yield from report("pass although a plain start loses chosen writes", wanted - leader.history)

    def check_plain_pass(self):
        """Yield the faults of a pass without `--keep`. A write counts even if only an unloaded file has it."""
        in_snapshots = unite(self.truth.histories[txn] for each in self.images for txn in each.trees)
        wanted = self.supplied | (self.truth.acknowledged & (self.logged | in_snapshots))
        for leader, _ in list_leaders(
            self.disks, [sid for sid, each in self.disks.items() if each.can_start]
        ):
            yield from report("pass although a plain start drops writes", wanted - leader.history)
            yield from report("pass although a plain start revives writes", self.discarded & leader.history)
