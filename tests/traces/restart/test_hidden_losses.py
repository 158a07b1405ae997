"""Writes that a plan or a start could drop, although no comparison of logs at a common zxid shows them."""

import lzma
import shutil

import pytest

from tests.compatibility.plan_client import change_files
from tests.traces.disks.test_only_copies import without
from tests.traces.ingest.test_stored_forms import replace_by_tar
from tests.traces.outages import serving
from tests.traces.replica_files import Leader, encode_snapshot, write_file
from tests.traces.restart.drawn.loader import Image
from tests.traces.restart.ensembles import SNAPSHOT, Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.restart.test_fates import LATER, add_copy, list_epochs, summarize_choices, write_parts
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from tests.traces.zookeeper_files import compress_with_snappy
from zabcheck import validate
from zabcheck.reports.commands.plan import serialize_plan
from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.plan import list_plan_fields
from zabcheck.traces.results.advice import AdviceKind

pytestmark = pytest.mark.slow

both = pytest.mark.parametrize("has_digests", [True, False])


def carry_out(folder):
    """Follow the plan or its first choice, and return the tree that each server then loads."""
    for path in folder.glob("*/zoo.cfg"):
        path.write_text(format_config((1, 2, 3)).replace("/data", "."))
    plan, homes = serialize_plan(check(folder).plan), {sid: folder / f"s{sid}" for sid in (1, 2, 3)}
    assert not plan["doubts"]
    for step in next(iter(plan["choices"]), plan["alternative"] or plan)["steps"]:
        change_files(step, homes)
    return [Image(home.glob("version-2/*")).tree for home in homes.values()]


def separate_logs(folder, log_dir="/logs"):
    """Give each server the folders data and logs."""
    for home in folder.glob("s?"):
        (home / "zoo.cfg").write_text(f"{format_config((1, 2, 3))}\ndataLogDir={log_dir}\n")
        (home / "data").mkdir()
        (home / "logs/version-2").mkdir(parents=True)
        shutil.move(next(home.glob("version-2/log.*")), home / "logs/version-2")
        for moved in ("version-2", "myid"):
            shutil.move(home / moved, home / "data")


def get_data(leader):
    return {path: node.data for path, node in leader.tree.items()}


def probe(folder, zxid, name="srvr.txt", **modes):
    day = 2 if name == "srvr.txt" else 1
    for home, mode in modes.items():
        answer = (
            f"Zookeeper version: 3.8.0\nZxid: {zxid:#x}\nMode: {mode}"
            if mode
            else "# failed: Connection refused"
        )
        (folder / home / name).write_text(f"# srvr at 2026-01-0{day} 12:00:00 +0000\n{answer}\n")


@both
@pytest.mark.parametrize("is_create_logged", [True, False])
def test_a_znode_that_all_trees_have_lost_returns_from_an_older_snapshot(
    is_create_logged, has_digests, tmp_path
):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/lost", "/a")
    second = create_nodes(leader, "/b", "/c")
    write_parts(tmp_path, leader, (0, first, second) if is_create_logged else (first[-1], second))
    expected, tree = get_data(leader), without(leader.tree, "/lost")
    leader.tree = leader.trees[second[-1]] = tree
    later = create_nodes(leader, "/d")
    for sid in (1, 2, 3):
        leader.write_snapshot(tmp_path / f"s{sid}", second[-1])
        leader.write_log(tmp_path / f"s{sid}", later)
    result = check(tmp_path)
    assert result.verdict == "incomplete"
    assert [each.loss.extra_paths for each in result.plan.choices] == [("/lost",)] * (not is_create_logged)
    assert carry_out(tmp_path) == [expected | {"/d": b"data"}] * 3


@both
@pytest.mark.parametrize("fate", ["lost", "deleted", "superseded"])
def test_a_create_before_the_oldest_snapshot_must_be_in_the_tree(fate, has_digests, tmp_path):
    create_nodes(leader := Leader(has_digests=has_digests), "/purged")
    first = create_nodes(leader, "/a", "/lost")
    leader.start_epoch(first[0 if fate == "superseded" else 1])
    second = [leader.commit(leader.delete("/lost"))] if fate == "deleted" else []
    if fate == "lost":
        second = [leader.commit(leader.set_data("/a", b"new"))]
        leader.tree = without(leader.tree, "/lost")
    second += create_nodes(leader, "/b", "/c")
    others = first[:1] if fate == "superseded" else first
    write_parts(tmp_path, leader, *[(second[-2], each, second) for each in (first, others, others)])
    if fate == "lost":
        assert check(tmp_path).verdict == "incomplete"
        assert [(each.kind, each.detail) for each in check(tmp_path).plan.doubts] == [
            ("lost create", "/lost")
        ]
        for log in tmp_path.glob(f"*/version-2/log.{first[0]:x}"):
            log.unlink()
    kinds = [each.kind for each in check(tmp_path).restart.limitations]
    assert kinds == (["omitted by an epoch"] if fate == "superseded" else [])


