"""Derives the `Incident` of a recording from the last periods of each server's history."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from zabcheck.model.quorums import Majority
from zabcheck.traces.event import LearnerCame, Looking, Notified, Started, VoteTimeout
from zabcheck.traces.history.errors import report_errors
from zabcheck.traces.history.reducer import ELECTION_GRACE_SECONDS
from zabcheck.traces.history.server import State
from zabcheck.traces.incidents.availability import (
    explain_unknown_state,
    find_stopped_peers,
    is_unavailable,
    needs_own_evidence,
)
from zabcheck.traces.incidents.evidence_end import add_evidence_end
from zabcheck.traces.incidents.leadership import (
    CLOCK_ERROR_SECONDS,
    correct_inferred_leaders,
    find_departed_learners,
    find_leader_groups,
    find_rival_leaders,
    select_leader,
)
from zabcheck.traces.incidents.only_copy import find_only_copy
from zabcheck.traces.incidents.tolerance import add_tolerance
from zabcheck.traces.results.incident import (
    LOST_CONNECTION_PATTERN,
    Incident,
    SplitBrain,
    UnaccountedServer,
    UnknownStateReason,
    format_log_time,
)

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.incidents.leadership import LeaderGroup
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import ReportedError
    from zabcheck.traces.results.inventory import ServerInventory


def build_incident(
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    inventory: ServerInventory,
    disk_zxids: Mapping[int, int],
) -> Incident | None:
    """Return the state of the ensemble at the end of the logs, or ``None`` without logs and probes.

    ``disk_zxids`` has the last zxid of each supplied data directory.
    """
    if not (
        inventory.with_log
        or inventory.reports
        or any(history.current.state is not State.UNKNOWN for history in histories.values())
    ):
        return None
    histories = correct_inferred_leaders(histories)
    first = next(iter(histories.values()), None)
    if first and first.is_standalone and {*histories, *members.sids} == {first.server}:
        incident = _build_standalone_incident(first, members, inventory)
    else:
        peers = {sid: history for sid, history in histories.items() if not _runs_standalone(history)}
        incident = _build_ensemble_incident(
            peers, members, inventory, disk_zxids, histories.keys() - peers.keys()
        )
        incident = _add_standalone_servers(incident, histories, inventory)
    incident = replace(
        incident,
        down=tuple(sorted(sid for sid, history in histories.items() if history.is_down)),
        probed=tuple(sorted(sid for sid, history in histories.items() if history.probe)),
    )
    return add_evidence_end(add_tolerance(incident, histories, members), histories, members, inventory)


def _runs_standalone(history: ServerHistory) -> bool:
    return history.is_standalone and history.is_serving and not history.is_down


def _build_standalone_incident(
    history: ServerHistory, members: RecordedEnsemble, inventory: ServerInventory
) -> Incident:
    """Return the incident of a standalone server, which counts as its own leader while it serves."""
    sids, is_down = (history.server,), history.is_down or is_unavailable(history, {}, members, inventory)
    reason = None if is_down or history.is_serving else UnknownStateReason.NO_ROLE_LOGGED
    return Incident(
        leader=history.server if _runs_standalone(history) else None,
        is_outage=is_down,
        since=format_log_time(history.leaderless_since if is_down else history.last_served.time),
        followers=(),
        parted=(),
        voters=sids,
        needed=1,
        left=() if is_down else sids,
        out=sids if is_down else (),
        complaints=tuple(report_errors(history, history.errors)) if is_down else (),
        is_standalone=True,
        outage_start=history.leaderless_since if is_down else None,
        anonymous=inventory.anonymous,
        unaccounted=(UnaccountedServer(history.server, reason),) if reason else (),
    )


def _add_standalone_servers(
    incident: Incident, histories: Mapping[int, ServerHistory], inventory: ServerInventory
) -> Incident:
    """Add the servers that run standalone beside others, as a split brain or as unaccounted for.

    A log without an id that ends before the ensemble starts may be left over from a migration.
    """
    standalone = {sid for sid, history in histories.items() if _runs_standalone(history)}
    if (sid := inventory.anonymous) is not None and sid in standalone and not histories[sid].reported_mode:
        end = inventory.read_last_line_time(sid)
        events = (history.find(Started) for history in histories.values() if history.server != sid)
        starts = [event.wall if event else None for event in events]
        if end is not None and starts and all(start is not None and end < start for start in starts):
            standalone.remove(sid)
            earlier = UnaccountedServer(sid, UnknownStateReason.EARLIER_STANDALONE)
            incident = replace(incident, unaccounted=(*incident.unaccounted, earlier))
    if not standalone:
        return incident
    split = replace(incident.split_brain or SplitBrain(), standalone=tuple(sorted(standalone)))
    return replace(incident, split_brain=split)


class _Failures(NamedTuple):
    """The servers that do not serve at the end of the logs."""

    unavailable: dict[int, ServerHistory]  # according to their own logs, they cannot start or cannot join
    errors: tuple[ReportedError, ...]  # of those servers
    down: set[int]  # those servers, and the ones that other evidence shows not to run


class _Service(NamedTuple):
    """Whether the ensemble serves at the end of the logs, and under which leader."""

    leader: int | None
    is_outage: bool
    groups: list[LeaderGroup]
    group: LeaderGroup | None  # that of the leader, if the logs show its quorum
    served: list[ServerHistory]  # these have served since their start, and may still do so
    down: set[int]  # `_Failures.down` and, without a leader, the unreachable servers
    remaining: frozenset[int]  # the voters that may take part in a quorum


def _build_ensemble_incident(
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    inventory: ServerInventory,
    disk_zxids: Mapping[int, int],
    standalone: Collection[int],
) -> Incident:
    """Return the incident of the servers that do not run standalone."""
    failures = _find_failures(histories, members, inventory)
    unknown = _explain_unknown_states(histories, failures.down, members)
    service = _find_service(histories, members, failures, unknown.keys(), standalone)
    leader = service.leader
    without_evidence = inventory.supplied - {*histories, *disk_zxids, *standalone, *service.down}
    unknown |= dict.fromkeys(without_evidence, UnknownStateReason.NO_EVIDENCE)
    unknown |= dict.fromkeys(_list_servers_with_unlogged_roles(service), UnknownStateReason.NO_ROLE_LOGGED)
    vouched = _select_vouched_servers(unknown, leader, histories, members)
    split_brain = find_rival_leaders(service.groups, histories, members, inventory)
    if not split_brain:
        earlier_groups = _list_servers_of_other_leaders(service, members)
        unknown |= dict.fromkeys(histories.keys() & earlier_groups, UnknownStateReason.OTHER_LEADER)
    following = [history for history in service.served if _follows(history, leader)]
    followers = ({history.server for history in following} | vouched) - {leader}
    departed = _find_departures(histories, leader, members)
    outage_start = None
    if service.is_outage:
        outage_start = _find_quorum_loss_time(failures.unavailable, service.down, members)
    return Incident(
        leader=leader,
        is_outage=service.is_outage,
        since=format_log_time(outage_start if service.is_outage else _find_service_start(following, leader)),
        outage_start=outage_start,
        followers=tuple(sorted(followers - departed.keys())),
        parted=tuple((sid, departed[sid]) for sid in sorted(followers & departed.keys())),
        voters=members.voters,
        needed=len(members.voters) // 2 + 1 if isinstance(members.quorums, Majority) else 0,
        left=tuple(sorted(service.remaining | _find_stuck_voters(failures, members))),
        out=tuple(sorted(failures.unavailable)),
        complaints=failures.errors,
        loss=None if split_brain else find_only_copy(histories, service.group, disk_zxids),
        anonymous=inventory.anonymous,
        absent=_list_absent_servers(service, followers, split_brain),
        unaccounted=tuple(UnaccountedServer(sid, unknown[sid]) for sid in sorted(unknown.keys() - vouched)),
        split_brain=split_brain,
        observers=tuple(sorted(_select_observers(following) - departed.keys())),
    )


def _find_failures(
    histories: Mapping[int, ServerHistory], members: RecordedEnsemble, inventory: ServerInventory
) -> _Failures:
    # A server that was removed from the ensemble is expected to stop.
    removed = {sid for sid, history in histories.items() if inventory.is_removed(sid, history.log_end_time)}

    def has_failed(history: ServerHistory) -> bool:
        return (
            is_unavailable(history, histories, members, inventory)
            and not _rejoined_after_log(history, histories)
            and not _is_election_end_missing(history, histories)
            and not _stopped_before_election_ended(history, histories)
        )

    unavailable = {sid: each for sid, each in histories.items() if sid not in removed and has_failed(each)}
    errors = (error for _, each in sorted(unavailable.items()) for error in report_errors(each, each.errors))
    refusing = (
        sid for each in unavailable.values() for sid in find_stopped_peers(each, histories, inventory)
    )
    return _Failures(
        unavailable, tuple(errors), {*unavailable, *_find_unresponsive(histories), *removed, *refusing}
    )


def _find_unresponsive(histories: Mapping[int, ServerHistory]) -> set[int]:
    return {sid for sid, history in histories.items() if history.is_down}


def _explain_unknown_states(
    histories: Mapping[int, ServerHistory], down: Collection[int], members: RecordedEnsemble
) -> dict[int, UnknownStateReason]:
    return {
        sid: reason
        for sid, history in histories.items()
        if sid not in down and (reason := explain_unknown_state(history, members))
    }


def _find_service(
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    failures: _Failures,
    unknown: Collection[int],
    standalone: Collection[int],
) -> _Service:
    """Return the leader or the outage. If the evidence shows neither, the result has neither."""
    down = failures.down
    excluded = {*down, *unknown}
    served = [each for sid, each in histories.items() if each.has_served_since_start and sid not in excluded]
    groups = find_leader_groups(histories, down, members)
    leader = select_leader(groups, served, histories)
    group = next((group for group in groups if group.leader.server == leader), None)
    if leader is None:
        down = down | _find_unreached_without_history(failures.errors, histories)
    remaining = frozenset(members.voters) - down - set(standalone)
    # An outage needs a voter whose own log or probe shows a failure. Logs that merely end may show a shutdown.
    failed = {*failures.unavailable, *_find_unresponsive(histories)}
    has_failed_voter = not failed.isdisjoint(members.voters)
    is_outage = group is None and has_failed_voter and not _may_have_quorum(remaining, members)
    # The logs of followers can still name a leader that is down, or that has lost its quorum.
    if is_outage or leader in down:
        leader, served = None, []
    return _Service(leader, is_outage, groups, group, served, down, remaining)


def _find_unreached_without_history(errors: Iterable[ReportedError], sids: Collection[int]) -> set[int]:
    """Return the servers that could not be reached, except the ``sids``, whose own evidence takes precedence."""
    unreached = {error.to for error in errors if error.about == "reach" and error.to is not None}
    return unreached.difference(sids)


def _may_have_quorum(voters: frozenset[int], members: RecordedEnsemble) -> bool:
    # One of two voters may serve with an oracle, or with a third voter that no file names.
    return members.is_quorum(voters) or (bool(voters) and members.may_use_oracle)


def _list_servers_with_unlogged_roles(service: _Service) -> list[int]:
    """Return the servers that could have taken a role without a sign, if there is neither a leader nor an outage."""
    if service.leader is not None or service.is_outage:
        return []
    # Roles are logged at INFO level.
    return [history.server for history in service.served if not (history.logs_info or history.reported_mode)]


def _select_vouched_servers(
    unknown: Mapping[int, UnknownStateReason],
    leader: int | None,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
) -> set[int]:
    """Return those of `_find_vouched_servers` whose own logs leave no doubt that only they could remove."""
    return {
        sid
        for sid in _find_vouched_servers(unknown, leader, histories)
        if not (sid in histories and needs_own_evidence(histories[sid], members))
    }


def _list_servers_of_other_leaders(service: _Service, members: RecordedEnsemble) -> list[int]:
    """Return the servers of each quorum that shares none with the leader's, and so may still serve.

    Quorums of one list intersect, so only another list lets an earlier leader keep its own. Servers that have not
    loaded a longer static list can do so without logging a line. With dynamic lists, aligned clocks decide.
    """
    if not service.groups:
        return []
    group, are_lists_static = service.group or service.groups[0], not members.config_history
    return [
        sid
        for other in service.groups
        if other.sids.isdisjoint(group.sids)
        and (are_lists_static or other.leader.server not in group.leader.clock_offsets)
        for sid in other.sids
    ]


def _follows(history: ServerHistory, leader: int | None) -> bool:
    """Return whether the server last served under the leader, or as that leader."""
    if leader is None:
        return False
    # A probe or an excerpt may show that a server serves, but not under whom.
    serves_unnamed_leader = history.last_served.leader is None and history.is_serving
    return history.last_served.leader == leader or serves_unnamed_leader


def _find_departures(
    histories: Mapping[int, ServerHistory], leader: int | None, members: RecordedEnsemble
) -> dict[int, str]:
    """Return the learners that the leader has lost, with the times on the reference clock."""
    if leader is None or leader not in histories:
        return {}
    # A dated probe that is not superseded is later than the disconnection.
    probed_later = {sid for sid, each in histories.items() if each.probe and each.probe.time is not None}
    return {
        sid: format_log_time(histories[leader].to_reference_time(time))
        for sid, time in find_departed_learners(histories[leader], members).items()
        if sid not in probed_later
    }


def _find_service_start(following: Sequence[ServerHistory], leader: int | None) -> float | None:
    """Return the time at which the leader began to serve, according to its own log or else to its first learner's."""
    own = [history for history in following if history.server == leader and history.last_served.time]
    times = (history.to_reference_time(history.last_served.time) for history in own or following)
    return min((time for time in times if time is not None), default=None)


