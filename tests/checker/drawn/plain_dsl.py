"""Runs the source of a drawn model on plain Python objects. It imports nothing of zabcheck."""

import sys
from copy import copy
from dataclasses import dataclass, field, replace
from functools import partial, partialmethod
from types import ModuleType, SimpleNamespace
lazy from collections.abc import Callable


class DisabledError(Exception):
    """A guard is false."""


_running = SimpleNamespace(choices=[], sizes=[], assertions={}, has_bounds=True, is_beyond_bound=False)
"""The current step: the indices that `choose` returns, its numbers of options, the results of assertions, whether
bounds apply, and whether one was false."""


def require(condition):
    if not condition:
        raise DisabledError


def require_bound(condition):
    if not condition:
        _running.is_beyond_bound = True
        require(not _running.has_bounds)


def choose(options):
    options = sorted(options, key=repr)
    require(options)
    position = len(_running.sizes)
    _running.sizes.append(len(options))
    if position == len(_running.choices):
        _running.choices.append(0)
    return options[_running.choices[position]]


class SetOf(set):
    def view(self, function, *arguments):
        return function(frozenset(self), *arguments)

    def of(self, _cls, **fields):
        return tuple(each for each in self if fields.items() <= vars(each).items())


@dataclass
class Declaration:
    """A transition, property, constraint or variant, with the keywords of its decorator."""

    kind: str
    name: str
    function: Callable | None = None
    over: Callable | None = None
    fair: bool | str = True
    fault: bool = False
    intervention: bool = False
    when: Callable | None = None
    spare_bounds: Callable | None = None
    exempts: str = ""
    opt_in: bool = False
    needs: dict = field(default_factory=dict)
    exercised_by: str = ""
    idle: str = ""
    reached_with: dict = field(default_factory=dict)
    caught_by: tuple = ()

    def list_arguments(self, scope):
        return [(each,) for each in self.over(scope)] if self.over else [()]


class Model:
    def __init__(self, _name, _description, scope):
        self.scope = scope
        self.declarations = {}
        self.guarantees = {}

    def select(self, *kinds):
        return [each for each in self.declarations.values() if each.kind in kinds]

    def _declare(self, kind, name="", _description="", **keywords):
        def register(function):
            declaration = Declaration(kind, name or function.__name__, function, **keywords)
            self.declarations[declaration.name] = declaration
            return function

        return register

    transition = partialmethod(_declare, "transition")
    invariant = partialmethod(_declare, "invariant")
    step_property = partialmethod(_declare, "step_property")
    goal = partialmethod(_declare, "goal")
    eventually = partialmethod(_declare, "eventually")
    recoverable = partialmethod(_declare, "recoverable")
    variant = partialmethod(_declare, "variant")

    def leads_to(self, condition, goal, **keywords):
        self._declare("leads_to", when=condition, **keywords)(goal)

    def initial(self, function):
        self.list_initial_states = function

    def identities(self, function):
        return function

    def final(self, function):
        self._declare("final", "Deadlock")(function)

    def constraint(self, function):
        self._declare("constraint")(function)

    def assertion(self, name, _description):
        self.declarations[name] = Declaration("assertion", name)
        return SimpleNamespace(check=partial(_record_assertion, name))


def _record_assertion(name, condition, _describe):
    if not _running.is_beyond_bound:
        _running.assertions[name] = _running.assertions.get(name, True) and bool(condition)


def load_model(source):
    """Execute ``source`` with this module's stand-ins for the names that it imports from zabcheck."""
    module = ModuleType("plain_model")
    vars(module).update(
        Id=str,
        Model=Model,
        SetOf=SetOf,
        choose=choose,
        ignored=lambda *_: lambda cls: cls,
        option=lambda default, _: default,
        require=require,
        require_bound=require_bound,
    )
    sys.modules[module.__name__] = module  # where dataclasses look up a class's module
    exec(source.replace("from zabcheck", "# from zabcheck"), vars(module))  # noqa: S102 - our own generator wrote it
    return module.model


def run_step(function, state, arguments):
    """Yield the next state and the results of its assertions for each combination of choices that is enabled.

    The state is ``None`` if a bound disables the step.
    """
    for after in _run_choices(function, state, arguments, has_bounds=True):
        if after or _running.is_beyond_bound:
            yield after, _running.assertions


def depends_on_sharing(function, state, arguments):
    """Return whether a step has other successors in Python, where an assignment shares an object."""

    def list_successors(*, shares):
        states = _run_choices(function, state, arguments, has_bounds=True, shares=shares)
        return [list_fields(after) for after in states if after]

    return list_successors(shares=True) != list_successors(shares=False)


def run_without_bounds(function, state, arguments):
    """Yield for each combination of choices: the assertions that fail within the bounds, whether the step is enabled
    without bounds, and whether one is false."""
    for after in _run_choices(function, state, arguments, has_bounds=False):
        failed = {name for name, holds in _running.assertions.items() if not holds}
        yield failed, after is not None, _running.is_beyond_bound


def _run_choices(function, state, arguments, *, has_bounds, shares=False):
    """Yield the next state, or ``None`` if the step is disabled, for each combination of choices."""
    choices = []
    while True:
        _running.choices, _running.sizes, _running.assertions = choices, [], {}
        _running.has_bounds, _running.is_beyond_bound = has_bounds, False
        after = type(state)(**{name: copy(value) for name, value in vars(state).items()})
        try:
            function(after if shares else _CopyingState(after), *arguments)
        except DisabledError:
            after = None
        yield after
        while choices and choices[-1] + 1 == _running.sizes[len(choices) - 1]:
            choices.pop()
        if not choices:
            return
        choices[-1] += 1


class _CopyingState:
    """Stands in for a state, and stores a copy of each assigned object, as the manual says of the checker."""

    def __init__(self, state):
        object.__setattr__(self, "__dict__", vars(state))

    def __setattr__(self, name, value):
        vars(self)[name] = copy(value)


def list_fields(state):
    """Return the values that identify a state, by field.

    The field ``seen`` is declared as ignored, and each step leaves ``left`` and ``right`` as it found them.
    """
    counters = {("x", node): value for node, value in state.x.items()}
    return counters | {"g": state.g, "owner": state.owner, "error": state.error, "net": frozenset(state.net)}


def rename_nodes(state, renaming):
    return replace(
        state,
        x={renaming[node]: value for node, value in state.x.items()},
        owner=renaming.get(state.owner),
        net=SetOf(replace(message, to=renaming[message.to]) for message in state.net),
    )


class ReadRecorder:
    """Stands in for a state, and adds each field that is read to ``reads``, under its name in `list_fields`."""

    def __init__(self, state, reads):
        self._state, self._reads = state, reads
        self.x, self.scope = _CounterRecorder(state.x, reads), state.scope

    def __getattr__(self, name):
        self._reads.add(name)
        return getattr(self._state, name)


@dataclass
class _CounterRecorder:
    counters: dict
    reads: set

    def __getitem__(self, node):
        self.reads.add(("x", node))
        return self.counters[node]
