"""Runs one busy ensemble through routine events and a loss, and saves its copies together with their truths.

`run_plans` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import logging
import pickle
import shutil
import sys
import time
from typing import TYPE_CHECKING

from tests.real.diagnosis.busy.copies import Copy, Logs, Recording, copy_servers
from tests.real.diagnosis.busy.losses import LOSSES
from tests.real.diagnosis.cluster import HarnessError
from tests.real.diagnosis.observe import (
    OBSERVATION_ATTEMPTS,
    SUMMARY_NAME,
    probe_all,
    read_servers,
    save_observation,
)
from tests.real.diagnosis.truth import HEALTHY, NOT_HEALTHY, Observation, derive_status, find_faults
from tests.real.diagnosis.views import cut_logs, link_copy
from tests.real.diagnosis.workload import CLIENT_ERRORS

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.observe import Job
    from tests.real.diagnosis.scenario import Scenario

WRITES_PER_SECOND = 80
# The range of seconds between the last synchronization and a copy.
SECONDS_BEFORE_COPY = (0.3, 1.7)


class Runner:
    def __init__(self, job: Job) -> None:
        self.job = job
        self.scenario = job.plan.create_scenario(job.scratch, job.ports, job.releases)
        self.cluster, self.rng = self.scenario.cluster, self.scenario.rng
        self.copies: list[Copy] = []

    def run_for_a_while(self) -> None:
        time.sleep(0.3)  # a server logs the end of its synchronization just after it begins to serve
        self.cluster.mark_logs()
        time.sleep(self.rng.uniform(*SECONDS_BEFORE_COPY))

    def rotate_logs(self, name: str, logs: Logs) -> None:
        offsets = {server.home.name: server.settled_offset for server in self.cluster.servers}
        is_whole = logs in (Logs.COMPLETE, Logs.SHORTENED)
        if logs is Logs.LAST_START:
            offsets = {server.home.name: server.start_offsets[-1] for server in self.cluster.servers}
        elif is_whole:
            limit = 1 if logs is Logs.SHORTENED else 0
            offsets = {home: int(offset * self.rng.uniform(0, limit)) for home, offset in offsets.items()}
        cut_logs(self.job.target / name, offsets, is_split=is_whole and self.rng.random() < 0.5)

    def observe(self) -> tuple[str, list[str]]:
        """Return the true status, and the acknowledged markers that some serving server lacks."""
        servers, acknowledged = self.cluster.servers, self.scenario.workload.acknowledged
        for _ in range(OBSERVATION_ATTEMPTS):
            try:
                observed = read_servers(servers, probe_all(servers))
            except CLIENT_ERRORS:
                time.sleep(1)
                continue
            truth = derive_status(find_faults(Observation(self.job.plan.seed, [], observed, acknowledged)))
            trees = [server.tree for server in observed if server.tree is not None]
            missing = [path for path in acknowledged if any(path not in tree for tree in trees)]
            self.scenario.begin(f"observed: {truth}")
            for server in observed:
                lacked = len(acknowledged.keys() - server.tree.keys()) if server.tree is not None else 0
                self.scenario.note(
                    f"{server.sid} {server.mode or 'down'}{f' lacks {lacked}' if lacked else ''}"
                )
            return truth, missing
        raise HarnessError("the servers kept closing their connections")

    def stop_for_copy(self) -> list[Server]:
        """Usually stop no server, but sometimes one voter or all servers."""
        chance = self.rng.random()
        if chance < 0.08:
            self.scenario.begin("stop all")
            self.cluster.kill_all()
            return list(self.cluster.servers)
        if chance < 0.2:
            self.scenario.begin("stop one")
            self.scenario.stop(server := self.scenario.pick_voter())
            self.cluster.wait_for_leader()
            self.run_for_a_while()
            return [server]
        return []

    def copy_after_step(self, step: Callable[[Scenario], None]) -> None:
        scenario, cluster = self.scenario, self.cluster
        name = str(len(self.copies) + 1)
        [logs] = self.rng.choices(list(Logs), (3, 1, 3, 3))
        with scenario.workload.keep_busy(cluster, WRITES_PER_SECOND):
            scenario.begin(step.__name__)
            step(scenario)
            cluster.wait_for_leader()
            self.run_for_a_while()
            stopped = self.stop_for_copy()
            # Once the election is rotated out, only a probe shows that the servers serve.
            has_probes = logs is not Logs.COMPLETE or self.rng.random() < 0.5
            scenario.begin(f"copy {name}, with {logs} logs{' and probes' if has_probes else ''}")
            copy_servers(cluster.servers, self.job.target / name, self.rng, has_probes=has_probes)
            self.rotate_logs(name, logs)
            for server in stopped:
                server.start()
            cluster.wait_for_leader()
        truth, missing = self.observe()
        if stopped and truth != HEALTHY:  # the restart after the copy may have done the damage
            truth = NOT_HEALTHY
        self.copies.append(Copy(name, logs, stopped != cluster.servers, truth, missing))

    def copy_after_loss(self) -> None:
        scenario, target = self.scenario, self.job.target
        names = {logs: f"loss-{logs}" for logs in (Logs.COMPLETE, Logs.ROTATED, Logs.LAST_START)}
        self.cluster.mark_logs()
        with scenario.workload.keep_busy(self.cluster, WRITES_PER_SECOND):
            scenario.begin(self.job.plan.loss)
            LOSSES[self.job.plan.loss](scenario)
            self.run_for_a_while()
            if self.rng.random() < 0.15:
                scenario.begin("purge")
                for server in self.cluster.servers:
                    server.purge()
            scenario.begin("copy the loss")
            copy_servers(self.cluster.servers, target / names[Logs.COMPLETE], self.rng, has_probes=True)
        for logs in (Logs.ROTATED, Logs.LAST_START):
            link_copy(target / names[Logs.COMPLETE], target / names[logs])
            self.rotate_logs(names[logs], logs)
        truth = self.observe()
        self.copies += [Copy(name, logs, True, *truth) for logs, name in names.items()]

    def run(self) -> None:
        scenario = self.scenario
        self.cluster.start_all()
        scenario.workload.hold_ephemerals(self.cluster.servers)
        scenario.write(100)
        for step in self.job.plan.draw_steps(scenario):
            self.copy_after_step(step)
            if self.copies[-1].truth != HEALTHY:  # a bug of ZooKeeper has done the damage
                return
        scenario.workload.close()
        self.copy_after_loss()


def main(job: Job) -> None:
    """Record one ensemble. A failure leaves its reason, the servers' files and the copies whose truth is known."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    job.prepare_loopback()
    job.target.mkdir(parents=True)
    runner, failure = Runner(job), None
    scenario = runner.scenario
    with scenario.resources:
        try:
            runner.run()
        except (HarnessError, OSError, *CLIENT_ERRORS) as error:
            scenario.cluster.kill_all()
            shutil.copytree(job.scratch, job.target / "failed")
            failure = f"{scenario.history[-1]}: {error!r}"
    lines = [f"{began:%F %T} {step}\n" for began, step in zip(scenario.times, scenario.history, strict=True)]
    (job.target / SUMMARY_NAME).write_text("".join(lines))
    save_observation(Recording(scenario.history, runner.copies), job.target)
    sys.exit(failure)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
