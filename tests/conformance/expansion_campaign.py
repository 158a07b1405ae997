"""Expands random coarse runs, checks each result without the expansion's own comparison, and can replay it.

python -m tests.conformance.expansion_campaign FIRST_SEED COUNT [JARS...]

The steps of `--grain coarse` and `--discovery coarse` can always be split. For `--storage coarse`, `--election
abstract`, and reconfigurations under `--election fine`, the expansion must search for a matching run, and there may be
none. For example, coarse storage lets TRUNC remove any transaction, but a real server cannot remove one from a
snapshot.

In the held-out run `109001000 70`, all 70 traces could be expanded.
"""

# ruff: noqa: T201 - a script prints its result

from __future__ import annotations

import sys
import tempfile
import time
from collections import Counter
from functools import cache
from pathlib import Path
from random import Random

from tests.real.jars import draw_release
from zabcheck.checker.counterexample.builder import replay_path
from zabcheck.checker.errors import UsageError
from zabcheck.checker.evaluation.evaluator import Evaluator
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.conformance.apache.random_runs import generate_run
from zabcheck.conformance.apache.replay import replay_on_apache
from zabcheck.conformance.expansion import expand_run
from zabcheck.conformance.replayable_steps import is_replayable
from zabcheck.implementation.local.apache import detect_release
from zabcheck.model.zookeeper.presets.failover import FailoverScope, model
from zabcheck.model.zookeeper.state.server import Phase

STEPS = 60
FAULTS = {"crashes": 2, "transactions": 2, "epochs": 5, "rounds": 4}
COARSE_ELECTION = {**FAULTS, "election": "coarse"}
# Bounds of `failover`, used in rotation by seed.
SCOPES = {
    "failover": {},
    "two crashes, a partition": {**FAULTS, "partitions": 1},
    "coarse threads only": {**FAULTS, "storage": "fine", "timeouts": 1},
    "coarse storage only": {**COARSE_ELECTION, "grain": "fine", "start": "cold"},
    "coarse discovery": {**COARSE_ELECTION, "discovery": "coarse", "partitions": 1, "observers": 1},
    "reconfiguration": {**COARSE_ELECTION, "discovery": "coarse", "reconfigurations": 1, "start": "cold"},
    "abstract election": {**FAULTS, "election": "abstract"},
}


@cache
def get_evaluator(release, **bounds):
    scope = FailoverScope(release=release, **bounds)
    return Evaluator(model, scope, build_selection(model, scope, ("P1s",)))


def describe_servers(evaluator, state):
    """Return the epochs and histories of the servers, with None for a learner that is synchronizing."""
    return [
        None
        if me.is_learner and me.phase is Phase.SYNCHRONIZATION
        else (me.accepted_epoch, me.current_epoch, me.disk.log, me.tree.log)
        for me in evaluator.load_proxy(state).servers.values()
    ]


def check_expansion(coarse, fine):
    """Assert that ``fine`` is a run of the fine model, with the faults, writes and states of ``coarse``."""
    scope = fine.evaluator.scope
    assert (scope.grain, scope.discovery, scope.storage) == ("fine", "fine", "fine")
    assert scope.election != "abstract"
    names = [prop.name for prop in coarse.evaluator.selection.checked]
    evaluator = Evaluator(
        coarse.evaluator.model, scope, build_selection(coarse.evaluator.model, scope, names)
    )
    assert fine.states[0] in evaluator.initial
    assert replay_path(evaluator, fine.states[0], fine.path) == list(fine.states)
    assert all(
        is_replayable(evaluator, state, step) for state, step in zip(fine.states, fine.path, strict=False)
    )

    def list_inputs(path):
        names = {"leader_process_request", *(name for name, t in model.transitions.items() if t.fault)}
        return [str(step.instance) for step in path if step.instance.name in names]

    assert list_inputs(fine.path) == list_inputs(coarse.path)
    is_exact = (coarse.evaluator.scope.storage, coarse.evaluator.scope.election) == ("fine", scope.election)
    for position, expected in enumerate(coarse.states):
        actual = fine.states[sum(origin < position for origin in fine.origins)]
        assert describe_servers(evaluator, actual) == describe_servers(coarse.evaluator, expected)
        assert actual == expected or not is_exact


def main(first_seed, count, *builds):
    counts = Counter()
    for seed in range(first_seed, first_seed + count):
        name, bounds = list(SCOPES.items())[seed % len(SCOPES)]
        jars = builds and draw_release(builds, seed)
        release = detect_release(jars) if jars else ("3.8.0", "3.9.5", "fixed")[seed % 3]
        run = generate_run(get_evaluator(release, **bounds), Random(seed), STEPS)
        counts[name, "runs"] += 1
        started = time.process_time()
        try:
            fine = expand_run(run.evaluator, run.path, run.states)
        except UsageError as error:
            print(
                f"seed {seed}, {name}, {release}, {time.process_time() - started:.1f} s: {error}", flush=True
            )
            continue
        check_expansion(run, fine)
        counts[name, "expanded"] += 1
        if jars:
            with tempfile.TemporaryDirectory() as folder:
                result = replay_on_apache(run.evaluator, run.path, run.states, Path(folder), jars)
            counts[name, "replayed"] += result.agrees
            print(f"seed {seed}, {name}, {release}: {result.difference or 'replayed'}", flush=True)
    for name in SCOPES:
        keys = ("runs", "expanded", "replayed") if builds else ("runs", "expanded")
        print(f"{name}: {', '.join(f'{counts[name, key]} {key}' for key in keys)}")


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), *map(Path, sys.argv[3:]))
