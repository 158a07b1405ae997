"""A model gets its verdict under copying, with a warning exactly if copying a shared object changes its behavior."""

from __future__ import annotations

import re
import time
from collections import Counter
from copy import copy, deepcopy
from dataclasses import dataclass, field, replace

import pytest

from tests.checker import sharing_oracle
from tests.checker.agreement import ENGINES, needs_core
from zabcheck.checker import (
    Channel,
    ContractError,
    DictOf,
    Id,
    Limits,
    Model,
    Options,
    SetOf,
    check,
    choose,
    ignored,
    require,
    run,
)
from zabcheck.checker.diagnostics import StopCause
from zabcheck.checker.evaluation.sharing import track_sharing, tracked_model
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.model import MODEL_NAMES, shipped


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Node:
    x: int = 0


@dataclass
class Host:
    node: Node = field(default_factory=Node)
    seen: SetOf = field(default_factory=SetOf)


class Outside:
    node = Node()


@ignored("last")
@dataclass
class State:
    pc: int = 0
    out: object = None
    a: Node = field(default_factory=Node)
    b: Node = field(default_factory=Node)
    last: Node = field(default_factory=Node)
    g: Host = field(default_factory=Host)
    h: Host = field(default_factory=Host)
    nodes: dict = field(default_factory=lambda: {1: Node(), 2: Node()})
    jobs: dict = field(default_factory=dict)
    running: dict = field(default_factory=dict)
    cell: DictOf = field(default_factory=DictOf)
    inbox: Channel = field(default_factory=Channel)
    outbox: Channel = field(default_factory=Channel)


def make_model(program):
    """Return a model that runs the lines of ``program``: the first on the initial state, then one in each step."""
    setup, *steps = (
        compile("\n" * n + line, "model.py", "exec") for n, line in enumerate(program.split(" | "))
    )
    names = {"__name__": "model"} | {
        value.__name__: value
        for value in (Node, Host, Outside, Channel, DictOf, Counter, copy, deepcopy, replace, choose, require)
    }
    model = Model("m", "a straight-line program", Scope)

    @model.initial
    def initial(scope):
        exec(setup, names | {"s": (state := State())})  # noqa: S102
        return state

    @model.transition()
    def step(s):
        require(s.pc < len(steps))
        exec(steps[s.pc], names | {"s": s})  # noqa: S102
        s.pc += 1

    model.final(lambda s: s.pc == len(steps))
    return model


def check_program(program, engine=None, **options):
    return check(make_model(program), Scope(), Options(cache=False, **options), engine=engine)


def expect_doubt(result, message="same object"):
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.SHARED_OBJECT)
    assert re.search(message, str(result.copy_warning))
    assert result.copy_warning.problem in result.reason
    assert "deepcopy" in result.remedy


