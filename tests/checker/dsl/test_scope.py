"""Models just beyond what 16 bits can number: nothing wraps, and what is too much is refused in one line."""

from __future__ import annotations

import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from tests.checker.agreement import ENGINES, TWO_PHASE_COUNTS, agree, interpreted, native, needs_core
from zabcheck.checker import Model, Options, UsageError, check, choose, option, require

if TYPE_CHECKING:
    from collections.abc import Iterator

MANY = 70_000
"""More than 16 bits can tell apart."""

ONCE = ((1, "fingerprint"), (2, "exact"))


@dataclass(frozen=True)
class Scope:
    many: int = option(MANY, "how many there are", maximum=10**6)


@dataclass
class State:
    x: int = 0
    y: int = 0


def a_model(name: str) -> Model[Scope]:
    """A model with one initial state, in which ``y`` becomes 1 after ``x`` has a value, which nobody looks at."""
    model = Model(name, "more than 16 bits can number", Scope)

    @model.initial
    def initial(scope: Scope) -> State:
        return State()

    @model.transition()
    def end(s: State) -> None:
        require(not s.y)
        s.y = 1

    return model


def numbers(scope: Scope) -> range:
    return range(scope.many)


@pytest.mark.slow
@needs_core
@pytest.mark.parametrize(("workers", "store"), ONCE)
def test_initial_states(workers: int, store: str) -> None:
    model = a_model("beginnings")

    @model.initial
    def initial(scope: Scope) -> Iterator[State]:
        return (State(x) for x in numbers(scope))

    found = native(model, Scope(), workers=workers, store=store)
    assert found.states_by_depth == (MANY, MANY)


@pytest.mark.slow
@needs_core
def test_options_of_one_choice() -> None:
    """And so successors of one state."""
    model = a_model("choices")

    @model.transition()
    def begin(s: State) -> None:
        require(not s.x)
        s.x = choose(range(1, MANY + 1))

    found = native(model, Scope())
    assert found.states_by_depth == (1, MANY + 1, MANY)
    assert found.transitions["begin"].fired == 2 * MANY


@needs_core
@pytest.mark.slow
def test_states_with_very_many_successors_among_several_workers() -> None:
    """A worker leaves them to one that is alone, who can make room for them."""
    model = Model("fans", "from each of many states to each of many others", Scope)
    states, options = 4_300, 4_200

    @model.initial
    def initial(scope: Scope) -> State:
        return State()

    @model.transition()
    def spread(s: State) -> None:
        require(s.y == 0)
        s.x = choose(range(states))
        s.y = 1

    @model.transition()
    def meet(s: State) -> None:
        require(s.y == 1)
        s.x = 0
        s.y = choose(range(2, options + 2))

    found = native(model, Scope(), workers=2)
    assert found.states_by_depth == (1, states, options)
    assert found.transitions["meet"].fired == states * options


@needs_core
@pytest.mark.slow
def test_instances_of_a_transition() -> None:
    model = a_model("instances")

    @model.transition(over=numbers, fair=False)
    def begin(s: State, i: int) -> None:
        require(not s.x and i >= MANY - 2)
        s.x = i

    @model.invariant()
    def small(s: State) -> bool:
        return s.x < MANY - 1

    @model.transition()
    def finish(s: State) -> None:
        """Be fair to this one, whose number is beyond those of the others."""
        require(s.y == 1)
        s.y = 2

    @model.eventually()
    def finished(s: State) -> bool:
        return s.y == 2

    found = agree(model, Scope(), configurations=ONCE)
    assert found.counterexample is not None
    assert found.counterexample.steps[-1].arguments == {"i": str(MANY - 1)}
    assert agree(model, Scope(), configurations=ONCE, properties=("finished",)).verdict == "holds"


@pytest.mark.slow
@needs_core
def test_sets_of_assertions_that_failed() -> None:
    """Each of eleven assertions fails or not: the last fails only in sets beyond the first 1,024."""
    model = a_model("assertions")
    assertions = [model.assertion(f"bit{bit}", "is never set") for bit in range(11)]

    @model.transition()
    def begin(s: State) -> None:
        require(not s.x)
        s.x = choose(range(1, 1 << len(assertions)))
        for bit, assertion in enumerate(assertions):
            assertion.check(not s.x >> bit & 1)

    found = agree(model, Scope(), configurations=ONCE)
    assert {p.verdict for p in found.properties.values()} == {"violated"}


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
def test_fields(nested: bool) -> None:  # noqa: FBT001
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
    with pytest.raises(
        UsageError, match=r"^the native core takes at most 65535 .*, not 7000\d; choose smaller "
    ):
        native(model, Scope())


@pytest.mark.parametrize("engine", ENGINES)
def test_workers(engine: str) -> None:
    with pytest.raises(UsageError, match=r"^there may be at most 1024 workers, not 1025$"):
        check(a_model("workers"), Scope(), Options(workers=1025), engine=engine)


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
def test_what_is_learned(bits: int) -> None:
    """With fewer bits for the numbers of nodes, leaves, rows and values: a right answer, or one line and status 2."""
    model = Path(__file__).parents[2] / "model/two_phase_commit.py"
    done = subprocess.run(
        [sys.executable, "-c", NARROWED, str(bits), model], capture_output=True, text=True, check=False
    )
    if done.returncode == 0:
        assert f'"distinct_states": {TWO_PHASE_COUNTS[5]},' in done.stdout
    else:
        assert (done.returncode, done.stdout) == (2, "")
        assert done.stderr.startswith("zabcheck: the native core cannot hold more than ")
        assert done.stderr.count("\n") == 1
    assert (done.returncode == 0) == (bits < 24)
