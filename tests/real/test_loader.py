"""The rule for the replay of a fuzzy snapshot agrees with ZooKeeper's own loader, and its remedies work."""

from __future__ import annotations

import os

import pytest

from tests.real.loader.campaign import run_seed
from tests.real.loader.interleavings import LARGE_SCOPES, SMALL_SCOPES, score_interleavings
from tests.real.loader.oracle import BACKPORTED, Score, find_jars
from tests.real.loader.servers import Setup

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore")]


def require_jars(release):
    if not (jars := find_jars(release)):
        message = f"ZooKeeper {release} is not installed: apt-get install zookeeper; make zookeeper-jars"
        # Another distribution has another release than 3.8.0.
        assert release != "3.9.5" or "ZABCHECK_ZOOKEEPER" not in os.environ, message
        pytest.skip(message)
    return jars


@pytest.mark.parametrize(
    ("release", "scopes", "faults"),
    [
        pytest.param(
            "3.9.5",
            SMALL_SCOPES,
            {"failed_at", "unlisted", "unreadable"},
            id="small",
            marks=pytest.mark.always,
        ),
        pytest.param("3.9.5", LARGE_SCOPES, {"failed_at", "unlisted", "unreadable"}, id="large"),
        pytest.param("3.8.0", ["drawn 0 3000"], {"failed_at", "unreadable", "wrong_acl"}, id="Debian"),
    ],
)
def test_rule_names_the_znodes_that_the_real_classes_load_wrongly(release, scopes, faults):
    score = score_interleavings(require_jars(release), BACKPORTED.get(release, release), scopes)
    assert sorted(score.errors, key=len)[:3] == []
    assert faults <= score.counts.keys()


@pytest.mark.servers
@pytest.mark.parametrize("seed", [0, 2])
def test_busy_servers_restart_as_predicted(seed, tmp_path):
    setup, score = Setup(3 if seed % 2 else 1, "", has_log_dir=seed > 2, snap_count=300, ballast=60), Score()
    run_seed(tmp_path, require_jars("3.9.5"), "3.9.5", seed, score, setup=setup, bursts=1)
    assert score.errors == []
    assert score.counts["agree"] > 0
