"""Runs one ensemble, and saves its files together with observations of its live servers.

`record` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import json
import logging
import pickle
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, replace
from datetime import datetime
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import LOG_NAME, HarnessError, parse_srvr
from tests.real.diagnosis.network import Network, run_ip
from tests.real.diagnosis.plan import FAULTS, NO_FAULT
from tests.real.diagnosis.session import read_trees
from tests.real.diagnosis.truth import (
    OBSERVATION_NAME,
    Cause,
    Injection,
    Observation,
    ServerObservation,
    derive_status,
    find_faults,
)
from tests.real.diagnosis.workload import CLIENT_ERRORS

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from tests.real.diagnosis.busy.plan import BusyPlan
    from tests.real.diagnosis.cluster import Probe, Release, Server
    from tests.real.diagnosis.leader_changes.truth import FailoverPlan
    from tests.real.diagnosis.plan import Plan
    from tests.real.diagnosis.random_operator.plan import OperatorPlan
    from tests.real.diagnosis.scenario import ActiveFault, Scenario

    AnyPlan = Plan | OperatorPlan | BusyPlan | FailoverPlan

FAILURE_NAME = "failure.txt"
SUMMARY_NAME = "injected.txt"
RECOVERED_SUFFIX = "-after"
OBSERVATION_ATTEMPTS = 5


@dataclass(frozen=True)
class Job:
    plan: AnyPlan
    target: Path
    """the recording's directory; the one after recovery has `RECOVERED_SUFFIX`"""
    scratch: Path
    ports: Sequence[int]
    releases: Sequence[Release]
    has_namespaces: bool

    def prepare_loopback(self) -> None:
        """Prepare a run without a `Network`, and delete what an interrupted one has left."""
        if self.has_namespaces:
            run_ip("link set lo up")
        shutil.rmtree(self.target, ignore_errors=True)


def save_observation(observation: object, target: Path) -> None:
    """Complete a recording. The rename lets a scorer run while the recorder is still running."""
    partial = target / f"{OBSERVATION_NAME}.tmp"
    partial.write_text(json.dumps(asdict(observation)))
    partial.rename(target / OBSERVATION_NAME)


def copy_files(server: Server, target: Path) -> None:
    shutil.copytree(server.home, target / server.home.name, ignore=shutil.ignore_patterns("conf"))
    log = target / server.home.name / LOG_NAME
    text = log.read_bytes()
    log.write_bytes(text[: text.rfind(b"\n") + 1])


def probe_all(servers: Sequence[Server]) -> list[Probe]:
    with ThreadPoolExecutor(len(servers)) as pool:
        return list(pool.map(lambda server: server.probe(), servers))


def read_servers(servers: Sequence[Server], probes: Sequence[Probe]) -> list[ServerObservation]:
    """Describe the servers, with the tree of each that serves according to its probe."""
    serving = [
        server for server, probe in zip(servers, probes, strict=True) if "Mode" in parse_srvr(probe.response)
    ]
    trees = dict(zip(serving, read_trees(serving), strict=True))
    return [
        ServerObservation(
            name=server.home.name,
            sid=server.sid,
            is_observer=server.is_observer,
            is_started=server.process is not None,
            srvr=probe.response,
            tree=trees.get(server),
            start_offsets=list(server.start_offsets),
            wipe_offset=server.wipe_offset,
            probe=probe.format(),
            is_frozen=server.is_frozen,
            has_unusable_disk=server.has_unusable_disk,
        )
        for server, probe in zip(servers, probes, strict=True)
    ]


