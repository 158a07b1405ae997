"""The cross-check rejects a model that behaves differently on plain objects, and accepts the documented differences."""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import MutableMapping
from dataclasses import dataclass, field, replace

import pytest

from tests.checker.agreement import ENGINES, mask_line_numbers, needs_core
from zabcheck.checker import (
    Channel,
    ContractError,
    DictOf,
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
from zabcheck.checker.dsl.model import has_user_code
from zabcheck.checker.evaluation.evaluator import DirectAccessor
from zabcheck.checker.exploration import cross_check
from zabcheck.checker.exploration.simulation import Simulation
from zabcheck.cli.main import main
from zabcheck.model import MODEL_NAMES, shipped

pytestmark = pytest.mark.usefixtures("cross_checked")


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Node:
    x: int = 0


@dataclass(slots=True)
class Slotted:
    x: int = 0


@ignored("retries", "history")
@dataclass
class Client:
    retries: int = 0
    history: Channel = field(default_factory=Channel)


@dataclass
class State:
    steps: int = 0
    out: object = None
    a: Node = field(default_factory=Node)
    b: Node = field(default_factory=lambda: Node(1))
    slotted: Slotted = field(default_factory=Slotted)
    client: Client = field(default_factory=Client)
    flags: dict = field(default_factory=lambda: {1: 0, 2: 0})
    table: dict = field(default_factory=dict)
    cell: DictOf = field(default_factory=DictOf)
    sent: SetOf = field(default_factory=SetOf)
    peers: frozenset = frozenset()


def make_model(step=None, invariant=None, *, state=State, steps=2, has_final=True):
    """Return a model that takes ``step(s, i)`` up to ``steps`` times, for i in 1, 2."""
    model = Model("m", "a small model", Scope)
    model.initial(lambda scope: state())

    @model.transition(over=lambda scope: (1, 2))
    def take(s, i):
        require(s.steps < steps)
        s.steps += 1
        if step:
            step(s, i)

    if has_final:
        model.final(lambda s: s.steps == steps)
    if invariant:
        model.invariant(name="inv")(invariant)
    return model


def run_check(model, engine="interpreted", **options):
    return check(model, Scope(), Options(cache=False, **options), engine=engine)


def expect_rejection(model, engine="interpreted", **options):
    with pytest.raises(ContractError, match="on plain Python objects") as raised:
        run_check(model, engine, **options)
    return raised.value


def is_plain(s):
    """Tell plain objects from proxies, which no fix of the proxies can prevent."""
    return type(s.a) is Node


# -- differences --


def write_field(s, i):
    s.a.x = i if is_plain(s) else 0


def add_key(s, i):
    if is_plain(s):
        s.table[i] = "new"


def write_cell(s, i):
    s.sent.add(is_plain(s))


def write_equal_value(s, i):
    s.out = True if is_plain(s) else 1


def enable(s, i):
    require(is_plain(s))


def disable(s, i):
    require(s.steps == 1 or not is_plain(s))


def add_choice(s, i):
    s.out = choose(range(2 + is_plain(s)))


def drop_choice(s, i):
    s.out = choose(range(3 - is_plain(s)))


def assign_record(s, i):
    s.table[i] = Node()
    s.out = type(s.table[i]) is Node


def raise_error(s, i):
    s.out = int(1 / (not is_plain(s)))


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [
        write_field,
        add_key,
        write_cell,
        write_equal_value,
        enable,
        disable,
        add_choice,
        drop_choice,
        raise_error,
        assign_record,
    ],
)
def test_rejects_a_transition_that_differs(golden, step):
    error = expect_rejection(make_model(step, has_final=False))
    assert error.where.startswith(__file__)
    golden(mask_line_numbers(error).replace(__file__, "model.py"))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    "kind", ["invariant", "goal", "eventually", "recoverable", "step_property", "constraint"]
)
def test_rejects_a_predicate_that_differs(kind, engine):
    def predicate(*states):
        return states[-1].steps < 2 or not is_plain(states[-1])

    model = make_model()
    (model.constraint if kind == "constraint" else getattr(model, kind)())(predicate)
    assert expect_rejection(model, engine).where == f"{__file__}:{predicate.__code__.co_firstlineno}"


def test_rejects_an_assertion_that_differs():
    model = make_model(lambda s, i: assertion.check(not is_plain(s)))
    assertion = model.assertion("OnProxies", "The state is a proxy.")
    assert "property 'OnProxies' is False" in str(expect_rejection(model))


def test_rejects_a_counterexample_that_plain_objects_do_not_have(monkeypatch):
    monkeypatch.setattr(cross_check, "BASE_WORK", 0)
    expect_rejection(make_model(invariant=lambda s: s.steps < 20 or is_plain(s), steps=30))


