"""Reproduce the loss of an acknowledged write on Apache ZooKeeper. See zookeeper-lost-write.md.

python docs/found/zookeeper_lost_write.py [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble

# Seconds to wait for a reply after the leader has processed its last ACK. A fixed leader sends none.
REPLY_TIMEOUT = 30


def run_scenario(ensemble: Ensemble) -> Verdict:
    """Let the leader commit a write with the stale ACK of server 1, then restart all servers."""
    ensemble.bootstrap(disk_faults=True)
    client = ensemble.connect(3)
    ensemble.await_session_logged(client)
    acks = {sid: ensemble.count_acks(3, sid) for sid in (1, 3)}
    ensemble.stall_log(2)
    ensemble.stall_log(3)
    request = client.create_async("/t", b"kept")
    ensemble.wait_until(lambda: ensemble.count_acks(3, 1) > acks[1], "the ACK of server 1")

    # Server 1 rejoins with /t as its last transaction. A fixed leader may send DIFF instead of TRUNC.
    ensemble.kill(1)
    ensemble.pause_after_truncate(1)
    ensemble.start(1)
    ensemble.wait_until(lambda: ensemble.is_paused(1) or ensemble.query_mode(1), "server 1 to synchronize")

    ensemble.unstall_log(3)
    ensemble.wait_until(lambda: ensemble.count_acks(3, 3) > acks[3], "the leader's own ACK")
    reply = ensemble.await_reply(request) if ensemble.poll(request.ready, REPLY_TIMEOUT) else None
    print(f"create /t -> {reply or 'no reply'}", flush=True)

    ensemble.kill(1, 2, 3)
    ensemble.disconnect_clients()
    ensemble.clear_disk_faults()
    ensemble.start(1, 2)
    ensemble.await_serving(1, 2)
    ensemble.start(3)
    ensemble.await_serving(3)
    return judge(reply, ensemble.find_holders("/t"))


def judge(reply: str | None, holders: list[int]) -> Verdict:
    """Judge the reply to the create, if any, against the servers that have /t after recovery."""
    if reply not in ("/t", None):
        raise UndecidedError(f"the create failed with {reply}")
    if holders not in ([], [1, 2, 3]):
        raise UndecidedError(f"the servers disagree: only {holders} have /t")
    if reply is None:
        return Outcome.NOT_REPRODUCED, "the leader did not commit /t with the stale ACK"
    if holders:
        return Outcome.NOT_REPRODUCED, "the create of /t was acknowledged, and every server has the znode"
    return Outcome.REPRODUCED, "the create of /t was acknowledged, but no server has the znode"


if __name__ == "__main__":
    sys.exit(run_script("Reproduce the loss of an acknowledged write (stale-ACK variant).", run_scenario))
