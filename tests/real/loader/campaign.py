"""One run of the campaign: busy servers write fuzzy snapshots, and then one of them restarts.

The seed determines the setup, the requests and the ending. The servers' threads determine what each snapshot sees.
"""

from __future__ import annotations

import io
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stdout
from dataclasses import replace
from functools import partial
from random import Random

from tests.real.loader.oracle import Load
from tests.real.loader.prediction import predict_load
from tests.real.loader.servers import MIXES, BusyServers, Setup, get_zxid
from zabcheck import validate
from zabcheck.cli.main import main
from zabcheck.formats.streams.source import source_from_file
from zabcheck.traces.results.status import Status

MAX_BURSTS = 60
# A server that has failed to start gets the command of a plan; any other gets a sentence.
MOVE = re.compile(r"\bmove (the faulty files out of version-2: .*?(?= \d+\. )|.*?(?= out of its version-2))")
SNAPSHOT_NAME = re.compile(r"snapshot\.[0-9a-f]+(?:\.gz|\.snappy)?")
# The fault that the restarted server's newest snapshot has, and whether the operator applies the remedy first.
ENDINGS = (
    ("unlisted", True),
    ("unreadable", True),
    ("failed_at", True),
    ("unlisted", False),
    ("unreadable", False),
    (None, False),
)


