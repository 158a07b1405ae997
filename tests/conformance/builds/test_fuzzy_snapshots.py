"""The schedules of writes during a snapshot, on Apache ZooKeeper."""

import os
import shutil
import signal
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from tests.cli.processes import list_apache_servers
from tests.real.jars import JARS, is_installed, list_tested_builds, require_build
from zabcheck.conformance.builds.fuzzy_snapshots import NEW_ACL, SNAPSHOT_SCHEDULES, SnapshotSchedule
from zabcheck.conformance.builds.result import EvidenceKind, Outcome
from zabcheck.conformance.builds.runner import run_schedule
from zabcheck.formats.disk.snapshot import open_snapshot
from zabcheck.formats.streams.source import source_from_file
from zabcheck.implementation.local.apache import DEBIAN_JAR_DIR, detect_release
from zabcheck.model.zookeeper.catalog.releases import list_unmodeled_bugs
from zabcheck.model.zookeeper.catalog.versions import resolve_release

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]
UNLINKS, FAILS, BREAKS = SNAPSHOT_SCHEDULES


@pytest.fixture
def folder(tmp_path):
    yield tmp_path
    assert list_apache_servers(tmp_path) == []


def read_snapshot(path):
    reader = open_snapshot(source_from_file(path))
    return sorted(reader), reader.acls, reader.sessions


@pytest.mark.skipif(not shutil.which("javac"), reason="needs a JDK")
def test_zookeeper_writes_the_same_snapshots(tmp_path):
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", ":".join(map(str, JARS))]
    command.append(Path(__file__).with_name("FuzzySnapshot.java"))
    for schedule in SNAPSHOT_SCHEDULES:
        schedule.write_files(tmp_path / schedule.bug)
        command += [tmp_path / schedule.bug, str(len(schedule.setup)), schedule.written_first[-1].rstrip("/")]
    subprocess.run(command, check=True)
    for schedule in SNAPSHOT_SCHEDULES:
        (ours,) = tmp_path.glob(f"{schedule.bug}/snapshot.*")
        assert read_snapshot(ours) == read_snapshot(ours.with_name("real"))


@pytest.mark.long_except("Debian-replay-fails-on-acl")
@pytest.mark.parametrize("schedule", SNAPSHOT_SCHEDULES, ids=lambda schedule: schedule.bug)
@pytest.mark.parametrize("build", list_tested_builds())
def test_build_shows_the_bugs_of_its_release(build, schedule, folder):
    release, _ = resolve_release(detect_release(jars := require_build(build)))
    # Debian has a backport of ZOOKEEPER-4799.
    has_bug = (jars, schedule) == (DEBIAN_JAR_DIR, FAILS) or any(
        bug.name == schedule.bug for bug in list_unmodeled_bugs(release)
    )
    result = run_schedule(schedule, jars, folder)
    assert (result.outcome, [item.kind for item in result.evidence]) == (
        (Outcome.REPRODUCED, [schedule.symptom])
        if has_bug
        else (Outcome.NOT_REPRODUCED, [EvidenceKind.TREE_COMPLETE])
    )


def write_after_the_snapshot(folder):
    for schedule in (FAILS, BREAKS):
        later = replace(schedule, written_first=("/", "/a", "/a/c"))
        assert run_schedule(later, DEBIAN_JAR_DIR, folder / schedule.bug).outcome is Outcome.NOT_REPRODUCED


def show_another_symptom(folder):
    result = run_schedule(replace(FAILS, symptom=UNLINKS.symptom), DEBIAN_JAR_DIR, folder)
    assert (result.outcome, result.evidence[0].kind) == (Outcome.UNDECIDED, EvidenceKind.CANNOT_START)


def serve_another_acl(folder):
    class Altered(SnapshotSchedule):
        def write_files(self, directory):
            UNLINKS.write_files(directory)

    trigger = (*UNLINKS.trigger[:-1], replace(UNLINKS.trigger[-1], acl=NEW_ACL))
    result = run_schedule(Altered(**vars(UNLINKS) | {"trigger": trigger}), DEBIAN_JAR_DIR, folder)
    assert (result.outcome, "/a/c" in result.error) == (Outcome.UNDECIDED, True)


def kill_the_server(folder):
    def kill(*_):
        listing = subprocess.run(
            ["pgrep", "-P", str(os.getpid()), "-f", f"{folder}/s1/zoo.cfg"], capture_output=True, check=False
        )
        for pid in listing.stdout.split():
            os.kill(int(pid), signal.SIGKILL)

    result = run_schedule(FAILS, DEBIAN_JAR_DIR, folder, kill)
    assert (result.outcome, result.evidence, "SIGKILL" in result.error) == (Outcome.UNDECIDED, (), True)


def cancel(folder):
    def interrupt(*_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        run_schedule(FAILS, DEBIAN_JAR_DIR, folder, interrupt)


@pytest.mark.long_except("kill_the_server", "cancel")
@pytest.mark.parametrize(
    "disturb", [write_after_the_snapshot, show_another_symptom, serve_another_acl, kill_the_server, cancel]
)
def test_disturbed_run_is_not_reported_as_a_bug_and_leaves_no_process(disturb, folder):
    disturb(folder)
