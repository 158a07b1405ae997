"""Tests of the transactions that a plan keeps or leaves to the operator's choice."""

import shutil

import pytest

from tests.compatibility.plan_client import change_files
from tests.real.diagnosis.disk import read_log
from tests.traces.disks.test_only_copies import without, write_trees
from tests.traces.outages import ServerLog
from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck import validate
from zabcheck.checks.restart import prepare_restart
from zabcheck.model_loader import load_model
from zabcheck.reports.commands.plan import serialize_plan

LATER = SOME + zxids(2, 2)
TAIL = [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)]


def add_copy(folder, sid, server, name="version-2.bak"):
    other = write_ensemble(folder.with_name("other"), [server])
    shutil.move(other / "s1/version-2", folder / f"s{sid}" / name)
    return folder


def summarize_choices(plan):
    """Return the numbers of transactions that each choice loses and revives."""
    assert (plan.procedure, plan.doubts) == (None, ())
    return [
        tuple(sum(r.count for r in part) for part in (each.loss.ranges, each.loss.revived))
        for each in plan.choices
    ]


def list_epochs(procedure):
    return {each.accepted_epoch for step in procedure.steps for each in step.operations} - {None}


@pytest.mark.slow
def test_a_tail_in_flight_is_kept(tmp_path):
    result = check(write_ensemble(tmp_path, TAIL))
    ordered, together = result.plan.procedure, result.plan.alternative
    assert (result.verdict, ordered.start_order, ordered.changes_files) == (
        "incomplete",
        ((1, 3), (2,)),
        False,
    )
    assert (together.start_order, together.source, together.loss.ranges) == (((1, 2, 3),), 3, ())


@pytest.mark.slow
def test_no_what_if_option_gives_steps_that_drop_the_tail_unasked(tmp_path):
    folder = write_ensemble(tmp_path, TAIL)
    first, down, wiped = check(folder, first="1,2"), check(folder, down=3), check(folder, wipe=3)
    assert {first.verdict, down.verdict, wiped.verdict} == {"incomplete"}
    assert (first.plan.procedure, first.plan.doubts[0].kind) == (None, "harmful order")
    assert (down.plan.procedure.source, summarize_choices(wiped.plan)) == (3, [(5, 0)])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("servers", "choices"),
    [
        ([Server(SOME, 2), Server(SOME, 1, accepted=2), Server(ALL, 1)], [(0, 5), (5, 0)]),
        ([Server(LATER, 2), Server(), Server(ALL, 1)], [(2, 5), (5, 0)]),
    ],
    ids=["not established", "lost disk"],
)
def test_the_operator_chooses_if_a_point_is_open(servers, choices, tmp_path):
    plan = check(write_ensemble(tmp_path, servers)).plan
    assert summarize_choices(plan) == choices
    assert [list_epochs(each) for each in plan.choices if each.loss.revived] == [{2}]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second", "choices"),
    [
        (Server(SOME, 2), Server(SOME, 2), [(0, 5), (5, 0)]),
        (Server(), Server(SOME, 2), [(0, 5), (5, 0)]),
        (Server(), Server(LATER, 2), [(2, 5), (5, 0)]),
        (Server(ALL, 2), Server(SOME, 2), []),
        (Server(SOME, 1), Server(SOME, 1), []),
    ],
    ids=["idle epoch", "lost disk", "epoch with writes", "on a quorum", "lagging disks"],
)
def test_an_epoch_file_does_not_show_that_the_epoch_has_a_tail(first, second, choices, tmp_path):
    """Only the logs of server 3 may have been restored, from before a TRUNC."""
    result = check(write_ensemble(tmp_path, [first, second, Server(ALL, 2)]))
    if choices:
        assert (result.verdict != "holds", summarize_choices(result.plan)) == (True, choices)
    else:
        assert (result.plan.choices, result.plan.procedure.loss.ranges) == ((), ())


