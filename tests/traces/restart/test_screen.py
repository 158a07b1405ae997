"""A plan on a terminal of 80 columns: its hosts, its remedies, and its commands when they are pasted into a shell."""

import json
import os
import re
import shutil
import subprocess
from itertools import takewhile

import pytest

from tests.compatibility.plan_client import change_files
from tests.traces import outages
from tests.traces.history.test_crash_loops import exit_on_error, run_out_of_memory
from tests.traces.incidents import test_reconfig_stalls as stalls
from tests.traces.restart.ensembles import Server, format_config, write_ensemble, zxids
from tests.traces.restart.test_interruptions import read_disk
from tests.traces.restart.test_layouts import arrange
from tests.traces.restart.test_search import ALL, SOME
from zabcheck.cli.main import main
from zabcheck.reports.text.advice import ADVICE_TEMPLATES
from zabcheck.reports.text.plan_commands import quote
from zabcheck.reports.text.plan_remedies import PREPARATIONS
from zabcheck.traces.restart.hosts import are_pods

# Server 3 alone has the last transactions, so a plan needs a start order or a copy.
SERVERS = [Server(SOME, 1), Server(), Server(ALL + zxids(2, 3), 2)]
PODS = [f"zk-{n}.zk-hs.default.svc.cluster.local" for n in range(3)]
# They are interactive, as for an operator, which enables history expansion.
SHELLS = {"sh": ["sh", "-i"], "bash": ["bash", "--norc", "-i"], "zsh": ["zsh", "-fi"]}


@pytest.fixture(autouse=True)
def terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")


@pytest.fixture(params=SHELLS)
def paste(request, tmp_path):
    if not shutil.which(request.param):
        pytest.skip(f"{request.param} is not installed")

    def run(lines, folder):
        return subprocess.run(
            SHELLS[request.param],
            input="".join(f"{line}\n" for line in (*lines, "exit $?")).encode(),
            cwd=folder,
            env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
            capture_output=True,
            start_new_session=True,
            timeout=60,
            check=False,
        )

    return run


def configure(hosts, extra=""):
    return re.sub(r"zk(\d)", lambda name: hosts[int(name[1]) - 1], format_config((1, 2, 3), extra=extra))


def show(capsys, root, *options, command=("validate",)):
    """Return the screen and the JSON report."""
    report = root.with_name("report.json")
    main([*command, str(root), "--release", "3.8.0", "--json", str(report), *options])
    return capsys.readouterr().out, json.loads(report.read_text())


def flatten(screen):
    return " ".join(screen.split())


def select_command(screen, number, sid=None):
    """Return the lines that an operator selects in a step: those below the server's label, if there are labels."""
    rows = screen.partition(f"\n  {number}. ")[2].splitlines()[1:]
    rows = list(takewhile(lambda row: row.startswith(" " * 5), rows))
    start = rows.index(f"     server {sid}:") + 1 if sid else [row[5] for row in rows].index(" ")
    return list(takewhile(lambda row: row.startswith(" " * 7), rows[start:]))


def write_pods(tmp_path, data, logs):
    """Return the recording of pods with these folders, which is also their disks, and the home of each."""
    data_value, logs_value = (each.replace("\\", "\\\\").replace("\n", "\\n") for each in (data, logs))
    config = configure(PODS, f"dataLogDir={logs_value}\n").replace("/data", data_value)
    root = tmp_path / "r"
    arrange(write_ensemble(tmp_path / "merged", SERVERS, config), root, ("s{}", "s{}/data", "s{}/logs"))
    homes = shutil.copytree(root, tmp_path / "hosts")
    for folder in [*homes.glob("s*/data"), *homes.glob("s*/logs")]:
        folder.rename(folder.with_name(data if folder.name == "data" else logs))
    return root, {sid: homes / f"s{sid}" for sid in (1, 2, 3)}


