"""An ensemble as its configuration describes it: plain data for servers, validator and reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier


@dataclass(frozen=True)
class PeerAddress:
    """The address of a server for its peers, with the ports of quorum and election."""

    host: str
    quorum_port: int
    election_port: int

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.quorum_port}:{self.election_port}"


@dataclass(frozen=True)
class QuorumServer:
    """One server of an ensemble, as its line ``server.N`` describes it (``QuorumPeer.QuorumServer``)."""

    sid: int
    addresses: tuple[PeerAddress, ...]
    is_observer: bool
    client: tuple[str, int] | None = None
    """host and port for clients, where the line has them; without a host, the host is empty"""


@dataclass(frozen=True)
class EnsembleConfig:
    """The servers of a configuration, and what is a quorum of them."""

    files: tuple[str, ...]
    """the configuration, and the dynamic one that it names"""
    voters: tuple[QuorumServer, ...]
    observers: tuple[QuorumServer, ...]
    quorums: QuorumVerifier
    version: int = 0
    """the zxid of the reconfiguration that made it, 0 for the first configuration"""
    warnings: tuple[str, ...] = ()
    """warnings of ZooKeeper, and remarks on lines without the effect that they seem to have"""

    @property
    def endpoints(self) -> dict[int, PeerAddress]:
        """The first address of each server."""
        return {server.sid: server.addresses[0] for server in (*self.voters, *self.observers)}