@pytest.mark.slow
@pytest.mark.parametrize("end", [SOME[-1], ALL[-1]], ids=["omitted", "continued"])
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_server_log_shows_that_an_epoch_omits_the_tail_of_the_only_disk(role, end, tmp_path):
    folder, log = write_ensemble(tmp_path, [Server(), Server(), Server(ALL, 2)]), ServerLog(3)
    if role == "leader":
        log.start(end)
        log.lead(2)
    else:
        log.start(ALL[-1] + 1)
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", f"Truncating log to get in sync with the leader {end:#x}")
    (folder / "s3/zookeeper.log").write_text("".join(log.lines))
    plan = check(folder).plan
    is_omitted = end == SOME[-1]
    assert (plan.needs_choice, plan.procedure is None, plan.doubts) == (is_omitted, is_omitted, ())


@pytest.mark.slow
def test_a_probe_shows_a_later_epoch_that_no_disk_has(tmp_path):
    folder = write_ensemble(tmp_path, TAIL)
    probe = "# srvr at 2026-01-01 12:00:00 +0000\nZookeeper version: 3.8.0\nZxid: 0x400000000\nMode: leader\n"
    (folder / "s1/srvr-before.txt").write_text(probe)
    (folder / "s1/srvr.txt").write_text("# srvr at 2026-01-02 12:00:00 +0000\n# failed: Connection refused\n")
    plan = check(folder).plan
    assert (summarize_choices(plan), [*map(list_epochs, plan.choices)]) == ([(0, 5), (5, 0)], [{4}, {4}])


@pytest.mark.slow
def test_a_copy_that_is_ahead_is_the_first_choice_and_its_epoch_is_not_reused(tmp_path):
    plan = check(add_copy(write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3), 2, Server(LATER, 2))).plan
    assert summarize_choices(plan) == [(0, 0), (2, 0)]
    assert (plan.choices[0].folder, list_epochs(plan.choices[1])) == (f"{tmp_path}/r/s2/version-2.bak", {2})


@pytest.mark.slow
def test_an_unfinished_sibling_is_no_source(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)])
    result = check(add_copy(folder, 2, Server(ALL, 1), "version-2.new-z01234"))
    assert (result.plan.procedure.changes_files, "*.new-z*" in result.restart.notes[0]) == (False, True)


@pytest.mark.slow
def test_an_unfinished_sibling_whose_source_is_lost_prevents_a_plan(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3)
    sibling = add_copy(folder, 2, Server(ALL, 1), "version-2.new-z01234") / "s2/version-2.new-z01234"
    result = check(folder)
    doubts = [(each.kind, each.detail) for each in result.plan.doubts]
    assert (result.verdict, result.plan.procedures, doubts) == (
        "incomplete",
        (),
        [("unread data", str(sibling))],
    )
    assert validate(folder).status == "inconclusive"
    sibling.rename(sibling.with_name("version-2.found"))
    assert summarize_choices(check(folder).plan) == [(0, 0), (5, 0)]


@pytest.mark.slow
@pytest.mark.parametrize(("release", "counts"), [("3.8.0", (11, 8)), ("3.4.14", (10, 7))])
def test_the_lowest_node_count_omits_what_can_expire(release, counts, tmp_path):
    leader = Leader(has_digests=False)
    create_nodes(leader, "/a")
    for path in ("/emptied", "/lasting"):
        leader.commit(leader.create(path, kind="container"))
        leader.commit(leader.create(f"{path}/e", session=7))
    written = [*create_nodes(leader, "/lasting/p"), leader.commit(leader.set_data("/a", b"x"))]
    for home in write_ensemble(tmp_path, [Server()] * 3).iterdir():
        leader.write_snapshot(home, written[0])
        leader.write_log(home, written)
    step = check(tmp_path, release=release).plan.procedure.steps[-1]
    assert (step.znode_count, step.min_znode_count) == counts


@pytest.mark.slow
def test_the_epoch_files_of_a_copy_count(tmp_path):
    plan = check(add_copy(write_ensemble(tmp_path / "r", TAIL), 2, Server(SOME, 5))).plan
    assert (summarize_choices(plan), [*map(list_epochs, plan.choices)]) == ([(0, 5), (5, 0)], [{5}, {5}])


@pytest.mark.slow
def test_a_copy_shows_a_commit_and_replaces_a_wiped_disk(tmp_path):
    folder = add_copy(write_ensemble(tmp_path / "r", TAIL), 2, Server(ALL, 1))
    procedure = check(folder, wipe=3).plan.procedure
    assert (check(folder).verdict, procedure.source, procedure.loss.ranges) == ("violated", 2, ())


