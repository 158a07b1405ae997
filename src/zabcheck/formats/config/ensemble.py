"""Data classes for a parsed ensemble configuration, shared by the server, the validator and the reports."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.model.quorums import QuorumVerifier


@dataclass(frozen=True)
class PeerAddress:
    """The host, quorum port and election port at which other servers reach a server."""

    host: str
    quorum_port: int
    election_port: int

    def __str__(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.quorum_port}:{self.election_port}"


@dataclass(frozen=True)
class QuorumServer:
    """One parsed ``server.N`` line (``QuorumPeer.QuorumServer``)."""

    sid: int
    addresses: tuple[PeerAddress, ...]
    is_observer: bool
    # Client (host, port), if the line has one. The host is empty if only a port is given.
    client: tuple[str, int] | None = None


@dataclass(frozen=True)
class EnsembleConfig:
    """The membership and quorum system defined by a configuration."""

    # Paths of the static configuration and, if it names one, the dynamic configuration.
    files: tuple[str, ...]
    voters: tuple[QuorumServer, ...]
    observers: tuple[QuorumServer, ...]
    quorums: QuorumVerifier
    # Zxid of the reconfig that created this configuration; 0 for the initial one.
    version: int = 0
    # The warnings that ZooKeeper would log, and notes on lines that have no effect or a surprising one.
    warnings: tuple[str, ...] = ()
    # Whether ``oraclePath`` is set.
    has_oracle: bool = False
    # ``localSessionsUpgradingEnabled``; ``None`` for a dynamic file that is read without its zoo.cfg.
    upgrades_sessions: bool | None = None
    # Whether ``reconfigEnabled`` is set.
    allows_reconfig: bool = False
    # All keys and values of the file itself.
    settings: Mapping[str, str] = field(default_factory=dict, repr=False, compare=False)

    def find_server(self, sid: int) -> QuorumServer | None:
        """Return the voter or observer with this id, if there is one."""
        return next((server for server in (*self.voters, *self.observers) if server.sid == sid), None)

    @property
    def endpoints(self) -> dict[int, PeerAddress]:
        """The first address of each server, by server id."""
        return {server.sid: server.addresses[0] for server in (*self.voters, *self.observers)}
