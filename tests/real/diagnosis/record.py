"""Runs scenarios, and saves each ensemble's files together with observations of its live servers."""

from __future__ import annotations

import json
import logging
import random
import shutil
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import (
    LOG_NAME,
    PORTS_PER_ENSEMBLE,
    Cluster,
    HarnessError,
    Release,
    parse_srvr,
    select_jars,
)
from tests.real.diagnosis.scenario import Scenario
from tests.real.diagnosis.truth import OBSERVATION_NAME, Observation, ServerObservation
from tests.real.diagnosis.workload import CLIENT_ERRORS, Workload, read_tree
from zabcheck.implementation.local.layout import free_ports

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from tests.real.diagnosis.cluster import Server

FAILURE_NAME = "failure.txt"
OBSERVATION_ATTEMPTS = 5


def prepare_release(version: str, jar_dir: Path, folder: Path, ports: Sequence[int]) -> Release:
    """Run a small ensemble whose leader dumps its classes, which shortens every later start."""
    release = Release(version, select_jars(jar_dir), folder / f"{version}.jsa")
    cluster = Cluster(folder / version, ports)
    try:
        cluster.add_server(release)
        leader = cluster.add_server(release)
        leader.java_options.append(f"-XX:ArchiveClassesAtExit={release.class_archive}")
        cluster.start_all()
        Workload(random.Random(0)).write(leader, 20)
        leader.stop()
    finally:
        cluster.close()
    return release


def copy_files(server: Server, target: Path) -> None:
    shutil.copytree(server.home, target / server.home.name, ignore=shutil.ignore_patterns("conf"))
    log = target / server.home.name / LOG_NAME
    text = log.read_bytes()
    log.write_bytes(text[: text.rfind(b"\n") + 1])


def observe(scenario: Scenario, seed: int, target: Path) -> Observation:
    """Copy the running servers' files to ``target``, and read their roles and trees.

    The copy comes first, because reading a tree opens a session, which is a transaction. An attempt counts only if no
    zxid changes during the copy and no role changes until the trees are read.
    """
    servers = scenario.cluster.servers

    def ask_all() -> list[str]:
        return [server.ask_srvr() for server in servers]

    def select(responses: list[str], key: str) -> list[str | None]:
        return [parse_srvr(response).get(key) for response in responses]

    for _ in range(OBSERVATION_ATTEMPTS):
        time.sleep(1)  # lets the servers finish their snapshots and flush their transaction logs
        shutil.rmtree(target, ignore_errors=True)
        before = ask_all()
        try:
            for server in servers:
                copy_files(server, target)
            after_copy = ask_all()
            modes = select(before, "Mode")
            trees = [read_tree(server) if mode else None for server, mode in zip(servers, modes, strict=True)]
        except (shutil.Error, *CLIENT_ERRORS):
            continue
        if select(before, "Zxid") == select(after_copy, "Zxid") and modes == select(ask_all(), "Mode"):
            observed = [
                ServerObservation(
                    name=server.home.name,
                    sid=server.sid,
                    is_observer=server.is_observer,
                    is_started=server.process is not None,
                    srvr=srvr,
                    tree=tree,
                    start_offsets=server.start_offsets,
                    wipe_offset=server.wipe_offset,
                )
                for server, srvr, tree in zip(servers, before, trees, strict=True)
            ]
            return Observation(seed, scenario.history, observed, scenario.workload.acknowledged)
    raise HarnessError("the servers' roles or zxids kept changing")


def record_ensemble(seed: int, target: Path, ports: Sequence[int], releases: Sequence[Release]) -> str:
    """Record one ensemble into ``target``, and return a line about it. A failure leaves its reason and the logs."""
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="zk-") as scratch:
        scenario = Scenario(seed, Path(scratch), ports, releases)
        with scenario.resources:
            try:
                scenario.run()
                observation = observe(scenario, seed, target)
            except (HarnessError, OSError, *CLIENT_ERRORS) as error:
                shutil.copytree(scratch, target, dirs_exist_ok=True)
                reason = f"{', '.join(scenario.history)}: {error!r}"
                (target / FAILURE_NAME).write_text(reason)
                return f"seed {seed}: not recorded: {reason}"
        # The rename lets `score` run while `record` is still running.
        partial = target / f"{OBSERVATION_NAME}.tmp"
        partial.write_text(json.dumps(asdict(observation)))
        partial.rename(target / OBSERVATION_NAME)
    return f"seed {seed}: recorded in {time.monotonic() - began:.0f} s"


def is_finished(target: Path) -> bool:
    """Return whether an ensemble was recorded or failed. A failure is not retried, so that `score` counts it."""
    return (target / OBSERVATION_NAME).exists() or (target / FAILURE_NAME).exists()


def record(folder: Path, seeds: Iterable[int], jar_dirs: Mapping[str, Path], jobs: int) -> Iterator[str]:
    """Record each unfinished seed into ``folder``, and yield a line about it."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    ports = free_ports(jobs * PORTS_PER_ENSEMBLE)
    port_blocks: SimpleQueue[list[int]] = SimpleQueue()
    for job in range(jobs):
        port_blocks.put(ports[job::jobs])
    with tempfile.TemporaryDirectory(prefix="zk-classes-") as scratch:
        versions = sorted(jar_dirs, key=lambda version: [part.zfill(3) for part in version.split(".")])
        releases = [prepare_release(version, jar_dirs[version], Path(scratch), ports) for version in versions]

        def record_seed(seed: int) -> str:
            block = port_blocks.get()
            try:
                return record_ensemble(seed, folder / str(seed), block, releases)
            finally:
                port_blocks.put(block)

        with ThreadPoolExecutor(jobs) as pool:
            pending = [seed for seed in seeds if not is_finished(folder / str(seed))]
            yield from pool.map(record_seed, pending)
