"""Tests of the choices of a plan: when one is open, what its line says, and the effect of ``--keep``."""

import shutil

import pytest

import zabcheck
from tests.traces.outages import emptied, serving
from tests.traces.replica_files import Leader
from tests.traces.restart.ensembles import Server, write_ensemble, zxids
from tests.traces.restart.test_fates import LATER, TAIL, add_copy, write_parts
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck.reports.text.plan import list_plan_fields

OMITTED = {
    "a transaction of a later epoch": [Server(LATER, 2), Server(LATER, 2), Server(ALL, 1)],
    "a quorum in an idle epoch": [Server(SOME, 2), Server(SOME, 2), Server(ALL, 1)],
}


def index_choices(folder, **options):
    return {each.name: each for each in check(folder, **options).plan.choices}


def list_set_aside(choice):
    return [each.server for each in choice.steps[-1].given_up_folders if not each.is_copy]


@pytest.mark.slow
@pytest.mark.parametrize("servers", OMITTED.values(), ids=OMITTED)
def test_an_omitted_tail_has_no_pass_and_no_steps_until_it_is_given_up(servers, tmp_path):
    result = check(write_ensemble(tmp_path, servers))
    assert (result.verdict, result.plan.needs_choice, result.restart.recommended) == (
        "incomplete",
        True,
        None,
    )
    assert not any(label.startswith("Step") for label, _ in list_plan_fields(result.plan))
    assert {each.name: each.served_last for each in result.plan.choices} == {"1": True, "3": False}
    given_up = check(tmp_path, keep=1)
    assert (given_up.verdict, given_up.plan.kept, list_set_aside(given_up.plan.procedure)) == (
        "holds",
        "1",
        [3],
    )
    assert not any("restored" in each for each in given_up.assumptions)


@pytest.mark.slow
def test_a_start_that_drops_what_the_operator_keeps_does_harm(tmp_path):
    result = check(write_ensemble(tmp_path, OMITTED["a quorum in an idle epoch"]), keep="3")
    assert (result.verdict, result.plan.procedure.source) == ("violated", 3)


@pytest.mark.slow
def test_a_single_order_does_not_pass_while_a_choice_is_open(tmp_path):
    write_ensemble(tmp_path, OMITTED["a quorum in an idle epoch"])
    assert check(tmp_path, first="1,2").verdict == "incomplete"
    kept = check(tmp_path, first="1,2", keep=1)
    assert (kept.verdict, kept.plan.procedure.start_order) == ("holds", ((1, 2), (3,)))


@pytest.mark.slow
def test_a_choice_whose_steps_are_withheld_does_not_pass(tmp_path):
    write_ensemble(tmp_path, OMITTED["a quorum in an idle epoch"])
    for config in tmp_path.glob("**/zoo.cfg"):
        lines = config.read_text().splitlines(keepends=True)
        config.write_text("".join(line for line in lines if not line.startswith("dataDir")))
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", ["unknown folders"])


@pytest.mark.slow
def test_a_copy_that_a_later_epoch_omits_is_judged_like_a_disk(tmp_path):
    folder = add_copy(write_ensemble(tmp_path / "r", [Server(SOME, 2)] * 3), 2, Server(ALL, 1))
    result, kept = check(folder), check(folder, keep=1)
    assert (result.verdict, result.plan.ignored_copies) == ("incomplete", ())
    assert {each.name: len(each.loss.ranges) for each in result.plan.choices} == {
        "2:version-2.bak": 0,
        "1": 1,
    }
    assert (kept.verdict, kept.plan.ignored_copies) == ("holds", (f"{folder}/s2/version-2.bak",))
    assert check(folder, keep="2:version-2.bak").verdict == "violated"


