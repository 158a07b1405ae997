"""Installs a stopped set, asks zabcheck for its plan, carries out the JSON steps, and observes the servers.

The program knows nothing about the damage. It draws an open choice from the seed, and names it with `--keep`. It takes
the alternative on odd seeds, and a fallback because no lost log will return. `run_plans` runs this module as a process,
which reads a pickled `Job` from its standard input.
"""

from __future__ import annotations

import io
import json
import pickle
import random
import re
import shutil
import subprocess
import sys
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from kazoo.protocol.serialization import GetChildren, Sync

from tests.real.diagnosis.cluster import Cluster, Server, parse_srvr, poll
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.session import open_session, read_trees
from tests.real.plans.disks import read_disk
from tests.real.plans.record import SERVERS_NAME, load_set
from zabcheck.cli.main import main as run_zabcheck

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from tests.real.diagnosis.observe import Job
    from tests.real.plans.disks import Disk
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
    """whether the first plan asked for the list in force, which the program then put on every member"""
    has_copies: bool = False
    """whether the recording includes the folders beside version-2, which the collection script omits"""
    steps: list[str] = field(default_factory=list)
    choices: dict[str, dict] = field(default_factory=dict)
    """the loss of each open choice, by name"""
    kept: str | None = None
    """the name that was passed to --keep"""
    is_fallback: bool = False
    passes_open_choice: bool = False
    """whether `check restart` said "holds", or had steps outside the choices, before one was named"""
    is_alternative: bool = False
    loss: dict | None = None
    started: list[int] = field(default_factory=list)
    most_leaders: int = 0
    is_serving: bool = False
    """whether all members serve one tree under one leader"""
    first_epoch: int | None = None
    """of the first leader that served"""
    node_counts: list[int] = field(default_factory=list)
    count_bounds: list[int] = field(default_factory=list)
    """the lowest and the highest node count that the plan gives"""
    choice_count: int | None = None
    """the number of znodes in the line of the choice or the fallback"""
    final_status: str | None = None
    """of `validate` after the steps"""
    is_diverged: bool = False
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


def find_server_list(home: Path) -> Path:
    """Return the file from which a server reads its list."""
    dynamic = re.search(r"(?m)^dynamicConfigFile=(.*)", (home / "zoo.cfg").read_text())
    return home / (dynamic[1] if dynamic else "zoo.cfg")


def copy_server_list(source: Path, home: Path) -> None:
    """Give the server in ``home`` the list of the one in ``source``."""
    right, config = find_server_list(source), home / "zoo.cfg"
    text = re.sub(r"(?m)^(server\.\d+|dynamicConfigFile)=.*\n", "", config.read_text())
    if right.name == config.name:
        text += "".join(re.findall(r"(?m)^server\.\d+=.*\n", right.read_text()))
    else:  # the file's name has the version of the list
        (home / right.name).write_text(right.read_text())
        text += f"dynamicConfigFile={home / right.name}\n"
    config.write_text(text)


def request_report(screen: Path, *arguments: object) -> dict:
    """Run zabcheck, save its output, and return its JSON report."""
    with redirect_stdout(io.StringIO()) as text:
        run_zabcheck([*map(str, arguments), "--json", str(report := screen.with_suffix(".json"))])
    screen.write_text(text.getvalue())
    return json.loads(report.read_text())


def is_voter(server: Server) -> bool:
    config = "\n".join(path.read_text() for path in server.home.glob("zoo.cfg*"))
    return not re.search(rf"server\.{server.sid}=.*:observer", config)


def select_worst_quorum(disks: Mapping[int, Disk], size: int) -> list[int]:
    """Return the voters with the lowest votes, unless another quorum elects a leader that loads fewer markers."""
    ranked = sorted(disks, key=lambda sid: (*disks[sid].vote, sid))
    leaders = sorted(ranked[size - 1 :], key=lambda sid: len(disks[sid].loaded_markers))
    return ranked[: size - 1] + leaders[:1]


