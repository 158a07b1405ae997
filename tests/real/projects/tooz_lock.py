"""tooz: the lock of the ZooKeeper driver."""

from oslo_utils import netutils
from tooz.drivers.zookeeper import KazooDriver

from zabcheck.testing import exclusive


def before(client):
    client.ensure_path("/tooz/locks/volume")


def work(client, me):
    driver = KazooDriver(me.encode(), netutils.urlsplit("kazoo://127.0.0.1:2181"), {})
    driver.start()
    with driver.get_lock(b"volume"), exclusive("the volume"):
        pass
    driver.stop()
