def work(client, me):
    client.create("/" + me, ephemeral=True)
    assert client.set("/" + me, b"x").ephemeralOwner == client.client_id[0]
