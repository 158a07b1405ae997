"""A model checker for protocols written as ordinary Python functions. It knows nothing of Zab.

A *model* (`Model`) registers functions: initial states, transitions, properties. A *state* is a tree of mutable
dataclasses, dicts and cells, whose leaves are immutable values. A *problem* is a model in a scope. An *engine*
answers it: `interpreted` runs the functions in plain Python and defines what they mean; `native` runs each
function once for every local situation, remembers the outcome, and explores in C.

Rule of the house: nothing here imports a protocol, and a model imports only the names listed here.
"""

from __future__ import annotations

from importlib import import_module

TYPE_CHECKING = False
if TYPE_CHECKING:
    from zabcheck.checker.counterexample.lifecycle import Standing
    from zabcheck.checker.dsl.dict_of import DictOf
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.dsl.primitives import (
        Assertion,
        Cell,
        Channel,
        SetOf,
        because,
        choose,
        constant,
        durable,
        ignored,
        narrate,
        optional,
        require,
        require_bound,
    )
    from zabcheck.checker.dsl.process import Answer, Process, Task
    from zabcheck.checker.dsl.property_catalog import Entry, Glossary
    from zabcheck.checker.dsl.scope import option, override_default
    from zabcheck.checker.dsl.values import Id
    from zabcheck.checker.errors import CheckerError, CheckpointError, ContractError, UsageError
    from zabcheck.checker.exploration.problem import Limits, Options
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.result import CheckResult, KnownBug, Suggestion
    from zabcheck.checker.run import check, native_available, simulate
    from zabcheck.checker.stepping.hypothesis_machine import state_machine
    from zabcheck.checker.stepping.scenario import Act, Claim, Do, Let, Script, play

__all__ = [
    "Act",
    "Answer",
    "Assertion",
    "Cell",
    "Channel",
    "CheckResult",
    "CheckerError",
    "CheckpointError",
    "Claim",
    "ContractError",
    "DictOf",
    "Do",
    "Entry",
    "Glossary",
    "Id",
    "KnownBug",
    "Let",
    "Limits",
    "Model",
    "Options",
    "Process",
    "Script",
    "SetOf",
    "Simulation",
    "Standing",
    "Suggestion",
    "Task",
    "UsageError",
    "because",
    "check",
    "choose",
    "constant",
    "durable",
    "ignored",
    "narrate",
    "native_available",
    "option",
    "optional",
    "override_default",
    "play",
    "require",
    "require_bound",
    "simulate",
    "state_machine",
]

_DEFINING_MODULES = (
    "errors",
    "dsl.scope",
    "dsl.values",
    "dsl.property_catalog",
    "dsl.primitives",
    "dsl.dict_of",
    "counterexample.lifecycle",
    "dsl.process",
    "exploration.problem",
    "result",
    "dsl.model",
    "exploration.simulation",
    "stepping.scenario",
    "run",
    "stepping.hypothesis_machine",
)
"""The modules that define these names, the quickest to import first."""


def __getattr__(name: str) -> object:
    """A public name, imported when it is first used: the engines take longer than many a command."""
    if name in __all__:
        for home in _DEFINING_MODULES:
            if hasattr(module := import_module(f"{__name__}.{home}"), name):
                return getattr(module, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
