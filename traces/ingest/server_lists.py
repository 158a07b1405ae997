"""Finds the static server list in force when the ``zoo.cfg`` files of one ensemble differ.

A server reads its list only when it starts, so a file may be newer than the process, and a removed server keeps an
outdated one. The list in force is the one that the latest leader runs with. Another list is harmless if its server
follows that leader or is known to be stopped, or if it is one of too few removed servers for a quorum, and has been
silent since the others restarted. Otherwise, the lists conflict.

Suppose that ``server.4`` was added only on server 1. If its log shows it following the leader, the status is healthy,
with a note. Without that log, server 1 may be forming another quorum, so the status is inconclusive, and no start is
advised. If all files agree, their list is usually assumed to be in use.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.model.formatting import join_with_and
from zabcheck.traces.event import (
    Activated,
    CallbackRequested,
    Disconnected,
    LearnerCame,
    LearnerLost,
    Left,
    Looking,
    Missing,
    Notified,
    Started,
    Unreached,
    UptodateReceived,
)
from zabcheck.traces.history.clocks import ClockAligner
from zabcheck.traces.ingest.duplicate_ids import measure_time_span
from zabcheck.traces.ingest.log_events import read_rotated_log
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.traces.event import Base
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles


class ListInForce(NamedTuple):
    """The server list that the ensemble runs with at the end of the recording."""

    config: EnsembleConfig  # in a conflict, the largest list that a server may be running with
    removed: Mapping[int, float]  # see `ServerInventory.removed`
    has_conflict: bool
    note: str


@dataclass
class _Server:
    """The evidence in one server's log. Times are on its own clock."""

    end: float  # of the log
    clock_offset: float = 0.0
    last_start: float = -inf
    last_election: float = -inf
    last_activation: float = -inf
    # Of the last process: the servers that it had in its list, and the last quorum that it led.
    peers: set[int] = field(default_factory=set)
    supporters: frozenset[int] = frozenset()
    # Of the role in which the log ends.
    is_following: bool = False
    learners: set[int] = field(default_factory=set)
    # By peer: the time at which it last connected as a learner, and that of a lost or refused connection, unless the
    # peer was heard later.
    accepted: dict[int, float] = field(default_factory=dict)
    lost: dict[int, float] = field(default_factory=dict)

    def add(self, event: Base) -> None:
        time = event.wall or -inf
        if isinstance(event, (Started, Missing, Looking, Left)):
            self.is_following, self.learners = False, set()
        match event:
            case Started():
                self.peers, self.supporters, self.last_start = set(), frozenset(), time
            case Missing():
                self.peers, self.supporters, self.lost = set(), frozenset(), {}
            case Looking():
                self.last_election = time
            case UptodateReceived():
                self.is_following = True
            case Activated():
                self.last_activation, self.supporters = time, frozenset(event.supporters)
                self.peers |= self.supporters
            case Notified(sender=peer) | CallbackRequested(peer=peer):
                self.peers.add(peer)
                self.lost.pop(peer, None)
            case LearnerCame(learner=peer):
                self.learners.add(peer)
                self.accepted[peer] = time
                self.lost.pop(peer, None)
            case Unreached(to=int(peer)):
                self.peers.add(peer)
                if "refused" in (event.reason or ""):
                    self.lost[peer] = time
            case Disconnected(peer=int(peer)) | LearnerLost(learner=int(peer)):
                self.learners.discard(peer)
                self.lost[peer] = time

    def align(self, time: float) -> float:
        """Convert a time to the clock that all servers share, as far as their offsets are known."""
        return time - self.clock_offset

    def is_silent_since(self, time: float, other: _Server) -> bool:
        """Return whether the log ends before a time on another server's clock."""
        return -inf < self.align(self.end) < other.align(time)

    def can_run_with(self, config: EnsembleConfig) -> bool:
        return self.peers <= config.endpoints.keys() and (
            not self.supporters or config.quorums.contains_quorum(self.supporters)
        )


