"""kazoo's lock passes to the next client once the session of a crashed holder expires."""

from zabcheck.testing import exclusive


def work(client, me):
    with client.Lock("/lock", me), exclusive("the printer"):
        pass


def after(client, results):
    assert not client.Lock("/lock").contenders()
