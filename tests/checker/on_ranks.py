"""Searches by several ranks, compared with those of one process: test_ranks.py starts this under ``mpirun``."""

from __future__ import annotations

import os
import signal
import sys
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

import pytest
from hypothesis import HealthCheck, given, settings

from tests.checker.agreement import STORES, TWO_PHASE_COMMIT, bounded, facts, first_goal, native
from tests.strategies import Program, Scope, build, programs
from zabcheck.checker import Limits, Model
from zabcheck.checker.errors import CheckpointError
from zabcheck.checker.native_engine import block_selection
from zabcheck.checker.native_engine.mpi import MpiWorld, detect_rank, run_distributed
from zabcheck.model import MODEL_NAMES, shipped

if TYPE_CHECKING:
    from zabcheck.checker import CheckResult
    from zabcheck.checker.result import Progress

ALONE = patch.object(MpiWorld, "current", None)


def same(model: Model[Any], scope: Any, states: int = 0, **options: Any) -> CheckResult:
    """The result of both, within about so many states."""
    with ALONE:
        limits = bounded(model, scope, states) if states else Limits()
        alone = native(model, scope, limits=limits, **options)
    spread = native(model, scope, limits=limits, **options)
    assert "ranks shared the states" in spread.notes[-1]
    # With symmetry it is open which state stands for an orbit, and so which instance fires; their sums are not.
    assert (facts(spread), spread.symmetric_states) == (facts(alone), alone.symmetric_states), model.name
    return spread


def shipped_models() -> None:
    for name in MODEL_NAMES:
        same(shipped(name), None, 500)


@settings(
    max_examples=40, derandomize=True, database=None, deadline=None, suppress_health_check=list(HealthCheck)
)
@given(programs())
def random_models(program: Program) -> None:
    model = build(program)
    for store in STORES:
        same(model, Scope(program.nodes), 1_000, store=store, witness=first_goal(model))


def runs() -> None:
    zookeeper, model = shipped("zookeeper"), TWO_PHASE_COMMIT
    assert same(zookeeper, None, variant="ZOOKEEPER-4685", properties=("AckConsistent",)).counterexample
    assert same(zookeeper, None, variant="ZOOKEEPER-3769", properties=("Join",)).counterexample
    assert same(model, model.scope(5), symmetry=True, witness=first_goal(model)).witness
    with patch.object(block_selection, "SELECT_AFTER_STATES", 2_000):
        assert same(model, model.scope(7), workers=2, witness=first_goal(model)).witness


def checkpoints() -> None:
    model, scope = TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(6)
    for store in STORES:
        with tempfile.TemporaryDirectory() as folder:
            file = Path(folder, "search")
            first = native(model, scope, store=store, checkpoint=file, limits=Limits(states=300))
            native(model, scope, store=store, checkpoint=file, resume=file, limits=Limits(states=20_000))
            shares = list(file.parent.glob("*.rank*"))
            assert (first.verdict, len(shares)) == ("incomplete", first.workers - 1)
            assert facts(native(model, scope, store=store, resume=file)) == facts(same(model, scope))
            with ALONE, pytest.raises(CheckpointError, match="has to be resumed with mpirun -n"):
                native(model, scope, store=store, resume=file)
            shares[0].unlink()
            with pytest.raises(CheckpointError, match="cannot read"):
                native(model, scope, store=store, resume=file)


def loss(file: str) -> None:
    """Lose rank 1 once there is a checkpoint."""

    def listen(progress: Progress) -> None:
        if progress.distinct_states > 10_000 and Path(file).exists():
            os.kill(int(Path(f"{file}.pid").read_text()), signal.SIGKILL)

    with (
        patch.multiple("zabcheck.checker.native_engine.bfs", CHECKPOINT_EVERY=0, PAUSE=1e9, REPORT_EVERY=0),
        patch("zabcheck.checker.exploration.problem.POLL_INTERVAL", 0),
    ):
        native(TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(6), checkpoint=Path(file), on_progress=listen)


def after_loss(file: str) -> None:
    model, scope = TWO_PHASE_COMMIT, TWO_PHASE_COMMIT.scope(6)
    assert facts(native(model, scope, resume=Path(file))) == facts(same(model, scope))


if __name__ == "__main__":
    _, name, *arguments = sys.argv
    if name == "loss" and detect_rank() == 1:
        Path(f"{arguments[0]}.pid").write_text(str(os.getpid()))
    sys.exit(run_distributed(lambda: globals()[name](*arguments) or 0))
