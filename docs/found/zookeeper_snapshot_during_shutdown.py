"""Reproduce a discarded write kept by a periodic snapshot. See zookeeper-snapshot-during-shutdown.md.

python docs/found/zookeeper_snapshot_during_shutdown.py bug|control [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble

# A snapshot begins after at most 100 writes, and the partition takes effect after 10 s.
SETTINGS = ("snapCount=100", "syncLimit=10")
# More than a snapshot's output buffer, so a stalled snapshot stops at /a, before it lists the children of /a/b.
ZNODE_SIZE = 100_000
# Seconds to wait for the leader's shutdown. A fixed leader does not complete it while the snapshot is stalled.
SHUTDOWN_TIMEOUT = 30
PATH, DATA = "/a/b/t", b"never committed"


def run_scenario(ensemble: Ensemble, *, overlaps: bool) -> Verdict:
    """Partition the leader during a write. If ``overlaps``, its periodic snapshot is still running."""
    for settings in ensemble.settings.values():
        settings.extend(SETTINGS)
    ensemble.bootstrap(disk_faults=True)
    client = ensemble.connect(3)
    ensemble.create(client, "/a", bytes(ZNODE_SIZE))
    ensemble.create(client, "/a/b")
    if overlaps:
        ensemble.stall_snapshots(3)
    offset = len(ensemble.read_server_log(3))
    while "Snapshotting" not in ensemble.read_server_log(3)[offset:]:
        ensemble.await_reply(client.set_async("/a/b", b""))
    if not overlaps:
        ensemble.await_message(3, "Snapshot taken", offset)

    ensemble.isolate(3)
    reply = ensemble.await_reply(client.create_async(PATH, DATA))
    print(f"create {PATH} -> {reply}", flush=True)
    if reply != "ConnectionLoss" or not ensemble.has_logged(3, DATA):
        raise UndecidedError("the leader did not log the write in a partition, which needs Java 13 or later")
    ensemble.poll(lambda: "New election" in ensemble.read_server_log(3)[offset:], SHUTDOWN_TIMEOUT)
    ensemble.clear_disk_faults()
    ensemble.await_message(3, "Snapshot taken", offset)

    ensemble.await_leader()
    ensemble.heal(3)
    ensemble.await_serving(1, 2, 3)
    return judge(ensemble.find_holders(PATH), is_logged=ensemble.has_logged(3, DATA))


def judge(holders: list[int], *, is_logged: bool) -> Verdict:
    """Judge the servers that have the znode after the partition, and whether the log of server 3 still has it."""
    if is_logged or holders not in ([], [3]):
        raise UndecidedError(f"{PATH} was not removed from the logs; servers {holders} have it")
    if holders:
        return Outcome.REPRODUCED, f"only server 3 has {PATH}, although TRUNC removed it from its log"
    return Outcome.NOT_REPRODUCED, f"every server discarded {PATH}"


SCENARIOS = {"bug": partial(run_scenario, overlaps=True), "control": partial(run_scenario, overlaps=False)}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce a discarded write kept by a snapshot during a shutdown.", SCENARIOS))
