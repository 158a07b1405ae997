"""Draws a busy ensemble from a seed. Any seven consecutive seeds end with each loss."""

from __future__ import annotations

import random
from dataclasses import dataclass
from typing import TYPE_CHECKING

from tests.real.diagnosis.busy.losses import LOSSES
from tests.real.diagnosis.busy.steps import RECONFIGURATIONS, WEIGHTS
from tests.real.diagnosis.cluster import Cluster, Storage
from tests.real.diagnosis.maintenance import AUTOPURGE
from tests.real.diagnosis.scenario import Scenario
from tests.real.diagnosis.writes import Mix
from tests.real.jars import draw_release

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Release


@dataclass(frozen=True)
class BusyPlan:
    seed: int
    steps: int
    """the number of routine events, each of which is followed by a copy"""

    def __str__(self) -> str:
        return f"seed {self.seed} ({self.loss})"

    @property
    def loss(self) -> str:
        return list(LOSSES)[self.seed % len(LOSSES)]

    def create_scenario(self, folder: Path, ports: Sequence[int], releases: Sequence[Release]) -> Scenario:
        rng = random.Random(f"busy {self.seed}")
        settings = [f"snapCount={rng.choice((100, 200, 300))}", *(AUTOPURGE if rng.random() < 0.3 else ())]
        cluster = Cluster(
            folder, list(ports), settings=settings, is_dynamic=rng.random() < 0.3, storage=Storage.draw(rng)
        )
        mix = Mix(rng.choice((300, 1000)), has_replay_hazards=rng.random() < 0.15, has_create2_in_multis=True)
        release = draw_release(releases, self.seed)
        for _ in range(5 if rng.random() < 0.15 else 3):
            cluster.add_server(release)
        if rng.random() < 0.25:
            cluster.add_server(release, is_observer=True)
        scenario = Scenario(rng, cluster, releases, mix)
        scenario.begin(f"start {len(cluster.voters)} voters of {len(cluster.servers)} on {release.version}")
        scenario.note(", ".join(map(str, [*settings, cluster.storage, mix])))
        return scenario

    def draw_steps(self, scenario: Scenario) -> list[Callable[[Scenario], None]]:
        rng = scenario.rng
        steps = rng.choices(list(WEIGHTS), list(WEIGHTS.values()), k=self.steps)
        if scenario.cluster.is_dynamic:
            steps[rng.randrange(self.steps)] = rng.choice(RECONFIGURATIONS)
        return steps
