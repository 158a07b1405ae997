"""Replaces the leader of a busy ensemble several times, and copies the servers after the last old leader has rejoined.

`run_plans` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import pickle
import random
import shutil
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING

from tests.real.diagnosis.busy.copies import copy_servers
from tests.real.diagnosis.busy.run import SECONDS_BEFORE_COPY, WRITES_PER_SECOND
from tests.real.diagnosis.cluster import Cluster, HarnessError, Storage, parse_srvr
from tests.real.diagnosis.leader_changes.truth import Change, Failovers, Fault
from tests.real.diagnosis.maintenance import AUTOPURGE
from tests.real.diagnosis.network import Network
from tests.real.diagnosis.network_faults import clear_rules, filter_packets
from tests.real.diagnosis.observe import probe_all, read_servers, save_observation
from tests.real.diagnosis.random_operator.truth import EVIDENCE_NAME
from tests.real.diagnosis.scenario import Scenario
from tests.real.diagnosis.truth import Observation, derive_status, find_faults
from tests.real.jars import draw_release

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.observe import Job

# One client sends this many writes to the leader without a pause, so that the fault meets proposals in flight.
WRITES_AROUND_FAULT = 200


def create_scenario(job: Job) -> Scenario:
    rng = random.Random(f"failover {job.plan.seed}")
    settings = [f"snapCount={rng.choice((300, 1000, 100_000))}", *(AUTOPURGE if rng.random() < 0.3 else ())]
    network = Network(job.scratch) if job.has_namespaces else None
    cluster = Cluster(job.scratch, list(job.ports), network, settings, storage=Storage.draw(rng))
    for _ in range(job.plan.size):
        cluster.add_server(draw_release(job.releases, job.plan.seed))
    return Scenario(rng, cluster, job.releases)


def inject(scenario: Scenario, fault: Fault, leader: Server) -> tuple[list[Server], Callable[[], None]]:
    """Return the servers that can still elect a leader, and a function that ends the fault."""
    others = scenario.cluster.list_others(leader)
    if fault is Fault.PAUSE:
        leader.freeze()
        return others, leader.resume
    if fault is Fault.PARTITION:
        minority = [leader, *scenario.rng.sample(others, scenario.rng.randrange(len(others) // 2))]
        majority = scenario.cluster.list_others(*minority)
        filter_packets(minority, majority)
        filter_packets(majority, minority)
        return majority, partial(clear_rules, scenario)
    leader.stop(signal.SIGKILL if fault is Fault.KILL else signal.SIGTERM)
    return others, leader.start


def fail_over(scenario: Scenario, fault: Fault) -> Change:
    cluster, rng = scenario.cluster, scenario.rng
    old = cluster.wait_for_leader()
    with ThreadPoolExecutor(1) as client:
        writes = client.submit(scenario.workload.write, old, WRITES_AROUND_FAULT)
        time.sleep(rng.uniform(0.02, 0.2))
        survivors, undo = inject(scenario, fault, old)
        new = cluster.wait_for_leader(survivors)
        epoch = int(parse_srvr(new.ask_srvr())["Zxid"], 16) >> 32
        time.sleep(rng.uniform(0, 1.5))
        undo()
        cluster.wait_for_leader()
    writes.result()
    time.sleep(rng.uniform(*SECONDS_BEFORE_COPY))
    return Change(fault, old.sid, new.sid, epoch)


@contextmanager
def keep_files_on_failure(job: Job) -> Iterator[None]:
    try:
        yield
    except HarnessError, OSError:
        shutil.copytree(job.scratch, job.target / "failed")
        raise


def main(job: Job) -> None:
    job.prepare_loopback()
    scenario = create_scenario(job)
    cluster, workload, rng = scenario.cluster, scenario.workload, scenario.rng
    faults = [fault for fault in job.plan.faults if job.has_namespaces or fault is not Fault.PARTITION]
    with scenario.resources, keep_files_on_failure(job):
        cluster.start_all()
        scenario.write(100)
        with workload.keep_busy(cluster, WRITES_PER_SECOND):
            changes = [fail_over(scenario, fault) for fault in rng.sample(faults, len(faults))]
            copy_servers(cluster.servers, job.target / EVIDENCE_NAME, rng, has_probes=rng.random() < 0.5)
        observed = read_servers(cluster.servers, probe_all(cluster.servers))
    truth = derive_status(find_faults(Observation(job.plan.seed, [], observed, workload.acknowledged)))
    release = cluster.servers[0].release.version
    save_observation(
        Failovers(release, job.plan.size, changes, len(workload.acknowledged), truth), job.target
    )


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
