"""``zabcheck check --release R --quorum FILE``, and results for a release that is newer than the catalog."""

import json
import os
import re
import time
from itertools import islice

import pytest

import zabcheck as api
from tests.verdicts import ignore_vacuity
from zabcheck.checker import Options
from zabcheck.checks import release as release_check
from zabcheck.model.zookeeper.catalog.bugs import BUGS, find_bug
from zabcheck.model.zookeeper.catalog.single_server import NEEDS_SECOND_SERVER
from zabcheck.model.zookeeper.catalog.versions import RELEASE_NAMES

STATIC = "tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=/var/lib/zookeeper\n"
VOTERS = "".join(f"server.{sid}=zk{sid}.example:2888:3888\n" for sid in (1, 2, 3))
FIVE = VOTERS + "server.4=zk4.example:2888:3888\nserver.5=zk5.example:2888:3888\n"
OBSERVER = "server.6=zk6.example:2888:3888:observer\n"
SINGLE = "standaloneEnabled=false\nserver.1=zk1.example:2888:3888\n"
IN_TMP = STATIC.replace("/var/lib", "/tmp")  # noqa: S108 - only text
NEWER = "3.9.99 is newer than the catalog and is treated as 3.9.7"


@pytest.fixture
def write_config(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "conf").mkdir()

    def write(text, name="zoo.cfg"):
        (tmp_path / "conf" / name).write_text(text)
        return f"conf/{name}"

    return write


@pytest.fixture
def without_replays(monkeypatch):
    monkeypatch.setattr(release_check, "replay_known_bugs", lambda *_: iter(()))


@pytest.mark.slow
def test_five_voters_get_a_counterexample_and_the_worst_bug_first(zabcheck, write_config, golden_output):
    file = write_config(STATIC + FIVE + OBSERVER)
    outcome = zabcheck("check", "--release", "3.9.5", "--quorum", file, "--json", "result.json")
    golden_output(outcome)
    assert outcome.status == 1
    verbose = zabcheck("check", "--release", "3.9.5", "--quorum", file, "--verbose")
    top = " ".join(verbose.out.splitlines()[:26])
    assert re.search(r"replay-unlinks-znode\*  lost write; may apply.*?Action: .*restore-undone", top)
    assert "trunc-of-committed  lost write; replayed" in top
    assert zabcheck("replay", "result.json").status == 1


@pytest.mark.parametrize(
    ("release", "text", "excluded", "kept"),
    [
        ("3.9.5", STATIC + VOTERS, {"reconfig-forgotten", "ZOOKEEPER-5088"}, {"restore-undone"}),
        ("3.9.5", STATIC + "reconfigEnabled=true\n" + VOTERS, {"ZOOKEEPER-5088"}, {"reconfig-forgotten"}),
        ("3.9.5", STATIC + "observerMasterPort=2191\n" + VOTERS, {"ZOOKEEPER-5088"}, set()),
        ("3.9.5", STATIC + "observerMasterPort=2191\n" + VOTERS + OBSERVER, set(), {"ZOOKEEPER-5088"}),
        (
            "3.9.5",
            STATIC + "observerMasterPort=2191\nreconfigEnabled=true\n" + VOTERS,
            set(),
            {"ZOOKEEPER-5088"},
        ),
        ("3.9.5", STATIC + "admin.enableServer=false\n" + VOTERS, {"restore-undone"}, set()),
        ("3.9.5", STATIC + "admin.restore.enabled=false\n" + VOTERS, {"restore-undone"}, set()),
        ("3.9.5", STATIC + "admin.enableServer=FALSE\n" + VOTERS, set(), {"restore-undone"}),
        ("3.5.2", STATIC + VOTERS, set(), {"reconfig-forgotten", "ZOOKEEPER-2959"}),
        ("3.5.3", STATIC + VOTERS, {"reconfig-forgotten", "ZOOKEEPER-2959"}, {"ZOOKEEPER-3829"}),
        ("3.4.5", STATIC + VOTERS + OBSERVER, set(), {"ZOOKEEPER-1551", "ZOOKEEPER-2959"}),
        (
            "3.8.4",
            STATIC + SINGLE,
            {"ZOOKEEPER-4643", "trunc-of-committed"},
            {"power-loss", "ZOOKEEPER-2332"},
        ),
        ("3.9.5", STATIC + SINGLE, {"ZOOKEEPER-1549"}, {"replay-unlinks-znode", "replay-breaks-acl"}),
        ("3.8.4", STATIC + SINGLE + OBSERVER, set(), {"ZOOKEEPER-4643"}),
        ("3.8.4", STATIC + SINGLE + "reconfigEnabled=true\n", set(), {"ZOOKEEPER-4643"}),
    ],
)
@pytest.mark.usefixtures("without_replays")
def test_the_file_excludes_the_bugs_of_features_that_are_off(write_config, release, text, excluded, kept):
    result = api.check(scope={"release": release, "quorum": write_config(text)})
    status = {each.bug.name: each.status for each in result.exposures}
    assert {name: status[name] for name in excluded | kept} == {
        **dict.fromkeys(excluded, "excluded"),
        **dict.fromkeys(kept, "may apply"),
    }


