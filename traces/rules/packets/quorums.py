"""Quorums on the wire: the servers that gave a leader their word, and those that may have given it unheard.

A capture may lack connections, or have some that cannot be read. Then a quorum that is not seen is not decided.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Ballot, Closed, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.results.finding import Finding
from zabcheck.traces.rules.ack_tracker import Copies, Return, named
from zabcheck.traces.rules.base import Rule
from zabcheck.traces.rules.connections import LearnerConnection, LearnerConnections
from zabcheck.traces.rules.packets.deferred_findings import Suspicions, capture_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from zabcheck.traces.membership.members import Members
    from zabcheck.traces.rules.base import Ledger

MEETINGS = 20_000
"""Pairs of servers that are remembered, since a connection of theirs was seen."""
SECRET = ("TLS", "SASL")
"""Words that tell that a connection could not be understood, but may be one of servers."""
UNCHANGED = "the ensemble"
"""The track on which a change of the ensemble would show: findings about quorums wait for it to the end."""


@dataclass(eq=False)
class MemberConnection(LearnerConnection):
    """A connection, and what the learner brought."""

    info: Sent | None = None
    position: int = 0
    """the number of its FOLLOWERINFO among all packets"""
    reign: LeadershipOnWire | None = None
    offer: Sent | None = None
    """LEADERINFO, if it was not known then who the leader is"""
    sync: Sent | None = None
    end: int = 0
    """the last zxid of the history that it was given so far"""
    had: int | None = None
    """the last zxid that the learner reported"""
    back: Return | None = None
    """the earlier zxid to which it was synchronized"""
    committed: int = 0
    """the last zxid that it was told to commit"""


@dataclass(eq=False)
class LeadershipOnWire:
    """A leader's time with one epoch."""

    capture: str
    leader: int
    epoch: int
    offered: Sent
    position: int
    whole: bool = False
    """true if its beginning was seen: a quorum came to it"""
    members: list[MemberConnection] = field(default_factory=list)
    promised: set[int] = field(default_factory=set)
    synchronizes: bool = False
    """true if a learner was synchronized"""
    given: dict[int, int] = field(default_factory=dict)
    """the end of the history with which a server got NEWLEADER"""
    supporters: dict[int, int] = field(default_factory=dict)
    """the number of each server's acknowledgement of NEWLEADER among all packets"""
    active: bool = False
    initial: Sent | None = None
    """the DIFF or SNAP with the latest zxid of an earlier epoch: what the leader began with"""
    copies: Copies = field(default_factory=Copies)
    joined: dict[int, MemberConnection] = field(default_factory=dict)
    """the latest connection on which a server got NEWLEADER"""
    committed: int = 0
    last: Sent | None = None
    """the packet that showed that so much is committed"""
    told: set[str] = field(default_factory=set)
    """properties of which it was told that they are not decided"""


