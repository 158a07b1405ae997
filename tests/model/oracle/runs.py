"""Compares a model's properties with their sentences, on seeded walks that continue past violations."""

from contextlib import suppress
from math import inf
from random import Random

from tests.model.oracle.recorders import ZabRecorder, ZooKeeperRecorder
from tests.model.oracle.sentences import STATEMENTS, find_counterexample
from zabcheck.checker import Options, UsageError
from zabcheck.checker.errors import ContractError
from zabcheck.checker.exploration.problem import Problem
from zabcheck.checker.walks.schedule import Schedule
from zabcheck.checker.walks.walker import Walker
from zabcheck.model import shipped
from zabcheck.model.zookeeper.catalog.versions import RELEASE_NAMES

SUBJECTS = ("fixed", "release", "variant", "variants", "zab")
WALKS_PER_SEED, MAX_STATES = 4, 500
# Most scopes get these options, with which a walk has many epochs that differ in their proposals.
MANY_EPOCHS = {
    "servers": 3,
    "absent": 0,
    "reconfigurations": 0,
    "election": "coarse",
    "resets": 0,
    "crashes": 20,
    "partitions": 6,
    "timeouts": 12,
    "transactions": 9,
}
# The mean delays from which a walk of `zab` draws, relative to that of a message.
ZAB_DELAYS = {
    "timeout": (20, 60, 200),
    "restart": (30, 100, 300),
    "update_leader": (3, 10),
    "leader_process_request": (3, 10, 30),
}


class Comparison:
    """The history of one run, and the step at which each property of the model first failed."""

    def __init__(self, model):
        self.recorder = ZabRecorder() if model.name == "zab" else ZooKeeperRecorder()
        self.failed_at = {}
        self.has_raised = False

    def add(self, state, failed):
        for name in failed:
            self.failed_at.setdefault(name, self.recorder.step)
        self.recorder.record(state)

    def list_false_sentences(self):
        return [name for name in STATEMENTS if find_counterexample(name, self.recorder.history)]

    def find_refuted(self):
        """Return, by property, a counterexample to its sentence from the steps in which the property still held."""
        history = self.recorder.history
        found = {n: find_counterexample(n, history.before(self.failed_at.get(n, inf))) for n in STATEMENTS}
        return {name: example for name, example in found.items() if example}


def compare_states(evaluator, states):
    comparison = Comparison(evaluator.model)
    predicates = [(prop, each) for prop, each in evaluator.selection.predicates if prop.name in STATEMENTS]
    for state in states:
        failed = [prop.name for prop, each in predicates if not evaluator.evaluate(state, prop, each)]
        comparison.add(evaluator.load_proxy(state), failed)
    return comparison


class ComparingWalker(Walker):
    def compare(self, random):
        self._comparison = Comparison(self.problem.model)
        try:
            self.run(random, MAX_STATES)
        except ContractError:  # a faulty protocol can reach states that its handlers do not expect
            self._comparison.has_raised = True
        return self._comparison

    def _storm(self, random):
        """Inject faults at a steady rate in `zab`, which does not declare them as faults to a storm."""
        if self.problem.model.name != "zab":
            super()._storm(random)
            return
        groups = self._groups
        delays = {name: random.choice(ZAB_DELAYS.get(name, (1, 1, 4))) for name in groups.by_name}
        schedule = Schedule(random, [delays.get(name, 1) for name in groups.names])
        while self._step(schedule, groups.all) is not None:
            pass

    def _check_state(self, predicates):
        current, undecided = self._current, STATEMENTS.keys() - self._comparison.failed_at.keys()
        names = {number - current.first_predicate: self._get_name(number) for number in predicates}
        failed = [name for index, name in names.items() if name in undecided and not current.holds(index)]
        self._comparison.add(self.problem.evaluator.load_proxy(current.save()), failed)


def draw_variants(model, random, count):
    """Draw variants, half of them from those that are known to violate one of the sentences."""
    harmful = [name for name, each in model.variants.items() if STATEMENTS.keys() & each.caught_by]
    return [random.choice(random.choice((harmful, list(model.variants)))) for _ in range(count)]


def draw_query(subject, random):
    """Return a model, its options and its variants."""
    if subject == "zab":
        model = shipped("zab")
        options = {"servers": random.choice((2, 3, 3, 3, 4)), "restarts": 60}
        options |= {"timeouts": 60, "transactions": random.choice((2, 4, 8)), "epochs": 16}
        return model, options, draw_variants(model, random, 1)
    model = shipped("zookeeper")
    options = model.draw_options(random) | (MANY_EPOCHS if random.random() < 0.7 else {})
    options["release"] = random.choice(RELEASE_NAMES) if subject == "release" else "fixed"
    return model, options, draw_variants(model, random, {"variant": 1, "variants": 3}.get(subject, 0))


def draw_problem(subject, random):
    for _ in range(100):
        model, options, variants = draw_query(subject, random)
        with suppress(UsageError):
            scope = model.varied(model.scope(**options), variants)
            return Problem(model, scope, Options(tuple(STATEMENTS)), is_simulation=True), variants
    raise AssertionError(f"no drawn scope of {subject} is valid")


def compare_walks(subject, seed):
    """Return the variants or the release that the seed has drawn, and a comparison for each of its walks."""
    random = Random(f"{subject} {seed}")
    problem, variants = draw_problem(subject, random)
    walker = ComparingWalker(problem)
    return variants or [problem.scope.release], [walker.compare(random) for _ in range(WALKS_PER_SEED)]
