"""The stored suites on the model: their traces are current, have agreed with servers, and leave no branch open."""

import json
import tomllib
from functools import cache

import pytest

from tests.conformance.suite.agreement import compute_digest, load_digests
from tests.conformance.suite.branches import list_branches, trace_branches
from tests.conformance.suite.generate import SCRIPTS, generate_traces
from tests.conformance.suite.power import expose_bugs, expose_inversions
from tests.conformance.suite.reasons import REASONS, list_excluded, list_unreplayable, list_without_witness
from tests.conformance.suite.search import search
from tests.conformance.suite.stored import SUITES, TRACE_DIR, list_traces, load_run
from tests.golden import ROOT
from tests.model.zookeeper.test_untaken_branches import LIST
from zabcheck.conformance.apache.deviations import find_deviation

pytestmark = pytest.mark.slow
each_suite = pytest.mark.parametrize("releases", SUITES[::-1], ids=lambda releases: releases[-1])


@cache
def load_suite(release):
    return {name: load_run(file, release) for name, file in list_traces(release).items()}


@cache
def list_taken(release):
    return {branch for run in load_suite(release).values() for step in trace_branches(run) for branch in step}


def test_stored_traces_are_up_to_date(generated, rewrite):
    traces = {path: text for name in SCRIPTS for path, text in generate_traces(name).items()}
    for path, text in traces.items():
        generated(path, text)
    for stale in set(TRACE_DIR.glob("*.json")) - traces.keys():
        assert rewrite, f"{stale.name} has no script: run `make rewrite`"
        stale.unlink()


@each_suite
@pytest.mark.long_except("3.9.2")
def test_each_branch_has_a_trace_or_a_reason(releases):
    release, branches = releases[-1], list_branches()
    taken = list_taken(release)
    listed = [*list_excluded(release), *list_unreplayable(release), *list_without_witness(release)]
    changes = {
        "write a script, or add with a reason": [name for name in branches if name not in {*taken, *listed}],
        "remove, as taken": [name for name in listed if name in taken],
        "remove, as gone": [name for name in listed if name not in branches],
    }
    lines = [
        f"In reasons.toml, for {release}, {change}:" + "".join(f"\n    {json.dumps(name)}," for name in names)
        for change, names in changes.items()
        if names
    ]
    if lines:
        pytest.fail("\n".join(lines), pytrace=False)


@each_suite
def test_each_trace_has_agreed_with_each_release(releases):
    recorded = load_digests()
    digests = {name: compute_digest(run) for name, run in load_suite(releases[-1]).items()}
    outdated = [
        (release, name)
        for release in releases
        for name in digests
        if recorded.get((release, name)) != digests[name]
    ]
    assert digests
    assert not outdated, "run `make test-conformance ARGS=--outdated`"


@each_suite
def test_no_trace_enters_a_known_deviation(releases):
    assert {
        name: found for name, run in load_suite(releases[-1]).items() if (found := find_deviation(run))
    } == {}


@pytest.mark.long_except("3.10.0")
@each_suite
def test_the_manual_has_the_scores(releases):
    release = releases[-1]
    runs, exposed_by = load_suite(release), expose_inversions(load_suite(release))
    exposed = sum(map(bool, exposed_by.values()))
    possible = len(set(list_branches()) - set(list_excluded(release)))
    cells = (
        ", ".join(releases),
        len(runs),
        f"{len(list_taken(release))} of {possible}",
        f"{exposed} of {len(exposed_by)}",
    )
    assert f"| {' | '.join(map(str, cells))} |" in (ROOT / "docs/accuracy.md").read_text(encoding="utf-8")
    assert exposed >= 0.83 * len(exposed_by)


def test_the_suite_exposes_the_bugs_of_other_releases():
    exposed_by = expose_bugs(load_suite("3.9.6"), "3.9.6")
    missed = {name for name, trace in exposed_by.items() if not trace}
    assert missed == {"ZOOKEEPER-1277", "ZOOKEEPER-1653"}
    assert f"{len(exposed_by) - len(missed)} of the {len(exposed_by)} modeled bugs" in " ".join(
        (ROOT / "docs/accuracy.md").read_text(encoding="utf-8").split()
    )


def test_no_trace_tells_3_8_7_from_3_9_2():
    one, other = (
        {name: compute_digest(run) for name, run in load_suite(each).items()} for each in ("3.8.7", "3.9.2")
    )
    assert one == other


def test_branches_have_the_names_that_coverage_gives():
    groups = tomllib.loads(LIST.read_text(encoding="utf-8"))["group"]
    names = {name for group in groups for name in group["branches"] if not name.startswith("storage.py")}
    assert names <= set(list_branches())


@pytest.mark.parametrize(("release", "has_witness"), [("3.8.7", True), ("3.9.6", False)])
def test_the_search_finds_a_witness_only_in_a_release_that_has_one(release, has_witness):
    branch = "learner.py on_commit: if me.not_logged.is_empty -> true"
    scope = {"release": release, "crashes": 0, "discovery": "coarse", "grain": "coarse"}
    result = search({branch}, scope, REASONS["search"]["states"])
    assert result.verdict == ("violated" if has_witness else "holds")


@pytest.mark.parametrize("release", ["3.8.4", "3.9.2"])
def test_a_leader_serves_without_the_write_that_followed_a_trunc(release):
    run = load_run(list_traces(release)["gap-after-trunc"], release)
    state = run.evaluator.load_proxy(run.states[-1])
    assert state.serves(2)
    assert [str(txn.zxid) for txn in state.ghosts.committed.value - {*state.servers[2].tree.log}] == ["2.1"]