@pytest.mark.slow
def test_a_copy_whose_transactions_the_disks_have_needs_no_choice(tmp_path):
    result = check(
        add_copy(write_ensemble(tmp_path / "r", [Server(ALL + zxids(2, 2), 2)] * 3), 2, Server(SOME, 1))
    )
    assert (result.verdict, result.plan.choices, result.plan.procedure.changes_files) == ("holds", (), False)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("servers", "name", "hint"),
    [
        (OMITTED["a quorum in an idle epoch"], "2", "the choices are 3 and 1"),
        (TAIL, "3", "omit --keep"),
        (TAIL, [1, 3], "name one"),
    ],
    ids=["wrong name", "no choice", "two names"],
)
def test_a_wrong_name_is_an_error(servers, name, hint, tmp_path):
    write_ensemble(tmp_path, servers)
    for request in (lambda: check(tmp_path, keep=name), lambda: zabcheck.validate(tmp_path, keep=name)):
        with pytest.raises(zabcheck.UsageError, match="--keep") as error:
            request()
        assert hint in error.value.hint


def write_tail(folder, *, is_purged=False):
    """Write an idle epoch 2, and on server 3 a tail that creates, changes and deletes znodes."""
    common = create_nodes(leader := Leader(), "/a", "/b")
    tail = [
        *create_nodes(leader, "/new", "/undone"),
        leader.commit(leader.delete("/undone")),
        leader.commit(leader.set_data("/a", b"x")),
        leader.commit(leader.delete("/b")),
    ]
    write_parts(folder, leader, (0, common), (0, common))
    leader.write_snapshot(folder / "s3", tail[2] if is_purged else 0)
    leader.write_log(folder / "s3", tail[3:] if is_purged else common + tail)
    for sid, epoch in {1: 2, 2: 2, 3: 1}.items():
        for name in ("acceptedEpoch", "currentEpoch"):
            (folder / f"s{sid}/version-2" / name).write_text(str(epoch))
    return folder


@pytest.mark.slow
def test_a_line_counts_the_client_writes_and_names_only_znodes_that_differ(tmp_path):
    choices = index_choices(write_tail(tmp_path))
    given_up = choices["1"].loss.given_up
    assert (given_up.count, given_up.is_count_exact, given_up.paths) == (5, True, ("/new", "/a", "/b"))
    assert (choices["3"].loss.brought_back, bool(choices["3"].loss.given_up)) == (given_up, False)
    assert not choices["1"].loss.brought_back


@pytest.mark.slow
def test_a_line_says_that_purged_logs_hide_writes(tmp_path):
    plan = check(write_tail(tmp_path, is_purged=True)).plan
    given_up = next(each for each in plan.choices if each.name == "1").loss.given_up
    assert (given_up.count, given_up.is_count_exact, {*given_up.paths}) == (2, False, {"/new", "/a", "/b"})
    line = dict(list_plan_fields(plan))["Keep 1"]
    assert "at least 2 client writes" in line
    assert "missing logs may hide" in line


@pytest.mark.slow
def test_a_line_does_not_attribute_undone_writes_to_the_znodes_that_it_names(tmp_path):
    assert (
        "5 client writes to /new, /a, /b and others"
        in dict(list_plan_fields(check(write_tail(tmp_path)).plan))["Keep 1"]
    )


@pytest.mark.slow
def test_the_epochs_of_two_lives_do_not_show_which_served_last(tmp_path):
    old, new = Leader(), Leader()
    write_parts(tmp_path, old, *[(0, create_nodes(old, "/a"))] * 3)
    new.zxid = 3 << 32
    (tmp_path / "s2/version-2/log.100000001").unlink()
    new.write_log(tmp_path / "s2", create_nodes(new, "/b"))
    for sid, epoch in {1: 2, 2: 3, 3: 2}.items():
        for name in ("acceptedEpoch", "currentEpoch"):
            (tmp_path / f"s{sid}/version-2" / name).write_text(str(epoch))
    assert {name: each.served_last for name, each in index_choices(tmp_path).items()} == {
        "1": False,
        "2": False,
    }


