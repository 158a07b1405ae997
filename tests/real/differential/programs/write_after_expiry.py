"""Read-modify-write under kazoo's Lock. After an expiry during the sleep, the write goes out in the new session."""

import time


def before(client):
    client.create("/lock")
    client.create("/n", b"0")


def work(client, me):
    with client.Lock("/lock", me):
        value = int(client.get("/n")[0])
        time.sleep(0.3)
        client.set("/n", b"%d" % (value + 1))
    return 1


def after(client, results):
    assert int(client.get("/n")[0]) >= sum(filter(None, results.values()))
