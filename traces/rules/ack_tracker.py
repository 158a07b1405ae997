"""Copies on disk of what one leader proposes, as far as acknowledgements tell, and what takes one back.

An acknowledgement says that a server has a proposal on disk (``SendAckRequestProcessor``). It is void once the leader
brings that server back to an earlier zxid: TRUNC cuts its log there, SNAP replaces its database, and a server that
comes back with less has lost it. ``Leader.processAck`` counts it all the same. So a transaction can be committed that
one server has, and a crash of that server loses it.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.model.zookeeper.catalog.switches import Sync
from zabcheck.traces.event import Hex
from zabcheck.traces.results.finding import Finding

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from zabcheck.model.zookeeper.catalog.switches import Switches
    from zabcheck.traces.event import Base, Counted, Sent
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.rules.base import ValidationContext

MAX_PROPOSALS = 20_000
"""Proposals whose acknowledgements are remembered."""
MAX_COMMITTED_PROPOSALS = 1000
"""Committed ones among them: a packet that took a copy back may be seen after the commit that relied on it."""
STALE_ACK_BUG = "trunc-of-committed"
"""The known bug by which a leader counts void acknowledgements (`zabcheck.model.zookeeper.variants`)."""


class Rollback(NamedTuple):
    """A server's return to its leader, which brought it back to an earlier zxid."""

    zxid: int
    event: Base
    doubt: str | None = None
    """the reason why it may still have what it acknowledged above that"""


@dataclass
class ProposalAck:
    """An acknowledgement of a proposal."""

    event: Counted | Sent
    sid: int | None
    position: int = 0
    revoked_by: Rollback | None = None
    """the return that made it void"""


class AckTracker:
    """Acknowledgements of each proposal of one leader."""

    def __init__(self) -> None:
        self._acks: OrderedDict[int, list[ProposalAck]] = OrderedDict()

    def get_acks(self, zxid: int) -> list[ProposalAck]:
        """All acknowledgements of a proposal, void ones too, in their order."""
        return self._acks.get(zxid, [])

    def add(self, zxid: int, ack: ProposalAck) -> None:
        """Count an acknowledgement: the first of each server, or the first after a void one."""
        acks = self._acks.setdefault(zxid, [])
        if ack.sid is None or all(other.sid != ack.sid or other.revoked_by for other in acks):
            acks.append(ack)
        if len(self._acks) > MAX_PROPOSALS:
            self._acks.popitem(last=False)

    def revoke_acks(self, sid: int | None, back: Rollback) -> list[int]:
        """Make void what a server acknowledged above the zxid that it went back to; return the proposals."""
        found = []
        for zxid in [zxid for zxid in self._acks if zxid > back.zxid]:
            for ack in self._acks[zxid]:
                if ack.sid == sid and ack.revoked_by is None:
                    ack.revoked_by = back
                    found.append(zxid)
        return found

    def evict_committed(self, committed: int) -> None:
        """Drop committed proposals, except for the latest."""
        while len(self._acks) > MAX_COMMITTED_PROPOSALS and next(iter(self._acks)) <= committed:
            self._acks.popitem(last=False)


def explain_unreported_log(switches: Switches) -> str | None:
    """The reason why a returning server may have more on disk than it reports; ``None`` if it has not.

    It reports what it has applied. Some releases do not bring that up to the log when a server that serves leaves its
    leader (ZOOKEEPER-2845), others log proposals before a server serves (ZOOKEEPER-3911).
    """
    applies_log = switches.fast_forwards or not switches.retains_database
    if applies_log and Sync.QUEUE_ALL not in switches.newleader:
        return None
    return "servers of this release may have more on disk than they report"


@dataclass(frozen=True)
class UnderReplicatedCommit(Finding):
    """A transaction was committed when fewer than a quorum had it on disk."""


def build_under_replicated_finding(
    name: str,
    members: RecordedEnsemble,
    zxid: int,
    holders: Iterable[int],
    acks: Iterable[ProposalAck],
    commit: Base,
) -> UnderReplicatedCommit:
    """The finding that only ``holders`` had a transaction on disk when it was committed, since ``acks`` are void."""
    having = sorted(set(holders) & set(members.voters))
    copies = {0: "no copy on disk", 1: f"one copy on disk, that of server {format_sids(having)}"}.get(
        len(having), f"{len(having)} copies on disk, those of servers {format_sids(having)}"
    )
    void = [
        (ack, ack.revoked_by) for ack in acks if ack.revoked_by and ack.sid in {*members.voters} - {*having}
    ]
    return UnderReplicatedCommit(
        property=name,
        server=commit.server,
        observed=f"{Hex(zxid)} was committed with {copies}: "
        + ", ".join(
            f"server {ack.sid} had acknowledged it and went back to {Hex(back.zxid)}" for ack, back in void
        ),
        allowed="a commit when a quorum has it on disk: a server that went back to an earlier zxid has it no longer",
        guard=f"the servers that have {Hex(zxid)} must contain a quorum of {format_sids(members.voters)}: "
        f"they are {format_sids(having)}",
        events=(*(event for ack, back in void for event in (ack.event, back.event)), commit),
        known_bug=STALE_ACK_BUG,
        doubt=next((back.doubt for _, back in void if back.doubt), None),
        zxid=Hex(zxid),
    )


def format_sids(sids: Iterable[int]) -> str:
    """Servers by their numbers, the smallest first."""
    return ", ".join(map(str, sorted(sids))) or "nobody"


def describe_data_loss(ledger: ValidationContext) -> Iterator[str]:
    """The consequence of a commit with too few copies: a loss, if a later epoch left the transaction out."""
    violations = [found for found in ledger.findings if not found.doubt]
    scarce = [found for found in violations if isinstance(found, UnderReplicatedCommit)]
    gone = [found for found in scarce if ledger.is_discarded(found.zxid or 0)]
    if gone:
        yield f"{gone[0].observed}; it is gone"
    elif scarce:
        safe = "nothing is lost yet" if scarce == violations else "it is not lost yet"
        yield f"{scarce[0].observed}; {safe}, as far as this recording shows"
