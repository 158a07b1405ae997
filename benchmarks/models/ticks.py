"""A counter that misses in every state, then independent dials that rarely do.

Without dials the interpreter is the faster engine. With them, the native engine must not give way to it.
"""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.checker import Model, option, require

POSITIONS = 5
STAMPS = 10


@dataclass(frozen=True)
class Scope:
    """The bounds of the model."""

    ticks: int = option(20_000, "the number of ticks")
    dials: int = option(0, "the number of dials that turn after the last tick")


@dataclass
class State:
    """The counter, its copies and the position of each dial. Dial 0 never turns; it keeps the keys fixed."""

    scope: Scope
    dials: dict[int, int]
    stamps: dict[int, int]
    ticks: int = 0
    is_over: bool = False


model = Model("ticks", "a counter, then dials", Scope)


@model.initial
def initial(scope: Scope) -> State:
    """Start everything at 0."""
    return State(scope, dict.fromkeys(range(scope.dials + 1), 0), dict.fromkeys(range(STAMPS), 0))


@model.transition()
def tick(s: State) -> None:
    """Advance the counter and copy it. Each copy is a new value, which the native engine must hash."""
    require(not s.is_over)
    s.ticks += 1
    for stamp in range(STAMPS):
        s.stamps[stamp] = s.ticks
    s.is_over = s.ticks == s.scope.ticks


@model.transition(over=lambda scope: range(1, scope.dials + 1))
def turn(s: State, dial: int) -> None:
    """Advance a dial."""
    require(s.is_over and s.dials[dial] + 1 < POSITIONS)
    s.dials[dial] += 1


@model.invariant()
def in_order(s: State) -> bool:
    """Turn no dial before the last tick."""
    return s.is_over or all(position == 0 for position in s.dials.values())


@model.final
def is_over(s: State) -> bool:
    """End after the last tick."""
    return s.is_over
