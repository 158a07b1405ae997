"""The refinement mapping from the model `zab` to abstract Zab.

Each function that is named after a transition of `zab` yields the abstract steps that the transition performs. The
abstract state remembers promises, histories and acknowledgements that the model forgets with a connection, so only
each server's acceptedEpoch, currentEpoch, log and deliveries are compared.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import combinations
from typing import TYPE_CHECKING

from zabcheck.model.abstract.instance import ensemble
from zabcheck.model.abstract.mapping import (
    ExpectedZxids,
    adopt_history,
    choose_quorum,
    expect_disk,
    format_last_zxid,
    format_zxids,
)
from zabcheck.model.formatting import format_server_name
from zabcheck.model.zab.messages import Ack
from zabcheck.model.zab.properties.ordering import get_delivered
from zabcheck.model.zab.scope import server_ids
from zabcheck.model.zab.state import Phase, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.checker.dsl.model import Instance
    from zabcheck.checker.proof.finite_model import Structure
    from zabcheck.checker.proof.theory import Theory
    from zabcheck.model.abstract.mapping import AbstractStep, Expectation, Observer, StepMapper
    from zabcheck.model.zab.scope import Scope
    from zabcheck.model.zab.state import Server, State


def _strip_server_prefix(argument: object) -> str:
    """Convert ``s1`` to ``1`` and the quorum ``s1s2`` to ``12``, the names in the abstract ensemble."""
    return str(argument).replace("s", "")


def _format_last_zxid(server: Server) -> str:
    return format_last_zxid(server.history.txns)


def _adopt_history(name: Id, server: Server) -> Iterator[AbstractStep]:
    return adopt_history(name, server.current_epoch, _format_last_zxid(server))


def _choose_quorum(state: State, members: set[Id]) -> str:
    servers = server_ids(state.scope)
    return choose_quorum(combinations(servers, len(servers) // 2 + 1), members)


def _map_promise(before: State, after: State, server: Id, leader: Id) -> Iterator[AbstractStep]:
    """Yield a ``promise`` step if the server's acceptedEpoch changed."""
    epoch = after.servers[server].accepted_epoch
    if epoch != before.servers[server].accepted_epoch:
        yield "promise", server, str(epoch), leader


def leader_process_cepoch(before: State, after: State, leader: Id, _follower: Id) -> Iterator[AbstractStep]:
    """Yield the leader's promise to itself, once a quorum has sent CEPOCH."""
    yield from _map_promise(before, after, leader, leader)


def follower_process_newepoch(
    before: State, after: State, follower: Id, leader: Id
) -> Iterator[AbstractStep]:
    """Yield the follower's promise, or ``renew`` if it accepted the epoch before and discovery is still running."""
    promise = tuple(_map_promise(before, after, follower, leader))
    yield from promise
    epoch = after.servers[follower].accepted_epoch
    leads = after.servers[leader].phase is not Phase.DISCOVERY
    if not promise and after.servers[follower].role is Role.FOLLOWING and not leads:
        yield "renew", follower, str(epoch), leader


def leader_process_ackepoch(before: State, after: State, leader: Id, _follower: Id) -> Iterator[AbstractStep]:
    """Yield ``newleader`` and the leader's adoption of that history, once a quorum has sent ACKEPOCH."""
    me = after.servers[leader]
    if me.phase is before.servers[leader].phase:
        return
    reports = {peer: info.acke for peer, info in me.peers.items() if info.acke.present}
    chosen = [peer for peer, report in reports.items() if report.txns == me.history.txns]
    source = max(chosen or reports, key=lambda peer: reports[peer].summary)
    entered = str(reports[source].summary[0])
    quorum = _choose_quorum(after, {source, *reports})
    yield "newleader", leader, str(me.accepted_epoch), quorum, source, entered, _format_last_zxid(me)
    yield from _adopt_history(leader, me)


def follower_process_newleader(
    _before: State, after: State, follower: Id, _leader: Id
) -> Iterator[AbstractStep]:
    """Yield the adoption of history and epoch, unless the follower rejected NEWLEADER."""
    me = after.servers[follower]
    if me.role is Role.FOLLOWING:
        yield from _adopt_history(follower, me)


def leader_process_ackld(before: State, after: State, leader: Id, _follower: Id) -> Iterator[AbstractStep]:
    """Once a quorum has sent ACKLD, yield the steps that establish the epoch and deliver its initial history."""
    me = after.servers[leader]
    if me.phase is before.servers[leader].phase:
        return
    epoch, quorum = (
        str(me.current_epoch),
        _choose_quorum(after, {p for p, info in me.peers.items() if info.ackld.present}),
    )
    yield "establish", epoch, quorum
    for txn in me.history.txns:
        yield "commit", epoch, str(txn.zxid), quorum
    yield from deliver(before, after, leader)


