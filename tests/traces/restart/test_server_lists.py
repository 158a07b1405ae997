"""No pass and no steps for a server that would start with a wrong server list or id, whatever zoo.cfg is given."""

import json
import shutil

import pytest

from tests.traces.outages import ServerLog, serving
from tests.traces.restart.ensembles import Server, format_config, write_ensemble
from tests.traces.restart.test_search import ALL, SOME, check, lacks_only_layout, list_doubts, list_harmful
from zabcheck import validate
from zabcheck.cli.main import main

THREE, FIVE = format_config((1, 2, 3)), format_config((1, 2, 3, 4, 5))
STANDALONE = "dataDir=/data\nclientPort=2181\n"
OTHER_LISTS = {
    "larger": FIVE,
    "observer": format_config((1, 2, 3), [3]),
    "weights": THREE + "group.1=1:2:3\nweight.3=5\n",
    "standalone": STANDALONE,
    "address": THREE.replace("zk1:", "old-zk1:"),
}


@pytest.fixture
def given(tmp_path):
    """A zoo.cfg of three servers, outside the recording."""
    (path := tmp_path / "given.cfg").write_text(THREE)
    return path


@pytest.fixture
def folder(tmp_path):
    return write_ensemble(tmp_path / "r", [Server(ALL, 1)] * 3)


def list_started(result):
    assert result.verdict == "holds"
    return [sid for step in result.plan.procedure.steps if step.kind == "start" for sid in step.servers]


def list_assumed_lists(result):
    return [each for each in result.assumptions if "given zoo.cfg" in each]


def run_both_commands(folder, capsys, config=None):
    """Yield the JSON plan and the action of `validate` and of ``check restart``, neither of which may pass."""
    report = folder.with_name("report.json")
    for *command, option in (("validate", "--config"), ("check", "restart", "--from", "--quorum")):
        options = [option, str(config)] if config else []
        assert main([*command, str(folder), *options, "--json", str(report)]) in (3, 4)
        screen = " ".join(capsys.readouterr().out.split())
        action = screen.partition("Action: ")[2].partition("; start no server yet")[0]
        yield json.loads(report.read_text())["plan"], action


def write_refused_probes(folder):
    for home in folder.iterdir():
        (home / "srvr.txt").write_text("# srvr at 2027-01-01 00:00:00 +0000\n# failed: Connection refused\n")


@pytest.mark.slow
def test_a_leader_whose_folder_has_a_former_list_is_not_healthy(tmp_path):
    """The folders of servers 1 to 3 were restored from before a reconfig that added the others."""
    folder = write_ensemble(tmp_path, [Server(SOME, 1)] * 3 + [Server(ALL, 1)] * 2)
    for sid in range(1, 6):
        name, version = (THREE, 0x100000000) if sid <= 3 else (FIVE, ALL[-1])
        servers = "".join(line for line in name.splitlines(keepends=True) if line.startswith("server."))
        (folder / f"s{sid}/zoo.cfg.dynamic.{version:x}").write_text(servers)
        (folder / f"s{sid}/zoo.cfg").write_text(
            f"{STANDALONE}dynamicConfigFile=zoo.cfg.dynamic.{version:x}\n"
        )
    logs = serving() | {sid: ServerLog(sid, second=1) for sid in (4, 5)}
    for sid in (4, 5):
        logs[sid].start()
        logs[sid].follow(0)
    for sid, log in logs.items():
        (folder / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    outcome = validate(folder)
    assert (outcome.status, [each.kind for each in outcome.plan.doubts]) == (
        "inconclusive",
        ["differing server lists"],
    )


@pytest.mark.slow
def test_two_of_five_servers_with_an_old_list_start_only_once_it_is_replaced(tmp_path, given, capsys):
    folder = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 2 + [Server(ALL, 1)] * 3)
    write_refused_probes(folder)
    given.write_text(FIVE)
    for sid in (1, 2):
        (folder / f"s{sid}/zoo.cfg").write_text(THREE)
    for plan, action in run_both_commands(folder, capsys, given):
        assert [(each["kind"], each["servers"]) for each in plan["doubts"]] == [("other server list", [1, 2])]
        assert (plan["steps"], plan["choices"], plan["alternative"]) == ([], [], None)
        assert action.startswith("put that server list on every server that will start")
    for sid in (1, 2):
        shutil.copy(given, folder / f"s{sid}/zoo.cfg")
    result = check(folder, quorum=given, transactions=0)
    assert (list_started(result), list_assumed_lists(result)) == ([1, 2, 3, 4, 5], [])


