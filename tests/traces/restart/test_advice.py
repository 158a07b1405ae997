"""The plan for a stopped ensemble keeps every acknowledged write, and `validate` warns of a harmful start order.

The oracle does not use the search. It reads the epochs and zxids from the files, and lets the best vote win.
"""

import shutil
import struct
from itertools import combinations, product
from unittest import mock

import pytest

from tests.compatibility.plan_client import change_files
from tests.traces.diagnosis.test_advice import run_validate
from zabcheck import validate
from zabcheck.checker.exploration.problem import StopSearch
from zabcheck.traces.diagnosis import explain
from zabcheck.traces.results.advice import AdviceKind

EMPTY_LOG = "log.2000000ff"
DAMAGES = ("intact", "wiped", "backup-epoch-1", "backup-epoch-2", "full-disk")
# Server 1 of `lagging` was down while the others committed.
REPAIRS = [damage for damage in product(DAMAGES, repeat=3) if "full-disk" in damage]


def damage_copy(ensembles, folder, damage):
    root = shutil.copytree(ensembles / "lagging", folder / "copy")
    for sid, kind in enumerate(damage, 1):
        data = root / f"s{sid}/version-2"
        if kind == "full-disk":
            (data / EMPTY_LOG).touch()
        elif kind != "intact":
            shutil.rmtree(data)
            if kind != "wiped":
                shutil.copytree(ensembles / kind / f"s{sid}/version-2", data)
    return root


def read_zxids(data):
    """Return the zxids in the transaction logs of a directory."""
    zxids = set()
    for content in (log.read_bytes() for log in data.glob("log.*")):
        offset = 16
        while len(content) > offset + 32 and (length := struct.unpack_from(">i", content, offset + 8)[0]):
            zxids.add(struct.unpack_from(">q", content, offset + 24)[0])
            offset += 13 + length
    return zxids


def list_lost(root, first):
    """Return the zxids that some disk has, and that the winner among ``first`` has in no log or snapshot."""
    folders = {int(home.name[1:]): home / "version-2" for home in root.glob("s?")}
    zxids = {sid: read_zxids(data) for sid, data in folders.items()}

    def vote(sid):
        epoch = folders[sid] / "currentEpoch"
        return int(epoch.read_text()) if epoch.exists() else 0, max(zxids[sid], default=0), sid

    assert 2 * len(set(first)) > len(folders), "no quorum"
    winner = max(first, key=vote)
    snapshot = max((int(file.suffix[1:], 16) for file in folders[winner].glob("snapshot.*")), default=0)
    return sorted(zxid for zxid in set().union(*zxids.values()) - zxids[winner] if zxid > snapshot)


@pytest.mark.slow
def test_oracle_finds_the_loss_that_real_servers_had(ensembles):
    lost = list_lost(ensembles / "one-wiped", (1, 2))
    assert (lost[0], lost[-1], len(lost)) == (0x200000014, 0x200000029, 22)
    assert list_lost(ensembles / "one-wiped", (1, 3)) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "damage",
    REPAIRS,
    ids=",".join,
)
def test_no_order_loses_a_write_after_the_steps(damage, ensembles, tmp_path, capsys):
    root = damage_copy(ensembles, tmp_path, damage)
    document = run(root, capsys)[2]
    if damage.count("wiped") == 2:
        assert_asks_after_lost_quorum(document, name := str(damage.index("full-disk") + 1))
        document = run(root, capsys, "--keep", name)[2]
    assert_plan_keeps_everything(root, document["plan"])


def assert_asks_after_lost_quorum(document, name):
    """A commit may have been only on the lost disks, so even the one remaining folder must be named."""
    plan = document["plan"]
    assert (plan["unverified"]["kind"], [each["name"] for each in plan["choices"]]) == ("lost quorum", [name])
    assert (plan["steps"], plan["alternative"], document["action"]["changes_server"]) == ([], None, False)


