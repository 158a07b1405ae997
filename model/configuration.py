"""Ensemble configurations (versioned member lists) and the membership changes between them."""

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.model.quorums import Group, Hierarchical, Majority
from zabcheck.model.transaction import ZERO_ZXID, Zxid

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier
    from zabcheck.model.transaction import Txn


@dataclass(frozen=True)
class Configuration:
    """One version of the ensemble's voters, observers and quorum system (``QuorumVerifier``)."""

    quorums: QuorumVerifier
    observers: frozenset[int] = frozenset()
    # Zxid of the reconfig that created this configuration; `ZERO_ZXID` for a static list in zoo.cfg.
    version: Zxid = ZERO_ZXID
    # Real servers only: (sid, quorum address, complete ``server.N`` line).
    lines: tuple[tuple[int, str, str], ...] = ()

    @property
    def voters(self) -> frozenset[int]:
        return self.quorums.voters

    @property
    def sids(self) -> frozenset[int]:
        """The ids of all voters and observers."""
        return self.voters | self.observers

    def differs_from(self, other: Configuration) -> bool:
        """Return whether the configurations differ in anything but version (``QuorumVerifier.equals``)."""
        return (self.quorums, self.observers, self.lines) != (other.quorums, other.observers, other.lines)

    def keeps_leader(self, leader: int, before: Configuration) -> bool:
        """Return whether ``leader`` can keep leading: it votes here and in ``before``, at the same address."""
        addresses = {address for sid, address, _ in self.lines + before.lines if sid == leader}
        return leader in self.voters & before.voters and len(addresses) < 2

    def describe(self) -> str:
        """Return the configuration as prose, such as ``{2, 3, 4} (version 2.1)``. Stored traces use ``str()``."""
        members = str(replace(self, version=ZERO_ZXID))
        return members if self.version == ZERO_ZXID else f"{members} (version {self.version})"

    def __str__(self) -> str:
        weight = self.quorums.weight
        voters = (f"{sid}×{weight(sid)}" if weight(sid) != 1 else str(sid) for sid in sorted(self.voters))
        observers = (f"{sid} observes" for sid in sorted(self.observers))
        return f"{{{', '.join((*voters, *observers))}}}" + (
            f" of {self.version}" if self.version != ZERO_ZXID else ""
        )


@dataclass(frozen=True)
class Reconfig:
    """The payload of a reconfig transaction."""

    configuration: Configuration

    def __str__(self) -> str:
        return f"reconfig {self.configuration}"


def get_proposed_configuration(txn: Txn) -> Configuration | None:
    """Return the configuration that a reconfig transaction proposes, or ``None`` for other transactions."""
    # Duck-typed: the payload is a `Reconfig` in the model and a log record in a real server.
    return getattr(txn.value, "configuration", None)


CHANGE_KINDS = ("add", "remove", "replace", "role", "weight")


@dataclass(frozen=True)
class Change:
    """A requested membership change; ``kind`` is one of `CHANGE_KINDS`."""

    kind: str
    # The server that joins, leaves, switches between voter and observer, or gets a majority of the weight.
    sid: int
    joiner: int = 0  # for "replace": the server that replaces `sid`

    def apply_to(self, old: Configuration) -> Configuration | None:
        """Return the unversioned configuration after this change, or ``None`` if it is invalid for ``old``."""
        voters, observers, target = old.voters, old.observers, {self.sid}
        match self.kind:
            case "add" if self.sid not in old.sids:
                voters |= target
            case "remove" if self.sid in old.sids:
                voters, observers = voters - target, observers - target
            case "replace" if self.sid in voters and self.joiner not in old.sids:
                voters = voters - target | {self.joiner}
            case "role" if self.sid in old.sids:
                voters, observers = voters ^ target, observers ^ target
            case "weight" if self.sid in voters:
                weights = frozenset({(self.sid, len(voters))})
                return Configuration(Hierarchical(voters, (Group(1, voters),), weights), observers)
            case _:
                return None
        return Configuration(Majority(voters), observers) if voters else None

    def describe(self) -> str:
        """Return the change as an imperative phrase. Stored traces use ``str()``, which replay must match."""
        match self.kind:
            case "replace":
                return f"replace server {self.sid} with server {self.joiner}"
            case "role":
                return f"change the role of server {self.sid}"
            case "weight":
                return f"give server {self.sid} most of the weight"
        return f"{self.kind} server {self.sid}"

    def __str__(self) -> str:
        return f"{self.kind} {self.sid}" + (f" by {self.joiner}" if self.joiner else "")