@both
def test_a_gap_that_all_disks_share_is_no_pass(has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c")
    leader.start_epoch(first[-1])
    second = create_nodes(leader, "/d", "/e")
    for name, logged in (("whole", first), ("gap", first[:1])):
        write_parts(tmp_path / name, leader, *[(0, logged, second)] * 3)
    assert (check(tmp_path / "whole").verdict, check(tmp_path / "gap").verdict) == ("holds", "incomplete")
    for name in ("whole", "gap"):
        probe(tmp_path / name, second[-1], s1="leader", s2="follower", s3="follower")
    outcome = validate(tmp_path / "gap")
    assert (validate(tmp_path / "whole").status, outcome.status) == ("healthy", "inconclusive")
    assert [each.resumes_at for each in outcome.recoveries] == second[:1] * 3


def write_lost_znode(folder, has_digests, *, is_purged):
    """All servers have lost /lost and a write to /a, and have gone on. Return the files of a disk from before that."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/lost")
    stale = {"/a": leader.tree["/a"]}
    first += [leader.commit(leader.set_data("/a", b"new")), *create_nodes(leader, "/b")]
    old = folder.with_name("old")
    leader.write_snapshot(old, first[-2])
    leader.write_log(old, first[-1:])
    leader.tree = leader.trees[first[-1]] = without(leader.tree, "/lost") | stale
    later = [] if is_purged else create_nodes(leader, "/c")
    leader.start_epoch((first + later)[-1])
    second = [*create_nodes(leader, "/d", "/gone"), leader.commit(leader.delete("/gone"))]
    write_parts(folder, leader, *[(second[-1], first[-1:] + later, second)] * 3)
    return old / "version-2"


@both
@pytest.mark.parametrize("place", ["version-2", "version-2.bak"])
@pytest.mark.parametrize("is_purged", [False, True])
def test_a_znode_that_only_an_older_disk_or_copy_has_needs_a_choice(place, is_purged, has_digests, tmp_path):
    old = write_lost_znode(folder := tmp_path / "r", has_digests, is_purged=is_purged)
    shutil.rmtree(target := folder / "s2" / place, ignore_errors=True)
    old.rename(target)
    result = check(folder)
    assert (result.verdict == "holds", result.plan.procedure) == (False, None)
    assert any("/lost" in each.loss.paths + each.loss.extra_paths for each in result.plan.choices)


def test_an_older_snapshot_of_a_damaged_tree_is_compared_with_the_other_logs(tmp_path):
    """Servers 1 and 3 skipped the create of /lost, which server 2 has logged. That one has lost its snapshots."""
    first = create_nodes(leader := Leader(), "/a", "/lost", "/b")
    leader.tree = leader.trees[first[-1]] = without(leader.tree, "/lost")
    later = create_nodes(leader, "/c", "/d")
    skipping = (later[-1], [first[0], first[-1], *later])
    write_parts(tmp_path, leader, skipping, (0, first), skipping)
    (tmp_path / "s2/version-2/snapshot.0").unlink()
    leader.write_snapshot(tmp_path / "s1", first[-1])
    plan = check(tmp_path).plan
    assert plan.procedure is None
    assert any("/lost" in each.loss.paths for each in plan.choices)


def test_no_history_served_last_if_only_a_probe_shows_the_last_epoch(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/tail")
    write_parts(tmp_path, leader, (0, written[:2]), (0, written[:2]), (0, written))
    probe(tmp_path, 0x400000000, "srvr-before.txt", s1="leader")
    probe(tmp_path, 0, s1=None)
    assert [each.served_last for each in check(tmp_path).plan.choices] == [False, False]


def write_superseded_tail(folder, has_digests, parent):
    """Server 3 has lost its snapshots. That of a SNAP had superseded its record of /discarded."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/q", "/a", "/discarded")
    leader.start_epoch(first[1])
    second = create_nodes(leader, f"{parent}/b", f"{parent}/c")
    write_parts(folder, leader, (0, first[:1]), (0, first[:1]), (0, first, second))
    (folder / "s3/version-2/snapshot.0").unlink()


@both
@pytest.mark.parametrize("parent", ["", "/q"])
def test_the_order_of_logs_without_a_snapshot_revives_no_write_unasked(parent, has_digests, tmp_path):
    """Under /q, no version shows that the later epoch omits the create, and without digests nothing does."""
    write_superseded_tail(tmp_path, has_digests, parent)
    plan = check(tmp_path).plan
    assert plan.procedure is None
    longest = max(plan.choices, key=lambda each: each.steps[-1].znode_count)
    is_joined = longest.loss.after is None
    assert is_joined == (parent == "/q" and not has_digests)
    assert not longest.loss.brought_back.is_count_exact


@pytest.mark.parametrize(("parent", "has_digests"), [("", True), ("", False), ("/q", True)])
def test_a_disk_that_lost_only_the_snapshot_of_a_snap_revives_no_write_unasked(parent, has_digests, tmp_path):
    write_superseded_tail(tmp_path, has_digests, parent)
    shutil.copy(tmp_path / "s1/version-2/snapshot.0", tmp_path / "s3/version-2")
    result = check(tmp_path)
    assert (result.verdict == "holds", result.plan.procedure) == (False, None)
    assert all(each.loss.revived or each.loss.ranges for each in result.plan.choices)


@both
@pytest.mark.parametrize("write", ["create", "set"])
def test_logs_that_began_from_an_older_tree_are_not_appended_to_a_disk(write, has_digests, tmp_path):
    """The servers ran without their log volume for a while, and the logs of that time were kept."""
    (created,) = create_nodes(leader := Leader(has_digests=has_digests), "/a")
    later = create_nodes(leader, "/b") if write == "create" else [leader.commit(leader.delete("/a"))]
    folder = write_parts(tmp_path / "r", leader, *[(created, later)] * 3)
    leader.start_epoch(created)
    interim = leader.commit(leader.create("/b") if write == "create" else leader.set_data("/a", b"new"))
    leader.write_log(folder / "s1/interim", [interim])
    plan = check(folder).plan
    assert plan.procedure is None
    assert all(each.loss.ranges or each.loss.after for each in plan.choices)


def test_the_commits_of_the_only_disk_do_not_vouch_for_its_last_proposal(tmp_path):
    """The other servers have served a later epoch, and have then lost their disks."""
    leader, session = Leader(), 0x100000000000007
    written = [
        leader.commit((-10, (30_000).to_bytes(4)), session),
        leader.commit(leader.create("/a"), session),
    ]
    write_parts(tmp_path, leader, (0,), (0,), (0, [*written, *create_nodes(leader, "/orphan")]))
    for sid in (1, 2):
        shutil.rmtree(tmp_path / f"s{sid}/version-2")
    probe(tmp_path, 0x200000000, "srvr-before.txt", s1="leader")
    probe(tmp_path, 0, s1=None)
    plan = check(tmp_path).plan
    assert plan.procedure is None
    assert [(bool(each.loss.revived), each.loss.brought_back.is_count_exact) for each in plan.choices] == [
        (True, False)
    ]


