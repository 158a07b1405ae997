"""Models that exceed 16-bit indices: nothing wraps around, and exceeding a capacity is a one-line error."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from tests.checker.agreement import ENGINES, TWO_PHASE_COUNTS, agree, interpreted, native, needs_core
from tests.errors import is_one_error
from zabcheck.checker import Model, Options, UsageError, check, choose, option, require

MANY = 70_000  # more than 2**16

CONFIGURATIONS = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    many: int = option(MANY, "how many there are", maximum=10**6)


@dataclass
class State:
    x: int = 0
    y: int = 0


def make_model(name: str, initial=lambda scope: State()) -> Model[Scope]:
    """Return a model with one transition, which sets ``y`` to 1."""
    model = Model(name, "more than 16 bits can number", Scope)
    model.initial(initial)

    @model.transition()
    def end(s: State) -> None:
        require(not s.y)
        s.y = 1

    return model


def numbers(scope: Scope) -> range:
    return range(scope.many)


@pytest.mark.slow
@pytest.mark.long_cases("2-exact")
@needs_core
@pytest.mark.parametrize(("workers", "store"), CONFIGURATIONS)
def test_supports_many_initial_states(workers: int, store: str) -> None:
    model = make_model("beginnings", lambda scope: (State(x) for x in numbers(scope)))
    result = native(model, Scope(), workers=workers, store=store)
    assert result.states_by_depth == (MANY, MANY)


@pytest.mark.slow
@needs_core
def test_supports_many_options_in_one_choice() -> None:
    """This also gives one state that many successors."""
    model = make_model("choices")

    @model.transition()
    def begin(s: State) -> None:
        require(not s.x)
        s.x = choose(range(1, MANY + 1))

    result = native(model, Scope())
    assert result.states_by_depth == (1, MANY + 1, MANY)
    assert result.transitions["begin"].fired == 2 * MANY


@pytest.mark.slow
@needs_core
def test_supports_many_successors_with_several_workers() -> None:
    """A worker defers such states to an exclusive phase, in which tables may be resized."""
    model = Model("fans", "from one in 20 of many states to each of many others", Scope)
    states, options = 4_300, 4_200

    @model.initial
    def initial(scope: Scope) -> State:
        return State()

    @model.transition()
    def spread(s: State) -> None:
        require(s.y == 0)
        s.x = choose(range(states))
        s.y = 1 if s.x % 20 == 0 else -1

    @model.transition()
    def meet(s: State) -> None:
        require(s.y == 1)
        s.x = 0
        s.y = choose(range(2, options + 2))

    result = native(model, Scope(), workers=2)
    assert result.states_by_depth == (1, states, options)
    assert result.transitions["meet"].fired == states // 20 * options


@pytest.mark.slow
@pytest.mark.long_except("safety")
@needs_core
@pytest.mark.parametrize(
    ("name", "configuration", "verdict", "arguments"),
    [
        ("small", (2, "exact"), "violated", {"i": str(MANY - 1)}),
        ("finished", (1, "fingerprint"), "holds", None),
    ],
    ids=["safety", "liveness"],
)
def test_supports_many_instances_of_a_transition(name, configuration, verdict, arguments) -> None:
    model = make_model("instances")

    @model.transition(over=numbers, fair=False)
    def begin(s: State, i: int) -> None:
        require(not s.x and i >= MANY - 2)
        s.x = i

    @model.invariant()
    def small(s: State) -> bool:
        return s.x < MANY - 1

    @model.transition()
    def finish(s: State) -> None:
        """A fair transition whose instance index exceeds 16 bits."""
        require(s.y == 1)
        s.y = 2

    @model.eventually()
    def finished(s: State) -> bool:
        return s.y == 2

    model.final(finished)
    result = agree(model, Scope(), configurations=(configuration,), properties=(name,))
    assert result.verdict == verdict
    assert (result.counterexample and result.counterexample.steps[-1].arguments) == arguments


@pytest.mark.slow
@needs_core
def test_supports_many_sets_of_failed_assertions() -> None:
    """Eleven assertions fail independently; the last fails only in sets beyond the first 1,024."""
    model = make_model("assertions")
    assertions = [model.assertion(f"bit{bit}", "is never set") for bit in range(11)]

    @model.transition()
    def begin(s: State) -> None:
        require(not s.x)
        s.x = choose(range(1, 1 << len(assertions)))
        for bit, assertion in enumerate(assertions):
            assertion.check(not s.x >> bit & 1)

    result = agree(model, Scope(), configurations=CONFIGURATIONS)
    assert {p.verdict for p in result.properties.values()} == {"violated"}


@dataclass
class Member:
    cells: dict[int, int]


@dataclass
class Wide:
    cells: dict[int, int] = field(default_factory=dict)
    members: dict[str, Member] = field(default_factory=dict)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("nested", [False, True])
def test_native_engine_rejects_too_many_fields(nested: bool, golden) -> None:  # noqa: FBT001
    model = Model("wide", "more fields than 16 bits can number", Scope)

    @model.initial
    def initial(scope: Scope) -> Wide:
        cells = dict.fromkeys(numbers(scope), 0)
        return Wide(members={"one": Member(cells)}) if nested else Wide(cells)

    @model.transition()
    def begin(s: Wide) -> None:
        cells = s.members["one"].cells if nested else s.cells
        require(not cells[MANY - 1])
        cells[MANY - 1] = 1

    assert interpreted(model, Scope()).distinct_states == 2
    with pytest.raises(UsageError) as raised:
        native(model, Scope())
    golden(raised.value)


@pytest.mark.parametrize("engine", ENGINES)
def test_rejects_too_many_workers(golden: Any, engine: str) -> None:
    with pytest.raises(UsageError) as raised:
        check(make_model("workers"), Scope(), Options(workers=1025), engine=engine)
    golden(raised.value)


NARROWED = """
import sys
from zabcheck.checker import _core
from zabcheck.cli.main import main
_core.narrow(int(sys.argv[1]))
sys.exit(main(["check", sys.argv[2], "--rms", "5", "--no-cache", "--json", "-", "--workers", "1"]))
"""


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize("bits", [0, 16, 20, 22, 24, 27])
def test_narrow_indices_give_the_right_result_or_a_one_line_error(bits: int, golden) -> None:
    """The indices of nodes, leaves, rows and values are narrowed; an overflow must exit with status 2."""
    model = Path(__file__).parents[2] / "model/two_phase_commit.py"
    process = subprocess.run(
        [sys.executable, "-c", NARROWED, str(bits), model], capture_output=True, text=True, check=False
    )
    if process.returncode == 0:
        assert f'"distinct_states": {TWO_PHASE_COUNTS[5]},' in process.stdout
    else:
        assert (process.returncode, process.stdout) == (2, "")
        golden(process.stderr)
        assert is_one_error(process.stderr)
    assert (process.returncode == 0) == (bits < 24)
