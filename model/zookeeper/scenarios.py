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
    "Servers 1 and 2 of 3 start empty. 2 leads, by its number; 3 comes later, and follows.",
    Scope(election="fine", history=0, reduced=False),
    lambda state: keep_down(state, 3),
    (
        Act("1 and 2 have started; each votes for itself: (1, 0) and (2, 0). 3 is not there."),
        Act(
            "2 gets (1, 0) and keeps its own vote: the zxids are equal, its number is larger.",
            (_do("process_notification", 2, 1),),
        ),
        Act("1 gets (2, 0), changes its vote to that, and says so.", (_do("process_notification", 1, 2),)),
        Act(
            "2 gets (2, 0) from 1. Two of three servers vote for 2: a quorum.",
            (_do("process_notification", 2, 1),),
        ),
        Act(
            "No better vote comes in a while: 2 leads, 1 follows.",
            (_do("finalize_election", 2), _do("finalize_election", 1)),
        ),
        Act("3 starts and votes for itself, (3, 0).", (_do("restart", 3),)),
        Act(
            "That would be a better vote, but 1 and 2 have a leader: they only say which.",
            (_do("process_notification", 1, 3), _do("process_notification", 2, 3)),
        ),
        Act(
            "3 learns it from a quorum, and from 2 itself that it leads: it follows.",
            (_do("process_notification", 3, 1), _do("process_notification", 3, 2)),
        ),
    ),
    (
        Claim("2 leads; 1 and 3 follow it.", lambda state: _are_following(state, 2, 1, 3)),
        Claim(
            "Nobody needed a second round.",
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
            Act("2 dies.", (_do("crash", 2),)),
            Act(
                "1 and 3 notice, and vote for themselves: (1, 123) and (3, 122).",
                (_do("learner_notice_end", 1, 2), _do("learner_notice_end", 3, 2)),
            ),
            Act(
                f"{winner} gets the vote of {loser} and keeps its own: {reason}",
                (_do("process_notification", winner, loser),),
            ),
            Act(
                f"{loser} gets the vote of {winner}, changes its own to that, and says so.",
                (_do("process_notification", loser, winner),),
            ),
            Act(
                f"{winner} gets that: two of three servers, a quorum.",
                (_do("process_notification", winner, loser),),
            ),
            Act(
                f"No better vote comes in a while: {winner} leads, {loser} follows.",
                (_do("finalize_election", winner), _do("finalize_election", loser)),
            ),
        ),
        (
            Claim(f"{winner} leads, {loser} follows it.", lambda state: _are_following(state, winner, loser)),
            Claim(
                "1 has zxid 1.123, 3 has 1.122.",
                lambda state: [state.servers[sid].tree.zxid.counter for sid in (1, 3)] == [123, 122],
            ),
        ),
    )


RUNTIME_ELECTION = _make_runtime_election(
    "runtime-election",
    "The leader dies. 1 has one transaction more than 3: 1 leads.",
    _set_up_lagging_follower,
    winner=1,
    before="2 leads epoch 1. 1 has all that was proposed, 3 lacks the last transaction.",
    reason="its zxid is larger. That comes before the number.",
)
RUNTIME_ELECTION_EPOCH = _make_runtime_election(
    "runtime-election-epoch",
    "The leader dies. 1 has a later transaction, 3 a later epoch: the epoch counts first, and 3 leads.",
    _set_up_missed_epoch,
    winner=3,
    before="2 leads epoch 2, and 3 is in it. 1 was away: it has a transaction of epoch 1 that nobody else has, and is "
    "not synchronized yet.",
    reason="its epoch is 2, that of 1 is 1. That comes before the zxid.",
)

_BROADCAST_SCOPE = Scope(history=0, transactions=3, grain="coarse", reduced=False)
_LEADER_CRASH_STEPS = (
    _do("crash", 3),
    _do("learner_notice_end", 1, 3),
    _do("learner_notice_end", 2, 3),
)

