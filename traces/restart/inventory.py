"""Lists the facts about each supplied folder, from which the operator chooses the one to keep."""

import heapq
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.traces.disks.forks import read_time
from zabcheck.traces.disks.intact_part import read_intact_part
from zabcheck.traces.disks.own_tree import build_trees
from zabcheck.traces.disks.tree_diff import MAX_LISTED_DIFFERENCES, list_different_paths
from zabcheck.traces.event import Hex
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.results.folders import Choice, Defect, InventoryRow, Paths, name_folder
from zabcheck.traces.results.replicas import compute_node_count
from zabcheck.traces.results.restart import DiskKind

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.disks.replica_rebuild import RebuiltTree
    from zabcheck.traces.restart.problem import StoppedEnsemble

_DEFECTS = {
    DiskKind.MISSING: Defect.NOT_SUPPLIED,
    DiskKind.DAMAGED: Defect.CANNOT_START,
    DiskKind.FAULTY: Defect.FAULTY_START,
}


class Inventory(NamedTuple):
    """The rows, and the disk that each choice would give every server."""

    rows: tuple[InventoryRow, ...]
    choices: dict[Choice, Disk]


@dataclass
class _Group:
    """Folders with equal facts and equal trees."""

    row: InventoryRow
    tree: Mapping[str, bytes]

    def is_equal(self, row: InventoryRow, tree: Mapping[str, bytes]) -> bool:
        have_one_time = None in (self.row.time, row.time) or self.row.time == row.time
        have_equal_facts = have_one_time and replace(self.row, names=(), time=row.time) == row
        return have_equal_facts and not any(list_different_paths(self.tree, tree))


def take_inventory(ensemble: StoppedEnsemble) -> Inventory:
    """Return a row for each group of equal folders, and the folders that can be kept."""
    names = _name_folders(ensemble)
    usable = {folder: _find_usable(ensemble, folder) for folder in names}
    # Only the trees of one call can be compared.
    trees = build_trees(*(disk.tree_input for disk in usable.values()))
    groups: list[_Group] = []
    choices = {}
    for (disk, name), rebuilt in zip(names.items(), trees, strict=True):
        row, tree = _describe(ensemble, disk, usable[disk], rebuilt), rebuilt.tree.packed
        if row.can_be_kept:
            choices[Choice(name, disk.server, ensemble.copies.get(disk), row.znode_count or 0)] = usable[disk]
        group = next((each for each in groups if each.is_equal(row, tree)), None)
        if group is None:
            groups.append(group := _Group(row, tree))
        time = row.time if group.row.time is None else group.row.time
        group.row = replace(group.row, names=(*group.row.names, name), time=time)
    newest = max(groups, key=lambda group: (group.row.can_be_kept, group.row.last_zxid or 0))
    return Inventory(tuple(_compare(ensemble, group, newest) for group in groups), choices)


def _name_folders(ensemble: StoppedEnsemble) -> dict[Disk, str]:
    """Return the value of ``--keep`` for each disk, and for each copy that has data."""
    names = {disk: str(sid) for sid, disk in ensemble.disks.items()}
    for sid, disk in ensemble.found.items():
        if disk.last_zxid and not ensemble.disks[sid].is_as_found:
            names[disk] = f"{sid} (as found)"
    counts = Counter[str]()
    for copy, folder in ensemble.copies.items():
        if copy.last_zxid:
            name = f"{copy.server}:{name_folder(ensemble.recording.redact_file_path(folder))}"
            counts[name] += 1
            names[copy] = name if counts[name] == 1 else f"{name}@{counts[name]}"
    return names


def _find_usable(ensemble: StoppedEnsemble, folder: Disk) -> Disk:
    """Return the disk that ``--keep`` would give every server, or else the folder as it is."""
    disk = (
        ensemble.unmarked.get(folder)
        or folder.repaired
        or read_intact_part(ensemble.reader, folder)
        or folder
    )
    return replace(disk, kind=DiskKind.RESTORED) if folder in ensemble.copies and disk.is_sound else disk


def _describe(ensemble: StoppedEnsemble, folder: Disk, disk: Disk, rebuilt: RebuiltTree) -> InventoryRow:
    """Return the facts about a folder, of which ``disk`` is the usable form."""
    zxid, tree = disk.covered_or_logged_zxid, rebuilt.tree.packed
    if folder not in ensemble.copies and folder not in ensemble.disks.values():
        defect: Defect | None = Defect.REMOVED
    elif folder in ensemble.unmarked:
        defect = Defect.SUSPECTED_GAP
    elif disk.is_sound and not (folder.repaired or folder).is_sound:
        defect = Defect.DAMAGED_END
    else:
        defect = _find_defect(disk, rebuilt)
    row = InventoryRow((), folder.current_epoch, defect)
    if not disk.last_zxid:
        return row
    count = compute_node_count(len(tree), ensemble.recording.members.release)
    return replace(row, last_zxid=Hex(zxid), time=_find_time(disk, tree, zxid), znode_count=count)


def _find_defect(disk: Disk, rebuilt: RebuiltTree) -> Defect | None:
    if disk.kind in _DEFECTS:
        return _DEFECTS[disk.kind]
    if not disk.is_sound:
        return Defect.DAMAGED_TREE if disk.recovery.damage else Defect.INCOMPLETE
    if not disk.last_zxid:
        return Defect.EMPTY
    if rebuilt.mismatch:
        return Defect.FAILED_DIGEST
    return None if disk.runs else Defect.NO_LOG


def _find_time(disk: Disk, tree: Mapping[str, bytes], zxid: int) -> int | None:
    """Return the time of a transaction, from its record or from a znode that it has written."""
    if disk.has_record(zxid):
        return read_time(disk, zxid)
    stats = (unpack_node(node).stat for node in tree.values())
    return next((stat.mtime for stat in stats if stat.mzxid == zxid), None)


def _compare(ensemble: StoppedEnsemble, group: _Group, newest: _Group) -> InventoryRow:
    if group is newest or group.row.znode_count is None:
        return group.row
    paths: dict[tuple[bool, bool], list[str]] = defaultdict(list)
    for path in list_different_paths(group.tree, newest.tree):
        paths[path in group.tree, path in newest.tree].append(path)

    def summarize(selected: Sequence[str]) -> Paths:
        first = heapq.nsmallest(MAX_LISTED_DIFFERENCES, selected, key=lambda path: (path == "/", path))
        return Paths(len(selected), tuple(map(ensemble.recording.redact_znode_path, first)))

    return replace(
        group.row,
        compared_with=newest.row.names[0],
        extra=summarize(paths[True, False]),
        missing=summarize(paths[False, True]),
        changed=summarize(paths[True, True]),
    )


def count_znodes(disk: Disk, release: str) -> tuple[int, int]:
    """Return the ``Node count`` of a server on this disk, at first and after all that can expire has been deleted."""
    tree, lasting = disk.build_tree(), set[str]()
    # An ephemeral, container or TTL znode has an owner. The latter two last as long as one of their children.
    for own, node in tree.items():
        if not unpack_node(node).stat.ephemeral_owner:
            path = own
            while path not in lasting and path in tree:
                lasting.add(path)
                path = get_parent_path(path)
    return compute_node_count(len(tree), release), compute_node_count(len(lasting), release)
