"""Correct: polls a flag that a watch sets."""

import time


def work(client, me):
    seen = []
    if me == "c1":
        client.create("/go")
    elif not client.exists("/go", watch=seen.append):
        while not seen:
            time.sleep(0.1)
