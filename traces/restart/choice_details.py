"""Adds to each choice what the operator decides by: its client writes, its folders, and whether it served last."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from itertools import islice
from pathlib import PurePosixPath
from typing import TYPE_CHECKING

from zabcheck.traces.disks.gaps import list_epoch_changes
from zabcheck.traces.ingest.settings import DATA_FOLDER
from zabcheck.traces.restart.copies import list_holders
from zabcheck.traces.restart.histories import HistoryComparer, OwnWrites
from zabcheck.traces.restart.lost_znodes import list_lacking
from zabcheck.traces.results.plan import ClientWrites, GivenUpFolder, StepKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.restart.problem import StoppedEnsemble
    from zabcheck.traces.results.plan import Procedure

MAX_PATHS = 10_000


class ChoiceDescriber:
    """Compares the source of each choice with the other supplied data."""

    def __init__(
        self, ensemble: StoppedEnsemble, comparer: HistoryComparer, choices: Mapping[Disk, Procedure]
    ) -> None:
        self._ensemble, self._choices, self._comparer = ensemble, choices, comparer
        self._copies = [source for source, choice in choices.items() if choice.folder]
        self._all_copies = [*self._copies, *ensemble.copies.folders]
        self._last_joined = ensemble.epochs.find_last_joined([*ensemble.supplied, *ensemble.copies.folders])

    def describe_all(self) -> dict[Disk, Procedure]:
        return {source: self._describe(source, choice) for source, choice in self._choices.items()}

    def _describe(self, kept: Disk, choice: Procedure) -> Procedure:
        given_up, brought_back = OwnWrites(), OwnWrites()
        for holder in self._holders:
            given_up.update(self._comparer.find_own_writes(holder, kept))
        successors = [each for each in self._choices if self._does_without(each, kept)]
        for later in successors:
            brought_back.update(self._comparer.find_own_writes(kept, later))
        if kept in self._copies and all(each in self._copies for each in self._choices):
            newest = max(self._ensemble.repaired.values(), key=lambda disk: disk.covered_or_logged_zxid)
            brought_back.update(self._comparer.find_own_writes(kept, newest))
        if any(
            each.current_epoch > kept.current_epoch and not each.is_whole for each in self._ensemble.supplied
        ):
            brought_back.is_complete = False  # the missing logs would show what that epoch has omitted
        is_epoch_unknown = self._last_joined > self._ensemble.find_carrying_epoch(kept) and not successors
        doubtful_disks = filter(self._ensemble.may_have_superseded_records, self._ensemble.at_stake)
        if choice.loss.revived and (is_epoch_unknown or any(doubtful_disks)):
            brought_back.is_complete = False
        # Only the trees show a delete that no log has.
        are_all_named = given_up.all_paths and given_up.is_complete
        rivals = () if are_all_named else self._ensemble.list_rivals(kept)
        extra = {path for each in rivals for path in list_lacking(each, kept)} - brought_back.all_paths.keys()
        is_difference_named = given_up.logged or given_up.all_paths or brought_back.all_paths or extra
        if choice.loss.is_other_history and not is_difference_named:
            given_up.is_complete = False
        loss = replace(
            choice.loss,
            paths=self._redact(given_up.all_paths),
            path_count=len(given_up.all_paths),
            extra_paths=self._redact(sorted(extra)),
            given_up=self._summarize(given_up),
            brought_back=self._summarize(brought_back),
        )
        *steps, last = choice.steps
        last = replace(last, given_up_folders=tuple(self._list_folders(kept, choice)))
        return replace(choice, steps=(*steps, last), loss=loss, served_last=self._served_last(kept))

    def _includes(self, disk: Disk, other: Disk) -> bool:
        return self._comparer.includes(disk, other) and not self._ensemble.are_rivals(disk, other)

    @cached_property
    def _holders(self) -> list[Disk]:
        """Disks that have all supplied data between them, also that which no choice keeps."""
        holders = [*self._choices]
        for disk in self._ensemble.at_stake:
            if not any(self._includes(each, disk) for each in holders):
                holders.append(disk)
        return holders

    def _does_without(self, other: Disk, kept: Disk) -> bool:
        """Return whether an ensemble has gone on, or would go on, with ``other`` instead of the writes of ``kept``."""
        later = [each for each in self._ensemble.at_stake if each.current_epoch > kept.current_epoch]
        # After a restore, an epoch with a higher number may have ended before these writes.
        is_newest = later and all(
            self._comparer.served_after(kept, each, self._all_copies)
            or self._comparer.began_after(kept, each)
            for each in later
        )
        if other is kept or (is_newest and kept not in self._copies):
            return False
        other_epoch, kept_epoch = map(self._ensemble.find_carrying_epoch, (other, kept))
        has_later_epoch = other_epoch > kept_epoch and self._comparer.are_related(other, kept)
        # A shorter history stands for an epoch of which only a sign remains.
        has_unknown_epoch = self._last_joined > max(each.current_epoch for each in self._choices)
        return (
            has_later_epoch
            or (kept in self._copies and other not in self._copies)
            or (has_unknown_epoch and self._includes(kept, other))
            or self._comparer.served_after(other, kept, self._copies)
        )

    def _served_last(self, kept: Disk) -> bool:
        def has_same_transactions(other: Disk) -> bool:
            return self._comparer.includes(kept, other) and self._comparer.includes(other, kept)

        # Only a text log or a probe may show the last epoch, and nothing shows its history.
        if self._ensemble.epochs.find_last_joined(()) > self._ensemble.find_carrying_epoch(kept):
            return False
        # Without the snapshot of a SNAP, the tree may have records that the last epoch omitted.
        if self._ensemble.may_have_superseded_records(kept) and any(
            start not in kept.digests.verified_epoch_starts for _, start in list_epoch_changes(kept)
        ):
            return False
        # A disk that no choice keeps may have served later, if it is damaged or has joined a later epoch.
        supplied = (*self._ensemble.supplied, *self._ensemble.copies.folders)
        # After a restore, that epoch may have the same number.
        joined = (
            each
            for each in supplied
            if each.possible_epoch > kept.current_epoch
            or (each.current_epoch == kept.current_epoch and not self._comparer.includes(kept, each))
        )
        others = [each for each in (*self._holders, *joined) if not has_same_transactions(each)]
        return bool(others) and all(
            self._comparer.served_after(kept, each, self._all_copies) for each in others
        )

    def _list_folders(self, kept: Disk, choice: Procedure) -> Iterator[GivenUpFolder]:
        """Yield the disks that the steps set aside, and the copies, if they have data that ``kept`` lacks."""
        ensemble = self._ensemble

        def has_own_data(disk: Disk) -> bool:
            is_rival = disk in ensemble.at_stake and ensemble.are_rivals(kept, disk)
            is_rival |= self._comparer.have_fork(kept, disk)
            is_ahead = max(disk.shown_zxid, disk.snapshot_end) > max(kept.last_zxid, kept.snapshot_end)
            return is_rival or is_ahead or not list_holders(disk, [kept], self._comparer.list_relatives(kept))

        renames = (
            each for step in choice.steps if step.kind is StepKind.SET_ASIDE for each in step.operations
        )
        for each in renames:
            is_old_disk = each.files and PurePosixPath(each.path).name == DATA_FOLDER
            if is_old_disk and each.target and has_own_data(ensemble.found[each.server]):
                yield GivenUpFolder(each.server, each.target)
        for copy, folder in ensemble.copies.folders.items():
            if has_own_data(copy):
                # The logs of a copy may be in a second folder.
                names, parts = (
                    {file.name for file in copy.files},
                    ensemble.recording.layouts[copy.server].copies,
                )
                others = (name for name, files in parts.items() if any(file.name in names for file in files))
                for name in dict.fromkeys((folder, *others)):
                    yield GivenUpFolder(copy.server, name, is_copy=True)

    def _summarize(self, writes: OwnWrites) -> ClientWrites:
        times = [time for time, _ in writes.logged]
        return ClientWrites(
            len(times),
            writes.is_complete,
            min(times, default=None),
            max(times, default=None),
            self._redact(writes.paths),
            self._redact(path for path in writes.other_paths if path not in writes.paths),
            writes.has_undone,
        )

    def _redact(self, paths: Iterable[str]) -> tuple[str, ...]:
        return tuple(map(self._ensemble.recording.redact_znode_path, islice(paths, MAX_PATHS)))
