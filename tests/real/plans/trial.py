"""Installs a stopped set, asks zabcheck for its plan, carries out the JSON steps, and observes the servers.

The program knows nothing about the damage. If a choice is open, it names a folder with `--keep`. It takes the
alternative on odd seeds. `run_plans` runs this module as a process, which reads a pickled `Job` from its standard
input.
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
from typing import TYPE_CHECKING, NamedTuple

from kazoo.protocol.serialization import GetChildren, Sync

from tests.real.diagnosis.cluster import Cluster, Server, parse_srvr, poll
from tests.real.diagnosis.observe import save_observation
from tests.real.diagnosis.session import open_session, read_trees
from tests.real.plans.disks import hash_records, hash_snapshots, list_folders, read_disk
from tests.real.plans.record import SERVERS_NAME, load_set
from tests.real.plans.trees import load_trees
from zabcheck.cli.main import main as run_zabcheck

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from tests.real.diagnosis.observe import Job
    from tests.real.diagnosis.session import Tree
    from tests.real.plans.disks import Disk
    from tests.real.plans.record import StoppedSet
    from tests.real.plans.trees import FolderTree

COLLECT_SCRIPT = Path(__file__).parents[3] / "docs/collect-recording.sh"
# Seconds after which a server that does not serve is taken to be unable to.
PATIENCE = 60


@dataclass(frozen=True)
class Request:
    seed: int
    folder: Path
    kept: str | None = None
    """the folder to keep if a choice is open, instead of the one that `choose` returns"""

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
    steps: list[str] = field(default_factory=list)
    needs_choice: bool = False
    unverified: str | None = None
    """the kind of the condition that failed"""
    choices: list[str] = field(default_factory=list)
    kept: str | None = None
    """the name that was passed to --keep"""
    passes_open_choice: bool = False
    """whether `check restart` passed, or either command had steps, before a folder was named"""
    false_counts: list[str] = field(default_factory=list)
    """the folders whose number of znodes, in the inventory or a choice, is not the one that ZooKeeper loads"""
    wrong_paths: list[str] = field(default_factory=list)
    """at which a server's tree is not that of the kept folder"""
    deleted: list[str] = field(default_factory=list)
    """the files whose snapshot or intact records their server no longer has in any folder"""
    is_alternative: bool = False
    started: list[int] = field(default_factory=list)
    most_leaders: int = 0
    is_serving: bool = False
    """whether all members serve one tree under one leader"""
    first_epoch: int | None = None
    """of the first leader that served"""
    node_counts: list[int] = field(default_factory=list)
    count_bounds: list[int] = field(default_factory=list)
    """the lowest and the highest node count that the plan gives"""
    final_status: str | None = None
    """of `validate` after the steps"""
    is_diverged: bool = False
    markers: list[str] = field(default_factory=list)
    """the children of the root that every serving server has"""


class Answer(NamedTuple):
    exit_code: int
    report: dict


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


