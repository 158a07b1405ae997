"""The message types of ``Zab.tla``.

``epoch`` and ``zxid`` correspond to the specification's ``mepoch`` and ``mzxid``.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.model.transaction import Txn, Zxid
    from zabcheck.model.zab.history import Log


@dataclass(frozen=True)
class Cepoch:
    """Follower to leader: the last epoch the follower accepted (paper, f.1.1)."""

    epoch: int


@dataclass(frozen=True)
class Newepoch:
    """Leader to follower: the epoch the leader proposes (paper, l.1.1 and l.3.3)."""

    epoch: int


@dataclass(frozen=True)
class Ackepoch:
    """Follower to leader: accepts the new epoch, and reports the current epoch and log (paper, f.1.2)."""

    epoch: int
    history: Log


@dataclass(frozen=True)
class Newleader:
    """Leader to follower: the initial history of the epoch (paper, l.2.1 and l.3.3)."""

    epoch: int
    history: Log


@dataclass(frozen=True)
class Ackld:
    """Follower to leader: acknowledges NEWLEADER, whose history ends at ``zxid`` (paper, f.2.1)."""

    zxid: Zxid


@dataclass(frozen=True)
class Commitld:
    """Leader to follower: the epoch is established; deliver up to ``zxid`` (paper, l.2.2 and l.3.4)."""

    zxid: Zxid


@dataclass(frozen=True)
class Propose:
    """Leader to follower: log this transaction (paper, l.3.1)."""

    txn: Txn


@dataclass(frozen=True)
class Ack:
    """Follower to leader: the transaction is in the log (paper, f.3.2)."""

    zxid: Zxid


@dataclass(frozen=True)
class Commit:
    """Leader to follower: deliver this transaction (paper, l.3.2)."""

    zxid: Zxid


TO_LEADER = (Cepoch, Ackepoch, Ackld, Ack)
TO_FOLLOWER = (Newepoch, Newleader, Commitld, Propose, Commit)
Message = Cepoch | Newepoch | Ackepoch | Newleader | Ackld | Commitld | Propose | Ack | Commit
