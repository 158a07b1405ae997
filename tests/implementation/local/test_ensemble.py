"""Ensembles of processes: killed with SIGKILL, paused and restarted, while an ordinary client writes."""

from __future__ import annotations

import shutil
import socket
import time
from contextlib import ExitStack
from random import Random
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError

from tests.implementation.quorum.test_peers import conforms
from tests.implementation.servers import command
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local import ensemble as module
from zabcheck.implementation.local.ensemble import LocalEnsemble, ask
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

pytestmark = pytest.mark.servers
PATIENCE = 60


@pytest.fixture
def ensemble(tmp_path: Path) -> Iterator[LocalEnsemble]:
    made = LocalEnsemble(
        EnsembleLayout(
            tmp_path / "ensemble",
            client_port=free_ports(3)[0],
            tick=200,
            settings=("4lw.commands.whitelist=*",),
        )
    )
    made.start()
    yield made
    made.stop()


class Writer:
    """A client that writes one node after another and knows what it was told is there."""

    def __init__(self, hosts: str) -> None:
        self.client = KazooClient(hosts=hosts, timeout=4.0)
        self.client.start(PATIENCE)
        self.client.ensure_path("/w")
        self.acknowledged: list[str] = []
        self._next = 0

    def write(self, count: int) -> None:
        """Write so many nodes, again where it is not known what became of one."""
        for _ in range(count):
            name = f"n{self._next:05}"
            self._next += 1
            end = time.monotonic() + PATIENCE
            while True:
                try:
                    self.client.create(f"/w/{name}", name.encode())
                except NodeExistsError:
                    pass
                except KazooException:
                    assert time.monotonic() < end, "the ensemble does not come back"
                    time.sleep(0.05)
                    continue
                self.acknowledged.append(name)
                break

    def write_quickly(self, count: int) -> None:
        """Write so many nodes to servers that nobody disturbs, a hundred at once."""
        for _ in range(0, count, 100):
            names = [f"n{number:05}" for number in range(self._next, self._next + 100)]
            self._next += len(names)
            for created in [self.client.create_async(f"/w/{name}", b"x" * 150) for name in names]:
                created.get(PATIENCE)
            self.acknowledged += names

    def close(self) -> None:
        self.client.stop()
        self.client.close()


def nodes_at(port: int, path: str = "/w") -> set[str]:
    """The nodes that one server has, all that is committed included."""
    client = KazooClient(hosts=f"127.0.0.1:{port}", timeout=4.0)
    client.start(PATIENCE)
    try:
        client.sync(path)
        return set(client.get_children(path))
    finally:
        client.stop()
        client.close()


def nothing_is_lost(ensemble: LocalEnsemble, writer: Writer) -> None:
    ensemble.settle(PATIENCE)
    for sid in ensemble.layout.sids:
        assert set(writer.acknowledged) <= nodes_at(ensemble.layout.port(sid)), f"server {sid} has all"


def test_a_client_writes_on_while_the_leader_is_killed(ensemble: LocalEnsemble) -> None:
    leader = ensemble.settle(PATIENCE)
    writer = Writer(ensemble.hosts)
    writer.write(100)
    ensemble.kill(leader)
    writer.write(100)
    ensemble.start(leader)
    writer.write(50)
    nothing_is_lost(ensemble, writer)
    writer.close()
    ensemble.stop()
    conforms(ensemble.layout.folder)


@pytest.mark.parametrize("seed", [1, 2])
def test_no_write_is_lost_when_servers_are_killed_and_paused(ensemble: LocalEnsemble, seed: int) -> None:
    random = Random(seed)
    ensemble.settle(PATIENCE)
    writer = Writer(ensemble.hosts)
    for _ in range(6):
        victim = random.choice(list(ensemble.layout.sids))
        writer.write(random.randrange(5, 30))
        (ensemble.pause if random.random() < 0.3 else ensemble.kill)(victim)
        writer.write(random.randrange(5, 30))
        ensemble.resume(victim)
        ensemble.start(victim)
    nothing_is_lost(ensemble, writer)
    writer.close()
    for sid in ensemble.layout.sids:
        ensemble.kill(sid)
    conforms(ensemble.layout.folder)


def test_all_are_killed_at_once_and_everything_is_there(ensemble: LocalEnsemble) -> None:
    ensemble.settle(PATIENCE)
    writer = Writer(ensemble.hosts)
    writer.write(60)
    for sid in ensemble.layout.sids:
        ensemble.kill(sid)
    ensemble.start()
    nothing_is_lost(ensemble, writer)
    writer.close()
    ensemble.stop()
    conforms(ensemble.layout.folder)


