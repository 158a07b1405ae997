"""The inductive invariant of abstract Zab: its conjuncts hold initially, and every transition preserves them all.

As in Paxos, the proof rests on quorum intersection. No quorum has acknowledged, or can still acknowledge, a
transaction that a later epoch omits (`discarded`), or the NEWLEADER of an epoch whose initial history a later epoch
contradicts (`void`): every quorum has a server that left the epoch without acknowledging. The other conjuncts
restrict the reachable histories, logs and ACKEPOCH reports.

To exclude an unreachable counterexample, add a conjunct and check it with ``zabcheck prove --obligation NAME``. Then
run the whole proof, because every obligation assumes the new conjunct. The obligations are decidable because
quantifiers alternate in one direction only: from epochs and transactions to quorums, and from quorums to servers.
"For every server there is an epoch" would close a cycle; use a relation (`accepted`) or a history variable
(`discarded`) instead.
"""

from zabcheck.checker.proof.formula import equal, exists, forall, iff
from zabcheck.checker.proof.theory import NamedFormula
from zabcheck.model.abstract.protocol import (
    Epoch,
    Quorum,
    Server,
    Txn,
    accepted,
    acked,
    adopted,
    committed,
    delivered,
    discarded,
    entered,
    ep,
    established,
    history,
    initial,
    leads,
    left,
    log,
    member,
    passed,
    promised,
    reported,
    reported_entered,
    reported_passed,
    started,
    superseded,
    void,
    written,
    zero,
)

n, m, s = Server.variables("n m s")
q, p = Quorum.variables("q p")
e, a, b = Epoch.variables("e a b")
t, u = Txn.variables("t u")

EPOCHS = (
    NamedFormula(
        "left-accepted",
        forall((n, a), left(n, a) >> accepted(n, a))
        & forall((n, a, b), (accepted(n, a) & (b < a)) >> left(n, b)),
        "`accepted` and `left` encode the same acceptedEpoch.",
        "They are ≥ and > of an implicit number, which avoids a function from servers to epochs.",
    ),
    NamedFormula(
        "passed-entered",
        forall((n, a), passed(n, a) >> entered(n, a))
        & forall((n, a, b), (entered(n, a) & (b < a)) >> passed(n, b)),
        "`entered` and `passed` encode the same currentEpoch.",
        "The encoding is that of left-accepted.",
    ),
    NamedFormula(
        "reported-epoch",
        forall((n, e, a), reported_passed(n, e, a) >> reported_entered(n, e, a))
        & forall((n, e, a, b), (reported_entered(n, e, a) & (b < a)) >> reported_passed(n, e, b)),
        "`reported_entered` and `reported_passed` encode the same currentEpoch.",
        "The encoding is that of left-accepted.",
    ),
    NamedFormula(
        "entered-accepted",
        forall((n, e), entered(n, e) >> accepted(n, e)) & forall((n, e), passed(n, e) >> left(n, e)),
        "currentEpoch is at most acceptedEpoch.",
        "A server enters only the epoch that it accepted last.",
    ),
    NamedFormula(
        "zero-everywhere",
        forall(n, accepted(n, zero) & entered(n, zero)),
        "Every server has accepted and entered epoch zero.",
        "Both epochs of a new server are zero.",
    ),
    NamedFormula(
        "entered-started",
        forall((n, e), entered(n, e) >> (equal(e, zero) | started(e) | superseded(e)))
        & forall((n, e), passed(n, e) >> superseded(e))
        & forall((n, e), (entered(n, e) & ~passed(n, e)) >> (equal(e, zero) | started(e))),
        "A nonzero currentEpoch was started, and every earlier epoch is superseded.",
        "An epoch that starts after a later one is superseded from the start.",
    ),
    NamedFormula(
        "started-superseded",
        forall((a, b), (started(b) & (a < b)) >> superseded(a)),
        "Every epoch before a started epoch is superseded.",
        "This defines the ghost relation `superseded`.",
    ),
    NamedFormula(
        "superseded-left",
        forall((a, q), superseded(a) >> exists(n, member(n, q) & left(n, a))),
        "Every quorum has a server that left a superseded epoch.",
        "A quorum accepted the later epoch, and quorums intersect.",
    ),
)

