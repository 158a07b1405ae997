"""With supplied disks and no serving quorum, only a checked plan starts a server. No advice contradicts a probe."""

import shutil
from itertools import combinations
from unittest import mock

import pytest

from tests.traces import outages
from tests.traces.diagnosis.test_advice import run_validate
from tests.traces.history.test_crash_loops import exit_on_error, get_killed, restart
from tests.traces.incidents import test_reconfig_stalls as stalls
from tests.traces.incidents.test_probes import NOT_SERVING, REFUSED, SERVING, write
from tests.traces.restart.conftest import unpack
from tests.traces.restart.test_advice import list_lost
from zabcheck import validate
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.cli.main import main
from zabcheck.traces.diagnosis import explain
from zabcheck.traces.results.advice import AdviceKind

pytestmark = pytest.mark.usefixtures("without_blind_spots")


@pytest.fixture(scope="module")
def stored(tmp_path_factory):
    return unpack("ensembles.tar.gz", tmp_path_factory.mktemp("stopped"))


@pytest.fixture
def copy(stored, tmp_path):
    return lambda name: shutil.copytree(stored / name, tmp_path / name)


def remove(root, pattern):
    paths = list(root.glob(pattern))
    assert paths
    for path in paths:
        (shutil.rmtree if path.is_dir() else type(path).unlink)(path)


def assert_withheld(document, doubt):
    actions = [
        document["action"],
        *(each["action"] for each in document["disruptions"] if each["is_ongoing"]),
    ]
    assert not any(each["changes_server"] for each in actions)
    assert doubt in [each["kind"] for each in document["plan"]["doubts"]]
    assert document["status"] != "healthy"


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lagging", "backup-epoch-1", "restored"])
def test_an_outage_that_only_probes_show_gets_the_order_of_the_plan(name, copy, capsys):
    stalls.stop(1, 2, 3)(root := copy(name))
    *_, document = run_validate(root, capsys, "--release", "3.8.0")
    first, *others = (step["servers"] for step in document["plan"]["steps"] if step["kind"] == "start")
    later = [sid for group in others for sid in group]
    action = document["action"]
    assert action["start_order"] == ([first, later] if name == "restored" else [first])
    assert (action["kind"], action["peers"]) == ("start_peer", first + later)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lagging", "full-disk", "outage-full-disk"])
@pytest.mark.parametrize(
    ("pattern", "doubt"), [("**/zoo.cfg", "unknown voters"), ("s2/[mv]*", "missing directory")]
)
def test_no_server_starts_with_incomplete_input(name, pattern, doubt, copy, capsys):
    stalls.stop(1, 2, 3)(root := copy(name))
    remove(root, pattern)
    assert_withheld(run_validate(root, capsys, "--release", "3.8.0")[2], doubt)


@pytest.mark.slow
def test_a_remedy_waits_for_a_withheld_plan(copy, capsys):
    stalls.stop(1, 2, 3)(root := copy("lagging"))
    remove(root, "s2/[mv]*")
    exit_on_error(log := outages.serving()[1])
    (root / "s1/zookeeper.log").write_text("".join(log.lines))
    _, text, document = run_validate(root, capsys)
    assert_withheld(document, "missing directory")
    assert "Also: with all servers stopped, free disk space on server 1;" in text


@pytest.mark.slow
def test_diverged_disks_keep_their_backup_and_show_why_there_is_no_plan(copy, capsys):
    remove(root := copy("reused-epoch-purged"), "s2")
    _, text, document = run_validate(root, capsys)
    assert_withheld(document, "missing directory")
    assert "back up" in document["action"]["text"]
    assert "No plan: the recording has no data directory of server 2" in text


@pytest.mark.slow
@pytest.mark.parametrize("name", ["one-wiped", "two-wiped", "restored"])
def test_a_withheld_plan_is_inconclusive(name, copy, capsys):
    remove(root := copy(name), "**/zoo.cfg")
    code, _, document = run_validate(root, capsys)
    assert (code, document["headline"]) == (3, "no safe start is known (unknown voters)")


@pytest.mark.parametrize("stage", ["add_finding_events", "build_plan"])
def test_a_limit_is_the_reason_for_a_missing_plan(stage, stored, capsys):
    with mock.patch.object(explain, stage, side_effect=StopSearch("time limit")):
        _, text, document = run_validate(stored / "one-wiped", capsys)
    assert_withheld(document, "unfinished search")
    assert "time limit" in text


def set_aside_a_copy(root):
    shutil.copytree(root / "s2/data/version-2", root / "s1/data/version-2.bak")


@pytest.mark.slow
@pytest.mark.parametrize("change", ["s1/data/version-2/*", "s2/data/version-2/log.*", set_aside_a_copy])
def test_a_pending_reconfiguration_is_not_resumed_with_a_changed_disk(change, tmp_path, capsys):
    root = stalls.unpack("stalled-election", tmp_path, change)
    assert_withheld(run_validate(root, capsys)[2], "pending reconfiguration")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["full-disk", "full-disk-one-wiped", "full-disk-restored"])
