"""Runs one schedule on a ZooKeeper build and judges the outcome."""

import time
from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.cds_archive import ensure_archive
from zabcheck.conformance.apache.client import CLIENT_ERRORS
from zabcheck.conformance.apache.replay import write_initial_disks
from zabcheck.conformance.apache.server import StepFailedError
from zabcheck.conformance.builds.ensemble import ScheduleEnsemble
from zabcheck.conformance.builds.executor import ScheduleDriver
from zabcheck.conformance.builds.fuzzy_snapshots import SnapshotSchedule
from zabcheck.conformance.builds.inspection import Inspection
from zabcheck.conformance.builds.judges import JUDGES
from zabcheck.conformance.builds.result import Judgement, Outcome, ScheduleResult
from zabcheck.conformance.builds.schedule import replay_on_model
from zabcheck.conformance.builds.snapshot_runner import run_snapshot_schedule
from zabcheck.conformance.divergence import DivergenceKind
from zabcheck.implementation.errors import ServerError
from zabcheck.model.zookeeper.ensemble import make_cold_disks

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.builds.schedule import Schedule

# A JVM that cannot write an archive is tried only once.
_ensure_archive_once = cache(ensure_archive)


def run_schedule(
    schedule: Schedule | SnapshotSchedule,
    jars: Path,
    folder: Path,
    on_step: Callable[[int, int], None] = lambda *_: None,
) -> ScheduleResult:
    """Drive servers started from ``jars`` through a schedule, with their data in the empty directory ``folder``.

    ``on_step`` receives the number of finished steps and the total, before each step and repeatedly during waits. It
    can cancel the run by raising `KeyboardInterrupt`. No process outlives this call.

    Raises:
        UsageError: The servers cannot start: Java is missing, the jars are unusable, or a port is in use. Any later
            failure of the harness makes the outcome undecided.
    """
    if isinstance(schedule, SnapshotSchedule):
        return run_snapshot_schedule(schedule, jars, folder, lambda: on_step(0, 0))
    started, total = time.monotonic(), len(schedule.steps)
    run = replay_on_model(schedule)
    scope, driver = run.evaluator.scope, ScheduleDriver(schedule, run)

    def poll() -> None:
        on_step(driver.steps_attempted, total)

    _ensure_archive_once(jars)
    write_initial_disks(scope, folder, make_cold_disks(scope))
    judgement, error = Judgement(Outcome.UNDECIDED, ()), ""
    ensemble = ScheduleEnsemble(scope, folder, jars, poll)
    try:
        _start_servers(ensemble, [sid for sid in scope.sids if run.evaluator.is_running(run.states[0], sid)])
        try:
            driver.drive(ensemble, poll)
            decision = JUDGES[schedule.judge](Inspection(ensemble))
            ensemble.require_healthy_host()  # a full disk or a killed server voids the decision
            judgement = decision
        except (UsageError, StepFailedError, OSError) as failure:
            error = str(failure)
        except CLIENT_ERRORS as failure:
            error = f"a client failed with {type(failure).__name__}"
    finally:
        ensemble.close()
    if cause := ensemble.debugger_failure:
        judgement, error = Judgement(Outcome.UNDECIDED, ()), cause.message
    return ScheduleResult(
        schedule.bug,
        schedule.variant,
        judgement.outcome,
        judgement.evidence,
        driver.steps_followed,
        total,
        driver.departure,
        error,
        time.monotonic() - started,
    )


def _start_servers(ensemble: ScheduleEnsemble, sids: list[int]) -> None:
    """Start the servers for the first time, raising `ServerError` with the reason if one does not come up."""
    try:
        ensemble.start(*sids)
    except StepFailedError as error:
        reason = str(error)
        if error.divergence.kind is DivergenceKind.SERVER_EXITED:
            ensemble.require_healthy_host()  # also waits for the process to exit
            ended = ensemble.processes.ended().items()
            reason = next((f"server {sid} did not start: {cause}" for sid, cause in ended), reason)
        raise ServerError(reason) from error