@pytest.mark.slow
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    ("program", "message"),
    [
        ("s.nodes = dict(enumerate([Node()] * 3)) | s.nodes[2].x = 1", r"'nodes\[0\]' and .* at model.py:2"),
        ("s.inbox = s.outbox | pass | s.outbox.send(1)", "'inbox' and 'outbox' .* at model.py:3"),
        ("s.jobs = s.running | s.jobs[1] = 1", "'jobs' and 'running'"),
        ("s.jobs = s.running = Counter(a=1) | s.jobs['a'] += 1", "'jobs' and 'running'"),
        ("s.cell = DictOf(dict.fromkeys((1, 2), Node())) | s.cell[1].x = 1", r"'cell\[1\]' and 'cell\[2\]'"),
        ("pass | s.a = s.nodes[1] | pass | s.a.x = 1", "^model.py:2: 'a' and .* at model.py:4"),
        ("pass | s.a = s.nodes[1] | s.nodes[1].x = 1", "^model.py:2: 'a' and .* at model.py:3"),
        ("pass | s.a = s.nodes[choose((1, 2))] | s.nodes[2].x = 1", r"'a' and 'nodes\[2\]'"),
        ("pass | s.a = s.b = Node(); s.a.x = 1", "^model.py:2: 'a' and 'b'"),
        ("pass | s.g.seen = s.h.seen = set() | s.g.seen.add(1)", "'g.seen' and 'h.seen'"),
        ("pass | s.g = copy(s.h) | s.h.node.x = 1", "'g.node' and 'h.node'"),
        (
            "pass | s.jobs[1] = Node() | s.running = dict(s.jobs) | s.jobs[1].x = 1",
            r"^model.py:3: 'jobs\[1\]'",
        ),
        ("pass | s.cell = DictOf({1: s.a}) | s.a.x = 1", r"'a' and 'cell\[1\]'"),
        ("pass | s.b = s.a | s.jobs[1] = s.b; s.b = Node() | s.a.x = 1", r"'a' and 'jobs\[1\]'"),
        ("s.inbox = s.outbox | s.a = s.b | s.out = s.a is s.b", "^model.py:2: 'a' and 'b' .* identity"),
        ("pass | s.b = s.a | require(s.a is not s.b)", "identity"),
        ("pass | n = Node(); s.a = n; s.a.x = 1; s.out = n.x", "^model.py:2: .* same as the original"),
        ("pass | s.b = s.a; s.a.x = 1; s.a = Node()", "^model.py:2: .* same as the original"),
        ("pass | n = Node(); s.cell = DictOf({1: n}); n.x = 1 | require(not s.cell[1].x)", "^model.py:2: "),
        ("pass | n = s.a; s.a = Node(); s.cell = DictOf({1: n}); n.x = 1", "^model.py:2: "),
        # In Python, these loops never end.
        (
            "pass | s.jobs = s.running = {1: Node()}\nwhile s.jobs: s.running[1] = s.jobs.pop(1)",
            "^model.py:2: ",
        ),
        ("pass | s.a = s.b = Outside.node\nwhile s.a.x <= s.b.x: s.a.x += 1", "^model.py:2: "),
        ("pass | s.b = s.a | s.a.x = 1\nwhile s.a.x == s.b.x: pass", "^model.py:2: 'a' and 'b'"),
        ("s.inbox = s.outbox = Channel((1,)) | while s.inbox: s.outbox.send(s.inbox.receive())", "'inbox'"),
        # Only the comparison with plain objects finds these.
        ("pass | s.last = s.a | s.last.x = 1 | require(s.a.x == 0)", "differs in 'a.x'"),
        (
            "pass | s.a = Outside.node; s.a.x = 1; s.out = Outside.node.x | require(s.out == 0)",
            "differs in 'out'",
        ),
    ],
)
def test_doubts_a_model_that_depends_on_sharing(program, message, engine):
    result = check_program(program, engine)
    expect_doubt(result, message)
    assert result.distinct_states == program.count(" | ") + 1
    assert result.plain_evaluations == 2 * result.distinct_states  # the step and the final predicate


@pytest.mark.usefixtures("cross_checked")
def test_does_not_blame_copying_for_a_test_of_the_exact_class():
    with pytest.raises(ContractError, match="differs in 'out'"):
        check_program("pass | s.jobs = {1: Node()}; s.out = type(s.jobs) is dict")


@pytest.mark.parametrize(
    "program", ["n = s.nodes[1] = Node(); n.x = 1", "n = Node(); s.cell[1] = n; n.x = 1"]
)
def test_refuses_a_write_that_would_be_lost(program):
    with pytest.raises(ContractError, match="would be lost"):
        check_program(f"pass | {program}")