@both
def test_equal_logs_are_not_healthy_if_a_snapshot_is_ahead_of_them(has_digests, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/unlogged")
    write_parts(tmp_path, leader, *[(0, written[:2])] * 3)
    leader.write_snapshot(tmp_path / "s1", written[1], leader.tree, end=written[2])
    assert validate(tmp_path).status == "inconclusive"


@pytest.mark.parametrize("new_folder", ["ssd/txlog", "ssd/txlog/version-2", None])
def test_a_former_log_dir_with_the_same_name_is_not_taken_for_the_disk(new_folder, tmp_path):
    config = format_config((1, 2, 3), extra="dataLogDir=/ssd/txlog\n")
    for home in write_ensemble(tmp_path, [Server(ALL, 1)] * 3, config).iterdir():
        (logs := home / "txlog/version-2").mkdir(parents=True)
        for log in home.glob("version-2/log.*"):
            log.rename(logs / log.name)
        if new_folder:
            (home / new_folder).mkdir(parents=True)
    result = check(tmp_path)
    expected = {"unread folder"} if new_folder else set()
    assert (result.verdict, {each.kind for each in result.plan.doubts}) == ("incomplete", expected)


def test_a_snapshot_with_an_acl_that_no_log_has_is_not_replaced_unasked(tmp_path):
    """Server 3 has lost its last log. Without a digest, nothing shows that its snapshot is fuzzy."""
    written = create_nodes(leader := Leader(has_digests=False), "/a", "/b")
    written += [leader.commit(leader.set_acl(path, 1)) for path in ("/b", "/a")]
    write_parts(tmp_path, leader, (0, written[:3]), (0, written[:3]), (0, written[:2]))
    leader.write_snapshot(tmp_path / "s3", written[1], leader.tree)
    plan = check(tmp_path).plan
    assert plan.procedure is None
    assert any("/a" in each.loss.paths for each in plan.choices)


@both
@pytest.mark.parametrize(("fuzzy", "lag"), [((3,), 0), ((3,), 1), ((2, 3), 1), ((1, 2, 3), 0)])
def test_a_delete_that_only_a_fuzzy_snapshot_has_is_not_undone_unasked(lag, fuzzy, has_digests, tmp_path):
    """The servers have lost their last logs. A snapshot had the parent before the delete changed its pzxid."""
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/a/deleted", "/b", "/c")
    tree, end = without(leader.tree, "/a/deleted"), leader.commit(leader.delete("/a/deleted"))
    own = written[: len(written) - lag]
    write_parts(tmp_path, leader, *((0, own if sid in fuzzy else written) for sid in (1, 2, 3)))
    for sid in fuzzy:
        leader.write_snapshot(tmp_path / f"s{sid}", own[-1], tree, end)
    plan = check(tmp_path).plan
    (choice,) = plan.choices
    if has_digests:
        assert ([each.kind for each in plan.doubts], choice.loss.after) == (["later file"], written[-1])
    else:
        assert (plan.needs_choice, choice.loss.extra_paths) == (True, ("/a/deleted",))


@pytest.mark.parametrize(
    ("log_dir", "verdict"),
    [
        ("/logs", "holds"),
        ("/new/logs", "incomplete"),
        ("/data/logs", "incomplete"),
        ("/ssd", "incomplete"),
        ('"/logs"', "incomplete"),
        ("/logs/version-2", "incomplete"),
    ],
)
def test_no_plan_counts_on_logs_to_which_the_zoo_cfg_may_not_lead(log_dir, verdict, tmp_path):
    """A recording with /data and /new/logs side by side may be right, but so may one from before a change."""
    separate_logs(write_ensemble(tmp_path, [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1)]), log_dir)
    result, is_confirmed = check(tmp_path), log_dir == "/logs"
    assert result.verdict == verdict
    if result.plan.procedure:
        first_step = dict(list_plan_fields(result.plan))["Step 1"]
        assert ("not the supplied files" in first_step) != is_confirmed


@pytest.mark.parametrize(("log_dir", "verdict"), [("logs", "holds"), ("new/logs", "incomplete")])
def test_a_copy_of_the_parent_of_both_folders_shows_a_changed_log_dir(log_dir, verdict, tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3))
    for home in tmp_path.glob("s?"):
        paths = f"dataDir=/{home.name}/data\ndataLogDir=/{home.name}/{log_dir}"
        (home / "zoo.cfg").write_text(f"{format_config((1, 2, 3))}\n{paths}\n")
    assert check(tmp_path).verdict == verdict


@pytest.mark.parametrize(
    ("data", "logs", "is_nested"),
    [
        ("/data", "/data/version-2", True),
        ("/data", "/data/version-2/logs/", True),
        ("/logs/version-2/data", "/logs", True),
        ("./data", "/opt/zk/logs/../data/version-2", True),
        ("/data", "/data/logs", False),
        ("/data/version-2", "/data/version-2", False),
        ("/data/version-2", "/logs/version-2", False),
    ],
)
def test_no_step_renames_a_folder_that_contains_the_other_one(data, logs, is_nested, tmp_path):
    write_ensemble(tmp_path, [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)])
    for path in tmp_path.glob("*/zoo.cfg"):
        path.write_text(f"{format_config((1, 2, 3))}\ndataDir={data}\ndataLogDir={logs}\n")
    next(tmp_path.glob("s3/version-2/snapshot.*")).unlink()
    plan = check(tmp_path).plan
    assert [(each.kind, each.servers) for each in plan.doubts] == [("nested folders", (1, 2, 3))] * is_nested
    assert (plan.procedure is None, plan.choices) == (is_nested, ())


def test_logs_below_the_snapshots_are_part_of_the_disk_if_the_zoo_cfg_says_so(tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3), "/data/version-2")
    for home in tmp_path.glob("s?"):
        shutil.move(home / "logs/version-2", home / "data/version-2")
    result = check(tmp_path)
    assert result.verdict == "holds"


@pytest.mark.parametrize("name", ["data/version-2", "logs/version-2", "logs"])
@pytest.mark.parametrize("packed", [(2,), (1, 2, 3)])
def test_no_plan_counts_on_an_archive_that_the_server_may_have_too(packed, name, tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1)]))
    assert check(tmp_path).verdict == "holds"
    for sid in packed:
        replace_by_tar(tmp_path / f"s{sid}" / name)
    result, is_alike = check(tmp_path), len(packed) == 3
    assert [(each.kind, each.servers) for each in result.restart.limitations] == (
        [] if is_alike else [("archived disk", packed)]
    )
    assert result.verdict == ("holds" if is_alike else "incomplete")
    assert (
        f"on {format_servers(packed)}, unpack any version-2" in dict(list_plan_fields(result.plan))["Step 1"]
    )


def test_each_disk_has_lost_another_log(tmp_path):
    leader = Leader()
    logs = [[zxid] for zxid in create_nodes(leader, "/a", "/b", "/c", "/d")]
    write_parts(tmp_path, leader, (0, logs[0]), (0, logs[1], logs[3]), (0, logs[2], logs[3]))
    assert carry_out(tmp_path) == [get_data(leader)] * 3


