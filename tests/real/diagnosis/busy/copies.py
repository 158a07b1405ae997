"""Copies the files of an ensemble while its clients write, and describes each copy."""

from __future__ import annotations

import json
import shutil
import time
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from tests.real.diagnosis.truth import OBSERVATION_NAME

if TYPE_CHECKING:
    import random
    from collections.abc import Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Server


class Logs(StrEnum):
    COMPLETE = "complete"
    SHORTENED = "shortened"  # each server has lost a random share of its oldest lines
    ROTATED = "rotated"  # each log begins after the server's last election and synchronization
    LAST_START = "last-start"  # as ``zkServer.sh`` leaves each log


@dataclass(frozen=True)
class Copy:
    name: str
    logs: Logs
    is_serving: bool
    """false if all servers were stopped for the copy"""
    truth: str
    """the status of the live servers after the copy, and after the restart of those that were stopped for it"""
    missing: list[str]
    """the acknowledged markers that some serving server lacks"""


@dataclass(frozen=True)
class Recording:
    history: list[str]
    copies: list[Copy]


def load_recording(folder: Path) -> Recording:
    fields = json.loads((folder / OBSERVATION_NAME).read_text())
    return Recording(fields["history"], [Copy(**c | {"logs": Logs(c["logs"])}) for c in fields["copies"]])


def copy_servers(servers: Sequence[Server], target: Path, rng: random.Random, *, has_probes: bool) -> None:
    """Copy one server after another, and the parts of each in any order, as ``cp -r`` does."""
    for server in rng.sample(servers, len(servers)):
        home = target / server.home.name
        home.mkdir(parents=True)
        parts = sorted(path for path in server.home.iterdir() if path.name != "conf")
        for part in rng.sample(parts, len(parts)):
            with suppress(shutil.Error, FileNotFoundError):  # a running server renames and deletes files
                (shutil.copytree if part.is_dir() else shutil.copy2)(part, home / part.name)
        if has_probes:
            (home / "srvr.txt").write_text(server.probe().format())
        time.sleep(rng.uniform(0, 0.3))
