"""Two threads of one client, no lock at all."""

import threading

from zabcheck.testing import exclusive


def work(client, me):
    def job():
        with exclusive("file of " + me):
            client.exists("/x")

    threads = [threading.Thread(target=job) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
