"""The models of ZooKeeper's protocols: state, messages, transition functions, properties, faults and bounds.

A model declares a `Model` with its scope and registers plain functions with it:

- *transitions* read fields of the state, assign to them, and send messages; guards are ``require(...)``;
- *properties* look at states or steps and say, in words, which clause is false for whom;
- *variants* turn a scope into one in which the protocol decides something differently.

An engine of `zabcheck.checker` explores it. The functions also run on the plain objects that the initial
state is made of, one step at a time, which is how tests hold them against the paper.

Rule of the house: a model imports of the checker only the words of its vocabulary, the names that
`zabcheck.checker` lists; it does no input or output, and keeps nothing outside the state.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from zabcheck.checker import Model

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
"""Models of what clients do with ZooKeeper, in the package `recipes`."""

PRESETS = ("failover", "fle")
"""Presets of the model `zookeeper`, in its package."""

ZOOKEEPER_MODELS = ("zab", "zookeeper", *PRESETS, *RECIPES)
"""Models whose properties are in the catalogue."""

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
"""Protocols that others published, the easiest first, in the package `examples`."""

MODEL_NAMES = (*ZOOKEEPER_MODELS, *EXAMPLES)
"""The models that come with the package, by the name that one types."""


def shipped(name: str) -> Model[Any]:
    """The model of this name; nothing of the others is loaded."""
    packages = {"recipes.": RECIPES, "examples.": EXAMPLES, "zookeeper.presets.": PRESETS}
    package = next((package for package, names in packages.items() if name in names), "")
    place = package + name.replace("-", "_")
    made: Model[Any] = import_module(f"{__name__}.{place}").model
    return made


def models() -> dict[str, Model[Any]]:
    """The models of ZooKeeper's protocols, by name."""
    return {name: shipped(name) for name in ZOOKEEPER_MODELS}
