"""Finds the epochs that a stopped ensemble has used, also on disks that are gone.

An epoch that wrote nothing may have left a sign in an epoch file, a file name, a log or a probe. A damaged epoch file
can look like such a sign. If a restore has erased every sign, the plan keeps the transactions that the epoch discarded.
"""

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_counter, get_epoch, select_last_epoch
from zabcheck.traces.history.server import State

if TYPE_CHECKING:
    from zabcheck.traces.disks.account import Disk
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.ingest.recording import OpenRecording


class Epochs:
    """The evidence of the logs and of all probes, which each query adds to that of some disks."""

    def __init__(self, recording: OpenRecording, histories: Mapping[int, ServerHistory]) -> None:
        self._recording = recording
        zxids = {report.zxid or 0 for _, report in recording.list_served_zxids()}
        self.probed_commits = {*filter(get_counter, zxids)}
        self._periods = [period for history in histories.values() for period in history.periods]
        self._served = {*map(get_epoch, zxids)} | {
            period.epoch or 0 for period in self._periods if period.state is State.SERVING
        }
        lost = [
            each.old
            for history in histories.values()
            for each in history.disk.replacements
            if each.is_evident
        ]
        self._states = [*lost, *(history.disk for history in histories.values())]

    def find_last_joined(self, disks: Iterable[Disk]) -> int:
        """Return the highest ``currentEpoch`` that some server may have had."""
        logged = (state.persisted_epoch for state in self._states)
        return self._select_last(*logged, *(disk.possible_epoch for disk in disks))

    def find_last_used(self, disks: Iterable[Disk]) -> int:
        """Return the epoch that the next one must exceed."""
        used = (each for disk in disks for each in (disk.accepted_epoch, disk.possible_epoch))
        return self._select_last(*(state.epoch for state in self._states), *used)

    def _select_last(self, *epochs: int) -> int:
        if self._recording.is_standalone:  # it has no elections
            return 0
        return select_last_epoch(*epochs, *self._served)

    def began_without(self, epoch: int, zxid: int) -> bool:
        """Return whether an election or a TRUNC in the logs shows that an epoch omits an earlier transaction."""
        elected = (period.election_zxid for period in self._periods if period.epoch == epoch)
        # Older releases do not log the epoch that a TRUNC leads to. Its DIFF may bring transactions of later epochs.
        truncated = filter(None, (period.truncated_zxid for period in self._periods))
        ends = (*elected, *(each for each in truncated if get_epoch(each) == get_epoch(zxid)))
        return any(end is not None and end < zxid for end in ends)
