"""Schedules of writes during a snapshot, and the data directories that they leave.

The model writes a snapshot in one step, so it cannot order these. Every release writes the same files for them, and
the bugs are in the replay, so a build only has to load the files.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, ClassVar
from zlib import adler32

from zabcheck.conformance.builds.result import EvidenceKind
from zabcheck.formats import jute
from zabcheck.formats.data_tree import OPEN_ACL_KEY, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, BaseDataTree
from zabcheck.formats.disk import snapshot, transaction_log
from zabcheck.formats.transactions import (
    TXN_HEADER,
    CreateTxn,
    DeleteTxn,
    SetAclTxn,
    SetDataTxn,
    encode_body,
)
from zabcheck.model.zookeeper.catalog.unmodeled_bugs import BREAKS_ACL, FAILS_ON_ACL, UNLINKS_ZNODE

if TYPE_CHECKING:
    from pathlib import Path

Write = CreateTxn | DeleteTxn | SetDataTxn | SetAclTxn
TXN_TYPES = {CreateTxn: 1, DeleteTxn: 2, SetDataTxn: 5, SetAclTxn: 7}
# Anyone may read and administer. No znode has this ACL when the snapshot starts.
NEW_ACL = (jute.Acl(17, "world", "anyone"),)
# A server numbers ACLs in the order of their first use. These two are in use throughout, and so keep their keys.
ACL_TABLE: dict[tuple[jute.Acl, ...], int] = {READ_ACL_UNSAFE: 1, OPEN_ACL_UNSAFE: 2}
# The first writes of every schedule.
SETUP = (SetAclTxn("/", OPEN_ACL_UNSAFE, 1), CreateTxn("/a", b"", OPEN_ACL_UNSAFE, parent_cversion=1))
CREATE_CHILD = CreateTxn("/a/c", b"", OPEN_ACL_UNSAFE, parent_cversion=1)


@dataclass(frozen=True)
class SnapshotSchedule:
    """Writes that a standalone server applies while it takes a snapshot, and the symptom of loading the result."""

    bug: str
    variant: str
    summary: str
    symptom: EvidenceKind
    # The writes before the snapshot starts.
    setup: tuple[Write, ...]
    # The snapshot writes its ACL table and these znodes before `trigger`, and the other znodes afterwards.
    written_first: tuple[str, ...]
    trigger: tuple[Write, ...]
    # The steps that the build executes under the debugger.
    steps: ClassVar[tuple[str, ...]] = ()

    def build_tree(self, count: int | None = None) -> BaseDataTree:
        """Return the live tree after the first ``count`` writes, or after all."""
        tree = BaseDataTree()
        for zxid, write in enumerate((*self.setup, *self.trigger)[:count], 1):
            match write:
                case CreateTxn():
                    tree.create(write.path, write.data, write.acl, 0, write.parent_cversion, zxid, 0)
                case DeleteTxn():
                    tree.delete(write.path, zxid)
                case SetDataTxn():
                    tree.set_data(write.path, write.data, write.version, zxid, 0)
                case SetAclTxn():
                    tree.set_acl(write.path, write.acl, write.version)
        return tree

    def write_files(self, directory: Path) -> None:
        """Write the snapshot and the transaction log into the new ``version-2`` directory ``directory``."""
        directory.mkdir()
        (directory / f"snapshot.{len(self.setup):x}").write_bytes(self._encode_snapshot())
        log = transaction_log.HEADER_BYTES
        for zxid, write in enumerate((*self.setup, *self.trigger), 1):
            kind = TXN_TYPES[type(write)]
            log += transaction_log.encode_record(
                TXN_HEADER.pack(1, 0, zxid, 0, kind) + encode_body(kind, write)
            )
        (directory / "log.1").write_bytes(log)

    def _encode_snapshot(self) -> bytes:
        before, after = self.build_tree(len(self.setup)).nodes, self.build_tree().nodes
        keys = ACL_TABLE | {NEW_ACL: len(ACL_TABLE) + 1}
        content = snapshot.HEADER_BYTES + snapshot.encode_sessions({})
        content += jute.encode_vector([snapshot.encode_acl_entry(key, acl) for acl, key in ACL_TABLE.items()])
        for path in sorted(after):
            node = (before if path in self.written_first else after)[path]
            key = OPEN_ACL_KEY if path in ("/zookeeper", "/zookeeper/quota") else keys[node.acl]
            content += snapshot.encode_node(
                snapshot.SnapshotNode(path.rstrip("/"), node.data, key, node.stat)
            )
        content += snapshot.END_OF_NODES
        return content + snapshot.encode_seal(adler32(content))


SNAPSHOT_SCHEDULES = (
    SnapshotSchedule(
        UNLINKS_ZNODE.name,
        "recreated-parent",
        "After a snapshot starts and before it reaches /a, a client deletes /a, creates it again and creates /a/c. "
        "A server then loads the snapshot and the log.",
        EvidenceKind.ZNODE_UNLISTED,
        SETUP,
        ("/",),
        (DeleteTxn("/a"), CreateTxn("/a", b"", OPEN_ACL_UNSAFE, parent_cversion=2), CREATE_CHILD),
    ),
    SnapshotSchedule(
        FAILS_ON_ACL.name,
        "write-before-acl",
        "After a snapshot has written its ACLs and before it reaches /a, a client sets the data of /a and gives it a "
        "new ACL. A server then loads the snapshot and the log.",
        EvidenceKind.CANNOT_START,
        SETUP,
        ("/",),
        (SetDataTxn("/a", b"new", 1), SetAclTxn("/a", NEW_ACL, 1)),
    ),
    SnapshotSchedule(
        BREAKS_ACL.name,
        "shared-acl",
        "After a snapshot has written /a and before it reaches /a/c, a client gives both the same new ACL. A server "
        "then loads the snapshot and the log.",
        EvidenceKind.ZNODE_UNREADABLE,
        (*SETUP, CREATE_CHILD),
        ("/", "/a"),
        (SetAclTxn("/a", NEW_ACL, 1), SetAclTxn("/a/c", NEW_ACL, 1)),
    ),
)
