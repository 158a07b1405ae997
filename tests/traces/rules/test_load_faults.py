"""Tests the loader rule in `validate` and `check restart`. `tests.real.test_loader` compares it with ZooKeeper."""

from __future__ import annotations

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from tests.traces import outages
from tests.traces.replica_files import LATE_ACL, Leader, write_file
from tests.traces.restart.test_search import lacks_only_commit_proof
from zabcheck import check, validate
from zabcheck.checker import UsageError
from zabcheck.cli.main import main
from zabcheck.formats.disk import native
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.recovery import LoadFaults, StartFailure
from zabcheck.traces.results.restart import DiskKind, DoubtKind
from zabcheck.traces.results.status import Status

RECORDINGS = Path(__file__).parents[2] / "data/bugs"
START = 0x100000003
FUZZY = f"snapshot.{START:x}"
FAULTS = {
    "unlink": LoadFaults(unlisted=("/secret/c", "/secret/c/d")),
    "fail": LoadFaults(failed_at="/secret"),
    "break": LoadFaults(unreadable=("/secret",)),
}


class History(Leader):
    """Three transactions, then those that trigger a defect during a snapshot, and one more."""

    def __init__(self, defect, *, has_digests=True, kind="create"):
        super().__init__(has_digests=has_digests)
        for path in ("/secret", "/b", "/other"):
            self.commit(self.create(path))
        if defect == "unlink":
            self.commit(self.delete("/secret"))
            for path in ("/secret", "/secret/c", "/secret/c/d"):
                self.commit(self.create(path, kind=kind))
        elif defect == "fail":
            self.commit(self.set_data("/secret", b"1"))
            self.commit(self.set_acl("/secret", LATE_ACL))
        else:
            self.commit(self.set_acl("/secret", LATE_ACL))
            self.commit(self.set_acl("/b", LATE_ACL))
        self.end = self.zxid
        self.fuzzy = self.tree | ({"/secret": self.trees[START]["/secret"]} if defect == "break" else {})
        self.commit(self.set_data("/other", b"1"))

    def write(self, home, *, is_fuzzy=True):
        self.write_snapshot(home, 0)
        self.write_log(home, self.records)
        if is_fuzzy:
            self.write_snapshot(home, START, self.fuzzy, self.end)
        for name in ("acceptedEpoch", "currentEpoch"):
            write_file(home, name, b"1")
        return home


def write_ensemble(folder, history, logs=None, releases=("3.9.5",) * 3):
    """Write three servers, of which the second has the fuzzy snapshot."""
    folder = outages.save(logs or {sid: outages.ServerLog(sid) for sid in (1, 2, 3)}, folder / "ensemble")
    for sid, release in enumerate(releases, 1):
        log = history.write(folder / f"s{sid}", is_fuzzy=sid == 2) / "zookeeper.log"
        log.write_text(log.read_text().replace("3.8.0", release)) if logs else log.unlink()
    with (folder / "zoo.cfg").open("a") as config:
        config.write("dataDir=/data\n")
    for sid in (1, 2, 3):  # as `collect` does
        shutil.copy(folder / "zoo.cfg", folder / f"s{sid}")
    return folder


def check_restart(folder, **options):
    return check("restart", {"recording": folder, **options})


def restart_second(logs, zxid):
    """Let server 2 load its files and rejoin."""
    log = logs[2]
    log.second = 60
    log.start(zxid)
    log.lines, election = log.lines[:-2], log.lines[-2:]
    log.say("ZKDatabase", f"Snapshot loaded in 1 ms, highest zxid is {zxid:#x}, digest is 1")
    log.lines += election
    log.vote(2, zxid=zxid, epoch=1)
    log.vote(3, 1, state="FOLLOWING", epoch=1)
    log.vote(3, 3, state="LEADING", epoch=1)
    log.follow()
    return logs


