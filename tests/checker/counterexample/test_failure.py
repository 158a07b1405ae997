"""An exception in a transition or property comes with a shortest trace, which a brute-force explorer confirms."""

import signal
from asyncio import CancelledError
from dataclasses import dataclass, field
from random import Random
from unittest import mock

import pytest

from zabcheck.checker import (
    Cell,
    ContractError,
    Id,
    Limits,
    Model,
    Options,
    Simulation,
    check,
    choose,
    ignored,
    require,
    simulate,
)
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checker.dsl.model_exceptions import is_control_flow
from zabcheck.checker.exploration import error_search
from zabcheck.cli.exit_status import CommandStopped

NODES = (Id("a"), Id("b"), Id("c"))
VALUES = 5
KINDS = (
    "transition",
    "step",
    "invariant",
    "goal",
    "final",
    "constraint",
    "recoverable",
    "when",
    "spare",
    "eventually",
)
LIVENESS = ("recoverable", "when", "spare", "eventually")


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    own: dict[Id, int] = field(default_factory=lambda: dict.fromkeys(NODES, 0))
    shared: int = 0


class RandomSystem:
    """Random tables, which are symmetric in the nodes. The oracle's state is (own values, shared value)."""

    def __init__(self, seed, kind):
        random, self.kind = Random(f"{seed} {kind}"), kind
        pairs = [(own, shared) for own in range(VALUES) for shared in range(VALUES)]
        # By the node's value, the shared value and the choice: the two new values.
        self.moves = {
            (*pair, option): random.choice(pairs)
            for pair in pairs
            for option in "xy"
            if random.random() < (0.25 if kind == "final" else 0.6) or pair == (0, 0)
        }
        # Few states are terminal, so more of them must be bad.
        self.bad = {
            (random.randrange(VALUES), random.randrange(3 * VALUES - 2), random.randrange(VALUES))
            for _ in range(80 if kind == "final" else 7)
        }

    def is_bad(self, own, node, shared):
        return (own[node], sum(own.values()), shared) in self.bad

    def list_steps(self, state):
        own, shared = state
        for position, node in enumerate(NODES):
            for option in "xy":
                if move := self.moves.get((own[position], shared, option)):
                    yield node, option, ((*own[:position], move[0], *own[position + 1 :]), move[1])

    def list_failures(self, state):
        """List the (node, choice) of the steps that raise in ``state``, or ``None`` for a predicate that does."""
        steps = list(self.list_steps(state))

        def is_bad(state, node):
            return self.is_bad(dict(zip(NODES, state[0], strict=True)), node, state[1])

        if self.kind == "transition":
            return [(node, option) for node, option, _ in steps if option == "y" and is_bad(state, node)]
        if self.kind == "step":
            return [
                (node, option)
                for node, option, after in steps
                if after[1] != state[1] and any(is_bad(after, each) for each in NODES)
            ]
        is_evaluated = self.kind != "final" or not steps
        return [None] if is_evaluated and any(is_bad(state, node) for node in NODES) else []

    def find_distance(self):
        """Return the least number of steps to a state with a failure, or ``None``."""
        level, seen, distance = {((0, 0, 0), 0)}, set(), 0
        while level and not any(map(self.list_failures, level)):
            seen |= level
            level = {after for state in level for _, _, after in self.list_steps(state)} - seen
            distance += 1
        return distance if level else None

    def build_model(self, *, has_parameters):
        model = Model("random", "random tables", Scope)
        model.initial(lambda _: State())
        model.identities(lambda _: NODES)

        def is_fine(s, *nodes):
            for node in nodes or NODES:
                assert not self.is_bad(s.own, node, s.shared), node
            return True

        @model.transition(over=lambda _: NODES)
        def move(s, node):
            option = choose("xy")
            require((key := (s.own[node], s.shared, option)) in self.moves)
            if self.kind == "transition" and option == "y":
                is_fine(s, node)
            s.own[node], s.shared = self.moves[key]

        def always(*_):
            return True

        over = {"over": lambda _: NODES} if has_parameters else {}
        match self.kind:
            case "step":
                model.step_property(name="p")(lambda old, new: old.shared == new.shared or is_fine(new))
            case "goal":
                model.goal(name="p", **over)(lambda s, *nodes: not is_fine(s, *nodes))
            case "final":
                model.final(lambda s: is_fine(s))  # noqa: PLW0108 - must take one argument
            case "constraint":
                model.constraint(is_fine)
            case "when":
                model.recoverable(when=is_fine, **over)(always)
            case "spare":
                model.recoverable(spare_bounds=is_fine)(always)
            case "invariant" | "recoverable" | "eventually":
                getattr(model, self.kind)(**over)(is_fine)
        return model

    def assert_leads_to_failure(self, trace):
        state = (0, 0, 0), 0
        for step in trace.run.steps:
            taken = step.arguments["node"], *step.chosen
            (state,) = (
                after for node, option, after in self.list_steps(state) if (str(node), option) == taken
            )
        assert [int(value) for _, value in trace.state] == [*state[0], state[1]]
        failing = trace.step and (Id(trace.step.arguments["node"]), *trace.step.chosen)
        assert failing in self.list_failures(state)
        assert trace.frames[-1].code.startswith("assert not self.is_bad")


