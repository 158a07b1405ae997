"""Runs a busy ensemble from a seed, kills all its servers, damages their disks, and saves the set.

`run_plans` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import json
import logging
import pickle
import random
import shutil
import sys
import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.real.diagnosis import maintenance
from tests.real.diagnosis.busy import steps
from tests.real.diagnosis.busy.run import WRITES_PER_SECOND
from tests.real.diagnosis.cluster import Cluster, Storage
from tests.real.diagnosis.disk import read_log
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.random_operator.run import name_transaction
from tests.real.diagnosis.scenario import Scenario
from tests.real.diagnosis.truth import OBSERVATION_NAME
from tests.real.diagnosis.views import cut_to_last_start
from tests.real.diagnosis.writes import Mix
from tests.real.jars import draw_release
from tests.real.plans import autopurge, damage
from tests.real.plans.migrations import MIGRATIONS, RECONFIGURATIONS

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.observe import Job

    Step = Callable[[Scenario], list[Server] | None]
    Change = Callable[[Server, random.Random], str]

SERVERS_NAME = "servers"
ROUTINE_STEPS = (
    steps.restart_voter,
    steps.purge_running_servers,
    maintenance.kill_leader,
    maintenance.replace_host,
)


@dataclass(frozen=True)
class Seed:
    seed: int
    has_one_fault: bool = False
    """whether one disk is lost, damaged or lagging, and no epoch follows"""

    @property
    def has_autopurge(self) -> bool:
        """Half of the seeds with one fault. Blocks of five leave it independent of the seed's other uses."""
        return self.has_one_fault and self.seed // 5 % 2 == 1

    def __str__(self) -> str:
        return f"seed {self.seed}"


@dataclass
class StoppedSet:
    release: str
    history: list[str]
    root: str
    """the folder in which the servers ran, and to which their configurations refer"""
    homes: dict[str, str]
    """the folder of each supplied server, by id"""
    client_ports: dict[str, int]
    members: list[int]
    """of the configuration in force"""
    acknowledged: dict[str, int]
    """the zxid of each marker, or 0 if it was purged from all logs"""
    has_one_fault: bool = False
    has_autopurge: bool = False


def load_set(folder: Path) -> StoppedSet:
    return StoppedSet(**json.loads((folder / OBSERVATION_NAME).read_text()))


