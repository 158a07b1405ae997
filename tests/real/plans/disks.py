"""The markers, epochs and vote that a server's files have, read without zabcheck."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.real.diagnosis.disk import END_MARK, contains, get_zxid, read_content, read_log
from tests.real.diagnosis.random_operator.run import name_transaction

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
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


def read_disk(home: Path, markers: Collection[str], name: str = "version-2") -> Disk:
    """Read the folders of that name in a server's dataDir and dataLogDir."""
    snapshots = {
        get_zxid(path): {marker for marker in markers if contains(content, marker)}
        for path in home.glob(f"*/{name}/snapshot.*")
        if (content := read_content(path)).endswith(END_MARK)
    }
    records = {
        record.zxid: {name_transaction(record)}.intersection(markers)
        for log in home.glob(f"*/{name}/log.*")
        for record in read_log(log.read_bytes())
    }
    texts = {path.name: path.read_text().strip() for path in home.glob(f"*/{name}/*Epoch")}
    return Disk(snapshots, records, {file: int(text) for file, text in texts.items() if text})
