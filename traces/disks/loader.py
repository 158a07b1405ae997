"""Predicts where ZooKeeper's replay of a log on a fuzzy snapshot builds a wrong tree.

zabcheck's own replays are ideal: they say what the tree should be. This module follows the parts of ``DataTree`` and
``ReferenceCountedACLCache`` that can make the real tree differ, which are the node map, the lists of children, and the
reference counts of the ACL keys. The defects need one of two things, so most snapshots need no replay:

* A znode has a key that the snapshot's ACL table lacks, because the table is written first. Otherwise no count is ever
  too low, and no key changes its meaning.
* Replay deletes a znode that has children in the snapshot. Those stay in the node map as *orphans*. Both the parent
  and the children were then created after that deletion, while the snapshot was being written.

For example, if a client deletes ``/a`` and then creates ``/a`` and ``/a/c`` during a snapshot, 3.9.5 unlinks ``/a/c``.
The prediction omits ZOOKEEPER-3145, in which replaying a ``closeSession`` can leave a wrong Stat, data or ACL.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.data_tree import OPEN_ACL_KEY, OPEN_ACL_UNSAFE
from zabcheck.formats.disk.snapshot import STAT, StatPersisted, open_snapshot
from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.transactions import (
    CloseSessionTxn,
    CreateTxn,
    DeleteTxn,
    MultiTxn,
    SetAclTxn,
    SetDataTxn,
    decode_txn,
    get_type_name,
)
from zabcheck.formats.zxids import parse_zxid_from_name
from zabcheck.model.zookeeper.catalog.unmodeled_bugs import BREAKS_ACL, FAILS_ON_ACL, OMITS_ACL, UNLINKS_ZNODE
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.traces.readers.disks.log_index import PROGRESS_INTERVAL, read_segments
from zabcheck.traces.readers.supervision import report_progress
from zabcheck.traces.results.recovery import LoadFaults

if TYPE_CHECKING:
    from zabcheck.formats.jute import Acl
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.readers.disks.data_dir import SnapshotScan
    from zabcheck.traces.readers.disks.log_index import LogSegment


class Loader(NamedTuple):
    """The ways in which the releases differ in replay."""

    # A create looks for the znode in the node map, not among the parent's children, and sets the key of one it finds.
    finds_orphans: bool
    # Changes read the ACLs of the znode and its parent, to trigger watches.
    reads_acls: bool
    # The table drops an ACL whose reference count reaches 0.
    drops_acls: bool
    # A create adds its ACL to the table even if the znode exists.
    adds_acl_first: bool


def get_loader(release: str, *, reads_acls: bool = False) -> Loader | None:
    """Return the loader of a release, whose only backport may be ``reads_acls``; ``None`` for an ideal one."""
    if release == FIXED:
        return None
    unlinks, fails, breaks, omits = (
        is_in_ranges(release, bug.affects) for bug in (UNLINKS_ZNODE, FAILS_ON_ACL, BREAKS_ACL, OMITS_ACL)
    )
    return Loader(unlinks, fails or reads_acls, breaks, not omits)


def may_load_wrongly(scan: SnapshotScan, select_until: Callable[[int], Sequence[LogSegment]]) -> bool:
    """Return whether an ACL is missing, or the log after the snapshot deletes a znode with the path of a new parent."""
    if scan.lacks_acl or not scan.new_parents:
        return scan.lacks_acl
    steps = _read_steps(select_until(max(scan.new_parents.values())))
    return any(step.kind is DeleteTxn and step.path in scan.new_parents for step in steps)


def list_possible_orphans(segments: Sequence[LogSegment], end: int) -> set[str]:
    """Return the znodes that a snapshot from the start of ``segments`` to ``end`` may cause replay to unlink."""
    deleted: set[str] = set()
    orphans: set[str] = set()
    for step in _read_steps(segments):
        if step.kind is DeleteTxn:
            orphans.discard(step.path)
            deleted.update([step.path] * (step.zxid <= end))
        elif step.kind is CreateTxn and (parent := _get_parent(step.path)):
            orphans.update([step.path] * (parent in orphans or (step.zxid <= end and parent in deleted)))
    return orphans


class _Step(NamedTuple):
    """An operation in the log, without its data."""

    zxid: int
    kind: type
    path: str = ""  # empty for the root, as in a snapshot
    acl: tuple[Acl, ...] = ()
    session: int = 0  # that owns the new znode, or that closes
    is_plain_create: bool = False  # only this type raises the parent's cversion although the znode exists


def _read_steps(segments: Sequence[LogSegment]) -> Iterator[_Step]:
    """Yield the operations that take effect, and at least one step for each transaction."""
    acls: dict[tuple[Acl, ...], tuple[Acl, ...]] = {}
    with suppress(UnreadableError):  # the prediction for the log's damage has precedence
        for count, (zxid, payload) in enumerate(read_segments(segments)):
            if count % PROGRESS_INTERVAL == 0:
                report_progress(f"predicting a replay, {count:,} transactions")
            txn = decode_txn(payload, "a transaction")
            typed = txn.body.operations if isinstance(txn.body, MultiTxn) else ((txn.type, txn.body),)
            for code, part in typed if txn.effective_operations else ((txn.type, None),):
                if isinstance(part, CloseSessionTxn):
                    yield from (_Step(zxid, DeleteTxn, path) for path in part.paths or ())
                    yield _Step(zxid, CloseSessionTxn, session=txn.session)
                elif isinstance(part, CreateTxn | SetAclTxn):
                    owner = txn.session if isinstance(part, CreateTxn) and part.ephemeral else 0
                    acl = acls.setdefault(part.acl, part.acl)
                    yield _Step(
                        zxid, type(part), part.path.rstrip("/"), acl, owner, get_type_name(code) == "create"
                    )
                else:
                    yield _Step(zxid, type(part), getattr(part, "path", "").rstrip("/"))


def _get_parent(path: str) -> str:
    return path.rpartition("/")[0]


class Replay:
    """A snapshot and the transactions after it.

    It keeps only the znodes that the log changes, that may be faulty, or that are ``watched``.
    """

    def __init__(
        self, snapshot: Source, segments: Sequence[LogSegment], watched: Collection[str] = ()
    ) -> None:
        self.steps = list(_read_steps(segments))
        # No step creates or deletes a parent outside this set, so each of those exists throughout.
        self.named = {
            *watched,
            *(path for step in self.steps for path in (step.path, _get_parent(step.path))),
        }
        # By path: the ACL key and the ephemeral owner.
        self.znodes: dict[str, tuple[int, int]] = {}
        self.reference_counts: Counter[int] = Counter()
        closed = {step.session for step in self.steps if step.kind is CloseSessionTxn}
        reader = open_snapshot(snapshot)
        reader.on_refill = lambda: report_progress("predicting a replay")
        start = end = parse_zxid_from_name(snapshot.basename, "snapshot") or 0
        for encoded, _, tail in reader.read_encoded():
            path, key = encoded.decode("utf-8", "replace"), int.from_bytes(tail[:8], signed=True)
            stat = StatPersisted._make(STAT.unpack_from(tail, 8))
            self.reference_counts[key] += 1
            end = max(end, stat.mzxid, stat.pzxid)
            is_known = key == OPEN_ACL_KEY or key in reader.acls
            if path in self.named or not is_known or stat.czxid > start or stat.ephemeral_owner in closed:
                self.znodes[path] = key, stat.ephemeral_owner
        self.acls = reader.acls
        self.last_zxid = self.steps[-1].zxid if self.steps else start
        # The last transaction that the snapshot is known to reflect. Without a digest, a setACL leaves no zxid.
        self.end_zxid = max(end, reader.trailer.digest_zxid or 0)
        self.has_digest = reader.trailer.digest_zxid is not None

    @property
    def covers_snapshot(self) -> bool:
        """False if the log was copied too early, or the server applied commits that it had not logged yet."""
        return self.last_zxid >= self.end_zxid

    def predict(self, loader: Loader, until: int | None = None) -> LoadFaults:
        """Return the faults of the tree that ``loader`` builds, with the transactions up to ``until``."""
        try:
            return _Tree(self, loader, until).find_faults()
        except _MissingAclError as error:
            return LoadFaults(failed_at=error.args[0] or "/")

    def build_ideal_acls(self) -> dict[str, tuple[Acl, ...] | None]:
        """Return the ACL that each znode should have after replay, or ``None`` if neither file has that."""
        loader = Loader(finds_orphans=False, reads_acls=False, drops_acls=False, adds_acl_first=True)
        znodes = _Tree(self, loader).znodes
        return {path or "/": znode.ideal_acl for path, znode in znodes.items()}


class _MissingAclError(Exception):
    """Replay has read the ACL of this path, and the table lacks it."""


@dataclass(slots=True)
class _Znode:
    key: int
    ideal_acl: tuple[Acl, ...] | None
    owner: int
    children: set[str] = field(default_factory=set)
    has_low_cversion: bool = False


class _Tree:
    """The node map and the ACL table of a ``DataTree`` after a replay."""

    def __init__(self, replay: Replay, loader: Loader, until: int | None = None) -> None:
        self._loader, self._named = loader, replay.named
        counts = self._counts = Counter({key: replay.reference_counts[key] for key in replay.acls})
        # New keys follow the highest in the table, so they may equal one that a znode has and the table lacks.
        self._last_key = max(replay.acls, default=0)
        self._acls = {key: acl for key, acl in replay.acls.items() if counts[key] or not loader.drops_acls}
        self._keys = {acl: key for key, acl in self._acls.items()}
        self._orphans: set[str] = set()
        self._ephemerals: dict[int, set[str]] = {}
        self.znodes: dict[str, _Znode] = {}
        for path, (key, owner) in replay.znodes.items():
            self._add(path, _Znode(key, self._look_up(key), owner))
        for step in replay.steps:
            if until is None or step.zxid <= until:
                self._apply(step)

    def _apply(self, step: _Step) -> None:
        znode = self.znodes.get(step.path)
        if step.kind is CreateTxn:
            self._create(step, znode)
        elif step.kind is DeleteTxn:
            self._delete(step.path)
        elif step.kind is CloseSessionTxn:
            for path in sorted(self._ephemerals.pop(step.session, ())):
                self._delete(path)
        elif step.kind is SetDataTxn:
            self._read_acl(step.path)
        elif step.kind is SetAclTxn and znode:
            self._release(znode.key)
            znode.key, znode.ideal_acl = self._acquire(step.acl), step.acl

    def _create(self, step: _Step, existing: _Znode | None) -> None:
        if not self._has_parent(step.path):
            return
        self._read_acl(_get_parent(step.path))
        if parent := self.znodes.get(_get_parent(step.path)):
            is_skipped = step.path in self._orphans and self._loader.finds_orphans
            parent.has_low_cversion = is_skipped and not step.is_plain_create
        if existing is None or (step.path in self._orphans and not self._loader.finds_orphans):
            self._orphans.discard(step.path)
            self._orphans.update(existing.children if existing else ())
            self._add(step.path, _Znode(self._acquire(step.acl), step.acl, step.session))
            return
        existing.ideal_acl = step.acl
        if self._loader.adds_acl_first:
            key = self._acquire(step.acl)
            existing.key = key if self._loader.finds_orphans else existing.key

    def _add(self, path: str, znode: _Znode) -> None:
        if path and (parent := self.znodes.get(_get_parent(path))):
            parent.children.add(path)
        if znode.owner:
            self._ephemerals.setdefault(znode.owner, set()).add(path)
        self.znodes[path] = znode

    def _delete(self, path: str) -> None:
        if path not in self.znodes or not self._has_parent(path):
            return
        self._read_acl(path)
        znode = self.znodes.pop(path)
        self._release(znode.key)
        self._read_acl(_get_parent(path))
        if parent := self.znodes.get(_get_parent(path)):
            parent.children.discard(path)
        self._ephemerals.get(znode.owner, set()).discard(path)
        self._orphans.discard(path)
        self._orphans.update(znode.children)

    def _has_parent(self, path: str) -> bool:
        parent = _get_parent(path)
        return parent in self.znodes or parent not in self._named

    def _look_up(self, key: int) -> tuple[Acl, ...] | None:
        return OPEN_ACL_UNSAFE if key == OPEN_ACL_KEY else self._acls.get(key)

    def _read_acl(self, path: str) -> None:
        if self._loader.reads_acls and path in self.znodes and self._look_up(self.znodes[path].key) is None:
            raise _MissingAclError(path)

    def _acquire(self, acl: tuple[Acl, ...]) -> int:
        if acl not in self._keys:
            self._last_key += 1
            self._keys[acl], self._acls[self._last_key] = self._last_key, acl
        self._counts[self._keys[acl]] += 1
        return self._keys[acl]

    def _release(self, key: int) -> None:
        if key in self._acls and self._loader.drops_acls:
            self._counts[key] -= 1
            if self._counts[key] <= 0:
                self._keys.pop(self._acls.pop(key), None)

    def find_faults(self) -> LoadFaults:
        # With other loaders, an orphan remains only until the rest of the log arrives from the leader.
        unlisted = list(self._orphans) if self._loader.finds_orphans else []
        for path in unlisted:
            unlisted += self.znodes[path].children
        acls = {path: self._look_up(znode.key) for path, znode in self.znodes.items()}
        return LoadFaults(
            _sort_paths(unlisted),
            _sort_paths(path for path, acl in acls.items() if acl is None),
            _sort_paths(path for path, acl in acls.items() if acl not in (None, self.znodes[path].ideal_acl)),
            low_cversion=_sort_paths(path for path, znode in self.znodes.items() if znode.has_low_cversion),
        )


def _sort_paths(paths: Iterable[str]) -> tuple[str, ...]:
    return tuple(sorted(path or "/" for path in paths))
