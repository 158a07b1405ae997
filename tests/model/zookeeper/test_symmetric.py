"""The symmetric Zab part of ``failover --compose``: against the unreduced search, and its fallback."""

from dataclasses import replace

import pytest

from tests.checker.agreement import needs_core
from tests.model.zookeeper.test_composition import collect, compose, list_verdicts, project_histories
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Limits, Options, check
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.checks import composition as runner
from zabcheck.model.zookeeper.presets import composition, failover, symmetric
from zabcheck.model.zookeeper.presets.failover import FailoverScope
from zabcheck.model.zookeeper.protocol import commit

pytestmark = [pytest.mark.slow, needs_core]

SMALL = {"rounds": 1, "epochs": 3}
# The leader's check of its followers' epochs and zxids is what makes an ineligible leader harmless.
NEEDS_ELIGIBILITY = "checks-recency=no"


def make_symmetric(**bounds):
    scope = FailoverScope(election="abstract", **{"epochs": 3, **bounds})
    return symmetric.make_model(composition.make_zab_model(scope)), symmetric.make_scope(scope)


def get_claim(result):
    return result.composition[-1].claim


@pytest.mark.parametrize(
    "bounds",
    [
        {"servers": 2},
        pytest.param({}, marks=pytest.mark.long),
        pytest.param({"crashes": 2, "epochs": 4}, marks=pytest.mark.long),
        pytest.param({"partitions": 1}, marks=pytest.mark.long),
        pytest.param({"grain": "fine"}, marks=pytest.mark.long),
        pytest.param({"history": 0}, marks=pytest.mark.long),
        pytest.param({"storage": "fine"}, marks=pytest.mark.long),
        pytest.param({"servers": 4}, marks=pytest.mark.long),
    ],
    ids=str,
)
def test_the_orbits_account_for_every_unreduced_state(bounds):
    whole, reduced = (check(*make_symmetric(**bounds), Options(symmetry=flag)) for flag in (False, True))
    assert (ignore_vacuity(reduced), reduced.depth) == ("holds", whole.depth)
    assert reduced.distinct_states < reduced.symmetric_states == whole.distinct_states
    assert {name: p.verdict for name, p in reduced.properties.items()} == {
        name: p.verdict for name, p in whole.properties.items()
    }


@pytest.mark.parametrize("start", ["serving", "cold", "divergent"])
@pytest.mark.parametrize("servers", [3, 5])
def test_the_initial_states_include_those_with_numbered_servers(servers, start):
    def describe(model, scope):
        return {
            repr([replace(me, scope=None, connecting=None, electing=None) for me in state.servers.values()])
            for state in model.initial_states(scope)
        }

    numbered = FailoverScope(election="abstract", epochs=3, servers=servers, start=start)
    assert describe(failover.model, numbered) <= describe(*make_symmetric(servers=servers, start=start))


@pytest.mark.parametrize("bounds", [{"history": 0}, {"storage": "fine"}, {"release": "3.4.6"}], ids=str)
def test_a_start_that_distinguishes_several_servers_is_closed_under_permutations(bounds):
    model, scope = make_symmetric(**bounds)
    result = check(model, scope, Options(symmetry=True, limits=Limits(depth=1)))
    assert result.distinct_states < result.symmetric_states == len(list(model.initial_states(scope)))


def test_any_leader_reaches_all_histories_of_eligible_leaders():
    eligible = collect(failover.model, FailoverScope(election="abstract", epochs=3), project_histories)
    assert eligible < collect(*make_symmetric(), project_histories)


def test_a_pass_is_that_of_the_symmetric_search_and_covers_safety_only():
    result = compose({**SMALL, "servers": 2})
    assert (ignore_vacuity(result), result.model, get_claim(result)) == (
        "holds",
        "failover",
        runner.SYMMETRIC_CLAIM,
    )
    assert result.symmetric_states > result.distinct_states
    assert result.properties["Recovery"].verdict == "not checked"


