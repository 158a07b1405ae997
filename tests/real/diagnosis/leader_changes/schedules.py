"""Records the write-losing schedules of ``zabcheck bugs --jars``. Their clients, not `validate`, observe the loss."""

from __future__ import annotations

import csv
import json
import re
import shutil
import tempfile
from dataclasses import asdict, replace
from pathlib import Path
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import LOG_NAME, HarnessError
from tests.real.diagnosis.leader_changes.truth import EARLY_NAME, LOSS_NAME, Establishment, parse_time
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.record import REPOSITORY
from zabcheck.conformance.builds.result import Outcome
from zabcheck.conformance.builds.runner import run_schedule
from zabcheck.conformance.builds.schedule import load_schedules

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from zabcheck.conformance.builds.schedule import Schedule

OUTCOMES = REPOSITORY / "tests/conformance/builds/outcomes.csv"
ESTABLISHED = re.compile(r"^(.{23}) .* Have quorum of supporters.* zxid: (0x\w+)$", re.MULTILINE)


def list_losing_schedules() -> list[Schedule]:
    return [schedule for schedule in load_schedules() if schedule.judge == "lost-write"]


def list_affected_releases(schedule: Schedule) -> list[str]:
    """Return the releases on which a schedule is known to lose its write, oldest first."""
    wanted = [schedule.bug, schedule.variant, Outcome.REPRODUCED]
    return [release for release, *row in csv.reader(OUTCOMES.read_text().splitlines()) if row == wanted]


def read_establishments(folder: Path) -> list[Establishment]:
    found = [
        Establishment(int(zxid, 16) >> 32, int(log.parent.name[1:]), parse_time(time), has_lost=False)
        for log in folder.glob(f"s*/{LOG_NAME}")
        for time, zxid in ESTABLISHED.findall(log.read_text())
    ]
    return sorted(found, key=lambda each: each.time)


def copy_servers(folder: Path, target: Path) -> None:
    """Copy what an operator has: text logs, configurations and disks, but no capture or client history."""
    for home in folder.glob("s*/"):
        ignored = shutil.ignore_patterns("conf", "*.out", "*.tmp", "*.pid", "hosts")
        shutil.copytree(home, target / home.name, ignore=ignored)


def record_schedule(schedule: Schedule, jars: Path, target: Path) -> None:
    """Run a schedule, whose steps end before the election that loses the write."""
    shutil.rmtree(target, ignore_errors=True)
    scheduled: list[Establishment] | None = None
    with tempfile.TemporaryDirectory(prefix="zk-") as scratch:
        folder = Path(scratch)

        def on_step(done: int, total: int) -> None:
            nonlocal scheduled
            if done < total or (target / EARLY_NAME).exists():
                return
            if scheduled is None:
                scheduled = read_establishments(folder)
            elif read_establishments(folder) != scheduled:
                copy_servers(folder, target / EARLY_NAME)

        result = run_schedule(schedule, jars, folder, on_step)
        if result.outcome is not Outcome.REPRODUCED:
            raise HarnessError(f"{result.outcome} {result.error}")
        *earlier, last = read_establishments(folder)
        if earlier != scheduled:
            raise HarnessError("not exactly one epoch followed the schedule, so the one that lost is unknown")
        copy_servers(folder, target / EVIDENCE_NAME)
    (target / LOSS_NAME).write_text(json.dumps(list(map(asdict, [*earlier, replace(last, has_lost=True)]))))


def record_schedules(folder: Path, jar_dirs: Mapping[str, Path]) -> Iterator[str]:
    """Record each schedule on the latest of ``jar_dirs`` that has its bug, and yield a line about each."""
    for schedule in list_losing_schedules():
        name = f"{schedule.bug}.{schedule.variant}"
        if not (releases := [release for release in list_affected_releases(schedule) if release in jar_dirs]):
            yield f"{name}: left out, because no installed release has the bug"
            continue
        target = folder / f"{name}-{releases[-1]}"
        try:
            if not (target / LOSS_NAME).exists():
                record_schedule(schedule, jar_dirs[releases[-1]], target)
        except HarnessError as error:
            yield f"{target.name}: failed: {error}"
        else:
            yield f"{target.name}: recorded"
