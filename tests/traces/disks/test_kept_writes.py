"""A report names the bug by which a server kept a write after TRUNC only if the files decide it."""

import json
import shutil
import tarfile
import zipfile
from pathlib import Path

import pytest

from tests.traces.story import ONE, TWO, legal
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.traces.event import Alarm, Loaded, Looking, SyncReceived, UptodateReceived
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import ProblemKind

ROOT = Path(__file__).parents[3]
IN_LOG, IN_EARLIER_SNAPSHOT, IN_LATER_SNAPSHOT = BUGS = (
    "trunc-after-snap",
    "snapshot-during-shutdown",
    "ZOOKEEPER-1549",
)
LOGS, DISKS = "*/zookeeper.log", "*/**/version-2/*"


@pytest.fixture(scope="module")
def recordings(tmp_path_factory, recorded):
    folder = tmp_path_factory.mktemp("kept") / "kept-writes"
    with tarfile.open(ROOT / "tests/data/recordings/kept-writes.tar.xz") as archive:
        archive.extractall(folder.parent)
    with zipfile.ZipFile(ROOT / "src/zabcheck/recordings/returned-write.zip") as archive:
        names = [name for name in archive.namelist() if not name.endswith((".pcap", ".jsonl"))]
        archive.extractall(folder, names)
    shutil.copytree(recorded / "background-snapshot", folder / "background-snapshot")
    return folder


@pytest.fixture
def copy_without(recordings, tmp_path):
    def copy(name, *patterns):
        folder = shutil.copytree(recordings / name, tmp_path / "recording")
        for pattern in patterns:
            files = list(folder.glob(pattern))
            assert files
            for file in files:
                file.unlink()
        for directory in list(folder.glob("**/version-2")):
            if not any(directory.iterdir()):
                directory.rmdir()
        return folder

    return copy


def list_named_bugs(outcome):
    """Return the bugs in the fields of the outcome, after checking that the screen has the same."""
    named = {each.known_bug for each in (*outcome.findings, outcome.replicas) if each}
    causes = [
        line for line in describe_outcome(outcome) if line.startswith(("Cause: probably", "Likely bug"))
    ]
    assert {bug for bug in BUGS if bug in " ".join(causes)} == named.intersection(BUGS)
    return [bug for bug in BUGS if bug in named]


def is_suspected(outcome):
    return any(each.kind is ProblemKind.SNAPSHOT_BEYOND_TRUNC for each in outcome.problems)


def test_the_catalog_has_the_bugs():
    assert [find_bug(name).name for name in BUGS] == list(BUGS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "missing", "bug"),
    [
        *(
            (name, missing, IN_LOG)
            for name in ("trunc-after-snap", "trunc-after-snap-restarted")
            for missing in ((), (LOGS,), (DISKS,), ("*3/zookeeper.log",))
        ),
        *(
            (name, missing, IN_EARLIER_SNAPSHOT)
            for name in ("background-snapshot", "background-snapshot-restarted")
            for missing in ((), (LOGS,))
        ),
        ("background-snapshot", ("*3/**/log.100000001",), IN_EARLIER_SNAPSHOT),
        *(("returned-write", missing, IN_LATER_SNAPSHOT) for missing in ((), (DISKS,))),
    ],
    ids=str,
)
def test_names_the_bug(name, missing, bug, copy_without):
    outcome = validate(copy_without(name, *missing))
    assert (outcome.safety, list_named_bugs(outcome), is_suspected(outcome)) == ("unsafe", [bug], False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "missing"),
    [
        # The snapshot may also have come by SNAP, with a committed write that a later epoch lost.
        ("returned-write", (LOGS,)),
        # Without the transaction log, a snapshot that has the write fits both new bugs.
        ("trunc-after-snap", (LOGS, "*3/**/log.200000001")),
        ("background-snapshot", (LOGS, "*3/**/log.100000001")),
    ],
    ids=str,
)
def test_names_no_bug_if_the_disks_do_not_decide(name, missing, copy_without):
    outcome = validate(copy_without(name, *missing))
    assert (outcome.status, list_named_bugs(outcome)) == ("diverged", [])


@pytest.mark.slow
@pytest.mark.parametrize("name", ["trunc-after-snap", "returned-write"])
def test_names_no_bug_if_the_log_omits_the_snapshot(name, copy_without):
    folder = copy_without(name, DISKS)
    for log in folder.glob(LOGS):
        lines = log.read_text().splitlines(keepends=True)
        log.write_text("".join(line for line in lines if "Reading snapshot" not in line))
    outcome = validate(folder)
    assert (outcome.violates("P2"), list_named_bugs(outcome)) == (True, [])


