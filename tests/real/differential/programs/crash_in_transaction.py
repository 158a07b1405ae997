"""A transfer in one transaction, which a crash cannot split."""


def before(client):
    client.create("/from", b"1")
    client.create("/to", b"0")


def work(client, me):
    with client.transaction() as transaction:
        transaction.set_data("/from", b"0")
        transaction.set_data("/to", b"1")


def after(client, results):
    assert client.get("/from")[0] != client.get("/to")[0]
