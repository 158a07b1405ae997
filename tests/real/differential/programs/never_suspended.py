"""The release is skipped while the client is disconnected; the session survives, and so does the node."""

import threading


def work(client, me):
    client.create("/busy-" + me, ephemeral=True)
    trouble = threading.Event()
    client.add_listener(lambda state: trouble.set())
    trouble.wait(0.3)
    if client.connected:
        client.delete("/busy-" + me)
    return "finished"


def after(client, results):
    for name, result in results.items():
        assert not (result and client.exists("/busy-" + name))
