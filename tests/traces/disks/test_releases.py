"""A server's release, and the operations that it does not apply."""

import shutil
from unittest.mock import patch

import pytest

import zabcheck
from tests.traces.replica_files import Leader, encode_multi
from tests.traces.restart.test_search import (
    check,
    lacks_only_layout,
    list_doubts,
    summarize_copy,
    summarize_question,
)
from tests.traces.rules.test_replicas import write_complete_disks
from zabcheck.traces.ingest.opening import open_recording
from zabcheck.traces.rule_engine import Validator
from zabcheck.traces.validate import export_recording

JOBS = tuple(f"/jobs/b{number}" for number in range(10))


def restart(folder, **scope):
    return zabcheck.check("restart", {"recording": folder, **scope})


@pytest.mark.slow
@pytest.mark.parametrize(("name", "release"), [("probed", "3.6.3"), ("upgraded", "3.9.5")])
def test_restart_searches_the_last_release(name, release, recorded):
    result = restart(recorded / name)
    assert (result.plan.release, result.restart.is_release_assumed) == (release, False)
    assert restart(recorded / name, release="3.7.2").plan.release == "3.7.2"


@pytest.mark.slow
@pytest.mark.parametrize(("year", "release"), [(2001, "3.9.5"), (2041, "3.6.3")])
def test_the_later_of_probe_and_start_decides(year, release, recorded, tmp_path):
    for home in shutil.copytree(recorded / "upgraded", tmp_path / "r").iterdir():
        probe = (recorded / "probed" / home.name / "srvr.txt").read_text()
        header = f"# srvr localhost:2181 at {year}-01-01 00:00:00 +0000\n"
        (home / "srvr.txt").write_text(header + probe[probe.index("Zookeeper version") :])
    assert restart(tmp_path / "r").plan.release == release


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "paths"), [("3.6.4", JOBS), ("3.7.2", ()), ("3.8.0", JOBS), ("3.8.7", ()), ("3.9.6", ())]
)
def test_a_rollback_that_omits_half_of_each_multi_has_no_plan(release, paths, recorded):
    result = check(recorded / "before-rollback", release=release)
    assert {disk.faults.unapplied for disk in result.restart.disks} == {paths}
    assert (lacks_only_layout(result), bool(result.plan.procedure), result.plan.choices) == (
        not paths,
        not paths,
        (),
    )
    outcome = zabcheck.validate(recorded / "before-rollback", release)
    assert (outcome.status, {each.is_only_at_risk for each in outcome.recoveries}) == (
        "healthy",
        {bool(paths)},
    )


@pytest.mark.slow
def test_an_older_follower_does_not_have_the_same_tree(recorded):
    outcome = zabcheck.validate(recorded / "mixed")
    assert (outcome.status, outcome.replicas.agreeing_servers) == ("diverged", (2, 3))
    assert [len(each.damage.unapplied) for each in outcome.recoveries] == [10, 0, 0]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "servers"), [("mixed", (1,)), ("rolled-back", (1, 2))])
def test_no_copy_repairs_an_older_release(name, servers, recorded):
    result = restart(recorded / name)
    assert list_doubts(result) == [("unknown operation", servers)]
    assert (result.plan.procedure, result.plan.choices) == (None, ())


@pytest.mark.slow
def test_the_newer_release_recovers_the_changes_from_the_logs(recorded):
    assert lacks_only_layout(check(recorded / "mixed", release="3.9.5"))
    result = check(recorded / "rolled-back", release="3.9.5")
    assert summarize_question(result) == ("failed digest", ["1", "2"])
    recovered, damaged = result.plan.inventory
    assert (damaged.names, damaged.missing.paths) == (("3",), JOBS)
    procedure = check(recorded / "rolled-back", release="3.9.5", keep="1").plan.procedure
    assert summarize_copy(procedure) == (1, (2, 3), recovered.znode_count)


@pytest.mark.parametrize(("has_snapshot", "paths"), [(False, ("/b", "/c")), (True, ())])
def test_the_rest_of_the_multi_is_omitted_unless_a_snapshot_has_it(has_snapshot, paths, tmp_path):
    leader = Leader()
    first = leader.commit(leader.create("/alone", kind="create2"))
    last = leader.commit(
        encode_multi([leader.create("/a"), leader.create("/b", kind="create2"), leader.create("/c")])
    )
    leader.write_snapshot(tmp_path, last if has_snapshot else 0)
    leader.write_log(tmp_path, [first, last])
    assert zabcheck.validate(tmp_path, "3.8.1").recoveries[0].faults.unapplied == paths


@pytest.mark.parametrize(("has_multi", "paths"), [(True, ()), (False, ("/b", "/c"))])
def test_a_fuzzy_snapshot_may_have_the_whole_multi(has_multi, paths, tmp_path):
    leader = Leader()
    first = leader.commit(leader.create("/x"))
    last = leader.commit(
        encode_multi([leader.create("/a"), leader.create("/b", kind="create2"), leader.create("/c")])
    )
    leader.write_snapshot(tmp_path, first, leader.trees[last if has_multi else first], last)
    leader.write_log(tmp_path, [first, last])
    assert zabcheck.validate(tmp_path, "3.8.1").recoveries[0].faults.unapplied == paths


@pytest.mark.parametrize("is_lost", [True, False])
def test_an_older_snapshot_shows_what_a_rollback_has_lost_on_every_server(is_lost, tmp_path):
    leader = Leader(has_digests=False)
    multi = leader.commit(encode_multi([leader.create("/a"), leader.create("/b", kind="create2")]))
    leader.start_epoch(multi)
    if is_lost:
        del leader.tree["/b"]
    write_complete_disks(leader, tmp_path, [multi, later := leader.commit(leader.create("/c"))])
    for home in tmp_path.iterdir():
        leader.write_snapshot(home, later)
    outcome = zabcheck.validate(tmp_path, "3.8.1")
    assert {each.damage.unapplied for each in outcome.recoveries} == {("/b",) * is_lost}
    assert (outcome.status == "diverged") == is_lost


@pytest.mark.slow
@pytest.mark.parametrize(("name", "release"), [("probed", "3.6.3"), ("upgraded", "3.9.5")])
def test_an_event_file_names_the_last_release(name, release, recorded):
    assert next(export_recording(open_recording([str(recorded / name)]))).release == release


def test_the_rules_get_the_last_release(recorded):
    with patch.object(Validator, "build_outcome", autospec=True, side_effect=Validator.build_outcome) as spy:
        zabcheck.validate(recorded / "upgraded")
    assert spy.call_args.args[0].members.release == "3.9.5"
