"""A helper thread sleeps and then uses an object that the main thread has dropped meanwhile."""

import threading
import time


def work(client, me):
    state = {"job": me}

    def report():
        time.sleep(0.5)
        assert state["job"] is not None

    thread = threading.Thread(target=report)
    thread.start()
    client.create("/done-" + me)
    state["job"] = None
    thread.join()
