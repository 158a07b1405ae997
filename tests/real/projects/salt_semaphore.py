"""Salt: the zk_concurrency module admits one minion at a time."""

from salt.modules import zk_concurrency

from zabcheck.testing import exclusive

HOSTS = "127.0.0.1:2181"


def before(client):
    client.create("/deploy", b"1")
    client.create("/deploy-__lock__")


def work(client, me):
    # Salt's loader injects these two globals.
    zk_concurrency.__context__ = {"semaphore_map": {}}
    zk_concurrency.__salt__ = {"config.get": lambda key, default: default}
    if zk_concurrency.lock("/deploy", HOSTS, me):
        with exclusive("the deployment"):
            pass
        zk_concurrency.unlock("/deploy", HOSTS, me)
