"""Assumes that random names sort in the order of their creation."""

import uuid


def work(client, me):
    client.create("/" + me)
    for item in (b"1", b"2"):
        client.create(f"/{me}/{uuid.uuid4()}", item)
    first = min(client.get_children("/" + me))
    assert client.get(f"/{me}/{first}")[0] == b"1"
