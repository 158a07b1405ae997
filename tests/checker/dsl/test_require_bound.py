"""A bound never causes a violation or a deadlock, and a liveness property that holds says if one disabled a step."""

from dataclasses import dataclass
from itertools import combinations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from tests.checker.agreement import ENGINES, agree, mask_line_numbers, native, needs_core, verdicts
from zabcheck.checker import (
    Cell,
    Id,
    Limits,
    Model,
    Options,
    Simulation,
    check,
    choose,
    option,
    require,
    require_bound,
    simulate,
)
from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.result import RemarkKind

NODES = 6
ALL = frozenset(range(NODES))


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    node: Cell


def is_even(node):
    return node % 2 == 0


def make_walk(edges, goals, *, spare=None, beyond=frozenset(), finals=ALL, when=None):
    """Build a walk from node 0 along edges of the `KINDS`. The nodes in ``beyond`` violate a constraint."""
    model = Model("walk", "a walk on a graph", Scope)
    model.initial(lambda _: State(Cell(0)))

    def follow(state, source, kinds):
        require(state.node.view(is_even) == is_even(source))  # covers reads through a view
        require(state.node.value == source)
        target, kind = choose([(to, kind) for start, to, kind in edges if start == source and kind in kinds])
        require_bound(kind != "bounded")
        state.node.value = target

    model.transition(name="step", over=lambda _: range(NODES))(
        lambda s, at: follow(s, at, ("plain", "bounded"))
    )
    model.transition(name="fail", over=lambda _: range(NODES), fault=True)(
        lambda s, at: follow(s, at, ("fault",))
    )
    if any(kind == "help" for _, _, kind in edges):
        model.transition(name="mend", over=lambda _: range(NODES), intervention=True)(
            lambda s, at: follow(s, at, ("help",))
        )
    if beyond:

        @model.constraint
        def near(state):
            return state.node.value not in beyond

    spare_bounds = None if spare is None else lambda state: state.node.value in spare
    trigger = None if when is None else lambda state: state.node.value in when
    for name, declare in (("can", model.recoverable), ("will", model.eventually)):
        declare(name=name, when=trigger, spare_bounds=spare_bounds)(lambda state: state.node.value in goals)
    model.final(lambda state: state.node.value in finals)
    return model


def decide_by_definition(edges, goals, spare, beyond, when):
    """Return the verdicts of a walk from the rule's definition, by enumerating sets of nodes."""
    edges = [edge for edge in edges if edge[0] not in beyond]
    at_bound = {start for start, _, kind in edges if kind == "bounded"} | beyond

    def reach(start, within=ALL, kinds=("plain",)):
        found = {start} & within
        for _ in ALL:
            found |= {to for source, to, kind in edges if source in found and kind in kinds and to in within}
        return found

    def is_fair_ending(nodes):
        """A fair run can stay in a strongly connected set of nodes, or stop in a node that has no step."""
        if len(nodes) == 1:
            return all(reach(node) == nodes for node in nodes)
        return all(reach(node, nodes) == nodes for node in nodes)

    endings = [set(nodes) for size in range(1, NODES + 1) for nodes in combinations(ALL - goals, size)]
    endings = list(filter(is_fair_ending, endings))
    # By property: whether it fails from a node, with no state of ``avoided`` in the counterexample's ending.
    fails = {
        "can": lambda node, avoided: not reach(node) & (goals | avoided),
        "will": lambda node, avoided: any(
            reach(node, ALL - goals) & ending and not ending & avoided for ending in endings
        ),
    }
    reachable = reach(0, kinds=("plain", "fault", "help")) & (ALL if when is None else when)
    required = reachable & (spare or set()) or reachable
    return {
        name: "violated"
        if any(fail(node, at_bound) for node in reachable)
        else "incomplete"
        if any(fail(node, set()) for node in required)
        else "holds"
        for name, fail in fails.items()
    }


