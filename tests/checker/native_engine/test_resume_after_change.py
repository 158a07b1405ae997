"""A checkpoint resumes if the model behaves as before; otherwise it is kept and the search starts again."""

import os
import random
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.checker.agreement import facts, interpreted, needs_core
from zabcheck.checker import Cell, Limits, Model, Options, check, choose, require
from zabcheck.checker.diagnostics import NoteKind
from zabcheck.model_loader import load_model

pytestmark = [pytest.mark.slow, needs_core]

SOURCE = (Path(__file__).parents[2] / "model/two_phase_commit.py").read_text(encoding="utf-8")


def load_source(folder, source):
    folder.mkdir()
    (folder / "edited.py").write_text(source, encoding="utf-8")
    return load_model(folder / "edited.py")


@pytest.mark.parametrize(
    ("old", "new", "resumes"),
    [
        ("import dataclasses", "# a comment\nimport dataclasses", True),
        ("def decide_commit", "def commit_all", True),
        ('PREPARED = "prepared"', 'PREPARED = "promised"', False),
        ("PREPARED", "PROMISED", False),
        ("decision", "outcome", False),
        ("s.scope.hasty", "True", False),
        ("@model.goal()", "@model.invariant()", False),
        ('commit", Scope)', 'commit", Scope, version=2)', False),
    ],
)
def test_an_edited_and_moved_model_gives_the_result_of_a_new_search(tmp_path, old, new, resumes):
    assert old in SOURCE
    path = tmp_path / "checkpoint"
    check(load_source(tmp_path / "a", SOURCE), None, Options(checkpoint=path, limits=Limits(depth=8)))
    saved = path.read_bytes()
    model = load_source(tmp_path / "b", SOURCE.replace(old, new))
    result = check(model, None, Options(resume=path))
    if resumes:
        assert result.notes[0].startswith("resumed ")
    else:
        assert result.search_notes[0].kind is NoteKind.CHECKPOINT_STALE
    assert facts(result) == facts(interpreted(model, None))
    assert path.read_bytes() == saved


def make_counter(liveness):
    """Return a counter with some liveness properties, whose trees precede that of the step property."""
    counter = Model("counter", "counts to 9", Scope)
    counter.initial(lambda _: State(Cell(0)))

    @counter.transition()
    def add(s):
        require(s.a < 9)
        s.a += 1

    def reaches(goal):
        return lambda s: s.a == goal

    for goal in liveness:
        counter.eventually(name=f"reaches{goal}", when=reaches(1))(reaches(goal))
    counter.step_property(name="skips_eight")(lambda before, after: (before.a, after.a) != (7, 8))
    return counter


@pytest.mark.parametrize("liveness", [(), (7,), (5, 6, 10)])
def test_other_liveness_properties_need_no_new_search(tmp_path, liveness):
    path, edited = tmp_path / "checkpoint", make_counter(liveness)
    check(make_counter((5, 6)), None, Options(checkpoint=path, limits=Limits(depth=4), all_violations=True))
    result = check(edited, None, Options(resume=path, all_violations=True))
    assert result.search_notes[0].kind is NoteKind.CHECKPOINT_RESUMED
    assert facts(result) == facts(interpreted(edited, None, all_violations=True))


# External data that the model below reads, like a data file or an environment variable.
RULES = {}


@dataclass(frozen=True)
class Scope:
    pass


@dataclass
class State:
    cell: Cell
    a: int = 0
    b: int = 0


def classify(value):
    return RULES["view", value] % 2


def advance(value):
    return RULES["effect", value]


model = Model("data-driven", "a model defined by lookup tables", Scope)
model.initial(lambda _: State(Cell(0)))


@model.transition()
def count(s):
    require(all(RULES["guard", name, getattr(s, name)] for name in RULES["order"]))
    s.a = (s.a + choose((1, 2))) % 5


@model.transition()
def copy(s):
    s.b = RULES["write", s.cell.view(classify), s.a]


@model.transition()
def turn(s):
    s.cell.apply(advance)


@model.invariant()
def safe(s):
    return any(RULES["safe", name, getattr(s, name)] for name in RULES["order"]) or s.cell.view(classify) == 0


@pytest.mark.long_cases("large")
@pytest.mark.parametrize("seeds", [15, 80], ids=["small", "large"])
def test_random_changes_of_external_data_never_change_the_result(tmp_path, seeds):
    keys = [(kind, value) for kind in ("view", "effect") for value in range(5)]
    keys += [(kind, name, value) for kind in ("guard", "safe") for name in "ab" for value in range(5)]
    keys += [("write", bit, value) for bit in (0, 1) for value in range(5)]
    resumed = []
    for seed in range(seeds):
        rng, path = random.Random(seed), tmp_path / str(seed)
        RULES.update({key: rng.randrange(5) for key in keys}, order="ab")
        check(model, None, Options(checkpoint=path, limits=Limits(states=rng.randrange(2, 30))))
        if not path.exists():
            continue
        changes = {key: rng.randrange(5) for key in rng.sample(keys, seed % 4)}
        RULES.update(changes, order=rng.choice(("ab", "ba")))
        result = check(model, None, Options(resume=path))
        assert facts(result) == facts(interpreted(model, None)), seed
        resumed.append(result.notes[0].startswith("resumed"))
        assert resumed[-1] or changes, seed
    assert min(resumed.count(True), resumed.count(False)) >= seeds // 8


@pytest.mark.parametrize(
    "name",
    [pytest.param("raft", marks=pytest.mark.long), "zab", pytest.param("lock", marks=pytest.mark.long)],
)
def test_a_process_with_another_hash_seed_and_python_build_resumes(tmp_path, name):
    script = f"""
import pathlib, sys, zabcheck as z
sys.version += sys.argv[1]
options = z.Options(limits=z.Limits(depth=int(sys.argv[2])), **{{sys.argv[1]: pathlib.Path("c")}})
result = z.check("{name}", None, options)
print(result.states_by_depth, result.search_notes[0].kind.name, result.search_notes[0].path)
"""
    for seed, *arguments in (("0", "checkpoint", "5"), ("7", "resume", "7")):
        environment = {**os.environ, "PYTHONHASHSEED": seed}
        output = subprocess.check_output(
            [sys.executable, "-c", script, *arguments], cwd=tmp_path, env=environment
        )
    expected = check(load_model(name), None, Options(limits=Limits(depth=7), cache=False))
    assert output.decode() == f"{expected.states_by_depth} CHECKPOINT_RESUMED c\n"
