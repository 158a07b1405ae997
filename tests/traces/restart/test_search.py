"""The definition of harm, the recommended order and the reasons for an inconclusive result."""

import shutil
from pathlib import Path
from struct import pack

import pytest

import zabcheck
from tests.checker.agreement import needs_core
from tests.traces.restart.ensembles import Server, encode_log, format_config, write_ensemble, zxids
from tests.traces.zookeeper_files import log, payload, record
from zabcheck.checker import Limits, Options, UsageError

ALL, SOME = zxids(1, 9), zxids(1, 4)


def check(folder, options=None, engine=None, **scope):
    return zabcheck.check(
        "restart", {"recording": folder, "release": "3.8.0", **scope}, options, engine=engine
    )


def list_harmful(result):
    return sorted(order.first for order in result.restart.orders if order.is_harmful)


def list_doubts(result):
    assert result.verdict == "incomplete"
    return [(doubt.kind, doubt.servers) for doubt in result.restart.limitations]


def summarize_question(result):
    """Return the failed condition and the names of the choices. Without ``--keep``, there is no pass and no step."""
    plan = result.plan
    assert (result.verdict != "holds", plan.procedures, plan.doubts) == (True, (), ())
    assert plan.unverified in result.restart.limitations
    marks = {name: mark_defect(row) for row in plan.inventory for name in row.names}
    return plan.unverified.kind, [choice.name + marks[choice.name] for choice in plan.choices]


def mark_defect(row):
    """Return the warning with which a folder is offered, if it may lack some of its own transactions."""
    return f" ({row.defect})" if row.defect in ("damaged end", "suspected gap") else ""


def summarize_copy(procedure):
    """Return the server that supplies the data, those that get it, and the number of znodes that all then have."""
    (copy,) = (step for step in procedure.steps if step.kind == "copy")
    return copy.source, copy.servers, procedure.steps[-1].znode_count


def lacks_only_layout(result):
    """Return whether the result would be a pass if the folders were at the paths of zoo.cfg."""
    kinds = [doubt.kind for doubt in result.restart.limitations]
    return (result.verdict, kinds, result.restart.unaccepted_drops) == (
        "incomplete",
        ["unconfirmed folders"],
        (),
    )


def lacks_only_commit_proof(result):
    """Return whether only a drop of transactions that look uncommitted prevents a pass."""
    restart = result.restart
    return (result.verdict, restart.limitations) == ("incomplete", ()) and bool(restart.unaccepted_drops)


# The options, the harmful orders and the recommended one. There is none if a quorum of the disks is lost.
REAL = {
    "lagging": ({}, [], (2, 3)),
    "gap": ({}, [], (1, 2)),
    "five": ({}, [], (3, 4, 5)),
    "restored": ({}, [(1, 2)], (1, 3)),
    "full-disk": ({"repair": 3}, [], (2, 3)),
    "full-disk-restored": ({"repair": 3}, [(1, 2)], (1, 3)),
    "one-wiped": ({}, [(1, 2)], (1, 3)),
    "two-wiped": ({}, [(1, 2)], None),
    "outage-full-disk": ({"repair": 3}, [(1, 2)], (1, 3)),
    "full-disk-two-wiped": ({"repair": 3}, [(1, 2)], None),
    "one-to-three": ({}, [(2, 3)], None),
    "five-one-wiped": ({}, [(1, 2, 3)], (2, 4, 5)),
    "gap-restored": ({}, [(1, 2)], (2, 3)),
}


@pytest.mark.slow
@pytest.mark.long_cases("five-one-wiped", "gap-restored")
@pytest.mark.parametrize("name", REAL)
def test_real_ensemble(name, ensembles):
    scope, harmful, recommended = REAL[name]
    result = check(ensembles / name, **scope)
    assert (result.verdict, list_harmful(result)) == ("violated" if harmful else "holds", harmful)
    if recommended:
        assert result.restart.recommended.first == recommended
    else:
        assert [doubt.kind for doubt in result.restart.limitations] == ["lost quorum"]
    assert [bug.name for bug in result.known_bugs] == ["ZOOKEEPER-2846"] * (name == "gap-restored")


