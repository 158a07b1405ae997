"""The guarantees at each leader change, earlier archives, and the features that the model lacks."""

import json
import shutil
import tarfile
from pathlib import Path

import pytest

from tests.traces.scripted_logs import ONE, TWO, serve
from zabcheck import Limits, Options, UsageError, check, validate
from zabcheck.cli.main import main
from zabcheck.model.properties import GUARANTEE_LABELS
from zabcheck.model.zookeeper.catalog.unmodeled_settings import UNMODELED_SETTINGS
from zabcheck.reports.text.answer import describe_outcome
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.status import ProblemKind

THREE = 3 << 32


@pytest.fixture(scope="module")
def recordings(tmp_path_factory):
    """The folder with the recordings of real servers. Tests must not change it."""
    folder = tmp_path_factory.mktemp("changes")
    with tarfile.open(Path(__file__).parents[2] / "data/recordings/leader-changes.tar.xz") as archive:
        archive.extractall(folder)
    return folder / "leader-changes"


def list_verdicts(outcome, name="P1s"):
    return {change.epoch: change.verdicts[name].verdict for change in outcome.leader_changes}


def list_kinds(outcome):
    return [problem.kind for problem in outcome.problems]


def format_screen(outcome):
    return " ".join(describe_outcome(outcome))


@pytest.mark.slow
def test_a_full_restart_leaves_only_its_own_change_undecided(recordings, tmp_path, capsys):
    """Five leader changes under ClickHouse. All servers were stopped before epoch 5."""
    report, page = tmp_path / "report.json", tmp_path / "report.html"
    arguments = ["--verbose", "--json", str(report), "--html", str(page)]
    assert main(["validate", str(recordings / "restart-then-failover"), *arguments]) == 3
    fields, screen = json.loads(report.read_text()), " ".join(capsys.readouterr().out.split())
    changes = [
        (each["epoch"], each["is_full_restart"], each["guarantees"]["P1s"]["verdict"])
        for each in fields["leader_changes"]
    ]
    assert changes == [(epoch, epoch == 5, "undecided" if epoch == 5 else "holds") for epoch in range(2, 7)]
    assert (fields["properties"]["P1s"], fields["unchecked_guarantees"][0]["epochs"]) == (
        "not decidable",
        [4],
    )
    assert [each["kind"] for each in fields["problems"]] == ["full_restart"]
    assert "survive: undecided at 1 of 5 leader changes (all servers restarted before epoch 5)" in screen
    assert "holds at 4 of 5 leader changes, since 2027-01-01 12:13:07" in screen
    assert "DEBUG" not in screen.partition("Properties")[0]
    for text in (screen, page.read_text()):
        assert "Leader changes" in text
        assert "undecided: all servers restarted before epoch 5" in text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "verdicts"),
    [("no-logs-started", {3: "undecided"}), ("no-logs-failover", {3: "undecided", 4: "holds"})],
)
def test_a_start_without_transaction_logs_is_a_suspected_loss(recordings, name, verdicts):
    """The start lost 55 of 75 znodes, and overwrote the text logs."""
    outcome = validate(recordings / name)
    assert (outcome.status, list_kinds(outcome)) == ("inconclusive", [ProblemKind.EPOCH_WITHOUT_LOGS])
    assert (list_verdicts(outcome), outcome.holds("P1s")) == (verdicts, False)


@pytest.mark.slow
@pytest.mark.usefixtures("without_blind_spots")
def test_transaction_logs_that_were_not_copied_are_no_suspected_loss(recordings, tmp_path):
    folder = shutil.copytree(recordings / "restart-then-failover", tmp_path / "r")
    for logs in {log.parents[1] for log in folder.glob("**/version-2/log.*")}:
        shutil.rmtree(logs)
    outcome = validate(folder)
    assert (outcome.status, outcome.unchecked_guarantees[0].missing.transaction_logs) == ("healthy", ())


