"""A proxy stands for an object only where it behaves like that object; anything else is refused.

Each case is one step on a state with the one object ``s.it``.
"""

from collections import Counter, OrderedDict, defaultdict
from copy import deepcopy
from dataclasses import dataclass, field
from textwrap import indent

import pytest

from zabcheck.checker import Channel, ContractError, DictOf, Model, SetOf, constant, durable, ignored, require
from zabcheck.checker.dsl.primitives import ignored_writes
from zabcheck.checker.evaluation.evaluator import Evaluator, call_model_function
from zabcheck.checker.evaluation.ignored_fields import affects_fairness
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.evaluation.state_schema import StateSchema


@dataclass(frozen=True)
class Scope: ...


@dataclass
class State:
    it: object
    out: str = ""


@dataclass
class Entry:
    x: object = 0
    room = 1


@dataclass
class Holder:
    entry: Entry = field(default_factory=Entry)


@dataclass
class Config:
    peers: list = constant()  # noqa: RUF009 - a dataclass field


@dataclass
class Derived:
    x: int = 0

    def __post_init__(self):
        self.double = 2 * self.x


@ignored("count", "other", "log")
@dataclass
class Statistics:
    count: int = 0
    other: int = 0
    log: Channel = field(default_factory=Channel)
    d: dict = field(default_factory=dict)


@ignored("count")
@dataclass
class Counted:
    count: int = 0


@durable("x")
@dataclass
class Stored:
    x: int = 0


class Sized(dict):
    __len__ = property(lambda _: lambda: 1)


class Lenient(dict):
    def __missing__(self, key):
        return 0


def with_attribute(value):
    """Hide the class attribute ``room``, which cells also have."""
    value.room = 2
    return value


def define(code):
    exec(f"def run(s):\n{indent(code, '    ')}", names := dict(globals(), DictOf=DictOf, require=require))  # noqa: S102
    return names["run"]


def build(objects, step=lambda _: None, **options):
    model = Model("proxy", "one step on one object", Scope)
    model.initial(lambda _: [State(deepcopy(it)) for it in objects])
    model.transition(name="step", **options)(step)
    return model


def make_evaluator(model):
    return Evaluator(model, Scope(), build_selection(model, Scope()))


def run_step(it, code):
    """Return the ``repr`` of the result of ``code``."""
    run = define(code)
    evaluator = make_evaluator(build([it], lambda s: setattr(s, "out", repr(run(s)))))
    ((_, after),) = evaluator.successors(evaluator.initial[0], evaluator.selection.transitions[0])
    return after[evaluator.schema.index["out",]]


@pytest.mark.parametrize(
    ("it", "code"),
    [
        (Counter("a"), "return ('b', 0) in s.it.items()"),
        (Counter(a=1, b=0), "return [s.it == Counter(keys) for keys in ('', 'a', 'aa')]"),
        (OrderedDict(b=1, a=2), "return list(s.it), s.it.copy(), s.it == OrderedDict(a=2, b=1)"),
        (OrderedDict(), "s.it['b'] = 1; s.it['a'] = 2; del s.it['b']; s.it['b'] = 3; return list(s.it)"),
        (OrderedDict(a=1), "s.it.clear(); s.it.update(dict.fromkeys('zbyaxc')); return list(s.it)"),
        (defaultdict(None, a=1), "s.it = defaultdict(None, b=2); return s.it['b']"),
        (defaultdict(int), "s.it = defaultdict(lambda: 0); return s.it['b']"),
        (OrderedDict(a=Entry((1,)), b=Entry(Entry(2))), "s.it['b'].x.x += 1; return s.it['b'].x.x"),
        (Entry(Entry(1)), "old = s.it; s.it = old; old.x.x = 2; return s.it.x.x, s.it is old"),
        (Holder(), "old = s.it; s.it = Holder(); new = old.entry = Entry(1); new.x = 2; return old.entry.x"),
    ],
)
def test_result_is_that_of_plain_python(it, code):
    assert run_step(it, code) == repr(define(code)(State(deepcopy(it))))


