"""Replaying a counterexample after the model changed. The oracle is a new run of the original command."""

import json

import pytest

SOURCE = """
@model.initial
def initial(scope):
    return State(scope, n=0)

@model.transition(over=lambda scope: (1, 2))
def add(s, amount):
    require(s.n + amount <= 4)
    s.n += amount

model.final(lambda s: True)

@model.invariant()
def not_four(s):
    return s.n != 4

@model.invariant()
def other(s):
    return s.n != 99

@model.goal()
def unreachable(s):
    return s.n == 50
"""
FIX = {"<= 4": "<= 3"}
BLOCK = {"<= 4": "<= 4 and amount == 1"}
VERDICTS = {0: "holds", 1: "violated", 3: "incomplete"}


@pytest.fixture
def record(zabcheck, model_file, tmp_path):
    """Store a counterexample, then edit the model. Returns the paths of the result and of the edited model."""

    def run(edits, command="check", *options, source=SOURCE):
        stored = tmp_path / "run.json"
        assert zabcheck(command, model_file(source), *options, "--json", stored).status == 1
        for old, new in edits.items():
            assert old in source
            source = source.replace(old, new)
        return stored, model_file(source, "edited.py")

    return run


ADD_OPT_IN = {"@model.goal": 'model.invariant(name="never", opt_in=True)(lambda s: False)\n@model.goal'}
CASES = {
    "fixed": (FIX, "check", "", 0),
    "only this schedule is blocked": (BLOCK, "check", "", 1),
    "the trace ends without a violation": ({"!= 4": "!= 3"}, "check", "", 1),
    "the violation moved into the trace": ({"!= 4": "!= 2"}, "check", "", 1),
    "the property was relaxed": ({"!= 4": "!= 5"}, "check", "", 0),
    "another unsafe initial state": ({"n=0": "n=1"}, "check", "", 1),
    "a safe initial state": ({"n=0": "n=5", "<= 4": "<= 6"}, "check", "", 0),
    "the fix breaks another property": (FIX | {"99": "3"}, "check", "", 1),
    "the fix breaks a renamed property": (FIX | {"99": "3", "other": "renamed"}, "check", "", 1),
    "the fix breaks a property outside the query": (FIX | {"99": "3"}, "check --property not_four", "", 0),
    "an opt-in property was added": (FIX | ADD_OPT_IN, "check", "", 0),
    "depth limit": (BLOCK, "check", "--max-depth 2", 3),
    "state limit": (FIX, "check", "--max-states 1 --no-cache", 3),
    "exact store": (FIX, "check --store exact", "", 0),
    "simulation of a broken model": ({"!= 4": "!= 3"}, "simulate --seed 7 --walks 20", "", 1),
    "simulation of a fixed model": (FIX, "simulate --seed 7 --walks 20", "", 3),
}


@pytest.mark.slow
@pytest.mark.parametrize(("edits", "query", "limits", "status"), CASES.values(), ids=CASES)
def test_replay_agrees_with_the_original_command(zabcheck, record, tmp_path, edits, query, limits, status):
    command, *options = query.split()
    stored, model = record(edits, command, *options)
    oracle = zabcheck(command, model, *options, *limits.split(), "--json", "-")
    report = tmp_path / "replay.json"
    for detail in ((), ("--verbose",), ("--quiet",)):
        outcome = zabcheck("replay", stored, "--model", model, *limits.split(), "--json", report, *detail)
        assert outcome.status == oracle.status == status
        assert outcome.out.startswith(f"{VERDICTS[status]}: ")
    actual, expected = json.loads(report.read_bytes()), json.loads(oracle.out)
    assert actual["verdict"] == VERDICTS[status]
    assert actual["counterexample"] == expected["counterexample"]
    for key in ("verdict", "properties", "generated_states", "store"):
        assert actual["search"][key] == expected[key]


def test_a_trace_that_still_violates_needs_no_search(zabcheck, record):
    stored, model = record({})
    outcome = zabcheck("replay", stored, "--model", model, "--max-depth", 1, "--json", "-")
    assert (outcome.status, json.loads(outcome.out)["search"]) == (1, None)


@pytest.mark.slow
def test_a_shallower_violation_does_not_hide_the_stored_one(zabcheck, record):
    stored, model = record(BLOCK | {"99": "1"})
    outcome = zabcheck("replay", stored, "--model", model, "--max-seconds", 600, "--json", "-")
    assert (outcome.status, json.loads(outcome.out)["counterexample"]["property"]) == (1, "not_four")


@pytest.mark.slow
@pytest.mark.parametrize(("options", "status"), [((), 1), (("--no-liveness",), 0)])
def test_liveness_is_checked_if_the_query_checked_it(zabcheck, record, options, status):
    source = SOURCE.replace("model.goal", "model.eventually")
    stored, model = record(FIX, "check", *options, source=source)
    assert zabcheck("check", model, *options).status == status
    assert zabcheck("replay", stored, "--model", model).status == status


@pytest.mark.slow
@pytest.mark.parametrize(
    "step",
    [{"transition": "addd"}, {"arguments": {"by": "2"}}, {"arguments": {}}, {"arguments": {"amount": "7"}}],
    ids=["transition", "parameter name", "missing argument", "argument value"],
)
@pytest.mark.parametrize("edits", [{}, BLOCK], ids=["enabled", "after a blocked step"])
def test_an_unknown_step_is_inconclusive(zabcheck, record, golden, edits, step):
    stored, model = record(edits)
    document = json.loads(stored.read_bytes())
    document["counterexample"]["steps"][1] |= step
    stored.write_text(json.dumps(document), encoding="utf-8")
    outcome = zabcheck("replay", stored, "--model", model, "--json", "-")
    result = json.loads(outcome.out)
    assert (outcome.status, result["search"]) == (3, None)
    assert result["recorded"]["steps"][1].items() >= step.items()
    golden(result["reason"])
