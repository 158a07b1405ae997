"""The in-process ensemble replays counterexamples and random runs, matching the model in memory and on disk."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from random import Random
from typing import TYPE_CHECKING, Any

import pytest

from tests.implementation.quorum.test_peers import validated
from tests.model.zookeeper.test_remedies import Run
from zabcheck.checker import Options, check
from zabcheck.checker.counterexample.replay import ReplayedRun, replay_trace
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.in_process.ensemble import get_data_dir
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.conformance.in_process.server import read_stored_state
from zabcheck.conformance.in_process.writes import make_entry, to_model_value
from zabcheck.implementation.clients.database import Database
from zabcheck.implementation.disk import entries
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.storage import Storage
from zabcheck.model.zookeeper.protocol import threads
from zabcheck.model.zookeeper.scope import Scope, model

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.result import ServerReplayResult

pytestmark = pytest.mark.servers


@dataclass(frozen=True)
class Case:
    """A bug, the property that it violates in the model, and the one that the validator finds violated, if any."""

    bug: str
    violates: str
    seen: str = ""
    more: tuple[tuple[str, int | str], ...] = ()

    def __str__(self) -> str:
        return " ".join([self.bug, self.violates, *(str(value) for _, value in self.more)])

    @property
    def scope(self) -> Scope:
        """The bounds that the bug needs, with the case's overrides."""
        bounds: dict[str, Any] = dict(model.variants[self.bug].needs)
        scope: Scope = model.variants[self.bug].apply(Scope(**{**bounds, **dict(self.more)}))
        return scope


CASES = [
    Case("ZOOKEEPER-335", "Leadership2"),
    Case("ZOOKEEPER-790", "Leadership2", seen="VoteTruth"),
    Case("ZOOKEEPER-962", "ProposalConsistent"),
    Case("ZOOKEEPER-975", "DecisionSupport", seen="DecisionSupport"),
    Case("ZOOKEEPER-1136", "CommittedLogDurability", seen="P1s"),
    Case("ZOOKEEPER-1154", "P2", seen="P2"),
    Case("ZOOKEEPER-1277", "LogContiguity", seen="EpochFiles"),
    Case("ZOOKEEPER-1419", "NoVoteCircle"),
    Case("ZOOKEEPER-1514", "OwnRound", seen="DecisionSupport"),
    Case("ZOOKEEPER-1653", "EpochFiles", seen="EpochFiles"),
    Case("ZOOKEEPER-2307", "EpochFiles", seen="EpochFiles"),
    Case("ZOOKEEPER-2355", "MemDisk"),
    Case("ZOOKEEPER-2418", "ProposalConsistent"),
    Case("ZOOKEEPER-2845", "P1s", seen="P1s"),
    Case("ZOOKEEPER-3642", "MemDisk"),
    Case("ZOOKEEPER-3911", "AckDurability"),
    Case("ZOOKEEPER-4646", "AckDurability"),
    Case("ZOOKEEPER-4646", "AckDurability", more=(("storage", "fine"),)),
    Case("ZOOKEEPER-4646", "AckDurability", more=(("grain", "coarse"),)),
    Case("ZOOKEEPER-4685", "AckConsistent"),
    Case("ZOOKEEPER-4712", "ProcessConsistency"),
    Case("ZOOKEEPER-4882", "LogContiguity", seen="LogContiguity"),
]


@cache
def find_counterexample(case: Case) -> ReplayedRun:
    """Find a shortest counterexample and replay it on the model."""
    options = Options(properties=(case.violates,), liveness=False)
    result = check(model, case.scope, options)
    assert result.counterexample is not None, result.verdict
    run = replay_trace(model, case.scope, result.counterexample)
    assert run.result.trace == result.counterexample
    return run


def replay_on_servers(run: ReplayedRun, folder: Path) -> ServerReplayResult:
    return replay_in_process(run.evaluator, run.path, run.states, folder)


@pytest.mark.long_except(
    "ZOOKEEPER-790 Leadership2", "ZOOKEEPER-975 DecisionSupport", "ZOOKEEPER-1419 NoVoteCircle"
)
@pytest.mark.parametrize("case", CASES, ids=str)
def test_replays_the_counterexample_of_a_bug(case: Case, tmp_path: Path) -> None:
    run = find_counterexample(case)
    replayed = replay_on_servers(run, tmp_path)
    assert replayed.difference == ""
    assert replayed.agrees
    assert replayed.steps == len(run.path)
    assert {row.what for row in replayed.disk_comparisons} == {
        "acceptedEpoch",
        "currentEpoch",
        "last zxid",
        "transactions",
    }
    if model.properties[case.violates].kind.value == "assertion":
        assert case.violates in replayed.failed_assertions
    outcome = validated(tmp_path)
    violated = {entry.property.name for entry in outcome.properties if entry.verdict == "violated"}
    assert (case.seen in violated) if case.seen else not violated, (violated, outcome.reason)