@pytest.mark.parametrize(
    ("scope", "options"),
    [
        ({}, {"store": "exact"}),
        ({}, {"witness": "TwoEpochsEstablished"}),
        ({}, {"properties": ("TwoEpochsEstablished",)}),
        ({"servers": 3, "absent": 1}, {}),
    ],
    ids=str,
)
def test_eligible_leaders_decide_what_the_symmetric_search_cannot(scope, options):
    result = compose({**SMALL, "servers": 2, **scope}, **options)
    assert (ignore_vacuity(result), get_claim(result), result.symmetric_states) == (
        "holds",
        runner.ZAB_CLAIM,
        None,
    )


def test_a_violation_that_needs_an_ineligible_leader_is_not_reported():
    model, scope = make_symmetric()
    assert (
        check(model, scope, Options(("P1s",), symmetry=True), variant=NEEDS_ELIGIBILITY).verdict == "violated"
    )
    result = compose(SMALL, NEEDS_ELIGIBILITY, properties=("P1s",))
    assert (result.verdict, get_claim(result)) == ("holds", runner.ZAB_CLAIM)


def test_an_unfinished_fallback_is_inconclusive():
    model, scope = make_symmetric()
    found = check(model, scope, Options(("P1s",), symmetry=True), variant=NEEDS_ELIGIBILITY)
    result = compose(SMALL, NEEDS_ELIGIBILITY, properties=("P1s",), limits=Limits(depth=found.depth + 1))
    assert (list_verdicts(result), result.counterexample) == (["holds", "incomplete"], None)
    assert any("is violated if any server may lead" in remark for remark in result.remarks)
    assert result.suspected == ("P1s",)


@pytest.mark.parametrize(
    "name", [pytest.param("1", marks=pytest.mark.long), "2", pytest.param("3", marks=pytest.mark.long)]
)
def test_a_bug_of_a_single_server_is_found(monkeypatch, name):
    original = commit.has_all_quorums
    monkeypatch.setattr(
        commit, "has_all_quorums", lambda me, proposal: str(me.sid) == name or original(me, proposal)
    )
    result = compose(SMALL, properties=("P1s",), cache=False)
    assert (list_verdicts(result), result.counterexample.property) == (["holds", "violated"], "P1s")


@pytest.mark.parametrize(
    ("servers", "verdict"), [(4, "holds"), pytest.param(5, "violated", marks=pytest.mark.long)]
)
def test_committing_on_two_acknowledgements_loses_a_write_only_with_five_servers(
    monkeypatch, servers, verdict
):
    monkeypatch.setattr(commit, "has_all_quorums", lambda _me, proposal: len(proposal.acks) >= 2)
    assert compose({**SMALL, "servers": servers}, properties=("P1s",), cache=False).verdict == verdict


def test_a_symmetric_checkpoint_resumes_into_the_fallback(tmp_path):
    path, model_scope = tmp_path / "search", make_symmetric()
    found = check(*model_scope, Options(("P1s",), symmetry=True), variant=NEEDS_ELIGIBILITY)

    def run(**options):
        return compose(SMALL, NEEDS_ELIGIBILITY, properties=("P1s",), **options)

    stopped = run(limits=Limits(depth=found.depth - 2), checkpoint=path)
    assert (get_claim(stopped), list_verdicts(stopped)) == (runner.SYMMETRIC_CLAIM, ["holds", "incomplete"])
    stopped = run(limits=Limits(depth=found.depth + 1), resume=path, checkpoint=path)
    assert (get_claim(stopped), list_verdicts(stopped)) == (runner.ZAB_CLAIM, ["holds", "incomplete"])
    resumed = run(resume=path)
    assert (resumed.verdict, resumed.distinct_states) == ("holds", run().distinct_states)
    assert NoteKind.CHECKPOINT_RESUMED in [note.kind for note in resumed.search_notes]