SEARCHES = {
    "interpreted": ("interpreted", Options()),
    "native": ("native", Options()),
    "workers": ("native", Options(workers=3)),
    "symmetry": ("native", Options(symmetry=True, workers=2)),
}


def find_error(run, *arguments, **keywords):
    try:
        run(*arguments, **keywords)
    except ContractError as error:
        return error
    return None


@mock.patch.object(
    error_search, "MAX_SECONDS", None
)  # a busy machine must not end the search for a shorter trace
def compare_with_oracle(seed, kind):
    """Run every kind of search on a random system, and return the length of its shortest trace."""
    system = RandomSystem(seed, kind)
    distance = system.find_distance()
    for name, (engine, options) in SEARCHES.items():
        if (kind, name) == ("eventually", "symmetry"):
            continue
        model = system.build_model(has_parameters=not (options.symmetry and kind in LIVENESS))
        error = find_error(check, model, None, options, engine=engine)
        assert (error and len(error.trace.run.steps)) == distance, (seed, name)
        if error:
            assert type(error) is ContractError
            assert isinstance(error.__cause__, AssertionError)
            system.assert_leads_to_failure(error.trace)
    for engine in () if kind in LIVENESS else ("interpreted", "native"):
        model = system.build_model(has_parameters=True)
        if error := find_error(simulate, model, None, Simulation(seed, 20, 40), engine=engine):
            assert (len(error.trace.run.steps), error.trace.is_shortest) == (distance, True), (seed, engine)
            system.assert_leads_to_failure(error.trace)
    return distance


@pytest.mark.slow
@pytest.mark.long_cases("constraint", "recoverable")
@pytest.mark.parametrize("kind", KINDS)
def test_the_trace_is_a_shortest_one_on_random_models(kind):
    distances = [compare_with_oracle(seed, kind) for seed in range(8)]
    assert max(distance or 0 for distance in distances) >= 3


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize("kind", ["transition", "step", "invariant", "constraint"])
def test_a_walk_is_reported_if_the_search_for_a_shorter_trace_stops(monkeypatch, kind, engine):
    monkeypatch.setattr(error_search, "MAX_STATES", 1)
    systems = [RandomSystem(seed, kind) for seed in range(8)]
    system = next(system for system in systems if (system.find_distance() or 0) >= 3)
    trace = find_error(
        simulate, system.build_model(has_parameters=True), None, Simulation(), engine=engine
    ).trace
    assert not trace.is_shortest
    system.assert_leads_to_failure(trace)


def advance_to_three(value):
    return (1, 2, 3)[value]


@ignored("steps")
@dataclass
class Counter:
    x: int = 0
    y: int = 0
    cell: Cell[int] = field(default_factory=lambda: Cell(0))
    steps: int = 0


def make_counter(limit=50):
    model = Model("counter", "two counters", Scope)
    model.initial(lambda _: Counter())

    @model.transition(over=lambda _: "xy")
    def increment(s, name):
        require(getattr(s, name) < limit)
        setattr(s, name, getattr(s, name) + 1)
        s.steps += 1

    return model