@pytest.mark.slow
def test_a_loss_has_its_real_zxids_and_a_later_epoch_strands_its_server(ensembles):
    (lost,) = check(ensembles / "one-wiped").restart.orders[-1].lost
    assert (lost.first, lost.last, lost.count, lost.holders) == (0x200000014, 0x200000029, 22, (3,))
    result = check(ensembles / "two-wiped")
    assert result.restart.orders[-1].stranded == (3,)
    assert {trace.property for trace in (result.counterexample, *result.other_violations)} == {
        "KeepsCommits",
        "AllJoin",
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "kind"),
    [
        ("reused-epoch-short", "different data"),
        ("reused-epoch-long", "different data"),
        ("reused-epoch-purged", "other tree"),
    ],
)
def test_equal_zxids_with_different_data_are_inconclusive_and_a_wipe_of_one_history_is_no_pass(
    name, kind, ensembles
):
    result, wiped = check(ensembles / name), check(ensembles / name, wipe=3)
    assert (result.verdict, summarize_question(result)) == ("incomplete", (kind, ["1", "2", "3"]))
    assert summarize_question(wiped) == (kind, ["1", "2"])
    assert len(wiped.restart.orders) == 3


@pytest.mark.slow
def test_one_different_record_in_the_middle_of_a_log_is_found(tmp_path):
    records = [encode_log([zxid], cxid=3 + (zxid == ALL[5]))[16:].rstrip(b"\0") for zxid in ALL]
    odd = Server(ALL, 1, files={"log.100000001": encode_log([])[:16] + b"".join(records)})
    result = check(write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), odd]))
    assert summarize_question(result) == ("different data", ["1", "2", "3"])
    assert result.reason == "the logs of servers 1 and 3 differ in transaction 0x100000006"


HARM = {
    "a proposal that only the old leader has": ([Server(SOME, 1), Server(SOME, 1), Server(ALL, 1)], []),
    "an empty disk": ([Server(SOME, 1), Server(), Server(ALL, 1)], [(1, 2)]),
    "an older disk": ([Server(SOME, 2), Server(SOME, 1), Server(SOME + zxids(2, 3), 2)], [(1, 2)]),
    "deleted logs": ([Server(SOME, 1), Server(SOME, 1, SOME[-1], []), Server(ALL, 1)], [(1, 2)]),
    "a later epoch that was never established": (
        [Server(SOME, 2), Server(), Server(ALL, 1)],
        [(1, 2), (1, 3)],
    ),
    "a proposal in the old leader's snapshot": (
        [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1, ALL[-1])],
        [(1, 2)],
    ),
    "a log that begins after the zxid of a TRUNC": (
        [Server(SOME, 1), Server(SOME, 1), Server(ALL, 1, SOME[-1], ALL[4:])],
        [(1, 2)],
    ),
    "an accepted epoch far ahead": ([Server(ALL, 1), Server(ALL, 1), Server(ALL, 1, accepted=5)], [(1, 2)]),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", HARM)
def test_harm(name, tmp_path):
    servers, harmful = HARM[name]
    result = check(write_ensemble(tmp_path, servers))
    assert (result.verdict, list_harmful(result)) == ("violated" if harmful else "incomplete", harmful)
    assert not result.restart.orders[0].is_harmful
    if "never established" in name:
        assert summarize_question(result) == ("omitted by an epoch", ["1", "3"])
    else:
        first = result.plan.procedure.start_order[0]
        assert (first, result.plan.changes_files) == ((1, 2, 3) if "discarded" in name else (1, 3), False)
    if not harmful:
        assert lacks_only_commit_proof(result)


@pytest.mark.slow
@pytest.mark.parametrize("history", [ALL, ALL + zxids(2, 2)], ids=["one epoch", "two epochs"])
def test_a_later_epoch_of_wiped_servers_does_not_discard_commits(history, tmp_path):
    wiped = Server(zxids(3, 2), 3)
    result = check(write_ensemble(tmp_path, [wiped, wiped, Server(history, history[-1] >> 32)]))
    assert [sum(each.count for each in order.lost) for order in result.restart.orders] == [len(history)] * 3


