"""No declaration, domain or answer is dropped without an error."""

from __future__ import annotations

import pytest

from tests.checker.user_models import check_source, expect_refusal
from zabcheck.checker.result import RemarkKind

PAIRS = "PAIRS = itertools.permutations((1, 2))\n"
CLIENT = """
class Timeout(Exception): pass
def client():
    yield "write"
process = Process(client, (Timeout,))
"""

MISTAKES = {
    "second initial": "model.initial(lambda scope: State(1))  # here",
    "second variant": "model.variant('v', 'a')(replace)\nmodel.variant('v', 'b')(lambda scope: scope)  # here",
    "second runs": "model.runs(lambda s, a: True)\nmodel.runs(lambda s, a: False)  # here",
    "second flawless": "model.flawless(replace)\nmodel.flawless(lambda scope: scope)  # here",
    "second follow": "model.follow()(replace)\nmodel.follow()(lambda s, a: None)  # here",
    "second remarks": "model.remarks(replace)\nmodel.remarks(lambda scope, violation: ())  # here",
    "same name": "@model.transition()  # here\ndef up(s): pass",
    "two lambdas": "model.invariant()(lambda s: True)\nmodel.goal()(lambda s: False)  # here",
    "nameless": "model.invariant()(functools.partial(State.is_small))  # here",
    "no @ for a property": "model.invariant()  # here\ndef small(s): return s.x < 2",
    "no @ for a transition": "model.transition()  # here\ndef down(s): s.x = -1",
    "generator transition": "@model.transition(over=lambda scope: ())  # here\ndef step(s): yield",
    "async transition": "@model.transition()  # here\nasync def step(s): s.x = -1",
    "generator property": "@model.invariant()  # here\ndef small(s): yield s.x < 2",
    "async trigger": "async def ready(s): pass\nmodel.eventually(name='p', when=ready)(lambda s: True)  # here",
    "new state": "@model.transition()  # here\ndef step(s): return State(s.x)",
    "same state": "@model.transition()  # here\ndef step(s): return s",
    "inside a transition": """
        @model.transition()
        def step(s):
            if "p" not in model.properties:
                model.invariant(name="p")(lambda s: False)  # here
    """,
    "after a preset": """
        base, model = model, model.make_preset("small", "a preset", Scope)
        base.invariant(name="p")(lambda s: False)  # here
    """,
    "initial None": """
        model = model.make_preset("small", "a preset", Scope)
        model.initial(lambda scope: [State(), None, State(-1)])  # here
    """,
    "undeclared assertion": """
        small = Assertion("NeverDeclared", "x is small.")
        model.transition(name="t")(lambda s: small.check(s.x < 2))  # here
    """,
    "unknown need": "model.invariant(name='p', needs={'limt': 1})(lambda s: True)  # here",
    "when on an invariant": "model.invariant(when=State.is_small)  # here",
    "shared domain": PAIRS
    + "model.invariant(name='p', over=lambda scope: PAIRS)(lambda s, a, b: True)\n"
    + "model.transition(name='t', over=lambda scope: PAIRS)(lambda s, a, b: None)  # here",
    "filtered domain": PAIRS
    + "model.transition(name='t', over=lambda scope: [p for p in PAIRS if p])(lambda s, a, b: None)  # here",
    "exhausted at import": PAIRS
    + "COUNT = len(list(PAIRS))\nmodel.transition(name='t', over=lambda scope: PAIRS)(lambda s, a, b: None)  # here",
    "cached domain": """
        @functools.cache
        def nodes(scope): return (n for n in (1, 2))
        model.transition(name="t", over=lambda scope: sorted(nodes(scope)))(lambda s, n: None)  # here
    """,
    "iterator in a property": PAIRS
    + "model.invariant(name='p')(lambda s: all(s.x < 2 for _ in PAIRS))  # here",
    "iterator in a choice": "IDS = map(int, '12')\nmodel.transition(name='t')(lambda s: require(choose(IDS)))  # here",
    "iterator in a helper": """
        class Config:
            nodes = zip((1, 2), (3, 4))
        def is_small(s): return all(s.x < 2 for _ in Config.nodes)
        model.invariant(name="p")(lambda s: is_small(s))  # here
    """,
    "iterator in an object": """
        config = type("Config", (), {})()
        config.nodes = iter((1, 2))
        model.invariant(name="p")(lambda s: all(s.x < 2 for _ in config.nodes))  # here
    """,
    "unknown need of a variant": "model.variant('v', 'a', needs={'limt': 1})(lambda scope: scope)  # here",
    "iterator as an argument": "model.invariant(name='p', over=lambda scope: [iter('a')])(lambda s, i: True)  # here",
    "unlisted error": CLIENT
    + "model.transition(name='t')(lambda s: process.resume(process.begin(), Answer(error='Timeot')))  # here",
    "error class": CLIENT
    + "model.transition(name='t')(lambda s: process.resume(process.begin(), Answer(error=Timeout)))  # here",
    "ended task": CLIENT
    + "task = process.resume(process.begin(), Answer())\nprocess.resume(task, Answer())  # here",
    "errors with one name": CLIENT + "Process(client, (Timeout, type('Timeout', (Exception,), {})))  # here",
}


