"""Checks the safety properties of recipes on client histories, using zxids instead of clocks.

A *claim* is a client's statement, such as "I hold the lock". It starts at the last zxid that the client has seen. It is
certainly still valid at every later zxid that the same session sees, and up to the transaction that releases it. The
zxid intervals of conflicting claims must not overlap.
"""

import heapq
from bisect import bisect_right
from collections import OrderedDict, defaultdict
from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.formats.java_compat import wrap_int32
from zabcheck.traces.event import Claim, Hex, Operation, SessionState
from zabcheck.traces.results.details.clients import (
    BarrierPassedEarly,
    ClaimVersionDecreased,
    DuplicateName,
    OverlappingClaims,
    StaleFinalVersion,
)
from zabcheck.traces.rules.base import Rule, Violation, declare_property
from zabcheck.traces.rules.client.claims import ClaimInterval, ClientClaims

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import EventHandlers, ValidationContext

EXCLUSION_PROPERTIES = ("MutualExclusion", "OneCollector")
OTHER_PROPERTIES = ("FirstInFirstOut", "NobodyPassesEarly", "UniqueNames", "NoWayBack", "LastValue")


class ActiveIntervals:
    """The intervals that contain the current zxid of a sweep in ascending order, grouped by client."""

    def __init__(self) -> None:
        # Ordered dicts, because iterating over a plain dict also visits its deleted entries.
        self._by_client: OrderedDict[str, OrderedDict[int, ClaimInterval]] = OrderedDict()
        self._ends: list[tuple[int, int, str]] = []  # a heap of (end zxid, position, client)

    def add(self, position: int, interval: ClaimInterval) -> None:
        self._by_client.setdefault(interval.claim.client, OrderedDict())[position] = interval
        heapq.heappush(self._ends, (interval.end_zxid, position, interval.claim.client))

    def advance_to(self, zxid: int) -> None:
        """Remove the intervals that end before ``zxid``."""
        while self._ends and self._ends[0][0] < zxid:
            _, position, client = heapq.heappop(self._ends)
            del self._by_client[client][position]
            if not self._by_client[client]:
                del self._by_client[client]

    def iter_other_clients(self, client: str) -> Iterator[tuple[int, ClaimInterval]]:
        """Yield the positions and intervals of all clients except ``client``."""
        for other, intervals in self._by_client.items():
            if other != client:
                yield from intervals.items()


