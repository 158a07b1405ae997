"""Determines a recording's voters and observers from the best evidence that it has."""

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config.zoo_cfg import require_supported_size
from zabcheck.traces.event import (
    CallbackRequested,
    Disconnected,
    LearnerCame,
    Left,
    Notified,
    PhaseEntered,
    Recording,
    RoleTaken,
    Unreached,
)
from zabcheck.traces.ingest.log_events import read_rotated_log
from zabcheck.traces.membership.config_events import (
    decode_quorums,
)
from zabcheck.traces.membership.members import build_recorded_ensemble
from zabcheck.traces.readers import client_history
from zabcheck.traces.results.server_reports import ServerMode
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles
    from zabcheck.traces.membership.members import RecordedEnsemble

# Without a zoo.cfg, the members are inferred from this many leading events of each log.
MEMBER_SEARCH_EVENTS = 2000
EXPORTER_NAME = "zabcheck trace"


def infer_members(
    files: DiscoveredFiles,
    header: Recording | None,
    ensemble: EnsembleConfig | None,
    release_name: str | None,
    notes: list[str],
) -> RecordedEnsemble:
    """Determine the voters and observers, and append any assumptions to ``notes``.

    Members come from the configuration, else from the header of an event file, else from the servers that appear in
    the evidence.
    """
    if ensemble is not None:
        voters = frozenset(s.sid for s in ensemble.voters)
        observers = frozenset(s.sid for s in ensemble.observers)
        members = build_recorded_ensemble(voters, observers, ensemble.quorums, release_name)
        return replace(
            members, may_use_oracle=ensemble.has_oracle, upgrades_sessions=ensemble.upgrades_sessions
        )
    if header is not None and header.model is not None:
        server_count = int(header.bounds.get("servers", 1))
        require_supported_size(server_count, "the event file's header")
        return build_recorded_ensemble(frozenset(range(1, server_count + 1)), release=release_name)
    if header is not None and header.voters:
        require_supported_size(len({*header.voters, *header.observers}), "the event file's header")
        members = build_recorded_ensemble(
            frozenset(header.voters), frozenset(header.observers), decode_quorums(header), release_name
        )
        may_use_oracle = header.may_use_oracle
        if may_use_oracle is None:
            may_use_oracle = len(header.voters) == 2 and header.made_by == EXPORTER_NAME
        return replace(members, may_use_oracle=may_use_oracle, upgrades_sessions=header.upgrades_sessions)
    peers, observers = _find_logged_members(files)
    if probes := files.probes:
        observers = observers.union(probes.list_servers(ServerMode.OBSERVER))
    sids = frozenset({*files.logs, *files.disks, *files.server_reports, *peers})
    if len(sids) > 1:
        sids -= {files.anonymous_server}
    if sids <= observers:
        observers = frozenset()  # an ensemble needs a voter
    voters = (sids - observers) or _find_client_servers(files)
    if not voters and (files.histories or files.jepsen_histories) and not files.captures:
        # Client histories alone suffice: the client properties do not depend on the membership.
        return build_recorded_ensemble(frozenset(), release=release_name)
    if not voters:
        raise UsageError(
            "cannot determine the voters, because the recording has no zoo.cfg",
            hint="pass one with --config FILE",
        )
    require_supported_size(len(voters | observers), "the recording")
    problem = "no zoo.cfg could be used" if files.configurations else "no zoo.cfg was found"
    assumed = f"the voters {', '.join(map(str, sorted(voters)))}"
    if observers:
        assumed += f" and the observer{'s' * (len(observers) > 1)} {', '.join(map(str, sorted(observers)))}"
    if files.anonymous_server is None and len(voters) > 1:
        notes.append(f"{problem}; assuming {assumed}")
    members = build_recorded_ensemble(voters, observers, None, release_name)
    return replace(members, may_use_oracle=len(voters) == 2)


def _find_logged_members(files: DiscoveredFiles) -> tuple[frozenset[int], frozenset[int]]:
    """Return the peers that appear early in any log, and the observers.

    A server's latest role in its own log takes precedence over a leader's view of it.
    """
    peers: set[int] = set()
    observing_by_leader: dict[int, bool] = {}
    observing_by_own_log: dict[int, bool] = {}
    for sid, rotation_groups in files.logs.items():
        for sources in rotation_groups.values():
            for event in islice(read_rotated_log(sources, Track("", None)), MEMBER_SEARCH_EVENTS):
                if isinstance(event, Notified):
                    peers.add(event.sender)
                elif isinstance(event, Unreached) and event.to is not None:
                    peers.add(event.to)
                elif isinstance(event, (Disconnected, CallbackRequested)) and event.peer is not None:
                    peers.add(event.peer)
                elif isinstance(event, LearnerCame):
                    observing_by_leader[event.learner] = event.observer
                elif isinstance(event, (RoleTaken, PhaseEntered, Left)) and event.role not in (
                    None,
                    "looking",
                ):
                    observing_by_own_log[sid] = event.role == "observing"
    observing = observing_by_leader | observing_by_own_log
    return frozenset(peers), frozenset(sid for sid in observing if observing[sid])


def _find_client_servers(files: DiscoveredFiles) -> frozenset[int]:
    """Return the ids of the servers that clients connected to. Empty if the recording has a capture."""
    sids: set[int] = set()
    for source in files.histories if not files.captures else ():
        with source.open() as stream:
            sids.update(
                e.server
                for e in client_history.read_client_history(stream, source.name)
                if e.server is not None
            )
    return frozenset(sids)
