"""The dependencies shared by the leader and learner roles."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import PeerAddress
    from zabcheck.implementation.quorum.outbox import PeerOutbox
    from zabcheck.implementation.replication import StateMachine
    from zabcheck.implementation.tracing.tracer import Tracer
    from zabcheck.model.zookeeper.state.server import Server


@dataclass(eq=False, repr=False)
class BaseRole:
    """The base class of `LeaderRole` and `LearnerRole`, which holds the parts of the peer that both use."""

    _me: Server
    _out: PeerOutbox
    _machine: StateMachine
    _tracer: Tracer
    # Addresses by server id. PersistentMembership updates them in place on reconfiguration.
    _endpoints: Mapping[int, PeerAddress]

    def __post_init__(self) -> None:
        """Initialize the state that is specific to the subclass."""