@pytest.mark.slow
@pytest.mark.parametrize("release", ["3.8.4", "3.9.6", "3.10.0"])
def test_the_screen_of_three_voters_has_at_most_35_lines(zabcheck, write_config, monkeypatch, release):
    monkeypatch.setenv("COLUMNS", "80")
    outcome = zabcheck("check", "--release", release, "--quorum", write_config(IN_TMP + VOTERS))
    lines = outcome.out.splitlines()
    assert (outcome.status, len(lines) <= 35, max(map(len, lines)) <= 80) == (1, True, True), outcome.out
    assert re.match(
        r"Warning: .* /tmp can delete all data\..* move its whole dataDir",
        " ".join(" ".join(lines[1:3]).split()),
    )
    assert re.search(
        r"^- (Upgrade|Before you start)(.*\n)+? +lost write: ", "\n".join(lines[:24]), re.MULTILINE
    )


@pytest.mark.slow
@pytest.mark.long_except("3.4.14", "3.8.4", "3.8.7", "3.9.6", "3.10.0")
@pytest.mark.parametrize("release", [name for name in RELEASE_NAMES if name != "fixed"])
@pytest.mark.usefixtures("without_replays")
def test_the_screen_names_every_bug_that_harms_data_and_each_action_once(
    zabcheck, write_config, tmp_path, release
):
    for members in (VOTERS, SINGLE, VOTERS + OBSERVER + "reconfigEnabled=true\n"):
        file = write_config(STATIC + members)
        text = " ".join(
            zabcheck("check", "--release", release, "--quorum", file, "--json", "r.json").out.split()
        )
        report = json.loads((tmp_path / "r.json").read_bytes())
        bugs = [bug for bug in report["all_bugs"] if bug["harms_data"] and bug["status"] != "excluded"]
        upgrades = [report["upgrade"], *report["upgrade"]["later"]] if report["upgrade"] else []
        advised = [each for each in upgrades if re.search(f"(Upgrade to|These need) {each['release']}", text)]
        added = [name for each in advised for name in each["adds"] if find_bug(name).harms_data]
        targets = {
            bug["action"].split()[2].rstrip(",") for bug in bugs if bug["action"].startswith("upgrade")
        }
        assert {each["release"] for each in advised} == targets
        assert bugs
        assert {*added, *(bug["name"] for bug in bugs)} <= set(re.findall(r"[\w-]+", text)), text
        for action in {bug["action"] for bug in bugs if not bug["action"].startswith(("upgrade", "none"))}:
            assert text.count(action[1:]) == 1, action


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("dataDir=/tmp/zookeeper\n", ["of /tmp .* move its whole dataDir,", "autopurge is off"]),
        (
            "dataDir=/data\ndataLogDir=//var/tmp/\nautopurge.purgeInterval=1\n",
            ["of /var/tmp .* move its whole dataLogDir,"],
        ),
        (
            "dataDir=/x/../tmp\ndataLogDir=/tmp/log\nautopurge.purgeInterval=+012\n",
            ["dataDir and dataLogDir"],
        ),
        ("dataDir=/tmpfs\ndataLogDir=/tmp/../srv/tmp\nautopurge.purgeInterval=1\n", []),
        ("dataDir=tmp/zk\nautopurge.snapRetainCount=3\n", ["autopurge is off"]),
        ("dataDir=/data\nautopurge.purgeInterval=0\n", ["autopurge is off"]),
        ("dataDir=/data\nautopurge.purgeInterval=-1\n", ["autopurge is off"]),
        ("", []),
    ],
)
@pytest.mark.usefixtures("without_replays")
def test_both_commands_warn_of_the_storage_settings(zabcheck, write_config, settings, expected):
    file = write_config(settings + VOTERS)
    warnings = api.check(scope={"release": "3.9.6", "quorum": file}).warnings
    assert all(re.search(pattern, text) for pattern, text in zip(expected, warnings, strict=True))
    screen = " ".join(zabcheck("quorum", file).out.split())
    assert (screen.count("Warning:"), all(text in screen for text in warnings)) == (len(warnings), True)


