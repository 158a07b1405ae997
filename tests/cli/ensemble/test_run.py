"""``zabcheck run``: its options, and shell commands at the prompt and through the control socket."""

from __future__ import annotations

import os
import pty
import resource
import select
import shlex
import signal
import subprocess
import sys
import termios
import time
import warnings
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from tests.errors import is_one_error
from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.shell_commands import SHELL_COMMANDS, execute_command, list_completions
from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

TIMEOUT = 30


@pytest.fixture
def ensemble(tmp_path: Path) -> LocalEnsemble:
    """An ensemble of three servers that is not started."""
    return LocalEnsemble(EnsembleLayout(tmp_path / "e", client_port=free_ports(3)[0]))


def list_cut_links(ensemble: LocalEnsemble) -> list[str]:
    """Return the lines of ``status`` that describe cut links."""
    return execute_command(ensemble, "status").splitlines()[4:]


def test_links_are_cut_and_healed(ensemble: LocalEnsemble, golden) -> None:
    assert list_cut_links(ensemble) == []
    execute_command(ensemble, "cut 2 1")
    execute_command(ensemble, "  mute  3 1 ")
    golden("\n".join(list_cut_links(ensemble)))
    execute_command(ensemble, "cut 1 3")
    assert list_cut_links(ensemble) == ["partitioned: 1-2, 1-3"]
    execute_command(ensemble, "heal 3")
    assert list_cut_links(ensemble) == ["partitioned: 1-2"]
    execute_command(ensemble, "isolate 3")
    assert list_cut_links(ensemble) == ["partitioned: 1-2, 1-3, 2-3"]
    execute_command(ensemble, "heal 2 1")
    assert list_cut_links(ensemble) == ["partitioned: 1-3, 2-3"]
    execute_command(ensemble, "heal")
    assert list_cut_links(ensemble) == []


def test_status_lists_servers_and_help_lists_commands(ensemble: LocalEnsemble) -> None:
    lines = execute_command(ensemble, "status").splitlines()
    assert [line.split() for line in lines] == [
        ["server", "process", "role", "epoch", "zxid"],
        *([str(sid), "down", "-", "0", "-"] for sid in (1, 2, 3)),
    ]
    assert execute_command(ensemble, "help").count("\n") == len(SHELL_COMMANDS)
    assert max(map(len, execute_command(ensemble, "help").splitlines())) <= 80


@pytest.mark.parametrize(
    "line",
    [
        "pawse 1",
        "kill",
        "kill two",
        "kill -1",
        "kill ²",
        "kill leadr",
        "kill leader",
        "stop 1 follower",
        "kill 4",
        "kill 0",
        "cut 1",
        "cut 1 1",
        "cut 1 2 3",
        "heal 1 2 3",
        "status 1",
    ],
)
def test_rejects_invalid_shell_command(ensemble: LocalEnsemble, golden, line: str) -> None:
    with pytest.raises(UsageError) as caught:
        execute_command(ensemble, line)
    golden(caught.value)


def test_resolves_roles_to_server_ids(ensemble: LocalEnsemble, monkeypatch: pytest.MonkeyPatch) -> None:
    """``leader`` means the leader of the highest epoch, since a partitioned one keeps its role for a while."""
    roles = {1: ("leader", 3), 2: ("follower", 4), 3: ("leader", 4), 4: ("follower", 4), 5: ("observer", 4)}
    states = [ServerState(sid, "running", *state) for sid, state in roles.items()]
    monkeypatch.setattr(ensemble, "states", lambda: states)
    monkeypatch.setattr(ensemble.layout.__class__, "sids", range(1, 6))
    killed: list[int] = []
    monkeypatch.setattr(ensemble, "kill", killed.append)
    execute_command(ensemble, "kill leader follower 1 follower observer")
    assert killed == [3, 2, 1, 4, 5]


@pytest.mark.parametrize(
    ("typed", "words"),
    [
        ("", list(SHELL_COMMANDS)),
        ("  ki", list(SHELL_COMMANDS)),
        ("kill ", ["leader", "follower", "observer", "1", "2"]),
        ("kill 1 lea", ["leader", "follower", "observer", "1", "2"]),
        ("cut 1 2", ["leader", "follower", "observer", "1", "2"]),
        ("cut 1 2 ", []),
        ("status ", []),
        ("nonsense ", []),
    ],
)
def test_completes_commands_and_arguments(typed: str, words: list[str]) -> None:
    assert list_completions((1, 2), typed) == words


def test_cannot_cut_links_without_proxies(tmp_path: Path, golden) -> None:
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, client_port=free_ports(3)[0], direct=True))
    with pytest.raises(UsageError) as caught:
        execute_command(ensemble, "cut 1 2")
    golden(caught.value)


def test_rejects_ensemble_that_exceeds_the_open_file_limit(tmp_path: Path, monkeypatch, golden) -> None:
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, 9, client_port=free_ports(9)[0]))
    monkeypatch.setattr(resource, "getrlimit", lambda _: (100, 100))
    with pytest.raises(UsageError) as caught:
        ensemble.start()
    golden(caught.value)
    assert ensemble.pids == {}


def test_tell_fails_without_a_running_ensemble(zabcheck, tmp_path: Path, golden_error) -> None:
    for folder in (tmp_path, tmp_path / "nothing"):
        golden_error(zabcheck("run", "--data", folder, "--tell", "status"))