def follow(
    steps: Iterable[Mapping], servers: Mapping[int, Server], stopped: StoppedSet, trial: Trial
) -> None:
    """Carry out the steps in the worst order that they permit."""

    def is_settled() -> bool:
        responses = [parse_srvr(servers[sid].ask_srvr()) for sid in trial.started]
        leaders = [each for each in responses if each.get("Mode") in ("leader", "standalone")]
        trial.most_leaders = max(trial.most_leaders, len(leaders))
        if leaders and trial.first_epoch is None:
            trial.first_epoch = int(leaders[0]["Zxid"], 16) >> 32
        modes = [each.get("Mode") for each in responses]
        return "leader" in modes and all(modes)

    def start(group: Iterable[int]) -> None:
        if waiting := [sid for sid in group if sid not in trial.started]:
            for sid in waiting:
                servers[sid].start()
            trial.started += waiting
            poll(lambda: is_settled() or not all(servers[sid].is_running for sid in trial.started), PATIENCE)

    voters = {sid for sid in stopped.members if is_voter(servers[sid])}
    for step in steps:
        trial.steps.append(step["kind"])
        change_files(step, {sid: server.home for sid, server in servers.items()})
        if step["kind"] == "start":
            if not trial.started:
                permitted = voters.intersection(step["servers"])
                disks = {sid: read_disk(servers[sid].home, stopped.acknowledged) for sid in permitted}
                start(select_worst_quorum(disks, len(voters) // 2 + 1))
            elif not is_settled():
                return  # a later group must wait until the started servers serve
            start(step["servers"])
        elif step["kind"] == "verify":
            observe([servers[sid] for sid in stopped.members], trial)
            trial.count_bounds = [step["min_znode_count"], step["znode_count"]]
            trial.is_serving &= is_settled()


def observe(servers: list[Server], trial: Trial) -> None:
    serving = [server for server in servers if server.ask_mode()]
    trial.node_counts = [int(parse_srvr(server.ask_srvr())["Node count"]) for server in serving]
    children = []
    for server in serving:
        with open_session(server) as session:
            session.call(Sync("/"))
            children.append({f"/{name}" for name in session.call(GetChildren("/", None))})
    trial.markers = sorted(set.intersection(*children)) if children else []
    trees = read_trees(serving)
    trial.is_serving = serving == servers and trees == trees[:1] * len(trees)


def verify(servers: list[Server], znode_count: int, trial: Trial) -> None:
    """Observe the servers for a program of release 0.5.0, whose plans have no lowest node count."""
    observe(servers, trial)
    trial.is_serving &= all(abs(count - znode_count) <= 0.15 * znode_count for count in trial.node_counts)


def collect_and_kill(cluster: Cluster, target: Path, *, has_script: bool) -> None:
    if not has_script:  # only the script probes, and copes with files that change
        for server in cluster.servers:
            (server.home / "srvr.txt").write_text(server.probe().format())
        cluster.kill_all()
    collect(cluster.servers, target, has_script=has_script)
    cluster.kill_all()


def choose(report: Mapping, check: Sequence[object], job: Job, trial: Trial) -> dict:
    """Return the procedure to follow, after naming a choice if one is open."""
    plan = report["plan"]
    trial.is_fallback = bool(plan["doubts"] and plan["choices"])
    if plan["needs_choice"]:
        trial.passes_open_choice = report["verdict"] == "holds" or bool(plan["steps"])
        trial.choices = {choice["name"]: choice["loss"] for choice in plan["choices"]}
        trial.kept = random.Random(f"keep {job.plan.seed}").choice(sorted(trial.choices))
        [line] = (choice for choice in plan["choices"] if choice["name"] == trial.kept)
        trial.choice_count = line["znode_count"]
        plan = request_report(job.target / "keep.txt", *check, "--keep", trial.kept)["plan"]
        if trial.is_fallback:  # its steps stay in the choices, because they are not confirmed
            [plan] = (choice for choice in plan["choices"] if choice["name"] == plan["kept"])
    elif trial.is_fallback:
        [plan] = plan["choices"]
        trial.choice_count = plan["znode_count"]
    trial.is_alternative = bool(plan.get("alternative") and job.plan.seed % 2)
    return plan["alternative"] if trial.is_alternative else plan


def main(job: Job) -> None:
    job.prepare_loopback()
    job.target.mkdir(parents=True)
    stopped, has_script = load_set(job.plan.folder), job.plan.seed % 3 == 0
    servers, recording = install(stopped, job), job.scratch / "recording"
    collect(servers.values(), recording, has_script=has_script)
    own = request_report(job.target / "validate.txt", "validate", recording)["plan"]
    check = ("check", "restart", "--from", recording)
    report = request_report(job.target / "check.txt", *check)
    doubts = [doubt["kind"] for doubt in report["plan"]["doubts"]]
    trial = Trial(doubts, is_plan_shared=own in (None, report["plan"]), has_copies=not has_script)
    if "differing server lists" in doubts:
        *others, newest = (servers[sid].home for sid in stopped.members)
        for home in others:
            copy_server_list(newest, home)
        shutil.rmtree(recording)
        collect(servers.values(), recording, has_script=has_script)
        check += ("--quorum", newest / "zoo.cfg")
        report = request_report(job.target / "again.txt", *check)
        trial.has_named_config = True
    procedure = choose(report, check, job, trial)
    trial.loss = procedure["loss"]
    try:
        follow(procedure["steps"], servers, stopped, trial)
        if trial.started:
            members = Cluster(job.scratch, [], servers=[servers[sid] for sid in stopped.members])
            collect_and_kill(members, job.target / "after", has_script=has_script)
            report = request_report(job.target / "after.txt", "validate", job.target / "after")
            trial.final_status = report["status"]
            # Another status may outrank a divergence.
            trial.is_diverged = bool((report["replicas"] or {}).get("diverged")) or "diverged" in (
                each["status"] for each in (report, *report["problems"])
            )
    finally:
        Cluster(job.scratch, [], servers=list(servers.values())).kill_all()
        for server in servers.values():
            shutil.copy(server.log, job.target / f"s{server.sid}.log")
    save_observation(trial, job.target)


if __name__ == "__main__":
    main(pickle.load(sys.stdin.buffer))  # noqa: S301 - written by the parent process
