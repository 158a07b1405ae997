"""Rounds of faults on an ensemble that clients use all the time: what they were told must survive.

    python -m tests.implementation.campaign --rounds 200 --servers 3 --seed 1
    python -m tests.implementation.campaign --software ours installed FOLDER

With several kinds of software, each server that was killed starts again with any of them, on the same data directory:
ours, Apache ZooKeeper as installed, or as the jars in a folder. With the same seed the faults are the same.

Each round kills servers with SIGKILL, one, several or all, while links are cut, connections reset and servers paused,
and starts them again, now and then while the links are still cut. Then the ensemble must serve again, and every server
must have every node that a client was told of, and the same as the others. The rounds are run in chunks, each an
ensemble of its own in a folder that `zabcheck validate` must accept: the recordings of the servers, their disks, and
the histories of the clients. A folder that shows something wrong is kept.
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

from tests.implementation.local.test_ensemble import nodes_at
from tests.implementation.workload import REGISTERS, Client
from tests.real.mixed import MixedEnsemble, is_their_loss
from zabcheck.implementation.local.layout import HOST, EnsembleLayout, free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from kazoo.protocol.states import ZnodeStat

CLIENTS = 4
CHUNK = 20
"""Rounds with one ensemble."""
SHOWN = 20
"""Lines of what is wrong that are printed."""
PATIENCE = 60.0
"""Seconds after which an ensemble without a fault must serve."""
RECOVERS = 0.7
"""The share of rounds after which the ensemble must serve before the next one begins."""
WAITS = 1.0
"""Seconds between two faults, at most."""


@dataclass
class Report:
    """The result of some rounds."""

    faults: Counter[str] = field(default_factory=Counter)
    acknowledged: int = 0
    unknown: int = 0
    """writes of which the client does not know what became"""
    read: int = 0
    stuck: list[float] = field(default_factory=list)
    """seconds from the end of the faults of a round until every client was told of a write"""
    wrong: list[str] = field(default_factory=list)
    verdict: str = ""
    """of the validator"""
    properties: tuple[str, ...] = ()
    """those that the recording violates"""
    is_theirs: bool = False
    """servers of Apache ZooKeeper lost something by ZOOKEEPER-4409, and nothing else violates a property"""

    @property
    def is_good(self) -> bool:
        """True if nothing is wrong."""
        return not self.wrong and self.verdict == "conforms"

    def __str__(self) -> str:
        faults = ", ".join(f"{count} {name}" for name, count in sorted(self.faults.items()))
        text = f"{self.verdict}, {self.acknowledged} acknowledged, {self.unknown} unknown, {self.read} read; {faults}"
        if self.stuck:
            text += f"; all write again after {median(self.stuck):.1f} s (median), {max(self.stuck):.1f} s at most"
        more = [f"and {len(self.wrong) - SHOWN} more"] if len(self.wrong) > SHOWN else []
        if self.is_theirs:
            more.append("by ZOOKEEPER-4409 of Apache's servers, whose log thread died with their leader")
        return "\n  ".join([text, *self.properties, *self.wrong[:SHOWN], *more])


class Campaign:
    """One chunk of rounds."""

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
            tick=200 if set(software) == {"ours"} else 500,  # a JVM may stand still for a second
            sync_limit=5,
            release=release,
            bugs=bugs,
            settings=self.settings,
        )
        self._software = software
        self._chooser = Random(seed)
        """of the software, apart from the faults"""
        self.ensemble = MixedEnsemble(layout, {sid: software[sid % len(software)] for sid in layout.sids})
        self.report = Report()
        self._random = Random(seed)
        self._folder = folder
        self._seed = seed
        self._lost: set[str] = set()

    def run(self, rounds: int) -> Report:
        """Run so many rounds, and judge."""
        ensemble, report = self.ensemble, self.report
        ensemble.start()
        clients: list[Client] = []
        try:
            ensemble.settle(PATIENCE)
            self._prepare()
            clients += [
                Client(name, ensemble.hosts, self._folder, self._seed * CLIENTS + number)
                for number, name in enumerate("abcdef"[:CLIENTS])
            ]
            for client in clients:
                client.connect(PATIENCE)
                client.start()
            for _ in range(rounds):
                healed = self._round()
                if self._random.random() < RECOVERS:
                    self._await(clients, healed)
                    self._check(clients)
            self._await(clients, healed)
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
            report.wrong += client.wrong
        self._validate()
        return report

    def _prepare(self) -> None:
        client = KazooClient(self.ensemble.hosts)
        client.start(PATIENCE)
        for path in ("/c", *(f"/r{number}" for number in range(REGISTERS))):
            client.ensure_path(path)
        client.stop()
        client.close()

    def _round(self) -> float:
        """Some faults in some order, a kill among them; then everything is fixed. The monotonic time of that."""
        ensemble, random = self.ensemble, self._random
        sids = list(ensemble.layout.sids)
        steps = [self._kill, *random.choices([self._cut, self._isolate, self._pause, self._reset], k=2)]
        random.shuffle(steps)
        for step in steps[random.randrange(2) if steps[0] != self._kill else 0 :]:
            step(sids)
            time.sleep(random.random() * WAITS)
        mending = [ensemble.heal, ensemble.start, self._resume]
        random.shuffle(mending)
        for mend in mending:
            time.sleep(random.random() * WAITS / 2)
            mend()
        return time.monotonic()

    def _await(self, clients: Sequence[Client], healed: float) -> None:
        """Wait until each client was told of a write that is later than the last fault."""
        while waiting := [client.name for client in clients if client.answered < healed]:
            if time.monotonic() > healed + PATIENCE:
                self.report.wrong.append(f"clients that cannot write any more: {', '.join(waiting)}")
                break
            time.sleep(0.02)
        self.report.stuck.append(time.monotonic() - healed)

    def _kill(self, sids: list[int]) -> None:
        count = self._random.choice([1, 1, 1, 2, len(sids) // 2 + 1, len(sids)])
        for sid in self._random.sample(sids, count):
            self.ensemble.kill(sid)
            self.report.faults["kill -9"] += 1
            before, self.ensemble.software[sid] = (
                self.ensemble.software[sid],
                self._chooser.choice(self._software),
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
        """Every server serves again, and has what any client was told of before it was asked."""
        self.ensemble.settle(PATIENCE)
        told = {path.removeprefix("/c/") for client in clients for path in list(client.acknowledged)}
        found = {sid: nodes_at(self.ensemble.layout.port(sid), "/c") for sid in self.ensemble.layout.sids}
        for sid, nodes in found.items():
            for name in sorted(told - nodes - self._lost):
                self.report.wrong.append(f"server {sid} has lost {name}")
        for nodes in found.values():
            self._lost |= told - nodes

    def _compare(self) -> None:
        """All servers have the same tree, to the last byte, version and time."""
        sids = self.ensemble.layout.sids
        first, *others = (tree_at(self.ensemble.layout.port(sid)) for sid in sids)
        for sid, other in zip(sids[1:], others, strict=True):
            for path in sorted(first.keys() | other.keys()):
                if first.get(path) != other.get(path):
                    self.report.wrong.append(
                        f"servers 1 and {sid} differ in {path}: {first.get(path)}, {other.get(path)}"
                    )

    def _validate(self) -> None:
        """Hold everything that was left behind against the model, as a user does."""
        said = subprocess.run(
            [sys.executable, "-m", "zabcheck", "validate", str(self._folder), "--quiet", "--json", "-"],
            capture_output=True,
            text=True,
            check=False,
        )
        if not said.stdout:
            self.report.verdict = said.stderr.strip()
            return
        document = json.loads(said.stdout)
        self.report.verdict = document["verdict"]
        self.report.properties = tuple(
            name for name, judged in document["properties"].items() if judged == "violated"
        )
        found = [(finding["server"], finding["known_bug"]) for finding in document["findings"]]
        self.report.is_theirs = is_their_loss(self._folder, found)


def tree_at(port: int) -> dict[str, tuple[bytes, ZnodeStat]]:
    """All nodes of the clients as one server has them, by path."""
    client = KazooClient(f"{HOST}:{port}")
    client.start(PATIENCE)
    try:
        client.sync("/")
        paths = ["/c", *(f"/r{number}" for number in range(REGISTERS))]
        paths += [f"/c/{name}" for name in client.get_children("/c")]
        asked = {path: client.get_async(path) for path in paths}
        return {path: answer.get(timeout=PATIENCE) for path, answer in asked.items()}
    finally:
        client.stop()
        client.close()


def reports(given: argparse.Namespace, kind: type[Campaign]) -> Iterator[tuple[Path, int, Report]]:
    """The reports of all chunks; the folder of one that is good is removed."""
    for chunk, begin in enumerate(range(0, given.rounds, CHUNK)):
        seed = given.seed + chunk
        home = given.folder / f"{given.servers}-servers-seed-{seed}"
        shutil.rmtree(home, ignore_errors=True)
        count = min(CHUNK, given.rounds - begin)
        campaign = kind(home, given.servers, seed, given.release, tuple(given.bug), given.software)
        report = campaign.run(count)
        yield home, count, report
        if report.is_good:
            shutil.rmtree(home)


def main(kind: type[Campaign] = Campaign) -> int:
    """Run the rounds that are asked for; 1 if anything is wrong."""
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
    given = parser.parse_args()
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)  # connections that break are meant to
    bad = total = acknowledged = 0
    for home, count, report in reports(given, kind):
        total, acknowledged = total + count, acknowledged + report.acknowledged
        bad += not report.is_good
        print(f"{home.name}: {count} rounds: {report}", flush=True)  # noqa: T201 - a script
    print(f"{total} rounds, {acknowledged} acknowledged writes, {bad} chunks with something wrong")  # noqa: T201
    return bool(bad)


if __name__ == "__main__":
    sys.exit(main())
