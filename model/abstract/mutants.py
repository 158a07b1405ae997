"""Mutants of abstract Zab, which show that the proof needs each rule.

A conjunct that z3 cannot prove shows only that this invariant is too weak for the mutant, so each unsafe mutant also
has a concrete counterexample. A mutant without one is harmless: the same invariant proves it safe.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.checker.proof.formula import FALSE, forall
from zabcheck.checker.proof.theory import Mutant, TransitionBuilder, build_transition
from zabcheck.model.abstract import protocol as zab
from zabcheck.model.abstract.instance import ensemble
from zabcheck.model.abstract.protocol import PARAMETERS

if TYPE_CHECKING:
    from zabcheck.checker.proof.finite_model import Structure
    from zabcheck.checker.proof.formula import Term
    from zabcheck.checker.proof.theory import Theory, TheoryTransition

StepSequence = tuple[tuple[str, ...], ...]
PROMISE_GUARD = "epoch is acceptedEpoch"


def expand_lead(
    epoch: str, leader: str, quorum: str, source: str, entered: str = "0", last: str = "0.1"
) -> StepSequence:
    """Return the steps in which a leader collects a quorum's promises and starts with the history of ``source``."""
    promises = (("promise", server, epoch, leader) for server in quorum)
    return (*promises, ("newleader", leader, epoch, quorum, source, entered, last))


def expand_adopt(epoch: str, servers: str, last: str = "0.1") -> StepSequence:
    """Return the steps in which each server adopts an epoch's history up to ``last``."""
    in_order = "write_log {0} {1} {2}; enter_epoch {0} {1}; acknowledge_newleader {0} {1}"
    return parse_steps("; ".join(in_order.format(server, epoch, last) for server in servers))


def expand_accept(epoch: str, zxid: str, servers: str) -> StepSequence:
    """Return the steps in which each server logs and acknowledges a proposal."""
    return tuple((name, server, epoch, zxid) for server in servers for name in ("append", "acknowledge"))


MACROS: dict[str, Callable[..., StepSequence]] = {
    "lead": expand_lead,
    "adopt": expand_adopt,
    "accept": expand_accept,
}


def parse_steps(text: str) -> StepSequence:
    """Parse steps separated by semicolons. Each is the name of a transition or macro, followed by its arguments."""
    words = (step.split() for step in text.split(";") if step.strip())
    return tuple(
        step
        for name, *arguments in words
        for step in (MACROS[name](*arguments) if name in MACROS else ((name, *arguments),))
    )


ESTABLISHED = "lead 1 A AB A; adopt 1 AB; establish 1 AB;"  # A and B establish epoch 1
PROPOSED = f"{ESTABLISHED} propose 1 1.1;"
ACCEPTED = f"{PROPOSED} accept 1 1.1 AB;"
COMMITTED = f"{ACCEPTED} commit 1 1.1 AB;"
ORPHAN = f"{PROPOSED} accept 1 1.1 A;"  # only A has logged 1.1
RESUMED = f"{ORPHAN} lead 2 A AC A 1 1.1;"  # A leads C in epoch 2, with 1.1 in the initial history


def promise_again(step: TransitionBuilder, n: Term, e: Term, s: Term) -> None:
    """A server promises its accepted epoch again, to a different leader."""
    zab.promise(step, n, e, s)
    step.guards.clear()
    step.require("epoch is at least acceptedEpoch", ~zab.left(n, e))


def promise_unrecorded(step: TransitionBuilder, n: Term, e: Term, s: Term) -> None:
    """A server does not write acceptedEpoch."""
    zab.promise(step, n, e, s)
    del step.updates[zab.accepted], step.updates[zab.left]


def newleader_by_zxid(step: TransitionBuilder, s: Term, e: Term, q: Term, n0: Term, c: Term, z: Term) -> None:
    """The leader selects the history with the highest zxid and ignores currentEpoch."""
    zab.newleader(step, s, e, q, n0, c, z)
    step.guards[:] = [g for g in step.guards if not g.name.startswith("no report ")]
    n, t = zab.n, zab.t
    highest = (zab.member(n, q) & zab.reported(n, e, t)) >> (zab.reported(n0, e, z) & (t <= z))
    step.require("no report has a later zxid", forall((n, t), highest))


