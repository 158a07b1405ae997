"""Reproduce ZOOKEEPER-1549, in which one server keeps a discarded write. See zookeeper-returned-write.md.

python docs/found/zookeeper_returned_write.py [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble


def run_scenario(ensemble: Ensemble) -> Verdict:
    """Re-elect a leader that alone logged a write, then let the other servers start an epoch without it."""
    ensemble.bootstrap()
    client = ensemble.connect(3)
    ensemble.await_reply(client.create_async("/base"))
    for sid in (1, 2):
        ensemble.await_logged(sid, b"/base")
    ensemble.pause(1, 2)
    request = client.create_async("/t", b"never committed")
    ensemble.await_logged(3, b"never committed")
    ensemble.kill(1, 2, 3)
    print(f"create /t -> {ensemble.await_reply(request)}", flush=True)
    ensemble.disconnect_clients()

    # Server 3 wins an election and saves a snapshot that contains /t, but no follower can connect.
    # A fixed server may save none, and start another election after initLimit.
    offset = len(ensemble.read_server_log(3))
    ensemble.start(3)
    ensemble.start(1, unreachable=3)
    offset = ensemble.await_message(3, "LEADING - LEADER ELECTION TOOK", offset)
    ensemble.await_message(3, "Snapshot taken in|New election", offset)
    ensemble.kill(1, 3)

    ensemble.start(1, 2)
    ensemble.await_serving(1, 2)
    ensemble.start(3)
    ensemble.await_serving(3)
    return judge(ensemble.find_holders("/t"))


def judge(holders: list[int]) -> Verdict:
    """Judge the list of servers that have /t after recovery."""
    if holders == [3]:
        return Outcome.REPRODUCED, "only server 3 has /t, which was never committed"
    if holders:
        raise UndecidedError(f"/t was not discarded: servers {holders} have it")
    return Outcome.NOT_REPRODUCED, "every server discarded /t"


if __name__ == "__main__":
    sys.exit(
        run_script("Reproduce ZOOKEEPER-1549, in which one server keeps a discarded write.", run_scenario)
    )