@both
@pytest.mark.parametrize("has_discarded", [True, False])
def test_a_disk_that_skips_an_epoch_is_not_copied_over_purged_ones(has_discarded, has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/discarded")
    leader.start_epoch(first[0])
    leader.start_epoch(leader.commit(leader.set_data("/a", b"acknowledged")))
    third = [leader.commit((-1, bytes(4))) for _ in range(2)]
    write_parts(tmp_path, leader, *[(third[0], third)] * 2, (0, first[: 1 + has_discarded], third))
    assert carry_out(tmp_path) == [get_data(leader)] * 3


def test_two_histories_whose_logs_are_adjacent_are_not_joined(tmp_path):
    one, other = leaders = Leader(), Leader()
    for leader, path in zip(leaders, ("/a", "/b"), strict=True):
        first = [*create_nodes(leader, "/a", "/b"), leader.commit(leader.set_data(path, b"own"))]
    later = create_nodes(one, "/c")
    write_parts(tmp_path, one, *[(first[-1], later)] * 2)
    other.write_snapshot(tmp_path / "s3", 0)
    other.write_log(tmp_path / "s3", first)
    plan = check(tmp_path).plan
    assert (plan.procedure, [each.snapshot_source for each in plan.choices]) == (None, [None, None])


CHANGES = {"create": ("create", "/p/old"), "data": ("set_data", "/p", b"old")}


def write_unlinked(folder, change, *, is_kept):
    """Server 3 has stopped after a write. The others have purged their logs of that epoch."""
    first = create_nodes(leader := Leader(), "/p", "/q")
    first.append(leader.commit(getattr(leader, change[0])(*change[1:])))
    leader.start_epoch(first[-1] if is_kept else first[-2])
    if is_kept and change[0] == "create":
        leader.commit(leader.delete(change[1]))
    later = create_nodes(leader, "/p/new", "/r", "/s")
    write_parts(folder, leader, *[(later[1], later[1:])] * 2, (0, first))
    return later[-1]


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_the_trees_show_a_write_that_the_others_lack_if_no_log_links_them(change, tmp_path):
    for name in ("kept", "omitted"):
        last = write_unlinked(tmp_path / name, change, is_kept=name == "kept")
    kept, omitted = check(tmp_path / "kept"), check(tmp_path / "omitted")
    # The later delete has removed all evidence that the others had the create.
    is_confirmed = change[0] != "create"
    assert (kept.verdict, omitted.verdict) == ("incomplete", "incomplete")
    assert [each.loss.is_other_history for each in kept.plan.choices] == ([] if is_confirmed else [False] * 2)
    assert (omitted.plan.choices[0].source, omitted.plan.choices[0].loss.paths) == (1, change[1:2])
    for name in ("kept", "omitted"):
        probe(tmp_path / name, last, s1="leader", s2="follower", s3=None)
    outcome = validate(tmp_path / "omitted")
    assert (validate(tmp_path / "kept").status, outcome.status) == ("healthy", "inconclusive")
    assert (outcome.advice.kind, outcome.advice.peers) == (AdviceKind.COMPARE_BEFORE_START, (3,))


def test_such_a_copy_is_a_choice(tmp_path):
    write_unlinked(tmp_path, CHANGES["create"], is_kept=False)
    copy = (tmp_path / "s3/version-2").rename(tmp_path / "s3/version-2.bak")
    shutil.copytree(tmp_path / "s1/version-2", tmp_path / "s3/version-2")
    choices = {each.name: each.ignored_copies for each in check(tmp_path).plan.choices}
    assert choices == {"1": (str(copy),), "3:version-2.bak": ()}


@pytest.mark.parametrize("place", ["disk", "copy"])
def test_records_after_a_wrong_checksum_leave_only_a_fallback(place, tmp_path):
    damaged = Server(ALL, 1, files={"log.100000001": (log := bytearray(encode_log(ALL)))})
    log[log.index(SOME[1].to_bytes(8)) + 9] ^= 1
    folder = write_ensemble(
        tmp_path / "r", [Server(SOME, 1)] * 2 + [damaged if place == "disk" else Server(SOME, 1)]
    )
    result = check(add_copy(folder, 3, damaged) if place == "copy" else folder)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", ["later file"])
    assert [each.loss.after for each in result.plan.choices] == SOME[-1:]


@pytest.mark.parametrize(
    ("name", "content", "doubt"),
    [
        ("lost+found/#1234", encode_log(zxids(1, 12, 10)), "unread data"),
        ("zk.snap", SNAPSHOT, "unread data"),
        ("zk.snap", compress_with_snappy(SNAPSHOT), "unread data"),
        ("version-2.bak/snapshot.10000000c", SNAPSHOT[:-9], "later file"),
    ],
    ids=["log", "snapshot", "snappy snapshot", "cut snapshot"],
)
def test_a_file_that_may_have_later_data_is_no_pass(name, content, doubt, tmp_path, monkeypatch):
    folder = add_copy(write_ensemble(tmp_path / "r", [Server(ALL, 1)] * 3), 1, Server(SOME, 1))
    (folder / "s1" / name).parent.mkdir(exist_ok=True)
    (folder / "s1" / name).write_bytes(content)
    monkeypatch.chdir(folder)
    for result in map(check, (folder, ".")):
        assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", [doubt])


@pytest.mark.parametrize(
    ("evidence", "status"),
    [
        (None, "healthy"),
        ("follower", "data loss"),
        ("read-only", "healthy"),
        (2, "data loss"),
        (3, "healthy"),
    ],
)
def test_an_earlier_probe_or_a_copy_shows_that_an_omitted_tail_was_committed(evidence, status, tmp_path):
    """The tail is on server 3, so its own copy adds no acknowledgment."""
    files = {"log.100000001": encode_log(LATER), "log.200000001": None}
    folder = write_ensemble(tmp_path / "r", [Server(LATER, 2, files=files)] * 2 + [Server(ALL, 1)])
    probe(folder, LATER[-1], s1="leader", s2="follower", s3=None)
    if isinstance(evidence, str):
        probe(folder, ALL[-1], "srvr-before.txt", s3=evidence)
    elif evidence:
        add_copy(folder, evidence, Server(ALL, 1))
    outcome = validate(folder)
    assert (outcome.status, outcome.advice.changes_server) == (status, status == "healthy")


def test_a_tree_with_superseded_records_is_not_the_one_that_served_last(tmp_path):
    """Server 3 has lost the snapshot of a SNAP that discarded /b. The others were restored to epoch 1."""
    first = create_nodes(leader := Leader(has_digests=False), "/a", "/b", "/c")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/d", "/e")
    plan = check(write_parts(tmp_path, leader, (0, first), (0, first), (0, first[:2], second))).plan
    assert {(each.source, each.served_last) for each in plan.choices} == {(1, False), (3, False)}


@pytest.mark.parametrize("skips_epoch_end", [True, False])
@pytest.mark.parametrize(
    ("stopped_at", "gapped", "is_reset"), [(1, 2, True), (1, 3, True), (3, 3, False), (1, None, False)]
)
def test_no_server_starts_behind_a_gap_in_the_logs_of_a_serving_one(
    stopped_at, gapped, is_reset, skips_epoch_end, tmp_path
):
    """A SNAP has delivered /c and /d, which a DIFF from those logs would skip."""
    first = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    if skips_epoch_end:
        leader.start_epoch(first[-1])
    later = create_nodes(leader, "/e", "/f")
    serving_disks = [(first[-1], first[:2] if sid == gapped else first, later) for sid in (2, 3)]
    write_parts(tmp_path, leader, (0, first[: stopped_at + 1]), *serving_disks)
    probe(tmp_path, later[-1], s1=None, s2="follower", s3="leader")
    advice = validate(tmp_path).advice
    assert (advice.kind, advice.server) == (
        (AdviceKind.RESYNC_FROM_LEADER, 1) if is_reset else (AdviceKind.START_PEER, None)
    )


@pytest.mark.parametrize(("setting", "is_copied"), [("", False), ("observerMasterPort=2191\n", True)])
def test_a_lagging_observer_of_a_follower_gets_a_copy(setting, is_copied, tmp_path):
    servers = [*[Server(ALL, 1)] * 3, Server(SOME, 1)]
    result = check(write_ensemble(tmp_path, servers, format_config((1, 2, 3, 4), [4], extra=setting)))
    copies = [step.servers for step in result.plan.procedure.steps if step.kind == "copy"]
    assert (result.verdict, copies) == (("incomplete", [(4,)]) if is_copied else ("holds", []))


def test_disks_on_which_a_plain_start_does_harm_are_not_healthy(tmp_path):
    """The logs of servers 2 and 3 have a gap, which a DIFF to server 1 would skip."""
    leader = Leader()
    first, middle, last = (create_nodes(leader, f"/{name}1", f"/{name}2") for name in "abc")
    for name, logs, status in (("whole", [first, middle], "healthy"), ("gap", [first], "inconclusive")):
        outcome = validate(write_parts(tmp_path / name, leader, (0, first), *[(middle[-1], *logs, last)] * 2))
        assert (outcome.status, outcome.restart.is_harmful) == (status, name == "gap")


def test_logs_that_no_server_reads_are_not_healthy(tmp_path):
    separate_logs(write_ensemble(tmp_path, [Server(ALL, 1)] * 3))
    for sid, log in serving().items():
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    assert validate(tmp_path).status == "healthy"
    for log in list(tmp_path.glob("*/logs/version-2/log.*")):
        shutil.move(log, log.parent.parent)
        log.parent.rmdir()
    outcome = validate(tmp_path)
    assert (outcome.status, {each.kind for each in outcome.plan.doubts}) == (
        "inconclusive",
        {"unread folder"},
    )


def test_a_plan_does_not_claim_to_keep_a_commit_that_a_snap_has_superseded(tmp_path):
    later = SOME + zxids(2, 4)
    whole = Server(later, 2, files={"log.100000001": encode_log(later), "log.200000001": None})
    write_ensemble(tmp_path, [whole, whole, Server(later, 2, later[-2], ALL + later[-1:])])
    plan = check(tmp_path).plan
    assert (plan.has_earlier_loss, plan.unloaded_records) == (False, (3,))
    fields = dict(list_plan_fields(plan))
    assert ("logs of server 3" in fields["Not used"], "can load" in fields["Plan"]) == (True, True)
    probe(tmp_path, ALL[-1], "srvr-before.txt", s3="leader")
    probe(tmp_path, 0, s1=None, s2=None, s3=None)
    fields = dict(list_plan_fields(check(tmp_path).plan))
    assert ("lost earlier" in fields["Not used"], "can load" in fields["Plan"]) == (True, True)
    assert validate(tmp_path).is_plan_deferred


@both
def test_a_fuzzy_snapshot_that_bridges_a_lost_log_leaves_only_a_fallback(has_digests, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), *(f"/n{number}" for number in range(8)))
    write_parts(tmp_path, leader, (0, written[:2]), (0, written[:2]), (0, written[:2], written[4:]))
    leader.write_snapshot(tmp_path / "s3", written[1], leader.trees[written[3]], end=written[3])
    plan = check(tmp_path).plan
    assert ([each.kind for each in plan.doubts], plan.choices[0].loss.after) == (["later file"], written[1])
    leader.write_log(tmp_path / "s1/found", written[2:4])
    assert carry_out(tmp_path) == [get_data(leader)] * 3


