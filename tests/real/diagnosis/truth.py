"""Derives an ensemble's true status from its live servers and the acknowledged writes, without zabcheck's validator."""

from __future__ import annotations

import json
from collections import Counter
from dataclasses import dataclass
from enum import Enum, auto
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import parse_srvr

if TYPE_CHECKING:
    from pathlib import Path

OBSERVATION_NAME = "observation.json"
HEALTHY = "healthy"
BROKEN = ("data loss", "diverged", "violation", "outage")


@dataclass(frozen=True)
class ServerObservation:
    name: str
    sid: int
    is_observer: bool
    is_started: bool
    """false if the harness stopped or killed the server and did not restart it"""
    srvr: str
    tree: dict[str, list] | None
    """the data and stat by path; ``None`` unless the server is serving"""
    start_offsets: list[int]
    wipe_offset: int | None

    @property
    def mode(self) -> str | None:
        return parse_srvr(self.srvr).get("Mode")


@dataclass(frozen=True)
class Observation:
    seed: int
    history: list[str]
    servers: list[ServerObservation]
    acknowledged: dict[str, str]

    @property
    def leaders(self) -> list[ServerObservation]:
        return [server for server in self.servers if server.mode == "leader"]


def load_observation(folder: Path) -> Observation:
    fields = json.loads((folder / OBSERVATION_NAME).read_text())
    return Observation(**fields | {"servers": [ServerObservation(**server) for server in fields["servers"]]})


class FaultKind(Enum):
    """The kinds of fault, in the order in which their statuses take precedence."""

    LOST_WRITES = auto()
    DIFFERENT_TREE = auto()
    SPLIT_BRAIN = auto()
    NO_LEADER = auto()
    NOT_SERVING = auto()
    DUPLICATE_ID = auto()


STATUS_BY_KIND = {
    FaultKind.LOST_WRITES: "data loss",
    FaultKind.DIFFERENT_TREE: "diverged",
    FaultKind.SPLIT_BRAIN: "violation",
    FaultKind.NO_LEADER: "outage",
    FaultKind.NOT_SERVING: "outage",
    FaultKind.DUPLICATE_ID: "inconclusive",
}


@dataclass(frozen=True)
class Fault:
    kind: FaultKind
    servers: list[ServerObservation]
    """the servers at which the fault was observed"""


def find_faults(observation: Observation) -> list[Fault]:
    """Return the faults of the final state, most severe first. A stopped minority is not a fault."""
    servers, leaders = observation.servers, observation.leaders
    started = [server for server in servers if server.is_started]
    replicas = [server for server in servers if server.mode in ("follower", "observer")]
    writers = [server for server in servers if server.mode in ("leader", "standalone")]
    id_counts = Counter(server.sid for server in started)

    def lacks_write(server: ServerObservation) -> bool:
        data = {path: znode[0] for path, znode in server.tree.items()}
        return not observation.acknowledged.items() <= data.items()

    affected = {
        FaultKind.LOST_WRITES: [leader for leader in leaders if lacks_write(leader)],
        FaultKind.DIFFERENT_TREE: [
            replica for replica in replicas if len(leaders) == 1 and replica.tree != leaders[0].tree
        ],
        FaultKind.SPLIT_BRAIN: writers if len(writers) > 1 else [],
        FaultKind.NO_LEADER: [] if leaders else started,
        FaultKind.NOT_SERVING: [server for server in started if leaders and server.mode is None],
        FaultKind.DUPLICATE_ID: [server for server in started if id_counts[server.sid] > 1],
    }
    return [Fault(kind, affected[kind]) for kind in FaultKind if affected[kind]]


def derive_status(faults: list[Fault]) -> str:
    return STATUS_BY_KIND[faults[0].kind] if faults else HEALTHY
