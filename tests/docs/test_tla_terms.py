"""Each row of the table of terms in docs/for-tlc-users.md has the meaning of TLA+, or the difference that it states.

The expected values follow from the TLA+ text of each case. `tests.checker.drawn` tests the temporal rows at random.
"""

import re
from dataclasses import dataclass, field
from pathlib import Path

import pytest

import zabcheck
from tests.checker.agreement import ENGINES, needs_core
from zabcheck.checker import (
    ContractError,
    Id,
    Model,
    Options,
    SetOf,
    Simulation,
    choose,
    ignored,
    option,
    require,
    require_bound,
    simulate,
)
from zabcheck.checker.diagnostics import StopCause

PAGE = (Path(__file__).parents[2] / "docs/for-tlc-users.md").read_text(encoding="utf-8")
TESTED = set()


def row(*terms):
    TESTED.update(terms)
    return lambda test: test


@dataclass(frozen=True)
class Scope:
    n: int = option(2, "a constant")


@dataclass(frozen=True)
class Message:
    to: int


@ignored("steps")
@dataclass
class State:
    x: object = 0
    y: int = 0
    steps: int = 0
    msgs: SetOf = field(default_factory=SetOf)


@pytest.fixture(params=ENGINES)
def check(request):
    return lambda model, scope=None, **options: zabcheck.check(
        model, scope, Options(**options), engine=request.param
    )


def build(*actions, initial=lambda scope: State(), final=None):
    """Each action is a function, or its pairs (x, x') with the keywords of the transition."""
    model = Model("spec", "A specification", Scope)
    model.initial(initial)
    if final:
        model.final(final)
    for number, action in enumerate(actions):
        function, keywords = (action, {}) if callable(action) else (move(action[0]), action[1])
        model.transition(name=f"a{number}", **keywords)(function)
    return model


def move(pairs):
    def action(s):
        s.x = choose([after for before, after in pairs if before == s.x])

    return action


def at(*values):
    return lambda s: s.x in values


CHAIN = [(0, 1), (1, 2)], {}
TOGGLE = [(0, 1), (1, 0)], {}


@row("`CONSTANTS`, `.cfg` file", "`VARIABLES`, `Init`")
def test_init_ranges_over_a_constant(check):
    model = build(([], {}), initial=lambda scope: [State(x) for x in range(scope.n)])
    assert [check(model, {"n": n}).states_by_depth for n in (1, 3)] == [(1,), (3,)]


@row(r"Action; `\E i \in S : A(i)`")
def test_both_forms_of_exists_give_each_successor(check):
    model = build()
    model.transition(over=lambda scope: (1, 2, 3), name="set")(lambda s, i: setattr(s, "x", i))
    chosen = build(lambda s: setattr(s, "x", choose((1, 2, 3))))
    assert check(model).states_by_depth == check(chosen).states_by_depth == (1, 3)


@row(r"`\E m \in msgs`; `{m \in msgs : ...}`")
def test_choosing_a_message_leaves_it_in_the_set(check):
    messages = {Message(1), Message(2), "other"}
    model = build(
        lambda s: setattr(s, "x", choose(s.msgs)), initial=lambda scope: State(msgs=SetOf(messages))
    )
    model.invariant(name="filter")(lambda s: s.msgs == messages and s.msgs.of(Message, to=2) == (Message(2),))
    result = check(model)
    assert (result.verdict, result.states_by_depth) == ("holds", (1, 3))


@row("Enabling condition; `x' = e`")
def test_a_read_after_an_assignment_is_primed(check):
    def action(s):  # x < 2 /\ x' = x + 1 /\ y' = x'
        s.x += 1
        s.y = s.x
        require(s.x <= 2)

    model = build(action, final=at(2))
    model.invariant(name="equal")(lambda s: s.x == s.y <= 2)
    assert (check(model).verdict, check(model).distinct_states) == ("holds", 3)


@pytest.mark.slow
@row("`INVARIANT`", "Negated invariant, to find a trace")
@pytest.mark.parametrize("x", [0, 2])
def test_a_witness_is_the_counterexample_of_the_negation(check, x):
    negated, goal = build(CHAIN), build(CHAIN)
    negated.invariant(name="p")(lambda s: s.x != x)
    goal.goal(name="p")(at(x))
    steps = check(negated).counterexample.steps
    assert (len(steps), steps) == (x, check(goal, witness="p").witness.steps)


