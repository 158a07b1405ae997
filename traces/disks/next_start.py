"""Predicts a server's next start from all evidence on it: its files, its release and its log.

`recovery` follows ZooKeeper's procedure on the summaries of the files, and `loader` its replay on the znodes. This
module applies both for the server's build, and finds the files without which the start is correct.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial, reduce
from operator import or_
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.zxids import get_epoch
from zabcheck.model.zookeeper.catalog.versions import (
    FIXED,
    MASTER,
    NUMBERED_RELEASES,
    is_in_ranges,
    resolve_release,
    version_key,
)
from zabcheck.traces.disks.loader import get_loader
from zabcheck.traces.disks.recovery import fail_at_log, find_step_back, is_logged_since, predict_recovery
from zabcheck.traces.event import ElectionBegan, Loaded, Missing, Refused, SnapshotTaken, Started
from zabcheck.traces.history.load_failures import PATTERN_BY_START_FAILURE, find_load_failure
from zabcheck.traces.results.recovery import LoadFaults, Recovery, StartFailure

if TYPE_CHECKING:
    from zabcheck.traces.disks.directory_loads import DirectoryLoads
    from zabcheck.traces.disks.real_loads import RealBuild, RealLoad
    from zabcheck.traces.history.data_directory import DataDirectory
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble

WRITES_DIGESTS = "since 3.6.0"  # ZOOKEEPER-3150
IGNORES_SUFFIXES = "up to 3.5.x"  # ``Util.getZxidFromName``
# Stands in for an unknown release, so that an empty last log does not pass.
OLDER_RELEASE = "3.8.6"


def predict_recoveries(
    directories: Mapping[int, DataDirectory],
    members: RecordedEnsemble,
    histories: Mapping[int, ServerHistory],
    loads: Mapping[int, DirectoryLoads],
) -> Iterator[Recovery]:
    """Yield `predict_next_start` for each server. An event file has no znodes, so its servers have no ``loads``.

    Transaction logs alone may be a ``dataLogDir`` whose ``dataDir`` was not copied. If that is all there is of
    several servers, only damage in them is reported.
    """
    expects_snapshots = len(members.sids) < 2 or any(each.snapshots for each in directories.values())
    for server, directory in sorted(directories.items()):
        recovery = predict_next_start(server, directory, members, histories, loads.get(server))
        if reason := _explain_ignored_snapshot(recovery, members):
            failure = StartFailure.SNAPSHOT
            yield Recovery(server, failure=failure, file=recovery.snapshot, reason=reason, is_certain=False)
        elif directory.snapshots or directory.epochs:
            yield recovery
        elif damaged := next(((log.name, log.damage) for log in directory.logs if log.damage), None):
            yield replace(fail_at_log(Recovery(server), *damaged), is_certain=False)
        elif directory.logs and expects_snapshots:
            yield replace(recovery, is_certain=False)


def _explain_ignored_snapshot(recovery: Recovery, members: RecordedEnsemble) -> str | None:
    """Return why the requested release would not load the predicted snapshot, as after a rollback."""
    is_old = (
        members.is_release_given
        and members.release != FIXED
        and is_in_ranges(members.release, IGNORES_SUFFIXES)
    )
    if is_old and recovery.snapshot and recovery.snapshot.count(".") > 1:
        return f"{recovery.snapshot}: ZooKeeper {members.release} ignores compressed snapshots"
    return None


def predict_next_start(
    server: int,
    directory: DataDirectory,
    members: RecordedEnsemble,
    histories: Mapping[int, ServerHistory],
    loads: DirectoryLoads | None,
    *,
    is_changed: bool = False,
    is_stopped: bool = False,
    real_build: RealBuild | None = None,
) -> Recovery:
    """Return the prediction for the server's build, with its repair and the damage of earlier starts.

    A failure to load in the server's log outranks a prediction that does not explain it, unless the directory
    ``is_changed`` since. So does the load by a ``real_build``. A server that ``is_stopped`` has only its files.
    """
    directory, history = directory.without_stray_snapshots(), histories.get(server)
    own = find_release(history)
    # A build that fails on an ACL has that defect, whatever its release. Equal releases are taken for equal builds.
    backported = {find_release(each) for each in histories.values() if _has_failed_on_acl(each)}

    def choose_build(release: str | None) -> _Build:
        return _Build(server, members, release, loads, reads_acls=release in backported or None in backported)

    given = members.release if members.is_release_given or members.release == FIXED else None
    build, last_build = replace(choose_build(given or own), real=real_build), choose_build(own or given)
    recovery = build.predict(directory)
    error = (
        find_load_failure(history)
        if history and not (is_changed or _was_repaired(directory, history))
        else ""
    )
    if error and recovery.starts and last_build.predict(directory).starts:
        reason = f"version-2: the last start failed with: {error}"
        recovery = Recovery(server, snapshot=recovery.snapshot, failure=StartFailure.LOGGED, reason=reason)
    damage = _find_damage(directory, None if is_changed else history, last_build, is_stopped=is_stopped)
    return replace(_add_repair(recovery, directory, build), damage=damage)


def find_release(history: ServerHistory | None) -> str | None:
    """Return the release of a server's last probe or its last start, whichever is later, if it is a known one."""
    start = history.find(Started) if history else None
    for name in filter(None, (history.probed_release if history else None, start.release if start else None)):
        with suppress(UsageError):
            return resolve_release(name)[0]
    return None


