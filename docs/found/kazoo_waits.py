"""Two recipes of kazoo that wait for ever after a lost connection, on any ZooKeeper: see kazoo-waits.md.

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
FOLDER = "/kazoo-waits"
PATIENCE = 10
"""Seconds after which a call that has nothing to wait for is taken for stuck."""


def connected() -> Any:
    """A client of the servers."""
    client = KazooClient(HOSTS)
    client.start(30)
    return client


def lose_connection(client: Any) -> None:
    """Break a client's connection, and wait until it has another one."""
    back = threading.Event()
    client.add_listener(lambda state: back.set() if state == KazooState.CONNECTED else None)
    client._connection._socket.shutdown(socket.SHUT_RDWR)  # noqa: SLF001
    back.wait(30)


def ends(call: Callable[[Any], object], then: Callable[[Any], object], *, lost: bool) -> bool:
    """True if ``call`` returns after another client has done what it waits for; its connection may be lost before."""
    waiting, other = connected(), connected()
    thread = threading.Thread(target=call, args=(waiting,), daemon=True)
    thread.start()
    thread.join(1)
    if lost:
        lose_connection(waiting)
    then(other)
    thread.join(PATIENCE)
    return not thread.is_alive()


def main() -> None:
    """Try both recipes, with and without a lost connection."""
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    client = connected()
    for lost in (False, True):
        client.ensure_path(f"{FOLDER}/barrier")
        recipes: dict[str, tuple[Callable[[Any], object], Callable[[Any], object]]] = {
            "LockingQueue.get()": (
                lambda one: one.LockingQueue(f"{FOLDER}/queue").get(),
                lambda one: one.LockingQueue(f"{FOLDER}/queue").put(b"item"),
            ),
            "Barrier.wait()": (
                lambda one: one.Barrier(f"{FOLDER}/barrier").wait(),
                lambda one: one.Barrier(f"{FOLDER}/barrier").remove(),
            ),
        }
        for name, (call, then) in recipes.items():
            outcome = "returns" if ends(call, then, lost=lost) else f"still waits after {PATIENCE} seconds"
            print(f"{name}, {'after a lost connection' if lost else 'undisturbed'}: {outcome}", flush=True)
        client.delete(FOLDER, recursive=True)


if __name__ == "__main__":
    main()
