"""Attributes a lost commit to the known bug, or to the TRUNC, that best explains it."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import get_epoch, make_zxid
from zabcheck.traces.event import SyncInputs, SyncReceived
from zabcheck.traces.results.details.disks import CommitTruncatedByLeader
from zabcheck.traces.results.details.kinds import FindingKind
from zabcheck.traces.rules.ack_tracker import STALE_ACK_BUG
from zabcheck.traces.rules.durability import COMMIT_DURABILITY
from zabcheck.traces.rules.logs.epochs import ACK_DURABILITY
from zabcheck.traces.zxid_ranges import ZxidSet

if TYPE_CHECKING:
    from zabcheck.traces.results.finding import Finding
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext
    from zabcheck.traces.rules.known_bugs import KnownBugs
    from zabcheck.traces.rules.logs.epochs import EpochRule
    from zabcheck.traces.rules.replaced_disks import ReplacedDisks

EARLY_EPOCH_BUG = "ZOOKEEPER-4643"  # currentEpoch is written before the history


class LossCauses:
    """Collects the TRUNC packets with which a leader removed its own proposals from a rejoining learner."""

    def __init__(self, context: ValidationContext, epoch_rule: EpochRule, bugs: KnownBugs) -> None:
        self._context = context
        self._epoch_rule = epoch_rule
        self._bugs = bugs
        # By learner: its latest reconnection to a leader whose proposals it already has.
        self._rejoins: dict[int | None, SyncInputs] = {}
        self._truncations: list[tuple[SyncInputs, SyncReceived]] = []

    def get_handlers(self) -> EventHandlers:
        return {SyncInputs: self._on_sync_inputs, SyncReceived: self._on_sync_received}

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        activation = self._context.histories.get(event.server).activation
        if activation is not None and get_epoch(event.peer_last) == activation.epoch:
            self._rejoins[event.learner] = event

    def _on_sync_received(self, event: SyncReceived) -> None:
        if (inputs := self._rejoins.pop(event.server, None)) and event.mode == "trunc":
            self._truncations.append((inputs, event))

    def attribute(self, findings: Sequence[Finding], replaced: ReplacedDisks) -> Iterator[Finding]:
        """Yield the findings with only the bugs that are possible, and add the cause to each on P1s that has none."""
        findings = list(map(self._bugs.revise_finding, findings))
        under_replicated = {
            item.zxid: item.known_bug for item in findings if item.kind is FindingKind.UNDER_REPLICATED_COMMIT
        }
        lost_acks = [item for item in findings if item.property == ACK_DURABILITY and not item.doubt_reason]
        lost_ack_bug = next((item.known_bug for item in lost_acks if item.known_bug), None)
        # The zxids that a server which may have `EARLY_EPOCH_BUG` lacked when it won an election with a newer epoch.
        skipped = ZxidSet()
        for vote in self._epoch_rule.list_winning_votes():
            if vote.server not in replaced.by_server and self._bugs.choose(EARLY_EPOCH_BUG, vote.server):
                skipped.add_range(vote.zxid + 1, make_zxid(vote.epoch))
        for finding in findings:
            zxid = finding.zxid
            if finding.property != COMMIT_DURABILITY or zxid is None or finding.known_bug:
                yield finding
            elif finding.kind is FindingKind.COMMIT_ON_TOO_FEW_DISKS:
                yield self._attach_truncation(finding, zxid)
            elif zxid in under_replicated:
                yield replace(finding, known_bug=under_replicated[zxid])
            elif lost_acks or zxid in skipped:
                yield replace(finding, known_bug=lost_ack_bug if lost_acks else EARLY_EPOCH_BUG)
            else:
                yield self._attach_truncation(finding, zxid)

    def _attach_truncation(self, finding: Finding, zxid: int) -> Finding:
        for inputs, trunc in self._truncations:
            if trunc.zxid < zxid <= inputs.peer_last and get_epoch(zxid) == get_epoch(inputs.peer_last):
                return replace(
                    finding,
                    detail=CommitTruncatedByLeader(inputs.server, trunc.server, finding.detail),
                    events=(*finding.events, inputs, trunc),
                    known_bug=self._bugs.choose(STALE_ACK_BUG, inputs.server, events=(inputs,)),
                    cause=trunc,
                )
        return finding
