"""Scenarios: named steps (`Do`), running to quiescence (`Let`), and early termination."""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from zabcheck.checker import Act, Claim, Do, Let, Model, Script, option, play, require


@dataclass(frozen=True)
class Scope:
    jars: int = option(2, "how many jars", minimum=1)


@dataclass
class State:
    scope: Scope
    coins: dict[int, int]


model = Model("jars", "coins in jars", Scope)
robbed = model.assertion("Robbed", "Nobody takes a coin from an empty jar.")


def jar(scope: Scope) -> range:
    return range(scope.jars)


@model.initial
def initial(scope: Scope) -> State:
    return State(scope, dict.fromkeys(jar(scope), 0))


@model.transition(over=jar)
def put(state: State, jar: int) -> None:
    """Somebody puts a coin in."""
    require(state.coins[jar] < 3)
    state.coins[jar] += 1


@model.transition(over=jar)
def take(state: State, jar: int) -> None:
    """Somebody takes a coin out."""
    robbed.check(state.coins[jar] > 0)
    state.coins[jar] -= 1


@model.invariant(name="Few")
def few(state: State) -> bool:
    """There are few coins."""
    return sum(state.coins.values()) < 5


@model.goal(name="Never")
def never(state: State) -> bool:
    """Nobody ever reaches this."""
    return state.coins[0] > 3


def make_script(*moves: Do | Let) -> Script:
    """Return a one-act script that starts with one coin in the first jar and claims to end with three."""

    def prepare(state: State) -> None:
        state.coins[0] = 1

    claims = (Claim("There are three coins in the first jar.", lambda state: state.coins[0] == 3),)
    return Script(
        "saving", "Coins are saved.", Scope(), prepare, (Act("Once.", moves), Act("Later.")), claims
    )


def test_named_steps_are_taken_from_the_prepared_state() -> None:
    result = play(model, make_script(Do("put", (0,)), Do("put", (0,))))
    assert result.holds
    assert dict(result.initial) == {"coins[0]": "1", "coins[1]": "0"}
    first, later = result.acts
    assert [(step.transition, step.arguments) for step in first.steps] == [("put", {"jar": "0"})] * 2
    assert [(change.before, change.after) for step in first.steps for change in step.changes] == [
        ("1", "2"),
        ("2", "3"),
    ]
    assert (later.remark, later.steps) == ("Later.", ())


def test_let_takes_steps_until_none_is_enabled() -> None:
    result = play(model, make_script(Let(frozenset({0}), frozenset({"take"}))))
    assert result.holds
    assert [step.transition for step in result.acts[0].steps] == ["put", "put"]


def test_false_claim_fails_a_completed_scenario() -> None:
    result = play(model, make_script(Do("put", (1,))))
    assert not result.stopped
    assert not result.claims[0].holds
    assert not result.holds


STOPPING_MOVES = {
    "disabled step": (Do("put", (0,)),) * 3,
    "unknown argument": (Do("put", (7,)),),
    "unknown transition": (Do("pit", (0,)),),
    "failed assertion": (Do("take", (1,)),),
    "false invariant": (Do("put", (0,)), Do("put", (0,)), Do("put", (1,)), Do("put", (1,))),
    "no quiescence": (Let(frozenset({0}), frozenset()),),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", STOPPING_MOVES)
def test_scenario_stops_early_with_a_reason(golden, case):
    result = play(model, make_script(*STOPPING_MOVES[case]))
    golden(result.stopped)
    assert [act.remark for act in result.acts] == ["Once."]
    assert not result.holds


def test_scenario_runs_in_a_given_scope() -> None:
    assert play(model, make_script(Do("put", (2,))), Scope(jars=3)).stopped == ""