NODE = st.integers(0, NODES - 1)
KINDS = st.sampled_from(["plain", "plain", "plain", "bounded", "fault", "help"])
EDGES = st.lists(st.tuples(NODE, NODE, KINDS), min_size=5, max_size=14)
SOME_NODES = st.none() | st.frozensets(NODE)


@pytest.mark.slow
@settings(max_examples=80)
@given(EDGES, st.frozensets(NODE, max_size=2), SOME_NODES, st.frozensets(NODE, max_size=1), SOME_NODES)
def test_verdicts_follow_the_definition(edges, goals, spare, beyond, when):
    model = make_walk(edges, goals, spare=spare, beyond=beyond, when=when)
    result = agree(model, Scope(), configurations=((1, "exact"),))
    assert verdicts(result) == decide_by_definition(edges, goals, spare, beyond, when) | {"Deadlock": "holds"}
    assert (result.undecided_run is not None) == (result.verdict == "incomplete" and not result.doubts)


def list_bounded(result):
    """List the properties that the result qualifies with a bound."""
    return [name for r in result.typed_remarks if r.kind is RemarkKind.NOT_COVERED for name in r.properties]


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@settings(max_examples=60)
@given(EDGES, st.frozensets(NODE, min_size=3), st.frozensets(NODE, max_size=1), SOME_NODES)
def test_a_property_that_holds_says_whether_a_bound_disabled_a_step(engine, edges, goals, beyond, when):
    reached = {0}
    for _ in ALL:
        reached |= {to for start, to, kind in edges if start in reached - beyond and kind != "bounded"}
    is_bounded = reached & (beyond | {start for start, _, kind in edges if kind == "bounded"})
    expected = decide_by_definition(edges, goals, None, beyond, when)
    result = check(make_walk(edges, goals, beyond=beyond, when=when), engine=engine)
    assert list_bounded(result) == [name for name in expected if is_bounded and expected[name] == "holds"]


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("depth", [2, 3, 4])
@pytest.mark.parametrize(("kind", "names"), [("bounded", ["can", "will"]), ("plain", [])])
def test_a_resumed_search_remembers_that_a_bound_disabled_a_step(tmp_path, depth, kind, names):
    edges = [(0, 5, kind), *((node, node + 1, "plain") for node in range(5))]
    path = tmp_path / "checkpoint"
    # The second model is never triggered, so only its resumed search builds a graph.
    for when in (None, frozenset()):
        model = make_walk(edges, {5}, when=when)
        check(model, None, Options(limits=Limits(depth=depth if names else 2), checkpoint=path))
        result = check(model, None, Options(resume=path))
        assert list_bounded(result) == list_bounded(check(model)) == names
        assert sum(text.endswith("can hide a livelock") for _, text in result.caveats) == bool(names)
        path.unlink()


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "verdict"), [("plain", "holds"), ("help", "violated")])
def test_liveness_must_not_depend_on_an_intervention(kind, verdict):
    result = agree(make_walk([(0, 1, "fault"), (1, 0, kind)], {0}), Scope())
    assert verdicts(result) == {"can": verdict, "will": verdict, "Deadlock": "holds"}


RETRY_LOOP = [(0, 1, "plain"), (1, 0, "bounded"), (0, 2, "plain")]


@pytest.mark.slow
def test_inconclusive_result_names_the_bound_and_shows_the_run(golden):
    result = agree(make_walk([(0, 3, "plain"), (3, 1, "plain"), (1, 2, "bounded")], {2}), Scope())
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.BOUND)
    assert (result.counterexample, result.undecided_run.since) == (None, 0)
    assert [step.arguments["at"] for step in result.undecided_run.steps] == ["0", "3"]
    golden(mask_line_numbers(result.reason))


def test_pass_says_that_it_needs_spare_bounds(golden):
    result = agree(make_walk(RETRY_LOOP, {2}, spare={0}), Scope(), properties=("can",))
    assert result.verdict == "holds"
    golden("\n".join(result.remarks))


