"""Ensembles that mix reference servers and Apache ZooKeeper, with each in every role and with leader failures."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient

from tests.implementation.campaign import Campaign
from tests.implementation.local.test_ensemble import Writer, assert_nothing_lost, list_children
from tests.real.ensemble import TIMEOUT
from tests.real.jars import is_installed
from tests.real.known_states import wait_until_idle, wait_until_suspended
from tests.real.mixed import OURS, MixedEnsemble, run_mixed_ensemble
from tests.waiting import wait_until_logged
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports

if TYPE_CHECKING:
    from contextlib import AbstractContextManager
    from pathlib import Path

    from kazoo.protocol.states import ZnodeStat

pytestmark = [
    pytest.mark.servers,
    pytest.mark.skipif(not is_installed(), reason="ZooKeeper is not installed"),
]


def run_three_servers(folder: Path, ours: set[int]) -> AbstractContextManager[MixedEnsemble]:
    """Run three servers without a proxy: reference servers for the ids in ``ours``, Apache ZooKeeper for the rest."""
    layout = EnsembleLayout(folder, client_port=free_ports(3)[0], direct=True)
    return run_mixed_ensemble(layout, {sid: OURS if sid in ours else "installed" for sid in layout.sids})


@pytest.mark.parametrize(
    "ours",
    [{2}, pytest.param({3}, marks=pytest.mark.long), pytest.param({1, 3}, marks=pytest.mark.long)],
    ids=str,
)
def test_mixed_ensemble_survives_leader_failures(tmp_path: Path, ours: set[int]) -> None:
    with run_three_servers(tmp_path, ours) as ensemble, closing(Writer(ensemble.hosts)) as writer:
        leaders = []
        while len(leaders) < 4 and {*leaders} != {2, 3}:
            leaders.append(leader := ensemble.settle(TIMEOUT))
            writer.write(60)
            wait_until_idle(ensemble)
            ensemble.kill(leader)
            writer.write(60)
            ensemble.start(leader)
        assert_nothing_lost(ensemble, writer)
        assert len({read_config_node(ensemble.layout.port(sid)) for sid in ensemble.layout.sids}) == 1
        assert {leader in ours for leader in leaders} == {2 in ours, 3 in ours}, (
            "of two servers with the same history, the one with the higher id leads"
        )


@pytest.mark.parametrize("ours", [{3}, pytest.param({1, 2}, marks=pytest.mark.long)], ids=str)
def test_uncommitted_txns_of_old_leader_are_truncated(tmp_path: Path, ours: set[int]) -> None:
    with run_three_servers(tmp_path, ours) as ensemble:
        force_leader(ensemble, 3)
        writer = Writer(f"127.0.0.1:{ensemble.layout.port(3)}")
        writer.write(20)
        wait_until_idle(ensemble)
        for sid in (1, 2):
            ensemble.pause(sid)  # the leader keeps its quorum until syncLimit expires
            wait_until_suspended(ensemble.pids[sid])
        for number in range(5):
            writer.client.create_async(f"/w/lost{number}")
        wait_until_logged(ensemble.layout.home(3), "/w/lost0")
        for sid in ensemble.layout.sids:
            ensemble.kill(sid)
        writer.close()
        ensemble.start(1)
        ensemble.start(2)
        ensemble.settle(TIMEOUT)
        ensemble.start(3)
        ensemble.settle(TIMEOUT)
        assert has_logged(
            tmp_path / "s3", b"Truncating log to get in sync with the leader", b'"mode":"trunc"'
        )
        for sid in ensemble.layout.sids:
            assert list_children(ensemble.layout.port(sid)) == set(writer.acknowledged)


@pytest.mark.long_except("leads")
@pytest.mark.parametrize("ours", [{3}, {1}], ids=["leads", "follows"])
def test_lagging_server_is_synced_from_disk(tmp_path: Path, ours: set[int]) -> None:
    """Server 1 misses 3,000 writes and then follows server 3, which runs the other implementation."""
    with run_three_servers(tmp_path, ours) as ensemble:
        force_leader(ensemble, 3)
        with closing(Writer(f"127.0.0.1:{ensemble.layout.port(3)}")) as writer:
            writer.write(20)
            wait_until_idle(ensemble)
            ensemble.kill(1)
            writer.write_pipelined(3000)
            ensemble.start(1)
            ensemble.settle(TIMEOUT)
            for sid in ensemble.layout.sids:
                assert list_children(ensemble.layout.port(sid)) == set(writer.acknowledged)
            assert has_logged(
                tmp_path / "s3", b"Use txnlog and committedLog for peer sid: 1", b'"source":"disk"'
            )
            assert has_logged(tmp_path / "s1", b"Getting a diff from the leader", b'"mode":"diff"')


@pytest.mark.parametrize(
    ("first", "second"), [pytest.param(OURS, "installed", marks=pytest.mark.long), ("installed", OURS)]
)
def test_server_alternating_implementations_conforms(tmp_path: Path, first: str, second: str) -> None:
    """Its directory then has both a trace and a log, which cover different periods."""
    ours = {2} if first == OURS else set()
    with run_three_servers(tmp_path, ours) as ensemble, closing(Writer(ensemble.hosts)) as writer:
        ensemble.settle(TIMEOUT)
        for software in (second, first):
            writer.write(20)
            wait_until_idle(ensemble)
            ensemble.kill(2)
            ensemble.software[2] = software
            ensemble.start(2)
            ensemble.settle(TIMEOUT)
            ensemble.kill(3)
            writer.write(20)
            ensemble.start(3)
            ensemble.settle(TIMEOUT)
    assert list((tmp_path / "s2").glob("data/recording/*.jsonl"))
    assert (tmp_path / "s2" / "zookeeper.log").exists()


def test_campaign_with_changing_software_loses_nothing(tmp_path: Path) -> None:
    report = Campaign(tmp_path, servers=3, seed=3, software=(OURS, "installed")).run(rounds=1)
    if report.is_zookeeper_4409:
        pytest.xfail(str(report))
    assert report.is_good, report
    assert report.faults["change of software"], report


def force_leader(ensemble: MixedEnsemble, sid: int) -> None:
    """Force elections until ``sid``, the highest id, leads; it may have started too late for the first.

    Each round first commits a transaction, so that all servers have the same last zxid. Otherwise a server that
    joins late would have a zxid from a later epoch, and win.
    """
    while (leader := ensemble.settle(TIMEOUT)) != sid:
        Writer(ensemble.hosts).close()
        ensemble.kill(leader)
        ensemble.settle(TIMEOUT)
        ensemble.start(leader)


def read_config_node(port: int) -> tuple[bytes, ZnodeStat]:
    """Return the data and stat of ``/zookeeper/config`` on one server, with the server-local ``mtime`` zeroed."""
    client = KazooClient(f"127.0.0.1:{port}", timeout=4.0)
    client.start(TIMEOUT)
    try:
        text, stat = client.get("/zookeeper/config")
    finally:
        client.stop()
        client.close()
    assert text.endswith(b"\nversion=0")
    assert stat.mtime > 0
    return text, stat._replace(mtime=0)


def has_logged(home: Path, line: bytes, event: bytes) -> bool:
    """Return whether the server's ZooKeeper log contains ``line`` or its trace contains ``event``."""
    log = home / "zookeeper.log"
    if log.exists() and line in log.read_bytes():
        return True
    return any(event in path.read_bytes() for path in home.glob("data/recording/*.jsonl"))
