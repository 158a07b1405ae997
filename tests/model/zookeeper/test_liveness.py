"""The liveness properties of the ZooKeeper model need no exemption at the bounds."""

import pytest

from tests.checker.agreement import needs_core, verdicts
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options, check
from zabcheck.checker.diagnostics import StopCause
from zabcheck.model import shipped
from zabcheck.model.zookeeper.properties.spare_bounds import has_spare_bounds
from zabcheck.model.zookeeper.protocol import leader

pytestmark = [pytest.mark.slow, needs_core]

RECOVERIES = ("Recovery", "Progress", "CatchUp", "ElectionTerminates", "Join")
SMALL = {"servers": 2, "transactions": 0}


@pytest.mark.parametrize(
    ("bounds", "name"),
    [
        ({"epochs": 2, "election": "coarse"}, "--epochs"),
        ({"rounds": 1}, "--rounds"),
        ({"epochs": 2, "rounds": 4}, "--epochs"),
    ],
    ids=["epochs in a coarse election", "rounds", "epochs in discovery"],
)
def test_recovery_is_undecided_if_a_bound_prevents_it(tmp_path, monkeypatch, bounds, name):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    for _ in ("computed tables", "cached tables"):
        result = check(
            shipped("failover"), SMALL | bounds, Options(properties=("Recovery", "RecoversEventually"))
        )
        assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.BOUND)
        assert result.stop_reason.detail.startswith(f"the bound {name} disables")


@pytest.mark.parametrize("election", ["coarse", "fine"])
@pytest.mark.parametrize(("resigns", "verdict"), [(False, "holds"), (True, "incomplete")])
def test_an_ensemble_whose_new_leaders_resign_does_not_pass(monkeypatch, election, resigns, verdict):
    establish = leader.establish_epoch

    def establish_and_resign(me, out):
        establish(me, out)
        if resigns and me.epoch > 2:
            leader.resign(me, out)

    monkeypatch.setattr(leader, "establish_epoch", establish_and_resign)
    options = Options(properties=("Recovery",), cache=False)
    assert check(shipped("failover"), SMALL | {"election": election}, options).verdict == verdict


@pytest.mark.parametrize(
    ("election", "verdict"), [("coarse", "holds"), ("fine", "not checked"), ("abstract", "not checked")]
)
def test_eventual_recovery_is_opt_in_where_elections_can_fail(election, verdict):
    result = check(shipped("failover"), SMALL | {"election": election})
    assert (ignore_vacuity(result), verdicts(result)["RecoversEventually"]) == ("holds", verdict)


@pytest.mark.long_cases("failover")
@pytest.mark.parametrize(
    ("name", "bounds"),
    [("failover", {"transactions": 0}), ("zookeeper", {"release": "fixed"})],
    ids=["failover", "zookeeper"],
)
def test_every_state_after_a_fault_has_spare_bounds(name, bounds):
    model = shipped(name).make_preset("probe", "with one more property", shipped(name).scope)

    @model.step_property()
    def leaves_spare_bounds(before, after):
        return before.spent.crashes == after.spent.crashes or has_spare_bounds(after)

    result = check(model, bounds, Options(properties=("leaves_spare_bounds",)))
    assert (result.verdict, result.transitions["crash"].fired > 0) == ("holds", True)


COARSE = {"election": "coarse", "discovery": "coarse", "start": "cold"}


NO_LEADER = {"Recovery", "Progress", "CatchUp", "RecoversEventually"}


@pytest.mark.parametrize(
    ("bounds", "undecided"),
    [
        ({"rounds": 1}, NO_LEADER | {"ElectionTerminates"}),
        pytest.param({"rounds": 2}, {"RecoversEventually"}, marks=pytest.mark.long),
        ({"crashes": 0, "timeouts": 1}, set()),
        ({"crashes": 0, "partitions": 1}, set()),
        ({"absent": 1, "rounds": 3}, set()),
        ({"servers": 2, "resets": 1, "epochs": 2}, NO_LEADER),
        ({"servers": 2, "transactions": 2, "counter": 1}, set()),
        (COARSE | {"epochs": 1}, NO_LEADER | {"ElectionTerminates", "Join"}),
        (COARSE | {"epochs": 3, "crashes": 2}, set()),
        (COARSE | {"epochs": 3, "observers": 1}, set()),
        ({"absent": 1, "rounds": 3, "start": "cold", "crashes": 2}, set()),
        ({"servers": 2, "rounds": 4, "crashes": 2, "epochs": 5}, set()),
        pytest.param(
            {"reconfigurations": 1, "change": "remove", "crashes": 0},
            {"RecoversEventually"},
            marks=pytest.mark.long,
        ),
        pytest.param(
            COARSE | {"reconfigurations": 1, "change": "remove", "crashes": 0, "partitions": 1},
            set(),
            marks=pytest.mark.long,
        ),
        ({"election": "coarse", "crashes": 2, "timeouts": 1, "epochs": 3}, set()),
        pytest.param(
            COARSE | {"servers": 4, "partitions": 1, "start": "serving", "epochs": 3},
            set(),
            marks=pytest.mark.long,
        ),
    ],
    ids=lambda value: str(value) if isinstance(value, dict) else "",
)
def test_no_bound_causes_a_false_alarm(bounds, undecided):
    names = (*RECOVERIES, "RecoversEventually")
    result = check(shipped("failover"), {"transactions": 0, **bounds}, Options(properties=names, workers=2))
    assert verdicts(result) == {name: "incomplete" if name in undecided else "holds" for name in names}


TWO_CRASHES = {"crashes": 2, "transactions": 0, "grain": "coarse"}


@pytest.mark.parametrize(
    "bounds",
    [{"crashes": 0, "partitions": 1}, pytest.param({"partitions": 1}, marks=pytest.mark.long)],
    ids=str,
)
def test_every_server_of_release_fixed_catches_up_after_a_partition(bounds):
    """The standard suite checks two crashes."""
    result = check(shipped("zookeeper"), {"release": "fixed", **bounds})
    assert (result.verdict, verdicts(result)["CatchUp"]) == ("holds", "holds")


@pytest.mark.parametrize(
    ("release", "variant"), [("3.9.5", ()), ("fixed", "resigns-for-later-epoch=no")], ids=str
)
def test_without_the_remedy_a_server_refuses_its_leader_indefinitely(release, variant):
    bounds = TWO_CRASHES | {"release": release}
    result = check(shipped("zookeeper"), bounds, Options(properties=("CatchUp",)), variant=variant)
    assert result.counterexample.property == "CatchUp"
