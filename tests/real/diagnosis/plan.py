"""Chooses an ensemble, its maintenance and its fault from a seed, and runs them.

Every fourth seed has no fault. The others cycle through `FAULTS`, so any 40 consecutive seeds inject each fault once.

The ensemble has three to five voters. As in the other campaigns, the seed also picks the release, `snapCount`, snapshot
compression, and whether there is an observer or a separate `dataLogDir`. Routine maintenance under load precedes the
fault. During the fault, the continuous load stops, and clients send only occasional bursts of writes.

- Network: partitions in one or both directions; a blocked port; a proxy that closes connections; an unresolvable host
  name; a snapshot transfer that exceeds `initLimit`.
- Processes: SIGSTOP of one or all servers; stopping a minority or a quorum; killing all servers.
- Configuration: an untrusted or expired certificate; a port in use; an invalid configuration; a standalone server; a
  duplicate id.
- Disks: a full disk; a damaged directory; a start without snapshots; a stranded server (`epoch-strands-server`); wiping
  a majority or all servers.
"""

from __future__ import annotations

import random
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from tests.real.diagnosis import disk_faults, network_faults, server_faults
from tests.real.diagnosis.certificates import Authority
from tests.real.diagnosis.cluster import Cluster, Storage
from tests.real.diagnosis.maintenance import (
    MAINTENANCE,
    SMALL_SNAP_COUNT,
    purge,
    reconfigure,
    shrink,
    upgrade,
)
from tests.real.diagnosis.scenario import Scenario
from tests.real.jars import draw_release

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence
    from pathlib import Path

    from tests.real.diagnosis.cluster import Release
    from tests.real.diagnosis.network import Network
    from tests.real.diagnosis.scenario import ActiveFault

NO_FAULT = "none"
MAX_ID = 255
WRITES_PER_SECOND = 20
TLS_FAULTS = (server_faults.use_untrusted_certificate, server_faults.use_expired_certificate)
NAMESPACE_FAULTS = (
    network_faults.partition_leader,
    network_faults.partition_follower,
    network_faults.partition_observer,
    network_faults.cut_link_one_way,
    network_faults.cut_server_one_way,
    network_faults.block_election_port,
    network_faults.block_quorum_port,
    network_faults.add_closing_proxy,
    network_faults.remove_host_name,
    network_faults.slow_snapshot_transfer,
    disk_faults.fill_disk,
    disk_faults.strand_server,
)
FAULTS: dict[str, Callable[[Scenario], ActiveFault]] = {
    fault.__name__: fault
    for fault in (
        *NAMESPACE_FAULTS,
        *TLS_FAULTS,
        server_faults.freeze_leader,
        server_faults.freeze_follower,
        server_faults.freeze_all,
        server_faults.stop_minority,
        server_faults.stop_quorum,
        server_faults.kill_all,
        server_faults.occupy_port,
        server_faults.misconfigure,
        server_faults.restart_standalone,
        server_faults.duplicate_id,
        disk_faults.damage_and_restart,
        disk_faults.damage_stopped_server,
        disk_faults.trust_empty_snapshot,
        disk_faults.wipe_majority,
        disk_faults.wipe_all,
        disk_faults.recreate_all,
    )
}


def choose_fault(seed: int) -> str:
    if seed % 4 == 0:
        return NO_FAULT
    return list(FAULTS)[(seed - seed // 4 - 1) % len(FAULTS)]


def choose_ids(rng: random.Random) -> Sequence[int]:
    """Return the ids from 1 or, for a third of the ensembles, arbitrary ids with `MAX_ID` among the first three."""
    if rng.random() < 2 / 3:
        return range(1, MAX_ID)
    ids = rng.sample(range(1, MAX_ID), 15)
    ids.insert(rng.randrange(3), MAX_ID)
    return ids


@dataclass(frozen=True)
class Plan:
    seed: int
    fault: str

    def __str__(self) -> str:
        return f"seed {self.seed} ({self.fault})"

    @property
    def needs_namespaces(self) -> bool:
        return FAULTS.get(self.fault) in NAMESPACE_FAULTS

    @property
    def uses_tls(self) -> bool:
        return FAULTS.get(self.fault) in TLS_FAULTS or (self.fault == NO_FAULT and self.seed % 20 == 4)

    def create_scenario(
        self, folder: Path, ports: Sequence[int], network: Network | None, releases: Sequence[Release]
    ) -> Scenario:
        rng, fault = random.Random(self.seed), FAULTS.get(self.fault)
        uses_names = rng.random() < 0.5 or fault is network_faults.remove_host_name
        ids, storage = choose_ids(rng), Storage.draw(random.Random(f"storage {self.seed}"))
        if MAX_ID in ids:
            storage = replace(storage, has_ttl=False)
        if fault is disk_faults.fill_disk:  # only dataDir is on a small volume
            storage = replace(storage, has_log_dir=False)
        cluster = Cluster(
            folder,
            list(ports),
            network,
            unused_ids=iter(ids),
            authority=Authority(folder, "authority") if self.uses_tls else None,
            uses_names=uses_names and network is not None,
            storage=storage,
        )
        return Scenario(rng, cluster, releases)

    def run_maintenance(self, scenario: Scenario) -> None:
        """Start the ensemble, and run two or three steps of maintenance, or one before a fault."""
        rng, cluster, fault = scenario.rng, scenario.cluster, FAULTS.get(self.fault)
        steps = rng.sample(MAINTENANCE, 1 if fault else rng.randint(2, 3))
        needs_snapshots = purge in steps or fault is disk_faults.trust_empty_snapshot
        snap_count = SMALL_SNAP_COUNT if needs_snapshots else rng.choice([SMALL_SNAP_COUNT, 300])
        cluster.settings = [f"snapCount={snap_count}"]
        cluster.is_dynamic = reconfigure in steps
        older = scenario.releases[:-1] or scenario.releases
        release = draw_release(older, self.seed) if upgrade in steps else rng.choice(scenario.releases)
        for _ in range(rng.choice([4, 5] if shrink in steps else [3, 3, 3, 5])):
            cluster.add_server(release)
        if rng.random() < 0.2 or fault is network_faults.partition_observer:
            cluster.add_server(release, is_observer=True)
        scenario.begin(f"start {len(cluster.voters)} voters of {len(cluster.servers)} on {release.version}")
        if self.uses_tls:
            scenario.note("TLS")
        cluster.start_all()
        scenario.workload.hold_ephemerals(cluster.servers)
        with scenario.workload.keep_busy(cluster, WRITES_PER_SECOND):
            scenario.write()
            for step in steps:
                scenario.begin(step.__name__)
                step(scenario)
                scenario.write()
