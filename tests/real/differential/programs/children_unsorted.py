"""A try-lock that forgets to sort the children. ZooKeeper returns them in hash order."""

from zabcheck.testing import exclusive


def before(client):
    client.create("/lock")


def work(client, me):
    mine = client.create("/lock/n-", ephemeral=True, sequence=True)
    if mine == "/lock/" + client.get_children("/lock")[0]:
        with exclusive("printer"):
            pass
    client.delete(mine)
