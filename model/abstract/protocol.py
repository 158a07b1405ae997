"""Abstract Zab: the unbounded protocol as first-order transitions.

Servers, quorums, epochs and transactions are uninterpreted sorts of any size. A transaction is identified with its
zxid; zxids are totally ordered, and `ep` returns their epoch. A log is a set of transactions, ordered by zxid. Messages
are never consumed, so each may be received in any order, repeatedly, or never.

Leader election is abstracted away: any server may propose any epoch, which covers every election algorithm.

A follower adopts the leader's history in the order that ZooKeeper has used since ZOOKEEPER-4643. It writes the log
(incrementally with `truncate` and `append`, or whole with `write_log`), then currentEpoch (`enter_epoch`), and then
acknowledges NEWLEADER (`acknowledge_newleader`). A server may crash between any two of these steps.
"""

from typing import TYPE_CHECKING

from zabcheck.checker.proof.formula import (
    FALSE,
    Function,
    Relation,
    Sort,
    Variable,
    equal,
    exists,
    forall,
)
from zabcheck.checker.proof.theory import NamedFormula, Theory, Update, build_transition

if TYPE_CHECKING:
    from zabcheck.checker.proof.formula import Formula, Term
    from zabcheck.checker.proof.theory import TransitionBuilder

Server, Quorum = Sort("server"), Sort("quorum")
Epoch, Txn = Sort("epoch", order=True), Sort("txn", order=True)

n, m, s, n0 = Server.variables("n m s n0")
q, p = Quorum.variables("q p")
e, a, b, c = Epoch.variables("e a b c")
t, u, z = Txn.variables("t u z")

zero = Function("zero", (), Epoch)()  # the least epoch, and the acceptedEpoch of a new server
_ep = Function("ep", (Txn,), Epoch)


def ep(txn: Term) -> Term:
    """Return the epoch in which a transaction was proposed."""
    return _ep(txn)


member = Relation("member", (Server, Quorum), "the server is in the quorum", rigid=True)
observer = Relation("observer", (Server,), "the server does not vote", rigid=True)

# Durable server state. Each epoch number is encoded as two relations, ≥ and >, to stay in a decidable fragment.
accepted = Relation("accepted", (Server, Epoch), "the server's acceptedEpoch is at least the epoch")
left = Relation("left", (Server, Epoch), "the server's acceptedEpoch is above the epoch")
entered = Relation("entered", (Server, Epoch), "the server's currentEpoch is at least the epoch")
passed = Relation("passed", (Server, Epoch), "the server's currentEpoch is above the epoch")
log = Relation("log", (Server, Txn), "the transaction is in the server's log")

# Volatile server state.
written = Relation("written", (Server, Epoch), "the server wrote the epoch's history since its last restart")
delivered = Relation(
    "delivered",
    (Server, Epoch, Txn),
    "the server delivered the transaction in the epoch, since its last restart",
)

# Messages and leader state.
promised = Relation(
    "promised", (Server, Epoch, Server), "the first server sent ACKEPOCH for the epoch to the second"
)
reported = Relation("reported", (Server, Epoch, Txn), "the log in the server's ACKEPOCH has the transaction")
reported_entered = Relation(
    "reported_entered", (Server, Epoch, Epoch), "`entered` for the currentEpoch in the server's ACKEPOCH"
)
reported_passed = Relation(
    "reported_passed", (Server, Epoch, Epoch), "`passed` for the currentEpoch in the server's ACKEPOCH"
)
leads = Relation("leads", (Epoch, Server), "the server chose the epoch's initial history and sent NEWLEADER")
started = Relation("started", (Epoch,), "the epoch has a leader")
history = Relation("history", (Epoch, Txn), "the transaction is in the epoch's initial history or proposals")
adopted = Relation("adopted", (Server, Epoch), "the server acknowledged the epoch's NEWLEADER")
acked = Relation("acked", (Server, Epoch, Txn), "the server acknowledged the transaction in the epoch")
established = Relation("established", (Epoch,), "a quorum acknowledged the epoch's NEWLEADER")
committed = Relation("committed", (Epoch, Txn), "the epoch's leader committed the transaction")

# Ghost relations, which only the invariant reads.
superseded = Relation("superseded", (Epoch,), "a later epoch was started")
discarded = Relation("discarded", (Epoch, Txn), "a later epoch omits this transaction of the epoch's history")
void = Relation("void", (Epoch,), "a later epoch contradicts the epoch's initial history")


