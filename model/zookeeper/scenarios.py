"""The walkthroughs: scripted elections and recoveries, which ``zabcheck demo`` and ``explore`` show step by step.

Three show elections. The others show that committed transactions survive, and that a proposal held only by a
crashed leader is discarded unless that leader is re-elected first.

An act's remark is the caption of each of its steps, so it must be true throughout the act. The first and last
acts have no steps: they describe the initial state and the outcome.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from zabcheck.checker import Act, Claim, Do, Let, Script
from zabcheck.model.transaction import ZERO_ZXID, Txn, Zxid
from zabcheck.model.zookeeper.properties.reachability import is_serving_as
from zabcheck.model.zookeeper.protocol.election import is_better_vote
from zabcheck.model.zookeeper.scenario_setup import keep_down, remove_last_txn, set_up_serving
from zabcheck.model.zookeeper.scope import Scope
from zabcheck.model.zookeeper.state.messages import Role, Vote

if TYPE_CHECKING:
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


def _has_won_with(state: State, epoch: int, zxid: Zxid, leader: int, *followers: int) -> bool:
    """Return whether ``leader`` and its ``followers`` ended their election with the vote (epoch, zxid, leader)."""
    decisions = (state.servers[sid].elected for sid in (leader, *followers))
    return all(decision is not None and decision.vote == Vote(leader, zxid, epoch) for decision in decisions)


def _is_committed(state: State, *numbers: int) -> bool:
    """Return whether exactly the client writes ``numbers`` have ever been committed."""
    return state.ghosts.committed.value == set(map(_make_proposal, numbers))


def _all_have_exactly(state: State, *numbers: int) -> bool:
    return all(_has_exactly(state, sid, *numbers) for sid in state.servers)


# Elections

_VOTE_ORDER = (
    "A vote is written (epoch, zxid, server id): the candidate's current epoch, the id of its last transaction, "
    "and its own id. The higher epoch wins, then the higher zxid, then the higher server id."
)


def _finalize(winner: int, loser: int) -> Act:
    return Act(
        f"Both servers wait briefly for a better vote (the finalize wait). None arrives, so server {winner} "
        f"becomes leader and server {loser} follows it.",
        (_do("finalize_election", winner), _do("finalize_election", loser)),
    )


def _exchange_votes(winner: int, loser: int, winning: str, losing: str, reason: str) -> tuple[Act, ...]:
    """Return the acts in which two LOOKING servers compare their votes and end the election."""
    return (
        Act(
            f"Server {winner} receives {losing} and keeps its own vote {winning}: {reason}.",
            (_do("process_notification", winner, loser),),
        ),
        Act(
            f"Server {loser} receives {winning}, which beats its own vote {losing}. It adopts that vote and sends "
            "it to the others. It now knows of two equal votes, and two of three servers are a quorum.",
            (_do("process_notification", loser, winner),),
        ),
        Act(
            f"Server {winner} receives {winning} from server {loser}, so it also knows of a quorum.",
            (_do("process_notification", winner, loser),),
        ),
        _finalize(winner, loser),
    )


STARTUP_ELECTION = Script(
    "startup-election",
    "Servers 1 and 2 start with empty logs and elect the higher id. Server 3 starts later and follows.",
    Scope(election="fine", history=0, reduced=False),
    lambda state: keep_down(state, 3),
    (
        Act(
            "Servers 1 and 2 have started with empty logs, and server 3 is down. Each running server is LOOKING "
            f"for a leader and has sent a vote for itself: (0, 0.0, 1) and (0, 0.0, 2). {_VOTE_ORDER}"
        ),
        *_exchange_votes(
            2, 1, "(0, 0.0, 2)", "(0, 0.0, 1)", "the epochs and zxids are equal, and its id is higher"
        ),
        Act("Server 3 starts and sends a vote for itself, (0, 0.0, 3).", (_do("restart", 3),)),
        Act(
            "That vote beats (0, 0.0, 2), but it is too late. Servers 1 and 2 have ended their election, so each "
            "only replies that server 2 is leader.",
            (_do("process_notification", 1, 3), _do("process_notification", 2, 3)),
        ),
        Act(
            "Server 3 receives the reply of server 1. One reply is not a quorum, so it keeps looking.",
            (_do("process_notification", 3, 1),),
        ),
        Act(
            "Server 3 receives the reply of server 2. A quorum now names server 2, which confirms that it leads, "
            "so server 3 follows it.",
            (_do("process_notification", 3, 2),),
        ),
        Act(
            "Server 2 has won: the best vote among the first quorum decides an election. A server that starts "
            "later follows the elected leader, even if its own vote is better."
        ),
    ),
    (
        Claim("Server 2 leads, and servers 1 and 3 follow.", lambda state: _are_following(state, 2, 1, 3)),
        Claim(
            "All servers ended with the vote (0, 0.0, 2).",
            lambda state: _has_won_with(state, 0, ZERO_ZXID, 2, 1, 3),
        ),
        Claim(
            "Server 3's own vote, (0, 0.0, 3), is better.",
            lambda state: is_better_vote(state.scope, state.servers[3].vote, state.servers[2].vote),
        ),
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
    name: str,
    sentence: str,
    prepare: Callable[[State], None],
    votes: tuple[Vote, Vote],
    *,
    before: str,
    reason: str,
    after: str,
) -> Script:
    """Build a scenario in which leader 2 crashes. ``votes`` are those of the winner and the loser of the election."""
    best, (winner, loser) = votes[0], (vote.leader for vote in votes)
    text = {vote.leader: f"({vote.epoch}, {vote.zxid}, {vote.leader})" for vote in votes}
    return Script(
        name,
        sentence,
        Scope(election="fine", history=123, reduced=False),
        prepare,
        (
            Act(f"{before} A zxid such as 1.123 names a transaction: number 123 of epoch 1."),
            Act("Server 2, the leader, crashes.", (_do("crash", 2),)),
            Act(
                f"Servers 1 and 3 notice, return to LOOKING and vote for themselves: {text[1]} and {text[3]}. "
                f"{_VOTE_ORDER}",
                (_do("learner_notice_end", 1, 2), _do("learner_notice_end", 3, 2)),
            ),
            *_exchange_votes(winner, loser, text[winner], text[loser], reason),
            Act(after),
        ),
        (
            Claim(
                f"Server {winner} leads, and server {loser} follows.",
                lambda state: _are_following(state, winner, loser),
            ),
            Claim(
                f"Their own votes are {text[1]} and {text[3]}.",
                lambda state: all(state.servers[vote.leader].vote == vote for vote in votes),
            ),
            Claim(
                f"Both ended with the vote {text[winner]}.",
                lambda state: _has_won_with(state, best.epoch, best.zxid, winner, loser),
            ),
            Claim(
                f"Server {winner} has every committed transaction.",
                lambda state: state.ghosts.committed.value <= set(state.servers[winner].disk.log),
            ),
        ),
    )


RUNTIME_ELECTION = _make_runtime_election(
    "runtime-election",
    "The leader crashes. Server 1 has one more transaction than server 3 and wins the election.",
    _set_up_lagging_follower,
    (Vote(1, Zxid(1, 123), 1), Vote(3, Zxid(1, 122), 1)),
    before="Server 2 leads epoch 1. Servers 1 and 2 have logged 1.123, so it is committed. The log of server 3 "
    "ends at 1.122.",
    reason="the epochs are equal, and its zxid is higher",
    after="Server 1 has won although its id is lower. The zxid counts before the id, so the new leader has the "
    "committed transaction 1.123, which server 3 lacks.",
)
RUNTIME_ELECTION_EPOCH = _make_runtime_election(
    "runtime-election-epoch",
    "The leader crashes. Server 1 has the higher zxid, but server 3 has the higher epoch and wins.",
    _set_up_missed_epoch,
    (Vote(3, Zxid(1, 122), 2), Vote(1, Zxid(1, 123), 1)),
    before="Server 2 leads epoch 2, which it started with server 3 from a history that ends at 1.122. Server 1 is "
    "not synchronized yet: its current epoch is still 1, and only it has the uncommitted proposal 1.123.",
    reason="its epoch is higher, so the zxids do not matter",
    after="Server 3 has won although its zxid is lower. The epoch counts before the zxid: epoch 2 has already "
    "discarded 1.123, and server 1 would have brought it back.",
)

# Recoveries

_BROADCAST_SCOPE = Scope(history=0, transactions=3, grain="coarse", reduced=False)
_SERVING = (
    "Server 3 leads epoch 1, servers 1 and 2 follow, and all logs are empty. The leader proposes each write under "
    "a zxid such as 1.2 (epoch 1, counter 2). It commits the write once a quorum, two of the three servers, has "
    "it on disk."
)
_PROPOSE = _do("leader_process_request", 3)
_LOSE_LEADER = Act(
    "Servers 1 and 2 notice that their leader is gone, and return to LOOKING.",
    (_do("learner_notice_end", 1, 3), _do("learner_notice_end", 2, 3)),
)


def _log_and_acknowledge(follower: int) -> tuple[Do, ...]:
    return _do("learner_process_proposal", follower, 3), _do("leader_process_ack", 3, follower)


def _discover(leader: int, learner: int) -> tuple[Do, ...]:
    """Return the steps of discovery, up to the learner's ACKEPOCH."""
    return (
        _do("connect", learner, leader),
        _do("leader_process_followerinfo", leader, learner),
        _do("learner_process_leaderinfo", learner, leader),
    )