@pytest.mark.slow
@pytest.mark.long_cases("sh-plain", "zsh-plain")
@pytest.mark.parametrize(
    ("data", "logs"), [("data", "logs"), ("da'ta  $(x) !y", 't"x\n##[n] 5%\\')], ids=["plain", "odd"]
)
def test_pasted_commands_replace_a_disk(data, logs, paste, tmp_path, capsys):
    root, homes = write_pods(tmp_path, data, logs)
    screen, report = show(capsys, root)
    _, copy, swap, *_ = report["plan"]["alternative"]["steps"]
    check, lines, before = select_command(screen, 1), select_command(screen, 3), read_disk(homes[1])
    assert max(map(len, lines if data == "data" else lines[:-1])) <= 80
    assert " ".join(map(str.strip, lines)) == swap["operations"][0]["command"]
    assert paste(check, homes[1]).returncode == 0

    early = paste(lines, homes[1])
    assert (early.returncode, read_disk(homes[1])) == (1, before)
    for each in copy["operations"]:
        shutil.copytree(homes[3] / each["path"], homes[each["server"]] / each["target"])
    assert paste(lines, homes[1]).returncode == 0
    assert before != read_disk(homes[1]) == read_disk(homes[3])
    assert read_disk(homes[1], "version-2.old*") == before


@pytest.mark.slow
def test_the_first_step_refuses_a_link(paste, tmp_path, capsys):
    root, homes = write_pods(tmp_path, "data", "logs")
    screen, report = show(capsys, root)
    folder = homes[1] / "logs/version-2"
    folder.symlink_to(folder.rename(homes[1] / "volume"))
    done = paste(select_command(screen, 1), homes[1])
    assert (done.returncode, b"./logs/version-2 is a link" in done.stderr) == (1, True)
    # A program may run an operation's command instead of the backup or the copy.
    backup, copy, *_ = report["plan"]["alternative"]["steps"]
    assert {each["command"] for step in (backup, copy) for each in step["operations"]} == {None}


@pytest.mark.slow
def test_the_label_of_a_command_has_its_own_line(paste, tmp_path, capsys):
    servers = [Server(ALL, 1, files={f"log.{sid}00000fff": b""}) for sid in (1, 2, 3)]
    root = write_ensemble(tmp_path / "r", servers, format_config((1, 2, 3)).replace("/data", "."))
    screen, report = show(capsys, root)
    twin = shutil.copytree(root, tmp_path / "twin")
    change_files(report["plan"]["steps"][1], {sid: twin / f"s{sid}" for sid in (1, 2, 3)})
    assert paste(select_command(screen, 2, sid=2), root / "s2").returncode == 0
    moved = [[each.name for each in folder.glob("s2/log.*")] for folder in (root, twin)]
    assert moved == [["log.200000fff"]] * 2


@pytest.mark.parametrize("word", ['a\'b "c" !d', "a\nb", "\x1b[2J\t%s\\n", "é\u202e\udcff", "-##[x]"])
def test_a_quoted_word_reaches_the_command_unchanged(word, paste, tmp_path):
    assert quote(word).isprintable()
    paste([f"printf %s {quote(word)} >out"], tmp_path)
    assert (tmp_path / "out").read_bytes() == os.fsencode(word)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("hosts", "options", "line"),
    [
        (
            ["a.example", "b.example", "[fd00::3]"],
            (),
            "Hosts: server 1 is a.example, 2 is b.example, 3 is fd00::3",
        ),
        (PODS, (), "Pods: server 1 is zk-0, 2 is zk-1, 3 is zk-2"),
        (PODS, ("--redact",), "Pods: server 1 is host-1, 2 is host-2, 3 is host-3"),
        (["127.0.0.1", "127.0.0.2", "localhost"], (), None),
    ],
)
def test_one_line_names_the_hosts(hosts, options, line, tmp_path, capsys):
    screen, report = show(capsys, write_ensemble(tmp_path / "r", SERVERS, configure(hosts)), *options)
    assert re.findall(r"((?:Hosts|Pods): .*) Plan:", flatten(screen)) == ([line] if line else [])
    assert " 1. Stop" in screen
    assert not options or "zk-" not in screen + json.dumps(report)


