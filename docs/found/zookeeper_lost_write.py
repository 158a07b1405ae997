"""Reproduce the loss of an acknowledged write on Apache ZooKeeper. See zookeeper-lost-write.md.

python docs/found/zookeeper_lost_write.py [--jars /usr/share/java]
"""

from __future__ import annotations

from zookeeper_servers import Ensemble, create_ensemble

# Server 1 must be paused within a short window, which a busy machine can miss.
MAX_ATTEMPTS = 5


def main() -> None:
    """Run the scenario until the write is lost."""
    for _ in range(MAX_ATTEMPTS):
        ensemble = create_ensemble("Reproduce the loss of an acknowledged write.")
        try:
            if run_attempt(ensemble):
                return
        finally:
            ensemble.close()
        print("server 1 logged /t again before it was paused; retrying")
    raise SystemExit(f"not reproduced in {MAX_ATTEMPTS} attempts; try again on a less busy machine")


def run_attempt(ensemble: Ensemble) -> bool:
    """Commit a write with the stale ACK of server 1, kill the other servers, and return whether the write is lost."""
    ensemble.build_disk_shim()
    ensemble.bootstrap()
    client = ensemble.connect(3)
    for number in range(20):  # a large database reloads slowly after TRUNC, which widens the window
        client.create(f"/base-{number}", bytes(900_000))
    ensemble.stall_log(2)
    ensemble.stall_log(3)
    reply = client.create_async("/t", b"kept?")
    ensemble.await_logged(1, b"kept?")
    offset = len(ensemble.read_server_log(1))
    ensemble.kill(1)
    ensemble.start(1)  # rejoins with /t as its last transaction
    ensemble.await_message(1, "Truncating log to get in sync with the leader", offset)
    ensemble.pause(1)
    ensemble.unstall_log(3)
    print(f"create /t -> {reply.get(timeout=30)}")
    ensemble.kill(2, 3)
    client.stop()
    client.close()
    ensemble.unstall_log(2)
    ensemble.resume(1)
    ensemble.start(2)
    ensemble.await_serving(1, 2)
    ensemble.start(3)
    ensemble.await_serving(3)
    return ensemble.read_from_all("/t") == []


if __name__ == "__main__":
    main()
