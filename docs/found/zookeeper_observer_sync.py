"""Reproduce an observer that abandons its synchronization. See zookeeper-observer-sync.md.

python docs/found/zookeeper_observer_sync.py snap|diff|control --jars DIR
"""

from __future__ import annotations

import re
import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Scenario, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from kazoo.client import KazooClient
    from zookeeper_servers import Ensemble

LEADER, OBSERVER, SERVERS = 3, 4, (1, 2, 3, 4)
# The size of a tree whose transfer takes longer than three requests.
BATCH_COUNT, BATCH_SIZE, ZNODE_BYTES = 60, 1000, 400
# The errors after which the scenario "snap" stops reconfiguring.
MAX_GAPS = 2
STARTED = r"Getting a (?:snapshot|diff)"
NEWLEADER = "Learner received NEWLEADER"
GAP = r"Exception: (DIFF sync got proposal .*)"


def run_snap(ensemble: Ensemble) -> Verdict:
    """A client keeps writing and reconfiguring while a new observer receives a large tree. No fault is injected."""
    client = start_voters(ensemble)
    for batch in range(BATCH_COUNT):
        multi = client.transaction()
        for number in range(BATCH_SIZE):
            multi.create(f"/{batch}-{number}", bytes(ZNODE_BYTES))
        ensemble.await_reply(multi.commit_async())
    ensemble.create(client, "/before")
    ensemble.start(OBSERVER)
    early_rounds = 0

    def send_requests() -> bool:
        """Send one round of requests, and return whether the observer has synchronized."""
        nonlocal early_rounds
        log = ensemble.read_server_log(OBSERVER)
        if re.search(STARTED, log):
            client.set("/before", b"acknowledged")
            if len(re.findall(GAP, log)) < MAX_GAPS:
                reconfigure(ensemble, client)
            client.set("/before", b"acknowledged")
            early_rounds += 0 if NEWLEADER in ensemble.read_server_log(OBSERVER) else 1
        return "Learner received UPTODATE" in log

    ensemble.wait_until(send_requests, "the observer to synchronize", interval=0.005)
    if not early_rounds:
        raise UndecidedError("the transfer ended before the requests; run the script again")
    ensemble.create(client, "/after")
    return observe(ensemble, offset=0)


def run_diff(ensemble: Ensemble, *, postpones_reconfig: bool) -> Verdict:
    """A reconfig and a write commit while an observer with a slow disk catches up on one write."""
    client = start_voters(ensemble, disk_faults=True)
    ensemble.start(OBSERVER)
    ensemble.await_serving(OBSERVER)
    ensemble.stop(OBSERVER)
    ensemble.create(client, "/before")
    offset = len(ensemble.read_server_log(OBSERVER))
    ensemble.stall_epoch(OBSERVER)
    ensemble.start(OBSERVER)
    ensemble.await_message(OBSERVER, NEWLEADER, offset)
    if not postpones_reconfig:
        reconfigure(ensemble, client)
    ensemble.create(client, "/during")
    ensemble.clear_disk_faults()
    if postpones_reconfig:
        ensemble.wait_until(lambda: ensemble.query_mode(OBSERVER) == "observer", "the observer to serve")
        reconfigure(ensemble, client)
    ensemble.create(client, "/after")
    return observe(ensemble, offset)


def start_voters(ensemble: Ensemble, *, disk_faults: bool = False) -> KazooClient:
    """Configure all servers, start the voters, and return a client of the leader."""
    members = [*map(ensemble.format_server_line, (1, 2, 3)), format_observer_line(ensemble)]
    for sid in SERVERS:
        ensemble.configure(sid, members)
    ensemble.bootstrap(disk_faults=disk_faults)
    return ensemble.connect(LEADER)


def format_observer_line(ensemble: Ensemble) -> str:
    """Return the observer's ``server.N`` line."""
    return ensemble.format_server_line(OBSERVER).replace(";", ":observer;")


def reconfigure(ensemble: Ensemble, client: KazooClient) -> None:
    """Commit a reconfig that changes only the configuration's version."""
    client.reconfig(joining=format_observer_line(ensemble), leaving=None, new_members=None)


def observe(ensemble: Ensemble, offset: int) -> Verdict:
    """Wait until the observer serves, and judge its output after ``offset``."""
    ensemble.await_serving(OBSERVER)
    if any(ensemble.find_holders(path) != list(SERVERS) for path in ("/before", "/after")):
        raise UndecidedError("a server lacks an acknowledged write")
    log = ensemble.read_server_log(OBSERVER)[offset:]
    for match in re.finditer(f"{STARTED}|{GAP}", log):
        print(f"observer: {match[1] or match[0]}", flush=True)
    return judge(attempts=len(re.findall(STARTED, log)), gaps=len(re.findall(GAP, log)))


def judge(attempts: int, gaps: int) -> Verdict:
    """Judge how often the observer started to synchronize, and how often it reported a gap in the zxids."""
    if gaps:
        return (
            Outcome.REPRODUCED,
            f"the observer reported a gap, and needed {attempts} attempts to synchronize",
        )
    if attempts == 1:
        return Outcome.NOT_REPRODUCED, "the observer synchronized at its first attempt"
    raise UndecidedError(f"the observer needed {attempts} attempts, but reported no gap")


SCENARIOS: dict[str, Scenario] = {
    "snap": run_snap,
    "diff": partial(run_diff, postpones_reconfig=False),
    "control": partial(run_diff, postpones_reconfig=True),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce an observer that abandons its synchronization.", SCENARIOS, spares=1))
