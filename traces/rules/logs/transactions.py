"""Single transactions, where a log at a low level or an implementation shows them: proposed, counted, committed."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import TYPE_CHECKING

from zabcheck.traces import event as e
from zabcheck.traces.rules.ack_tracker import (
    AckTracker,
    ProposalAck,
    Rollback,
    build_under_replicated_finding,
    explain_unreported_log,
    format_sids,
)
from zabcheck.traces.rules.base import Rule, declare_property
from zabcheck.traces.rules.zxid_ranges import is_successor

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

PROPOSAL_ORDER = "ProposalOrder"
COMMIT_ORDER = "CommitOrder"
COMMIT_SUPPORT = "CommitSupport"
TREE_AGREEMENT = "TreeAgreement"
MAX_CACHED_DIGESTS = 100_000
"""Transactions whose trees are remembered; those with the smallest zxids are dropped first."""


@dataclass
class TransactionPipeline:
    """The transactions of a server in its present role: proposed, acknowledged, committed, applied."""

    last_proposed: e.Proposed | None = None
    last_committed: e.Committed | None = None
    last_applied: e.Applied | None = None
    acks: AckTracker = field(default_factory=AckTracker)
    logs_acks: bool = False
    """true if acknowledgements are seen at all"""


class TransactionRule(Rule):
    """Proposals, acknowledgements, commits and trees."""

    properties = (
        declare_property(
            PROPOSAL_ORDER,
            "logs of leaders at DEBUG, or a recording of an implementation",
            depends_on_membership=False,
        ),
        declare_property(
            COMMIT_ORDER, "logs at DEBUG, or a recording of an implementation", depends_on_membership=False
        ),
        declare_property(
            COMMIT_SUPPORT,
            "logs of leaders at TRACE, or a recording of an implementation",
            "In logs, the leader has counted a quorum's acknowledgements.",
        ),
        declare_property(
            TREE_AGREEMENT,
            "logs of two servers at DEBUG, or recordings with digests",
            depends_on_membership=False,
        ),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._pipelines: dict[int, TransactionPipeline] = {}
        self._first_applied: dict[int, e.Applied] = {}
        self._first_loaded: dict[int, e.Loaded] = {}

    def get_handlers(self) -> EventHandlers:
        """The events of transactions, and those that end a role."""
        return {
            e.Started: self._reset_pipeline,
            e.RoleTaken: self._reset_pipeline,
            e.Loaded: self._on_loaded,
            e.Missing: self._on_missing,
            e.Proposed: self._on_proposed,
            e.Counted: self._on_ack_counted,
            e.SyncInputs: self._on_sync_inputs,
            e.Committed: self._on_committed,
            e.Applied: self._on_applied,
        }

    def _reset_pipeline(self, event: e.Base) -> None:
        self._pipelines[event.server or 0] = TransactionPipeline()

    def _on_loaded(self, event: e.Loaded) -> None:
        """The digest of a tree that was read from disk is in a log at any level, but does not decide.

        It also counts what a fuzzy snapshot leaves behind (``cversion``), so that equal data may differ in it.
        """
        self._reset_pipeline(event)
        other = self._first_loaded.setdefault(int(event.zxid), event)
        if other.digest != event.digest:
            text = (
                f"at {event.zxid} server {event.server} has a tree with digest {event.digest}, "
                f"server {other.server} one with {other.digest}"
            )
            self.context.add_anomaly("different tree", text, other, event)

    def _on_missing(self, event: e.Missing) -> None:
        if event.track.endswith("/log"):
            self._reset_pipeline(event)

    def _get_pipeline(self, event: e.Base) -> TransactionPipeline:
        return self._pipelines.setdefault(event.server or 0, TransactionPipeline())

    def _on_proposed(self, event: e.Proposed) -> None:
        me = self._get_pipeline(event)
        if me.last_proposed is not None:
            self._check_successor(PROPOSAL_ORDER, me.last_proposed, event, "proposes")
        me.last_proposed = event

    def _check_successor(
        self, name: str, last: e.Proposed | e.Committed, event: e.Proposed | e.Committed, verb: str
    ) -> None:
        before, now = last.zxid, event.zxid
        if not self.context.judge(name, is_successor(before, now)):
            self.report(
                name,
                observed=f"server {event.server} {verb} {now} after {before}",
                allowed=f"{hex(before + 1)} next",
                guard=f"zxid must be the one before and 1: {now} == {hex(before + 1)}",
                events=(last, event),
            )

    def _on_ack_counted(self, event: e.Counted) -> None:
        me = self._get_pipeline(event)
        me.logs_acks = True
        me.acks.add(int(event.zxid), ProposalAck(event, event.sender))

    def _on_sync_inputs(self, event: e.SyncInputs) -> None:
        """A learner that has more than is committed is cut back, one that has less than it acknowledged has lost it."""
        me = self._get_pipeline(event)
        committed = int(event.max_committed or event.last_processed)
        back = Rollback(committed, event)
        if event.peer_last <= committed:
            back = Rollback(int(event.peer_last), event, explain_unreported_log(self.members.switches))
        for zxid in me.acks.revoke_acks(event.learner, back):
            if me.last_committed is not None and zxid <= min(me.last_committed.zxid, event.peer_last):
                self._check_commit_quorum(me.last_committed, zxid, me.acks.get_acks(zxid))

    def _on_committed(self, event: e.Committed) -> None:
        me = self._get_pipeline(event)
        if me.last_committed is not None:
            self._check_successor(COMMIT_ORDER, me.last_committed, event, "commits")
        me.last_committed = event
        if me.logs_acks and me.last_proposed is not None and event.zxid <= me.last_proposed.zxid:
            self._check_commit_quorum(event, int(event.zxid), me.acks.get_acks(int(event.zxid)))
        me.acks.evict_committed(int(event.zxid))

    def _check_commit_quorum(self, commit: e.Committed, zxid: int, acks: list[ProposalAck]) -> None:
        """A quorum has what is committed on disk, by acknowledgements that still count."""
        valid = [ack for ack in acks if not ack.revoked_by]
        if self.context.judge(COMMIT_SUPPORT, self._may_form_quorum(zxid, valid), alias="CommitQuorum"):
            return
        lacking = self.context.find_evidence_gap("log", commit.server)
        if self._may_form_quorum(zxid, acks):
            having = [ack.sid for ack in valid if ack.sid is not None]
            found = build_under_replicated_finding(
                COMMIT_SUPPORT, self.members.for_zxid(zxid), zxid, having, acks, commit
            )
            self.context.add_finding(
                replace(found, doubt=found.doubt or self._explain_earlier_quorum(zxid, acks) or lacking)
            )
            return
        self.report(
            COMMIT_SUPPORT,
            observed=f"leader {commit.server} commits {e.Hex(zxid)} after {len(acks)} acknowledgements",
            allowed="a commit after acknowledgements of a quorum",
            guard=f"the servers that acknowledged {e.Hex(zxid)} must contain a quorum of "
            f"{format_sids(self.members.for_zxid(zxid).voters)}: "
            f"they are {format_sids({ack.sid for ack in acks if ack.sid is not None})}",
            events=(*(ack.event for ack in acks), commit),
            doubt=lacking,
            zxid=zxid,
        )

    def _may_form_quorum(self, zxid: int, acks: list[ProposalAck]) -> bool:
        """True if enough acknowledged; one of an unknown server may be of any that is not among the others."""
        known = {ack.sid for ack in acks if ack.sid is not None}
        members = self.members.for_zxid(zxid)
        others = [sid for sid in members.voters if sid not in known]
        unknown = min(len(others), sum(ack.sid is None for ack in acks))
        return any(members.is_quorum(frozenset((*known, *some))) for some in combinations(others, unknown))

    def _explain_earlier_quorum(self, zxid: int, acks: list[ProposalAck]) -> str | None:
        """The reason for doubt if a quorum had the transaction at one time: the decision to commit may be that old."""
        for back in filter(None, (ack.revoked_by for ack in acks)):
            end = back.event.seq
            if self._may_form_quorum(
                zxid,
                [a for a in acks if a.event.seq < end <= (a.revoked_by.event.seq if a.revoked_by else end)],
            ):
                return "a quorum had it before, and the commit may have been decided then"
        return None

    def _on_applied(self, event: e.Applied) -> None:
        me = self._get_pipeline(event)
        last, me.last_applied = me.last_applied, event
        if last is not None and not self.context.judge(
            COMMIT_ORDER, event.zxid > last.zxid or (event.zxid == last.zxid and last.digest is None)
        ):
            self.report(
                COMMIT_ORDER,
                observed=f"server {event.server} applies {event.zxid} after {last.zxid}",
                allowed=f"a zxid later than {last.zxid}",
                guard=f"zxid > the one before: {event.zxid} > {last.zxid}",
                events=(last, event),
            )
        if event.digest is None:
            return
        other = self._first_applied.setdefault(int(event.zxid), event)
        if other is event:
            return
        if not self.context.judge(TREE_AGREEMENT, other.digest == event.digest):
            self.report(
                TREE_AGREEMENT,
                observed=f"after {event.zxid} server {event.server} has another tree than server {other.server}",
                allowed="the same tree after the same transactions",
                guard=f"digest after {event.zxid}: {event.digest} == {other.digest}",
                events=(other, event),
            )
        if len(self._first_applied) > MAX_CACHED_DIGESTS:
            for zxid in sorted(self._first_applied)[: MAX_CACHED_DIGESTS // 2]:
                del self._first_applied[zxid]