@pytest.mark.slow
def test_a_dead_end_is_found_in_a_state_without_spare_bounds():
    model = make_walk([*RETRY_LOOP, (1, 3, "plain")], {2}, spare={0})
    assert verdicts(agree(model, Scope())) == {"can": "violated", "will": "violated", "Deadlock": "holds"}


@pytest.mark.slow
def test_a_lasso_may_pass_a_bound_before_its_cycle():
    edges = [(0, 2, "bounded"), (0, 1, "plain"), (1, 3, "plain"), (3, 1, "plain")]
    trace = agree(make_walk(edges, {2}), Scope(), properties=("will",)).counterexample
    assert (trace.since, trace.cycle_from) == (0, 1)


@pytest.mark.parametrize("name", ["will", "Deadlock"])
def test_a_stored_run_that_ends_at_a_bound_is_no_counterexample(name):
    dead_end = make_walk([(0, 1, "plain")], {2}, finals=())
    trace = check(dead_end, Scope(), Options(properties=(name,))).counterexample
    bounded = make_walk([(0, 1, "plain"), (1, 2, "bounded")], {2}, finals=())
    assert replay_trace(dead_end, Scope(), trace).result.trace is not None
    assert replay_trace(bounded, Scope(), trace).result.trace is None


@pytest.mark.parametrize(("edge", "deadlocks"), [((1, 2, "bounded"), 0), ((4, 2, "bounded"), 1)])
def test_a_step_that_only_a_bound_disables_is_no_deadlock(edge, deadlocks):
    model = make_walk([(0, 1, "plain"), (0, 4, "plain"), (4, 1, "plain"), edge], {2}, finals=())
    result = agree(model, Scope(), properties=("Deadlock",))
    assert (result.deadlocks, result.verdict) == (deadlocks, "violated" if deadlocks else "holds")


@pytest.mark.parametrize("engine", ENGINES)
def test_a_walk_that_ends_at_a_bound_is_no_deadlock(engine):
    model = make_walk([(0, 1, "plain"), (1, 2, "bounded")], {2}, finals=())
    result = simulate(model, Scope(), Simulation(0, 3, 5), engine=engine)
    assert (result.terminal_states, result.deadlocks, result.verdict) == (3, 0, "incomplete")


@dataclass(frozen=True)
class CounterScope:
    size: int = option(3, "the number of counters")

    @property
    def counters(self):
        return tuple(Id(f"c{number}") for number in range(1, self.size + 1))


@dataclass
class Counters:
    counts: dict


@needs_core
def test_bounds_are_recognized_with_symmetry():
    model = Model("counters", "one counter grows to its bound", CounterScope)
    model.initial(lambda scope: Counters(dict.fromkeys(scope.counters, 0)))

    model.identities(lambda scope: scope.counters)

    @model.transition(over=lambda scope: scope.counters)
    def grow(state, counter):
        require(state.counts[counter] or not any(state.counts.values()))
        require_bound(state.counts[counter] < 2, "--most")
        state.counts[counter] += 1

    model.final(lambda _: False)
    model.recoverable(name="large")(lambda state: sum(state.counts.values()) > 2)
    result = native(model, CounterScope(), symmetry=True)
    assert (result.distinct_states, verdicts(result)) == (3, {"Deadlock": "holds", "large": "incomplete"})
    assert result.stop_reason.detail.startswith("the bound --most disables grow(")


def test_liveness_that_a_limit_leaves_undecided_is_not_called_vacuous():
    def stop_after_the_search(progress):
        if progress.phase == "building the liveness graph":
            raise StopSearch

    model = make_walk([*RETRY_LOOP, (0, 2, "fault")], {2})
    result = check(model, options=Options(on_progress=stop_after_the_search))
    assert (result.verdict, result.remarks) == ("incomplete", ())
