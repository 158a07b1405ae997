"""Dates the final state of an ensemble. No evidence shows what its servers did afterwards."""

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.traces.history.probes import convert_to_log_time
from zabcheck.traces.results.incident import EvidenceSource, format_log_time

if TYPE_CHECKING:
    from zabcheck.traces.history.server import ServerHistory
    from zabcheck.traces.membership.members import RecordedEnsemble
    from zabcheck.traces.results.incident import Incident
    from zabcheck.traces.results.inventory import ServerInventory


def add_evidence_end(
    incident: Incident,
    histories: Mapping[int, ServerHistory],
    members: RecordedEnsemble,
    inventory: ServerInventory,
) -> Incident:
    """Return the incident with the time and the source of its last evidence.

    While the ensemble serves, only the leader and its followers count: another server's failed probe or later log
    does not show that they still run.
    """
    serving = () if incident.leader is None or incident.needs_help else (incident.leader, *incident.followers)
    witnesses = [histories[sid] for sid in serving or histories if sid in histories]
    ended = {each.server: each for each in witnesses if each.has_served_since_start and not each.is_serving}
    remaining = frozenset(members.voters) - ended.keys() - set(incident.missing_voters)
    if (
        serving
        and ended
        and (incident.leader in ended or len(ended) == len(witnesses) or not members.is_quorum(remaining))
    ):
        ends = (history.to_reference_time(history.leaderless_since) for history in ended.values())
        end = format_log_time(min(filter(None, ends), default=None))
        return replace(incident, as_of=end, as_of_source=EvidenceSource.SHUTDOWN)
    times = [
        (history.to_reference_time(time) or 0.0, source)
        for history in witnesses
        for time, source in (
            (history.log_end_time, EvidenceSource.LOGS),
            (inventory.read_last_line_time(history.server), EvidenceSource.LOGS),
            (history.probe and convert_to_log_time(history.probe, histories), EvidenceSource.PROBE),
        )
        if time
    ]
    time, source = max(
        times,
        key=lambda pair: (int(pair[0]), pair[1] is EvidenceSource.PROBE),
        default=(None, EvidenceSource.LOGS),
    )
    if source is EvidenceSource.LOGS and any(each.probe and each.probe.time is None for each in witnesses):
        source = EvidenceSource.UNDATED_PROBE
    return replace(incident, as_of=format_log_time(time), as_of_source=source)
