"""``zabcheck run``: what a person can tell an ensemble, at the prompt and from elsewhere."""

from __future__ import annotations

import os
import pty
import resource
import select
import signal
import subprocess
import sys
import termios
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from zabcheck.checker.errors import UsageError
from zabcheck.cli.ensemble.shell_commands import SHELL_COMMANDS, execute_command, list_completions
from zabcheck.implementation.local.ensemble import LocalEnsemble, ServerState
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

PATIENCE = 30


@pytest.fixture
def ensemble(tmp_path: Path) -> LocalEnsemble:
    """Three servers that do not run."""
    return LocalEnsemble(EnsembleLayout(tmp_path / "e", client_port=free_ports(3)[0]))


def last(ensemble: LocalEnsemble) -> list[str]:
    """The lines of the status about links."""
    return execute_command(ensemble, "status").splitlines()[4:]


def test_links_are_cut_and_healed(ensemble: LocalEnsemble) -> None:
    assert last(ensemble) == []
    execute_command(ensemble, "cut 2 1")
    execute_command(ensemble, "  mute  3 1 ")
    assert last(ensemble) == ["cut: 1-2", "nothing passes: 3 to 1"]
    execute_command(ensemble, "cut 1 3")
    assert last(ensemble) == ["cut: 1-2, 1-3"]
    execute_command(ensemble, "heal 3")
    assert last(ensemble) == ["cut: 1-2"]
    execute_command(ensemble, "isolate 3")
    assert last(ensemble) == ["cut: 1-2, 1-3, 2-3"]
    execute_command(ensemble, "heal 2 1")
    assert last(ensemble) == ["cut: 1-3, 2-3"]
    execute_command(ensemble, "heal")
    assert last(ensemble) == []


def test_status_and_help(ensemble: LocalEnsemble) -> None:
    lines = execute_command(ensemble, "status").splitlines()
    assert [line.split() for line in lines] == [
        ["server", "process", "role", "epoch", "zxid"],
        *([str(sid), "down", "-", "0", "-"] for sid in (1, 2, 3)),
    ]
    assert execute_command(ensemble, "help").count("\n") == len(SHELL_COMMANDS)
    assert max(map(len, execute_command(ensemble, "help").splitlines())) <= 80


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("pawse 1", "unknown order pawse, did you mean pause?"),
        ("kill", "expected kill N..., not kill"),
        ("kill two", "there is no server two; N and M are numbers of servers, or leader"),
        ("kill -1", "there is no server -1"),
        ("kill ²", "there is no server ²"),
        ("kill leadr", "there is no server leadr, did you mean leader?"),
        ("kill leader", "no server is leader now"),
        ("stop 1 follower", "no other server is follower now"),
        ("kill 4", "there is no server 4; there are 1 to 3"),
        ("kill 0", "there is no server 0"),
        ("cut 1", "expected cut N M"),
        ("cut 1 1", "a link is between two servers"),
        ("cut 1 2 3", "expected cut N M"),
        ("heal 1 2 3", "expected heal [N [M]]"),
        ("status 1", "expected status"),
    ],
)
def test_what_cannot_be_done(ensemble: LocalEnsemble, line: str, complaint: str) -> None:
    with pytest.raises(UsageError) as caught:
        execute_command(ensemble, line)
    assert str(caught.value).startswith(complaint)


