"""Tests of the premises on which reductions drop a message or a step. A reduction whose premise fails is off.

What is dropped cannot raise an error later, as an `Erased` value does. So before the search, the real handlers run on a
server that has only the fields which the premise lets them read. Reading another field fails the test, so a pass holds
for all values of the other fields.

The tests use a few sample votes, and do not cover a losing vote whose receiver has since restarted.

If a handler reads an erased value, a vote-by-vote check repeats its search without reductions. A check with the
abstract election is inconclusive, and names the function and the field.
"""

from collections.abc import Callable, Collection, Iterator
from copy import copy
from dataclasses import dataclass, fields, replace
from itertools import permutations, product
from typing import TYPE_CHECKING, Any, NoReturn

from zabcheck.checker import Cell
from zabcheck.checker.dsl.erased import ErasedReadError
from zabcheck.checker.dsl.primitives import preserve_step_records, set_step_context
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.ensemble import new_server
from zabcheck.model.zookeeper.protocol import election, leader, learner, threads
from zabcheck.model.zookeeper.state.erased import ANY_REQUEST
from zabcheck.model.zookeeper.state.log import Queue
from zabcheck.model.zookeeper.state.messages import Notification, Role, Vote
from zabcheck.model.zookeeper.state.server import Handler, Server, SyncMode

if TYPE_CHECKING:
    from zabcheck.model.zookeeper.scope import Scope
    from zabcheck.model.zookeeper.state.server import Outbox

Known = dict[str, Any]  # some fields of a server, by name

_ROLES = (Role.LOOKING, Role.FOLLOWING, Role.LEADING)
# (last zxid, current epoch) pairs: a history, one with a lower zxid, and one with a lower epoch.
_HISTORIES = ((Zxid(1, 2), 2), (Zxid(1, 1), 2), (Zxid(1, 3), 1))


class _UnknownField:
    """A descriptor for a field that cannot be read until it is assigned."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __get__(self, *_: object) -> NoReturn:
        raise ErasedReadError(f"Server.{self._name}")


_PartialServer = type("PartialServer", (Server,), {f.name: _UnknownField(f.name) for f in fields(Server)})


class _RecordingOutbox(list[tuple[Any, ...]]):
    """An `Outbox` that lists its calls, each as the method's name and the arguments."""

    def __getattr__(self, name: str) -> Callable[..., None]:
        return lambda *arguments: self.append((name, *arguments))


@dataclass
class _Outcome:
    """The server and its outbox after a handler, and why the handler did not finish, if so."""

    known: Known
    calls: list[tuple[Any, ...]]
    failure: str


def _copy_fields(known: dict[Any, Any]) -> dict[Any, Any]:
    copies = dict(known)
    for name, value in known.items():
        if isinstance(value, (dict, Cell, Handler)):
            copies[name] = _copy_fields(value) if isinstance(value, dict) else copy(value)
    return copies


def _make_server(known: Known) -> Server:
    me: Server = object.__new__(_PartialServer)
    vars(me).update(_copy_fields(known))
    return me


def _run(known: Known, handler: Callable[..., None], *arguments: object) -> _Outcome:
    me, out, failure = _make_server(known), _RecordingOutbox(), ""
    try:
        handler(me, *arguments, out)
    except ErasedReadError as error:
        failure = f"reads {error.label}"
    except Exception as error:  # noqa: BLE001 - the search without the reduction reports it, if it can occur
        failure = f"raises {type(error).__name__}"
    return _Outcome(vars(me), out, failure)


def _list_changes(known: Known, outcome: _Outcome, ignored: Collection[str] = ()) -> Iterator[str]:
    for name, value in outcome.known.items():
        if name not in ignored and (name not in known or (value is not known[name] and value != known[name])):
            yield f"changes Server.{name}"