def _send_sync(leader: int, learner: int) -> tuple[Do, ...]:
    """Return the steps in which a leader answers ACKEPOCH with DIFF or TRUNC, and NEWLEADER."""
    return _do("leader_process_ackepoch", leader, learner), _do("leader_send_newleader", leader, learner)


def _start_epoch(leader: int, follower: int, *, is_behind: bool, outcome: str) -> tuple[Act, ...]:
    """Return the acts from an election to broadcast in epoch 2. The follower has 1.1, and may lack 1.2."""
    receive_diff = [_do("learner_process_diff", follower, leader)]
    diff = f"Both logs end at 1.1, so the DIFF that brings server {follower} up to date is empty."
    if is_behind:
        receive_diff += (
            _do(f"learner_process_{packet}", follower, leader) for packet in ("proposal", "commit")
        )
        diff = (
            f"Server {follower} lacks 1.2, so server {leader} sends it in a DIFF: a PROPOSAL and its COMMIT."
        )
    return (
        Act(
            f"Discovery: server {leader} chooses epoch 2, higher than any that either server has accepted. Server "
            f"{follower} accepts it and reports its last zxid, 1.1.",
            _discover(leader, follower),
        ),
        Act(
            f"Synchronization: the leader's log is the history of the new epoch. {diff} NEWLEADER marks the end.",
            (*_send_sync(leader, follower), *receive_diff),
        ),
        Act(
            f"Server {follower} acknowledges NEWLEADER only with the leader's whole history on disk.",
            (_do("learner_process_newleader", follower, leader),),
        ),
        Act(
            f"A quorum has that history on disk, so epoch 2 is established. {outcome}",
            (_do("leader_process_ack", leader, follower),),
        ),
        Act(f"UPTODATE tells server {follower} to serve clients.", (_run_until_idle(leader, follower),)),
    )


