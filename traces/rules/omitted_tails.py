"""Finds the proposals that an established epoch omits, and that a server which has not joined that epoch still has.

Such a *tail* is normally uncommitted, and the server drops it when it joins. But if a voter of the tail's epoch has
since started from an empty disk, that voter may have acknowledged it. The tail is then the last copy of a commit.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch
from zabcheck.traces.event import ElectionBegan, Hex, UptodateReceived
from zabcheck.traces.results.advice import OmittedTail
from zabcheck.traces.results.guarantees import FIRST_GUARANTEE
from zabcheck.traces.results.losses import find_last_run
from zabcheck.traces.results.status import Problem, ProblemKind

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.results.guarantees import LeaderChange
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory
    from zabcheck.traces.rules.epoch_order import EpochOrder
    from zabcheck.traces.rules.witnesses import Witnesses


def list_omitted_tails(
    order: EpochOrder, histories: Mapping[int, ServerHistory], disks: Mapping[int, DiskHistory]
) -> Iterator[OmittedTail]:
    """Yield each server's tail, as its disk or else its log shows it."""
    if order.has_reused_numbers:
        return  # a zxid does not show to which use of an epoch number it belongs
    zxids = {sid: history.disk.last_zxid for sid, history in histories.items()}
    zxids |= {sid: disk.last_zxid for sid, disk in disks.items()}
    for sid, zxid in sorted(zxids.items()):
        omitting = order.find_omitting(zxid, 0) if get_counter(zxid) else None
        if omitting is None:
            continue
        # A server that failed while it joined keeps its tail, and only its disk shows that.
        if sid in disks or not (
            order.has_joined_since(sid, omitting) or _has_rejoined(histories[sid], omitting.epoch)
        ):
            first, _ = find_last_run(omitting.zxid, zxid)
            yield OmittedTail(sid, first, Hex(zxid), omitting.epoch)


def _has_rejoined(history: ServerHistory, epoch: int) -> bool:
    """Return whether a server's own log shows that it reached an epoch, or followed a leader since it had its tail."""
    vote = history.find(ElectionBegan)
    has_voted_with_tail = vote is not None and vote.zxid == history.disk.last_zxid
    has_followed_since = history.find(UptodateReceived, unless=(ElectionBegan,)) is not None
    return history.disk.epoch >= epoch or (has_voted_with_tail and has_followed_since)


def list_doubtful_tails(
    tails: Sequence[OmittedTail], changes: Sequence[LeaderChange], order: EpochOrder, witnesses: Witnesses
) -> Iterator[Problem]:
    """Yield a problem for each tail of an undecided leader change, if an empty start may have erased its ACK."""
    decided = {each.epoch for each in changes if each.verdicts[FIRST_GUARANTEE].verdict != "undecided"}
    for tail in (each for each in tails if each.omitting_epoch not in decided):
        epoch = get_epoch(tail.last or 0)
        for start in witnesses.list_empty_starts(epoch, tail.omitting_epoch):
            if order.may_have_voted_in(start.server or 0, epoch):
                yield Problem(ProblemKind.TAIL_AFTER_EMPTY_START, (tail.server,), at=start.at)
                break