LEADERS = (
    NamedFormula(
        "promise-accepted",
        forall((n, e, s), promised(n, e, s) >> (accepted(n, e) & ~equal(e, zero))),
        "A server that sent ACKEPOCH for an epoch has accepted that epoch.",
        "acceptedEpoch is on disk before ACKEPOCH is sent.",
    ),
    NamedFormula(
        "one-promise",
        forall((n, e, s, m), (promised(n, e, s) & promised(n, e, m)) >> equal(s, m)),
        "A server promises each epoch to at most one leader.",
        "A proposed epoch must be above acceptedEpoch.",
    ),
    NamedFormula(
        "leader-quorum",
        forall(
            e,
            exists(
                q,
                forall(
                    (n, s),
                    (started(e) & member(n, q)) >> (accepted(n, e) & (leads(e, s) >> promised(n, e, s))),
                ),
            ),
        ),
        "The leader of an epoch has promises from a quorum.",
        "With one-promise, this gives each epoch at most one leader.",
    ),
    NamedFormula(
        "leads-started",
        forall((e, s), leads(e, s) >> started(e)) & forall(e, started(e) >> exists(s, leads(e, s))),
        "An epoch is started if and only if it has a leader.",
        "This defines `started`.",
    ),
    NamedFormula(
        "not-zero", ~started(zero), "Epoch zero has no leader.", "No server can promise epoch zero."
    ),
)

HISTORIES = (
    NamedFormula(
        "history-started",
        forall((e, t), history(e, t) >> (started(e) & (ep(t) <= e))),
        "Only a started epoch has a history, which contains no transaction of a later epoch.",
        "A history is a log reported earlier, followed by the epoch's own proposals.",
    ),
    NamedFormula(
        "history-matching",
        forall((e, t, u), (history(e, t) & (u <= t)) >> iff(history(e, u), history(ep(t), u))),
        "Up to any of its transactions, a history equals the history of the epoch that proposed that transaction.",
        "This is log matching: two histories that share a transaction agree up to it.",
    ),
    NamedFormula(
        "log-matching",
        forall((n, t, u), (log(n, t) & (u <= t)) >> iff(log(n, u), history(ep(t), u))),
        "Up to any of its transactions, a log equals the history of the epoch that proposed that transaction.",
        "A log is always a prefix of some history.",
    ),
    NamedFormula(
        "report-matching",
        forall((n, e, t, u), (reported(n, e, t) & (u <= t)) >> iff(reported(n, e, u), history(ep(t), u))),
        "The log in an ACKEPOCH satisfies log-matching.",
        "It is a copy of the sender's log, and histories grow only by appending.",
    ),
    NamedFormula(
        "log-accepted",
        forall((n, t), log(n, t) >> accepted(n, ep(t))),
        "A log contains no transaction of an epoch above the server's acceptedEpoch.",
        "A server logs only the history of its accepted epoch.",
    ),
    NamedFormula(
        "report-older",
        forall((n, e, t), reported(n, e, t) >> ((ep(t) < e) & accepted(n, e)))
        & forall((n, e, a), reported_entered(n, e, a) >> ((a < e) & accepted(n, e))),
        "An ACKEPOCH reports only transactions and a currentEpoch of earlier epochs.",
        "A proposed epoch must be above acceptedEpoch.",
    ),
)

