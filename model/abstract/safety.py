"""The safety properties that the inductive invariant implies, for ensembles of any size.

``CommittedSurvives``: a committed transaction is in the initial history of every later epoch, and every quorum has it
in some log. ``UncommittedDiscarded``: a transaction that an established epoch omits is in no later history and in no
log of that epoch's servers, and is never committed.

Step properties are stated with `ensure` in `protocol`: an epoch gets one leader, a zxid is used once, appends go to
the end of the log, deliveries are in order, and no delivered transaction is truncated.
"""

from zabcheck.checker.proof.formula import equal, exists, forall
from zabcheck.checker.proof.theory import NamedFormula
from zabcheck.model.abstract.protocol import (
    Epoch,
    Quorum,
    Server,
    Txn,
    committed,
    delivered,
    entered,
    ep,
    established,
    history,
    initial,
    leads,
    log,
    member,
    started,
)

n, m, s = Server.variables("n m s")
(q,) = Quorum.variables("q")
a, b, d, e = Epoch.variables("a b d e")
t, u = Txn.variables("t u")

SAFETY = (
    NamedFormula(
        "LeaderUniqueness",
        forall((e, s, m), (leads(e, s) & leads(e, m)) >> equal(s, m)),
        "No two servers ever lead the same epoch.",
    ),
    NamedFormula(
        "P1s",
        forall((a, b, t), (committed(a, t) & (a < b) & started(b)) >> initial(b, t)),
        "Every committed transaction is in the initial history of every later epoch.",
    ),
    NamedFormula(
        "Durability",
        forall((a, t, q), committed(a, t) >> exists(n, member(n, q) & log(n, t))),
        "Every committed transaction is in the log of at least one server of every quorum.",
    ),
    NamedFormula(
        "P2",
        forall(
            (b, t),
            (established(b) & (ep(t) < b) & ~history(b, t))
            >> (
                forall(d, (b < d) >> ~history(d, t))
                & forall(n, entered(n, b) >> ~log(n, t))
                & forall(d, (b <= d) >> ~committed(d, t))
            ),
        ),
        "A transaction that an established epoch omits is in no later history or log, and is never committed.",
    ),
    NamedFormula(
        "InitialHistoryIntegrity",
        forall((a, b, t), (established(a) & (a < b) & started(b) & initial(a, t)) >> initial(b, t))
        & forall(
            (a, b, t, u),
            (established(a) & (a < b) & initial(a, t) & initial(b, u) & (u < t)) >> initial(a, u),
        ),
        "The initial history of an established epoch is a prefix of every later initial history.",
    ),
    NamedFormula(
        "Agreement",
        forall(
            (n, m, a, b, t, u), (delivered(n, a, t) & delivered(m, b, u) & (t <= u)) >> delivered(m, b, t)
        ),
        "Of any two servers' delivered sequences, one is a prefix of the other.",
    ),
    NamedFormula(
        "LocalPrimaryOrder",
        forall(
            (n, a, e, t, u),
            (history(e, t) & history(e, u) & equal(ep(t), e) & equal(ep(u), e) & (t < u) & delivered(n, a, u))
            >> delivered(n, a, t),
        ),
        "A server that delivers a transaction also delivers all earlier transactions of the same primary.",
    ),
    NamedFormula(
        "GlobalPrimaryOrder",
        forall(
            (n, m, a, b, t, u),
            (delivered(n, a, t) & delivered(m, b, u) & (ep(t) < ep(u))) >> ((t < u) & delivered(m, b, t)),
        ),
        "Transactions of an earlier epoch are delivered before those of a later one.",
    ),
    NamedFormula(
        "PrimaryIntegrity",
        forall((n, a, e, t), (delivered(n, a, t) & (ep(t) < e) & established(e)) >> history(e, t)),
        "The initial history of an established epoch contains every delivered transaction of an earlier epoch.",
    ),
    NamedFormula(
        "Integrity",
        forall((n, a, t), delivered(n, a, t) >> history(ep(t), t)),
        "Every delivered transaction was broadcast by the primary of its epoch.",
    ),
    NamedFormula(
        "DeliveredFromLog",
        forall((n, a, t, u), (delivered(n, a, t) & log(n, u) & (u <= t)) >> delivered(n, a, u)),
        "A server's delivered transactions are a prefix of its log.",
    ),
)
