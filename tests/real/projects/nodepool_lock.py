"""Nodepool: a locked node has one user."""

from nodepool.zk import ZooKeeperClient
from nodepool.zk.components import COMPONENT_REGISTRY
from nodepool.zk.zookeeper import Node, ZooKeeper

from zabcheck.testing import exclusive

# Nodepool requires the TLS files to exist. Nothing reads them.
TLS = {"tls_cert": __file__, "tls_key": __file__, "tls_ca": __file__}


def before(client):
    client.create("/nodepool/nodes/1", b'{"state": "ready"}', makepath=True)
    client.create("/nodepool/nodes/1/lock")


def work(client, me):
    COMPONENT_REGISTRY.create = lambda _: None  # its watchers would multiply the states
    connection = ZooKeeperClient("127.0.0.1:2181", **TLS)
    connection.connect()
    store, node = ZooKeeper(connection, enable_cache=False), Node("1")
    try:
        store.lockNode(node)
        with exclusive("the node"):
            pass
    finally:
        if node.lock:  # lockNode() can fail after it has acquired the lock
            store.unlockNode(node)