def test_the_bugs_that_need_a_second_server_are_cataloged():
    assert {find_bug(name).name for name in NEEDS_SECOND_SERVER} == NEEDS_SECOND_SERVER


@pytest.mark.slow
@pytest.mark.long_except("ZOOKEEPER-4882")
@pytest.mark.parametrize("name", [bug.name for bug in BUGS if bug.name in NEEDS_SECOND_SERVER])
def test_a_search_of_one_server_does_not_find_a_bug_that_needs_a_second(name):
    scope = {"servers": 1, "observers": 0, "absent": 0, "reconfigurations": 0}
    result = api.check("zookeeper", scope, Options(workers=1), variant=name)
    assert ignore_vacuity(result) == "holds"


@pytest.mark.parametrize("name", ["zoo.cfg.dynamic.100000000", "servers.cfg"])
@pytest.mark.usefixtures("without_replays")
def test_a_dynamic_file_alone_excludes_nothing(write_config, name):
    result = api.check(scope={"release": "3.9.5", "quorum": write_config(VOTERS, name)})
    assert {each.status for each in result.exposures} == {"may apply"}


@pytest.mark.parametrize("release", ["3.9.5", "fixed"])
def test_without_a_counterexample_the_result_is_inconclusive(zabcheck, write_config, release):
    file = write_config(STATIC + "standaloneEnabled=false\nforceSync=no\nserver.1=zk1.example:2888:3888\n")
    outcome = zabcheck("check", "--release", release, "--quorum", file, "--json", "-")
    document = json.loads(outcome.out)
    assert (outcome.status, document["verdict"], document["counterexample"]) == (3, "incomplete", None)
    assert "replayed" not in {bug["status"] for bug in document["all_bugs"]}
    assert "remove forceSync from conf/zoo.cfg" in outcome.err


def test_an_ensemble_that_is_too_large_for_the_model_gets_the_list(write_config):
    servers = "".join(f"server.{sid}=zk{sid}.example:2888:3888\n" for sid in range(1, 12))
    result = api.check(scope={"release": "3.9.5", "quorum": write_config(STATIC + servers)})
    assert (result.verdict, result.exposures[0].bug.name) == ("incomplete", "replay-unlinks-znode")


