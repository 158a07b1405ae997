"""The fate of a tail that only some folders have: the plan keeps it, or the operator decides."""

import shutil

import pytest

from tests.traces.outages import ServerLog, serving
from tests.traces.replica_files import Leader
from tests.traces.restart.choosing import ask, keep
from tests.traces.restart.ensembles import Server, encode_log, write_ensemble, zxids
from tests.traces.restart.test_search import ALL, SOME, check
from tests.traces.rules.test_replicas import create_nodes
from zabcheck.checks.restart import prepare_restart
from zabcheck.model_loader import load_model

LATER = SOME + zxids(2, 2)
TAIL = [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)]
OMITTED = "omitted by an epoch"
NO_EPOCH_FILES = {"currentEpoch": None, "acceptedEpoch": None}


def add_copy(folder, sid, server, name="version-2.bak"):
    other = write_ensemble(folder.with_name("other"), [server])
    shutil.move(other / "s1/version-2", folder / f"s{sid}" / name)
    return folder


def write_parts(folder, leader, *disks):
    """Write each disk from the zxid of its snapshot and the zxids of each of its logs."""
    write_ensemble(folder, [Server()] * 3)
    for sid, (snapshot, *logs) in enumerate(disks, 1):
        leader.write_snapshot(folder / f"s{sid}", snapshot)
        for each in logs:
            leader.write_log(folder / f"s{sid}", each)
    return folder


def probe(folder, zxid, name="srvr.txt", **modes):
    day = 2 if name == "srvr.txt" else 1
    for home, mode in modes.items():
        answer = (
            f"Zookeeper version: 3.8.0\nZxid: {zxid:#x}\nMode: {mode}"
            if mode
            else "# failed: Connection refused"
        )
        (folder / home / name).write_text(f"# srvr at 2026-01-0{day} 12:00:00 +0000\n{answer}\n")


def write_server_logs(folder, logs):
    for sid, log in logs.items():
        (folder / f"s{sid}/zookeeper.log").write_text("".join(log.lines))


@pytest.mark.slow
def test_a_tail_in_flight_is_kept(tmp_path):
    result = check(write_ensemble(tmp_path, TAIL))
    ordered, together = result.plan.procedure, result.plan.alternative
    assert (result.verdict, ordered.changes_files) == ("incomplete", False)
    assert (ordered.start_order, together.start_order) == (((1, 3), (2,)), ((1, 2, 3),))
    assert {step.source for step in together.steps if step.kind == "copy"} == {3}


@pytest.mark.slow
def test_no_what_if_option_gives_steps_that_drop_the_tail_unasked(tmp_path):
    folder = write_ensemble(tmp_path, TAIL)
    first, down = check(folder, first="1,2"), check(folder, down=3)
    assert {first.verdict, down.verdict} == {"incomplete"}
    assert (first.plan.procedure, first.plan.doubts[0].kind) == (None, "harmful order")
    assert {step.source for step in down.plan.procedure.steps if step.kind == "copy"} == {3}
    assert ask(folder, wipe=3) == ("no whole disk", ["1 2"])


OMISSIONS = {
    "later transactions": ([Server(LATER, 2), Server(LATER, 2), Server(ALL, 1)], ["1 2", "3"]),
    "not established": ([Server(SOME, 2), Server(SOME, 1, accepted=2), Server(ALL, 1)], ["1", "2", "3"]),
    "lost disk": ([Server(LATER, 2), Server(), Server(ALL, 1)], ["1", "3"]),
    "quorum from one backup": ([Server(ALL, 1), Server(ALL, 1), Server(LATER, 2)], ["1 2", "3"]),
    # The logs of server 3 may have been restored, from before a TRUNC.
    "same epoch file": ([Server(SOME, 2), Server(SOME, 2), Server(ALL, 2)], ["1 2", "3"]),
    "same epoch file, lost disk": ([Server(), Server(SOME, 2), Server(ALL, 2)], ["2", "3"]),
    "same epoch file, later transactions": ([Server(), Server(LATER, 2), Server(ALL, 2)], ["2", "3"]),
    "name of a log": ([*[Server(SOME, 1, files={"log.200000001": b""})] * 2, Server(ALL, 1)], ["1 2", "3"]),
    "empty currentEpoch": (
        [*[Server(SOME, 2, files={"currentEpoch": b""})] * 2, Server(ALL, 1)],
        ["1 2", "3"],
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("servers", "choices"), OMISSIONS.values(), ids=OMISSIONS)
def test_a_tail_that_a_later_epoch_may_omit_needs_a_choice(servers, choices, tmp_path):
    assert ask(write_ensemble(tmp_path, servers)) == (OMITTED, choices)
    plan = check(tmp_path, keep="3").plan
    raised = {each.accepted_epoch for step in plan.procedure.steps for each in step.operations} - {None}
    assert raised == (set() if servers[2].epoch == 2 else {2})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("others", "verdict"),
    [([Server(ALL, 2), Server(SOME, 2)], "holds"), ([Server(SOME, 1)] * 2, "violated")],
    ids=["on a quorum", "lagging disks"],
)
def test_a_tail_that_no_epoch_omits_needs_no_choice(others, verdict, tmp_path):
    result = check(write_ensemble(tmp_path, [*others, Server(ALL, 2)]))
    assert (result.verdict, result.plan.unverified, bool(result.plan.procedure)) == (verdict, None, True)


