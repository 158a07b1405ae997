"""Applies `loader` to the files of one data directory. It reads them itself, because events do not carry znodes."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial, reduce
from itertools import chain, pairwise
from operator import or_
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.zxids import get_epoch
from zabcheck.model.zookeeper.catalog.versions import NUMBERED_RELEASES
from zabcheck.traces.disks.equal_records import replays_reused_zxid
from zabcheck.traces.disks.loader import Replay, get_loader, list_possible_orphans, may_load_wrongly
from zabcheck.traces.disks.own_tree import TreeInput, build_trees
from zabcheck.traces.disks.real_loads import LOAD_SETTINGS, LoadRequest, compare_load
from zabcheck.traces.disks.record_types import list_unapplied_changes
from zabcheck.traces.disks.replay_plan import find_segments
from zabcheck.traces.disks.replica_rebuild import starts_at_empty_tree
from zabcheck.traces.disks.tree_diff import list_different_paths
from zabcheck.traces.readers.disks.data_dir import sort_by_zxid
from zabcheck.traces.readers.disks.log_index import select_segments
from zabcheck.traces.readers.disks.replica_tree import AclTable
from zabcheck.traces.results.recovery import LoadFaults

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.disks.loader import Loader
    from zabcheck.traces.disks.real_loads import RealBuild, RealLoad
    from zabcheck.traces.history.data_directory import DataDirectory
    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.readers.disks.log_index import LogRun, LogSegment

# The damage of a restart shows in the snapshot after it. Each comparison may read two snapshots in Python.
MAX_EARLIER_SNAPSHOTS = 10
# Reading an ACL can only stop a replay, so the loaders that do not read any cover all damage.
STARTING_LOADERS = {
    loader._replace(reads_acls=False) for loader in map(get_loader, NUMBERED_RELEASES) if loader
}


class DirectoryLoads:
    """The trees that a server builds from each of its valid snapshots, which are given by zxid, and its logs.

    ``peers`` has the files of the other servers. Their logs show what a leader may add to this log, or truncate.
    """

    def __init__(
        self, files: Sequence[Source], peers: Iterable[Sequence[Source]], recording: OpenRecording
    ) -> None:
        self._snapshots = sort_by_zxid(files, "snapshot")
        self._logs, *self._peer_logs = (
            [log for _, log in sort_by_zxid(each, "log")] for each in (files, *peers)
        )
        self._scan, self._redact = recording.scan_snapshot, recording.redact_znode_path
        self._recording = recording
        self._replays: dict[int, Replay | None] = {}
        self.find_unapplied = cache(self._find_unapplied)

    def _find(self, zxid: int) -> Source:
        copies = [source for each, source in self._snapshots if each == zxid]
        return max(reversed(copies), key=lambda source: self._scan(source).damage is None)

    def _list_peer_runs(self, after: int, until: int | None = None) -> list[list[LogRun]]:
        return [[each.run for each in select_segments(logs, after, until)] for logs in self._peer_logs]

    def _select_with_diff(self, start: int, until: int | None = None) -> list[LogSegment]:
        """Return the log after ``start``, followed by the rest of its last epoch from the other servers."""
        own = select_segments(self._logs, start, until)
        last = own[-1].last if own else start
        runs = [] if last == until else list(chain(*self._list_peer_runs(last, until)))
        end = max(last, _find_end(runs, last))
        return own + (find_segments(last + 1, min(end, until or end), runs) or [])

    def has_reused_zxid(self) -> bool:
        """Return whether the logs have different records with one zxid."""
        return replays_reused_zxid([each.run for each in select_segments(self._logs, 0)], 0)

    def _is_suspect(self, zxid: int) -> bool:
        return may_load_wrongly(self._scan(self._find(zxid)), partial(self._select_with_diff, zxid))

    def _read_replay(self, zxid: int) -> Replay | None:
        """Return the replay on a snapshot, with a DIFF if the log ends too early, unless it cannot go wrong."""
        if zxid not in self._replays:
            replay = None
            if self._is_suspect(zxid):
                replay = Replay(self._find(zxid), select_segments(self._logs, zxid))
                if self._peer_logs and (
                    not replay.covers_snapshot or None in replay.build_ideal_acls().values()
                ):
                    replay = Replay(self._find(zxid), self._select_with_diff(zxid))
            self._replays[zxid] = replay
        return self._replays[zxid]

    def predict(self, zxid: int, loader: Loader | None, *, may_truncate: bool = False) -> LoadFaults:
        """Return the faults of the tree that ``loader`` builds from a snapshot, and perhaps after a TRUNC."""
        if not (loader and (replay := self._read_replay(zxid))):
            return LoadFaults()
        ends = {replay.last_zxid}
        if may_truncate:
            # A leader has at least what a majority has.
            others = (_find_end(runs, replay.last_zxid) for runs in self._list_peer_runs(zxid))
            highest = sorted((replay.last_zxid, *others), reverse=True)[: (len(self._peer_logs) + 1) // 2 + 1]
            ends.update(
                end for end in highest if replay.has_digest and replay.end_zxid <= end < replay.last_zxid
            )
        faults = reduce(or_, (replay.predict(loader, end) for end in sorted(ends)))
        return faults.map_paths(self._redact)

    def _find_unapplied(self, zxid: int, release: str, *, may_catch_up: bool) -> LoadFaults:
        """Return the changes after a snapshot that a release omits: in the log, and perhaps in a leader's DIFF."""

        def list_segments() -> Iterator[LogSegment]:
            yield from (own := select_segments(self._logs, zxid))
            for logs in self._peer_logs if may_catch_up else ():
                yield from select_segments(logs, own[-1].last if own else zxid)

        changes = {*list_unapplied_changes(list_segments, release)}
        if changes and self._has_captured(zxid, {each for each, _ in changes}):
            return LoadFaults()
        return LoadFaults(unapplied=tuple(sorted({path for _, path in changes}))).map_paths(self._redact)

    def _has_captured(self, zxid: int, omitted: Collection[int]) -> bool:
        """Return whether a fuzzy snapshot already has these later transactions, so that a replay may omit them."""
        if zxid not in dict(self._snapshots):
            return False
        snapshot, segments = self._find(zxid), select_segments(self._logs, zxid)
        end = self._scan(snapshot).trailer.digest_zxid
        if not (segments and max(omitted) <= min(end or segments[-1].last, segments[-1].last)):
            return False
        with suppress(UnreadableError):
            ideal, actual = build_trees(
                TreeInput(snapshot, segments), TreeInput(snapshot, list(_omit(segments, omitted)))
            )
            return not any(list_different_paths(ideal.tree.packed, actual.tree.packed))
        return False

    def find_stored_faults(self, zxids: Sequence[int], is_complete_from: Callable[[int], bool]) -> LoadFaults:
        """Return the damage that an earlier replay has left in the last of these snapshots, for any loader.

        ``is_complete_from`` tells whether the logs have every transaction after a snapshot.
        """
        replay, faults = self._read_replay(zxids[-1]), LoadFaults()
        if replay and replay.has_digest and replay.covers_snapshot and is_complete_from(zxids[-1]):
            without_acl = (path for path, acl in replay.build_ideal_acls().items() if acl is None)
            faults = LoadFaults(unreadable=tuple(sorted(without_acl)))
        zxids = zxids[-MAX_EARLIER_SNAPSHOTS - 1 :]
        # A snapshot ends before the next one starts.
        for (older, later), end in zip(pairwise(zxids), (*zxids[2:], None), strict=False):
            # The first comparison replays little, and nearly always suffices.
            if (
                self._is_suspect(older)
                and is_complete_from(older)
                and self._find_inherited(older, later, end)
            ):
                faults |= self._find_inherited(older, zxids[-1], None)
        return faults.map_paths(self._redact)

    def _read_until(self, zxid: int, until: int | None, watched: Collection[str] = ()) -> Replay:
        return Replay(self._find(zxid), select_segments(self._logs, zxid, until), watched)

    def _find_inherited(self, older: int, later: int, until: int | None) -> LoadFaults:
        """Return the znodes that some loader gets wrong on one snapshot, and that are wrong in a later one."""
        first = self._read_until(older, until)
        predicted = reduce(or_, map(first.predict, STARTING_LOADERS))
        suspects = sorted({*predicted.unlisted, *predicted.unreadable, *predicted.wrong_acl})
        if not suspects or not (second := self._read_until(later, until, suspects)).covers_snapshot:
            return LoadFaults()
        expected, actual = first.build_ideal_acls(), second.build_ideal_acls()
        changed = [
            path for path in suspects if path in actual and expected.get(path) not in (None, actual[path])
        ]
        return LoadFaults(
            unlisted=tuple(path for path in predicted.unlisted if path not in actual),
            unreadable=tuple(path for path in changed if actual[path] is None),
            wrong_acl=tuple(path for path in changed if actual[path] is not None),
        )

    def find_snap_losses(self, start: int, zxids: Sequence[int]) -> LoadFaults:
        """Return the znodes that the last of these snapshots lacks, since a SNAP that began at ``start``.

        A learner replays the leader's transactions on the received tree before it writes a snapshot, and does not log
        them. So only the other servers' logs show the cause.
        """
        end = next((zxid for zxid in zxids if zxid >= start), start)
        if end == start:
            return LoadFaults()
        runs = list(chain(*self._list_peer_runs(start)))
        if not list_possible_orphans(find_segments(start + 1, end, runs) or [], end):
            return LoadFaults()
        own = select_segments(self._logs, end)
        last = max([zxids[-1], *(each.last for each in own)])
        segments = find_segments(start + 1, last, [*(each.run for each in own), *runs]) or []
        orphans = list_possible_orphans(segments, end)
        replay = self._read_until(zxids[-1], None, orphans)
        lost = orphans - replay.build_ideal_acls().keys() if replay.covers_snapshot else ()
        return LoadFaults(unlisted=tuple(sorted(lost))).map_paths(self._redact)

    def find_stored_omissions(self, older: int, newest: int, release: str) -> LoadFaults:
        """Return the changes after one snapshot that a release omits, if a later snapshot lacks them too."""
        changes = list_unapplied_changes(partial(select_segments, self._logs, older, newest), release)
        if omitted := {path for _, path in changes}:
            omitted &= self.compare_snapshots(older, newest) or set()
        return LoadFaults(unapplied=tuple(sorted(omitted))).map_paths(self._redact)

    def compare_snapshots(self, *zxids: int) -> set[str] | None:
        """Return the znodes in which ideal replays on two snapshots differ, or ``None`` if a file is unreadable."""
        with suppress(UnreadableError):
            one, other = build_trees(
                *(TreeInput(self._find(zxid), self._select_with_diff(zxid)) for zxid in zxids)
            )
            return {*list_different_paths(one.tree.packed, other.tree.packed)}
        return None

    def predict_alone(self, zxid: int, loader: Loader | None) -> LoadFaults:
        """Return the faults of the replay before a leader adds or truncates anything."""
        if not (loader and self._is_suspect(zxid)):
            return LoadFaults()
        return self._read_until(zxid, None).predict(loader).map_paths(self._redact)

    @property
    def needs_snapshot(self) -> bool:
        return bool(self._logs) and not starts_at_empty_tree(self._logs[0], AclTable())

    def load_with(self, build: RealBuild, server: int, directory: DataDirectory) -> RealLoad:
        """Let a build load those of the files that ``directory`` has, with the settings of ``server``."""
        recording, newest = self._recording, directory.newest_valid_snapshot
        names = {*(each.name for each in directory.snapshots), *(each.name for each in directory.logs)}
        logs = [log for log in self._logs if log.basename in names]
        start = newest.event.zxid if newest else 0
        snapshot = self._find(start) if newest else None
        own = recording.files.settings.list_for(server)
        request = LoadRequest(
            (*(source for _, source in self._snapshots if source.basename in names), *logs),
            tuple((key, each[key]) for each in own[:1] for key in LOAD_SETTINGS if key in each),
            is_intact=all(
                each.event.fault in (None, "unfinished")
                for each in directory.snapshots
                if each.event.zxid > start
            ),
            may_have_ttl=all(sid & 0xFF != 0xFF for sid in recording.members.sids),
            lacks_acl=bool(snapshot and self._scan(snapshot).lacks_acl),
            server=server,
        )
        if request not in build.results:
            expected = TreeInput(snapshot, list(_skip_repeats(select_segments(logs, start))))
            build.results[request] = compare_load(build, request, expected, self._select_with_diff)
        return build.results[request]


