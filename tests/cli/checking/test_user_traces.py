"""The output of ``check`` for a user's model: long traces, chosen values, exceptions and bounded liveness."""

import json
import re

import pytest

from zabcheck.checker.stepping.explorer import Explorer
from zabcheck.model_loader import load_model

pytestmark = pytest.mark.slow

HEADER = """
from dataclasses import dataclass, field
from zabcheck.checker import Model, choose, require, require_bound

@dataclass(frozen=True)
class Scope:
    pass

@dataclass
class Node:
    x: int = 0

@dataclass
class State:
    x: int = 0
    node: Node = field(default_factory=Node)

model = Model("m", "a model", Scope)
model.initial(lambda scope: State())
"""
COUNTER = """
@model.transition()
def count(s):
    s.x += 1
"""
CHOOSER = """
class Opaque:
    def __str__(self):
        raise ValueError

@model.transition()
def pick(s):
    node, name, _, _, _ = choose([s.node]), choose("abc"), choose([len]), choose([Opaque()]), choose([object()])
    require(name == "c")
    node.x = s.x = choose([0, 70])

model.invariant(name="small")(lambda s: s.x < 70)
"""


@pytest.fixture
def write_model(tmp_path):
    def write(source):
        path = tmp_path / "model.py"
        path.write_text(HEADER + source, encoding="utf-8")
        return path

    return write


def list_step_numbers(text):
    return [int(number) for number in re.findall(r"^ +(\d+)  count", text, re.MULTILINE)]


@pytest.mark.parametrize(
    ("length", "shown"),
    [(6, [*range(1, 7)]), (15, [*range(1, 16)]), (40, [*range(1, 6), *range(31, 41)])],
)
@pytest.mark.parametrize("failure", ["False", "1 / 0"])
def test_fifteen_steps_are_shown(zabcheck, write_model, length, shown, failure):
    path = write_model(f"{COUNTER}model.invariant(name='p')(lambda s: s.x < {length} or {failure})")
    summary, verbose = zabcheck("check", path), zabcheck("check", path, "--verbose")
    assert summary.status == verbose.status == (1 if failure == "False" else 2)
    assert list_step_numbers(summary.out + summary.err) == shown
    assert (f"{length - 15} steps omitted" in summary.out + summary.err) == (length > 15)
    assert list_step_numbers(verbose.out + verbose.err)[-length:] == [*range(1, length + 1)]


@pytest.mark.parametrize(
    ("start", "marker", "following"),
    [(3, "these steps", 4), (5, "these steps", 21), (9, "steps 10 to 30", 21), (20, "these steps", 21)],
)
def test_a_folded_trace_says_where_its_cycle_starts(zabcheck, write_model, start, marker, following):
    source = COUNTER.replace("s.x += 1", f"s.x = s.x + 1 if s.x < 29 else {start}")
    out = zabcheck("check", write_model(source + "model.eventually(name='p')(lambda s: False)")).out
    before, _, after = out.partition(f"{marker} repeat forever:")
    assert list_step_numbers(after)[0] == following
    assert ("omitted" in before) == (start > 5)


def test_people_see_the_chosen_values_and_files_keep_the_indices(zabcheck, write_model, tmp_path):
    path, chosen = write_model(CHOOSER), "chose Node(x=0), c, len, #0, #0, 70"
    files = {name: tmp_path / f"out.{name}" for name in ("json", "junit", "html")}
    flags = [word for name, file in files.items() for word in (f"--{name}", file)]
    assert chosen in zabcheck("check", path, *flags).out
    assert chosen in zabcheck("check", path, "--verbose").out
    assert chosen in zabcheck("replay", files["json"], "--model", path).out
    assert chosen in files["junit"].read_text()
    assert chosen in files["html"].read_text()
    assert json.loads(files["json"].read_text())["counterexample"]["steps"][0]["choices"] == [
        0,
        2,
        0,
        0,
        0,
        1,
    ]
    model = load_model(str(path))
    step = Explorer(model, model.scope()).describe_state(0, ()).enabled[-1]
    assert (step.name, step.label) == ("pick() #0,2,0,0,0,1", f"pick() {chosen}")


ERRORS = {
    "transition": """
def look_up(table, key):
    return table[key]

@model.transition(over=lambda scope: ["[bold]", "::error::"])
def read(s, name):
    require(s.x == 2)
    look_up({"a": 1}, choose(["a", "\\x1b[2J"]))
""",
    "initial": """
@model.invariant(over=lambda scope: [1, 0])
def positive(s, n):
    assert s.x + n > 0
    return True
""",
    "step": """
@model.step_property()
def grows(before, after):
    assert (before.x, after.x) != (1, 2), "no second step"
    return True
""",
}