@pytest.mark.slow
@pytest.mark.parametrize("missing", [(), (DISKS,), ("*3/zookeeper.log",)], ids=str)
def test_blames_none_of_them_for_a_truncated_commit(missing, copy_without):
    """Server 1 reloads the write from its snapshot, as in ZOOKEEPER-1549, but the TRUNC is at fault."""
    outcome = validate(copy_without("unapplied-diff", *missing))
    assert (1, "TRUNC_IGNORED") in {(each.server, each.kind.name) for each in outcome.findings}
    assert (outcome.status, list_named_bugs(outcome)) == ("data loss", [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status"),
    [("background-snapshot", "inconclusive"), ("background-snapshot-restarted", "diverged")],
)
def test_logs_alone_only_suspect_a_fuzzy_snapshot(name, status, copy_without):
    outcome = validate(copy_without(name, DISKS))
    assert (outcome.status, list_named_bugs(outcome), is_suspected(outcome)) == (status, [], True)
    assert f"server 3 may have kept a discarded write ({IN_EARLIER_SNAPSHOT})" in " ".join(
        describe_outcome(outcome)
    )


@pytest.mark.slow
def test_equal_trees_clear_the_suspicion(copy_without):
    folder = copy_without("background-snapshot", "*3/**/version-2/*")
    shutil.copytree(folder / "zk1/data/version-2", folder / "zk3/data/version-2")
    outcome = validate(folder)
    assert outcome.replicas.agreeing_servers == (1, 2, 3)
    assert (list_named_bugs(outcome), is_suspected(outcome)) == ([], False)


@pytest.mark.parametrize(
    ("mode", "end", "later_mode", "expected"),
    [
        ("trunc", ONE + 2, "diff", True),
        ("trunc", ONE + 2, "snap", False),
        ("trunc", ONE + 1, "diff", False),
        ("diff", ONE + 2, "diff", False),
    ],
)
def test_a_snapshot_is_suspected_from_a_lower_trunc_until_a_snap(mode, end, later_mode, expected):
    story = legal()
    story.add("s2/log", SyncReceived, mode=mode, zxid=ONE + 1)
    story.add("s2/log", Alarm, what="replay failed", zxid=end)
    story.add("s2/log", Looking)
    story.add("s2/log", SyncReceived, mode=later_mode, zxid=ONE + 1)
    story.add("s2/log", UptodateReceived)
    assert is_suspected(story.outcome()) == expected


def test_the_snapshot_of_a_snap_may_be_named_after_the_start_of_an_epoch():
    story = legal()
    story.add("s2/log", SyncReceived, mode="trunc", zxid=ONE + 1)
    story.add("s2/log", Loaded, zxid=TWO + 1, snapshot=TWO)
    assert {each.known_bug for each in story.outcome().findings if each.property == "P2"} == {IN_LOG}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "kind", "path"),
    [("trunc-after-snap", "omitted by an epoch", "/t"), ("background-snapshot", "other tree", "/a/b/t")],
)
def test_the_inventory_shows_the_tree_with_the_write(name, kind, path, recordings, copy_without):
    assert validate(recordings / name).advice.kind is AdviceKind.PRESERVE_DIVERGED_REPLICAS
    plan = validate(copy_without(name, LOGS)).plan
    majority, odd = plan.inventory
    assert (plan.procedure, plan.unverified.kind, majority.names, majority.defect) == (
        None,
        kind,
        ("1", "2"),
        None,
    )
    assert (odd.names, odd.defect, odd.extra.paths) == (("3",), "failed digest", (path,))


@pytest.mark.slow
def test_the_json_report_has_the_bug_of_a_divergence(recordings, tmp_path):
    report = tmp_path / "report.json"
    assert main(["validate", str(recordings / "background-snapshot"), "--json", str(report)]) == 1
    assert json.loads(report.read_text())["replicas"]["known_bug"] == IN_EARLIER_SNAPSHOT


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "bug"), [("trunc-after-snap", IN_LOG), ("returned-write", IN_LATER_SNAPSHOT)]
)
def test_a_redacted_event_file_names_the_same_bug(name, bug, copy_without, tmp_path):
    events = tmp_path / "events.jsonl"
    assert main(["trace", str(copy_without(name, DISKS)), "-o", str(events), "--redact"]) == 0
    assert list_named_bugs(validate(events)) == [bug]


@pytest.mark.slow
@pytest.mark.parametrize(("has_disks", "status"), [(True, "data loss"), (False, "diverged")])
def test_the_trunc_of_a_promoted_observer_is_not_blamed_on_a_snap(tmp_path, has_disks, status):
    with tarfile.open(ROOT / "tests/data/bugs/promoted-observer.tar.gz") as archive:
        archive.extractall(tmp_path, [each for each in archive if has_disks or "version-2" not in each.name])
    outcome = validate(tmp_path / "recording")
    assert outcome.status == status
    assert IN_LOG not in list_named_bugs(outcome)