def write_reused_epoch(folder, change, *, is_reused):
    """Server 3 has stopped after a write to /q/a. The others have overwritten or deleted it, and purged their logs."""
    first = create_nodes(leader := Leader(), "/q", *(["/q/a"] if change == "set" else []))
    common = leader.zxid, dict(leader.tree)
    first.append(
        leader.commit(leader.set_data("/q/a", b"lost") if change == "set" else leader.create("/q/a"))
    )
    write_parts(folder, leader, (0,), (0,), (0, first))
    if is_reused:
        leader.zxid, leader.tree = common
        leader.commit(leader.set_data("/q/a", b"other") if change == "set" else leader.create("/q/a"))
    leader.commit(leader.set_data("/q/a", b"new") if change == "set" else leader.delete("/q/a"))
    later = create_nodes(leader, "/q/b", "/q/c")
    for home in (folder / "s1", folder / "s2"):
        (home / "version-2/snapshot.0").unlink()
        leader.write_snapshot(home, later[0])
        leader.write_log(home, later)
    return folder


@pytest.mark.slow
@pytest.mark.parametrize("is_reused", [True, False])
def test_later_zxids_of_an_epoch_do_not_show_that_a_missing_znode_was_deleted(is_reused, tmp_path):
    result = check(write_reused_epoch(tmp_path, "create", is_reused=is_reused))
    given_up = next(each for each in result.plan.choices if each.name != "3").loss.given_up
    assert (result.verdict, given_up.count, given_up.other_paths) == ("incomplete", 0, ("/q/a",))


@pytest.mark.slow
def test_an_overwritten_write_needs_a_choice_only_if_the_logs_show_a_lost_disk(tmp_path):
    result = check(write_reused_epoch(tmp_path, "set", is_reused=True))
    assert (result.verdict, result.plan.choices) == ("incomplete", ())
    for sid, log in emptied().items():
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    choices = index_choices(tmp_path)
    assert (len(choices), "3" in choices) == (2, True)


