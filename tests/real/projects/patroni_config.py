"""Patroni: of two updates of the configuration that expect the same version, at most one succeeds."""

import json

from patroni.dcs.zookeeper import ZooKeeper, ZooKeeperError
from patroni.postgresql.mpp import Null

SETTINGS = {"hosts": "127.0.0.1:2181", "scope": "db", "ttl": 30, "retry_timeout": 10, "loop_wait": 10}


def before(client):
    client.create("/service/db/config", b"{}", makepath=True)


def work(client, me):
    dcs = ZooKeeper({**SETTINGS, "name": me}, Null())
    try:
        version = dcs.get_cluster().config.version
    except ZooKeeperError:
        return None
    return [version] if dcs.set_config_value(json.dumps({"writer": me}), version) else []


def after(client, results):
    replaced = [version for versions in results.values() for version in versions or ()]
    assert len(replaced) == len(set(replaced))
