"""A verdict claims no more than was decided: unchecked and vacuous properties are reported with it.

Every comparison of the engines also compares these remarks; see `facts`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import ENGINES, agree, get_stop_reason, native, needs_core
from zabcheck.checker import Id, Model, Options, check, option, require
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.model import shipped

if TYPE_CHECKING:
    from collections.abc import Callable

IDS = (Id("a"), Id("b"))


@dataclass(frozen=True)
class Scope:
    most: int = option(3, "how far to count")
    ghosts: int = option(0, "whether to remember", maximum=1)


@dataclass
class State:
    n: int = 0
    limit: int = 3
    seen: dict[Id, bool] = field(default_factory=lambda: dict.fromkeys(IDS, False))


def make_counter() -> Model[Scope]:
    model = Model("counter", "counts, and shows itself", Scope)
    model.initial(lambda scope: State())
    model.identities(lambda scope: IDS)

    @model.transition()
    def count(s: State) -> None:
        require(s.n < s.limit)
        s.n += 1

    @model.transition(over=lambda scope: IDS)
    def show(s: State, i: Id) -> None:
        require(not s.seen[i])
        s.seen[i] = True

    model.final(lambda s: s.n == s.limit)
    return model


def is_above_limit(s: State) -> bool:
    return s.n > 3


def empty_domain(scope: Scope) -> tuple[Id, ...]:
    return ()


# These are vacuous only if some transition never fires.
CONSTANT: dict[str, Callable[[Model[Scope]], Any]] = {
    "constant fields": lambda m: m.invariant(name="P")(lambda s: s.limit == 3),
    "no fields": lambda m: m.invariant(name="P")(lambda s: True),
    "constant fields, step": lambda m: m.step_property(name="P")(lambda a, b: a.limit == b.limit),
}
VACUOUS: dict[str, Callable[[Model[Scope]], Any]] = {
    "false trigger": lambda m: m.eventually(name="P", when=is_above_limit)(is_above_limit),
    "false trigger, recovery": lambda m: m.recoverable(name="P", when=is_above_limit)(is_above_limit),
    "empty domain": lambda m: m.invariant(name="P", over=empty_domain)(lambda s, i: False),
    "empty domain, step": lambda m: m.step_property(name="P", over=empty_domain)(lambda a, b, i: False),
    "empty domain, liveness": lambda m: m.eventually(name="P", over=empty_domain)(lambda s, i: False),
    **CONSTANT,
    "constant fields, liveness": lambda m: m.eventually(name="P")(lambda s: s.limit == 3),
    "unevaluated assertion": lambda m: m.assertion("P", "is never checked"),
}
EXERCISED: dict[str, Callable[[Model[Scope]], Any]] = {
    "unreachable assertion": lambda m: m.assertion("P", "is never reached", unreachable=True),
    "varying field": lambda m: m.invariant(name="P")(lambda s: s.n <= s.limit),
    "varying field per id": lambda m: m.invariant(name="P", over=lambda _: IDS)(
        lambda s, i: s.seen[i] in (0, 1)
    ),
    "true trigger": lambda m: m.eventually(name="P", when=lambda s: s.n == 1)(lambda s: s.n == 3),
    **CONSTANT,
}


@needs_core
@pytest.mark.parametrize("case", VACUOUS)
def test_vacuous_property_is_reported_with_its_reason(golden: Any, case: str) -> None:
    model = make_counter()
    model.transition(name="overflow")(lambda s: require(is_above_limit(s)))
    VACUOUS[case](model)
    result = agree(model, Scope())
    outcome = result.properties["P"]
    assert (result.verdict, result.stop_reason.cause) == ("incomplete", StopCause.VACUOUS)
    assert (outcome.vacuous, result.remarks[0]) == (True, f"{outcome.note}: P")
    golden(outcome.note)


@needs_core
@pytest.mark.parametrize("case", EXERCISED)
def test_exercised_property_is_not_vacuous(case: str) -> None:
    model = make_counter()
    EXERCISED[case](model)
    result = agree(model, Scope())
    assert (result.verdict, result.properties["P"].vacuous, result.remarks) == ("holds", False, ())


@needs_core
def test_assertion_checked_only_by_disabled_steps_is_vacuous(golden: Any) -> None:
    model = make_counter()
    checked = model.assertion("P", "is checked")

    @model.transition()
    def never(s: State) -> None:
        checked.check(s.n < 100)
        require(s.n > 100)

    golden(agree(model, Scope()).remarks)


@pytest.mark.slow
@needs_core
def test_cached_tables_record_which_assertions_were_checked(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    results = [check(shipped("zab"), {"servers": 2, "transactions": 2}, engine="native") for _ in range(2)]
    assert results[1].evaluations == 0
    assert results[0].remarks == results[1].remarks
    assert [name for name, outcome in results[1].properties.items() if outcome.vacuous] == ["P2"]


@pytest.mark.parametrize("engine", ENGINES)
def test_remarks_on_unfired_transitions(golden: Any, engine: str) -> None:
    still, quiet = (Model(name, "does little", Scope) for name in ("still", "quiet"))
    for model in still, quiet:
        model.initial(lambda scope: State())
        model.invariant(name="P")(lambda s: s.n < 9)
        model.final(lambda s: s.n < 2)
        for number in range(3):
            model.transition(name=f"never{number}")(lambda s: require(s.n > 3))
    golden(check(still, Scope(), engine=engine).remarks)

    @quiet.transition()
    def count(s: State) -> None:
        require(not s.n)
        s.n = 1

    golden(check(quiet, Scope(), engine=engine).remarks)


@pytest.mark.parametrize("engine", ENGINES)
def test_remarks_list_unchecked_properties_by_reason(golden: Any, engine: str) -> None:
    model = make_counter()
    model.invariant(name="A", needs={"ghosts": 1})(lambda s: s.n < 9)
    model.invariant(name="B")(lambda s: s.n < 9)
    model.eventually(name="C")(lambda s: s.n == 3)
    result = check(model, Scope(), Options(liveness=False, cache=False), engine=engine)
    assert result.verdict == "holds"
    golden(result.remarks)


@pytest.mark.slow
@needs_core
def test_liveness_excluded_by_symmetry_makes_the_verdict_incomplete() -> None:
    """The verdict is definite only if that property is deselected or another one is violated."""
    model = make_counter()
    model.eventually(name="Shown", over=lambda scope: IDS)(lambda s, i: s.seen[i])
    model.recoverable(name="Counted")(lambda s: s.n == 3)
    result = native(model, Scope(), symmetry=True)
    assert result.verdict == "incomplete"
    assert get_stop_reason(result) == StopReason(StopCause.SYMMETRY, properties=("Shown",))
    assert {name: p.verdict for name, p in result.properties.items()} == {
        "Shown": "incomplete",
        "Counted": "holds",
        "Deadlock": "holds",
    }
    assert native(model, Scope(), symmetry=True, liveness=False).verdict == "holds"
    assert native(model, Scope(), symmetry=True, properties=("Counted",)).verdict == "holds"
    model.invariant(name="Few")(lambda s: s.n < 3)
    assert native(model, Scope(), symmetry=True).verdict == "violated"
