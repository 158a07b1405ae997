from zabcheck.testing import exclusive


def work(client, me):
    with client.Lock("/lock", me), exclusive("the printer"):
        pass