def _skip_repeats(segments: Iterable[LogSegment]) -> Iterator[LogSegment]:
    """Yield each transaction once, although a log may repeat some."""
    highest = 0
    for each in segments:
        if each.last > highest:
            yield each._replace(first=max(each.first, highest + 1))
            highest = each.last


def _omit(segments: Iterable[LogSegment], zxids: Collection[int]) -> Iterator[LogSegment]:
    """Yield the parts of the segments between these transactions."""
    for each in segments:
        bounds = (
            each.first - 1,
            *sorted(zxid for zxid in zxids if each.first <= zxid <= each.last),
            each.last + 1,
        )
        yield from (
            each._replace(first=low + 1, last=high - 1) for low, high in pairwise(bounds) if high - low > 1
        )


def _find_end(runs: Iterable[LogRun], zxid: int) -> int:
    """Return the last zxid of the runs in the epoch of ``zxid``, or 0."""
    return max((run.last for run in runs if get_epoch(run.last) == get_epoch(zxid)), default=0)


def open_directory(server: int, files: Sequence[Source], recording: OpenRecording) -> DirectoryLoads:
    """Return the loads of a server on ``files``, beside the other servers' final disks."""
    peers = (each for sid, each in recording.list_final_disks().items() if sid != server)
    return DirectoryLoads(files, peers, recording)