@pytest.mark.slow
@pytest.mark.parametrize("end", [SOME[-1], ALL[-1]], ids=["omitted", "continued"])
@pytest.mark.parametrize("role", ["leader", "follower"])
def test_a_server_log_shows_that_an_epoch_omits_a_tail_that_all_disks_have(role, end, tmp_path):
    folder, log = write_ensemble(tmp_path, [Server(ALL, 2)] * 3), ServerLog(3)
    if role == "leader":
        log.start(end)
        log.lead(2)
    else:
        log.start(ALL[-1] + 1)
        log.say("QuorumPeer", "FOLLOWING")
        log.say("Learner", f"Truncating log to get in sync with the leader {end:#x}")
    write_server_logs(folder, {3: log})
    if end == SOME[-1]:
        assert ask(folder) == (OMITTED, ["1 2 3"])
    else:
        assert check(folder).verdict == "holds"


@pytest.mark.slow
def test_an_epoch_that_only_a_probe_shows_needs_a_choice_and_is_not_reused(tmp_path):
    probe(write_ensemble(tmp_path, TAIL), 0x400000000, "srvr-before.txt", s1="leader")
    probe(tmp_path, 0, s1=None)
    assert ask(tmp_path) == ("later epoch", ["1 2", "3"])
    assert [keep(tmp_path, name).accepted_epoch for name in "13"] == [4, 4]


@pytest.mark.slow
def test_the_commits_of_the_only_disk_do_not_vouch_for_its_last_proposal(tmp_path):
    """The other servers may have served a later epoch before they lost their disks."""
    leader, session = Leader(), 0x100000000000007
    written = [
        leader.commit((-10, (30_000).to_bytes(4)), session),
        leader.commit(leader.create("/a"), session),
    ]
    write_parts(tmp_path, leader, (0,), (0,), (0, [*written, *create_nodes(leader, "/orphan")]))
    for sid in (1, 2):
        shutil.rmtree(tmp_path / f"s{sid}/version-2")
    assert ask(tmp_path) == ("lost quorum", ["3"])
    kept = keep(tmp_path, "3")
    assert (kept.verdict, kept.replaced) == ("violated", [1, 2])


