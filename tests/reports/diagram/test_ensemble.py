"""The ensemble picture shows the model's state after every step."""

from functools import cache
from random import Random
from xml.etree import ElementTree as ET

import pytest

from tests.reports.ensemble_oracle import assert_picture_shows, find_all, read_picture
from zabcheck.checker import Options, check, play
from zabcheck.checker.counterexample.builder import build_trace
from zabcheck.checker.stepping.stepper import Stepper
from zabcheck.cli.main import main
from zabcheck.model import models
from zabcheck.model.zookeeper.scenarios import SCENARIOS
from zabcheck.reports.diagram.ensemble_svg import EnsemblePicture

pytestmark = pytest.mark.slow

FAULTS = {"transactions": 6, "crashes": 3, "partitions": 2, "epochs": 9, "rounds": 9}
SCOPES = {
    "failover": ("failover", FAULTS),
    "five servers": ("failover", FAULTS | {"servers": 5}),
    "threads": ("zookeeper", FAULTS | {"start": "serving", "timeouts": 2}),
    "snapshots": ("zookeeper", FAULTS | {"start": "serving", "storage": "fine", "window": 1, "history": 7}),
    "an observer": ("failover", FAULTS | {"observers": 1}),
    "reconfiguration": ("zookeeper", FAULTS | {"start": "serving", "reconfigurations": 1}),
    "fle": ("fle", {"crashes": 1, "partitions": 1}),
    "zab": ("zab", {"transactions": 3, "timeouts": 3, "restarts": 2, "epochs": 5}),
}
WALK_STEPS = 120


def walk(stepper, seed):
    """Return the states and steps of a random run in which faults are rare."""
    random, spec = Random(seed), stepper.model.ensemble_spec
    states, path = [random.choice(stepper.initial)], []
    while len(path) < WALK_STEPS and (successors := stepper.list_successors(states[-1])):
        names = [each.step.instance.name for each in successors]
        is_rare = [
            stepper.model.transitions[name].fault or name in (*spec.actions, *spec.timeouts) for name in names
        ]
        (successor,) = random.choices(successors, [0.08 if rare else 1 for rare in is_rare])
        states.append(successor.state)
        path.append(successor.step)
    return states, path


def render_all(views):
    return list(map(EnsemblePicture(views).render, views))


@pytest.mark.long_except(
    "failover-2", "threads-1", "threads-2", "fle-0", "fle-1", "fle-2", "zab-0", "zab-1", "zab-2"
)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("scope", SCOPES)
def test_picture_matches_the_state_after_every_step(scope, seed):
    name, options = SCOPES[scope]
    model = models()[name]
    stepper = Stepper(model, model.scope(**options))
    states, path = walk(stepper, seed)
    pictures = render_all(build_trace(stepper.evaluator, states, path).views)
    assert len(pictures) > 10
    before = None
    for svg, state, step in zip(pictures, states, (None, *path), strict=True):
        shown = assert_picture_shows(svg, stepper.evaluator, state)
        for prop in ("CommittedSurvives", "UncommittedDiscarded"):
            holds = name != "fle" and stepper.get_status(state, prop).holds
            assert shown["guarantees"][prop] == (
                "not checked" if name == "fle" else "not violated" if holds else "violated"
            )
        if before:
            assert_removals_are_marked(
                before, shown, is_action=step.instance.name in model.ensemble_spec.actions
            )
        before = shown


def assert_removals_are_marked(before, after, *, is_action):
    for name, server in after["servers"].items():
        old, new = before["servers"][name]["log"], server["log"]
        marks = {"on disk": "truncated", "memory": "dropped"}
        elided = max(old.count(None), new.count(None))
        present = {entry[0] for entry in new if entry}
        gone = {(entry[0], marks[entry[1]]) for entry in old[elided:] if entry[0] not in present}
        earlier = {
            entry
            for entry in before["removed"][name]
            if entry[0] not in present and (not is_action or entry[0] in before["removed commits"][name])
        }
        assert after["removed"][name] == gone | earlier