@pytest.mark.slow
def test_a_missing_znode_is_taken_for_deleted_only_in_a_copy_and_without_signs_of_damage(tmp_path):
    first = create_nodes(leader := Leader(), "/gone", "/kept")
    leader.commit(leader.delete("/gone"))
    later = create_nodes(leader, "/b", "/c")
    write_parts(tmp_path, leader, (later[0], later), (later[0], later), (0, first))
    assert index_choices(tmp_path)["1"].loss.given_up.other_paths == ("/gone",)
    (tmp_path / "s3/version-2").rename(tmp_path / "s3/version-2.bak")
    shutil.copytree(tmp_path / "s1/version-2", tmp_path / "s3/version-2")
    result = check(tmp_path)
    assert (result.verdict, result.plan.choices) == ("incomplete", ())
    for sid, log in emptied().items():
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    assert "3:version-2.bak" in index_choices(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize("change", [("set_data", "/a", b"new"), ("set_acl", "/a", 1)], ids=["set", "acl"])
def test_a_lower_zxid_with_a_later_time_is_another_history(change, tmp_path):
    first = create_nodes(leader := Leader(), "/a")
    sets = [
        leader.commit(leader.set_acl("/a", 3)),
        *(leader.commit(leader.set_data("/a", b"old")) for _ in range(4)),
    ]
    write_parts(tmp_path, leader, (0,), (0,), (sets[-1], sets[-2:]))
    leader.zxid, leader.tree, leader.time = first[-1], dict(leader.trees[first[-1]]), sets[-1] + 1000
    reused = leader.commit(getattr(leader, change[0])(*change[1:]))
    for home in ("s1", "s2"):
        leader.write_log(tmp_path / home, [*first, reused])
    choices = index_choices(tmp_path)
    assert (choices.keys(), choices["1"].served_last, bool(choices["3"].loss.given_up)) == (
        {"1", "3"},
        True,
        True,
    )


@pytest.mark.slow
@pytest.mark.parametrize("is_saved", [True, False])
def test_an_unsaved_admin_restore_withholds_the_plan(is_saved, tmp_path):
    write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    for sid, log in serving(ALL[0]).items():
        log.say(
            "ZooKeeperServer", "Restored to a new database. lastProcessedZxid=1, nodeCount=9, sessionCount=0"
        )
        if is_saved:
            log.say("FileTxnSnapLog", f"Snapshotting: {ALL[0]:#x} to /data/version-2/snapshot.{ALL[0]:x}")
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    plan = check(tmp_path).plan
    assert [each.kind for each in plan.doubts] == ([] if is_saved else ["unsaved restore"])
    assert (bool(plan.procedure), plan.choices) == (is_saved, ())


@pytest.mark.slow
def test_a_tree_that_fails_the_digests_gets_no_steps_although_no_disk_has_a_snapshot(tmp_path):
    first = create_nodes(leader := Leader(), "/a")
    leader.create("/restored")  # changes the tree without a record, as the admin command does
    later = leader.commit(leader.set_data("/restored", b"x"))
    result = check(write_parts(tmp_path, leader, *[(0, [*first, later])] * 3))
    assert (result.verdict, result.plan.procedure, result.plan.choices) == ("incomplete", None, ())


@pytest.mark.slow
def test_a_folder_of_an_earlier_life_is_a_choice_although_no_log_overlaps_it(tmp_path):
    old, new = Leader(), Leader()
    write_parts(tmp_path / "old", old, (0, create_nodes(old, "/old", "/old/a")))
    written = create_nodes(new, "/new", "/new/a", "/new/b", "/new/c")
    folder = write_parts(tmp_path / "r", new, *[(written[2], written[3:])] * 3)
    for name in folder.glob("s*/version-2"):
        for file in ("acceptedEpoch", "currentEpoch"):
            (name / file).write_text("2")
    shutil.move(tmp_path / "old/s1/version-2", folder / "s1/version-2.old")
    choices = index_choices(folder)
    assert choices.keys() == {"1", "1:version-2.old"}
    assert choices["1"].loss.paths == ("/old", "/old/a")


def write_purged_queue(folder, *, has_tail):
    """Server 3 has a job from the end of epoch 1. The others have purged the logs from before their last snapshot."""
    first = create_nodes(leader := Leader(), "/q", "/q/job")
    write_parts(folder, leader, (0,), (0,), (0, first))
    leader.start_epoch(first[-1] if has_tail else first[0])
    later = [leader.commit(leader.delete("/q/job"))] if has_tail else []
    later += [*create_nodes(leader, "/q/a", "/q/b"), leader.commit(leader.delete("/q/a"))]
    later += [leader.commit(leader.create("/q/c")), leader.commit(leader.delete("/q/c"))]
    for home in (folder / "s1", folder / "s2"):
        (home / "version-2/snapshot.0").unlink()
        leader.write_snapshot(home, later[-2])
        leader.write_log(home, later[-2:])
    return folder


@pytest.mark.slow
def test_a_tail_that_purged_logs_neither_show_nor_refute_is_a_choice_and_no_harm(tmp_path):
    result = check(write_purged_queue(tmp_path, has_tail=True))
    assert (result.verdict, result.plan.needs_choice) == ("incomplete", True)
    given_up = next(each for each in result.plan.choices if each.name != "3").loss.given_up
    assert (given_up.count, given_up.is_count_exact, given_up.other_paths) == (0, False, ("/q/job",))


@pytest.mark.slow
def test_a_tail_that_purged_logs_hide_is_a_choice_even_if_its_znodes_may_have_been_deleted(tmp_path):
    plan = check(write_purged_queue(tmp_path, has_tail=False)).plan
    assert (plan.needs_choice, {each.loss.paths for each in plan.choices}) == (True, {("/q/job",), ("/q/b",)})
