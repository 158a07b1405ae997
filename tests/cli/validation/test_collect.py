"""``zabcheck collect``, with mocks of ssh, docker and kubectl. tests/real/test_collect.py uses a real sshd."""

import json
import os
import re
import shutil
import signal
import socket
import tarfile
from contextlib import suppress
from itertools import cycle
from pathlib import Path

import pytest

from tests.docs.test_collection_script import DATA_FILES, TOOLS, create_server
from tests.errors import is_one_error
from tests.traces import outages
from tests.traces.incidents.test_blind_spots import SILENT_OUTPUT, restart_all
from tests.waiting import TIMEOUT, wait_until
from zabcheck import Limits, __version__, api
from zabcheck.cli.validation import collect
from zabcheck.collection import Member

pytestmark = pytest.mark.usefixtures("in_tmp_path")

# A member's files are in hosts/NAME. That is also the root directory of the search for zoo.cfg, so that it never finds
# a server of this machine.
ENTER = r"""
cd "$HOSTS/$name" 2>/dev/null || { echo "cannot reach $name" >&2; exit 255; }
[ ! -e hook ] || . ./hook
enter() {
    [ ! -e stopped ] || { echo "not running" >&2; exit 1; }
    rebase="s:([ -])/(proc|conf|data|opt|etc|usr|var)/:\\1$PWD/\\2/:g"
    case $* in *QuorumPeerMain*) set -- sh -c "$3" sh sh -c "$(printf %s "$7" | sed -E "$rebase")" sh "$9" ;; esac
    printf '%s\n' "$name $(printf %s "$*" | tr '\n' ' ')" >>"$HOSTS/commands"
    send "$@"
}
# The file `filter` may define another function that delivers the output of a command.
send() { exec "$@"; }
[ ! -e filter ] || . ./filter
print_log() {
    for word; do case $word in --tail=*) send tail -n "${word#*=}" "$log"; exit ;; esac; done
    send cat "$log"
}
log=logs/zookeeper.log
"""
MOCKS = {
    "ssh": f"""
        while [ "$1" != -- ]; do [ "$1" != -G ] || exit 0; shift; done
        name=$2
        {ENTER}
        eval "enter $(cat)"
    """,
    "docker": f"""
        for name; do :; done
        [ "$1" != exec ] || name=$2
        {ENTER}
        case $1 in exec) shift 2; enter "$@" ;; logs) print_log "$@" ;; inspect) cat stopped ;; esac
    """,
    "kubectl": f"""
        name=$2
        [ "$1" != get ] || name=$3
        {ENTER}
        case "$1 ${{3:-}}" in
        "exec --") shift 3; enter "$@" ;; get*) cat stopped ;;
        "logs --previous") log=previous; print_log "$@" ;; logs*) print_log "$@" ;;
        esac
    """,
}
TRANSPORTS = {"ssh": (), "docker": ("--docker",), "kubectl": ("--kubectl",)}
MEMBERS = ("zk1", "zk2", "zk3")
OPTIONS = ("--zoo-cfg", "zoo.cfg", "-o", "out.tar.gz")
MARKER = "zabcheck-archive.json"
SERVER_LINES = "".join(f"server.{sid}=zk{sid}:2888:3888\n" for sid in (1, 2, 3))


def install_mocks(monkeypatch):
    """Leave only the mocks and the script's tools on the PATH, and return the directory of the members."""
    tools, hosts, temporary = (Path(name).absolute() for name in ("bin", "hosts", "tmp"))
    for folder in (tools, hosts, temporary):
        folder.mkdir()
    for tool in (*TOOLS.split(), "sleep"):
        (tools / tool).symlink_to(shutil.which(tool))
    for name, body in MOCKS.items():
        (tools / name).write_text(f"#!/bin/sh\n{body}\n")
        (tools / name).chmod(0o755)
    for name, folder in {"PATH": tools, "HOSTS": hosts, "TMPDIR": temporary}.items():
        monkeypatch.setenv(name, str(folder))
    return hosts


@pytest.fixture
def hosts(monkeypatch):
    """Three members whose client port refuses connections."""
    hosts = install_mocks(monkeypatch)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        for sid, log in outages.healthy().items():
            home = hosts / f"zk{sid}"
            settings = f"clientPort={reserved.getsockname()[1]}\nssl.keyStore.password=hunter2\n"
            create_server(home, settings + SERVER_LINES)
            (home / "data/myid").write_text(f"{sid}\n")
            (home / "logs/zookeeper.log").write_text("".join(log.lines))
        yield hosts


