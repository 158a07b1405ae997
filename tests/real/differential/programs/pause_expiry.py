"""Renews its leader node if the session has changed since it looked; deletes the next leader's node."""

import time

from kazoo.exceptions import NodeExistsError, NoNodeError

from zabcheck.testing import exclusive


def work(client, me):
    try:
        client.create("/leader", ephemeral=True)
        owner = client.get("/leader")[1].ephemeralOwner
        time.sleep(0.3)
        if client.client_id and client.client_id[0] != owner:
            client.delete("/leader")
            client.create("/leader", ephemeral=True)
    except NodeExistsError, NoNodeError:
        return
    with exclusive("primary"):
        pass
