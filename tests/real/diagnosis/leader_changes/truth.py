"""What the harness did and saw at each leader change."""

from __future__ import annotations

import json
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from typing import TYPE_CHECKING

from tests.real.diagnosis.random_operator.truth import Truth, find_losses, load_run
from tests.real.diagnosis.truth import OBSERVATION_NAME

if TYPE_CHECKING:
    from pathlib import Path

LOSS_NAME = "loss.json"
# A copy from before the crashed servers rejoin, which removes the lost write from their disks.
EARLY_NAME = "before-rejoin"


class Fault(StrEnum):
    KILL = "kill"
    STOP = "stop"
    PAUSE = "pause"
    PARTITION = "partition"


@dataclass(frozen=True)
class FailoverPlan:
    seed: int
    faults: tuple[Fault, ...] = tuple(Fault)
    """each is injected once, in a random order"""

    def __str__(self) -> str:
        return f"seed {self.seed}"

    @property
    def size(self) -> int:
        return 5 if self.seed % 2 else 3


@dataclass(frozen=True)
class Change:
    fault: str
    old_leader: int
    leader: int
    epoch: int


@dataclass(frozen=True)
class Failovers:
    release: str
    size: int
    changes: list[Change]
    markers: int
    """the number of acknowledged markers"""
    truth: str
    """the status of the live servers after the copy"""


@dataclass(frozen=True)
class Establishment:
    epoch: int
    leader: int
    time: float
    """seconds since the Unix epoch"""
    has_lost: bool
    """whether this is the first epoch without some write that a client saw"""


def parse_time(text: str) -> float:
    """Convert a log's timestamp, which is in local time."""
    return datetime.fromisoformat(text).timestamp()


def load_failovers(recording: Path) -> Failovers:
    fields = json.loads((recording / OBSERVATION_NAME).read_text())
    return Failovers(**fields | {"changes": [Change(**change) for change in fields["changes"]]})


def load_establishments(recording: Path) -> list[Establishment]:
    """Return the epochs of a schedule, or of a run of the random operator."""
    if (recording / LOSS_NAME).exists():
        return [Establishment(**fields) for fields in json.loads((recording / LOSS_NAME).read_text())]
    run = load_run(recording)
    lossy = [loss.omitted_by for loss in find_losses(run) if loss.kind is Truth.LOSS]
    return [Establishment(each.number, each.leader, each.established, each in lossy) for each in run.epochs]
