"""Keys that may have two meanings. The oracles try every permutation of the lines, and every omitted argument."""

from __future__ import annotations

import json
from collections import Counter
from itertools import combinations, permutations, product
from pathlib import Path
from random import Random

import pytest

import zabcheck
from zabcheck.cli.main import main
from zabcheck.model_loader import load_model
from zabcheck.testing.recording_fixture import RecordingFixture
from zabcheck.traces.step_matching import log_validation

REGISTER = """
from dataclasses import dataclass
from zabcheck.checker import Model, require

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class State:
    value: object = {values}[0]

model = Model("register", "a register whose last value must not be written", Scope)
model.initial(lambda scope: State())
model.invariant(name="allowed")(lambda s: s.value != {values}[3])
domain = lambda scope: [(server, value) for server in (1, 2) for value in {values}]

@model.transition(over=domain)
def put(s, server, {name}):
    s.value = {name}

@model.transition(over=domain)
def get(s, server, {name}):
    require(s.value == {name})

@model.transition(over=lambda scope: {values})
def expect(s, {name}):
    require(s.value == {name})
"""
NUMBERS, WORDS = (0, 1, 2, 3), ("none", "commit", "abort", "crash")


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save_model(name="value", values=NUMBERS):
    path = Path(f"{name}_{values[0]}.py")
    path.write_text(REGISTER.format(name=name, values=values))
    return str(path)


def save(name, *lines):
    Path(name).write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return name


def step(action, value, **keys):
    return {"action": action, "args": {"value": value}, **keys}


def is_legal(steps, values=NUMBERS):
    current = values[0]
    for action, value in steps:
        current = value if action == "put" else current
        if value != current or current not in values[:3]:
            return False
    return True


def generate_steps(random, values=NUMBERS):
    """Return writes, and reads of which some are stale."""
    steps, written = [], [values[0]]
    for number in range(random.randrange(2, 6)):
        if number == 0 or random.random() < 0.35:
            written += random.choices(values, (1, 6, 6, 1))
            steps.append(("put", written[-1]))
        else:
            steps.append(("get", random.choice(written[-2:] + written[-1:])))
    return steps


def compare_arguments(seed, name, values, model):
    random = Random(seed)
    lines, strict, lenient = [], [], []
    for action, argument in generate_steps(random, values):
        form = random.choice(("in args", "top level", "beside args", "absent"))
        is_foreign = form != "in args" and name != "value" and random.random() < 0.15
        value = "handled a request" if is_foreign else argument
        lines.append(
            {"action": action}
            | {
                "in args": {"args": {name: value}, name: "the logger's own"},
                "top level": {name: value},
                "beside args": {"args": {"server": 1}, name: value},
                "absent": {},
            }[form]
        )
        is_read = form in ("in args", "top level") or (
            form == "beside args" and value in values and name != "time"
        )
        is_certain = form == "in args" or (
            form == "top level" and name in ("value", "source") and value in NUMBERS
        )
        strict.append([(action, v) for v in ([value] if is_read else values)])
        lenient.append([(action, v) for v in ([value] if is_certain else values)])
    passes = [any(is_legal(steps, values) for steps in product(*each)) for each in (strict, lenient)]
    expected = "conforms" if passes[0] else "inconclusive" if passes[1] else "violates"
    outcome = zabcheck.validate(save("t.jsonl", *lines), model=model, logged="all")
    assert outcome.verdict == expected, seed
    assert (outcome.violates("Refinement") or outcome.violates("allowed")) == (expected == "violates"), seed
    assert outcome.holds("Refinement") <= (expected != "inconclusive"), seed
    assert (f"'{name}'" in outcome.reason and "'args'" in outcome.reason) == (expected == "inconclusive"), (
        seed
    )
    return expected


ARGUMENT_KEYS = [
    ("value", NUMBERS),
    ("source", NUMBERS),
    ("pid", NUMBERS),
    ("time", NUMBERS),
    ("message", WORDS),
]


@pytest.mark.parametrize(("name", "values"), ARGUMENT_KEYS)
def test_top_level_arguments_agree_with_brute_force(name, values):
    model = load_model(save_model(name, values))
    assert len({compare_arguments(seed, name, values, model) for seed in range(60)}) == 3


@pytest.mark.parametrize(
    "name", ["msg", "message", "level", "logger", "name", "thread", "caller", "ts", "source"]
)
def test_a_key_that_loggers_write_is_an_argument(name):
    def validate(read):
        lines = {"action": "put", name: "abort"}, {"action": "get", name: read}
        return zabcheck.validate(save("t.jsonl", *lines), model=save_model(name, WORDS)).verdict

    assert list(map(validate, ("abort", "commit", "served"))) == ["conforms", "inconclusive", "inconclusive"]