def _list_effects(known: Known, outcome: _Outcome, *allowed: tuple[Any, ...]) -> Iterator[str]:
    """Yield a handler's failure, its changes, and its calls of the outbox that begin with none of ``allowed``."""
    yield from filter(None, [outcome.failure])
    yield from _list_changes(known, outcome)
    yield from (f"calls Outbox.{call[0]}" for call in outcome.calls if call[:2] not in allowed)


def _identify(scope: Scope, sid: int) -> Known:
    return {"scope": scope, "sid": sid, "membership": None}


def _test_late_votes(scope: Scope) -> Iterator[str]:
    """Test that a server whose election has ended ignores a notification, except that it answers a LOOKING sender."""
    for (sid, sender), role, senders_role in product(permutations(scope.voters, 2), _ROLES[1:], _ROLES):
        elected = Notification(Vote(sid if role is Role.LEADING else sender, *_HISTORIES[0]), 1, Role.LOOKING)
        known = _identify(scope, sid) | {"role": role, "elected": elected}
        outcome = _run(known, election.on_notification, sender, replace(ANY_REQUEST, role=senders_role))
        for effect in _list_effects(known, outcome, *[("notify", sender)] * (senders_role is Role.LOOKING)):
            yield f"a {role.name} server that receives a vote {effect}"
        # An erased final vote is not updated.
        outcome = _run(known, lambda me, _: me.update_election_vote(3))
        for effect in _list_effects(known | {"elected": outcome.known["elected"]}, outcome):
            yield f"update_election_vote {effect}"


def _list_looking_servers(scope: Scope) -> Iterator[tuple[Known, int]]:
    """Yield servers in round 2 that have recorded no vote, each with a sender. A step involves up to three ids."""
    voters, empty = scope.voters[-3:], dict.fromkeys(scope.voters)
    for (sid, sender), candidate, finalizing in product(permutations(voters, 2), voters, (False, True)):
        known = _identify(scope, sid) | {"role": Role.LOOKING, "round": 2, "elected": None}
        known |= {"proposal": Vote(candidate, *_HISTORIES[0]), "recvset": empty, "outofelection": empty}
        yield known | {"finalizing": finalizing or election.can_finalize(_make_server(known), empty)}, sender


def _test_losing_votes(scope: Scope) -> Iterator[str]:
    """Test that a vote which `without_futile` drops has no effect on arrival, in a later round, or as a record."""
    for (known, sender), history in product(_list_looking_servers(scope), _HISTORIES):
        losing = Notification(Vote(sender, *history), 2, Role.LOOKING)
        if election.without_futile(losing, sender, 2, known["proposal"], scope) is None:
            recorded = known | {"recvset": known["recvset"] | {sender: losing}}
            later, arguments = known | {"round": 3}, (election.on_notification, sender, losing)
            effects = list(_list_effects(recorded, _run(recorded, *arguments)))
            if history == _HISTORIES[1] and not known["finalizing"]:
                effects += _list_effects(later, _run(later, *arguments), ("notify", sender))
                effects += ["counts it in Server.recvset"] * _is_record_counted(known, recorded, losing.vote)
            yield from (f"a server that receives a losing vote {effect}" for effect in effects)


def _is_record_counted(known: Known, recorded: Known, losing: Vote) -> bool:
    """Return whether a server handles a third server's notification differently if it has recorded ``losing``."""
    others = (sid for sid in known["scope"].voters[-3:] if sid not in (losing.leader, known["sid"]))
    for other, vote, role in product(others, (losing, known["proposal"]), _ROLES):
        arguments = (election.on_notification, other, Notification(vote, 2, role))
        without, with_record = _run(known, *arguments), _run(recorded, *arguments)
        with_record.known["recvset"][losing.leader] = None
        if with_record != without:
            return True
    return False


