"""Keys that may have two meanings. The oracles try every permutation of the lines, and every omitted argument."""

from __future__ import annotations

import bz2
import json
import lzma
import tarfile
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
domain = lambda scope: [({parameters}) for server in (1, 2) for {name} in {values}]

@model.transition(over=domain)
def put(s, {parameters}):
    s.value = {name}

@model.transition(over=domain)
def get(s, {parameters}, retries=0):
    require(s.value == {name})

@model.transition(over=lambda scope: {values})
def expect(s, {name}):
    require(s.value == {name})
"""
NUMBERS, WORDS = (0, 1, 2, 3), ("none", "commit", "abort", "crash")


@pytest.fixture(autouse=True)
def _use_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def save_model(name="value", values=NUMBERS, *, is_first=False):
    path = Path(f"{name}_{values[0]}_{is_first}.py")
    parameters = f"{name}, server" if is_first else f"server, {name}"
    path.write_text(REGISTER.format(name=name, values=values, parameters=parameters))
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


LOG_TEXT = "handled a request"


def generate_line(random, action, argument, name, values, is_first):
    """Return a line, the values that it gives if each key is an argument, and those under any meaning of the keys."""
    form = random.choice(("in args", "top level", "beside args", "beside args", "absent"))
    value = argument
    if form != "in args" and random.random() < 0.15:
        value = random.choice((LOG_TEXT, argument.upper() if values is WORDS else 7))
    if form == "top level" and name in ("value", "node"):
        value = argument  # any other is an input error
    line = {"action": action} | {
        "in args": {"args": {name: value}, name: "the logger's own"},
        "top level": {"server": 1, name: value},
        "beside args": {"args": {"server": 1}, name: value},
        "absent": {},
    }[form]
    if is_first and name != "node" and random.random() < 0.5:
        line["node"] = random.choice((argument, *values))
    omitted = [line["node"]] if is_first and name != "node" and "node" in line else values
    if form == "absent":
        return line, omitted, omitted
    if value not in values:
        is_loggers = name in ("pid", "time") or (name != "value" and value == LOG_TEXT)
        return line, omitted if is_loggers and form == "beside args" else [], omitted
    is_certain = (
        form == "in args"
        or (form == "top level" and name in ("value", "source", "node"))
        or (is_first and line.get("node") == value)
    )
    return line, [value], [value] if is_certain else values


def compare_arguments(seed, name, values, model, is_first):
    random = Random(seed)
    lines, strict, lenient, has_other_default = [], [], [], False
    for action, argument in generate_steps(random, values):
        line, given, possible = generate_line(random, action, argument, name, values, is_first)
        if action == "get" and random.random() < 0.2:
            line["retries"] = random.choice((0, 0, "0", 5))
            has_other_default |= line["retries"] == 5
        lines.append(line)
        strict.append([(action, v) for v in given])
        lenient.append([(action, v) for v in possible])
    passes = [any(is_legal(steps, values) for steps in product(*each)) for each in (strict, lenient)]
    expected = "conforms" if passes[0] else "inconclusive" if passes[1] else "violates"
    expected = "inconclusive" if has_other_default else expected
    outcome = zabcheck.validate(save("t.jsonl", *lines), model=model, logged="all")
    assert outcome.verdict == expected, seed
    assert (outcome.violates("Refinement") or outcome.violates("allowed")) == (expected == "violates"), seed
    assert outcome.holds("Refinement") <= (expected != "inconclusive"), seed
    advice = ("'retries'", "remove the default") if has_other_default else (f"'{name}'", "'args'")
    assert all(part in outcome.reason for part in advice) == (expected == "inconclusive"), seed
    is_dismissed = any(line.get(name, values[0]) not in (*values, "the logger's own") for line in lines)
    assert any(f"'{name}'" in text for text in outcome.not_covered) == (
        is_dismissed and expected == "conforms"
    )
    return expected


ARGUMENT_KEYS = [
    ("value", NUMBERS, False),
    ("value", NUMBERS, True),
    ("source", NUMBERS, False),
    ("source", NUMBERS, True),
    ("pid", NUMBERS, True),
    ("time", NUMBERS, False),
    ("node", NUMBERS, False),
    ("message", WORDS, False),
    ("message", WORDS, True),
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "values", "is_first"), ARGUMENT_KEYS)
def test_top_level_arguments_agree_with_brute_force(name, values, is_first):
    model = load_model(save_model(name, values, is_first=is_first))
    assert len({compare_arguments(seed, name, values, model, is_first) for seed in range(60)}) == 3


def test_a_default_is_compared_beside_an_array_of_arguments():
    log = save("t.jsonl", {"action": "get", "args": [1, 0], "retries": 5})
    assert zabcheck.validate(log, model=save_model()).verdict == "inconclusive"


def test_a_pass_says_that_the_node_is_no_argument_of_an_environment_step():
    model = Path(save_model())
    model.write_text(model.read_text().replace("over=domain", "over=domain, environment=True"))
    outcome = zabcheck.validate(save("t.jsonl", step("put", 1, node=2)), model=str(model))
    assert outcome.verdict == "conforms"
    assert outcome.not_covered[0].startswith("any 'server' was allowed in t.jsonl:1")
    line = {"action": "put", "args": [1, 1], "node": 2}
    assert zabcheck.validate(save("t.jsonl", line), model=str(model)).not_covered == ()


@pytest.mark.slow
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
    a, b = (c if isinstance(c, dict) else dict(enumerate(c)) for c in (first["clock"], second["clock"]))
    return all(count <= b.get(node, 0) for node, count in a.items())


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
    meaning = random.choice(("event", "event", "version", "siblings", "timestamp"))
    versions, merged = random.sample(NUMBERS, len(NUMBERS)), {}
    for number, line in enumerate(lines):
        if meaning == "version":
            line["clock"] = {"a": versions[line["args"]["value"]], "b": 1, "c": 1}
        elif meaning == "siblings":  # a write has its own version, and a read merges all earlier ones
            own = {line["node"]: number + 1} if line["action"] == "put" else {}
            merged |= own
            line["clock"] = own or dict(merged)
        elif meaning == "timestamp":
            line["clock"] = [100 + number, random.randrange(3)]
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
    is_contradicted = any(is_contradiction(i, j) for i, j in permutations(range(len(lines)), 2))
    is_suspect = meaning == "timestamp" or any(line["node"] not in line["clock"] for line in lines)

    def is_timed_earlier(i, j):
        return lines[i]["time"] is not None and lines[i]["time"] + skew < lines[j]["time"]

    if by_clocks and not (by_times or is_contradicted or is_suspect):
        if not has_legal_order(lines, lambda i, j: happens_before(i, j) or is_timed_earlier(i, j)):
            is_suspect = True
        elif lines[0]["time"] is not None and outcome.verdict == "inconclusive":
            # The pass needs another order of lines with equal times, and the run that was found changes others too.
            return "conforms only by clocks"
    if by_clocks != by_times and (is_contradicted or (by_clocks and is_suspect)):
        assert outcome.verdict == "inconclusive", seed
        assert f"'{key}'" in outcome.reason, seed
        assert "'vector_clock'" in outcome.reason, seed
        return f"{verdict} only by clocks"
    assert outcome.verdict == verdict, seed
    assert f"the lines were ordered by '{key}'" in outcome.remarks, seed
    return verdict


@pytest.mark.slow
@pytest.mark.long_cases("large")
@pytest.mark.parametrize("seeds", [60, 250], ids=["small", "large"])
def test_ambiguous_clocks_agree_with_brute_force(seeds):
    model = load_model(save_model())
    kinds = Counter(compare_ambiguous_clocks(seed, model) for seed in range(seeds))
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


@pytest.mark.slow
@pytest.mark.long_except("reduced first")
@pytest.mark.parametrize("stalled_states", [-1, 5000], ids=["reduced first", "unreduced first"])
def test_dropped_clocks_agree_with_brute_force(stalled_states, monkeypatch):
    monkeypatch.setattr(log_validation, "STALLED_STATES_BEFORE_REDUCTION", stalled_states)
    model = load_model(save_model())
    assert len({compare_dropped_clocks(seed, model) for seed in range(150)}) == 4


@pytest.mark.slow
def test_another_clock_does_not_hide_a_faulty_vector_clock():
    lines = step("get", 1, vc=[1], vector_clock=[2]), step("put", 1, vc=[2])
    outcome = zabcheck.validate(save("t.jsonl", *lines), model=save_model())
    assert outcome.verdict == "inconclusive"
    assert "'vector_clock' cannot order the lines" in outcome.reason


def test_an_invalid_time_does_not_confirm_a_version():
    lines = step("get", 1, node="a", time="noon", vc=[2]), step("put", 1, node="b", time="later", vc=[1])
    assert zabcheck.validate(save("t.jsonl", *lines), model=save_model()).verdict == "inconclusive"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("clocks", "keys", "verdict"),
    [
        (([100, 2], [100, 9], [101, 3]), {}, "inconclusive"),
        (([100, 0], [101, 1], [102, 0]), {"node": "abc"}, "inconclusive"),
        (([100, 0], [101, 1], [102, 0]), {"node": "abb", "time": (1, 2, 3)}, "inconclusive"),
        (({"a": 1}, {"b": 1}, {"a": 1, "b": 1}), {"node": "abc"}, "inconclusive"),
        (({"a": 1}, {"a": 2}, {"a": 1, "b": 1}), {"node": "aab", "time": (1, 2, 3)}, "inconclusive"),
        (({"a": 1}, {"a": 2}, {"a": 1, "b": 1}), {"node": "aab"}, "conforms"),
        (({"a": 1}, {"a": 2}, {"a": 1, "b": 1}), {"host": "aab"}, "conforms"),
        (([1, 0], [2, 0], [1, 1]), {}, "conforms"),
        (([0, 1], [0, 2], [1, 1]), {}, "conforms"),
    ],
)
def test_a_stale_read_that_only_concurrency_explains(clocks, keys, verdict):
    def validate(key):
        steps = step("put", 1), step("put", 2), step("get", 1)
        lines = (s | {k: v[n] for k, v in (keys | {key: clocks}).items()} for n, s in enumerate(steps))
        return zabcheck.validate(save("t.jsonl", *lines), model=save_model()).verdict

    assert validate("clock") == verdict
    assert verdict == "conforms" or keys.get("node") == "abb" or validate("vector_clock") == "conforms"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("second", "text"),
    [
        pytest.param(
            [step("get", 0)],
            "any interleaving of logs/b.jsonl with other files",
            marks=pytest.mark.long,
        ),
        pytest.param(
            [step("get", 0, time=0), step("get", 0)],
            "any interleaving of logs/b.jsonl:2 with other files",
            marks=pytest.mark.long,
        ),
        ([step("get", 0, node=1, time=0), step("get", 0, node=2)], "times did not order the nodes within"),
    ],
)
def test_a_pass_names_the_lines_that_nothing_orders(second, text, capsys):
    Path("logs").mkdir()
    save("logs/a.jsonl", step("put", 1, time=1))
    save("logs/b.jsonl", *second)
    outcome = zabcheck.validate("logs", model=save_model())
    assert outcome.verdict == "conforms"
    assert outcome.not_covered[0].startswith(text)
    Path("zabcheck.toml").write_text(
        f'[[validate]]\nrecordings = "logs"\nmodel = "{save_model()}"\nexpect = "conforms"\n'
    )
    for command in (["validate", "logs", "--model", save_model()], ["gate"]):
        assert main(command) == 0
        screen = " ".join(capsys.readouterr().out.split())
        assert f"Not covered: {text}" in screen
        assert screen.count(text) == 1


STEP = json.dumps(step("get", 2)).encode()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "is_part"),
    [
        ("b.jsonl.xz", lzma.compress(STEP), True),
        ("b.bz2", bz2.compress(STEP), True),
        ("b.jsonl.zst", b"damaged", True),
        ("b.tar.xz", "archive", True),
        ("b.jsonl", "broken link", True),
        ("gc.log.xz", lzma.compress(b"Pause Young 3 ms"), False),
        (".b.jsonl.xz", lzma.compress(STEP), False),
        ("README", b"notes", False),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_an_unread_part_of_the_trace_leaves_the_verdict_open(name, content, is_part):
    path = Path("logs", name)
    path.parent.mkdir()
    if content == "archive":
        with tarfile.open(path, "w:xz") as archive:
            archive.add(save("b.jsonl", step("get", 2)))
    elif content == "broken link":
        path.symlink_to("missing")
    else:
        path.write_bytes(content)
    for action, verdict in (("put", "conforms"), ("get", "violates")):
        save("logs/a.jsonl", step(action, 1))
        outcome = zabcheck.validate("logs", model=save_model(), logged="all")
        assert outcome.verdict == ("inconclusive" if is_part else verdict)
        assert (name in outcome.reason) == is_part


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


@pytest.mark.slow
@pytest.mark.long_except("one clock missing")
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
