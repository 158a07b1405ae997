"""The rule for the replay of a fuzzy snapshot agrees with ZooKeeper's own loader, and its remedies work."""

from __future__ import annotations

import pytest

from tests.real.jars import DEBIAN, require_build
from tests.real.loader.campaign import run_seed
from tests.real.loader.interleavings import LARGE_SCOPES, SMALL_SCOPES, score_interleavings
from tests.real.loader.oracle import Score, get_rule_release
from tests.real.loader.servers import Setup

pytestmark = pytest.mark.filterwarnings("ignore")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "scopes", "faults"),
    [
        pytest.param("3.9.6", SMALL_SCOPES, {"failed_at", "unlisted", "unreadable"}, id="small"),
        pytest.param(
            "3.9.6", LARGE_SCOPES, {"failed_at", "unlisted", "unreadable"}, id="large", marks=pytest.mark.long
        ),
        pytest.param(
            DEBIAN,
            ["drawn 0 3000"],
            {"failed_at", "unreadable", "wrong_acl"},
            id="Debian",
            marks=pytest.mark.long,
        ),
    ],
)
def test_rule_names_the_znodes_that_the_real_classes_load_wrongly(release, scopes, faults):
    jars = require_build(release)
    score = score_interleavings(jars, get_rule_release(jars), scopes)
    assert sorted(score.errors, key=len)[:3] == []
    assert faults <= score.counts.keys()


@pytest.mark.servers
@pytest.mark.parametrize("seed", [0, pytest.param(2, marks=pytest.mark.long)])
def test_busy_servers_restart_as_predicted(seed, tmp_path):
    setup, score = Setup(3 if seed % 2 else 1, "", has_log_dir=seed > 2, snap_count=300, ballast=60), Score()
    jars = require_build("3.9.6")
    run_seed(tmp_path, jars, get_rule_release(jars), seed, score, setup=setup, bursts=1)
    assert score.errors == []
    assert score.counts["agree"] > 0
