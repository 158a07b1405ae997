"""Draws ensembles, replays the known bugs on them, and checks each counterexample independently.

    .venv/bin/python -m tests.widening_campaign SEED COUNT RELEASE...

The times are the CPU seconds of a new process that consumes `replay_known_bugs`, with its start-up.

The ensembles have three to nine voters, and the check has its own definition of a quorum. The score in docs/accuracy.md
is that of the held-out run `911923271 30 3.8.6 3.9.5`.

`trunc-of-committed` has a counterexample on all 14 of its ensembles with majority quorums, but on only 11 of the 16
with weights or groups. On five real 3.9.5 servers, its counterexample lost a committed write.
"""

import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
from itertools import combinations, cycle
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from zabcheck.checker.counterexample.replay import replay_trace
from zabcheck.checks.widening import replay_known_bugs
from zabcheck.model.zookeeper.state.server import Phase


@dataclass(frozen=True)
class Ensemble:
    """Voters in groups, each by id with its weight, and observers. This does not use the model's quorum systems."""

    groups: tuple[dict[int, int], ...]
    observers: tuple[int, ...] = ()

    @classmethod
    def of_majority(cls, voters, observers=()):
        return cls((dict.fromkeys(voters, 1),), observers)

    @property
    def voters(self):
        return sorted(sid for group in self.groups for sid in group)

    @property
    def kind(self):
        if len(self.groups) > 1:
            return "groups"
        if set(self.groups[0].values()) != {1}:
            return "weights"
        return "odd majority" if len(self.voters) % 2 else "even majority"

    def is_quorum(self, sids):
        groups = [group for group in self.groups if any(group.values())]
        won = [g for g in groups if 2 * sum(g[sid] for sid in g if sid in sids) > sum(g.values())]
        return 2 * len(won) > len(groups)

    @property
    def tolerates_any_crash(self):
        return all(map(self.is_quorum, combinations(self.voters, len(self.voters) - 1)))

    def write(self, folder):
        lines = [f"server.{sid}=zk{sid}.example:2888:3888" for sid in self.voters]
        lines += [f"server.{sid}=zk{sid}.example:2888:3888:observer" for sid in self.observers]
        for number, group in enumerate(() if "majority" in self.kind else self.groups, 1):
            lines.append(f"group.{number}={':'.join(map(str, group))}")
            lines += [f"weight.{sid}={weight}" for sid, weight in group.items()]
        (file := Path(folder) / "zoo.cfg").write_text("\n".join(["dataDir=/data", *lines, ""]))
        return str(file)


def draw_ensemble(random):
    """Draw three to nine voters and up to three observers. Half of the ensembles have gaps between their ids."""
    voters, observers = random.randint(3, 9), random.choice((0, 0, 1, 2, 3))
    sids = random.sample(range(1, random.choice((voters + observers + 1, 256))), voters + observers)
    kind = random.choice(("majority", "majority", "weights", "groups"))
    count = random.randint(2, 3) if kind == "groups" else 1
    weights = (1,) if kind == "majority" else (0, 1, 1, 1, 2, 3)
    groups = tuple(
        {sid: random.choice(weights) for sid in sids[first:voters:count]} for first in range(count)
    )
    ensemble = Ensemble(groups, tuple(sids[voters:]))
    return ensemble if ensemble.is_quorum(sids) else draw_ensemble(random)


def assert_shows_harm(ensemble, query, result):
    """Replay a counterexample, and check its harm on the servers' own variables, without the model's properties."""
    trace = result.counterexample
    run = replay_trace(query.model, query.varied_scope, trace)
    assert (result.verdict, run.result.first_difference) == ("violated", "")
    assert run.result.trace is not None
    assert replay_trace(query.model, replace(query.scope, release="fixed"), trace).result.trace is None
    promised = set()  # logged by a quorum, or readable on a server that serves
    for state in run.states:
        servers = run.evaluator.load_proxy(state).servers
        logs = {sid: set(me.disk.log) for sid, me in servers.items()}
        for txn in set().union(*logs.values()):
            if ensemble.is_quorum({sid for sid in logs if txn in logs[sid]}):
                promised.add(txn)
        serving = {sid: set(me.tree.log) for sid, me in servers.items() if me.phase is Phase.BROADCAST}
        promised.update(*serving.values())
    (leader,) = (sid for sid in serving if servers[sid].is_leading)
    epoch = servers[leader].current_epoch
    followers = {sid for sid, me in servers.items() if me.current_epoch == epoch and me.leader == leader}
    assert ensemble.is_quorum({leader, *followers})
    if trace.property == "P1s":
        assert promised - serving[leader]
    else:
        assert any(serving[sid] - serving[leader] for sid in followers & serving.keys())


def check_ensemble(ensemble, release):
    """Return the names of the replayed bugs, and the CPU seconds of this process before it checked them."""
    with TemporaryDirectory() as folder:
        replayed = list(replay_known_bugs(release, ensemble.write(folder)))
    seconds = time.process_time()
    for _, query, result in replayed:
        assert_shows_harm(ensemble, query, result)
    return [name for name, _, _ in replayed], seconds


def main(seed, count, *releases):
    """Check ``count`` ensembles, with the releases in turn."""
    random = Random(int(seed))
    cases = list(zip([draw_ensemble(random) for _ in range(int(count))], cycle(releases)))
    drawn, shown = Counter(ensemble.kind for ensemble, _ in cases), Counter()
    with ProcessPoolExecutor(2, max_tasks_per_child=1) as pool:
        outcomes = pool.map(check_ensemble, *zip(*cases, strict=True))
        for (ensemble, release), (names, seconds) in zip(cases, outcomes, strict=True):
            shown[ensemble.kind] += bool(names)
            print(f"{seconds:.1f} s, {release}, {ensemble}: {', '.join(names) or 'none'}", flush=True)  # noqa: T201
    for kind in sorted(drawn):
        print(f"{kind}: a counterexample for {shown[kind]} of {drawn[kind]}")  # noqa: T201


if __name__ == "__main__":
    main(*sys.argv[1:])
