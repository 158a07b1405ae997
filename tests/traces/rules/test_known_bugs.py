"""A report names only a bug that the server at fault may have."""

from __future__ import annotations

from dataclasses import replace

import pytest

from tests.traces.readers.test_four_letter_words import format_srvr
from tests.traces.story import ONE, Story, add_election, add_start, add_sync, vote
from zabcheck import validate
from zabcheck.traces.event import Base, Hex, Loaded, Started, SyncReceived, Warned
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers.four_letter_words import parse_server_report
from zabcheck.traces.results.details.anomalies import AckBeforeNewleader, AnomalyKind
from zabcheck.traces.results.finding import Anomaly
from zabcheck.traces.results.incident import SplitBrain
from zabcheck.traces.results.inventory import ServerInventory
from zabcheck.traces.results.status import Status
from zabcheck.traces.rules.base import ValidationContext
from zabcheck.traces.rules.known_bugs import KnownBugs, may_have_bug

EARLY_ACK, UNLOGGED_DIFF, FAILED_WRITE = "ZOOKEEPER-4646", "ZOOKEEPER-3911", "ZOOKEEPER-4882"
FULL_DISK = "tests/data/operators/full-disk-then-crash.tar.gz"


def collect_bugs(releases, stated=None, story=None):
    """Return the `KnownBugs` of servers that started once with each of their ``releases``, before ``story``."""
    members = build_recorded_ensemble(frozenset({1, 2, 3}), release=stated)
    bugs, starts = KnownBugs(ValidationContext(members, ServerInventory())), Story()
    for sid, names in releases.items():
        for name in names:
            starts.add(f"s{sid}/log", Started, release=name)
    for event in (*starts.events(), *(story or Story()).events()):
        bugs.get_handlers()[type(event)](event)
    return bugs


@pytest.mark.parametrize(
    ("release", "bug", "expected"),
    [
        ("3.9.1", EARLY_ACK, True),
        ("3.9.2", EARLY_ACK, False),
        ("3.8.4-cdh7", EARLY_ACK, True),
        ("3.5.10.7.1.9", EARLY_ACK, True),
        ("3.8.5-vendor", EARLY_ACK, False),
        ("3.9.2", "ZOOKEEPER-4541", True),  # an alias
        ("3.9.3", "ZOOKEEPER-4541", False),
        ("3.8.99", "ZOOKEEPER-4409", True),  # not fixed in the latest 3.8
        *(
            (newer, bug, bug == FAILED_WRITE)
            for newer in ("3.9.99", "3.10.0-SNAPSHOT", "4.0.0")
            for bug in (EARLY_ACK, FAILED_WRITE)
        ),
        ("3.3.6", EARLY_ACK, False),
        ("3.3.6", "ZOOKEEPER-3023", True),
        ("release-1", EARLY_ACK, True),  # redacted
        ("fixed", EARLY_ACK, True),
    ],
)
def test_compares_a_logged_release_with_the_catalog(release, bug, expected):
    assert may_have_bug(release, bug) is expected


@pytest.mark.parametrize(
    ("releases", "stated", "expected"),
    [
        pytest.param({}, None, EARLY_ACK, id="unknown"),
        pytest.param({1: [None]}, "3.9.5", None, id="stated"),
        pytest.param({1: ["3.9.5"]}, "3.8.0", None, id="logged-before-stated"),
        pytest.param({1: ["3.6.2"]}, "3.6.2", UNLOGGED_DIFF, id="older-bug"),
        pytest.param({1: ["3.8.0", "3.9.5"]}, "3.9.5", EARLY_ACK, id="upgraded"),
        pytest.param({1: ["3.8.0"], 2: ["3.9.5"]}, "3.9.5", EARLY_ACK, id="mixed-affected"),
        pytest.param({1: ["3.9.5"], 2: ["3.8.0"]}, "3.9.5", None, id="mixed-unaffected"),
        pytest.param({2: ["3.9.5"], 3: ["3.8.0"]}, "3.9.5", EARLY_ACK, id="only-others-affected"),
        pytest.param({2: ["3.9.5"]}, "3.9.5", None, id="only-others-unaffected"),
    ],
)
def test_judges_a_server_by_the_releases_that_it_ran(releases, stated, expected):
    assert collect_bugs(releases, stated).choose(EARLY_ACK, 1) == expected


@pytest.mark.parametrize(
    ("server", "restarts", "expected"),
    [(1, False, FAILED_WRITE), (1, True, EARLY_ACK), (2, False, EARLY_ACK)],
)
def test_failed_write_is_the_cause_only_if_the_same_process_rejoined(server, restarts, expected):
    story = Story()
    story.add(f"s{server}/log", Warned, symptom="disk full")
    if restarts:
        story.add(f"s{server}/log", Started)
    story.add(f"s{server}/log", SyncReceived, mode="diff", zxid=ONE)
    assert collect_bugs({1: ["3.8.0"]}, story=story).choose(EARLY_ACK, 1) == expected


