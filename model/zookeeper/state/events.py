"""Events in a server that recordings, or properties of the whole ensemble, speak of."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zookeeper.state.log import Log


@dataclass(frozen=True)
class EpochLed:
    """A quorum accepted the epoch of a leader, and it wrote its current epoch."""

    sid: int
    epoch: int


@dataclass(frozen=True)
class EpochEstablished:
    """A quorum acknowledged NEWLEADER of ``epoch``, which begins with ``history``."""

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
    """A leader has the acknowledgements with which a configuration is committed."""

    sid: int
    configuration: Configuration


Event = ConfigurationActivated | EpochLed | EpochEstablished | TxnProposed | TxnCommitted