@pytest.mark.parametrize("case", ERRORS)
def test_an_exception_is_printed_with_its_trace(zabcheck, write_model, golden, monkeypatch, case):
    monkeypatch.setattr("zabcheck.checker.exploration.error_search.MAX_SECONDS", None)
    path = write_model(COUNTER + ERRORS[case])
    outcomes = [
        zabcheck(command, path, "--engine", engine, "--quiet")
        for command in ("check", "simulate")
        for engine in ("native", "interpreted")
    ]
    ((status, out, err),) = {(outcome.status, outcome.out, outcome.err) for outcome in outcomes}
    assert (status, out) == (2, "")
    golden(err)


@pytest.mark.parametrize(("guard", "is_bounded"), [("require_bound", True), ("require", False)])
def test_liveness_that_holds_at_a_bound_is_qualified(zabcheck, write_model, guard, is_bounded):
    source = COUNTER.replace("s.x += 1", f"{guard}(s.x < 3); s.x += 1")
    path = write_model(
        source + "model.eventually(name='ends')(lambda s: s.x == 3)\nmodel.final(lambda s: s.x == 3)"
    )
    outcome = zabcheck("check", path)
    assert (outcome.status, "Not covered: liveness beyond the bounds" in outcome.out) == (0, is_bounded)
    not_covered = json.loads(zabcheck("check", path, "--json", "-").out)["not_covered"]
    assert [text.endswith("can hide a livelock") for text in not_covered] == [True] * is_bounded


BOUNDED = """
@model.transition()
def count(s):
    require(s.x < 9)
    require_bound(s.x < 3)
    s.x += 1

model.eventually(name="ends")(lambda s: s.x == 3)
"""


@pytest.mark.parametrize("engine", ["native", "interpreted"])
@pytest.mark.parametrize("handler", ["return", "require(False)"])
@pytest.mark.parametrize(("goal", "status"), [(3, 0), (9, 3)])
def test_a_caught_bound_is_still_a_bound(zabcheck, write_model, engine, handler, goal, status):
    caught = f"try: require_bound(s.x < 3)\n    except Exception: {handler}"
    path = write_model(BOUNDED.replace("require_bound(s.x < 3)", caught).replace("== 3", f"== {goal}"))
    outcome = zabcheck("check", path, "--engine", engine, "--property", "ends")
    assert outcome.status == status
    assert (
        "the bound at model.py:24" if status else "Not covered: liveness beyond the bounds"
    ) in outcome.out


@pytest.mark.parametrize("engine", ["native", "interpreted"])
@pytest.mark.parametrize("kind", ["fault", "intervention"])
def test_a_bound_on_a_step_that_liveness_never_uses_is_a_budget(zabcheck, write_model, engine, kind):
    step = f"model.transition(name='step', {kind}=True)(lambda s: require_bound(False))"
    source = BOUNDED.replace("s.x < 9", "s.x < 3") + f"{step}\nmodel.final(lambda s: s.x == 3)"
    outcome = zabcheck("check", write_model(source), "--engine", engine, "--json", "-")
    gaps = json.loads(outcome.out)["not_covered"]
    assert (outcome.status, gaps) == (0, ["transitions that never fired: step"])


def test_a_sweep_states_each_limit_once(zabcheck, tmp_path):
    path = tmp_path / "model.py"
    path.write_text(HEADER.replace("pass", "n: int = option(1, 'n')").replace("choose", "option") + BOUNDED)
    outcome = zabcheck("check", path, "--n", "1..3")
    assert (outcome.status, outcome.out.count("Not covered: liveness beyond the bounds")) == (0, 1)


@pytest.mark.parametrize("engine", ["native", "interpreted"])
@pytest.mark.parametrize("call", ["safe.check(s.x < 2, {})", "narrate({}); safe.check(s.x < 2)"])
def test_an_exception_in_a_message_keeps_the_violation(zabcheck, write_model, engine, call):
    step = call.format("lambda: f'{s.x / 0}'")
    source = "from zabcheck.checker import narrate\nsafe = model.assertion('Safe', 'It is safe.')"
    path = write_model(source + COUNTER.replace("s.x += 1", f"s.x += 1; {step}"))
    outcome = zabcheck("check", path, "--engine", engine, "--verbose")
    text = " ".join(outcome.out.split())
    assert (outcome.status, "violates Safe" in text) == (1, True)
    assert re.search(r"the message at .*py:24 raised ZeroDivisionError", text)
