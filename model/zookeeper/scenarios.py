"""Scripted scenarios of election and recovery, which ``zabcheck demo`` shows step by step.

Three show elections. The others show that committed transactions survive, and that a proposal held only by a
crashed leader is discarded unless that leader is re-elected first.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from zabcheck.checker import Act, Claim, Do, Let, Script
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.properties.reachability import is_serving_as
from zabcheck.model.zookeeper.scenario_setup import keep_down, remove_last_txn, set_up_serving
from zabcheck.model.zookeeper.scope import Scope
from zabcheck.model.zookeeper.state.messages import Role

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.model.zookeeper.ensemble import State

# Transitions that run only when a script names them: faults, timeouts, client writes and election outcomes.
SCRIPTED_TRANSITIONS = frozenset(
    {
        "crash",
        "restart",
        "partition",
        "heal",
        "learner_time_out",
        "leader_time_out",
        "resend_notifications",
        "learner_find_no_leader",
        "leader_lose_quorum",
        "leader_process_request",
        "elect",
        "join",
    }
)


def _do(transition: str, *arguments: Any) -> Do:
    """Return a script step that runs one transition."""
    return Do(transition, arguments)


def _run_until_idle(*servers: int) -> Let:
    """Return a script step that runs ``servers`` until only `SCRIPTED_TRANSITIONS` are enabled."""
    return Let(frozenset(servers), SCRIPTED_TRANSITIONS)


# Predicates for the expectations of the scripts


def _are_following(state: State, leader: int, *followers: int) -> bool:
    """Return whether ``leader`` is LEADING and all ``followers`` follow it."""
    return state.servers[leader].role is Role.LEADING and all(
        state.servers[sid].leader == leader for sid in followers
    )


def _make_proposal(number: int) -> Txn:
    """Return the transaction that the leader of epoch 1 proposes for client write ``number``."""
    return Txn(Zxid(1, number), number)


def _has_exactly(state: State, sid: int, *numbers: int) -> bool:
    """Return whether a server's tree and disk both hold exactly the client writes ``numbers``."""
    wanted = tuple(map(_make_proposal, numbers))
    me = state.servers[sid]
    return me.tree.log.txns == wanted == me.disk.log.txns


def _serves_in(state: State, epoch: int, *sids: int) -> bool:
    """Return whether all ``sids`` are serving in ``epoch``, the first as leader and the rest as its followers."""
    leader, *followers = (state.servers[sid] for sid in sids)
    return (
        state.ghosts.established_epoch == leader.epoch == epoch
        and is_serving_as(leader, Role.LEADING)
        and all(is_serving_as(me, Role.FOLLOWING) and me.leader == leader.sid for me in followers)
    )


STARTUP_ELECTION = Script(
    "startup-election",
    "Servers 1 and 2 start with empty logs and elect the higher id. Server 3 starts later and follows.",
    Scope(election="fine", history=0, reduced=False),
    lambda state: keep_down(state, 3),
    (
        Act(
            "Votes are written (server id, zxid counter). Servers 1 and 2 start and vote for themselves, "
            "(1, 0) and (2, 0). Server 3 is down."
        ),
        Act(
            "Server 2 receives (1, 0) and keeps its vote, because the zxids are equal and its id is higher.",
            (_do("process_notification", 2, 1),),
        ),
        Act(
            "Server 1 receives (2, 0), adopts that vote and broadcasts it.",
            (_do("process_notification", 1, 2),),
        ),
        Act(
            "Server 2 receives (2, 0) from server 1, and now has the votes of a quorum.",
            (_do("process_notification", 2, 1),),
        ),
        Act(
            "No better vote arrives during the finalize wait, so server 2 leads and server 1 follows.",
            (_do("finalize_election", 2), _do("finalize_election", 1)),
        ),
        Act("Server 3 starts and votes for itself, (3, 0).", (_do("restart", 3),)),
        Act(
            "That vote is better, but servers 1 and 2 have finished the election and reply with their leader.",
            (_do("process_notification", 1, 3), _do("process_notification", 2, 3)),
        ),
        Act(
            "A quorum names server 2, which confirms that it is leading, so server 3 follows.",
            (_do("process_notification", 3, 1), _do("process_notification", 3, 2)),
        ),
    ),
    (
        Claim("Server 2 leads, and servers 1 and 3 follow.", lambda state: _are_following(state, 2, 1, 3)),
        Claim(
            "No server needed a second round.",
            lambda state: all(me.round == 1 for me in state.servers.values()),
        ),
    ),
)


