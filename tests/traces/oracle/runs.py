"""Seeded runs of the `zookeeper` model, with the model's own verdict on the two guarantees."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache, cached_property
from random import Random
from typing import TYPE_CHECKING

from zabcheck.checker import Options, check
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.in_process.replay import explain_unsupported
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.catalog.bugs import WIDER_BOUNDS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.checker.evaluation.evaluator import State
    from zabcheck.model.transaction import Zxid

GUARANTEES = ("P1s", "P2")
# The probability that a random step prefers a fault. Otherwise a fault is taken only if nothing else is enabled.
FAULT_PROBABILITY = 0.04
# The probability that a step reshuffles the priorities of the transitions. In between, some threads starve.
RESHUFFLE_PROBABILITY = 0.2
CORRECT_STEPS = 150
CORRECT_BOUNDS = {"release": "fixed", "transactions": 3, "epochs": 7, "crashes": 3}
# Only the runs of this scope crash within a step, so that the seeds of the others keep their recorded cases.
INTERRUPTED = "interrupted steps"
CORRECT_SCOPES = {
    "crashes": {},
    "partitions": {"crashes": 1, "partitions": 2},
    "timeouts": {"crashes": 1, "timeouts": 3},
    "coarse threads": {"grain": "coarse", "partitions": 1},
    "snapshots": {"storage": "fine", "window": 1},
    "an observer": {"observers": 1, "partitions": 1},
    "five servers": {"servers": 5, "grain": "coarse", "partitions": 1},
    "vote by vote": {"election": "fine", "grain": "coarse", "rounds": 9, "partitions": 1},
    "no history": {"history": 0, "partitions": 1},
    INTERRUPTED: {"grain": "coarse", "storage": "fine"},
}


@dataclass(frozen=True)
class Fault:
    """A cataloged bug or mutant, and a guarantee that it violates."""

    variant: str
    guarantee: str

    def __str__(self) -> str:
        return f"{self.variant} {self.guarantee}"

    @property
    def scope(self) -> Scope:
        variant = model.variants[self.variant]
        return variant.apply(
            Scope(**{**variant.needs, **WIDER_BOUNDS.get((self.variant, self.guarantee), {})})
        )


CATALOGED_FAULTS = [
    Fault(name, guarantee)
    for name, variant in model.variants.items()
    for guarantee in GUARANTEES
    if guarantee in variant.caught_by
]
FAULTS = [fault for fault in CATALOGED_FAULTS if not explain_unsupported(fault.scope)]


@dataclass(frozen=True)
class Run:
    """The steps of a run, and its states from the initial one."""

    evaluator: Evaluator
    path: tuple[PathStep, ...]
    states: tuple[State, ...]

    def extend(self, steps: Sequence[PathStep]) -> Run | None:
        """Return the run that continues with ``steps``, or ``None`` if one of them is disabled."""
        states = list(self.states)
        for step in steps:
            if (after := self.evaluator.take_step(states[-1], step)) is None:
                return None
            states.append(after)
        return Run(self.evaluator, (*self.path, *steps), tuple(states))

    def cut(self, length: int) -> Run:
        return Run(self.evaluator, self.path[:length], self.states[: length + 1])

    def list_false_guarantees(self, state: State) -> list[str]:
        evaluator = self.evaluator
        return [
            prop.name
            for prop, instance in evaluator.selection.predicates
            if prop.name in GUARANTEES and not evaluator.evaluate(state, prop, instance)
        ]

    @cached_property
    def violated(self) -> frozenset[str]:
        """The guarantees that are false in some state."""
        return frozenset(name for state in self.states for name in self.list_false_guarantees(state))

    @cached_property
    def carries_commit(self) -> bool:
        """Whether an epoch is established after an earlier one of this run has committed a transaction."""
        ghosts = (self.evaluator.load_proxy(state).ghosts for state in self.states)
        first, *later = ((each.established_epoch, bool(each.committed.value)) for each in ghosts)
        return any(epoch > first[0] and has_commit and epoch < later[-1][0] for epoch, has_commit in later)

    @cached_property
    def shows_survival(self) -> bool:
        """Whether it carries a commit, and no disk of the last epoch looks as if its newest log were missing.

        An observer may have yet to write a commit, or a server may have none of the epoch's logged proposals.
        """
        end = self.evaluator.load_proxy(self.states[-1])
        scope, epoch = self.evaluator.scope, end.ghosts.established_epoch
        observers = (end.servers[sid] for sid in scope.sids if sid not in scope.voters)
        joined = [each for each in observers if each.current_epoch == epoch]
        is_written = all(each.disk.has(txn.zxid) for each in joined for txn in end.ghosts.committed.value)
        disks = (each.disk for each in end.servers.values() if each.current_epoch == epoch)
        has_logged = {any(txn.zxid.epoch == epoch for txn in disk.log.txns) for disk in disks}
        have_only_some_logged = has_logged == {True, False}
        return self.carries_commit and is_written and not have_only_some_logged

    def has_stored(self, sid: int, zxid: Zxid) -> bool:
        """Return whether a transaction is on a server's disk in some state."""
        return any(self.evaluator.load_proxy(state).servers[sid].disk.has(zxid) for state in self.states)

    def has_truncated(self, sid: int) -> bool:
        instances = (step.instance for step in self.path)
        return any(each.name == "learner_process_trunc" and each.arguments[0] == sid for each in instances)


