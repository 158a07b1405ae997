"""Finds out what Apache ZooKeeper does with a data directory. Both methods may change the directory."""

from __future__ import annotations

import re
import shutil
import subprocess
import time
from dataclasses import dataclass, field
from pathlib import Path

from tests.real.ensemble import TIMEOUT
from tests.real.recovery.directories import add_snappy
from tests.real.test_remedies import Deployment
from zabcheck.implementation.local.apache import build_java_command

# As in zkEnv.sh. A corrupt length may exhaust a smaller heap.
DEFAULT_HEAP = "-Xmx1000m"
# A library such as snappy throws exceptions of its own package.
EXCEPTION_LINE = re.compile(r"(?m)^(?:Caused by: |Exception in |java\.|org\.).*")


@dataclass(frozen=True)
class Start:
    """The zxids of the recovered tree and of its snapshot, or ``None`` if the server exits."""

    zxid: int | None = None
    snapshot_zxid: int | None = None
    error: str = field(default="", compare=False)


def start_server(data_dir, jars):
    """Start a process as a member of a three-server ensemble, and wait for its first vote or its exit."""
    ensemble = Deployment(data_dir.with_name(f"{data_dir.name}-ensemble"), add_snappy(jars))
    ensemble.configure(1, {"dataLogDir": "./data"})
    ensemble.options[1] = [DEFAULT_HEAP]
    home = ensemble.folder / "s1"
    (data_dir / "version-2").rename(home / "data/version-2")
    (home / "zookeeper.log").touch()
    ensemble.start(1)
    deadline = time.monotonic() + TIMEOUT
    try:
        while time.monotonic() < deadline:
            has_exited = ensemble.processes[1].poll() is not None
            log = (home / "zookeeper.log").read_text(errors="replace")
            if vote := re.search(r"New election.*proposed zxid=0x(\w+)\n", log):
                snapshots = re.findall(r"Reading snapshot .*/snapshot\.(\w+)", log)
                return Start(int(vote[1], 16), int(snapshots[-1], 16) if snapshots else 0)
            if has_exited:
                output = log + (ensemble.folder / "s1.out").read_text(errors="replace")
                assert "QuorumPeer.loadDataBase" in output, output
                return Start(error=EXCEPTION_LINE.findall(output)[-1])
            time.sleep(0.1)
        raise TimeoutError(f"the server in {home} neither voted nor exited")
    finally:
        # `ensemble.kill` would wait for complete files, which a damaged directory may never have.
        ensemble.processes[1].kill()
        ensemble.stop()
        shutil.rmtree(ensemble.folder)


def load_in_one_jvm(data_dirs, jars):
    """Run only ``QuorumPeer.loadDataBase`` on each directory, which saves starting a JVM for each."""
    command = build_java_command("/nonexistent", "", add_snappy(jars))[:-2]
    output = subprocess.run(
        [*command, DEFAULT_HEAP, str(Path(__file__).with_name("LoadDirectories.java"))],
        input="".join(f"{path}\n" for path in data_dirs),
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    return [
        Start(*map(int, rest.split())) if word == "starts" else Start(error=rest)
        for word, rest in re.findall(r"(?m)^(starts|fails) (.*)", output)
    ]