def read_archive(path="out.tar.gz"):
    with tarfile.open(path) as archive:
        files = [entry for entry in archive if entry.isfile()]
        return {entry.name.removeprefix("recording/"): archive.extractfile(entry).read() for entry in files}


def read_probes(path="out.tar.gz"):
    """Return what follows the first line of each ``srvr.txt``, by directory."""
    files = read_archive(path).items()
    return {name[:-9]: text.decode().split("\n", 1)[1] for name, text in files if name.endswith("/srvr.txt")}


@pytest.mark.slow
@pytest.mark.long_except("docker")
@pytest.mark.parametrize("transport", TRANSPORTS)
def test_collects_every_member_into_a_private_archive(zabcheck, hosts, transport):
    outcome = zabcheck("collect", *TRANSPORTS[transport], *MEMBERS, *OPTIONS)
    assert outcome.status == 0, outcome
    assert outcome.out.startswith("collected: 3 of 3 members in out.tar.gz")
    assert outcome.out.endswith(" zabcheck validate out.tar.gz\n")
    assert "all znode values" in outcome.out
    assert "connecting to zk1, zk2, zk3" in outcome.err
    files = read_archive()
    assert next(iter(files)) == MARKER
    assert json.loads(files[MARKER]) == {"format_version": 1, "zabcheck_version": __version__}
    for sid in (1, 2, 3):
        assert {name: files[f"s{sid}/version-2/{name}"] for name in DATA_FILES} == DATA_FILES
        assert files[f"s{sid}/zookeeper.log"] == (hosts / f"zk{sid}/logs/zookeeper.log").read_bytes()
    assert read_probes() == dict.fromkeys(("s1", "s2", "s3"), "# failed: Connection refused\n")
    assert not any(b"hunter2" in content for content in files.values())
    assert Path("out.tar.gz").stat().st_mode & 0o777 == 0o600


@pytest.mark.slow
def test_collects_the_folders_that_were_set_aside(zabcheck, hosts):
    for folder in ("zk1/data", "zk1/txn log"):
        (hosts / folder / "version-2").rename(hosts / folder / "version-2 old")
    shutil.copytree(hosts / "zk3/data/version-2", hosts / "zk3/data/version-2.new-zabcde")
    (hosts / "zk3/data/version-2.txt").touch()
    assert zabcheck("collect", *MEMBERS, *OPTIONS).status == 0
    copies = {name: content for name, content in read_archive().items() if re.search("version-2[^/]", name)}
    assert copies == {f"s1/version-2 old/{name}": content for name, content in DATA_FILES.items()}


@pytest.mark.slow
def test_only_notes_those_folders_on_a_server_that_serves(zabcheck, hosts):
    shutil.copytree(hosts / "zk1/data/version-2", hosts / "zk1/data/version-2.bak")
    (hosts / "zk1/filter").write_text(
        'send() { case $* in */dev/tcp*) "$@" | sed "s/^# failed.*/Mode: leader/" ;; *) exec "$@" ;; esac; }'
    )
    outcome = zabcheck("collect", *MEMBERS, *OPTIONS)
    note = "Note: zk1: './data/version-2.bak' is not collected, and may have later data"
    assert (outcome.status, note in " ".join(outcome.out.split())) == (0, True)
    assert not any(".bak" in name for name in read_archive())


@pytest.mark.slow
def test_notes_the_backups_that_it_leaves_out(zabcheck, hosts):
    (hosts / "zk1/data/version-2.tgz").touch()
    (hosts / "zk1/data/version-2/bak").mkdir()
    outcome = zabcheck("collect", *MEMBERS, *OPTIONS)
    noted = re.findall(r"'([^']*)' is not collected", " ".join(outcome.out.split()))
    assert (outcome.status, sorted(noted)) == (0, ["./data/version-2.tgz", "./data/version-2/bak"])


