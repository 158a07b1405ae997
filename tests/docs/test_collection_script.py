"""The collection script, with a loopback listener for ``srvr`` and mocks of tcpdump, docker and kubectl."""

from __future__ import annotations

import re
import shutil
import socket
import subprocess
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest

from zabcheck.formats.config.java_properties import load_properties

SCRIPT = Path(__file__).parents[2] / "docs/collect-recording.sh"
# The script's PATH has only these tools and the mocks, so that it can never run a real docker or kubectl.
TOOLS = """sh awk bash cat chmod cmp cp cut date dd dirname grep head ls mkdir mktemp mv paste rm rmdir sed sort tail
    test timeout tr true wc"""
DATA_FILES = {"log.1": b"\0\xff\r\n", "snapshot.0": b"\x01", "acceptedEpoch": b"1", "currentEpoch": b"1"}
RESPONSE = "Zookeeper version: 3.9.5\nMode: follower\n"
MOCKS = {
    "tcpdump": 'for last; do :; done; echo "$last" >filter',
    "docker": """
        [ "$1 ${6:-}" != "inspect zk" ] || exec cat stopped
        case $2 in --tail=*) set -- "$1" "$3" ;; esac
        [ "$2" = zk ] || exit 1
        case $1 in
        exec) [ ! -e stopped ] && shift 2 && cd container && exec "$@" ;;
        logs) echo "[myid:2] out"; echo err >&2 ;;
        esac""",
    "kubectl": """
        [ "$1 $2 $3 $4 $5" != "get -n prod pod zk" ] || exec cat stopped
        [ "$2 $3 $4 $5 $6" = "-n prod zk -c main" ] || exit 1
        case "$1 ${7:-}" in
        "exec --") [ ! -e stopped ] && shift 7 && cd container && exec "$@" ;;
        "logs --previous") cat previous ;;
        "logs " | "logs --tail="*) echo "[myid:2] out"; ;;
        esac""",
}
CONTAINERS = [("--docker", "zk"), ("--kubectl", "prod/zk:main")]


def collect(folder, *arguments, mocks=MOCKS):
    """Run the script in ``folder``."""
    tools = folder / "bin"
    tools.mkdir()
    for tool in TOOLS.split():
        (tools / tool).symlink_to(shutil.which(tool))
    for name, body in mocks.items():
        (tools / name).unlink(missing_ok=True)
        (tools / name).write_text(f"#!/bin/sh\n{body}\n")
        (tools / name).chmod(0o755)
    command = [str(tools / "sh"), str(SCRIPT), *arguments]
    return subprocess.run(
        command, cwd=folder, env={"PATH": str(tools)}, capture_output=True, text=True, check=False, timeout=60
    )


def create_server(home, settings=""):
    """Write the files of server 2, with separate data and log directories."""
    for name, content in DATA_FILES.items():
        directory = home / ("txn log" if name.startswith("log") else "data") / "version-2"
        directory.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(content)
    (home / "data/myid").write_text("2\n")
    (home / "logs").mkdir()
    (home / "logs/zookeeper.log").write_text("a line\n")
    (home / "zoo.cfg").write_text(f"dataDir = data \r\ndataLogDir=txn log\n{settings}")


def read_data_files(target):
    return {file.name: file.read_bytes() for file in (target / "version-2").iterdir()}


def read_probe(target):
    """Return the address in the first line of ``srvr.txt``, and the remaining lines."""
    header = r"# srvr (?:(\S+) )?at \d{4}-\d\d-\d\d \d\d:\d\d:\d\d [+-]\d{4}\n"
    return re.fullmatch(f"{header}(.*)", (target / "srvr.txt").read_text(), re.DOTALL).groups()


@contextmanager
def serve_srvr(host="127.0.0.1", response=RESPONSE):
    """Answer one ``srvr`` request on loopback, and yield the port."""
    try:
        listener = socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
    except OSError:
        pytest.skip(f"cannot listen on {host}")

    def respond():
        with listener.accept()[0] as connection:
            if connection.recv(5) == b"srvr\n":
                connection.sendall(response.encode())

    with listener:
        threading.Thread(target=respond, daemon=True).start()
        yield listener.getsockname()[1]