@pytest.mark.parametrize(
    ("variant", "guarantee"),
    [("acknowledged-before-logged", "CommittedSurvives"), ("no-trunc", "UncommittedDiscarded")],
)
def test_a_guarantee_is_violated_in_the_last_picture_of_its_counterexample_only(variant, guarantee):
    model = models()["failover"]
    scope = model.scope(election="coarse", discovery="coarse")
    result = check(model, model.varied(scope, (variant,)), Options((guarantee,), liveness=False))
    pictures = render_all(result.counterexample.views)
    verdicts = [read_picture(svg)["guarantees"][guarantee] for svg in pictures]
    assert verdicts == ["not violated"] * (len(verdicts) - 1) + ["violated"]
    assert not any("holds" in svg for svg in pictures)


@cache
def read_walkthrough(name):
    return list(map(read_picture, render_all(play(models()["zookeeper"], SCENARIOS[name]).views)))


def test_a_crash_shows_the_messages_that_it_loses():
    shown = read_walkthrough("leader-dies-after-c2")
    crash = next(index for index, each in enumerate(shown) if each["servers"]["3"]["role"] == "DOWN")
    assert sorted(shown[crash]["lost"]) == sorted(shown[crash - 1]["messages"])
    assert {"COMMIT 1.1", "COMMIT 1.2", "PROPOSAL 1.3"} <= {message[-1] for message in shown[crash]["lost"]}
    assert [index for index, each in enumerate(shown) if each["lost"]] == [crash]


def test_c2_ends_with_two_commits_everywhere_and_the_third_proposal_truncated():
    last = read_walkthrough("leader-dies-after-c2")[-1]
    for server in last["servers"].values():
        assert server["log"] == [("1.1", "on disk", True, True), ("1.2", "on disk", True, True)]
    assert last["removed"] == {"1": set(), "2": set(), "3": {("1.3", "truncated")}}


def test_a_long_log_keeps_the_entries_in_which_servers_differ():
    logs = [server["log"] for server in read_walkthrough("runtime-election")[0]["servers"].values()]
    assert [(len(log), log[-1][0]) for log in logs] == [(123, "1.123"), (123, "1.123"), (122, "1.122")]
    assert all(sum(entry is not None for entry in log) <= 4 for log in logs)


@pytest.mark.parametrize("suffix", [".svg", ".ensemble.svg"])
def test_a_walkthrough_exports_one_picture_per_caption(suffix, tmp_path):
    file = tmp_path / f"c2{suffix}"
    assert main(["demo", "leader-dies-after-c2", "--quiet", "--export", str(file)]) == 0
    root, acts = ET.parse(file).getroot(), SCENARIOS["leader-dies-after-c2"].acts  # noqa: S314
    assert " ".join(line.text for line in find_all(root, "caption")) == " ".join(act.remark for act in acts)
    assert len(find_all(root, "server")) == 3 * len(acts)


def test_a_counterexample_exports_its_faults_and_its_end(tmp_path):
    file = tmp_path / "run.ensemble.svg"
    query = "check failover --election coarse --discovery coarse --variant no-trunc --property UncommittedDiscarded"
    assert main([*query.split(), "--quiet", "--export", str(file)]) == 1
    root = ET.parse(file).getroot()  # noqa: S314
    captions = [line.text for line in find_all(root, "caption")]
    assert captions[0] == "Initial state."
    assert any("crashes" in caption for caption in captions)
    assert "UncommittedDiscarded is violated" in find_all(root, "violated")[0].text


@pytest.mark.parametrize("name", SCENARIOS)
def test_no_walkthrough_shows_an_uncommitted_proposal_to_clients(name):
    servers = (server for shown in read_walkthrough(name) for server in shown["servers"].values())
    marks = {entry[2:] for server in servers for entry in server["log"] if entry}
    assert (False, True) not in marks
    assert (True, True) in marks or name == "startup-election"