class Quorums(Rule):
    """The part of a rule over all connections that knows whom a capture lets hear."""

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._links = LearnerConnections(MemberConnection)
        self._suspicions = Suspicions(ledger)
        self._waiting: dict[tuple[str, int], dict[str, MemberConnection]] = {}
        self._meetings: set[tuple[str, frozenset[int | None]]] = set()
        self._unheard: dict[tuple[str, int | None], int] = {}
        """servers with a connection that cannot be read, by capture, and where; ``None`` for one of unknown servers"""
        self._position = 0
        self._reconfigured = False

    def finish(self) -> None:
        """Nothing more comes."""
        self._suspicions.finish()

    # What is seen

    def _met(self, event: Ballot | Sent) -> None:
        if event.server is not None and event.to is not None and len(self._meetings) < MEETINGS:
            self._meetings.add((capture_of(event.track), frozenset((event.server, event.to))))

    def _lost(self, event: Missing | Unrecognised) -> None:
        self._suspicions.lost(event.track)
        link = self._links.at(event.track)
        if link is not None:
            link.broken = True
        elif event.track.count("/") > 1 and (
            isinstance(event, Missing) or any(w in event.what for w in SECRET)
        ):
            self._hush(capture_of(event.track), event.server)

    def _hush(self, capture: str, sid: int | None) -> None:
        """From now on it is known that a server said something that cannot be read; ``None`` is any server."""
        self._unheard[capture, sid] = self._position
        for each in self.members.until().voters if sid is None else (sid,):
            self._suspicions.lost(_silence(capture, each))

    def _closed(self, event: Closed) -> None:
        """End a connection. A learner that came and left still counts (``Leader.getEpochToPropose``)."""
        self._suspicions.heard(event.track)
        self._links.close(event.track)

    def _unseen(self, reign: LeadershipOnWire) -> frozenset[int]:
        """Voters that may have given their word without being heard."""
        capture, leader = reign.capture, reign.leader
        broken = {m.learner for m in reign.members if m.broken}
        heard = self._heard(reign)
        return frozenset(
            sid
            for sid in self.members.until().voters
            if sid in broken
            or any(self._unheard.get((capture, who), -1) >= reign.position for who in (sid, None))
            or (sid not in heard and not self._would_be_heard(capture, sid, leader))
        )

    @staticmethod
    def _heard(reign: LeadershipOnWire) -> set[int | None]:
        """The learners that have a connection with the leader that can be read."""
        return {m.learner for m in reign.members} - {m.learner for m in reign.members if m.broken}

    def _would_be_heard(self, capture: str, sid: int, leader: int) -> bool:
        """True if a connection of the two would have been captured and understood: it was in other cases."""
        met = (capture, frozenset((sid, leader))) in self._meetings
        return met and not any((capture, who) in self._unheard for who in (sid, None))

    def _quorum(
        self,
        name: str,
        members: Members,
        reign: LeadershipOnWire,
        given: Iterable[int],
        event: Sent,
        what: str,
        finding: Finding | None = None,
    ) -> None:
        """Decide whether enough servers gave their word, if all that may have are heard."""
        inside = frozenset((*given, reign.leader))
        if members.is_quorum(inside):
            self.ledger.checked[name] += 1
            return
        unseen = self._unseen(reign)
        if self._reconfigured:
            self._undecided(name, reign, event, "the ensemble was reconfigured")
            return
        if members.is_quorum(inside | unseen) or (event.type != "LEADERINFO" and not reign.whole):
            lacks = f"what {named(unseen - inside)} said" if unseen - inside else "its beginning"
            self._undecided(name, reign, event, f"the capture does not show {lacks}")
            return
        self._suspicions.hold(
            finding
            or Finding(
                property=name,
                server=reign.leader,
                observed=f"leader {reign.leader} of epoch {reign.epoch} sends {event.type} {zxid_of(event)} when "
                f"{named(inside)} {what}, itself counted",
                allowed=f"{event.type} after a quorum {what}",
                guard=f"a quorum of {named(members.voters)} is within {named(inside)}",
                events=(reign.offered, event),
            ),
            [m.learner_track for m in reign.members if not m.broken and m.learner not in inside]
            + [
                m.learner_track
                for m in self._waiting.get((reign.capture, reign.leader), {}).values()
                if m.learner not in inside
            ]
            + [_silence(reign.capture, sid) for sid in members.voters if sid not in self._heard(reign)]
            + [UNCHANGED],
        )

    def _undecided(self, name: str, reign: LeadershipOnWire, event: Sent, why: str) -> None:
        if name not in reign.told:
            reign.told.add(name)
            text = f"{name} of epoch {reign.epoch} is not decided: {why}"
            self.ledger.remark("undecided", text, event)


def _silence(capture: str, sid: int) -> str:
    """The track that stands for the connections of a server that were not seen."""
    return f"{capture}: server {sid}"


def zxid_of(event: Sent) -> str:
    """The zxid of a packet, if it has one."""
    return "" if event.zxid is None else str(Hex(event.zxid))
