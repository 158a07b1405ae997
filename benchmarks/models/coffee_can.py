"""Gries's coffee can problem, in which every state is an initial state.

Each step draws two beans. Two of one color are replaced by a black bean, and a mixed pair by the white bean.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.checker import Model, option, require

if TYPE_CHECKING:
    from collections.abc import Iterator


@dataclass(frozen=True)
class Scope:
    """The bounds of the model."""

    beans: int = option(300, "the largest number of beans")


@dataclass
class State:
    """The number of beans of each color."""

    scope: Scope
    black: int
    white: int


model = Model("coffee_can", "beans that are drawn from a can in pairs", Scope)


@model.initial
def initial(scope: Scope) -> Iterator[State]:
    """Start with any can that is not empty."""
    for total in range(1, scope.beans + 1):
        for black in range(total + 1):
            yield State(scope, black, total - black)


@model.transition()
def draw_black(s: State) -> None:
    """Draw two black beans."""
    require(s.black >= 2)
    s.black -= 1


@model.transition()
def draw_white(s: State) -> None:
    """Draw two white beans."""
    require(s.white >= 2)
    s.white -= 2
    s.black += 1


@model.transition()
def draw_mixed(s: State) -> None:
    """Draw one bean of each color."""
    require(s.black >= 1 and s.white >= 1)
    s.black -= 1


@model.invariant()
def type_ok(s: State) -> bool:
    """Bound both counters."""
    return 0 <= s.black <= s.scope.beans and 0 <= s.white <= s.scope.beans


@model.step_property()
def parity_kept(before: State, after: State) -> bool:
    """Keep the parity of the white beans."""
    return before.white % 2 == after.white % 2


@model.final
def one_bean(s: State) -> bool:
    """End with a single bean."""
    return s.black + s.white == 1