@pytest.mark.slow
def test_no_probe_starts_before_the_slowest_member_is_ready(zabcheck, hosts):
    (hosts / "zk3/hook").write_text("sleep 0.05")
    assert zabcheck("collect", "--docker", *MEMBERS, *OPTIONS).status == 0
    commands = (hosts / "commands").read_text().splitlines()
    first_probe = next(index for index, command in enumerate(commands) if "/dev/tcp" in command)
    assert sum("dynamic.next" in command for command in commands[:first_probe]) == 3
    # Each member reads its epochs first, to detect an election during the copy. Nothing else may delay its probe.
    for member in MEMBERS:
        own = [command for command in commands if command.startswith(f"{member} ")]
        probe = next(index for index, command in enumerate(own) if "/dev/tcp" in command)
        reads = [command for command in own[:probe] if "version-2" in command]
        assert ["for file in acceptedEpoch currentEpoch;" in command for command in reads] == [True]


@pytest.mark.slow
def test_finds_the_other_hosts_and_keeps_the_user_name(zabcheck, hosts):
    with (hosts / "zk1/zoo.cfg").open("a") as config:
        config.write("server.1=0.0.0.0:1:2\nserver.4=-oProxyCommand=x:1:2\nserver.5=$(x):1:2\nserver.6=bad\n")
    for name in ("zk1", "zk2"):
        (hosts / name).rename(hosts / f"me@{name}")
    outcome = zabcheck("collect", "me@zk1", *OPTIONS)
    assert (outcome.status, outcome.out[:26]) == (3, "incomplete: 2 of 5 members")
    probes = read_probes()
    assert probes["s3"] == "# unknown: cannot reach me@zk3\n"
    assert probes["s4"] == probes["s5"] == "# unknown: the server was not collected\n"
    assert [name for name in read_archive() if name.startswith("s3/")] == ["s3/srvr.txt"]


@pytest.mark.slow
def test_names_a_configured_member_that_was_not_given(zabcheck, hosts):
    outcome = zabcheck("collect", "--kubectl", "zk1", "typo", "zk2", *OPTIONS)
    assert outcome.status == 3
    assert "typo was not collected: cannot reach typo" in outcome.out
    assert "server 3 (zk3) is configured but missing" in outcome.out


@pytest.mark.slow
@pytest.mark.parametrize("transport", ["docker", "kubectl"])
def test_stopped_container_has_a_log_and_a_failed_probe(zabcheck, hosts, transport):
    (hosts / "zk2/stopped").write_text("exited")
    assert zabcheck("collect", f"--{transport}", *MEMBERS, *OPTIONS).status == 3
    assert [name for name in read_archive() if name.startswith("s2/")] == ["s2/srvr.txt", "s2/zookeeper.log"]
    assert read_probes()["s2"] == "# failed: the container is not running (exited)\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "probe"),
    [
        ("", "# unknown: "),
        pytest.param("/dev/tcp", "# unknown: ", marks=pytest.mark.long),
        pytest.param("snapshot.0", "# failed: ", marks=pytest.mark.long),
    ],
)
def test_gives_up_on_a_hung_transport(zabcheck, hosts, monkeypatch, command, probe):
    """The timeout applies only once the transport hangs, however slow the machine is."""
    hung, check = hosts / "hung", Member.check_progress
    (hosts / "zk2/hook").write_text(
        f"case $* in *{command}*) printf x; echo $$ >{hung}; exec sleep 600 ;; esac"
    )
    monkeypatch.setattr("zabcheck.collection.PROBE_SECONDS", 0)
    monkeypatch.setattr(
        Member,
        "check_progress",
        lambda self, limit: self.name == "zk2" and hung.exists() and check(self, limit),
    )
    outcome = zabcheck("collect", "--docker", *MEMBERS, *OPTIONS, "--timeout", "0.1")
    assert outcome.status == 3
    assert "no data for 0.1 s" in outcome.out
    assert read_probes()["s2"].startswith(probe)
    assert {name[:2] for name in read_archive() if "version-2" in name} == {"s1", "s3"}


