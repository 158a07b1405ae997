"""Replays the counterexamples of known bugs on releases of Apache ZooKeeper with and without the bug.

``ZOOKEEPER_JARS`` adds the other releases of the table.
"""

from __future__ import annotations

import json
import re
import shlex
from typing import TYPE_CHECKING, Any

import pytest

from tests.conformance.apache import runs
from tests.real.jars import list_tested_builds, require_build
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.implementation.local.apache import detect_release

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = pytest.mark.servers
# (bug, search options, affected releases, fixed release, pattern of the diverging transition)
ROWS = [
    ("trunc-of-committed", "--property P1s --crashes 2", "3.8.0, 3.9.6", None, None),
    ("ZOOKEEPER-1549", "--property P2 --crashes 2", "3.8.0, 3.9.6", None, None),
    # This run has a TRUNC, after which the two releases have different entries in committedLog.
    ("ZOOKEEPER-5094", "--property MemDisk --crashes 2", "3.9.6", None, None),
    ("ZOOKEEPER-5094 in 3.8", "--release 3.8.0 --property MemDisk --crashes 2", "3.8.0", None, None),
    ("ZOOKEEPER-4643", "--bug ZOOKEEPER-4643", "3.8.0", "3.9.6", "learner_continue_sync"),
    (
        "ZOOKEEPER-4646",
        "--release 3.8.0 --property LeaderLogCompleteness",
        "3.8.0",
        "3.9.6",
        "log_thread_write",
    ),
    (
        "ZOOKEEPER-4685",
        "--release 3.8.0 --property AckConsistent",
        "3.6.3, 3.8.0",
        "3.9.6",
        "log_thread_write",
    ),
    (
        "ZOOKEEPER-4394",
        "--release 3.8.0 --property CommitConsistent",
        "3.6.3, 3.8.0",
        "3.9.6",
        "learner_process_commit",
    ),
    (
        "ZOOKEEPER-3023",
        "--release 3.8.0 --property StateConsistent",
        "3.8.0",
        "3.9.6",
        "learner_continue_sync",
    ),
    ("ZOOKEEPER-4712", "--release 3.8.0 --property P2", "3.6.3, 3.8.0", "3.9.6", "learner_notice_end"),
    ("ZOOKEEPER-3911", "--release 3.6.2 --property AckDurability", "3.6.2", "3.9.6", "learner_continue_sync"),
    (
        "ZOOKEEPER-3642",
        "--release 3.6.2 --property MemDisk --crashes 2",
        "3.6.2",
        "3.8.0",
        "learner_notice_end",
    ),
    (
        "ZOOKEEPER-2354",
        "--release 3.6.2 --property EpochFiles --crashes 2",
        "3.6.2, 3.6.3, 3.8.0, 3.9.6",
        None,
        None,
    ),
]


@pytest.mark.long_except("ZOOKEEPER-4685")  # CI has both an affected and a fixed build for it
@pytest.mark.parametrize(
    ("bug", "options", "affected", "fixed", "diverging_step"),
    [pytest.param(*row, id=row[0]) for row in ROWS],
)
def test_only_affected_releases_reproduce_the_bug(
    bug: str,
    options: str,
    affected: str,
    fixed: str | None,
    diverging_step: str | None,
    zabcheck: Callable[..., Any],
    tmp_path: Path,
) -> None:
    """A fixed release must diverge at the transition that its row names."""
    jars = {detect_release(folder): folder for folder in map(require_build, list_tested_builds())}
    releases = jars.keys() & {*affected.split(", "), fixed}
    if not releases:
        pytest.skip(f"no jars of a release for {bug}")
    run = tmp_path / "run.json"
    search = zabcheck("check", "zookeeper", *shlex.split(options), "--storage", "fine", "--json", run)
    assert search.status == 1
    for release in releases:
        outcome = zabcheck("replay", run, "--on", "apache", "--jars", jars[release], "--json", "-")
        servers = json.loads(outcome.out)["servers"]
        if release == fixed:
            assert outcome.status == 3
            assert re.search(rf", {diverging_step}\(", servers["difference"])
        else:
            assert servers["agree"] is True, servers["difference"]


@pytest.mark.long_except("3.8.6")
@pytest.mark.parametrize(
    ("release", "difference"),
    [("3.6.2", ""), ("3.8.6", "acceptedEpoch is 2, but the model has 1")],
    ids=["3.6.2", "3.8.6"],
)
def test_only_a_fixed_release_repeats_a_failed_epoch_write(
    release: str, difference: str, tmp_path: Path
) -> None:
    """ZOOKEEPER-2307. A search first finds a leader's failed write, which the harness cannot replay."""
    run = runs.rejoin_after_failed_epoch_write("3.6.2")
    result = replay_on_apache(run.evaluator, run.path, run.states, tmp_path, require_build(release))
    assert difference in result.difference if difference else result.agrees, result.difference