@pytest.mark.slow
@pytest.mark.linux("the timeout command")
def test_captures_the_ports_of_dynamic_and_ipv6_server_lines(tmp_path):
    create_server(tmp_path, "dynamicConfigFile=zoo.cfg.dynamic.100000000\n")
    active = "server.1=[::1]:2001:3001:participant;[::1]:1\nserver.2=a:2002:3002|[::1]:2012:3012\n"
    (tmp_path / "zoo.cfg.dynamic.100000000").write_text(active)
    (tmp_path / "zoo.cfg.dynamic.next").write_text("server.3=b:2003:3003:observer\nversion=100000005")
    done = collect(tmp_path, "zoo.cfg", "logs", "out", "1")
    assert (done.returncode, done.stderr) == (0, "")
    ports = (2001, 2002, 2003, 2012, 3001, 3002, 3003, 3012)
    assert (tmp_path / "filter").read_text().strip() == " or ".join(f"tcp port {port}" for port in ports)
    for name, end in {
        "zoo.cfg": b"",
        "zoo.cfg.dynamic.100000000": b"",
        "zoo.cfg.dynamic.next": b"\n",
    }.items():
        assert (tmp_path / "out/s2" / name).read_bytes() == (tmp_path / name).read_bytes() + end


@pytest.mark.slow
@pytest.mark.parametrize("end", ["\r", "\r\n", "\n"])
def test_reads_configurations_and_removes_secrets_with_any_line_end(tmp_path, end):
    create_server(tmp_path)
    settings = ["dataDir=data", "dataLogDir=txn log", "dynamicConfigFile=zoo.cfg.dynamic"]
    for name, lines in (files := {"zoo.cfg": settings, "zoo.cfg.dynamic": ["server.2=a:1:2"]}).items():
        (tmp_path / name).write_text(end.join(["# hunter2", "password=hun\\", "ter2", *lines, ""]))
    done = collect(tmp_path, "zoo.cfg", "logs", "out")
    assert (done.returncode, done.stderr) == (0, "")
    assert read_data_files(tmp_path / "out/s2") == DATA_FILES
    for name, lines in files.items():
        assert (tmp_path / "out/s2" / name).read_text().splitlines() == ["#", "password=REMOVED", "", *lines]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "folder"),
    [
        ("dataLogDir other\n", "other"),
        ("\tdataLogDir\t: other \n", "other"),
        ("dataLogDir=ot\\\r\n   her\n", "other"),
        ("data\\\nLogDir=other\\", "other"),
        ("data\\LogDir=\\o\\:\\\\\n", "o:\\"),
        ("# note \\\ndataLogDir=other\n", "other"),
        ("note=\\\\\ndataLogDir=other\n", "other"),
        ("note=\\\ndataLogDir=other\n", "txn log"),
        ("dataLogDirs=other\n! dataLogDir=other\n", "txn log"),
    ],
)
def test_takes_the_logs_from_the_folder_that_java_reads_in_the_configuration(tmp_path, settings, folder):
    create_server(tmp_path, settings)
    for name in {"other", "txn log", folder}:
        (tmp_path / name / "version-2").mkdir(parents=True, exist_ok=True)
        (tmp_path / name / "version-2/log.1").write_text(name)
    done = collect(tmp_path, "zoo.cfg", "logs", "out")
    assert (done.returncode, read_data_files(tmp_path / "out/s2")["log.1"]) == (0, folder.encode())
    assert load_properties(tmp_path / "out/s2/zoo.cfg")["dataLogDir"].trimmed == folder


@pytest.mark.slow
def test_copies_the_files_if_tcpdump_fails(tmp_path):
    create_server(tmp_path, "server.2=a:2888:3888\n")
    done = collect(tmp_path, "zoo.cfg", "logs", "out", "1", mocks={"tcpdump": "exit 1"})
    assert done.returncode == 0
    assert "tcpdump failed" in done.stderr
    assert read_data_files(tmp_path / "out/s2") == DATA_FILES


@pytest.mark.slow
@pytest.mark.parametrize(
    ("host", "settings"),
    [
        ("127.0.0.1", "clientPort={}"),
        ("127.0.0.2", "clientPort={}\nclientPortAddress=127.0.0.2"),
        ("127.0.0.1", "server.2=a:2888:3888;{}"),
        ("127.0.0.1", "server.2=a:2888:3888:participant;0.0.0.0:{}"),
        ("::1", "server.2=[::1]:2888:3888;[::1]:{}"),
    ],
)
@pytest.mark.linux("the timeout command")
def test_saves_srvr_from_the_client_address(tmp_path, host, settings):
    with serve_srvr(host) as port:
        create_server(tmp_path, settings.format(port))
        assert collect(tmp_path, "zoo.cfg", "logs", "out").stderr == ""
    address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    assert read_probe(tmp_path / "out/s2") == (address, RESPONSE)


