"""The controls of the ensemble picture, and running until the servers are idle."""

import re
from random import Random

import pytest

from tests.explorer.conftest import call_api, serve
from tests.model import two_phase_commit
from zabcheck.checker import UsageError
from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.cli.checking.explore import load_endpoints
from zabcheck.model import models

SCOPES = {
    "failover": ("failover", {}),
    "five servers": ("failover", {"servers": 5}),
    "zookeeper": ("zookeeper", {"release": "fixed"}),
    "zab": ("zab", {}),
}


def make_explorer(name, options, variants=()):
    model = models()[name]
    options = {**model.ensemble_spec.get_explorer_options(model.scope(**options)), **options}
    return Explorer(model, model.scope(**options), variants=variants)


def click(explorer, path, label, *servers):
    controls = explorer.describe_state(0, path).controls
    return [
        *path,
        next(each.step for each in controls if each.label == label and servers in ((), each.servers)),
    ]


def run(explorer, path):
    return [*path, *explorer.run_until_idle(0, path)]


@pytest.mark.slow
@pytest.mark.long_cases(
    "five servers-0", "five servers-1", "five servers-2", "five servers-3", "five servers-4", "five servers-5"
)
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("scope", SCOPES)
def test_every_click_is_a_step_and_a_repaired_ensemble_recovers(scope, seed):
    explorer, random = make_explorer(*SCOPES[scope]), Random(seed)
    path = run(explorer, [])
    for _ in range(25):
        state = explorer.describe_state(0, path)
        assert {control.step for control in state.controls} <= {step.name for step in state.enabled}
        # Each enabled step that receives a message is offered on that message.
        receiving = {
            step.name
            for step in state.enabled
            if "_process_" in f"_{step.name}" and "request" not in step.name
        }
        assert {control.step for control in state.controls if not control.label} == receiving
        path.append(random.choice(state.controls).step)
    for label in ("heal", "restart") if scope != "zab" else ():
        while any(control.label == label for control in explorer.describe_state(0, path).controls):
            path = click(explorer, path, label)
    if scope == "zab":
        # The oracle may have named several leaders, and in this model only a fault ends a leadership.
        for server in explorer.describe_state(0, path).view.servers:
            path = click(explorer, path, "restart", server.name)
    path = run(explorer, click(explorer, run(explorer, path), "write"))
    view = explorer.describe_state(0, path).view
    assert sorted(server.role for server in view.servers) == ["FOLLOWING"] * (len(view.servers) - 1) + [
        "LEADING"
    ]
    assert {tuple(entry.zxid for entry in server.log if entry.is_delivered) for server in view.servers} == {
        view.committed
    }
    assert (view.messages, explorer.run_until_idle(0, path)) == ((), ())


@pytest.mark.slow
@pytest.mark.parametrize("name", ["zookeeper", "fle"])
def test_of_equal_servers_the_highest_id_is_elected(name):
    explorer = make_explorer(name, {})
    servers = explorer.describe_state(0, run(explorer, [])).view.servers
    assert [server.role for server in servers] == ["FOLLOWING", "FOLLOWING", "LEADING"]


def test_a_mistyped_walkthrough_gets_a_suggestion():
    with pytest.raises(UsageError) as raised:
        load_endpoints(["orphan-discard"])
    assert raised.value.hint == "did you mean 'orphan-discarded'?"


@pytest.mark.slow
def test_a_minority_becomes_idle_without_a_leader():
    explorer = make_explorer("failover", {"servers": 5})
    path = []
    for sid in "123":
        path = click(explorer, path, "crash", sid)
    path = run(explorer, path)
    assert [server.role for server in explorer.describe_state(0, path).view.servers[3:]] == ["LOOKING"] * 2
    assert len(path) < 30
    assert explorer.run_until_idle(0, path) == ()


@pytest.mark.slow
def test_an_isolated_leader_is_replaced():
    explorer = make_explorer("failover", {})
    path = run(explorer, click(explorer, click(explorer, [], "partition", "1", "2"), "partition", "1", "3"))
    roles = [server.role for server in explorer.describe_state(0, path).view.servers]
    assert roles == ["LOOKING", "FOLLOWING", "LEADING"]


@pytest.mark.slow
@pytest.mark.parametrize("servers", [3, 5])
def test_explore_opens_where_a_follower_one_write_behind_receives_diff(servers):
    with serve(load_endpoints(["failover", "--servers", str(servers)])[0]) as server:
        root = call_api(server, "about")[1]["start"]["root"]
        path = [
            f"leader_process_request({servers})",
            f"learner_process_proposal(1, {servers})",
            f"crash({servers})",
        ]
        steps = call_api(server, "idle", root=root, path=path)[1]["steps"]
    syncs = [step for step in steps if re.match("learner_process_(diff|trunc|snap)", step)]
    assert sorted(syncs) == [f"learner_process_diff({sid}, 1)" for sid in range(2, servers)]


@pytest.mark.slow
def test_a_run_stops_at_the_first_violation():
    explorer = make_explorer("failover", {}, ("acknowledged-before-logged",))
    path = run(explorer, click(explorer, [], "write"))
    violated = [
        any(each.violated for each in explorer.describe_state(0, steps).statuses)
        for steps in (path[:-1], path)
    ]
    assert violated == [False, True]


def test_a_model_without_a_picture_cannot_run_until_idle():
    with pytest.raises(UsageError, match="by themselves"):
        Explorer(two_phase_commit.model, two_phase_commit.model.scope()).run_until_idle(0, [])


@pytest.mark.slow
@pytest.mark.parametrize(("arguments", "has_button"), [([], True), (["--partitions", "0"], False)])
def test_the_explorer_raises_only_the_bounds_that_the_user_did_not_set(arguments, has_button):
    endpoints, _ = load_endpoints(["failover", *arguments])
    picture = endpoints.dispatch("place", {"root": 0, "path": []})["ensemble"]
    assert ('data-step="partition(1, 2)"' in picture) == has_button


@pytest.mark.slow
def test_a_search_continues_beyond_the_default_bounds():
    endpoints, _ = load_endpoints(["zab", "--servers", "2"])
    path = ["restart(s1)"]  # the default bounds allow no restart
    steps = endpoints.dispatch("seek", {"root": 0, "path": path, "property": "LeaderInBroadcast"})["steps"]
    assert steps[0].startswith("update_leader")
