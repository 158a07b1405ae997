"""Reproduce a split brain after reconfig on Apache ZooKeeper. See zookeeper-reconfig.md.

python docs/found/zookeeper_two_leaders.py [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import INIT_LIMIT, UndecidedError

if TYPE_CHECKING:
    from zookeeper_servers import Ensemble

# Seconds for servers 1 and 2 to elect a leader once they exchange votes. Fixed servers elect none.
ELECTION_TIMEOUT = 3 * INIT_LIMIT


def run_scenario(ensemble: Ensemble) -> Verdict:
    """Restart server 2 twice during a reconfig, then create the same znode on both sides of a partition."""
    ensemble.bootstrap(disk_faults=True)
    ensemble.start(4)
    ensemble.await_serving(4)
    operator = ensemble.connect(3)
    ensemble.await_session_logged(operator)
    ensemble.kill(1)  # the server to be replaced

    # The stalled leader cannot commit the change until server 2 has acknowledged it and stopped.
    acks = ensemble.count_acks(3, 2)
    ensemble.stall_log(3)
    request = operator.reconfig_async(ensemble.format_server_line(4), "1", None, -1)
    ensemble.wait_until(lambda: request.ready() or ensemble.count_acks(3, 2) > acks, "the ACK of server 2")
    ensemble.pause(2)  # a kill would close its connection, and the leader could step down before it commits
    ensemble.unstall_log(3)
    if isinstance(reply := ensemble.await_reply(request), str):
        raise UndecidedError(f"the reconfig failed with {reply}")
    ensemble.kill(2)
    print("reconfig succeeded: server 4 replaced server 1", flush=True)

    ensemble.pause(3, 4)  # simulates a partition
    offset = len(ensemble.read_server_log(2))
    ensemble.start(2)
    ensemble.await_message(2, "New election", offset)  # zoo.cfg.dynamic.next is deleted by now
    ensemble.kill(2)
    has_second_leader = elect_in_old_configuration(ensemble)
    ensemble.resume(3, 4)

    ensemble.await_serving(2)
    time.sleep(5)  # show that both leaders remain although all servers are reachable
    replies = []
    for sid, client in ((2, ensemble.connect(2)), (3, operator)):
        replies.append(ensemble.await_reply(client.create_async("/lock")))
        print(f"server {sid} is {ensemble.query_mode(sid)}: create /lock -> {replies[-1]}", flush=True)
    return judge(replies, has_second_leader=has_second_leader)


def elect_in_old_configuration(ensemble: Ensemble) -> bool:
    """Start servers 1 and 2, and return whether they elect a leader that serves."""
    offset = len(ensemble.read_server_log(2))
    ensemble.start(1, 2)
    offset = ensemble.await_message(2, r"Notification: .*n\.sid:1\b", offset)
    if ensemble.poll(lambda: ensemble.query_mode(2), ELECTION_TIMEOUT):
        return True
    if "LEADER ELECTION TOOK" in ensemble.read_server_log(2)[offset:]:  # elected, but slow to serve
        ensemble.await_serving(2)
        return True
    return False


def judge(replies: list[str], *, has_second_leader: bool) -> Verdict:
    """Judge the replies of servers 2 and 3 to creating the same znode."""
    if replies == ["/lock", "/lock"]:
        return Outcome.REPRODUCED, "two leaders each acknowledged the creation of /lock"
    if has_second_leader:
        raise UndecidedError("servers 1 and 2 elected a second leader, but only one create succeeded")
    if replies != ["/lock", "NodeExists"]:
        raise UndecidedError(f"the creates returned {' and '.join(replies)}")
    return Outcome.NOT_REPRODUCED, "servers 1 and 2 elected no leader, and server 2 rejoined the ensemble"


if __name__ == "__main__":
    sys.exit(run_script("Reproduce a split brain after reconfig.", run_scenario, spares=1))
