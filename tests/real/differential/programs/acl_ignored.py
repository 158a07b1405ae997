"""Writes to a node that it made read-only: NoAuthError on a real server."""

from kazoo.security import READ_ACL_UNSAFE


def work(client, me):
    client.create("/" + me, b"1", acl=READ_ACL_UNSAFE)
    client.set("/" + me, b"2")