def _find_stuck_voters(failures: _Failures, members: RecordedEnsemble) -> set[int]:
    """Return the voters that cannot join, but whose processes may still run."""
    running = {sid for sid, each in failures.unavailable.items() if not (each.is_stopped or each.is_down)}
    return running.intersection(members.voters)


def _list_absent_servers(
    service: _Service, followers: set[int], split_brain: SplitBrain | None
) -> tuple[int, ...]:
    """Return the servers that last served under an earlier leader. Those of a split brain are reported with it."""
    if service.leader is None:
        return ()
    rivals = {sid for head, others in (split_brain.groups if split_brain else ()) for sid in (head, *others)}
    served = {history.server for history in service.served}
    return tuple(sorted(served - followers - rivals - {service.leader}))


def _select_observers(histories: Iterable[ServerHistory]) -> set[int]:
    return {history.server for history in histories if history.last_role == "observing"}


def _rejoined_after_log(history: ServerHistory, histories: Mapping[int, ServerHistory]) -> bool:
    """Return whether a serving leader accepted the server well after the server's log ends in an election."""
    cannot_join = any(
        key.activity == "join" and (error.times > 1 or not LOST_CONNECTION_PATTERN.search(key.message))
        for key, error in history.errors.items()
    )
    if history.is_stopped or history.reported_mode or cannot_join:
        return False
    # The server's clock may have been set back.
    end = max(history.search_end_time, *(period.time or 0 for period in history.periods))
    return history.log_end_time is not None and any(
        leader.convert_time(leader.learners[history.server].wall, history.server)
        > end + ELECTION_GRACE_SECONDS
        for leader in histories.values()
        if leader.is_serving and history.server in leader.find_learners(LearnerCame)
    )


