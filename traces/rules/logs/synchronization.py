"""DIFF, TRUNC or SNAP: every decision of a leader against its inputs, and against what the learner got.

A leader's log prints what it decides by, but not which proposals it keeps between the oldest and the newest. So the
model's decision is taken for each way that can be, and what was done must be one of those.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.formats.zxids import pack_zxid, unpack_zxid
from zabcheck.model.transaction import Txn, Zxid
from zabcheck.model.zookeeper.protocol.synchronization import plan_from_memory
from zabcheck.model.zookeeper.state.log import Stored
from zabcheck.model.zookeeper.state.messages import Diff, Snap, Trunc
from zabcheck.traces.event import ElectionBegan, Hex, Notified, RoleTaken, SyncInputs, SyncReceived, SyncSent
from zabcheck.traces.membership.members import UNSET, is_unset
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.model.zookeeper.catalog.switches import Switches
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

SYNC_DECISION = "SyncDecision"
SYNC_AGREEMENT = "SyncAgreement"


@dataclass(frozen=True)
class SyncChoice:
    """A way to synchronize a learner; ``least`` and ``most`` bound the zxid that is sent."""

    mode: str
    min_zxid: int
    max_zxid: int

    def matches(self, mode: str, sent: int | None) -> bool:
        """True if this is what was done."""
        return mode == self.mode and (sent is None or self.min_zxid <= sent <= self.max_zxid)

    def __str__(self) -> str:
        exact = (
            hex(self.min_zxid)
            if self.min_zxid == self.max_zxid
            else f"{hex(self.min_zxid)} to {hex(self.max_zxid)}"
        )
        return f"{self.mode.upper()} {exact}"


class SynchronizationRule(Rule):
    """Synchronization of learners: DIFF, TRUNC and SNAP."""

    properties = (
        declare_property(SYNC_DECISION, "logs of servers that led"),
        declare_property(SYNC_AGREEMENT, "logs of all servers"),
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._latest_decisions: dict[tuple[int | None, int], tuple[SyncInputs, set[SyncChoice]]] = {}
        self._decisions_by_learner: dict[int, list[tuple[SyncInputs, set[SyncChoice]]]] = defaultdict(list)
        self._possible_leaders: dict[int | None, set[int]] = defaultdict(set)
        """by learner, whom it may follow now: who it voted for, or who said that it leads"""
        self._syncs_by_learner: dict[int, list[tuple[SyncReceived, set[int]]]] = defaultdict(list)
        """by learner, what it got, and from whom it may have it"""
        self._election_zxids: dict[int, set[int]] = defaultdict(set)
        self._electing: set[int | None] = set()
        self._took_role_without_election: set[int | None] = set()
        """the servers that took a role without having told their last zxid in an election"""

    def get_handlers(self) -> EventHandlers:
        """The lines that leaders and learners print."""
        return {
            SyncInputs: self._on_sync_inputs,
            SyncSent: self._on_sync_sent,
            Notified: self._on_notified,
            SyncReceived: lambda e: self._syncs_by_learner[e.server].append(
                (e, {*self._possible_leaders[e.server]})
            ),
            ElectionBegan: self._on_election_began,
            RoleTaken: self._on_role_taken,
        }

    def _on_election_began(self, event: ElectionBegan) -> None:
        self._election_zxids[event.server or 0].add(int(event.zxid))
        self._possible_leaders[event.server].clear()
        if not is_unset(event.zxid):
            self._electing.add(event.server)

    def _on_role_taken(self, event: RoleTaken) -> None:
        self._took_role_without_election |= {event.server} - self._electing
        self._electing.discard(event.server)

    def _on_notified(self, event: Notified) -> None:
        """The last vote for another, and all that lead, by their own word."""
        leaders = self._possible_leaders[event.server]
        if event.state == "leading" or (event.sender == event.server and event.leader != event.server):
            leaders.add(event.leader)

    def _on_sync_inputs(self, event: SyncInputs) -> None:
        decided = event, set(enumerate_sync_choices(self.members.switches, event))
        self._latest_decisions[event.server, event.learner] = decided
        self._decisions_by_learner[event.learner].append(decided)

    def _on_sync_sent(self, event: SyncSent) -> None:
        decided = self._latest_decisions.get((event.server, event.learner))
        if decided is None:
            return
        inputs, choices = decided
        fits = any(c.matches(event.mode, event.zxid) for c in choices)
        if not self.context.judge(SYNC_DECISION, fits):
            self.report(
                SYNC_DECISION,
                observed=f"leader {event.server} sends learner {event.learner} {format_sync(event.mode, event.zxid)}",
                allowed=_words(choices),
                guard=f"the decision for last zxid {inputs.peer_last} with proposals from {inputs.min_committed} to "
                f"{inputs.max_committed} and database at {inputs.last_processed} is {_words(choices)}",
                events=(inputs, event),
            )

    def finish(self) -> None:
        """Compare learners with leaders, if all that may have led are heard."""
        heard = all(
            self.context.find_evidence_gap("log", sid) is None for sid in self.members.before_zxid().voters
        )
        for learner, received in self._syncs_by_learner.items():
            if heard:
                self._check_syncs_match_decisions(learner, received)
        for learner, decided in self._decisions_by_learner.items():
            if learner in self.members.voters and not self.context.find_evidence_gap("log", learner):
                for inputs, _ in decided:
                    self._check_reported_zxid(learner, inputs)

    def _check_syncs_match_decisions(
        self, learner: int, received: list[tuple[SyncReceived, set[int]]]
    ) -> None:
        """Each sync that a learner got was decided by a leader, once.

        A decision may fit several of them, since the inputs leave something open; so all are matched at once.
        """
        decided = self._decisions_by_learner.get(learner, [])
        fitting = [
            [
                other
                for other, (_, choices) in enumerate(decided)
                if any(c.matches(e.mode, e.zxid) for c in choices)
            ]
            for e, _ in received
        ]
        matched = find_maximum_matching(fitting)
        left = set(range(len(decided))) - set(matched.values())
        options = sorted({str(choice) for other in left for choice in decided[other][1]})
        for place, (got, known) in enumerate(received):
            leaders = known or self.members.before_zxid().voters
            doubt = next(filter(None, (self.context.explain_outside_log(sid, got) for sid in leaders)), None)
            if not self.context.judge(SYNC_AGREEMENT, place in matched):
                self.report(
                    SYNC_AGREEMENT,
                    server=learner,
                    observed=f"server {learner} gets {format_sync(got.mode, got.zxid)}",
                    allowed=f"what a leader decided for it: {' or '.join(options) or 'nothing else was'}",
                    guard="a leader decided so for this learner: none did",
                    events=(*(inputs for inputs, _ in decided), got),
                    doubt=doubt,
                )

    def _check_reported_zxid(self, learner: int, inputs: SyncInputs) -> None:
        had = self._election_zxids[learner]
        last = int(inputs.peer_last)
        if self.members.config_history and learner in self._took_role_without_election and last not in had:
            return  # after a change, a server takes its new role without an election
        if not self.context.judge(SYNC_AGREEMENT, last in had or last >= UNSET):
            self.report(
                SYNC_AGREEMENT,
                server=learner,
                observed=f"leader {inputs.server} hears that server {learner} has {inputs.peer_last}",
                allowed=f"what server {learner} had: {_words(map(hex, had))}",
                guard=f"last zxid of the learner is one that it began an election with: {inputs.peer_last}",
                events=(inputs,),
                doubt=self.context.explain_outside_log(learner, inputs),
            )


def find_maximum_matching(fitting: list[list[int]]) -> dict[int, int]:
    """To as many places of the list as possible, one of the numbers that fit there, each number to one place."""
    taken: dict[int, int] = {}
    used: set[int] = set()
    for place, numbers in enumerate(fitting):
        if (free := next((n for n in numbers if n not in used), None)) is None:
            break
        taken[place] = free
        used.add(free)
    else:
        return taken
    import networkx as nx  # noqa: PLC0415 - slow to import, and hardly ever needed

    beyond = len(fitting)
    graph: nx.Graph[int] = nx.Graph()
    graph.add_nodes_from(range(beyond))
    graph.add_edges_from((place, beyond + n) for place, numbers in enumerate(fitting) for n in numbers)
    found = nx.bipartite.hopcroft_karp_matching(graph, range(beyond))
    return {place: n - beyond for place, n in found.items() if place < beyond}


def enumerate_sync_choices(switches: Switches, inputs: SyncInputs) -> Iterator[SyncChoice]:
    """The decisions of the model, for every content that the kept proposals can have."""
    least, most, last, peer = (
        unpack_zxid(n)
        for n in (inputs.min_committed, inputs.max_committed, inputs.last_processed, inputs.peer_last)
    )
    tree = Stored(zxid=last)
    if inputs.peer_last >= UNSET:
        yield SyncChoice("snap", pack_zxid(last), UNSET)
        return
    for window in enumerate_committed_logs(least, most, peer):
        first = plan_from_memory(switches, tree, window, peer).packets[0]
        match first:
            case Diff(sent):
                yield SyncChoice("diff", pack_zxid(sent), pack_zxid(sent))
            case Trunc() if least <= peer <= most:
                yield SyncChoice("trunc", 0, pack_zxid(peer) - 1)
            case Trunc(cut):
                yield SyncChoice("trunc", pack_zxid(cut), pack_zxid(cut))
            case Snap():
                # The database goes on while it is written, so a later zxid may be in it.
                yield SyncChoice("snap", int(inputs.last_processed), UNSET)
    if peer < (least if inputs.max_committed else last):
        # From the log on disk, if that is not too large for it (LearnerHandler.syncFollower).
        end = pack_zxid(most) or pack_zxid(last)
        yield SyncChoice("diff", end, end)
        yield SyncChoice("trunc", 0, pack_zxid(peer) - 1)


def enumerate_committed_logs(least: Zxid, most: Zxid, peer: Zxid) -> Iterator[tuple[Txn, ...]]:
    """The proposals that a leader may keep, as far as the decision can tell them apart."""
    if pack_zxid(most) == 0:
        yield ()
        return
    ends = {least, most}
    yield _make_proposals(ends)
    if least < peer < most:
        yield _make_proposals(ends | {peer})
        if peer.counter + 1 < 1 << 32:
            yield _make_proposals(ends | {Zxid(peer.epoch, peer.counter + 1)})


def _make_proposals(zxids: set[Zxid]) -> tuple[Txn, ...]:
    return tuple(Txn(z, 0) for z in sorted(zxids))


def format_sync(mode: str, sent: Hex | None) -> str:
    """A decision in words."""
    return mode.upper() + ("" if sent is None else f" {sent}")


def _words(items: Any) -> str:
    return " or ".join(sorted(map(str, items)))