def test_the_advice_of_a_recovery_loses_nothing(name, copy):
    outcome = validate(root := copy(name), "3.8.0")
    (advice,) = (each.advice for each in outcome.recoveries if each.advice)
    assert (advice.kind, advice.server) == (AdviceKind.MOVE_FILES_ASIDE, 3)
    for file in advice.files:
        (root / "s3/version-2" / file).unlink()
    assert all(each.starts for each in validate(root, "3.8.0").recoveries)
    assert not any(list_lost(root, first) for first in combinations(advice.start_order[0], 2))


@pytest.mark.slow
def test_a_recovery_has_no_advice_if_a_quorum_is_wiped(copy):
    outcome = validate(copy("full-disk-two-wiped"), "3.8.0")
    assert (outcome.advice.kind, outcome.plan.unverified.kind) == (AdviceKind.CHOOSE_DATA, "lost quorum")
    assert not any(each.advice for each in outcome.recoveries)


@pytest.mark.slow
def test_a_recovery_has_no_advice_if_the_plan_needs_a_copy(copy):
    remove(root := copy("full-disk"), "s1/version-2/snapshot.*")
    outcome = validate(root, "3.8.0")
    assert "copy" in [step.kind for step in outcome.plan.procedure.steps]
    assert [each.advice for each in outcome.recoveries if each.repair] == [None]


@pytest.mark.parametrize(
    ("probes", "started"),
    [({}, (2, 3)), ({2: NOT_SERVING, 3: REFUSED}, (3,)), ({2: SERVING[2], 3: SERVING[3]}, ())],
)
def test_a_server_that_answers_its_probe_is_not_started(probes, started, tmp_path):
    log = outages.serving()[1]
    log.look()
    log.cannot_reach(2, 3, times=8)
    outcome = validate(write(tmp_path, {1: log}, probes, 100))
    for advice in (outcome.advice, *(each.advice for each in outcome.disruptions if each.is_ongoing)):
        assert (advice.peers if advice.kind is AdviceKind.START_PEER else ()) == started


def test_serving_servers_are_not_kept_stopped(tmp_path):
    log = outages.serving()[1]
    log.look()
    log.cannot_reach(2, 3, times=8)
    root = write(tmp_path, {1: log}, {2: SERVING[2], 3: SERVING[3]}, 100)
    for sid, members in ((1, "123"), (2, "23")):
        (root / f"s{sid}/zoo.cfg").write_text("".join(f"server.{n}=10.0.0.{n}:2888:3888\n" for n in members))
    assert validate(root).advice.kind is AdviceKind.COMPARE_SERVER_LISTS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("crash", "delay", "status"),
    [(get_killed, 5, "healthy"), (get_killed, -100, "outage"), (exit_on_error, 5, "outage")],
)
def test_a_later_probe_outweighs_restarts_that_look_like_maintenance(crash, delay, status, tmp_path):
    logs = outages.serving()
    restart(logs[1], crash, 10, uptime=160)
    assert validate(write(tmp_path, logs, SERVING, int(logs[1].second) + delay)).status == status


@pytest.mark.parametrize("has_answered", [True, False])
def test_a_wildcard_address_that_has_worked_is_not_blamed(has_answered, tmp_path):
    log = outages.ServerLog(2)
    log.start()
    log.vote(2, *(1, 2) if has_answered else (2,))
    log.cannot_reach(1, times=8)
    log.lines = [line.replace("10.0.0.1", "0.0.0.0") for line in log.lines]  # noqa: S104
    advice = validate(outages.save({2: log}, tmp_path / "logs")).advice
    assert advice.kind is (AdviceKind.START_PEER if has_answered else AdviceKind.REPLACE_WILDCARD_ADDRESS)


def edit_configs(root, old, new):
    for path in root.glob("**/zoo.cfg"):
        assert old.encode() in path.read_bytes()
        path.write_bytes((b"# saved again\n" + path.read_bytes()).replace(old.encode(), new.encode()))


@pytest.mark.slow
@pytest.mark.parametrize("end", ["\r", "\r\n"])
def test_line_ends_do_not_change_the_plan(end, copy):
    steps = validate(root := copy("one-wiped")).plan.procedure.steps
    edit_configs(root, "\n", end)
    assert validate(root).plan.procedure.steps == steps


@pytest.mark.slow
@pytest.mark.parametrize("command", [["validate"], ["check", "restart", "--from"]])
@pytest.mark.parametrize(
    ("old", "new"), [("dataDir", "datadir"), ("server.", "SERVER."), ("server.2", "Server.2")]
)
def test_a_recased_key_is_named(command, old, new, copy, capsys, monkeypatch):
    edit_configs(root := copy("one-wiped"), old, new)
    monkeypatch.chdir(root.parent)  # a long path would be wrapped
    assert main([*command, root.name]) == 3
    assert f"zoo.cfg: ZooKeeper does not read the key {new}" in " ".join(capsys.readouterr().out.split())
