"""nd_service_registry: its Lock, which polls until a deadline."""

from nd_service_registry.lock import Lock

from zabcheck.testing import exclusive


def before(client):
    client.create("/cron", b"1")
    client.create("/cron-__lock__")


def work(client, me):
    with Lock(client, "/cron", me, wait=1) as is_acquired:
        if is_acquired:
            with exclusive("the cron job"):
                pass
