"""Reproduce the loss of a job in APScheduler's ZooKeeper job store. See apscheduler.md.

python docs/found/apscheduler_job_store.py HOST:PORT
"""

from __future__ import annotations

import argparse
import logging
import socket
import struct
import threading
from contextlib import suppress
from datetime import UTC, datetime
from uuid import uuid4

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss
from kazoo.handlers.threading import KazooTimeoutError

# The start of a request after its length: the xid and the operation (ZooDefs.OpCode).
REQUEST_HEADER = struct.Struct("!ii")
GET_DATA = 4


class Proxy:
    """Forwards connections to a server. While ``is_armed``, the next getData request closes its connection instead."""

    def __init__(self, server: tuple[str, int]) -> None:
        self.is_armed = False
        self._server = server
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self._listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            client, _ = self._listener.accept()
            threading.Thread(target=self._forward_requests, args=(client,), daemon=True).start()

    def _forward_requests(self, client: socket.socket) -> None:
        with suppress(OSError), client, socket.create_connection(self._server) as server:
            threading.Thread(target=self._forward_responses, args=(server, client), daemon=True).start()
            with client.makefile("rb") as requests:
                while length := requests.read(4):
                    request = requests.read(int.from_bytes(length, "big"))
                    if self.is_armed and REQUEST_HEADER.unpack_from(request)[1] == GET_DATA:
                        self.is_armed = False
                        break
                    server.sendall(length + request)
            for connection in (client, server):
                connection.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def _forward_responses(server: socket.socket, client: socket.socket) -> None:
        with suppress(OSError):
            while data := server.recv(65536):
                client.sendall(data)


def list_jobs(client: KazooClient, proxy: Proxy, path: str, *, drops: bool) -> bool:
    """Store a job and list the jobs, with or without a dropped connection; return whether the job is lost."""
    from apscheduler.jobstores.zookeeper import ZooKeeperJobStore  # noqa: PLC0415 - so that --help works without it
    from apscheduler.schedulers.background import BackgroundScheduler  # noqa: PLC0415 - as above

    scheduler = BackgroundScheduler(jobstores={"default": ZooKeeperJobStore(path, client)}, timezone=UTC)
    scheduler.start(paused=True)
    scheduler.add_job(print, "date", run_date=datetime(2999, 1, 1, tzinfo=UTC), id="report")
    proxy.is_armed = drops
    try:
        outcome = f"returns {[job.id for job in scheduler.get_jobs()]}"
    except ConnectionLoss:
        outcome = "raises ConnectionLoss"
    scheduler.shutdown()
    stored = client.retry(client.get_children, path)
    print(f"{'dropped connection' if drops else 'no fault'}: get_jobs() {outcome}; stored jobs: {stored}")
    return not stored


def main() -> None:
    """Run a control and the attempts below a new znode, and delete it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", metavar="HOST:PORT", help="a ZooKeeper server for testing")
    parser.add_argument("--tries", type=int, default=1, help="number of attempts (default 1)")
    args = parser.parse_args()
    host, _, port = args.server.rpartition(":")
    if not (host and port.isdecimal()):
        parser.error(f"'{args.server}' is not HOST:PORT")
    logging.disable(logging.CRITICAL)
    proxy, root = Proxy((host, int(port))), f"/apscheduler-{uuid4().hex[:8]}"
    client = KazooClient(proxy.address)
    try:
        client.start()
    except KazooTimeoutError:
        parser.error(f"no ZooKeeper server responds at {args.server}")
    try:
        list_jobs(client, proxy, f"{root}/control", drops=False)
        lost = [list_jobs(client, proxy, f"{root}/{n}", drops=True) for n in range(args.tries)]
    finally:
        client.delete(root, recursive=True)
        client.stop()
    print(f"reproduced: {sum(lost)} of {len(lost)}")


if __name__ == "__main__":
    main()
