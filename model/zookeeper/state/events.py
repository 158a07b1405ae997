"""Events that handlers report to their outbox, for trace recording and for the model's history variables."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.log import Log


@dataclass(frozen=True)
class EpochLed:
    """A quorum accepted a leader's new epoch, and the leader wrote its currentEpoch."""

    sid: int
    epoch: int


@dataclass(frozen=True)
class EpochEstablished:
    """A quorum acknowledged NEWLEADER for ``epoch``, whose initial history is ``history``."""

    sid: int
    epoch: int
    history: Log


@dataclass(frozen=True)
class TxnProposed:
    """A leader proposed a transaction."""

    sid: int
    txn: Txn


@dataclass(frozen=True)
class TxnCommitted:
    """A leader of ``epoch`` committed a transaction."""

    sid: int
    epoch: int
    txn: Txn


@dataclass(frozen=True)
class ConfigurationActivated:
    """A leader committed and activated a configuration."""

    sid: int
    configuration: Configuration


Event = ConfigurationActivated | EpochLed | EpochEstablished | TxnProposed | TxnCommitted