@pytest.mark.slow
@pytest.mark.parametrize("name", OTHER_LISTS)
def test_only_a_server_that_stays_down_may_keep_another_list(name, folder, given):
    (folder / "s3/zoo.cfg").write_text(OTHER_LISTS[name])
    assert list_doubts(check(folder))[0] == ("differing server lists", ())
    result = check(folder, quorum=given)
    assert (list_doubts(result), result.plan.procedures) == ([("other server list", (3,))], ())
    assert list_started(check(folder, quorum=given, down=3)) == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize(
    "server", [Server(ALL, 1, files={"log.10000000a": b""}), Server()], ids=["damaged", "empty"]
)
def test_a_repair_or_a_wipe_does_not_change_the_list(server, tmp_path, given):
    folder = write_ensemble(tmp_path / "r", [Server(ALL, 1), Server(ALL, 1), server])
    (folder / "s3/zoo.cfg").write_text(STANDALONE)
    for scope in ({}, {"wipe": 3}):
        plan = check(folder, quorum=given, **scope).plan
        assert ([each.kind for each in plan.doubts], plan.procedures) == (["other server list"], ())


@pytest.mark.slow
def test_a_wildcard_in_the_given_list_hides_no_other_address(folder, given):
    given.write_text(THREE.replace("zk1:", "0.0.0.0:"))
    assert list_started(check(folder, quorum=given)) == [1, 2, 3]
    (folder / "s3/zoo.cfg").write_text(OTHER_LISTS["address"])
    assert list_doubts(check(folder, quorum=given)) == [("differing server lists", ())]


@pytest.mark.slow
def test_the_list_of_a_server_without_a_zoo_cfg_is_a_named_assumption(folder, given):
    (folder / "zoo.cfg").write_text(FIVE)
    assert list_started(check(folder, quorum=given)) == [1, 2, 3]
    (folder / "s3/zoo.cfg").unlink()
    assert list_doubts(check(folder, quorum=given)) == [("other server list", (3,))]
    (folder / "zoo.cfg").unlink()
    result = check(folder, quorum=given)
    assert lacks_only_layout(result)
    assert list_assumed_lists(result) == ["the server.N lines of server 3 are those of the given zoo.cfg"]


@pytest.mark.slow
def test_a_retired_server_may_keep_its_list(tmp_path, given):
    folder = write_ensemble(tmp_path / "r", [Server(ALL, 1)] * 4, THREE)
    (folder / "s4/zoo.cfg").write_text(format_config((1, 2, 3, 4)))
    assert list_started(check(folder, quorum=given)) == [1, 2, 3]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("versions", "doubts"),
    [
        pytest.param({1: ALL[0]}, [], id="one older"),
        pytest.param({1: ALL[0], 2: ALL[0]}, [("other server list", (1, 2))], id="a quorum of older"),
        pytest.param({1: ALL[2]}, [("other server list", (1,))], id="one newer"),
    ],
)
def test_a_server_replaces_an_older_dynamic_list_by_itself(versions, doubts, tmp_path, given):
    """The servers in ``versions`` list three voters, and the others four."""
    folder = write_ensemble(tmp_path / "r", [Server(ALL, 1)] * 4)
    given.write_text(format_config((1, 2, 3, 4)))
    for sid in (1, 2, 3, 4):
        name = f"zoo.cfg.dynamic.{versions.get(sid, ALL[1]):x}"
        members = THREE if sid in versions else given.read_text()
        (folder / f"s{sid}/zoo.cfg").write_text(f"dataDir=/data\ndynamicConfigFile=/conf/{name}\n")
        (folder / f"s{sid}/{name}").write_text(members.partition("\n")[2])
    result = check(folder, quorum=given, transactions=0)
    assert [(each.kind, each.servers) for each in result.plan.doubts] == doubts
    assert result.verdict == ("incomplete" if doubts else "holds")


