"""Reproduce logs erased by a leader that was an observer. See zookeeper-promoted-observer.md.

python docs/found/zookeeper_promoted_observer.py bug|control|stopped|removed --jars DIR
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from collections.abc import Callable

    from kazoo.client import KazooClient
    from zookeeper_servers import Ensemble

SERVERS = (1, 2, 3, 4)


def run_scenario(ensemble: Ensemble, *, promote: Callable[[Ensemble, KazooClient], None]) -> Verdict:
    """Let observer 4 apply /t while server 1 is down. Then ``promote`` it in place of server 1, and let it lead."""
    for sid in SERVERS:
        ensemble.configure(sid, format_members(ensemble, observer=4))
    ensemble.bootstrap()
    client = ensemble.connect(3)
    ensemble.create(client, "/base")
    ensemble.await_logged(1, b"/base")
    ensemble.kill(1)
    ensemble.start(4)
    ensemble.await_serving(4)
    ensemble.create(client, "/t")
    ensemble.await_logged(4, b"/t")

    promote(ensemble, client)
    await_following(ensemble)

    ensemble.kill(3)
    ensemble.disconnect_clients()
    if ensemble.await_leader() != 4:
        raise UndecidedError("server 4 did not win the election")
    ensemble.start(1, 3)
    ensemble.await_serving(*SERVERS)
    return judge(ensemble.find_holders("/t"))


def promote_running(ensemble: Ensemble, client: KazooClient) -> None:
    """Make server 4 a voter, and server 1 an observer."""
    reconfigure(ensemble, client, format_members(ensemble, observer=1))


def promote_and_restart(ensemble: Ensemble, client: KazooClient) -> None:
    """Promote server 4, and restart it while it follows."""
    promote_running(ensemble, client)
    await_following(ensemble)
    ensemble.stop(4)
    ensemble.start(4)


def promote_stopped(ensemble: Ensemble, client: KazooClient) -> None:
    """Stop server 4, promote it, and start it once the change has committed."""
    ensemble.stop(4)
    promote_running(ensemble, client)
    ensemble.start(4)


def promote_removed(ensemble: Ensemble, client: KazooClient) -> None:
    """Stop and remove server 4, start it with the new configuration, and add it as a voter."""
    ensemble.stop(4)
    reconfigure(ensemble, client, [ensemble.format_server_line(sid) for sid in (1, 2, 3)])
    ensemble.configure(4, format_members(ensemble, observer=1))
    ensemble.start(4)
    await_following(ensemble)
    promote_running(ensemble, client)


def format_members(ensemble: Ensemble, *, observer: int) -> list[str]:
    """Return the ``server.N`` lines of three voters and ``observer``."""
    lines = {sid: ensemble.format_server_line(sid) for sid in SERVERS}
    lines[observer] = lines[observer].replace(";", ":observer;")
    return list(lines.values())


def reconfigure(ensemble: Ensemble, client: KazooClient, members: list[str]) -> None:
    """Replace the configuration. Raises `UndecidedError` unless the change is acknowledged."""
    reply = ensemble.await_reply(client.reconfig_async(None, None, ",".join(members), -1))
    if not isinstance(reply, tuple):
        raise UndecidedError(f"the reconfig failed with {reply}")


def await_following(ensemble: Ensemble) -> None:
    """Wait until server 4 serves as a follower."""
    ensemble.wait_until(lambda: ensemble.query_mode(4) == "follower", "server 4 to follow")


def judge(holders: list[int]) -> Verdict:
    """Judge the list of servers that have /t after the failover."""
    if missing := [sid for sid in SERVERS if sid not in holders]:
        return Outcome.REPRODUCED, f"the create of /t was acknowledged, but servers {missing} lack the znode"
    return Outcome.NOT_REPRODUCED, "every server has /t"


SCENARIOS = {
    "bug": partial(run_scenario, promote=promote_running),
    "control": partial(run_scenario, promote=promote_and_restart),
    "stopped": partial(run_scenario, promote=promote_stopped),
    "removed": partial(run_scenario, promote=promote_removed),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce logs erased by a leader that was an observer.", SCENARIOS, spares=1))
