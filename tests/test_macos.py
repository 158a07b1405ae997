"""The tutorial, and the code that differs on macOS. On Linux, subprocesses run under the simulation in macos/."""

import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time
from contextlib import ExitStack
from itertools import dropwhile, takewhile
from pathlib import Path

import pytest

from tests.docs.test_commands import PAGES, matches_output, walk_page
from zabcheck.checker import native_available
from zabcheck.conformance.apache.reaper import REAPER_SCRIPT
from zabcheck.implementation.local.layout import free_ports

pytestmark = pytest.mark.system


TUTORIAL = "docs/tutorial.md"
TIMEOUT = 60


@pytest.fixture(autouse=True)
def macos(monkeypatch, tmp_path, tmp_path_factory):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path_factory.getbasetemp() / "tables"))
    if sys.platform != "darwin":
        monkeypatch.setenv("PYTHONPATH", str(Path(__file__).with_name("macos")), prepend=os.pathsep)


def run_python(*arguments, text=""):
    return subprocess.run(
        [sys.executable, *arguments], input=text, capture_output=True, text=True, check=False, timeout=600
    )


def test_processes_lack_what_macos_lacks():
    script = "import os, sys; print(sys.platform, hasattr(os, 'fdatasync'), os.path.exists('/proc/self'))"
    assert run_python("-c", script).stdout == "darwin False False\n"


def run_as_documented(command, shown):
    program, *arguments = shlex.split(command)
    process = run_python(*(["-m", program] if program == "zabcheck" else []), *arguments)
    printed = process.stdout.strip("\n") + "\n"
    assert matches_output(shown, printed) if shown else process.returncode == 0, (command, process)


def tell(command):
    process = run_python("-m", "zabcheck", "run", "--data", "ensemble", "--tell", command)
    assert process.returncode == 0, process.stderr
    return process.stdout


def await_roles():
    """Repeat ``status`` until every running server is a leader or a follower."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        status = tell("status") if Path("ensemble/control.socket").exists() else ""
        if "leader" in status and len(re.findall("leader|follower|down", status)) == 3:
            return
        assert time.monotonic() < deadline, status
        time.sleep(0.1)


@pytest.mark.skipif(not native_available(), reason="takes long without the core")
def test_the_tutorial_checks_replays_and_gates():
    """To save time, this stops the suite early, and checks `failover` for the guarantee that two servers exercise."""
    ran = set()
    for command, shown in takewhile(lambda step: not step[0].startswith("zabcheck run"), walk_page(TUTORIAL)):
        if command == "zabcheck check":
            assert run_python("-m", *command.split(), "--max-states", "1000").returncode == 3
        elif command == "zabcheck check failover":
            run_as_documented(f"{command} --servers 2 --property P1s", "")
        elif command == "zabcheck gate":
            file = Path("zabcheck.toml")
            text = file.read_text(encoding="utf-8")
            file.write_text(
                text.replace('expect = "holds"', 'servers = 2\nproperty = "P1s"\nexpect = "holds"'),
                encoding="utf-8",
            )
            run_as_documented(command, "")
        else:
            run_as_documented(command, shown)
        ran.add(command.split()[1])
    assert ran == {"check", "replay", "validate", "gate"}


@pytest.mark.servers
def test_the_tutorial_kills_a_running_leader():
    steps = dropwhile(lambda step: not step[0].startswith("zabcheck run"), walk_page(TUTORIAL))
    (start, _), (write, _), validation = steps
    assert start in dict(walk_page("README.md"))  # no other test runs that command of the README
    port = str(free_ports(3)[0])
    command = [sys.executable, "-m", *shlex.split(start), "--client-port", port]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as ensemble:
        try:
            await_roles()
            assert ":2181" in write
            run_as_documented(write.replace(":2181", f":{port}"), "")
            for typed in re.findall(r"^zabcheck> (.*)", PAGES[TUTORIAL], re.MULTILINE):
                await_roles() if typed == "status" else tell(typed)
            assert ensemble.wait(TIMEOUT) == 0
        finally:
            ensemble.terminate()
    run_as_documented(*validation)


def test_memory_usage_is_the_current_one_and_not_the_peak():
    script = """
import mmap
from zabcheck.checker.exploration.problem import read_current_memory, read_peak_memory
before = read_current_memory()
with mmap.mmap(-1, 64 << 20, flags=mmap.MAP_PRIVATE) as block:
    block[::4096] = b"x" * (len(block) // 4096)
    during = read_current_memory()
print(*(round((size - before) / (64 << 20)) for size in (during, read_current_memory())), read_peak_memory() >> 20)
"""
    during, after, peak_mib = map(int, run_python("-c", script).stdout.split())
    assert (during, after) == (1, 0)
    assert 64 < peak_mib < 64 << 10


def test_a_missing_proxy_address_is_reported_with_its_remedy():
    script = """
import pathlib, types
from zabcheck.conformance.apache.ensemble import DebuggedEnsemble, ServerError
try:
    DebuggedEnsemble(types.SimpleNamespace(reconfigurations=1), pathlib.Path(), pathlib.Path())
except ServerError as error:
    print(error.hint)
"""
    assert "sudo ifconfig lo0 alias 127.0.0.2" in run_python("-c", script).stdout


@pytest.mark.skipif(not shutil.which("ps"), reason="needs ps")
@pytest.mark.parametrize("options", [(), ("-I", "-S")], ids=["macos", "this platform"])
def test_the_reaper_kills_only_the_jvms_of_its_folder(tmp_path, options):
    folder = tmp_path / "a replay"
    commands = [("java", folder / "zoo.cfg"), ("java", f"{folder} 2/zoo.cfg"), ("less", folder / "zoo.cfg")]
    with ExitStack() as stack:
        processes = [
            stack.enter_context(
                subprocess.Popen(
                    [name, "-c", "read line", path], executable="/bin/bash", stdin=subprocess.PIPE
                )
            )
            for name, path in commands
        ]
        assert run_python(*options, "-c", REAPER_SCRIPT, folder).returncode == 0
        assert processes[0].wait(TIMEOUT) == -signal.SIGKILL
        assert [process.poll() for process in processes[1:]] == [None, None]