@pytest.mark.slow
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.linux("/proc")
def test_interruption_leaves_no_file_and_no_process(start, hosts, signum):
    hung = hosts / "hung"
    (hosts / "zk2/hook").write_text(f"case $* in *snapshot.0*) echo $$ >{hung}; exec sleep 600 ;; esac")
    with start("collect", "--docker", *MEMBERS, *OPTIONS) as process:
        wait_until(lambda: hung.exists() and hung.read_text(), "the copy hangs")
        process.send_signal(signum)
        assert process.wait(TIMEOUT) == 3
    assert sorted(os.listdir()) == ["bin", "hosts", "tmp"]  # noqa: PTH208 - only the names
    assert not any(Path("tmp").iterdir())
    assert not Path("/proc", hung.read_text().strip(), "cwd").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    "signum", [signal.SIGKILL, signal.SIGHUP, signal.SIGTERM], ids=lambda signum: signum.name
)
@pytest.mark.linux("/proc")
def test_no_descendant_and_no_file_outlives_a_killed_command(start, hosts, signum):
    """The transport of zk2 and its child ignore SIGTERM, while the other members wait for it."""
    hung = hosts / "hung"
    hang = f"trap '' TERM; sleep 600 & echo $$ $! >{hung}; wait"
    (hosts / "zk2/hook").write_text(f"case $* in *snapshot.0*) {hang} ;; esac")

    def list_processes():
        """Return the processes that have inherited this test's environment."""
        found = []
        for path in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                found += [path.name] * (f"HOSTS={hosts}\0".encode() in (path / "environ").read_bytes())
        return found

    with start("collect", "--docker", *MEMBERS, *OPTIONS, start_new_session=True) as process:
        wait_until(lambda: hung.exists() and hung.read_text(), "the copy hangs")
        assert set(hung.read_text().split()) < set(list_processes())
        os.killpg(process.pid, signum)
        process.communicate(timeout=TIMEOUT)
    wait_until(lambda: not list_processes(), "all processes have ended")
    assert sorted(os.listdir()) == ["bin", "hosts", "tmp"]  # noqa: PTH208 - only the names
    assert not any(Path("tmp").iterdir())


def cut_outputs(home, pattern, keep, *, once=False):
    """Make the transport deliver only ``keep`` of the ``size`` bytes of each matching command, and succeed."""
    (home / "filter").write_text(f"""send() {{
        case $* in {pattern}) ;; *) exec "$@" ;; esac
        "$@" >output || exit
        size=$(wc -c <output)
        head -c $(({keep})) output
        {"rm filter" if once else ""}
    }}""")


def read_gaps():
    return json.loads(read_archive()[MARKER]).get("incomplete", [])


def validate(zabcheck):
    return json.loads(zabcheck("validate", "out.tar.gz", "--json", "-").out)


# A pattern for each command, with the transport and the part of the server's directory that needs its output.
OUTPUTS = {
    "search": ("kubectl", "*QuorumPeerMain*", "zoo.cfg"),
    "config": ("docker", "*' zoo.cfg '", "zoo.cfg"),
    "id": ("ssh", "*/myid*", "myid"),
    "next-config": ("kubectl", "*dynamic.next*", "zoo.cfg.dynamic.next"),
    "epochs": ("docker", "*'acceptedEpoch currentEpoch'*", "version-2"),
    "listing": ("ssh", "*inode*version-2", "version-2"),
    "transactions": ("kubectl", "*version-2/log.1*", "version-2"),
    "snapshot": ("ssh", "*snapshot.0*", "version-2"),
    "epoch-file": ("kubectl", "*version-2/currentEpoch*", "version-2"),
    "log-listing": ("ssh", "*inode*logs*", "zookeeper.log"),
    "log": ("ssh", "*/zookeeper.log*", "zookeeper.log"),
    "docker-log": ("docker", "'cat logs/'*", "zookeeper.log"),
    "pod-log-and-tail": ("kubectl", "*logs/zookeeper.log", "zookeeper.log"),
    "previous-log": ("kubectl", "'cat previous'", "zookeeper.log.1"),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("output", "keep"), [*zip(OUTPUTS, cycle(["size - 1", "size / 2", "0"]), strict=False)]
)
def test_an_output_that_is_cut_short_is_left_out_and_reported(zabcheck, hosts, output, keep):
    transport, pattern, lost = OUTPUTS[output]
    home = hosts / "zk2"
    (home / "zoo.cfg").write_text("dataDir=data\ndataLogDir=txn log\nserver.2=zk2:2888:3888\n")
    (home / "previous").write_text("an earlier\nprocess\n")
    (home / "zoo.cfg.dynamic.next").write_text("server.2=zk2:2888:3888\n")
    cut_outputs(home, pattern, keep if transport == "ssh" or "log" not in output else "size / 2")
    outcome = zabcheck("collect", *TRANSPORTS[transport], "zk2", *OPTIONS)
    assert (outcome.status, outcome.out[:11]) == (3, "incomplete:")
    assert "cut short" in " ".join(outcome.out.split())
    assert lost not in {name.split("/")[1] for name in read_archive() if name.startswith("s2/")}
    gaps = read_gaps()
    assert gaps[0].startswith("zk2: ")
    assert gaps[0].endswith("the output was cut short")


