"""On a full file system, a server exits with an error message and loses no acknowledged write."""

from __future__ import annotations

import subprocess
import time
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from tests.implementation.local.test_ensemble import list_children
from tests.implementation.quorum.test_peers import assert_conforms
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers
TIMEOUT = 60
# In seconds. Without it, kazoo would hold a request forever once the only server has exited.
REQUEST_TIMEOUT = 2.0


def mount(folder: Path, *options: str) -> None:
    process = subprocess.run(
        ["mount", "-t", "tmpfs", *options, "tmpfs", folder], capture_output=True, check=False
    )
    if process.returncode:
        pytest.skip(f"no file system can be mounted here: {process.stderr.decode().strip()}")


@contextmanager
def mount_small_tmpfs(folder: Path) -> Iterator[None]:
    """Mount a 1 MiB tmpfs at ``folder``."""
    folder.mkdir(parents=True)
    mount(folder, "-o", "size=1m")
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)


def enlarge(folder: Path) -> None:
    subprocess.run(["mount", "-o", "remount,size=64m", folder], check=True)


@pytest.mark.parametrize("servers", [pytest.param(1, marks=pytest.mark.long), 3])
def test_server_exits_on_full_disk_without_losing_writes(tmp_path: Path, servers: int) -> None:
    ports = free_ports(servers)
    layout = EnsembleLayout(tmp_path, servers, client_port=ports[0], tick=200, settings=("preAllocSize=64",))
    victim = 1
    with mount_small_tmpfs(layout.home(victim) / "data"):
        ensemble = LocalEnsemble(layout)
        ensemble.start()
        ensemble.settle(TIMEOUT)
        client = KazooClient(ensemble.hosts, timeout=4.0)
        client.start(TIMEOUT)
        client.ensure_path("/w")
        acknowledged: set[str] = set()
        deadline = time.monotonic() + TIMEOUT
        while victim not in ensemble.ended():
            assert time.monotonic() < deadline, "the disk does not fill"
            try:
                # Each attempt needs a new name, because a create that timed out may have taken effect.
                path = client.create_async("/w/n", b"x" * 8000, sequence=True).get(timeout=REQUEST_TIMEOUT)
            except KazooException, KazooTimeoutError:
                continue
            acknowledged.add(path.removeprefix("/w/"))
        client.stop()
        client.close()
        reason = ensemble.ended()[victim]
        assert f"No space left on device: '{layout.home(victim) / 'data'}" in reason
        assert "Traceback" not in (layout.home(victim) / "server.out").read_text()
        enlarge(layout.home(victim) / "data")
        ensemble.start()
        ensemble.settle(TIMEOUT)
        for sid in layout.sids:
            assert acknowledged <= list_children(layout.port(sid)), f"server {sid} has lost something"
        ensemble.stop()
        assert_conforms(tmp_path)
