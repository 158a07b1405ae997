"""Changes of the membership. Each returns the retired servers whose files are still supplied."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.real.diagnosis.maintenance import add_member, send_reconfig

if TYPE_CHECKING:
    from tests.real.diagnosis.cluster import Server
    from tests.real.diagnosis.scenario import Scenario


def replace_by_reconfig(scenario: Scenario) -> list[Server]:
    """Add a voter, and remove another, which may already be stopped."""
    add_member(scenario, is_observer=False)
    leaving = scenario.pick_follower()
    if scenario.rng.random() < 0.5:
        leaving.stop()
    send_reconfig(scenario.cluster, leaving=str(leaving.sid))
    scenario.cluster.remove_server(leaving)
    return [leaving]


def grow_without_one_voter(scenario: Scenario) -> list[Server]:
    """Add a voter while another is down, which keeps its older dynamic file."""
    scenario.stop(scenario.pick_follower())
    add_member(scenario, is_observer=False)
    return []


def move_to_new_hosts(scenario: Scenario) -> list[Server]:
    """Start three servers with a list of their own on copies of the leader's data."""
    cluster = scenario.cluster
    leader, old = cluster.wait_for_leader(), list(cluster.servers)
    cluster.kill_all()
    cluster.servers.clear()
    for _ in range(3):
        cluster.add_server(leader.release).restore(leader.home)
    cluster.start_all()
    return old if scenario.rng.random() < 0.5 else []


RECONFIGURATIONS = (replace_by_reconfig, grow_without_one_voter)
MIGRATIONS = (*RECONFIGURATIONS, move_to_new_hosts)
