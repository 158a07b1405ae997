"""The standalone reproduction of docs/found/apscheduler.md, on the reference server."""

from __future__ import annotations

import runpy
import subprocess
import sys
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

from tests.implementation.servers import ServerProcess

SCRIPT = Path(__file__).parents[2] / "docs/found/apscheduler_job_store.py"

pytestmark = pytest.mark.servers


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    process = ServerProcess(tmp_path_factory.mktemp("server")).start()
    yield process
    process.end()


def test_the_proxy_fails_one_read_and_keeps_the_session(server):
    host, port = server.hosts.split(":")
    proxy = runpy.run_path(str(SCRIPT))["Proxy"]((host, int(port)))
    client = KazooClient(proxy.address)
    client.start()
    try:
        proxy.is_armed = True
        client.create("/job", b"state", ephemeral=True)
        with pytest.raises(ConnectionLoss):
            client.get("/job")
        assert client.retry(client.get, "/job")[0] == b"state"
    finally:
        client.stop()
        client.close()


def test_the_script_prints_the_documented_output(server):
    pytest.importorskip("apscheduler")
    output = subprocess.check_output([sys.executable, SCRIPT, server.hosts], text=True)
    assert f"2181\n{output}```" in SCRIPT.with_name("apscheduler.md").read_text(encoding="utf-8")
    with server.client() as client:
        assert client.get_children("/") == ["zookeeper"]