def acknowledge_first(step: TransitionBuilder, n: Term, e: Term) -> None:
    """NEWLEADER is acknowledged before anything is written."""
    zab.require_accepted_epoch(step, n, e)
    step.require("NEWLEADER was sent", zab.started(e))
    step.insert(zab.adopted, n, e)
    step.assign(zab.acked, n, e, zab.t, value=zab.acked(n, e, zab.t) | zab.initial(e, zab.t))


def acknowledge_unlogged(step: TransitionBuilder, n: Term, e: Term, t: Term) -> None:
    """A follower acknowledges a proposal before logging it."""
    zab.acknowledge(step, n, e, t)
    step.guards.pop()
    step.require("was proposed", zab.history(e, t))


def crash_loses_log(step: TransitionBuilder, n: Term) -> None:
    """A crash loses the log, as if there had been no fsync."""
    zab.crash(step, n)
    step.assign(zab.log, n, zab.t, value=FALSE)


def start_of(theory: Theory, mutant: Mutant) -> Structure:
    """Return the initial state on which a mutant's counterexample is executed."""
    if mutant.quorums:
        return ensemble(theory, tuple("".join(map("".join, mutant.quorums))), mutant.quorums)
    return ensemble(theory)


def override_transition(name: str, function: Callable[..., None]) -> tuple[TheoryTransition]:
    """Build the transition that replaces the one called ``name``."""
    return (replace(build_transition(function, PARAMETERS), name=name),)


