"""Make an installed release write one small file of each stored format.

Usage: python -m tests.compatibility.write_fixtures VENV/bin/zabcheck tests/compatibility/data/RELEASE

The only edit is to remove the installation prefix from source locations in the results.
"""

import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from kazoo.client import KazooClient
from kazoo.security import make_acl

from tests.compatibility.command_surface import VIOLATION


def write_results(program, folder):
    def run(command, status):
        done = subprocess.run([program, *command.split()], cwd=folder, capture_output=True, check=False)
        assert done.returncode == status, done
        return done.stdout

    evidence = "--evidence evidence" if b"--evidence" in run("check --help", 0) else ""
    run(f"check {VIOLATION} --json result.json --write-test generated.py {evidence}", 1)
    run("replay result.json --data ensemble", 1)
    run("trace ensemble -o events.jsonl", 0)
    run("gate gate.toml --init", 0)
    for path in folder.rglob("*.json"):
        path.write_bytes(re.sub(rb'"/[^"]*/site-packages/', b'"', path.read_bytes()))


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


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        write_results(Path(sys.argv[1]).absolute(), Path(scratch))
        write_data_directory(Path(sys.argv[1]).absolute(), Path(scratch))
        shutil.copytree(scratch, sys.argv[2], dirs_exist_ok=True)
