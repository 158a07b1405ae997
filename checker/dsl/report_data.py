"""The values that a model's reporting callbacks return. Results include them unchanged."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Standing:
    """An actor's role in one state, and where that actor holds the followed subject."""

    role: str = ""
    """A phrase such as ``leads epoch 3``, shown after the actor's name."""
    place: str = ""
    """A phrase such as ``on disk``; empty if the actor does not have the subject."""
    active: bool = False
    """True if the actor leads, or holds a resource that others wait for. Drawn emphasized."""
    idle: bool = False
    """True if the actor has no role yet, as while it looks for a leader. Drawn faint."""
    durable: bool = False
    """True if ``place`` survives a crash."""
    down: bool = False
    """True if the actor is not running. The checker sets this from `zabcheck.checker.Model.runs`."""


@dataclass(frozen=True)
class KnownBug:
    """A reported bug that is sufficient on its own to make a counterexample possible."""

    name: str
    history: str
    """A sentence that names the affected and the fixed releases."""
    url: str = ""
    """The address of the bug report."""

    def __str__(self) -> str:
        return f"known bug {self.name}: {self.history}"


@dataclass(frozen=True)
class Suggestion:
    """A related check that a model recommends after a pass."""

    purpose: str
    command: str
