"""Compares distributed searches with single-process ones. ``native_engine/test_mpi.py`` runs this under ``mpirun``."""

from __future__ import annotations

import os
import signal
import sys
import tempfile
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, given, settings

from tests.checker.agreement import STORES, TWO_PHASE_COMMIT, bounded, facts, first_goal, native
from tests.checker.counterexample.test_failure import compare_with_oracle
from tests.checker.dsl.test_require_bound import list_bounded, make_walk
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import Limits, Model
from zabcheck.checker.diagnostics import NoteKind, StopCause
from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.native_engine import block_selection, owner_selection
from zabcheck.checker.native_engine.distributed_core import Shard
from zabcheck.checker.native_engine.mpi import MpiWorld, detect_rank, run_distributed
from zabcheck.checker.native_engine.persistence.checkpoint import Checkpoint
from zabcheck.checker.native_engine.session import NativeSession
from zabcheck.model import MODEL_NAMES, shipped

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress

SINGLE_PROCESS = patch.object(MpiWorld, "current", None)


def assert_ranks_agree(model: Model[Any], scope: Any, states: int = 0, **options: Any) -> CheckResult:
    """Assert that one process and all ranks agree within about ``states`` states; return the distributed result."""
    with SINGLE_PROCESS:
        limits = bounded(model, scope, states) if states else Limits()
        single = native(model, scope, limits=limits, **options)
    distributed = native(model, scope, limits=limits, **options)
    assert distributed.search_notes[-1].kind is NoteKind.DISTRIBUTED
    # With symmetry, an orbit's representative varies, and so do the counts per instance, but not their sums.
    assert (facts(distributed), distributed.symmetric_states) == (facts(single), single.symmetric_states), (
        model.name
    )
    return distributed


def check_two_phase_commit() -> None:
    model = TWO_PHASE_COMMIT
    assert assert_ranks_agree(model, model.scope(4), witness=first_goal(model)).witness


def check_shipped_models() -> None:
    for name in MODEL_NAMES:
        assert_ranks_agree(shipped(name), None, 500)


@settings(
    max_examples=25, derandomize=True, database=None, deadline=None, suppress_health_check=list(HealthCheck)
)
@given(programs())
def check_random_models(program: Program) -> None:
    model = build(program)
    for store in STORES:
        assert_ranks_agree(model, Scope(program.nodes), 500, store=store, witness=first_goal(model))


def check_traces() -> None:
    zookeeper, model = shipped("zookeeper"), TWO_PHASE_COMMIT
    assert assert_ranks_agree(
        zookeeper, None, variant="ZOOKEEPER-4685", properties=("AckConsistent",)
    ).counterexample
    assert assert_ranks_agree(zookeeper, None, variant="ZOOKEEPER-3769", properties=("Join",)).counterexample
    assert assert_ranks_agree(model, model.scope(5), symmetry=True, witness=first_goal(model)).witness
    with patch.object(block_selection, "SELECT_AFTER_STATES", 2_000):
        assert assert_ranks_agree(model, model.scope(7), workers=2, witness=first_goal(model)).witness


def check_errors() -> None:
    for kind, seed in product(("transition", "step", "invariant", "final", "recoverable"), range(3)):
        compare_with_oracle(seed, kind)
    result = assert_ranks_agree(make_walk([(0, 1, "plain"), (1, 2, "bounded")], {1}), None)
    assert list_bounded(result) == ["can", "will"]


def check_checkpoints() -> None:
    model, scope = TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(6)
    for store in STORES:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "search")
            first = native(model, scope, store=store, checkpoint=file, limits=Limits(states=300))
            native(model, scope, store=store, checkpoint=file, resume=file, limits=Limits(states=20_000))
            shard_files = list(file.parent.glob("*.rank*"))
            assert (first.verdict, len(shard_files)) == ("incomplete", first.workers - 1)
            assert facts(native(model, scope, store=store, resume=file)) == facts(
                assert_ranks_agree(model, scope)
            )
            with SINGLE_PROCESS, pytest.raises(CheckpointError, match="resume it with `mpirun -n"):
                native(model, scope, store=store, resume=file)
            shard_files[0].unlink()
            with pytest.raises(CheckpointError, match="cannot read"):
                native(model, scope, store=store, resume=file)


def check_owners() -> None:
    """Search levels that take many messages, with owner blocks, and stop at the state limit and the memory limit."""
    model, scope = TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(8)
    with (
        patch.object(block_selection, "SELECT_AFTER_STATES", 20_000),
        patch.multiple(owner_selection, MAX_DEVIATION=0.3, MAX_IMBALANCE=3),
        tempfile.TemporaryDirectory() as folder,
    ):
        file = Path(folder, "search")
        stopped = native(model, scope, checkpoint=file, limits=Limits(states=300_000))
        assert 300_000 <= stopped.distinct_states < 320_000
        assert Checkpoint(file).read_progress(model)["owner_blocks"]
        with patch.object(NativeSession, "memory_limit", 10 << 20):
            stopped = native(model, scope, checkpoint=file, resume=file)
        assert stopped.stop_reason.cause is StopCause.MEMORY_LIMIT
        assert NoteKind.CHECKPOINT_WRITTEN in [note.kind for note in stopped.search_notes]
        with SINGLE_PROCESS:
            single = native(model, scope)
        assert facts(native(model, scope, resume=file)) == facts(single)


def fail_to_receive() -> None:
    native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(6))


def kill_a_rank(file: str) -> None:
    """Kill rank 1 as soon as a checkpoint exists."""

    def listen(progress: Progress) -> None:
        if progress.distinct_states > 1_000 and Path(file).exists():
            os.kill(int(Path(f"{file}.pid").read_text()), signal.SIGKILL)

    with (
        patch.multiple(
            "zabcheck.checker.native_engine.bfs",
            CHECKPOINT_INTERVAL=0,
            MAX_CHECKPOINT_OVERHEAD=1e9,
            POLL_INTERVAL=0,
        ),
        patch("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0),
    ):
        native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(5), checkpoint=Path(file), on_progress=listen)


def check_resumed(file: str) -> None:
    model, scope = TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(5)
    assert facts(native(model, scope, resume=Path(file))) == facts(assert_ranks_agree(model, scope))


if __name__ == "__main__":
    _, name, *arguments = sys.argv
    if name == "kill_a_rank" and detect_rank() == 1:
        Path(f"{arguments[0]}.pid").write_text(str(os.getpid()))
    if name == "fail_to_receive" and detect_rank() == int(arguments.pop()):
        patch.object(Shard, "receive_message", side_effect=ValueError("invalid message")).start()
    sys.exit(run_distributed(lambda: globals()[name](*arguments) or 0))