def find_list_in_force(configs: Sequence[EnsembleConfig], files: DiscoveredFiles) -> ListInForce | None:
    """Return the list in force among the static lists of one ensemble, or ``None`` if the logs do not show it."""
    servers = _read_servers(files)
    owned = [(_find_owner(config, files), config) for config in configs]

    def find_running_list(sid: int) -> EnsembleConfig | None:
        """Return the server's own list, unless its log contradicts that. It then has the smallest one that fits."""
        own = [config for owner, config in owned if owner == sid]
        lists = (*own, *sorted(configs, key=lambda config: len(config.endpoints)))
        return next((each for each in lists if sid not in servers or servers[sid].can_run_with(each)), None)

    activations = {sid: each.align(each.last_activation) for sid, each in servers.items()}
    leader = max(activations, key=activations.__getitem__, default=None)
    if leader is None or activations[leader] == -inf:
        return None
    # The leader's own file may have been edited since it started, so that no file has its list.
    running = find_running_list(leader)
    if not (in_force := running or next((config for sid, config in owned if sid == leader), None)):
        return None
    members = in_force.endpoints.keys()
    if leader not in members:
        return None
    stopped, answering = _find_stopped(servers, files)
    outsiders = {sid for config in configs for sid in config.endpoints}.union(servers) - members
    removed = _find_removed(outsiders, stopped, servers, members, configs) - answering
    file_lists = {sid: config for sid, config in owned if sid is not None}
    running_lists = {sid: find_running_list(sid) for sid in file_lists if sid not in stopped | removed}
    dissenting = {
        sid for sid, config in running_lists.items() if not config or config.quorums != in_force.quorums
    }
    # A file that belongs to no server leaves open which list a follower has.
    learners = servers[leader].learners if len(file_lists) == len(owned) else set()
    following = {sid for sid in learners & servers.keys() if servers[sid].is_following}
    if following and not running:
        following.add(leader)
    # A file that is not a server's only one may apply to any process.
    unassigned = [
        config
        for sid, config in owned
        if config.quorums != (in_force if sid is None else file_lists[sid]).quorums
    ]
    # In a conflict, a second leader shows only under a list that has its servers.
    possible = (in_force, *unassigned, *filter(None, map(running_lists.get, sorted(dissenting - following))))
    edited = {sid for sid in members & file_lists.keys() if file_lists[sid].quorums != in_force.quorums}
    clauses = [
        f"the last leader {'runs' if running else 'will restart'} with the server list {_name_voters(members)}"
    ]
    if sids := removed & stopped:
        clauses.append(f"removed and stopped: {_name_voters(sids)}")
    if sids := (outsiders - stopped - following) & file_lists.keys():
        clauses.append(f"not on it and possibly running: {_name_voters(sids)}")
    if sids := dissenting & (members | following):
        clauses.append(
            f"running with another list, which is unsafe in the next election: {_name_voters(sids)}"
        )
    if sids := edited - dissenting:
        clauses.append(f"with another list in zoo.cfg for the next start: {_name_voters(sids)}")
    ends = {sid: servers[sid].end if sid in servers else -inf for sid in removed}
    largest = max(possible, key=lambda config: len(config.voters))
    return ListInForce(largest, ends, bool(dissenting - following or unassigned), "; ".join(clauses))


def _read_servers(files: DiscoveredFiles) -> dict[int, _Server]:
    """Read the log of each server. Of several, take the one that ends last."""
    servers, clocks = {}, ClockAligner()
    for sid, groups in files.logs.items():
        ends = {name: measure_time_span(logs).last for name, logs in sorted(groups.items())}
        name = max(ends, key=ends.__getitem__)
        server = servers[sid] = _Server(ends[name])
        for event in read_rotated_log(groups[name], Track("", sid)):
            server.add(event)
            clocks.add(event)
    for offsets in clocks.align(servers):
        for sid, offset in offsets.items():
            servers[sid].clock_offset = offset
    return servers


def _find_stopped(servers: Mapping[int, _Server], files: DiscoveredFiles) -> tuple[set[int], set[int]]:
    """Return the servers that are known to be stopped, and those that answered a probe.

    A process logs nothing when it is stopped, and neither does an idle one. But one that runs accepts connections, and
    logs the loss of one, as its peer does. Heartbeats also make it notice that its leader or a learner has ended.
    """
    reports = files.probes
    modes = {report.server: report.mode for report in reports.reports} if reports else {}
    down = {sid for sid, mode in modes.items() if mode is ServerMode.DOWN}
    answering = {sid for sid, mode in modes.items() if mode is not ServerMode.UNKNOWN} - down
    stopped = down | {
        sid
        for sid, server in servers.items()
        for peer, other in servers.items()
        if server.is_silent_since(other.lost.get(sid, -inf), other)
        or (peer in server.learners and server.is_silent_since(other.last_start, other))
    }
    stopped -= answering
    stopped |= {
        sid
        for sid, server in servers.items()
        for peer, leader in servers.items()
        if server.is_following
        and leader.align(leader.accepted.get(sid, -inf)) > server.align(server.last_election) > -inf
        and (peer in stopped or server.is_silent_since(leader.last_start, leader))
    }
    return stopped - answering, answering


def _find_removed(
    outsiders: set[int],
    stopped: set[int],
    servers: Mapping[int, _Server],
    members: Collection[int],
    configs: Sequence[EnsembleConfig],
) -> set[int]:
    """Return those servers outside the list in force that cannot serve on their own, and have ceased to take part."""
    others = outsiders - stopped
    led = [servers[sid].supporters for sid in others & servers.keys()]
    if any(config.quorums.contains_quorum(others) for config in configs) or any(
        quorum and quorum <= others for quorum in led
    ):
        return outsiders & stopped
    remaining = [servers[sid] for sid in members if sid in servers]
    return outsiders - {
        sid
        for sid in others & servers.keys()
        if not any(servers[sid].is_silent_since(each.last_start, each) for each in remaining)
    }


def _find_owner(config: EnsembleConfig, files: DiscoveredFiles) -> int | None:
    """Return the only server whose files are in the innermost folder that encloses both them and the configuration."""
    folder = config.files[0]
    while folder := folder.rpartition("/")[0]:
        sids = [sid for sid, home in files.server_folders.items() if f"{home}/".startswith(f"{folder}/")]
        if sids:
            return sids[0] if len(sids) == 1 else None
    return None


def _name_voters(sids: Collection[int]) -> str:
    return join_with_and(map(str, sorted(sids)))