def observe_servers(servers: Sequence[Server], target: Path) -> list[ServerObservation]:
    """Probe the servers, copy their files to ``target``, and read their trees.

    The copy precedes the trees, because reading a tree opens a session, which is a transaction. An attempt counts only
    if no zxid changes during the copy, and no role changes and no server exits until the trees are read.
    """

    def probe_again(probes: list[Probe]) -> list[Probe]:
        """Repeat the probes, except those of frozen or exited servers, which may take long to fail again."""
        return [
            server.probe() if probe.response or (server.is_running and not server.is_frozen) else probe
            for server, probe in zip(servers, probes, strict=True)
        ]

    def select(probes: list[Probe], key: str) -> list[tuple[str, str | None]]:
        return [(probe.failure, parse_srvr(probe.response).get(key)) for probe in probes]

    probes = probe_all(servers)
    for _ in range(OBSERVATION_ATTEMPTS):
        time.sleep(1)  # lets the servers finish their snapshots and flush their transaction logs
        shutil.rmtree(target, ignore_errors=True)
        probes = probe_again(probes)
        modes = select(probes, "Mode")
        try:
            for server in servers:
                copy_files(server, target)
            after_copy = probe_again(probes)
            observed = read_servers(servers, probes)
        except (shutil.Error, *CLIENT_ERRORS):
            continue
        if select(probes, "Zxid") == select(after_copy, "Zxid") and modes == select(
            probe_again(probes), "Mode"
        ):
            return observed
    raise HarnessError("the servers' roles or zxids kept changing")


def observe(scenario: Scenario, seed: int, target: Path) -> Observation:
    servers = scenario.cluster.servers
    observed = observe_servers(servers, target)
    stopped = [server for server in servers if len(server.start_offsets) > 1 or not server.is_running]
    scenario.explain(Cause.SERVER_STOPPED, stopped)
    explanations = {cause: sorted(ids) for cause, ids in scenario.explanations.items()}
    return Observation(
        seed,
        list(scenario.history),
        observed,
        dict(scenario.workload.acknowledged),
        explanations=explanations,
    )


def save(scenario: Scenario, observation: Observation, target: Path) -> None:
    """Complete the recording in ``target``, whose servers' files are already there."""
    lines = [f"{began:%F %T} {step}" for began, step in zip(scenario.times, scenario.history, strict=True)]
    lines.append(f"{datetime.now().astimezone():%F %T} observed: {derive_status(find_faults(observation))}")
    for server in observation.servers:
        (target / server.name / "srvr.txt").write_text(server.probe)
        lines.append(f"  {server.name} is server {server.sid}: {server.mode or server.probe.splitlines()[1]}")
    (target / SUMMARY_NAME).write_text("\n".join(lines) + "\n")
    save_observation(observation, target)


def recover(scenario: Scenario, fault: ActiveFault) -> None:
    scenario.begin("recover")
    fault.undo()
    for server in scenario.cluster.list_others(*scenario.retired):
        if not server.is_running:
            server.start()
    time.sleep(2)  # a resumed server reports its old role until it notices the time
    scenario.write()


def run_job(job: Job, scenario: Scenario) -> None:
    plan, target = job.plan, job.target
    plan.run_maintenance(scenario)
    if plan.fault == NO_FAULT:
        save(scenario, observe(scenario, plan.seed, target), target)
        return
    scenario.begin(plan.fault)
    fault = FAULTS[plan.fault](scenario)
    ids = [server.sid for server in fault.servers]
    scenario.note(f"{fault.variant + ': ' if fault.variant else ''}{fault.cause} at {ids}")
    scenario.explain(fault.cause, fault.servers)
    during = observe(scenario, plan.seed, target)
    has_effect = bool(find_faults(during)) or not all(server.mode for server in during.servers)
    injection = Injection(plan.fault, fault.variant, fault.cause, ids, has_effect)
    save(scenario, replace(during, injection=injection), target)
    if fault.undo and has_effect:
        recover(scenario, fault)
        target = target.with_name(target.name + RECOVERED_SUFFIX)
        after = observe(scenario, plan.seed, target)
        save(scenario, replace(after, injection=injection, is_recovered=True), target)


def main(job: Job) -> None:
    """Record one ensemble. A failure leaves its reason and the servers' files."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    network = Network(job.scratch) if job.has_namespaces else None
    scenario = job.plan.create_scenario(job.scratch, job.ports, network, job.releases)
    with scenario.resources:
        try:
            run_job(job, scenario)
        except (HarnessError, OSError, *CLIENT_ERRORS) as error:
            scenario.cluster.kill_all()
            shutil.copytree(job.scratch, job.target / "failed")
            sys.exit(f"{', '.join(scenario.history)}: {error!r}")


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
