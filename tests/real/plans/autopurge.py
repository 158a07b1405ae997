"""Steps in which ZooKeeper itself purges old snapshots and transaction logs.

Autopurge runs when a server starts, and then at intervals of at least an hour.
"""

from __future__ import annotations

import os
import subprocess
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import JAVA_OPTIONS, require

if TYPE_CHECKING:
    from tests.real.diagnosis.scenario import Scenario

RETAINED_SNAPSHOTS = 3
SETTINGS = ("autopurge.purgeInterval=1", f"autopurge.snapRetainCount={RETAINED_SNAPSHOTS}")


def purge_at_restart(scenario: Scenario) -> None:
    """Restart each server once it has files to purge, and require that it deletes its oldest snapshot and log."""
    cluster = scenario.cluster
    while any(len(server.list_snapshots()) < RETAINED_SNAPSHOTS + 3 for server in cluster.servers):
        scenario.write(100)
    for server in scenario.order_leader_last():
        oldest = (server.list_snapshots()[0], server.list_logs()[0])
        server.stop()
        server.start()
        require(lambda oldest=oldest: not any(path.exists() for path in oldest), "autopurge deletes files")
        cluster.wait_for_leader()


def purge_on_the_hour(scenario: Scenario) -> None:
    """Run `PurgeTxnLog` on each running server, as the timer of autopurge does."""
    for server in scenario.cluster.servers:
        if server.process:
            java = ["java", *JAVA_OPTIONS, "-cp", os.pathsep.join(map(str, server.release.jars))]
            arguments = [server.log_dir.parent, server.data_dir.parent, "-n", str(RETAINED_SNAPSHOTS)]
            snapshots = server.list_snapshots()
            subprocess.run(
                [*java, "org.apache.zookeeper.server.PurgeTxnLog", *arguments],
                check=True,
                capture_output=True,
            )
            scenario.note(f"server {server.sid}: {sum(not path.exists() for path in snapshots)} snapshots")
