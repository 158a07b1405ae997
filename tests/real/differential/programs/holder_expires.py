"""kazoo opens a new session in the background while the holder of the lock is in the block."""

import time

from zabcheck.testing import exclusive


def before(client):
    client.create("/lock")


def work(client, me):
    with client.Lock("/lock", me), exclusive("printer"):
        time.sleep(0.3)
