"""Reproduce two bugs in Patroni's ZooKeeper DCS class. See patroni.md.

python docs/found/patroni_dcs.py HOST:PORT
"""

from __future__ import annotations

import argparse
import logging
import time
from typing import Any
from uuid import uuid4

from kazoo.client import KazooClient


def connect(hosts: str, namespace: str, name: str) -> Any:
    """Return the DCS object of the cluster member ``name``."""
    from patroni.dcs.zookeeper import ZooKeeper  # noqa: PLC0415 - so that --help works without Patroni
    from patroni.postgresql.mpp import Null  # noqa: PLC0415 - as above

    settings = {"namespace": namespace, "scope": "db", "ttl": 30, "retry_timeout": 10, "loop_wait": 10}
    return ZooKeeper({"hosts": hosts, "name": name, **settings}, Null())


def expire_session(hosts: str, client: KazooClient) -> None:
    """Close a client's session through a second connection, and wait until the client has opened a new one."""
    old = client.client_id
    while client.client_id == old:  # the client may reconnect first and take its session back
        closer = KazooClient(hosts, client_id=old)
        closer.start()
        closer.stop()
        closer.close()
        time.sleep(0.5)
        while not client.client_id:
            time.sleep(0.1)


def update_config(a: Any, b: Any) -> bool:
    """Let both members read the configuration and then replace that version; return whether both succeed."""
    versions = [member.get_cluster().config.version for member in (a, b)]
    results = [a.set_config_value('{"by": "a"}', versions[0]), b.set_config_value('{"by": "b"}', versions[1])]
    print(f"compare-and-set against version {versions[0]}: a {results[0]}, b {results[1]}")
    return all(results)


def renew_after_expiry(hosts: str, a: Any, b: Any) -> bool:
    """Expire the leader's session between its read and its renewal; return whether both members renew."""
    print("a acquires the leader key:", a.attempt_to_acquire_leader())
    cluster_of_a = a.get_cluster()
    expire_session(hosts, a._client)  # noqa: SLF001
    print("a's session expires, and b acquires the leader key:", b.attempt_to_acquire_leader())
    cluster_of_b = b.get_cluster()
    results = [a.update_leader(cluster_of_a, None), b.update_leader(cluster_of_b, None)]
    print(f"update_leader: a {results[0]}, b {results[1]}; the key names {b.get_cluster().leader.name}")
    return all(results)


def main() -> None:
    """Run both scenarios below a new znode, and delete it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("hosts", help="a ZooKeeper server for testing")
    hosts, namespace = parser.parse_args().hosts, f"/patroni-{uuid4().hex[:8]}"
    logging.disable(logging.CRITICAL)
    a, b = (connect(hosts, namespace, name) for name in "ab")
    try:
        a.set_config_value("{}")
        loses_update = update_config(a, b)
        update_config(a, b)  # the control: any later version
        has_two_leaders = renew_after_expiry(hosts, a, b)
    finally:
        b._client.delete(namespace, recursive=True)  # noqa: SLF001
    print(f"reproduced: {loses_update + has_two_leaders} of 2")


if __name__ == "__main__":
    main()
