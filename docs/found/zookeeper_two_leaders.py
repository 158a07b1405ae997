"""Reproduce a split brain after reconfig on Apache ZooKeeper. See zookeeper-reconfig.md.

python docs/found/zookeeper_two_leaders.py [--jars /usr/share/java]
"""

from __future__ import annotations

import time

from zookeeper_servers import create_ensemble


def main() -> None:
    """Run the scenario once."""
    ensemble = create_ensemble("Reproduce a split brain after reconfig.", spares=1)
    try:
        ensemble.build_disk_shim()
        ensemble.bootstrap()
        ensemble.start(4)
        ensemble.await_serving(4)
        operator = ensemble.connect(3)
        ensemble.kill(1)  # the server to be replaced

        # The stalled leader cannot commit the change until server 2 has acknowledged it and crashed.
        ensemble.stall_log(3)
        reply = operator.reconfig_async(ensemble.format_server_line(4), "1", None, -1)
        ensemble.await_logged(2, b"server.4")
        time.sleep(2)  # let the ACK reach the leader
        ensemble.kill(2)
        ensemble.unstall_log(3)
        reply.get(timeout=30)
        print("reconfig succeeded: server 4 replaced server 1")

        ensemble.pause(3)  # simulates a partition
        ensemble.pause(4)
        offset = len(ensemble.read_server_log(2))
        ensemble.start(2)
        ensemble.await_message(2, "New election", offset)  # zoo.cfg.dynamic.next is deleted by now
        ensemble.kill(2)
        ensemble.start(1, 2)
        ensemble.await_serving(1, 2)
        ensemble.resume(3)
        ensemble.resume(4)

        time.sleep(5)  # show that both leaders remain although all servers are reachable
        for sid, client in ((2, ensemble.connect(2)), (3, operator)):
            print(f"server {sid} is {ensemble.query_mode(sid)}: create /lock -> {client.create('/lock')}")
            client.stop()
            client.close()
    finally:
        ensemble.close()


if __name__ == "__main__":
    main()