@pytest.mark.slow
@row("`[][A]_vars`")
def test_a_step_property_must_allow_stuttering(check):
    def decide(action, predicate):
        model = build(action, ([(0, 0)], {}), final=at(2))
        model.step_property(name="p")(predicate)
        return check(model).verdict

    assert decide(CHAIN, lambda s, t: t.x in (s.x + 1, s.x)) == "holds"
    assert decide(TOGGLE, lambda s, t: t.x in (s.x + 1, s.x)) == "violated"
    try:
        outcome = decide(CHAIN, lambda s, t: t.x == s.x + 1)
    except ContractError as error:  # the native engine says why
        outcome = "violated" if "stuttering" in str(error) else error
    assert outcome == "violated"


@row("`[]<>P`")
@pytest.mark.parametrize(("action", "verdict"), [(TOGGLE, "holds"), (CHAIN, "violated")])
def test_eventually_means_infinitely_often(check, action, verdict):
    model = build(action)
    model.eventually(name="p")(at(1))
    assert check(model).verdict == verdict


@row("`P ~> Q`", r"`[] (P /\ [][~Fault]_vars => <>Q)`", "No fairness, and the assumption `<>[][~Fault]_vars`")
@pytest.mark.parametrize("kind", ["fault", "intervention"])
@pytest.mark.parametrize(
    ("actions", "faults", "leads_to", "when"),
    [
        pytest.param(CHAIN, [(1, 9)], "violated", "holds", id="a fault loses the goal"),
        pytest.param(CHAIN, [(0, 8), (8, 9)], "violated", "holds", id="two faults do"),
        pytest.param(CHAIN, [(1, 0)], "holds", "holds", id="faults end"),
        pytest.param(CHAIN, [(2, 9)], "holds", "holds", id="a fault after the goal"),
        pytest.param(CHAIN, [(1, 2)], "holds", "holds", id="a fault reaches the goal"),
        pytest.param(([(0, 1)], {}), [(1, 2)], "violated", "violated", id="faults are not forced"),
    ],
)
def test_leads_to_outlasts_faults(check, kind, actions, faults, leads_to, when):
    model = build(actions, (faults, {kind: True}))
    model.leads_to(at(0), at(2), name="leads_to")
    model.eventually(when=at(0), name="when")(at(2))
    result = check(model, all_violations=True)
    assert [result.properties[name].verdict for name in ("leads_to", "when")] == [leads_to, when]


@pytest.mark.slow
@row("`WF_vars(A)`, `SF_vars(A)`, no fairness")
@pytest.mark.parametrize(
    ("keywords", "always_enabled", "often_enabled"),
    [
        ({}, "holds", "violated"),
        ({"fair": "strongly"}, "holds", "holds"),
        ({"fair": False}, "violated", "violated"),
    ],
)
def test_fairness(check, keywords, always_enabled, often_enabled):
    for exits, verdict in (([(0, 9), (1, 9)], always_enabled), ([(0, 9)], often_enabled)):
        # A stuttering step is no <<A>>_vars step.
        model = build(TOGGLE, ([*exits, (0, 0)], keywords), final=at(9))
        model.eventually(name="p")(at(9))
        assert check(model).verdict == verdict


@row(r"`\A i \in S : WF_vars(A(i))`; `WF_vars(\E i \in S : A(i))`")
def test_each_instance_is_fair_but_no_option(check):
    def act(s, i):
        require(s.x != 9)
        s.x = 9 if i else 1 - s.x

    instances, options = build(final=at(9)), build(lambda s: act(s, choose((0, 1))), final=at(9))
    instances.transition(over=lambda scope: (0, 1))(act)
    for model, verdict in ((instances, "holds"), (options, "violated")):
        model.eventually(name="p")(at(9))
        assert check(model).verdict == verdict


@row("`Assert`, evaluation errors")
def test_only_an_assertion_of_the_model_is_left_undecided_by_a_later_guard(check):
    def raises(s):
        if s.x == 2:
            raise AssertionError
        require(False)

    def checks(s):
        small.check(s.x < 2)
        require(False)

    with pytest.raises(ContractError, match="AssertionError") as caught:
        check(build(CHAIN, raises))
    assert len(caught.value.trace.run.steps) == 2
    model = build(CHAIN, checks, final=at(2))
    small = model.assertion("small", "x is small.")
    result = check(model)
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.DISCARDED_ASSERTION)