@pytest.mark.parametrize("engine", ENGINES)
def test_rejects_in_a_simulation(engine):
    with pytest.raises(ContractError, match="on plain Python objects"):
        run.simulate(make_model(write_field), Scope(), Simulation(walks=2), engine=engine)


def test_compares_every_initial_state_of_a_small_model():
    model = Model("m", "several initial states", Scope)
    model.initial(lambda scope: [State(steps) for steps in range(10)])
    model.transition(name="stop")(lambda s: require(s.steps == 7 and is_plain(s)))
    expect_rejection(model)


@dataclass
class Grid:
    counters: dict = field(default_factory=lambda: dict.fromkeys(range(6), 0))
    a: Node = field(default_factory=Node)


@pytest.mark.slow
@needs_core
def test_reaches_a_transition_that_is_enabled_only_in_deep_states():
    model = Model("grid", "46,656 states in 31 levels", Scope)
    model.initial(lambda scope: Grid())

    @model.transition(over=lambda scope: range(6))
    def count(s, i):
        require(s.counters[i] < 5)
        s.counters[i] += 1

    @model.transition()
    def finish(s):
        require(all(value == 5 for value in s.counters.values()))
        s.a.x = int(is_plain(s))

    assert "transition 'finish' differs in 'a.x', which becomes 1" in str(expect_rejection(model, "native"))


# -- faults of the checker --


def share_then_write(s, i):
    if s.steps == 1:
        s.b = s.a
    else:
        s.a.x = i


def share_a_new_object(s, i):
    s.a = s.table[i] = Node()
    s.a.x = i


def read_the_original(s, i):
    s.a = node = Node()
    s.a.x = i
    s.out = node.x


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "state"),
    [
        *((step, State) for step in (share_then_write, share_a_new_object, read_the_original)),
        (lambda s, i: setattr(s.a, "x", i), lambda: State(a=TEMPLATES[0], b=TEMPLATES[0])),
    ],
)
def test_finds_a_shared_object_without_the_second_search(monkeypatch, step, state):
    monkeypatch.setattr("zabcheck.checker.exploration.tracked_search.needs_tracking", lambda _: False)
    result = run_check(make_model(step, state=state))
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.SHARED_OBJECT)
    assert result.copy_warning.where.startswith(__file__)
    assert "on plain Python objects" in result.copy_warning.problem
    assert TEMPLATES[0] == Node(7)


@pytest.mark.parametrize("has_second_search", [False, True])
@pytest.mark.parametrize("step", [write_field, add_key, disable, raise_error, assign_record])
def test_rejects_another_difference_in_a_model_that_relies_on_copying(monkeypatch, step, has_second_search):
    def share_then_differ(s, i):
        (share_a_new_object if s.steps == 1 else step)(s, i)

    monkeypatch.setattr(
        "zabcheck.checker.exploration.tracked_search.needs_tracking", lambda _: has_second_search
    )
    assert "after take(" in str(expect_rejection(make_model(share_then_differ)))


@pytest.mark.slow
def test_catches_a_lost_write(monkeypatch):
    write = DirectAccessor.write
    monkeypatch.setattr(
        DirectAccessor, "write", lambda self, i, value: value == "lost" or write(self, i, value)
    )
    expect_rejection(make_model(lambda s, i: setattr(s, "out", "lost")))


@dataclass
class Version:
    number: int = 0
    note: int = 0

    def __eq__(self, other):
        return self.number == other.number

    __hash__ = None


@dataclass
class Store:
    steps: int = 0
    out: object = None
    table: dict = field(default_factory=dict)
    bag: Counter = field(default_factory=Counter)
    version: Version = field(default_factory=Version)


def read_replaced_record(s, i):
    old = s.table.get(0)
    s.table[0] = Node(i)
    s.out = old and old.x


def count_in_default_record(s, i):
    s.table.setdefault(0, Node()).x += 1


def update_counter(s, i):
    s.bag.update({"m": 1})


def read_oldest_key(s, i):
    s.table[i] = 0
    s.out = next(iter(s.table))


def use_custom_equality(s, i):
    s.out = s.version == Version(0, i)


def do_nothing(*_):
    pass