def test_a_recording_without_disks_gets_no_advice_to_start_with_another_list(tmp_path, given):
    folder = write_ensemble(tmp_path / "r", [Server()] * 3)
    write_refused_probes(folder)
    for home in folder.iterdir():
        (home / "myid").unlink()
        (home / "version-2").rmdir()
    assert validate(folder, config=given).advice.kind.name == "START_PEER"
    (folder / "s3/zoo.cfg").write_text(FIVE)
    assert validate(folder, config=given).advice.kind.name == "KEEP_STOPPED"


def test_nor_does_one_in_which_old_lists_can_elect_a_second_leader(tmp_path):
    folder = write_ensemble(tmp_path / "r", [Server()] * 5)
    write_refused_probes(folder)
    for home in folder.iterdir():
        (home / "myid").unlink()
        (home / "version-2").rmdir()
    assert validate(folder).advice.kind.name == "START_PEER"
    for name in ("s1", "s2"):
        (folder / name / "zoo.cfg").write_text(format_config((1, 2, 3)))
    assert validate(folder).advice.kind.name == "KEEP_STOPPED"


TWO_CLIENT_PORTS = THREE.removeprefix("dataDir=/data\n").replace(":3888", ":3888;2181;2182")
DYNAMIC = "dataDir=/data\ndynamicConfigFile=/conf/zoo.cfg.dynamic\n"
PURGE = "autopurge.purgeInterval=30m\n"
SYNTAX_OF_3_10 = {
    "time-unit": {"zoo.cfg": THREE + PURGE},
    "time-unit-with-dynamic-file": {
        "zoo.cfg": DYNAMIC + PURGE,
        "zoo.cfg.dynamic": THREE.removeprefix("dataDir=/data\n"),
    },
    "client-ports": {"zoo.cfg": f"dataDir=/data\n{TWO_CLIENT_PORTS}"},
    "client-ports-in-dynamic-file": {"zoo.cfg": DYNAMIC, "zoo.cfg.dynamic": TWO_CLIENT_PORTS},
}


@pytest.mark.slow
@pytest.mark.parametrize("files", SYNTAX_OF_3_10.values(), ids=SYNTAX_OF_3_10)
def test_no_start_with_a_setting_that_the_release_refuses(folder, files):
    for name, text in files.items():
        (folder / "s3" / name).write_text(text)
    result = check(folder, release="3.9.7")
    assert (list_doubts(result), result.plan.procedure) == ([("refused setting", (3,))], None)
    assert check(folder, release="3.10.0").verdict == "holds"


def test_the_given_file_hides_no_oracle(folder, given):
    (folder / "s3/zoo.cfg").write_text(f"{THREE}oraclePath=/oracle\n")
    assert list_doubts(check(folder, quorum=given)) == [("oracle quorum", ())]


@pytest.mark.slow
def test_the_recorded_voters_decide_what_was_committed(tmp_path, given):
    servers = {1: Server(SOME, 1), 2: Server(SOME, 1), 3: Server(ALL, 1), 4: None, 5: None}
    folder = write_ensemble(tmp_path / "r", servers)
    assert list_harmful(check(folder, quorum=given)) == [(1, 2)]
    for sid in (2, 3):
        shutil.rmtree(folder / f"s{sid}")
    given.write_text(format_config((1,), extra="standaloneEnabled=false\n"))
    # Once its zoo.cfg is corrected, no file shows that server 1 has had peers.
    assert sorted(list_doubts(check(folder, quorum=given))) == [
        ("lost quorum", (2, 3, 4, 5)),
        ("other server list", (1,)),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("is_given", [False, True])
def test_a_duplicate_id_gets_one_action(is_given, folder, given, capsys):
    (folder / "s3/myid").write_text("2")
    (folder / "s3").rename(folder / "s2-again")  # as `collect` names it
    for plan, action in run_both_commands(folder, capsys, given if is_given else None):
        assert [(each["kind"], each["servers"]) for each in plan["doubts"]] == [("duplicate id", [2])]
        assert action.startswith("set each server's myid")
        assert ";" not in action