def test_a_violation_is_reported_where_no_logger_key_causes_it():
    lines = [
        {"action": "get", "pid": 1},
        {"action": "put", "args": [1, 2]},
        {"action": "get", "args": [1, 0]},
    ]
    outcome = zabcheck.validate(save("t.jsonl", *lines), model=save_model("pid"))
    assert (outcome.verdict, outcome.match.next_at) == ("violates", "t.jsonl:3")
    assert "the trace fails for any value of 'pid'" in outcome.remarks


def test_a_logger_key_that_differs_from_the_node_decides_no_violation():
    for pid, node, verdict in ((0, 1, "conforms"), (1, 0, "inconclusive"), (4711, 1, "violates")):
        log = save("t.jsonl", {"action": "expect", "pid": pid, "node": node})
        assert zabcheck.validate(log, model=save_model("pid"), logged="all").verdict == verdict


def generate_clocked_lines(random):
    """Return lines with `file`, `time` and the vector clocks of a run. Times may be coarse, skewed or absent."""
    lines, latest = [], {}
    is_split, timing = random.random() < 0.5, random.choice(("none", "none", "exact", "coarse", "skewed"))
    for number, (action, value) in enumerate(generate_steps(random)):
        node = random.choice("abc")
        causes = [
            latest.get(node, {}),
            *([random.choice(lines)["clock"]] if lines and random.random() < 0.7 else []),
        ]
        latest[node] = {n: max(cause.get(n, 0) for cause in causes) + (n == node) for n in "abc"}
        time = {"exact": number, "coarse": number // 3, "skewed": number + 2 * (node == "a")}.get(timing)
        lines.append(
            step(action, value, node=node, time=time, clock=latest[node], file=node if is_split else "all")
        )
    return sorted(lines, key=lambda line: line["node"]) if is_split or random.random() < 0.4 else lines


def validate_files(lines, model, key, skew=0):
    files = {}
    for line in lines:
        files.setdefault(line["file"], []).append({key if k == "clock" else k: v for k, v in line.items()})
    paths = [save(f"{name}.jsonl", *content) for name, content in files.items()]
    return zabcheck.validate(paths, model=model, logged="all", clock_skew=skew)


def has_legal_order(lines, precedes):
    numbers = range(len(lines))
    pairs = {(i, j) for i, j in permutations(numbers, 2) if precedes(i, j)}
    return any(
        is_legal([(lines[n]["action"], lines[n]["args"]["value"]) for n in order])
        for order in permutations(numbers)
        if not any((j, i) in pairs for i, j in combinations(order, 2))
    )


def is_at_most(first, second):
    return all(first["clock"][node] <= second["clock"][node] for node in "abc")


def is_earlier(lines, i, j, skew=0):
    """Return whether files and times put line ``i`` before line ``j``."""
    a, b = lines[i], lines[j]
    if a["time"] is None or a["node"] == b["node"]:
        return a["file"] == b["file"] and i < j
    return a["time"] + skew < b["time"] or (
        not skew and a["file"] == b["file"] and (a["time"], i) < (b["time"], j)
    )


def compare_ambiguous_clocks(seed, model):
    random = Random(seed)
    lines, key = generate_clocked_lines(random), random.choice(("clock", "vc", "vclock", "vectorClock"))
    skew = random.choice((0, 0, 1))
    if random.random() < 0.5:  # each line has the version of its value instead
        versions = random.sample(NUMBERS, len(NUMBERS))
        for line in lines:
            line["clock"] = {"a": versions[line["args"]["value"]], "b": 1, "c": 1}
    outcome = validate_files(lines, model, key, skew)
    by_times = has_legal_order(lines, lambda i, j: is_earlier(lines, i, j, skew))
    if any("was not used" in remark for remark in outcome.remarks):
        assert outcome.verdict in ("inconclusive", "conforms" if by_times else None), seed
        return "dropped"

    def happens_before(i, j):
        a, b = lines[i], lines[j]
        return is_at_most(a, b) and (a["clock"] != b["clock"] or (a["node"] == b["node"] and i < j))

    def is_contradiction(i, j):
        a, b = lines[i], lines[j]
        is_listed_earlier = a["file"] == b["file"] and (a["time"] or 0, i) < (b["time"] or 0, j)
        return is_at_most(b, a) and (
            is_listed_earlier or (a["time"] is not None and a["time"] + skew < b["time"])
        )

    by_clocks = has_legal_order(lines, happens_before)
    verdict = "conforms" if by_clocks else "violates"
    assert validate_files(lines, model, "vector_clock", skew).verdict == verdict, seed
    if by_clocks != by_times and any(is_contradiction(i, j) for i, j in permutations(range(len(lines)), 2)):
        assert outcome.verdict == "inconclusive", seed
        assert f"'{key}'" in outcome.reason, seed
        assert "'vector_clock'" in outcome.reason, seed
        return f"{verdict} only by clocks"
    assert outcome.verdict == verdict, seed
    assert f"the lines were ordered by '{key}'" in outcome.remarks, seed
    return verdict


def test_ambiguous_clocks_agree_with_brute_force():
    model = load_model(save_model())
    kinds = Counter(compare_ambiguous_clocks(seed, model) for seed in range(200))
    assert len(kinds) == 5


def compare_dropped_clocks(seed, model):
    random = Random(seed)
    lines = generate_clocked_lines(random)
    faulty = random.choice(lines)
    faulty["clock"] = random.choice((None, "soon", {"a": -1}))
    outcome = validate_files(lines, model, "vector_clock")

    def precedes(i, j):
        a, b = lines[i], lines[j]
        return is_earlier(lines, i, j) or (a is not faulty and b is not faulty and is_at_most(a, b))

    by_files = has_legal_order(lines, lambda i, j: is_earlier(lines, i, j))
    # One file is in a total order, and times prevail over clocks that contradict them.
    is_decided_by_files = lines[0]["file"] == "all" or any(
        is_earlier(lines, j, i) and precedes(i, j) for i, j in permutations(range(len(lines)), 2)
    )
    if is_decided_by_files and by_files:
        assert outcome.verdict in ("conforms", None if lines[0]["file"] == "all" else "inconclusive"), seed
        return "ordered by files"
    is_possible = has_legal_order(lines, precedes)
    assert outcome.verdict == ("conforms" if is_possible else "inconclusive"), seed
    return "conforms" if is_possible else "ruled out by clocks" if by_files else "mismatch"


@pytest.mark.parametrize("stalled_states", [-1, 5000], ids=["reduced first", "unreduced first"])
def test_dropped_clocks_agree_with_brute_force(stalled_states, monkeypatch):
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", stalled_states)
    model = load_model(save_model())
    assert len({compare_dropped_clocks(seed, model) for seed in range(150)}) == 4


def test_another_clock_does_not_hide_a_faulty_vector_clock():
    lines = step("get", 1, vc=[1], vector_clock=[2]), step("put", 1, vc=[2])
    outcome = zabcheck.validate(save("t.jsonl", *lines), model=save_model())
    assert outcome.verdict == "inconclusive"
    assert "'vector_clock' cannot order the lines" in outcome.reason


def test_an_invalid_time_does_not_confirm_a_version():
    lines = step("get", 1, node="a", time="noon", vc=[2]), step("put", 1, node="b", time="later", vc=[1])
    assert zabcheck.validate(save("t.jsonl", *lines), model=save_model()).verdict == "inconclusive"


def test_a_pass_names_the_files_that_nothing_orders():
    paths = save("a.jsonl", step("put", 1, time=1)), save("b.jsonl", step("get", 0, ts=2))
    outcome = zabcheck.validate(paths, model=save_model())
    assert outcome.verdict == "conforms"
    assert outcome.remarks[0].startswith("any interleaving of b.jsonl with other files was allowed")


# The parameter's name, the lines, the exit code, and a part of the reason.
CASES = {
    "forged": (
        "source",
        [{"action": "put", "source": 1}, {"action": "get", "source": 2}],
        1,
        "get(source=2)",
    ),
    "logger": ("message", [{"action": "put", "message": "stored"}], 3, "'message' in t.jsonl:1"),
    "invariant": ("pid", [{"action": "put", "pid": 3}], 3, "log each argument in 'args'"),
    "versions": (
        "value",
        [
            step("put", 1, time=1, node="a", vclock={"a": 1}),
            step("put", 2, time=2, node="a", vclock={"a": 2}),
            step("get", 1, time=3, node="b", vclock={"a": 1}),
        ],
        3,
        "name it 'vector_clock'",
    ),
    "one clock missing": (
        "value",
        [step("get", 1, vector_clock=[1, 1]), step("put", 1, vector_clock=[1, 0]), {"state": {"value": 1}}],
        3,
        "'vector_clock' cannot order the lines",
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_entry_points_agree(case, capsys):
    name, lines, status, text = CASES[case]
    log, model = save("t.jsonl", *lines), save_model(name)
    outcome = zabcheck.validate(log, model=model)
    assert outcome.verdict == {1: "violates", 3: "inconclusive"}[status]
    assert text in outcome.reason

    reports = ["--json", "result.json", "--junit", "junit.xml", "--html", "result.html"]
    assert main(["validate", log, "--model", model, *reports]) == status
    screen = " ".join(capsys.readouterr().out.split())
    assert all(
        part in screen
        for part in (text, *(finding.observed for finding in outcome.findings if case == "invariant"))
    )
    assert json.loads(Path("result.json").read_bytes())["reason"] == outcome.reason

    Path("zabcheck.toml").write_text(
        f'[[validate]]\nrecordings = "{log}"\nmodel = "{model}"\nexpect = "conforms"\n'
    )
    assert main(["gate", "--json", "gate.json", "--quiet"]) == status
    assert text in json.loads(Path("gate.json").read_bytes())["cells"][0]["reason"]

    fixture = RecordingFixture(Path(log), {"model": model})
    with pytest.raises(pytest.fail.Exception):
        fixture.conforms()
    assert fixture.outcome.reason == outcome.reason
