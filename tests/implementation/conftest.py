"""Fixtures that start reference servers."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from tests.implementation.quorum.test_peers import assert_conforms
from tests.implementation.servers import ServerProcess
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from kazoo.client import KazooClient


@pytest.fixture
def server(tmp_path: Path) -> Iterator[ServerProcess]:
    """A standalone server for a single test, which may kill it."""
    process = ServerProcess(tmp_path).start()
    yield process
    process.end()


@pytest.fixture(scope="module")
def shared_server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    """A standalone server shared by a module's tests, each of which must use its own znodes."""
    process = ServerProcess(tmp_path_factory.mktemp("server"), maxClientCnxns=0).start()
    yield process
    assert process.end() == 0
    assert "stopped at zxid" in process.lines[-1]


@pytest.fixture(scope="module")
def shared_ensemble(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalEnsemble]:
    """A three-server ensemble shared by a module's tests. Its recording is validated at teardown."""
    folder = tmp_path_factory.mktemp("ensemble") / "ensemble"
    layout = EnsembleLayout(
        folder,
        client_port=free_ports(3)[0],
        tick=200,
        sync_limit=300,  # the leader must keep its quorum for as long as a test pauses the followers
        settings=("maxClientCnxns=0",),
    )
    ensemble = LocalEnsemble(layout)
    ensemble.start()
    yield ensemble
    ensemble.stop()
    assert_conforms(folder)


@pytest.fixture
def client(shared_server: ServerProcess, request: pytest.FixtureRequest) -> Iterator[KazooClient]:
    """A client of the shared server, chrooted to a znode named after the test."""
    with shared_server.client() as connected:
        connected.ensure_path(f"/{request.node.name}")
        connected.chroot = f"/{request.node.name}"
        yield connected
