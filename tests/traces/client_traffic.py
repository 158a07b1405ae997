"""Generates the lines that a server logs at INFO level about short-lived clients and health probes."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from tests.traces.layouts import Entry

if TYPE_CHECKING:
    from collections.abc import Iterator
    from random import Random

_FRAMES = (
    "\tat org.apache.zookeeper.server.NIOServerCnxn.doIO(NIOServerCnxn.java:336)",
    "\tat org.apache.zookeeper.server.WorkerService$ScheduledWorkRequest.run(WorkerService.java:153)",
    "\tat java.base/java.util.concurrent.ThreadPoolExecutor.runWorker(ThreadPoolExecutor.java:1136)",
    "\tat java.base/java.util.concurrent.ThreadPoolExecutor$Worker.run(ThreadPoolExecutor.java:635)",
    "\tat java.base/java.lang.Thread.run(Thread.java:840)",
)
_END_OF_STREAM = "EndOfStreamException: Unable to read additional data from client"
_FAILED_REQUEST = (
    "Got user-level KeeperException when processing sessionid:{session} type:create cxid:0x{worker}"
)
_WORKER, _FACTORY = "NIOWorkerThread-{worker}", "NIOServerCxn.Factory:0.0.0.0/0.0.0.0:2181"

# By release: the weight, level, thread and class of each message, and its lines.
TRAFFIC = {
    "3.8": [
        (60, "INFO", "CommitProcessor:{sid}", "LearnerSessionTracker", ["Committing global session {session}"]),
        (40, "INFO", _WORKER, "NIOServerCnxn", ["Processing ruok command from {address}"]),
        (20, "INFO", "RequestThrottler", "QuorumZooKeeperServer",
            ["Submitting global closeSession request for session {session}"]),
        (20, "WARN", _WORKER, "NIOServerCnxn", [
            "Unexpected exception",
            _END_OF_STREAM + ", it probably closed the socket: address = {address}, session = {session}", *_FRAMES]),
        (2, "WARN", _WORKER, "NIOServerCnxn",
            ["Close of session {session}", "java.net.SocketException: Connection reset", *_FRAMES]),
    ],
    "3.4": [
        (60, "INFO", _FACTORY, "NIOServerCnxnFactory", ["Accepted socket connection from {address}"]),
        (30, "INFO", _FACTORY, "ZooKeeperServer", ["Client attempting to establish new session at {address}"]),
        (30, "INFO", "CommitProcessor:{sid}", "ZooKeeperServer",
            ["Established session {session} with negotiated timeout 30000 for client {address}"]),
        (60, "INFO", _FACTORY, "NIOServerCnxn",
            ["Closed socket connection for client {address} which had sessionid {session}"]),
        (10, "WARN", _FACTORY, "NIOServerCnxn", [
            "caught end of stream exception",
            _END_OF_STREAM + " sessionid {session}, likely client has closed socket", *_FRAMES]),
        (5, "INFO", "ProcessThread(sid:{sid} cport:-1):", "PrepRequestProcessor", [
            _FAILED_REQUEST + " txntype:-1 reqpath:n/a Error Path:/app/{worker} Error:KeeperErrorCode = NodeExists"]),
    ],
}  # fmt: skip


def get_time(entry: Entry) -> datetime:
    return datetime.fromisoformat(f"{entry.date} {entry.time}.{entry.ms}")


def generate_traffic(
    rng: Random, sid: int, start: datetime, count: int, release: str = "3.8"
) -> Iterator[Entry]:
    """Yield ``count`` records at random times after ``start``, ten per second on average."""
    time, rows = start, TRAFFIC[release]
    for _, level, thread, name, lines in rng.choices(rows, [row[0] for row in rows], k=count):
        time += timedelta(seconds=rng.expovariate(10))
        values = {
            "sid": sid,
            "worker": rng.randint(1, 16),
            "session": hex(sid << 56 | rng.getrandbits(40)),
            "address": f"/10.0.{rng.randrange(16)}.{rng.randrange(256)}:{rng.randint(32768, 60999)}",
        }
        text, *more = (line.format_map(values) for line in lines)
        date, clock = time.isoformat(timespec="milliseconds").split("T")
        yield Entry(date, clock[:8], clock[9:], level, thread.format_map(values), name, text, tuple(more))
