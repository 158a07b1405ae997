"""One ensemble under test: its servers and clients, what was done to it, and the actions that steps share."""

from __future__ import annotations

import random
import signal
import time
from collections import defaultdict
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

from tests.real.diagnosis.cluster import poll, require
from tests.real.diagnosis.workload import CLIENT_ERRORS, Workload

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from tests.real.diagnosis.cluster import Cluster, Release, Server
    from tests.real.diagnosis.truth import Cause
    from tests.real.diagnosis.writes import Mix

# Seconds for which a server that responds but does not serve may still join.
JOIN_SECONDS = 4
# Seconds within which a fault takes effect on a busy machine, if it has any.
EFFECT_SECONDS = 20
# The range of seconds for which a fault lasts after it has taken effect.
HOLD_SECONDS = (12, 18)


@dataclass(frozen=True)
class ActiveFault:
    cause: Cause
    servers: Sequence[Server]
    """the servers at fault, or both ends of the link at fault"""
    undo: Callable[[], object] | None
    """Removes the cause, after which the harness starts each server that is down. ``None`` if nothing can."""
    variant: str = ""


class Scenario:
    def __init__(
        self, rng: random.Random, cluster: Cluster, releases: Sequence[Release], mix: Mix | None = None
    ) -> None:
        self.rng = rng
        self.cluster = cluster
        self.releases = releases
        self.workload = Workload(random.Random(rng.random()), mix)
        self.history: list[str] = []
        self.times: list[datetime] = []
        """when each entry of the history began"""
        self.explanations: dict[Cause, set[int]] = defaultdict(set)
        self.retired: list[Server] = []
        """servers that stay down after recovery, but whose files are recorded"""
        self.resources = ExitStack()
        self.resources.callback(self.workload.close)
        self.resources.callback(cluster.kill_all)

    def begin(self, step: str) -> None:
        self.history.append(step)
        self.times.append(datetime.now().astimezone())

    def note(self, detail: str) -> None:
        self.history[-1] += f" ({detail})"

    def explain(self, cause: Cause, servers: Iterable[Server]) -> None:
        """Record that ``cause`` is a true statement about ``servers`` at some time."""
        self.explanations[cause].update(server.sid for server in servers)

    def write(self, count: int | None = None) -> None:
        self.cluster.wait_for_leader()
        server = self.rng.choice([server for server in self.cluster.servers if server.process])
        self.workload.write(server, count or self.rng.randint(5, 40))

    def pick_follower(self) -> Server:
        follower = self.rng.choice(self.cluster.list_followers())
        self.note(f"follower {follower.sid}")
        return follower

    def pick_leader(self) -> Server:
        leader = self.cluster.wait_for_leader()
        self.note(f"leader {leader.sid}")
        return leader

    def pick_voter(self) -> Server:
        return self.rng.choice([self.pick_leader, self.pick_follower])()

    def stop(self, server: Server) -> None:
        server.stop(self.rng.choice([signal.SIGTERM, signal.SIGKILL]))

    def stop_quorum(self) -> list[Server]:
        """Stop so many voters that the others cannot serve, and return them."""
        voters = self.cluster.voters
        stopped = self.rng.sample(voters, (len(voters) + 1) // 2)
        for server in stopped:
            self.stop(server)
        require(lambda: not any(server.ask_mode() for server in self.cluster.servers), "no server serves")
        return stopped

    def order_leader_last(self) -> list[Server]:
        leader = self.cluster.wait_for_leader()
        return sorted(self.cluster.servers, key=lambda server: server is leader)

    def hold(self, affected: Sequence[Server], extra_seconds: float = 0) -> None:
        """Wait until ``affected`` stop serving, and let the fault last. Clients write if there is a leader."""
        poll(lambda: not any(server.ask_mode() for server in affected), EFFECT_SECONDS)
        seconds = self.rng.uniform(*HOLD_SECONDS) + extra_seconds
        time.sleep(seconds / 2)
        for server in self.cluster.list_others(*affected):
            if server.ask_mode() == "leader":
                with suppress(*CLIENT_ERRORS):
                    self.workload.write(server, 10)
        time.sleep(seconds / 2)


def start_and_watch(server: Server, join_seconds: float = JOIN_SECONDS) -> None:
    """Start a server that may fail, and wait until it serves, exits, or has had time to join."""
    server.start()
    require(lambda: not server.is_running or server.ask_srvr(), f"{server.home.name} responds or exits")
    poll(lambda: not server.is_running or server.ask_mode(), join_seconds)