def _set_up_lagging_follower(state: State) -> None:
    """Make server 2 lead epoch 1, with server 3 lacking the last transaction."""
    remove_last_txn(state, 3)
    set_up_serving(state, 2, 1, 3)
    state.ghosts.initial_history = state.servers[3].tree.log


def _set_up_missed_epoch(state: State) -> None:
    """Make servers 2 and 3 serve in epoch 2, which omits the last transaction of the still unsynced server 1."""
    remove_last_txn(state, 2, 3)
    set_up_serving(state, 2, 3, epoch=2)


def _make_runtime_election(
    name: str, sentence: str, prepare: Callable[[State], None], winner: int, before: str, reason: str
) -> Script:
    """Build a scenario in which leader 2 crashes, and servers 1 (zxid 123) and 3 (zxid 122) hold an election."""
    loser = 4 - winner
    return Script(
        name,
        sentence,
        Scope(election="fine", history=123, reduced=False),
        prepare,
        (
            Act(before),
            Act("Server 2 crashes.", (_do("crash", 2),)),
            Act(
                "Servers 1 and 3 notice and vote for themselves, with zxids 1.123 and 1.122.",
                (_do("learner_notice_end", 1, 2), _do("learner_notice_end", 3, 2)),
            ),
            Act(
                f"Server {winner} receives the vote of server {loser} and keeps its own, because {reason}",
                (_do("process_notification", winner, loser),),
            ),
            Act(
                f"Server {loser} receives the vote of server {winner}, adopts that vote and broadcasts it.",
                (_do("process_notification", loser, winner),),
            ),
            Act(
                f"Server {winner} receives the new vote, and now has the votes of a quorum.",
                (_do("process_notification", winner, loser),),
            ),
            Act(
                "No better vote arrives during the finalize wait, "
                f"so server {winner} leads and server {loser} follows.",
                (_do("finalize_election", winner), _do("finalize_election", loser)),
            ),
        ),
        (
            Claim(
                f"Server {winner} leads, and server {loser} follows.",
                lambda state: _are_following(state, winner, loser),
            ),
            Claim(
                "The last zxid is 1.123 on server 1 and 1.122 on server 3.",
                lambda state: [state.servers[sid].tree.zxid.counter for sid in (1, 3)] == [123, 122],
            ),
        ),
    )


RUNTIME_ELECTION = _make_runtime_election(
    "runtime-election",
    "The leader crashes. Server 1 has one more transaction than server 3 and wins the election.",
    _set_up_lagging_follower,
    winner=1,
    before="Server 2 leads epoch 1. Server 1 has every proposal, and server 3 lacks the last one.",
    reason="its zxid is higher. Votes are compared by zxid before server id.",
)
RUNTIME_ELECTION_EPOCH = _make_runtime_election(
    "runtime-election-epoch",
    "The leader crashes. Server 1 has the higher zxid, but server 3 has the higher epoch and wins.",
    _set_up_missed_epoch,
    winner=3,
    before="Server 2 leads epoch 2, and server 3 follows. Server 1 is not yet synchronized, and has a transaction "
    "from epoch 1 that no other server has.",
    reason="its epoch is higher (2 against 1). Votes are compared by epoch before zxid.",
)

_BROADCAST_SCOPE = Scope(history=0, transactions=3, grain="coarse", reduced=False)
_LEADER_CRASH_STEPS = (
    _do("crash", 3),
    _do("learner_notice_end", 1, 3),
    _do("learner_notice_end", 2, 3),
)

