"""The timeline of a replayed counterexample says only what the model's run has."""

from functools import cache

import pytest

from tests.checker.agreement import needs_core
from tests.traces.oracle.runs import Fault, find_shortest_violation
from zabcheck import validate
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.formats.zxids import unpack_zxid
from zabcheck.reports.text.status import list_status_fields

pytestmark = [needs_core, pytest.mark.slow]

FAULTS = [Fault("ZOOKEEPER-2845", "P1s"), Fault("ZOOKEEPER-2845", "P2"), Fault("ZOOKEEPER-4646", "P1s")]
# Their counterexamples take seconds to find. The outputs are here because CI runs every case that uses `golden`.
COSTLY_FAULTS = {
    Fault("ZOOKEEPER-790", "P1s"): (
        [
            "leader 3 has the last zxid 0x200000000 at its first synchronization <- this violates VoteTruth",
            "server 3 establishes epoch 3",
            "server 2 establishes epoch 2",
            "server 2 proposes the transaction",
            "server 2 acknowledges it",
            "servers 1 and 2 write it to their logs",
            "server 2 commits it after epoch 3 started without it, so it is lost",
            "client receives a success response",
        ],
        "server 3 lacks 0x200000001",
    ),
    Fault("ZOOKEEPER-4643", "P1s"): (
        [
            "server 2 establishes epoch 2",
            "server 2 proposes the transaction",
            "server 1 writes it to its log",
            "server 2 acknowledges it",
            "server 2 writes it to its log",
            "server 2 commits it",
            "server 2 stops (time inferred)",
            "server 3 receives a DIFF that includes it",
            "server 3 stops (time inferred)",
            "server 2 restarts with it on disk",
            "server 3 restarts without it",
            "server 2 receives a TRUNC that removes it",
            (
                "server 3 establishes epoch 4 without it, so it is lost <- 0x200000001 was committed, but "
                "server 3 established epoch 4 from 0x100000001"
            ),
        ],
        "servers 2 and 3 lack 0x200000001",
    ),
    Fault("ZOOKEEPER-1154", "P2"): (
        [
            "server 2 establishes epoch 2",
            "server 2 proposes the transaction",
            "server 2 acknowledges it",
            "server 2 writes it to its log",
            "server 2 stops (time inferred)",
            "server 1 establishes epoch 3 without it, so it is discarded",
            "server 2 restarts with it on disk",
            (
                "server 2 receives a DIFF, which does not remove it <- probably this step; epoch 2 ends at "
                "0x200000001 on server 2 and at 0x200000000 on server 1, and both servers have later epochs"
            ),
        ],
        "6 znodes on server 1, 7 znodes on server 2 and 6 znodes on server 3",
    ),
    Fault("ZOOKEEPER-1549", "P2"): (
        [
            "server 2 establishes epoch 2",
            "server 2 proposes the transaction",
            "server 2 acknowledges it",
            "server 2 writes it to its log",
            "server 2 stops (time inferred)",
            "server 2 restarts with it on disk",
            "server 2 stops (time inferred)",
            "server 2 restarts with it on disk",
            "server 2 receives a TRUNC that removes it",
            (
                "server 2 reloads its database, which still has it <- server 2 receives TRUNC 0x100000001 but "
                "still has 0x200000001"
            ),
            "server 1 establishes epoch 4 without it, so it is discarded",
        ],
        (
            "servers 1 and 3 have the same 5 znodes at zxid 0x100000001; "
            "server 2 not compared: no common zxid can be rebuilt"
        ),
    ),
    Fault("trunc-of-committed", "P1s"): (
        [
            "server 3 establishes epoch 2",
            "server 3 proposes the transaction",
            "server 1 writes it to its log",
            "server 1 stops (time inferred)",
            "server 3 acknowledges it",
            "server 3 writes it to its log",
            "server 3 commits it",
            "server 1 restarts with it on disk",
            "server 1 receives a TRUNC that removes it",
            (
                "server 1 establishes epoch 3 without it, so it is lost <- 0x200000001 was committed, but "
                "server 1 established epoch 3 from 0x100000001"
            ),
        ],
        "servers 1 and 2 lack 0x200000001",
    ),
}


@pytest.fixture(scope="module")
def replay(tmp_path_factory):
    @cache
    def validate_replay(fault):
        run, folder = find_shortest_violation(fault), tmp_path_factory.mktemp("replay") / "recording"
        replay_in_process(run.evaluator, run.path, run.states, folder)
        return run, validate(folder)

    return validate_replay


@pytest.mark.parametrize("fault", [*FAULTS, *COSTLY_FAULTS], ids=str)
def test_ends_with_the_models_disks(fault, replay):
    run, outcome = replay(fault)
    lifecycle, servers = outcome.followed, run.evaluator.load_proxy(run.states[-1]).servers
    zxid, last = unpack_zxid(int(lifecycle.subject_name, 16)), lifecycle.moments[-1]
    assert [each.durable for each in last.standings[:3]] == [servers[sid].disk.has(zxid) for sid in (1, 2, 3)]
    assert last.status == ("lost" if fault.guarantee == "P1s" else "discarded")


def describe_steps_and_trees(outcome):
    lifecycle = outcome.followed
    causes = {lifecycle.turning_point: f" <- {lifecycle.reason}"}
    steps = [moment.happening + causes.get(moment.number, "") for moment in lifecycle.moments]
    return steps, str(dict(list_status_fields(outcome, verbose=True).state)["Trees"])


@pytest.mark.parametrize("fault", FAULTS, ids=str)
def test_steps_and_trees(fault, replay, golden):
    steps, trees = describe_steps_and_trees(replay(fault)[1])
    golden("\n".join(steps))
    golden(trees)


@pytest.mark.parametrize("fault", COSTLY_FAULTS, ids=str)
def test_steps_and_trees_after_a_costly_search(fault, replay):
    assert describe_steps_and_trees(replay(fault)[1]) == COSTLY_FAULTS[fault]
