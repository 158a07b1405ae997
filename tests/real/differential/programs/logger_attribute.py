"""Correct: a polling loop in a class that keeps a logger."""

import logging
import time

logging.basicConfig()


class Waiter:
    def __init__(self, client):
        self.client = client
        self.log = logging.getLogger("waiter")

    def wait(self):
        while not self.client.exists("/go"):
            time.sleep(0.1)


def work(client, me):
    if me == "c1":
        client.create("/go")
    Waiter(client).wait()
