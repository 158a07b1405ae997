"""Verdicts say no more than was decided: what was not asked, and vacuous properties, are named in the first lines.

That both engines remark the same on random protocols is part of every comparison: see `facts`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

import pytest

from tests.checker.agreement import ENGINES, agree, native, needs_core
from zabcheck.checker import Id, Model, Options, check, option, require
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


def counter() -> Model[Scope]:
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

    return model


def beyond(s: State) -> bool:
    return s.n > 3


def nobody(scope: Scope) -> tuple[Id, ...]:
    return ()


DECLARED: dict[str, tuple[Callable[[Model[Scope]], Any], str]] = {
    "when": (lambda m: m.eventually(name="P", when=beyond)(beyond), "vacuous (its condition is never true)"),
    "when, recovery": (
        lambda m: m.recoverable(name="P", when=beyond)(beyond),
        "vacuous (its condition is never true)",
    ),
    "over": (
        lambda m: m.invariant(name="P", over=nobody)(lambda s, i: False),
        "vacuous (its domain is empty in this scope)",
    ),
    "over, step": (
        lambda m: m.step_property(name="P", over=nobody)(lambda a, b, i: False),
        "vacuous (its domain is empty in this scope)",
    ),
    "over, liveness": (
        lambda m: m.eventually(name="P", over=nobody)(lambda s, i: False),
        "vacuous (its domain is empty in this scope)",
    ),
    "steady": (
        lambda m: m.invariant(name="P")(lambda s: s.limit == 3),
        "vacuous (no step changes the fields that it reads)",
    ),
    "nothing read": (
        lambda m: m.invariant(name="P")(lambda s: True),
        "vacuous (no step changes the fields that it reads)",
    ),
    "steady, step": (
        lambda m: m.step_property(name="P")(lambda a, b: a.limit == b.limit),
        "vacuous (no step changes the fields that it reads)",
    ),
    "steady, liveness": (
        lambda m: m.eventually(name="P")(lambda s: s.limit == 3),
        "vacuous (no step changes the fields that it reads)",
    ),
    "unchecked": (lambda m: m.assertion("P", "is never checked"), "vacuous (no step evaluates it)"),
    "unreachable": (lambda m: m.assertion("P", "is never reached", unreachable=True), ""),
    "moves": (lambda m: m.invariant(name="P")(lambda s: s.n <= s.limit), ""),
    "moves, for one": (
        lambda m: m.invariant(name="P", over=lambda _: IDS)(lambda s, i: s.seen[i] in (0, 1)),
        "",
    ),
    "demanded": (lambda m: m.eventually(name="P", when=lambda s: s.n == 1)(lambda s: s.n == 3), ""),
}


@needs_core
@pytest.mark.parametrize("case", DECLARED)
def test_a_vacuous_property_is_named_with_its_reason(case: str) -> None:
    declare, reason = DECLARED[case]
    model = counter()
    declare(model)
    found = agree(model, Scope())
    assert found.verdict == "holds"
    assert [remark.endswith(": P") and remark.startswith(reason) for remark in found.remarks] == [
        True
    ] * bool(reason)
    assert found.properties["P"].note.startswith(reason)


@needs_core
def test_an_assertion_that_only_steps_that_are_not_enabled_check() -> None:
    model = counter()
    checked = model.assertion("P", "is checked")

    @model.transition()
    def never(s: State) -> None:
        checked.check(s.n < 100)
        require(s.n > 100)

    assert agree(model, Scope()).remarks == ("vacuous (no step evaluates it): P",)


@needs_core
def test_what_is_remembered_of_an_earlier_run_includes_what_was_checked(
    tmp_path: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    results = [check(shipped("zab"), {"servers": 2}, engine="native") for _ in range(2)]
    assert results[1].evaluations == 0
    assert results[0].remarks == results[1].remarks
    assert [name for name, each in results[1].properties.items() if each.vacuous] == ["P2"]


@pytest.mark.parametrize("engine", ENGINES)
def test_a_model_in_which_little_happens(engine: str) -> None:
    still, quiet = (Model(name, "does little", Scope) for name in ("still", "quiet"))
    for model in still, quiet:
        model.initial(lambda scope: State())
        model.invariant(name="P")(lambda s: s.n < 9)
        for number in range(3):
            model.transition(name=f"never{number}")(lambda s: require(s.n > 3))
    assert check(still, Scope(), engine=engine).remarks == (
        "no transition ever fired, so only initial states were looked at",
    )

    @quiet.transition()
    def count(s: State) -> None:
        require(not s.n)
        s.n = 1

    assert check(quiet, Scope(), engine=engine).remarks == ("3 of 4 transitions never fired",)
    nothing = check(counter(), Scope(), engine=engine)
    assert (nothing.verdict, nothing.remarks) == (
        "holds",
        ("the model has no property, so nothing was decided",),
    )


@pytest.mark.parametrize("engine", ENGINES)
def test_what_was_not_asked(engine: str) -> None:
    model = counter()
    model.invariant(name="A", needs={"ghosts": 1})(lambda s: s.n < 9)
    model.invariant(name="B")(lambda s: s.n < 9)
    model.eventually(name="C")(lambda s: s.n == 3)
    found = check(model, Scope(), Options(liveness=False, cache=False), engine=engine)
    assert found.verdict == "holds"
    assert found.remarks == ("not asked (needs --ghosts 1): A", "not asked (--no-liveness leaves it out): C")


@needs_core
def test_liveness_that_symmetry_leaves_open() -> None:
    """It was asked for, so the verdict is not "holds"; unless somebody leaves it out, or a violation is found."""
    model = counter()
    model.eventually(name="Shown", over=lambda scope: IDS)(lambda s, i: s.seen[i])
    model.recoverable(name="Counted")(lambda s: s.n == 3)
    found = native(model, Scope(), symmetry=True)
    assert (found.verdict, found.reason) == (
        "incomplete",
        "--symmetry keeps Shown from being decided: leave it out, or ask less with --no-liveness or --property",
    )
    assert {name: p.verdict for name, p in found.properties.items()} == {
        "Shown": "incomplete",
        "Counted": "holds",
    }
    assert native(model, Scope(), symmetry=True, liveness=False).verdict == "holds"
    assert native(model, Scope(), symmetry=True, properties=("Counted",)).verdict == "holds"
    model.invariant(name="Few")(lambda s: s.n < 3)
    assert native(model, Scope(), symmetry=True).verdict == "violated"
