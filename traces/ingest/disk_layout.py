"""The division of a server's data files into its disk and copies, and the alternatives if that is a guess."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import SequenceMatcher
from itertools import chain, product
from pathlib import PurePosixPath
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.disk.epoch_files import EPOCH_FILES
from zabcheck.traces.results.folders import is_renamed_data_folder

if TYPE_CHECKING:
    from zabcheck.formats.streams.source import Source

LOG, SNAPSHOT, EPOCH = "log", "snapshot", "epoch"


@dataclass(frozen=True)
class DiskLayout:
    """The data files of one server."""

    files: Sequence[Source] = ()
    copies: Mapping[str, Sequence[Source]] = field(default_factory=dict)  # by folder
    # A folder that the server may not read, although it has no other with such files.
    unread: str | None = None
    # A folder whose files stop the server (``FileTxnSnapLog.checkSnapDir``, ``checkLogDir``), or a note on them.
    misplaced: str | None = None
    # A folder that is taken for the ``dataLogDir``, although the zoo.cfg gives that another name.
    assumed: str | None = None
    # An archive that stands for a part of the disk. The server may have just that archive, which it does not read.
    archive: str | None = None
    # The folders with only logs or only snapshots that complete the disk, although they may be copies.
    guessed_parts: tuple[str, ...] = ()
    set_aside: frozenset[str] = frozenset()  # the copies that lie beside or within the disk
    guess: Guess | None = None
    is_disk_unknown: bool = False  # otherwise, a layout without files is an empty disk

    def without_disk(self, *, is_disk_unknown: bool) -> DiskLayout:
        """Return the layout in which every folder is a copy."""
        copies = {**self._group_files(), **self.copies}
        return DiskLayout(copies=copies, set_aside=self.set_aside, is_disk_unknown=is_disk_unknown)

    def without_guessed_parts(self) -> DiskLayout:
        """Return the layout in which the ``guessed_parts`` are copies."""
        folders = self._group_files()
        copies = {name: folders.pop(name) for name in self.guessed_parts}
        return DiskLayout(list(chain(*folders.values())), {**copies, **self.copies}, set_aside=self.set_aside)

    def with_parts(self, parts: Collection[str]) -> DiskLayout:
        """Return the layout in which some copies are parts of the disk."""
        files = [*self.files, *chain(*(self.copies[name] for name in parts))]
        copies = {name: each for name, each in self.copies.items() if name not in parts}
        return DiskLayout(files, copies, set_aside=self.set_aside.difference(parts))

    def with_reading(self, reading: DiskLayout, message: str) -> DiskLayout:
        """Return the layout with one more alternative. The message of an earlier guess takes precedence."""
        guess = self.guess or Guess(message, (self,), self.without_disk(is_disk_unknown=True))
        return replace(self, guess=guess._replace(readings=(*guess.readings, reading)))

    def _group_files(self) -> dict[str, list[Source]]:
        folders: dict[str, list[Source]] = {}
        for file in self.files:
            folders.setdefault(str(PurePosixPath(file.name).parent), []).append(file)
        return folders

    def with_disk(self, copy: str) -> DiskLayout:
        """Return the layout in which a copy is the disk."""
        copies = self.without_disk(is_disk_unknown=False).join_copies()
        return DiskLayout(copies.pop(copy), copies, set_aside=self.set_aside - {copy})

    def with_copy(self, folder: str, files: Sequence[Source]) -> DiskLayout:
        guess = self.guess and self.guess._replace(
            readings=tuple(each.with_copy(folder, files) for each in self.guess.readings),
            neutral=self.guess.neutral.with_copy(folder, files),
        )
        return replace(self, copies={**self.copies, folder: files}, guess=guess)

    def join_copies(self) -> dict[str, Sequence[Source]]:
        """Return the copies. A folder with only logs joins the one with only snapshots whose path is most similar."""
        kinds = {
            name: {file.basename.partition(".")[0] for file in files} & {LOG, SNAPSHOT}
            for name, files in self.copies.items()
        }
        with_snapshots, with_logs, with_epochs = (
            [name for name in kinds if kinds[name] == each] for each in ({SNAPSHOT}, {LOG}, set())
        )
        pairs = [pair for pair in product(with_snapshots, with_logs) if _may_be_halves(*pair)]
        # A dataDir without snapshots still has the epoch files of the logs that were set aside with it.
        pairs += (
            pair
            for pair in product(with_epochs, with_logs)
            if _is_set_aside(pair[0]) and _may_be_halves(*pair)
        )
        joined, used = dict(self.copies), set[str]()
        for data, logs in sorted(
            pairs,
            key=lambda pair: -SequenceMatcher(None, pair[0], pair[1], autojunk=False).ratio(),
        ):
            if used.isdisjoint((data, logs)):
                joined[data] = [
                    *joined[data],
                    *(file for file in joined.pop(logs) if file.basename not in EPOCH_FILES),
                ]
                used |= {data, logs}
        return joined


def _is_set_aside(folder: str) -> bool:
    return is_renamed_data_folder(PurePosixPath(folder).name)


def _may_be_halves(data: str, logs: str) -> bool:
    """Return whether two folders may be one copy. A renamed ``version-2`` belongs only to one with the same name."""
    have_one_name = PurePosixPath(data).name == PurePosixPath(logs).name
    return have_one_name or not (_is_set_aside(data) or _is_set_aside(logs))


class Guess(NamedTuple):
    """The possible layouts of a server whose disk no ``myid`` or zoo.cfg identifies."""

    message: str  # names the folders, and says how to settle the question
    readings: tuple[DiskLayout, ...]  # the best guess first
    neutral: DiskLayout  # takes no folder for the disk
    # Whether the evidence is for the first reading, and the others only keep the recording from being healthy.
    is_settled: bool = False
