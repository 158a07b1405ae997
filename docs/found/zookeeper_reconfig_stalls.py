"""Reproduce stalls during a reconfig on Apache ZooKeeper. See zookeeper-reconfig-stalls.md.

python docs/found/zookeeper_reconfig_stalls.py SCENARIO [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
import time
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import INIT_LIMIT, UndecidedError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from kazoo.client import KazooClient
    from zookeeper_servers import Ensemble

# The timeouts of zoo_sample.cfg, because the scenarios depend on when a leader gives up.
SETTINGS = ("tickTime=2000", "initLimit=10", "syncLimit=5", "standaloneEnabled=false")
# Seconds without a write that count as a stall; long enough for two wasted elections.
STALL_TIMEOUT = 3 * INIT_LIMIT
# What a voter logs when it drops a vote for no server, which is how a non-voter starts a round.
DROPPED_VOTE = "Ignoring notification for non-cluster member sid -9223372036854775808"


def run_election(ensemble: Ensemble) -> Verdict:
    """Server 1 is down. Server 4 is to replace server 3, and servers 2 and 3 restart before the commit."""
    client = start_members(ensemble, (1, 2, 3))
    ensemble.kill(1)
    return restart_during_change(ensemble, client, (2, 3), leaving="3", remedy=1)


def run_sole_voter(ensemble: Ensemble) -> Verdict:
    """Server 2 is the only voter, and restarts while it adds server 4."""
    return restart_during_change(ensemble, start_members(ensemble, (2,)), (2,), leaving=None, remedy=2)


def restart_during_change(
    ensemble: Ensemble, client: KazooClient, voters: Sequence[int], *, leaving: str | None, remedy: int
) -> Verdict:
    """Restart ``voters`` once they have logged the addition of server 4, which is then a round ahead of them."""
    ensemble.pause(4)
    propose_voter(ensemble, client, voters, leaving)
    ensemble.kill(*voters)
    ensemble.resume(4)
    ensemble.await_not_serving(4)
    offset = len(ensemble.read_server_log(2))
    ensemble.start(*voters)
    ensemble.await_message(2, f"{DROPPED_VOTE}|LEADER ELECTION TOOK", offset)
    return observe_stall(ensemble, {}, remedy)


def run_promotion(ensemble: Ensemble) -> Verdict:
    """Server 1 falls silent, and observer 4 is promoted before the leader notices."""
    client = start_members(ensemble, (1, 2, 3), has_observer=True)
    ensemble.pause(1)
    propose_voter(ensemble, client, (2, 3))
    ensemble.kill(1)
    return observe_stall(ensemble, {2: "follower", 3: "leader", 4: "observer"}, remedy=1)


def run_joiner_ahead(ensemble: Ensemble) -> Verdict:
    """The leader dies. Server 2 has logged the addition of server 4, and server 4 also a later write."""
    client = start_members(ensemble, (1, 2, 3))
    ensemble.pause(1, 4)
    propose_voter(ensemble, client, (2, 3))
    ensemble.pause(2)
    client.create_async("/later")
    ensemble.await_logged(3, b"/later")
    ensemble.pause(3)
    ensemble.resume(4)
    ensemble.await_logged(4, b"/later")
    ensemble.kill(1, 2, 3)  # servers 1 and 2 restart only to drop the proposals that they have not read
    offset = len(ensemble.read_server_log(2))
    ensemble.start(1, 2)
    for sid in (1, 4):
        ensemble.await_message(2, rf"Notification: .*n\.sid:{sid}\b", offset)
    return observe_stall(ensemble, {}, remedy=3)


def run_unlogged_promotion(ensemble: Ensemble) -> Verdict:
    """As `run_promotion`, but observer 4 then restarts with a slow disk, and the others start an epoch."""
    client = start_members(ensemble, (1, 2, 3), has_observer=True, disk_faults=True)
    ensemble.pause(1)
    promotion = propose_voter(ensemble, client, (2, 3))
    ensemble.kill(1, 4)
    ensemble.await_not_serving(3)
    ensemble.stall_log(4)
    offset = len(ensemble.read_server_log(4))
    ensemble.start(4)
    ensemble.await_message(4, "Getting a diff", offset)
    pending = ensemble.get_home(3) / "zoo.cfg.dynamic.next"  # deleted when the change commits
    is_early = ensemble.poll(lambda: not pending.exists(), STALL_TIMEOUT)
    if any(ensemble.has_logged(sid, promotion) for sid in (1, 4)):
        raise UndecidedError("a third server logged the promotion")
    ensemble.unstall_log(4)
    ensemble.await_logged(4, promotion)
    ensemble.wait_until(
        lambda: ensemble.query_mode(4) in ("follower", "leader"), "server 4 to serve as a voter"
    )
    print("once its disk works, server 4 logs the promotion and serves", flush=True)
    if is_early:
        return (
            Outcome.REPRODUCED,
            "the promotion committed although only two of the four voters had logged it",
        )
    return Outcome.NOT_REPRODUCED, "the promotion waited for the log of server 4"


def start_members(
    ensemble: Ensemble, voters: Sequence[int], *, has_observer: bool = False, disk_faults: bool = False
) -> KazooClient:
    """Start ``voters``, and server 4 as an observer or else as a joiner. Return a client of the leader."""
    members = [ensemble.format_server_line(sid) for sid in voters]
    fourth = ensemble.format_server_line(4).replace(";", ":observer;" if has_observer else ";")
    for sid in (*voters, 4):
        ensemble.configure(
            sid, [*SETTINGS, *members, *([fourth] if has_observer or sid not in voters else [])]
        )
    ensemble.bootstrap(disk_faults=disk_faults, voters=voters)
    ensemble.start(4)
    ensemble.await_serving(4)
    client = ensemble.connect(voters[-1])
    ensemble.await_session_logged(client)
    return client


def propose_voter(
    ensemble: Ensemble, client: KazooClient, loggers: Sequence[int], leaving: str | None = None
) -> bytes:
    """Request a change that makes server 4 a voter. Return its server line once ``loggers`` have logged it."""
    line = ensemble.format_server_line(4).replace(";", ":participant;")
    request = client.reconfig_async(line, leaving, None, -1)
    ensemble.wait_until(
        lambda: request.ready() or all(ensemble.has_logged(sid, line.encode()) for sid in loggers),
        "the change to be logged",
    )
    if request.ready():
        raise UndecidedError(f"the reconfig did not stay pending: {ensemble.await_reply(request)}")
    return line.encode()


def observe_stall(ensemble: Ensemble, expected_modes: dict[int, str], remedy: int) -> Verdict:
    """Try to write. After a stall with ``expected_modes``, start or restart server ``remedy``, and try again."""
    if (seconds := time_write(ensemble)) is not None:
        return Outcome.NOT_REPRODUCED, f"a write succeeded after {seconds:.0f} s"
    modes = {sid: mode for sid in (1, 2, 3, 4) if (mode := ensemble.query_mode(sid))}
    summary = ", ".join(f"server {sid} is {mode}" for sid, mode in modes.items()) or "no server is serving"
    print(f"no write in {STALL_TIMEOUT} s; {summary}", flush=True)
    if modes != expected_modes:
        raise UndecidedError("the servers have other roles than this stall gives them")
    ensemble.restart(remedy)
    seconds = time_write(ensemble)
    result = (
        f"no write in {STALL_TIMEOUT} s" if seconds is None else f"a write succeeded after {seconds:.0f} s"
    )
    print(f"started server {remedy}: {result}", flush=True)
    return Outcome.REPRODUCED, "writes stalled although quorums of both configurations were running"


def time_write(ensemble: Ensemble) -> float | None:
    """Return the seconds until a new client of server 2 has created a znode, or None after `STALL_TIMEOUT`."""
    start, client = time.monotonic(), ensemble.start_client(2)

    def has_written() -> bool:
        if not client.connected:
            return False
        request = client.create_async("/w", sequence=True)
        return bool(
            ensemble.poll(request.ready, start + STALL_TIMEOUT - time.monotonic()) and request.successful()
        )

    return time.monotonic() - start if ensemble.poll(has_written, STALL_TIMEOUT) else None


SCENARIOS = {
    "election": run_election,
    "sole-voter": run_sole_voter,
    "promotion": run_promotion,
    "joiner-ahead": run_joiner_ahead,
    "unlogged-promotion": run_unlogged_promotion,
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce stalls during a reconfig.", SCENARIOS, spares=1))