@pytest.mark.parametrize(
    "options",
    [
        "--set snapCount",
        "--set 'a=b\nc=d'",
        "--set snapCount=many",
        "--set snapCount=7 --set initLimit=0",
        "--set snapcount=7",
        "--set sslQuorum=true",
        "--set dataDir=/x",
        "--set server.9=a:1:2",
        "--set group.1=1:2",
        "--set 4lw.commands.whitelist=ruok",
        "--tell status",
        "--set clientPortAddress=203.0.113.77",
        "--quiet",
        "--data ''",
    ],
)
def test_rejects_bad_options_without_creating_files(
    zabcheck, monkeypatch, tmp_path: Path, golden_error, options: str
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    golden_error(zabcheck("run", *shlex.split(options)))
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
@pytest.mark.linux("/proc")
def test_rejects_unusable_data_directory(zabcheck, tmp_path: Path, golden_error, golden) -> None:
    (tmp_path / "file").touch()
    for folder in (tmp_path / "file", tmp_path / "file" / "below", tmp_path / ("x" * 300)):
        golden_error(zabcheck("run", "--data", folder))
    outcome = zabcheck("run", "--data", "/proc/nowhere")  # the errno depends on the system
    assert (outcome.status, outcome.out, is_one_error(outcome.err)) == (2, "", True)
    golden(outcome.err.rpartition(": ")[0])


@pytest.mark.slow
def test_existing_ensemble_keeps_its_settings(tmp_path: Path) -> None:
    """Given settings change on all servers. All other lines are kept, including those added by the user."""
    first = EnsembleLayout(
        tmp_path, 3, 2, free_ports(5)[0], tick=200, settings=("snapCount=7", "maxClientCnxns=1")
    )
    first.write()
    files = [first.home(sid) / "zoo.cfg" for sid in first.sids]
    files[1].write_text(files[1].read_text() + "jute.maxbuffer=99\n")
    before = [file.read_text().splitlines() for file in files]
    existing = EnsembleLayout.in_folder(tmp_path)
    assert existing == replace(first, settings=())
    replace(existing, settings=("maxClientCnxns=0",)).write()
    for file, lines in zip(files, before, strict=True):
        assert file.read_text().splitlines() == [
            line.replace("maxClientCnxns=1", "maxClientCnxns=0") for line in lines
        ]


@pytest.mark.slow
def test_executes_commands_from_the_control_socket(
    zabcheck: Callable[..., Any], start: Callable[..., subprocess.Popen[str]], tmp_path: Path, golden_error
) -> None:
    folder = tmp_path / ("a long name " * 10)
    options = ("--data", folder, "--client-port", free_ports(3)[0], "--tick", 200)
    running = start("run", *options, stdin=subprocess.DEVNULL)
    try:
        deadline = time.monotonic() + TIMEOUT
        while zabcheck("run", "--data", folder, "--tell", "status").out.count("follower") < 2:
            assert time.monotonic() < deadline
            time.sleep(0.1)
        assert zabcheck("run", "--data", folder, "--tell", "kill 1").status == 0
        outcome = zabcheck("run", "--data", folder, "--tell", "cut 2 3")
        assert (outcome.status, outcome.out, outcome.err) == (0, "", "")
        status = zabcheck("run", "--data", folder, "--tell", "status").out.splitlines()
        assert status[1].split()[:2] == ["1", "down"]
        assert status[4:] == ["partitioned: 2-3"]
        golden_error(zabcheck("run", "--data", folder, "--tell", "kill 7"))
        golden_error(zabcheck("run", *options))
        assert zabcheck("validate", folder).status == 0
        assert zabcheck("run", "--data", folder, "--tell", "quit").status == 0
        assert running.wait(TIMEOUT) == 0
        assert sorted(path.name for path in folder.iterdir()) == ["s1", "s2", "s3"]
    finally:
        running.send_signal(signal.SIGTERM)
        out, err = running.communicate()
    assert out == ""
    assert "zabcheck: server 1: not serving, epoch 0\n" in err


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[int]:
    """A pseudo-terminal attached to ``zabcheck run``, which is stopped afterwards."""
    # The worker has threads, but the child takes none of their locks before it calls exec.
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        process, screen = pty.fork()
    if not process:
        termios.tcsetwinsize(0, (24, 80))
        os.environ |= {"TERM": "xterm", "TMPDIR": str(tmp_path)}
        options = ["--client-port", str(free_ports(3)[0]), "--tick", "200"]
        os.execv(sys.executable, [sys.executable, "-m", "zabcheck", "run", *options])  # noqa: S606 - no shell
    yield screen
    os.kill(process, signal.SIGTERM)
    os.waitpid(process, 0)
    os.close(screen)


def await_output(screen: int, wanted: bytes) -> None:
    """Read from the terminal until ``wanted`` appears."""
    seen, deadline = b"", time.monotonic() + TIMEOUT
    while wanted not in seen:
        assert time.monotonic() < deadline, seen
        if select.select([screen], [], [], 0.1)[0]:
            seen += (chunk := os.read(screen, 1 << 16))
            if b"\x1b[6n" in chunk:
                os.write(screen, b"\x1b[1;1R")  # reply to the cursor position query


@pytest.mark.servers
def test_executes_commands_at_the_prompt(terminal: int) -> None:
    await_output(terminal, b"zabcheck>")
    os.write(terminal, b"kill 2\r")
    await_output(terminal, b"server 2: down")
    os.write(terminal, b"cut 1 3\r")
    await_output(terminal, b"partitioned: 1-3")
    os.write(terminal, b"nonsense\r")
    await_output(terminal, b"unknown command 'nonsense'")
    os.write(terminal, b"quit\r")
    await_output(terminal, b"stopped; check the recording with `zabcheck validate ")
