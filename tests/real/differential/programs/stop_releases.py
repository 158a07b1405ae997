"""Correct: the lock is released by closing the session."""

from zabcheck.testing import exclusive


def work(client, me):
    client.Lock("/lock", me).acquire()
    with exclusive("printer"):
        pass
    client.stop()
