"""Faults of the servers' data directories."""

from __future__ import annotations

import os
import shutil
import tempfile
from contextlib import suppress
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import QUORUM_PORT, poll, require
from tests.real.diagnosis.maintenance import purge_server
from tests.real.diagnosis.network_faults import clear_rules
from tests.real.diagnosis.scenario import EFFECT_SECONDS, ActiveFault, start_and_watch
from tests.real.diagnosis.truth import Cause

if TYPE_CHECKING:
    from pathlib import Path

    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.scenario import Scenario

# An offset in the header of a log's first transaction, after 16 bytes of file header and 12 of checksum and length.
FIRST_TRANSACTION_OFFSET = 32


def invert_byte(path: Path, offset: int) -> None:
    content = bytearray(path.read_bytes())
    content[offset] ^= 0xFF
    path.write_bytes(content)


def delete_snapshots(server: Server) -> None:
    for snapshot in server.list_snapshots():
        snapshot.unlink()


def truncate_snapshots(server: Server) -> None:
    for snapshot in server.list_snapshots():
        os.truncate(snapshot, snapshot.stat().st_size // 2)


def corrupt_transaction(server: Server) -> None:
    invert_byte(server.list_logs()[-1], FIRST_TRANSACTION_OFFSET)


def corrupt_log_header(server: Server) -> None:
    invert_byte(server.list_logs()[-1], 0)


def empty_current_epoch(server: Server) -> None:
    (server.data_dir / "currentEpoch").write_text("")


def reset_accepted_epoch(server: Server) -> None:
    (server.data_dir / "acceptedEpoch").write_text("0")


DAMAGES = (
    delete_snapshots,
    truncate_snapshots,
    corrupt_transaction,
    corrupt_log_header,
    empty_current_epoch,
    reset_accepted_epoch,
)


def stop_and_damage(scenario: Scenario) -> tuple[Server, str]:
    server, damage = scenario.pick_voter(), scenario.rng.choice(DAMAGES)
    scenario.stop(server)
    scenario.write()
    damage(server)
    return server, damage.__name__


def start_on_damage(server: Server) -> None:
    start_and_watch(server)
    server.has_unusable_disk = poll(lambda: not server.is_running or server.ask_mode(), EFFECT_SECONDS) and (
        not server.is_running
    )


def reset(server: Server) -> None:
    server.stop()
    server.wipe()


def damage_and_restart(scenario: Scenario) -> ActiveFault:
    server, variant = stop_and_damage(scenario)
    start_on_damage(server)
    scenario.hold([server] if server.has_unusable_disk else [])
    return ActiveFault(Cause.DAMAGED_DATA, [server], lambda: reset(server), variant)


def damage_stopped_server(scenario: Scenario) -> ActiveFault:
    """Damage the directory of a server that stays stopped, so that only its disk shows the fault.

    A real start decides whether the directory is usable. If it is not, the traces of that start are removed.
    """
    server, variant = stop_and_damage(scenario)
    damaged = shutil.copytree(server.data_dir, server.home / "conf" / "damaged")
    start_on_damage(server)
    if server.has_unusable_disk:
        server.stop()
        os.truncate(server.log, server.start_offsets.pop())
        shutil.rmtree(server.data_dir)
        shutil.copytree(damaged, server.data_dir)
    scenario.hold([])

    def undo() -> None:
        server.stop()
        start_on_damage(server)
        reset(server)

    return ActiveFault(Cause.DAMAGED_DATA, [server], undo, variant)


def trust_empty_snapshot(scenario: Scenario) -> ActiveFault:
    """Start a follower from a purged transaction log alone."""
    cluster, server = scenario.cluster, scenario.pick_follower()
    purge_server(scenario, server)
    server.stop()
    delete_snapshots(server)
    server.java_options.append("-Dzookeeper.snapshot.trust.empty=true")
    start_and_watch(server, EFFECT_SECONDS)
    scenario.workload.write(cluster.wait_for_leader(cluster.list_others(server)), scenario.rng.randint(5, 60))
    return ActiveFault(Cause.DAMAGED_DATA, [server], undo=None)


def fill_disk(scenario: Scenario) -> ActiveFault:
    """Fill a voter's volume. If the server exits, it is restarted once, as a supervisor would do."""
    cluster, server = scenario.cluster, scenario.pick_voter()
    ballast = scenario.resources.enter_context(tempfile.TemporaryFile(dir=server.data_dir, buffering=0))  # noqa: SIM115
    with suppress(OSError):
        while True:
            ballast.write(bytes(1 << 20))
    scenario.workload.write_large(scenario.rng.choice(cluster.list_others(server)), 5, 10_000)
    if poll(lambda: not server.is_running, 5):
        start_and_watch(server)
    scenario.hold([server])

    def undo() -> None:
        server.stop()
        ballast.close()
        start_on_damage(server)
        if server.has_unusable_disk:  # a write was cut short
            scenario.explain(Cause.DAMAGED_DATA, [server])
            reset(server)

    return ActiveFault(Cause.DISK_FULL, [server], undo)


def read_accepted_epoch(server: Server) -> int:
    return int((server.data_dir / "acceptedEpoch").read_text())


def strand_server(scenario: Scenario) -> ActiveFault:
    """Kill a new leader twice after it has accepted its epoch, and before a follower has received that epoch.

    The others then establish the first of the two epochs. See docs/found/zookeeper-stranded-server.md.
    """
    cluster = scenario.cluster
    epoch = read_accepted_epoch(cluster.wait_for_leader())
    quorum = scenario.rng.sample(cluster.voters, len(cluster.voters) // 2 + 1)
    cluster.kill_all()
    scenario.explain(Cause.BLOCKED_PORT, quorum)
    for server in quorum:  # drops LEADERINFO, but not the TCP handshake
        server.host.add_rule("input", f"tcp sport {QUORUM_PORT} tcp flags & psh == psh drop")
    for goal in (epoch + 1, epoch + 2):
        for server in quorum:
            server.start()
        require(lambda goal=goal: max(map(read_accepted_epoch, quorum)) >= goal, f"epoch {goal} is accepted")
        cluster.kill_all()
    clear_rules(scenario)
    stranded = max(quorum, key=read_accepted_epoch)
    for server in cluster.list_others(stranded):
        server.start()
    scenario.write()
    start_and_watch(stranded)
    scenario.hold([stranded], extra_seconds=-4)

    def undo() -> None:
        cluster.wait_for_leader(cluster.list_others(stranded)).stop()

    return ActiveFault(Cause.EPOCH_AHEAD, [stranded], undo)


def wipe_majority(scenario: Scenario) -> ActiveFault:
    """Let a majority with empty disks elect a leader before the other servers return."""
    cluster = scenario.cluster
    wiped = scenario.rng.sample(cluster.voters, len(cluster.voters) // 2 + 1)
    scenario.workload.close()
    cluster.kill_all()
    for server in wiped:
        server.wipe()
        server.start()
    leader = cluster.wait_for_leader()
    if scenario.rng.random() < 0.5:
        scenario.workload.write(leader, 1)
    for server in cluster.list_others(*wiped):
        scenario.explain(Cause.EPOCH_AHEAD, [server])
        start_and_watch(server)
    return ActiveFault(Cause.DAMAGED_DATA, wiped, undo=None)


def wipe_all(scenario: Scenario, *, keeps_logs: bool = True) -> ActiveFault:
    """Restart all servers on empty disks, while a client that has seen the old data keeps reconnecting."""
    cluster = scenario.cluster
    scenario.workload.read_latest()
    cluster.kill_all()
    for server in cluster.servers:
        if not keeps_logs:
            os.truncate(server.log, 0)
            server.start_offsets.clear()
        server.wipe()
        server.start()
    cluster.wait_for_leader()
    scenario.hold([])
    return ActiveFault(Cause.DAMAGED_DATA, cluster.servers, undo=None)


def recreate_all(scenario: Scenario) -> ActiveFault:
    """Wipe all servers and their logs, as when Kubernetes recreates pods without persistent volumes."""
    return wipe_all(scenario, keeps_logs=False)
