"""Compares what a procedure says about its loss with the history that its steps keep."""

from tests.traces.restart.drawn.ensemble import VICTIM
from tests.traces.restart.drawn.oracle import report, unite


def exclude(txns, ranges):
    return {t for t in txns if not any(int(r["first"], 16) <= t.zxid <= int(r["last"], 16) for r in ranges)}


class LossLines:
    """The claims of ``procedure``, a plan or a choice in JSON, if ``leader`` is elected after its steps."""

    def __init__(self, oracle, procedure, leader):
        self.oracle, self.truth, self.procedure, self.leader = oracle, oracle.truth, procedure, leader
        self.loss, self.kept = procedure["loss"], leader.loaded

    def check(self):
        yield from self.check_given_up()
        yield from self.check_brought_back()
        yield from self.check_ignored_copies()
        if self.procedure.get("served_last") and not any(map(self.continues, self.list_last_epochs())):
            yield "false served_last: a later epoch had another history"
        count = self.procedure.get("znode_count")
        if count is not None and count != self.procedure["steps"][-1]["znode_count"]:
            yield f"false znode_count: {count} is not that of the last step"

    def check_given_up(self):
        lost = self.oracle.supplied - self.kept
        if after := self.loss["after"]:  # a fallback says that any later write may be lost
            lost = {txn for txn in lost if txn.zxid <= int(after, 16)}
        if not self.loss["is_other_history"]:
            yield from report("unnamed loss", exclude(lost, self.loss["ranges"]))
        # A history also has the transactions of a lost log, which nobody has supplied.
        possible = unite(each.history | each.loaded for each in self.oracle.images) - self.leader.loaded
        # The line names a delete that no log has as a znode that another tree lacks.
        extra = self.loss.get("extra_paths", ())
        named = {txn for txn in lost - self.oracle.logged if self.truth.paths.get(txn) in extra}
        yield from self.check_writes("given_up", lost - named, possible)

    def check_brought_back(self):
        oracle = self.oracle
        later = filter(self.is_later, oracle.images)
        certain = unite(map(oracle.list_omitted, later)) & oracle.discarded & self.kept
        possible = unite(self.list_seemingly_omitted(each) for each in oracle.images)
        if oracle.may_hide_epoch:
            possible |= unite(self.kept - each.loaded for each in oracle.images)
        if self.procedure.get("folder"):
            certain |= self.kept & oracle.supplied - unite(each.history for each in oracle.disks.values())
            possible |= unite(self.kept - each.loaded for each in oracle.disks.values())
        yield from self.check_writes("brought_back", certain, possible)

    def is_later(self, image):
        """Return whether an image is from a later epoch of the same life. A restore can reverse the numbers."""
        ended_before = all(epoch.serial < self.leader.head.serial for epoch in image.epochs)
        return image.epoch > self.leader.epoch and image.history & self.kept and not ended_before

    def list_seemingly_omitted(self, image):
        """Return the kept transactions that an image lacks, although its epoch may be later than theirs."""
        if image.epoch > image.head.epoch:  # only its number dates an idle epoch
            return {
                t for t in self.kept - image.loaded if t.epoch < image.epoch or t.serial < image.head.serial
            }
        return {txn for txn in self.kept - image.loaded if txn.serial < image.head.serial}

    def check_writes(self, key, certain, possible):
        """Yield the faults of a line that must cover the writes in ``certain``, and may cover ``possible``."""
        line, paths, times = self.loss[key], self.truth.paths, self.truth.times
        certain, possible = certain & paths.keys(), possible & paths.keys()
        least = len(certain) if line["is_count_exact"] else 0
        if not least <= line["count"] <= len(possible):
            yield f"false {key} count: {line['count']} instead of {least} to {len(possible)}"
        elif line["count"]:
            first, last = line["first_time"], line["last_time"]
            within = {txn for txn in possible if first <= times[txn] <= last}
            is_covered = len(within) >= line["count"] and (certain <= within or not line["is_count_exact"])
            if not is_covered or not {first, last} <= {times[txn] for txn in within}:
                yield f"false {key} times: {first} to {last}"
        written = {paths[txn] for txn in possible}
        if not all(map(self.oracle.is_sound, (each for each in self.oracle.images if each.last))):
            written.add(VICTIM)  # a wrong tree lacks its creation
        for path in (*line["paths"], *line["other_paths"]):
            if (path in line["paths"] and path not in written) or not self.differs(path):
                yield f"false {key} path: {path}"

    def differs(self, path):
        """Return whether some supplied tree or history has another znode at ``path`` than the resulting tree."""
        trees = self.truth.trees
        right, data = trees[self.leader.head].get(path), self.leader.tree.get(path)
        return (right and right.data) != data or any(
            each.tree.get(path) != data or trees[each.head].get(path) != right for each in self.oracle.images
        )

    def check_ignored_copies(self):
        recording = self.oracle.recording
        named = {recording / path for path in self.procedure.get("ignored_copies", ())}
        for copy in self.oracle.copies:
            name = min(copy.folders).relative_to(recording)
            if not copy.folders & named:
                yield from report(f"unnamed copy: {name}", (copy.loaded & self.oracle.supplied) - self.kept)
            elif (
                copy.history <= self.kept
                and not self.list_seemingly_omitted(copy)
                and not self.may_seem_given_up(copy)
                and all(map(self.oracle.is_sound, (copy, self.leader)))
                and (copy.logged or recording / name.parts[0] / "backup/version-2" not in named)  # its logs
            ):
                yield f"false ignored_copies: {name} is kept"
        for path in named - unite(copy.folders for copy in self.oracle.copies):
            yield f"false ignored_copies: {path} is no copy"

    def may_seem_given_up(self, copy):
        """Return whether no log shows that the kept history continues a copy, and the loss line says so."""
        following = min(self.kept - copy.history, default=None)
        is_linked = following is None or any(
            {copy.head, following} <= each.logged for each in self.oracle.images
        )
        return not (is_linked or self.loss["given_up"]["is_count_exact"])

    def list_last_epochs(self):
        """Return the established epochs that may be the last one of which the files have a sign."""
        candidates = [each.epochs for each in self.oracle.images if each.epochs]
        served = (each[0].serial for each in candidates if all(epoch.is_established for epoch in each))
        first = max(served, default=0)
        return [epoch for epoch in self.truth.epochs if epoch.is_established and epoch.serial >= first]

    def continues(self, epoch):
        base = self.truth.histories[epoch.base]
        return base & self.oracle.supplied <= self.kept and all(
            txn in base or txn.serial == epoch.serial for txn in self.kept
        )
