"""Correct; wraps kazoo's errors in one of its own, as libraries do."""

from kazoo.exceptions import KazooException


class StoreError(Exception):
    pass


def work(client, me):
    try:
        client.create("/" + me)
    except KazooException as error:
        raise StoreError("store unavailable") from error