LEADER_DIES_AFTER_C2 = Script(
    "leader-dies-after-c2",
    "A leader dies as it sends a commit. What it committed survives, though nobody heard of it.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        Act("3 leads. It proposes P1 and P2, and logs them.", (_do("leader_process_request", 3),) * 2),
        Act(
            "1 logs P1 and acknowledges it. With 3 itself that is a quorum: C1.",
            (_do("learner_process_proposal", 1, 3), _do("leader_process_ack", 3, 1)),
        ),
        Act("P3.", (_do("leader_process_request", 3),)),
        Act(
            "1 logs P2 and acknowledges it: C2.",
            (_do("learner_process_proposal", 1, 3), _do("leader_process_ack", 3, 1)),
        ),
        Act("3 dies. C1, P3 and C2, and all that was on its way to 2, never arrive.", _LEADER_CRASH_STEPS),
        Act("1 has P1 and P2 on disk, 2 has nothing: 1 leads.", (_do("elect", 1, (1, 2)),)),
        Act("1 brings 2 up to date, and epoch 2 begins with what 1 has.", (_run_until_idle(1, 2),)),
    ),
    (
        Claim(
            "P1 and P2 are in the trees and on the disks of 1 and 2, P3 is not.",
            lambda state: _has_exactly(state, 1, 1, 2) and _has_exactly(state, 2, 1, 2),
        ),
        Claim("1 and 2 serve in epoch 2.", lambda state: _serves_in(state, 2, 1, 2)),
        Claim(
            "P3 was proposed and never committed.",
            lambda state: (
                _make_proposal(3) in state.ghosts.proposed and _make_proposal(3) not in state.ghosts.committed
            ),
        ),
    ),
)

_ORPHAN_PROPOSAL_ACTS = (
    Act(
        "3 leads. P1 reaches everybody and is committed.",
        (_do("leader_process_request", 3), _run_until_idle(1, 2, 3)),
    ),
    Act("3 proposes P2 and logs it.", (_do("leader_process_request", 3),)),
    Act("3 dies before P2 has reached anybody.", _LEADER_CRASH_STEPS),
)

ORPHAN_DISCARDED = Script(
    "orphan-discarded",
    "Only a crashed leader has a proposal. The others went on without it: it must be discarded.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act(
            "1 and 2 do not wait: 2 leads, and epoch 2 begins without P2.",
            (_do("elect", 2, (1, 2)), _run_until_idle(1, 2)),
        ),
        Act("3 returns with P2 on its disk, and follows 2.", (_do("restart", 3), _do("join", 3, 2))),
        Act(
            "3 says what its last zxid is.",
            (
                _do("connect", 3, 2),
                _do("leader_process_followerinfo", 2, 3),
                _do("learner_process_leaderinfo", 3, 2),
                _do("leader_process_ackepoch", 2, 3),
            ),
        ),
        Act("2 does not have that: 3 must cut its log.", (_do("learner_process_trunc", 3, 2),)),
        Act("3 serves again.", (_run_until_idle(2, 3),)),
    ),
    (
        Claim(
            "All have P1 and nothing else, 3 too.",
            lambda state: all(_has_exactly(state, sid, 1) for sid in (1, 2, 3)),
        ),
        Claim("All serve in epoch 2.", lambda state: _serves_in(state, 2, 2, 1, 3)),
        Claim("P2 was never committed.", lambda state: _make_proposal(2) not in state.ghosts.committed),
    ),
)

ORPHAN_SURVIVES = Script(
    "orphan-survives",
    "Only a crashed leader has a proposal. It returns in time, leads again, and commits it.",
    _BROADCAST_SCOPE,
    lambda state: set_up_serving(state, 3, 1, 2),
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act("3 returns at once, with P2 on its disk.", (_do("restart", 3),)),
        Act("Its zxid is the largest: it leads again.", (_do("elect", 3, (1, 3)),)),
        Act("1 gets P2 with what it lacks, and epoch 2 begins with P2.", (_run_until_idle(1, 3),)),
        Act("2 joins.", (_do("join", 2, 3), _run_until_idle(1, 2, 3))),
    ),
    (
        Claim("All have P1 and P2.", lambda state: all(_has_exactly(state, sid, 1, 2) for sid in (1, 2, 3))),
        Claim("All serve in epoch 2.", lambda state: _serves_in(state, 2, 3, 1, 2)),
        Claim("P2 is committed.", lambda state: _make_proposal(2) in state.ghosts.committed),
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
