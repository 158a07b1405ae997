"""Compares the tree that a real build of ZooKeeper loads from a disk with the one that it should load.

The paths, data, ACLs and Stats are compared. The build only loads snapshots and logs. The effect of epoch files,
misplaced files and corrupt files, and what a leader would add or truncate, are still predicted, for the build's release
or for ``--release``. A stored result, or a test generated from it, does not run the build again.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple, Protocol

from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import decode_txn, list_changed_paths
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.tree_diff import list_different_paths
from zabcheck.traces.readers.disks.log_index import read_segments
from zabcheck.traces.readers.disks.replica_tree import AclTable, unpack_node

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.disks.log_index import LogSegment

# The keys of zoo.cfg that affect loading. A build gets no others, because those name addresses, paths and classes.
LOAD_SETTINGS = (
    "snapshot.trust.empty",
    "extendedTypesEnabled",
    "emulate353TTLNodes",
    "digest.enabled",
    "closeSessionTxn.enabled",
    "serializeLastProcessedZxid.enabled",
    "jute.maxbuffer.extrasize",
)


@dataclass(frozen=True)
class LoadRequest:
    """The snapshots and logs of a server, and its `LOAD_SETTINGS`."""

    files: tuple[Source, ...]
    settings: tuple[tuple[str, str], ...]
    # Whether the files are known to be readable, so that only ``jute.maxbuffer`` can make a length unreasonable.
    is_intact: bool
    may_have_ttl: bool  # false if the session ids of server 255 would look like TTLs
    lacks_acl: bool  # see `SnapshotScan`
    server: int = field(compare=False)  # only for messages


class RejectedDiskError(Exception):
    """A build exits while it loads a disk, with the exception in this message."""


class RealBuild(Protocol):
    """A build of ZooKeeper that this machine can run."""

    name: str
    results: dict[LoadRequest, RealLoad]  # so that no disk is loaded twice

    def load(self, request: LoadRequest) -> AbstractContextManager[Source]:
        """Provide a snapshot of the loaded tree. Raise `RejectedDiskError`, or `UsageError` for any other failure."""


class RealLoad(NamedTuple):
    """The result of loading one disk."""

    error: str = ""
    zxid: int = 0
    wrong_paths: frozenset[str] = frozenset()
    # False if the snapshot is ahead of the log. The znodes that a leader's DIFF will change are then not compared.
    is_complete: bool = True


def compare_load(
    build: RealBuild,
    request: LoadRequest,
    expected: TreeInput,
    select_diff: Callable[[int, int], Sequence[LogSegment]],
) -> RealLoad:
    """Let a build load a disk. ``select_diff`` returns the other servers' transactions between two zxids."""
    table = AclTable()
    try:
        with build.load(request) as saved:
            ideal, loaded = build_trees(expected, TreeInput(saved), acl_table=table)
    except RejectedDiskError as error:
        return RealLoad(str(error))
    except UnreadableError as error:
        hint = "zabcheck cannot read the data of this build, so it cannot check a restart"
        raise UnreadableError(f"the tree of server {request.server}", None, str(error), hint=hint) from None
    zxid, tree = parse_zxid_from_name(saved.basename, "snapshot") or 0, loaded.tree.packed
    wrong = set(list_different_paths(ideal.tree.packed, tree, with_pzxid=True))
    if request.lacks_acl:
        wrong.update(path for path, node in tree.items() if not table.acls[unpack_node(node).acl_index])
    for _, payload in read_segments(
        select_diff(zxid, ideal.snapshot_end) if zxid < ideal.snapshot_end else ()
    ):
        for path in list_changed_paths(decode_txn(payload, "a transaction").effective_operations):
            wrong -= {path, get_parent_path(path)}
    return RealLoad("", zxid, frozenset(wrong), zxid >= ideal.snapshot_end)