@pytest.mark.slow
@row("Deadlock check")
def test_deadlocks(check):
    def decide(*actions, final=lambda s: False):
        model = build(*actions, final=final)
        model.invariant(name="small")(lambda s: s.x <= 2)
        return check(model).verdict

    assert decide(CHAIN, final=None) == "incomplete"
    assert decide(CHAIN, final=at(2)) == "holds"
    assert decide(CHAIN) == "violated"
    assert decide(CHAIN, ([(2, 2)], {})) == "holds"
    assert decide(CHAIN, lambda s: require_bound(False)) == "holds"


@row("`CONSTRAINT`")
def test_a_constraint_counts_and_checks_the_states_that_it_cuts_off(check):
    model = build(lambda s: setattr(s, "x", s.x + 1))
    model.constraint(lambda s: s.x < 2)
    model.invariant(name="beyond")(lambda s: s.x < 3)
    model.invariant(name="at")(lambda s: s.x < 2)
    model.leads_to(at(0), at(5), name="live")
    result = check(model, all_violations=True)
    assert result.distinct_states == 3
    assert [p.verdict for p in result.properties.values()] == ["holds", "violated", "incomplete"]


@row("Model values, `SYMMETRY`")
@needs_core
def test_symmetry_keeps_one_state_of_each_orbit():
    ids = Id("a"), Id("b"), Id("c")

    def search(options):
        model = build(lambda s: s.msgs.add(choose(options)))
        model.identities(lambda scope: ids)
        model.leads_to(at(0), lambda s: len(s.msgs) > 0, name="live")
        return zabcheck.check(model, None, Options(symmetry=True))

    result = search(ids)
    assert (result.distinct_states, result.symmetric_states, result.verdict) == (4, 8, "incomplete")
    with pytest.raises(zabcheck.checker.CheckerError, match="symmetr"):
        search(ids[:2])


@row("`VIEW`")
def test_an_ignored_field_adds_no_state(check):
    def count(s):
        s.x = 1 - s.x
        s.steps += 1

    assert check(build(count)).distinct_states == 2
    with pytest.raises(ContractError, match="ignored"):
        check(build(count, lambda s: require(s.steps < 3)))


@row("`INSTANCE ... WITH`")
@pytest.mark.parametrize(
    ("pairs", "verdict"),
    [([(0, 1), (1, 2), (2, 3), (3, 4)], "holds"), ([(0, 4)], "violated"), ([(0, 1), (1, 0)], "holds")],
    ids=["stutters", "skips a step", "stutters forever"],
)
def test_refinement_allows_stuttering(check, pairs, verdict):
    model = build((pairs, {}), final=at(4))

    @model.refines(build(CHAIN))
    def halves(s, scope):
        return State(s.x // 2)

    assert check(model).verdict == verdict


@row("`-simulate`")
def test_a_walk_lets_faults_end():
    model = build(CHAIN, ([(1, 0)], {"fault": True}))
    model.leads_to(at(0), at(2), name="p")
    result = simulate(model, None, Simulation(1, 20))
    assert (result.verdict, result.properties["p"].status) == ("incomplete", "exercised")


@row("`-continue`", "`-coverage`")
def test_each_property_has_one_trace_and_each_transition_one_count(check):
    model = build(CHAIN)
    model.invariant(name="p")(at(0))
    model.invariant(name="q")(at(0, 1))
    result = check(model, all_violations=True)
    assert [(t.property, len(t.steps)) for t in (result.counterexample, *result.other_violations)] == [
        ("p", 1),
        ("q", 2),
    ]
    assert result.transitions["a0"].fired == 2


@pytest.mark.parametrize(("failure", "verdict"), [(0, "holds"), (2, "violated")], ids=["stutters", "changes"])
def test_a_path_may_repeat_an_option_only_if_it_changes_the_state(check, failure, verdict):
    def attempt(s):
        require(s.x != 1)
        s.x = choose((1, failure - s.x))

    model = build(attempt, final=at(1))
    model.leads_to(at(0), at(1), name="p")
    assert check(model).verdict == verdict


def test_each_row_has_a_test():
    table = PAGE.partition("## Terms")[2].partition("## ")[0]
    assert set(re.findall(r"^\| (.+?) \| ", table, re.MULTILINE)[1:]) == TESTED
