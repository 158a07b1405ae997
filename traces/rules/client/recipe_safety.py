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
from zabcheck.traces.rules.base import Rule, evidence

if TYPE_CHECKING:
    from zabcheck.traces.rules.base import Handlers, Ledger

EXCLUSIVE = ("MutualExclusion", "OneCollector")
OTHERS = ("FirstInFirstOut", "NobodyPassesEarly", "UniqueNames", "NoWayBack", "LastValue")


@dataclass
class Right:
    """A belief of a client, and the last state in which it certainly had the right to it."""

    claim: Claim
    until: int
    last: Claim | Operation
    """the event that shows it"""
    believes: bool = True


@dataclass
class Client:
    """A client as far as its history has been read."""

    rights: list[Right] = field(default_factory=list)
    """those that it has not given back yet"""
    newest: dict[str, Claim] = field(default_factory=dict)
    """by path, what it came to believe last"""


class Promises(Rule):
    """The beliefs of clients, against each other."""

    properties = tuple(
        evidence(name, "a client history with beliefs", "In the states that they had seen.", of_members=False)
        for name in (*EXCLUSIVE, *OTHERS)
    )

    def __init__(self, ledger: Ledger) -> None:
        super().__init__(ledger)
        self._clients: dict[str, Client] = defaultdict(Client)
        self._rights: dict[str, list[Right]] = defaultdict(list)
        """by path"""
        self._made: dict[str, dict[str, Operation]] = defaultdict(dict)
        """by path, the first node that each client made there, or may have made: its answer was lost"""
        self._written: dict[str, Operation] = {}
        """by path, the write with the newest version"""

    def handlers(self) -> Handlers:
        """The beliefs of clients, and the answers to them."""
        return {Claim: self._claim, Operation: self._operation, SessionState: self._state}

    def _state(self, event: SessionState) -> None:
        if event.state == "LOST":
            self._clients[event.client].rights.clear()

    def _claim(self, event: Claim) -> None:
        client = self._clients[event.client]
        if not event.holds:
            for right in client.rights:
                if (right.claim.of, right.claim.belief) == (event.of, event.belief):
                    right.believes = False
            return
        right = Right(event, int(event.seen), event)
        client.rights.append(right)
        self._rights[event.of].append(right)
        if event.promise == "LastValue":
            self._forward(client.newest.get(event.of), event)
        client.newest[event.of] = event

    def _forward(self, before: Claim | None, now: Claim) -> None:
        if before and not self.ledger.judge("NoWayBack", now.token >= before.token):
            self.report(
                "NoWayBack",
                observed=f"client {now.client} {now.belief} of version {now.token}",
                allowed=f"version {before.token} or later, which it had before",
                guard=f"version >= the one before: {now.token} >= {before.token}",
                events=(before, now),
            )

    def _operation(self, event: Operation) -> None:
        client = self._clients[event.client]
        client.rights = [right for right in client.rights if not self._goes(right, event)]
        if event.op == "end":
            self._ends(client, event)
        elif event.ok is not False and event.path and event.op == "create":
            self._made[event.path.rpartition("/")[0]].setdefault(event.client, event)
        elif event.ok and event.path and event.op == "set":
            known = self._written.get(event.path)
            if known is None or (event.version or 0) > (known.version or 0):
                self._written[event.path] = event

    @staticmethod
    def _goes(right: Right, event: Operation) -> bool:
        """True if a client gives a right back by this operation, or may have; until then it has the right."""
        if event.session != right.claim.session:
            return True
        gives_back = event.op == "delete" and f"{event.path}/".startswith(f"{right.claim.of.rstrip('/')}/")
        if gives_back and event.ok and event.zxid:
            right.until, right.last = int(event.zxid) - 1, event
        elif not gives_back and right.believes and event.ok is not None and event.seen:
            right.until, right.last = int(event.seen), event
        return gives_back

    def _ends(self, client: Client, event: Operation) -> None:
        """A client that follows a configuration stops; by now it must have heard of all that it was shown."""
        for path, claim in client.newest.items():
            write = self._written.get(path)
            if claim.promise != "LastValue" or write is None or int(event.seen or 0) < int(write.zxid or 0):
                continue
            if not self.ledger.judge("LastValue", claim.token >= (write.version or 0)):
                self.report(
                    "LastValue",
                    observed=f"client {event.client} ends with version {claim.token} of {path}",
                    allowed=f"version {write.version}, which was written at {write.zxid}",
                    guard=f"version >= the last one: {claim.token} >= {write.version}",
                    events=(write, claim, event),
                )

    def finish(self) -> None:
        """Compare the clients."""
        for path, rights in self._rights.items():
            promise = rights[0].claim.promise
            if promise in EXCLUSIVE:
                self._exclude(promise, rights)
            elif promise == "FirstInFirstOut":
                self._queue(rights)
            elif promise == "NobodyPassesEarly":
                self._meet(self._made[path], rights)
            elif promise == "UniqueNames":
                self._differ(rights)

    def _exclude(self, promise: str, rights: list[Right]) -> None:
        """No state is common to two rights of one path, unless both are shared."""
        had: list[Right] = []
        for right in sorted(rights, key=lambda right: right.claim.seen):
            had = [other for other in had if other.until >= right.claim.seen]
            others = [other for other in had if not (other.claim.shared and right.claim.shared)]
            for other in others:
                if other.claim.client != right.claim.client:
                    self._overlap(promise, other, right)
            self.ledger.judge(promise, not others)
            had.append(right)

    def _queue(self, rights: list[Right]) -> None:
        """Nobody is served in a state in which somebody with a lower number still waits."""
        last: Right | None = None
        for right in sorted(rights, key=lambda right: right.claim.token):
            if last and not self.ledger.judge("FirstInFirstOut", last.until < right.claim.seen):
                self._overlap("FirstInFirstOut", last, right)
            last = max((last or right, right), key=lambda one: one.until)

    def _overlap(self, promise: str, earlier: Right, later: Right) -> None:
        had, has = earlier.claim, later.claim
        self.report(
            promise,
            observed=f"client {has.client} {has.belief} in the state at {has.seen}",
            allowed=f"that only after {hex(earlier.until)}: up to there client {had.client} {had.belief}",
            guard=f"the state that it had seen > {hex(earlier.until)}: it is {has.seen}",
            events=(had, earlier.last, has) if earlier.last is not had else (had, has),
        )

    def _meet(self, registered: dict[str, Operation], rights: list[Right]) -> None:
        """Nobody passes in a state in which another one has not registered."""
        for right in rights:
            for other in registered.values():
                if not self.ledger.judge("NobodyPassesEarly", int(other.zxid or 0) <= right.claim.seen):
                    self.report(
                        "NobodyPassesEarly",
                        observed=f"client {right.claim.client} {right.claim.belief} in the state at {right.claim.seen}",
                        allowed=f"that only from {other.zxid} on, when client {other.client} registered",
                        guard=f"the state that it had seen >= {other.zxid}: it is {right.claim.seen}",
                        events=(other, right.claim),
                    )

    def _differ(self, rights: list[Right]) -> None:
        """No two clients have one name."""
        names: dict[int, Claim] = {}
        for claim in (right.claim for right in rights):
            first = names.setdefault(claim.token, claim)
            if not self.ledger.judge("UniqueNames", first.client == claim.client):
                self.report(
                    "UniqueNames",
                    observed=f"client {claim.client} {claim.belief}: {claim.token} of {claim.of}",
                    allowed=f"another one, since client {first.client} has it",
                    guard=f"{claim.token} must be given once: it is given twice",
                    events=(first, claim),
                )
