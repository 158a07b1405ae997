"""Installs a stopped set, asks zabcheck for its plan, carries out the JSON steps, and observes the servers.

The program knows nothing about the damage. Of several choices it takes a random one, and it takes a fallback because
no lost log will return. `run_plans` runs this module as a process, which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import io
import json
import pickle
import random
import shutil
import subprocess
import sys
import time
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.protocol.serialization import GetChildren, Sync

from tests.real.diagnosis.cluster import Cluster, Server, parse_srvr, poll
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.session import open_session, read_trees
from tests.real.plans.record import SERVERS_NAME, load_set
from zabcheck.cli.main import main as run_zabcheck

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from tests.real.diagnosis.observe import Job
    from tests.real.plans.record import StoppedSet

COLLECT_SCRIPT = Path(__file__).parents[3] / "docs/collect-recording.sh"
# Seconds after which a server that does not serve is taken to be unable to.
PATIENCE = 60


@dataclass(frozen=True)
class Request:
    seed: int
    folder: Path

    def __str__(self) -> str:
        return f"set {self.seed}"


@dataclass
class Trial:
    doubts: list[str]
    """the kinds of doubt in the first plan"""
    is_plan_shared: bool
    """whether `validate` has the plan of `check restart`, if it has one"""
    has_named_config: bool = False
    """whether the first plan asked for the list in force, which the program then gave"""
    steps: list[str] = field(default_factory=list)
    is_choice: bool = False
    loss: dict | None = None
    started: list[int] = field(default_factory=list)
    most_leaders: int = 0
    is_serving: bool = False
    """whether all members serve one tree under one leader, with about the number of znodes that the plan gives"""
    markers: list[str] = field(default_factory=list)
    """the children of the root that every serving server has"""


def change_files(step: Mapping, homes: Mapping[int, Path]) -> None:
    """Perform the operations of a step. ``homes`` has the working directory of each server."""
    for operation in step["operations"] if step["kind"] != "back up" else ():
        home = homes[operation["server"]]
        if operation["command"]:
            subprocess.run(["sh", "-ec", operation["command"]], cwd=home, check=True)
            continue
        source, target = homes.get(step["source"], Path()) / operation["path"], home / operation["target"]
        target.mkdir(parents=True, exist_ok=True)
        for name in operation["files"]:
            shutil.copy(source / name, target)


def install(stopped: StoppedSet, job: Job) -> dict[int, Server]:
    """Copy the servers to a new folder. They keep their ports, which reconfigurations in their logs contain."""
    shutil.copytree(job.plan.folder / SERVERS_NAME, root := job.scratch / SERVERS_NAME)
    for config in root.glob("*/zoo.cfg*"):
        config.write_text(config.read_text().replace(stopped.root, str(root)))
    [release] = (each for each in job.releases if each.version == stopped.release)
    return {
        int(sid): Server(int(sid), root / name, stopped.client_ports[sid], 0, 0, release)
        for sid, name in stopped.homes.items()
    }


def collect(servers: Iterable[Server], target: Path, *, has_script: bool) -> None:
    for server in servers:
        if has_script:
            command = ["sh", str(COLLECT_SCRIPT), "zoo.cfg", ".", str(target)]
            subprocess.run(command, cwd=server.home, check=True, capture_output=True)
        else:
            shutil.copytree(server.home, target / f"s{server.sid}", ignore=shutil.ignore_patterns("conf"))


def request_plan(screen: Path, *arguments: object) -> dict | None:
    """Run zabcheck, save its output, and return its plan."""
    with redirect_stdout(io.StringIO()) as text:
        run_zabcheck([*map(str, arguments), "--json", str(report := screen.with_suffix(".json"))])
    screen.write_text(text.getvalue())
    return json.loads(report.read_text())["plan"]


def follow(steps: Iterable[Mapping], servers: Mapping[int, Server], trial: Trial, rng: random.Random) -> None:
    def is_settled() -> bool:
        modes = [servers[sid].ask_mode() for sid in trial.started]
        trial.most_leaders = max(trial.most_leaders, modes.count("leader") + modes.count("standalone"))
        return "leader" in modes and all(modes)

    for step in steps:
        trial.steps.append(step["kind"])
        change_files(step, {sid: server.home for sid, server in servers.items()})
        if step["kind"] == "start":
            waits = rng.random() < 0.6  # for the first quorum; otherwise all start together
            for sid in rng.sample(step["servers"], len(step["servers"])):
                servers[sid].start()
                trial.started.append(sid)
                if waits and 2 * len(trial.started) > len(step["servers"]):
                    poll(is_settled, PATIENCE / 6)  # an observer may be among them
            poll(is_settled, PATIENCE)
        elif step["kind"] == "verify":
            verify([servers[sid] for sid in step["servers"]], step["znode_count"], trial)
            trial.is_serving &= is_settled()


def verify(servers: list[Server], znode_count: int, trial: Trial) -> None:
    serving = [server for server in servers if server.ask_mode()]
    counts = [int(parse_srvr(server.ask_srvr())["Node count"]) for server in serving]
    children = []
    for server in serving:
        with open_session(server) as session:
            session.call(Sync("/"))
            children.append({f"/{name}" for name in session.call(GetChildren("/", None))})
    trial.markers = sorted(set.intersection(*children)) if children else []
    trees = read_trees(serving)
    is_count_right = all(abs(count - znode_count) <= 0.15 * znode_count for count in counts)
    trial.is_serving = serving == servers and is_count_right and trees == trees[:1] * len(trees)


def main(job: Job) -> None:
    job.prepare_loopback()
    job.target.mkdir(parents=True)
    stopped, rng = load_set(job.plan.folder), random.Random(f"trial {job.plan.seed} {time.time()}")
    servers, recording = install(stopped, job), job.scratch / "recording"
    collect(servers.values(), recording, has_script=job.plan.seed % 3 == 0)
    own = request_plan(job.target / "validate.txt", "validate", recording)
    check = ("check", "restart", "--from", recording)
    plan = request_plan(job.target / "check.txt", *check)
    trial = Trial([doubt["kind"] for doubt in plan["doubts"]], is_plan_shared=own in (None, plan))
    if "differing server lists" in trial.doubts:
        config = servers[stopped.members[-1]].home / "zoo.cfg"
        plan, trial.has_named_config = (
            request_plan(job.target / "again.txt", *check, "--quorum", config),
            True,
        )
    procedure = rng.choice(plan["choices"]) if plan["choices"] else plan
    trial.is_choice, trial.loss = bool(plan["choices"]), procedure["loss"]
    try:
        follow(procedure["steps"], servers, trial, rng)
    finally:
        Cluster(job.scratch, [], servers=list(servers.values())).kill_all()
        for server in servers.values():
            shutil.copy(server.log, job.target / f"s{server.sid}.log")
    save_observation(trial, job.target)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
