"""Names that commit 74528c5 offered still work."""

import dataclasses
import os
import signal
from pathlib import Path

import pytest

import zabcheck
from tests.compatibility.command_surface import ZAB, run, run_json
from tests.compatibility.explorer_surface import collect_routes
from tests.waiting import wait_until
from zabcheck.checker import Limits, Options
from zabcheck.implementation.ensemble import Ensemble
from zabcheck.implementation.plan import Plan, free_ports
from zabcheck.model import zab, zookeeper

ENSEMBLE = Path(__file__).parent / "data/74528c5/ensemble"
MODEL = """
from dataclasses import dataclass
from zabcheck.checker import Model

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    on: bool = False

model = Model("switch", "A switch.", Scope)
model.initial(lambda scope: State())
model.invariant(name="Off", over=None, needs=None)(lambda state: not state.on)

@model.transition()
def flip(state):
    state.on = not state.on
"""


def test_ensemble_writes_the_configuration_of_its_plan():
    ensemble = Ensemble(plan=Plan(Path("ensemble"), servers=2, client_port=12345, tick=200))
    assert ensemble.hosts == "127.0.0.1:12345,127.0.0.1:12346"
    assert "tickTime=200" in (ensemble.plan.home(2) / "zoo.cfg").read_text()
    assert [state.process for state in ensemble.states()] == ["down", "down"]


@pytest.mark.servers
def test_ensemble_runs_the_documented_example():
    ensemble = Ensemble(
        Plan(Path("ensemble"), servers=3, client_port=free_ports(3)[0], tick=200, release="mended")
    )
    ensemble.start()
    try:
        ensemble.isolate(ensemble.settle(60))
        ensemble.kill(1)
        ensemble.heal()
        ensemble.start()
        assert ensemble.settle(60) in ensemble.plan.sids

        os.kill(ensemble.pids[2], signal.SIGKILL)
        wait_until(ensemble.ended, "server 2 has exited")
        assert ensemble.ended() == {2: Path("ensemble/s2/server.out").read_text().splitlines()}
        assert "SIGKILL" in ensemble.state(2).reason
        ensemble.restart(2)
        ensemble.settle(60)
        assert ensemble.state(2).process == "running"
    finally:
        ensemble.stop()


@pytest.mark.slow
def test_explore_of_names_the_model_of_a_result():
    Path("switch.py").write_text(MODEL)
    assert run("check switch.py --json run.json")[0] == 1
    assert not list(collect_routes("model", "run.json", ["about"]))
    served = dict(collect_routes("model", "run.json --of switch.py", ["about"]))
    assert served["explorer model POST"] == ["/api/about"]


@pytest.mark.parametrize("checkpoint", [Path("saved"), None])
def test_options_accept_both_positional_orders(checkpoint):
    common = ((), Limits(), 1, "fingerprint", False, True, None)
    rest = {"checkpoint": checkpoint, "resume": Path("earlier"), "cache": False, "on_progress": print}
    assert Options(*common, *rest.values()) == Options(**rest)
    assert Options(*common, True, *rest.values()) == Options(all_violations=True, **rest)


@pytest.mark.slow
def test_log_writes_fail_enables_the_fault():
    scope = zookeeper.model.varied(zookeeper.Scope(release="fixed"), ["log-writes-fail=yes"])
    assert (scope.switches.stops_when_log_fails, scope.write_failures) == (False, 1)
    query = "check zookeeper --servers 2 --release mended --crashes 0 --write-failures 0 --property MemDisk"
    assert run_json(f"{query} --variant log-writes-fail=yes")[1]["transitions"]["log_write_fail"] > 0
    for release in run_json("releases")[1]:
        assert (release["switches"]["log_writes_fail"] == "yes") == ("ZOOKEEPER-4882" in release["bugs"])


@pytest.mark.slow
@pytest.mark.parametrize("hook", ["hears_commits", "is_next"])
def test_rules_subclass_changes_the_protocol(hook):
    scope = zab.Scope(servers=2, transactions=1, epochs=1, timeouts=0, restarts=0)
    refusing = type("Refusing", (zab.Rules,), {hook: lambda *_: False})
    commits = [
        zabcheck.check("zab", each, engine="interpreted").transitions["follower_process_commit"].fired
        for each in (scope, dataclasses.replace(scope, rules=refusing()))
    ]
    assert commits[0] > commits[1] == 0


@pytest.mark.slow
def test_renamed_property_is_reported_under_both_names():
    status, result = run_json(f"check {ZAB} --property CommittedLogDurability")
    assert (status, result["properties"]) == (
        0,
        {"CommittedLogKept": "holds", "CommittedLogDurability": "holds"},
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "violated", "undecided"),
    [
        ("restart-loses-accepted-epoch", "EpochOrder", "LogEpoch"),
        ("restart-loses-accepted-epoch", "AcceptedEpochMonotone", "CurrentEpochMonotone"),
        ("restart-loses-current-epoch", "LogEpoch", "EpochOrder"),
        ("restart-loses-current-epoch", "CurrentEpochMonotone", "AcceptedEpochMonotone"),
    ],
)
def test_merged_property_refutes_only_the_false_conjunct(variant, violated, undecided):
    query = f"check {ZAB} --restarts 1 --timeouts 1 --variant {variant} --property {violated} --engine interpreted"
    properties = run_json(query)[1]["properties"]
    assert (properties[violated], properties[undecided]) == ("violated", "incomplete")


@pytest.mark.slow
def test_bug_lists_the_other_properties_as_not_checked():
    properties = run_json("check zookeeper --bug ZOOKEEPER-1419")[1]["properties"]
    assert properties.keys() >= zookeeper.model.properties.keys()
    assert properties.pop("VoteOrder") == properties.pop("NoVoteCircle") == "violated"
    assert set(properties.values()) == {"not checked"}


@pytest.mark.slow
def test_validate_alias_holds_only_with_its_own_evidence():
    Path("ensemble").symlink_to(ENSEMBLE)
    result = run_json("validate ensemble")[1]
    found = {
        alias: (result["properties"][alias], result["property_details"][alias]["checked"])
        for alias in result["property_aliases"]
    }
    assert result["properties"]["SameZxid"] == "holds"
    assert found == {  # as reported by 74528c5
        "Leadership1": ("holds", 2),
        "ActivationQuorum": ("holds", 5),
        "EpochOrder": ("holds", 8),
        "CommitQuorum": ("holds", 1),
        "RecordAgreement": ("holds", 1),
        "ProposalAgreement": ("not decidable", 0),
        "InitialHistoryIntegrity": ("not decidable", 0),
    }
