def work(client, me):
    client.create("/" + me, include_data=True)