def fail_second(error):
    logs = outages.serving()
    logs[2].second = 60
    logs[2].start()
    del logs[2].lines[-2:]
    logs[2].say("QuorumPeerMain", "Unexpected exception, exiting abnormally", error)
    return logs


AFFECTED = {
    "unlink": ("3.8.5", "3.9.4", "master"),
    "fail": ("3.8.4", "3.8.5", "3.9.2", "3.9.3", "3.9.4", "master"),
    "break": ("3.4.9", "3.5.2", "3.8.3", "3.8.4", "3.8.5", "3.9.1", "3.9.2", "3.9.3", "3.9.4", "master"),
}


@pytest.mark.slow
@pytest.mark.long_cases("unlink")
@pytest.mark.parametrize("defect", FAULTS)
def test_each_defect_has_its_releases(defect, tmp_path):
    History(defect).write(tmp_path)
    for release in ("3.4.8", "3.5.1", "fixed", *AFFECTED["break"]):
        recovery = validate(tmp_path, release=release).recoveries[0]
        assert recovery.faults == (FAULTS[defect] if release in AFFECTED[defect] else LoadFaults()), release
        assert recovery.repair == ((FUZZY,) if recovery.faults else ())
        assert recovery.starts == (recovery.faults.failed_at is None)


@pytest.mark.slow
@pytest.mark.parametrize("defect", FAULTS)
def test_python_readers_find_the_same_faults(defect, tmp_path, monkeypatch):
    monkeypatch.setattr(native, "IS_AVAILABLE", False)
    recovery = validate(History(defect).write(tmp_path), release="3.9.5").recoveries[0]
    assert (recovery.faults, recovery.repair) == (FAULTS[defect], (FUZZY,))


def test_a_later_deletion_ends_the_risk(tmp_path):
    history = History("unlink")
    for path in ("/secret/c/d", "/secret/c"):
        history.commit(history.delete(path))
    outcome = validate(history.write(tmp_path), release="3.9.5")
    assert (outcome.status, outcome.recoveries[0].reason) == (Status.HEALTHY, "")


@pytest.mark.slow
def test_a_deleted_child_from_create2_leaves_a_low_cversion(tmp_path):
    history = History("unlink", kind="create2")
    for path in ("/secret/c/d", "/secret/c"):
        history.commit(history.delete(path))
    recovery = validate(history.write(tmp_path), release="3.9.5").recoveries[0]
    assert (recovery.faults, recovery.repair) == (LoadFaults(low_cversion=("/secret",)), (FUZZY,))


@pytest.mark.slow
@pytest.mark.parametrize(("has_digests", "oldest"), [(True, "3.6.0"), (False, "3.4.9")])
def test_an_unknown_release_has_the_faults_of_all_that_wrote_such_files(has_digests, oldest, tmp_path):
    outcome = validate(History("break", has_digests=has_digests).write(tmp_path))
    recovery = outcome.recoveries[0]
    assert (outcome.status, recovery.faults) == (Status.INCONCLUSIVE, FAULTS["break"])
    assert (recovery.faulty_releases[0], recovery.faulty_releases[-1]) == (oldest, "3.10.0")


@pytest.mark.slow
@pytest.mark.parametrize("defect", FAULTS)
def test_a_serving_ensemble_at_risk_is_healthy_with_a_warning(defect, tmp_path, capsys):
    folder = write_ensemble(tmp_path, History(defect), outages.serving())
    assert main(["validate", str(folder), "--json", "-"]) == 0
    report = json.loads(capsys.readouterr().out)
    (warning,) = report["restart_risks"]
    assert report["status"] == "healthy"
    assert all(word in warning for word in ("server 2", "/secret", f"move {FUZZY}"))
    assert [each["is_only_at_risk"] for each in report["recoveries"]] == [False, True, False]
    assert validate(folder).advice is None


