"""The initial histories of the established epochs, against which both guarantees are checked.

An epoch's initial history ends at the record before its first one. A leader logs that zxid, and the transaction logs
show it. The epoch omits every transaction between the two. Whether it has the older transactions follows from the
epochs before it.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.formats.zxids import get_epoch, make_zxid
from zabcheck.traces.disks.replay_plan import select_epoch_links
from zabcheck.traces.event import Activated, Hex
from zabcheck.traces.results.details.doubts import EpochWithoutRecord, UncoveredLogStart

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.details.doubts import Doubt
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory, EpochStart


class InitialHistory(NamedTuple):
    """The last zxid that an activation committed, and the event that shows that zxid."""

    activation: Activated
    zxid: int
    evidence: Base
    # If only a learner's log shows the epoch, `activation` stands for its UPTODATE, and has no supporters.
    followed_leader: int | None = None
    # If only disks show the history, those that agree on it. `evidence` is then the epoch's first record, if any.
    disks: tuple[int, ...] = ()
    doubt: Doubt | None = None  # a reason why the history may be longer

    @property
    def epoch(self) -> int:
        return int(self.activation.epoch)

    @property
    def may_be_stale(self) -> bool:
        """Whether lines of the election are lost, so that `zxid` may be from an earlier vote of the leader."""
        return self.evidence is self.activation

    @property
    def events(self) -> tuple[Base, ...]:
        return (self.evidence, self.activation) if self.activation.supporters else (self.evidence,)

    @property
    def leader(self) -> int | None:
        return self.activation.server if self.activation.supporters else self.followed_leader


def list_histories_on_disks(disks: Collection[DiskHistory]) -> Iterator[InitialHistory]:
    """Yield the initial history of each epoch whose first record follows a known zxid on some disk."""
    by_epoch: dict[int, list[EpochStart]] = defaultdict(list)
    for start in (start for disk in disks for start in disk.epoch_starts):
        by_epoch[get_epoch(start.first.zxid)].append(start)
    for starts in by_epoch.values():
        starts[:] = [each for each in starts if not each.may_follow_purged_snap] or starts
    links = (start.link for starts in by_epoch.values() for start in starts)
    for epoch, link in select_epoch_links(links, (span for disk in disks for span in disk.spans)).items():
        agreeing = sorted(
            (each for each in by_epoch[epoch] if each.link.before == link.before), key=attrgetter("server")
        )
        server, first = agreeing[0].server, agreeing[0].first
        # A file that was not copied shortens a history, but not within a file or in the snapshot of a SNAP.
        is_certain = (
            len(agreeing) > 1
            and not agreeing[0].may_follow_purged_snap
            and any(each.link.is_certain or each.follows_snapshot for each in agreeing)
            and all(each.link.before <= link.before for each in by_epoch[epoch])
        )
        yield InitialHistory(
            infer_activation(first, epoch),
            int(link.before),
            first,
            disks=tuple(each.server for each in agreeing),
            doubt=None if is_certain else UncoveredLogStart(server, first.zxid),
        )


def list_history_without_record(
    disks: Collection[DiskHistory], members: RecordedEnsemble
) -> Iterator[InitialHistory]:
    """Yield the initial history of the last epoch, if a quorum may have stored it and no disk has a record of it."""
    files = {disk.server: disk.epoch_files for disk in disks if disk.epoch_files}
    epoch = max((each.current or 0 for each in files.values()), default=0)
    ends = {disk.server: disk.find_last_transaction() for disk in disks}
    joined = sorted(sid for sid, each in files.items() if each.current == epoch)
    known = [sid for sid in joined if get_epoch(ends[sid]) < epoch]
    has_record = any(zxid > make_zxid(epoch) for zxid in ends.values())
    if (
        known
        and not has_record
        and members.is_quorum(frozenset(members.voters).difference(ends).union(joined))
    ):
        server = max(known, key=ends.__getitem__)
        activation, doubt = infer_activation(files[server], epoch), EpochWithoutRecord(epoch)
        yield InitialHistory(activation, ends[server], files[server], disks=(server,), doubt=doubt)


def infer_activation(event: Base, epoch: int) -> Activated:
    """Return an activation without supporters, at an event which shows that an epoch was established."""
    return Activated(track=event.track, seq=event.seq, server=event.server, wall=event.wall, epoch=Hex(epoch))


class InitialHistories:
    """Finds the epochs that start with or without a transaction, in logarithmic time unless commits were lost."""

    def __init__(self, histories: Iterable[InitialHistory]) -> None:
        self.ordered = sorted(histories, key=lambda history: history.epoch)
        self._epochs = [history.epoch for history in self.ordered]
        # By index: the next history that ends at a lower zxid. A correct ensemble has none.
        self._next_shorter: dict[int, int] = {}
        pending: list[int] = []
        for index, history in enumerate(self.ordered):
            while pending and history.zxid < self.ordered[pending[-1]].zxid:
                self._next_shorter[pending.pop()] = index
            pending.append(index)

    def get(self, epoch: int) -> InitialHistory | None:
        index = bisect_right(self._epochs, epoch)
        return self.ordered[index - 1] if index and self._epochs[index - 1] == epoch else None

    def find_omitting(self, zxid: int, after: int = 0) -> InitialHistory | None:
        """Return the first epoch that starts without a transaction, among those after its own and ``after``."""
        index = bisect_right(self._epochs, max(get_epoch(zxid), after))
        while index < len(self.ordered):
            if self.ordered[index].zxid < zxid:
                return self.ordered[index]
            index = self._next_shorter.get(index, len(self.ordered))
        return None

    def is_in_last(self, zxid: int) -> bool:
        """Return whether the last epoch is known to descend from a history that has a transaction."""
        epoch = self._epochs[-1]
        for history in reversed(self.ordered):
            if history.epoch == epoch:
                epoch = get_epoch(history.zxid)
                if epoch <= get_epoch(zxid):
                    return history.zxid >= zxid
        return False

    def find_containing(self, zxid: int, after: int = 0) -> InitialHistory | None:
        """Return the next epoch after the transaction's own and ``after``, if it is known to start with it.

        That is unknown if its history ends in an epoch between them, whose activation no log shows.
        """
        previous = max(get_epoch(zxid), after)
        index = bisect_right(self._epochs, previous)
        if index == len(self.ordered):
            return None
        history = self.ordered[index]
        return history if zxid <= history.zxid and get_epoch(history.zxid) <= previous else None
