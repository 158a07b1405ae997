"""Servers of ours and of Apache ZooKeeper in one ensemble, each in every role, with leaders that are killed."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient

from tests.implementation.campaign import Campaign
from tests.implementation.local.test_ensemble import Writer, nodes_at, nothing_is_lost
from tests.real.ensemble import PATIENCE, is_installed
from tests.real.mixed import OURS, MixedEnsemble, running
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


def mixed(folder: Path, ours: set[int]) -> AbstractContextManager[MixedEnsemble]:
    """Three servers that talk to each other without a relay; those that are not ours are the installed ones."""
    layout = EnsembleLayout(folder, client_port=free_ports(3)[0], direct=True)
    return running(layout, {sid: OURS if sid in ours else "installed" for sid in layout.sids})


@pytest.mark.parametrize("ours", [{1}, {2}, {3}, {1, 3}, {2, 3}], ids=str)
def test_ours_and_real_servers_are_one_ensemble(tmp_path: Path, ours: set[int]) -> None:
    with mixed(tmp_path, ours) as ensemble, closing(Writer(ensemble.hosts)) as writer:
        led = set()
        for _ in range(4):
            leader = ensemble.settle(PATIENCE)
            led.add(leader in ours)
            writer.write(60)
            ensemble.kill(leader)
            writer.write(60)
            ensemble.start(leader)
        nothing_is_lost(ensemble, writer)
        assert len({configuration_at(ensemble.layout.port(sid)) for sid in ensemble.layout.sids}) == 1
        assert led == {2 in ours, 3 in ours}, (
            "of two with the same history, the one with the larger number leads"
        )


@pytest.mark.parametrize("ours", [{3}, {1, 2}], ids=str)
def test_what_only_the_old_leader_has_is_cut(tmp_path: Path, ours: set[int]) -> None:
    with mixed(tmp_path, ours) as ensemble:
        let_lead(ensemble, 3)
        writer = Writer(f"127.0.0.1:{ensemble.layout.port(3)}")
        writer.write(20)
        ensemble.pause(1)  # the leader keeps its quorum until syncLimit expires
        ensemble.pause(2)
        for number in range(5):
            writer.client.create_async(f"/w/lost{number}")
        wait_until_logged(ensemble.layout.home(3), "/w/lost0")
        for sid in ensemble.layout.sids:
            ensemble.kill(sid)
        writer.close()
        ensemble.start(1)
        ensemble.start(2)
        ensemble.settle(PATIENCE)
        ensemble.start(3)
        ensemble.settle(PATIENCE)
        assert tells(tmp_path / "s3", b"Truncating log to get in sync with the leader", b'"mode":"trunc"')
        for sid in ensemble.layout.sids:
            assert nodes_at(ensemble.layout.port(sid)) == set(writer.acknowledged)


@pytest.mark.parametrize("ours", [{3}, {1}], ids=["leads", "follows"])
def test_a_server_that_was_away_for_long_is_sent_the_log(tmp_path: Path, ours: set[int]) -> None:
    """Server 1 misses 3,000 writes and follows server 3, one ours and the other the installed one."""
    with mixed(tmp_path, ours) as ensemble:
        let_lead(ensemble, 3)
        with closing(Writer(f"127.0.0.1:{ensemble.layout.port(3)}")) as writer:
            writer.write(20)
            ensemble.kill(1)
            writer.write_quickly(3000)
            ensemble.start(1)
            ensemble.settle(PATIENCE)
            for sid in ensemble.layout.sids:
                assert nodes_at(ensemble.layout.port(sid)) == set(writer.acknowledged)
            assert tells(tmp_path / "s3", b"Use txnlog and committedLog for peer sid: 1", b'"source":"disk"')
            assert tells(tmp_path / "s1", b"Getting a diff from the leader", b'"mode":"diff"')


def test_a_server_that_is_ours_at_times(tmp_path: Path) -> None:
    """In its folder are then its recording and a log, each of its own times."""
    with mixed(tmp_path, {2}) as ensemble, closing(Writer(ensemble.hosts)) as writer:
        for software in ("installed", OURS, "installed"):
            writer.write(20)
            ensemble.kill(2)
            ensemble.software[2] = software
            ensemble.start(2)
            ensemble.settle(PATIENCE)
            ensemble.kill(3)
            writer.write(20)
            ensemble.start(3)
            ensemble.settle(PATIENCE)
    assert list((tmp_path / "s2").glob("data/recording/*.jsonl"))
    assert (tmp_path / "s2" / "zookeeper.log").exists()


def test_a_short_campaign_in_which_software_changes(tmp_path: Path) -> None:
    report = Campaign(tmp_path, servers=3, seed=3, software=(OURS, "installed")).run(rounds=2)
    if report.is_theirs:
        pytest.xfail(str(report))
    assert report.is_good, report
    assert report.faults["change of software"], report


def let_lead(ensemble: MixedEnsemble, sid: int) -> None:
    """Hold elections until the server with the highest number leads: it may come too late for the first one.

    With a transaction all have the same last zxid. Without one, a server that joins late has a later epoch's, and wins.
    """
    while (leader := ensemble.settle(PATIENCE)) != sid:
        Writer(ensemble.hosts).close()
        ensemble.kill(leader)
        ensemble.settle(PATIENCE)
        ensemble.start(leader)


def configuration_at(port: int) -> tuple[bytes, ZnodeStat]:
    """The node of the configuration at a server, but for the time at which that wrote it."""
    client = KazooClient(f"127.0.0.1:{port}", timeout=4.0)
    client.start(PATIENCE)
    try:
        text, stat = client.get("/zookeeper/config")
    finally:
        client.stop()
        client.close()
    assert text.endswith(b"\nversion=0")
    assert stat.mtime > 0
    return text, stat._replace(mtime=0)


def tells(home: Path, line: bytes, event: bytes) -> bool:
    """True if the log of the installed server has the line, or the recording of ours the part of an event."""
    log = home / "zookeeper.log"
    if log.exists() and line in log.read_bytes():
        return True
    return any(event in path.read_bytes() for path in home.glob("data/recording/*.jsonl"))