def list_releases(members: RecordedEnsemble, histories: Mapping[int, ServerHistory]) -> list[str]:
    """Return the releases that the voters last ran, oldest first, unless another one replaces them."""
    if members.is_release_given or members.release == FIXED:
        return []
    return sorted(
        {*filter(None, (find_release(histories.get(sid)) for sid in members.voters))}, key=version_key
    )


def adopt_release(members: RecordedEnsemble, histories: Mapping[int, ServerHistory]) -> RecordedEnsemble:
    """Return the ensemble with the newest of `list_releases`, because the model has one release for all servers."""
    releases = list_releases(members, histories)
    return replace(members, release=releases[-1], is_release_assumed=False) if releases else members


def _has_failed_on_acl(history: ServerHistory) -> bool:
    refusal = history.find(Refused)
    return bool(refusal and re.search(PATTERN_BY_START_FAILURE[StartFailure.ACL], refusal.reason))


def _was_repaired(directory: DataDirectory, history: ServerHistory) -> bool:
    """Return whether the server failed on an ACL, and the last snapshot that it wrote has been removed."""
    taken = history.find(SnapshotTaken) if _has_failed_on_acl(history) else None
    return taken is not None and all(each.event.zxid != taken.zxid for each in directory.snapshots)


@dataclass(frozen=True)
class _Build:
    """The build of ZooKeeper that starts on a server's files."""

    server: int
    members: RecordedEnsemble
    release: str | None  # ``None`` if the server's own is unknown
    loads: DirectoryLoads | None
    reads_acls: bool  # even if its release does not
    real: RealBuild | None = None

    def predict(self, directory: DataDirectory) -> Recovery:
        """Return the prediction, except where the real build contradicts it."""
        predicted = self._predict_from_files(directory)
        step_back = None if predicted.reason else find_step_back(predicted, directory)
        # Other records with those zxids undo nothing. They are a second history, which the rules report.
        if step_back and not (self.loads and self.loads.has_reused_zxid()):
            predicted = step_back
        predicted = self._add_faults(predicted, directory)
        if not (self.real and self.loads and self.release):
            return predicted
        lenient = predict_recovery(self.server, directory, self.release, is_lenient=True)
        # Without readable files, there is no tree with which to compare that of the build.
        if not (lenient.starts and (lenient.snapshot or (directory.logs and not self.loads.needs_snapshot))):
            return predicted
        load = self.loads.load_with(self.real, self.server, directory)
        if load.error or load.zxid != lenient.zxid:
            return _reject(lenient, directory, load) if predicted.starts else predicted
        # The faults that need a leader's DIFF or TRUNC remain predictions.
        faults, snapshot = self._add_faults(lenient, directory).faults, directory.newest_valid_snapshot
        if faults and snapshot and load.is_complete:
            own = self.loads.predict_alone(
                snapshot.event.zxid, get_loader(self.release, reads_acls=self.reads_acls)
            )
            faults = faults.without({*own.paths, *faults.unapplied} - load.wrong_paths)
            faults = replace(faults, failed_at=None) if own.failed_at else faults
            faults |= self.loads.find_unapplied(load.zxid, self.release, may_catch_up=True)
        others = load.wrong_paths.difference(faults.paths, map(get_parent_path, faults.paths))
        # After a gap in the log, no tree is right.
        return _with_faults(
            lenient, replace(faults, unexplained=() if lenient.resumes_at else tuple(sorted(others)))
        )

    def _add_faults(self, recovery: Recovery, directory: DataDirectory) -> Recovery:
        """Return the recovery with the faults of the replay. An unknown release has those of all releases."""
        snapshot = directory.newest_valid_snapshot
        if not (recovery.starts and snapshot and self.loads):
            return recovery
        oldest = WRITES_DIGESTS if snapshot.event.digest is not None else "since 3.4.0"
        releases = (
            [self.release] if self.release else [r for r in NUMBERED_RELEASES if is_in_ranges(r, oldest)]
        )
        loaders = {each: get_loader(each, reads_acls=self.reads_acls) for each in releases}
        results = {
            loader: self.loads.predict(snapshot.event.zxid, loader, may_truncate=True)
            for loader in dict.fromkeys(loaders.values())
        }
        if self.release:  # an unknown release is taken to know the types in its own log
            results[loaders[self.release]] |= self.loads.find_unapplied(
                snapshot.event.zxid, self.release, may_catch_up=True
            )
        affected = () if self.release else tuple(each for each in releases if results[loaders[each]])
        return _with_faults(replace(recovery, faulty_releases=affected), *results.values())

    def _predict_from_files(self, directory: DataDirectory) -> Recovery:
        members, release = self.members, self.release or self.members.release
        release = MASTER if release == FIXED and not members.switches.epoch_marker else release
        if self.release or not members.is_release_assumed:
            return predict_recovery(self.server, directory, release)
        recovery = predict_recovery(self.server, directory, OLDER_RELEASE)
        is_certain = recovery.starts or not predict_recovery(self.server, directory, release).starts
        return replace(recovery, is_certain=recovery.is_certain and is_certain)


