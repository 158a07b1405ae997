"""The folders of a server, and the markers, epochs and vote that their files have, read without zabcheck."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import END_MARK, contains, get_zxid, read_content, read_log
from tests.real.diagnosis.random_operator.run import name_transaction

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping
    from pathlib import Path


@dataclass(frozen=True)
class Disk:
    snapshots: Mapping[int, set[str]]
    """the markers in each finished snapshot, by zxid"""
    records: Mapping[int, set[str]]
    """the marker that each intact record creates, if any"""
    epoch_files: Mapping[str, int]

    @property
    def markers(self) -> set[str]:
        return set().union(*self.snapshots.values(), *self.records.values())

    @property
    def loaded_markers(self) -> set[str]:
        newest = max(self.snapshots, default=0)
        return self.snapshots.get(newest, set()) | self.replay(newest)

    @property
    def last_zxid(self) -> int:
        return max([0, *self.snapshots, *self.records])

    @property
    def highest_epoch(self) -> int:
        return max([self.last_zxid >> 32, *self.epoch_files.values()])

    @property
    def vote(self) -> tuple[int, int]:
        return self.epoch_files.get("currentEpoch", self.last_zxid >> 32), self.last_zxid

    def replay(self, after: int) -> set[str]:
        """Return the markers in the records after a zxid, up to the first gap within an epoch."""
        markers: set[str] = set()
        for zxid in sorted(each for each in self.records if each > after):
            if zxid != after + 1 and zxid & 0xFFFFFFFF != 1:
                break
            markers, after = markers | self.records[zxid], zxid
        return markers


def list_folders(homes: Mapping[int, Path]) -> dict[str, list[Path]]:
    """Return the directories of each folder, by its name for ``--keep``. A wiped disk has none."""
    folders: dict[str, list[Path]] = {str(sid): [] for sid in homes}
    for sid, home in homes.items():
        for path in home.glob("*/version-2*"):
            folders.setdefault(str(sid) if path.name == "version-2" else f"{sid}:{path.name}", []).append(
                path
            )
    return folders


def read_disk(directories: Iterable[Path], markers: Collection[str]) -> Disk:
    """Read a folder's directories in a server's dataDir and dataLogDir."""
    files = [path for directory in directories for path in directory.iterdir()]
    snapshots = {
        get_zxid(path): {marker for marker in markers if contains(content, marker)}
        for path in files
        if path.match("snapshot.*") and (content := read_content(path)).endswith(END_MARK)
    }
    records = {
        record.zxid: {name_transaction(record)}.intersection(markers)
        for log in files
        if log.match("log.*")
        for record in read_log(log.read_bytes())
    }
    texts = {path.name: path.read_text().strip() for path in files if path.match("*Epoch")}
    return Disk(snapshots, records, {file: int(text) for file, text in texts.items() if text})


def hash_records(home: Path) -> dict[bytes, Path]:
    """Return a log below a server's home for each intact record, by the record's hash."""
    return {
        hashlib.sha256(repr(record._replace(end=0)).encode()).digest(): log
        for log in home.rglob("log.*")
        for record in read_log(log.read_bytes())
    }


def hash_snapshots(home: Path) -> dict[bytes, Path]:
    return {hashlib.sha256(path.read_bytes()).digest(): path for path in home.rglob("snapshot.*")}
