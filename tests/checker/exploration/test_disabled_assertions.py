"""An assertion that fails in a step that is then disabled is a violation or a doubt, in every engine."""

from dataclasses import dataclass, field

import pytest

from tests.checker.agreement import agree, native, needs_core
from zabcheck.checker import (
    Channel,
    Limits,
    Model,
    SetOf,
    Simulation,
    choose,
    require,
    require_bound,
    simulate,
)
from zabcheck.checker.stepping.stepper import Stepper

pytestmark = needs_core

REASON = "the assertion covered fails in debit, where a later guard disables the step"
REMEDY = "in debit, move the guard above the assertion"


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class Account:
    debits: int = 0


@dataclass
class State:
    balance: int = 2
    slots: dict = field(default_factory=lambda: {0: 0, 1: 0})
    receipts: SetOf = field(default_factory=SetOf)
    offers: SetOf = field(default_factory=lambda: SetOf({1, 2}))
    empty: SetOf = field(default_factory=SetOf)
    out: Channel = field(default_factory=Channel)


def build(rest, **keywords):
    """The third debit fails its assertion, and then runs ``rest``."""
    model = Model("overdraft", "No debit exceeds the balance", Scope)
    model.initial(lambda scope: State())
    covered = model.assertion("covered", "A debit is covered.")
    model.invariant(name="within_bounds")(lambda s: s.balance >= 0)
    model.step_property(name="stays_within_bounds")(lambda s, t: t.balance >= min(0, s.balance))

    @model.transition(**keywords)
    def debit(s):
        covered.check(s.balance > 0, "the balance is 0")
        s.balance -= 1
        s.receipts.add(s.balance)
        s.out.send(s.balance)
        if s.balance < 0:
            rest(s)

    return model


def after_bound(rest):
    return lambda s: (require_bound(False), rest(s))


def loop_until_bound(s):
    while True:
        require_bound(False)


VIOLATIONS = {
    "a bound": after_bound(lambda s: None),
    "two bounds": after_bound(lambda s: require_bound(False)),
    "a true guard": after_bound(lambda s: require(s.slots[0] == 0)),
    "one enabled option": after_bound(lambda s: require(choose((0, 1, 2)) == 1)),
    "one enabled member": after_bound(lambda s: require(choose(s.offers) == 2)),
    "an exception beyond the bound": after_bound(lambda s: s.slots[s.balance]),
    "a new key beyond the bound": after_bound(lambda s: s.slots.update({s.balance: 1})),
    "an endless loop": loop_until_bound,
}
DOUBTS = {
    "a guard": (lambda s: require(False), {}),
    "no option": (lambda s: choose(()), {}),
    "no member": (lambda s: choose(s.empty), {}),
    "a guard after the bound": (after_bound(lambda s: require(s.slots[0] == 1)), {}),
    "no member after the bound": (after_bound(lambda s: choose(s.empty)), {}),
    "the bound of a fault": (after_bound(lambda s: None), {"fault": True}),
    "the bound of an intervention": (after_bound(lambda s: None), {"intervention": True}),
}


@pytest.mark.parametrize("case", VIOLATIONS)
def test_a_bound_does_not_excuse_a_failure(case):
    model = build(VIOLATIONS[case])
    searched = agree(model, Scope(), configurations=((1, "exact"),), all_violations=True)
    # Nothing is checked beyond the bound, and the search ends.
    assert [p.verdict for p in searched.properties.values()] == ["violated", "holds", "holds"]
    for result in (searched, simulate(model, Scope(), Simulation(1, 5))):
        trace = result.counterexample
        assert (trace.property, trace.clause, len(trace.steps)) == ("covered", "the balance is 0", 3)
        assert not trace.steps[-1].changes
        assert not result.warnings
        assert any("shown without its effect" in remark for remark in result.remarks)


@pytest.mark.parametrize("case", DOUBTS)
def test_a_failure_before_a_guard_is_no_pass(case):
    rest, keywords = DOUBTS[case]
    model = build(rest, **keywords)
    searched = agree(model, Scope(), configurations=((1, "exact"),))
    assert (searched.verdict, searched.distinct_states) == ("incomplete", 3)
    walked = simulate(model, Scope(), Simulation(1, 20))
    assert (walked.verdict, walked.has_finished_walks) == ("incomplete", False)
    for result in (searched, walked):
        assert (result.stop_reason.detail, result.remedy) == (REASON, REMEDY)


@pytest.mark.parametrize("rest", [VIOLATIONS["a bound"], DOUBTS["a guard"][0]])
def test_an_assertion_that_is_not_selected_changes_nothing(rest):
    model = build(rest)
    model.final(lambda s: s.balance == 0)
    result = agree(model, Scope(), configurations=((1, "exact"),), properties=("within_bounds",))
    assert (result.verdict, result.distinct_states, result.warnings) == ("holds", 3, ())


def test_an_assertion_that_fails_only_beyond_the_bound_holds():
    model = build(after_bound(lambda s: other.check(False)))
    other = model.assertion("other", "Another assertion.")
    result = agree(model, Scope(), configurations=((1, "exact"),), all_violations=True)
    assert result.properties["other"].verdict == "holds"


def test_a_bound_that_was_lifted_still_leaves_liveness_undecided():
    model = build(DOUBTS["a guard after the bound"][0])
    model.eventually(name="overdrawn")(lambda s: s.balance < 0)
    result = agree(model, Scope(), configurations=((1, "exact"),))
    assert result.verdict == "incomplete"
    assert result.reason.startswith("the bound at test_disabled_assertions.py:")


@pytest.mark.slow
def test_a_resumed_search_keeps_the_failure(tmp_path):
    model, path = build(lambda s: require(False)), tmp_path / "search"

    @model.transition()
    def count(s):
        require(s.balance == 0 and s.slots[0] < 4)
        s.slots[0] += 1

    assert native(model, Scope(), checkpoint=path, limits=Limits(depth=5)).warnings == (
        f"{REASON}; {REMEDY}",
    )
    assert native(model, Scope(), resume=path).reason == REASON


def test_a_stepper_takes_the_step():
    stepper = Stepper(build(VIOLATIONS["a bound"]), Scope())
    state = stepper.initial[0]
    for _ in range(3):
        state = stepper.take_step(state, "debit()").state
    assert stepper.get_status(state, "covered").violated


def test_a_model_that_shares_objects_has_the_violation():
    @dataclass
    class Shared:
        first: Account = field(default_factory=Account)
        last: Account = field(default_factory=Account)

    model = Model("shared", "Two names for one account", Scope)
    model.initial(lambda scope: Shared())
    covered = model.assertion("covered", "A debit is covered.")

    @model.transition()
    def debit(s):
        covered.check(s.first.debits < 2)
        s.first = s.last = Account(s.first.debits + 1)
        s.last = s.first
        require_bound(s.first.debits <= 2)

    assert len(agree(model, Scope(), configurations=((1, "exact"),)).counterexample.steps) == 3