@pytest.mark.slow
def test_the_gate_passes_and_reports_the_warning(tmp_path, monkeypatch, capsys):
    write_ensemble(tmp_path, History("unlink"), outages.serving())
    monkeypatch.chdir(tmp_path)
    Path("zabcheck.toml").write_text('[[validate]]\nrecordings = ["ensemble"]\nexpect = "healthy"\n')
    reports = {"--json": "gate.json", "--junit": "gate.xml", "--sarif": "gate.sarif"}
    for is_cached in (False, True):
        assert main(["gate", *(word for option in reports.items() for word in option)]) == 0
        output = capsys.readouterr().out
        assert ("(cached)" in output) == is_cached
        assert all(
            "/secret/c" in text for text in (output, *(Path(name).read_text() for name in reports.values()))
        )


@pytest.mark.slow
def test_redaction_covers_the_paths(tmp_path, capsys):
    folder = write_ensemble(tmp_path, History("unlink"), outages.serving())
    (folder / "s2/version-2" / FUZZY).rename(folder / "s2/version-2" / f"{FUZZY}.bak")
    main(["validate", str(folder), "--redact", "--json", "-"])
    output = capsys.readouterr().out
    assert len(json.loads(output)["recoveries"][1]["load_faults"]["unlisted"]) == 2
    assert "secret" not in output


@pytest.mark.slow
@pytest.mark.parametrize(("own", "others"), [("3.9.3", "3.9.5"), ("3.9.5", "3.9.3")])
def test_each_server_has_the_loader_of_its_own_release(own, others, tmp_path):
    folder = write_ensemble(tmp_path, History("unlink"), outages.serving(), (others, own, others))
    assert bool(validate(folder).recoveries[1].faults) == (own == "3.9.5")
    assert bool(validate(folder, release=others).recoveries[1].faults) == (others == "3.9.5")


@pytest.mark.slow
@pytest.mark.parametrize("defect", FAULTS)
def test_a_stopped_server_gets_the_repair_before_its_start(defect, tmp_path):
    outcome = validate(write_ensemble(tmp_path, History(defect)), release="3.9.5")
    assert outcome.status is (Status.OUTAGE if defect == "fail" else Status.INCONCLUSIVE)
    (operation,) = outcome.advice.plan.procedure.steps[1].operations
    assert (outcome.advice.kind, operation.server, operation.files) == (AdviceKind.FOLLOW_PLAN, 2, (FUZZY,))


def remove_older_snapshot(history, home):
    (home / "version-2/snapshot.0").unlink()


def remove_older_records(history, home):
    (home / "version-2/log.100000001").unlink()
    history.write_log(home, range(START, history.zxid + 1))


def give_older_snapshot_another_tree(history, home):
    history.write_snapshot(home, 0, history.trees[0] | {"/extra": history.tree["/b"]})


@pytest.mark.parametrize(
    "change", [remove_older_snapshot, remove_older_records, give_older_snapshot_another_tree]
)
def test_no_repair_unless_an_older_snapshot_gives_the_same_tree(change, tmp_path):
    change(history := History("unlink"), history.write(tmp_path))
    recovery = validate(tmp_path, release="3.9.5").recoveries[0]
    assert (recovery.faults, recovery.repair) == (FAULTS["unlink"], ())


@pytest.mark.slow
def test_a_repair_also_covers_the_faults_behind_a_damaged_file(tmp_path):
    write_file(History("break").write(tmp_path), "log.100000099", b"")
    assert validate(tmp_path, release="3.8.0").recoveries[0].repair == ("log.100000099", FUZZY)


@pytest.mark.slow
@pytest.mark.parametrize("defect", FAULTS)
def test_check_restart_passes_only_without_the_faulty_snapshot(defect, tmp_path):
    folder = write_ensemble(tmp_path, History(defect))
    result = check_restart(folder, release="3.9.5")
    assert (result.verdict, result.restart.disks[1].faults) == ("incomplete", FAULTS[defect])
    assert check_restart(folder).verdict == "incomplete"
    repaired = check_restart(folder, release="3.9.5", repair=2)
    assert repaired.verdict == "holds"
    assert "the build has no backports" in repaired.assumptions