def _reject(expected: Recovery, directory: DataDirectory, load: RealLoad) -> Recovery:
    """Return a failure that only the build shows. A repair then omits an empty last log, or else the snapshot."""
    problem = f"fails with {load.error}" if load.error else f"loads up to {load.zxid:#x}, not {expected.zxid}"
    failed = replace(expected, zxid=None, reason=f"version-2: the build {problem}")
    if empty := next((log.name for log in directory.logs[-1:] if log.damage and not log.runs), None):
        return replace(failed, failure=StartFailure.LOG, file=empty)
    return replace(failed, failure=StartFailure.REJECTED, file=expected.snapshot)


def _with_faults(recovery: Recovery, *possible: LoadFaults) -> Recovery:
    """Return the recovery with the faults of each build that the server may run."""
    name, faults = recovery.snapshot, reduce(or_, possible)
    recovery = replace(recovery, faults=faults)
    if faults.failed_at:
        reason = f"{name}: replay needs an ACL that the snapshot lacks"
        recovery = replace(recovery, zxid=None, failure=StartFailure.ACL, file=name, reason=reason)
        return replace(recovery, is_certain=all(each.failed_at for each in possible))
    if recovery.reason or not faults:
        return recovery
    return replace(
        recovery,
        file=name,
        reason=f"{name or 'version-2'}: replay builds a wrong tree",
        is_certain=all(possible),
    )