def assert_plan_keeps_everything(root, plan):
    """Carry out each procedure on a copy. The winner of each permitted quorum has all that any disk had."""
    known = set().union(*map(read_zxids, root.glob("s?/version-2")))
    for number, procedure in enumerate(filter(None, (plan, plan["alternative"]))):
        hosts = shutil.copytree(root, root.with_name(f"hosts{number}"))
        homes = {int(home.name[1:]): home for home in hosts.glob("s?")}
        for step in procedure["steps"]:
            change_files(step, homes)
        assert set().union(*map(read_zxids, hosts.glob("s?/version-2"))) >= known
        group = next(step["servers"] for step in procedure["steps"] if step["kind"] == "start")
        assert {len(list_lost(hosts, first)) for first in combinations(group, len(homes) // 2 + 1)} == {0}
        assert procedure["loss"]["text"] == (plan["kept"] and "every write that the kept folder lacks")
        assert list(hosts.glob(f"*/version-2/{EMPTY_LOG}")) == []


def run(folder, capsys, *options):
    return run_validate(folder, capsys, "--release", "3.8.0", *options)


# By ensemble: the exit code, the changes before a start in any order, and a phrase of the warning.
COPY = ["copy", "set aside"]
ANSWERS = {
    "outage-full-disk": (4, ["move files", *COPY], "servers 1 and 2 first would lose 22"),
    "full-disk-one-wiped": (4, ["move files", *COPY], "servers 1 and 2 first would lose 22"),
    "full-disk-restored": (4, ["move files", *COPY], "servers 1 and 2 first would lose 22"),
    "outage-one-wiped": (4, COPY, "servers 1 and 2 first would lose 22"),
    "one-wiped": (3, COPY, "servers 1 and 2 first would lose 22"),
    "five-one-wiped": (3, COPY, "servers 1, 2 and 3 first would lose 12"),
    "gap-restored": (3, COPY, "servers 1 and 2 first can leave server 1 with another"),
    "full-disk": (4, ["move files"], None),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    ANSWERS,
)
def test_plans_a_start_order_and_a_copy_for_any_order(name, ensembles, tmp_path, capsys):
    exit_code, changes, warning = ANSWERS[name]
    status, text, document = run(root := shutil.copytree(ensembles / name, tmp_path / "copy"), capsys)
    action, plan = document["action"], document["plan"]
    first, *later = (step["servers"] for step in plan["steps"] if step["kind"] == "start")
    expected = (
        ("follow_plan", []) if "move files" in changes else ("start_peer", [first, [sid for (sid,) in later]])
    )
    assert (status, action["kind"], action["start_order"]) == (exit_code, *expected)
    assert (len(later) == len(first) - 1, "in any order" in text) == (bool(warning), not warning)
    together = plan["alternative"] or plan
    assert [step["kind"] for step in together["steps"]] == ["back up", *changes, "start", "verify"]
    assert_plan_keeps_everything(root, plan)
    if warning:
        assert warning in document["restart_warning"]
    else:
        assert (document["restart_warning"], "Warning:" in text) == (None, False)
    assert all(item["action"] == action for item in document["disruptions"] if item["is_ongoing"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "exit_code", "survivor", "changes", "warning"),
    [
        ("full-disk-two-wiped", 4, "3", ["move files", *COPY], "servers 1 and 2 first would lose 73"),
        ("two-wiped", 3, "3", COPY, "servers 1 and 2 first would lose 73"),
        ("one-to-three", 3, "1", COPY, "servers 2 and 3 first would lose 32"),
    ],
    ids=["full-disk-two-wiped", "two-wiped", "one-to-three"],
)
def test_the_survivor_of_a_lost_quorum_is_copied_once_it_is_named(
    name, exit_code, survivor, changes, warning, ensembles, tmp_path, capsys
):
    status, _, document = run(root := shutil.copytree(ensembles / name, tmp_path / "copy"), capsys)
    assert_asks_after_lost_quorum(document, survivor)
    assert (status, warning in document["restart_warning"]) == (exit_code, True)
    status, _, document = run(root, capsys, "--keep", survivor)
    kinds = [step["kind"] for step in document["plan"]["steps"]]
    assert (status, kinds) == (exit_code, ["back up", *changes, "start", "verify"])
    assert_plan_keeps_everything(root, document["plan"])


@pytest.mark.slow
def test_a_lagging_server_needs_no_action(ensembles, capsys):
    status, text, document = run(ensembles / "lagging", capsys)
    assert (status, document["action"], document["restart_warning"]) == (0, None, None)
    assert "Warning" not in text


def test_equal_disks_need_no_search(ensembles):
    assert validate(ensembles / "backup-epoch-1", "3.8.0").restart is None


def test_a_serving_ensemble_needs_no_search(ensembles, tmp_path):
    root = shutil.copytree(ensembles / "one-wiped", tmp_path / "copy")
    (root / "s3/srvr.txt").write_text(
        "Zookeeper version: 3.8.0\nZxid: 0x200000029\nMode: leader\nNode count: 70\n"
    )
    outcome = validate(root, "3.8.0")
    assert (outcome.is_serving, outcome.restart, outcome.advice) == (True, None, None)


@pytest.mark.slow
def test_without_a_directory_no_server_is_started(ensembles, tmp_path, capsys):
    root = shutil.copytree(ensembles / "full-disk", tmp_path / "copy")
    shutil.rmtree(root / "s2")
    *_, document = run(root, capsys)
    assert (document["action"]["changes_server"], document["plan"]["doubts"][0]["kind"]) == (
        False,
        "missing directory",
    )


@pytest.mark.slow
@pytest.mark.parametrize("name", ["outage-one-wiped", "outage-full-disk"])
def test_after_a_lost_disk_no_server_is_started_without_a_search(name, ensembles, capsys):
    with mock.patch.object(explain, "build_plan", side_effect=StopSearch("time limit")):
        status, text, document = run(ensembles / name, capsys)
    assert (status, document["action"]["changes_server"]) == (4, False)
    assert document["action"]["text"].endswith("start no server yet")
    assert "the diagnosis is incomplete: time limit" in text
    assert not any(item["action"]["changes_server"] for item in document["disruptions"] if item["is_ongoing"])


@pytest.mark.slow
def test_the_only_copy_is_repaired_before_it_is_copied(ensembles, tmp_path, capsys):
    root = shutil.copytree(ensembles / "outage-one-wiped", tmp_path / "copy")
    (root / "s3/version-2/acceptedEpoch").write_text("unreadable")
    (root / "s3/version-2/currentEpoch").write_text("unreadable")
    steps = run(root, capsys)[2]["plan"]["alternative"]["steps"][1:-2]
    assert [(step["kind"], step["servers"]) for step in steps] == [
        ("move files", [3]),
        ("copy", [1, 2]),
        ("set aside", [1, 2]),
    ]


@pytest.mark.slow
def test_equal_zxids_with_different_data_leave_the_choice_to_the_operator(ensembles):
    advice = validate(ensembles / "reused-epoch-purged", "3.8.0").advice
    plan = advice.plan
    assert (advice.kind, plan.procedure, plan.unverified.kind) == (AdviceKind.CHOOSE_DATA, None, "other tree")
    majority, other = plan.inventory
    assert (majority.names, other.names, len(plan.choices)) == (("1", "2"), ("3",), 3)
    assert (other.extra.count, other.missing.count) == (30, 55)


@pytest.mark.slow
def test_a_wiped_server_that_has_run_once_is_not_started_without_the_missing_disk(
    ensembles, tmp_path, capsys
):
    root = shutil.copytree(ensembles / "outage-one-wiped", tmp_path / "copy")
    (root / "s2/version-2").mkdir(exist_ok=True)
    shutil.copy(root / "s1/version-2/snapshot.0", root / "s2/version-2")
    shutil.rmtree(root / "s3")
    *_, document = run(root, capsys)
    assert (document["action"]["changes_server"], document["plan"]["steps"]) == (False, [])
    assert [(each["kind"], each["servers"]) for each in document["plan"]["doubts"]] == [
        ("missing directory", [3])
    ]


@pytest.mark.slow
def test_logs_that_end_with_a_leader_do_not_outweigh_an_empty_disk(ensembles, tmp_path):
    """Without the lines of the failed start, the logs end at the power failure."""
    root = shutil.copytree(ensembles / "outage-one-wiped", tmp_path / "copy")
    end = (root / "s2/zookeeper.log").read_text().rpartition("\n2026-")[2][:14]
    for log in root.glob("*/zookeeper.log"):
        head, *entries = log.read_text().split("\n2026-")
        log.write_text("\n2026-".join([head, *(each for each in entries if each[:14] <= end)]) + "\n")
    outcome = validate(root)
    assert outcome.is_serving
    assert outcome.advice.plan.procedure.start_order == ((1, 3), (2,))
