"""An explicit-state model checker for protocols written as Python functions. It is independent of Zab.

A *model* (`Model`) registers functions: initial states, transitions and properties. A *state* is a tree of mutable
dataclasses, dicts and cells whose leaves are immutable values. A *scope* bounds the model, and a *problem* is a model
in one scope. An *engine* explores the problem: `interpreted` calls the functions on every state and is the reference
semantics; `native` memoizes each function by the values that it reads and explores in C. Models use only the names
in ``__all__``.

May import: the standard library, networkx, z3, mpi4py and Hypothesis, but no protocol. The layers, lowest first, are
`errors`, `suggestions`, `diagnostics`, `dsl`, `result`, `evaluation`, `counterexample`, `exploration`,
`walks`, `native_engine`, `run`, `stepping` and `proof`.
"""

from importlib import import_module

TYPE_CHECKING = False
if TYPE_CHECKING:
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
    from zabcheck.checker.dsl.report_data import KnownBug, Standing, Suggestion
    from zabcheck.checker.dsl.scope import option, override_default
    from zabcheck.checker.dsl.values import Id
    from zabcheck.checker.errors import CheckerError, CheckpointError, ContractError, UsageError
    from zabcheck.checker.exploration.problem import Limits, Options
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.result import CheckResult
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

# The modules that define the public names, cheapest import first.
_DEFINING_MODULES = (
    "errors",
    "dsl.scope",
    "dsl.values",
    "dsl.property_catalog",
    "dsl.primitives",
    "dsl.report_data",
    "dsl.model",
    "dsl.dict_of",
    "dsl.process",
    "exploration.problem",
    "result",
    "exploration.simulation",
    "stepping.scenario",
    "run",
    "stepping.hypothesis_machine",
)


def __getattr__(name: str) -> object:
    """Import a public name on first use: loading the engines takes longer than many commands run."""
    if name in __all__:
        for module_name in _DEFINING_MODULES:
            if name in vars(module := import_module(f"{__name__}.{module_name}")):
                return getattr(module, name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
