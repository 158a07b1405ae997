"""Reproduce a kazoo Lock that blocks on its own znode after a connection loss. See kazoo-lock.md.

python docs/found/kazoo_lock.py [--jars /usr/share/java] [--tries 5] [--synced]
"""

from __future__ import annotations

import argparse
import logging
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from zabcheck.implementation.local.apache import ensemble_of

if TYPE_CHECKING:
    from zabcheck.implementation.local.ensemble import LocalEnsemble

# Seconds after which the only contender for a lock counts as stuck.
STUCK_TIMEOUT = 15


def run_attempt(ensemble: LocalEnsemble, path: str, *, synced: bool) -> bool:
    """Acquire a lock through a follower that is killed before it replies, and return whether the client is stuck."""
    leader = ensemble.settle(60)
    first, second, *lagging = (sid for sid in ensemble.layout.sids if sid != leader)
    addresses = {sid: f"127.0.0.1:{ensemble.layout.port(sid)}" for sid in ensemble.layout.sids}
    client = KazooClient(f"{addresses[first]},{addresses[second]}", timeout=20, randomize_hosts=False)
    client.start(30)
    lock = client.Lock(path)
    client.ensure_path(path)
    lock.assured_path = True
    if synced:
        find_node = lock._find_node  # noqa: SLF001
        lock._find_node = lambda: client.sync(path) and find_node()  # noqa: SLF001
    for sid in (first, *lagging):
        ensemble.cut(leader, sid, one_way=True)  # delay proposals, so that nothing commits

    def acquire() -> None:
        with suppress(KazooException):  # raised when a stuck client is stopped
            lock.acquire()

    acquiring = threading.Thread(target=acquire, daemon=True)
    acquiring.start()
    time.sleep(1)  # the leader logs the create and waits for a quorum
    ensemble.kill(first)
    time.sleep(2)  # the client reconnects, does not find its znode, and creates a second one
    ensemble.heal()
    acquiring.join(STUCK_TIMEOUT)
    inspector = KazooClient(addresses[leader])
    inspector.start(30)
    znodes = sorted(inspector.get_children(path), key=lambda name: name[-10:])
    outcome = (
        "acquired" if lock.is_acquired else f"still blocked after {STUCK_TIMEOUT} s, with no other contender"
    )
    print(f"{path}: {outcome}")
    for name in znodes:
        stat = inspector.exists(f"{path}/{name}")
        print(f"    {name}  session {stat.ephemeralOwner:#x}  czxid {stat.czxid:#x}", flush=True)
    stuck = acquiring.is_alive()
    for each in (client, inspector):
        each.stop()
        each.close()
    ensemble.start()
    return stuck


def main() -> None:
    """Start five servers, run the attempts, and print how many got stuck."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--jars", help="directory of Apache ZooKeeper's jars (default: use the reference server)"
    )
    parser.add_argument("--tries", type=int, default=1, help="number of attempts (default 1)")
    parser.add_argument(
        "--synced", action="store_true", help="apply the fix: sync before looking for the znode"
    )
    args = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    with tempfile.TemporaryDirectory() as directory:
        ensemble = ensemble_of(Path(directory), 5, args.jars)
        ensemble.start()
        try:
            stuck = [run_attempt(ensemble, f"/lock{n}", synced=args.synced) for n in range(args.tries)]
        finally:
            ensemble.stop()
    print(f"stuck: {sum(stuck)} of {len(stuck)}")


if __name__ == "__main__":
    main()
