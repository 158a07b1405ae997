"""Records ensembles in parallel, each in its own process and, where the machine allows, its own namespaces."""

from __future__ import annotations

import logging
import pickle
import random
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING

from tests.real.diagnosis import observe
from tests.real.diagnosis.cluster import PORTS_PER_ENSEMBLE, Cluster, Release, select_jars
from tests.real.diagnosis.network import ISOLATE, find_obstacle
from tests.real.diagnosis.observe import FAILURE_NAME, Job
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.diagnosis.workload import Workload
from zabcheck.implementation.local.layout import free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from tests.real.diagnosis.observe import AnyPlan
    from tests.real.diagnosis.plan import Plan

REPOSITORY = Path(__file__).parents[3]


def dump_classes(release: Release, ports: Sequence[int]) -> None:
    """Run a small ensemble whose leader writes the release's class archive, which shortens every later start."""
    cluster = Cluster(release.class_archive.with_suffix(""), list(ports))
    try:
        cluster.add_server(release)
        leader = cluster.add_server(release)
        leader.java_options.append(f"-XX:ArchiveClassesAtExit={release.class_archive}")
        cluster.start_all()
        Workload(random.Random(0)).write(leader, 20)
        leader.stop()
    finally:
        cluster.kill_all()


def make_release(version: str, jar_dir: Path, folder: Path) -> Release:
    return Release(version, select_jars(jar_dir), folder / f"{version}.jsa")


def run_job(job: Job, module: str) -> str:
    """Record one ensemble by running ``module``, and return a line about it."""
    began = time.monotonic()
    command = [*(ISOLATE if job.has_namespaces else ()), sys.executable, "-m", module]
    done = subprocess.run(command, input=pickle.dumps(job), cwd=REPOSITORY, capture_output=True, check=False)
    if done.returncode == 0:
        return f"{job.plan}: recorded in {time.monotonic() - began:.0f} s"
    reason = done.stderr.decode().strip()
    job.target.mkdir(parents=True, exist_ok=True)
    (job.target / FAILURE_NAME).write_text(reason)
    return f"{job.plan}: failed: {reason}"


def is_finished(target: Path) -> bool:
    """Return whether an ensemble was recorded or failed. A failure is not retried, so that `score` counts it."""
    return (target / OBSERVATION_NAME).exists() or (target / FAILURE_NAME).exists()


def record(folder: Path, plans: Sequence[Plan], jar_dirs: Mapping[str, Path], jobs: int) -> Iterator[str]:
    """Record each unfinished plan that this machine can run into ``folder``, and yield a line about each."""
    obstacle = find_obstacle()
    possible = []
    for plan in plans:
        if obstacle and plan.needs_namespaces:
            yield f"{plan}: left out, because it needs root and namespaces: {obstacle}"
        elif plan.uses_tls and not shutil.which("openssl"):
            yield f"{plan}: left out, because it needs openssl"
        else:
            possible.append(plan)
    yield from run_plans(folder, possible, jar_dirs, jobs, observe.__name__)


def run_plans(
    folder: Path, plans: Sequence[AnyPlan], jar_dirs: Mapping[str, Path], jobs: int, module: str
) -> Iterator[str]:
    """Run ``module`` on each unfinished plan, and yield a line about each."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    has_namespaces = not find_obstacle()
    pending = [plan for plan in plans if not is_finished(folder / str(plan.seed))]
    if not pending:
        return
    ports = free_ports(jobs * PORTS_PER_ENSEMBLE)
    port_blocks: SimpleQueue[list[int]] = SimpleQueue()
    for job in range(jobs):
        port_blocks.put(ports[job::jobs])
    with tempfile.TemporaryDirectory(prefix="zk-classes-") as classes:
        releases = [make_release(version, jars, Path(classes)) for version, jars in jar_dirs.items()]
        if len(pending) > 1:  # an archive takes longer to write than it saves a single ensemble
            for release in releases:
                dump_classes(release, ports)

        def record_plan(plan: AnyPlan) -> str:
            block, target = port_blocks.get(), folder.resolve() / str(plan.seed)
            try:
                with tempfile.TemporaryDirectory(prefix="zk-") as scratch:
                    return run_job(Job(plan, target, Path(scratch), block, releases, has_namespaces), module)
            finally:
                port_blocks.put(block)

        pool = ThreadPoolExecutor(jobs)
        try:
            for future in as_completed([pool.submit(record_plan, plan) for plan in pending]):
                yield future.result()
        finally:
            pool.shutdown(cancel_futures=True)