def test_roles_name_the_servers_that_have_them(
    ensemble: LocalEnsemble, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The leader is that of the latest epoch: one that was cut off says for a while that it leads."""
    roles = {1: ("leader", 3), 2: ("follower", 4), 3: ("leader", 4), 4: ("follower", 4), 5: ("observer", 4)}
    states = [ServerState(sid, "running", *state) for sid, state in roles.items()]
    monkeypatch.setattr(ensemble, "states", lambda: states)
    monkeypatch.setattr(ensemble.layout.__class__, "sids", range(1, 6))
    done: list[int] = []
    monkeypatch.setattr(ensemble, "kill", done.append)
    execute_command(ensemble, "kill leader follower 1 follower observer")
    assert done == [3, 2, 1, 4, 5]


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
def test_words_that_can_be_next(typed: str, words: list[str]) -> None:
    assert list_completions((1, 2), typed) == words


def test_links_that_have_no_relays(tmp_path: Path) -> None:
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, client_port=free_ports(3)[0], direct=True))
    with pytest.raises(UsageError, match="have no relays between them"):
        execute_command(ensemble, "cut 1 2")


def test_more_links_than_open_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    ensemble = LocalEnsemble(EnsembleLayout(tmp_path, 9, client_port=free_ports(9)[0]))
    monkeypatch.setattr(resource, "getrlimit", lambda _: (100, 100))
    with pytest.raises(UsageError, match="9 servers need 162 open files, and 100 are allowed"):
        ensemble.start()
    assert ensemble.pids == {}


def test_nobody_is_there_to_be_told(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    for folder in (tmp_path, tmp_path / "nothing"):
        outcome = zabcheck("run", "--data", folder, "--tell", "status")
        assert (outcome.status, outcome.out, outcome.err.count("\n")) == (2, "", 1)
        assert outcome.err.startswith(f"zabcheck: no ensemble runs in {folder} (")


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        (["--set", "snapCount"], "--set: expected KEY=VALUE, such as snapCount=1000, not 'snapCount'"),
        (["--set", "a=b\nc=d"], "--set: expected KEY=VALUE"),
        (["--set", "snapCount=many"], "zoo.cfg: snapCount: expected a whole number of 32 bits, not 'many'"),
        (["--set", "snapCount=7", "--set", "initLimit=0"], "zoo.cfg: initLimit: it must not be less than 1"),
        (["--set", "snapcount=7"], "--set: snapcount: our servers do not have that, did you mean snapCount?"),
        (["--set", "sslQuorum=true"], "--set: sslQuorum: our servers do not have that"),
        (["--set", "dataDir=/x"], "zoo.cfg: dataDir: each server has its own"),
        (["--set", "server.9=a:1:2"], "zoo.cfg: server.9: each server has its own"),
        (["--set", "group.1=1:2"], "zoo.cfg: server.3: it is in no group"),
        (["--set", "4lw.commands.whitelist=ruok"], "zoo.cfg: 4lw.commands.whitelist: srvr must be in it"),
        (["--tell", "status"], "--tell needs the folder of the ensemble: --data DIR"),
        (["--set", "clientPortAddress=203.0.113.77"], "zoo.cfg: clientPortAddress: it must be 127.0.0.1, or"),
        (["--quiet"], "--quiet does not say where a new folder is"),
        (["--data", ""], "--data: expected a folder, not an empty name"),
    ],
)
def test_options_that_make_no_sense(
    zabcheck: Callable[..., Any],
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    options: list[str],
    complaint: str,
) -> None:
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    outcome = zabcheck("run", *options)
    assert (outcome.status, outcome.out, outcome.err.count("\n")) == (2, "", 1)
    assert outcome.err.startswith(f"zabcheck: {complaint}")
    assert not list(tmp_path.iterdir())


def test_a_folder_that_cannot_be_one(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    for folder in ("/proc/nowhere", tmp_path / "file", tmp_path / "file" / "below", tmp_path / ("x" * 300)):
        outcome = zabcheck("run", "--data", folder)
        assert (outcome.status, outcome.out, outcome.err.count("\n")) == (2, "", 1)
        assert outcome.err.startswith("zabcheck: cannot use ")


def test_an_ensemble_goes_on_with_what_it_had(tmp_path: Path) -> None:
    """Settings that are named are changed in all servers, and the rest stays, lines that a person wrote included."""
    first = EnsembleLayout(
        tmp_path, 3, 2, free_ports(5)[0], tick=200, settings=("snapCount=7", "maxClientCnxns=1")
    )
    first.write()
    files = [first.home(sid) / "zoo.cfg" for sid in first.sids]
    files[1].write_text(files[1].read_text() + "jute.maxbuffer=99\n")
    before = [file.read_text().splitlines() for file in files]
    there = EnsembleLayout.in_folder(tmp_path)
    assert there == replace(first, settings=())
    replace(there, settings=("maxClientCnxns=0",)).write()
    for file, lines in zip(files, before, strict=True):
        assert file.read_text().splitlines() == [
            line.replace("maxClientCnxns=1", "maxClientCnxns=0") for line in lines
        ]


@pytest.mark.slow
def test_orders_from_elsewhere(
    zabcheck: Callable[..., Any], start: Callable[..., subprocess.Popen[str]], tmp_path: Path
) -> None:
    folder = tmp_path / ("a long name " * 10)
    options = ("--data", folder, "--client-port", free_ports(3)[0], "--tick", 200)
    running = start("run", *options, stdin=subprocess.DEVNULL)
    try:
        end = time.monotonic() + PATIENCE
        while "leader" not in zabcheck("run", "--data", folder, "--tell", "status").out:
            assert time.monotonic() < end
            time.sleep(0.1)
        assert zabcheck("run", "--data", folder, "--tell", "kill 1").status == 0
        outcome = zabcheck("run", "--data", folder, "--tell", "cut 2 3")
        assert (outcome.status, outcome.out, outcome.err) == (0, "", "")
        said = zabcheck("run", "--data", folder, "--tell", "status").out.splitlines()
        assert said[1].split()[:2] == ["1", "down"]
        assert said[4:] == ["cut: 2-3"]
        outcome = zabcheck("run", "--data", folder, "--tell", "kill 7")
        assert (outcome.status, outcome.err) == (2, "zabcheck: there is no server 7; there are 1 to 3\n")
        outcome = zabcheck("run", *options)
        assert outcome.status == 2
        assert "an ensemble runs in" in outcome.err
        assert zabcheck("validate", folder).status == 0
        assert zabcheck("run", "--data", folder, "--tell", "quit").status == 0
        assert running.wait(PATIENCE) == 0
        assert sorted(path.name for path in folder.iterdir()) == ["s1", "s2", "s3"]
    finally:
        running.send_signal(signal.SIGTERM)
        out, err = running.communicate()
    assert out == ""
    assert "zabcheck: server 1: no leader yet, epoch 0\n" in err


@pytest.fixture
def terminal(tmp_path: Path) -> Iterator[int]:
    """A terminal at which an ensemble runs; nothing is left of it."""
    process, screen = pty.fork()
    if not process:
        termios.tcsetwinsize(0, (24, 80))
        os.environ |= {"TERM": "xterm", "TMPDIR": str(tmp_path)}
        options = ["--client-port", str(free_ports(3)[0]), "--tick", "200"]
        os.execv(sys.executable, [sys.executable, "-m", "zabcheck", "run", *options])  # noqa: S606 - ourselves
    yield screen
    os.kill(process, signal.SIGTERM)
    os.waitpid(process, 0)
    os.close(screen)


def shown(screen: int, wanted: bytes) -> None:
    """Read the screen until something is there."""
    seen, end = b"", time.monotonic() + PATIENCE
    while wanted not in seen:
        assert time.monotonic() < end, seen
        if select.select([screen], [], [], 0.1)[0]:
            seen += (said := os.read(screen, 1 << 16))
            if b"\x1b[6n" in said:
                os.write(screen, b"\x1b[1;1R")  # where the cursor is


@pytest.mark.servers
def test_orders_at_the_prompt(terminal: int) -> None:
    shown(terminal, b"zabcheck>")
    os.write(terminal, b"kill 2\r")
    shown(terminal, b"server 2: down")
    os.write(terminal, b"cut 1 3\r")
    shown(terminal, b"cut: 1-3")
    os.write(terminal, b"nonsense\r")
    shown(terminal, b"unknown order nonsense")
    os.write(terminal, b"quit\r")
    shown(terminal, b"stopped; zabcheck validate ")
