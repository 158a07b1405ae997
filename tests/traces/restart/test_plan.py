"""The recovery plan for each kind of damage, and the doubts that withhold it."""

import json
import re
import shutil
import subprocess
from pathlib import Path
from struct import pack

import pytest

from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import SNAPSHOT, Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_search import ALL, SOME, check, summarize_copy, summarize_question
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.traces.results.plan import Loss

COPY = ("copy", "set aside")
SCRIPT = Path(__file__).parents[3] / "docs/collect-recording.sh"


def list_changes(procedure):
    return [(step.kind, *step.servers) for step in procedure.steps[1:-2]]


def list_doubts(plan):
    assert plan.procedure is None
    return [(doubt.kind, *doubt.servers) for doubt in plan.doubts]


# The changes, the servers that start, and the folder that must be named first, if any.
PLANS = {
    "torn-alone": (("truncate",), [1], None),
    "obs-only": (COPY, [1, 2, 3, 4], "4"),
    "torn-two": (("truncate",), [1, 2, 3], None),
    "new-hosts-epoch": (("move files",), [11, 12, 13], None),
    "nolog-all": (COPY, [1, 2, 3], "3"),
    "nolog-two": (COPY, [1, 2, 3], "1"),
    "shrunk": ((), [1, 2, 3], None),
    "grown-stale": ((), [1, 2, 3, 4, 5], None),
}


