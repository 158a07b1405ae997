from zabcheck.testing import exclusive


def before(client):
    client.create("/seats", b"1")
    client.create("/seats-__lock__")


def work(client, me):
    """kazoo's Semaphore with one lease."""
    with client.Semaphore("/seats", me), exclusive("the seat"):
        pass
