"""The second client may read 1, and keeps the value in a module variable."""

seen = None


def before(client):
    client.create("/n", b"0")


def work(client, me):
    global seen
    seen = client.get("/n")[0]
    client.exists("/other")
    assert seen == b"0"
    client.set("/n", b"1")
