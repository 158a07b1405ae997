"""A transfer in two writes. A crash between them loses the amount."""


def before(client):
    client.create("/from", b"1")
    client.create("/to", b"0")


def work(client, me):
    client.set("/from", b"0")
    client.set("/to", b"1")


def after(client, results):
    assert client.get("/from")[0] != client.get("/to")[0]
