"""The stored traces, and the suites that they form."""

import json
from pathlib import Path

from zabcheck.checker.counterexample.replay import replay_steps
from zabcheck.cli.checking.conform import make_evaluator
from zabcheck.conformance.apache.random_runs import ModelRun
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES
from zabcheck.model.zookeeper.catalog.versions import TESTED_RELEASES
from zabcheck.reports.result_reader import read_result

TRACE_DIR = Path(__file__).with_name("traces")


def _group_releases():
    groups = {}
    for release in TESTED_RELEASES:
        groups.setdefault(RELEASE_SWITCHES[release], []).append(release)
    return [tuple(releases) for releases in groups.values()]


# The releases that have the same switches share a suite, which is named after the last of them.
SUITES = _group_releases()


def applies_to(entry, release):
    """Return whether a script or a group of reasons is for the suite of a release; by default, it is for all."""
    return any(
        RELEASE_SWITCHES[other] == RELEASE_SWITCHES[release] for other in entry.get("suites", [release])
    )


def list_traces(release):
    """Return the files of a release's suite, by the name of their script."""
    files = sorted(TRACE_DIR.glob("*.json"))
    return {
        file.name.partition(".")[0]: file
        for file in files
        if release in json.loads(file.read_bytes())["releases"]
    }


def load_run(file, release):
    """Run a stored trace on the model of a release, until it is idle, as `replay --release` does."""
    (stored,) = read_result(file).differences
    evaluator = make_evaluator(stored.scope | {"release": release}, lambda: None)
    path, states, _, reason = replay_steps(evaluator, stored.trace.to_trace())
    assert not reason, f"{file.name} on {release}: {reason}; run `make rewrite`"
    return ModelRun(evaluator, tuple(path), tuple(states)).run_until_idle()