@pytest.mark.slow
@pytest.mark.long_except("torn-alone", "torn-two", "new-hosts-epoch")
@pytest.mark.parametrize("name", PLANS)
def test_both_commands_print_one_plan_that_fits_a_terminal(name, recoveries, tmp_path, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.chdir(recoveries)
    (changes, started, folder), heights = PLANS[name], []

    def request_plan(*options):
        plans, report = [], tmp_path / "r.json"
        for command in (["validate", name], ["check", "restart", "--from", name]):
            main([*command, *options, "--json", str(report)])
            plans.append(json.loads(report.read_text())["plan"])
            # A script is pasted, and not read, so it counts as one line.
            text = re.sub(r"sh -ec '[^']*'", "sh -ec", capsys.readouterr().out)
            rows = [row for row in text.splitlines() if "r.json" not in row]
            heights.append(sum(1 if "sh -ec" in row else -(-len(row) // 80) or 1 for row in rows))
        assert plans[0] == plans[1]
        return plans[0]

    plan = request_plan()
    if folder:
        assert (plan["unverified"]["kind"], plan["steps"]) == ("lost quorum", [])
        plan = request_plan("--keep", folder)
    steps = plan["steps"]
    assert tuple(step["kind"] for step in steps[1:-2]) == changes
    assert (steps[-2]["servers"], plan["doubts"]) == (started, [])
    assert max(heights) <= 24 + 3 * bool(folder)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "status", "kind"),
    [
        ("nolog-all-after", "inconclusive", "FIND_TRANSACTION_LOGS"),
        ("nolog-two-after", "inconclusive", "FIND_TRANSACTION_LOGS"),
        ("moved-all", "inconclusive", "KEEP_STOPPED"),
        ("k8s-epoch", "outage", "MOVE_FILES_ASIDE"),
    ],
)
def test_a_serving_ensemble_gets_no_plan(name, status, kind, recoveries):
    outcome = validate(recoveries / name)
    assert (outcome.status, outcome.advice.kind.name, outcome.advice.plan) == (status, kind, None)


@pytest.mark.slow
def test_wrong_epoch_files_are_no_violation_once_they_are_set_aside(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    [disk, *_] = sorted(folder.rglob("version-2"))
    old = shutil.copytree(disk, disk.with_name("version-2.old"))
    (old / "currentEpoch").write_text("0")
    assert validate(folder).status == "healthy"
    (disk / "currentEpoch").write_text("0")
    assert validate(folder).violates("EpochFiles")


@pytest.mark.slow
def test_snaps_and_purges_explain_missing_logs(tmp_path):
    later = zxids(2, 3)
    whole, synchronized = Server(ALL + later, 2), Server(ALL + later, 2, ALL[-1], later)
    purged = Server(ALL + later, 2, later[1], later, files={"snapshot.0": None})
    cases = {"a": [whole, synchronized, synchronized], "b": [purged] * 3, "c": [synchronized] * 3}
    statuses = [validate(write_ensemble(tmp_path / name, servers)).status for name, servers in cases.items()]
    assert statuses == ["healthy", "healthy", "inconclusive"]


def tear(history, *, is_fatal=True, following=()):
    """Return a server whose last record has a hole, or only its beginning."""
    data = encode_log(history).rstrip(b"\0")
    data = data[:-6] + (bytes(5) + b"B" if is_fatal else b"")
    return Server(history, 1, files={"log.100000001": data + encode_log(following)[16:] * bool(following)})


@pytest.mark.slow
@pytest.mark.parametrize("is_fatal", [True, False])
def test_a_torn_disk_may_have_acknowledged_its_last_record(is_fatal, tmp_path):
    servers = [Server(ALL[:-1], 1), tear(ALL, is_fatal=is_fatal), Server(ALL, 1)]
    procedure = check(write_ensemble(tmp_path, servers)).plan.procedure
    assert (procedure.start_order[0], procedure.loss) == ((1, 3), Loss())


@pytest.mark.slow
@pytest.mark.parametrize("is_fatal", [True, False])
def test_a_plan_names_a_torn_record_even_if_the_server_would_skip_it(is_fatal, tmp_path):
    servers = [Server(SOME, 1), Server(), tear(ALL, is_fatal=is_fatal)]
    assert check(write_ensemble(tmp_path, servers)).plan.procedure.loss.torn == (3,)


@pytest.mark.slow
def test_a_log_is_not_cut_before_an_intact_record(tmp_path):
    damaged = tear(SOME, following=ALL[4:])
    result = check(write_ensemble(tmp_path / "two", [Server(SOME[:2], 1), damaged, damaged]))
    assert summarize_question(result) == ("lost quorum", ["1", "2 (damaged end)", "3 (damaged end)"])
    assert list_changes(check(tmp_path / "two", keep="1").plan.procedure) == [
        ("copy", 2, 3),
        ("set aside", 2, 3),
    ]
    plan = check(write_ensemble(tmp_path / "one", [Server(ALL, 1), Server(ALL, 1), damaged])).plan
    assert list_changes(plan.procedure) == [("copy", 3), ("set aside", 3)]


NO_LOG = Server(ALL, 1, SOME[-1], [])
STANDALONE = "dataDir=/data\ndataLogDir=/txn\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("servers", "config", "unreadable", "names", "replaced"),
    [
        ([NO_LOG], STANDALONE, (1,), ["1"], ()),
        ([Server(ALL, 1), NO_LOG, NO_LOG], None, (2, 3), ["1", "2", "3"], (1,)),
        (
            [Server(), Server(), Server(SOME[:2], 1), NO_LOG],
            format_config((1, 2, 3, 4), [4]),
            (1, 2),
            ["3", "4"],
            (1, 2, 3),
        ),
    ],
    ids=["standalone", "quorum", "observer"],
)
def test_missing_logs_leave_only_a_choice(servers, config, unreadable, names, replaced, tmp_path):
    result = check(write_ensemble(tmp_path, servers, config))
    plan = result.plan
    assert (summarize_question(result), plan.unverified.servers) == (("lost quorum", names), unreadable)
    assert (plan.inventory[-1].defect, plan.inventory[-1].last_zxid) == ("no log", NO_LOG.snapshot_zxid)
    assert validate(tmp_path, "3.8.0").advice.plan.unverified == plan.unverified
    procedure = check(tmp_path, keep=names[-1]).plan.procedure
    assert list_changes(procedure) == [(kind, *replaced) for kind in COPY if replaced]
    assert procedure.loss.is_choice


@pytest.mark.slow
def test_a_disk_with_a_later_epoch_than_all_readable_logs_is_not_replaced(tmp_path):
    later = zxids(2, 3)
    ahead = Server(ALL + later, 2, files={"log.200000001": b"damaged!" + encode_log(later)[8:]})
    result = check(write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), ahead]))
    assert (summarize_question(result), result.plan.unverified.servers) == (
        ("unseen commits", ["1", "2", "3 (damaged end)"]),
        (3,),
    )


