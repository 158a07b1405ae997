"""A fault-injection campaign on an ensemble under client load, which checks that acknowledged writes survive.

    python -m tests.implementation.campaign --rounds 200 --servers 3 --seed 1
    python -m tests.implementation.campaign --software ours installed FOLDER

With several kinds of software, a killed server restarts on the same data directory with one of them, chosen at
random: the reference server, the installed Apache ZooKeeper, or the jars in a directory. The seed fixes the faults.

Each round kills one, several or all servers with SIGKILL, mixed with partitions, connection resets and pauses, and
then restarts them, sometimes before the partition heals. The ensemble must then serve again, and every server must
have every acknowledged znode and the same tree as the others. Rounds run in chunks, each with its own ensemble and
directory. `zabcheck validate` must accept that directory, which holds the servers' traces and data and the clients'
histories. The directory of a failed chunk is kept.

Apache servers before 3.9.3 can lose writes to ZOOKEEPER-4409.
"""

from __future__ import annotations

import argparse
import json
import logging
import shutil
import subprocess
import sys
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from statistics import median
from typing import TYPE_CHECKING

from kazoo.client import KazooClient

from tests.implementation.local.test_ensemble import list_children
from tests.implementation.workload import REGISTERS, Client
from tests.real.mixed import MixedEnsemble, is_zookeeper_4409_loss
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from kazoo.protocol.states import ZnodeStat

CLIENTS = 4
ROUNDS_PER_CHUNK = 20
MAX_ERRORS_SHOWN = 20
# Seconds within which a fault-free ensemble must serve.
TIMEOUT = 60.0
# The fraction of rounds after which the ensemble must recover before the next round starts.
RECOVERY_PROBABILITY = 0.7
# In seconds.
MAX_FAULT_INTERVAL = 1.0


@dataclass
class Report:
    """The result of one chunk of rounds."""

    faults: Counter[str] = field(default_factory=Counter)
    acknowledged: int = 0
    # Writes whose outcome the client does not know.
    unknown: int = 0
    read: int = 0
    # Per round, the seconds from the end of the faults until every client has had a write acknowledged.
    recovery_times: list[float] = field(default_factory=list)
    errors: list[str] = field(default_factory=list)
    # The validator's verdict.
    verdict: str = ""
    # The violated properties.
    properties: tuple[str, ...] = ()
    # True if the only violations are data lost by Apache ZooKeeper servers through ZOOKEEPER-4409.
    is_zookeeper_4409: bool = False

    @property
    def is_good(self) -> bool:
        """Whether the clients saw no error and the recording conforms."""
        return not self.errors and self.verdict == "conforms"

    def __str__(self) -> str:
        faults = ", ".join(f"{count} {name}" for name, count in sorted(self.faults.items()))
        text = f"{self.verdict}, {self.acknowledged} acknowledged, {self.unknown} unknown, {self.read} read; {faults}"
        if self.recovery_times:
            typical, worst = median(self.recovery_times), max(self.recovery_times)
            text += f"; all write again after {typical:.1f} s (median), {worst:.1f} s at most"
        more = (
            [f"and {len(self.errors) - MAX_ERRORS_SHOWN} more"] if len(self.errors) > MAX_ERRORS_SHOWN else []
        )
        if self.is_zookeeper_4409:
            more.append("by ZOOKEEPER-4409 of Apache's servers, whose log thread died with their leader")
        return "\n  ".join([text, *self.properties, *self.errors[:MAX_ERRORS_SHOWN], *more])