@pytest.mark.parametrize(
    ("it", "code", "reason"),
    [
        (Counter("ab"), "for key in s.it: s.it['c'] = 1", "changed during iteration"),
        (Counter("ab"), "for key in s.it: del s.it[key]", "changed during iteration"),
        (Counter("ab"), "for key in s.it: s.it.clear()", "changed during iteration"),
        (Counter("ab"), "for key in s.it.keys(): s.it.__isub__(Counter('ab'))", "changed during iteration"),
        (Counter("ab"), "return s.it.most_common(1)", "insertion order"),
        (Counter(), "s.it = {}", "an instance of Counter"),
        (Counter(), "s.it = DictOf()", "an instance of Counter"),
        ({}, "s.it = [(1, 2)]", "an instance of dict"),
        ({1: 1}, "s.it = Counter([1])", "an instance of dict"),
        (defaultdict(int), "s.it = defaultdict(bool)", "the same default"),
        (defaultdict(int), "s.it = defaultdict()", "the same default"),
        (Entry(), "s.it = with_attribute(Entry())", "'room', which is not a field"),
        (SetOf(), "s.it = with_attribute(SetOf())", "'room'"),
        (SetOf([1]), "s.it.add(True)", "the types differ"),
        (0, "for _ in 'ab': s.it = type('Pair', (tuple,), {})()", "a name that two classes"),
        (Derived(), "getattr(s.it, 'double', None)", "'double', which is not a field"),
        (Config([1]), "s.it.peers.append(2)", "is modified"),
        (
            {1: Holder(), 2: Holder()},
            "old = s.it[1]; s.it[1] = Holder(); s.it[2] = old; old.entry = Entry(1)",
            "would be lost",
        ),
        (Statistics(), "s.it.count is None", "marked @ignored"),
        (Statistics(), "require(s.it.count is None)", "marked @ignored"),
        (Statistics(), "count = s.it.count; s.it.other = 1", "marked @ignored"),
        (Counted(), "old = s.it; s.it = Counted(); return old.count is None", "marked @ignored"),
        (OrderedDict(a=Counted()), "return s.it['a'].count is None", "marked @ignored"),
    ],
)
def test_step_that_a_proxy_cannot_imitate_is_refused(it, code, reason):
    with pytest.raises(ContractError, match=reason):
        run_step(it, code)


@pytest.mark.parametrize(
    ("objects", "reason"),
    [
        ([Sized()], "overrides the dict method __len__"),
        ([with_attribute(Lenient())], "the attribute 'room'"),
        ([Lenient(a=SetOf())], "defines __missing__"),
        ([{1.5: 0}], "a key of 'it'"),
        ([{1: 0}, {True: 0}], "different structure"),
        ([{1: 0, 2: 0}, {2: 0, 1: 0}], "different structure"),
        ([Entry(), with_attribute(Entry())], "'room', which is not a field"),
        ([Config([1]), Config([2])], "differs between initial states"),
    ],
)
def test_initial_state_that_a_proxy_cannot_imitate_is_refused(objects, reason):
    with pytest.raises(ContractError, match=reason):
        _ = make_evaluator(build(objects)).initial


@pytest.mark.parametrize("image", [{1: 0}, {1: 0, 3: 0}, {1: 0, 2: 0, 3: 0}])
def test_image_under_a_refinement_mapping_needs_the_same_keys(image):
    with pytest.raises(ContractError, match="different structure"):
        StateSchema(State({1: 0, 2: 0}), Scope(), "").flatten(State(image), is_image=True)


def test_state_needs_its_last_field():
    with pytest.raises(ContractError, match="lacks the field"):
        StateSchema(Entry({1: 0, 2: 0}), Scope(), "").flatten(Entry({1: 0}))


def test_records_in_a_dict_subclass_keep_their_durable_fields():
    schema = StateSchema(State(OrderedDict(a=Stored())), Scope(), "")
    assert [field.path for field in schema.fields if field.durable] == [("it", "a", "x")]


def test_cell_as_a_result_is_tested_in_its_own_state():
    model = build([SetOf(), SetOf([1])])
    model.invariant(name="p")(lambda s: s.it)
    evaluator = make_evaluator(model)
    results = [evaluator.evaluate(state, *evaluator.selection.predicates[0]) for state in evaluator.initial]
    assert list(map(bool, results)) == [False, True]


def test_no_other_model_function_may_read_an_ignored_field():
    model = build([Counted()])
    model.invariant(name="p")(lambda s: s.it.count is not None)
    evaluator = make_evaluator(model)
    state = evaluator.initial[0]
    with pytest.raises(ContractError, match="marked @ignored"):
        evaluator.evaluate(state, *evaluator.selection.predicates[0])
    with pytest.raises(ContractError, match="marked @ignored"):
        call_model_function("a callback", lambda: evaluator.load_proxy(state).it.count is None, "")


@pytest.mark.parametrize(
    ("code", "always_changes"),
    [
        ("s.it.count += 1", True),
        ("s.it.log.send(1)", True),
        ("s.it.d.update(a=1, b=2); list(s.it.d); s.it.count += 1", True),  # also runs in the other order
        ("s.it.count += 0", False),
        ("s.it.count |= 1", False),
        ("s.it.count -= frozenset([1])", False),
        ("s.it.count = s.it.count + 1 - 1", False),
        ("s.it.count += 1; s.it.count -= 1", False),
        ("s.it.log.clear()", False),
    ],
)
def test_write_to_an_ignored_field_counts_as_a_change_only_if_it_changes_any_value(code, always_changes):
    run_step(Statistics(), code)
    assert list(ignored_writes.values()) == [always_changes]


@pytest.mark.parametrize(
    ("options", "choices", "is_kept"),
    [
        ({"fair": "strongly"}, (), True),
        ({}, (0,), True),
        ({}, (), False),
        ({"fair": False}, (0,), False),
        ({"fault": True}, (0,), False),
    ],
)
def test_step_that_changes_only_ignored_fields_is_kept_if_it_may_satisfy_fairness(options, choices, is_kept):
    run_step(Counted(), "s.it.count += 1")
    assert affects_fairness(build([0], **options).transitions["step"], choices) == is_kept
