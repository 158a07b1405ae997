"""The watch callback crashes when the node is deleted (data is None)."""

import threading


def work(client, me):
    path, gone = "/conf-" + me, threading.Event()
    client.create(path, b"1")

    @client.DataWatch(path)
    def changed(data, stat):
        if stat is None:
            gone.set()
        data.decode()

    client.delete(path)
    gone.wait()
    client.exists(path)