@pytest.mark.slow
def test_logs_that_were_moved_away_are_put_back(tmp_path):
    files = {f"log.{part[0]:x}": encode_log(part) for part in (ALL[:4], ALL[4:7], ALL[7:])}
    for home in write_ensemble(tmp_path, [Server(ALL, 1, files=files)] * 3).iterdir():
        for folder, name in zip(("moved-a", "moved-b"), [*files][1:], strict=True):
            (home / folder).mkdir()
            (home / "version-2" / name).rename(home / folder / name)
    assert summarize_choices(check(tmp_path).plan) == [(0, 0), (5, 0)]


@pytest.mark.slow
def test_a_quorum_that_was_restored_from_one_backup_names_the_tail_that_it_revives(tmp_path):
    plan = check(
        write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), Server(SOME + zxids(2, 50), 2)])
    ).plan
    assert summarize_choices(plan) == [(5, 0), (50, 5)]


@pytest.mark.slow
def test_a_copy_with_the_only_complete_tree_is_the_source(tmp_path):
    written = create_nodes(leader := Leader(has_digests=False), "/a", "/lost")
    write_trees(tmp_path, leader, written[-1], leader.tree, without(leader.tree, "/lost"), written)
    later = [leader.commit(leader.set_data("/a", b"new"))]  # its log shows where the snapshots end
    for sid in (1, 2, 3):
        leader.write_log(tmp_path / f"s{sid}", later)
    (tmp_path / "s1/version-2").rename(tmp_path / "s1/version-2.bak")
    shutil.copytree(tmp_path / "s2/version-2", tmp_path / "s1/version-2")
    result = check(tmp_path)
    assert (result.verdict, result.plan.procedure.steps[-1].znode_count) == ("incomplete", 7)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "doubt"),
    [
        ("backup.tar.xz", "unreadable input"),
        ("version-2/log.10000000a_bak", "unread data"),
        ("log.10000000a.xz", "unread data"),
    ],
)
def test_data_that_was_not_read_withholds_the_plan(name, doubt, tmp_path):
    (write_ensemble(tmp_path, [Server(ALL, 1)] * 3) / "s1" / name).write_bytes(encode_log(zxids(1, 12, 10)))
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", [doubt])


def test_the_shorter_of_two_logs_with_one_zxid_must_be_moved_first(tmp_path):
    server = Server(ALL, 1, files={"log.100000001.old": encode_log(SOME)})
    result = check(write_ensemble(tmp_path, [Server(SOME, 1), Server(SOME, 1), server]))
    [doubt] = result.plan.doubts
    assert (result.verdict, doubt.kind, doubt.detail[-4:]) == ("incomplete", "duplicate log", ".old")


@pytest.mark.slow
def test_a_log_that_continues_after_a_discarded_record_joins_a_sound_disk(tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/discarded")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/b", "/c")
    for sid in (1, 2, 3):
        leader.write_snapshot(
            home := write_ensemble(tmp_path, {sid: Server()}, format_config((1, 2, 3))) / f"s{sid}", 0
        )
        leader.write_log(home, first[: 1 + (sid == 3)])
        leader.write_log(home, second[: 1 + (sid == 3)])
    [choice] = check(tmp_path).plan.choices
    assert (choice.loss.paths, choice.steps[-1].znode_count) == (("/discarded",), 8)


@pytest.mark.slow
def test_the_logs_of_two_disks_are_joined_where_they_overlap(tmp_path):
    purged = Server(ALL, 1, logged=ALL[2:], files={"snapshot.0": None})
    folder = write_ensemble(
        tmp_path, [Server(SOME, 1), Server(SOME, 1), purged], format_config((1, 2, 3)).replace("/data", ".")
    )
    homes = {sid: folder / f"s{sid}" for sid in (1, 2, 3)}
    for step in serialize_plan(check(folder).plan)["steps"]:
        change_files(step, homes)
    logs = sorted(homes[3].glob("version-2/log.*"))
    assert [record.zxid for log in logs for record in read_log(log.read_bytes())] == ALL