LOGS = (
    NamedFormula(
        "log-in-epoch",
        forall(
            (n, e, t),
            ((written(n, e) | entered(n, e)) & ~left(n, e))
            >> ((log(n, t) >> history(e, t)) & (initial(e, t) >> log(n, t))),
        ),
        "After synchronization, a log contains the epoch's initial history and no transaction outside its history.",
        "This survives a crash once currentEpoch is written, because the log is written first.",
    ),
    NamedFormula(
        "written-promised",
        forall((n, e), written(n, e) >> (accepted(n, e) & started(e))),
        "A server writes the history of an epoch only if that epoch is accepted and started.",
        "The history arrives with NEWLEADER.",
    ),
    NamedFormula(
        "log-back",
        forall(
            (n, a, t),
            (entered(n, a) & started(a) & log(n, t) & (ep(t) < a) & ~history(a, t)) >> void(a),
        ),
        "If a log has an older transaction that an entered epoch omitted, that epoch is void.",
        "After a crash between the two writes, the log belongs to a later epoch than currentEpoch.",
    ),
    NamedFormula(
        "log-lacks",
        forall((n, a, t), (passed(n, a) & history(a, t) & ~log(n, t)) >> discarded(a, t)),
        "If a server is past an epoch and lacks a transaction of that epoch's history, the transaction is discarded.",
        "The server has at least the initial history of the later epoch.",
    ),
    NamedFormula(
        "log-gap",
        forall(
            (n, a, t, u),
            (entered(n, a) & history(a, t) & ~log(n, t) & log(n, u) & (t < u)) >> discarded(a, t),
        ),
        "A transaction that is missing from the middle of a log is discarded.",
        "A history has no gaps, so the log belongs to a later epoch.",
    ),
    NamedFormula(
        "acked-kept",
        forall((n, a, t), (acked(n, a, t) & ~log(n, t)) >> discarded(a, t)),
        "A transaction that a server acknowledged but no longer has is discarded.",
        "No commit can therefore depend on a lost copy. The mutant acknowledge-first violates this.",
    ),
)

REPORTS = (
    NamedFormula(
        "report-started",
        forall((n, e, a), reported_entered(n, e, a) >> (equal(a, zero) | started(a) | superseded(a)))
        & forall((n, e, a), reported_passed(n, e, a) >> superseded(a)),
        "The currentEpoch in an ACKEPOCH satisfies entered-started.",
        "It is a copy of the sender's currentEpoch.",
    ),
    NamedFormula(
        "report-back",
        forall(
            (n, e, a, t),
            (reported_entered(n, e, a) & started(a) & reported(n, e, t) & (ep(t) < a) & ~history(a, t))
            >> void(a),
        ),
        "The log in an ACKEPOCH satisfies log-back.",
        "It is a copy of the sender's log.",
    ),
    NamedFormula(
        "report-lacks",
        forall(
            (n, e, a, t), (reported_passed(n, e, a) & history(a, t) & ~reported(n, e, t)) >> discarded(a, t)
        ),
        "The log in an ACKEPOCH satisfies log-lacks.",
        "It is a copy of the sender's log, and later proposals of a superseded epoch are discarded at once.",
    ),
    NamedFormula(
        "report-gap",
        forall(
            (n, e, a, t, u),
            (reported_entered(n, e, a) & history(a, t) & ~reported(n, e, t) & reported(n, e, u) & (t < u))
            >> discarded(a, t),
        ),
        "The log in an ACKEPOCH satisfies log-gap.",
        "It is a copy of the sender's log.",
    ),
    NamedFormula(
        "report-acked",
        forall(
            (n, e, s, a, t),
            (promised(n, e, s) & (a < e) & acked(n, a, t)) >> (reported(n, e, t) | discarded(a, t)),
        ),
        "An ACKEPOCH reports every undiscarded transaction that its sender acknowledged in an earlier epoch.",
        "After a promise, a server sends no more ACKs in earlier epochs.",
    ),
    NamedFormula(
        "report-adopted",
        forall((n, e, s, a), (promised(n, e, s) & (a < e) & adopted(n, a)) >> reported_entered(n, e, a)),
        "The currentEpoch in an ACKEPOCH is at least every earlier epoch whose NEWLEADER the sender acknowledged.",
        "currentEpoch is written before NEWLEADER is acknowledged.",
    ),
    NamedFormula(
        "report-acked-epoch",
        forall((n, e, s, a, t), (promised(n, e, s) & (a < e) & acked(n, a, t)) >> reported_entered(n, e, a)),
        "The currentEpoch in an ACKEPOCH is at least every earlier epoch in which the sender sent an ACK.",
        "A server sends ACKs only in an epoch that it has entered.",
    ),
)