COPIES = {
    "later epoch": ([Server(SOME, 1)] * 3, Server(LATER, 2), "later copy", ["1 2 3", "2:version-2.bak"], 2),
    "omitted tail": ([Server(SOME, 2)] * 3, Server(ALL, 1), "later copy", ["1 2 3", "2:version-2.bak"], 2),
    "only epoch files": (TAIL, Server(SOME, 5), OMITTED, ["1 2", "3", "2:version-2.bak"], 5),
    # A restore has left the epoch files, so none shows whether epoch 2 began with the tail.
    "no epoch files": (
        [Server(SOME, 2)] * 3,
        Server(ALL, 1, files=NO_EPOCH_FILES),
        "later copy",
        ["1 2 3", "2:version-2.bak"],
        2,
    ),
    "no epoch files, tail on a disk": (
        [Server(SOME, 2), Server(SOME, 2), Server(ALL, 1)],
        Server(ALL, 1, files=NO_EPOCH_FILES),
        OMITTED,
        ["1 2", "3 2:version-2.bak"],
        2,
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(("servers", "copy", "kind", "choices", "epoch"), COPIES.values(), ids=COPIES)
def test_a_copy_counts_like_a_disk_and_no_choice_reuses_an_epoch(
    servers, copy, kind, choices, epoch, tmp_path
):
    folder = add_copy(write_ensemble(tmp_path / "r", servers), 2, copy)
    assert ask(folder) == (kind, choices)
    assert keep(folder, "1" if copy.epoch == epoch else "2:version-2.bak").accepted_epoch == epoch


@pytest.mark.slow
def test_a_copy_whose_transactions_the_disks_have_needs_no_choice(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server(ALL + zxids(2, 2), 2)] * 3)
    result = check(add_copy(folder, 2, Server(SOME, 1)))
    assert (result.verdict, result.plan.choices, result.plan.procedure.changes_files) == ("holds", (), False)


@pytest.mark.slow
def test_a_copy_shows_a_commit_and_can_replace_a_wiped_disk(tmp_path):
    folder = add_copy(write_ensemble(tmp_path / "r", TAIL), 2, Server(ALL, 1))
    assert check(folder).verdict == "violated"
    assert ask(folder, wipe=3) == ("no whole disk", ["1 2", "2:version-2.bak"])
    assert keep(folder, "2:version-2.bak", wipe=3).replaced == [1, 2, 3]


@pytest.mark.slow
def test_a_probe_shows_a_commit(tmp_path):
    for name, servers in (("tail", TAIL), ("lost", [Server(SOME, 1)] * 3)):
        probe(write_ensemble(tmp_path / name, servers), ALL[-1], s1="follower")
    result = check(tmp_path / "tail")
    assert (result.verdict, result.plan.procedure.start_order) == ("violated", ((1, 3), (2,)))
    assert ask(tmp_path / "lost") == ("later probe", ["1 2 3"])


def write_opened_log(folder, opened, mode=None):
    """Write equal disks, and server logs in which each server begins the transaction log ``opened``."""
    logs = serving(SOME[0])
    for log in logs.values():
        log.say("FileTxnLog", f"Creating new log file: log.{opened:x}")
    write_server_logs(write_ensemble(folder, [Server(SOME, 1)] * 3), logs)
    probe(folder, SOME[-1], s3=mode)
    return folder


@pytest.mark.slow
def test_disks_that_are_all_older_than_the_server_logs_show_need_a_choice(tmp_path):
    assert ask(write_opened_log(tmp_path, ALL[-1])) == ("later log", ["1 2 3"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("opened", "mode"),
    [(SOME[-1] + 1, None), (ALL[-1], "leader")],
    ids=["crash before the first sync", "copied while serving"],
)
def test_a_later_log_that_shows_no_loss_allows_a_pass(opened, mode, tmp_path):
    assert check(write_opened_log(tmp_path, opened, mode)).verdict == "holds"


@pytest.mark.slow
def test_a_commit_that_a_snap_has_superseded_needs_a_choice(tmp_path):
    later = SOME + zxids(2, 4)
    whole = Server(later, 2, files={"log.100000001": encode_log(later), "log.200000001": None})
    write_ensemble(tmp_path, [whole, whole, Server(later, 2, later[-2], ALL + later[-1:])])
    assert ask(tmp_path) == (OMITTED, ["1 2 3"])


@pytest.mark.slow
def test_a_disk_without_the_snapshot_of_its_snap_is_replaced(tmp_path):
    server = Server(LATER, 2, logged=LATER[4:], files={"snapshot.0": None})
    result = check(write_ensemble(tmp_path, [Server(LATER, 2), Server(LATER, 2), server]), release="3.4.14")
    copies = [(step.source, step.servers) for step in result.plan.procedure.steps if step.kind == "copy"]
    assert (result.restart.limitations[0].kind, copies) == ("gap", [(1, (3,))])


@pytest.mark.slow
def test_such_a_disk_is_suspected_if_that_snapshot_hid_a_discarded_tail(tmp_path):
    server = Server(ALL + LATER[4:], 2, files={"snapshot.100000004": b""})
    write_ensemble(tmp_path, [Server(LATER, 2), Server(LATER, 2), server])
    assert ask(tmp_path, release="3.4.14") == (OMITTED, ["1 2", "3 (suspected gap)"])


def test_a_corrupt_file_name_does_not_hide_the_epoch_of_its_disk(tmp_path):
    servers = [Server(SOME, 2, files={"log.7fffffff00000001": b"junk"}), Server(SOME, 1), Server(ALL, 1)]
    query = prepare_restart(
        load_model("restart"), {"recording": write_ensemble(tmp_path, servers), "release": "3.8.0"}
    )
    assert query.ensemble.found[1].possible_epoch == 2