# For each step, the patches that restore a fault of an earlier release.
FAULTS = {
    read_replaced_record: {"dsl.dict_of.DictOf._detach_entries": do_nothing},
    count_in_default_record: {
        "dsl.dict_of.DictOf.setdefault": MutableMapping.setdefault,
        "evaluation.model_calls.reject_lost_writes": do_nothing,
    },
    update_counter: {"evaluation.dict_proxies._CounterCell.update": MutableMapping.update},
    read_oldest_key: {"evaluation.order_probe.OrderProbe.require_order_independence": do_nothing},
    use_custom_equality: {
        "dsl.proxy_classes.is_generated_method": lambda method: method.__name__ == "__eq__"
    },
}


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("step", FAULTS)
def test_catches_a_fault_of_the_proxies(monkeypatch, step, engine):
    assert run_check(make_model(step, state=Store), engine).verdict == "holds"
    for target, replacement in FAULTS[step].items():
        monkeypatch.setattr(f"zabcheck.checker.{target}", replacement)
    assert "transition 'take'" in str(expect_rejection(make_model(step, state=Store), engine))


@pytest.mark.slow
def test_catches_values_that_are_merged_although_they_differ(monkeypatch):
    @dataclass(frozen=True)
    class Proposal:
        value: int = field(compare=False)

    monkeypatch.setattr("zabcheck.checker.dsl.values.is_shipped_module", lambda _: True)
    expect_rejection(
        make_model(lambda s, i: setattr(s, "out", Proposal(i)), lambda s: not s.out or s.out.value < 2)
    )


@pytest.mark.parametrize("kind", ["invariant", "goal", "step_property"])
def test_catches_a_state_that_the_search_missed(monkeypatch, kind):
    def predicate(*states):
        return (states[-1].steps == 2) == (kind == "goal")

    model = make_model()
    getattr(model, kind)()(predicate)
    monkeypatch.setattr("zabcheck.checker.exploration.problem.SearchStats.record_hit", lambda *_: None)
    assert "never in the search" in str(expect_rejection(model))


# -- documented behavior --

TEMPLATES, NO_FLAGS = [Node(7) for _ in range(4)], {1: 0, 2: 0}


def assign_then_write_the_copy(s, i):
    s.b = replace(s.a)
    s.b.x += i


def assign_then_write_the_source(s, i):
    s.b = replace(s.a)
    s.a.x += i
    s.a = Node(s.a.x + s.b.x)


def assign_templates(s, i):
    s.a, s.flags, s.table[i] = TEMPLATES[0], NO_FLAGS, TEMPLATES[1]
    s.table.update({3: TEMPLATES[2]})
    s.table.setdefault(4, TEMPLATES[3]).x += 1
    for node in (s.a, s.table[i], s.table[3]):
        node.x += i
    s.flags[i] += 1


def alias_local_objects(s, i):
    local = replace(s)
    local.a = local.b = Node()
    local.a.x = i
    s.out = local.b.x


def assign_a_set_to_a_cell(s, i):
    s.sent = s.sent | {i}
    s.sent.add(0)
    s.cell = {i: Node(i)}
    s.cell[i].x += len(s.cell.value)


def write_before_a_false_guard(s, i):
    s.a.x += 1
    s.slotted.x += 1
    s.table[s.steps, i] = 1
    s.sent.add((s.steps, i))
    require(i == s.steps)


def compare_classes(s, i):
    s.client = Client()
    s.out = type(s) == State, {Client: i}[type(s.client)]  # noqa: E721


def update_ignored_fields(s, i):
    s.client.retries += i
    s.client.history.send(i)


def choose_among_keys(s, i):
    s.table[3 - i] = i
    s.out = choose(list(s.table))


def choose_among_many_keys(s, i):
    require(i == s.steps)
    if i == 1:
        s.table.update(dict.fromkeys(range(34, 0, -1), 0))
    else:
        s.out = choose(list(s.table))
        s.table.clear()


def iterate_over_a_frozenset(s, i):
    """8 and 16 collide in a small hash table, so equal sets have different orders."""
    s.peers |= {8 * i}
    s.out = tuple(s.peers)


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [
        *(assign_then_write_the_copy, assign_then_write_the_source, assign_templates, alias_local_objects),
        *(assign_a_set_to_a_cell, write_before_a_false_guard, update_ignored_fields),
        *(compare_classes, choose_among_keys, choose_among_many_keys, iterate_over_a_frozenset),
    ],
)
def test_accepts_documented_behavior(step):
    result = run_check(make_model(step))
    assert (result.verdict, result.copy_warning) == ("holds", None)
    assert result.plain_evaluations >= 6
    assert ([Node(7)] * 4, {1: 0, 2: 0}) == (TEMPLATES, NO_FLAGS)


def test_initial_state_may_share_an_object_that_is_only_replaced():
    model = make_model(
        lambda s, i: setattr(s, "a", Node(i)),
        state=lambda: State(a=TEMPLATES[0], b=TEMPLATES[0]),
        has_final=False,
    )
    assert run_check(model).plain_evaluations == 10


