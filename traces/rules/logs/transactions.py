"""Single transactions, where a log at a low level or an implementation shows them: proposed, counted, committed."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import TYPE_CHECKING

from zabcheck.traces import event as e
from zabcheck.traces.rules.ack_tracker import Ack, Copies, Return, may_have_more, named, scarce
from zabcheck.traces.rules.base import Rule, evidence
from zabcheck.traces.rules.zxid_ranges import follows

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import Handlers, Ledger

PROPOSED = "ProposalOrder"
ORDER = "CommitOrder"
QUORUM = "CommitSupport"
TREES = "TreeAgreement"
REMEMBERED = 100_000
"""Transactions whose trees are remembered; those with the smallest zxids are dropped first."""


@dataclass
class Pipeline:
    """The transactions of a server in its present role: proposed, acknowledged, committed, applied."""

    proposed: e.Proposed | None = None
    committed: e.Committed | None = None
    applied: e.Applied | None = None
    copies: Copies = field(default_factory=Copies)
    counts: bool = False
    """true if acknowledgements are seen at all"""


class Transactions(Rule):
    """Proposals, acknowledgements, commits and trees."""

    properties = (
        evidence(PROPOSED, "logs of leaders at DEBUG, or a recording of an implementation", of_members=False),
        evidence(ORDER, "logs at DEBUG, or a recording of an implementation", of_members=False),
        evidence(
            QUORUM,
            "logs of leaders at TRACE, or a recording of an implementation",
            "In logs, the leader has counted a quorum's acknowledgements.",
        ),
        evidence(TREES, "logs of two servers at DEBUG, or recordings with digests", of_members=False),
    )

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._servers: dict[int, Pipeline] = {}
        self._trees: dict[int, e.Applied] = {}
        self._read: dict[int, e.Loaded] = {}

    def handlers(self) -> Handlers:
        """The events of transactions, and those that end a role."""
        return {
            e.Started: self._fresh,
            e.RoleTaken: self._fresh,
            e.Loaded: self._loaded,
            e.Missing: self._missing,
            e.Proposed: self._proposed,
            e.Counted: self._counted,
            e.SyncInputs: self._synchronizes,
            e.Committed: self._committed,
            e.Applied: self._applied,
        }

    def _fresh(self, event: e.Base) -> None:
        self._servers[event.server or 0] = Pipeline()

    def _loaded(self, event: e.Loaded) -> None:
        """The digest of a tree that was read from disk is in a log at any level, but does not decide.

        It also counts what a fuzzy snapshot leaves behind (``cversion``), so that equal data may differ in it.
        """
        self._fresh(event)
        other = self._read.setdefault(int(event.zxid), event)
        if other.digest != event.digest:
            text = (
                f"at {event.zxid} server {event.server} has a tree with digest {event.digest}, "
                f"server {other.server} one with {other.digest}"
            )
            self.ledger.remark("different tree", text, other, event)

    def _missing(self, event: e.Missing) -> None:
        if event.track.endswith("/log"):
            self._fresh(event)

    def _of(self, event: e.Base) -> Pipeline:
        return self._servers.setdefault(event.server or 0, Pipeline())

    def _proposed(self, event: e.Proposed) -> None:
        me = self._of(event)
        if me.proposed is not None:
            self._follows(PROPOSED, me.proposed, event, "proposes")
        me.proposed = event

    def _follows(
        self, name: str, last: e.Proposed | e.Committed, event: e.Proposed | e.Committed, verb: str
    ) -> None:
        before, now = last.zxid, event.zxid
        if not self.ledger.judge(name, follows(before, now)):
            self.report(
                name,
                observed=f"server {event.server} {verb} {now} after {before}",
                allowed=f"{hex(before + 1)} next",
                guard=f"zxid must be the one before and 1: {now} == {hex(before + 1)}",
                events=(last, event),
            )

    def _counted(self, event: e.Counted) -> None:
        me = self._of(event)
        me.counts = True
        me.copies.add(int(event.zxid), Ack(event, event.sender))

    def _synchronizes(self, event: e.SyncInputs) -> None:
        """A learner that has more than is committed is cut back, one that has less than it acknowledged has lost it."""
        me = self._of(event)
        committed = int(event.max_committed or event.last_processed)
        back = Return(committed, event)
        if event.peer_last <= committed:
            back = Return(int(event.peer_last), event, may_have_more(self.members.switches))
        for zxid in me.copies.take_back(event.learner, back):
            if me.committed is not None and zxid <= min(me.committed.zxid, event.peer_last):
                self._enough(me.committed, zxid, me.copies.of(zxid))

    def _committed(self, event: e.Committed) -> None:
        me = self._of(event)
        if me.committed is not None:
            self._follows(ORDER, me.committed, event, "commits")
        me.committed = event
        if me.counts and me.proposed is not None and event.zxid <= me.proposed.zxid:
            self._enough(event, int(event.zxid), me.copies.of(int(event.zxid)))
        me.copies.forget(int(event.zxid))

    def _enough(self, commit: e.Committed, zxid: int, acks: list[Ack]) -> None:
        """A quorum has what is committed on disk, by acknowledgements that still count."""
        valid = [ack for ack in acks if not ack.void]
        if self.ledger.judge(QUORUM, self._is_quorum(zxid, valid), alias="CommitQuorum"):
            return
        lacking = self.ledger.lacks("log", commit.server)
        if self._is_quorum(zxid, acks):
            having = [ack.sid for ack in valid if ack.sid is not None]
            found = scarce(QUORUM, self.members.at(zxid), zxid, having, acks, commit)
            self.ledger.add(replace(found, doubt=found.doubt or self._had_quorum(zxid, acks) or lacking))
            return
        self.report(
            QUORUM,
            observed=f"leader {commit.server} commits {e.Hex(zxid)} after {len(acks)} acknowledgements",
            allowed="a commit after acknowledgements of a quorum",
            guard=f"the servers that acknowledged {e.Hex(zxid)} must contain a quorum of "
            f"{named(self.members.at(zxid).voters)}: "
            f"they are {named({ack.sid for ack in acks if ack.sid is not None})}",
            events=(*(ack.event for ack in acks), commit),
            doubt=lacking,
            zxid=zxid,
        )

    def _is_quorum(self, zxid: int, acks: list[Ack]) -> bool:
        """True if enough acknowledged; one of an unknown server may be of any that is not among the others."""
        known = {ack.sid for ack in acks if ack.sid is not None}
        members = self.members.at(zxid)
        others = [sid for sid in members.voters if sid not in known]
        unknown = min(len(others), sum(ack.sid is None for ack in acks))
        return any(members.is_quorum(frozenset((*known, *some))) for some in combinations(others, unknown))

    def _had_quorum(self, zxid: int, acks: list[Ack]) -> str | None:
        """The reason for doubt if a quorum had the transaction at one time: the decision to commit may be that old."""
        for back in filter(None, (ack.void for ack in acks)):
            end = back.shown_by.seq
            if self._is_quorum(
                zxid, [a for a in acks if a.event.seq < end <= (a.void.shown_by.seq if a.void else end)]
            ):
                return "a quorum had it before, and the commit may have been decided then"
        return None

    def _applied(self, event: e.Applied) -> None:
        me = self._of(event)
        last, me.applied = me.applied, event
        if last is not None and not self.ledger.judge(
            ORDER, event.zxid > last.zxid or (event.zxid == last.zxid and last.digest is None)
        ):
            self.report(
                ORDER,
                observed=f"server {event.server} applies {event.zxid} after {last.zxid}",
                allowed=f"a zxid later than {last.zxid}",
                guard=f"zxid > the one before: {event.zxid} > {last.zxid}",
                events=(last, event),
            )
        if event.digest is None:
            return
        other = self._trees.setdefault(int(event.zxid), event)
        if other is event:
            return
        if not self.ledger.judge(TREES, other.digest == event.digest):
            self.report(
                TREES,
                observed=f"after {event.zxid} server {event.server} has another tree than server {other.server}",
                allowed="the same tree after the same transactions",
                guard=f"digest after {event.zxid}: {event.digest} == {other.digest}",
                events=(other, event),
            )
        if len(self._trees) > REMEMBERED:
            for zxid in sorted(self._trees)[: REMEMBERED // 2]:
                del self._trees[zxid]