@both
@pytest.mark.parametrize("size", [1, 3])
def test_a_snapshot_that_is_ahead_of_all_logs_may_have_half_of_a_write(size, has_digests, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c", "/d")
    for home in write_ensemble(
        tmp_path, [Server()] * size, None if size > 1 else "dataDir=/data\n"
    ).iterdir():
        leader.write_snapshot(home, 0)
        leader.write_log(home, written[:2])
    leader.write_snapshot(tmp_path / "s1", written[1], leader.tree, end=written[-1])
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", ["later file"])
    assert [(each.loss.after, each.steps[-1].znode_count) for each in result.plan.choices] == [
        (written[1], 9)
    ]


@both
def test_a_backup_fills_a_shared_gap_if_a_digest_confirms_that(has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c")
    leader.start_epoch(first[-1])
    write_parts(tmp_path, leader, *[(0, first[:1], create_nodes(leader, "/d", "/e"))] * 3)
    leader.write_snapshot(tmp_path / "s1/backup", 0)
    leader.write_log(tmp_path / "s1/backup", first)
    if has_digests:
        assert carry_out(tmp_path) == [get_data(leader)] * 3
    else:  # the end of the backup may have been discarded
        assert "unseen commits" in [each.kind for each in check(tmp_path).plan.doubts]


@both
def test_one_disk_does_not_prove_that_the_records_before_its_lost_snap_were_kept(has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/discarded")
    leader.start_epoch(first[0])
    second = create_nodes(leader, "/b", "/c", "/d")
    plan = check(write_parts(tmp_path, leader, *[(second[1], second)] * 2, (0, first, second))).plan
    sources = [each.source for each in plan.choices or [plan.procedure]]
    assert sources[0] == 1 if has_digests else sources == [3, 1]


def test_the_logs_of_a_quorum_show_a_gap_that_no_version_does(tmp_path):
    first = create_nodes(leader := Leader(has_digests=False), "/a")
    leader.start_epoch(lost := leader.commit(leader.set_data("/a", b"acknowledged")))
    second = create_nodes(leader, "/b", "/c")
    write_parts(tmp_path, leader, (0, first, [lost], second[:1]), (0, first, [lost]), (0, first, second))
    assert carry_out(tmp_path) == [get_data(leader)] * 3


@pytest.mark.parametrize("written", [zxids(3, 4), []], ids=["busy", "idle"])
def test_no_diff_comes_from_a_log_that_may_skip_an_epoch(written, tmp_path):
    """Servers 2 and 3 got epoch 2 by SNAP. Each would send server 1 only the records that its log has."""
    leader = Server(SOME + written, 3, snapshot_zxid=3 << 32)
    result = check(write_ensemble(tmp_path, [Server(SOME, 1), leader, leader]))
    doubts = [each.kind for each in result.restart.limitations]
    assert (result.verdict, doubts) == ("incomplete", ["unlinked logs"])
    assert [step.servers for step in result.plan.procedure.steps if step.kind == "copy"] == [(1,)]


@pytest.mark.parametrize(("damage", "kept"), [("second log", 6), ("last log", 10), ("deleted", 8)])
def test_the_fallback_keeps_the_records_before_the_damage(damage, kept, tmp_path):
    """Only server 3 has more than the first log. The third record of a log is corrupt, or the third log is gone."""
    written = create_nodes(leader := Leader(), *(f"/n{number:02}" for number in range(16)))
    logs = [written[:4], written[4:8], written[12:] if damage == "deleted" else written[8:]]
    write_parts(tmp_path, leader, (0, logs[0]), (0, logs[0]), (0, *logs))
    for log in (tmp_path / "s3/version-2").glob("log.*") if damage != "deleted" else ():
        log.write_bytes(log.read_bytes().replace(b"/n%02d" % kept, b"/bad"))
    for path in tmp_path.glob("*/zoo.cfg"):
        path.write_text(format_config((1, 2, 3)).replace("/data", "."))
    plan, homes = serialize_plan(check(tmp_path).plan), {sid: tmp_path / f"s{sid}" for sid in (1, 2, 3)}
    (fallback,) = plan["choices"]
    assert plan["doubts"]
    assert int(fallback["loss"]["after"], 16) == written[kept - 1]
    for step in fallback["steps"]:
        change_files(step, homes)
    assert {Image(home.glob("version-2/*")).last for home in homes.values()} == {written[kept - 1]}


def test_a_restore_that_leaves_the_epoch_files_does_not_discard_the_old_data(tmp_path):
    """The snapshots and logs were moved aside for those of a backup. No file shows whether epoch 2 began with them."""
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 2)] * 3)
    old = Server(ALL, 1, files={"currentEpoch": None, "acceptedEpoch": None})
    result = check(add_copy(folder, 2, old))
    assert (result.verdict, summarize_choices(result.plan)) == ("incomplete", [(0, 5), (5, 0)])


