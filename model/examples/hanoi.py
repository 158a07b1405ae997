"""The Tower of Hanoi: disks move from peg to peg, never onto a smaller one.

- Puzzle: Édouard Lucas, 1883. Specification: Hanoi in the TLA+ examples.
- Known: 27 distinct states for three disks (3 ** disks), and a shortest solution of 2 ** disks - 1 moves.
- Demonstrates: guards and a goal.
"""

from dataclasses import dataclass

from zabcheck.checker import Model, option, require

PEGS = ("left", "middle", "right")


@dataclass(frozen=True)
class Scope:
    """The size of the tower."""

    disks: int = option(3, "number of disks", minimum=1)


@dataclass
class State:
    """The peg of every disk. The order on a peg follows from the sizes."""

    peg: dict[int, str]


model = Model("hanoi", "The Tower of Hanoi puzzle", Scope)


def disks(scope: Scope) -> range:
    """Return the disks, numbered by size."""
    return range(1, scope.disks + 1)


def moves(scope: Scope) -> list[tuple[int, str]]:
    """Return every pair of a disk and a target peg."""
    return [(disk, peg) for disk in disks(scope) for peg in PEGS]


@model.initial
def initial(scope: Scope) -> State:
    """All disks are on the left peg."""
    return State(dict.fromkeys(disks(scope), "left"))


@model.transition(over=moves)
def move(s: State, disk: int, to: str) -> None:
    """A disk moves if no smaller disk is on its peg or on the target peg."""
    require(all(s.peg[smaller] not in (s.peg[disk], to) for smaller in range(1, disk)))
    s.peg[disk] = to


@model.goal()
def solved(s: State) -> bool:
    """All disks are on the right peg."""
    return all(peg == "right" for peg in s.peg.values())