@pytest.mark.slow
@pytest.mark.parametrize("count", [0, 1])
def test_a_limit_that_ends_the_replays_is_reported(write_config, monkeypatch, count):
    scope = {"release": "3.9.5", "quorum": write_config(STATIC + VOTERS)}
    replays = list(islice(release_check.replay_known_bugs(*scope.values()), count))

    def replay_until_stopped(*_):
        yield from replays
        time.sleep(0.1)

    monkeypatch.setattr(release_check, "replay_known_bugs", replay_until_stopped)
    result = api.check(scope=scope, options=Options(limits=api.Limits(seconds=0.05)))
    assert "time limit" in (result.warnings[-1] if count else result.reason)


@pytest.mark.slow
def test_the_headline_names_the_guarantee_that_the_counterexample_violates(zabcheck, write_config):
    file = write_config(STATIC + VOTERS + "group.1=1:2:3\nweight.1=2\nweight.2=1\nweight.3=1\n")
    outcome = zabcheck("check", "--release", "3.9.5", "--quorum", file, "--quiet")
    assert outcome.out.startswith("violated: ZooKeeper 3.9.5 with 3 voters can keep or deliver a proposal")


@pytest.mark.parametrize(
    ("release", "start", "warning"),
    [
        ("3.8", "", "3.8 is treated as 3.8.8"),
        ("3.9.5", "\ufeffreconfigEnabled=true\n", "byte order mark"),
        ("3.9.5", "reconfigEnabled\\ =true\nforceSync=no\n", "remove forceSync"),
    ],
)
@pytest.mark.usefixtures("without_replays")
def test_a_doubtful_input_gets_a_warning_and_hides_no_bug(write_config, release, start, warning):
    result = api.check(scope={"release": release, "quorum": write_config(start + STATIC + VOTERS)})
    assert any(warning in text for text in result.warnings)
    assert not (start and any(each.exclusion for each in result.exposures))


def test_nothing_is_replayed_if_the_release_has_other_quorums_than_those_read(write_config):
    file = write_config(STATIC + VOTERS + "oraclePath=/oracle\ngroup.1=1:2:3\nweight.1=5\n")
    assert api.check(scope={"release": "3.6.4", "quorum": file}).verdict == "incomplete"


@pytest.mark.slow
def test_the_file_can_be_a_pipe(zabcheck):
    source, sink = os.pipe()
    with os.fdopen(sink, "w") as stream:
        stream.write(STATIC + VOTERS)
    with os.fdopen(source):
        assert zabcheck("check", "--release", "3.9.5", "--quorum", f"/dev/fd/{source}").status == 1


@pytest.mark.slow
@pytest.mark.parametrize("servers", [VOTERS, VOTERS.partition("server.3")[0]])
@pytest.mark.parametrize("option", ["--junit", "--markdown", "--html"])
def test_every_report_names_the_worst_bug(zabcheck, write_config, tmp_path, option, servers):
    zabcheck("check", "--release", "3.9.5", "--quorum", write_config(STATIC + servers), option, "report")
    assert "replay-unlinks-znode" in (tmp_path / "report").read_text()


def test_a_gate_refuses_a_check_that_never_passes(zabcheck, write_config, golden_error):
    write_config(STATIC + VOTERS)
    gate = write_config('[[check]]\nrelease = "3.9.5"\nquorum = "zoo.cfg"\nexpect = "holds"\n', "gate.toml")
    golden_error(zabcheck("gate", gate))


@pytest.mark.slow
@pytest.mark.usefixtures("without_replays")
def test_the_screen_has_the_list_of_releases(zabcheck, write_config):
    file = write_config(VOTERS, "zoo.cfg.dynamic")
    listed = json.loads(zabcheck("releases", "3.8.4", "--json", "-").out)[0]
    checked = json.loads(zabcheck("check", "--release", "3.8.4", "--quorum", file, "--json", "-").out)
    assert [{key: bug[key] for key in listed["all_bugs"][0]} for bug in checked["all_bugs"]] == listed[
        "all_bugs"
    ]
    assert checked["upgrade"] == listed["upgrade"]


