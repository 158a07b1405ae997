"""A lock whose znode is persistent, so that a crashed holder keeps it."""

import threading

from kazoo.exceptions import NodeExistsError

from zabcheck.testing import exclusive


def work(client, me):
    while True:
        try:
            client.create("/lock")
            break
        except NodeExistsError:
            changed = threading.Event()
            if client.exists("/lock", watch=lambda _, changed=changed: changed.set()):
                changed.wait()
    with exclusive("the printer"):
        pass
    client.delete("/lock")