@pytest.mark.parametrize(("first_logged", "status"), [(4, "inconclusive"), (1, "healthy")])
def test_a_standalone_server_that_started_without_its_logs_is_not_healthy(first_logged, status, tmp_path):
    history = zxids(0, 6)
    server = Server(history, 0, 3, history[first_logged - 1 :], files={"snapshot.2": SNAPSHOT})
    server.files |= dict.fromkeys(("acceptedEpoch", "currentEpoch"))
    assert validate(write_ensemble(tmp_path, [server], STANDALONE)).status == status


@pytest.mark.slow
@pytest.mark.parametrize("place", ["data", "backup/data/version-2", "data/version-2.20260301"])
def test_files_outside_the_version_2_of_the_data_directory_are_never_started_on(place, tmp_path):
    home = write_ensemble(tmp_path, [Server(ALL, 1)] * 3) / "s1"
    (home / "data").mkdir()
    (home / "myid").rename(home / "data/myid")
    (home / place).mkdir(parents=True, exist_ok=True)
    for file in [*(home / "version-2").iterdir()]:
        file.rename(home / place / file.name)
    result = check(tmp_path)
    assert [(each.kind, *each.servers) for each in result.restart.limitations] == [("unread folder", 1)]
    if place == "data":
        assert list_doubts(result.plan) == [("unread folder", 1)]
    else:
        assert list_changes(result.plan.procedure) == [("copy", 1), ("set aside", 1)]


@pytest.mark.slow
def test_servers_on_one_host_do_not_share_the_paths_of_one_configuration(tmp_path):
    write_ensemble(tmp_path, [Server(SOME, 1), Server(), Server(ALL, 1)])
    for config in [*tmp_path.rglob("zoo.cfg")]:
        config.unlink()
    lines = (f"server.{n}=localhost:288{n}:388{n}\n" for n in (1, 2, 3))
    (tmp_path / "zoo.cfg").write_text(f"dataDir=/srv/zk3\n{''.join(lines)}")
    assert list_doubts(check(tmp_path, down=3).plan) == [("unknown folders", 1)]


@pytest.mark.slow
def test_a_what_if_does_not_remove_a_doubt(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1), NO_LOG, NO_LOG])
    result = check(folder, restore={2: folder / "s1", 3: folder / "s1"})
    assert (result.verdict, summarize_question(result)) == ("incomplete", ("lost quorum", ["1", "2", "3"]))


@pytest.mark.slow
@pytest.mark.parametrize(("first", "extra"), [("/a", ()), ("/other", ("/other",))])
def test_znodes_tell_two_histories_apart_if_no_log_links_them(first, extra, tmp_path):
    folder = write_ensemble(tmp_path, [Server()] * 3)
    for sid, paths in ((1, [first, "/b"]), (3, ["/a", "/b", "/c", "/d", "/e"])):
        leader = Leader()
        created = [leader.commit(leader.create(path)) for path in paths]
        leader.write_snapshot(folder / f"s{sid}", created[-2])
        leader.write_log(folder / f"s{sid}", created[-1:])
    result = check(folder)
    assert summarize_question(result) == ("hole", ["1", "3"])
    row = result.plan.inventory[0]
    assert (row.names, row.compared_with, row.extra.paths) == (("1",), "3", extra)
    assert row.missing.paths == ("/a",) * len(extra) + ("/c", "/d", "/e")


@pytest.mark.slow
def test_a_backup_of_another_history_is_only_a_choice(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3)
    other = write_ensemble(tmp_path / "b", [Server(ALL, 1, files={"log.100000001": encode_log(ALL, cxid=9)})])
    assert summarize_question(check(folder, restore={1: other})) == ("different data", ["1", "2", "3"])
    kept = check(folder, restore={1: other}, keep="1")
    assert kept.verdict == "incomplete"
    assert list_changes(kept.plan.procedure) == [("restore", 1, 2, 3), ("set aside", 1, 2, 3)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "server"),
    [
        ("db.autocreate=false", Server()),
        ("datadir.autocreate=false", Server()),
        ("snapshot.trust.empty=true", Server(ALL, 1, files={"snapshot.0": None})),
    ],
)
def test_a_setting_is_a_doubt_until_the_disk_is_replaced(setting, server, tmp_path):
    config = format_config((1, 2, 3), extra=f"{setting}\n")
    result = check(write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), server], config))
    assert [(each.kind, each.detail) for each in result.restart.limitations] == [
        ("unmodeled setting", setting)
    ]
    assert list_changes(result.plan.procedure) == [("copy", 3), ("set aside", 3)]


