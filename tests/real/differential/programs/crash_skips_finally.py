"""A persistent marker that only a finally block deletes."""

import time


def work(client, me):
    try:
        client.create("/" + me)
        time.sleep(0.01)
    finally:
        client.delete("/" + me)


def after(client, results):
    assert not any(client.exists("/" + name) for name in results)
