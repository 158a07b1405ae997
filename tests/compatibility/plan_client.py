"""A program that carries out the JSON steps of a recovery plan, as the manual describes them."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import poll
from tests.real.plans.trial import PATIENCE, verify

if TYPE_CHECKING:
    import random
    from collections.abc import Iterable, Mapping

    from tests.real.diagnosis.cluster import Server
    from tests.real.plans.trial import Trial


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