class Run:
    def __init__(self, servers, seed, score):
        self.servers, self.seed, self.score, self.rng = servers, seed, score, Random(f"requests {seed}")

    def expect(self, name, holds, detail):
        if holds:
            self.score.counts[name] += 1
        else:
            self.score.add_error(f"NOT {name}", f"seed {self.seed}: {detail}")

    def copy_servers(self):
        """Copy the servers as the collection script does, with the transaction logs before the snapshots."""
        recording = self.servers.folder.with_name("recording")
        for sid in self.servers.clients:
            home = self.servers.get_home(sid)
            for pattern in (
                "*/version-2/log.*",
                "data/version-2/[!l]*",
                "data/myid",
                "zoo.cfg",
                "zookeeper.log",
            ):
                for file in sorted(home.glob(pattern)):
                    copy = recording / file.relative_to(self.servers.folder)
                    copy.parent.mkdir(parents=True, exist_ok=True)
                    shutil.copy2(file, copy)
        return recording

    def run_validate(self):
        """Return what `zabcheck validate` prints for the servers as they are now."""
        with redirect_stdout(io.StringIO()) as output:
            main(["validate", str(self.servers.folder)])
        return output.getvalue()

    def get_recovery(self, outcome, sid):
        recoveries = outcome.recoveries
        return (
            recoveries[0]
            if len(self.servers.clients) == 1
            else next(r for r in recoveries if r.server == sid)
        )

    def write(self, bursts):
        """Run bursts of all kinds. A copy that is made meanwhile must be healthy."""

        def run_bursts():
            for _ in range(bursts):
                mixed = (self.rng.randrange(4), self.rng.randrange(3), 4, self.rng.choice((0, 2, 10)))
                self.servers.run_burst(self.rng, self.rng.choice((*MIXES.values(), mixed)))

        self.servers.run_burst(self.rng, MIXES["failed_at"])
        with ThreadPoolExecutor() as pool:
            running = pool.submit(run_bursts)
            recording = self.copy_servers()
            running.result()
        outcome = validate(recording)
        self.expect("healthy while busy", outcome.status is Status.HEALTHY, outcome.status)

    def has_fault(self, fault, sid):
        faults = self.servers.load_newest(sid).faults
        return fault in faults if fault else not faults

    def write_until(self, fault):
        """Run bursts until a server's newest snapshot has this fault, or none. Return the server and its tree."""
        has_fault = partial(self.has_fault, fault)
        for _ in range(MAX_BURSTS):
            self.servers.run_burst(self.rng, MIXES[fault])
            for sid in filter(
                has_fault, self.rng.sample(list(self.servers.clients), self.servers.setup.servers)
            ):
                tree = self.servers.read_tree(sid)
                # The reader's session may have caused another snapshot.
                self.servers.wait_for_snapshots()
                if has_fault(sid):
                    return sid, tree
        raise TimeoutError(f"seed {self.seed}: no snapshot has the fault {fault}")

    def compare_snapshots(self, release):
        """Load each snapshot with the logs up to a later one, by when it was certainly complete."""
        for sid in self.servers.clients:
            snapshots, logs = self.servers.list_snapshots(sid), self.servers.list_logs(sid)
            ends = [*map(get_zxid, snapshots), 2**64]
            # The first one is of the empty tree.
            for index, snapshot in enumerate(snapshots[1:], 1):
                end = ends[min(index + self.rng.choice((1, 1, 2)), len(snapshots))]
                needed = [log for log in logs if get_zxid(log) <= end]
                faults = predict_load(
                    source_from_file(snapshot), list(map(source_from_file, needed)), release
                )
                where = f"{snapshot} up to {needed[-1].name}"
                self.score.add(self.servers.load(snapshot, needed), Load.from_prediction(faults), where)

    def expect_healthy(self, name):
        """Expect a healthy ensemble, with a warning for exactly the servers whose next start would go wrong."""
        self.servers.wait_for_snapshots()
        outcome, text = validate(self.servers.folder), self.run_validate()
        real = {sid: self.servers.load_newest(sid) for sid in self.servers.clients}
        predicted = {sid: Load.from_prediction(self.get_recovery(outcome, sid).faults) for sid in real}
        names = [self.servers.list_snapshots(sid)[-1].name for sid, load in real.items() if load.faults]
        is_warned = not names or ("Warning" in text and any(name in text for name in names))
        holds = outcome.status is Status.HEALTHY and predicted == real and is_warned
        self.expect(name, holds, f"real: {real}\npredicted: {predicted}\n{text}")

    def start_and_compare(self, sid, tree):
        """Start a server, and return the paths at which a client sees another tree."""
        self.servers.start(sid)
        self.servers.wait_until_serving()
        served = self.servers.read_tree(sid)
        return sorted(path for path in tree | served if tree.get(path, 0) != served.get(path, 0))

    def apply_remedy(self, sid, tree):
        self.servers.shut_down(sid)
        if self.servers.load_newest(sid).failed_at and self.rng.choice((False, True)):
            self.servers.start_and_fail(sid)
        outcome, text = validate(self.servers.folder), self.run_validate()
        repair, home = self.get_recovery(outcome, sid).repair, self.servers.get_home(sid)
        # Other servers may be at risk too, and have remedies of their own.
        printed = [{*SNAPSHOT_NAME.findall(files)} for files in MOVE.findall(" ".join(text.split()))]
        self.expect("remedy printed", repair and {*repair} in printed, f"{repair}\n{text}")
        if not repair:
            return
        for name in repair:
            (home / "data/version-2" / name).rename(self.servers.folder.with_name(name))
        differences = self.start_and_compare(sid, tree)
        self.expect("complete after the remedy", not differences, f"{differences}\n{text}")
        self.expect_healthy("healthy after the remedy")

    def restart_sound(self, sid, tree):
        self.servers.shut_down(sid)
        differences = self.start_and_compare(sid, tree)
        self.expect("complete after a sound restart", not differences, differences)
        self.expect_healthy("healthy after a sound restart")

    def restart_faulty(self, sid, tree):
        real = self.servers.load_newest(sid)
        for name in ("one restart", "two restarts", "a further snapshot and restart"):
            if "snapshot" in name:
                self.servers.force_snapshot(sid)
            self.servers.shut_down(sid)
            differences = self.start_and_compare(sid, tree)
            assert {*differences} & (real.unlisted | real.unreadable), (real, differences)
            self.servers.wait_for_snapshots()
            outcome, text = validate(self.servers.folder), self.run_validate()
            damage = Load.from_prediction(self.get_recovery(outcome, sid).damage)
            # The rule does not follow a low cversion into later snapshots.
            expected = replace(real, low_cversion=damage.low_cversion)
            holds = outcome.status is Status.DIVERGED and damage == expected
            self.expect(f"diverged after {name}", holds, f"real: {real}\ndamage: {damage}\n{text}")


def run_seed(folder, jars, release, seed, score, *, setup=None, bursts=8):
    """Add the results of one run to the score, and return its description."""
    setup = setup or Setup.draw(Random(seed))
    fault, has_remedy = ENDINGS[seed % len(ENDINGS)]
    with BusyServers(folder, jars, setup) as servers:
        run = Run(servers, seed, score)
        run.write(bursts)
        while True:
            sid, tree = run.write_until(fault)
            run.compare_snapshots(release)
            run.expect_healthy("healthy, with the right warnings")
            # A snapshot thread that has started, but has not logged yet, looks idle.
            if run.has_fault(fault, sid):
                break
        (run.apply_remedy if has_remedy else run.restart_faulty if fault else run.restart_sound)(sid, tree)
    return f"{setup}, server {sid} restarts with fault {fault}{', after the remedy' * has_remedy}"