def initial(epoch: Term, txn: Term) -> Formula:
    """Return the formula "``txn`` is in the epoch's initial history", the part inherited from earlier epochs."""
    return history(epoch, txn) & (ep(txn) < epoch)


def promise(step: TransitionBuilder, n: Term, e: Term, s: Term) -> None:
    """A server accepts the epoch that a prospective leader proposes, and reports its currentEpoch and log."""
    step.require("epoch is above acceptedEpoch", ~accepted(n, e))
    step.assign(accepted, n, a, value=a <= e)
    step.assign(left, n, a, value=a < e)
    step.insert(promised, n, e, s)
    step.assign(reported, n, e, t, value=log(n, t))
    step.assign(reported_entered, n, e, a, value=entered(n, a))
    step.assign(reported_passed, n, e, a, value=passed(n, a))


def renew(step: TransitionBuilder, n: Term, e: Term, s: Term) -> None:
    """A server transfers its promise for an epoch to another prospective leader.

    Only ``Zab.tla`` needs this step: both ends notice a disconnection at once, so the first leader no longer counts
    the promise. ZooKeeper answers an already accepted epoch with currentEpoch -1, which no leader counts
    (``Learner.registerWithLeader``).
    """
    step.require("epoch is acceptedEpoch", accepted(n, e) & ~left(n, e) & exists(m, promised(n, e, m)))
    step.require("epoch has no leader", ~started(e))
    step.assign(promised, n, e, m, value=equal(m, s))


def newleader(step: TransitionBuilder, s: Term, e: Term, q: Term, n0: Term, c: Term, z: Term) -> None:
    """With ACKEPOCH from a quorum, a leader starts its epoch with the quorum's most recent history.

    ``n0`` reported that history, with currentEpoch ``c`` and last zxid ``z`` (arbitrary if its log is empty).
    """
    step.require("leader starts the epoch once", ~leads(e, s))
    step.require("a quorum promised", forall(n, member(n, q) >> promised(n, e, s)))
    step.require(
        "history comes from the quorum",
        member(n0, q) & reported_entered(n0, e, c) & ~reported_passed(n0, e, c),
    )
    step.require("no report has a later currentEpoch", forall(n, member(n, q) >> ~reported_passed(n, e, c)))
    step.require(
        "no report with this currentEpoch has a later zxid",
        forall(
            (n, t),
            (member(n, q) & reported_entered(n, e, c) & reported(n, e, t)) >> (reported(n0, e, z) & (t <= z)),
        ),
    )
    step.ensure(
        "EpochHasNoLeader",
        ~started(e) & forall(m, ~leads(e, m)),
        "An epoch has no leader before it is started.",
    )
    start_epoch(step, s, e, n0)


def start_epoch(step: TransitionBuilder, s: Term, e: Term, n0: Term) -> None:
    """Start epoch ``e`` with the history that ``n0`` reported, and update the ghost relations."""
    step.insert(leads, e, s)
    step.insert(started, e)
    step.assign(history, e, t, value=reported(n0, e, t))
    step.assign(superseded, a, value=superseded(a) | (a < e))
    step.assign(
        discarded,
        a,
        t,
        value=discarded(a, t)
        | ((a < e) & history(a, t) & ~reported(n0, e, t))
        | (equal(a, e) & superseded(e) & reported(n0, e, t)),
    )
    goes_back = exists(t, reported(n0, e, t) & (ep(t) < a) & ~history(a, t))
    step.assign(void, a, value=void(a) | ((a < e) & started(a) & goes_back) | (equal(a, e) & superseded(e)))


def require_accepted_epoch(step: TransitionBuilder, n: Term, e: Term) -> None:
    """Add the guard that ``e`` is exactly the acceptedEpoch of server ``n``."""
    step.require("epoch is acceptedEpoch", accepted(n, e) & ~left(n, e))


def write_log(step: TransitionBuilder, n: Term, e: Term, z: Term) -> None:
    """A follower replaces its log with the leader's history up to a zxid that covers the initial history.

    After an incremental synchronization the log does not change; the step only marks the log as complete.
    """
    require_accepted_epoch(step, n, e)
    step.require("NEWLEADER was sent", started(e))
    step.require("log covers the initial history", forall(t, initial(e, t) >> (t <= z)))
    step.require("keeps the log of its currentEpoch", forall(t, (entered(n, e) & log(n, t)) >> (t <= z)))
    after = history(e, t) & (t <= z)
    step.ensure(
        "NoDeliveredIsTruncated",
        forall((a, t), (delivered(n, a, t) & log(n, t)) >> after),
        "No delivered transaction is removed from the server's log.",
    )
    step.assign(log, n, t, value=after)
    step.insert(written, n, e)


