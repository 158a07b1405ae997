"""Dining philosophers without requests: a philosopher cleans each used fork and hands it to the neighbor.

- Paper: K. M. Chandy and J. Misra, The drinking philosophers problem, 1984, whose first half is about dining.
- Specification: DiningPhilosophers in the TLA+ examples.
- Published: 67 distinct states at depth 29, for five philosophers.
- Demonstrates: records.
"""

from dataclasses import dataclass

from zabcheck.checker import Model, option, require


@dataclass(frozen=True)
class Scope:
    """The size of the table."""

    philosophers: int = option(5, "number of philosophers", minimum=2)


@dataclass
class Fork:
    """A fork lies between two philosophers, and one of them has it."""

    holder: int
    clean: bool = False


@dataclass
class Philosopher:
    """A philosopher's next action and hunger."""

    does: str = "look"
    hungry: bool = True


@dataclass
class State:
    """The table. Philosopher ``i`` has fork ``i`` on the left and the next one on the right."""

    forks: dict[int, Fork]
    philosophers: dict[int, Philosopher]


model = Model("philosophers", "Chandy and Misra's starvation-free dining philosophers", Scope)


def seats(scope: Scope) -> range:
    """Return the seat numbers."""
    return range(scope.philosophers)


@model.initial
def initial(scope: Scope) -> State:
    """All are hungry and all forks are dirty. One philosopher holds two forks, which prevents a circular wait."""
    holders = {seat: 0 if seat == 1 else seat for seat in seats(scope)}
    return State(
        {seat: Fork(holder) for seat, holder in holders.items()},
        {seat: Philosopher() for seat in seats(scope)},
    )


@model.transition(over=seats)
def look(s: State, me: int) -> None:
    """A philosopher hands over one dirty fork, if any, and proceeds to eat when holding two clean forks."""
    count = len(s.philosophers)
    mine = s.philosophers[me]
    left, right = s.forks[me], s.forks[(me + 1) % count]
    require(mine.does == "look")
    for fork, neighbor in ((left, (me - 1) % count), (right, (me + 1) % count)):
        if fork.holder == me and not fork.clean:
            fork.holder = neighbor
            fork.clean = True
            break
    if not mine.hungry:
        mine.does = "think"
    elif left.holder == right.holder == me and left.clean and right.clean:
        mine.does = "eat"


@model.transition(over=seats)
def eat(s: State, me: int) -> None:
    """A philosopher eats, which makes both forks dirty."""
    require(s.philosophers[me].does == "eat")
    s.philosophers[me].hungry = False
    s.philosophers[me].does = "look"
    s.forks[me].clean = False
    s.forks[(me + 1) % len(s.philosophers)].clean = False


@model.transition(over=seats)
def think(s: State, me: int) -> None:
    """A philosopher thinks and becomes hungry."""
    require(s.philosophers[me].does == "think")
    s.philosophers[me].hungry = True
    s.philosophers[me].does = "look"


@model.invariant(over=seats)
def own_forks(s: State, me: int) -> bool:
    """No two neighbors eat at the same time."""
    right = s.philosophers[(me + 1) % len(s.philosophers)]
    return not (s.philosophers[me].does == right.does == "eat")


@model.eventually(over=seats)
def fed(s: State, me: int) -> bool:
    """Every philosopher eats infinitely often."""
    return not s.philosophers[me].hungry
