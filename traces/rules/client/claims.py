"""Tracks the zxid interval of each claim in a client's history, in constant amortized time per event."""

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.traces.event import Claim, Operation


@dataclass(eq=False)
class ClaimInterval:
    """A claim, and the last zxid at which it was certainly valid."""

    claim: Claim
    end_zxid: int
    end_event: Claim | Operation  # the evidence for `end_zxid`


class ClientClaims:
    """The claims of one client, from the part of its history read so far.

    Each reply extends all intervals that the client still asserts. Only the last such reply matters, so it is applied
    when the interval is withdrawn or closed. Call `close_all` before reading the intervals.
    """

    def __init__(self) -> None:
        self.latest_by_path: dict[str, Claim] = {}
        # Intervals that are not yet released, by session and by the claimed path with a trailing slash.
        self._open: dict[int, dict[str, list[ClaimInterval]]] = defaultdict(lambda: defaultdict(list))
        self._path_lengths: set[int] = set()
        # Open intervals that are not withdrawn, by path and belief, each with the last reply before its claim.
        self._asserted: dict[tuple[str, str], dict[ClaimInterval, Operation | None]] = defaultdict(dict)
        self._last_reply: Operation | None = None

    def open(self, claim: Claim) -> ClaimInterval:
        interval, prefix = ClaimInterval(claim, int(claim.seen), claim), f"{claim.of.rstrip('/')}/"
        self._open[claim.session][prefix].append(interval)
        self._path_lengths.add(len(prefix))
        self._asserted[claim.of, claim.belief][interval] = self._last_reply
        self.latest_by_path[claim.of] = claim
        return interval

    def withdraw(self, claim: Claim) -> None:
        """Stop extending a claim's intervals. They stay open, because a later delete shows how long they were valid."""
        for interval in list(self._asserted[claim.of, claim.belief]):
            self._stop_extending(interval)
        del self._asserted[claim.of, claim.belief]

    def apply_operation(self, event: Operation) -> None:
        """Close the intervals of other sessions and those whose znode may have been deleted, and extend the rest."""
        for session in [session for session in self._open if session != event.session]:
            self._close_session(session)
        if event.op == "delete" and event.session in self._open:
            path, by_prefix = f"{event.path}/", self._open[event.session]
            for length in self._path_lengths:
                for interval in by_prefix.pop(path[:length], ()):
                    self._stop_extending(interval)
                    if event.ok and event.zxid:
                        interval.end_zxid, interval.end_event = int(event.zxid) - 1, event
        if event.ok is not None and event.seen:
            self._last_reply = event

    def close_all(self) -> None:
        for session in list(self._open):
            self._close_session(session)

    def _close_session(self, session: int) -> None:
        for intervals in self._open.pop(session).values():
            for interval in intervals:
                self._stop_extending(interval)

    def _stop_extending(self, interval: ClaimInterval) -> None:
        """End an asserted interval at the last reply, if there has been one since its claim."""
        asserted, reply = self._asserted.get((interval.claim.of, interval.claim.belief), {}), self._last_reply
        if asserted.pop(interval, reply) is not reply and reply is not None:
            interval.end_zxid, interval.end_event = int(reply.seen or 0), reply
