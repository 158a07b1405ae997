"""The reference server and Apache ZooKeeper take turns on one data directory, after clean stops and kills."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from itertools import permutations
from typing import TYPE_CHECKING, Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import NodeExistsError
from kazoo.retry import KazooRetry
from kazoo.security import make_acl, make_digest_acl

from tests.real.ensemble import TIMEOUT, Ensemble
from tests.real.jars import DEBIAN, JARS, require_build
from zabcheck.implementation.disk.log_files import TransactionLog

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = [pytest.mark.servers, pytest.mark.filterwarnings("ignore")]


class SwitchableServer(Ensemble):
    """A standalone server that can be started with either implementation."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder, size=1)
        self.home = folder / "s1"
        with (self.home / "zoo.cfg").open("a") as file:
            file.write("snapCount=60\npreAllocSize=64\n")

    def run(self, *, ours: bool) -> None:
        if ours:
            command = [sys.executable, "-m", "zabcheck", "server", "zoo.cfg", "--quiet"]
            self.processes[1] = subprocess.Popen(command, cwd=self.home)
        else:
            self.start(1)
        deadline = time.monotonic() + TIMEOUT
        while self.mode(1) != "standalone":
            assert time.monotonic() < deadline
            time.sleep(0.1)

    def end(self, number: signal.Signals) -> None:
        process = self.processes.pop(1)
        process.send_signal(number)
        process.wait(TIMEOUT)


def read_tree(client: KazooClient, path: str = "/") -> dict[str, Any]:
    data, children = client.get(path), sorted(client.get_children(path))
    nodes = {path: (data, tuple(client.get_acls(path)[0]), tuple(children))}
    for name in children:
        nodes |= read_tree(client, f"{path.rstrip('/')}/{name}")
    return nodes


def run_workload(client: KazooClient, name: str, hosts: str) -> None:
    """Perform every kind of transaction under the znode ``/name``."""
    base = f"/{name}"
    client.create(base, b"x")
    for number in range(40):
        client.create(f"{base}/n-", bytes(number), sequence=True)
    client.delete(client.create(f"{base}/n-", sequence=True))
    for number in range(10):
        client.set(base, str(number).encode())
    client.create(f"{base}/e", ephemeral=True)
    client.create(
        f"{base}/acl", acl=[make_digest_acl("u", "p", read=True), make_acl("world", "anyone", all=True)]
    )
    client.set_acls(f"{base}/acl", [make_acl("world", "anyone", read=True, admin=True)])
    for version in (10, 1):
        transaction = client.transaction()
        transaction.create(f"{base}/t-{version}")
        transaction.check(base, version)
        transaction.set_data(base, b"multi")
        transaction.delete(f"{base}/t-{version}")
        transaction.commit()
    with pytest.raises(NodeExistsError):
        client.create(base)
    other = KazooClient(hosts)
    other.start(timeout=TIMEOUT)
    other.create(f"{base}/gone", ephemeral=True)
    other.stop()
    other.close()


@pytest.mark.long_cases("kill")
@pytest.mark.parametrize(
    "stop_signals", [*permutations([signal.SIGTERM, signal.SIGKILL])], ids=["stop", "kill"]
)
def test_implementations_recover_each_others_data(tmp_path: Path, stop_signals) -> None:
    require_build(DEBIAN)
    server = SwitchableServer(tmp_path)
    hosts = f"127.0.0.1:{server.clients[1]}"
    client = KazooClient(
        hosts, timeout=10, connection_retry=KazooRetry(max_tries=-1, delay=0.1, max_delay=0.3)
    )
    try:
        server.run(ours=True)
        client.start(timeout=TIMEOUT)
        session = client.client_id
        for number, stop_signal in enumerate(stop_signals):
            run_workload(client, f"turn-{number}", hosts)
            before = read_tree(client)
            server.end(stop_signal)
            server.run(ours=number % 2 == 1)
            assert client.retry(read_tree, client) == before
            assert client.client_id == session
        client.stop()
    finally:
        client.close()
        server.stop()
    for path in TransactionLog(server.home / "data" / "version-2").list_files():
        process = subprocess.run(
            [
                "java",
                "-cp",
                ":".join(map(str, [*JARS, JARS[0].parent / "commons-cli.jar"])),
                _TOOL,
                str(path),
            ],
            capture_output=True,
            text=True,
            check=True,
        )
        assert "CRC ERROR" not in process.stdout
        assert "EOF reached after" in process.stdout


_TOOL = "org.apache.zookeeper.server.persistence.TxnLogToolkit"
