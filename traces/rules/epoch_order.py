"""The established epochs in order, each with the quorum that was in force during it.

Epoch numbers give that order, unless a quorum forgot its epochs with its disks, or servers formed a second quorum under
another server list. The numbers then repeat. A *numbering* is a run of epochs with increasing numbers, and a correct
ensemble has one. Only clocks can order the epochs of two numberings, but they never start one by themselves.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from math import inf
from operator import attrgetter
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch, make_zxid
from zabcheck.model.quorums import Majority
from zabcheck.traces.event import (
    Activated,
    FirstProposal,
    LearnerLost,
    Notified,
    RoleTaken,
    Started,
    SyncInputs,
    SyncReceived,
    UptodateReceived,
)
from zabcheck.traces.history.clocks import MAX_DELAY_SECONDS, TOLERANCE_SECONDS
from zabcheck.traces.membership.members import UNSET
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.completed_syncs import find_current_sync
from zabcheck.traces.rules.initial_histories import (
    InitialHistories,
    InitialHistory,
    infer_activation,
    list_histories_on_disks,
    list_history_without_record,
)
from zabcheck.traces.track import is_log_track

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.history.disk import Replacement
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.logs.epochs import EpochRule
    from zabcheck.traces.rules.replaced_disks import ReplacedDisks


@dataclass(eq=False)
class Epoch:
    """One use of an epoch number. Without the leader's log, it has no supporters, and at most one learner."""

    number: int
    numbering: int = 0
    activation: Activated | None = None
    time: float = 0.0  # of the activation, on the leader's clock
    # By synchronized learner, the time at which the leader lost it, on the same clock; infinite if it did not.
    learners: dict[int, float] = field(default_factory=dict)
    # The servers from which the leader accepted votes, if its log shows them all. Other learners do not count.
    voters: set[int] | None = None

    @property
    def supporters(self) -> frozenset[int]:
        return frozenset(self.activation.supporters if self.activation else ())

    @property
    def members(self) -> frozenset[int]:
        # The other supporters may have formed the quorum before the leader counted itself.
        leader = self.activation.server if self.activation and self.supporters else None
        return self.supporters.union(self.learners, () if leader is None else (leader,))