def enter_epoch(step: TransitionBuilder, n: Term, e: Term) -> None:
    """A follower that wrote the leader's history writes currentEpoch."""
    require_accepted_epoch(step, n, e)
    step.require("NEWLEADER was sent", started(e))
    step.require("the log was written", written(n, e))
    step.assign(entered, n, a, value=a <= e)
    step.assign(passed, n, a, value=a < e)


def acknowledge_newleader(step: TransitionBuilder, n: Term, e: Term) -> None:
    """A follower that has written log and currentEpoch acknowledges NEWLEADER, and thereby its whole log."""
    require_accepted_epoch(step, n, e)
    # A refinement reports the first false guard, and marks the log as written only together with currentEpoch.
    step.require("currentEpoch was written", entered(n, e))
    step.require("the log was written", written(n, e))
    step.insert(adopted, n, e)
    step.assign(acked, n, e, t, value=acked(n, e, t) | log(n, t))


def establish(step: TransitionBuilder, e: Term, q: Term) -> None:
    """A quorum acknowledged NEWLEADER."""
    step.require("a quorum adopted the history", forall(n, member(n, q) >> adopted(n, e)))
    step.insert(established, e)


def propose(step: TransitionBuilder, e: Term, t: Term) -> None:
    """The leader proposes a transaction whose zxid is greater than all in its history."""
    step.require("the epoch is established", established(e))
    extend_history(step, e, t)


def extend_history(step: TransitionBuilder, e: Term, t: Term) -> None:
    """Append a new transaction of epoch ``e`` to that epoch's history."""
    step.require("epoch has a leader", started(e))
    step.require("zxid belongs to the epoch", equal(ep(t), e))
    step.require("zxid is above the history", forall(u, history(e, u) >> (u < t)))
    unused = forall(n, ~log(n, t)) & forall(a, ~history(a, t)) & forall((n, a), ~acked(n, a, t))
    step.ensure("ZxidIsNew", unused, "A new zxid is not yet in any log, history or ACK.")
    step.insert(history, e, t)
    step.assign(discarded, e, t, value=discarded(e, t) | superseded(e))