def test_a_copy_without_epoch_files_does_not_carry_a_tail_into_a_later_epoch(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 2), Server(SOME, 2), Server(ALL, 1)])
    old = Server(ALL, 1, files={"currentEpoch": None, "acceptedEpoch": None})
    assert summarize_choices(check(add_copy(folder, 2, old)).plan) == [(0, 5), (5, 0)]


@pytest.mark.parametrize(
    "witness",
    [Server(SOME, 1, files={"log.200000001": b""}), Server(SOME, 2, files={"currentEpoch": b""})],
    ids=["name of a log", "empty currentEpoch"],
)
def test_an_epoch_that_only_a_damaged_file_shows_may_omit_a_tail(witness, tmp_path):
    plan = check(write_ensemble(tmp_path, [witness, witness, Server(ALL, 1)])).plan
    assert (summarize_choices(plan), list_epochs(plan.choices[0])) == ([(0, 5), (5, 0)], {2})


def test_logs_without_a_snapshot_are_kept_up_to_their_gap(tmp_path):
    written = create_nodes(leader := Leader(), *(f"/n{number}" for number in range(10)))
    lagging = (0, written[:2])
    write_parts(tmp_path, leader, lagging, lagging, (0, written[:6], written[8:]))
    (tmp_path / "s3/version-2/snapshot.0").unlink()
    plan = check(tmp_path).plan
    assert (bool(plan.doubts), [each.loss.after for each in plan.choices]) == (True, [written[5]])


def test_a_digest_shows_where_logs_continue_a_disk_with_a_discarded_tail(tmp_path):
    """Server 1 has only the logs of epoch 2, whose first record changes the same parent as the tail of server 3."""
    first = create_nodes(leader := Leader(), "/a", "/b", "/discarded", "/discarded-too")
    leader.start_epoch(first[1])
    second = create_nodes(leader, "/c", "/d")
    write_parts(tmp_path, leader, (0, second), (0, second), (0, first))
    for sid in (1, 2):
        (tmp_path / f"s{sid}/version-2/snapshot.0").unlink()
    losses = {(each.loss.paths, each.steps[-1].znode_count) for each in check(tmp_path).plan.choices}
    assert (("/discarded", "/discarded-too"), 9) in losses


def test_an_archive_without_a_suffix_withholds_the_plan(tmp_path):
    (folder := write_ensemble(tmp_path, [Server(ALL, 1)] * 3) / "s1/backups").mkdir()
    (folder / "zk-20270101").write_bytes(lzma.compress(encode_log(zxids(1, 12, 10))))
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == (
        "incomplete",
        ["unreadable input"],
    )