class EpochOrder(Rule):
    """Collects the activations. Query it only after the last event."""

    def __init__(
        self,
        context: ValidationContext,
        epoch_rule: EpochRule,
        disk_rule: DiskConsistencyRule,
        replaced: ReplacedDisks,
    ) -> None:
        super().__init__(context)
        self._disk_rule = disk_rule
        self._epoch_rule = epoch_rule
        self.replaced = replaced
        self._established: list[Epoch] = []
        # By activation; see `InitialHistory.may_be_stale`.
        self._elected_with: dict[int, InitialHistory] = {}
        self._unlogged: dict[int, Epoch] = {}  # by number
        self._times: dict[int | None, float] = defaultdict(float)  # by server, the latest of `stamp`
        self._has_clock_step = False
        self._roles: dict[int | None, set[str]] = {}  # by server
        # The times of starts and of the beginnings of service, by track and sequence number.
        self._stamps: dict[tuple[str, int], float] = {}
        self._followed: dict[int, InitialHistory] = {}  # by epoch, as a learner's log shows it
        # By track, the sequence numbers of the events with which the server began to serve.
        self._services: dict[str, list[int]] = defaultdict(list)
        self._learners = context.histories.create_role_state(lambda _: dict[int, float]())
        self._voters = context.histories.create_incarnation_state(lambda history: {history.server})

    def get_handlers(self) -> EventHandlers:
        return {
            Started: self._remember,
            RoleTaken: lambda event: self._roles.setdefault(event.server, set()).add(event.role),
            UptodateReceived: self._on_uptodate,
            FirstProposal: lambda event: self._on_followed(event, get_epoch(event.zxid)),
            Notified: lambda event: self._voters.get(event.server).add(event.sender),
            SyncInputs: lambda event: self._learners.get(event.server).update({event.learner: inf}),
            LearnerLost: self._on_learner_lost,
            Activated: self._on_activated,
        }

    def stamp(self, event: Base) -> float:
        """Return the time of the current event of a log. It does not decrease when the server's clock is set back."""
        self._has_clock_step |= (event.wall or inf) < self._times[event.server] - MAX_DELAY_SECONDS
        time = self._times[event.server] = max(self._times[event.server], event.wall or 0.0)
        return time

    def _remember(self, event: Base) -> None:
        self._stamps[event.track, event.seq] = self.stamp(event)

    def _on_service(self, event: Activated | UptodateReceived) -> None:
        self._remember(event)
        self._services[event.track].append(event.seq)

    def _on_uptodate(self, event: UptodateReceived) -> None:
        self._on_service(event)
        self._on_followed(event, self.context.histories.get(event.server).current.epoch or 0)

    def _on_followed(self, event: FirstProposal | UptodateReceived, epoch: int) -> None:
        """Record an epoch's initial history, if a serving learner was synchronized to a zxid of an earlier epoch."""
        history = self.context.histories.get(event.server)
        sync = find_current_sync(history)
        since = (SyncReceived, FirstProposal)
        uptodate = event if isinstance(event, UptodateReceived) else history.find(UptodateReceived, since)
        if sync and uptodate and get_epoch(sync.zxid) < epoch:
            activation = infer_activation(uptodate, epoch)
            self._followed.setdefault(
                epoch, InitialHistory(activation, int(sync.zxid), sync, history.candidate)
            )

    def _on_learner_lost(self, event: LearnerLost) -> None:
        learners = self._learners.get(event.server)
        if event.learner in learners and self.context.histories.get(event.server).is_current_connection(
            event
        ):
            learners[event.learner] = self.stamp(event)

    def _on_activated(self, event: Activated) -> None:
        self._on_service(event)
        sid = event.server
        history = self.context.histories.get(sid)
        if (zxid := history.disk.election_zxid) is not None:
            self._elected_with[id(event)] = InitialHistory(event, zxid, event)
        voters = self._voters.get(sid) if history.is_contiguous_since_start else None
        self._established.append(
            Epoch(int(event.epoch), 0, event, self.stamp(event), self._learners.get(sid), voters)
        )

    def _align(self, time: float, sid: int | None) -> float:
        """Convert a time to a clock that all servers share, as far as their offsets are known."""
        offsets = self.context.gaps.clock_offsets.get(sid or 0)
        return time + offsets[min(offsets)] if offsets else time

    def _get_time(self, epoch: Epoch) -> float:
        return self._align(epoch.time, epoch.activation.server if epoch.activation else None)

    def _get_start_time(self, replacement: Replacement) -> float:
        start = replacement.start
        return self._align(self._stamps[start.track, start.seq], start.server)

    # The order

    @cached_property
    def epochs(self) -> list[Epoch]:
        """The epochs that the logs show to be established, in order."""
        logged = {epoch.number for epoch in self._established}
        epochs = self._established + [
            Epoch(
                number,
                0,
                (event := each.activation),
                self._stamps[event.track, event.seq],
                {event.server or 0: inf},
            )
            for number, each in self._followed.items()
            if number not in logged
        ]
        # If a clock was set back, only a number that is used twice shows that the numbers do not give the order.
        if not self._has_clock_step or len(logged) < len(self._established):
            numbering, highest, since = 0, None, 0.0
            for epoch in sorted(epochs, key=self._get_time):
                if self._starts_numbering(epoch, highest, since):
                    numbering, highest, since = numbering + 1, None, self._get_time(epoch)
                epoch.numbering = numbering
                highest = max(epoch, highest or epoch, key=attrgetter("number"))
        return sorted(epochs, key=attrgetter("numbering", "number"))

    def _starts_numbering(self, epoch: Epoch, highest: Epoch | None, since: float) -> bool:
        """Return whether an epoch's number is no higher than an earlier one, for a reason that the logs show."""
        time = self._get_time(epoch)
        if highest and highest.number >= epoch.number and highest.supporters and epoch.supporters:
            common = highest.supporters & epoch.supporters
            is_forgotten = all(self._was_replaced(sid, self._get_time(highest), time) for sid in common)
            if is_forgotten and (common or not self.members.config_history):
                return True
        return any(self._was_replaced(sid, since, time, epoch.number) for sid in epoch.supporters)

    def _was_replaced(self, sid: int, since: float, until: float, epoch: int = 0) -> bool:
        """Return whether a server got another disk between two times, when it had reached at least ``epoch``."""
        return any(
            each.old.epoch >= epoch and since < self._get_start_time(each) <= until
            for each in self.replaced.by_server.get(sid, ())
        )

    @cached_property
    def _epochs_by_number(self) -> dict[int, list[Epoch]]:
        epochs = defaultdict(list)
        for epoch in self.epochs:
            epochs[epoch.number].append(epoch)
        return epochs

    def find_epoch(
        self, zxid: int, event: Base, holder: int | None = None, time: float | None = None
    ) -> Epoch:
        """Return the epoch of a transaction that ``event`` shows on a server, at a time on the event's clock."""
        number = get_epoch(zxid)
        epochs = self._epochs_by_number.get(number, [])
        if epochs and epochs[-1].numbering:
            time = event.wall or 0.0 if time is None else time
            time = self._align(time, event.server) if is_log_track(event.track) else time
            sid = event.server if holder is None else holder
            # A server that has not joined the epoch still has the transactions of an earlier one.
            earlier = [each for each in epochs if self._get_time(each) <= time + TOLERANCE_SECONDS]
            epochs = [each for each in earlier if sid in each.members] or [
                each for each in earlier if not each.numbering
            ]
        return epochs[-1] if epochs else self._unlogged.setdefault(number, Epoch(number))

    @cached_property
    def _histories(self) -> list[InitialHistories]:
        """The initial histories of each numbering."""
        known = (*self._epoch_rule.logged_histories, *self._followed.values())
        logged = {id(history.activation): history for history in known}
        if self.replaced.by_server:
            logged = self._elected_with | logged
        count = self.epochs[-1].numbering + 1 if self.epochs else 1
        histories: list[list[InitialHistory]] = [[] for _ in range(count)]
        for epoch in self.epochs:
            if history := logged.get(id(epoch.activation)):
                histories[epoch.numbering].append(history)
        # A disk does not show to which use of an epoch number its records belong.
        if count == 1:
            epochs = {history.epoch for history in histories[0]}
            disks, members = self._disk_rule.get_final_histories().values(), self.members.for_zxid(UNSET)
            on_disks = (
                *list_histories_on_disks(disks),
                *list_history_without_record(disks, members),
            )
            histories[0] += (history for history in on_disks if history.epoch not in epochs)
        return list(map(InitialHistories, histories))

    def find_histories(self, zxid: int, event: Base | None = None) -> InitialHistories:
        """Return the initial histories in the numbering of a transaction that ``event`` shows, or else in the first."""
        return self._histories[self.find_epoch(zxid, event).numbering if event else 0]

    @property
    def has_reused_numbers(self) -> bool:
        return len(self._histories) > 1

    def list_initial_histories(self) -> Iterator[tuple[int, InitialHistory]]:
        """Yield each initial history with the numbering of its epoch."""
        for numbering, histories in enumerate(self._histories):
            yield from ((numbering, history) for history in histories.ordered)

    def find_omitting(self, zxid: int, numbering: int, after: int = 0) -> InitialHistory | None:
        """Return the first epoch that starts without a transaction, among those after its own and ``after``."""
        if history := self._histories[numbering].find_omitting(zxid, after):
            return history
        later = (history for histories in self._histories[numbering + 1 :] for history in histories.ordered)
        return next((history for history in later if history.zxid < zxid), None)

    def is_revived(self, zxid: int, numbering: int) -> bool:
        """Return whether an epoch starts with a transaction that an earlier epoch started without."""
        histories = self._histories[numbering]
        omitting = histories.find_omitting(zxid)
        return omitting is not None and any(
            each.epoch > omitting.epoch and get_epoch(each.zxid) == get_epoch(zxid) and each.zxid >= zxid
            for each in histories.ordered
        )

    def find_containing(self, zxid: int, numbering: int, after: int = 0) -> InitialHistory | None:
        return self._histories[numbering].find_containing(zxid, after)

    def is_followed(self, epoch: Epoch, by: int | None = None) -> bool:
        """Return whether a later epoch was established or, given a server, whether that server joined one."""
        last = self._last_epochs.get(by)
        return last is not None and (last.numbering, last.number) > (epoch.numbering, epoch.number)

    def find_last_joined(self, sid: int) -> int | None:
        """Return the last epoch of which a log shows the server to be a member."""
        return self._last_epochs[sid].number if sid in self._last_epochs else None

    def has_joined_since(self, sid: int, history: InitialHistory) -> bool:
        """Return whether a server joined the epoch that started with a history, or a later one."""
        if history.disks:
            disk = self._disk_rule.get_final_histories().get(sid)
            return (
                max(self.context.histories.get(sid).disk.epoch, get_epoch(disk.last_zxid if disk else 0))
                >= history.epoch
            )
        epoch = next(
            each for each in self._epochs_by_number[history.epoch] if each.activation is history.activation
        )
        return sid in epoch.members or self.is_followed(epoch, by=sid)

    def has_returned(self, zxid: int, numbering: int) -> bool:
        """Return whether a transaction that an epoch omits is in the last history, or in one of a later numbering."""
        if numbering == len(self._histories) - 1:
            return self._histories[numbering].is_in_last(zxid)
        return any(
            later > numbering
            and history.zxid >= zxid
            and self.find_epoch(history.zxid, history.evidence, history.leader).numbering <= numbering
            for later, history in self.list_initial_histories()
        )

    @cached_property
    def _last_epochs(self) -> dict[int | None, Epoch]:
        return {sid: epoch for epoch in self.epochs for sid in (None, *epoch.members)}

    # Quorums and disks

    def is_quorum(self, epoch: Epoch, sids: frozenset[int], zxid: int) -> bool:
        """Return whether these servers could commit a transaction of the epoch.

        A static ``zoo.cfg`` shows only today's list. But a leader activates its epoch as soon as it has a quorum, so
        the number of supporters is the size of the majority that was in force.
        """
        members = self.members.for_zxid(zxid)
        if members.config_history or not isinstance(members.quorums, Majority):
            return members.is_quorum(sids & frozenset(members.voters))
        if epoch.supporters:
            voters = frozenset(members.voters) if epoch.voters is None else epoch.voters
            return len(sids & (epoch.supporters | voters)) >= len(epoch.supporters)
        # The list may have been shortened since.
        voters = {*members.voters, *self.context.histories.servers}.difference(members.recorded_observers)
        return len(voters) > 1 and 2 * len(sids & voters) > len(voters)

    def is_observer(self, sid: int) -> bool:
        """Return whether a server has never been anything else."""
        if sid in self._roles:
            return self._roles[sid] == {"observing"}
        return sid in self.members.recorded_observers and not self.members.config_history

    def may_have_voted_in(self, sid: int, number: int) -> bool:
        """Return whether a server may have acknowledged a proposal of an epoch. Its leader's log names the learners."""
        logged = [each for each in self._epochs_by_number.get(number, ()) if each.supporters]
        is_member = any(sid in each.members for each in logged) or not logged
        return is_member and not self.is_observer(sid)

    def is_due_to_disks(self, history: InitialHistory) -> bool:
        """Return whether replaced disks explain that an epoch lacks commits.

        They do if a supporter had not caught up since it got another disk, or if epoch numbers were reused.
        """
        if history.disks:
            return False
        activation = history.activation
        time = self._align(self._stamps[activation.track, activation.seq], activation.server)
        return bool(self.replaced.by_server) and (
            self.has_reused_numbers
            or any(
                self._get_start_time(each) <= time <= self._find_next_service(each) + TOLERANCE_SECONDS
                for sid in activation.supporters or (activation.server or 0,)
                for each in self.replaced.by_server.get(sid, ())
            )
        )

    def _find_next_service(self, replacement: Replacement) -> float:
        """Return when a server first served after it got another disk."""
        start = replacement.start
        seqs = self._services[start.track]
        index = bisect_right(seqs, start.seq)
        return self._align(self._stamps[start.track, seqs[index]], start.server) if index < len(seqs) else inf

    def list_replacements_in(self, epoch: Epoch) -> list[tuple[int, Replacement]]:
        """Return the servers that were last in this epoch before they started with less, each with that start."""
        return self._replacements_by_epoch.get(epoch, [])

    @cached_property
    def _replacements_by_epoch(self) -> dict[Epoch, list[tuple[int, Replacement]]]:
        found = defaultdict(list)
        for sid, history in self.context.histories.servers.items():
            for each in history.disk.replacements:
                time = self._stamps[each.start.track, each.start.seq] - TOLERANCE_SECONDS
                epoch = self.find_epoch(make_zxid(each.old.epoch), each.start, sid, time)
                found[epoch].append((sid, each))
        return found