@pytest.mark.slow
@pytest.mark.parametrize("mistake", MISTAKES)
def test_refuses_a_mistake_at_its_line(tmp_path, mistake):
    expect_refusal(tmp_path, MISTAKES[mistake])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("call", "suggestion"),
    [
        ("model.invariant(ovr=range)", "over"),
        ("model.goal(nam='a')", "name"),
        ("model.step_property(need={})", "needs"),
        ("model.eventually(wen=bool)", "when"),
        ("model.leads_to(bool, bool, sorce='')", "source"),
        ("model.transition(fiar=False)", "fair"),
        ("model.variant('v', 'a', caught=())", "caught_by"),
        ("model.assertion('a', sentense='')", "sentence"),
        ("model.refines(model, scop=None)", "scope"),
        ("Model('m', 'a', Scope, verison=2)", "version"),
        ("option(1, 'help', maximun=2)", "maximum"),
        ("Process(bool, error=())", "errors"),
        ("model.transition(name='t')(lambda s: Answer(eror='a'))", "error"),
        ("model.transition(name='t')(lambda s: State(leeder=1))", "leader"),
    ],
)
def test_suggests_a_keyword(tmp_path, call, suggestion):
    assert expect_refusal(tmp_path, f"{call}  # here").hint == f"did you mean '{suggestion}'?"


def test_an_iterator_may_be_the_domain_of_one_declaration(tmp_path):
    source = PAIRS + "model.transition(name='t', over=lambda scope: PAIRS)(lambda s, a, b: None)"
    assert check_source(tmp_path, source).transitions["t"].fired == 8


def test_warns_of_a_transition_without_instances(tmp_path):
    source = "model.transition(name='wait', over=lambda scope: ())(lambda s, n: None)\nmodel.goal()(State.is_small)"
    remarks = check_source(tmp_path, source).typed_remarks
    assert [r.kind for r in remarks if "wait" in r.text] == [RemarkKind.WARNING, RemarkKind.NOT_COVERED]


def test_a_preset_may_replace_the_initial_states(tmp_path):
    source = "model = model.make_preset('late', 'a preset', Scope)\nmodel.initial(lambda scope: State(2))"
    assert check_source(tmp_path, source).distinct_states == 2


def test_closures_and_partials_keep_their_own_arguments(tmp_path):
    source = """
        def is_below(s, offset, limit): return s.x + offset < limit
        for limit in (2, 9):
            model.invariant(name=f"p{limit}", over=lambda scope: (0,))(functools.partial(is_below, limit=limit))
            model.invariant(name=f"q{limit}", over=lambda scope: (0,))(lambda s, offset, limit=limit: s.x < limit)
    """
    result = check_source(tmp_path, source, all_violations=True)
    traces = (result.counterexample, *result.other_violations)
    assert {trace.property: trace.arguments for trace in traces} == {
        "p2": {"offset": "0"},
        "q2": {"offset": "0"},
    }