def _is_election_end_missing(history: ServerHistory, histories: Mapping[int, ServerHistory]) -> bool:
    """Return whether a serving peer joined or accepted a server whose log has no role after its last vote."""
    vote = history.find_last(Looking, VoteTimeout, Notified)
    has_failed = (
        history.reported_mode or history.disk.error or any(key.activity == "join" for key in history.errors)
    )
    if history.current.state is not State.ELECTING or has_failed or vote is None or vote.wall is None:
        return False
    if history.has_clock_setback:
        return False  # an earlier contact would seem to be a later one

    def find_contact_time(peer: ServerHistory) -> float | None:
        if peer.current.leader == history.server:
            return peer.current.time
        return peer.find_learners(LearnerCame).get(history.server)

    return any(
        peer.convert_time(find_contact_time(peer), history.server) > vote.wall - CLOCK_ERROR_SECONDS
        for peer in histories.values()
        if peer.is_serving
    )


def _stopped_before_election_ended(history: ServerHistory, histories: Mapping[int, ServerHistory]) -> bool:
    """Return whether a server that is down had no leader only because there was none while it ran."""
    has_failed = (
        history.is_stopped or history.disk.error or any(key.activity == "join" for key in history.errors)
    )
    return (
        history.is_down
        and not has_failed
        and history.log_end_time is not None
        and any(
            leader.convert_time(leader.current.time, history.server) > history.log_end_time
            for leader in histories.values()
            if leader.is_serving and leader.activation and not leader.is_down
        )
    )