def ask(screen: Path, *arguments: object) -> Answer:
    """Run zabcheck, and save its output and its JSON report."""
    with redirect_stdout(io.StringIO()) as text:
        exit_code = run_zabcheck([*map(str, arguments), "--json", str(report := screen.with_suffix(".json"))])
    screen.write_text(text.getvalue())
    return Answer(exit_code, json.loads(report.read_text()))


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
) -> list[Tree]:
    """Carry out the steps in the worst order that they permit, and return the trees that the servers then serve."""
    homes = {sid: server.home for sid, server in servers.items()}
    supplied = {
        read: {home: read(home) for home in homes.values()} for read in (hash_records, hash_snapshots)
    }

    def note_deleted(read: Callable[[Path], dict[bytes, Path]]) -> None:
        for home, before in supplied[read].items():
            files = {str(before[key].relative_to(home.parent)) for key in before.keys() - read(home).keys()}
            trial.deleted = sorted({*trial.deleted, *files})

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
    trees = []
    for step in steps:
        trial.steps.append(step["kind"])
        change_files(step, homes)
        if step["kind"] == "start":
            if not trial.started:
                note_deleted(hash_records)
                note_deleted(hash_snapshots)
                permitted, folders = voters.intersection(step["servers"]), list_folders(homes)
                disks = {sid: read_disk(folders[str(sid)], stopped.acknowledged) for sid in permitted}
                start(select_worst_quorum(disks, len(voters) // 2 + 1))
            elif not is_settled():
                break  # a later group must wait until the started servers serve
            start(step["servers"])
        elif step["kind"] == "verify":
            trees = observe([servers[sid] for sid in stopped.members], trial)
            trial.count_bounds = [step["min_znode_count"], step["znode_count"]]
            trial.is_serving &= is_settled()
            if not stopped.has_autopurge:
                note_deleted(hash_records)  # by a TRUNC; a server may rewrite a snapshot, however
    return trees


def observe(servers: list[Server], trial: Trial) -> list[Tree]:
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
    return trees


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


def has_steps(value: object) -> bool:
    """Return whether there are steps anywhere in a part of a JSON report."""
    if isinstance(value, dict):
        return bool(value.get("steps")) or any(map(has_steps, value.values()))
    return isinstance(value, list) and any(map(has_steps, value))


def find_false_counts(plan: Mapping, trees: Mapping[str, FolderTree]) -> list[str]:
    """Return the folders whose count is not that of their tree. Each choice must have a tree, and a row."""
    rows = {name: row["znode_count"] for row in plan["inventory"] for name in row["names"]}
    claims = [(name, count) for name, count in rows.items() if count is not None]
    for choice in plan["choices"]:
        claims += [(choice["name"], choice["znode_count"]), (choice["name"], rows.get(choice["name"]))]
    return sorted({name for name, count in claims if name not in trees or count != trees[name].node_count})


def choose(plan: Mapping, seed: int, *, has_one_fault: bool) -> str:
    """Draw a folder to keep. After one fault no write may be lost, so take the latest one in the inventory."""
    names = sorted(choice["name"] for choice in plan["choices"])
    if has_one_fault:
        zxids = {name: row["last_zxid"] for row in plan["inventory"] for name in row["names"]}
        return max(names, key=lambda name: int(zxids[name], 16))
    return random.Random(f"keep {seed}").choice(names)


def main(job: Job) -> None:
    job.prepare_loopback()
    job.target.mkdir(parents=True)
    stopped, has_script = load_set(job.plan.folder), job.plan.seed % 3 == 0
    servers, recording = install(stopped, job), job.scratch / "recording"
    collect(servers.values(), recording, has_script=has_script)
    own = ask(job.target / "validate.txt", "validate", recording).report["plan"]
    check = ("check", "restart", "--from", recording)
    answers = [ask(job.target / "check.txt", *check)]
    plan = answers[0].report["plan"]
    doubts = [doubt["kind"] for doubt in plan["doubts"]]
    trial = Trial(doubts, is_plan_shared=own in (None, plan))
    if "differing server lists" in doubts:
        *others, newest = (servers[sid].home for sid in stopped.members)
        for home in others:
            copy_server_list(newest, home)
        shutil.rmtree(recording)
        collect(servers.values(), recording, has_script=has_script)
        check += ("--quorum", newest / "zoo.cfg")
        answers.append(ask(job.target / "again.txt", *check))
        plan, trial.has_named_config = answers[-1].report["plan"], True
    trial.passes_open_choice = bool(own and own["needs_choice"] and has_steps(own)) or any(
        exit_code == 0 or report["verdict"] == "holds" or has_steps(report["plan"])
        for exit_code, report in answers
        if report["plan"]["needs_choice"] or report["plan"]["unverified"]
    )
    trial.needs_choice, trial.unverified = (
        plan["needs_choice"],
        plan["unverified"] and plan["unverified"]["kind"],
    )
    trial.choices = [choice["name"] for choice in plan["choices"]]
    folders = {}
    if plan["inventory"] or trial.choices:
        homes = {sid: server.home for sid, server in servers.items()}
        folders = load_trees(list_folders(homes), servers[stopped.members[0]].release.jars)
        trial.false_counts = find_false_counts(plan, folders)
    if trial.needs_choice and trial.choices:
        trial.kept = job.plan.kept or choose(plan, job.plan.seed, has_one_fault=stopped.has_one_fault)
        plan = ask(job.target / "keep.txt", *check, "--keep", trial.kept).report["plan"]
    trial.is_alternative = bool(plan["alternative"] and job.plan.seed % 2)
    try:
        trees = follow(
            (plan["alternative"] if trial.is_alternative else plan)["steps"], servers, stopped, trial
        )
        if kept := folders.get(trial.kept):  # otherwise, a kept folder is among the false counts
            trial.wrong_paths = sorted(set().union(*map(kept.find_differences, trees)))
            (job.target / "trees.json").write_text(json.dumps({"kept": kept.znodes, "served": trees}))
        if trial.started:
            members = Cluster(job.scratch, [], servers=[servers[sid] for sid in stopped.members])
            collect_and_kill(members, job.target / "after", has_script=has_script)
            report = ask(job.target / "after.txt", "validate", job.target / "after").report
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
