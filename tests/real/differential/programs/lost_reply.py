"""Retries a create whose response was lost, and so creates two znodes."""


def before(client):
    client.create("/jobs")


def work(client, me):
    client.retry(client.create, "/jobs/j-", sequence=True)


def after(client, results):
    assert len(client.get_children("/jobs")) <= len(results)