@pytest.mark.slow
def test_a_history_that_no_log_links_to_the_others_does_not_pass(tmp_path):
    purged = Server(zxids(3, 9), 3, 3 << 32 | 5, zxids(3, 9, 4), files={"snapshot.0": None})
    result = check(write_ensemble(tmp_path, [purged, purged, Server(ALL, 1)]))
    assert (result.verdict, summarize_question(result)) == ("incomplete", ("hole", ["1", "2", "3"]))


@pytest.mark.slow
def test_a_lost_range_includes_the_epochs_that_only_a_snapshot_has(tmp_path):
    purged = Server(zxids(3, 9), 3, 3 << 32 | 5, zxids(3, 9, 4), files={"snapshot.0": None})
    (lost,) = check(write_ensemble(tmp_path, [Server(SOME, 1), Server(), purged])).restart.orders[-1].lost
    assert (lost.first, lost.last, lost.count, lost.is_count_exact) == (SOME[-1] + 1, 3 << 32 | 9, 9, False)


@pytest.mark.slow
def test_a_release_that_sends_no_log_truncates_within_a_long_committed_log(tmp_path):
    history = zxids(1, 600)
    folder = write_ensemble(tmp_path, [Server(history, 1, history[-1]), *[Server(history[:598], 2)] * 2])
    assert len(list_harmful(check(folder, release="3.4.14"))) == 3


@pytest.fixture
def without_sessions(monkeypatch):
    """Hide the evidence of the sessions in a log, as if the clients had connected earlier."""
    monkeypatch.setattr("zabcheck.traces.disks.log_tails.find_used_session", lambda *_, **__: None)


@pytest.mark.slow
@pytest.mark.usefixtures("without_sessions")
def test_a_drop_does_not_pass_even_without_a_proof_of_the_commit(ensembles):
    assert lacks_only_commit_proof(check(ensembles / "restored"))


@pytest.mark.slow
@pytest.mark.usefixtures("without_sessions")
def test_a_disk_that_is_older_than_its_log_shows_is_no_witness(ensembles, tmp_path):
    folder = shutil.copytree(ensembles / "outage-one-wiped", tmp_path / "r")
    shutil.rmtree(folder / "s2/version-2", ignore_errors=True)
    shutil.copytree(ensembles / "backup-epoch-2/s2/version-2", folder / "s2/version-2")
    assert lacks_only_commit_proof(check(folder))
    with (folder / "s2/zookeeper.log").open("a") as file:
        file.write(
            "2026-12-30 01:30:00,000 - INFO  [SyncThread:2:FileTxnLog@290] - Creating new log file: log.200000020\n"
        )
    result = check(folder)
    assert (result.restart.disks[1].kind, list_harmful(result)) == ("older", [(1, 2)])


@pytest.mark.slow
@pytest.mark.usefixtures("without_sessions")
def test_no_pass_drops_transactions_beside_a_loss_in_the_logs():
    recording = Path(__file__).parents[2] / "data/operators/grown-lagging-first.tar.gz"
    assert summarize_question(check(recording, release="3.9.5")) == ("omitted by an epoch", [*"12345"])


