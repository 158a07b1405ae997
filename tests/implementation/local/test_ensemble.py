"""Ensembles of real server processes. `tests/simulation` covers crashes and partitions in depth."""

from __future__ import annotations

import shutil
import socket
import time
from contextlib import ExitStack
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError

from tests.errors import is_one_error
from tests.implementation.quorum.test_peers import assert_conforms
from tests.implementation.servers import command
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local import ensemble as module
from zabcheck.implementation.local.ensemble import LocalEnsemble, ask
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers
TIMEOUT = 60


@pytest.fixture
def ensemble(tmp_path: Path) -> Iterator[LocalEnsemble]:
    local_ensemble = LocalEnsemble(
        EnsembleLayout(
            tmp_path / "ensemble",
            client_port=free_ports(3)[0],
            tick=200,
            settings=("4lw.commands.whitelist=*",),
        )
    )
    local_ensemble.start()
    yield local_ensemble
    local_ensemble.stop()


class Writer:
    """A client that creates numbered znodes and records which were acknowledged."""

    def __init__(self, hosts: str) -> None:
        self.client = KazooClient(hosts=hosts, timeout=4.0)
        self.client.start(TIMEOUT)
        self.client.ensure_path("/w")
        self.acknowledged: list[str] = []
        self._next = 0

    def write(self, count: int) -> None:
        """Create ``count`` znodes one at a time, retrying each until it is known to exist."""
        for _ in range(count):
            name = f"n{self._next:05}"
            self._next += 1
            deadline = time.monotonic() + TIMEOUT
            while True:
                try:
                    self.client.create(f"/w/{name}", name.encode())
                except NodeExistsError:
                    pass
                except KazooException:
                    assert time.monotonic() < deadline, "the ensemble does not come back"
                    time.sleep(0.05)
                    continue
                self.acknowledged.append(name)
                break

    def write_pipelined(self, count: int) -> None:
        """Create ``count`` znodes in pipelined batches of 100, without retries."""
        for _ in range(0, count, 100):
            names = [f"n{number:05}" for number in range(self._next, self._next + 100)]
            self._next += len(names)
            for created in [self.client.create_async(f"/w/{name}", b"x" * 150) for name in names]:
                created.get(TIMEOUT)
            self.acknowledged += names

    def close(self) -> None:
        self.client.stop()
        self.client.close()


def list_children(port: int, path: str = "/w") -> set[str]:
    """Return the children of ``path`` on one server, after a ``sync``."""
    client = KazooClient(hosts=f"127.0.0.1:{port}", timeout=4.0)
    client.start(TIMEOUT)
    try:
        client.sync(path)
        return set(client.get_children(path))
    finally:
        client.stop()
        client.close()


def assert_nothing_lost(ensemble: LocalEnsemble, writer: Writer) -> None:
    ensemble.settle(TIMEOUT)
    for sid in ensemble.layout.sids:
        assert set(writer.acknowledged) <= list_children(ensemble.layout.port(sid)), f"server {sid} has all"


def test_writes_continue_after_leader_is_killed(ensemble: LocalEnsemble) -> None:
    leader = ensemble.settle(TIMEOUT)
    writer = Writer(ensemble.hosts)
    writer.write(100)
    ensemble.kill(leader)
    writer.write(100)
    ensemble.start(leader)
    writer.write(50)
    assert_nothing_lost(ensemble, writer)
    writer.close()
    ensemble.stop()
    assert_conforms(ensemble.layout.folder)


def test_existing_directory_rejects_different_layout(tmp_path: Path, golden) -> None:
    EnsembleLayout(tmp_path, servers=3).write()
    first = (tmp_path / "s1" / "zoo.cfg").read_bytes()
    EnsembleLayout(tmp_path, servers=3).write()
    assert (tmp_path / "s1" / "zoo.cfg").read_bytes() == first
    for changes in ({"servers": 5}, {"servers": 1}, {"servers": 3, "client_port": 4000}):
        with pytest.raises(ServerError) as error:
            EnsembleLayout(tmp_path, **changes).write()
        golden(error.value)
    assert (tmp_path / "s1" / "zoo.cfg").read_bytes() == first


def replace_by_file(path: Path) -> None:
    shutil.rmtree(path, ignore_errors=True)
    path.write_text("", encoding="ascii")


# Ways to prevent a server from starting.
FAULTS: list[Callable[[Path], object]] = [
    lambda home: (home / "data/version-2/currentEpoch").write_text("x"),
    lambda home: replace_by_file(home / "data/recording"),
    lambda home: replace_by_file(home / "data/version-2"),
    lambda home: (home / "zoo.cfg").write_text("tickTime=x"),
    lambda home: (home / "zoo.cfg").unlink(),
    replace_by_file,
]


def test_start_failure_is_reported_and_other_servers_continue(
    ensemble: LocalEnsemble, monkeypatch: pytest.MonkeyPatch, golden
) -> None:
    monkeypatch.setattr(module, "START_TIMEOUT", TIMEOUT)
    ensemble.settle(TIMEOUT)
    home = ensemble.layout.home(2)
    ensemble.kill(2)
    shutil.copytree(home, home.with_name("kept"))
    for inject in FAULTS:
        inject(home)
        ensemble.start()
        with pytest.raises(ServerError) as raised:
            ensemble.require_started()
        golden(f"{raised.value}\n{ensemble.state(2).reason}")
        shutil.rmtree(home) if home.is_dir() else home.unlink()
        assert ensemble.state(2).reason
        shutil.copytree(home.with_name("kept"), home)
    ensemble.settle(TIMEOUT)
    with socket.create_server((HOST, ensemble.layout.port(2))):
        ensemble.start(2)
        assert list(ensemble.ended()) == [2]
        golden(ensemble.ended()[2].replace(f":{ensemble.layout.port(2)}", ":<port>"))
    ensemble.start()
    ensemble.require_started()
    assert ensemble.ended() == {}


def test_run_exits_if_its_directory_is_removed(tmp_path: Path, golden) -> None:
    folder = tmp_path / "e"
    process = command("run", "--data", str(folder), "--client-port", str(free_ports(3)[0]))
    assert process.stderr is not None
    while "not serving" not in process.stderr.readline():
        assert process.poll() is None
    folder.rename(tmp_path / "elsewhere")
    _, stderr = process.communicate(timeout=TIMEOUT)
    assert process.returncode == 2
    golden(stderr.splitlines()[-1])


def test_run_exits_if_too_few_servers_start(tmp_path: Path, golden) -> None:
    first = free_ports(3)[0]
    with ExitStack() as listeners:
        for port in (first + 1, first + 2):
            listeners.enter_context(socket.create_server((HOST, port)))
        process = command("run", "--data", str(tmp_path), "--client-port", str(first), "--quiet")
        _, stderr = process.communicate(timeout=TIMEOUT)
    assert process.returncode == 2
    assert is_one_error(stderr)
    golden(stderr.replace(f":{first + 1}", ":<port 2>").replace(f":{first + 2}", ":<port 3>"))


def test_conf_reports_server_id(ensemble: LocalEnsemble) -> None:
    ensemble.settle()
    assert "serverId=2\n" in ask(ensemble.layout.port(2), "conf")
