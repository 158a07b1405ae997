"""The catalog against the stored outcomes of `bugs --jars`, and those outcomes against Apache's builds."""

import json
import shutil
import subprocess

import pytest

from tests.conformance.builds import outcomes
from tests.conformance.builds.outcomes import RELEASES, SCHEDULES, combine_variants, load_outcomes
from tests.real.jars import PINNED, require_build
from zabcheck.conformance.builds.result import Outcome
from zabcheck.conformance.builds.runner import run_schedule
from zabcheck.model.zookeeper.catalog.bugs import find_bug
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs, list_unmodeled_bugs

KEY = ("3.9.6", "ZOOKEEPER-4643", "epoch-before-log")


def test_every_schedule_is_decided_on_every_release():
    decided = {key for key, outcome in load_outcomes().items() if outcome is not Outcome.UNDECIDED}
    expected = {(release, *schedule) for release in RELEASES for schedule in SCHEDULES}
    assert decided == expected, "run `python -m tests.conformance.builds.outcomes --bug BUG`"


@pytest.mark.parametrize("release", RELEASES)
def test_bug_is_reproduced_exactly_where_the_catalog_lists_it(release):
    cataloged = {bug.name for bug in (*list_release_bugs(release), *list_unmodeled_bugs(release))}
    measured = combine_variants(load_outcomes())
    assert {bug: outcome for (each, bug), outcome in measured.items() if each == release} == {
        bug: Outcome.REPRODUCED if bug in cataloged else Outcome.NOT_REPRODUCED for bug, _ in SCHEDULES
    }


def test_a_bug_without_an_issue_names_the_releases_on_which_it_was_measured():
    for (release, name), outcome in combine_variants(load_outcomes()).items():
        bug = find_bug(name)
        assert bug.url or (release in bug.reproduced_on) == (outcome is Outcome.REPRODUCED), (release, name)


@pytest.mark.long_except("3.8.6-trunc-after-snap")
@pytest.mark.servers
@pytest.mark.parametrize("bug", ["unapplied-diff", "trunc-after-snap"])
@pytest.mark.parametrize("release", PINNED)
def test_stored_outcome_is_measured_again(release, bug, tmp_path):
    (schedule,) = (schedule for schedule in SCHEDULES.values() if schedule.bug == bug)
    result = run_schedule(schedule, require_build(release), tmp_path)
    assert result.outcome is load_outcomes()[release, bug, schedule.variant], result


@pytest.fixture
def measure(tmp_path, monkeypatch):
    """Run the command on a copy of the data, with the given output in place of that of `bugs --jars`."""
    monkeypatch.setattr(outcomes, "FILE", tmp_path / shutil.copy(outcomes.FILE, tmp_path))
    monkeypatch.setattr(outcomes, "CACHE", tmp_path)
    (tmp_path / KEY[0]).mkdir()

    def run(output):
        monkeypatch.setattr(subprocess, "run", lambda *_, **__: subprocess.CompletedProcess((), 1, output))
        return outcomes.main(["--release", KEY[0], "--bug", KEY[1]])

    return run


def format_report(outcome, *, is_interrupted=False):
    bug = {"name": KEY[1], "outcome": outcome, "variants": [{"variant": KEY[2], "outcome": outcome}]}
    return json.dumps({"release": KEY[0], "is_interrupted": is_interrupted, "bugs": [bug]})


@pytest.mark.parametrize("outcome", Outcome)
def test_command_replaces_only_what_it_measured(measure, outcome):
    before = load_outcomes()
    assert bool(measure(format_report(outcome))) == (outcome is Outcome.UNDECIDED)
    assert load_outcomes() == before | {KEY: outcome}


@pytest.mark.parametrize(
    "output", ["", format_report(Outcome.UNDECIDED, is_interrupted=True)], ids=["failed", "interrupted"]
)
def test_unfinished_run_changes_nothing(measure, output):
    before = load_outcomes()
    assert measure(output)
    assert load_outcomes() == before
