"""A model that breaks the modelling contract gets a one-line error with file, line and remedy, and exit status 2."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import pytest

from tests.errors import is_one_error
from zabcheck.checker import native_available

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

INITIAL = """
@model.initial
def initial(scope):
    return State(scope)
"""

BROKEN = {
    "mutable value": (
        INITIAL
        + """
@model.transition()
def step(s):
    s.items = [s.n]  # here
"""
    ),
    "mutable value inside": (
        INITIAL
        + """
@model.transition()
def step(s):
    s.items = ((1, {2}),)  # here
"""
    ),
    "unhashable value": (
        INITIAL
        + """
class Odd:
    __hash__ = None

@model.transition()
def step(s):
    s.items = Odd()  # here
"""
    ),
    "hidden state": (
        INITIAL
        + """
@model.transition()
def step(s):
    s.secret = 1  # here
"""
    ),
    "exception in transition": (
        INITIAL
        + """
@model.transition()
def step(s):
    s.n = 1 / s.n  # here
"""
    ),
    "transition that answers": (
        INITIAL
        + """
@model.transition()  # here
def step(s):
    return s.n == 0
"""
    ),
    "exception in property": (
        INITIAL
        + """
@model.transition()
def step(s):
    require(s.n < 3)
    s.n += 1

@model.invariant()
def small(s):
    return s.items[s.n] == 0  # here
"""
    ),
    "property that writes": (
        INITIAL
        + """
@model.transition()
def step(s):
    require(s.n < 3)
    s.n += 1

@model.invariant()
def small(s):
    s.n = 0  # here
    return True
"""
    ),
    "exception in initial": (
        """
@model.initial
def initial(scope):
    return State(scope, n=1 / 0)  # here

@model.transition()
def step(s):
    s.n = 1
"""
    ),
}


def find_marked_line(path: Path) -> int:
    lines = path.read_text(encoding="utf-8").splitlines()
    return next(number for number, line in enumerate(lines, 1) if line.endswith("# here"))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["interpreted", "native"])
@pytest.mark.parametrize("fault", BROKEN)
def test_error_points_to_the_offending_line(
    zabcheck, model_file, golden, golden_error, fault: str, engine: str
) -> None:
    if engine == "native" and not native_available():
        pytest.skip("the core was not built")
    path = model_file(BROKEN[fault])
    outcome = zabcheck("check", path, "--engine", engine)
    assert outcome.err.startswith(f"zabcheck: error: {path}:{find_marked_line(path)}: ")
    if fault in ("exception in transition", "exception in property"):  # a trace follows the error
        assert (outcome.status, outcome.out) == (2, "")
        golden(outcome.err)
    else:
        golden_error(outcome)


@pytest.mark.skipif(not native_available(), reason="only the native engine's memoization detects this")
@pytest.mark.parametrize(
    ("body", "prelude"),
    [
        ("s.n = next(COUNTER)", "import itertools\nCOUNTER = itertools.count()"),
        ("KEPT.append(s.n)\n    s.n = len(KEPT) % 7", "KEPT = []"),
        ("s.n = random.randrange(1000)", "import random"),
    ],
    ids=["counter outside the state", "list outside the state", "random"],
)
def test_detects_nondeterministic_transition(
    zabcheck: Callable[..., Any], model_file: Callable[..., Path], body: str, prelude: str
) -> None:
    path = model_file(f"{prelude}\n{INITIAL}\n@model.transition()\ndef step(s):\n    {body}\n")
    outcome = zabcheck("check", path, "--engine", "native", "--max-states", 10_000)
    assert outcome.status == 2
    assert outcome.err.startswith(f"zabcheck: error: {path}:")
    assert "step" in outcome.err
    assert is_one_error(outcome.err)


def test_rejects_model_without_initial_state(zabcheck, model_file, golden_error) -> None:
    golden_error(zabcheck("check", model_file("@model.transition()\ndef step(s):\n    s.n = 1\n")))


def test_rejects_model_without_transitions(zabcheck, model_file, golden_error) -> None:
    golden_error(zabcheck("check", model_file(INITIAL)))


def test_rejects_duplicate_transition(zabcheck, model_file, golden_error) -> None:
    golden_error(
        zabcheck("check", model_file(INITIAL + "\n@model.transition()\ndef step(s):\n    s.n = 1\n" * 2))
    )


def test_rejects_scope_field_without_default(zabcheck, tmp_path: Path, golden_error) -> None:
    path = tmp_path / "m.py"
    path.write_text(
        "from dataclasses import dataclass\n"
        "from zabcheck.checker import Model\n"
        "@dataclass(frozen=True)\n"
        "class Scope:\n"
        "    most: int\n"
        "model = Model('m', 'm', Scope)\n",
        encoding="utf-8",
    )
    golden_error(zabcheck("check", path))


def test_rejects_scope_field_that_collides_with_an_option(zabcheck, tmp_path: Path, golden_error) -> None:
    path = tmp_path / "m.py"
    path.write_text(
        "from dataclasses import dataclass\n"
        "from zabcheck.checker import Model, option\n"
        "@dataclass(frozen=True)\n"
        "class Scope:\n"
        "    workers: int = option(1, 'clash')\n"
        "model = Model('m', 'm', Scope)\n",
        encoding="utf-8",
    )
    golden_error(zabcheck("check", path))
