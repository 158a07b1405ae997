"""Correct; builds its own client, as most programs do."""

from kazoo.client import KazooClient


def work(client, me):
    own = KazooClient("127.0.0.1:2181")
    own.start()
    own.create("/" + me)
    own.stop()