@pytest.mark.slow
@pytest.mark.parametrize("name", ["earlier-probe", "set-aside-all-failover"])
def test_an_earlier_probe_or_copy_shows_which_change_lost_the_writes(recordings, name):
    outcome = validate(recordings / name)
    assert (outcome.status, list_verdicts(outcome)[3]) == ("data loss", "violated")
    assert "holds" not in list_verdicts(outcome).values()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("size", "witnesses", "verdict"),
    [
        (3, (1, 2), "holds"),
        (3, (3,), "holds"),  # the leader
        (3, (1,), "undecided"),
        (3, (), "undecided"),
        (5, (1, 2, 3), "holds"),
        (5, (1, 2), "undecided"),
    ],
)
def test_a_change_holds_if_every_quorum_has_a_server_that_voted_before_it_restarted(
    size, witnesses, verdict, tmp_path
):
    """The other servers may have been restored from a backup, and have had further commits."""
    ensemble, sids = serve(size), range(1, size + 1)
    ensemble.look(*witnesses)
    ensemble.start(*(sid for sid in sids if sid not in witnesses))
    ensemble.elect(size, 2, *sids[:-1])
    ensemble.write(TWO + 2, size, *sids[:-1])
    outcome = ensemble.validate(tmp_path, dict.fromkeys(sids, (*range(ONE + 1, ONE + 6), TWO + 1, TWO + 2)))
    status = "healthy" if witnesses else "inconclusive"
    assert (outcome.status, list_verdicts(outcome)) == (status, {2: verdict})
    assert outcome.holds("P1s") == (verdict == "holds")


@pytest.mark.slow
def test_a_vote_is_no_bound_if_its_server_serves_that_epoch_again(tmp_path):
    ensemble = serve()
    ensemble.look(1, 2)
    for sid in (1, 2):
        ensemble.logs[sid].say("QuorumPeer", "FOLLOWING")
        ensemble.logs[sid].say("Learner", f"Getting a diff from the leader {ONE + 5:#x}")
        ensemble.logs[sid].say("Learner", "Learner received NEWLEADER message")
        ensemble.logs[sid].say("Learner", "Learner received UPTODATE message")
    ensemble.start(1, 2, 3)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 1, 3, 1, 2)
    outcome = ensemble.validate(tmp_path, dict.fromkeys((1, 2, 3), (*range(ONE + 1, ONE + 6), TWO + 1)))
    assert list_verdicts(outcome) == {2: "undecided"}


@pytest.mark.slow
@pytest.mark.parametrize("restarted", [(1, 2, 3), (2, 3)])
def test_an_undecided_change_prevents_a_pass_only_if_all_servers_had_stopped(restarted, tmp_path):
    ensemble = serve()
    ensemble.look(*{1} - {*restarted})
    ensemble.start(*restarted)
    ensemble.elect(3, 2, 1, 2)
    ensemble.write(TWO + 1, 3, 1, 2)
    ensemble.look(1, 2, 3)
    ensemble.elect(3, 3, 1, 2)
    ensemble.write(THREE + 1, 3, 1, 2)
    outcome = ensemble.validate(
        tmp_path, dict.fromkeys((1, 2, 3), (*range(ONE + 1, ONE + 6), TWO + 1, THREE + 1))
    )
    assert (list_verdicts(outcome), outcome.holds("P1s")) == (
        {2: "undecided", 3: "holds"},
        1 not in restarted,
    )
    assert " 1 of 2 leader changes" in format_screen(outcome)


@pytest.mark.slow
@pytest.mark.long_cases("archives-rolling-restart", "one folder-rolling-restart")
@pytest.mark.parametrize("name", ["full-restart", "rolling-restart"])
@pytest.mark.parametrize("form", ["folders", "archives", "one folder"])
def test_two_archives_confirm_that_the_commits_survived_a_restart(recordings, name, form, tmp_path):
    inputs = [recordings / name / "after", recordings / name / "before"]
    if form != "folders":
        for folder in inputs:
            copy = shutil.copytree(folder, tmp_path / "unpacked" / folder.name / "recording")
            (copy / "zabcheck-archive.json").write_text('{"format_version": 1}')
            shutil.make_archive(tmp_path / "packed" / folder.name, "gztar", copy.parent, "recording")
        inputs = sorted((tmp_path / "packed").iterdir()) if form == "archives" else [tmp_path / "packed"]
    outcome = validate(inputs)
    assert (outcome.status, outcome.earlier_archive.verdict) == ("healthy", "survived")
    assert Path(outcome.earlier_archive.name).name.startswith("before")
    assert "has survived" in format_screen(outcome)
    assert outcome.incident.leader == validate(recordings / name / "after").incident.leader