@pytest.mark.slow
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    "program",
    [
        "s.a = s.b | s.out = s.a.x | s.a = Node() | s.b.x = 1",
        "pass | s.a.x = 1 | s.b = s.a | s.out = s.b == s.a",
        "pass | s.a = s.nodes[choose((1, 2))] | s.out = s.a.x",
        "pass | s.a, s.b = s.b, s.a | s.a.x = 1",
        "pass | s.b = s.a | s.a.x = s.b.x = 1",
        "pass | s.b = s.a; s.b.x = 1; s.a = Node() | s.b.x = 2",
        "pass | s.jobs[1] = Node() | s.running[1] = s.jobs[1] | del s.jobs[1] | s.running[1].x = 1",
        "pass | s.g = deepcopy(s.h); s.b = s.a | s.h.node.x = 1",
        "pass | s.g.seen = s.h.seen = frozenset(); s.b = s.a | s.g.seen.add(1)",
        "s.a = s.b | s.g = Host(Node(), {1}); s.out = s.g.seen.of(int)",
        "s.a = s.b | s.cell[1] = Node(); s.cell[1].x = 1; s.out = deepcopy(s.cell)[1].x",
        "s.a = s.b | s.cell = {1: Node()}; s.cell[1].x = 1; s.out = DictOf(s.cell)[1].x",
        "pass | s.last = s.a | s.a.x = 1",
    ],
)
def test_accepts_harmless_sharing_with_the_same_states(program, engine):
    result = check_program(program, engine)
    assert (result.verdict, result.distinct_states) == ("holds", program.count(" | ") + 1)
    assert (result.copy_warning, result.assumptions) == (None, ())


@pytest.mark.slow
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("kind", ["invariant", "step_property", "eventually", "constraint"])
def test_doubts_a_predicate_that_tests_identity(kind, engine):
    model = make_model("pass | s.a = s.b | pass")
    (model.constraint if kind == "constraint" else getattr(model, kind)())(lambda *s: s[-1].a is not s[-1].b)
    expect_doubt(check(model, Scope(), Options(cache=False), engine=engine), "'a' and 'b' .* identity")


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_doubts_a_simulation(engine):
    model = make_model("pass | s.a = s.b | s.a.x = 1")
    expect_doubt(run.simulate(model, Scope(), Simulation(walks=1), engine=engine))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("limits", [Limits(depth=4), Limits(states=4)])
def test_warns_in_an_inconclusive_search(limits, engine):
    result = check_program("pass | s.a = s.b | s.a.x = 1" + " | pass" * 5, engine, limits=limits)
    text = str(result.copy_warning)
    assert "same object" in text
    assert "deepcopy" in result.copy_warning.remedy
    assert (result.verdict, result.assumptions, result.remarks.count(text)) == ("incomplete", (text,), 1)


def test_searches_once_if_steps_assign_only_new_objects():
    model, searches = make_model("pass | s.a = Node(1); s.jobs[1] = replace(s.a) | s.a.x = 2"), set()
    model.invariant()(lambda s: not searches.add(tracked_model.get()))
    check(model, Scope(), engine="interpreted")
    assert searches == {None}


def test_is_inconclusive_if_the_second_search_is_stopped(monkeypatch):
    def stop_if_tracked(progress):
        if tracked_model.get():
            raise StopSearch

    monkeypatch.setattr("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0)
    result = check(make_model("s.a = s.b | pass"), Scope(), Options(cache=False, on_progress=stop_if_tracked))
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.INTERRUPTED)
    assert "two places" in " ".join(result.notes)


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_keeps_a_violation_if_the_second_search_overruns_the_time_limit(monkeypatch, engine):
    monkeypatch.setattr("zabcheck.checker.exploration.tracked_search.SEARCH_GRACE", 0)
    model = make_model("s.a = s.b | pass")
    model.invariant(name="inv")(lambda s: time.sleep(60) if tracked_model.get() else s.pc == 0)
    result = check(model, Scope(), Options(cache=False, limits=Limits(seconds=0.5)), engine=engine)
    assert (result.verdict, len(result.counterexample.steps), result.copy_warning) == ("violated", 1, None)