@pytest.mark.parametrize(("release", "is_named"), [("3.8.0", True), ("3.9.5", False)])
def test_anomaly_names_its_bug_only_for_an_affected_release(release, is_named):
    anomaly = Anomaly(AnomalyKind.ACK_BEFORE_NEWLEADER, AckBeforeNewleader(1, 1, Hex(ONE + 1)), ())
    assert ("ZOOKEEPER-4685" in collect_bugs({1: [release]}).revise_anomaly(anomaly).text) is is_named


@pytest.fixture(scope="module")
def full_disk():
    return validate(FULL_DISK)


@pytest.mark.slow
@pytest.mark.parametrize(("release", "expected"), [("3.8.0", "reconfig-forgotten"), ("3.4.14", None)])
def test_split_brain_names_its_bug_only_for_an_affected_release(full_disk, release, expected):
    incident = replace(
        full_disk.incident, split_brain=SplitBrain(((2, (1,)), (3, (4,))), (), "reconfig-forgotten")
    )
    assert collect_bugs({1: [release]}).revise_incident(incident).split_brain.known_bug == expected


@pytest.mark.slow
def test_loss_after_a_full_disk_on_3_9_5_is_blamed_on_the_failed_write(full_disk):
    assert (full_disk.status, full_disk.lost.ranges) == (Status.DATA_LOSS, ((ONE + 0x29, ONE + 0x6D),))
    assert full_disk.first.known_bug == full_disk.lost_commit.known_bug == FAILED_WRITE
    assert EARLY_ACK not in {finding.known_bug for finding in full_disk.findings}


@pytest.mark.slow
@pytest.mark.parametrize(("release", "expected"), [("3.8.0", EARLY_ACK), ("3.9.5", None)])
def test_lost_acknowledged_history_is_reported_with_or_without_a_bug(release, expected):
    story = Story()
    add_election(story, ONE + 2, 1)
    add_sync(story, ONE + 2, 2)
    add_start(story, 1, ONE + 1)
    vote(story, "s1/log", 1, 1, ONE + 1, 2)
    for number in (0, 1):
        story.find("s1/log", Started, number)["release"] = release
    assert [(each.property, each.known_bug) for each in story.outcome().findings] == [
        ("AckDurability", expected)
    ]


@pytest.mark.parametrize(
    ("releases", "expected"),
    [
        (("3.8.0", "3.9.5", "3.9.5", "3.9.5"), None),
        (("3.9.5", "3.8.0", "3.9.5", "3.9.5"), EARLY_ACK),
        (("3.9.5", "3.9.5", "3.9.5", "3.8.0"), None),
    ],
)
def test_restart_with_less_data_is_blamed_on_the_process_before_it(releases, expected):
    story = Story()
    for release in releases:
        story.add("s1/log", Started, release=release)
        story.add("s1/log", Loaded, zxid=ONE)
    loaded = [event for event in story.events() if isinstance(event, Loaded)]
    bugs = collect_bugs({})
    for event in story.events():
        bugs.get_handlers().get(type(event), id)(event)
    assert bugs.choose(EARLY_ACK, 1, events=loaded[2:3]) == expected


@pytest.mark.parametrize(("wall", "expected"), [(150, EARLY_ACK), (250, None)])
def test_process_that_ended_before_the_evidence_of_another_source_is_not_at_fault(wall, expected):
    story = Story()
    story.add("s1/log", Started, release="3.8.0", wall=100)
    story.add("s1/log", Started, release="3.9.5", wall=200)
    events = [Base(track="wire/1", seq=0, wall=wall)]
    assert collect_bugs({}, story=story).choose(EARLY_ACK, 1, events=events) == expected


@pytest.mark.parametrize("sid", [1, 2])
@pytest.mark.parametrize(("release", "expected"), [("3.8.0", EARLY_ACK), ("3.9.5", None)])
def test_probe_shows_a_release_that_the_logs_lack(sid, release, expected):
    inventory = ServerInventory(reports={1: parse_server_report(1, format_srvr(release=release).encode())})
    bugs = KnownBugs(ValidationContext(build_recorded_ensemble(frozenset({1, 2, 3})), inventory))
    assert bugs.choose(EARLY_ACK, sid) == expected


@pytest.mark.parametrize("release", [None, "3.9.4"])
def test_exported_events_do_not_turn_an_assumed_release_into_a_known_one(tmp_path, release):
    line = "2026-03-01 04:00:00,000 [myid:1] - INFO  [QuorumPeer[myid=1]:QuorumPeer@1] - LOOKING\n"
    (tmp_path / "zookeeper.log").write_text(line, encoding="utf-8")
    assert next(open_recording([str(tmp_path)], release=release).export_events()).release == release