@pytest.mark.slow
def test_a_shared_host_is_omitted_and_a_wildcard_is_resolved(tmp_path, capsys):
    shared = "dataDir=/data\n" + "".join(f"server.{n}=box:288{n}:388{n}\n" for n in (1, 2, 3))
    screen = show(capsys, write_ensemble(tmp_path / "shared", SERVERS, shared))[0]
    assert (" 1. Stop" in screen, "box" in screen) == (True, False)
    root = write_ensemble(tmp_path / "r", SERVERS)
    for sid in (1, 2, 3):
        (root / f"s{sid}/zoo.cfg").write_text(format_config((1, 2, 3)).replace(f"zk{sid}", "0.0.0.0"))  # noqa: S104
    assert "Hosts: server 1 is zk1, 2 is zk2, 3 is zk3 Plan:" in flatten(show(capsys, root)[0])


@pytest.mark.parametrize(
    ("host", "is_pod"),
    [
        (PODS[0], True),
        ("kafka-zookeeper-2.nodes.kafka.svc", True),
        ("zk-0.zk-headless", True),
        ("zk-0.zk-hs.default", True),
        ("zk-1", False),
        ("zk-1.example.com", False),
        ("zk-1.zk.example.com", False),
        ("zk1.default.svc.cluster.local", False),
    ],
)
def test_the_name_of_a_pod(host, is_pod):
    assert are_pods([host]) is is_pod


@pytest.mark.slow
@pytest.mark.parametrize("command", [("validate",), ("check", "restart", "--from")])
def test_pods_get_the_steps_without_an_order_by_default(command, tmp_path, capsys):
    root = write_ensemble(tmp_path / "pods", SERVERS, configure(PODS))
    pods = flatten(show(capsys, root, command=command)[0])
    assert ("Start servers 1, 2 and 3, in any order." in pods, "no other yet" in pods) == (True, False)
    hosts = flatten(show(capsys, write_ensemble(tmp_path / "hosts", SERVERS), command=command)[0])
    assert "and no other yet; if one fails, start no other server instead" in hosts
    assert "in any order" not in hosts


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "remedies"),
    [
        ([exit_on_error] * 3, ["free disk space on each of servers 1, 2 and 3;"]),
        (
            [exit_on_error, run_out_of_memory, exit_on_error],
            ["free disk space on each of servers 1 and 3;", "give server 2 more memory"],
        ),
    ],
)
@pytest.mark.parametrize("files", [{}, {"log.100000fff": b""}], ids=["intact", "damaged"])
def test_remedies_precede_the_steps_and_name_every_server(faults, remedies, files, tmp_path, capsys):
    servers = [Server(ALL, 1), Server(ALL, 1), Server(ALL, 1, files=files)]
    stalls.stop(1, 2, 3)(root := write_ensemble(tmp_path / "r", servers))
    for (sid, log), fail in zip(sorted(outages.serving().items()), faults, strict=True):
        fail(log)
        (root / f"s{sid}/zookeeper.log").write_text("".join(log.lines))
    screen, report = show(capsys, root)
    above, _, below = flatten(screen).partition(" 1. Stop all servers")
    action = report["action"]["text"].partition("stop all servers")[0]
    for remedy in remedies:
        assert f"First: with all servers stopped, {remedy}" in above
        assert remedy in action
    assert (above.count("First:"), "restart the server" in screen) == (len(remedies), False)
    assert "Start servers" in below


def test_no_remedy_above_the_steps_starts_a_server():
    assert PREPARATIONS.keys() <= ADVICE_TEMPLATES.keys()
    assert [text for text in PREPARATIONS.values() if "start" in text] == []


@pytest.mark.slow
@pytest.mark.parametrize("folder", ["version-2.bak", "backup/data/version-2", "."])
def test_settling_a_choice_moves_no_folder_that_a_server_may_use(folder, tmp_path, capsys):
    recording = write_ensemble(tmp_path / "r", [Server(SOME, 1)] * 3)
    copy = write_ensemble(tmp_path / "other", [Server(ALL, 1)]) / "s1/version-2"
    shutil.copytree(copy, recording / "s1" / folder, dirs_exist_ok=True)
    main(["check", "restart", "--from", str(recording), "--release", "3.8.0", "--keep", "1"])
    advice = " ".join(capsys.readouterr().out.split()).partition("settle the choice: ")[2]
    is_sibling = folder == "version-2.bak"
    assert advice.startswith("move version-2.bak of server 1 out of" if is_sibling else "leave the logs")
    assert ("move " in advice) == is_sibling
