"""Reproduce three bugs of an interrupted discovery or synchronization. See zookeeper-interrupted-recovery.md.

python docs/found/zookeeper_interrupted_recovery.py gap|snapshot|handler [--control] [--jars /usr/share/java]
"""

from __future__ import annotations

import argparse
import sys
from functools import partial
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from pathlib import Path

    from zookeeper_servers import Ensemble

# With snapCount=16, the log rolls at least once within this many creates.
PIPELINED_NAMES = [f"w{number:02}" for number in range(25)]
# Seconds for a released handler to write acceptedEpoch. A fixed server never does.
HANDLER_TIMEOUT = 10


def run_gap(ensemble: Ensemble, *, is_control: bool) -> Verdict:
    """Kill server 3 in a TRUNC of several log files, and let it lead. The control kills it after the TRUNC."""
    for settings in ensemble.settings.values():
        settings += ["snapCount=16", "initLimit=40"]  # server 3 must start while leader 2 waits for a quorum
    ensemble.bootstrap(disk_faults=True)
    client = ensemble.connect(3)
    ensemble.create(client, "/base")
    for sid in (1, 2):
        ensemble.await_logged(sid, b"/base")
    ensemble.pause(1, 2)
    for name in PIPELINED_NAMES:
        client.create_async(f"/{name}")
    ensemble.await_logged(3, f"/{PIPELINED_NAMES[-1]}".encode())
    ensemble.kill(1, 2, 3)
    ensemble.disconnect_clients()

    # No follower stores the epoch of leader 2, so server 3 can win the election after it.
    ensemble.stall_epoch(1)
    ensemble.start(1, 2)
    await_stalled_write(ensemble, 1, "currentEpoch.tmp")
    if is_control:
        ensemble.stall_epoch(3)
        ensemble.start(3)
        await_stalled_write(ensemble, 3, "currentEpoch.tmp")
    else:
        ensemble.pause_after_truncate(3)
        ensemble.start(3)
        ensemble.wait_until(lambda: ensemble.is_paused(3), "server 3 to truncate a log file")
    ensemble.kill(1, 2, 3)
    ensemble.clear_disk_faults()
    require_trunc(ensemble)

    restart_under_server_3(ensemble)
    return judge_prefixes([list_pipelined(ensemble, sid) for sid in (1, 2, 3)])


def run_snapshot(ensemble: Ensemble, *, is_control: bool) -> Verdict:
    """Kill server 3 while it rewrites its only copy of /t after TRUNC. The control kills it after the snapshot."""
    ensemble.bootstrap(disk_faults=True, voters=(1, 2))
    client = ensemble.connect(2)
    ensemble.create(client, "/t")
    ensemble.start(3)
    ensemble.await_serving(3)
    if ensemble.has_logged(3, b"acknowledged"):
        raise UndecidedError("server 3 received /t by DIFF, not by SNAP")
    for sid in (1, 2):
        ensemble.await_logged(sid, b"acknowledged")
        ensemble.stall_log(sid)
    client.create_async("/pending")
    ensemble.await_logged(3, b"/pending")
    ensemble.kill(1, 2, 3)
    ensemble.disconnect_clients()
    ensemble.clear_disk_faults()

    ensemble.start(1, 2)
    ensemble.await_serving(1, 2)
    if is_control:
        ensemble.stall_epoch(3)
    else:
        ensemble.stall_snapshots(3)
    ensemble.start(3)
    await_stalled_write(ensemble, 3, "currentEpoch.tmp" if is_control else "snapshot.*")
    ensemble.kill(3)
    ensemble.clear_disk_faults()
    require_trunc(ensemble)

    ensemble.start(3)
    ensemble.await_serving(3)
    return judge_holders(ensemble.find_holders("/t"))


def run_handler(ensemble: Ensemble, *, is_control: bool) -> Verdict:
    """Hold a handler of leader 3 for two more epochs. The control releases it before the first of them."""
    ensemble.bootstrap(disk_faults=True)
    ensemble.hold_handler(3)
    ensemble.kill(1, 2)
    ensemble.await_not_serving(3)
    offset = len(ensemble.read_server_log(3))
    ensemble.start(1)
    ensemble.wait_until(lambda: ensemble.is_handler_held(3), "server 3 to read FOLLOWERINFO")
    ensemble.kill(1)
    ensemble.await_message(3, "(?s)Timeout while waiting for epoch from quorum.*New election", offset)
    if is_control:
        run_stale_handler(ensemble)

    ensemble.start(2)
    ensemble.await_serving(2, 3)
    ensemble.kill(2)
    ensemble.await_not_serving(3)
    ensemble.start(2)
    ensemble.await_serving(2, 3)
    create_znodes(ensemble, *(f"/n{number}" for number in range(10)))
    if not is_control:
        run_stale_handler(ensemble)
    return write_in_next_epoch(ensemble)


