"""An interrupted step leaves the model's disk in real files."""

import pytest

from tests.model.zookeeper.test_remedies import COARSE, Run
from zabcheck import validate
from zabcheck.conformance.in_process.ensemble import get_data_dir
from zabcheck.conformance.in_process.replay import replay_in_process
from zabcheck.conformance.in_process.server import FineStorageHistory
from zabcheck.implementation.disk.log_files import TransactionLog
from zabcheck.implementation.disk.storage import read_epoch_files
from zabcheck.model.zookeeper.state.log import History

pytestmark = pytest.mark.slow
BOUNDS = {"history": 0, "transactions": 3, "crashes": 2, "write_failures": 1, **COARSE}
each_storage = pytest.mark.parametrize("storage", ["coarse", "fine"])


def take(run, name):
    """Take a step with the choices in its name."""
    successor = run.stepper.take_step(run.states[-1], name)
    run.path.append(successor.step)
    run.states.append(successor.state)


def replay(run, folder):
    return replay_in_process(run.stepper.evaluator, run.path, run.states, folder)


def read_disk(folder, sid):
    data = get_data_dir(folder, sid)
    return *read_epoch_files(data), [str(txn.zxid) for txn in TransactionLog(data).read()]


def start_ensemble(*variants, storage):
    run = Run(*variants, storage=storage, **BOUNDS)
    run.take("elect(3, ⟨1, 2, 3⟩)")
    run.settle(1, 2, 3)
    run.take("leader_process_request(3)")
    run.settle(1, 2, 3)
    return run


def approach_trunc(*variants, storage):
    """Server 3 rejoins with two proposals that no other server has."""
    run = start_ensemble(*variants, storage=storage)
    run.take("leader_process_request(3)", "leader_process_request(3)", "crash(3)")
    run.take("learner_notice_end(1, 3)", "learner_notice_end(2, 3)", "elect(2, ⟨1, 2⟩)")
    run.settle(1, 2)
    run.take("restart(3)", "join(3, 2)", "leader_send_newleader(2, 3)")
    return run


@each_storage
@pytest.mark.parametrize(
    ("variants", "step", "records"),
    [
        ((), "crash_during(3, learner_process_trunc, ⟨3, 2⟩) #1,0", ["1.1", "1.2"]),
        (("truncs-newest-first=no",), "crash_during(3, learner_process_trunc, ⟨3, 2⟩) #1,0", ["1.1", "1.3"]),
        ((), "fail_during(3, learner_process_trunc, ⟨3, 2⟩) #1", ["1.1", "1.2", "1.3"]),
    ],
    ids=["prefix", "gap", "failure"],
)
def test_replays_an_interrupted_trunc(variants, step, records, storage, tmp_path):
    run = approach_trunc(*variants, storage=storage)
    take(run, step)
    assert replay(run, tmp_path).agrees
    assert read_disk(tmp_path, 3) == (2, 1, records)
    if not variants:
        assert not validate(tmp_path).violates("P2")


def test_diverges_unless_the_files_are_damaged(tmp_path, monkeypatch):
    run = approach_trunc(storage="fine")
    take(run, "crash_during(3, learner_process_trunc, ⟨3, 2⟩) #1,0")
    monkeypatch.setattr(FineStorageHistory, "leave_partial", History.leave_partial)
    assert replay(run, tmp_path).steps == len(run.path) - 1


@pytest.mark.parametrize(
    ("step", "epochs"),
    [("crash_during(3, elect, ⟨3, ⟨2, 3⟩⟩) #1", (1, 0)), ("fail_during(3, elect, ⟨3, ⟨2, 3⟩⟩) #1", (0, 0))],
    ids=["crash", "failure"],
)
def test_replays_a_fault_at_an_epoch_file(step, epochs, tmp_path):
    run = Run(**BOUNDS)
    take(run, step)
    assert replay(run, tmp_path).agrees
    assert read_disk(tmp_path, 3) == (*epochs, [])


@each_storage
def test_a_leader_neither_logs_nor_counts_a_failed_write(storage, tmp_path):
    run = start_ensemble("ZOOKEEPER-4882", storage=storage)
    take(run, "fail_during(3, leader_process_request, ⟨3⟩) #1")
    assert replay(run, tmp_path).agrees
    assert read_disk(tmp_path, 3) == (1, 1, ["1.1"])
    events = "".join(file.read_text() for file in tmp_path.glob("s3/data/recording/*.jsonl")).splitlines()
    assert [line for line in events if '"counted"' in line and "0x100000001" in line]
    assert not [line for line in events if '"counted"' in line and "0x100000002" in line]
