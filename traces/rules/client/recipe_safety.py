"""Promises that the clients of a recipe make each other, judged by the states that they had seen, without clocks.

A client comes to believe something in a state that it has seen. It certainly still has the right to it in every later
state that it is shown in that session, and up to the transaction by which it gives the right back. Two rights that
exclude each other must have no state in common.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from zabcheck.traces.event import Claim, Operation, SessionState
from zabcheck.traces.rules.base import Rule, declare_property

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

EXCLUSION_PROPERTIES = ("MutualExclusion", "OneCollector")
OTHER_PROPERTIES = ("FirstInFirstOut", "NobodyPassesEarly", "UniqueNames", "NoWayBack", "LastValue")


@dataclass
class ClaimInterval:
    """A belief of a client, and the last state in which it certainly had the right to it."""

    claim: Claim
    end_zxid: int
    end_event: Claim | Operation
    """the event that shows it"""
    is_asserted: bool = True


@dataclass
class ClientClaims:
    """A client as far as its history has been read."""

    open_intervals: list[ClaimInterval] = field(default_factory=list)
    """those that it has not given back yet"""
    latest_by_path: dict[str, Claim] = field(default_factory=dict)
    """by path, what it came to believe last"""


class RecipeSafetyRule(Rule):
    """The beliefs of clients, against each other."""

    properties = tuple(
        declare_property(
            name,
            "a client history with beliefs",
            "In the states that they had seen.",
            depends_on_membership=False,
        )
        for name in (*EXCLUSION_PROPERTIES, *OTHER_PROPERTIES)
    )

    def __init__(self, ledger: ValidationContext) -> None:
        super().__init__(ledger)
        self._clients: dict[str, ClientClaims] = defaultdict(ClientClaims)
        self._intervals_by_path: dict[str, list[ClaimInterval]] = defaultdict(list)
        """by path"""
        self._first_creates: dict[str, dict[str, Operation]] = defaultdict(dict)
        """by path, the first node that each client made there, or may have made: its answer was lost"""
        self._latest_writes: dict[str, Operation] = {}
        """by path, the write with the newest version"""

    def get_handlers(self) -> EventHandlers:
        """The beliefs of clients, and the answers to them."""
        return {Claim: self._on_claim, Operation: self._on_operation, SessionState: self._on_session_state}

    def _on_session_state(self, event: SessionState) -> None:
        if event.state == "LOST":
            self._clients[event.client].open_intervals.clear()

    def _on_claim(self, event: Claim) -> None:
        client = self._clients[event.client]
        if not event.holds:
            for right in client.open_intervals:
                if (right.claim.of, right.claim.belief) == (event.of, event.belief):
                    right.is_asserted = False
            return
        right = ClaimInterval(event, int(event.seen), event)
        client.open_intervals.append(right)
        self._intervals_by_path[event.of].append(right)
        if event.promise == "LastValue":
            self._check_version_monotonic(client.latest_by_path.get(event.of), event)
        client.latest_by_path[event.of] = event

    def _check_version_monotonic(self, before: Claim | None, now: Claim) -> None:
        if before and not self.context.judge("NoWayBack", now.token >= before.token):
            self.report(
                "NoWayBack",
                observed=f"client {now.client} {now.belief} of version {now.token}",
                allowed=f"version {before.token} or later, which it had before",
                guard=f"version >= the one before: {now.token} >= {before.token}",
                events=(before, now),
            )

    def _on_operation(self, event: Operation) -> None:
        client = self._clients[event.client]
        client.open_intervals = [
            right for right in client.open_intervals if not self._advance_interval(right, event)
        ]
        if event.op == "end":
            self._check_final_version(client, event)
        elif event.ok is not False and event.path and event.op == "create":
            self._first_creates[event.path.rpartition("/")[0]].setdefault(event.client, event)
        elif event.ok and event.path and event.op == "set":
            known = self._latest_writes.get(event.path)
            if known is None or (event.version or 0) > (known.version or 0):
                self._latest_writes[event.path] = event

    @staticmethod
    def _advance_interval(right: ClaimInterval, event: Operation) -> bool:
        """True if a client gives a right back by this operation, or may have; until then it has the right."""
        if event.session != right.claim.session:
            return True
        gives_back = event.op == "delete" and f"{event.path}/".startswith(f"{right.claim.of.rstrip('/')}/")
        if gives_back and event.ok and event.zxid:
            right.end_zxid, right.end_event = int(event.zxid) - 1, event
        elif not gives_back and right.is_asserted and event.ok is not None and event.seen:
            right.end_zxid, right.end_event = int(event.seen), event
        return gives_back

    def _check_final_version(self, client: ClientClaims, event: Operation) -> None:
        """A client that follows a configuration stops; by now it must have heard of all that it was shown."""
        for path, claim in client.latest_by_path.items():
            write = self._latest_writes.get(path)
            if claim.promise != "LastValue" or write is None or int(event.seen or 0) < int(write.zxid or 0):
                continue
            if not self.context.judge("LastValue", claim.token >= (write.version or 0)):
                self.report(
                    "LastValue",
                    observed=f"client {event.client} ends with version {claim.token} of {path}",
                    allowed=f"version {write.version}, which was written at {write.zxid}",
                    guard=f"version >= the last one: {claim.token} >= {write.version}",
                    events=(write, claim, event),
                )

    def finish(self) -> None:
        """Compare the clients."""
        for path, rights in self._intervals_by_path.items():
            promise = rights[0].claim.promise
            if promise in EXCLUSION_PROPERTIES:
                self._check_mutual_exclusion(promise, rights)
            elif promise == "FirstInFirstOut":
                self._check_fifo_order(rights)
            elif promise == "NobodyPassesEarly":
                self._check_barrier(self._first_creates[path], rights)
            elif promise == "UniqueNames":
                self._check_unique_names(rights)

    def _check_mutual_exclusion(self, promise: str, rights: list[ClaimInterval]) -> None:
        """No state is common to two rights of one path, unless both are shared."""
        had: list[ClaimInterval] = []
        for right in sorted(rights, key=lambda right: right.claim.seen):
            had = [other for other in had if other.end_zxid >= right.claim.seen]
            others = [other for other in had if not (other.claim.shared and right.claim.shared)]
            for other in others:
                if other.claim.client != right.claim.client:
                    self._build_overlap_finding(promise, other, right)
            self.context.judge(promise, not others)
            had.append(right)

    def _check_fifo_order(self, rights: list[ClaimInterval]) -> None:
        """Nobody is served in a state in which somebody with a lower number still waits."""
        last: ClaimInterval | None = None
        for right in sorted(rights, key=lambda right: right.claim.token):
            if last and not self.context.judge("FirstInFirstOut", last.end_zxid < right.claim.seen):
                self._build_overlap_finding("FirstInFirstOut", last, right)
            last = max((last or right, right), key=lambda one: one.end_zxid)

    def _build_overlap_finding(self, promise: str, earlier: ClaimInterval, later: ClaimInterval) -> None:
        had, has = earlier.claim, later.claim
        self.report(
            promise,
            observed=f"client {has.client} {has.belief} in the state at {has.seen}",
            allowed=f"that only after {hex(earlier.end_zxid)}: up to there client {had.client} {had.belief}",
            guard=f"the state that it had seen > {hex(earlier.end_zxid)}: it is {has.seen}",
            events=(had, earlier.end_event, has) if earlier.end_event is not had else (had, has),
        )

    def _check_barrier(self, registered: dict[str, Operation], rights: list[ClaimInterval]) -> None:
        """Nobody passes in a state in which another one has not registered."""
        for right in rights:
            for other in registered.values():
                if not self.context.judge("NobodyPassesEarly", int(other.zxid or 0) <= right.claim.seen):
                    self.report(
                        "NobodyPassesEarly",
                        observed=f"client {right.claim.client} {right.claim.belief} in the state at {right.claim.seen}",
                        allowed=f"that only from {other.zxid} on, when client {other.client} registered",
                        guard=f"the state that it had seen >= {other.zxid}: it is {right.claim.seen}",
                        events=(other, right.claim),
                    )

    def _check_unique_names(self, rights: list[ClaimInterval]) -> None:
        """No two clients have one name."""
        names: dict[int, Claim] = {}
        for claim in (right.claim for right in rights):
            first = names.setdefault(claim.token, claim)
            if not self.context.judge("UniqueNames", first.client == claim.client):
                self.report(
                    "UniqueNames",
                    observed=f"client {claim.client} {claim.belief}: {claim.token} of {claim.of}",
                    allowed=f"another one, since client {first.client} has it",
                    guard=f"{claim.token} must be given once: it is given twice",
                    events=(first, claim),
                )