def _rejoin_and_truncate(leader: int, kept: str, orphan: str) -> tuple[Act, ...]:
    """Return the acts in which server 3, the old leader, joins epoch 2 and removes the proposal ``orphan``."""
    return (
        Act(
            f"Server 3 restarts with {orphan} still on disk. A quorum already follows server {leader}, so there is "
            "no new election.",
            (_do("restart", 3),),
        ),
        Act(
            f"Server 3 follows server {leader}, accepts epoch 2 and reports its last zxid, {orphan}.",
            (_do("join", 3, leader), *_discover(leader, 3)),
        ),
        Act(
            f"The history of epoch 2 ends at {kept}, so the leader sends TRUNC {kept}: remove everything after {kept}.",
            _send_sync(leader, 3),
        ),
        Act(
            f"Server 3 truncates its log. That was the only copy of {orphan}.",
            (_do("learner_process_trunc", 3, leader),),
        ),
        Act(
            "Server 3 now has the leader's history. It acknowledges NEWLEADER, and serves clients after UPTODATE.",
            (_run_until_idle(leader, 3),),
        ),
    )


def _make_recovery(name: str, sentence: str, acts: tuple[Act, ...], leader: int, *claims: Claim) -> Script:
    """Build a scenario that starts with server 3 serving in epoch 1, and ends with ``leader`` serving in epoch 2."""
    followers = {1, 2, 3} - {leader}
    serving = Claim(
        f"All servers serve in epoch 2, which server {leader} leads.",
        lambda state: _serves_in(state, 2, leader, *followers),
    )
    return Script(
        name,
        sentence,
        _BROADCAST_SCOPE,
        lambda state: set_up_serving(state, 3, 1, 2),
        acts,
        (*claims, serving),
    )


