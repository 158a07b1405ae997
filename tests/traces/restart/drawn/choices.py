"""The demands on an open choice, and on the answer to `--keep`."""

from tests.traces.restart.drawn.oracle import elect, report, unite


def check_question(oracle, plan):
    """Yield the faults of a plan in which the operator has yet to choose."""
    if not (plan["needs_choice"] and plan["unverified"]):
        yield "open choice: without needs_choice, or without the failed condition"
    if plan["steps"] or plan["alternative"] or any("steps" in each for each in plan["choices"]):
        yield "open choice: with steps"
    offered = {each["name"]: each for each in plan["choices"]}
    for name, choice in offered.items():
        if name not in oracle.folders:
            yield f"false choice: {name} is no folder"
        elif choice["znode_count"] != oracle.folders[name].znode_count:
            yield f"false choice: {name} does not have {choice['znode_count']} znodes"
    for name, image in oracle.folders.items():
        starts_with_right_tree = image.last and image.can_start and oracle.is_sound(image)
        # A fuzzy snapshot can make up for a lost log, but no file shows that, and newer releases refuse the gap.
        replayed = {image.base, *(zxid for zxid in image.records if zxid > image.base)}
        has_hole = any(zxid & 0xFFFFFFFF > 1 and zxid - 1 not in replayed for zxid in replayed - {image.base})
        if starts_with_right_tree and not has_hole and (name not in offered or plan["doubts"]):
            yield f"missing choice: {name}"


class KeptFolder:
    """The demands that follow from the operator's choice of a folder."""

    def __init__(self, oracle, name):
        self.oracle, self.name, self.image = oracle, name, oracle.folders[name]

    def check_answer(self, plan):
        if plan["needs_choice"] or plan["kept"] != self.name or not plan["steps"]:
            yield f"no steps: {[doubt['kind'] for doubt in plan['doubts']]}"
        named = {self.oracle.recording / path for path in plan["ignored_copies"]}
        others = {name: copy for name, copy in self.oracle.copies.items() if name != self.name}
        for path in named - unite(copy.folders for copy in others.values()):
            yield f"false ignored_copies: {path} is no other copy"
        for name, copy in others.items():
            if not copy.folders & named:
                yield f"unnamed copy: {name}"

    def list_other_trees(self, disks, leader):
        """Return the servers that do not serve the kept tree once they follow a leader."""
        return [sid for sid, disk in disks.items() if disk.follow(leader) != self.image.znodes]

    def check_steps(self, disks, steps):
        """Yield the faults of the ``disks`` after the steps."""
        loaded = unite(each.loaded for each in disks.values())
        for leader, _ in elect(disks, steps):
            if servers := self.list_other_trees(disks, leader):
                yield f"other tree: servers {servers}"
            yield from report("left to a TRUNC", loaded - leader.history - leader.loaded)
            yield from report("loss of kept transactions", self.image.loaded - leader.history - leader.loaded)

    def check_pass(self):
        disks = self.oracle.disks
        if not all(each.can_start for each in disks.values()):
            yield "pass although a server cannot start: without the steps"
        wanted = self.image.history & self.oracle.supplied & self.oracle.truth.acknowledged
        for leader in self.oracle.list_plain_leaders():
            if servers := self.list_other_trees(disks, leader):
                yield f"pass although a plain start gives another tree: servers {servers}"
            yield from report("pass although a plain start loses chosen writes", wanted - leader.history)
