"""Reproduce a deadlock of two clients in kazoo's DoubleBarrier. See kazoo-double-barrier.md.

python docs/found/kazoo_double_barrier.py [--jars /usr/share/java] [--tries 5] [--pause 1]
"""

from __future__ import annotations

import argparse
import logging
import tempfile
import threading
import time
from contextlib import suppress
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from zabcheck.implementation.local.apache import ensemble_of

# Seconds after which clients that are still inside the barrier count as stuck.
STUCK_TIMEOUT = 10


class SlowClient(KazooClient):  # type: ignore[misc]
    """A client that pauses between creating its znode and watching ``ready``, as in a garbage collection."""

    pause = 0.0

    def exists(self, path: str, watch: object = None) -> object:
        """Call ``exists``, after a pause if ``path`` is the barrier's ``ready`` znode."""
        if path.endswith("/ready"):
            time.sleep(self.pause)
        return super().exists(path, watch)


def run_attempt(hosts: str, path: str, pause: float) -> bool:
    """Send two clients through the barrier at ``path``, and return whether either is stuck."""
    clients = [SlowClient(hosts, timeout=20) for _ in range(2)]
    for client in clients:
        client.start(30)
    clients[0].pause = pause
    events = []

    def pass_barrier(index: int) -> None:
        barrier = clients[index].DoubleBarrier(path, 2)
        with suppress(KazooException):  # raised when a stuck client is stopped
            barrier.enter()
            events.append(f"client {index + 1} entered")
            barrier.leave()
            events.append(f"client {index + 1} left")

    threads = [threading.Thread(target=pass_barrier, args=(index,), daemon=True) for index in range(2)]
    for thread in threads:
        thread.start()
        time.sleep(pause / 3)
    deadline = time.monotonic() + pause + STUCK_TIMEOUT
    for thread in threads:
        thread.join(max(deadline - time.monotonic(), 0))
    stuck = any(thread.is_alive() for thread in threads)
    print(f"{path}: {'; '.join(events) or 'no client entered'}{'; still blocked' * stuck}", flush=True)
    for client in clients:
        client.stop()
        client.close()
    return stuck


def main() -> None:
    """Start three servers, run the attempts, and print how many got stuck."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--jars", help="directory of Apache ZooKeeper's jars (default: use the reference server)"
    )
    parser.add_argument("--tries", type=int, default=1, help="number of attempts (default 1)")
    parser.add_argument("--pause", type=float, default=1.0, help="seconds that client 1 pauses (default 1)")
    args = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    with tempfile.TemporaryDirectory() as directory:
        ensemble = ensemble_of(Path(directory), 3, args.jars)
        ensemble.start()
        try:
            ensemble.settle(60)
            stuck = [run_attempt(ensemble.hosts, f"/barrier{n}", args.pause) for n in range(args.tries)]
        finally:
            ensemble.stop()
    print(f"stuck: {sum(stuck)} of {len(stuck)}")


if __name__ == "__main__":
    main()