@pytest.mark.slow
@pytest.mark.parametrize(
    ("last", "verdict", "doubts"), [(ALL, "violated", []), (SOME, "incomplete", ["later probe"])]
)
def test_a_probe_shows_a_commit(last, verdict, doubts, tmp_path):
    write_ensemble(tmp_path, [Server(SOME, 1), Server(SOME, 1), Server(last, 1)])
    (tmp_path / "s1/srvr.txt").write_text("Zookeeper version: 3.8.0\nZxid: 0x100000009\nMode: follower\n")
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == (verdict, doubts)
    assert [each.loss.after for each in result.plan.choices] == [SOME[-1]] * len(doubts)


def write_parts(folder, leader, *disks):
    """Write each disk from the zxid of its snapshot and the zxids of each of its logs."""
    write_ensemble(folder, [Server()] * 3)
    for sid, (snapshot, *logs) in enumerate(disks, 1):
        leader.write_snapshot(folder / f"s{sid}", snapshot)
        for each in logs:
            leader.write_log(folder / f"s{sid}", each)
    return folder


@pytest.mark.slow
def test_digests_show_a_gap_at_the_end_of_an_epoch(tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/b", "/c")
    leader.start_epoch(first[-1])
    second = create_nodes(leader, "/d", "/e")
    skipping = (0, first[:1], second)
    plan = check(write_parts(tmp_path / "one", leader, (0, first[:1]), (0, first, second[:1]), skipping)).plan
    assert (plan.procedure.snapshot_source, plan.procedure.steps[-1].znode_count) == (2, 10)
    result = check(write_parts(tmp_path / "all", leader, *[skipping] * 3))
    assert (result.verdict, result.plan.procedure, result.plan.choices) == ("incomplete", None, ())


@pytest.mark.slow
def test_writes_that_only_a_fuzzy_snapshot_has_are_kept_by_a_fallback(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, (0, written[:2]), (0, written[:3]), (0, written[:3]))
    leader.write_snapshot(tmp_path / "s1", written[0], leader.tree, end=written[-1])
    plan = check(tmp_path).plan
    assert (plan.doubts[0].kind, plan.choices[0].loss.after) == ("later file", written[2])
    assert plan.choices[0].steps[-1].znode_count == 9


@pytest.mark.slow
def test_snapshots_past_all_logs_leave_only_a_fallback(tmp_path):
    result = check(write_ensemble(tmp_path, [Server(ALL, 1, ALL[-1], SOME)] * 3))
    assert (result.verdict, result.plan.choices[0].loss.after) == ("incomplete", ALL[-1])


@pytest.mark.slow
def test_an_older_snapshot_that_matches_the_digests_is_a_source(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/lost", "/b", "/c")
    write_parts(tmp_path, leader, (0, written))
    leader.write_snapshot(tmp_path / "s1", written[2], without(leader.trees[written[2]], "/lost"))
    assert check(tmp_path).plan.procedure.steps[-1].znode_count == 9


@pytest.mark.slow
@pytest.mark.parametrize(
    "server",
    [
        Server(LATER, 2, logged=LATER[4:], files={"snapshot.0": None}),
        Server(ALL + LATER[4:], 2, files={"snapshot.100000004": b""}),
    ],
    ids=["no snapshot", "the snapshot hid a discarded tail"],
)
def test_a_disk_without_the_snapshot_of_its_snap_is_replaced(server, tmp_path):
    result = check(write_ensemble(tmp_path, [Server(LATER, 2), Server(LATER, 2), server]), release="3.4.14")
    [procedure] = result.plan.choices or [result.plan.procedure]
    assert (result.restart.limitations[0].kind, procedure.source, procedure.steps[1].servers) == (
        "gap",
        1,
        (3,),
    )


def test_a_corrupt_file_name_does_not_hide_the_epoch_of_its_disk(tmp_path):
    servers = [Server(SOME, 2, files={"log.7fffffff00000001": b"junk"}), Server(SOME, 1), Server(ALL, 1)]
    query = prepare_restart(
        load_model("restart"), {"recording": write_ensemble(tmp_path, servers), "release": "3.8.0"}
    )
    assert query.ensemble.found[1].possible_epoch == 2
