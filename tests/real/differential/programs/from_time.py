"""Enters without the lock once its patience is over. The clock is imported by name."""

from time import monotonic

from kazoo.exceptions import NodeExistsError

from zabcheck.testing import exclusive


def work(client, me):
    deadline = monotonic() + 5
    try:
        client.create("/lock", ephemeral=True)
    except NodeExistsError:
        if monotonic() < deadline:
            return
    with exclusive("printer"):
        pass
