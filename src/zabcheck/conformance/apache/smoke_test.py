"""Checks that a build runs at all, so that a broken installation is not mistaken for a ZooKeeper bug."""

import tempfile
import time
from pathlib import Path

from zabcheck.checker.errors import UsageError
from zabcheck.conformance.apache.ensemble import DebuggableProcesses
from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import describe_missing_class
from zabcheck.implementation.local.jars import verify_jars
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

# Seconds for two servers to start and elect a leader on a busy machine.
START_TIMEOUT = 120.0


def require_working_build(jars: Path) -> None:
    """Raise `UsageError` unless two servers from ``jars`` start, elect a leader and write a log."""
    verify_jars(jars)
    with tempfile.TemporaryDirectory(prefix="zabcheck-smoke-") as name:
        folder = Path(name)
        layout = EnsembleLayout(folder, 2, client_port=free_ports(2)[0], tick=2000)
        ensemble = DebuggableProcesses(layout, jars)
        ensemble.is_detached = True
        reaper = OrphanReaper(folder)
        try:
            ensemble.start()
            _await_quorum(ensemble, jars)
        finally:
            ensemble.close()
            reaper.close()
        if not any(log.stat().st_size for log in folder.glob("s*/zookeeper.log")):
            raise UsageError(
                f"the servers in {jars} write no log, so their errors cannot be read",
                hint="add Logback or Log4j, with a binding that matches the version of slf4j-api",
            )


def require_dependencies(folder: Path, jars: Path) -> None:
    """Raise `UsageError` if a server below ``folder`` failed to load a class. Java loads classes on first use."""
    for path in (*folder.glob("s*/server.out"), *folder.glob("s*/zookeeper.log")):
        if missing := describe_missing_class(path.read_text(encoding="utf-8", errors="replace")):
            raise UsageError(
                f"a dependency is missing from {jars}: {missing}",
                hint="use all jars in the lib directory of a release, or in zookeeper-server/target/lib",
            )


def _await_quorum(ensemble: DebuggableProcesses, jars: Path) -> None:
    deadline = time.monotonic() + START_TIMEOUT
    while not all(state.role for state in ensemble.states()):
        ended = ensemble.ended()  # read first, so that the output of an exited server is complete
        require_dependencies(ensemble.layout.folder, jars)
        if ended:
            raise ServerError(f"the servers in {jars} do not start: {ended[min(ended)]}")
        if time.monotonic() > deadline:
            raise ServerError(f"two servers from {jars} elected no leader in {START_TIMEOUT:.0f} seconds")
        time.sleep(0.2)
