"""Finds the *witnesses* of a leader change: the servers whose logs bound what they had acknowledged before it.

A commit needs the ACKs of a quorum, and an epoch commits in zxid order. So if every quorum has a witness whose bound is
in the next initial history, nothing after that history was committed, whoever else has logged it. The quorums are those
of the first omitted zxid, so they follow weights and reconfigurations, and have no observer.

A server logs a proposal before it acknowledges it, and leaves each role with a vote for the last zxid in its log. The
bound is its highest such vote since it entered its last epoch. A vote for another server carries that server's zxid,
and does not count. An ACK can outlive its record in three ways, and none lowers the bound:

- A TRUNC or SNAP removes the record. The vote that preceded the synchronization still counts.
- A restart may lose records: unsynced or torn ones, or all that a backup or an empty disk lacks. So a vote after a
  restart bounds nothing. The process that last served must have voted, and so must each process that a leader has
  synchronized since. The log must have no gap until the server serves again. A whole run may be missing without a
  sign, so the log must also show a service for each time that the leader's log shows the server joining.
- The server lost the record in either way, and then served the same epoch again. Its log need not show the loss. But a
  leader sends a learner all its proposals, committed or not, before UPTODATE, and the learner queues them for its log
  before it enters the broadcast phase. The vote after such a *complete synchronization* covers every earlier ACK.

A restart may also change the quorums, and a ``zoo.cfg`` shows only the last ones. So some witness must have run through
the change: it accepts only a leader with a quorum of the old kind. A standalone server commits without any quorum, so
its writes leave a change without a bound.

Bugs in which a leader commits without the ACKs of a quorum, or a server acknowledges what it never logs, are beyond
this argument. So is a log file that is replaced under a running server, which then votes with the replacement. Only
other evidence can reveal them.
"""

from bisect import bisect_left, bisect_right, insort
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise, zip_longest
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch, make_zxid
from zabcheck.traces.event import (
    Activated,
    Alarm,
    ElectionBegan,
    EpochSet,
    FirstProposal,
    Left,
    LogFileOpened,
    Missing,
    Notified,
    PhaseEntered,
    Started,
    SyncInputs,
    SyncReceived,
    UptodateReceived,
)
from zabcheck.traces.history.server import State
from zabcheck.traces.membership.members import UNSET, is_unset
from zabcheck.traces.rules.base import Rule

if TYPE_CHECKING:
    from zabcheck.traces.event import Base
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.disks.disk_consistency import DiskConsistencyRule
    from zabcheck.traces.rules.epoch_order import EpochOrder


@dataclass
class Service:
    """A time in which a server served, and the time until it serves again. Each log begins with one of epoch 0."""

    epoch: int | None  # ``None`` until a line shows it
    has_elected: bool = False  # whether it took part in the election, and did not find an established leader
    is_synchronized: bool = False  # whether the log shows that the synchronization was complete
    has_ended: bool = False
    vote: int | None = None  # the zxid with which the same process then voted
    is_rejoining: bool = False  # whether a synchronization has begun since the last vote
    has_restart: bool = False
    has_standalone_writes: bool = False  # by a later process
    joined: Counter[int] = field(
        default_factory=Counter
    )  # of a leader: how often it synchronized each learner
    empty_start: Base | None = None  # the first later line which shows that the server has no data
    has_gap: bool = False  # whether lines may be missing, as at a rotation before a start
    lacks_lines: bool = False  # whether they are known to be