@pytest.mark.slow
@pytest.mark.parametrize("place", ["version-2.bak", "backup/version-2", "version-2/old"])
def test_files_that_were_moved_aside_are_not_the_disk(place, tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    (folder / "s2/version-2").rename(moved := folder / "moved")
    (folder / "s2" / place).parent.mkdir(exist_ok=True)
    moved.rename(folder / "s2" / place)
    assert list_doubts(check(folder)) == [("unread folder", (2,))]
    assert check(folder, wipe=2).verdict == "holds"


@pytest.mark.slow
def test_logs_in_another_folder_need_a_data_log_dir(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    (logs := folder / "s3/txn/version-2").mkdir(parents=True)
    (folder / "s3/version-2/log.100000001").rename(logs / "log.100000001")
    assert list_doubts(check(folder)) == [("unread folder", (3,))]
    (folder / "s3/zoo.cfg").write_text(format_config((1, 2, 3), extra="dataLogDir=/mnt/txn\n"))
    assert lacks_only_layout(check(folder))
    logs.parent.rename(folder / "s3/wal")
    assert lacks_only_layout(check(folder))
    (folder / "s3/wal").rename(folder / "s3/txn.old")
    assert list_doubts(check(folder)) == [("unread folder", (3,))]


@pytest.mark.slow
def test_the_layouts_of_the_tarball_and_of_debian_pass(tmp_path):
    config = format_config((1, 2, 3)).replace("/data", "/var/zookeeper")
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3, config)
    for home in folder.iterdir():
        (home / "zoo_sample.cfg").write_text("dataDir=/tmp/zookeeper\nclientPort=2181\n")
        for place, names in (("etc/conf", ["zoo.cfg", "zoo_sample.cfg"]), ("var/zookeeper", ["version-2"])):
            (home / place).mkdir(parents=True)
            shutil.copy(home / "myid", home / place)
            for name in names:
                (home / name).rename(home / place / name)
        (home / "myid").unlink()
    assert check(folder).verdict == "holds"


@pytest.mark.slow
@pytest.mark.parametrize(("address", "verdict"), [("0.0.0.0:2888", "holds"), ("zk3:2999", "incomplete")])
def test_lists_must_give_a_server_one_address(address, verdict, tmp_path):
    config = write_ensemble(tmp_path, [Server(ALL, 1)] * 3) / "s3/zoo.cfg"
    config.write_text(config.read_text().replace("zk3:2888", address))
    assert check(tmp_path).verdict == verdict


@pytest.mark.slow
@pytest.mark.parametrize("is_named", [False, True])
def test_a_newer_dynamic_file_does_not_hide_the_list_that_a_server_loads(is_named, tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    members, other = (format_config(sids).removeprefix("dataDir=/data\n") for sids in ((1, 2, 3), (1, 4, 5)))
    for home in folder.iterdir():
        (home / "zoo.cfg.dynamic.100000000").write_text(members)
    assert check(folder).verdict == "holds"
    (folder / "s1/zoo.cfg.dynamic").write_text(other if is_named else members)
    (folder / "s1/zoo.cfg").write_text(
        f"dataDir=/data\n{'dynamicConfigFile=/conf/zoo.cfg.dynamic' if is_named else other}"
    )
    assert list_doubts(check(folder))[0] == ("differing server lists", ())


@pytest.mark.slow
def test_records_that_a_server_ignores_may_be_commits(tmp_path):
    data = encode_log(ALL[4:])
    files = {"log.100000001": encode_log(SOME), "log.100000005": data[:16] + bytes(20) + data[36:]}
    folder = write_ensemble(tmp_path, [Server(SOME, 1), Server(), Server(ALL, 1, files=files)])
    assert list_doubts(result := check(folder)) == [("lost quorum", (2, 3))]
    assert summarize_question(result) == ("lost quorum", ["1", "3 (damaged end)"])
    assert check(folder, wipe=3).restart.limitations == result.restart.limitations


@pytest.mark.slow
def test_a_long_record_and_a_needed_empty_voter_are_assumptions(tmp_path):
    long = log(record(payload(ALL[0], -1, pack(">i", -101) + bytes(3_000_000), digest=b"")))
    result = check(
        write_ensemble(tmp_path, [Server(), Server(), Server(ALL[:1], 1, files={"log.100000001": long})])
    )
    assert {"jute.maxbuffer is at least 3000036", "empty servers vote (db.autocreate=true)"} <= {
        *result.assumptions
    }


@pytest.mark.slow
def test_the_plan_has_the_steps_of_a_what_if_unless_they_lose_data(ensembles):
    def list_steps(name, **scope):
        return [
            (step.kind, step.servers) for step in check(ensembles / name, **scope).plan.procedure.steps[1:-1]
        ]

    assert list_steps("lagging", wipe=1) == [("set aside", (1,)), ("start", (1, 2, 3))]
    assert list_steps("lagging", down=1) == [("start", (2, 3))]
    assert list_steps("lagging", restore={1: ensembles / "backup-epoch-1"})[:2] == [
        ("restore", (1,)),
        ("set aside", (1,)),
    ]
    assert list_steps("one-wiped", first="1,3") == [("start", (1, 3)), ("start", (2,))]
    wiped = check(ensembles / "one-wiped", wipe=3)
    assert summarize_question(wiped) == ("no whole disk", ["1"])
    removed = wiped.plan.inventory[-1]
    assert (removed.names, removed.compared_with, removed.extra.count) == (("3 (as found)",), "1", 20)
    chosen = check(ensembles / "one-wiped", first="1,2")
    assert (chosen.restart.recommended, chosen.plan.procedure, chosen.plan.choices) == (None, None, ())


@pytest.mark.slow
def test_release_fixed_lets_a_server_with_a_later_epoch_join(tmp_path):
    assert (
        check(write_ensemble(tmp_path, HARM["an accepted epoch far ahead"][0]), release="fixed").verdict
        == "holds"
    )


@pytest.mark.slow
def test_a_write_before_a_server_joins_can_make_the_leader_send_a_log_with_a_gap(tmp_path):
    gap = Server(ALL, 1, ALL[-1], ALL[:4])
    folder = write_ensemble(tmp_path, [Server(ALL[:2], 1), gap, gap])
    assert (2, 3) not in list_harmful(check(folder, transactions=0))
    assert (2, 3) in list_harmful(check(folder))


@pytest.mark.slow
def test_an_observer_has_only_commits(tmp_path):
    servers = {1: Server(SOME, 1), 5: Server(SOME, 1), 7: Server(SOME, 1), 9: Server(ALL, 1)}
    result = check(write_ensemble(tmp_path, servers, format_config(servers, [9])))
    assert list_harmful(result) == [(1, 5), (1, 7), (5, 7)]


@pytest.mark.slow
def test_weights_decide_the_quorums(tmp_path):
    config = format_config((1, 2, 3), extra="group.1=1:2:3\nweight.1=3\nweight.2=1\nweight.3=1\n")
    result = check(write_ensemble(tmp_path, [Server(), Server(ALL, 1), Server(ALL, 1)], config))
    # Server 1 is a quorum by itself, and may decide before it hears another vote.
    assert list_harmful(result) == [(1,), (1, 2), (1, 2, 3), (1, 3)]
    assert result.restart.orders[-1].first == (1,)


@pytest.mark.slow
def test_if_every_order_does_harm_the_one_that_keeps_the_commits_is_first(tmp_path):
    result = check(
        write_ensemble(
            tmp_path / "gap", [Server(SOME, 1), Server(), Server(ALL, 1, ALL[7], ALL[:5] + ALL[8:])]
        )
    )
    assert [(order.is_harmful, bool(order.lost)) for order in result.restart.orders] == [
        *[(True, False)] * 2,
        (True, True),
    ]
    result = check(write_ensemble(tmp_path / "other", HARM["an empty disk"][0]), down=3)
    assert result.restart.recommended.is_harmful
    assert summarize_copy(result.plan.procedure)[:2] == (3, (1, 2))


@pytest.mark.slow
def test_what_if(ensembles):
    lagging = ensembles / "lagging"
    assert list_harmful(check(lagging, wipe=[2])) == [(1, 2)]
    assert list_harmful(check(lagging, down=3)) == []
    assert list_harmful(check(lagging, down="3", wipe="2")) == [(1, 2)]
    for backup in ("backup-epoch-2", "backup-epoch-2/s2", "backup-epoch-2/s2/version-2"):
        # The disk as found shows that the transactions were committed.
        assert list_harmful(check(lagging, restore={2: ensembles / backup})) == [(1, 2)]


@pytest.mark.slow
def test_first_selects_one_order_or_a_start_of_all_at_once(ensembles):
    assert check(ensembles / "one-wiped", first=[1, 3]).verdict == "holds"
    (order,) = check(ensembles / "one-wiped", first="1,2,3").restart.orders
    assert (order.leaders, order.is_harmful, order.is_certain) == ((1, 3), True, False)


@pytest.mark.slow
def test_a_missing_directory_is_not_empty(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), None])
    assert list_doubts(check(folder)) == [("missing directory", (3,))]
    assert check(folder, down=3).verdict == check(folder, wipe=3).verdict == "holds"
    assert list_doubts(check(folder, down=[2, 3])) == [("no quorum", (2, 3))]