LEADER_DIES_AFTER_C2 = Script(
    "leader-dies-after-c2",
    "The leader crashes after its second commit (C2). Both commits survive, although no follower received them.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        Act(
            "Server 3 leads epoch 1. It proposes and logs 1.1 and 1.2.",
            (_do("leader_process_request", 3),) * 2,
        ),
        Act(
            "Server 1 logs and acknowledges 1.1. Servers 1 and 3 are a quorum, so 1.1 is committed.",
            (_do("learner_process_proposal", 1, 3), _do("leader_process_ack", 3, 1)),
        ),
        Act("Server 3 proposes 1.3.", (_do("leader_process_request", 3),)),
        Act(
            "Server 1 logs and acknowledges 1.2, which is then committed.",
            (_do("learner_process_proposal", 1, 3), _do("leader_process_ack", 3, 1)),
        ),
        Act(
            "Server 3 crashes. Both COMMITs, proposal 1.3 and all packets to server 2 are lost.",
            _LEADER_CRASH_STEPS,
        ),
        Act(
            "Server 1 has 1.1 and 1.2 on disk and server 2 has an empty log, so server 1 is elected.",
            (_do("elect", 1, (1, 2)),),
        ),
        Act("Server 1 synchronizes server 2, and epoch 2 starts with 1.1 and 1.2.", (_run_until_idle(1, 2),)),
    ),
    (
        Claim(
            "Servers 1 and 2 have logged and applied 1.1 and 1.2, but not 1.3.",
            lambda state: _has_exactly(state, 1, 1, 2) and _has_exactly(state, 2, 1, 2),
        ),
        Claim("Servers 1 and 2 serve in epoch 2.", lambda state: _serves_in(state, 2, 1, 2)),
        Claim(
            "1.3 was proposed but never committed.",
            lambda state: (
                _make_proposal(3) in state.ghosts.proposed and _make_proposal(3) not in state.ghosts.committed
            ),
        ),
    ),
)

_ORPHAN_PROPOSAL_ACTS = (
    Act(
        "Server 3 leads epoch 1. Proposal 1.1 reaches all servers and is committed.",
        (_do("leader_process_request", 3), _run_until_idle(1, 2, 3)),
    ),
    Act("Server 3 proposes and logs 1.2.", (_do("leader_process_request", 3),)),
    Act("Server 3 crashes before any follower receives 1.2.", _LEADER_CRASH_STEPS),
)

ORPHAN_DISCARDED = Script(
    "orphan-discarded",
    "Only a crashed leader has a proposal. A new epoch starts without it, so the proposal is discarded.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act(
            "Servers 1 and 2 elect server 2, and epoch 2 starts without 1.2.",
            (_do("elect", 2, (1, 2)), _run_until_idle(1, 2)),
        ),
        Act(
            "Server 3 restarts with 1.2 on disk and follows server 2.", (_do("restart", 3), _do("join", 3, 2))
        ),
        Act(
            "Server 3 reports its last zxid.",
            (
                _do("connect", 3, 2),
                _do("leader_process_followerinfo", 2, 3),
                _do("learner_process_leaderinfo", 3, 2),
                _do("leader_process_ackepoch", 2, 3),
            ),
        ),
        Act(
            "The leader does not have 1.2, so server 3 truncates its log.",
            (_do("leader_send_newleader", 2, 3), _do("learner_process_trunc", 3, 2)),
        ),
        Act("Server 3 finishes synchronization and serves clients.", (_run_until_idle(2, 3),)),
    ),
    (
        Claim(
            "All servers have only 1.1.",
            lambda state: all(_has_exactly(state, sid, 1) for sid in (1, 2, 3)),
        ),
        Claim("All servers serve in epoch 2.", lambda state: _serves_in(state, 2, 2, 1, 3)),
        Claim("1.2 was never committed.", lambda state: _make_proposal(2) not in state.ghosts.committed),
    ),
)

ORPHAN_SURVIVES = Script(
    "orphan-survives",
    "Only a crashed leader has a proposal. That server restarts, is re-elected and commits the proposal.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act("Server 3 restarts before the next election, with 1.2 on disk.", (_do("restart", 3),)),
        Act("Server 3 has the highest zxid and is re-elected.", (_do("elect", 3, (1, 3)),)),
        Act("Server 1 receives 1.2 in a DIFF, and epoch 2 starts with 1.2.", (_run_until_idle(1, 3),)),
        Act("Server 2 joins.", (_do("join", 2, 3), _run_until_idle(1, 2, 3))),
    ),
    (
        Claim(
            "All servers have 1.1 and 1.2.",
            lambda state: all(_has_exactly(state, sid, 1, 2) for sid in (1, 2, 3)),
        ),
        Claim("All servers serve in epoch 2.", lambda state: _serves_in(state, 2, 3, 1, 2)),
        Claim("1.2 is committed.", lambda state: _make_proposal(2) in state.ghosts.committed),
    ),
)

SCENARIOS = {
    example.name: example
    for example in (
        STARTUP_ELECTION,
        RUNTIME_ELECTION,
        RUNTIME_ELECTION_EPOCH,
        LEADER_DIES_AFTER_C2,
        ORPHAN_DISCARDED,
        ORPHAN_SURVIVES,
    )
}
