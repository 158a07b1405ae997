"""The effect of a step on one server, found by comparing the server before and after the step.

Descriptions are built from this comparison, so they stay true for every release, mutant and grain.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.primitives import narrate_change
from zabcheck.model.formatting import format_zxid_list, join_with_and
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.messages import Ack, Role
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Outbox, Server


def act(
    state: State,
    sid: int,
    action: Callable[[Server, Outbox], None],
    describe: Callable[[Effect], str] = lambda _: "",
) -> None:
    """Run `State.act`, and narrate it with ``describe``, followed by any write of an epoch file that it omits."""
    narrate_change(
        lambda: ServerCopy(state, sid),
        lambda: state.act(sid, action),
        lambda before, after: Effect(state, before, after).narrate(describe),
    )


class ServerCopy:
    """A copy of the fields of a server that descriptions compare."""

    def __init__(self, state: State, sid: int) -> None:
        me = state.servers[sid]
        self.sid, self.role, self.phase, self.leader = sid, me.role, me.phase, me.leader
        self.round, self.proposal, self.finalizing = me.round, me.proposal, me.finalizing
        self.promised_epoch, self.configuration, self.steps = me.promised_epoch, me.configuration, me.steps
        self.epoch_files = {"acceptedEpoch": me.accepted_epoch, "currentEpoch": me.current_epoch}
        self.disk, self.records, self.tree = me.disk.log.txns, me.disk.records, me.tree.log.txns
        self.to_log, self.not_logged, self.last_committed = (
            me.to_log.value,
            me.not_logged.value,
            me.last_committed,
        )
        self.stored, self.packets_committed = me.disk.value, me.packets_committed.value
        self.outstanding, self.running_snapshot = me.outstanding.value, me.running_snapshot
        self.stages = {peer: handler.stage for peer, handler in me.handlers.items()}
        self.links = {peer: state.links[peer][sid].value for peer in me.handlers}


def subtract(txns: Iterable[Txn], others: Iterable[Txn]) -> tuple[Zxid, ...]:
    """Return the zxids of the ``txns`` that ``others`` lacks. A log can hold a transaction twice."""
    return tuple(txn.zxid for txn in (Counter(txns) - Counter(others)).elements())


def list_unwritten(me: Server) -> tuple[Zxid, ...]:
    """Return the zxids of the transactions that a server has only in memory."""
    return subtract(sorted({*me.tree.log, *me.waiting_txns}), me.disk.log)


class Effect:
    """The effect of one step on the server ``me``, and phrases that describe it."""

    def __init__(self, state: State, before: ServerCopy, after: ServerCopy) -> None:
        self.state, self.before, self.after = state, before, after
        self.me = state.servers[after.sid]
        self._last_named: tuple[Zxid, ...] = ()
        self._untold_epochs = [
            f"{file} {epoch}"
            for file, epoch in after.epoch_files.items()
            if epoch != before.epoch_files[file]
        ]

    def narrate(self, describe: Callable[[Effect], str]) -> str:
        """Return ``describe(self)``, and a sentence on the epoch files that it has not mentioned."""
        sentence, writes = describe(self), self.describe_writes()
        return "; ".join(filter(None, (sentence, writes and f"server {self.me.sid} {writes}")))

    def describe_writes(self, *zxids: Zxid) -> str:
        """Return a phrase for writing ``zxids`` and the epoch files that no earlier phrase has; ``""`` for neither.

        One phrase has them all, because the comparison does not show their order.
        """
        written = [self.name(*zxids)] if zxids else []
        if self._untold_epochs:
            written += self._untold_epochs
            self._untold_epochs, self._last_named = [], ()
        return f"writes {join_with_and(written)} to disk" if written else ""

    def name(self, *zxids: Zxid) -> str:
        """Name transactions in a sentence: by zxid, or by a pronoun if they were the last to be named."""
        is_repeated, self._last_named = zxids == self._last_named, zxids
        if zxids and is_repeated:
            return "them" if zxids[1:] else "it"
        return format_zxid_list(zxids)

    def list_sent(self, peer: int) -> tuple[Packet | End, ...]:
        """Return the packets that the step queued for ``peer``."""
        old, new = self.before.links[peer], self.after.links[peer]
        return new[len(old) :] if new[: len(old)] == old else new

    def describe(self, *phrases: str, acknowledges_newleader: bool = False, commits: bool = False) -> str:
        """Return a sentence of ``phrases``, followed by the server's disk writes, ACKs and change of role.

        If the step ``commits`` transactions, the sentence also names those that the server applies.
        """
        effects = list(self.list_disk_phrases(acknowledges_newleader=acknowledges_newleader))
        if commits and (applied := subtract(self.after.tree, self.before.tree)):
            effects.append(f"applies {self.name(*applied)}")
        effects.append(self.role_change)
        predicate = join_with_and(filter(None, (*phrases, *effects))) or "takes a step that changes no data"
        return f"server {self.me.sid} {predicate}"

    def list_disk_phrases(self, *, acknowledges_newleader: bool = False) -> Iterator[str]:
        """Yield what the server removed from disk, wrote and acknowledged, in the order in which it did so."""
        before, after = self.before, self.after
        if removed := subtract(before.disk, after.disk):
            yield f"removes {self.name(*removed)} from disk"
        unlogged = subtract(before.records, after.records)
        if kept := [zxid for zxid in unlogged if self.me.disk.has(zxid)]:
            yield f"removes {self.name(*kept)} from its log but not from its snapshot"
        written = subtract(after.disk, before.disk) or subtract(after.records, before.records)
        acknowledged = self._list_acknowledged()
        # The log thread runs after the packet thread, so it writes these after the ACK of NEWLEADER.
        late = [zxid for zxid in written if acknowledges_newleader and zxid in acknowledged]
        if early := self.describe_writes(*(zxid for zxid in written if zxid not in late)):
            yield early
        if acknowledges_newleader:
            yield self._describe_newleader_ack(late)
        if late:
            yield self.describe_writes(*late)
        if after.running_snapshot != before.running_snapshot and (files := after.stored.files):
            applied = subtract(after.tree, before.tree)
            word = "with" if any(map(files.snapshot.has, applied)) else "without"
            yield (
                f"completes its snapshot {word} {self.name(*applied)}"
                if applied
                else "completes its snapshot"
            )
        if acknowledged:
            yield f"acknowledges {self.name(*acknowledged)}{self.describe_missing_write(*acknowledged)}"

    def _list_acknowledged(self) -> list[Zxid]:
        """Return the zxids of the proposals for which the step sent an ACK."""
        sent = (packet for peer in self.after.links for packet in self.list_sent(peer))
        epoch_start = Zxid(self.me.joined_epoch, 0)
        return [packet.zxid for packet in sent if isinstance(packet, Ack) and packet.zxid != epoch_start]

    def _describe_newleader_ack(self, written_later: list[Zxid]) -> str:
        committed = (*(txn.zxid for txn in self.after.tree), *self.after.packets_committed)
        if missing := [zxid for zxid in committed if zxid in written_later or not self.me.disk.has(zxid)]:
            return f"acknowledges NEWLEADER without {self.name(*missing)} on disk"
        return f"acknowledges NEWLEADER for epoch {self.me.joined_epoch}"

    def describe_missing_write(self, *acknowledged: Zxid) -> str:
        """Return a suffix for an ACK of transactions that are not on disk, or ``""`` if all are."""
        logged = {txn.zxid for txn in (*self.after.disk, *self.after.records)}
        missing = [zxid for zxid in acknowledged if zxid not in logged]
        return f" without writing {self.name(*missing)} to disk" if missing else ""

    @property
    def role_change(self) -> str:
        """A phrase for the role that the server took in the step, or ``""`` if it kept its role."""
        before, after = self.before, self.after
        starts_again = after.phase is Phase.DISCOVERY and before.phase is not Phase.DISCOVERY
        if (before.role, before.leader) == (after.role, after.leader) and not starts_again:
            return "starts serving" if self._starts_serving else ""
        if after.leader is not None:
            return f"{'observes' if after.role is Role.OBSERVING else 'follows'} server {after.leader}"
        if after.role is Role.LOOKING:
            return "stops leading" if before.role is Role.LEADING else "returns to LOOKING"
        return "becomes leader" if after.role is Role.LEADING else "exits"

    @property
    def _starts_serving(self) -> bool:
        """Whether a learner entered the broadcast phase. For a leader, the step says that its epoch is established."""
        return self.me.is_learner and self.before.phase is not self.after.phase is Phase.BROADCAST