@pytest.mark.slow
def test_a_myid_in_an_incomplete_archive_is_not_an_empty_directory(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1), Server(ALL, 1), Server()])
    assert check(folder).verdict == "holds"
    (folder / zabcheck.format_versions.ARCHIVE_MARKER).write_text(
        '{"format_version": 1, "incomplete": ["cut"]}'
    )
    assert list_doubts(check(folder)) == [("missing directory", (3,))]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("servers", "scope", "doubt"),
    [
        ([Server(ALL, 1), Server(), None], {"down": 3}, ("lost quorum", (2, 3))),
        ([Server(ALL, 1, ALL[-1], [])] * 3, {}, ("lost quorum", (1, 2, 3))),
        (
            [Server(ALL, 1), Server(ALL, 1), Server(ALL, 1, files={"log.10000000a": b""})],
            {},
            ("cannot start", (3,)),
        ),
        ([Server([], 1)] * 3, {}, ("no data", ())),
    ],
)
def test_no_pass_without_evidence(servers, scope, doubt, tmp_path):
    assert list_doubts(check(write_ensemble(tmp_path, servers), **scope)) == [doubt]


@pytest.mark.slow
def test_the_voters_are_not_guessed(tmp_path):
    folder = write_ensemble(tmp_path, [Server(ALL, 1)] * 3)
    for config in folder.glob("*/zoo.cfg"):
        config.unlink()
    assert list_doubts(check(folder)) == [("unknown voters", (1, 2, 3))]


