"""Reconfiguration of reference servers under load, with validation of their recordings."""

from __future__ import annotations

from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from kazoo.client import KazooClient

from tests.implementation.changing import SETTINGS, SUPER, ReconfigCampaign
from tests.implementation.server_config import read_configuration
from tests.real.jars import is_installed
from tests.waiting import wait_until, wait_until_logged
from zabcheck import validate
from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import encode_configuration
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.ensemble import LocalEnsemble
from zabcheck.implementation.local.layout import EnsembleLayout, free_ports
from zabcheck.implementation.peer_configuration import build_peer_configuration
from zabcheck.model.quorums import Majority
from zabcheck.model.transaction import Zxid

if TYPE_CHECKING:
    from pathlib import Path

pytestmark = pytest.mark.servers


@pytest.mark.long_cases("mixed")
@pytest.mark.parametrize("software", [["ours"], ["ours", "installed"]], ids=["alone", "mixed"])
def test_reconfig_under_load_loses_nothing(tmp_path: Path, software: list[str]) -> None:
    if "installed" in software and not is_installed():
        pytest.skip("no ZooKeeper is installed")
    report = ReconfigCampaign(tmp_path, 4, 1, software=software).run(rounds=4)
    assert report.is_good, report
    assert len({file.name for file in tmp_path.glob("s*/zoo.cfg.dynamic.*0*")}) > 1


def test_removed_leader_restarts_and_tells_the_survivor_of_the_commit(tmp_path: Path) -> None:
    """The files are those of reconfig-leader-removed: only server 2 knows that its removal is committed."""
    settings = ("reconfigEnabled=true", "standaloneEnabled=false")
    layout = EnsembleLayout(tmp_path, servers=2, client_port=free_ports(2)[0], settings=settings)
    survivor, removed = (layout.home(sid) / "zoo.cfg" for sid in (1, 2))
    ensemble = LocalEnsemble(layout)
    try:
        ensemble.start()
        ensemble.settle(60)
        for sid in layout.sids:
            ensemble.kill(sid)
        old, _ = dynamic_files.read_configurations(removed)
        new = replace(
            old, quorums=Majority(frozenset({1})), version=Zxid(old.version.epoch, 1), lines=old.lines[:1]
        )
        dynamic_files.get_next_config_path(survivor).write_text(encode_configuration(new))
        for path, text in dynamic_files.render_committed_files(removed, new).items():
            path.write_text(text)
        with pytest.raises(ServerError, match=r"no server\.2 line"):
            build_peer_configuration(read_configuration(removed), "3.9.5")
        ensemble.start()
        wait_until(lambda: ensemble.state(1).role == "leader", "server 1 leads")
    finally:
        ensemble.stop()
    assert dynamic_files.read_configurations(survivor)[0].voters == {1}


@contextmanager
def connect(layout, sid):
    client = KazooClient(f"127.0.0.1:{layout.client_port + sid - 1}", auth_data=SUPER)
    client.start(60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def propose_voter(ensemble, client, leader, line):
    client.reconfig_async(line.replace("observer", "participant"), None, None, -1)
    home = ensemble.layout.home(leader)
    pending = dynamic_files.get_next_config_path(home / "zoo.cfg")
    wait_until(pending.exists, "the change is proposed")
    # A leader that dies before it logs the change causes reconfig-joiner-ahead, which has no remedy.
    wait_until_logged(home, pending.read_text())


def promote_without_follower(ensemble, lines):
    """The scenario of reconfig-stalls-promotion. Return the server that stays down."""
    leader = ensemble.settle(60)
    follower = min({1, 2, 3} - {leader})
    with connect(ensemble.layout, leader) as client:
        ensemble.pause(follower)
        propose_voter(ensemble, client, leader, lines[4])
        ensemble.kill(follower)
    return follower


def restart_sole_voter(ensemble, lines):
    """The scenario of reconfig-stalls-election. Server 2 is removed first, and then follows as a joiner."""
    with connect(ensemble.layout, 1) as client:
        client.retry(client.reconfig, None, "2", None, -1)
    wait_until(
        lambda: [state.role for state in ensemble.states()] == ["leader", "follower"], "server 1 leads"
    )
    # The removal has reset the election rounds. After an election, both servers are in round 1.
    ensemble.kill(1)
    ensemble.kill(2)
    ensemble.start(1, 2)
    ensemble.settle(60)
    with connect(ensemble.layout, 1) as client:
        ensemble.pause(2)
        propose_voter(ensemble, client, 1, lines[2])
        ensemble.kill(1)
    ensemble.resume(2)
    wait_until(lambda: ensemble.state(2).role != "follower", "server 2 is a round ahead")
    ensemble.start(1)


@pytest.mark.parametrize(
    ("scenario", "servers", "observers"),
    [(promote_without_follower, 3, 1), pytest.param(restart_sole_voter, 2, 0, marks=pytest.mark.long)],
)
def test_a_change_that_stalls_apache_zookeeper_commits(scenario, servers, observers, tmp_path):
    settings, last = (*SETTINGS, "standaloneEnabled=false"), servers + observers
    layout = EnsembleLayout(tmp_path, servers, observers, free_ports(last)[0], settings=settings)
    ensemble = LocalEnsemble(layout)

    def read_configuration_of_last():
        return dynamic_files.read_configurations(layout.home(last) / "zoo.cfg")[0]

    try:
        ensemble.start()
        ensemble.settle(60)
        down = scenario(ensemble, {sid: line for sid, _, line in read_configuration_of_last().lines})
        wait_until(lambda: last in read_configuration_of_last().voters, "the change commits")
        ensemble.settle(60)
        with connect(layout, last) as client:
            assert client.retry(client.ensure_path, "/written")
        ensemble.start(*[down] if down else ())
        ensemble.settle(60)
    finally:
        ensemble.stop()
    assert validate(tmp_path).findings == ()