class Campaign:
    """One chunk of fault-injection rounds on a single ensemble."""

    settings: tuple[str, ...] = ("preAllocSize=64",)

    def __init__(
        self,
        folder: Path,
        servers: int,
        seed: int,
        release: str = "fixed",
        bugs: tuple[str, ...] = (),
        software: Sequence[str] = ("ours",),
    ) -> None:
        layout = EnsembleLayout(
            folder,
            servers,
            client_port=free_ports(servers)[0],
            tick=200 if set(software) == {"ours"} else 500,  # a JVM can pause for a second
            sync_limit=5,
            release=release,
            bugs=bugs,
            settings=self.settings,
        )
        self._software = software
        # A separate generator, so that the choice of software does not change the faults.
        self._software_random = Random(seed)
        self.ensemble = MixedEnsemble(layout, {sid: software[sid % len(software)] for sid in layout.sids})
        self.report = Report()
        self._random = Random(seed)
        self._folder = folder
        self._seed = seed
        self._lost: set[str] = set()

    def run(self, rounds: int) -> Report:
        """Run ``rounds`` rounds, then compare the servers and validate their recording."""
        ensemble, report = self.ensemble, self.report
        ensemble.start()
        clients: list[Client] = []
        try:
            ensemble.settle(TIMEOUT)
            self._prepare()
            clients += [
                Client(name, ensemble.hosts, self._folder, self._seed * CLIENTS + number)
                for number, name in enumerate("abcdef"[:CLIENTS])
            ]
            for client in clients:
                client.connect(TIMEOUT)
                client.start()
            for _ in range(rounds):
                healed = self._run_round()
                if self._random.random() < RECOVERY_PROBABILITY:
                    self._wait_for_recovery(clients, healed)
                    self._check(clients)
            self._wait_for_recovery(clients, healed)
            for client in clients:
                client.end()
            self._check(clients)
            self._compare()
        finally:
            for sid in ensemble.layout.sids:
                ensemble.kill(sid)
            ensemble.stop()
        for client in clients:
            report.acknowledged += len(client.acknowledged)
            report.unknown += client.unknown
            report.read += client.read
            report.errors += client.errors
        self._validate()
        return report

    def _prepare(self) -> None:
        client = KazooClient(self.ensemble.hosts)
        client.start(TIMEOUT)
        for path in ("/c", *(f"/r{number}" for number in range(REGISTERS))):
            client.ensure_path(path)
        client.stop()
        client.close()

    def _run_round(self) -> float:
        """Inject a kill and other faults in random order, then repair everything; return the time of the repair."""
        ensemble, random = self.ensemble, self._random
        sids = list(ensemble.layout.sids)
        steps = [self._kill, *random.choices([self._cut, self._isolate, self._pause, self._reset], k=2)]
        random.shuffle(steps)
        for step in steps[random.randrange(2) if steps[0] != self._kill else 0 :]:
            step(sids)
            time.sleep(random.random() * MAX_FAULT_INTERVAL)
        repairs = [ensemble.heal, ensemble.start, self._resume]
        random.shuffle(repairs)
        for repair in repairs:
            time.sleep(random.random() * MAX_FAULT_INTERVAL / 2)
            repair()
        return time.monotonic()

    def _wait_for_recovery(self, clients: Sequence[Client], healed: float) -> None:
        """Wait until every client has had a write acknowledged after the time ``healed``."""
        while waiting := [client.name for client in clients if client.last_ack_time < healed]:
            if time.monotonic() > healed + TIMEOUT:
                self.report.errors.append(f"clients that cannot write any more: {', '.join(waiting)}")
                break
            time.sleep(0.02)
        self.report.recovery_times.append(time.monotonic() - healed)

    def _kill(self, sids: list[int]) -> None:
        count = self._random.choice([1, 1, 1, 2, len(sids) // 2 + 1, len(sids)])
        for sid in self._random.sample(sids, count):
            self.ensemble.kill(sid)
            self.report.faults["kill -9"] += 1
            before, self.ensemble.software[sid] = (
                self.ensemble.software[sid],
                self._software_random.choice(self._software),
            )
            self.report.faults["change of software"] += before != self.ensemble.software[sid]

    def _cut(self, sids: list[int]) -> None:
        one, other = self._random.sample(sids, 2)
        self.ensemble.cut(one, other, one_way=self._random.random() < 0.3)
        self.report.faults["cut"] += 1

    def _isolate(self, sids: list[int]) -> None:
        self.ensemble.isolate(self._random.choice(sids))
        self.report.faults["isolation"] += 1

    def _pause(self, sids: list[int]) -> None:
        self.ensemble.pause(self._random.choice(sids))
        self.report.faults["pause"] += 1

    def _resume(self) -> None:
        for sid in self.ensemble.layout.sids:
            self.ensemble.resume(sid)

    def _reset(self, sids: list[int]) -> None:
        self.ensemble.reset(*self._random.sample(sids, 2))
        self.report.faults["reset"] += 1

    def _check(self, clients: Sequence[Client]) -> None:
        """Check that every server serves again and has every znode acknowledged so far."""
        self.ensemble.settle(TIMEOUT)
        acknowledged = {path.removeprefix("/c/") for client in clients for path in list(client.acknowledged)}
        nodes_by_sid = {
            sid: list_children(self.ensemble.layout.port(sid), "/c") for sid in self.ensemble.layout.sids
        }
        for sid, nodes in nodes_by_sid.items():
            for name in sorted(acknowledged - nodes - self._lost):
                self.report.errors.append(f"server {sid} has lost {name}")
        for nodes in nodes_by_sid.values():
            self._lost |= acknowledged - nodes

    def _compare(self) -> None:
        """Check that all servers have identical data and stats."""
        sids = self.ensemble.layout.sids
        first, *others = (read_tree(self.ensemble.layout.port(sid)) for sid in sids)
        for sid, other in zip(sids[1:], others, strict=True):
            for path in sorted(first.keys() | other.keys()):
                if first.get(path) != other.get(path):
                    self.report.errors.append(
                        f"servers 1 and {sid} differ in {path}: {first.get(path)}, {other.get(path)}"
                    )

    def _validate(self) -> None:
        """Run ``zabcheck validate`` on the campaign's directory and record the outcome."""
        process = subprocess.run(
            [sys.executable, "-m", "zabcheck", "validate", str(self._folder), "--quiet", "--json", "-"],
            capture_output=True,
            text=True,
            check=False,
        )
        if not process.stdout:
            self.report.verdict = process.stderr.strip()
            return
        document = json.loads(process.stdout)
        self.report.verdict = document["verdict"]
        self.report.properties = tuple(
            name for name, verdict in document["properties"].items() if verdict == "violated"
        )
        findings = [(finding["server"], finding["known_bug"]) for finding in document["findings"]]
        self.report.is_zookeeper_4409 = is_zookeeper_4409_loss(self._folder, findings)


def read_tree(port: int) -> dict[str, tuple[bytes, ZnodeStat]]:
    """Return the data and stat of the workload's znodes on one server, by path."""
    client = KazooClient(f"{HOST}:{port}")
    client.start(TIMEOUT)
    try:
        client.sync("/")
        paths = ["/c", *(f"/r{number}" for number in range(REGISTERS))]
        paths += [f"/c/{name}" for name in client.get_children("/c")]
        pending = {path: client.get_async(path) for path in paths}
        return {path: result.get(timeout=TIMEOUT) for path, result in pending.items()}
    finally:
        client.stop()
        client.close()


def run_chunks(
    args: argparse.Namespace, campaign_class: type[Campaign]
) -> Iterator[tuple[Path, int, Report]]:
    """Run each chunk and yield (directory, rounds, report), deleting the directories of those that pass."""
    for chunk, first_round in enumerate(range(0, args.rounds, ROUNDS_PER_CHUNK)):
        seed = args.seed + chunk
        home = args.folder / f"{args.servers}-servers-seed-{seed}"
        shutil.rmtree(home, ignore_errors=True)
        count = min(ROUNDS_PER_CHUNK, args.rounds - first_round)
        campaign = campaign_class(home, args.servers, seed, args.release, tuple(args.bug), args.software)
        report = campaign.run(count)
        yield home, count, report
        if report.is_good:
            shutil.rmtree(home)


def main(campaign_class: type[Campaign] = Campaign) -> int:
    """Run the campaign described by the command line; return 1 if any chunk fails."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--rounds", type=int, default=200)
    parser.add_argument("--servers", type=int, default=3)
    parser.add_argument("--seed", type=int, default=1, help="of the first chunk; the others count on")
    parser.add_argument("--release", default="fixed", help="as for zabcheck run")
    parser.add_argument("--bug", action="append", default=[], help="as for zabcheck run")
    parser.add_argument(
        "--software", nargs="+", default=["ours"], help="ours, installed, or folders with jars"
    )
    parser.add_argument("--folder", type=Path, default=Path("campaign"), help="where what is wrong is kept")
    args = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)  # broken connections are expected
    bad = total = acknowledged = 0
    for home, count, report in run_chunks(args, campaign_class):
        total, acknowledged = total + count, acknowledged + report.acknowledged
        bad += not report.is_good
        print(f"{home.name}: {count} rounds: {report}", flush=True)  # noqa: T201 - a script
    print(f"{total} rounds, {acknowledged} acknowledged writes, {bad} chunks with something wrong")  # noqa: T201
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main())
