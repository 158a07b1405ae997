"""Estimates the offsets between the clocks of server logs, which may be in different time zones.

A leader and its learner log a synchronization at almost the same time. The offsets only decide whether a log covers
the time of an event. They never order events.
"""

from __future__ import annotations

from collections import defaultdict
from statistics import median_low
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.traces.event import SyncReceived, SyncSent

# A smaller difference is more likely latency than clock skew.
MIN_OFFSET_SECONDS = 2.0


class ClockOffsetEstimator:
    """Pairs each sent synchronization with the received one, if both are unique."""

    def __init__(self) -> None:
        # By learner, mode and zxid. None if there are several such events.
        self._sent: dict[tuple[int | None, str, int | None], SyncSent | None] = {}
        self._received: dict[tuple[int | None, str, int | None], SyncReceived | None] = {}

    def add_sent(self, event: SyncSent) -> None:
        key = event.learner, event.mode, event.zxid
        self._sent[key] = None if key in self._sent else event

    def add_received(self, event: SyncReceived) -> None:
        key = event.server, event.mode, event.zxid
        self._received[key] = None if key in self._received else event

    def estimate_offsets(self) -> dict[tuple[int | None, int | None], float]:
        """Return, for each pair of sids that a chain of samples links, the second's clock minus the first's."""
        samples: dict[tuple[int | None, int | None], list[float]] = defaultdict(list)
        for key, sent in self._sent.items():
            received = self._received.get(key)
            if sent and received and sent.wall is not None and received.wall is not None:
                samples[sent.server, received.server].append(received.wall - sent.wall)
                samples[received.server, sent.server].append(sent.wall - received.wall)
        offsets = {}
        for pair, differences in samples.items():
            median = median_low(differences)
            offsets[pair] = median if abs(median) >= MIN_OFFSET_SECONDS else 0.0
        # Transitive closure, in the order of the Floyd-Warshall algorithm.
        sids = list(dict.fromkeys(sid for sid, _ in offsets))
        for via in sids:
            linked = [sid for sid in sids if sid != via and (sid, via) in offsets]
            for source in linked:
                for target in linked:
                    offsets.setdefault((source, target), offsets[source, via] + offsets[via, target])
        return offsets
