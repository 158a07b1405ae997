"""Starts a standalone server on the files of a `SnapshotSchedule`, and judges the tree that it serves."""

import re
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING

from kazoo.client import KazooClient
from kazoo.exceptions import MarshallingError

from zabcheck.conformance.apache.client import CLIENT_ERRORS, CLIENT_TIMEOUT
from zabcheck.conformance.apache.reaper import OrphanReaper
from zabcheck.conformance.apache.smoke_test import START_TIMEOUT
from zabcheck.conformance.builds.result import Evidence, EvidenceKind, Outcome, ScheduleResult
from zabcheck.conformance.recipes.driver import SILENT_LOGGER
from zabcheck.formats.data_tree import get_parent_path
from zabcheck.formats.jute import Acl
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.apache import ensemble_of

if TYPE_CHECKING:
    from pathlib import Path

    from zabcheck.conformance.builds.fuzzy_snapshots import SnapshotSchedule
    from zabcheck.formats.data_tree import BaseDataTree
    from zabcheck.implementation.local.ensemble import LocalEnsemble

SID = 1
MISSING_ACL = re.compile(r"Failed to fetch acls for \d+")


def run_snapshot_schedule(
    schedule: SnapshotSchedule, jars: Path, folder: Path, poll: Callable[[], None]
) -> ScheduleResult:
    """Load the schedule's files into a server. Any fault other than its symptom leaves the outcome undecided."""
    started, server = time.monotonic(), ensemble_of(folder, 1, str(jars))
    schedule.write_files(server.layout.home(SID) / "data" / "version-2")
    server.layout.require_ports(SID)
    outcome, evidence, error = Outcome.UNDECIDED, tuple[Evidence, ...](), ""
    with ExitStack() as cleanup:
        cleanup.callback(OrphanReaper(folder).close)
        cleanup.callback(server.stop)
        try:
            server.start()
            evidence = (_observe(server, schedule.build_tree(), poll),)
        except (ServerError, OSError) as failure:
            error = str(failure)
        except CLIENT_ERRORS as failure:
            error = f"a client failed with {type(failure).__name__}"
        else:
            outcomes = {
                schedule.symptom: Outcome.REPRODUCED,
                EvidenceKind.TREE_COMPLETE: Outcome.NOT_REPRODUCED,
            }
            outcome = outcomes.get(evidence[0].kind, Outcome.UNDECIDED)
            error = "the server has a different fault" if outcome is Outcome.UNDECIDED else ""
    seconds = time.monotonic() - started
    return ScheduleResult(schedule.bug, schedule.variant, outcome, evidence, 0, 0, None, error, seconds)


def _observe(server: LocalEnsemble, tree: BaseDataTree, poll: Callable[[], None]) -> Evidence:
    """Return the first symptom of a starting server, or that it serves ``tree``. Raise `ServerError` otherwise."""

    def find_missing_acl() -> str:
        log = server.layout.home(SID) / "zookeeper.log"
        found = log.exists() and MISSING_ACL.search(log.read_text(encoding="utf-8", errors="replace"))
        return found[0] if found else ""

    deadline = time.monotonic() + START_TIMEOUT
    while not (state := server.state(SID)).role:
        if state.reason and (message := find_missing_acl()):
            return Evidence(EvidenceKind.CANNOT_START, (SID,), text=message)
        if state.reason or time.monotonic() > deadline:
            reason = state.reason or f"it did not serve within {START_TIMEOUT:.0f} seconds"
            raise ServerError(f"server {SID} did not start: {reason}")
        poll()
        time.sleep(0.1)
    client = KazooClient(server.hosts, timeout=CLIENT_TIMEOUT, logger=SILENT_LOGGER)
    try:
        client.start(CLIENT_TIMEOUT)
        return _read_tree(client, tree, find_missing_acl)
    finally:
        server.kill(SID)  # first, so that closing the session cannot block
        client.stop()
        client.close()


def _read_tree(client: KazooClient, tree: BaseDataTree, find_missing_acl: Callable[[], str]) -> Evidence:
    """Compare the children, data and ACL of each znode with ``tree``, parents first."""
    for path, node in sorted(tree.nodes.items()):
        if "/zookeeper" in (path, get_parent_path(path)):  # the server maintains these
            continue
        try:
            children = set(client.get_children_async(path).get(timeout=CLIENT_TIMEOUT))
            data, _ = client.get_async(path).get(timeout=CLIENT_TIMEOUT)
            acl, _ = client.get_acls_async(path).get(timeout=CLIENT_TIMEOUT)
        except MarshallingError:
            if message := find_missing_acl():
                return Evidence(EvidenceKind.ZNODE_UNREADABLE, (SID,), path, message)
            raise
        if unlisted := node.children - children:
            return Evidence(EvidenceKind.ZNODE_UNLISTED, (SID,), f"{path.rstrip('/')}/{min(unlisted)}")
        entries = tuple(Acl(entry.perms, *entry.id) for entry in acl)
        if (children, data, entries) != (node.children, node.data, node.acl):
            raise ServerError(f"server {SID} has the wrong children, data or ACL for {path}")
    return Evidence(EvidenceKind.TREE_COMPLETE, (SID,))
