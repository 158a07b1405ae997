"""The work is done in a thread that outlives the function; there is no lock."""

import threading


def work(client, me):
    client.ensure_path("/app")
    threading.Thread(target=lambda: client.create("/app/singleton")).start()
