"""Make an installed release write one small file of each stored format.

Usage: python -m tests.compatibility.write_fixtures VENV/bin/zabcheck tests/compatibility/data/RELEASE

The only edit is to remove the installation prefix from source locations in the results.
"""

import gzip
import json
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from contextlib import chdir
from functools import partial
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.cli.validation.test_collect import install_mocks
from tests.compatibility.command_surface import VIOLATION
from zabcheck.traces.ingest.bundled import load_bundled_files

LIVENESS = "--property CommittedEventually --property RecoversEventually"
# The query, the depth at which its checkpoint is written, and the depth limit of the complete search, if any.
SEARCHES = {
    "failover": ("failover --servers 2", 10, None),
    "failover-default": ("failover", 6, 7),
    "failover-liveness": (f"failover --servers 2 {LIVENESS}", 14, None),
    "fle": ("fle --servers 2", 7, None),
    "fle-default": ("fle", 4, 5),
    "compose": ("failover --compose --servers 2", 9, None),
    "compose-election": ("failover --compose --servers 2", 3, None),
    "zab-symmetry": ("zab --timeouts 0 --epochs 1 --symmetry --no-liveness", 9, None),
    "zab": ("zab --servers 2 --store exact", 12, None),
    "zookeeper": ("zookeeper --servers 2 --grain coarse --release fixed", 10, None),
    "zookeeper-files": ("zookeeper --servers 2 --storage fine --window 1 --release fixed", 12, 20),
    "zookeeper-late-acks": ("zookeeper --late-acks 1 --crashes 0 --start serving --release fixed", 6, 10),
    "zookeeper-reconfig": ("zookeeper --servers 2 --observers 1 --reconfigurations 1 --release fixed", 8, 12),
    "zookeeper-abstract": ("zookeeper --servers 2 --election abstract --release fixed", 10, None),
    "recipe": ("lock --expiries 0 --losses 0", 7, None),
    "user-model": ("lock_model.py --clients 5", 4, None),
    "network": ("network_model.py", 7, None),
    "network-symmetry": ("network_model.py --symmetry", 7, None),
    "kazoo": ("printer.py --losses 0 --expiries 0", 9, None),
    "kazoo-crashes": ("printer.py --losses 0 --expiries 0 --crashes 1", 9, None),
}
SIMULATION = (
    "zookeeper --servers 2 --release fixed --variant value-mangled --grain coarse --walks 50 --length 60"
)
SEARCH_KEYS = ("verdict", "distinct_states", "generated_states", "states_by_depth", "properties")


def run_release(program, folder, command, *statuses):
    done = subprocess.run([program, *command.split()], cwd=folder, capture_output=True, check=False)
    assert done.returncode in statuses, done
    return done.stdout


def write_results(run, folder):
    exports = "--export exported.jsonl --export exported.itf.json"
    run(f"check {VIOLATION} --json result.json --write-test generated.py --evidence evidence {exports}", 1)
    run(f"simulate {SIMULATION} --json simulation.json", 1)
    run("replay result.json --data ensemble", 1)
    run("trace ensemble -o events.jsonl", 0)
    run("gate gate.toml --init", 0)
    run("validate steps.jsonl --model lock_model.py --unlogged request --json steps.json", 0)
    run("validate steps-rejected.jsonl --model lock_model.py --json steps-rejected.json", 1)
    for path in folder.rglob("*.json"):
        path.write_bytes(re.sub(rb'"/[^"]*/(?:site-packages|src)/(?=zabcheck/)', b'"', path.read_bytes()))


def write_checkpoints(run, folder):
    """Write each checkpoint, and an index with its number of states and the result of an uninterrupted search."""
    folder.mkdir()
    index = {}
    for name, (query, depth, last_depth) in SEARCHES.items():
        command, path = f"check {query} --no-cache --workers 1 --json -", folder / name
        stopped = json.loads(run(f"{command} --max-depth {depth} --checkpoint {folder.name}/{name}", 3))
        limit = f"--max-depth {last_depth}" if last_depth else ""
        whole = json.loads(run(f"{command} {limit}", 0, 3))
        path.with_suffix(".gz").write_bytes(gzip.compress(path.read_bytes(), mtime=0))
        path.unlink()
        index[name] = {
            "query": query,
            "stored_states_by_depth": stopped["states_by_depth"],
            "limit": limit,
            "uninterrupted": {key: whole[key] for key in SEARCH_KEYS},
        }
    lines = (f"{json.dumps(name)}: {json.dumps(entry)}" for name, entry in index.items())
    (folder / "index.json").write_text("{\n" + ",\n".join(lines) + "\n}\n")


def write_archive(run):
    """Collect the example ``lost-write`` from a mock of Docker. The members' client port refuses connections."""
    with (
        tempfile.TemporaryDirectory() as scratch,
        chdir(scratch),
        pytest.MonkeyPatch.context() as monkeypatch,
        socket.socket() as reserved,
    ):
        reserved.bind(("127.0.0.1", 0))
        hosts = install_mocks(monkeypatch)
        address = f"clientPort={reserved.getsockname()[1]}\nclientPortAddress=127.0.0.1\n"
        for name, content in load_bundled_files("lost-write").items():
            place = re.sub("myid|version-2", r"data/\g<0>", name.removeprefix("lost-write/"))
            path = hosts / place.replace("zookeeper.log", "logs/zookeeper.log")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(re.sub(rb"(?m)(^clientPort.*\n)+", address.encode(), content))
        run("collect --docker s1 s2 s3 --zoo-cfg zoo.cfg -o collected.tar.gz", 0)
    run("validate collected.tar.gz --json collected.json", 1)


def write_status_changes(run, folder):
    """Follow a log that does not grow, until it has been reported as silent."""
    log = load_bundled_files("no-quorum")["no-quorum/s1/zookeeper.log"]
    (folder / "followed.log").write_bytes(log)
    changes = run("validate followed.log --follow --jsonl --silence 2 --max-seconds 6", 4)
    (folder / "followed.jsonl").write_bytes(changes)


def write_data_directory(program, folder):
    """Restart the server once, so that some nodes are in a snapshot and some only in a log."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    config = folder / "zoo.cfg"
    settings = f"dataDir=server\nclientPort={port}\nclientPortAddress=127.0.0.1\npreAllocSize=1\n"
    for write, snap_count in ((write_before_restart, 2), (write_after_restart, 1000)):
        config.write_text(f"{settings}snapCount={snap_count}\n")
        with subprocess.Popen([program, "server", config.name], cwd=folder) as server:
            try:
                client = KazooClient(f"127.0.0.1:{port}")
                client.start(60)
                write(client)
                client.stop()
                client.close()
            finally:
                server.kill()
    config.unlink()


def write_before_restart(client):
    client.create("/config", b"first")
    client.create("/read-only", b"\x00\xff", acl=[make_acl("world", "anyone", read=True)])
    client.create("/obsolete")


def write_after_restart(client):
    client.set("/config", b"second")
    transaction = client.transaction()
    transaction.create("/config/item-", "größe".encode(), sequence=True)
    transaction.delete("/obsolete")
    transaction.commit()


def main(program, destination):
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        shutil.copytree(Path(__file__).with_name("user_files"), folder, dirs_exist_ok=True)
        run = partial(run_release, program, folder)
        write_results(run, folder)
        write_archive(run)
        write_status_changes(run, folder)
        write_checkpoints(run, folder / "checkpoints")
        write_data_directory(program, folder)
        shutil.copytree(folder, destination, ignore=shutil.ignore_patterns("__pycache__"))


if __name__ == "__main__":
    main(Path(sys.argv[1]).absolute(), sys.argv[2])
