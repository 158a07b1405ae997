"""Assumes that the watch callback has run by the time a later request is answered."""

import time


def work(client, me):
    seen = []

    def changed(event):
        time.sleep(0.3)
        seen.append(event)

    client.exists("/" + me, watch=changed)
    client.create("/" + me)
    client.exists("/" + me)
    assert seen
