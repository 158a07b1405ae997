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
    from zabcheck.traces.membership.members import Members
    from zabcheck.traces.rules.base import Ledger

MOST_PROPOSALS = 20_000
"""Proposals whose acknowledgements are remembered."""
MOST_COMMITTED = 1000
"""Committed ones among them: a packet that took a copy back may be seen after the commit that relied on it."""
BUG = "trunc-of-committed"
"""The known bug by which a leader counts void acknowledgements (`zabcheck.model.zookeeper.variants`)."""


class Return(NamedTuple):
    """A server's return to its leader, which brought it back to an earlier zxid."""

    zxid: int
    shown_by: Base
    doubt: str | None = None
    """the reason why it may still have what it acknowledged above that"""


@dataclass
class Ack:
    """An acknowledgement of a proposal."""

    event: Counted | Sent
    sid: int | None
    position: int = 0
    void: Return | None = None
    """the return that made it void"""


class Copies:
    """Acknowledgements of each proposal of one leader."""

    def __init__(self) -> None:
        self._acks: OrderedDict[int, list[Ack]] = OrderedDict()

    def of(self, zxid: int) -> list[Ack]:
        """All acknowledgements of a proposal, void ones too, in their order."""
        return self._acks.get(zxid, [])

    def add(self, zxid: int, ack: Ack) -> None:
        """Count an acknowledgement: the first of each server, or the first after a void one."""
        acks = self._acks.setdefault(zxid, [])
        if ack.sid is None or all(other.sid != ack.sid or other.void for other in acks):
            acks.append(ack)
        if len(self._acks) > MOST_PROPOSALS:
            self._acks.popitem(last=False)

    def take_back(self, sid: int | None, back: Return) -> list[int]:
        """Make void what a server acknowledged above the zxid that it went back to; return the proposals."""
        found = []
        for zxid in [zxid for zxid in self._acks if zxid > back.zxid]:
            for ack in self._acks[zxid]:
                if ack.sid == sid and ack.void is None:
                    ack.void = back
                    found.append(zxid)
        return found

    def forget(self, committed: int) -> None:
        """Drop committed proposals, except for the latest."""
        while len(self._acks) > MOST_COMMITTED and next(iter(self._acks)) <= committed:
            self._acks.popitem(last=False)


def may_have_more(switches: Switches) -> str | None:
    """The reason why a returning server may have more on disk than it reports; ``None`` if it has not.

    It reports what it has applied. Some releases do not bring that up to the log when a server that serves leaves its
    leader (ZOOKEEPER-2845), others log proposals before a server serves (ZOOKEEPER-3911).
    """
    applies_log = switches.fast_forwards or not switches.retains_database
    if applies_log and Sync.QUEUE_ALL not in switches.newleader:
        return None
    return "servers of this release may have more on disk than they report"


@dataclass(frozen=True)
class Scarce(Finding):
    """A transaction was committed when fewer than a quorum had it on disk."""


def scarce(
    name: str, members: Members, zxid: int, holders: Iterable[int], acks: Iterable[Ack], commit: Base
) -> Scarce:
    """The finding that only ``holders`` had a transaction on disk when it was committed, since ``acks`` are void."""
    having = sorted(set(holders) & set(members.voters))
    copies = {0: "no copy on disk", 1: f"one copy on disk, that of server {named(having)}"}.get(
        len(having), f"{len(having)} copies on disk, those of servers {named(having)}"
    )
    void = [(ack, ack.void) for ack in acks if ack.void and ack.sid in {*members.voters} - {*having}]
    return Scarce(
        property=name,
        server=commit.server,
        observed=f"{Hex(zxid)} was committed with {copies}: "
        + ", ".join(
            f"server {ack.sid} had acknowledged it and went back to {Hex(back.zxid)}" for ack, back in void
        ),
        allowed="a commit when a quorum has it on disk: a server that went back to an earlier zxid has it no longer",
        guard=f"the servers that have {Hex(zxid)} must contain a quorum of {named(members.voters)}: "
        f"they are {named(having)}",
        events=(*(event for ack, back in void for event in (ack.event, back.shown_by)), commit),
        known_bug=BUG,
        doubt=next((back.doubt for _, back in void if back.doubt), None),
        zxid=Hex(zxid),
    )


def named(sids: Iterable[int]) -> str:
    """Servers by their numbers, the smallest first."""
    return ", ".join(map(str, sorted(sids))) or "nobody"


def outlook(ledger: Ledger) -> Iterator[str]:
    """The consequence of a commit with too few copies: a loss, if a later epoch left the transaction out."""
    violations = [found for found in ledger.findings if not found.doubt]
    scarce = [found for found in violations if isinstance(found, Scarce)]
    gone = [found for found in scarce if ledger.is_left_out(found.zxid or 0)]
    if gone:
        yield f"{gone[0].observed}; it is gone"
    elif scarce:
        safe = "nothing is lost yet" if scarce == violations else "it is not lost yet"
        yield f"{scarce[0].observed}; {safe}, as far as this recording shows"
