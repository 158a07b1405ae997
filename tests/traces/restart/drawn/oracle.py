"""Compares the result of a plan with the supplied files. Each fault is a text of the form "kind: detail"."""

from itertools import combinations

from tests.traces.restart.drawn.generator import MAX_LAG, VICTIM
from tests.traces.restart.drawn.loader import load_copies, load_disks, replay


def report(kind, zxids):
    return [f"{kind}: {min(zxids):#x} to {max(zxids):#x}"] if zxids else []


def exclude(zxids, ranges):
    return {z for z in zxids if not any(int(r["first"], 16) <= z <= int(r["last"], 16) for r in ranges)}


def elect(disks, steps):
    """Yield the leader and its epoch for each quorum that may form first. Larger quorums add no worse result."""
    first = next(step["servers"] for step in steps if step["kind"] == "start")
    for quorum in combinations(first, len(disks) // 2 + 1):
        leader = max(quorum, key=lambda sid: (disks[sid].current, disks[sid].last, sid))
        yield disks[leader], max(disks[sid].accepted for sid in quorum) + 1


class Oracle:
    """Demands only what the files of a recording show, because a planner has nothing else."""

    def __init__(self, truth, recording, *, is_interrupted=False):
        self.truth = truth
        disks = list(load_disks(recording).values())
        self.images = images = disks + list(load_copies(recording))
        self.epoch = max(each.epoch for each in images)
        self.on_disks, supplied = self.list_held(disks), self.list_held(images)
        self.omitted = {zxid for zxid in supplied if truth.omits(self.epoch, zxid)}
        self.wanted = supplied - self.omitted
        established = {zxid >> 32 for zxid in supplied}
        established |= {e for e in truth.bases if sum(each.current == e for each in disks) >= truth.quorum}
        self.discarded = {z for z in self.omitted if any(truth.omits(e, z) for e in established)}
        # A snapshot suggests a commit. It only counts if a record shows where the later epoch began.
        self.logged = {zxid for each in images for zxid in each.records}
        is_linked = self.wanted <= self.logged
        applied = {zxid for each in disks for zxid in truth.histories[each.base] if is_linked}
        self.open = (self.omitted & self.on_disks) - (self.discarded - applied)
        self.on_sound_disks = self.list_held(filter(self.is_sound, disks)) & self.wanted
        sound = (truth.histories[each.last] for each in images if self.is_sound(each))
        self.attainable = max((each for each in sound if each <= self.wanted), key=len, default=frozenset())
        self.has_sufficient_copy = bool(self.wanted) and self.wanted <= self.attainable
        self.is_choice_legitimate = bool(
            self.open
            or self.wanted - self.on_sound_disks
            or not self.has_sufficient_copy
            or self.omitted - self.discarded
            or (self.omitted & self.on_disks and (truth.has_damage or is_interrupted))
            or not is_linked
        )

    def list_held(self, images):
        return {zxid for each in images for zxid in self.truth.histories[each.base] | set(each.records)}

    def is_sound(self, image):
        return image.tree == {path: node.data for path, node in self.truth.trees[image.last].items()}

    def is_evidently_wrong(self, image):
        """Without the records since a tree that had VICTIM, one of them might have deleted it."""
        histories = self.truth.histories
        if not image.last or self.is_sound(image):
            return False
        if set(self.truth.trees[image.last]) ^ set(image.tree) != {VICTIM}:
            return True
        sound = {zxid for each in self.images for zxid, tree in each.snapshots.items() if VICTIM in tree}
        end = self.truth.ends.get(image.base, image.base)  # a delete may have entered a fuzzy snapshot
        return any(histories[end] ^ histories[zxid] <= self.logged for zxid in sound | {0})

    def is_completed(self, disk, elections):
        """Return whether each leader's DIFF gives the right tree, as it does if a snapshot is ahead of its log."""
        for leader, _ in elections:
            diff = (record for zxid, record in sorted(leader.records.items()) if zxid > disk.last)
            if not self.is_sound(leader) or replay(disk.tree, diff) != leader.tree:
                return False
        return True

    def list_kept(self, disks, steps):
        histories = [self.truth.histories[leader.last] for leader, _ in elect(disks, steps)]
        return frozenset.intersection(*histories or [frozenset()])

    def list_later_trees(self, image):
        """Return the right trees from the end of an image to the last write that can have entered its snapshot."""
        return [
            tree
            for zxid in range(image.last, image.last + MAX_LAG + 1)
            if (tree := self.truth.trees.get(zxid))
        ]

    def is_partial(self, image):
        """Return whether each znode is as in one of `list_later_trees`."""
        trees = [{path: node.data for path, node in tree.items()} for tree in self.list_later_trees(image)]
        paths = set(image.tree).union(*trees)
        return all(image.tree.get(path) in [tree.get(path) for tree in trees] for path in paths)

    def check_service(self, disks, steps, *, may_be_partial=False):
        """Yield the faults that no choice excuses. ``disks`` are those after the steps.

        A fallback ``may_be_partial``: it says that it keeps only a part of the writes that no log has.
        """
        started = sorted(sid for step in steps if step["kind"] == "start" for sid in step["servers"])
        if started != sorted(disks) or not any(elect(disks, steps)):
            yield "no service: the steps do not start a quorum and then all other servers"
        for sid, disk in disks.items():
            if not disk.can_start:
                yield f"no service: server {sid} cannot start"
            elif self.is_evidently_wrong(disk) and not self.is_completed(disk, elect(disks, steps)):
                yield from [f"wrong tree: server {sid}"] * (not (may_be_partial and self.is_partial(disk)))
        accepted = max(each.accepted for each in self.images)
        for leader, epoch in elect(disks, steps):
            if epoch <= self.epoch or (epoch <= accepted and epoch in self.truth.established):
                yield f"reused epoch: {epoch}"
            history = self.truth.histories[leader.last]
            for sid, disk in disks.items():
                if disk.accepted > epoch:
                    yield f"no service: server {sid} refuses epoch {epoch}"
                applied = self.truth.histories[disk.base]
                if applied - history and max(applied & history, default=0) in {leader.last, *leader.records}:
                    yield f"wrong tree: TRUNC cannot undo the snapshot of server {sid}"
            count = len(leader.tree or self.truth.trees[0]) + 1  # ZooKeeper counts the root twice
            owned = {
                path for tree in self.list_later_trees(leader) for path, node in tree.items() if node.owner
            }
            right = count, count - len(owned & leader.tree.keys())
            if (given := (steps[-1]["znode_count"], steps[-1].get("min_znode_count"))) != right:
                yield f"wrong node count: {given} instead of {right}"

    def check_procedure(self, disks, procedure, *, is_choice=False):
        steps, loss = procedure["steps"], procedure["loss"]
        yield from self.check_service(disks, steps, may_be_partial=bool(loss["after"]))
        for leader, _ in elect(disks, steps):
            kept = self.truth.histories[leader.last]
            lost, revived = (self.wanted | self.open) - kept, kept & self.omitted
            unnamed = {
                z for z in exclude(lost, loss["ranges"]) if not loss["after"] or z <= int(loss["after"], 16)
            }
            yield from report("unnamed loss", unnamed)
            if not is_choice:
                yield from report("avoidable loss", lost)
                ended = {e for e in self.truth.established if e <= self.epoch}
                yield from report(
                    "discarded write returns",
                    {z for z in revived if any(self.truth.omits(e, z) for e in ended)},
                )
            elif revived:
                yield from report(
                    "unnamed return", exclude(revived & self.discarded, loss.get("revived", ()))
                )
            else:
                yield from report("avoidable loss", self.on_sound_disks & self.attainable - kept)

    def check_choices(self, kept):
        """Yield the faults of a list of choices, given the transactions that each keeps."""
        if not self.is_choice_legitimate:
            yield "needless choice: one disk has everything"
        if not any(self.attainable <= each for each in kept):
            yield from report("avoidable loss in every choice", self.attainable - kept[0])
        elif self.attainable - self.on_disks and not self.omitted:
            yield from report("first choice omits the copy", self.attainable - kept[0])