@pytest.mark.slow
def test_an_archive_shows_a_loss_that_the_later_files_hide(recordings):
    """All servers were wiped, and wrote more than before in the same epoch."""
    assert validate(recordings / "wiped/after").status == "healthy"
    outcome = validate([recordings / "wiped/before", recordings / "wiped/after"])
    assert (outcome.status, outcome.earlier_archive.verdict) == ("violation", "lost")


@pytest.mark.slow
@pytest.mark.parametrize(
    "removed",
    [
        "after/*/version-2/log.1*",
        "before/s[12]/version-2/log.*",
        "after/s[12]/version-2/*",
        "before/s[12]/*/*",
    ],
)
def test_survival_needs_the_disks_of_both_archives(recordings, removed, tmp_path):
    folder = shutil.copytree(recordings / "full-restart", tmp_path / "r")
    for file in folder.glob(removed):
        file.unlink()
    assert validate([folder / "before", folder / "after"]).earlier_archive.verdict == "undecided"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status", "verdict"),
    [
        ("rolled-back", "inconclusive", "lost"),  # by the admin command `restore`, while the logs continue
        ("restored-in-memory", "inconclusive", "lost"),  # the same, before any server has saved it
        ("restored-unlogged", "inconclusive", "lost"),  # likewise, and only the probes show it
        ("wrong-replica-spread", "inconclusive", "lost"),  # the tree of a minority has replaced the others
        ("purged-acl", "inconclusive", "lost"),  # a restore undid five setACL, and the logs were purged
        ("empty-snapshots", "inconclusive", "lost"),  # two servers got a snapshot.0, without digests
        ("second-leader", "inconclusive", "lost"),  # after a wipe, another server led the same epoch
        ("wiped-and-purged", "inconclusive", "lost"),  # no record of the first history has a counterpart
        ("purged", "inconclusive", "undecided"),
        ("stopped", "outage", "survived"),
    ],
)
def test_survival_needs_the_trees_too(recordings, name, status, verdict, capsys):
    inputs = [str(recordings / name / each) for each in ("before", "after")]
    outcome = validate(inputs)
    assert (outcome.status, outcome.earlier_archive.verdict) == (status, verdict)
    assert not outcome.holds("P1s") or verdict == "survived"
    if verdict == "lost":
        assert "holds" not in {*list_verdicts(outcome).values(), *list_verdicts(outcome, "P2").values()}
    main(["validate", *inputs])
    assert "Archive:" in capsys.readouterr().out


@pytest.mark.slow
def test_an_undecided_archive_is_no_pass(recordings):
    """All servers were restored, and purged their logs. Later writes hide the loss, and a rolling restart follows."""
    outcome = validate([recordings / "purged-restore/before", recordings / "purged-restore/after"])
    assert (outcome.status, outcome.earlier_archive.verdict) == ("inconclusive", "undecided")
    assert (list_verdicts(outcome), outcome.holds("P1s")) == ({2: "undecided", 3: "holds"}, False)
    assert outcome.leader_changes[0].is_full_restart
    assert "has survived: no file shows how epoch 2 began" in format_screen(outcome)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["hidden-epoch", "returned-write"])
def test_a_quorum_whose_logs_begin_later_may_hide_an_epoch(recordings, name):
    """While leader 3 was frozen, the others established epoch 2. They were wiped or restored, and 3 led it again."""
    outcome = validate(recordings / name / "after")
    assert list_verdicts(outcome) == list_verdicts(outcome, "P2") == {2: "undecided"}


@pytest.mark.slow
def test_older_snapshots_show_a_restore_that_later_digests_hide(recordings):
    outcome = validate(recordings / "rolled-back/after")
    assert (outcome.status, ProblemKind.TREE_REPLACED in list_kinds(outcome)) == ("inconclusive", True)


@pytest.mark.slow
def test_a_replay_of_too_few_transactions_is_a_gap(recordings):
    """Without digests, server 3 started from an old snapshot after a purge. Its tree then replaced the others."""
    outcome = validate(recordings / "short-replay/after")
    assert (outcome.status, list_kinds(outcome)) == ("inconclusive", [ProblemKind.HISTORY_GAP])
    assert "holds" not in list_verdicts(outcome).values()
    assert "lacks at least 74 of the transactions" in outcome.problems[0].detail