@pytest.mark.slow
def test_a_probe_that_is_cut_short_proves_nothing(zabcheck, hosts):
    cut_outputs(hosts / "zk2", "*/dev/tcp*", "size - 5")
    assert zabcheck("collect", "--kubectl", "zk2", *OPTIONS).status == 3
    assert read_probes()["s2"] == "# unknown: the output was cut short\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    "pattern", ["*version-2/log.1*", pytest.param("'cat logs/'*", marks=pytest.mark.long)]
)
def test_an_output_that_is_cut_short_once_is_read_again(zabcheck, hosts, pattern):
    cut_outputs(hosts / "zk2", pattern, "size / 2", once=True)
    assert zabcheck("collect", "--kubectl", *MEMBERS, *OPTIONS).status == 0
    assert not (hosts / "zk2/filter").exists()
    files = read_archive()
    assert files["s2/version-2/log.1"] == DATA_FILES["log.1"]
    assert files["s2/zookeeper.log"] == (hosts / "zk2/logs/zookeeper.log").read_bytes()


@pytest.mark.slow
@pytest.mark.parametrize(
    "keep",
    [
        pytest.param("size > 800 ? size * 9 / 10 : size", marks=pytest.mark.long),
        "size > 20000 ? 20000 : size",
    ],
)
def test_a_lossy_transport_does_not_make_sound_servers_look_damaged(zabcheck, monkeypatch, keep):
    assert zabcheck("demo", "discarded-write", "--quiet").status == 0
    hosts = install_mocks(monkeypatch)
    for sid in (1, 2, 3):
        home = Path(f"discarded-write/s{sid}").rename(hosts / f"zk{sid}")
        # Without a client port, nothing is probed.
        (home / "zoo.cfg").write_text(f"dataDir=.\n{SERVER_LINES}")
        (home / "logs").mkdir()
        (home / "zookeeper.log").rename(home / "logs/zookeeper.log")
        cut_outputs(home, "*version-2*", keep)
    (hosts / "zk2/version-2/snapshot.0").unlink()
    for log in hosts.glob("*/version-2/log.*"):
        os.truncate(log, 1 << 16)
    assert zabcheck("collect", "--kubectl", *MEMBERS, *OPTIONS).status == 3
    outcome = zabcheck("validate", "out.tar.gz")
    assert outcome.status == 0, outcome
    assert "the archive is incomplete: zk1: cannot copy" in " ".join(outcome.out.split())


@pytest.mark.slow
@pytest.mark.parametrize("elections", [pytest.param(1, marks=pytest.mark.long), 2])
def test_an_election_after_one_member_is_copied_repeats_the_copy_of_all(zabcheck, hosts, elections):
    """The election comes when zk1 and zk2 are copied. Only zk1 takes part, but all three have new transactions."""
    (hosts / "zk3/hook").write_text(f"""case $* in *snapshot.0*)
        echo >>copies
        copies=$(wc -l <copies)
        until [ "$(cat ../zk[12]/copied 2>/dev/null | wc -l)" -ge $((copies * 2)) ]; do sleep 0.01; done
        if [ $copies -le {elections} ]; then
            printf 0 >>../zk1/data/version-2/currentEpoch
            for log in ../zk?/txn*/version-2/log.1; do echo more >>"$log"; done
        fi ;;
    esac""")
    for name in ("zk1", "zk2"):
        (hosts / name / "hook").write_text('[ "$*" != "logs $name" ] || echo >>copied')
    outcome = zabcheck("collect", "--docker", *MEMBERS, *OPTIONS)
    assert (hosts / "zk3/copies").read_text() == "\n\n"
    logs = {name[:2]: data for name, data in read_archive().items() if name.endswith("/log.1")}
    if elections == 1:
        assert (outcome.status, read_gaps()) == (0, [])
        assert logs == dict.fromkeys(("s1", "s2", "s3"), DATA_FILES["log.1"] + b"more\n")
    else:
        assert (outcome.status, set(logs)) == (3, {"s2", "s3"})
        assert "zk1: the epochs changed during the repeated copy" in outcome.out
        assert "zk1: the epochs changed during the repeated copy" in " ".join(validate(zabcheck)["remarks"])


