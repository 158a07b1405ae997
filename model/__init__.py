"""Models of ZooKeeper's protocols, and the types and properties that they share.

A model declares a `Model` with a *scope* (the bounds of a search) and registers functions with it:

- *transitions* read and assign state fields and send messages; ``require(...)`` states their guards;
- *properties* are predicates on states or steps, and return ``because(...)`` to explain a violation;
- *variants* change the scope so that the protocol behaves differently, for example to inject a bug.

`zabcheck.checker` explores the state space. The same functions also run directly on ordinary state objects,
which is how unit tests step through the protocol. Models do no I/O and keep no data outside the state.

==========================================  ===============================================
`zab`                                       port of ``Zab.tla``
`zookeeper`                                 model of the released Java code
`abstract`                                  unbounded Zab, for the safety proof
`recipes`, `examples`                       client recipes; textbook protocols
`transaction`, `quorums`, `configuration`   shared value types
`properties`                                catalog of property names and descriptions
`broadcast_properties`                      atomic broadcast properties on sequences
`delivery_goals`                            the coverage goals of those properties
`formatting`                                server names and zxids in messages
==========================================  ===============================================

May import the modeling primitives of `zabcheck.checker` (its top-level names, `dsl`, and the formula modules
of `proof`), and no third-party library.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from zabcheck.checker import Model

# Client recipes, in the package `recipes`.
RECIPES = (
    "lock",
    "shared-lock",
    "queue",
    "election",
    "naming",
    "configuration",
    "barrier",
    "double-barrier",
    "collectors",
)

# Presets of the `zookeeper` model, in `zookeeper.presets`.
PRESETS = ("failover", "fle")

# Models whose properties are described in `properties.PROPERTIES`.
ZOOKEEPER_MODELS = ("zab", "zookeeper", *PRESETS, *RECIPES)

# Textbook protocols in the package `examples`, simplest first.
EXAMPLES = (
    "hanoi",
    "peterson",
    "philosophers",
    "chang-roberts",
    "ewd840",
    "two-phase-commit",
    "paxos",
    "raft",
    "lamport-mutex",
    "paxos-commit",
)

# All bundled models, by their command-line names.
MODEL_NAMES = (*ZOOKEEPER_MODELS, *EXAMPLES)

# The preset whose initial state is read from a recording.
RESTART = "restart"
# Its options besides the bounds.
RESTART_INPUTS = (
    "recording",
    "quorum",
    "down",
    "wipe",
    "restore",
    "repair",
    "first",
    "keep",
    "jars",
    "jvm_flags",
)

# The preset whose servers start from generated data directories.
DISKS = "disks"
# The caveat of every counterexample of that model.
UNREACHABLE = "this run starts from generated data directories, which may be unreachable"

# Models that can be checked and replayed by name, but are not listed, by module: a part of a compositional check, a
# part of the standard suite, and a model without a default scope.
COMPONENTS = {
    "fle-voter": "zookeeper.presets.voter",
    DISKS: "zookeeper.presets.disks",
    RESTART: "zookeeper.presets.restart",
}


def shipped(name: str) -> Model[Any]:
    """Import and return the bundled model ``name``, without loading the others."""
    packages = {"recipes.": RECIPES, "examples.": EXAMPLES, "zookeeper.presets.": PRESETS}
    package = next((package for package, names in packages.items() if name in names), "")
    module = COMPONENTS.get(name) or package + name.replace("-", "_")
    model: Model[Any] = import_module(f"{__name__}.{module}").model
    return model


def models() -> dict[str, Model[Any]]:
    """Load the models of ZooKeeper's protocols and recipes, keyed by name."""
    return {name: shipped(name) for name in ZOOKEEPER_MODELS}