LEADER_DIES_AFTER_C2 = _make_recovery(
    "leader-dies-after-c2",
    "The leader crashes after its second commit (C2). Both commits survive, and its third proposal is discarded.",
    (
        Act(
            f"{_SERVING} Here it will propose 1.1 and 1.2, commit 1.1, propose 1.3, commit 1.2, and crash. In short: "
            "P1 P2 C1 P3 C2, where P is a proposal and C a commit."
        ),
        Act(
            "P1 and P2: server 3 proposes 1.1 and 1.2. It writes each to its own disk, which counts as one ACK.",
            (_PROPOSE,) * 2,
        ),
        Act(
            "Both followers write 1.1 to disk and acknowledge it.",
            (_do("learner_process_proposal", 1, 3), _do("learner_process_proposal", 2, 3)),
        ),
        Act(
            "C1: the ACK of server 1 completes a quorum, so server 3 commits 1.1. Its COMMIT is still in flight.",
            (_do("leader_process_ack", 3, 1),),
        ),
        Act("P3: server 3 proposes 1.3. Only its own disk has it.", (_PROPOSE,)),
        Act(
            "Server 1 writes 1.2 to disk and acknowledges it. Server 2 has not received it.",
            (_do("learner_process_proposal", 1, 3),),
        ),
        Act(
            "C2: servers 1 and 3 are a quorum, so server 3 commits 1.2 and may report success to the client.",
            (_do("leader_process_ack", 3, 1),),
        ),
        Act(
            "Server 3 crashes, and all messages in flight are lost. No follower has received 1.3, and none knows that "
            "1.1 and 1.2 are committed.",
            (_do("crash", 3),),
        ),
        _LOSE_LEADER,
        Act(
            "Server 1 wins the election: the epochs are equal, and its last zxid, 1.2, is higher than server 2's 1.1. "
            "Any two quorums share a server, so at least one voter has each committed transaction on disk.",
            (_do("elect", 1, (1, 2)),),
        ),
        *_start_epoch(
            1,
            2,
            is_behind=True,
            outcome="It keeps 1.1 and 1.2 although their COMMITs were lost, and lacks 1.3.",
        ),
        *_rejoin_and_truncate(1, "1.2", "1.3"),
        Act(
            "1.1 and 1.2 survive: a quorum had them on disk, so the election chose a server that had them. 1.3 is "
            "discarded: only the crashed leader had it, and the next epoch started without it. It was never committed, "
            "so no client was told that it succeeded."
        ),
    ),
    1,
    Claim(
        "All servers have logged and applied 1.1 and 1.2, and none has 1.3.",
        lambda state: _all_have_exactly(state, 1, 2),
    ),
    Claim(
        "Epoch 2 started with 1.1 and 1.2.",
        lambda state: state.ghosts.initial_history.txns == (_make_proposal(1), _make_proposal(2)),
    ),
    Claim(
        "1.3 was proposed, but only 1.1 and 1.2 were ever committed.",
        lambda state: _make_proposal(3) in state.ghosts.proposed and _is_committed(state, 1, 2),
    ),
)

_ORPHAN_PROPOSAL_ACTS = (
    Act(_SERVING),
    Act(
        "A normal write: server 3 proposes 1.1, the followers write it to disk and acknowledge it, and server 3 "
        "commits it on the first of their ACKs.",
        (_PROPOSE, *_log_and_acknowledge(1), *_log_and_acknowledge(2)),
    ),
    Act("COMMIT tells each follower to apply 1.1.", (_run_until_idle(1, 2, 3),)),
    Act("Server 3 proposes 1.2. Only its own disk has it, so it is not committed.", (_PROPOSE,)),
    Act(
        "Server 3 crashes before any follower receives 1.2. The messages in flight are lost.",
        (_do("crash", 3),),
    ),
    _LOSE_LEADER,
)

ORPHAN_DISCARDED = _make_recovery(
    "orphan-discarded",
    "Only a crashed leader has a proposal. A new epoch starts without it, so the proposal is discarded.",
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act(
            "Server 2 wins the election: the epochs and last zxids are equal, and its id is higher than server 1's.",
            (_do("elect", 2, (1, 2)),),
        ),
        *_start_epoch(
            2, 1, is_behind=False, outcome="It lacks 1.2, which can never be committed from now on."
        ),
        *_rejoin_and_truncate(2, "1.1", "1.2"),
        Act(
            "1.2 is discarded: only the crashed leader had it, and the next epoch started without it. It was never "
            "committed, so no client was told that it succeeded."
        ),
    ),
    2,
    Claim("All servers have only 1.1.", lambda state: _all_have_exactly(state, 1)),
    Claim(
        "1.2 was proposed, but only 1.1 was ever committed.",
        lambda state: _make_proposal(2) in state.ghosts.proposed and _is_committed(state, 1),
    ),
)

ORPHAN_SURVIVES = _make_recovery(
    "orphan-survives",
    "Only a crashed leader has a proposal. That server restarts, is re-elected and commits the proposal.",
    (
        *_ORPHAN_PROPOSAL_ACTS,
        Act(
            "Server 3 restarts before the others have elected a leader. It has 1.2 on disk.",
            (_do("restart", 3),),
        ),
        Act(
            "Server 3 wins the election: the epochs are equal, and its last zxid, 1.2, is higher than server 1's 1.1.",
            (_do("elect", 3, (1, 3)),),
        ),
        *_start_epoch(3, 1, is_behind=True, outcome="This commits the whole history, including 1.2."),
        Act(
            "Server 2 joins in the same way: discovery, a DIFF with 1.2, NEWLEADER and UPTODATE.",
            (_do("join", 2, 3), _run_until_idle(1, 2, 3)),
        ),
        Act(
            "1.2 survives although only the crashed leader had it, because that server led the next epoch. A client "
            "that gets no response to a write must therefore not assume that the write failed."
        ),
    ),
    3,
    Claim("All servers have 1.1 and 1.2.", lambda state: _all_have_exactly(state, 1, 2)),
    Claim("1.2 is committed.", lambda state: _is_committed(state, 1, 2)),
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
