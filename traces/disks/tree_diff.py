"""Lists the znodes in which rebuilt data trees differ."""

import heapq
from collections.abc import Callable, Iterator, Mapping
from itertools import filterfalse
from typing import NamedTuple

from zabcheck.formats.data_tree import QUOTA_ROOT, STATS_NODE
from zabcheck.traces.readers.disks.replica_tree import unpack_node
from zabcheck.traces.readers.supervision import report_progress
from zabcheck.traces.results.replicas import PathDifference

MAX_LISTED_DIFFERENCES = 1000
# In znodes.
PROGRESS_INTERVAL = 16_384

# In the order of `_extract_fields`. The pzxid is left to the digest, because before ZOOKEEPER-3145 it cannot be
# recovered from a fuzzy snapshot.
FIELD_NAMES = (
    "data",
    "acl",
    "czxid",
    "mzxid",
    "ctime",
    "mtime",
    "version",
    "cversion",
    "aversion",
    "ephemeralOwner",
)


class TreeDiff(NamedTuple):
    """See the fields of the same names in `ReplicaComparison`."""

    difference_count: int
    differences: tuple[PathDifference, ...]
    odd_servers: tuple[int, ...]
    paths: set[str]  # all that differ
    groups: list[list[int]]  # the servers with equal trees


def diff_trees(trees: Mapping[int, Mapping[str, bytes]], report: Callable[[int], None]) -> TreeDiff:
    """Compare the `ReplicaTree.packed` of each server. ``report`` is called periodically with a count of znodes."""
    paths = set()
    # Two servers have the same class if they agree on all paths so far.
    classes = dict.fromkeys(trees, 0)
    known_partitions: set[tuple[int, ...]] = set()
    for path in _find_unequal_entries(list(trees.values()), report):
        copies = [_extract_fields(path, tree.get(path)) for tree in trees.values()]
        if not any(partition := tuple(map(copies.index, copies))):
            continue
        paths.add(path)
        if partition not in known_partitions:
            known_partitions.add(partition)
            refined = list(zip(classes.values(), partition, strict=True))
            classes = dict(zip(trees, map(refined.index, refined), strict=True))
    members = list(classes.values())
    majority = next((label for label in members if 2 * members.count(label) > len(members)), None)
    listed = heapq.nsmallest(
        MAX_LISTED_DIFFERENCES, paths, key=lambda path: (path == "/", path.count("/"), path)
    )
    return TreeDiff(
        len(paths),
        tuple(build_difference(path, trees) for path in listed),
        () if majority is None else tuple(server for server, label in classes.items() if label != majority),
        paths,
        [[server for server in classes if classes[server] == label] for label in dict.fromkeys(members)],
    )


def list_different_paths(
    one: Mapping[str, bytes], other: Mapping[str, bytes], *, with_pzxid: bool = False
) -> Iterator[str]:
    """Yield all znodes in which two trees differ."""
    for path in _find_unequal_entries([one, other], lambda _: report_progress("comparing two trees")):
        if _extract_fields(path, one.get(path)) != _extract_fields(path, other.get(path)) or (
            with_pzxid and unpack_node(one[path]).stat.pzxid != unpack_node(other[path]).stat.pzxid
        ):
            yield path


def _find_unequal_entries(trees: list[Mapping[str, bytes]], report: Callable[[int], None]) -> Iterator[str]:
    """Yield, once each, the paths whose packed entries are not the same in all trees."""
    distinct = [tree for index, tree in enumerate(trees) if tree not in trees[:index]]
    seen: set[str] = set()
    for other in distinct[1:]:
        for count, (path, entry) in enumerate(distinct[0].items()):
            if count % PROGRESS_INTERVAL == 0:
                report(count)
            if other.get(path) != entry and path not in seen:
                seen.add(path)
                yield path
        for path in filterfalse(distinct[0].__contains__, other):
            if path not in seen:
                seen.add(path)
                yield path


def _extract_fields(path: str, packed: bytes | None) -> tuple[object, ...] | None:
    """Return the values of `FIELD_NAMES`, or ``None`` for a missing znode."""
    if packed is None:
        return None
    stat, data_summary, acl_index = unpack_node(packed)
    # Each server computes the usage of a quota itself, without a transaction.
    is_quota_usage = path.startswith(QUOTA_ROOT) and path.endswith(STATS_NODE)
    return (None if is_quota_usage else data_summary, acl_index, *stat[:-1])


def build_difference(path: str, trees: Mapping[int, Mapping[str, bytes]]) -> PathDifference:
    servers_by_copy: dict[tuple[object, ...], list[int]] = {}
    for server, tree in trees.items():
        if (copy := _extract_fields(path, tree.get(path))) is not None:
            servers_by_copy.setdefault(copy, []).append(server)
    return PathDifference(
        path,
        missing_on=tuple(server for server, tree in trees.items() if path not in tree),
        groups=tuple(sorted(map(tuple, servers_by_copy.values()), key=len, reverse=True)),
        fields=tuple(
            name for name, *values in zip(FIELD_NAMES, *servers_by_copy, strict=True) if len(set(values)) > 1
        ),
    )
