"""Leader-learner connections in a packet capture, and the groups of packet types sent on them."""

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.traces.results.details.packets import ConnectionEnds

if TYPE_CHECKING:
    from zabcheck.traces.event import Sent

LEARNER_INFO_TYPES = frozenset({"FOLLOWERINFO", "OBSERVERINFO"})
SYNC_TYPES = frozenset({"DIFF", "TRUNC", "SNAP"})
# Packets that carry a transaction. INFORM, which goes to observers, also commits it.
PROPOSAL_TYPES = frozenset({"PROPOSAL", "INFORM", "INFORMANDACTIVATE"})
INFORM_TYPES = frozenset({"INFORM", "INFORMANDACTIVATE"})
COMMIT_TYPES = frozenset({"COMMIT", "COMMITANDACTIVATE"})
RECONFIG_COMMIT_TYPES = frozenset({"COMMITANDACTIVATE", "INFORMANDACTIVATE"})
LEARNER_ONLY_TYPES = LEARNER_INFO_TYPES | {"ACKEPOCH", "ACK", "REQUEST"}
MAX_CONNECTIONS = 10_000


@dataclass(eq=False)
class LearnerConnection:
    """A captured TCP connection between a leader and a learner. Each direction is one track."""

    name: str
    learner: int | None = None
    leader: int | None = None
    is_observer: bool = False
    learner_track: str = ""
    leader_track: str = ""
    is_broken: bool = False  # after a gap or a protocol error; later packets are ignored
    is_midstream: bool = False  # opened before the capture; each direction starts at an arbitrary packet
    closed_directions: int = 0

    def identify_sender(self, event: Sent) -> bool:
        """Return whether the leader sent this packet, and record the sids and tracks that the packet reveals.

        The type of the first packet determines which direction belongs to the learner.
        """
        if not self.learner_track:
            ends = event.track, _reverse_track(event.track)
            self.learner_track, self.leader_track = ends if event.type in LEARNER_ONLY_TYPES else ends[::-1]
        by_leader = event.track == self.leader_track
        if (leader := event.server if by_leader else event.to) is not None:
            self.leader = leader
        if (learner := event.to if by_leader else event.server) is not None:
            self.learner = learner
        if event.type == "OBSERVERINFO" or (self.is_midstream and event.type in INFORM_TYPES):
            self.is_observer = True
        return by_leader

    @property
    def ends(self) -> ConnectionEnds:
        """The leader and the learner, as far as they are identified."""
        return ConnectionEnds(self.leader, self.learner, self.is_observer)


def _reverse_track(track: str) -> str:
    """Return the track of the opposite direction: ``wire/3/b-a`` for ``wire/3/a-b``.

    The endpoint names may contain hyphens, provided that both contain equally many.
    """
    prefix, _, ends = track.rpartition("/")
    parts = ends.split("-")
    middle = len(parts) // 2
    return f"{prefix}/{'-'.join([*parts[middle:], *parts[:middle]])}"


class ConnectionTable[ConnectionT: LearnerConnection]:
    """The open connections of all captures, by name. The oldest are evicted beyond `MAX_CONNECTIONS`."""

    def __init__(self, factory: Callable[[str], ConnectionT]) -> None:
        self._factory = factory
        self._connections: OrderedDict[str, ConnectionT] = OrderedDict()
        # The names of connections that had a gap before their first packet.
        self._midstream: OrderedDict[str, None] = OrderedDict()

    def get_or_create(self, event: Sent) -> ConnectionT:
        """Return the connection that carries a packet, creating it on its first packet."""
        connection = self._connections.get(event.connection)
        if connection is None:
            connection = self._connections[event.connection] = self._factory(event.connection)
            connection.is_midstream = (
                event.connection in self._midstream and event.type not in LEARNER_INFO_TYPES
            )
            if len(self._connections) > MAX_CONNECTIONS:
                self._connections.popitem(last=False)
        return connection

    def find_by_track(self, track: str) -> ConnectionT | None:
        """Return the connection of which the track is one direction."""
        return self._connections.get(track.rpartition("/")[0])

    def record_gap(self, track: str) -> ConnectionT | None:
        """Mark the track's connection as broken and return it. One without packets so far will be midstream."""
        connection = self.find_by_track(track)
        if connection is not None:
            connection.is_broken = True
        else:
            self._midstream[track.rpartition("/")[0]] = None
            if len(self._midstream) > MAX_CONNECTIONS:
                self._midstream.popitem(last=False)
        return connection

    def close_direction(self, track: str) -> None:
        """Mark one direction as closed, and remove the connection once both are closed."""
        connection = self.find_by_track(track)
        if connection is not None:
            connection.closed_directions += 1
            if connection.closed_directions > 1:
                del self._connections[connection.name]

    def __len__(self) -> int:
        return len(self._connections)
