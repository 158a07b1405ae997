"""The reigns of leaders on the wire: what a leader does on all its connections together, and what is left to the next.

A leader needs quorums: of servers that come to it, that promise its epoch, that acknowledge NEWLEADER, and that
acknowledge each proposal. Its own word never crosses the wire and counts as given. A server that cannot be heard in the
capture may have given it as well; then nothing is decided.
"""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.transactions import differ_by_digest
from zabcheck.traces.event import Ballot, Closed, Handshake, Hex, Missing, Sent, Unrecognised
from zabcheck.traces.membership.members import is_unset
from zabcheck.traces.rules.ack_tracker import BUG as SCARCE
from zabcheck.traces.rules.ack_tracker import Ack, Return, may_have_more, scarce
from zabcheck.traces.rules.base import evidence
from zabcheck.traces.rules.connections import ACTIVATIONS, COMMITS, INFO, INFORMS, PROPOSALS, SYNCS
from zabcheck.traces.rules.packets.deferred_findings import capture_of
from zabcheck.traces.rules.packets.quorums import (
    UNCHANGED,
    LeadershipOnWire,
    MemberConnection,
    Quorums,
    zxid_of,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from zabcheck.traces.rules.base import Handlers, Ledger

OFFERED = "EpochSupport"
ACTIVATED = "ActivationSupport"
COMMITTED = "CommitSupport"
SAME = "SameZxid"
ONE = "Leadership2"
INITIAL = "LeaderLogCompleteness"
CAPTURE = "a packet capture of all connections of a leader, from the beginning of its epoch"
FIRST = "In a capture, a quorum's acknowledgements come first."
REMEMBERED = 20_000
"""Proposals whose bodies are remembered."""
REIGNS = 1000
"""Reigns that are remembered."""


class Reigns(Quorums):
    """Quorums, epochs and histories over all connections."""

    properties = (
        evidence(OFFERED, CAPTURE),
        evidence(ACTIVATED, CAPTURE, FIRST),
        evidence(COMMITTED, CAPTURE, FIRST),
        evidence(
            SAME,
            "a packet capture",
            "In a capture, it stands for the same bytes on all connections.",
            of_members=False,
        ),
        evidence(
            ONE,
            "a packet capture",
            "In a capture, one server sends NEWLEADER of it, and none of an earlier one afterwards.",
        ),
        evidence(
            INITIAL,
            "a packet capture of two epochs",
            "The history that a leader gives to a learner has all that earlier leaders had committed.",
        ),
    )

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._reigns: OrderedDict[tuple[str, int, int], LeadershipOnWire] = OrderedDict()
        self._latest: dict[tuple[str, int], LeadershipOnWire] = {}
        self._bodies: OrderedDict[int, Sent] = OrderedDict()
        self._begun: dict[int, tuple[int, Sent]] = {}

    def handlers(self) -> Handlers:
        """The packets of a capture, and its gaps."""
        return {
            Sent: self._sent,
            Closed: self._closed,
            Missing: self._lost,
            Unrecognised: self._lost,
            Ballot: self._met,
            Handshake: lambda e: self._suspicions.heard(e.track),
        }

    def _sent(self, event: Sent) -> None:
        self._position += 1
        self._suspicions.heard(event.track)
        if event.type in ACTIVATIONS and not (self._reconfigured or self.members.succession):
            self._reconfigured = True
            self._suspicions.lost(UNCHANGED, "the ensemble was reconfigured")
        link = self._links.of(event)
        if link.broken:
            return
        by_leader = link.is_leaders(event)
        if link.leader is None or link.learner is None:
            self._same(event)
            if event.type == "LEADERINFO":
                link.offer = event
            return
        self._met(event)
        if link.offer is not None and link.reign is None:
            self._bind(link, link.leader, link.offer)
        if link.reign is None and event.type in ("ACKEPOCH", "ACK"):
            # The answer to a LEADERINFO that was not seen.
            self._hush(capture_of(event.track), link.learner)
        step = (self._STEPS if by_leader else self._ANSWERS).get(event.type)
        if step is not None:
            step(self, link, event)

    def _bind(self, link: MemberConnection, leader: int, offer: Sent) -> None:
        """Join a connection whose leader was not known until now with the epoch that was offered on it."""
        if offer.zxid is not None:
            reign = self._reign(capture_of(offer.track), leader, offer.zxid >> 32, offer)
            reign.whole = False
            link.reign = reign
            reign.members.append(link)

    def _reign(self, capture: str, leader: int, epoch: int, offer: Sent) -> LeadershipOnWire:
        reign = self._reigns.get((capture, leader, epoch))
        if reign is None:
            reign = LeadershipOnWire(capture, leader, epoch, offer, self._position)
            self._reigns[capture, leader, epoch] = reign
            if len(self._reigns) > REIGNS:
                self._reigns.popitem(last=False)
            latest = self._latest.get((capture, leader))
            if latest is None or epoch > latest.epoch:
                self._latest[capture, leader] = reign
        return reign

    # What learners say

    def _info(self, link: MemberConnection, event: Sent) -> None:
        link.info, link.position = event, self._position
        if link.leader is not None:
            self._waiting.setdefault((capture_of(event.track), link.leader), {})[link.connection] = link

    def _ackepoch(self, link: MemberConnection, event: Sent) -> None:
        if event.zxid is not None and not is_unset(event.zxid):
            link.had = event.zxid
        if link.reign is not None and event.epoch != -1 and link.learner is not None and not link.observer:
            link.reign.promised.add(link.learner)

    def _ack(self, link: MemberConnection, event: Sent) -> None:
        reign = link.reign
        if reign is None or event.zxid is None or link.learner is None or link.observer:
            return
        if event.zxid == reign.epoch << 32:
            reign.supporters.setdefault(link.learner, self._position)
        elif event.zxid > reign.committed or reign.copies.of(event.zxid):
            later = reign.joined.get(link.learner, link)
            is_late = later.position > link.position and later.back and event.zxid > later.back.zxid
            ack = Ack(event, link.learner, self._position, later.back if is_late else None)
            reign.copies.add(event.zxid, ack)

    # What leaders do

    def _leaderinfo(self, link: MemberConnection, event: Sent) -> None:
        if event.zxid is None or link.leader is None:
            return
        capture, leader, epoch = capture_of(event.track), link.leader, event.zxid >> 32
        waiting = self._waiting.setdefault((capture, leader), {})
        latest = self._latest.get((capture, leader))
        if latest is not None and epoch < latest.epoch and link.position > latest.position:
            self._two_epochs(latest, epoch, event)
        fresh = (capture, leader, epoch) not in self._reigns
        reign = self._reign(capture, leader, epoch, event)
        if fresh:
            came = [m for m in waiting.values() if not m.observer and m.info is not None]
            below = {
                m.learner for m in came if m.info and m.info.zxid is not None and m.info.zxid >> 32 < epoch
            }
            given = {sid for sid in below if sid is not None}
            reign.whole = self.members.until(epoch << 32).is_quorum(frozenset((*given, leader)))
            if not link.observer:
                self._quorum(
                    OFFERED,
                    self.members.until(epoch << 32),
                    reign,
                    given,
                    event,
                    "had come to it with an earlier epoch",
                )
        waiting.pop(link.connection, None)
        link.reign = reign
        reign.members.append(link)

    def _two_epochs(self, later: LeadershipOnWire, epoch: int, event: Sent) -> None:
        if not self.ledger.judge(ONE, False):
            self.report(
                ONE,
                server=later.leader,
                observed=f"server {later.leader} acts as leader of epoch {epoch} ({event.type} {zxid_of(event)}) after "
                f"it had offered epoch {later.epoch}",
                allowed=f"nothing in an epoch before {later.epoch}",
                guard=f"epoch is the latest that the leader offered: {epoch} == {later.epoch}",
                events=(later.offered, event),
            )

    def _alone(self, reign: LeadershipOnWire, cause: int | None, event: Sent) -> None:
        """A leader that acts on what it read after it had offered a later epoch has two at once.

        Without such a cause, the bytes may be of an ended process, which the kernel sends for a long time.
        """
        latest = self._latest.get((reign.capture, reign.leader))
        if (
            latest is not None
            and latest.epoch > reign.epoch
            and cause is not None
            and cause > latest.position
        ):
            self._two_epochs(latest, reign.epoch, event)

    def _synchronize(self, link: MemberConnection, event: Sent) -> None:
        reign = link.reign
        link.sync, link.end = event, event.zxid or 0
        if event.type != "DIFF" and event.zxid is not None:
            link.back = Return(event.zxid, event)
        elif link.had is not None:
            link.back = Return(link.had, event, may_have_more(self.members.switches))
        if reign is None:
            return
        if not reign.synchronizes and not link.observer:
            reign.synchronizes = True
            self._quorum(
                OFFERED,
                self.members.until(reign.epoch << 32),
                reign,
                reign.promised,
                event,
                "had promised its epoch",
            )
        earlier = event.zxid is not None and event.zxid >> 32 < reign.epoch and event.type != "TRUNC"
        if earlier and (reign.initial is None or (reign.initial.zxid or 0) < (event.zxid or 0)):
            reign.initial = event
            self._establish(reign, event)

    def _newleader(self, link: MemberConnection, event: Sent) -> None:
        reign = link.reign
        if reign is None or link.learner is None:
            return
        if not link.observer:
            other = self._begun.setdefault(reign.epoch, (reign.leader, event))
            if not self.ledger.judge(ONE, other[0] == reign.leader):
                self.report(
                    ONE,
                    server=reign.leader,
                    observed=f"servers {other[0]} and {reign.leader} both send NEWLEADER of epoch {reign.epoch}",
                    allowed="one leader of an epoch",
                    guard=f"leader of epoch {reign.epoch} is the same: {other[0]}, {reign.leader}",
                    events=(other[1], event),
                )
            reign.given[link.learner] = max(link.end, reign.given.get(link.learner, 0))
            self._take_back(link, reign, link.learner)
        self._initial(link, reign, event)

    def _take_back(self, link: MemberConnection, reign: LeadershipOnWire, learner: int) -> None:
        """Make void what a learner lost by being synchronized, and look again at commits that relied on it.

        A commit that is decided before ``Leader.startForwarding`` stands before NEWLEADER on this connection, and it
        may be older than the decision to synchronize so. Any other is later.
        """
        reign.joined[learner] = link
        for zxid in reign.copies.take_back(learner, link.back) if link.back else ():
            if zxid <= min(reign.committed, link.had or 0) and reign.last:
                early = (
                    f"server {learner} may have had it when it was committed"
                    if zxid <= link.committed
                    else None
                )
                self._on_disk(reign, zxid, reign.last, early)

    def _initial(self, link: MemberConnection, reign: LeadershipOnWire, event: Sent) -> None:
        """Compare the history that a learner is given with the commits of earlier epochs."""
        earlier = [
            r for r in self._reigns.values() if r.epoch < reign.epoch and r.last is not None and r.committed
        ]
        if not earlier or link.sync is None:
            return
        lost = max(earlier, key=lambda r: r.committed)
        self.ledger.left_out.append(range(link.end + 1, reign.epoch << 32))
        if not self.ledger.judge(INITIAL, link.end >= lost.committed, alias="InitialHistoryIntegrity"):
            self.report(
                INITIAL,
                server=reign.leader,
                observed=f"leader {reign.leader} of epoch {reign.epoch} gives server {link.learner} a history that "
                f"ends at {hex(link.end)}, but {hex(lost.committed)} was committed in epoch {lost.epoch}",
                allowed=f"a history with {hex(lost.committed)} in it",
                guard=f"end of the initial history is not before what was committed: {hex(link.end)}, "
                f"{hex(lost.committed)}",
                events=tuple(e for e in (lost.last, link.sync, event) if e is not None),
                known_bug=self._bug(reign, lost.committed),
                zxid=lost.committed,
            )

    def _bug(self, reign: LeadershipOnWire, committed: int) -> str | None:
        """The bug by which the leader lost what an earlier one had given it.

        Had that one become active by its acknowledgement, or had it only taken over the epoch?
        """
        before = [r for r in self._reigns.values() if r.epoch < reign.epoch]
        if any(ack.void for r in before for ack in r.copies.of(committed)):
            return SCARCE
        had = [r for r in before if r.given.get(reign.leader, 0) >= committed]
        if any(r.active and reign.leader in r.supporters for r in had):
            return "ZOOKEEPER-4646"
        return "ZOOKEEPER-4643" if had else None

    def _establish(self, reign: LeadershipOnWire, event: Sent) -> None:
        """The history of an active leader is committed."""
        initial = reign.initial
        if (
            reign.active
            and initial is not None
            and initial.zxid is not None
            and initial.zxid > reign.committed
        ):
            reign.committed, reign.last = initial.zxid, event

    def _active(self, reign: LeadershipOnWire, event: Sent) -> None:
        if reign.active:
            return
        reign.active = True
        self._quorum(
            ACTIVATED,
            self.members.at(reign.epoch << 32),
            reign,
            reign.supporters,
            event,
            "had acknowledged NEWLEADER",
        )
        self._establish(reign, event)

    def _uptodate(self, link: MemberConnection, event: Sent) -> None:
        reign = link.reign
        if reign is None or link.learner is None:
            return
        if not link.observer:
            self._active(reign, event)
            self._alone(reign, reign.supporters.get(link.learner), event)

    def _proposal(self, link: MemberConnection, event: Sent) -> None:
        self._same(event)
        reign = link.reign
        if event.zxid is None:
            return
        link.end = max(link.end, event.zxid)
        if reign is not None and not link.observer and event.zxid >> 32 == reign.epoch:
            self._active(reign, event)
        if event.type in INFORMS:
            self._commit(link, event)

    def _commit(self, link: MemberConnection, event: Sent) -> None:
        reign, zxid = link.reign, event.zxid
        if reign is None or zxid is None or zxid >> 32 != reign.epoch:
            return
        link.committed = max(zxid, link.committed)
        if zxid <= reign.committed:
            return
        self._on_disk(reign, zxid, event)
        self._alone(reign, self._completed(reign, zxid), event)
        reign.committed, reign.last = zxid, event
        reign.copies.forget(zxid)

    def _on_disk(self, reign: LeadershipOnWire, zxid: int, event: Sent, doubt: str | None = None) -> None:
        """Decide whether a quorum had a committed transaction, by the acknowledgements that still count."""
        acks, members = reign.copies.of(zxid), self.members.at(zxid)
        having = {reign.leader, *(ack.sid for ack in acks if ack.sid and not ack.void)}

        found = None
        if self._completed(reign, zxid) is not None and not members.is_quorum(frozenset(having)):
            found = scarce(COMMITTED, members, zxid, having, acks, event)
            found = replace(found, doubt=found.doubt or doubt)
        self._quorum(COMMITTED, members, reign, having, event, f"had acknowledged {Hex(zxid)}", found)

    def _completed(self, reign: LeadershipOnWire, zxid: int) -> int | None:
        """The position of the acknowledgement that made a quorum as ``Leader.processAck`` counts, void ones too."""
        inside = {reign.leader}
        for ack in reign.copies.of(zxid):
            inside.add(ack.sid or 0)
            if self.members.at(zxid).is_quorum(frozenset(inside)):
                return ack.position
        return None

    def _same(self, event: Sent) -> None:
        if event.zxid is None or event.body is None or event.type not in PROPOSALS:
            return
        first = self._bodies.setdefault(event.zxid, event)
        if len(self._bodies) > REMEMBERED:
            self._bodies.popitem(last=False)
        if first is event or first.body is None:
            return
        body, other = event.body, first.body
        if differ_by_digest(body, other):
            text = f"proposal {event.zxid} is sent with and without a digest"
            self.ledger.remark("digest left out", text, first, event)
            return
        if not self.ledger.judge(SAME, body == other, alias="ProposalAgreement"):
            self.report(
                SAME,
                observed=f"{event.type} {event.zxid} of server {event.server} to {event.to} has other bytes than that "
                f"of server {first.server} to {first.to}",
                allowed="the same bytes for the same zxid",
                guard=f"checksum and length are the same: {other}, {body}",
                events=(first, event),
                zxid=event.zxid,
            )

    _STEPS: Mapping[str, Callable[[Reigns, MemberConnection, Sent], None]] = {
        "LEADERINFO": _leaderinfo,
        **dict.fromkeys(SYNCS, _synchronize),
        "NEWLEADER": _newleader,
        "UPTODATE": _uptodate,
        **dict.fromkeys(PROPOSALS, _proposal),
        **dict.fromkeys(COMMITS, _commit),
    }
    _ANSWERS: Mapping[str, Callable[[Reigns, MemberConnection, Sent], None]] = {
        **dict.fromkeys(INFO, _info),
        "ACKEPOCH": _ackepoch,
        "ACK": _ack,
    }
