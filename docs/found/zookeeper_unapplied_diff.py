"""Reproduce a write lost by a follower that has not applied its DIFF. See zookeeper-unapplied-diff.md.

python docs/found/zookeeper_unapplied_diff.py bug|control --jars DIR
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble


def run_scenario(ensemble: Ensemble, *, restarts: bool) -> Verdict:
    """Kill the leader while server 1 logs a DIFF. If ``restarts``, server 1 restarts before the next election."""
    ensemble.bootstrap(disk_faults=True)
    client = ensemble.connect(3)
    ensemble.create(client, "/base", b"")
    ensemble.await_logged(1, b"/base")
    ensemble.kill(1)
    ensemble.create(client, "/t")
    print("create /t -> /t", flush=True)
    ensemble.kill(2)
    ensemble.await_not_serving(3)

    # Server 1 syncs its log on NEWLEADER, so it pauses before it can receive UPTODATE.
    offset = len(ensemble.read_server_log(1))
    ensemble.pause_before_sync(1)
    ensemble.start(1)
    ensemble.wait_until(lambda: ensemble.is_paused(1), "server 1 to log the DIFF")
    ensemble.kill(3)
    ensemble.disconnect_clients()
    ensemble.clear_disk_faults()
    ensemble.resume(1)
    ensemble.await_message(1, "(?s)received NEWLEADER.*New election", offset)
    if "received UPTODATE" in ensemble.read_server_log(1)[offset:]:
        raise UndecidedError("server 1 received UPTODATE before it synced its log, as older releases can")
    if restarts:
        ensemble.restart(1)

    ensemble.start(2)
    ensemble.await_serving(1, 2)
    ensemble.connect(1)  # a transaction in the new epoch
    ensemble.start(3)
    ensemble.await_serving(3)
    return judge(ensemble.find_holders("/t"))


def judge(holders: list[int]) -> Verdict:
    """Judge the list of servers that have /t after recovery."""
    if missing := [sid for sid in (1, 2, 3) if sid not in holders]:
        return Outcome.REPRODUCED, f"the create of /t was acknowledged, but servers {missing} lack the znode"
    return Outcome.NOT_REPRODUCED, "every server has /t"


SCENARIOS = {"bug": partial(run_scenario, restarts=False), "control": partial(run_scenario, restarts=True)}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce a write lost by a follower that has not applied its DIFF.", SCENARIOS))
