"""Reproduces the reconfig findings of docs/found/zookeeper-reconfig.md on Apache ZooKeeper."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

import pytest

from tests.real.jars import require_build
from zabcheck.checker.evaluation.evaluator import PathStep
from zabcheck.cli.checking.conform import make_evaluator
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.implementation.local.apache import detect_release
from zabcheck.model.transaction import Zxid
from zabcheck.model.zookeeper.state.server import Phase

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

pytestmark = pytest.mark.servers

# A schedule of model steps. ``*`` runs fair, fault-free transitions until none is enabled.
VOID_ACK = """elect 3 (1, 2, 3); *; leader_process_reconfig 3 replace 3 by 4;
learner_process_proposal 1 3; log_thread_write 1;
leader_process_ack 3 1; learner_time_out 1 3; leader_notice_end 3 1; join 1 3; connect 1 3;
leader_process_followerinfo 3 1; learner_process_leaderinfo 1 3; leader_process_ackepoch 3 1;
learner_process_proposal 2 3; log_thread_write 2; leader_process_ack 3 2; leader_send_newleader 3 1;
learner_process_trunc 1 3; learner_process_proposal 1 3; learner_process_commit 1 3; learner_process_commit 2 3;
connect 2 1; leader_process_followerinfo 1 2; learner_process_leaderinfo 2 1; leader_process_ackepoch 1 2"""


def test_a_designated_leader_without_the_change_is_not_followed(tmp_path: Path) -> None:
    release = detect_release(jars := require_build())
    bounds = {"storage": "fine", "timeouts": 1, "transactions": 0, "reconfigurations": 1, "change": "replace"}
    model = make_evaluator(bounds | {"release": release}, lambda: None)
    by_name = {
        " ".join(map(str, (instance.name, *instance.arguments))): instance
        for instance in model.selection.transitions
    }
    declared = model.model.transitions
    fair_steps = [
        instance
        for instance in by_name.values()
        if declared[instance.name].fair and not declared[instance.name].fault
    ]
    path, states = list[PathStep](), [model.initial[0]]

    def step(*instances: Any) -> bool:
        for instance in instances:
            for choices, after in model.successors(states[-1], instance):
                path.append(PathStep(instance, choices))
                states.append(after)
                return True
        return False

    for name in map(str.strip, VOID_ACK.split(";")):
        while name == "*" and step(*fair_steps):
            pass
        assert name == "*" or step(by_name[name]), name
    designated = model.load_proxy(states[-1]).servers[1]
    assert (designated.is_leading, designated.disk.has(Zxid(2, 1))) == (True, False)
    assert designated.phase is Phase.DISCOVERY
    assert replay_on_apache(model, path, states, tmp_path, jars).difference == ""
    assert "Follower is ahead of the leader" in (tmp_path / "s1/zookeeper.log").read_text()


def test_servers_activate_a_change_early(zabcheck: Callable[..., Any], tmp_path: Path) -> None:
    release, run = detect_release(jars := require_build()), tmp_path / "run.json"
    bounds = f"--release {release} --reconfigurations 1 --change remove --crashes 0 --transactions 0 --storage fine"
    zabcheck("check", "zookeeper", *bounds.split(), "--property", "ConfigurationCommitted", "--json", run)
    servers = json.loads(zabcheck("replay", run, "--on", "apache", "--jars", jars, "--json", "-").out)[
        "servers"
    ]
    assert servers["agree"] is True, servers["difference"]
