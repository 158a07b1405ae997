"""Model `zookeeper` as abstract Zab: the changes of a step on disks, in roles and on the wire, as abstract steps.

The functions of a server do several things in one step, more of them at coarse grains. So a step is read off the
states before and after it, server by server, in the order in which the protocol has its parts.

A server has delivered what it has applied *and* has on disk: the commit thread may be ahead of the log thread.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.proof.finite_model import run_script
from zabcheck.model.abstract.instance import ensemble
from zabcheck.model.abstract.mapping import (
    EMPTY_HISTORY_ZXID,
    adopt_history,
    choose_quorum,
    compare_disk,
    describe_mismatch,
    format_last_zxid,
    format_zxids,
    list_related_zxids,
)
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.scope import nonempty_subsets
from zabcheck.model.zookeeper.state.messages import CLOSED_LINK, Ack, Role, Trunc
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.proof.finite_model import Structure
    from zabcheck.checker.proof.theory import Theory
    from zabcheck.model.abstract.mapping import AbstractStep
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server

EPOCH_STARTED_PHASES = frozenset({Phase.SYNCHRONIZATION, Phase.BROADCAST})
"""the phases in which a leader has an epoch"""
NEWLEADER_TRANSITIONS = frozenset({"learner_process_newleader", "learner_continue_sync"})
"""the steps that answer NEWLEADER"""


def list_minimal_quorums(scope: Scope) -> list[tuple[int, ...]]:
    """The smallest quorums."""
    if scope.reconfigurations:
        raise UsageError(
            "the proof is of quorums that never change (docs/proof.md): leave out --reconfigurations"
        )
    found: list[tuple[int, ...]] = []
    for subset in nonempty_subsets(scope.voters):
        if scope.is_quorum(frozenset(subset)) and not any(set(one) <= set(subset) for one in found):
            found.append(subset)
    return found


class _StepMapper:
    """One step of the model, to be read."""

    def __init__(self, before: State, after: State, instance: Instance) -> None:
        self._before, self._after, self._transition = before, after, instance.name
        self._first_argument: object = instance.arguments[0]
        self._ack_sender: object = instance.arguments[-1]
        """the server whose acknowledgement came, if one did"""

    def map_steps(self) -> Iterator[AbstractStep]:
        """The abstract steps: first the promises of servers, then the steps that need them."""
        servers = [(sid, had, self._after.servers[sid]) for sid, had in self._before.servers.items()]
        for part in (
            self._map_restart_and_promise,
            self._map_leadership,
            self._map_trunc,
            self._map_log_changes,
            self._map_newleader_ack,
            self._map_commits,
            self._map_deliveries,
        ):
            for sid, had, has in servers:
                yield from part(sid, had, has)

    def _map_restart_and_promise(self, sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """A server crashes, starts, or promises an epoch."""
        if has.role is Role.DOWN and had.role is not Role.DOWN:
            yield "crash", sid
        if had.role is Role.DOWN and has.current_epoch > had.current_epoch:
            yield "recover", sid, has.current_epoch
        if has.accepted_epoch > had.accepted_epoch:
            yield "promise", sid, has.accepted_epoch, sid if has.leader is None else has.leader

    def _map_leadership(self, sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """A leader starts its epoch with its own history, and is the first to adopt it; or it proposes."""
        if has.is_leading and has.phase in EPOCH_STARTED_PHASES and had.phase not in EPOCH_STARTED_PHASES:
            last = format_last_zxid(has.tree.log.txns)
            yield "newleader", sid, has.epoch, self._choose_quorum(has.electing), sid, had.current_epoch, last
            yield from adopt_history(sid, has.epoch, last)
        if _is_serving_leader(had) and _is_serving_leader(has) and has.last_proposed != had.last_proposed:
            yield "propose", has.epoch, has.last_proposed

    def _map_trunc(self, sid: int, _had: Server, has: Server) -> Iterator[AbstractStep]:
        """A leader tells a learner of its epoch to cut its log, and forgets its acknowledgements from there on."""
        for learner in has.handlers:
            me = self._after.servers[learner]
            for packet in self._list_sent_packets(sid, learner):
                if isinstance(packet, Trunc) and me.current_epoch == has.epoch:
                    for txn in me.disk.log.after(packet.zxid)[:1]:
                        yield "forget", learner, has.epoch, txn.zxid

    def _map_log_changes(self, sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """The changes of a server's log, and the acknowledgements that it sent for it."""
        old, new, epoch = had.disk.log, has.disk.log, has.accepted_epoch
        added = new.txns[old.length :] if old.is_prefix_of(new) else ()
        if old.is_prefix_of(new):
            for txn in added:
                yield "append", sid, epoch, txn.zxid
        elif new.is_prefix_of(old):
            yield "truncate", sid, epoch, old.txns[new.length].zxid
        else:
            yield "write_log", sid, epoch, format_last_zxid(new.txns)
        if _is_serving_leader(had) and _is_serving_leader(has):
            for txn in added:
                yield "acknowledge", sid, epoch, txn.zxid
        for packet in self._list_sent_packets(sid, has.leader):
            if isinstance(packet, Ack) and packet.zxid.counter:
                yield "acknowledge", sid, epoch, packet.zxid

    def _map_newleader_ack(self, sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """A learner writes currentEpoch, and acknowledges NEWLEADER; its log is as it should be by then."""
        if self._transition not in NEWLEADER_TRANSITIONS or sid != self._first_argument or not has.is_learner:
            return
        todo = has.scope.switches.newleader if self._transition == "learner_process_newleader" else had.steps
        for step in todo[: len(todo) - len(has.steps)]:
            if step is Sync.EPOCH:
                yield "write_log", sid, has.accepted_epoch, format_last_zxid(has.disk.log.txns)
                yield "enter_epoch", sid, has.accepted_epoch
            elif step is Sync.ACK_NEWLEADER:
                yield "acknowledge_newleader", sid, has.accepted_epoch

    def _map_commits(self, _sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """A leader establishes its epoch, and commits."""
        if not _is_serving_leader(has):
            return
        if not _is_serving_leader(had):
            quorum = self._choose_quorum(had.supporting | has.supporting | {self._ack_sender})
            yield "establish", has.epoch, quorum
            for txn in has.tree.log:
                yield "commit", has.epoch, txn.zxid, quorum
        waiting = {each.txn for each in has.outstanding.value}
        for each in had.outstanding.value:
            if each.txn not in waiting:
                yield "commit", has.epoch, each.txn.zxid, self._choose_quorum(each.acks | {self._ack_sender})

    def _map_deliveries(self, sid: int, had: Server, has: Server) -> Iterator[AbstractStep]:
        """A server delivers committed transactions."""
        now = list_delivered(has)
        if now and now != list_delivered(had):
            yield "deliver", sid, has.current_epoch, format_last_zxid(now)

    def _list_sent_packets(self, sender: int, to: int | None) -> tuple[Packet | End, ...]:
        """The packets that this step put on a link and left there."""
        if to is None:
            return ()
        old, new = self._before.links[to][sender].value, self._after.links[to][sender].value
        kept = () if old == CLOSED_LINK else old  # a new connection begins with nothing
        return new[len(kept) :] if new[: len(kept)] == kept else ()

    def _choose_quorum(self, members: frozenset[object]) -> str:
        return choose_quorum(list_minimal_quorums(self._after.scope), members)


def _is_serving_leader(me: Server) -> bool:
    """True if a server leads an established epoch."""
    return me.is_leading and me.phase is Phase.BROADCAST


def list_delivered(me: Server) -> tuple[Txn, ...]:
    """The transactions that a serving server has both applied and written to its disk."""
    return tuple(txn for txn in me.tree.log if txn in me.disk.log) if me.phase is Phase.BROADCAST else ()


class ZooKeeperRefinement:
    """Model `zookeeper` as abstract Zab."""

    def start(self, theory: Theory, scope: Scope) -> Structure:
        """Every server has just started, with the history of an epoch 1 that all took part in."""
        if scope.start == "divergent":
            raise UsageError(
                "divergent disks are not mapped to the proved protocol: use --start cold or serving"
            )
        empty = ensemble(
            theory,
            tuple(map(str, scope.voters)),
            tuple(tuple(map(str, quorum)) for quorum in list_minimal_quorums(scope)),
            epochs=scope.epochs,
            counter=max(scope.history, scope.transactions),
            observers=tuple(str(sid) for sid in scope.sids if sid not in scope.voters),
        )
        run = run_script(theory, empty, _script_first_epoch(scope) if scope.history else ())
        return run[-1].structure if run else empty

    def initial_steps(self, state: State) -> Iterator[tuple[str, ...]]:
        """The abstract steps from `start` to a serving ensemble; none for a cold start."""
        for me in state.servers.values():
            if _is_serving_leader(me):
                yield from (tuple(map(str, step)) for step in _script_serving_start(state, me))

    def steps(self, before: State, after: State, instance: Instance) -> Iterator[tuple[str, ...]]:
        """The abstract steps that a step of the model is."""
        for step in _StepMapper(before, after, instance).map_steps():
            yield tuple(map(str, step))

    def differences(self, state: State, structure: Structure) -> list[str]:
        """Servers whose disk, deliveries, history or acknowledgements are not the abstract ones."""
        everyone = structure.domain.names["server"]
        return [
            difference
            for sid, me in state.servers.items()
            for difference in _compare_server(me, everyone.index(str(sid)), structure)
        ]


def _script_first_epoch(scope: Scope) -> Iterator[tuple[str, ...]]:
    """The first server leads epoch 1, everybody logs its transactions, all is committed, and all stop."""
    sids, leader, quorum = (
        tuple(map(str, scope.sids)),
        str(scope.voters[0]),
        "".join(map(str, list_minimal_quorums(scope)[0])),
    )
    for sid in sids:
        yield "promise", sid, "1", leader
    yield "newleader", leader, "1", quorum, leader, "0", EMPTY_HISTORY_ZXID
    for sid in sids:
        yield from (tuple(map(str, step)) for step in adopt_history(sid, 1, EMPTY_HISTORY_ZXID))
    yield "establish", "1", quorum
    for number in range(1, scope.history + 1):
        zxid = f"1.{number}"
        yield "propose", "1", zxid
        for sid in sids:
            yield "append", sid, "1", zxid
            yield "acknowledge", sid, "1", zxid
        yield "commit", "1", zxid, quorum
    for sid in sids:
        yield "crash", sid


def _script_serving_start(state: State, leader: Server) -> Iterator[AbstractStep]:
    """The running servers adopt the leader's epoch and log, and deliver that log."""
    epoch, last = leader.epoch, format_last_zxid(leader.tree.log.txns)
    running = [sid for sid, me in state.servers.items() if me.phase is Phase.BROADCAST]
    quorum = choose_quorum(
        (each for each in list_minimal_quorums(state.scope) if leader.sid in each), running
    )
    for sid in running:
        yield "promise", sid, epoch, leader.sid
    yield "newleader", leader.sid, epoch, quorum, leader.sid, epoch - 1, last
    for sid in running:
        yield from adopt_history(sid, epoch, last)
    yield "establish", epoch, quorum
    for txn in leader.tree.log:
        yield "commit", epoch, txn.zxid, quorum
    for sid in running if state.scope.history else ():
        yield "deliver", sid, epoch, last


def _compare_server(me: Server, number: int, structure: Structure) -> Iterator[str]:
    sid = me.sid
    yield from compare_disk(
        structure, number, sid, (me.accepted_epoch, me.current_epoch, format_zxids(me.disk.log))
    )
    if me.phase is Phase.BROADCAST:
        yield from describe_mismatch(
            f"what server {sid} has delivered",
            format_zxids(list_delivered(me)),
            list_related_zxids(structure, "delivered", number),
        )
    if me.is_leading and me.phase in EPOCH_STARTED_PHASES:
        txns = (*me.tree.log, *me.to_apply.value, *(each.txn for each in me.outstanding.value))
        yield from describe_mismatch(
            f"history of epoch {me.epoch}",
            format_zxids(txns),
            list_related_zxids(structure, "history", me.epoch),
        )
        yield from _find_miscounted_acks(me, structure)


def _find_miscounted_acks(me: Server, structure: Structure) -> Iterator[str]:
    """Acknowledgements that a leader counts and that there are not."""
    names = structure.domain.names
    for sid in me.supporting:
        if (names["server"].index(str(sid)), me.epoch) not in structure.relations["adopted"]:
            yield f"server {me.sid} counts an ACK of NEWLEADER that server {sid} did not give"
    for each in me.outstanding.value:
        zxid = names["txn"].index(str(each.txn.zxid))
        for sid in each.acks:
            if (names["server"].index(str(sid)), me.epoch, zxid) not in structure.relations["acked"]:
                yield f"server {me.sid} counts the ACK of {each.txn.zxid} by server {sid}, which was told to cut that"
