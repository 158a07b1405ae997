"""Phase 3, broadcast: the leader proposes transactions and commits each once a quorum has logged it."""

from typing import TYPE_CHECKING

from zabcheck.checker import narrate, require
from zabcheck.model.formatting import format_server_name
from zabcheck.model.transaction import Txn, Zxid, is_next_zxid
from zabcheck.model.zab.assertions import ack_consistent, commit_consistent, proposal_consistent
from zabcheck.model.zab.ghosts import record_broadcast, record_commit, record_delivery
from zabcheck.model.zab.history import LogEntry
from zabcheck.model.zab.messages import Ack, Commit, Propose
from zabcheck.model.zab.scope import model, ordered_pair, server
from zabcheck.model.zab.state import LastCommitted, Phase, Proposal, Role

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.zab.state import Server, State


@model.transition(over=server)
def leader_process_request(state: State, leader: Id) -> None:
    """A leader logs a client's request as the next transaction of its epoch (LeaderProcessRequest)."""
    me, spent = state.servers[leader], state.spent
    require(me.role is Role.LEADING)
    require(me.phase is Phase.BROADCAST)
    require(spent.transactions < state.scope.transactions)
    zxid = state.scope.rules.next_zxid(me.history.last_zxid, me.current_epoch)
    narrate(lambda: f"{format_server_name(leader)} logs a client request as {zxid} and counts its own ACK")
    me.history.append(LogEntry(Txn(zxid, spent.requests), frozenset({leader})))
    spent.requests += 1
    spent.transactions = max(server.history.length for server in state.servers.values())


@model.transition(over=server)
def leader_broadcast_propose(state: State, leader: Id) -> None:
    """A leader broadcasts the next transaction of its epoch (l.3.1)."""
    me = state.servers[leader]
    require(me.role is Role.LEADING)
    require(me.phase is Phase.BROADCAST)
    last, counter = me.history.last_zxid, me.send_counter + 1
    require(last.epoch == me.current_epoch)
    require(counter <= last.counter)
    txn = me.history.txn_with(Zxid(me.current_epoch, counter))
    narrate(lambda: f"{format_server_name(leader)} proposes {txn.zxid}")
    me.send_counter = counter
    for peer, peer_state in me.peers.items():
        if peer != leader and peer_state.learner and state.scope.rules.hears_proposals(peer_state):
            state.send(leader, peer, Propose(txn))
    state.proposals.add(Proposal(leader, me.current_epoch, txn))
    record_broadcast(state, me)


@model.transition(over=ordered_pair)
def follower_process_propose(state: State, follower: Id, leader: Id) -> None:
    """A follower logs and acknowledges a proposal, or drops it if it is a duplicate (f.3.2)."""
    me, rules = state.servers[follower], state.scope.rules
    txn = state.channels[follower][leader].take(Propose).txn
    require(me.role is Role.FOLLOWING)
    require(me.leader == leader)

    if is_next_zxid(me.history.last_zxid, txn.zxid):
        rules.log(me.history, txn)
        if state.scope.ghosts and me.last_committed.index >= me.history.length:
            record_delivery(state, me)  # a faulty synchronization left the index beyond the end of the log
        narrate(
            lambda: (
                f"{format_server_name(follower)} writes {txn.zxid} to disk and acknowledges it"
                if me.history.last_zxid == txn.zxid
                else f"{format_server_name(follower)} acknowledges {txn.zxid} without writing it to disk"
            )
        )
        state.send(follower, leader, Ack(txn.zxid))
        return

    is_duplicate = 0 < me.history.index_of(txn.zxid) <= me.history.length
    narrate(
        lambda: (
            f"{format_server_name(follower)} drops proposal {txn.zxid}, "
            f"which {'is already in' if is_duplicate else 'does not follow'} its log"
        )
    )
    proposal_consistent.check(
        is_duplicate and rules.redundant_proposal_is_legal(),
        lambda: (
            f"{format_server_name(follower)} receives proposal {txn.zxid}, but its log ends at {me.history.last_zxid}"
        ),
    )
    if rules.acknowledges_redundant_proposal():
        narrate(lambda: "it still sends an ACK")
        state.send(follower, leader, Ack(txn.zxid))


@model.transition(over=ordered_pair)
def leader_process_ack(state: State, leader: Id, follower: Id) -> None:
    """A leader counts an ACK, and commits the transaction once a quorum has logged it (l.3.2)."""
    me = state.servers[leader]
    zxid = state.channels[leader][follower].take(Ack).zxid
    require(me.role is Role.LEADING)
    require(me.peers[follower].learner)

    narrate(lambda: f"{format_server_name(leader)} receives ACK {zxid} from {format_server_name(follower)}")
    index, length = me.history.index_of(zxid), me.history.length
    last_acked = me.history.last_acked(follower)
    legal = 1 <= index <= length and last_acked in (-1, index - 1)
    ack_consistent.check(legal, lambda: f"{format_server_name(follower)} acknowledges {zxid} out of order")
    if legal:
        acks = me.history.ack_count_with(index, follower)
        me.history.acknowledge(index, follower)
        committed = me.last_committed
        outstanding = committed.index < length and zxid > committed.zxid
        if outstanding and state.scope.rules.may_commit(index, committed.index, acks, state.scope.servers):
            commit_consistent.check(
                committed.index + 1 == index,
                lambda: f"{format_server_name(leader)} commits {zxid} directly after {committed.zxid}",
            )
            commit_up_to(state, leader, me, LastCommitted(index, zxid))


def commit_up_to(state: State, leader: Id, me: Server, upto: LastCommitted) -> None:
    """Deliver up to ``upto`` on the leader, and send COMMIT to the followers that acknowledged NEWLEADER."""
    me.last_committed = upto
    for peer, peer_state in me.peers.items():
        if peer != leader and peer_state.learner and peer_state.ackld.connected:
            state.send(leader, peer, Commit(upto.zxid))
    record_commit(state, me, upto.index)
    record_delivery(state, me)
    narrate(lambda: f"{upto.zxid} is committed")


@model.transition(over=ordered_pair)
def follower_process_commit(state: State, follower: Id, leader: Id) -> None:
    """A follower receives COMMIT and delivers the next transaction in its log (f.3.3)."""
    me = state.servers[follower]
    zxid = state.channels[follower][leader].take(Commit).zxid
    require(me.role is Role.FOLLOWING)
    require(me.leader == leader)

    narrate(lambda: f"{format_server_name(follower)} receives COMMIT {zxid}")
    index = me.last_committed.index + 1
    pending = me.history.txn_at(index)
    if pending is not None:
        commit_consistent.check(
            pending.zxid == zxid,
            lambda: (
                f"{format_server_name(follower)} receives COMMIT {zxid}, but its next proposal is {pending.zxid}"
            ),
        )
        if pending.zxid == zxid:
            me.last_committed = LastCommitted(index, zxid)
            record_delivery(state, me)
            narrate(lambda: f"it delivers {zxid}")