ACKNOWLEDGEMENTS = (
    NamedFormula(
        "acked-entered",
        forall((n, e, t), acked(n, e, t) >> (entered(n, e) & history(e, t))),
        "A server acknowledges only transactions in the history of an epoch that it has entered.",
        "currentEpoch is written first, and the log contains no other transactions.",
    ),
    NamedFormula(
        "adopted-entered",
        forall((n, e), adopted(n, e) >> (entered(n, e) & started(e))),
        "A server that acknowledged NEWLEADER has entered the epoch.",
        "currentEpoch is written before NEWLEADER is acknowledged.",
    ),
    NamedFormula(
        "adopted-acked",
        forall((n, e, t), (adopted(n, e) & initial(e, t)) >> acked(n, e, t)),
        "A server that acknowledged NEWLEADER has acknowledged the initial history.",
        "The ACK of NEWLEADER covers the whole log.",
    ),
)

HISTORY_SELECTION = (
    NamedFormula(
        "left-out",
        forall((a, b, t), ((a < b) & started(b) & history(a, t) & ~history(b, t)) >> discarded(a, t)),
        "A transaction of one epoch's history that a later epoch omits is discarded.",
        "This defines the ghost relation `discarded`.",
    ),
    NamedFormula(
        "gone-back",
        forall(
            (a, b, t),
            ((a < b) & started(a) & history(b, t) & (ep(t) < a) & ~history(a, t)) >> void(a),
        ),
        "An epoch is void if a later history has an older transaction that the epoch omitted.",
        "This defines the ghost relation `void`.",
    ),
    NamedFormula(
        "discarded-unchosen",
        forall((a, t, q), discarded(a, t) >> exists(n, member(n, q) & left(n, a) & ~acked(n, a, t))),
        "Every quorum has a server that left the epoch without acknowledging a discarded transaction.",
        "The transaction can therefore never be committed in that epoch, which implies P1s.",
    ),
    NamedFormula(
        "void-unestablished",
        forall((a, q), void(a) >> exists(n, member(n, q) & left(n, a) & ~adopted(n, a))),
        "Every quorum has a server that left a void epoch without acknowledging NEWLEADER.",
        "The epoch can therefore never be established, which implies P2.",
    ),
)

COMMITS = (
    NamedFormula(
        "established-adopted",
        forall(e, established(e) >> exists(q, forall(n, member(n, q) >> adopted(n, e))))
        & forall(e, established(e) >> started(e)),
        "A quorum acknowledged the NEWLEADER of every established epoch.",
        "This is the guard of `establish`, and `adopted` only grows.",
    ),
    NamedFormula(
        "committed-acked",
        forall((e, t), committed(e, t) >> exists(q, forall(n, member(n, q) >> acked(n, e, t)))),
        "A quorum acknowledged every committed transaction.",
        "This is the guard of `commit`, and `forget` removes only ACKs of uncommitted transactions.",
    ),
    NamedFormula(
        "committed-in-order",
        forall((e, t), committed(e, t) >> history(e, t))
        & forall((e, t, u), (committed(e, t) & history(e, u) & (u < t)) >> committed(e, u)),
        "The committed transactions of an epoch are a prefix of its history.",
        "Leaders commit in order.",
    ),
    NamedFormula(
        "delivered-committed",
        forall((n, e, t), delivered(n, e, t) >> (committed(e, t) & log(n, t) & entered(n, e))),
        "A delivered transaction is in the server's log, and was committed in an epoch that the server entered.",
        "A follower delivers only committed transactions, and never truncates them.",
    ),
    NamedFormula(
        "delivered-in-order",
        forall((n, e, t, u), (delivered(n, e, t) & log(n, u) & (u < t)) >> delivered(n, e, u)),
        "A server's delivered transactions are a prefix of its log.",
        "A follower delivers in order.",
    ),
)

INVARIANT = (
    *(EPOCHS + LEADERS + HISTORIES),
    *(LOGS + REPORTS + ACKNOWLEDGEMENTS),
    *(HISTORY_SELECTION + COMMITS),
)
