"""The refinement mapping from the model `zookeeper` to abstract Zab.

One transition can perform several protocol steps, especially at a coarse grain. The abstract steps are therefore
derived by comparing the states before and after it, in protocol order.

A transaction counts as delivered once it is both applied and on disk, because the commit thread may run ahead of
the log thread.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import permutations
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.checker.proof.finite_model import run_script
from zabcheck.model.abstract.instance import ensemble
from zabcheck.model.abstract.mapping import (
    EMPTY_HISTORY_ZXID,
    ExpectedAck,
    ExpectedZxids,
    adopt_history,
    choose_quorum,
    expect_disk,
    format_last_zxid,
    format_zxids,
)
from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.model.zookeeper.scope import nonempty_subsets
from zabcheck.model.zookeeper.state.messages import CLOSED_LINK, Ack, Commit, Role, Snap, Trunc
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.proof.finite_model import Structure
    from zabcheck.checker.proof.theory import Theory
    from zabcheck.model.abstract.mapping import AbstractStep, Expectation, Observer, StepMapper
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.messages import End, Packet
    from zabcheck.model.zookeeper.state.server import Server

EPOCH_STARTED_PHASES = frozenset({Phase.SYNCHRONIZATION, Phase.BROADCAST})
NEWLEADER_TRANSITIONS = frozenset({"learner_process_newleader", "learner_continue_sync"})


def list_minimal_quorums(scope: Scope) -> list[tuple[int, ...]]:
    if scope.reconfigurations:
        raise UsageError(
            "abstract Zab has a fixed quorum system, so membership changes cannot be mapped to it",
            hint="omit --reconfigurations",
        )
    minimal: list[tuple[int, ...]] = []
    for subset in nonempty_subsets(scope.voters):
        if scope.is_quorum(frozenset(subset)) and not any(set(quorum) <= set(subset) for quorum in minimal):
            minimal.append(subset)
    return minimal


class _StepMapper:
    """Derives the abstract steps of one model step from the states before and after it."""

    def __init__(self, before: State, after: State, instance: Instance) -> None:
        self._before, self._after, self._instance = before, after, instance

    @property
    def _ack_sender(self) -> object:
        """The step's last argument, which is meaningful only if the step processes an ACK."""
        return self._instance.arguments[-1]

    def map_restart_and_promise(
        self, sid: int, old_server: Server, new_server: Server
    ) -> Iterator[AbstractStep]:
        """Yield a server's ``crash``, ``recover`` and ``promise`` steps."""
        if new_server.role is Role.DOWN and old_server.role is not Role.DOWN:
            yield "crash", sid
        if old_server.role is Role.DOWN and new_server.current_epoch > old_server.current_epoch:
            yield "recover", sid, new_server.current_epoch
        if new_server.accepted_epoch > old_server.accepted_epoch and not _keeps_serving(
            old_server, new_server
        ):
            yield _promise(sid, new_server)

    def map_epochs_while_serving(
        self, sid: int, old_server: Server, new_server: Server
    ) -> Iterator[AbstractStep]:
        """Yield the steps of a server that writes an epoch file and keeps serving, as only an edited model does.

        They come last, because the rest of the step belongs to the epoch in which the server serves.
        """
        if not _keeps_serving(old_server, new_server):
            return
        if new_server.accepted_epoch > old_server.accepted_epoch:
            yield _promise(sid, new_server)
        if new_server.current_epoch > old_server.current_epoch:
            yield "enter_epoch", sid, new_server.current_epoch

    def map_leadership(self, sid: int, old_server: Server, new_server: Server) -> Iterator[AbstractStep]:
        """Yield the steps of a leader that starts its epoch with its own history, or that proposes."""
        if (
            new_server.is_leading
            and new_server.phase in EPOCH_STARTED_PHASES
            and old_server.phase not in EPOCH_STARTED_PHASES
        ):
            last = format_last_zxid(new_server.tree.log.txns)
            yield (
                "newleader",
                sid,
                new_server.epoch,
                self._choose_quorum(new_server.electing),
                sid,
                old_server.current_epoch,
                last,
            )
            yield from adopt_history(sid, new_server.epoch, last)
        if (
            _is_serving_leader(old_server)
            and _is_serving_leader(new_server)
            and new_server.last_proposed != old_server.last_proposed
        ):
            yield "propose", new_server.epoch, new_server.last_proposed

    def map_trunc(self, sid: int, _had: Server, new_server: Server, learner: int) -> Iterator[AbstractStep]:
        """Yield ``forget`` if the leader sent a TRUNC or SNAP that shortens the log of a learner of its epoch."""
        me = self._after.servers[learner]
        if me.current_epoch == new_server.epoch:
            packets = self._list_sent_packets(sid, learner)
            for packet in packets:
                if isinstance(packet, Trunc):
                    kept = packet.zxid
                elif isinstance(packet, Snap):
                    # The learner applies the COMMITs before it writes the snapshot.
                    committed = (each.zxid for each in packets if isinstance(each, Commit))
                    kept = max([packet.tree.zxid, *committed])
                else:
                    continue
                for txn in me.disk.log.after(kept)[:1]:
                    yield "forget", learner, new_server.epoch, txn.zxid

    def map_log_changes(self, sid: int, old_server: Server, new_server: Server) -> Iterator[AbstractStep]:
        """Yield a server's appends, truncations and log replacements, and its acknowledgements of proposals."""
        old, new = old_server.disk.log, new_server.disk.log
        epoch = (old_server if _keeps_serving(old_server, new_server) else new_server).accepted_epoch
        added = new.txns[old.length :] if old.is_prefix_of(new) else ()
        if old.is_prefix_of(new):
            for txn in added:
                yield "append", sid, epoch, txn.zxid
        elif new.is_prefix_of(old):
            yield "truncate", sid, epoch, old.txns[new.length].zxid
        else:
            yield "write_log", sid, epoch, format_last_zxid(new.txns)
        if _is_serving_leader(old_server) and _is_serving_leader(new_server):
            for txn in added:
                yield "acknowledge", sid, epoch, txn.zxid
        for packet in self._list_sent_packets(sid, new_server.leader):
            if isinstance(packet, Ack) and packet.zxid.counter:
                yield "acknowledge", sid, epoch, packet.zxid

    def map_newleader_ack(self, sid: int, old_server: Server, new_server: Server) -> Iterator[AbstractStep]:
        """Yield the steps of a learner that writes currentEpoch or acknowledges NEWLEADER."""
        if (
            self._instance.name not in NEWLEADER_TRANSITIONS
            or sid != self._instance.arguments[0]
            or not new_server.is_learner
        ):
            return
        pending = (
            new_server.scope.switches.newleader
            if self._instance.name == "learner_process_newleader"
            else old_server.steps
        )
        for step in pending[: len(pending) - len(new_server.steps)]:
            if step is Sync.EPOCH:
                yield "write_log", sid, new_server.accepted_epoch, format_last_zxid(new_server.disk.log.txns)
                yield "enter_epoch", sid, new_server.accepted_epoch
            elif step is Sync.ACK_NEWLEADER:
                yield "acknowledge_newleader", sid, new_server.accepted_epoch

    def map_commits(self, _sid: int, old_server: Server, new_server: Server) -> Iterator[AbstractStep]:
        """Yield the steps of a leader that establishes its epoch or commits proposals."""
        if not _is_serving_leader(new_server):
            return
        if not _is_serving_leader(old_server):
            quorum = self._choose_quorum(old_server.supporting | new_server.supporting | {self._ack_sender})
            yield "establish", new_server.epoch, quorum
            for txn in new_server.tree.log:
                yield "commit", new_server.epoch, txn.zxid, quorum
        waiting = {proposal.txn for proposal in new_server.outstanding.value}
        for proposal in old_server.outstanding.value:
            if proposal.txn not in waiting:
                yield (
                    "commit",
                    new_server.epoch,
                    proposal.txn.zxid,
                    self._choose_quorum(proposal.acks | {self._ack_sender}),
                )

    def map_deliveries(self, sid: int, old_server: Server, new_server: Server) -> Iterator[AbstractStep]:
        """Yield ``deliver`` if the server delivered new transactions."""
        txns = list_delivered(new_server)
        if txns and txns != list_delivered(old_server):
            yield "deliver", sid, new_server.current_epoch, format_last_zxid(txns)

    def _list_sent_packets(self, sender: int, to: int | None) -> tuple[Packet | End, ...]:
        """Return the packets that this step appended to the link from ``sender`` to ``to``."""
        if to is None:
            return ()
        old, new = self._before.links[to][sender].value, self._after.links[to][sender].value
        kept = () if old == CLOSED_LINK else old  # a new connection starts empty
        return new[len(kept) :] if new[: len(kept)] == kept else ()

    def _choose_quorum(self, members: frozenset[object]) -> str:
        return choose_quorum(list_minimal_quorums(self._after.scope), members)