@pytest.mark.slow
def test_a_server_that_ran_alone_may_have_committed_all_that_it_has(recordings):
    """Its list was cut to itself, the others kept theirs, and it was then restored from a backup of its epoch."""
    archive = validate([recordings / "ran-alone/before", recordings / "ran-alone/after"]).earlier_archive
    assert (archive.verdict, archive.zxid) == ("lost", TWO + 0x22)


@pytest.mark.slow
def test_archives_may_be_named_by_any_path(recordings, monkeypatch):
    monkeypatch.chdir(recordings / "full-restart")
    assert validate(["./before/", "..//full-restart/after"]).earlier_archive.verdict == "survived"


@pytest.mark.slow
def test_later_probes_alone_are_a_part_of_the_recording(recordings, tmp_path):
    for probe in (recordings / "full-restart/after").glob("*/srvr.txt"):
        (tmp_path / probe.parent.name).mkdir()
        (tmp_path / probe.parent.name / probe.name).write_text(
            probe.read_text().replace(" at 2027", " at 2028")
        )
    outcome = validate([recordings / "full-restart/after", tmp_path])
    assert (outcome.earlier_archive, len(outcome.leader_changes)) == (None, 2)
    assert list_kinds(outcome) == [ProblemKind.OVERWRITTEN_LOGS]


@pytest.mark.slow
def test_three_archives_are_an_error(recordings):
    with pytest.raises(UsageError, match="several recordings"):
        validate([recordings / "purged/before", recordings / "purged/after", recordings / "stopped/before"])


@pytest.mark.slow
def test_archives_of_two_ensembles_are_not_compared(recordings):
    with pytest.raises(UsageError, match="several recordings"):
        validate([recordings / "full-restart/before", recordings / "wiped/after"])


@pytest.mark.slow
def test_the_name_of_an_earlier_archive_is_redacted(recordings, tmp_path, capsys):
    folder = shutil.copytree(recordings / "full-restart/before", tmp_path / "secret-name")
    inputs, report = [str(folder), str(recordings / "full-restart/after")], tmp_path / "report.json"
    assert main(["validate", *inputs, "--redact", "--json", str(report)]) == 0
    assert json.loads(report.read_text())["earlier_archive"]["verdict"] == "survived"
    assert "secret" not in capsys.readouterr().out + report.read_text()


@pytest.mark.slow
@pytest.mark.parametrize("removed", ["log.*", "*"])
def test_servers_whose_files_were_deleted_must_keep_running(recordings, removed, tmp_path):
    folder = shutil.copytree(recordings / "rolling-restart/before", tmp_path / "r")
    assert validate(folder).status == "healthy"
    for file in folder.glob(f"*/version-2/{removed}"):
        file.unlink()
    outcome = validate(folder)
    assert (outcome.status, outcome.advice.kind) == ("inconclusive", AdviceKind.KEEP_RUNNING)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["admin-restore", "admin-restore-moved"])
def test_an_election_after_the_admin_command_restore_is_data_loss(recordings, name):
    """Ten creates followed the restore. In the second recording, the files had been moved away before it."""
    outcome = validate(recordings / name)
    assert (outcome.status, outcome.violates("P1s")) == ("data loss", name == "admin-restore")
    assert (outcome.violates("P2"), outcome.has_returned) == (False, False)
    assert list_verdicts(outcome)[2] == "violated"
    assert "after the admin command `restore`, server 2 won an election" in format_screen(outcome)


@pytest.mark.slow
def test_the_loss_after_a_restore_shows_without_its_log_line(recordings, tmp_path):
    folder = shutil.copytree(recordings / "admin-restore", tmp_path / "r")
    for log in folder.glob("*/zookeeper.log"):
        log.write_text(log.read_text().replace("Restored to a new database", "Other message"))
    outcome = validate(folder)
    assert (outcome.lost.ranges, outcome.violates("P2")) == (((ONE + 5, ONE + 20),), False)


