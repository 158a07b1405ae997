"""Reproduce znodes lost in a clean restart of Apache ZooKeeper. See zookeeper-restart-loses-znode.md.

python docs/found/zookeeper_restart_loses_znode.py [--jars /usr/share/java]
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any

from zookeeper_runner import Outcome, Verdict, run_script
from zookeeper_servers import UndecidedError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from kazoo.client import KazooClient
    from zookeeper_servers import Ensemble

# A snapshot writes these 20 MB, below /a, before it reaches /b.
ZNODE_COUNT, ZNODE_SIZE = 20, 1_000_000
PARENTS = [f"/b/{number}" for number in range(600)]
# Parents that the client recreates before it waits for the replies.
BATCH_SIZE = 5
# The server takes a snapshot after 1,000 to 2,000 writes, and so while the client recreates the parents.
SETTINGS = ("snapCount=2000",)


def run_scenario(ensemble: Ensemble) -> Verdict:
    """Recreate znodes and give each a child while a standalone server takes a snapshot, then restart it twice."""
    ensemble.start_standalone(*SETTINGS)
    client = ensemble.connect(1)
    write_during_snapshot(ensemble, client)
    overlapping = count_overlapping(ensemble, client)
    print(
        f"the newest snapshot has {overlapping} children whose parents were deleted after it started",
        flush=True,
    )
    for number in (1, 2):
        ensemble.disconnect_clients()
        ensemble.stop(1)
        ensemble.start_standalone(*SETTINGS)
        listed, existing = count_children(ensemble, ensemble.connect(1), f"after restart {number}")
    return judge(overlapping, lost=len(PARENTS) - min(listed, existing))


def write_during_snapshot(ensemble: Ensemble, client: KazooClient) -> None:
    """Fill the tree, and recreate every parent with a child. With `SETTINGS`, a snapshot overlaps these writes."""
    await_all(ensemble, map(client.create_async, ["/a", "/b", *PARENTS]))
    await_all(ensemble, (client.create_async(f"/a/{n}", bytes(ZNODE_SIZE)) for n in range(ZNODE_COUNT)))
    for start in range(0, len(PARENTS), BATCH_SIZE):
        await_all(ensemble, recreate(client, PARENTS[start : start + BATCH_SIZE]))
    if count_children(ensemble, client, "before") != (len(PARENTS), len(PARENTS)):
        raise UndecidedError("children are missing before the restart")


def recreate(client: KazooClient, parents: list[str]) -> Iterator[Any]:
    """Delete each parent, create it again and create its child. Yields the asynchronous requests."""
    for parent in parents:
        yield client.delete_async(parent)
        yield client.create_async(parent)
        yield client.create_async(f"{parent}/child")


def await_all(ensemble: Ensemble, requests: Iterable[Any]) -> list[Any]:
    """Return the results of asynchronous kazoo requests. A failed request raises its error."""
    pending = list(requests)
    ensemble.wait_until(lambda: pending[-1].wait(1), "the replies to a client", interval=0)
    return [request.get() for request in pending]


def count_children(ensemble: Ensemble, client: KazooClient, moment: str) -> tuple[int, int]:
    """Print and return how many of the children their parents list, and how many exist."""
    listed = sum(map(bool, await_all(ensemble, map(client.get_children_async, PARENTS))))
    existing = sum(map(bool, await_all(ensemble, (client.exists_async(f"{p}/child") for p in PARENTS))))
    print(f"{moment}: getChildren lists {listed} children, and exists finds {existing}", flush=True)
    return listed, existing


def count_overlapping(ensemble: Ensemble, client: KazooClient) -> int:
    """Wait for the newest snapshot, and count its children whose parents a replay of the log deletes."""
    ensemble.wait_until(
        lambda: "Snapshot taken" in ensemble.read_server_log(1).rpartition("Snapshotting")[2],
        "the end of the snapshot",
    )
    snapshots = {
        int(path.suffix[1:], 16): path for path in ensemble.get_home(1).glob("data/version-2/snapshot.*")
    }
    content = snapshots[max(snapshots)].read_bytes().replace(bytes(ZNODE_SIZE), b"")
    stats = await_all(ensemble, map(client.exists_async, PARENTS))
    # The delete of a parent directly precedes its create.
    return sum(
        stat.czxid - 1 > max(snapshots) and f"{parent}/child".encode() in content
        for parent, stat in zip(PARENTS, stats, strict=True)
    )


def judge(overlapping: int, lost: int) -> Verdict:
    """Judge the number of children that met the precondition, and the number lost after both restarts."""
    if lost:
        return Outcome.REPRODUCED, f"two clean restarts lost {lost} of {len(PARENTS)} acknowledged znodes"
    if overlapping:
        return Outcome.NOT_REPRODUCED, "the server has every znode"
    return Outcome.UNDECIDED, "no parent was recreated during the snapshot; run the script again"


if __name__ == "__main__":
    sys.exit(run_script("Reproduce znodes lost in a clean restart of a standalone server.", run_scenario))
