"""`fixed` exempts the stall behind a joiner's log from liveness, says so, and exempts no other state."""

import pytest

import zabcheck
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options
from zabcheck.checker.counterexample.recovery import Continuation, search_continuations
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.cli.main import main
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.properties.connectivity import awaits_joiners_vote, awaits_repair
from zabcheck.model.zookeeper.protocol import election
from zabcheck.reports.json import serialize_check_result

pytestmark = pytest.mark.slow

# The joiner can log the addition before the only voter does.
ADDITION = {
    "release": "fixed",
    "servers": 1,
    "reconfigurations": 1,
    "change": "add",
    "transactions": 0,
    "discovery": "coarse",
    "start": "serving",
}


@pytest.mark.parametrize("properties", [("Recovery",), ("Deadlock",)])
@pytest.mark.parametrize(("grain", "is_reached"), [("fine", True), ("coarse", False)])
def test_a_pass_says_whether_it_used_the_exemption(properties, grain, is_reached):
    result = zabcheck.check("zookeeper", ADDITION | {"grain": grain}, Options(properties))
    assert result.verdict == "holds"
    assert any("reconfig-joiner-ahead" in gap for gap in result.not_covered) == is_reached
    assert serialize_check_result(result)["not_covered"] == result.not_covered


@pytest.mark.parametrize(("grain", "is_reached"), [("fine", True), ("coarse", False)])
def test_a_check_of_all_properties_says_whether_it_used_the_exemption(grain, is_reached):
    result = zabcheck.check("zookeeper", ADDITION | {"grain": grain})
    assert ignore_vacuity(result) == "holds"
    assert any("reconfig-joiner-ahead" in caveat.text for caveat in result.caveats) == is_reached


def test_the_variant_shows_the_exempt_trace():
    result = zabcheck.check("zookeeper", ADDITION | {"grain": "fine"}, variant="reconfig-joiner-ahead")
    assert result.counterexample.property == "Recovery"
    assert [bug.name for bug in result.known_bugs] == ["reconfig-joiner-ahead"]


def test_the_exemption_hides_no_other_stall():
    bounds = ADDITION | {"grain": "fine", "election": "fine"}
    result = zabcheck.check("zookeeper", bounds, variant="reconfig-stalls-election")
    assert [bug.name for bug in result.known_bugs] == ["reconfig-stalls-election"]


def test_a_fault_in_the_joiners_vote_does_not_exempt_its_own_stall(monkeypatch):
    monkeypatch.setattr(election, "make_initial_vote", lambda me: me.vote)
    result = zabcheck.check("zookeeper", ADDITION | {"grain": "coarse"}, engine="interpreted")
    assert result.verdict == "violated"


def test_a_release_reaches_the_goal_without_the_exemption():
    bounds = ADDITION | {"release": "3.9.5"}
    result = zabcheck.check("zookeeper", bounds, Options(("P1s",), witness="JoinerAhead"))
    assert (result.witness.property, result.exemptions) == ("JoinerAhead", ())


def test_the_first_line_of_a_pass_names_the_exemption(capsys):
    assert (
        main(["check", "zookeeper", *format_flags(ADDITION).split(), "--property", "Recovery", "--quiet"])
        == 0
    )
    assert "(exempt from liveness: JoinerAhead)" in " ".join(capsys.readouterr().out.split())


@pytest.mark.long_cases("a write")
@pytest.mark.parametrize("bounds", [{}, {"transactions": 1}], ids=["no write", "a write"])
def test_no_leader_can_serve_after_an_exempt_state(bounds):
    """The oracle is a search from each exempt state, in the model without the exemption."""
    scope = Scope(**ADDITION | bounds, changed=(("exempts_joiner_ahead", False),))
    evaluator = Evaluator(model, scope, build_selection(model, scope, ("Recovery",)))
    (recovery,) = evaluator.selection.liveness_instances
    states, exempt = list(evaluator.initial), 0
    seen = set(states)
    for state in states:
        if awaits_joiners_vote(proxy := evaluator.load_proxy(state)):
            exempt += 1
            assert not awaits_repair(proxy)
            assert search_continuations(evaluator, recovery, state) is Continuation.STUCK
        for instance in evaluator.selection.transitions:
            successors = [after for _, after in evaluator.successors(state, instance) if after not in seen]
            seen.update(successors)
            states += successors
    assert exempt
