"""Restricts the operator's action while a reconfiguration is pending.

No step may start or restart a joiner, which exits because its own configuration does not list it. No step may restart a
running voter, which can forget the pending configuration, with which a stopped voter may later form a second quorum.

A voter deletes ``zoo.cfg.dynamic.next`` at its first restart, and forgets the change at its second. The only voter of
an ensemble may be restarted if its log and data directory, and those of each joiner, show that no joiner has a later
epoch or zxid.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from zabcheck.formats.zxids import pack_zxid
from zabcheck.traces.incidents.reconfig_stalls import find_pending_config, list_joiner_votes, select_running
from zabcheck.traces.results.advice import Advice, AdviceKind
from zabcheck.traces.results.incident import StallKind
from zabcheck.traces.results.status import Status

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory

# The advice that restarts other servers than the one that it names.
ENSEMBLE_RESTARTS = (AdviceKind.RAISE_INIT_LIMIT, AdviceKind.RAISE_MAX_BUFFER, AdviceKind.FORCE_ELECTION)


@dataclass(frozen=True)
class PendingReconfig:
    """The servers that a pending reconfiguration protects, and the step that lets it end."""

    no_start: frozenset[int]
    no_restart: frozenset[int]
    next_step: Advice
    is_stalled: bool
    name: str = ""  # follows "the reconfiguration" in text

    def allows(self, advice: Advice) -> bool:
        """Return whether a step leaves the protected servers alone."""
        if not advice.changes_server or advice == self.next_step:
            return True
        if advice.kind is AdviceKind.START_PEER:
            return self.no_start.isdisjoint(advice.peers)
        return advice.kind not in ENSEMBLE_RESTARTS and advice.server not in {None, *self.no_restart}

    def revise(self, remedy: Advice) -> Advice:
        """Return an allowed step for the cause of a disruption. The cause of a stall needs no further diagnosis."""
        is_diagnostic = not remedy.changes_server and remedy.kind is not AdviceKind.BACK_UP_BEFORE_REPAIR
        if self.allows(remedy):
            return self.next_step if self.is_stalled and is_diagnostic else remedy
        if remedy.kind is AdviceKind.START_PEER and (peers := {*remedy.peers} - self.no_start):
            return Advice(remedy.kind, peers=tuple(sorted(peers)))
        return self.next_step


def find_pending_reconfig(
    outcome: Outcome,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    disks: Mapping[int, DiskHistory],
) -> PendingReconfig | None:
    """Return the reconfiguration that a configuration or the votes show to be pending.

    A leader that is not stalled commits a reconfiguration at once, or resigns within ``syncLimit``. If some server
    cannot join it, its log may end with a crash instead.
    """
    incident, configs = outcome.incident, members.config_history
    if incident is None or not (incident.leader is None or incident.stall or incident.out):
        return None
    stall, config = incident.stall, find_pending_config(histories, members, disks)
    # Without the earlier configuration, only the votes tell a joiner from a voter.
    earlier = configs.latest_committed.sids if configs and configs.latest_committed is not config else None
    added = config.voters - earlier if config and earlier else frozenset()
    voting = {vote.sender for history in histories.values() for vote in list_joiner_votes(history)}
    joiners = added.union(voting.difference(earlier or ()), stall.joiners if stall else ())
    if not (config or joiners):
        return None
    serving = () if incident.leader is None else (incident.leader, *incident.followers)
    no_restart = joiners.union(serving, stall.running if stall else incident.left)
    no_start = no_restart if stall else joiners
    # A voter whose name does not resolve counts as `left`, although it may have stopped.
    heard = {sid for history in histories.values() for sid in select_running(history, incident, histories)}
    silent = {error.to for error in incident.complaints if error.about == "reach"} - {
        *heard,
        *incident.probed,
    }
    if stopped := ({*members.voters} - no_restart) or ({*members.voters} - no_start) & silent:
        step = Advice(AdviceKind.START_PEER, peers=tuple(sorted(stopped)))
    elif joiners == added and _is_restart_safe(outcome, added, histories, disks):
        step = Advice(AdviceKind.RESTART_SOLE_VOTER, members.voters[0], tuple(sorted(added)))
    else:
        step = Advice(AdviceKind.AVOID_RESTARTS)
    name = f"{pack_zxid(config.version):#x}" if config else f"that adds server {min(joiners)}"
    return PendingReconfig(no_start, no_restart, step, stall is not None, name)


def _is_restart_safe(
    outcome: Outcome,
    joiners: Collection[int],
    histories: Mapping[int, ServerHistory],
    disks: Mapping[int, DiskHistory],
) -> bool:
    """Return whether a sole voter's election is stalled, and the logs and disks show that no joiner has more than it.

    A sole voter is the first to activate a configuration, so no other server can use the one that it forgets.
    """
    incident = outcome.incident
    if not (incident and incident.stall and incident.stall.kind is StallKind.ELECTION):
        return False
    voter, *others = incident.voters
    if others or incident.replaced or outcome.problems or outcome.status is not Status.OUTAGE:
        return False
    return all(sid in disks and sid in histories for sid in (voter, *joiners)) and all(
        max(disks[sid].last_zxid, histories[sid].disk.last_zxid) <= disks[voter].last_zxid for sid in joiners
    )
