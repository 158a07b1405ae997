"""Reproduce ZOOKEEPER-1549, in which one server keeps a discarded write. See zookeeper-returned-write.md.

python docs/found/zookeeper_returned_write.py [--jars /usr/share/java]
"""

from __future__ import annotations

from contextlib import suppress

from kazoo.exceptions import KazooException
from zookeeper_servers import create_ensemble

ELECTED_MESSAGE = "LEADING - LEADER ELECTION TOOK"


def main() -> None:
    """Run the scenario once."""
    ensemble = create_ensemble("Reproduce ZOOKEEPER-1549, in which one server keeps a discarded write.")
    try:
        ensemble.bootstrap()
        client = ensemble.connect(3)
        client.create("/base", b"")
        ensemble.kill(1, 2)  # server 3 still leads until its next quorum check
        reply = client.create_async("/t", b"never committed")
        ensemble.await_logged(3, b"never committed")
        ensemble.kill(3)
        with suppress(KazooException):
            reply.get(timeout=30)
        print(f"create /t -> {type(reply.exception).__name__}")
        client.stop()
        client.close()

        # Server 3 wins an election and saves a snapshot that contains /t, but no follower can connect.
        offset = len(ensemble.read_server_log(3))
        ensemble.start(3)
        ensemble.start(1, unreachable=3)
        ensemble.await_message(3, ELECTED_MESSAGE, offset)
        offset = ensemble.read_server_log(3).index(ELECTED_MESSAGE, offset)
        ensemble.await_message(3, "Snapshot taken in", offset)
        ensemble.kill(1, 3)

        ensemble.start(1, 2)
        ensemble.await_serving(1, 2)
        ensemble.start(3)
        ensemble.await_serving(3)
        ensemble.read_from_all("/t")
    finally:
        ensemble.close()


if __name__ == "__main__":
    main()
