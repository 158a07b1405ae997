"""Reproduce two clients with open sessions that hold one kazoo Lock. See kazoo-two-holders.md.

python docs/found/kazoo_two_holders.py [--jars /usr/share/java] [--tries 5] [--writes 0] [--no-crash] [--confirmed]
"""

from __future__ import annotations

import argparse
import logging
import socket
import tempfile
import threading
import time
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException
from kazoo.recipe.lock import Lock
from kazoo_confirmed_lock import ConfirmedLock

from zabcheck.checker import UsageError
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, ensemble_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.implementation.local.ensemble import LocalEnsemble

# Seconds. A client gives each of its two servers half of this to accept a connection.
SESSION_TIMEOUT = 15
# Seconds to wait for a step that must happen.
STEP_TIMEOUT = 60
# A follower takes longer to apply a large multi than to receive it, so its commits queue up.
OPERATIONS_PER_WRITE = 500


def wait_until(condition: Callable[[], object], step: str) -> None:
    """Wait for a step of the scenario. Without it, the attempt would show nothing."""
    deadline = time.monotonic() + STEP_TIMEOUT
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {STEP_TIMEOUT} s until {step}; try again on a less busy machine")
        time.sleep(0.05)


def connect(stack: ExitStack, hosts: str) -> KazooClient:
    """Start a client that tries ``hosts`` in order."""
    client = KazooClient(hosts, timeout=SESSION_TIMEOUT, randomize_hosts=False)
    stack.callback(client.close)
    stack.callback(client.stop)
    client.start(STEP_TIMEOUT)
    return client


def acquire_in_background(lock: Any) -> None:
    """Call ``acquire()`` on another thread."""

    def acquire() -> None:
        with suppress(KazooException):  # raised when a waiting client is stopped
            lock.acquire()

    threading.Thread(target=acquire, daemon=True).start()


def write_burst(client: KazooClient, writes: int) -> None:
    """Commit multis that have nothing to do with the lock."""
    client.ensure_path("/other")
    for _ in range(writes):
        with client.transaction() as multi:
            for _ in range(OPERATIONS_PER_WRITE):
                multi.set_data("/other", b"")


def run_attempt(ensemble: LocalEnsemble, stack: ExitStack, path: str, args: argparse.Namespace) -> bool:
    """Move the new session of c1 to a lagging follower, and return whether c1 and c2 then both hold the lock."""
    leader = ensemble.settle(STEP_TIMEOUT)
    lagging, current = (sid for sid in ensemble.layout.sids if sid != leader)
    address = {sid: f"127.0.0.1:{ensemble.layout.port(sid)}" for sid in ensemble.layout.sids}
    c0, c2 = connect(stack, address[leader]), connect(stack, address[leader])
    c1 = connect(stack, f"{address[lagging]},{address[current]}")
    lock_class = ConfirmedLock if args.confirmed else Lock
    lock0, lock1, lock2 = (lock_class(client, path) for client in (c0, c1, c2))
    lock0.acquire()
    acquire_in_background(lock1)
    wait_until(lambda: lock1.node, "c1 waits for the lock")
    acquire_in_background(lock2)
    wait_until(lambda: lock2.node, "c2 waits for the lock")
    old_node = lock1.node

    # Without the leader's pings, the follower does not report the session of c1 as alive.
    ensemble.cut(leader, lagging, one_way=True)
    lock0.release()
    write_burst(c0, args.writes)
    wait_until(lambda: lock2.is_acquired, "the session of c1 expires and c2 holds the lock")

    has_new_session = threading.Event()

    def on_state(state: str) -> None:
        """Inject the crash on kazoo's connection thread, so that it precedes the new session's first request."""
        if state == KazooState.LOST:
            c1.set_hosts(f"{address[current]},{address[lagging]}")
        elif state == KazooState.CONNECTED and not has_new_session.is_set():
            if not args.no_crash:
                ensemble.kill(current)
            has_new_session.set()

    c1.add_listener(on_state)
    c1._connection._socket.shutdown(socket.SHUT_RDWR)  # noqa: SLF001 - breaks the connection
    wait_until(has_new_session.is_set, "c1 has a new session")
    time.sleep(2)  # c1 reaches the lagging follower, which asks the leader to revalidate the session
    ensemble.heal()
    wait_until(lambda: lock1.is_acquired or lock1.node != old_node, "c1 holds the lock or has a new znode")

    for name, client, lock in (("c1", c1, lock1), ("c2", c2, lock2)):
        client.retry(client.set, "/other", b"")  # only an open session can write
        znode = "exists" if client.exists(f"{path}/{lock.node}") else "is deleted"
        role = "holds the lock" if lock.is_acquired else "waits"
        print(f"{path}: {name} {role}; its session is open, and its znode {znode}", flush=True)
    if lock1.is_acquired:
        return True
    lock2.release()
    wait_until(lambda: lock1.is_acquired, "c1 gets the lock that c2 has released")
    return False


def main() -> None:
    """Run each attempt on three new servers, and print how many ended with two holders."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--jars", default=str(DEBIAN_JAR_DIR), help="directory of Apache ZooKeeper's jars (default: Debian's)"
    )
    parser.add_argument("--tries", type=int, default=1, help="number of attempts (default 1)")
    parser.add_argument(
        "--writes", type=int, default=300, help="number of multis that the follower misses (default 300)"
    )
    parser.add_argument("--no-crash", action="store_true", help="keep the server that opens the new session")
    parser.add_argument("--confirmed", action="store_true", help="apply the workaround: use ConfirmedLock")
    args = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    violations = 0
    try:
        for n in range(args.tries):
            with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
                ensemble = ensemble_of(Path(directory), 3, args.jars)
                stack.callback(ensemble.stop)
                ensemble.start()
                violations += run_attempt(ensemble, stack, f"/lock{n}", args)
    except (UsageError, TimeoutError) as error:
        parser.exit(2, f"error: {error}\n")
    print(f"two holders: {violations} of {args.tries}")


if __name__ == "__main__":
    main()