MUTANTS = {
    mutant.name: mutant
    for mutant in (
        Mutant(
            "quorums-apart",
            "Two quorums may be disjoint.",
            "LeaderUniqueness",
            without_axioms=("quorums intersect",),
            quorums=(("A",), ("B",)),
            script=parse_steps("lead 1 A A A; lead 1 B B B"),
        ),
        Mutant(
            "any-history",
            "A leader starts its epoch with the history of any server in its quorum.",
            "P1s",
            without_guards=(
                ("newleader", "no report has a later currentEpoch"),
                ("newleader", "no report with this currentEpoch has a later zxid"),
            ),
            script=parse_steps(f"{COMMITTED} lead 2 C BC C"),
        ),
        Mutant(
            "epoch-only",
            "A leader selects the history by currentEpoch alone and ignores the last zxid.",
            "P1s",
            without_guards=(("newleader", "no report with this currentEpoch has a later zxid"),),
            script=parse_steps(
                f"{ESTABLISHED} promise C 1 A; adopt 1 C; {COMMITTED.removeprefix(ESTABLISHED)} lead 2 C BC C 1"
            ),
        ),
        Mutant(
            "zxid-before-epoch",
            "A leader selects the history by the last zxid alone and ignores currentEpoch.",
            "P2",
            replaced=override_transition("newleader", newleader_by_zxid),
            script=parse_steps(f"{ORPHAN} lead 2 B BC B 1; adopt 2 BC; establish 2 BC; lead 3 A AC A 1 1.1"),
        ),
        Mutant(
            "acknowledge-first",
            "A follower acknowledges NEWLEADER before it has written its log and currentEpoch.",
            "Durability",
            source="ZOOKEEPER-3911, ZOOKEEPER-4646",
            replaced=override_transition("acknowledge_newleader", acknowledge_first),
            script=parse_steps(
                f"{RESUMED} adopt 2 A 1.1; acknowledge_newleader C 2; establish 2 AC; commit 2 1.1 AC"
            ),
        ),
        Mutant(
            "epoch-first",
            "A follower writes currentEpoch before the log, and crashes in between.",
            "P1s",
            source="ZOOKEEPER-4643",
            without_guards=(("enter_epoch", "the log was written"),),
            script=parse_steps(f"{COMMITTED} lead 2 A AC A 1 1.1; enter_epoch C 2; crash C; lead 3 C BC C 2"),
        ),
        Mutant(
            "partial-history",
            "A follower acknowledges NEWLEADER with only part of the initial history.",
            "InitialHistoryIntegrity",
            without_guards=(("write_log", "log covers the initial history"),),
            script=parse_steps(f"{RESUMED} adopt 2 A 1.1; adopt 2 C; establish 2 AC; lead 3 C BC C 2"),
        ),
        Mutant(
            "stale-history",
            "A follower that rejoins its current epoch replaces its log with an older history.",
            "Durability",
            without_guards=(("write_log", "keeps the log of its currentEpoch"),),
            script=parse_steps(f"{ACCEPTED} write_log B 1 0.1; commit 1 1.1 AB"),
        ),
        Mutant(
            "truncated-still-counts",
            "A leader truncates the log of a rejoining follower, but still counts its ACKs.",
            "Durability",
            without_guards=(("truncate", "ACK is no longer counted"),),
            script=parse_steps(f"{ACCEPTED} truncate B 1 1.1; commit 1 1.1 AB"),
        ),
        Mutant(
            "truncate-committed",
            "A leader truncates committed transactions from the log of a rejoining follower.",
            "Durability",
            without_guards=(("forget", "keeps ACKs of committed transactions"),),
            script=parse_steps(f"{COMMITTED} forget B 1 1.1; truncate B 1 1.1"),
        ),
        Mutant(
            "recovered-unread",
            "A restarting server sets currentEpoch to acceptedEpoch without checking its log.",
            "P1s",
            without_guards=(
                ("recover", "log covers the initial history"),
                ("recover", "log is within the history"),
            ),
            script=parse_steps(f"{COMMITTED} lead 2 A AC A 1 1.1; recover C 2; lead 3 C BC C 2"),
        ),
        Mutant(
            "append-with-gap",
            "A follower logs a proposal without the preceding one.",
            "Agreement",
            without_guards=(("append", "leaves no gap"),),
            script=parse_steps(
                f"{PROPOSED} promise C 1 A; adopt 1 C; propose 1 1.2; accept 1 1.1 AC; accept 1 1.2 AB;"
                "commit 1 1.1 AC; commit 1 1.2 AB; deliver A 1 1.2; deliver B 1 1.2"
            ),
        ),
        Mutant(
            "promise-unrecorded",
            "A follower sends ACKEPOCH without writing acceptedEpoch.",
            "LeaderUniqueness",
            replaced=override_transition("promise", promise_unrecorded),
            script=parse_steps("lead 1 A AB A; lead 1 C BC C"),
        ),
        Mutant(
            "promise-again",
            "A follower accepts the same epoch again from a different leader.",
            "LeaderUniqueness",
            replaced=override_transition("promise", promise_again),
            script=parse_steps("lead 1 A AB A; lead 1 C BC C"),
        ),
        Mutant(
            "deposed-leader-heard",
            "A follower logs and acknowledges proposals of an old leader after accepting a later epoch.",
            "P1s",
            without_guards=(("append", PROMISE_GUARD), ("acknowledge", PROMISE_GUARD)),
            script=parse_steps(f"{PROPOSED} lead 2 C BC B 1; accept 1 1.1 AB; commit 1 1.1 AB"),
        ),
        Mutant(
            "acknowledge-unlogged",
            "A follower acknowledges a proposal before logging it.",
            "Durability",
            replaced=override_transition("acknowledge", acknowledge_unlogged),
            script=parse_steps(f"{ORPHAN} acknowledge B 1 1.1; commit 1 1.1 AB"),
        ),
        Mutant(
            "crash-loses-log",
            "A crash loses acknowledged log entries, as if there had been no fsync.",
            "Durability",
            replaced=override_transition("crash", crash_loses_log),
            script=parse_steps(f"{COMMITTED} crash B"),
        ),
        Mutant(
            "early-proposals",
            "A leader proposes before its epoch is established.",
            "",
            without_guards=(("propose", "the epoch is established"),),
        ),
        Mutant(
            "early-commits",
            "A leader commits a proposal that a quorum acknowledged before its epoch is established.",
            "",
            without_guards=(("commit", "the epoch is established"),),
        ),
    )
}