def _find_damage(
    directory: DataDirectory, history: ServerHistory | None, build: _Build, *, is_stopped: bool
) -> LoadFaults:
    """Return the znodes that an earlier replay has damaged, as a later snapshot or the running process has them."""
    zxids = sorted({int(each.event.zxid) for each in directory.snapshots if each.event.valid})
    if not (zxids and (loads := build.loads)):
        return LoadFaults()
    damage = loads.find_stored_faults(zxids, partial(is_logged_since, directory))
    if history and history.disk.received_zxid:
        damage |= loads.find_snap_losses(history.disk.received_zxid, zxids)
    if history and build.release and _is_serving_from(history, zxids[-1]):
        damage |= replace(loads.predict(zxids[-1], get_loader(build.release)), failed_at=None)
    if history and history.is_serving and not is_stopped and (running := find_release(history)):
        damage |= loads.find_unapplied(zxids[-1], running, may_catch_up=False)
    last = max([zxids[-1], *(run[1] for log in directory.logs for run in log.runs)])
    is_covered = all((each.event.digest_zxid or 0) <= last for each in directory.snapshots)
    older = next((each for each in zxids[:-1] if is_logged_since(directory, each)), last)
    # A rollback needs an election, so an ensemble with one epoch on its disks does not pay for the search.
    if build.release and is_covered and max(get_epoch(older), 1) < get_epoch(last):
        damage |= loads.find_stored_omissions(older, zxids[-1], build.release)
    return damage


def _is_serving_from(history: ServerHistory, zxid: int) -> bool:
    """Return whether the running process has built its tree from the snapshot at ``zxid``, which is the newest."""
    loaded: Loaded | ElectionBegan | None = history.find(Loaded, unless=(Started, Missing))
    if loaded is None and history.find(Started, unless=(SnapshotTaken, Missing)):
        loaded = history.find(
            ElectionBegan, unless=(Started,)
        )  # releases before 3.6 do not log what they load
    return history.is_serving and loaded is not None and history.disk.received_zxid <= zxid < loaded.zxid


def _add_repair(recovery: Recovery, directory: DataDirectory, build: _Build) -> Recovery:
    """Remove the files at which recovery goes wrong. They are the repair if the server then has the complete tree."""
    repaired, removed = recovery, []
    finished = (each for each in directory.snapshots if not each.name.endswith(".tmp"))
    needed = max((each.event.zxid for each in finished), default=0)
    newest = directory.newest_valid_snapshot
    while (repaired.faults or not repaired.starts) and (
        names := _list_dispensable_files(repaired, directory)
    ):
        removed += names
        directory = directory.without(names)
        repaired = build.predict(directory)
    if not removed or repaired.reason or not repaired.snapshot or (repaired.zxid or 0) < needed:
        return recovery
    older = directory.newest_valid_snapshot
    if (
        build.loads
        and newest
        and older
        and older is not newest
        and build.loads.compare_snapshots(newest.event.zxid, older.event.zxid) != set()
    ):
        return recovery
    return replace(recovery, repair=tuple(removed))


def _list_dispensable_files(recovery: Recovery, directory: DataDirectory) -> list[str]:
    """Return the file at which recovery fails, with those that must go with it, unless it may hold transactions."""
    if recovery.failure is StartFailure.NO_SNAPSHOT or recovery.lacks_transactions or recovery.file is None:
        return []
    if recovery.failure is not StartFailure.LOG:
        return [] if recovery.faults.unapplied else [recovery.file]
    logs = directory.logs
    index = [log.name for log in logs].index(recovery.file)
    later = [log for log in logs[index:] if not log.is_empty_or_blank]
    if not later:
        return [recovery.file]
    loaded = next((each.event.zxid for each in directory.snapshots if each.name == recovery.snapshot), 0)
    if not any(log.runs and log.runs[0][0] <= loaded + 1 for log in logs[index + 1 :]):
        return []
    # A leader sends a DIFF from its logs without checking for gaps, and a fallback to an older snapshot would not
    # notice one either. So everything older goes too, as in a purge.
    return [
        *(log.name for log in logs[: index + 1]),
        *(each.name for each in directory.snapshots if each.event.zxid < loaded),
    ]