def serve_from_empty_quorum(scenario: Scenario) -> None:
    """Let a quorum begin a second history, while the other servers keep the first."""
    cluster = scenario.cluster
    cluster.kill_all()
    for server in scenario.rng.sample(cluster.voters, len(cluster.voters) // 2 + 1):
        server.wipe()
        server.start()


def let_damaged_server_lead(scenario: Scenario) -> None:
    """Restart all servers, one of them without a znode. With equal logs, the highest id wins."""
    cluster = scenario.cluster
    damaged, *others = sorted(cluster.voters, key=lambda server: -server.sid)
    while len(damaged.list_snapshots()) < 3:
        scenario.write(60)
    time.sleep(1)
    cluster.kill_all()
    damage.lose_znode(damaged, next(iter(scenario.workload.acknowledged)))
    for server in (damaged, *others[: len(others) // 2]):
        server.start()
    scenario.note(f"server {damaged.sid}, leader {cluster.wait_for_leader().sid}")
    for server in cluster.servers:
        if not server.process:
            server.start()
    scenario.write(60)


def back_up_each(scenario: Scenario) -> None:
    for server in scenario.cluster.servers:
        server.back_up(scenario.cluster.folder / damage.RECENT_NAME / server.home.name)


def let_voters_lag(scenario: Scenario) -> None:
    cluster = scenario.cluster
    running = [server for server in cluster.voters if server.process]
    spare = len(running) - len(cluster.voters) // 2 - 1
    for server in scenario.rng.sample(running, scenario.rng.randint(min(1, spare), spare)):
        scenario.note(f"server {server.sid}")
        scenario.stop(server)


def let_one_follower_lag(scenario: Scenario) -> None:
    scenario.stop(scenario.pick_follower())


def start_and_back_up(scenario: Scenario) -> None:
    scenario.cluster.start_all()
    scenario.write(60)
    scenario.pick_voter().back_up(scenario.cluster.folder / damage.BACKUP_NAME)


def run_until_power_fails(scenario: Scenario, chosen: Sequence[Step]) -> list[Server]:
    """Take the steps under load, and return the retired servers whose files are supplied."""
    cluster, retired = scenario.cluster, []
    with scenario.workload.keep_busy(cluster, WRITES_PER_SECOND):
        for step in chosen:
            scenario.begin(step.__name__)
            retired += step(scenario) or ()
            scenario.write()
        time.sleep(scenario.rng.uniform(0.3, 1.2))
        cluster.kill_all()
    return retired


def prepare_any_incident(scenario: Scenario, migration: Step | None) -> list[Step]:
    """Return the steps before the power fails."""
    rng = scenario.rng
    chosen = rng.sample(ROUTINE_STEPS, rng.choice((0, 1, 1)))
    chosen += [migration] if migration else [serve_from_empty_quorum] * (rng.random() < 0.08)
    if not migration and rng.random() < 0.3:
        scenario.begin(let_damaged_server_lead.__name__)
        let_damaged_server_lead(scenario)
        chosen = [steps.purge_running_servers] * (rng.random() < 0.5)
    chosen.append(back_up_each)
    if rng.random() < 0.7:
        chosen.append(let_voters_lag)
    return chosen


def draw_one_fault(rng: random.Random) -> tuple[list[Step], Change | None]:
    """Return the steps before the power fails, and the damage to one disk, unless a follower lags instead."""
    chosen = [*rng.sample(ROUTINE_STEPS, rng.choice((0, 0, 1))), back_up_each]
    if rng.random() < 0.2:
        return [*chosen, let_one_follower_lag], None
    [change] = rng.choices(list(damage.WEIGHTS), list(damage.WEIGHTS.values()))
    return chosen, change


def add_purges(chosen: list[Step], rng: random.Random) -> list[Step]:
    """The hourly purge can fall anywhere, so no log may link a backup or a lagging disk to the others."""
    hour = rng.randint(0, len(chosen))
    return [autopurge.purge_at_restart, *chosen[:hour], autopurge.purge_on_the_hour, *chosen[hour:]]


def damage_one_disk(scenario: Scenario, change: Change) -> None:
    scenario.begin(change.__name__)
    server = scenario.rng.choice(scenario.cluster.voters)
    scenario.note(f"server {server.sid}: {change(server, scenario.rng)}")


def damage_disks(scenario: Scenario) -> None:
    rng, servers = scenario.rng, scenario.cluster.servers
    for change in rng.choices(list(damage.WEIGHTS), list(damage.WEIGHTS.values()), k=rng.choice((1, 1, 2))):
        scenario.begin(change.__name__)
        [count] = rng.choices((1, len(servers) - 1, len(servers)), (4, 4, 0 if change is damage.wipe else 2))
        for server in rng.sample(servers, count):
            scenario.note(f"server {server.sid}: {change(server, rng)}")


def main(job: Job) -> None:
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    job.prepare_loopback()
    rng = random.Random(f"plan {job.plan.seed}")
    has_one_fault, has_autopurge = job.plan.has_one_fault, job.plan.has_autopurge
    migration = rng.choice(MIGRATIONS) if not has_one_fault and rng.random() < 0.15 else None
    cluster = Cluster(
        job.scratch,
        list(job.ports),
        settings=[
            f"snapCount={rng.choice((60, 100, 300))}",
            "preAllocSize=64",
            *(autopurge.SETTINGS if has_autopurge else ()),
        ],
        is_dynamic=migration in RECONFIGURATIONS,
        storage=Storage.draw(rng),
    )
    release = draw_release(job.releases, job.plan.seed)
    for _ in range(5 if rng.random() < 0.12 else 3):
        cluster.add_server(release)
    if rng.random() < 0.2:
        cluster.add_server(release, is_observer=True)
    # A replay hazard can damage further disks.
    mix = Mix(has_replay_hazards=not has_one_fault and rng.random() < 0.15)
    scenario = Scenario(rng, cluster, job.releases, mix)
    scenario.begin(f"start {len(cluster.voters)} voters of {len(cluster.servers)}, {cluster.storage}")
    with scenario.resources:
        start_and_back_up(scenario)
        if has_one_fault:
            chosen, change = draw_one_fault(rng)
            chosen = add_purges(chosen, rng) if has_autopurge else chosen
        else:
            chosen, change = prepare_any_incident(scenario, migration), None
        supplied = [*run_until_power_fails(scenario, chosen), *cluster.servers]
    logs = (log for server in supplied for log in server.list_logs())
    zxids = {name_transaction(record): record.zxid for log in logs for record in read_log(log.read_bytes())}
    if not has_one_fault:
        damage_disks(scenario)
    elif change:
        damage_one_disk(scenario, change)
    has_probes = rng.random() < 0.7
    for server in supplied:
        home = shutil.copytree(server.home, job.target / SERVERS_NAME / server.home.name)
        if job.plan.seed % 2:
            cut_to_last_start(home, server)
        if has_probes:
            (home / "srvr.txt").write_text(server.probe().format())
    stopped = StoppedSet(
        release.version,
        scenario.history,
        str(job.scratch),
        {str(server.sid): server.home.name for server in supplied},
        {str(server.sid): server.client_port for server in supplied},
        [server.sid for server in cluster.servers],
        {path: zxids.get(path, 0) for path in scenario.workload.acknowledged},
        has_one_fault,
        has_autopurge,
    )
    save_observation(stopped, job.target)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