def _find_vouched_servers(
    unknown: Mapping[int, UnknownStateReason], leader: int | None, histories: Mapping[int, ServerHistory]
) -> Iterator[int]:
    """Yield those of the ``unknown`` servers whose state the logs of other servers show."""
    if leader is None or unknown.get(leader) is UnknownStateReason.SAMPLED_LOG:
        return
    if leader in unknown:
        yield leader
    elif leader in histories:
        for sid, event in histories[leader].learners.items():
            # The leader may have been killed, so a later complaint of the learner takes precedence.
            complaint_time = (
                histories[sid].find_period(State.ELECTING, State.STOPPED).last_time
                if sid in histories
                else None
            )
            if sid in unknown and (complaint_time or 0) <= histories[leader].convert_time(event.wall, sid):
                yield sid


def _find_quorum_loss_time(
    unavailable: Mapping[int, ServerHistory], down: set[int], members: RecordedEnsemble
) -> float | None:
    """Return the time at which the remaining servers ceased to be a quorum, if known."""
    remaining = frozenset(members.voters) - (down - unavailable.keys())
    since = {sid: history.to_reference_time(history.leaderless_since) for sid, history in unavailable.items()}
    time = None
    for sid in sorted(since, key=lambda sid: since[sid] or 0):
        if not members.is_quorum(remaining):
            break
        remaining, time = remaining - {sid}, since[sid]
    return time if time is not None else min(filter(None, since.values()), default=None)
