"""Reproduce writes lost after the admin command ``restore``. See zookeeper-admin-restore.md.

python docs/found/zookeeper_admin_restore.py bug|control|recovery --jars DIR
"""

from __future__ import annotations

import sys
from contextlib import closing
from functools import partial
from http import HTTPStatus
from http.client import HTTPConnection
from typing import TYPE_CHECKING

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import WAIT_TIMEOUT, UndecidedError
from zookeeper_setup import HOST, SetupError

if TYPE_CHECKING:
    from collections.abc import Callable

    from zookeeper_servers import Ensemble

# A snapshot and its zxid, such as "0x100000002".
Backup = tuple[bytes, str]

SERVERS, PATHS = (1, 2, 3), ("/old", "/t")
SETTINGS = ("admin.enableServer=true", f"admin.serverAddress={HOST}")
# The commands need a user with all permissions on the root znode. By default, every user has them.
HEADERS = {"Authorization": "digest root:example", "Content-Type": "application/octet-stream"}


def run_scenario(
    ensemble: Ensemble, *, restore: Callable[[Ensemble, Backup], None], recovers: bool
) -> Verdict:
    """Undo a delete by restoring a backup, create /t, and let the servers elect another leader."""
    for sid, port in zip(SERVERS, ensemble.free_ports, strict=True):
        ensemble.settings[sid] += [*SETTINGS, f"admin.serverPort={port}"]
    ensemble.bootstrap()
    if b"restore" not in call(ensemble, 3, "")[0]:
        return Outcome.NOT_REPRODUCED, "this release has no restore command"
    client = ensemble.connect(1)
    ensemble.create(client, "/old", b"in the backup")
    backup = take_backup(ensemble, 1)
    ensemble.await_reply(client.delete_async("/old"))
    ensemble.disconnect_clients()

    restore(ensemble, backup)
    ensemble.create(ensemble.connect(1), "/t")
    print("create /t -> /t", flush=True)
    if any(ensemble.find_holders(path) != list(SERVERS) for path in PATHS):
        raise UndecidedError("a server lacks a znode before the election")
    ensemble.disconnect_clients()
    if recovers:
        restore_files(ensemble, take_backup(ensemble, ensemble.await_leader()))

    leader = ensemble.await_leader()
    ensemble.stop(leader)
    print(f"stopped the leader, server {leader}", flush=True)
    ensemble.connect(ensemble.await_leader())  # a transaction in the new epoch
    ensemble.start(leader)
    ensemble.await_serving(*SERVERS)
    return judge({path: ensemble.find_holders(path) for path in PATHS})


def take_backup(ensemble: Ensemble, sid: int) -> Backup:
    """Download a new snapshot from a server."""
    return call(ensemble, sid, "snapshot?streaming=true")


def restore_by_command(ensemble: Ensemble, backup: Backup) -> None:
    """Restore the running servers, as ZooKeeper's guide recommends."""
    for sid in SERVERS:
        ensemble.move_files_aside(sid)
        call(ensemble, sid, "restore", backup[0])
    print("restored all servers with the admin command", flush=True)


def restore_files(ensemble: Ensemble, backup: Backup) -> None:
    """Restart all servers with ``backup`` as their only file, as the page advises."""
    snapshot, zxid = backup
    name = f"snapshot.{zxid.removeprefix('0x')}"
    for sid in SERVERS:
        ensemble.stop(sid)
    for sid in SERVERS:
        ensemble.move_files_aside(sid)
        (ensemble.get_home(sid) / "data/version-2" / name).write_bytes(snapshot)
    ensemble.start(*SERVERS)
    ensemble.await_serving(*SERVERS)
    print(f"restarted all servers from {name}", flush=True)


def call(ensemble: Ensemble, sid: int, command: str, body: bytes | None = None) -> tuple[bytes, str]:
    """Run an admin command, and return the response's body and its header ``last_zxid``."""
    with closing(HTTPConnection(HOST, ensemble.free_ports[sid - 1], timeout=WAIT_TIMEOUT)) as connection:
        try:
            connection.request("POST" if body else "GET", f"/commands/{command}", body, HEADERS)
        except ConnectionRefusedError as error:
            raise SetupError("the AdminServer does not run; add Jetty and Jackson to the jars") from error
        response = connection.getresponse()
        if response.status != HTTPStatus.OK:
            raise UndecidedError(f"/commands/{command} failed on server {sid} with status {response.status}")
        return response.read(), response.getheader("last_zxid", "")


def judge(holders: dict[str, list[int]]) -> Verdict:
    """Judge the servers that have each znode after the election."""
    if lost := [path for path, sids in holders.items() if sids != list(SERVERS)]:
        return Outcome.REPRODUCED, f"the election lost {' and '.join(lost)}"
    return Outcome.NOT_REPRODUCED, "every server has both znodes"


SCENARIOS = {
    "bug": partial(run_scenario, restore=restore_by_command, recovers=False),
    "control": partial(run_scenario, restore=restore_files, recovers=False),
    "recovery": partial(run_scenario, restore=restore_by_command, recovers=True),
}

if __name__ == "__main__":
    sys.exit(run_script("Reproduce writes lost after the admin command restore.", SCENARIOS))