@pytest.mark.slow
def test_ignores_an_error_beyond_the_first_violation():
    model = make_model(lambda s, i: require(s.steps < 2 or 1 // 0), lambda s: s.steps == 0)
    assert run_check(model).verdict == "violated"


def test_does_not_expand_a_state_outside_the_constraints():
    model = make_model(disable, has_final=False)
    model.constraint(lambda s: s.steps == 0)
    assert run_check(model).plain_evaluations == 4


def check_shipped_model(monkeypatch, name):
    monkeypatch.setattr(run, "has_user_code", lambda _: True)
    result = run.simulate(shipped(name), None, Simulation(walks=1, length=40), engine="interpreted")
    assert result.plain_evaluations > 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["peterson", "paxos", "raft", "lock"])
def test_accepts_the_examples(monkeypatch, name):
    monkeypatch.setattr(cross_check, "BASE_WORK", cross_check.BASE_WORK // 10)
    check_shipped_model(monkeypatch, name)


@pytest.mark.slow
@pytest.mark.long_except(
    "zookeeper",
    "fle",
    "hanoi",
    "peterson",
    "philosophers",
    "chang-roberts",
    "ewd840",
    "two-phase-commit",
    "raft",
)
@pytest.mark.parametrize("name", MODEL_NAMES)
def test_accepts_a_larger_sample_of_every_shipped_model(monkeypatch, name):
    monkeypatch.setattr(cross_check, "BASE_WORK", cross_check.BASE_WORK * 5)
    check_shipped_model(monkeypatch, name)


# -- the sample --


@pytest.mark.parametrize("engine", ENGINES)
def test_covers_a_small_model_completely(engine):
    result = run_check(
        make_model(lambda s, i: setattr(s, "out", i), lambda s: True, steps=10, has_final=False), engine
    )
    assert (result.distinct_states, result.plain_evaluations) == (21, 21 * 3)


@pytest.mark.slow
def test_skips_shipped_models():
    assert not any(has_user_code(shipped(name)) for name in MODEL_NAMES)
    assert check(shipped("hanoi")).plain_evaluations == 0


@pytest.mark.slow
@needs_core
def test_sample_is_bounded_and_the_same_for_both_engines(monkeypatch):
    monkeypatch.setattr(cross_check, "BASE_WORK", 30_000)
    model = make_model(lambda s, i: s.sent.add((s.steps, i)), steps=6)
    counts = {run_check(model, engine).plain_evaluations for engine in ("interpreted", "native")}
    assert len(counts) == 1
    assert 20 < counts.pop() < 254


def test_slow_functions_end_the_sample(monkeypatch):
    plain_calls = []
    monkeypatch.setattr(cross_check, "MAX_SECONDS", 0.4)
    monkeypatch.setattr(cross_check, "MAX_SHARE", 0)
    monkeypatch.setattr(time, "thread_time", lambda: 0.1 * len(plain_calls))
    model = make_model(invariant=lambda s: not (is_plain(s) and plain_calls.append(None)), steps=100)
    assert run_check(model).verdict == "holds"
    assert len(plain_calls) == 5


def test_time_limit_is_not_extended():
    result = run_check(make_model(write_field, steps=10**9), limits=Limits(seconds=0))
    assert (result.verdict, result.plain_evaluations) == ("incomplete", 0)


SOURCE = """
from dataclasses import dataclass
from zabcheck.checker import Model, option

@dataclass(frozen=True)
class Scope:
    typed: int = option(0, "whether the invariant calls type()")

@dataclass
class State:
    typed: int
    on: bool = False

model = Model("m", "a switch", Scope)
model.initial(lambda scope: State(scope.typed))

@model.transition()
def toggle(s):
    s.on = not s.on

@model.invariant()
def inv(s):
    return not s.typed or type(s) is not State
"""


@pytest.mark.slow
def test_command_line_reports_the_sample_and_exits_2_on_a_difference(tmp_path, capsys):
    path, report = tmp_path / "switch.py", tmp_path / "result.json"
    path.write_text(SOURCE)
    assert main(["check", str(path), "--verbose", "--json", str(report)]) == 0
    assert "4 evaluations cross-checked" in capsys.readouterr().out
    assert json.loads(report.read_text())["plain_evaluations"] == 4
    for command in (["check", "--typed", "1"], ["check", "--typed", "0..1"], ["simulate", "--typed", "1"]):
        assert main([command[0], str(path), *command[1:]]) == 2
        assert "switch.py:21: property 'inv' is False" in "".join(capsys.readouterr())