@pytest.mark.slow
def test_a_restore_is_a_warning_until_the_next_election(recordings, tmp_path):
    for log in (recordings / "admin-restore").glob("*/zookeeper.log"):
        (tmp_path / log.parent.name).mkdir()
        before, line, _ = log.read_text().partition("Restore taken in")
        (tmp_path / log.parent.name / log.name).write_text(f"{before}{line} 1 ms\n")
    outcome = validate(tmp_path)
    assert (outcome.status, outcome.advice.kind) == ("inconclusive", AdviceKind.SAVE_RESTORED_DATA)
    assert "the next election drops every write" in format_screen(outcome)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "gap"),
    [
        ("forceSync=no", "forceSync=no, which can break CommittedSurvives"),
        ("observerMasterPort = 2191", "observerMasterPort, which can break CommittedSurvives"),
        ("syncEnabled=FALSE", "syncEnabled=false, which breaks neither guarantee"),
        ("forceSync=yes", None),
    ],
)
def test_every_command_names_the_settings_that_the_model_lacks(recordings, line, gap, tmp_path, capsys):
    folder = shutil.copytree(recordings / "read-only", tmp_path / "r")
    for config in folder.glob("*/zoo.cfg"):
        config.write_text(f"{config.read_text()}{line}\n")
    for words in (
        ["validate", str(folder)],
        ["check", "restart", "--from", str(folder)],
        ["check", "zookeeper", "--quorum", str(config), "--max-states", "10"],
        ["simulate", "zookeeper", "--quorum", str(config), "--walks", "1"],
    ):
        main(words)
        screen = " ".join(capsys.readouterr().out.split())
        assert gap in screen if gap else "forceSync" not in screen
        has_logs = "--quorum" not in words
        assert ("readonlymode.enabled=true, which can break UncommittedDiscarded" in screen) == has_logs


@pytest.mark.slow
@pytest.mark.parametrize("reconfigurations", [0, 1])
def test_a_check_without_reconfigurations_says_if_the_file_enables_them(reconfigurations, tmp_path):
    servers = "".join(f"server.{sid}=zk{sid}:2888:3888\n" for sid in (1, 2, 3))
    (config := tmp_path / "zoo.cfg").write_text(f"dataDir=data\nreconfigEnabled=true\n{servers}")
    scope = {"quorum": config, "reconfigurations": reconfigurations}
    result = check("zookeeper", scope, Options(limits=Limits(states=10)))
    assert any("reconfigurations, which" in remark for remark in result.remarks) == (not reconfigurations)


def test_the_manual_lists_every_setting():
    manual = (Path(__file__).parents[3] / "docs/reference/recordings.md").read_text()
    for setting in UNMODELED_SETTINGS:
        guarantee = f"`{GUARANTEE_LABELS[setting.guarantee]}`" if setting.guarantee else "Neither"
        row = f"| `{str(setting).partition(',')[0]}` | {guarantee} | {setting.effect} |"
        assert row.lower() in manual.lower()


@pytest.mark.slow
def test_a_leader_that_a_reconfiguration_designates_does_not_start_from_its_old_vote(recordings):
    """Five voters were reduced to server 3, which had last voted with an empty disk. Others lost their logs later."""
    outcome = validate(recordings / "designated-leader")
    assert (outcome.status, outcome.findings) == ("healthy", ())


@pytest.mark.slow
def test_a_reused_epoch_number_does_not_show_the_configuration(recordings):
    """Two reconfigurations left the voters 1 and 5. Both were wiped, and established epoch 1 again."""
    outcome = validate(recordings / "reconfigured-and-wiped")
    assert (outcome.status, outcome.violates("ActivationSupport")) == ("data loss", False)
    assert not outcome.holds("ActivationSupport")


@pytest.mark.slow
def test_a_log_may_begin_within_a_crash_loop(recordings):
    assert validate(recordings / "begins-in-crash-loop").incident.leader == 3


@pytest.mark.slow
def test_a_followers_log_of_an_epoch_is_no_trace_of_its_leader(recordings):
    """Both voters were restored before epoch 2, while a removed server ran on. The leader's log begins later."""
    outcome = validate(recordings / "restored-beside-removed")
    assert (list_verdicts(outcome), outcome.holds("P1s")) == ({2: "undecided", 3: "holds"}, False)