def _test_election_inputs(scope: Scope) -> Iterator[str]:
    """Test that an election uses no field but its own and those of the server's vote, until it ends."""
    for known, sender in _list_looking_servers(scope):
        own = new_server(scope, known["sid"])
        known.update(current_epoch=own.current_epoch, tree=own.tree)
        votes = (known["proposal"], Vote(sender, *_HISTORIES[1]), Vote(sender, Zxid(2, 1), 2))
        quorum = dict.fromkeys(scope.voters, Notification(known["proposal"], 2, Role.LEADING))
        outcomes = [
            _run(known | {"round": 0}, election.start_round),
            _run(known, election.resend_vote),
            _run(known | {"recvset": quorum, "finalizing": True}, election.finalize),
            *(
                _run(
                    known | {"outofelection": replies},
                    election.on_notification,
                    sender,
                    Notification(*content),
                )
                for replies in (known["outofelection"], quorum)
                for content in product(votes, (1, 2, 3), _ROLES)
            ),
        ]
        for outcome in outcomes:
            if outcome.failure.startswith("reads") and outcome.known["role"] is Role.LOOKING:
                yield f"an election {outcome.failure}"
            for change in _list_changes(known, outcome, {*known, "phase", "leader"}):
                yield f"an election {change}"


def _lead_and_resign(me: Server, _: int, out: Outbox) -> None:
    leader.become_leader(me, out)
    leader.resign(me, out)


def _follow_and_leave(me: Server, other: int, out: Outbox) -> None:
    threads.become_learner(me, other)
    learner.leave_leader(me, out)


def _connect_and_leave(me: Server, other: int, out: Outbox) -> None:
    threads.become_learner(me, other)
    learner.connect(me, out)
    learner.leave_leader(me, out)


def _test_brief_roles(scope: Scope) -> Iterator[str]:
    """Test that taking a role and leaving it before FOLLOWERINFO arrives has no effect."""
    unknown = ("current_epoch", "disk", "committed_log", "round", "tree" * scope.switches.epoch_files)
    for (sid, other), ahead in product(permutations(scope.voters[-3:], 2), (0, 1)):
        known = {name: value for name, value in vars(new_server(scope, sid)).items() if name not in unknown}
        known |= {"role": Role.LOOKING, "accepted_epoch": known["accepted_epoch"] + ahead}
        allowed = [*product(["close"], scope.sids), ("open", other), ("send", other)]
        leads = [] if scope.is_quorum(frozenset({sid})) else [_lead_and_resign]  # else it is never deferred
        for handler in (*leads, _follow_and_leave, _connect_and_leave):
            for effect in _list_effects(known, _run(known, handler, other), *allowed):
                yield f"a server that takes a role and leaves it {effect}"


def _test_noop_steps(scope: Scope) -> Iterator[str]:
    """Test that a step of NEWLEADER or UPTODATE has no effect if `is_noop_step` says so."""
    txn = Txn(Zxid(1, 1), 1)
    for mode, proposals, commits in product(SyncMode, ((), (txn,)), ((), (txn.zxid,))):
        known = _identify(scope, scope.voters[0]) | {"sync_mode": mode, "to_acknowledge": ()}
        known |= {"not_logged": Queue(proposals), "packets_committed": Queue(commits)}
        me = _make_server(known)
        for step, handler in learner.SYNC_STEP_HANDLERS.items():
            if learner.is_noop_step(me, step):
                for effect in _list_effects(known, _run(known, handler)):
                    yield f"the step {step.name}, with nothing to do, {effect}"


_TESTS = {
    "late votes": _test_late_votes,
    "losing votes": _test_losing_votes,
    "election inputs": _test_election_inputs,
    "brief roles": _test_brief_roles,
    "no-op steps": _test_noop_steps,
}


def explain_failure(scope: Scope, premise: str) -> str:
    """Return what the handlers do against a premise, or ``""`` if it holds. A step may call this."""
    context = set_step_context(None)  # a failed assertion then raises an error
    try:
        with preserve_step_records():
            return next(_TESTS[premise](replace(scope, reduced=False)), "")
    except ErasedReadError as error:  # in the condition of a reduction, or in a field that a handler has set
        return f"a handler uses {error.label}"
    finally:
        set_step_context(context)
