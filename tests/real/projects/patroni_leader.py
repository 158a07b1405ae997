"""Patroni: a member that has renewed the leader key is the only primary."""

from contextlib import suppress

from patroni.dcs.zookeeper import ZooKeeper, ZooKeeperError
from patroni.postgresql.mpp import Null

from zabcheck.testing import exclusive

SETTINGS = {"hosts": "127.0.0.1:2181", "scope": "db", "ttl": 30, "retry_timeout": 10, "loop_wait": 10}


def before(client):
    client.ensure_path("/service/db")


def work(client, me):
    dcs = ZooKeeper({**SETTINGS, "name": me}, Null())
    with suppress(ZooKeeperError):
        if not dcs.attempt_to_acquire_leader():
            return
        cluster = dcs.get_cluster()
        if cluster.leader and cluster.leader.name == me and dcs.update_leader(cluster, None):
            with exclusive("the primary role"):
                pass