def log_next(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """Append the next transaction of epoch ``e``'s history to the log of server ``n``."""
    step.require("leaves no gap", forall(u, (history(e, u) & (u < t)) >> log(n, u)))
    step.ensure(
        "AppendsAtTheEnd",
        log(n, t) | forall(u, log(n, u) >> (u < t)),
        "A transaction is appended at the end of the log.",
    )
    step.insert(log, n, t)


def append(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """A follower logs the next transaction of the history, either from a DIFF or from a proposal."""
    require_accepted_epoch(step, n, e)
    step.require("was proposed", history(e, t))
    step.require("log is within the history", forall(u, log(n, u) >> history(e, u)))
    log_next(step, n, e, t)


def acknowledge(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """A follower acknowledges a proposal that is in its log."""
    require_accepted_epoch(step, n, e)
    step.require("has entered the epoch", entered(n, e) & written(n, e))
    step.require("is logged", log(n, t))
    step.insert(acked, n, e, t)


def commit(step: TransitionBuilder, e: Term, t: Term, q: Term) -> None:
    """The leader commits a transaction that a quorum acknowledged, in order."""
    step.require("the epoch is established", established(e))
    step.require("is in the history", history(e, t))
    step.require("a quorum acknowledged", forall(n, member(n, q) >> acked(n, e, t)))
    step.require("commits in order", forall(u, (history(e, u) & (u < t)) >> committed(e, u)))
    step.insert(committed, e, t)


def deliver(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """A follower delivers its log up to a committed transaction."""
    require_accepted_epoch(step, n, e)
    step.require("has entered the epoch", entered(n, e) & written(n, e))
    step.require("is committed and logged", committed(e, t) & log(n, t))
    earlier = forall((a, u), (delivered(n, a, u) & (z < u) & log(n, z) & (z <= t)) >> delivered(n, a, z))
    step.ensure(
        "DeliversInOrder", forall(z, earlier), "A delivered transaction follows all earlier deliveries."
    )
    step.assign(delivered, n, e, u, value=delivered(n, e, u) | (log(n, u) & (u <= t)))


def inform(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """An observer logs and delivers a committed transaction, without acknowledging it."""
    step.require("is an observer", observer(n))
    require_accepted_epoch(step, n, e)
    step.require("has entered the epoch", entered(n, e) & written(n, e))
    step.require("is committed", committed(e, t))
    log_next(step, n, e, t)
    step.assign(delivered, n, e, u, value=delivered(n, e, u) | equal(u, t) | (log(n, u) & (u < t)))


def forget(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """Before it sends TRUNC to a rejoining follower, a leader stops counting the ACKs of the truncated suffix."""
    step.require("keeps ACKs of the initial history", forall(u, initial(e, u) >> (u < t)))
    step.require("keeps ACKs of committed transactions", forall(u, committed(e, u) >> (u < t)))
    step.assign(acked, n, e, u, value=acked(n, e, u) & (u < t))


def truncate(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """A follower truncates a suffix of its log that the epoch's history lacks or that the leader will resend.

    The suffix starts at ``t``. It may have been committed since the leader sent TRUNC, but this follower has not
    delivered it.
    """
    require_accepted_epoch(step, n, e)
    step.require("NEWLEADER was sent", started(e))
    step.require("keeps the initial history", forall(u, (log(n, u) & (t <= u)) >> ~initial(e, u)))
    step.require("ACK is no longer counted", forall(u, acked(n, e, u) >> (u < t)))
    step.require("keeps delivered transactions", forall(u, delivered(n, e, u) >> (u < t)))
    step.ensure(
        "NoDeliveredIsTruncated",
        forall((a, u), (delivered(n, a, u) & log(n, u)) >> (u < t)),
        "No delivered transaction is removed from the server's log.",
    )
    step.assign(log, n, u, value=log(n, u) & (u < t))


def recover(step: TransitionBuilder, n: Term, e: Term) -> None:
    """A restarting server whose log holds a later epoch's history advances currentEpoch to that epoch.

    The server crashed between the two writes (``QuorumPeer.loadDataBase``, ZOOKEEPER-1653), and may have accepted a
    still later epoch.
    """
    step.require("has accepted the epoch", accepted(n, e))
    step.require("has not entered the epoch", ~entered(n, e))
    step.require("NEWLEADER was sent", started(e))
    step.require("log covers the initial history", forall(t, initial(e, t) >> log(n, t)))
    step.require("log is within the history", forall(t, log(n, t) >> history(e, t)))
    step.assign(entered, n, a, value=a <= e)
    step.assign(passed, n, a, value=a < e)


def crash(step: TransitionBuilder, n: Term) -> None:
    """A server crashes and restarts, losing its volatile state."""
    step.assign(written, n, a, value=FALSE)
    step.assign(delivered, n, a, t, value=FALSE)


PARAMETERS: dict[str, Variable] = {v.name: v for v in (n, m, s, n0, q, p, e, a, b, c, t, u, z)}
TRANSITIONS = (
    promise,
    renew,
    newleader,
    write_log,
    enter_epoch,
    acknowledge_newleader,
    establish,
    propose,
    append,
    acknowledge,
    commit,
    deliver,
    inform,
    forget,
    truncate,
    recover,
    crash,
)

AXIOMS = (
    NamedFormula("zero is the least epoch", forall(e, zero <= e)),
    NamedFormula("zxid order follows epoch order", forall((t, u), (t <= u) >> (ep(t) <= ep(u)))),
    NamedFormula("quorums intersect", forall((p, q), exists(n, member(n, p) & member(n, q)))),
    NamedFormula("observers have no vote", forall((n, q), observer(n) >> ~member(n, q))),
)

PROTOCOL = Theory(
    name="zab",
    sentence="safety of abstract Zab for any number of servers, epochs and transactions",
    sorts=(Server, Quorum, Epoch, Txn),
    functions=(_ep, zero.function),
    relations=(
        *(member, observer, accepted, left, entered, passed, log, written, delivered),
        *(promised, reported, reported_entered, reported_passed, leads, started, history),
        *(adopted, acked, established, committed, superseded, discarded, void),
    ),
    axioms=AXIOMS,
    initially=(
        Update(accepted, (n, e), equal(e, zero), (n, e)),
        Update(entered, (n, e), equal(e, zero), (n, e)),
    ),
    transitions={f.__name__: build_transition(f, PARAMETERS) for f in TRANSITIONS},
)
