"""A large state space whose only liveness property is never triggered, so that its check is incomplete."""

from __future__ import annotations

from dataclasses import dataclass

from zabcheck.checker import Model, option, require

LAST_POSITION = 4


@dataclass(frozen=True)
class Scope:
    """The size of the model."""

    dials: int = option(10, "the number of dials")


@dataclass
class Dial:
    """A counter that only increases."""

    position: int = 0


@dataclass
class State:
    """All dials."""

    dials: dict[int, Dial]


model = Model("untriggered", "independent dials that never overflow", Scope)


@model.initial
def create_initial_state(scope: Scope) -> State:
    """Start every dial at zero."""
    return State({dial: Dial() for dial in range(scope.dials)})


@model.transition(over=lambda scope: range(scope.dials))
def turn(state: State, dial: int) -> None:
    """A dial advances."""
    require(state.dials[dial].position < LAST_POSITION)
    state.dials[dial].position += 1


@model.invariant()
def is_in_range(state: State) -> bool:
    """The first dial stays in range."""
    return state.dials[0].position <= LAST_POSITION


@model.eventually(when=lambda state: state.dials[0].position > LAST_POSITION)
def is_reset_after_overflow(state: State) -> bool:
    """The first dial returns to zero."""
    return state.dials[0].position == 0


@model.final
def is_turned(state: State) -> bool:
    """The first dial has reached its last position."""
    return state.dials[0].position == LAST_POSITION
