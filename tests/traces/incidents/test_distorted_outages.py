"""No pause, clock step or deleted span makes an outage healthy while a log ends in an election.

``outage-3.8.0.tar.gz`` holds the logs of three Apache ZooKeeper 3.8.0 servers on loopback. Servers 2 and 3 were killed
at 02:04:03. In ``paused``, server 1 was then stopped with SIGSTOP for 25 seconds. ``two-seconds-lost`` is a copy from
before that pause, without server 1's lines of 02:04:03 and 02:04:04.
"""

import tarfile
from pathlib import Path
from zipfile import ZipFile

import pytest

from tests.traces.degradations import read_entries
from tests.traces.distorted_outages import distort, shift
from tests.traces.outages import save, serving
from zabcheck import validate
from zabcheck.traces.ingest.bundled import ARCHIVES
from zabcheck.traces.results.incident import EvidenceSource
from zabcheck.traces.results.status import Status

pytestmark = pytest.mark.slow

DATA = Path(__file__).parents[2] / "data"
# Every recorded outage in which a log ends in an election. A test below checks that none is missing.
OUTAGES = (
    *("broken-tls-connections", "disk-full-looping", "election-port-rejects", "init-limit"),
    *("leader-partitioned", "observer-partitioned", "one-server-rejected", "one-way-partition"),
    *("own-name-unresolved", "sidecar", "stranded", "untrusted-certificate", "paused", "two-seconds-lost"),
    *("firewall", "no-quorum", "promised-epoch", "unresolved", "lost-volume"),
    *("stalled-election", "sole-voter", "joiner-ahead"),
    *("ensembles-outage-full-disk", "ensembles-outage-one-wiped", "ensembles-torn-two"),
    *("large-close-session", "leader-changes-wiped-before", "ensembles-unmounted-logs"),
)


def has_several_recordings(folder):
    return len([*folder.glob("*/s1"), *folder.glob("*/*/s1"), *folder.glob("*/zk1")]) > 1


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    root = tmp_path_factory.mktemp("recordings")
    for path in DATA.rglob("*.tar.*"):
        with tarfile.open(path) as archive:
            archive.extractall(root)
        if (root / "recording").exists():  # the folder of `collect`
            (root / "recording").rename(root / path.name.partition(".")[0])
    while groups := [folder for folder in root.iterdir() if has_several_recordings(folder)]:
        for group in groups:
            for folder in group.iterdir():
                folder.rename(root / f"{group.name}-{folder.name}")
            group.rmdir()
    for path in ARCHIVES.iterdir():
        if path.name.endswith(".zip"):
            with path.open("rb") as stream, ZipFile(stream) as archive:
                archive.extractall(root)
    return root


@pytest.mark.long_except("firewall", "no-quorum", "unresolved")
@pytest.mark.parametrize("name", OUTAGES)
def test_distorted_outage_is_never_healthy(name, recordings):
    trials = 6 if name == "init-limit" else 3  # `distort` skips its first three trials
    statuses = dict(distort(recordings / name, seed=0, trials=trials))
    assert statuses
    assert [trial for trial, status in statuses.items() if status is Status.HEALTHY] == []


@pytest.mark.long_cases("large")
@pytest.mark.parametrize("stride", [12, 1], ids=["small", "large"])
def test_no_other_recording_is_an_outage_that_ends_in_an_election(recordings, stride):
    others = sorted(path for path in recordings.iterdir() if path.is_dir() and path.name not in OUTAGES)
    assert others
    outages = (folder for folder in others[::stride] if validate(folder).status is Status.OUTAGE)
    assert [folder.name for folder in outages if list(distort(folder, seed=0, trials=1))] == []


@pytest.mark.parametrize(("name", "since"), [("paused", "02:04:03"), ("two-seconds-lost", "02:04:05")])
def test_survivor_of_a_killed_quorum_shows_the_outage(name, since, tmp_path):
    with tarfile.open(DATA / "outage-3.8.0.tar.gz") as archive:
        archive.extractall(tmp_path)
    outcome = validate(tmp_path / name)
    assert (outcome.status, outcome.incident.since) == (Status.OUTAGE, f"2026-12-30 {since}")


def search(rounds, lost_round=None, sids=(1, 2, 3)):
    """Return the logs of servers that lose their leader at second 60, and reach no peer."""
    logs = serving()
    for sid in sids:
        log, timeout = logs[sid], 200
        log.second = 60
        log.say("Follower", "Exception when following the leader", "java.io.EOFException")
        log.look()
        for number in range(rounds):
            log.second += timeout / 1000
            timeout = min(2 * timeout, 60_000)
            if number != lost_round:
                why = "java.net.NoRouteToHostException: No route to host"
                log.say("FastLeaderElection", f"Notification time out: {timeout} ms")
                log.cannot_reach(*({1, 2, 3} - {sid}), why=why, every=0)
    return logs


@pytest.mark.parametrize("lost_round", [None, 9, 12, 13])
def test_lost_round_does_not_end_a_partition(lost_round, tmp_path):
    outcome = validate(save(search(15, lost_round), tmp_path / "logs"))
    assert (outcome.status, outcome.incident.since) == (Status.OUTAGE, "2026-03-01 04:01:00")


@pytest.mark.parametrize("index", range(-7, 0))
def test_clock_that_is_set_back_does_not_shorten_an_election(index, tmp_path):
    logs = serving()
    logs[1].second = 60
    logs[1].say("Follower", "Exception when following the leader", "java.io.EOFException")
    logs[1].look()
    logs[1].cannot_reach(2, 3, times=3, every=6)
    path = save(logs, tmp_path / "logs") / "s1" / "zookeeper.log"
    entries = read_entries(path)
    path.write_bytes(b"".join(entries[:index] + [shift(entry, -3600) for entry in entries[index:]]))
    assert validate(tmp_path / "logs").status is Status.OUTAGE


@pytest.mark.parametrize(("kept", "status"), [(2, Status.INCONCLUSIVE), (5, Status.OUTAGE)])
def test_last_lines_of_an_election_refute_a_role(kept, status, tmp_path):
    """Only a notification timeout proves the election; failed connections make the role doubtful."""
    logs = serving()
    logs[1].lines += search(8, sids=(1,))[1].lines[-kept:]
    assert validate(save(logs, tmp_path / "logs")).status is status


def test_leader_does_not_vouch_for_a_server_whose_election_is_missing(tmp_path):
    logs = serving()
    del logs[1].lines[3:]
    logs[1].second = 60
    logs[1].cannot_reach(3)
    assert validate(save(logs, tmp_path / "logs")).status is Status.INCONCLUSIVE


def test_shutdown_needs_the_end_of_the_role(tmp_path):
    logs = search(1, sids=(1, 2))
    whole = validate(save(logs, tmp_path / "whole"))
    assert (whole.status, whole.incident.as_of_source) == (Status.HEALTHY, EvidenceSource.SHUTDOWN)
    logs[1].lines = [line for line in logs[1].lines if "Exception when" not in line and "EOF" not in line]
    assert validate(save(logs, tmp_path / "cut")).status is Status.INCONCLUSIVE
