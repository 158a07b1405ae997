"""The `Mutation` type, and the decorator that registers one."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path
    from random import Random

Kind = Literal["log", "disk", "client", "wire", "event"]


@dataclass(frozen=True)
class Mutation:
    """A change to a recording, with the argument for why a correct ensemble can or cannot produce the result."""

    name: str
    kind: Kind
    legal: bool
    why: str
    apply: Callable[[Path, Random], bool]  # edits the folder in place; returns false if not applicable
    loses: bool = False  # removes evidence, so a legal result may be inconclusive
    missed: str = ""  # why the validator misses some or all of these illegal mutants


MUTATIONS: list[Mutation] = []


def mutation(
    kind: Kind, why: str, *, legal: bool = False, loses: bool = False, missed: str = ""
) -> Callable[[Callable[[Path, Random], bool]], Callable[[Path, Random], bool]]:
    """Register a function as a mutation. Its name, with hyphens, names the mutation and seeds its random choices."""

    def declare(apply: Callable[[Path, Random], bool]) -> Callable[[Path, Random], bool]:
        name = apply.__name__.replace("_", "-")
        MUTATIONS.append(Mutation(name, kind, legal, why, apply, loses, missed))
        return apply

    return declare