@pytest.mark.slow
def test_check_restart_answers_for_an_upgrade(tmp_path):
    folder = write_ensemble(tmp_path, History("unlink"), outages.serving(), ("3.8.4",) * 3)
    assert check_restart(folder).verdict == "holds"
    upgrade = check_restart(folder, release="3.9.5").restart
    assert [(each.kind, each.servers) for each in upgrade.limitations] == [(DoubtKind.FAULTY_START, (2,))]


@pytest.mark.slow
def test_check_restart_judges_a_backup_and_refuses_an_unconfirmed_repair(tmp_path):
    history = History("unlink")
    folder = write_ensemble(tmp_path, history)
    remove_older_snapshot(history, folder / "s2")
    result = check_restart(folder, release="3.9.5", down=2, restore={1: history.write(tmp_path / "backup")})
    assert (result.verdict, result.restart.disks[0].kind) == ("incomplete", DiskKind.FAULTY)
    steps = check_restart(folder, release="3.9.5").plan.procedure.steps[1:3]
    assert [(step.kind, step.servers) for step in steps] == [("copy", (2,)), ("set aside", (2,))]
    with pytest.raises(UsageError, match="--repair 2"):
        check_restart(folder, release="3.9.5", repair=2)


@pytest.mark.slow
def test_a_logged_acl_failure_shows_a_backport(tmp_path):
    logs = fail_second("java.lang.RuntimeException: Failed to fetch acls for 32")
    folder = write_ensemble(tmp_path, History("fail"), logs, ("3.8.0",) * 3)
    recovery = validate(folder).recoveries[1]
    assert (recovery.failure, recovery.repair) == (StartFailure.ACL, (FUZZY,))
    assert check_restart(folder).verdict == "incomplete"
    assert check_restart(folder, repair=2).verdict == "holds"
    assert check_restart(folder, release="3.8.3").verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "failure"),
    [
        ("java.lang.RuntimeException: Failed to fetch acls for 7", StartFailure.LOGGED),
        ("java.io.IOException: CRC check failed", StartFailure.LOGGED),
        ("java.net.BindException: Address already in use", None),
    ],
)
def test_a_logged_failure_to_load_outranks_the_prediction(error, failure, tmp_path):
    folder = write_ensemble(tmp_path, History("unlink"), fail_second(error), ("3.8.0",) * 3)
    recovery = validate(folder).recoveries[1]
    assert (recovery.failure, recovery.repair) == (failure, ())
    assert check_restart(folder).verdict == ("incomplete" if failure else "holds")


@pytest.mark.slow
@pytest.mark.parametrize("defect", ["unlink", "break"])
@pytest.mark.parametrize("variation", ["as logged", "no line on loading", "a snapshot in progress"])
def test_a_server_that_has_loaded_the_snapshot_has_diverged(defect, variation, tmp_path):
    history = History(defect)
    logs = restart_second(outages.serving(), history.zxid)
    if variation == "no line on loading":
        logs[2].lines = [line for line in logs[2].lines if "Snapshot loaded" not in line]
    elif variation == "a snapshot in progress":
        logs[2].say("FileTxnSnapLog", f"Snapshotting: {history.zxid:#x} to snapshot.{history.zxid:x}")
    outcome = validate(write_ensemble(tmp_path, history, logs))
    assert outcome.status is Status.DIVERGED
    assert [each.damage for each in outcome.recoveries] == [LoadFaults(), FAULTS[defect], LoadFaults()]


@pytest.mark.parametrize("has_digests", [True, False])
@pytest.mark.parametrize("has_lost", [True, False])
def test_a_later_snapshot_shows_a_lost_znode(has_lost, has_digests, tmp_path):
    history = History("unlink", has_digests=has_digests)
    lost = FAULTS["unlink"].unlisted if has_lost else ()
    for path in lost:
        del history.tree[path]
    zxid = history.commit(history.set_data("/other", b"2"))
    history.write_snapshot(history.write(tmp_path), zxid)
    outcome = validate(tmp_path, release="3.9.5")
    assert outcome.recoveries[0].damage == LoadFaults(unlisted=lost)
    assert outcome.status is (Status.DIVERGED if has_lost else Status.HEALTHY)


