"""The schedule of server faults, without servers."""

from pathlib import Path
from random import Random

import pytest

from zabcheck import UsageError
from zabcheck.cli.ensemble.fault_injection import ServerFaults
from zabcheck.implementation.local.layout import EnsembleLayout


def record_faults(layout: EnsembleLayout, refused: tuple[str, ...] = ()) -> tuple[ServerFaults, list]:
    """Return an injector, and the list that receives its successful commands and the seconds that it waits."""
    steps = []

    def execute(command: str) -> None:
        if command.startswith(refused):
            raise UsageError("refused")
        steps.append(command)

    return ServerFaults(execute, layout, steps.append), steps


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "timeout"),
    [((), 5), (("syncLimit=40",), 20), (("tickTime=3000",), 30), (("syncLimit=1", "tickTime=20"), 0.02)],
)
def test_first_fault_outlasts_the_leaders_timeout(tmp_path: Path, settings: tuple, timeout: float) -> None:
    EnsembleLayout(tmp_path, settings=settings).write()
    for seed in range(20):
        faults, steps = record_faults(EnsembleLayout.in_folder(tmp_path))
        faults.inject(Random(seed))
        fault, seconds, _ = steps
        assert fault in ("kill leader", "pause leader", "isolate leader")
        assert timeout + 1 < seconds < 2 * timeout + 2


def test_fault_ends_with_the_workload() -> None:
    faults, steps = record_faults(EnsembleLayout(Path()))
    faults.inject(Random(0), 0.5)
    assert steps[1] == 0.5


def test_refused_fault_is_not_counted_or_undone() -> None:
    """An ensemble with ``reconfigEnabled`` has no proxies."""
    faults, steps = record_faults(EnsembleLayout(Path()), refused=("isolate", "cut", "heal"))
    random = Random(0)
    for _ in range(50):
        faults.inject(random)
    assert set(faults.counts) == {"kill leader", "kill follower", "pause leader", "pause follower"}
    assert len(steps) == 3 * faults.counts.total()


def test_another_leader_fault_replaces_a_refused_first_fault() -> None:
    for seed in range(20):
        faults, steps = record_faults(EnsembleLayout(Path()), refused=("isolate",))
        faults.inject(Random(seed))
        assert steps[::2] in (["kill leader", "start"], ["pause leader", "resume"])
