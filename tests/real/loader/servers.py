"""Real servers under the writes of Workload.java, and what the real loader makes of their files."""

from __future__ import annotations

import re
import shutil
from contextlib import suppress
from dataclasses import dataclass

from kazoo.exceptions import MarshallingError

from tests.real.ensemble import TIMEOUT
from tests.real.loader.oracle import Load, ask, run_program
from tests.real.recovery.directories import COMPRESSIONS, list_files
from tests.real.test_remedies import Deployment
from tests.waiting import wait_until
from zabcheck.implementation.local.apache import build_classpath

# The weights of renew, grant and other, and the percentage of new ACLs, that make a fault likely.
MIXES = {
    "unlisted": (4, 0, 4, 0),
    "unreadable": (0, 4, 4, 0),
    "failed_at": (4, 1, 4, 20),
    None: (0, 0, 1, 0),
}


@dataclass(frozen=True)
class Setup:
    servers: int
    compression: str
    has_log_dir: bool
    snap_count: int
    ballast: int
    """The number of 10 kB znodes that never change."""

    @classmethod
    def draw(cls, rng):
        return cls(
            rng.choice((1, 3)),
            rng.choice(COMPRESSIONS),
            rng.choice((False, True)),
            rng.choice((300, 600)),
            rng.choice((30, 60, 120)),
        )


def get_zxid(path):
    return int(path.name.split(".")[1], 16)


class BusyServers(Deployment):
    def __init__(self, folder, jars, setup):
        super().__init__(folder / "servers", build_classpath(jars), setup.servers)
        self.setup, self._jar_dir, self._links = setup, jars, folder / "links/version-2"
        self._log_dir = "txn" if setup.has_log_dir else "data"
        settings = {"dataLogDir": f"./{self._log_dir}", "snapCount": setup.snap_count}
        for sid in self.clients:
            self.configure(sid, settings | {"maxSessionTimeout": 600_000})
            self.options[sid] = [
                f"-Dzookeeper.snapshot.compression.method={setup.compression}",
                "-Dznode.container.checkIntervalMs=50",
            ]
        if setup.servers == 1:
            config = self.get_home(1) / "zoo.cfg"
            config.write_text(re.sub(r"server\.1=.*\n", "", config.read_text()))

    def __enter__(self):
        self.resources.callback(self.stop)
        with self.resources:
            for sid in self.clients:
                self.start(sid)
            self._loader = self.resources.enter_context(run_program(self._jar_dir, "LoadSnapshots"))
            self.wait_until_serving()
            hosts = ",".join(f"127.0.0.1:{port}" for port in self.clients.values())
            workload = run_program(self._jar_dir, "Workload", hosts, self.setup.ballast)
            self._workload = self.resources.enter_context(workload)
            running = self.resources.pop_all()
        self.resources = running
        return self

    def __exit__(self, *_):
        self.resources.close()

    def wait_until_serving(self):
        wait_until(lambda: all(map(self.mode, self.processes)), "all servers serve")

    def shut_down(self, sid):
        self.processes[sid].terminate()
        self.processes.pop(sid).wait()

    def run_burst(self, rng, mix):
        """Send about as many requests as lead to one snapshot, and wait until the snapshots are complete."""
        count = rng.randrange(self.setup.snap_count // 2, self.setup.snap_count)
        ask(self._workload, " ".join(map(str, (rng.randrange(2**31), count, *mix))))
        self.wait_for_snapshots()

    def wait_for_snapshots(self):
        def has_finished_snapshots(sid):
            log = (self.get_home(sid) / "zookeeper.log").read_text()
            # The end of the first snapshot, at zxid 0, is not logged.
            return not re.search("Snapshotting: 0x[^0]", log.rpartition("Snapshot taken in ")[2])

        wait_until(lambda: all(map(has_finished_snapshots, self.processes)), "all snapshots are complete")

    def list_snapshots(self, sid):
        return list_files(self.get_home(sid) / "data/version-2", "snapshot")

    def list_logs(self, sid):
        return list_files(self.get_home(sid) / self._log_dir / "version-2", "log")

    def load(self, snapshot, logs):
        """Return what the real loader builds from these files."""
        shutil.rmtree(self._links, ignore_errors=True)
        self._links.mkdir(parents=True)
        for file in (snapshot, *logs):
            (self._links / file.name).symlink_to(file)
        return Load.parse(ask(self._loader, f"{self._links.parent}\t{logs[0].parent}").split("\t"))

    def load_newest(self, sid):
        return self.load(self.list_snapshots(sid)[-1], self.list_logs(sid))

    def read_tree(self, sid):
        """Return the data, Stat and ACL of each znode that getChildren leads to; ``None`` if it is unreadable."""
        tree, level = {}, ["/"]
        with self.connect(sid) as client:
            client.sync("/")
            while level:
                requests = (client.get_async, client.get_acls_async, client.get_children_async)
                pending, level = {path: [send(path) for send in requests] for path in level}, []
                for path, results in pending.items():
                    tree[path] = None
                    with suppress(MarshallingError):
                        content, (acl, _), children = (result.get(timeout=TIMEOUT) for result in results)
                        tree[path] = (*content, acl)
                        level += [f"{path.rstrip('/')}/{name}" for name in children if name != "zookeeper"]
        return tree

    def force_snapshot(self, sid):
        """Change a znode that no burst uses until the server has written another snapshot."""
        with self.connect(sid) as client:
            for result in [client.set_async("/b/n0", b"") for _ in range(self.setup.snap_count + 2)]:
                result.get(timeout=TIMEOUT)
        self.wait_for_snapshots()