def _map_stage(
    stage: Callable[..., Iterator[AbstractStep]], sid: int, before: State, after: State, instance: Instance
) -> Iterator[tuple[str, ...]]:
    for step in stage(_StepMapper(before, after, instance), sid, before.servers[sid], after.servers[sid]):
        yield tuple(map(str, step))


def _promise(sid: int, me: Server) -> AbstractStep:
    return "promise", sid, me.accepted_epoch, sid if me.leader is None else me.leader


def _keeps_serving(old: Server, new: Server) -> bool:
    return old.phase is Phase.BROADCAST and new.phase is Phase.BROADCAST


def _is_serving_leader(me: Server) -> bool:
    return me.is_leading and me.phase is Phase.BROADCAST


def list_delivered(me: Server) -> tuple[Txn, ...]:
    """Return the transactions that a serving server has both applied and logged."""
    return tuple(txn for txn in me.tree.log if txn in me.disk.log) if me.phase is Phase.BROADCAST else ()


class ZooKeeperRefinement:
    """The refinement mapping from the model `zookeeper` to abstract Zab."""

    def start(self, theory: Theory, scope: Scope) -> Structure:
        """Return the abstract state of a cold start: all servers restarted after committing epoch 1's history."""
        if scope.start == "divergent":
            raise UsageError(
                "--start divergent has no mapping to abstract Zab", hint="use --start cold or --start serving"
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
        """Yield the abstract steps from a cold start to ``state``, if that state has a serving leader."""
        for me in state.servers.values():
            if _is_serving_leader(me):
                yield from (tuple(map(str, step)) for step in _script_serving_start(state, me))

    def list_step_mappers(self, scope: Scope) -> list[StepMapper]:
        """Return a mapper for each stage and server, ordered so that each step's guards are already established.

        Each lists the fields of which one must change for it to yield a step.
        """

        def for_servers(stage: Callable[..., Iterator[AbstractStep]], *watched: str) -> list[StepMapper]:
            return [
                (
                    tuple(prefix.format(me=f"servers[{sid}]") for prefix in watched),
                    partial(_map_stage, stage, sid),
                )
                for sid in scope.sids
            ]

        return [
            *for_servers(
                _StepMapper.map_restart_and_promise, "{me}.role", "{me}.current_epoch", "{me}.accepted_epoch"
            ),
            *for_servers(_StepMapper.map_leadership, "{me}.phase", "{me}.last_proposed"),
            *(
                (
                    (f"links[{learner}][{sid}]",),
                    partial(_map_stage, partial(_StepMapper.map_trunc, learner=learner), sid),
                )
                for sid, learner in permutations(scope.sids, 2)
            ),
            *(
                (
                    (f"servers[{sid}].disk", *(f"links[{to}][{sid}]" for to in scope.sids if to != sid)),
                    partial(_map_stage, _StepMapper.map_log_changes, sid),
                )
                for sid in scope.sids
            ),
            *for_servers(_StepMapper.map_newleader_ack, ""),
            *for_servers(_StepMapper.map_commits, "{me}.role", "{me}.phase", "{me}.outstanding"),
            *for_servers(_StepMapper.map_deliveries, "{me}.phase", "{me}.tree", "{me}.disk"),
            *for_servers(_StepMapper.map_epochs_while_serving, "{me}.current_epoch", "{me}.accepted_epoch"),
        ]

    def list_observers(self, scope: Scope) -> list[Observer]:
        """Return an observer of each server's disk, deliveries, history and counted ACKs."""
        return [partial(_observe_server, sid) for sid in scope.sids]


def _script_first_epoch(scope: Scope) -> Iterator[tuple[str, ...]]:
    """Yield abstract steps in which the first voter leads epoch 1, commits the history, and all servers crash."""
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
    """Yield abstract steps in which the running servers adopt the leader's epoch and log, and deliver that log."""
    epoch, last = leader.epoch, format_last_zxid(leader.tree.log.txns)
    running = [sid for sid, me in state.servers.items() if me.phase is Phase.BROADCAST]
    quorums = list_minimal_quorums(state.scope)
    # With weights, the leader may belong to no minimal quorum.
    quorum = choose_quorum([members for members in quorums if leader.sid in members] or quorums, running)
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


def _observe_server(sid: int, state: State) -> Iterator[Expectation]:
    me = state.servers[sid]
    yield from expect_disk(str(sid), sid, me.accepted_epoch, me.current_epoch, me.disk.log)
    if me.phase is Phase.BROADCAST:
        subject = f"the delivered sequence of server {sid}"
        yield ExpectedZxids(subject, "delivered", str(sid), format_zxids(list_delivered(me)))
    if me.is_leading and me.phase in EPOCH_STARTED_PHASES:
        txns = (*me.tree.log, *me.to_apply.value, *(proposal.txn for proposal in me.outstanding.value))
        yield ExpectedZxids(f"the history of epoch {me.epoch}", "history", me.epoch, format_zxids(txns))
        yield from _list_counted_acks(me)


def _list_counted_acks(me: Server) -> Iterator[ExpectedAck]:
    epoch = str(me.epoch)
    for sid in me.supporting:
        complaint = f"server {me.sid} counts an ACK of NEWLEADER that server {sid} did not send"
        yield ExpectedAck(complaint, "adopted", (str(sid), epoch))
    for proposal in me.outstanding.value:
        zxid = str(proposal.txn.zxid)
        for sid in proposal.acks:
            complaint = (
                f"server {me.sid} counts server {sid}'s ACK of {zxid}, "
                "which that server has not logged or is told to remove"
            )
            yield ExpectedAck(complaint, "acked", (str(sid), epoch, zxid))