def test_the_choice_of_a_second_history_keeps_the_copy_that_continues_it(tmp_path):
    """Servers 1 and 2 used epoch 1 again, and were restored from a backup of it. Server 3 went on with the first."""
    first = create_nodes(one := Leader(), "/a")
    one.start_epoch(first[-1])
    write_parts(tmp_path / "other", one, *[(0, first, create_nodes(one, "/b"))] * 3)
    second = create_nodes(two := Leader(), "/x", "/y", "/z")
    folder = write_parts(tmp_path / "r", two, (0, second), (0, second[:2]))
    (folder / "s1/version-2").rename(folder / "s1/version-2.bak")
    shutil.copytree(folder / "s2/version-2", folder / "s1/version-2")
    shutil.copytree(tmp_path / "other/s3/version-2", folder / "s3/version-2", dirs_exist_ok=True)
    plan = check(folder).plan
    assert {each.loss.paths for each in plan.choices} == {
        ("/x", "/y", "/z"),
        ("/a", "/b"),
        ("/a", "/b", "/z"),  # the restore may be deliberate
    }


@pytest.mark.parametrize(
    ("opened", "mode", "doubts"),
    [(ALL[-1], None, ["later log"]), (SOME[-1] + 1, None, []), (ALL[-1], "leader", [])],
    ids=["all restored", "crash before the first sync", "copied while serving"],
)
def test_disks_that_are_all_older_than_the_logs_show_do_not_pass(opened, mode, doubts, tmp_path):
    write_ensemble(tmp_path, [Server(SOME, 1)] * 3)
    for sid, log in serving(SOME[0]).items():
        log.say("FileTxnLog", f"Creating new log file: log.{opened:x}")
        (tmp_path / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    probe(tmp_path, SOME[-1], s3=mode)
    result = check(tmp_path)
    assert [doubt.kind for doubt in result.plan.doubts] == doubts
    assert (result.verdict, bool(result.plan.choices)) == (
        ("incomplete", True) if doubts else ("holds", False)
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "is_moved"),
    [
        ("autopurge.purgeInterval=1", True),
        ("autopurge.purgeInterval=1\nautopurge.snapRetainCount=4", False),
        ("autopurge.purgeInterval=0", False),
    ],
)
def test_corrupt_snapshots_are_moved_before_autopurge_keeps_only_them(settings, is_moved, tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, *[(0, written)] * 3)
    for zxid in written[1:]:
        path = leader.write_snapshot(tmp_path / "s2", zxid)
        path.write_bytes(path.read_bytes().replace(b"/zookeeper", b"/zookeepex"))
    with (tmp_path / "s2/zoo.cfg").open("a") as config:
        config.write(f"{settings}\n")
    result = check(tmp_path)
    moved = [name for step in result.plan.procedure.steps for each in step.operations for name in each.files]
    assert moved == ([f"snapshot.{zxid:x}" for zxid in written[1:]] if is_moved else [])
    assert result.restart.disks[1].failure == ("autopurge" if is_moved else None)


@pytest.mark.slow
def test_a_choice_names_another_history_if_only_a_disk_that_it_keeps_shows_that(tmp_path):
    """Epoch 2 was used twice. Only server 3 has a snapshot of the tail that the first one omitted."""
    first = create_nodes(leader := Leader(), "/a", "/b", "/b/c")
    write_parts(tmp_path, leader, (0,), (0, first), (first[-1], first))
    leader.start_epoch(first[0])
    leader.write_snapshot(tmp_path / "s1", first[0])
    leader.write_log(tmp_path / "s1", create_nodes(leader, "/d"))
    for path in tmp_path.glob("s*/version-2"):
        for name in ("acceptedEpoch", "currentEpoch"):
            (path / name).write_text("2")
    plan = check(tmp_path).plan
    assert (plan.doubts, {each.loss.paths for each in plan.choices}) == ((), {("/b", "/b/c"), ("/d",)})


@both
def test_a_shared_record_does_not_vouch_for_a_later_snap(has_digests, tmp_path):
    """Server 2 lagged like server 1, and then got a SNAP from a leader whose tree had lost a znode."""
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/lost", "/b")
    leader.tree = without(leader.tree, "/lost")
    missed, last = create_nodes(leader, "/c", "/d"), create_nodes(leader, "/e")
    write_parts(tmp_path, leader, (0, first), (missed[-1], first, last), (missed[-1], last))
    result = check(tmp_path)
    assert result.verdict != "holds"
    assert ("/lost",) in [each.loss.paths for each in result.plan.choices]


@pytest.mark.parametrize("has_peers", [True, False])
def test_a_plan_names_the_logs_of_a_history_that_emptied_servers_have_replaced(has_peers, tmp_path):
    """Servers 1 and 2 started empty and used epoch 1 again. Server 3 then got a SNAP."""
    replaced = create_nodes(old := Leader(), "/old", "/older")
    new = Leader()
    new.time = 1_780_000_000_000
    written = create_nodes(new, "/a", "/b", "/c", "/d")
    write_parts(tmp_path, new, *[(0, written) if has_peers else (0,)] * 2, (written[2], written[3:]))
    old.write_log(tmp_path / "s3", replaced)
    assert check(tmp_path).plan.unloaded_records == (3,)


def test_a_plan_names_no_logs_if_a_snap_has_only_skipped_records(tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, (0, written), (0, written), (written[2], written[:1], written[3:]))
    assert check(tmp_path).plan.unloaded_records == ()


@pytest.mark.parametrize("place", ["version-2", "version-2.bak"])
@pytest.mark.parametrize("fate", ["kept", "deleted", "omitted", "reset"])
def test_logs_without_a_snapshot_are_compared_with_the_purged_disks(fate, place, tmp_path):
    first = create_nodes(leader := Leader(), "/a", "/b", "/c")
    write_parts(tmp_path / "old", leader, (0, first[1:]))
    if fate == "reset":
        leader = Leader()
        leader.time = 1_780_000_000_000
    elif fate == "omitted":
        leader.start_epoch(first[0])
    later = create_nodes(leader, "/d", "/e", "/f", "/g")
    later += [leader.commit(leader.delete("/c"))] if fate == "deleted" else create_nodes(leader, "/h")
    folder = write_parts(tmp_path / "r", leader, *[(later[-1], later[-1:])] * 3)
    shutil.rmtree(folder / "s3" / place, ignore_errors=True)
    shutil.copytree(
        tmp_path / "old/s1/version-2", folder / "s3" / place, ignore=shutil.ignore_patterns("snap*")
    )
    result = check(folder)
    losses = [{*each.loss.paths} for each in result.plan.choices]
    if fate in ("kept", "deleted"):
        assert (losses, bool(result.plan.procedure)) == ([], True)
    else:
        assert (losses, result.verdict == "holds") == ([{"/b", "/c"}], False)