def test_a_later_snapshot_shows_a_wrong_acl(tmp_path):
    history = History("break")
    history.write(tmp_path)
    tree = history.tree | {path: replace(history.tree[path], permissions=1) for path in ("/secret", "/b")}
    history.write_snapshot(tmp_path, history.zxid, tree)
    outcome = validate(tmp_path, release="3.9.5")
    assert (outcome.status, outcome.recoveries[0].damage) == (
        Status.DIVERGED,
        LoadFaults(wrong_acl=("/secret",)),
    )


def test_a_deletion_that_only_a_snap_has_is_no_loss(tmp_path):
    history = History("unlink")
    history.write(tmp_path)
    for path in ("/secret/c/d", "/secret/c"):
        history.commit(history.delete(path))
    history.write_snapshot(tmp_path, history.zxid)
    assert not validate(tmp_path, release="3.9.5").recoveries[0].damage


@pytest.mark.parametrize("is_log_complete", [True, False])
def test_a_snapshot_shows_a_znode_whose_acl_no_transaction_restores(is_log_complete, tmp_path):
    history = History("break")
    history.write(tmp_path)
    tree = history.tree | {"/b": replace(history.tree["/b"], permissions=31)}
    history.write_snapshot(tmp_path, history.zxid, tree)
    if not is_log_complete:
        history.commit(history.set_data("/other", b"2"))
        history.write_snapshot(tmp_path, history.zxid - 1, tree, history.zxid)
    recovery = validate(tmp_path, release="3.9.5").recoveries[0]
    assert recovery.damage == LoadFaults(unreadable=("/secret",) * is_log_complete)


def shorten_log(history, home, last):
    (home / "version-2/log.100000001").unlink()
    history.write_log(home, [zxid for zxid in history.records if zxid <= last])


@pytest.mark.slow
@pytest.mark.parametrize("defect", ["unlink", "break"])
def test_the_diff_after_a_short_log_is_replayed_too(defect, tmp_path):
    folder = write_ensemble(tmp_path, history := History(defect))
    shorten_log(history, folder / "s2", START)
    result = check_restart(folder, release="3.9.5")
    assert (result.verdict, result.restart.disks[1].faults) == ("incomplete", FAULTS[defect])


@pytest.mark.slow
def test_a_truncation_may_restore_a_risk(tmp_path):
    folder = write_ensemble(tmp_path, history := History("unlink"))
    for path in ("/secret/c/d", "/secret/c"):
        history.commit(history.delete(path))
    history.write_log(folder / "s2", history.records)
    assert check_restart(folder, release="3.9.5").restart.disks[1].faults == FAULTS["unlink"]


@pytest.mark.slow
@pytest.mark.parametrize("has_digests", [True, False])
def test_a_log_that_was_copied_before_its_snapshot_ended_shows_no_fault(has_digests, tmp_path):
    history = History("fail", has_digests=has_digests)
    folder = write_ensemble(tmp_path, history, outages.serving(), ("3.6.4" if has_digests else "3.5.10",) * 3)
    shorten_log(history, folder / "s2", history.end - 1)
    outcome = validate(folder)
    assert (outcome.status, outcome.recoveries[1].reason) == (Status.HEALTHY, "")


@pytest.mark.slow
def test_a_backport_counts_for_all_servers_of_that_release(tmp_path):
    logs = fail_second("java.lang.RuntimeException: Failed to fetch acls for 32")
    folder = write_ensemble(tmp_path, history := History("fail"), logs, ("3.8.0", "3.8.0", "3.8.1"))
    for sid in (1, 3):
        history.write(folder / f"s{sid}")
    assert [each.starts for each in validate(folder).recoveries] == [False, False, True]


