"""Two leaders after a reconfig, on unmodified servers: see zookeeper-reconfig.md.

python docs/found/zookeeper_two_leaders.py [--jars /usr/share/java]
"""

from __future__ import annotations

import time

from zookeeper_servers import servers


def main() -> None:
    """Let it happen once."""
    four = servers("let an ensemble fall in two, each half with a leader", spares=1)
    try:
        four.can_be_slow()
        four.begin()
        four.start(4)
        four.await_serving(4)
        operator = four.client(3)
        four.kill(1)  # the server that is to be replaced

        four.slow(3, slow=True)
        answer = operator.reconfig_async(four.line(4), "1", None, -1)
        four.await_logged(2, b"server.4")
        time.sleep(2)  # for its ACK
        four.kill(2)
        four.slow(3, slow=False)
        answer.get(timeout=30)
        print("reconfig is answered: server 4 has replaced server 1")

        four.pause(3)  # in place of a partition
        four.pause(4)
        seen = len(four.log(2))
        four.start(2)
        four.await_line(2, "New election", after=seen)  # it has deleted zoo.cfg.dynamic.next
        four.kill(2)
        four.start(1, 2)
        four.await_serving(1, 2)
        four.resume(3)
        four.resume(4)

        time.sleep(5)  # all can reach each other
        for sid, client in ((2, four.client(2)), (3, operator)):
            print(f"server {sid} is {four.mode(sid)}: create /lock is answered {client.create('/lock')}")
            client.stop()
            client.close()
    finally:
        four.close()


if __name__ == "__main__":
    main()
