"""Reproduce damage from a power loss on Apache ZooKeeper. Needs root. See zookeeper-power-loss.md.

python docs/found/zookeeper_power_loss.py SCENARIO [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING

from zookeeper_loop_disks import mount_disks
from zookeeper_runner import Outcome, Scenario, Verdict, run_script
from zookeeper_servers import ServerExitedError

if TYPE_CHECKING:
    from collections.abc import Callable

    from kazoo.client import KazooClient
    from zookeeper_loop_disks import Disks
    from zookeeper_servers import Ensemble

# The servers that should have /t, if it was committed and if it was discarded.
COMMITTED, DISCARDED = (1, 2, 3), ()


def run_unsynced_record(ensemble: Ensemble, disks: Disks, client: KazooClient) -> Verdict:
    """Server 1 joins a new epoch with an unsynced record, loses power, and then wins an election."""
    kill_before_sync(ensemble, client)
    ensemble.kill(2)
    ensemble.await_not_serving(3)
    ensemble.start(1)
    ensemble.await_serving(1, 3)
    ensemble.create(ensemble.connect(3), "/u")
    ensemble.kill(3)
    disks.lose_power(1)
    return restart_all(ensemble, last=3, expected=COMMITTED)


def run_record_hole(ensemble: Ensemble, disks: Disks, client: KazooClient) -> Verdict:
    """Server 1 rejoins with an unsynced record, and loses power. No other server fails."""
    kill_before_sync(ensemble, client)
    ensemble.start(1)
    return lose_power_alone(ensemble, disks, 1, expected=COMMITTED)


def kill_before_sync(ensemble: Ensemble, client: KazooClient) -> None:
    """Commit /t, and kill server 1 after it has written that record, but before it has synced it."""
    ensemble.pause_before_sync(1)
    ensemble.create(client, "/t")
    print("create /t -> /t", flush=True)
    ensemble.wait_until(lambda: ensemble.is_paused(1), "server 1 to write /t")
    ensemble.kill(1)
    ensemble.clear_disk_faults()


def run_trunc_snapshot(ensemble: Ensemble, disks: Disks, client: KazooClient) -> Verdict:
    """/t commits while server 1 receives TRUNC, so server 1 keeps it only in a snapshot. It then loses power."""
    ensemble.stall_log(2)
    ensemble.stall_log(3)
    request = client.create_async("/t", b"acknowledged")
    ensemble.await_logged(1, b"acknowledged")
    ensemble.kill(1)
    # The leader has read its last committed zxid when it logs the stalled message.
    (stall := ensemble.get_home(3) / "stall-output").touch()
    offset = len(ensemble.read_server_log(1))
    ensemble.start(1)
    ensemble.wait_until(stall.with_name("output-stalled").exists, "the leader to synchronize server 1")
    disks.write_back()
    ensemble.clear_disk_faults()
    for sid in (2, 3):
        ensemble.await_logged(sid, b"acknowledged")
    time.sleep(2)  # for the commit, which cannot be observed while the leader's output is stalled
    stall.unlink()
    ensemble.await_message(1, "Truncating log", offset)
    print(f"create /t -> {ensemble.await_reply(request)}", flush=True)
    return lose_power_alone(ensemble, disks, 1, expected=COMMITTED)


def run_epoch_rename(ensemble: Ensemble, disks: Disks, client: KazooClient) -> Verdict:
    """Servers 1 and 2 lose power just after they have started an epoch without /t."""
    discard_proposal(ensemble, disks, client)
    disks.lose_power(1, 2)
    return restart_all(ensemble, last=2, expected=DISCARDED)


def run_unsynced_truncation(ensemble: Ensemble, disks: Disks, client: KazooClient) -> Verdict:
    """Server 3 truncates /t, and loses power."""
    discard_proposal(ensemble, disks, client)
    disks.write_back()
    ensemble.start(3)
    ensemble.await_message(3, "Truncating log", 0)
    return lose_power_alone(ensemble, disks, 3, expected=DISCARDED)


def discard_proposal(ensemble: Ensemble, disks: Disks, client: KazooClient) -> None:
    """Let only server 3 log /t, and servers 1 and 2 start an epoch without it."""
    session = client.client_id
    ensemble.pause(1, 2)
    client.create_async("/t", b"never committed")
    ensemble.await_logged(3, b"never committed")
    ensemble.kill(1, 2, 3)
    ensemble.disconnect_clients()
    disks.write_back()
    ensemble.start(1, 2)
    ensemble.await_serving(1, 2)
    client = ensemble.connect(2, session)  # a new session would be a transaction, which syncs the log
    ensemble.await_reply(client.sync_async("/t"))
    print(
        f"the writer, in the new epoch: get /t -> {ensemble.await_reply(client.get_async('/t'))}", flush=True
    )


def restart_all(ensemble: Ensemble, last: int, expected: tuple[int, ...]) -> Verdict:
    """Start all servers, server ``last`` once the others have a leader, and judge their data."""
    ensemble.disconnect_clients()
    for sids in ({1, 2, 3} - {last}, {last}):
        ensemble.start(*sids)
        ensemble.await_serving(*sids)
    return judge(ensemble.find_holders("/t"), expected)


def lose_power_alone(ensemble: Ensemble, disks: Disks, sid: int, expected: tuple[int, ...]) -> Verdict:
    """Let a follower log a later write, lose power and restart. If it is damaged, replace its data."""
    ensemble.await_serving(sid)
    client = ensemble.connect(sid)
    ensemble.create(client, "/u", b"later")
    ensemble.await_logged(sid, b"later")
    ensemble.create(client, "/v", b"last")
    ensemble.await_logged(sid, b"last")  # so the sync of /u has completed
    disks.lose_power(sid)
    ensemble.start(sid)
    try:
        ensemble.await_serving(sid)
        verdict = judge(ensemble.find_holders("/t"), expected)
    except ServerExitedError as error:
        if "cached out of order" not in str(error):
            raise
        print(error, flush=True)
        verdict = Outcome.REPRODUCED, f"server {sid} cannot start, because its log lacks a committed write"
    if verdict[0] is Outcome.REPRODUCED:
        ensemble.kill(sid)
        data = ensemble.get_home(sid) / "data"
        (data / "version-2").rename(data / "damaged")
        ensemble.start(sid)
        ensemble.await_serving(sid)
        print(f"restarted server {sid} without its version-2 directory", flush=True)
        ensemble.find_holders("/t")
    return verdict


def judge(holders: list[int], expected: tuple[int, ...]) -> Verdict:
    """Judge the servers that have /t against those that should have it."""
    wrong = ", ".join(f"server {sid}" for sid in sorted({*holders} ^ {*expected}))
    if not wrong:
        return Outcome.NOT_REPRODUCED, f"every server {'kept' if expected else 'discarded'} /t"
    damage = "acknowledged write is missing" if expected else "discarded write returned"
    return Outcome.REPRODUCED, f"the {damage} on {wrong}"


def on_disks(
    file_system: str, steps: Callable[[Ensemble, Disks, KazooClient], Verdict], options: str = "defaults"
) -> Scenario:
    """Return a scenario that runs ``steps`` with a client of leader 3, once all disks have the same history."""

    def run_scenario(ensemble: Ensemble) -> Verdict:
        with mount_disks(ensemble, file_system, options) as disks:
            ensemble.bootstrap(disk_faults=True)
            client = ensemble.connect(3)
            ensemble.create(client, "/base", b"")
            for sid in (1, 2, 3):
                ensemble.await_logged(sid, b"/base")
            disks.write_back()
            return steps(ensemble, disks, client)

    return run_scenario


SCENARIOS = {
    "unsynced-record": on_disks("ext4", run_unsynced_record),
    "record-hole": on_disks("ext4", run_record_hole),
    "trunc-snapshot": on_disks("ext4", run_trunc_snapshot),
    "epoch-rename": on_disks("xfs", run_epoch_rename),
    "unsynced-truncation": on_disks("btrfs", run_unsynced_truncation),
    "sync-mount": on_disks("ext4", run_unsynced_record, "sync,dirsync"),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce damage from a power loss. Needs root.", SCENARIOS))