@pytest.mark.slow
@pytest.mark.linux("the timeout command")
def test_keeps_a_refused_probe(tmp_path):
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        create_server(tmp_path, f"clientPort={reserved.getsockname()[1]}")
        done = collect(tmp_path, "zoo.cfg", "logs", "out")
    assert done.returncode == 0
    assert "no response to srvr" in done.stderr
    assert read_probe(tmp_path / "out/s2")[1] == "# failed: Connection refused\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "result"),
    [
        ("clientPort={0}", "# failed: no response within 10 s\n"),
        ("secureClientPort={0}", "# unknown: the server has no plaintext client port\n"),
        ("secureClientPort={0}\nserver.2=a:1:2;{0}", "# unknown: the server has no plaintext client port\n"),
        ("secureClientPort={0}\nserver.2=a:1:2;;{0}", "# unknown: the server has no plaintext client port\n"),
    ],
)
@pytest.mark.linux("the timeout command")
def test_silence_is_a_failure_only_on_a_plaintext_port(tmp_path, settings, result):
    mocks = {"timeout": f'shift; exec {shutil.which("timeout")} 0.2 "$@"'}
    with socket.create_server(("127.0.0.1", 0)) as silent:
        create_server(tmp_path, settings.format(silent.getsockname()[1]))
        assert collect(tmp_path, "zoo.cfg", "logs", "out", mocks=mocks).returncode == 0
    assert read_probe(tmp_path / "out/s2")[1] == result


@pytest.mark.slow
@pytest.mark.parametrize("response", ["", "\x15\x03\x03\x00\x02\x02F", "HTTP/1.1 400 Bad Request\r\n"])
@pytest.mark.linux("the timeout command")
def test_other_responses_prove_nothing(tmp_path, response):
    with serve_srvr(response=response) as port:
        create_server(tmp_path, f"clientPort={port}")
        assert "warning: cannot probe" in collect(tmp_path, "zoo.cfg", "logs", "out").stderr
    assert re.fullmatch("# unknown: .+\n", read_probe(tmp_path / "out/s2")[1])


@pytest.mark.slow
@pytest.mark.parametrize(("action", "is_kept"), [("rm data/version-2/snapshot.0", True), ("true", False)])
def test_leaves_out_a_data_directory_unless_its_missing_file_was_purged(tmp_path, action, is_kept):
    create_server(tmp_path)
    cat = f'case $* in *snapshot.0) {action}; exit 1 ;; esac; exec {shutil.which("cat")} "$@"'
    done = collect(tmp_path, "zoo.cfg", "logs", "out", mocks={"cat": cat})
    assert (done.stderr == "") is is_kept
    assert (tmp_path / "out/s2/version-2/log.1").exists() is is_kept
    assert (tmp_path / "out/s2/zookeeper.log").exists()


def collect_during(folder, name, action, times=1):
    """Collect a server, and run ``action`` instead of the first ``times`` reads of the file ``name``."""
    cat = f"""
        real={shutil.which("cat")}
        case $* in *{name}) echo >>reads; [ $(wc -l <reads) -gt {times} ] || {{ {action}; exit; }} ;; esac
        exec $real "$@"
    """
    return collect(folder, "zoo.cfg", "logs", "out", mocks={"cat": cat})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "action"),
    [
        ("log.1", 'printf more >>"$2"; $real "$2"'),
        ("log.1", 'printf x >"$2"; $real "$2"'),
        ("log.1", 'head -c 3 "$2"'),
        ("snapshot.0", 'echo new >data/version-2/snapshot.5; rm "$2"; $real "$2"'),
        ("log.1", '$real "$2"; echo new >"${2%1}9"; rm "$2"'),
        ("zookeeper.log", ': >"$2"'),
        ("zookeeper.log", '$real "$2"; mv "$2" "$2.1"; echo new >"$2"'),
        (
            "snapshot.0",
            '$real "$2"; printf 2 >data/version-2/acceptedEpoch; echo more >>"txn log/version-2/log.1"',
        ),
        ("zookeeper.log", '$real "$2"; printf 2 >data/version-2/currentEpoch'),
    ],
    ids=[
        "grows",
        "shrinks",
        "short",
        "purged",
        "purged-later",
        "emptied",
        "rotated",
        "election",
        "late-election",
    ],
)
def test_copies_the_final_state_of_a_server_that_changes_once(tmp_path, name, action):
    create_server(tmp_path)
    done = collect_during(tmp_path, name, action)
    assert (done.returncode, done.stderr) == (0, "")
    target = tmp_path / "out/s2"
    assert read_data_files(target) == read_data_files(tmp_path / "data") | read_data_files(
        tmp_path / "txn log"
    )
    assert {log.name: log.read_text() for log in target.glob("zookeeper.log*")} == {
        log.name: log.read_text() for log in (tmp_path / "logs").iterdir()
    }