@pytest.mark.slow
def test_a_resumed_search_reports_the_trace_from_the_initial_state(tmp_path):
    model, path = make_counter(), tmp_path / "checkpoint"
    model.invariant(name="p")(lambda s: 1 // ((s.x, s.y) != (7, 9)) == 1)
    assert check(model, None, Options(limits=Limits(states=60), checkpoint=path)).verdict == "incomplete"
    stored = path.read_bytes()
    trace = find_error(check, model, None, Options(resume=path, checkpoint=path)).trace
    assert len(trace.run.steps) == 16
    assert dict(trace.state) == {"x": "7", "y": "9", "cell": "0", "steps": "16"}
    assert path.read_bytes() == stored


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_an_exception_in_the_operation_of_a_cell_has_a_trace(engine):
    model = make_counter(1)
    model.transition(name="advance")(lambda s: s.cell.apply(advance_to_three))
    trace = find_error(check, model, engine=engine).trace
    assert [step.transition for step in (*trace.run.steps, trace.step)] == ["advance"] * 4
    assert trace.frames[-1].function == "advance_to_three"


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_a_transition_and_a_property_that_raise_in_the_same_level(engine):
    model = make_counter()
    model.invariant(name="p")(lambda s: 1 // (s.x != 4) == 1)
    model.transition(name="t")(lambda s: require(1 // (s.y != 3) == 0))
    trace = find_error(check, model, engine=engine).trace
    assert len(trace.run.steps) + bool(trace.step) == 4


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_the_final_predicate_runs_only_in_terminal_states(engine):
    model = make_counter(2)
    model.final(lambda s: 1 // s.x == 0)
    assert check(model, engine=engine).verdict == "holds"


@pytest.mark.slow
def test_a_search_resumes_before_its_final_predicate_has_run(tmp_path):
    model, path = make_counter(3), tmp_path / "checkpoint"
    model.final(lambda s: 1 // s.x == 1)
    check(model, None, Options(limits=Limits(depth=3), checkpoint=path))
    result = check(model, None, Options(resume=path))
    assert (result.verdict, result.search_notes[0].kind) == ("violated", NoteKind.CHECKPOINT_RESUMED)


def test_a_step_property_that_raises_only_on_a_stuttering_step():
    model = make_counter()
    model.step_property(name="p")(lambda old, new: old.x < 2 or 1 // (new.x + new.y - old.x - old.y) == 1)
    trace = find_error(check, model, engine="native").trace
    assert (len(trace.run.steps), trace.step) == (2, None)
    assert "stuttering" in trace.function


@pytest.mark.parametrize("engine", ["interpreted", "native"])
def test_the_error_is_kept_if_its_trace_cannot_be_built(engine, monkeypatch):
    model = make_counter()
    model.invariant(name="p")(lambda s: 1 // (s.x != 4) == 1)
    monkeypatch.setattr("zabcheck.checker.counterexample.failure.build_trace", lambda *_: 1 // 0)
    error = find_error(check, model, engine=engine)
    assert "property 'p' raised ZeroDivisionError" in error.message
    assert error.trace is None


class Crash(BaseException):
    pass


@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize(
    "kind", ["transition", "invariant", "goal", "constraint", "recoverable", "step_property"]
)
@pytest.mark.parametrize("exception", [SystemExit, CancelledError, GeneratorExit, Crash])
def test_a_base_exception_has_a_trace(engine, kind, exception):
    def visit(value):
        if value == 2:
            raise exception
        return True

    def evaluate(s, *_):
        is_fine = all(visit(getattr(s, name)) for name in "xy")
        return None if kind == "transition" else is_fine and kind != "goal"

    def split(s):
        return all(visit(getattr(s, name)) for name in "xy")

    model = make_counter(3)
    declare = model.constraint if kind == "constraint" else getattr(model, kind)(name="p")
    declare(split if kind == "invariant" else evaluate)
    trace = find_error(check, model, engine=engine).trace
    assert (len(trace.run.steps), trace.frames[-1].code) == (2, "raise exception")


@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize("exception", [CommandStopped, Crash])
def test_control_flow_passes_through_a_model(engine, exception):
    def stop(*_):
        raise exception

    model = make_counter(1)
    model.transition(name="p")(
        stop if exception is CommandStopped else lambda _: signal.raise_signal(signal.SIGUSR1)
    )
    previous = signal.signal(signal.SIGUSR1, stop) if exception is Crash else signal.getsignal(signal.SIGUSR1)
    try:
        with pytest.raises(exception):
            check(model, engine=engine)
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_an_interrupt_is_not_the_fault_of_the_model():
    assert is_control_flow(KeyboardInterrupt())
