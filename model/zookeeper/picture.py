"""Describes a state for the ensemble picture, and names the steps that a user takes on it."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from zabcheck.checker.dsl.ensemble_view import EnsembleSpec, EnsembleView, EntryView, MessageView, ServerView
from zabcheck.checker.dsl.erased import Erased
from zabcheck.model.properties import GUARANTEE_CLAIMS
from zabcheck.model.zookeeper.protocol.election import make_initial_vote
from zabcheck.model.zookeeper.scope import model
from zabcheck.model.zookeeper.state.messages import (
    Ack,
    AckEpoch,
    Commit,
    Diff,
    End,
    FollowerInfo,
    Inform,
    LeaderInfo,
    NewLeader,
    Proposal,
    Role,
    Snap,
    Trunc,
    UpToDate,
)
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.ensemble import State
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.messages import Notification, Packet
    from zabcheck.model.zookeeper.state.server import Server


def describe_ensemble(state: State) -> EnsembleView:
    links = state.links
    return EnsembleView(
        servers=tuple(_describe_server(state, me) for me in state.servers.values()),
        messages=tuple(_list_messages(state)),
        connections=frozenset(
            frozenset((str(one), str(other)))
            for one in links
            for other in links[one]
            if links[one][other].is_open
        ),
        partitions=frozenset(frozenset(map(str, pair)) for pair, is_apart in state.apart.items() if is_apart),
        committed=tuple(str(txn.zxid) for txn in sorted(state.ghosts.committed.value)),
    )


def _describe_server(state: State, me: Server) -> ServerView:
    on_disk, applied, committed = me.disk.log.txns, set(me.tree.log), state.ghosts.committed.value
    in_memory = applied.union(me.waiting_txns).difference(on_disk)
    # A server that does not serve also applies uncommitted proposals, but no client can read them.
    delivered = applied if me.phase is Phase.BROADCAST else set()
    return ServerView(
        name=str(me.sid),
        role=me.role.name,
        activity=_describe_activity(me),
        epoch=me.current_epoch,
        accepted_epoch=me.accepted_epoch,
        vote=_describe_vote(me),
        log=tuple(
            EntryView(str(txn.zxid), str(txn.value), txn not in in_memory, txn in delivered, txn in committed)
            for txn in (*on_disk, *sorted(in_memory))
        ),
    )


def _describe_activity(me: Server) -> str:
    if me.role is Role.DOWN:
        return ""
    if me.leader is not None:
        return f"{me.phase.value} with leader {me.leader}"
    return f"election, round {me.round}" if me.role is Role.LOOKING and me.proposal else me.phase.value


def _describe_vote(me: Server) -> str:
    """Describe the vote of a LOOKING server, or the one with which its election ended."""
    if me.role is Role.LOOKING:
        vote = me.proposal or make_initial_vote(me)
        text = f"vote (epoch {vote.epoch}, zxid {vote.zxid}, server {vote.leader})"
        return text if vote.leader in me.scope.sids else "does not vote"
    leader = me.sid if me.is_leading else me.leader
    return "" if leader is None else f"final vote for {leader}"


def _list_messages(state: State) -> Iterator[MessageView]:
    for receiver, links in state.links.items():
        for sender, link in links.items():
            if notification := state.mail[receiver][sender].value:
                label = _describe_notification(state, notification)
                yield MessageView(str(sender), str(receiver), label, "process_notification")
            for position, packet in enumerate(link.value):
                if not isinstance(packet, End):
                    label, transition = _describe_packet(packet)
                    yield MessageView(str(sender), str(receiver), label, "" if position else transition)


def _describe_notification(state: State, notification: Notification) -> str:
    vote = notification.vote
    if notification.role is not Role.LOOKING:
        return f"{notification.role.name}, leader is {vote.leader}"
    if isinstance(vote.leader, Erased) or vote.leader not in state.scope.sids:
        return "query for the leader"
    return f"vote ({vote.epoch}, {vote.zxid}, {vote.leader}), round {notification.round}"


def _describe_packet(packet: Packet) -> tuple[str, str]:
    """Return a packet's label, and the transition that receives it."""
    match packet:
        case FollowerInfo(epoch):
            return f"FOLLOWERINFO, epoch {epoch}", "leader_process_followerinfo"
        case LeaderInfo(epoch):
            return f"LEADERINFO, epoch {epoch}", "learner_process_leaderinfo"
        case AckEpoch(zxid=zxid):
            return f"ACKEPOCH, last zxid {zxid}", "leader_process_ackepoch"
        case Diff():
            return "DIFF", "learner_process_diff"
        case Trunc(zxid):
            return f"TRUNC to {zxid}", "learner_process_trunc"
        case Snap(tree):
            return f"SNAP up to {tree.zxid}", "learner_process_snap"
        case NewLeader(epoch):
            return f"NEWLEADER, epoch {epoch}", "learner_process_newleader"
        case UpToDate():
            return "UPTODATE", "learner_process_uptodate"
        case Proposal(txn):
            return f"PROPOSAL {txn.zxid}", "learner_process_proposal"
        case Ack(zxid):
            return f"ACK {zxid}" if zxid.counter else f"ACK, epoch {zxid.epoch}", "leader_process_ack"
        case Commit(zxid):
            return f"COMMIT {zxid}", "learner_process_commit"
        case Inform(txn):
            return f"INFORM {txn.zxid}", "observer_process_inform"


def _get_explorer_options(scope: Scope) -> dict[str, int]:
    options = dict.fromkeys(("transactions", "crashes", "partitions", "epochs", "rounds"), 99)
    # The reductions hide the votes that a server would ignore. With fine threads, they also hide steps without effect.
    shows_all_votes = scope.election == "fine" and (scope.phases == "election" or not scope.is_fine)
    return options | {"reduced": False} if shows_all_votes else options


def _get_explorer_root(scope: Scope) -> int:
    """Open a serving ensemble where the highest id leads, because all its servers started with the whole log.

    A low id wins only if the others start with a shorter log. If they catch up by SNAP, their committedLog is empty,
    so the next leader sends SNAP even to a follower that is one write behind.
    """
    return -1 if scope.start == "serving" else 0


model.ensemble_spec = EnsembleSpec(
    describe_ensemble,
    GUARANTEE_CLAIMS,
    actions={
        "leader_process_request": "write",
        "crash": "crash",
        "restart": "restart",
        "partition": "partition",
        "heal": "heal",
    },
    timeouts={
        "elect": "elect",  # includes the finalize wait
        "finalize_election": "decide",
        "learner_find_no_leader": "give up",
        "resend_notifications": "resend",
        "leader_lose_quorum": "resign",
    },
    get_explorer_options=_get_explorer_options,
    get_explorer_root=_get_explorer_root,
)