@pytest.mark.slow
@pytest.mark.parametrize(
    ("action", "reason"),
    [
        ("true", "the copy has only 0 of 1 bytes"),
        ('$real "$2"; cp "$2" new; mv new "$2"', "deleted or renamed during each of three copies"),
        (
            '$real "$2"; printf 0 >>data/version-2/acceptedEpoch',
            "from acceptedEpoch 10 currentEpoch 1 to acceptedEpoch 100 currentEpoch 1",
        ),
    ],
    ids=["short", "replaced", "elections"],
)
def test_leaves_out_a_data_directory_that_is_never_whole(tmp_path, action, reason):
    create_server(tmp_path)
    first, last = collect_during(tmp_path, "snapshot.0", action, times=9).stderr.splitlines()
    assert first.endswith(reason)
    assert last.endswith("warning: the data directory is left out")
    assert sorted(path.name for path in (tmp_path / "out").rglob("*")) == [
        "s2",
        "zoo.cfg",
        "zookeeper.log",
    ]


@pytest.mark.slow
def test_keeps_no_record_after_zeros_that_the_server_has_since_overwritten(tmp_path):
    create_server(tmp_path)
    for name in ("log.f", "log.10"):
        (tmp_path / "txn log/version-2" / name).write_bytes(b"a\0bcdef\0")
    assert collect_during(tmp_path, "log.10", r"printf 'a\0b\0\0ef\0'").stderr == ""
    files = read_data_files(tmp_path / "out/s2")
    assert (files["log.f"], files["log.10"]) == (b"a\0bcdef\0", b"a\0b\0\0\0\0\0")


@pytest.mark.slow
def test_standalone_server_needs_no_id(tmp_path):
    create_server(tmp_path)
    (tmp_path / "data/myid").unlink()
    assert collect(tmp_path, "zoo.cfg", "logs", "out").stderr == ""
    (target,) = (tmp_path / "out").iterdir()
    assert target.name == "no-id"
    assert read_data_files(target) == DATA_FILES


@pytest.mark.slow
@pytest.mark.parametrize("container", CONTAINERS, ids=["docker", "kubectl"])
def test_collects_from_a_container(tmp_path, container):
    (tmp_path / "previous").write_text("earlier\n")
    with serve_srvr() as port:
        create_server(tmp_path / "container", f"clientPort={port}")
        done = collect(tmp_path, *container, "zoo.cfg", "out")
    assert (done.returncode, done.stderr) == (0, "")
    target = tmp_path / "out/s2"
    assert read_data_files(target) == DATA_FILES
    assert read_probe(target)[1] == RESPONSE
    assert {file.name: file.read_text() for file in target.glob("zookeeper.log*")} == {
        "--docker": {"zookeeper.log": "[myid:2] out\nerr\n"},
        "--kubectl": {"zookeeper.log": "[myid:2] out\n", "zookeeper.log.1": "earlier\n"},
    }[container[0]]


@pytest.mark.slow
@pytest.mark.parametrize("container", CONTAINERS, ids=["docker", "kubectl"])
@pytest.mark.parametrize(("state", "result"), [("exited", "# failed: "), ("", "# unknown: ")])
def test_saves_the_log_of_a_stopped_container_once(tmp_path, container, state, result):
    (tmp_path / "stopped").write_text(state)
    (tmp_path / "previous").write_text("[myid:2] out\n")
    done = collect(tmp_path, *container, "zoo.cfg", "out")
    assert done.returncode == 0
    assert "saved only the log" in done.stderr
    assert sorted(path.name for path in (tmp_path / "out").rglob("*")) == ["s2", "srvr.txt", "zookeeper.log"]
    assert read_probe(tmp_path / "out/s2")[1].startswith(result)


@pytest.mark.parametrize(
    "arguments",
    [
        "",
        "--docker zk",
        "--ssh -V zoo.cfg out",
        "--docker other zoo.cfg out",
        "zoo.cfg logs out soon",
        "logs logs out",
        "zoo.cfg none out",
    ],
)
def test_rejects_bad_arguments(tmp_path, arguments):
    create_server(tmp_path)
    done = collect(tmp_path, *arguments.split())
    assert done.returncode == 2
    assert "collect-recording: error: " in done.stderr