def write_in_next_epoch(ensemble: Ensemble) -> Verdict:
    """Replace follower 2 of leader 3 with server 1, create /t, and judge whether it survives a restart."""
    ensemble.kill(2)
    ensemble.await_not_serving(3)
    ensemble.start(1)
    ensemble.await_serving(1, 3)
    create_znodes(ensemble, "/t")
    ensemble.kill(1, 3)
    ensemble.disconnect_clients()
    restart_under_server_3(ensemble)
    return judge_holders(ensemble.find_holders("/t"))


def run_stale_handler(ensemble: Ensemble) -> None:
    """Release the held handler of server 3, and print its effect on ``acceptedEpoch``."""
    file = get_files(ensemble, 3) / "acceptedEpoch"
    before, offset = file.read_text(), len(ensemble.read_server_log(3))
    ensemble.release_handler(3)
    ensemble.await_message(3, "Follower sid: 1 ", offset)
    ensemble.poll(lambda: file.read_text() != before, HANDLER_TIMEOUT)
    print(f"released the handler: acceptedEpoch of server 3 was {before}, is {file.read_text()}", flush=True)


def create_znodes(ensemble: Ensemble, *paths: str) -> None:
    """Create znodes through server 3, and print the zxid of the last one."""
    client = ensemble.connect(3)
    for path in paths:
        ensemble.create(client, path)
    print(f"created {paths[-1]} at zxid {client.last_zxid:#x}", flush=True)


def get_files(ensemble: Ensemble, sid: int) -> Path:
    """Return the directory with a server's snapshots, logs and epochs."""
    return ensemble.get_home(sid) / "data/version-2"


def await_stalled_write(ensemble: Ensemble, sid: int, pattern: str) -> None:
    """Wait until a server has opened a file that matches ``pattern``, which its stalled write leaves empty."""
    ensemble.wait_until(
        lambda: any(file.stat().st_size == 0 for file in get_files(ensemble, sid).glob(pattern)),
        f"server {sid} to open {pattern}",
    )


def require_trunc(ensemble: Ensemble) -> None:
    """Raise `UndecidedError` unless server 3 has received TRUNC."""
    if "Truncating log" not in ensemble.read_server_log(3):
        raise UndecidedError("server 3 did not receive TRUNC")


def restart_under_server_3(ensemble: Ensemble) -> None:
    """Start servers 1 and 3, and then server 2. Raises `UndecidedError` unless server 3 leads."""
    ensemble.start(1, 3)
    ensemble.await_serving(1, 3)
    if ensemble.await_leader() != 3:
        raise UndecidedError("server 3 did not win the election")
    ensemble.connect(3)  # a transaction in the new epoch
    ensemble.start(2)
    ensemble.await_serving(2)


def list_pipelined(ensemble: Ensemble, sid: int) -> list[str]:
    """Print and return the pipelined znodes that a server has after a ``sync``, in the order of their creates."""
    client = ensemble.connect(sid)
    synced = ensemble.await_reply(client.sync_async("/"))
    children = ensemble.await_reply(client.get_children_async("/"))
    if synced != "/" or not isinstance(children, list):
        raise UndecidedError(f"on server {sid}, sync returned {synced} and ls returned {children}")
    names = [name for name in PIPELINED_NAMES if name in children]
    print(f"server {sid} has {' '.join(names) or 'none of the znodes'}", flush=True)
    return names


def judge_prefixes(listings: list[list[str]]) -> Verdict:
    """Judge the pipelined znodes of each server. Zab may discard only a suffix of them."""
    if any(names != PIPELINED_NAMES[: len(names)] for names in listings):
        return Outcome.REPRODUCED, "a client's later creates took effect without its earlier ones"
    return Outcome.NOT_REPRODUCED, "every server has a prefix of the client's creates"


def judge_holders(holders: list[int]) -> Verdict:
    """Judge the list of servers that have /t after recovery."""
    if missing := [sid for sid in (1, 2, 3) if sid not in holders]:
        return Outcome.REPRODUCED, f"the create of /t was acknowledged, but servers {missing} lack the znode"
    return Outcome.NOT_REPRODUCED, "every server has /t"


SCENARIOS = {"gap": run_gap, "snapshot": run_snapshot, "handler": run_handler}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--control", action="store_true", help="inject the fault at a harmless moment")
    is_control = parser.parse_known_args()[0].control
    scenarios = {name: partial(scenario, is_control=is_control) for name, scenario in SCENARIOS.items()}
    sys.exit(run_script("Reproduce three bugs of an interrupted recovery.", scenarios, parents=[parser]))