@cache
def start_run(scope: Scope, initial: int = 0) -> Run:
    evaluator = Evaluator(model, scope, build_selection(model, scope, GUARANTEES))
    return Run(evaluator, (), (evaluator.initial[initial],))


def walk(
    run: Run,
    random: Random,
    length: int,
    fault_probability: float = FAULT_PROBABILITY,
    *,
    interrupts: bool = False,
) -> Run:
    """Continue ``run`` with up to ``length`` random steps that change the state."""
    evaluator, path, states = run.evaluator, list(run.path), list(run.states)
    allowed = [each for each in evaluator.selection.transitions if interrupts or each.name != "crash_during"]
    instances = random.sample(allowed, len(allowed))
    for _ in range(length):
        if random.random() < RESHUFFLE_PROBABILITY:
            random.shuffle(instances)
        prefers_fault = random.random() < fault_probability
        for instance in sorted(
            instances, key=lambda each: model.transitions[each.name].fault != prefers_fault
        ):
            if steps := [
                each for each in evaluator.successors(states[-1], instance) if each[1] != states[-1]
            ]:
                choices, after = random.choice(steps)
                path.append(PathStep(instance, choices))
                states.append(after)
                break
        else:
            break
    return Run(evaluator, tuple(path), tuple(states))


@cache
def find_shortest_violation(fault: Fault) -> Run:
    """Return a shortest counterexample, in bounds that leave room for further steps."""
    scope = fault.scope
    trace = check(model, scope, Options((fault.guarantee,), liveness=False)).counterexample
    wider = replace(
        scope, transactions=scope.transactions + 1, crashes=scope.crashes + 1, epochs=scope.epochs + 2
    )
    replayed = replay_trace(model, scope, trace)
    return start_run(wider, replayed.evaluator.initial.index(replayed.states[0])).extend(replayed.path)


def make_violating_run(fault: Fault, seed: int) -> Run:
    """Insert random steps into a shortest counterexample. Every other run continues after the violation."""
    random, run = Random(f"{fault} {seed}"), find_shortest_violation(fault)
    for _ in range(random.randint(5, 40)):
        position = random.randrange(len(run.path))
        prefix = walk(run.cut(position), random, random.randint(1, 4))
        longer = prefix.extend(run.path[position:])
        if longer and fault.guarantee in longer.list_false_guarantees(longer.states[-1]):
            run = longer
    return walk(run, random, random.randint(1, 60)) if seed % 2 else run


def make_correct_run(name: str, seed: int) -> Run:
    """Return a random run of the release ``fixed``."""
    random = Random(f"{name} {seed}")
    start = start_run(Scope(**CORRECT_BOUNDS | CORRECT_SCOPES[name]))
    return walk(
        start, random, random.randint(CORRECT_STEPS // 3, CORRECT_STEPS), interrupts=name == INTERRUPTED
    )
