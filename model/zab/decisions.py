"""The protocol's decision points, as methods that a variant can override.

`Rules` implements the published protocol. Each subclass in `variants` overrides one or two methods.
"""

# ruff: noqa: ARG002 - some arguments are used only by subclasses

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.model.transaction import Zxid, next_zxid
from zabcheck.model.zab.history import LogEntry

if TYPE_CHECKING:
    from zabcheck.checker import Id
    from zabcheck.model.transaction import Txn
    from zabcheck.model.zab.history import History, Log
    from zabcheck.model.zab.state import Peer, Report, Server


@dataclass(frozen=True)
class Rules:
    """The decisions of Zab as published. Subclass it to define a variant of the protocol."""

    # Discovery

    def is_quorum(self, members: int, servers: int) -> bool:
        """Return whether ``members`` servers are a majority of ``servers``."""
        return 2 * members > servers

    def new_epoch(self, accepted: tuple[int, ...]) -> int:
        """Return an epoch greater than all the accepted epochs that a quorum reported (paper, l.1.1)."""
        return max(accepted) + 1

    def may_accept(self, offered: int, accepted: int) -> bool:
        """Return whether a follower accepts the offered epoch; it refuses an earlier one (paper, f.1.2)."""
        return offered >= accepted

    def promise(self, offered: int, accepted: int) -> int:
        """Return the follower's accepted epoch after NEWEPOCH. It then rejects leaders of earlier epochs."""
        return offered

    def initial_history(self, leader: Id, reports: Mapping[Id, Report]) -> tuple[Txn, ...]:
        """Return the most recent reported log: highest current epoch, then highest last zxid (paper, l.1.2).

        Tied servers have equal logs, except in mutants. Ties are broken by content, not by server id,
        to keep the model symmetric.
        """
        summaries = {server: report.summary for server, report in reports.items()}
        best = max(summaries.values())
        return max(reports[server].txns for server, summary in summaries.items() if summary == best)

    # Synchronization

    def history_to_send(self, leader: Server) -> Log:
        """Return the history for NEWLEADER: the leader's log with its acknowledgements (paper, l.2.1, l.3.3)."""
        return leader.history.value

    def keeps_promise(self, offered: int, accepted: int) -> bool:
        """Return whether NEWLEADER is for the epoch that the follower accepted (paper, f.2.1)."""
        return offered == accepted

    def adopt(self, history: History, received: Log) -> None:
        """Replace the follower's log with the leader's (paper, f.2.1)."""
        history.value = received

    def established_up_to(self, leader: Server) -> int:
        """Return the index up to which a leader delivers when its epoch is established: its whole log."""
        return leader.history.length

    def announces_establishment(self) -> bool:
        """Return whether the leader sends COMMITLD once a quorum has acknowledged NEWLEADER (paper, l.2.2)."""
        return True

    def latecomer_delivers_up_to(self, acknowledged: Zxid, committed: Zxid) -> Zxid:
        """Return the zxid in COMMITLD for a follower that joins an established epoch (paper, l.3.4).

        The paper leaves this open. Issue 3 of the specification explains why it is the last committed zxid.
        """
        return committed

    def delivers_initial_history(self) -> bool:
        """Return whether a follower delivers up to the zxid in COMMITLD (paper, f.2.2)."""
        return True

    # Broadcast

    def next_zxid(self, last: Zxid, epoch: int) -> Zxid:
        """Return the zxid of the next proposal. The counter restarts in each epoch."""
        return next_zxid(last, epoch)

    def hears_proposals(self, peer: Peer) -> bool:
        """Return whether a follower is sent proposals: yes, once it was sent NEWLEADER (specification, issue 1)."""
        return peer.acke.connected

    def redundant_proposal_is_legal(self) -> bool:
        """Return whether a proposal may repeat a transaction of the preceding NEWLEADER (specification, issue 2)."""
        return True

    def acknowledges_redundant_proposal(self) -> bool:
        """Return whether a follower acknowledges a proposal that it already received in NEWLEADER."""
        return False

    def log(self, history: History, txn: Txn) -> None:
        """Append a proposal to a follower's log, before the follower acknowledges it (paper, f.3.2)."""
        history.append(LogEntry(txn, frozenset()))

    def may_commit(self, index: int, committed: int, acks: int, servers: int) -> bool:
        """Return whether entry ``index`` has a quorum and all earlier entries are committed (paper, l.3.2)."""
        return committed >= index - 1 and self.is_quorum(acks, servers)

    # Faults

    def forgets_messages_of_broken_connection(self) -> bool:
        """Return whether messages in transit are lost when their connection breaks."""
        return True

    def restart(self, server: Server) -> None:
        """Reset the server's delivery position after a restart. Its epochs and log are durable."""
        server.forget_deliveries()
