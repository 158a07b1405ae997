"""TreeCache must not announce a node as added after it was removed for good."""

import threading

from kazoo.recipe.cache import TreeCache, TreeEvent


def before(client):
    client.create("/t/n", makepath=True)


def work(client, me):
    ready, removed = threading.Event(), threading.Event()
    late = []

    def heard(event):
        if event.event_type == TreeEvent.INITIALIZED:
            ready.set()
        elif event.event_type == TreeEvent.NODE_REMOVED:
            removed.set()
        elif event.event_type == TreeEvent.NODE_ADDED and removed.is_set():
            late.append(event.event_data.path)

    cache = TreeCache(client, "/t")
    cache.listen(heard)
    cache.start()
    ready.wait()
    client.set("/t/n", b"1")
    client.delete("/t/n")
    removed.wait()
    client.exists("/t")
    assert not late
