"""An explorer for the models of `python_idioms` that imports nothing from zabcheck.

It deep-copies real Python objects, and has its own primitives, written from the modeling reference.
"""

from __future__ import annotations

from collections import OrderedDict
from copy import deepcopy
from dataclasses import dataclass, is_dataclass


class DisabledError(Exception):
    pass


class UndecidedChoiceError(Exception):
    """Asks the explorer to run the step again for each of ``args[0]`` options."""


pending_choices: list[int] = []


def require(condition):
    if not condition:
        raise DisabledError


def choose(options):
    if not pending_choices:
        raise UndecidedChoiceError(len(options))
    return options[pending_choices.pop(0)]


class SetOf(set):
    def of(self, kind, **having):
        return [m for m in self if isinstance(m, kind) and all(getattr(m, n) == v for n, v in having.items())]


class Channel(list):
    send = list.append

    @property
    def head(self):
        return self[0] if self else None

    @property
    def is_empty(self):
        return not self

    def next_is(self, kind):
        return bool(self) and isinstance(self[0], kind)

    def receive(self):
        require(self)
        return self.pop(0)

    def take(self, kind):
        require(self.next_is(kind))
        return self.pop(0)


PRIMITIVES = {"require": require, "choose": choose, "SetOf": SetOf, "Channel": Channel}


def freeze(value, *, ordered: type):
    """Return a hashable form of ``value``, which includes the key order of the dicts of class ``ordered``."""
    if is_dataclass(value):
        return type(value).__name__, *(freeze(member, ordered=ordered) for member in vars(value).values())
    if isinstance(value, dict):
        items = ((key, freeze(member, ordered=ordered)) for key, member in value.items())
        return tuple(items) if isinstance(value, ordered) else frozenset(items)
    if isinstance(value, (set, frozenset)):
        return frozenset(freeze(member, ordered=ordered) for member in value)
    if isinstance(value, (list, tuple)):
        return tuple(freeze(member, ordered=ordered) for member in value)
    return type(value).__name__, value


def list_successors(state, step, argument, choices=()):
    after = deepcopy(state)
    pending_choices[:] = choices
    try:
        step(after, argument)
    except DisabledError:
        return []
    except UndecidedChoiceError as error:
        options = range(error.args[0])
        return [s for option in options for s in list_successors(state, step, argument, (*choices, option))]
    return [after]


@dataclass(frozen=True)
class Exploration:
    verdicts: dict[str, str]
    # The number of states if the key order of no plain dict distinguishes states, and if that of every dict does.
    states: int
    ordered_states: int


def explore(initial, steps, invariants) -> Exploration:
    """Visit every reachable state. ``steps`` take the arguments 1 and 2; ``invariants`` maps names to predicates."""
    seen = {freeze(initial, ordered=dict): initial}
    worklist = [initial]
    while worklist:
        state = worklist.pop()
        if not state.fuel:
            continue
        for after in (s for step in steps for i in (1, 2) for s in list_successors(state, step, i)):
            if seen.setdefault(freeze(after, ordered=dict), after) is after:
                worklist.append(after)  # noqa: PERF401 - the condition has a side effect
    verdicts = {
        name: "holds" if all(map(predicate, seen.values())) else "violated"
        for name, predicate in invariants.items()
    }
    return Exploration(verdicts, len({freeze(s, ordered=OrderedDict) for s in seen.values()}), len(seen))