def test_an_old_release_ignores_a_log_with_a_suffix(tmp_path):
    fixed = Server(ALL, 1, files={"log.100000001": None, "log.100000001.fixed": encode_log(ALL)})
    folder = write_ensemble(tmp_path, [Server(SOME, 1), fixed, fixed])
    assert list_doubts(check(folder, release="3.5.10").plan) == [("unread folder", 2), ("unread folder", 3)]


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["misplaced", "link"])
def test_collect_warns_of_what_it_leaves_out(fault, tmp_path):
    config = format_config((1, 2, 3), extra="dataLogDir=./txn\n").replace("/data", ".")
    for home in write_ensemble(tmp_path / "hosts", [Server(ALL, 1)] * 3, config).iterdir():
        (home / "txn/version-2").mkdir(parents=True)
        (home / "version-2/log.100000001").rename(home / "txn/version-2/log.100000001")
    if fault == "link":
        (home / "txn/version-2/log.10000000a").symlink_to("missing")
    else:
        (home / "version-2/log.1").write_bytes(pack(">4siq", b"ZKLG", 2, 0))
    for each in home.parent.iterdir():
        command = ["sh", SCRIPT, "zoo.cfg", ".", tmp_path / "out"]
        done = subprocess.run(command, cwd=each, check=True, capture_output=True, text=True)
        assert ("left out" in done.stderr) == (each == home)
    kind = "missing directory" if fault == "link" else "misplaced files"
    assert list_doubts(check(tmp_path / "out").plan) == [(kind, int(home.name[1]))]


@pytest.mark.slow
@pytest.mark.parametrize(("stale", "verdict"), [((1,), "holds"), ((1, 2), "incomplete")])
def test_older_dynamic_files_must_not_form_a_quorum(stale, verdict, tmp_path):
    for home in write_ensemble(
        tmp_path, [Server(ALL, 1)] * 4, "dataDir=/data\ndynamicConfigFile=x\n"
    ).iterdir():
        version, sids = (ALL[0], (1, 2, 3)) if int(home.name[1]) in stale else (ALL[1], (1, 2, 3, 4))
        (home / f"zoo.cfg.dynamic.{version:x}").write_text(format_config(sids).partition("\n")[2])
    assert check(tmp_path, transactions=0).verdict == verdict


@pytest.mark.slow
def test_a_retired_server_stays_stopped_but_its_data_counts(tmp_path):
    folder = write_ensemble(tmp_path, [Server(SOME, 1)] * 3 + [Server(ALL, 1)], format_config((1, 2, 3)))
    assert list_doubts(check(folder).plan) == [("differing server lists",)]
    procedure = check(folder, quorum=folder / "s1/zoo.cfg").plan.procedure
    assert (summarize_copy(procedure)[:2], procedure.start_order) == ((4, (1, 2, 3)), ((1, 2, 3),))


@pytest.mark.slow
def test_paths_are_quoted_redacted_and_never_guessed(tmp_path, capsys):
    config = format_config((1, 2, 3)).replace("/data", "-secret $(dir)")
    folder = write_ensemble(tmp_path, [Server(SOME, 1), Server(), Server(ALL, 1)], config)
    main(["validate", str(folder), "--verbose"])
    assert "done' sh './-secret $(dir)'\n" in capsys.readouterr().out
    main(["validate", str(folder), "--redact", "--json", "-"])
    assert "secret" not in (text := capsys.readouterr().out)
    assert json.loads(text)["plan"]["steps"]
    (folder / "s1/zoo.cfg").unlink()
    (folder / "s2/zoo.cfg").unlink()
    assert list_doubts(check(folder, down=3).plan) == [("unknown folders", 1)]
    plan = check(folder).plan
    assert (plan.procedure.start_order, plan.alternative) == (((1, 3), (2,)), None)