@pytest.mark.slow
@needs_core
def test_remembers_sharing_in_a_checkpoint(tmp_path):
    program, path = "pass | s.a = s.b | pass | pass | pass | s.a.x = 1", tmp_path / "checkpoint"
    assert check(make_model(program), Scope(), Options(limits=Limits(depth=4), checkpoint=path)).depth == 4
    expect_doubt(check(make_model(program), Scope(), Options(resume=path)))


@dataclass
class Cluster:
    nodes: dict
    leader: Node
    clocks: dict
    is_elected: bool = False


def make_cluster(ticks, *, writes):
    """Return a symmetric model that shares a record early, and may modify it only many steps later."""
    model, ids = Model("cluster", "an election among clocks", Scope), [Id(name) for name in "pqr"]
    model.identities(lambda scope: ids)
    model.initial(lambda scope: Cluster({i: Node() for i in ids}, Node(), dict.fromkeys(ids, 0)))

    @model.transition(over=lambda scope: ids)
    def elect(s, i):
        require(s.clocks[i] == 1 and not s.is_elected)
        s.leader, s.is_elected = s.nodes[i], True

    @model.transition(over=lambda scope: ids)
    def tick(s, i):
        require(s.clocks[i] < ticks)
        s.clocks[i] += 1

    @model.transition(over=lambda scope: ids)
    def write(s, i):
        require(writes and s.clocks[i] == ticks)
        s.nodes[i].x = 1

    model.final(lambda s: all(clock == ticks for clock in s.clocks.values()))
    return model


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("symmetry", [False, True])
def test_covers_a_large_state_space(symmetry):
    options = Options(cache=False, symmetry=symmetry)
    result = check(make_cluster(29, writes=False), Scope(), options)
    assert (result.verdict, result.symmetric_states or result.distinct_states) == ("holds", 2 * 30**3 - 1)
    assert result.copy_warning is None
    expect_doubt(check(make_cluster(29, writes=True), Scope(), options), "'leader' and 'nodes")


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("writes", [False, True])
def test_symmetry_allows_sharing_the_first_of_several_equal_objects(writes):
    model = make_cluster(2, writes=writes)

    @model.transition()
    def elect_the_best(s):
        s.leader = max(s.nodes.values(), key=lambda node: node.x)

    plain, reduced = (check(model, Scope(), Options(cache=False, symmetry=on)) for on in (False, True))
    assert (reduced.verdict, reduced.symmetric_states) == (
        "incomplete" if writes else "holds",
        plain.distinct_states,
    )
    assert bool(reduced.copy_warning) == writes


@pytest.mark.slow
@pytest.mark.long_cases("zab", "zookeeper", "failover")
@pytest.mark.parametrize("name", MODEL_NAMES)
def test_shipped_model_does_not_depend_on_copying(name):
    with track_sharing(shipped(name)):
        result = run.simulate(shipped(name), None, Simulation(walks=2, length=40), engine="interpreted")
    assert result.generated_states > 1


@pytest.mark.slow
@pytest.mark.usefixtures("cross_checked")
@pytest.mark.parametrize("seeds", [range(6), pytest.param(range(6, 50), marks=pytest.mark.long)])
def test_doubts_exactly_the_random_models_that_depend_on_sharing(seeds):
    kinds = set()
    for seed in seeds:
        source, options = sharing_oracle.generate(seed), Options(cache=False, all_violations=True)
        in_python = sharing_oracle.explore(source)
        is_harmless = in_python.is_harmless
        copied = in_python if is_harmless else sharing_oracle.explore(source, copies=True)
        result = check(sharing_oracle.build_model(source), sharing_oracle.Scope(), options)
        verdict = "holds" if is_harmless else "incomplete"
        assert (result.verdict, result.distinct_states, result.copy_warning is None) == (
            verdict if copied.holds else "violated",
            len(copied.states),
            is_harmless,
        ), seed
        kinds.add(is_harmless)
    assert kinds == {True, False}
