"""Reproduce a write lost after a leader fails to write acceptedEpoch. See zookeeper-failed-epoch-write.md.

python docs/found/zookeeper_failed_epoch_write.py bug|control [--jars /usr/share/java]
"""

from __future__ import annotations

import re
import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_interrupted_recovery import create_znodes, get_files, write_in_next_epoch
from zookeeper_runner import Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble


def run_scenario(ensemble: Ensemble, *, fails_write: bool) -> Verdict:
    """Let server 3 lead servers 1, 2 and 1 in turn. If ``fails_write``, its first write of an epoch fails."""
    ensemble.bootstrap()
    ensemble.create(ensemble.connect(3), "/base")
    for sid in (1, 2, 3):
        ensemble.await_logged(sid, b"/base")  # with equal logs, server 3 wins the next election
    ensemble.kill(1, 2, 3)
    ensemble.disconnect_clients()

    if fails_write:
        start_with_failed_write(ensemble)
    else:
        ensemble.start(1, 3)
        ensemble.await_serving(1, 3)
    ensemble.kill(1)
    ensemble.start(2)
    ensemble.await_serving(2, 3)
    create_znodes(ensemble, *(f"/n{number}" for number in range(10)))
    accepted, current = (
        (get_files(ensemble, 3) / name).read_text() for name in ("acceptedEpoch", "currentEpoch")
    )
    print(f"server 3 has acceptedEpoch {accepted} and currentEpoch {current}", flush=True)
    return write_in_next_epoch(ensemble)


def start_with_failed_write(ensemble: Ensemble) -> None:
    """Start servers 1 and 3, and wait until a LearnerHandler of server 3 has failed to write ``acceptedEpoch``."""
    # ZooKeeper deletes its temporary file after the failure, so only one write fails.
    (get_files(ensemble, 3) / "acceptedEpoch.tmp").symlink_to("/dev/full")
    ensemble.start(1, 3)
    ensemble.await_message(3, "No space left on device", 0)
    if not re.search(r"\[LearnerHandler.*\n.*No space left on device", ensemble.read_server_log(3)):
        raise UndecidedError("the write failed in the main thread of server 3; run the script again")


SCENARIOS = {
    "bug": partial(run_scenario, fails_write=True),
    "control": partial(run_scenario, fails_write=False),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce a write lost after a leader fails to write acceptedEpoch.", SCENARIOS))
