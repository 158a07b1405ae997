"""The maintenance operations and final faults of the campaign, and their choice from a seed.

A step only acts on the servers. The ground truth comes from observing them afterwards, so a fault may turn out
harmless, and maintenance may expose a bug in ZooKeeper.
"""

from __future__ import annotations

import random
import signal
import socket
import time
from contextlib import ExitStack
from dataclasses import replace
from typing import TYPE_CHECKING

from kazoo.retry import KazooRetry

from tests.real.diagnosis.cluster import HOST, Cluster, poll, require
from tests.real.diagnosis.workload import Workload, connect

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Release, Server

AUTOPURGE = ("autopurge.purgeInterval=1", "autopurge.snapRetainCount=3")
SMALL_SNAP_COUNT = 30
# Seconds for which a server that responds but does not serve may still join.
JOIN_SECONDS = 4


class Scenario:
    """One ensemble's history. Even seeds end after maintenance; odd seeds cycle through `FAULTS`."""

    def __init__(self, seed: int, folder: Path, ports: Iterable[int], releases: Sequence[Release]) -> None:
        self.rng = rng = random.Random(seed)
        self.releases = releases
        self.steps = rng.sample(MAINTENANCE, rng.randint(2, 3))
        if seed % 2:
            self.steps[-1] = FAULTS[seed // 2 % len(FAULTS)]
        elif rng.random() < 0.25:
            self.steps[-1] = stop_minority
        needs_snapshots = purge in self.steps or trust_empty_snapshot in self.steps
        snap_count = SMALL_SNAP_COUNT if needs_snapshots else rng.choice([SMALL_SNAP_COUNT, 100_000])
        self.cluster = Cluster(
            folder, ports, [f"snapCount={snap_count}"], is_dynamic=reconfigure in self.steps
        )
        self.workload = Workload(random.Random(seed))
        self.history: list[str] = []
        self.resources = ExitStack()
        self.resources.callback(self.cluster.close)
        self.resources.callback(self.workload.close)

    def run(self) -> None:
        release = self.releases[0] if upgrade in self.steps else self.rng.choice(self.releases)
        voters = self.rng.choice([4, 5] if shrink in self.steps else [3, 3, 3, 3, 3, 5])
        for _ in range(voters):
            self.cluster.add_server(release)
        if self.rng.random() < 0.2:
            self.cluster.add_server(release, is_observer=True)
        self.history.append(f"start {voters} voters of {len(self.cluster.servers)} on {release.version}")
        self.cluster.start_all()
        self.workload.hold_ephemerals(self.cluster.servers)
        self.write()
        for step in self.steps:
            self.history.append(step.__name__)
            step(self)
            if step not in FAULTS:
                self.write()

    def note(self, detail: str) -> None:
        self.history[-1] += f" ({detail})"

    def write(self, count: int | None = None) -> None:
        self.cluster.wait_for_leader()
        server = self.rng.choice([server for server in self.cluster.servers if server.process])
        self.workload.write(server, count or self.rng.randint(5, 40))

    def pick_follower(self) -> Server:
        follower = self.rng.choice(self.cluster.list_followers())
        self.note(follower.home.name)
        return follower

    def stop(self, server: Server) -> None:
        server.stop(self.rng.choice([signal.SIGTERM, signal.SIGKILL]))

    def order_leader_last(self) -> list[Server]:
        leader = self.cluster.wait_for_leader()
        return sorted(self.cluster.servers, key=lambda server: server is leader)


def start_and_watch(server: Server) -> None:
    """Start a server that may fail, and wait until it serves, exits, or has had time to join."""
    server.start()
    require(lambda: not server.is_running or server.ask_srvr(), f"{server.home.name} responds or exits")
    poll(lambda: not server.is_running or server.ask_mode(), JOIN_SECONDS)


def roll_server_list(cluster: Cluster, servers: Iterable[Server]) -> None:
    """Restart ``servers`` with the current list. Some may be unable to join until the last one has restarted."""
    for server in servers:
        server.stop()
        cluster.write_config(server)
        start_and_watch(server)


def send_reconfig(cluster: Cluster, *, joining: str | None = None, leaving: str | None = None) -> None:
    with connect(cluster.wait_for_leader()) as client:
        KazooRetry(max_tries=5)(client.reconfig, joining, leaving, None)


def add_member(scenario: Scenario, *, is_observer: bool) -> None:
    cluster = scenario.cluster
    old = scenario.order_leader_last()
    new = cluster.add_server(old[0].release, is_observer=is_observer)
    cluster.write_config(new)
    start_and_watch(new)
    if cluster.is_dynamic:
        send_reconfig(cluster, joining=new.format_line(with_client=True))
    else:
        roll_server_list(cluster, old)


def restart_each(scenario: Scenario, release: Release | None = None) -> None:
    servers = scenario.order_leader_last()
    if scenario.rng.random() < 0.5:
        scenario.rng.shuffle(servers)
    for server in servers:
        server.stop()
        if scenario.rng.random() < 0.5:
            scenario.write(5)
        server.release = release or server.release
        server.start()
        scenario.cluster.wait_for_leader()


def upgrade(scenario: Scenario) -> None:
    scenario.note(scenario.releases[-1].version)
    restart_each(scenario, scenario.releases[-1])


def grow(scenario: Scenario) -> None:
    cluster = scenario.cluster
    if cluster.is_dynamic or len(cluster.voters) != 3 or scenario.rng.random() < 0.5:
        add_member(scenario, is_observer=False)
        return
    scenario.note("3 to 5")
    old = scenario.order_leader_last()
    fourth, fifth = (cluster.add_server(old[0].release) for _ in range(2))
    # The fifth starts last, so that the old and the new list never have disjoint quorums of running servers.
    roll_server_list(cluster, [fourth, *old, fifth])


def shrink(scenario: Scenario) -> None:
    cluster = scenario.cluster
    leaving = scenario.pick_follower()
    if cluster.is_dynamic:
        send_reconfig(cluster, leaving=str(leaving.sid))
    cluster.remove_server(leaving)
    if not cluster.is_dynamic:
        roll_server_list(cluster, scenario.order_leader_last())


def reconfigure(scenario: Scenario) -> None:
    """Add a voter by reconfig and, half of the time, remove another."""
    add_member(scenario, is_observer=False)
    if scenario.rng.random() < 0.5:
        scenario.write()
        shrink(scenario)


def add_observer(scenario: Scenario) -> None:
    add_member(scenario, is_observer=True)


def replace_host(scenario: Scenario) -> None:
    server = scenario.pick_follower()
    scenario.stop(server)
    server.wipe()
    scenario.write()
    server.start()


def purge_server(scenario: Scenario, server: Server) -> None:
    """Write enough for several snapshots, then restart the server, which purges at startup."""
    scenario.write(6 * SMALL_SNAP_COUNT)
    server.stop()
    server.add_settings(*AUTOPURGE)
    server.start()
    scenario.cluster.wait_for_leader()


def purge(scenario: Scenario) -> None:
    purge_server(scenario, scenario.rng.choice(scenario.cluster.servers))


def pause(scenario: Scenario) -> None:
    """Suspend the leader until it is replaced, or a follower during some writes."""
    cluster = scenario.cluster
    server = cluster.wait_for_leader() if scenario.rng.random() < 0.7 else scenario.pick_follower()
    server.process.send_signal(signal.SIGSTOP)
    leader = cluster.wait_for_leader([other for other in cluster.servers if other is not server])
    scenario.workload.write(leader, 10)
    server.process.send_signal(signal.SIGCONT)


def kill_leader(scenario: Scenario) -> None:
    for _ in range(scenario.rng.randint(1, 2)):
        leader = scenario.cluster.wait_for_leader()
        leader.stop(signal.SIGKILL)
        scenario.write()
        leader.start()


def interrupt_quorum(scenario: Scenario) -> None:
    """Cause an outage, and recover from it."""
    stop_quorum(scenario)
    for server in scenario.cluster.servers:
        if server.process is None:
            server.start()


def stop_minority(scenario: Scenario) -> None:
    server = scenario.rng.choice(scenario.cluster.voters)
    scenario.note(server.home.name)
    scenario.stop(server)


def stop_quorum(scenario: Scenario) -> None:
    cluster = scenario.cluster
    for server in scenario.rng.sample(cluster.voters, (len(cluster.voters) + 1) // 2):
        scenario.stop(server)
    running = [server for server in cluster.servers if server.process]
    require(lambda: not any(server.ask_mode() for server in running), "no server serves")
    time.sleep(scenario.rng.uniform(1, 3))


def break_server(scenario: Scenario) -> None:
    """Restart a follower with a defect that should keep it from starting or joining."""
    cluster, server = scenario.cluster, scenario.pick_follower()
    defect = scenario.rng.choice(["snapshots", "myid", "epoch", "setting", "jaas", "port", "addresses"])
    scenario.note(defect)
    scenario.stop(server)
    if defect == "snapshots":
        delete_snapshots(server)
    elif defect == "myid":
        (server.data_dir.parent / "myid").unlink()
    elif defect == "epoch":
        (server.data_dir / "currentEpoch").write_text("")
    elif defect == "setting":
        server.add_settings("syncLimit=five")
    elif defect == "jaas":
        server.java_options.append(f"-Djava.security.auth.login.config={server.home}/jaas.conf")
    elif defect == "port":
        scenario.resources.enter_context(socket.create_server((HOST, server.client_port)))
    else:
        unused = cluster.unused_ports
        stale = [
            other if other is server else replace(other, election_port=unused.pop())
            for other in cluster.servers
        ]
        cluster.write_config(server, stale)
    if defect == "port":  # the harness owns the client port, so srvr would only time out
        server.start()
        require(lambda: not server.is_running, f"{server.home.name} exits")
    else:
        start_and_watch(server)
    scenario.workload.write(
        cluster.wait_for_leader([other for other in cluster.servers if other is not server]), 5
    )


def wipe_majority(scenario: Scenario) -> None:
    """Let a majority with empty disks elect a leader before the other servers return."""
    cluster = scenario.cluster
    wiped = scenario.rng.sample(cluster.voters, len(cluster.voters) // 2 + 1)
    scenario.note(" ".join(server.home.name for server in wiped))
    scenario.workload.close()
    for server in cluster.servers:
        server.stop(signal.SIGKILL)
    for server in wiped:
        server.wipe()
        server.start()
    leader = cluster.wait_for_leader()
    if scenario.rng.random() < 0.5:
        scenario.workload.write(leader, 1)
    for server in cluster.servers:
        if server not in wiped:
            start_and_watch(server)


def delete_snapshots(server: Server) -> None:
    for snapshot in server.data_dir.glob("snapshot.*"):
        snapshot.unlink()


def trust_empty_snapshot(scenario: Scenario) -> None:
    """Start a follower from a purged transaction log alone."""
    server = scenario.pick_follower()
    purge_server(scenario, server)
    server.stop()
    delete_snapshots(server)
    server.java_options.append("-Dzookeeper.snapshot.trust.empty=true")
    start_and_watch(server)
    others = [other for other in scenario.cluster.servers if other is not server]
    scenario.workload.write(scenario.cluster.wait_for_leader(others), scenario.rng.randint(5, 60))


def restart_standalone(scenario: Scenario) -> None:
    """Restart a follower with a configuration that lacks the server list. Only the ensemble receives writes."""
    cluster, server = scenario.cluster, scenario.pick_follower()
    scenario.workload.close()
    scenario.stop(server)
    cluster.write_config(server, [])
    start_and_watch(server)
    scenario.workload.write(cluster.wait_for_leader(), scenario.rng.randint(1, 20))


def duplicate_id(scenario: Scenario) -> None:
    """Start a new server with a follower's id, listing itself at its own address."""
    cluster, original = scenario.cluster, scenario.pick_follower()
    members = list(cluster.servers)
    clone = cluster.add_server(original.release, sid=original.sid)
    cluster.write_config(clone, [clone if member is original else member for member in members])
    start_and_watch(clone)
    scenario.workload.write(cluster.wait_for_leader(members), 10)


MAINTENANCE = (
    restart_each,
    upgrade,
    grow,
    shrink,
    reconfigure,
    add_observer,
    replace_host,
    purge,
    pause,
    kill_leader,
    interrupt_quorum,
)
FAULTS = (trust_empty_snapshot, stop_quorum, wipe_majority, break_server, restart_standalone, duplicate_id)