class Witnesses(Rule):
    """Collects each server's services. Query it only after the last event."""

    def __init__(self, context: ValidationContext, disk_rule: DiskConsistencyRule, order: EpochOrder) -> None:
        super().__init__(context)
        self._disk_rule, self._order = disk_rule, order
        self._services: dict[int, list[Service]] = defaultdict(
            lambda: [Service(0, has_ended=True, has_gap=True, lacks_lines=True)]
        )
        self._led: dict[int, Service] = {}  # by epoch, the service of its leader
        self._found_leader: set[int] = set()  # in their current elections
        self._votes: dict[int, list[int]] = defaultdict(list)  # by server, the zxids in ascending order

    def get_handlers(self) -> EventHandlers:
        return {
            Activated: self._on_activated,
            UptodateReceived: self._on_uptodate,
            SyncReceived: self._on_sync_received,
            SyncInputs: self._on_sync_inputs,
            LogFileOpened: self._on_log_file_opened,
            PhaseEntered: self._on_phase_entered,
            FirstProposal: self._on_first_proposal,
            Left: self._on_left,
            ElectionBegan: self._on_election_began,
            Notified: self._on_notified,
            EpochSet: self._on_epoch_set,
            Alarm: self._on_alarm,
            Started: self._on_started,
            Missing: self._on_missing,
        }

    def _get_last(self, event: Base) -> Service:
        return self._services[event.server or 0][-1]

    def _begin(self, event: Base, epoch: int | None) -> None:
        sid = event.server or 0
        self._services[sid].append(Service(epoch, has_elected=sid not in self._found_leader))

    def _on_activated(self, event: Activated) -> None:
        self._found_leader.discard(event.server or 0)
        self._begin(event, int(event.epoch))
        service = self._led[int(event.epoch)] = self._get_last(event)
        service.is_synchronized = True  # a leader is the source of its epoch's proposals
        service.joined.update(set(event.supporters) - {event.server or 0})

    def _on_uptodate(self, event: UptodateReceived) -> None:
        self._begin(event, self.context.histories.get(event.server).current.epoch)

    def _on_sync_received(self, event: SyncReceived) -> None:
        self._get_last(event).is_rejoining = True

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        if not (last := self._get_last(event)).has_ended:
            last.joined[event.learner] += 1

    def _on_log_file_opened(self, event: LogFileOpened) -> None:
        last = self._get_last(event)
        last.has_standalone_writes |= self.context.histories.get(event.server).is_standalone

    def _on_phase_entered(self, event: PhaseEntered) -> None:
        if event.phase == "broadcast" and not (last := self._get_last(event)).has_ended:
            last.is_synchronized = True

    def _on_first_proposal(self, event: FirstProposal) -> None:
        if not (last := self._get_last(event)).has_ended:
            last.epoch = last.epoch or get_epoch(event.zxid)
            last.is_synchronized = True  # releases before 3.6 do not log their phases

    def _on_left(self, event: Left) -> None:
        """Add the service whose beginning the log lacks."""
        state = self.context.histories.get(event.server).current.state
        if self._get_last(event).has_ended and state in (State.UNKNOWN, State.SERVING):
            self._services[event.server or 0].append(Service(None))

    def _on_election_began(self, event: ElectionBegan) -> None:
        self._found_leader.discard(event.server or 0)
        history, last = self.context.histories.get(event.server), self._get_last(event)
        # A vote below a transaction that the server has logged does not describe its disk.
        if not (last.has_ended or is_unset(event.zxid) or event.zxid < history.disk.last_zxid):
            last.vote = int(event.zxid)
        if not is_unset(event.zxid):
            insort(self._votes[event.server or 0], int(event.zxid))
            last.is_rejoining = False
        last.has_ended = True

    def _on_notified(self, event: Notified) -> None:
        last = self._get_last(event)
        # A leader of round 1 was elected by servers that had just started, so a late joiner belongs to their restart.
        if event.state == "leading" and event.round != 1:
            self._found_leader.add(event.server or 0)
        is_own = event.sender == event.server == event.leader and event.state == "looking"
        if is_own and last.epoch is None and last.has_ended and not (last.has_gap or is_unset(event.epoch)):
            last.epoch = int(event.epoch)
        # A process begins with round 1, so a log that lacks the start still shows it.
        if is_own and event.round == 1 and last.epoch == 0:
            last.has_restart = True
        if is_own and event.epoch == 0 and event.zxid == 0:
            last.empty_start = last.empty_start or event

    def _on_epoch_set(self, event: EpochSet) -> None:
        if event.epoch == 0:  # a server writes it only if it finds neither the epoch file nor any data
            last = self._get_last(event)
            last.empty_start = last.empty_start or event

    def _on_alarm(self, event: Alarm) -> None:
        """After the admin command ``restore``, a server votes with a database that it no longer writes."""
        self._get_last(event).has_ended |= event.what == "database restored"

    def _on_started(self, event: Started) -> None:
        last = self._get_last(event)
        if last.is_rejoining:
            last.vote = None  # a learner may acknowledge proposals before it logs UPTODATE
        last.has_ended = last.has_restart = True
        last.has_gap |= self.context.histories.get(event.server).may_have_log_gap

    def _on_missing(self, event: Missing) -> None:
        if event.server in self._services and event.track == self.context.gaps.log_tracks.get(event.server):
            last = self._get_last(event)
            last.has_ended = last.has_gap = last.lacks_lines = True

    @cached_property
    def _passages(self) -> defaultdict[int, list[tuple[int, Service, Service]]]:
        """By epoch, each server with its last service before that epoch, and with its next one."""
        disks = self._disk_rule.get_final_histories()
        for sid, services in self._services.items():
            if (last := services[-1]).epoch is None and not last.has_ended:
                files = disks[sid].epoch_files if sid in disks else None
                last.epoch = files.current if files else self._order.find_last_joined(sid)
        epochs = sorted({each.epoch or 0 for services in self._services.values() for each in services})
        passages = defaultdict(list)
        for sid, services in self._services.items():
            for before, after in pairwise(services):
                if before.epoch is not None and after.epoch is not None:
                    for epoch in epochs[
                        bisect_right(epochs, before.epoch) : bisect_right(epochs, after.epoch)
                    ]:
                        passages[epoch].append((sid, before, after))
        return passages

    def find_bounds(self, epoch: int, *, allows_restart: bool, needs_synchronization: bool) -> dict[int, int]:
        """Return the bound of each witness of the change to an epoch.

        Args:
            epoch: the new epoch.
            allows_restart: whether a witness may have restarted after its vote.
            needs_synchronization: whether its log must show a complete synchronization before its last service.
        """
        passages = self._passages[epoch]
        has_same_quorums = any(not (before.has_restart or before.has_gap) for _, before, _ in passages)

        def is_restart_harmless(sid: int, before: Service) -> bool:
            return allows_restart and has_same_quorums and not self._may_lack_service(sid, before)

        return {
            sid: max(before.vote, self._find_highest_vote(sid, range(before.epoch or 0, epoch)))
            for sid, before, _ in passages
            if before.vote is not None
            and not before.has_gap
            and (not before.has_restart or is_restart_harmless(sid, before))
            and (before.is_synchronized or not needs_synchronization)
        }

    def _may_lack_service(self, sid: int, last: Service) -> bool:
        """Return whether the leader of a server's last service synchronized it more often than its own log shows."""
        led = self._led.get(last.epoch or 0)
        logged_count = sum(each.epoch == last.epoch for each in self._services[sid])
        return led is not None and led.joined[sid] > logged_count

    def has_standalone_writes(self, epoch: int, next_epoch: int) -> bool:
        """Return whether a server may have written by itself between two epochs."""
        return any(
            before.has_standalone_writes
            and (before.epoch or 0) < next_epoch
            and (after is None or after.epoch is None or after.epoch > epoch)
            for before, after in self._unusual_services
        )

    @cached_property
    def _unusual_services(self) -> list[tuple[Service, Service | None]]:
        """The services that standalone writes or an empty start follow, each with the server's next one."""
        return [
            (before, after)
            for services in self._services.values()
            for before, after in zip_longest(services, services[1:])
            if before.has_standalone_writes or before.empty_start
        ]

    def _find_highest_vote(self, sid: int, epochs: range) -> int:
        """Return the highest zxid of these epochs with which a server has ever voted, or 0."""
        votes = self._votes[sid]
        count = bisect_left(votes, make_zxid(epochs.stop))
        return votes[count - 1] if count and get_epoch(votes[count - 1]) in epochs else 0

    def list_empty_starts(self, epoch: int, next_epoch: int) -> Iterator[Base]:
        """Yield the empty starts that may lie between two epochs.

        The server had not served ``next_epoch`` before such a start, and did not serve ``epoch`` after it.
        """
        for before, after in self._unusual_services:
            is_after_next = (before.epoch or 0) >= next_epoch
            is_before_epoch = after is not None and after.epoch is not None and after.epoch <= epoch
            if before.empty_start and not (is_after_next or is_before_epoch):
                yield before.empty_start

    def list_covered(self, epoch: int) -> set[int]:
        """Return the servers whose logs reach from their last service before an epoch to their next one."""
        return {sid for sid, before, _ in self._passages[epoch] if not before.lacks_lines}

    def has_elector_without_past(self, epoch: int) -> bool:
        """Return whether a server has started into the election of an epoch, and its log lacks the time before."""
        return any(
            before.lacks_lines and before.has_restart and after.has_elected and after.epoch == epoch
            for _, before, after in self._passages[epoch]
        )

    def find_leaders_vote(self, epoch: int) -> int | None:
        """Return the zxid with which the leader of an epoch left it."""
        return self._led[epoch].vote if epoch in self._led else None

    def is_full_restart(self, epoch: int) -> bool:
        """Return whether no voter is seen to run through a leader change, and one has started into its election.

        A log that begins with a later start shows nothing, and neither does a server that joined the epoch late.
        """
        passages = [each for each in self._passages[epoch] if each[1].epoch or each[2].epoch == epoch]
        voters = set(self.members.for_zxid(UNSET).voters)
        if any(
            sid in voters and not (before.has_restart or before.lacks_lines) for sid, before, _ in passages
        ):
            return False
        restarted = {sid: after for sid, before, after in passages if before.has_restart}
        return restarted.keys() >= voters or any(
            after.has_elected and after.epoch == epoch for after in restarted.values()
        )
