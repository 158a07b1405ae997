"""Connections between a leader and learners: which direction is whose, and whether all of it can be read."""

from __future__ import annotations

from collections import OrderedDict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable

    from zabcheck.traces.event import Sent

LEARNER_INFO_TYPES = frozenset({"FOLLOWERINFO", "OBSERVERINFO"})
SYNC_TYPES = frozenset({"DIFF", "TRUNC", "SNAP"})
PROPOSAL_TYPES = frozenset({"PROPOSAL", "INFORM", "INFORMANDACTIVATE"})
"""Packets that bring a transaction; INFORM commits it as well, for observers."""
INFORM_TYPES = frozenset({"INFORM", "INFORMANDACTIVATE"})
COMMIT_TYPES = frozenset({"COMMIT", "COMMITANDACTIVATE"})
RECONFIG_COMMIT_TYPES = frozenset({"COMMITANDACTIVATE", "INFORMANDACTIVATE"})
"""Packets that commit another ensemble."""
LEARNER_ONLY_TYPES = LEARNER_INFO_TYPES | {"ACKEPOCH", "ACK", "REQUEST"}
"""Packets that only a learner sends."""
MAX_CONNECTIONS = 10_000
"""Connections that are remembered."""


@dataclass(eq=False)
class LearnerConnection:
    """A connection of a learner with its leader, as seen from outside."""

    connection: str
    learner: int | None = None
    leader: int | None = None
    is_observer: bool = False
    learner_track: str = ""
    leader_track: str = ""
    is_broken: bool = False
    """some of it cannot be read, or makes no sense any more"""
    closed_directions: int = 0

    def identify_sender(self, event: Sent) -> bool:
        """True if the leader sent it. The first packet of a direction tells whose it is."""
        if not self.learner_track:
            ends = event.track, _reverse_track(event.track)
            self.learner_track, self.leader_track = ends if event.type in LEARNER_ONLY_TYPES else ends[::-1]
        by_leader = event.track == self.leader_track
        leader, learner = (event.server, event.to) if by_leader else (event.to, event.server)
        self.leader = self.leader if leader is None else leader
        self.learner = self.learner if learner is None else learner
        self.is_observer |= event.type == "OBSERVERINFO"
        return by_leader

    def __str__(self) -> str:
        kind = "observer" if self.is_observer else "follower"
        return f"leader {_format_sid(self.leader)} and {kind} {_format_sid(self.learner)}"


def _reverse_track(track: str) -> str:
    """The track of the other direction: ``wire/3/b-a`` for ``wire/3/a-b``. Names of both ends may have a hyphen."""
    before, _, ends = track.rpartition("/")
    parts = ends.split("-")
    middle = len(parts) // 2
    return f"{before}/{'-'.join([*parts[middle:], *parts[:middle]])}"


def _format_sid(sid: int | None) -> str:
    return "(unknown)" if sid is None else str(sid)


ConnectionT = TypeVar("ConnectionT", bound=LearnerConnection)


class ConnectionTable(Generic[ConnectionT]):
    """The connections of all captures, by their names."""

    def __init__(self, make: Callable[[str], ConnectionT]) -> None:
        self._factory = make
        self._connections: OrderedDict[str, ConnectionT] = OrderedDict()

    def get_or_create(self, event: Sent) -> ConnectionT:
        """The connection of a packet."""
        link = self._connections.get(event.connection)
        if link is None:
            link = self._connections[event.connection] = self._factory(event.connection)
            if len(self._connections) > MAX_CONNECTIONS:
                self._connections.popitem(last=False)
        return link

    def find_by_track(self, track: str) -> ConnectionT | None:
        """The connection that a track is a direction of."""
        return self._connections.get(track.rpartition("/")[0])

    def close_direction(self, track: str) -> None:
        """Forget a connection when both its directions are over."""
        link = self.find_by_track(track)
        if link is not None:
            link.closed_directions += 1
            if link.closed_directions > 1:
                del self._connections[link.connection]

    def __len__(self) -> int:
        return len(self._connections)
