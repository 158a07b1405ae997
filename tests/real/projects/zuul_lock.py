"""Zuul: a SessionAwareLock that is still valid has one holder."""

from zuul.zk.locks import SessionAwareLock, locked

from zabcheck.testing import exclusive


def before(client):
    client.create("/pipeline")


def work(client, me):
    with locked(SessionAwareLock(client, "/pipeline")) as lock:
        if lock.is_still_valid():
            with exclusive("the pipeline"):
                pass
