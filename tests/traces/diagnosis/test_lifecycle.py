"""The timeline of a replayed counterexample says only what the model's run has."""

from functools import cache

import pytest

from tests.checker.agreement import needs_core
from tests.traces.oracle.runs import Fault, find_shortest_violation
from zabcheck import validate
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.reports.text.status import list_status_fields

pytestmark = [pytest.mark.slow, needs_core]

FAULTS = [
    *(Fault(f"ZOOKEEPER-{number}", "P1s") for number in (790, 2845, 4643, 4646)),
    *(Fault(f"ZOOKEEPER-{number}", "P2") for number in (1154, 1549, 2845)),
    Fault("trunc-of-committed", "P1s"),
]


@pytest.fixture(scope="module")
def replay(tmp_path_factory):
    @cache
    def validate_replay(fault):
        run, folder = find_shortest_violation(fault), tmp_path_factory.mktemp("replay") / "recording"
        replay_in_process(run.evaluator, run.path, run.states, folder)
        return run, validate(folder)

    return validate_replay


@pytest.mark.long_except("ZOOKEEPER-2845 P1s", "ZOOKEEPER-2845 P2")
@pytest.mark.parametrize("fault", FAULTS, ids=str)
def test_ends_with_the_models_disks(fault, replay):
    run, outcome = replay(fault)
    lifecycle, servers = outcome.followed, run.evaluator.load_proxy(run.states[-1]).servers
    zxid, last = unpack_zxid(int(lifecycle.subject_name, 16)), lifecycle.moments[-1]
    assert [each.durable for each in last.standings[:3]] == [servers[sid].disk.has(zxid) for sid in (1, 2, 3)]
    assert last.status == ("lost" if fault.guarantee == "P1s" else "discarded")


@pytest.mark.parametrize("fault", FAULTS, ids=str)
def test_steps_and_trees(fault, replay, golden):
    _, outcome = replay(fault)
    lifecycle = outcome.followed
    causes = {lifecycle.turning_point: f" <- {lifecycle.reason}"}
    golden("\n".join(moment.happening + causes.get(moment.number, "") for moment in lifecycle.moments))
    golden(dict(list_status_fields(outcome, verbose=True).state)["Trees"])