class RecipeSafetyRule(Rule):
    """Compares the claims of different clients: mutual exclusion, FIFO order, barriers, names and versions."""

    properties = tuple(
        declare_property(
            name,
            "a client history with claims",
            "Claims are ordered by the last zxid that each client has seen.",
            depends_on_membership=False,
        )
        for name in (*EXCLUSION_PROPERTIES, *OTHER_PROPERTIES)
    )

    def __init__(self, context: ValidationContext) -> None:
        super().__init__(context)
        self._clients: dict[str, ClientClaims] = defaultdict(ClientClaims)
        self._intervals_by_path: dict[str, list[ClaimInterval]] = defaultdict(list)
        # By parent path and client: the first create that succeeded, or may have (its reply was lost).
        self._first_creates: dict[str, dict[str, Operation]] = defaultdict(dict)
        self._latest_writes: dict[str, Operation] = {}  # by path, the write with the highest version

    def get_handlers(self) -> EventHandlers:
        return {Claim: self._on_claim, Operation: self._on_operation, SessionState: self._on_session_state}

    def _on_session_state(self, event: SessionState) -> None:
        """End all of a client's claims when its session expires."""
        if event.state == "LOST":
            self._clients[event.client].close_all()

    def _on_claim(self, event: Claim) -> None:
        """Open an interval for a new claim, or stop extending the intervals of a withdrawn claim."""
        client = self._clients[event.client]
        if not event.holds:
            client.withdraw(event)
            return
        if event.promise == "LastValue":
            self._check_version_monotonic(client.latest_by_path.get(event.of), event)
        self._intervals_by_path[event.of].append(client.open(event))

    def _check_version_monotonic(self, previous: Claim | None, claim: Claim) -> None:
        """Check that a client never adopts an older configuration version than it had."""
        if previous:
            self.check(
                "NoWayBack",
                claim.token >= previous.token,
                lambda: Violation(
                    ClaimVersionDecreased(claim.client, claim.belief, claim.token, previous.token),
                    events=(previous, claim),
                ),
            )

    def _on_operation(self, event: Operation) -> None:
        """Extend or close the client's claims, and index its creates and writes for later checks."""
        client = self._clients[event.client]
        client.apply_operation(event)
        if event.op == "end":
            for claim in client.latest_by_path.values():
                self._check_final_version(claim, event)
        elif event.ok is not False and event.path and event.op == "create":
            self._first_creates[event.path.rpartition("/")[0]].setdefault(event.client, event)
        elif event.ok and event.path and event.op == "set":
            latest = self._latest_writes.get(event.path)
            if latest is None or wrap_int32((event.version or 0) - (latest.version or 0)) > 0:
                self._latest_writes[event.path] = event

    def _check_final_version(self, claim: Claim, end: Operation) -> None:
        """Check that a stopping client has adopted the last configuration write, if it saw that write's zxid."""
        write = self._latest_writes.get(claim.of)
        if claim.promise != "LastValue" or write is None or int(end.seen or 0) < int(write.zxid or 0):
            return
        self.check(
            "LastValue",
            claim.token >= (write.version or 0),
            lambda: Violation(
                StaleFinalVersion(end.client, claim.of, claim.token, write.version, write.zxid),
                events=(write, claim, end),
            ),
        )

    def finish(self) -> None:
        """Compare the claims of all clients on each path, according to the recipe's property."""
        for client in self._clients.values():
            client.close_all()
        for path, intervals in self._intervals_by_path.items():
            property_name = intervals[0].claim.promise
            if property_name in EXCLUSION_PROPERTIES:
                self._check_mutual_exclusion(property_name, intervals)
            elif property_name == "FirstInFirstOut":
                self._check_fifo_order(intervals)
            elif property_name == "NobodyPassesEarly":
                self._check_barrier(intervals, list(self._first_creates[path].values()))
            elif property_name == "UniqueNames":
                self._check_unique_names(intervals)

    def _check_mutual_exclusion(self, property_name: str, intervals: list[ClaimInterval]) -> None:
        """Check that no claims of different clients on one path overlap, unless both are shared."""
        active, exclusive = ActiveIntervals(), ActiveIntervals()
        for position, interval in enumerate(sorted(intervals, key=lambda interval: interval.claim.seen)):
            claim = interval.claim
            rivals = exclusive if claim.shared else active
            rivals.advance_to(claim.seen)
            limit = self.context.get_violation_limit(property_name)
            if overlaps := sorted(islice(rivals.iter_other_clients(claim.client), limit)):
                violations = (_build_overlap_violation(other, claim) for _, other in overlaps)
                self.context.record_failure(property_name, *violations)
            else:
                self.context.record_pass(property_name)
            active.add(position, interval)
            if not claim.shared:
                exclusive.add(position, interval)

    def _check_fifo_order(self, intervals: list[ClaimInterval]) -> None:
        """Check that each claim starts after all claims with a lower sequence number have ended."""
        latest: ClaimInterval | None = None
        for interval in sorted(intervals, key=lambda interval: interval.claim.token):
            if latest:
                self.check(
                    "FirstInFirstOut",
                    latest.end_zxid < interval.claim.seen,
                    partial(_build_overlap_violation, latest, interval.claim),
                )
            if latest is None or interval.end_zxid > latest.end_zxid:
                latest = interval

    def _check_barrier(self, intervals: list[ClaimInterval], registrations: list[Operation]) -> None:
        """Check that each client passed the barrier no earlier than each participant's registration."""
        registrations.sort(key=_get_zxid)
        zxids = list(map(_get_zxid, registrations))
        for claim in (interval.claim for interval in intervals):
            passed = bisect_right(zxids, claim.seen)
            self.context.record_passes("NobodyPassesEarly", passed)
            if later := registrations[
                passed : passed + self.context.get_violation_limit("NobodyPassesEarly")
            ]:
                violations = (_build_barrier_violation(claim, registration) for registration in later)
                self.context.record_failure(
                    "NobodyPassesEarly", *violations, check_count=len(registrations) - passed
                )

    def _check_unique_names(self, intervals: list[ClaimInterval]) -> None:
        """Check that no two clients claim the same number from the naming recipe."""
        first_by_token: dict[int, Claim] = {}
        for claim in (interval.claim for interval in intervals):
            first = first_by_token.setdefault(claim.token, claim)
            self.check(
                "UniqueNames",
                first.client == claim.client,
                partial(_build_duplicate_name_violation, first, claim),
            )


def _get_zxid(operation: Operation) -> int:
    return int(operation.zxid or 0)


def _build_barrier_violation(claim: Claim, registration: Operation) -> Violation:
    detail = BarrierPassedEarly(
        claim.client, claim.belief, claim.seen, registration.client, registration.zxid
    )
    return Violation(detail, events=(registration, claim))


def _build_overlap_violation(earlier: ClaimInterval, claim: Claim) -> Violation:
    """Build the violation for a claim that starts within a conflicting earlier interval."""
    other = earlier.claim
    return Violation(
        OverlappingClaims(
            claim.client, claim.belief, claim.seen, other.client, other.belief, Hex(earlier.end_zxid)
        ),
        events=(other, claim) if earlier.end_event is other else (other, earlier.end_event, claim),
    )


def _build_duplicate_name_violation(first: Claim, claim: Claim) -> Violation:
    detail = DuplicateName(claim.client, claim.belief, claim.of, claim.token, first.client)
    return Violation(detail, events=(first, claim))
