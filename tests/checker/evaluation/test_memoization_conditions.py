"""A result is reused only in states in which the function would give it again. The oracle is plain Python."""

from copy import deepcopy
from dataclasses import dataclass, field
from functools import partial, wraps
from itertools import product

import pytest

from tests.checker.agreement import native, needs_core
from zabcheck.checker import Channel, ContractError, Model, choose, require
from zabcheck.checker.dsl.primitives import NotEnabled, set_step_context
from zabcheck.checker.dsl.values import render
from zabcheck.checker.evaluation.evaluator import ChoiceEnumerator, Evaluator
from zabcheck.checker.evaluation.memoized import MemoizedEvaluator
from zabcheck.checker.evaluation.operation_names import OperationNames
from zabcheck.checker.evaluation.selection import build_selection


@dataclass(frozen=True)
class Scope: ...


@dataclass
class Box:
    net: Channel = field(default_factory=Channel)


@dataclass
class State:
    a: object
    net: Channel
    box: Box
    b: object = 0


QUEUES = ((), (0,), (1, 0))
# The channels list their values in opposite orders, so that equal value ids stand for different values.
STATES = [
    State(a, Channel(net), Box(Channel(other)))
    for a, net, other in product((0, 1, True), QUEUES, QUEUES[::-1])
]


def pair(value, argument):
    return value, argument


def to_list(value, *_):
    return list(value)


def drop(value, _argument):
    return value


def define(code):
    exec(f"def step(s): {code}", names := dict(globals(), choose=choose, require=require))  # noqa: S102 - the case
    return names["step"]


def build(step):
    model = Model("memo", "one step from many states", Scope)
    model.initial(lambda _: STATES)
    model.transition(name="step")(step)
    return model


def memoize(model):
    return MemoizedEvaluator(Evaluator(model, Scope(), build_selection(model, Scope())))


def run_plain(step, state):
    """Yield the successors of ``state``."""
    previous = set_step_context(choices := ChoiceEnumerator())
    for _ in choices.iterate_runs():
        try:
            step(after := deepcopy(state))
            yield after
        except NotEnabled:
            continue
    set_step_context(previous)


STEPS = (
    "s.b = s.a",
    "s.b = (s.a,)",
    "s.b = s.net.value, s.box.net.value",
    "s.b = len(s.net), len(s.box.net), s.net.head",
    "s.b = 0 in s.net, 1 in s.net, 1 in s.box.net, s.net.view(pair, 1)",
    "s.b = s.net.view(pair, s.a)",
    "s.net.send(s.a)",
    "s.net.send(2); s.box.net.send(2)",
    "s.net.send(2); s.b = len(s.net)",
    "s.net.send(2); s.b = s.net.value; s.net.send(3); s.a = s.net.value",
    "s.net.send(2); s.net.value = (3,)",
    "s.net.value = (3,); s.b = len(s.net)",
    "s.net.value = (3,); s.net.send(2)",
    "old = s.box; old.net.send(2); s.box = Box(); s.b = old.net.value",
    "old = s.box; s.net.send(2); s.box = Box(); s.net.send(3); s.b = old.net.value",
    "old = s.box; s.box = Box(); old.net.send(2); s.b = old.net.value",
    "s.b = s.a if choose((True, False)) else s.net.head",
    "require(choose((False, True)) or s.a); s.net.send(2)",
)


@pytest.mark.parametrize("code", STEPS)
def test_successors_are_those_of_plain_python(code):
    memo = memoize(build(step := define(code)))
    for state in STATES:
        ids = memo.intern_state(memo.schema.flatten(state))
        expected = [repr(memo.schema.flatten(after)) for after in run_plain(step, state)]
        assert [repr(memo.decode_state(after)) for _, after in memo.successors(ids)] == expected


def test_transition_is_run_once_for_each_combination_of_its_reads():
    memo = memoize(build(define("s.b = s.a; s.net.send(2)")))
    for state in memo.evaluator.initial:
        list(memo.successors(memo.intern_state(state)))
    assert memo.evaluations == 3


def test_predicate_is_evaluated_once_for_each_combination_of_its_reads():
    model = build(define("pass"))
    model.invariant(name="p")(predicate := lambda s: len(s.net) == 1 or s.a is True)
    memo = memoize(model)
    for state in STATES:
        ids = memo.intern_state(memo.schema.flatten(state))
        assert memo.evaluate(*memo.evaluator.selection.predicates[0], ids) == predicate(state)
        assert memo.render_field(ids, 0) == str(state.a)
        assert memo.render_field(ids, 1) == render(state.net.value)
    assert memo.evaluations == 1 + 2 * 3


