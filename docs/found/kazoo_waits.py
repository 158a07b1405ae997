"""Reproduce two kazoo recipes that block forever after a connection loss. See kazoo-waits.md.

python docs/found/kazoo_waits.py [127.0.0.1:2181]
"""

from __future__ import annotations

import logging
import socket
import sys
import threading
from typing import TYPE_CHECKING, Any

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState

if TYPE_CHECKING:
    from collections.abc import Callable

HOSTS = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:2181"
ROOT = "/kazoo-waits"
# Seconds after which a call that should have returned counts as stuck.
STUCK_TIMEOUT = 10


def connect() -> Any:
    """Return a started client."""
    client = KazooClient(HOSTS)
    client.start(30)
    return client


def drop_connection(client: Any) -> None:
    """Close a client's socket, and wait until the client has reconnected."""
    reconnected = threading.Event()
    client.add_listener(lambda state: reconnected.set() if state == KazooState.CONNECTED else None)
    client._connection._socket.shutdown(socket.SHUT_RDWR)  # noqa: SLF001
    reconnected.wait(30)


def run_attempt(wait: Callable[[Any], object], unblock: Callable[[Any], object], *, disconnect: bool) -> bool:
    """Return whether ``wait`` returns after another client calls ``unblock``, optionally after a connection loss."""
    waiter, other = connect(), connect()
    thread = threading.Thread(target=wait, args=(waiter,), daemon=True)
    thread.start()
    thread.join(1)
    if disconnect:
        drop_connection(waiter)
    unblock(other)
    thread.join(STUCK_TIMEOUT)
    return not thread.is_alive()


def main() -> None:
    """Run both recipes with and without a connection loss."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    admin = connect()
    for disconnect in (False, True):
        admin.ensure_path(f"{ROOT}/barrier")
        recipes: dict[str, tuple[Callable[[Any], object], Callable[[Any], object]]] = {
            "LockingQueue.get()": (
                lambda client: client.LockingQueue(f"{ROOT}/queue").get(),
                lambda client: client.LockingQueue(f"{ROOT}/queue").put(b"item"),
            ),
            "Barrier.wait()": (
                lambda client: client.Barrier(f"{ROOT}/barrier").wait(),
                lambda client: client.Barrier(f"{ROOT}/barrier").remove(),
            ),
        }
        for name, (wait, unblock) in recipes.items():
            returned = run_attempt(wait, unblock, disconnect=disconnect)
            outcome = "returned" if returned else f"still blocked after {STUCK_TIMEOUT} s"
            print(f"{name}, {'after a connection loss' if disconnect else 'no fault'}: {outcome}", flush=True)
        admin.delete(ROOT, recursive=True)


if __name__ == "__main__":
    main()