@pytest.mark.slow
def test_the_epochs_are_read_before_the_probe(zabcheck, hosts):
    """Otherwise, probes from before and after an election could show two leaders."""
    steps = hosts / "steps"
    hook = f"case $* in *'in acceptedEpoch'*) echo epochs ;; */dev/tcp*) echo probe ;; esac >>{steps}"
    (hosts / "zk2/hook").write_text(hook)
    assert zabcheck("collect", "--docker", *MEMBERS, *OPTIONS).status == 0
    assert steps.read_text().split() == ["epochs", "probe", "epochs"]


@pytest.mark.slow
def test_an_empty_container_log_is_a_gap(zabcheck, hosts):
    (hosts / "zk2/logs/zookeeper.log").write_text("")
    assert zabcheck("collect", "--docker", *MEMBERS, *OPTIONS).status == 3
    assert read_gaps() == ["zk2: the log of 'zk2' is empty; give the log directory"]


def test_help_says_that_the_archive_holds_all_values(zabcheck):
    assert "holds all znode values" in " ".join(zabcheck("collect", "--help").out.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "logs"),
    [
        ("opt/apache-zookeeper-3.9.5-bin/conf/zoo.cfg", "opt/apache-zookeeper-3.9.5-bin/logs"),
        ("etc/zookeeper/conf/zoo.cfg", "var/log/zookeeper"),
        ("conf/zoo.cfg", "logs"),
        ("opt/bitnami/zookeeper/conf/zoo.cfg", "opt/bitnami/zookeeper/logs"),
        ("etc/kafka/zookeeper.properties", "var/log/kafka"),
        ("srv/a b/my.cfg", "srv/output"),
    ],
)
def test_finds_the_configuration_and_the_logs(zabcheck, hosts, config, logs):
    home = hosts / "zk1"
    for source, target in (("zoo.cfg", config), ("logs/zookeeper.log", f"{logs}/zookeeper.log")):
        (home / target).parent.mkdir(parents=True, exist_ok=True)
        (home / source).rename(home / target)
    for other in ("heap.hprof", "controller.log", "zookeeper-gc.log"):
        (home / logs / other).touch()
    if config.startswith("srv"):
        (home / "proc/7").mkdir(parents=True)
        (home / "proc/7/cwd").symlink_to(home)
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        (home / "proc/7/cmdline").write_text(f"java\0-Dzookeeper.log.dir={logs}\0{main}\0{config}\0")
    assert zabcheck("collect", "zk1", "zk2:/missing.cfg", "-o", "out.tar.gz").status == 3
    names = {name[3:] for name in read_archive() if name.startswith("s1/")}
    assert names == {
        "myid",
        "zoo.cfg",
        "srvr.txt",
        "zookeeper.log",
        *(f"version-2/{name}" for name in DATA_FILES),
    }


@pytest.mark.slow
def test_names_from_a_server_are_data(zabcheck, hosts):
    names = ["a'; echo >injected; '.log", "$(echo >injected).log", "-n \\ *.log", "\x1b[2J.log"]
    for name in names:
        (hosts / "zk1/logs" / name).write_text(name)
    (hosts / "zk2/logs/x\n..").mkdir()
    (hosts / "zk3/data/myid").write_text("1\n../2")
    outcome = zabcheck("collect", *MEMBERS, *OPTIONS)
    files = read_archive()
    assert [files[f"s1/{name}"].decode() for name in names] == names
    assert {name.split("/")[0] for name in files} == {MARKER, "s1", "s2", "s1-again", "s3"}
    assert not list(Path().rglob("injected"))
    assert "\x1b" not in outcome.out
    problems = json.loads(zabcheck("validate", "out.tar.gz", "--json", "-").out)["problems"]
    assert "duplicate_id" in [problem["kind"] for problem in problems]


