"""A write that is repeated after a time-out is applied twice."""

from kazoo.handlers.threading import KazooTimeoutError


def before(client):
    client.create("/jobs")


def work(client, me):
    try:
        client.create_async("/jobs/j-", sequence=True).get(timeout=0.00001)
    except KazooTimeoutError:
        client.create("/jobs/j-", sequence=True)


def after(client, results):
    assert len(client.get_children("/jobs")) <= len(results)