def test_no_step_leaves_a_state_outside_the_constraints():
    model = build(define("s.b = 1"))
    model.constraint(lambda s: s.a == 0)
    memo = memoize(model)
    for state in STATES:
        ids = memo.intern_state(memo.schema.flatten(state))
        assert any(after != ids for _, after in memo.successors(ids)) == (state.a == 0)


@pytest.mark.parametrize(
    ("code", "reads", "writes"),
    [
        ("s.b = s.a", "a", "b"),
        ("s.net.send(len(s.box.net))", "box.net", "net"),
        ("require(choose((False, True)) or s.a); s.b = 1", "a", "b"),
        ("setattr(s, choose('ab'), 1)", "", "a b"),
    ],
)
def test_footprint_has_the_fields_of_all_choices(code, reads, writes):
    memo = memoize(build(define(code)))
    ids = memo.intern_state(memo.evaluator.initial[0])
    footprint = memo.get_effects(memo.evaluator.selection.transitions[0], ids).footprint
    masks = {field.label: 1 << index for index, field in enumerate(memo.schema.fields)}
    assert [footprint.reads, footprint.writes] == [
        sum(map(masks.get, names.split())) for names in (reads, writes)
    ]


def test_address_of_a_discarded_object_does_not_stand_for_its_value():
    memo = memoize(build(define("pass")))
    for start in (0, 0, 100):  # the second round's objects equal the first's, so no table has them
        values = [frozenset([start + number]) for number in range(100)]
        assert [memo.values[0][memo.intern(0, value)] for value in values] == values
        slots = [memo.find_projection_slot(1, pair, (value,)) for value in map(frozenset, map(list, values))]
        assert [memo.projections[slot][2][0] for slot in slots] == values
        values.clear()


def test_snapshot_has_its_own_deferred_operations():
    memo = memoize(build(define("pass")))
    (accessor := memo._accessor).begin(memo.intern_state(memo.evaluator.initial[0]))  # noqa: SLF001
    accessor.apply(1, pair, (1,))
    snapshot = accessor.snapshot()
    accessor.apply(1, pair, (2,))
    assert (snapshot.read(1), accessor.read(1)) == (((), 1), (((), 1), 2))


@pytest.mark.parametrize(
    "code",
    ["s.b = []", "s.net.view(to_list)", "s.net.apply(to_list)", "s.net.apply(drop, [])"],
)
@pytest.mark.parametrize("is_memoized", [False, True])
def test_mutable_object_is_never_stored(code, is_memoized):
    memo = memoize(build(define(code)))
    evaluator, state = memo.evaluator, memo.evaluator.initial[0]
    successors = (
        memo.successors(memo.intern_state(state))
        if is_memoized
        else evaluator.successors(state, evaluator.selection.transitions[0])
    )
    with pytest.raises(ContractError, match="mutable list"):
        list(successors)


@needs_core
@pytest.mark.parametrize("measure", [len, lambda net: net.value], ids=["projection", "value"])
def test_step_property_reads_the_state_before_the_step(measure):
    model = build(define("s.net.clear()"))
    model.step_property(name="p")(lambda before, after: measure(before.net) == measure(after.net))
    assert native(model, Scope()).verdict == "violated"


@dataclass(frozen=True)
class Limit:
    value: object

    def get(self, _):
        return self.value

    def negate(self, _):
        return not self.value

    negate.__qualname__ = get.__qualname__


@pytest.mark.parametrize("other", [Limit(2).get, Limit(True).get, Limit(1).negate])
def test_operations_share_a_name_only_if_they_are_the_same(other):
    names = OperationNames()
    assert names[Limit(1).get] == names[Limit(1).get] != names[other]


def make_local_class():
    class Local:
        pass

    return Local


@pytest.mark.parametrize(
    ("function", "reason"),
    [
        (partial(pair, 1), "a partial object"),
        (make_local_class(), "lambda or local"),
        (wraps(pair)(lambda value: value), "lambda or local"),
        (Channel().send, "a mutable object"),
    ],
    ids=["partial", "local class", "wrapper", "method"],
)
def test_operation_that_may_differ_from_call_to_call_is_refused(function, reason):
    with pytest.raises(ContractError, match=reason):
        OperationNames()[function]