@pytest.mark.slow
def test_validates_a_standalone_server_under_the_default_name(zabcheck, hosts):
    (hosts / "zk1/data/myid").unlink()
    (hosts / "zk1/zoo.cfg").write_text("dataDir=data\n")
    shutil.rmtree(hosts / "zk1/data/version-2")
    line = "2026-03-01 04:00:00,000 [myid:] - INFO  [main:ZooKeeperServerMain@120] - Starting server\n"
    (hosts / "zk1/logs/zookeeper.log").write_text(line)
    command = zabcheck("collect", "zk1:" + str(hosts / "zk1/zoo.cfg")).out.split()[-2:]
    assert json.loads(zabcheck(*command, "--json", "-").out)["incident"]["anonymous"] == 0


@pytest.mark.slow
def test_text_from_a_login_script_is_not_copied(zabcheck, hosts):
    (hosts / "zk2/hook").write_text("echo Welcome")
    assert zabcheck("collect", *MEMBERS, *OPTIONS).status == 3
    assert [name for name in read_archive() if name.startswith("s2/")] == ["s2/srvr.txt"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments",
    [
        "zk1 -o old.tar.gz",
        "zk1 -o missing/out.tar.gz",
        "zk1 -o out.zip",
        "--docker --kubectl zk1",
        "--docker --sudo zk1 --zoo-cfg zoo.cfg",
        "other",
        "zk1",
        "--docker other",
        "-- -V",
    ],
)
def test_error_leaves_all_files_unchanged(zabcheck, hosts, arguments):
    Path("old.tar.gz").write_text("earlier")
    outcome = zabcheck("collect", "--quiet", *arguments.split())
    assert (outcome.status, outcome.out) == (2, "")
    assert is_one_error(outcome.err), outcome.err
    assert [(path.name, path.read_text()) for path in Path().iterdir() if path.is_file()] == [
        ("old.tar.gz", "earlier")
    ]


@pytest.mark.slow
def test_the_marker_lists_the_disks_that_were_read(zabcheck, hosts):
    (hosts / "zk1/logs/zookeeper.log").write_text("")
    (hosts / "zk3/stopped").touch()
    assert zabcheck("collect", "--kubectl", *MEMBERS, *OPTIONS).status == 3
    assert json.loads(read_archive()[MARKER])["read_disks"] == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize("overwritten", [(1, 2, 3), ()], ids=["overwritten", "appended"])
def test_warns_of_overwritten_logs_and_still_succeeds(zabcheck, hosts, monkeypatch, overwritten):
    monkeypatch.setattr(collect, "VALIDATION_SECONDS", TIMEOUT)
    for sid, log in restart_all(*overwritten).logs.items():
        (hosts / f"zk{sid}/logs/zookeeper.log").write_text("".join(log.lines))
    outcome = zabcheck("collect", "--docker", *MEMBERS, *OPTIONS)
    assert (outcome.status, outcome.out.split(":")[0]) == (0, "collected")
    assert ("#keep-the-logs" in outcome.out) == bool(overwritten)
    assert ("#check-maintenance" in outcome.out) == (not overwritten)


@pytest.mark.slow
def test_warns_of_servers_that_log_nothing(zabcheck, hosts, monkeypatch):
    monkeypatch.setattr(collect, "VALIDATION_SECONDS", TIMEOUT)
    for log in hosts.glob("zk?/logs/zookeeper.log"):
        log.write_text(SILENT_OUTPUT)
    outcome = zabcheck("collect", "--docker", *MEMBERS, *OPTIONS)
    assert (outcome.status, outcome.out.split(":")[0]) == (0, "collected")
    assert "INFO logging is off on servers 1, 2 and 3" in " ".join(outcome.out.split())


@pytest.mark.slow
def test_warns_from_the_logs_alone_if_the_disks_take_too_long(zabcheck, hosts, monkeypatch):
    limits = iter([Limits(seconds=1e-9), Limits()])
    monkeypatch.setattr("zabcheck.validate", lambda paths, **_: api.validate(paths, limits=next(limits)))
    for sid, log in restart_all(1, 2, 3).logs.items():
        (hosts / f"zk{sid}/logs/zookeeper.log").write_text("".join(log.lines))
    assert "#keep-the-logs" in zabcheck("collect", "--docker", *MEMBERS, *OPTIONS).out
    assert next(limits, None) is None