@pytest.mark.long_cases("ZOOKEEPER-1154 P2", "ZOOKEEPER-2845 P1s", "ZOOKEEPER-4882 LogContiguity")
@pytest.mark.parametrize("case", [case for case in CASES if case.seen], ids=str)
def test_same_steps_conform_without_the_bug(case: Case, tmp_path: Path) -> None:
    run = find_counterexample(case)
    assert run.result.trace is not None
    fixed = replay_trace(model, replace(case.scope, changed=(), release="fixed"), run.result.trace)
    assert fixed.result.trace is None
    assert fixed.result.reason
    replayed = replay_on_servers(fixed, tmp_path)
    assert replayed.agrees, replayed.difference
    outcome = validated(tmp_path)
    assert outcome.verdict == "conforms", [outcome.reason, *map(str, outcome.findings)]


@pytest.mark.parametrize(("variants", "is_reused"), [(("ZOOKEEPER-335",), True), ((), False)])
def test_a_servers_own_log_shows_that_it_leads_an_epoch_twice(variants, is_reused, tmp_path: Path) -> None:
    """The search finds an equally short run with two leaders, which no single log shows."""
    run = Run(*variants)

    def discover(follower: int) -> None:
        run.take(f"elect(3, ⟨{follower}, 3⟩)", f"connect({follower}, 3)")
        run.take(f"leader_process_followerinfo(3, {follower})", f"learner_process_leaderinfo({follower}, 3)")
        run.take(f"leader_process_ackepoch(3, {follower})")

    discover(1)
    run.take("crash(3)", "restart(3)")
    discover(2)
    replayed = replay_in_process(run.stepper.evaluator, run.path, run.states, tmp_path)
    assert (replayed.difference, replayed.steps) == ("", len(run.path))
    assert ("Leadership2" in replayed.failed_assertions) == is_reused
    outcome = validated(tmp_path)
    violated = {entry.property.name for entry in outcome.properties if entry.verdict == "violated"}
    assert ("EpochsMonotone" in violated) if is_reused else outcome.verdict == "conforms"


LONGER = Case("ZOOKEEPER-1136", "CommittedLogDurability")


@pytest.mark.parametrize(
    ("owner", "name", "broken"),
    [
        pytest.param(Database, "apply", lambda *_: None, id="nothing is applied", marks=pytest.mark.long),
        pytest.param(TransactionLog, "commit", lambda *_: None, id="nothing is logged"),
        pytest.param(Storage, "write_epochs", lambda *_: None, id="epochs are not written"),
        pytest.param(entries, "encode_entry", lambda txn: b"?" * 32, id="proposals are corrupted"),
    ],
)
def test_detects_storage_and_encoding_defects(
    owner: Any, name: str, broken: object, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = find_counterexample(LONGER)
    monkeypatch.setattr(owner, name, broken)
    try:
        replayed = replay_on_servers(run, tmp_path)
    except ValueError:
        return  # the corrupted packet cannot be decoded
    assert not replayed.agrees
    assert replayed.difference


def test_stops_at_the_diverging_step(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    run = find_counterexample(LONGER)
    monkeypatch.setattr(threads, "load_database", lambda me: None)
    replayed = replay_on_servers(run, tmp_path)
    assert not replayed.agrees
    assert replayed.steps < len(run.path)


def test_files_match_the_model_after_a_crash(tmp_path: Path) -> None:
    run = find_counterexample(LONGER)
    replay_on_servers(run, tmp_path)
    final_state = run.evaluator.load_proxy(run.states[-1])
    for sid, me in final_state.servers.items():
        files = read_stored_state(get_data_dir(tmp_path, sid), separate_files=False)
        assert to_model_value(files.log) == me.disk.log
    assert any(step.instance.name == "crash" for step in run.path)


@pytest.mark.parametrize("number", [1, 12, -1])
def test_write_number_round_trips(number: int) -> None:
    assert to_model_value(make_entry(number)) == number


def generate_run(seed: int, scope: Scope, length: int) -> tuple[Evaluator, list[PathStep], list[Any]]:
    """Generate a random run of the model that includes faults."""
    random = Random(seed)
    evaluator = Evaluator(model, scope, build_selection(model, scope, ("P1s",)))
    states, path = [evaluator.initial[0]], list[PathStep]()
    while len(path) < length:
        instances = list(evaluator.selection.transitions)
        random.shuffle(instances)
        for instance in instances:
            successors = list(evaluator.successors(states[-1], instance))
            if successors and (not model.transitions[instance.name].fault or random.random() < 0.3):
                choices, after = random.choice(successors)
                path.append(PathStep(instance, choices))
                states.append(after)
                break
        else:
            break
    return evaluator, path, states


BOUNDS: dict[str, Any] = {"crashes": 2, "transactions": 2, "partitions": 1}


@pytest.mark.long_except("fine-1")
@pytest.mark.parametrize("seed", [1, 2, 9])
@pytest.mark.parametrize(
    "scope",
    [
        Scope(**BOUNDS, timeouts=1),
        Scope(**BOUNDS, election="fine", rounds=5),
        Scope(**BOUNDS, window=1, observers=1, release="3.5.3", grain="coarse"),
        Scope(**BOUNDS, window=1, storage="fine"),
    ],
    ids=["fine", "election", "coarse, with an observer", "storage"],
)
def test_replays_random_runs(seed: int, scope: Scope, tmp_path: Path) -> None:
    evaluator, path, states = generate_run(seed, scope, 60)
    replayed = replay_in_process(evaluator, path, states, tmp_path)
    assert replayed.difference == ""
    assert replayed.agrees
