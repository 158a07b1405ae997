"""Runs of log records, which stand for many `Record` events, and the merge of several disks' events by zxid.

Runs exist only between the readers and the `Validator`. They are not part of the event schema.
"""

import heapq
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from msgspec import structs

from zabcheck.formats.java_compat import to_unsigned64
from zabcheck.traces.event import Base, Hex, Record

if TYPE_CHECKING:
    from zabcheck.formats.disk.transaction_log import RecordBlock

ALL_ZXIDS = range(2**64)


class RecordRun(Base):
    """Adjacent records of one file, with consecutive zxids of one epoch. None of them is a reconfig.

    ``seq`` and ``zxid`` are those of the first record, and ``at`` is the name of the file.
    """

    zxid: int
    length: int
    block: RecordBlock
    # The position of the first record in ``block``.
    index: int = 0

    @property
    def last_zxid(self) -> int:
        return self.zxid + self.length - 1

    @property
    def fingerprints(self) -> bytes:
        """The `Record.body` of all records."""
        return self.block.fingerprints[8 * self.index : 8 * (self.index + self.length)]

    def create_record(self, zxid: int) -> Record:
        """Return the event of one of the records."""
        position = zxid - self.zxid
        offset, session, cxid, _, time, kind, bare_body = self.block.unpack_header(self.index + position)
        return Record(
            track=self.track,
            seq=self.seq + position,
            server=self.server,
            wall=time / 1000,
            at=f"{self.at} at byte {offset}",
            zxid=Hex(zxid),
            body=Hex(self.block.get_fingerprint(self.index + position)),
            bare_body=Hex(bare_body) if bare_body else None,
            type=kind,
            session=Hex(to_unsigned64(session)),
            cxid=cxid,
        )

    def take(self, count: int) -> RecordRun:
        """Return the run of the first ``count`` records."""
        return structs.replace(self, length=count)

    def drop(self, count: int) -> RecordRun:
        """Return the run without its first ``count`` records."""
        return structs.replace(
            self,
            seq=self.seq + count,
            zxid=self.zxid + count,
            length=self.length - count,
            index=self.index + count,
        )


class RunGroup(Base):
    """Runs with the same zxids on different disks. ``track`` and ``seq`` are those of the first."""

    runs: tuple[RecordRun, ...]

    @property
    def record_count(self) -> int:
        return len(self.runs) * self.runs[0].length

    def expand(self) -> Iterator[Record]:
        """Yield the events that the group stands for, in their order."""
        for zxid in range(self.runs[0].zxid, self.runs[0].last_zxid + 1):
            for run in self.runs:
                yield run.create_record(zxid)

    def halve(self) -> tuple[RunGroup, RunGroup]:
        """Return the groups of the lower and the higher zxids."""
        count = self.runs[0].length // 2
        lower, higher = [run.take(count) for run in self.runs], [run.drop(count) for run in self.runs]
        return _group_runs(lower), _group_runs(higher)


def _group_runs(runs: Sequence[RecordRun]) -> RunGroup:
    return RunGroup(track=runs[0].track, seq=runs[0].seq, runs=tuple(runs))


def expand_runs(events: Iterable[Base], zxids: range) -> Iterator[Base]:
    """Replace each `RecordRun` by those of its records that are in ``zxids``. Single records all remain."""
    for event in events:
        if isinstance(event, RecordRun):
            yield from map(
                event.create_record, range(max(zxids.start, event.zxid), min(zxids.stop, event.last_zxid + 1))
            )
        else:
            yield event


def merge_disks(tracks: Sequence[Iterator[Base]]) -> Iterator[Base]:
    """Merge tracks by the highest zxid of their records so far, and then by their position in ``tracks``.

    Each `RecordRun` is replaced by its share in `RunGroup` events and by single records. Expanding the groups gives
    the merge of the expanded tracks.
    """
    # The next event of each track, after its key and the track's position.
    heads: list[tuple[int, int, Base]] = []

    def advance(highest: int, index: int, rest: RecordRun | None = None) -> None:
        event = rest if rest is not None and rest.length else next(tracks[index], None)
        if event is not None:
            zxid = event.zxid if isinstance(event, (Record, RecordRun)) else 0
            heapq.heappush(heads, (max(highest, zxid), index, event))

    for index in range(len(tracks)):
        advance(0, index)
    while heads:
        key, index, event = heads[0]
        if not isinstance(event, RecordRun):
            yield heapq.heappop(heads)[2]
            advance(key, index)
        elif count := min(_count_undisturbed(key, other_key, other) for other_key, _, other in heads):
            runs = {
                index: run for at, index, run in sorted(heads) if at == key and isinstance(run, RecordRun)
            }
            yield _group_runs([run.take(count) for run in runs.values()])
            for index, run in runs.items():
                heapq.heappop(heads)
                advance(key, index, run.drop(count))
        else:
            heapq.heappop(heads)
            yield event.create_record(event.zxid)
            advance(key, index, event.drop(1))


def _count_undisturbed(zxid: int, key: int, head: Base) -> int:
    """Return the number of zxids from ``zxid`` on for which a track has either no event or just that zxid's record.

    The last record of a run does not count, because the events after it may have the same key.
    """
    return head.length - 1 if isinstance(head, RecordRun) and head.zxid == key == zxid else key - zxid
