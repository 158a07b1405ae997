"""Configurations as values: the members of an ensemble in one version, and the changes that lead to another."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.model.quorums import Group, Hierarchical, Majority
from zabcheck.model.transaction import ZERO_ZXID, Zxid

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.model.transaction import Txn


@dataclass(frozen=True)
class Configuration:
    """Voters, observers and quorums (``QuorumVerifier``)."""

    quorums: QuorumVerifier
    observers: frozenset[int] = frozenset()
    version: Zxid = ZERO_ZXID
    """the zxid of the change that made it; `NONE` for a list that somebody wrote into zoo.cfg"""
    lines: tuple[tuple[int, str, str], ...] = ()
    """of real servers: each with its address for learners, and its whole line ``server.N``"""

    @property
    def voters(self) -> frozenset[int]:
        """The servers that vote."""
        return self.quorums.voters

    @property
    def sids(self) -> frozenset[int]:
        """All members."""
        return self.voters | self.observers

    def differs_from(self, other: Configuration) -> bool:
        """True if two configurations differ in more than their versions (``QuorumVerifier.equals``)."""
        return (self.quorums, self.observers, self.lines) != (other.quorums, other.observers, other.lines)

    def keeps_leader(self, leader: int, before: Configuration) -> bool:
        """True if a server can go on leading: it votes here and ``before``, at one address."""
        addresses = {address for sid, address, _ in self.lines + before.lines if sid == leader}
        return leader in self.voters & before.voters and len(addresses) < 2

    def __str__(self) -> str:
        weight = self.quorums.weight
        voters = (f"{sid}×{weight(sid)}" if weight(sid) != 1 else str(sid) for sid in sorted(self.voters))
        observers = (f"{sid} observes" for sid in sorted(self.observers))
        return f"{{{', '.join((*voters, *observers))}}}" + (
            f" of {self.version}" if self.version != ZERO_ZXID else ""
        )


@dataclass(frozen=True)
class Reconfig:
    """The value of a transaction that changes the configuration."""

    configuration: Configuration

    def __str__(self) -> str:
        return f"reconfig {self.configuration}"


def get_proposed_configuration(txn: Txn) -> Configuration | None:
    """The configuration that a transaction proposes, if any; a real server's record has it as a `Reconfig` does."""
    return getattr(txn.value, "configuration", None)


CHANGE_KINDS = ("add", "remove", "replace", "role", "weight")


@dataclass(frozen=True)
class Change:
    """An operator's wish, of one of the `KINDS`."""

    kind: str
    sid: int
    """the server that joins, leaves, takes the other role, or is to outweigh all others together"""
    joiner: int = 0
    """the server that takes its place"""

    def apply_to(self, old: Configuration) -> Configuration | None:
        """The configuration after the change, without a version; ``None`` where it makes no sense."""
        voters, observers, one = old.voters, old.observers, {self.sid}
        match self.kind:
            case "add" if self.sid not in old.sids:
                voters |= one
            case "remove" if self.sid in old.sids:
                voters, observers = voters - one, observers - one
            case "replace" if self.sid in voters and self.joiner not in old.sids:
                voters = voters - one | {self.joiner}
            case "role" if self.sid in old.sids:
                voters, observers = voters ^ one, observers ^ one
            case "weight" if self.sid in voters:
                weights = frozenset({(self.sid, len(voters))})
                return Configuration(Hierarchical(voters, (Group(1, voters),), weights), observers)
            case _:
                return None
        return Configuration(Majority(voters), observers) if voters else None

    def __str__(self) -> str:
        return f"{self.kind} {self.sid}" + (f" by {self.joiner}" if self.joiner else "")