@pytest.mark.parametrize(
    "arguments",
    [
        "--quorum conf/zoo.cfg",
        "--release 3.9.5 --quorum conf/missing.cfg",
        "--release 3.9.5 --quorum conf/zoo.cfg --crashes 2",
        "--release 3.9.5 --quorum conf/zoo.cfg --property CommittedSurvives",
        "--release 3.9.5 --quorum conf/zoo.cfg --bug ZOOKEEPER-1549",
        "--release 3.9.5 --qourum conf/zoo.cfg",
    ],
)
def test_bad_arguments_get_an_error(zabcheck, write_config, golden_error, arguments):
    write_config(STATIC + VOTERS)
    golden_error(zabcheck("check", *arguments.split()))


@pytest.mark.parametrize("command", ["check", "simulate", "graph", "explore"])
@pytest.mark.parametrize("option", ["--quorum", "--from", "--typo"])
def test_an_options_value_is_never_run_as_a_model(zabcheck, write_config, tmp_path, command, option):
    file = write_config("open('ran', 'w').close()\n", "model.py")
    assert zabcheck(command, option, file).status == 2
    assert not (tmp_path / "ran").exists()


@pytest.mark.slow
@pytest.mark.parametrize("output", ["", "--quiet", "--json -", "--junit -"])
@pytest.mark.parametrize(
    "command",
    [
        "check fle --servers 2",
        "check --max-states 10",
        "check --quorum conf/zoo.cfg",
        "check failover --quorum conf/zoo.cfg --max-states 10",
        "check restart --from lost-volume",
        "simulate zookeeper --walks 1",
        "validate healthy",
    ],
)
@pytest.mark.usefixtures("without_replays")
def test_every_result_says_that_a_release_is_newer_than_the_catalog(zabcheck, write_config, command, output):
    write_config(STATIC + VOTERS)
    outcome = zabcheck(*command.split(), "--release", "3.9.99", *output.split())
    assert NEWER in " ".join((outcome.err if output == "--quiet" else outcome.out).split())


@pytest.mark.parametrize(("release", "count"), [("3.9.7", 2), ("3.10.0", 0), ("fixed", 0)])
@pytest.mark.usefixtures("without_replays")
def test_warns_of_the_settings_that_the_release_refuses(zabcheck, write_config, release, count):
    write_config(f"{VOTERS}server.4=zk4.example:2888:3888;2181;2182\n", "members")
    file = write_config(f"{STATIC}autopurge.purgeInterval=30m\ndynamicConfigFile=members\n")
    output = " ".join(zabcheck("check", "--release", release, "--quorum", file).out.split())
    assert output.count("needs ZooKeeper 3.10; earlier releases refuse to start") == count


@pytest.mark.slow
def test_a_sweep_a_gate_and_a_listing_say_so_too(zabcheck, write_config):
    gate = write_config(
        '[[check]]\nmodel = "fle"\nrelease = "3.9.99"\nservers = 2\nexpect = "holds"\n', "gate.toml"
    )
    sweep = ("check", "fle", "--servers", "2..3", "--max-states", "10", "--release", "3.9.99")
    for arguments in (("gate", gate), sweep, ("releases", "3.9.99"), ("releases", "3.9.99", "--json", "-")):
        assert NEWER in " ".join(zabcheck(*arguments).out.split()), arguments


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stored", "given"),
    [("3.8.6", "3.8.7"), ("3.8.7", "3.8.8"), ("3.9.5", "3.9.6"), ("3.9.6", "3.9.7"), ("master", "3.10.0")],
)
def test_a_checkpoint_opens_with_a_release_that_it_stored_as_the_predecessor(tmp_path, stored, given):
    path, scope = tmp_path / "checkpoint", {"servers": 2}
    api.check("fle", scope | {"release": stored}, Options(checkpoint=path, limits=api.Limits(states=20)))
    resumed = api.check("fle", scope | {"release": given}, Options(resume=path))
    assert resumed.notes[0].startswith("resumed")
    assert (ignore_vacuity(resumed), resumed.scope["release"]) == ("holds", given)