@pytest.mark.slow
def test_a_server_does_not_take_the_release_of_the_others(tmp_path):
    folder = write_ensemble(tmp_path, History("unlink"), outages.serving(), ("3.8.4", "unknown", "3.8.4"))
    assert validate(folder).recoveries[1].faulty_releases == (
        *("3.8.5", "3.8.6", "3.8.7", "3.8.8"),
        *("3.9.4", "3.9.5", "3.9.6", "3.9.7", "3.10.0"),
    )


@pytest.mark.slow
def test_check_restart_takes_the_release_from_a_probe(tmp_path):
    folder = write_ensemble(tmp_path, History("unlink"), outages.serving(), ("3.8.4",) * 3)
    (folder / "s2/srvr.txt").write_text(
        "Zookeeper version: 3.9.5-abc\nZxid: 0x100000008\nMode: follower\nNode count: 10\n"
    )
    assert check_restart(folder).restart.disks[1].faults == FAULTS["unlink"]


@pytest.mark.slow
def test_check_restart_does_not_pass_stored_damage(tmp_path):
    folder = write_ensemble(tmp_path, history := History("unlink"))
    for path in FAULTS["unlink"].unlisted:
        del history.tree[path]
    zxid = history.commit(history.set_data("/other", b"2"))
    for sid in (1, 2, 3):
        history.write_snapshot(history.write(folder / f"s{sid}"), zxid)
    doubts = check_restart(folder, release="3.9.5").restart.limitations
    assert [(each.kind, each.servers) for each in doubts] == [
        (DoubtKind.NO_WHOLE_DISK, ()),
        (DoubtKind.DAMAGED_TREE, (1, 2, 3)),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("has_lost", [True, False])
def test_the_other_logs_show_the_cause_of_a_loss_in_a_snap(has_lost, tmp_path):
    history, logs = History("unlink"), outages.serving()
    logs[2].lines[-2:-2] = [
        logs[2]
        .lines[-1]
        .replace("Learner received UPTODATE message", f"Getting a snapshot from leader {START:#x}")
    ]
    folder, lost = write_ensemble(tmp_path, history, logs), FAULTS["unlink"].unlisted * has_lost
    for name in (FUZZY, "snapshot.0", "log.100000001"):
        (folder / "s2/version-2" / name).unlink()
    tree = {path: node for path, node in history.trees[history.end].items() if path not in lost}
    history.write_snapshot(folder / "s2", history.end, tree)
    history.write_log(folder / "s2", [history.zxid])
    assert validate(folder).recoveries[1].damage == LoadFaults(unlisted=lost)


@pytest.mark.slow
def test_a_snapshot_that_was_set_aside_is_not_loaded(tmp_path):
    history = History("unlink")
    folder = write_ensemble(tmp_path, history, restart_second(outages.serving(), history.zxid))
    (folder / "s2/version-2" / FUZZY).rename(folder / "s2" / FUZZY)
    outcome = validate(folder)
    assert (outcome.status, outcome.recoveries[1].snapshot) == (Status.HEALTHY, "snapshot.0")


@pytest.mark.slow
def test_recording_of_an_unlinked_child():
    recording = RECORDINGS / "unlinked-child.tar.gz"
    result = check_restart(recording, release="3.9.5")
    assert result.verdict == "incomplete"
    assert [disk.faults.unlisted for disk in result.restart.disks] == [(), ("/c/n0/c1",), ()]
    assert lacks_only_commit_proof(check_restart(recording, release="3.8.0"))


@pytest.mark.slow
def test_recording_of_unloadable_acls():
    outcome = validate(RECORDINGS / "unloadable-acl.tar.gz")
    assert [(each.starts, each.is_only_at_risk) for each in outcome.recoveries] == [
        (False, False),
        (True, False),
        (False, True),
    ]
    assert (outcome.status, outcome.advice.server) == (Status.OUTAGE, 1)
    assert outcome.advice.files == ("snapshot.100000fac", "snapshot.100000d79")