def deliver(before: State, after: State, server: Id, _leader: Id | None = None) -> Iterator[AbstractStep]:
    """Yield a ``deliver`` step if the server delivered new transactions."""
    txns = get_delivered(after.servers[server])
    if txns and txns != get_delivered(before.servers[server]):
        yield "deliver", server, str(after.servers[server].current_epoch), str(txns[-1].zxid)


def leader_process_request(_before: State, after: State, leader: Id) -> Iterator[AbstractStep]:
    """Yield the proposal, and the leader's own append and acknowledgement."""
    me = after.servers[leader]
    epoch, zxid = str(me.current_epoch), _format_last_zxid(me)
    yield "propose", epoch, zxid
    yield "append", leader, epoch, zxid
    yield "acknowledge", leader, epoch, zxid


def follower_process_propose(before: State, after: State, follower: Id, leader: Id) -> Iterator[AbstractStep]:
    """Yield ``append`` if the follower logged the proposal, and ``acknowledge`` if it sent ACK."""
    me, epoch = after.servers[follower], str(after.servers[follower].current_epoch)
    if me.history.length > before.servers[follower].history.length:
        yield "append", follower, epoch, _format_last_zxid(me)
    sent = after.channels[leader][follower].value
    if len(sent) > len(before.channels[leader][follower].value) and isinstance(sent[-1], Ack):
        yield "acknowledge", follower, epoch, str(sent[-1].zxid)


def leader_process_ack(before: State, after: State, leader: Id, _follower: Id) -> Iterator[AbstractStep]:
    """Yield the commit and the leader's delivery, if this ACK completed a quorum."""
    me = after.servers[leader]
    if me.last_committed != before.servers[leader].last_committed:
        quorum = _choose_quorum(after, set(me.history.acks_at(me.last_committed.index)))
        yield "commit", str(me.current_epoch), str(me.last_committed.zxid), quorum
        yield from deliver(before, after, leader)


def restart(_before: State, _after: State, server: Id) -> Iterator[AbstractStep]:
    """Map a restart to the abstract ``crash`` step."""
    yield "crash", server


# All other transitions are stuttering steps: they change only roles, connections and messages in flight.
STEP_MAPPINGS: dict[str, Callable[..., Iterator[AbstractStep]]] = {
    f.__name__: f
    for f in (
        leader_process_cepoch,
        follower_process_newepoch,
        leader_process_ackepoch,
        follower_process_newleader,
        leader_process_ackld,
        leader_process_request,
        follower_process_propose,
        leader_process_ack,
        restart,
    )
} | dict.fromkeys(("follower_process_commitld", "follower_process_commit"), deliver)


class ZabRefinement:
    """The refinement mapping from the model `zab` to abstract Zab."""

    def start(self, theory: Theory, scope: Scope) -> Structure:
        """Return the abstract initial state for a scope."""
        return ensemble(
            theory,
            tuple(map(_strip_server_prefix, server_ids(scope))),
            epochs=scope.epochs,
            counter=scope.transactions,
        )

    def initial_steps(self, _state: State) -> tuple[()]:
        """Return no steps, because the only initial state corresponds to the abstract initial state."""
        return ()

    def list_step_mappers(self, _scope: Scope) -> list[StepMapper]:
        """Return a single mapper, because each transition's mapping reads only the servers that take part."""
        return [(("",), _map_step)]

    def list_observers(self, scope: Scope) -> list[Observer]:
        """Return an observer of each server's disk and deliveries."""
        return [partial(_observe_server, name) for name in server_ids(scope)]


def _map_step(before: State, after: State, instance: Instance) -> Iterator[tuple[str, ...]]:
    mapping = STEP_MAPPINGS.get(instance.name)
    for name, *arguments in mapping(before, after, *instance.arguments) if mapping else ():
        yield str(name), *map(_strip_server_prefix, arguments)


def _observe_server(name: Id, state: State) -> Iterator[Expectation]:
    me, server = state.servers[name], _strip_server_prefix(name)
    yield from expect_disk(server, name, me.accepted_epoch, me.current_epoch, me.history.txns)
    subject = f"the delivered sequence of {format_server_name(name)}"
    yield ExpectedZxids(subject, "delivered", server, format_zxids(get_delivered(me)))
