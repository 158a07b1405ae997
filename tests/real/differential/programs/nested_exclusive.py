"""The lock is released too early; a helper that also marks the block hides it."""

from kazoo.exceptions import NodeExistsError

from zabcheck.testing import exclusive


def header():
    with exclusive("printer"):
        pass


def work(client, me):
    try:
        client.create("/lock", ephemeral=True)
    except NodeExistsError:
        return
    with exclusive("printer"):
        header()
        client.delete("/lock")
        client.exists("/page")
