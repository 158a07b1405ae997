"""Chooses the step for a stopped server with transactions that the last epoch omits, and that its start would remove.

If a loss is reported or suspected, the server may have the last copy of a commit, and stays stopped. Otherwise it may
start, after a copy of its data directory.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.traces.results.advice import Advice, AdviceKind, OmittedTail
from zabcheck.traces.results.guarantees import FIRST_GUARANTEE

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.outcome import Outcome

# These back up all data directories, and then move the server's files aside.
_REPAIRS = (AdviceKind.MOVE_FILES_ASIDE, AdviceKind.RESYNC_FROM_LEADER, AdviceKind.RESYNC_AFTER_FAILOVER)


def keep_holders_stopped(outcome: Outcome, tails: Sequence[OmittedTail]) -> Advice | None:
    """Return the step that starts no server with transactions that were or may be lost, if such a server is stopped."""
    incident = outcome.incident
    if incident is None or not (outcome.has_lost or outcome.probably_lost or outcome.has_possible_loss):
        return None
    holders = {tail.server for tail in tails}.union(*(loss.still_on for loss in outcome.losses))
    if incident.leader is not None and outcome.lost:
        holders |= {copy.server or 0 for copy in outcome.lost.copies}
    stopped = tuple(sorted(holders - _list_running(incident)))
    return Advice(AdviceKind.BACK_UP_BEFORE_START, peers=stopped) if stopped else None


def start_undecided(outcome: Outcome, tails: Sequence[OmittedTail]) -> Advice | None:
    """Return the start of the stopped servers with a tail whose leader change is undecided."""
    if (incident := outcome.incident) is None:
        return None
    changes, stopped = outcome.leader_changes or (), {*incident.missing_voters} - _list_running(incident)
    undecided = {each.epoch for each in changes if each.verdicts[FIRST_GUARANTEE].verdict == "undecided"}
    peers = tuple(
        tail.server for tail in tails if tail.server in stopped and tail.omitting_epoch in undecided
    )
    return Advice(AdviceKind.START_PEER, peers=peers) if peers else None


def list_unseen_tails(
    outcome: Outcome, histories: Mapping[int, ServerHistory], known: Collection[int]
) -> tuple[OmittedTail, ...]:
    """Return a tail for each voter that may not have joined the serving epoch, if its leader change is undecided.

    The disks or the tails of the ``known`` servers show what they have.
    """
    incident, changes = outcome.incident, outcome.leader_changes
    if incident is None or incident.leader is None or not changes:
        return ()
    last = changes[-1]
    if last.verdicts[FIRST_GUARANTEE].verdict != "undecided":
        return ()
    joined = {sid for sid, history in histories.items() if history.disk.epoch >= last.epoch}
    unseen = set(incident.voters).difference(known, joined, incident.followers, [incident.leader])
    return tuple(OmittedTail(sid, None, None, last.epoch) for sid in sorted(unseen))


def _list_running(incident: Incident) -> set[int | None]:
    """Return the servers that may be running. One that is out of service may keep trying to join."""
    return {incident.leader, *incident.followers, *incident.out, *incident.probed} - {*incident.down}


def add_tails(advice: Advice, tails: Sequence[OmittedTail]) -> Advice:
    """Return a step that changes a server, with the tails of the servers that it starts on their existing data."""
    if advice.kind in _REPAIRS:
        return advice
    started = advice.peers if advice.kind is AdviceKind.START_PEER else (advice.server,)
    return replace(advice, tails=tuple(tail for tail in tails if tail.server in started))