def test_what_nobody_committed_is_not_acknowledged_when_a_leader_gives_up(ensemble: LocalEnsemble) -> None:
    """It has logged the write, and its tree takes over what is logged; the client must not hear of that."""
    leader = ensemble.settle(PATIENCE)
    writer = Writer(f"127.0.0.1:{ensemble.layout.port(leader)}")
    writer.write(5)
    for sid in ensemble.layout.sids:
        if sid != leader:
            ensemble.pause(sid)
    answer = writer.client.create_async("/w/alone")
    with pytest.raises(KazooException):
        answer.get(timeout=PATIENCE)
    writer.close()


def test_a_folder_keeps_its_ensemble(tmp_path: Path) -> None:
    EnsembleLayout(tmp_path, servers=3).write()
    first = (tmp_path / "s1" / "zoo.cfg").read_bytes()
    EnsembleLayout(tmp_path, servers=3).write()
    assert (tmp_path / "s1" / "zoo.cfg").read_bytes() == first
    with pytest.raises(ServerError, match="another ensemble"):
        EnsembleLayout(tmp_path, servers=5).write()
    with pytest.raises(ServerError, match="another ensemble"):
        EnsembleLayout(tmp_path, servers=1).write()
    with pytest.raises(ServerError, match="made with --client-port 2181"):
        EnsembleLayout(tmp_path, servers=3, client_port=4000).write()
    assert (tmp_path / "s1" / "zoo.cfg").read_bytes() == first


def replace_by_file(path: Path) -> None:
    shutil.rmtree(path, ignore_errors=True)
    path.write_text("", encoding="ascii")


FAULTS: dict[str, Callable[[Path], object]] = {
    "currentEpoch: expected a number": lambda home: (home / "data/version-2/currentEpoch").write_text("x"),
    "recording: File exists": lambda home: replace_by_file(home / "data/recording"),
    "version-2: File exists": lambda home: replace_by_file(home / "data/version-2"),
    "tickTime: expected a whole number": lambda home: (home / "zoo.cfg").write_text("tickTime=x"),
    "zoo.cfg: No such file": lambda home: (home / "zoo.cfg").unlink(),
    "zoo.cfg: Not a directory": replace_by_file,
}
"""Ways to keep a server from starting, by the reason that it gives."""


def test_a_server_that_cannot_start_says_why_and_the_others_go_on(
    ensemble: LocalEnsemble, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "START_TIMEOUT", PATIENCE)
    ensemble.settle(PATIENCE)
    home = ensemble.layout.home(2)
    ensemble.kill(2)
    shutil.copytree(home, home.with_name("kept"))
    for reason, harm in FAULTS.items():
        harm(home)
        ensemble.start()
        with pytest.raises(ServerError, match=f"server 2 did not start: .*{reason}"):
            ensemble.require_started()
        assert reason in str(ensemble.state(2).reason)
        shutil.rmtree(home) if home.is_dir() else home.unlink()
        assert ensemble.state(2).reason
        shutil.copytree(home.with_name("kept"), home)
    ensemble.settle(PATIENCE)
    with socket.create_server((HOST, ensemble.layout.port(2))):
        ensemble.start(2)
        assert ensemble.ended() == {2: f"{HOST}:{ensemble.layout.port(2)} is taken by another process"}
    ensemble.start()
    ensemble.require_started()
    assert ensemble.ended() == {}


def test_run_ends_if_its_folder_is_removed(tmp_path: Path) -> None:
    folder = tmp_path / "e"
    process = command("run", "--data", str(folder), "--client-port", str(free_ports(3)[0]))
    assert process.stderr is not None
    while "no leader yet" not in process.stderr.readline():
        assert process.poll() is None
    folder.rename(tmp_path / "elsewhere")
    _, said = process.communicate(timeout=PATIENCE)
    assert process.returncode == 2
    assert said.endswith(f"zabcheck: {folder} is gone, and so the ensemble ends\n")


def test_run_ends_if_too_few_servers_can_start(tmp_path: Path) -> None:
    first = free_ports(3)[0]
    with ExitStack() as taken:
        for port in (first + 1, first + 2):
            taken.enter_context(socket.create_server((HOST, port)))
        process = command("run", "--data", str(tmp_path), "--client-port", str(first), "--quiet")
        _, said = process.communicate(timeout=PATIENCE)
    assert process.returncode == 2
    assert said.count("\n") == 1
    assert "too few servers could start for a quorum: " in said
    assert f"server 2: {HOST}:{first + 1} is taken by another process; server 3: " in said


def test_a_server_tells_its_number(ensemble: LocalEnsemble) -> None:
    ensemble.settle()
    assert "serverId=2\n" in ask(ensemble.layout.port(2), "conf")