def test_a_choice_does_not_count_the_writes_that_both_logs_have(tmp_path):
    """Server 3 joined two emptied servers with its old disk, and appended their later writes to its log."""
    replaced = create_nodes(old := Leader(), "/old", "/older", "/oldest", "/last")
    new = Leader()
    new.time = 1_780_000_000_000
    written = create_nodes(new, "/a", "/b", "/shared")
    write_parts(tmp_path, new, (0, written), (0, written), (0, written[2:]))
    old.write_log(tmp_path / "s3", replaced[:2])
    old.write_snapshot(tmp_path / "s3", replaced[-1])
    (choice,) = (each for each in check(tmp_path).plan.choices if each.source != 3)
    assert (choice.loss.given_up.count, choice.loss.given_up.last_time < new.time) == (2, True)


@both
def test_a_snapshot_whose_name_hides_its_later_writes_is_no_pass(has_digests, tmp_path):
    written = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b", "/c", "/d")
    write_parts(tmp_path, leader, *[(written[0], written[:2])] * 3)
    dated = tmp_path / "s3/version-2/snapshot.20270104"
    leader.write_snapshot(tmp_path / "s3", written[1]).rename(dated)
    assert check(tmp_path).verdict == "holds"
    leader.write_snapshot(tmp_path / "s3", written[-1]).rename(dated)
    result = check(tmp_path)
    assert (result.verdict, [each.kind for each in result.plan.doubts]) == ("incomplete", ["later file"])


@pytest.mark.parametrize("is_logged_elsewhere", [True, False])
def test_a_damaged_snapshot_that_is_ahead_of_all_logs_is_no_pass(is_logged_elsewhere, tmp_path):
    written = create_nodes(leader := Leader(), "/a", "/b", "/c", "/d")
    others = (0, written if is_logged_elsewhere else written[:2])
    write_parts(tmp_path, leader, others, others, (0, written[:2]))
    snapshot = leader.write_snapshot(tmp_path / "s3", written[-1])
    snapshot.write_bytes(snapshot.read_bytes()[:-20])
    doubts = [each.kind for each in check(tmp_path).plan.doubts]
    assert doubts == ([] if is_logged_elsewhere else ["later file"])


def write_idle_snapshot(home, leader):
    """Write what an idle leader of epoch 2 sends by SNAP. Neither its name nor a digest shows the last transaction."""
    write_file(home, f"snapshot.{2 << 32:x}", encode_snapshot(leader.tree, None))
    for name in ("acceptedEpoch", "currentEpoch"):
        write_file(home, name, b"2")


@both
@pytest.mark.parametrize("change", ["create", "delete"])
def test_a_copy_from_the_start_of_an_epoch_has_the_writes_that_its_znodes_show(change, has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b")
    leader.commit(leader.create("/c") if change == "create" else leader.delete("/b"))
    write_parts(tmp_path, leader, *[(0, first)] * 3)
    write_idle_snapshot(tmp_path / "s1/backup", leader)
    result = check(tmp_path)
    counts = sorted(each.steps[-1].znode_count for each in result.plan.choices)
    assert (result.verdict, result.plan.procedure) == ("incomplete", None)
    assert counts == ([7, 8] if change == "create" else [6, 7])


@both
def test_a_fallback_keeps_a_disk_from_the_start_of_an_epoch(has_digests, tmp_path):
    first = create_nodes(leader := Leader(has_digests=has_digests), "/a", "/b")
    last = create_nodes(leader, "/c")[-1]
    write_parts(tmp_path, leader, (0,), (0, first), (0, first))
    write_idle_snapshot(tmp_path / "s1", leader)
    (fallback,) = check(tmp_path).plan.choices
    assert (fallback.source, fallback.loss.after, fallback.steps[-1].znode_count) == (1, last, 8)


def test_the_znodes_of_a_snapshot_do_not_shorten_an_epoch_whose_end_is_logged(tmp_path):
    logged = [*create_nodes(leader := Leader(), "/a"), leader.commit(leader.close_session(7))]
    write_parts(tmp_path, leader, *[(0, logged)] * 3)
    write_idle_snapshot(tmp_path / "s1", leader)
    for sid in (2, 3):
        for name in ("acceptedEpoch", "currentEpoch"):
            write_file(tmp_path / f"s{sid}", name, b"2")
    assert check(tmp_path).verdict == "holds"


@both
@pytest.mark.parametrize("is_reused", [True, False])
def test_a_copy_without_logs_shows_a_delete_whose_zxid_was_used_again(is_reused, has_digests, tmp_path):
    earlier, leader = Leader(has_digests=has_digests), Leader(has_digests=has_digests)
    create_nodes(earlier, "/a", "/b")
    deleted = earlier.commit(earlier.delete("/a"))
    logged = create_nodes(leader, "/a", "/b")
    logged.append(leader.commit(leader.create("/c") if is_reused else leader.delete("/a")))
    write_parts(tmp_path, leader, *[(0, logged + create_nodes(leader, "/d"))] * 3)
    earlier.write_snapshot(tmp_path / "s1/backup", deleted)
    result = check(tmp_path)
    undone = [each.loss.extra_paths for each in result.plan.choices if not each.folder]
    assert (result.verdict, undone) == (("incomplete", [("/a", "/c")]) if is_reused else ("holds", []))


def test_a_choice_names_the_znodes_whose_deletes_only_another_snapshot_has(tmp_path):
    first = create_nodes(earlier := Leader(), "/a", "/b")
    earlier.commit(earlier.set_data("/b", b"new"))
    deleted = earlier.commit(earlier.delete("/a"))
    create_nodes(leader := Leader(), "/a", "/b")
    leader.start_epoch(first[-1])
    write_parts(tmp_path, leader, (0,), *[(0, first, create_nodes(leader, "/c"))] * 2)
    earlier.write_snapshot(tmp_path / "s1", deleted)
    loss = next(each.loss for each in check(tmp_path).plan.choices if each.source != 1)
    assert (loss.paths, loss.extra_paths) == (("/b",), ("/a",))