@pytest.mark.slow
@pytest.mark.parametrize("name", ["lagging", "two-wiped"])
def test_an_unfinished_search_recommends_nothing(name, ensembles):
    complete = check(ensembles / name)
    result = check(ensembles / name, Options(limits=Limits(depth=complete.depth - 3)))
    assert result.verdict == {"lagging": "incomplete", "two-wiped": "violated"}[name]
    assert (result.restart.recommended, result.plan.procedure) == (None, None)
    assert all(order.is_harmful for order in result.restart.orders)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("name", ["two-wiped", pytest.param("gap-restored", marks=pytest.mark.long)])
def test_the_engines_collect_the_same_outcomes(name, ensembles):
    native, interpreted = (check(ensembles / name, engine=engine) for engine in ("native", "interpreted"))
    assert (native.outcomes, native.distinct_states) == (interpreted.outcomes, interpreted.distinct_states)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(
    "scope",
    [
        pytest.param({"election": "fine"}, marks=pytest.mark.long),
        pytest.param({"crashes": 1}, marks=pytest.mark.long),
        {"grain": "fine"},
    ],
    ids=str,
)
def test_wider_searches(scope, ensembles):
    assert list_harmful(check(ensembles / "one-wiped", **scope)) == [(1, 2)]
    assert check(ensembles / "lagging", release="fixed", **scope).verdict == "holds"


@pytest.mark.parametrize(
    ("scope", "message"),
    [
        ({"down": 4}, "--down: the ensemble has no server 4"),
        ({"wipe": "x"}, "--wipe: expected a server id"),
        ({"wipe": 2, "repair": 2}, "--wipe and --repair both name server 2"),
        ({"restore": "backup"}, "--restore: expected N=DIR"),
        ({"restore": ["1=a", "1=b"]}, "names server 1 twice"),
        ({"restore": {1: "/no/such/folder"}}, "/no/such/folder"),
        ({"first": 1}, "--first 1 is not a quorum"),
        ({"first": [1, 2], "down": 2}, "--first 1,2 is not a quorum"),
        ({"servers": 5}, "--servers"),
        ({"recording": None}, "needs a recording"),
        ({"recording": ["a", "b"]}, "expected one path"),
    ],
)
def test_invalid_options(scope, message, ensembles):
    with pytest.raises(UsageError, match=message):
        check(ensembles / "lagging", **scope)


@pytest.mark.slow
def test_observers_that_were_promoted_by_hand_did_not_vote_on_the_last_commits(tmp_path):
    servers = [Server(SOME, 1), Server(ALL, 1), Server(ALL, 1), Server(SOME, 1), Server(SOME, 1)]
    folder = write_ensemble(tmp_path, servers)
    assert list_harmful(check(folder)) == []
    for sid in (4, 5):
        (folder / f"s{sid}/zookeeper.log").write_text(
            f"2026-01-01 00:00:00,000 [myid:{sid}] - INFO  [QuorumPeer[myid={sid}]:o.a.z.s.q.QuorumPeer@906]"
            " - OBSERVING\n"
        )
    assert list_harmful(check(folder)) == [(1, 4, 5)]
