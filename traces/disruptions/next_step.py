"""Finds the remedy for the most important cause of a disruption. `diagnosis.advice` chooses the action."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from zabcheck.traces.disruptions.known_errors import build_advice
from zabcheck.traces.disruptions.selection import merge_clues
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.disruption import CauseKind

if TYPE_CHECKING:
    from zabcheck.traces.disruptions.clues import Clue
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident

# The advice that names the servers at fault, and the advice that names the ends of links.
PEER_ADVICE = (AdviceKind.START_PEER, AdviceKind.CHECK_PAUSES, AdviceKind.FIND_STOP_REASON)
LINK_ADVICE = (AdviceKind.TEST_LINKS, AdviceKind.CHECK_PROXY, AdviceKind.CHECK_PEERS)


@dataclass(frozen=True)
class Advisor:
    """The facts besides a cause on which its next step depends."""

    incident: Incident
    histories: Mapping[int, ServerHistory]
    members: RecordedEnsemble
    ports: Mapping[int, tuple[int, int]]
    disk_zxids: Mapping[int, int]
    is_only_outage: bool  # the status is an outage, and nothing else is wrong

    def advise(self, clues: Sequence[Clue], *, is_ongoing: bool) -> Advice:
        """Return the next step for the clues of one cause. The placeholder id of an anonymous server is omitted."""
        advice = self._advise(clues, is_ongoing=is_ongoing) if clues else Advice(AdviceKind.COLLECT_EVIDENCE)
        anonymous = self.incident.anonymous
        peers = tuple(sid for sid in advice.peers if sid != anonymous)
        return replace(advice, server=None if advice.server == anonymous else advice.server, peers=peers)

    def _advise(self, clues: Sequence[Clue], *, is_ongoing: bool) -> Advice:
        kind, cause = clues[0].advice, merge_clues(clues)
        if kind in LINK_ADVICE:
            server, *peers = max((clue.servers for clue in clues if clue.advice is kind), key=len)
            ports = sorted({port for sid in cause.servers for port in self.ports.get(sid, ())})
            return Advice(kind, server, tuple(peers), ports=tuple(ports))
        if kind in PEER_ADVICE:
            addresses = sorted({error.address for error in cause.errors if error.address})
            kind = AdviceKind.FIND_STOP_REASON if kind is AdviceKind.START_PEER and not is_ongoing else kind
            reporter = min((error.server for error in cause.errors), default=None)
            return Advice(kind, reporter, cause.servers, tuple(addresses))
        if cause.kind is CauseKind.EPOCH_AHEAD and is_ongoing and self._is_election_safe(cause.servers):
            return Advice(AdviceKind.FORCE_ELECTION, cause.servers[0], (self.incident.leader or 0,))
        own = [error for error in cause.errors if error.server in cause.servers]
        return build_advice(kind, own) if own else Advice(kind, cause.servers[0])

    def _is_election_safe(self, stranded: Sequence[int]) -> bool:
        """Return whether the leader has all that the stranded servers have, and a quorum remains without it.

        In a new election, such a server can neither lose a transaction nor replace those of the leader.
        """
        incident, zxids = self.incident, self.disk_zxids
        leader = None if incident.leader is None else self.histories.get(incident.leader)
        if leader is None or not self.is_only_outage or incident.replaced or incident.damages:
            return False
        epoch, elected_with = leader.current.epoch, leader.current.election_zxid
        remaining = frozenset({*incident.followers, *stranded}) & frozenset(self.members.voters)
        if epoch is None or not self.members.is_quorum(remaining):
            return False

        def is_behind(sid: int) -> bool:
            disk = self.histories[sid].disk
            if not 0 < disk.persisted_epoch <= epoch:
                return False
            if sid in zxids and leader.server in zxids:
                return max(zxids[sid], disk.last_zxid) <= zxids[leader.server]
            return (
                disk.persisted_epoch < epoch and elected_with is not None and disk.last_zxid <= elected_with
            )

        return all(map(is_behind, stranded))
