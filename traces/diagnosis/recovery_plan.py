"""Decides whether a recording needs a recovery plan, and takes it from `zabcheck.traces.restart`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.plan import RecoveryPlan
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def find_unfit_servers(
    outcome: Outcome, recording: OpenRecording, disks: Mapping[int, DiskHistory]
) -> set[int]:
    """Return the servers whose supplied directory is damaged, or has no transaction log."""
    damaged = {each.server for each in outcome.recoveries if each.reason and not each.is_only_at_risk}
    supplied = {*disks, *recording.layouts}
    return damaged | {sid for sid in supplied if sid not in disks or not disks[sid].record_count}


def needs_plan(outcome: Outcome, recording: OpenRecording, disks: Mapping[int, DiskHistory]) -> bool:
    """Return whether the directories of an ensemble that does not serve may decide how to start it."""
    files, incident = recording.files, outcome.incident
    if not files.disks or not (recording.ensemble or recording.is_standalone or recording.members.voters[1:]):
        return False
    unfit = find_unfit_servers(outcome, recording, disks)
    if {*recording.members.voters} - {*files.disks, *files.myids}:
        return bool(incident and incident.is_outage)
    ends = {(disk.last_zxid, frozenset(disk.directory.epochs.items())) for disk in disks.values()}
    is_unclear = recording.read_errors or any(
        each.copies or each.unread for each in recording.layouts.values()
    )
    return bool(unfit or (incident and incident.needs_help) or len(ends) > 1 or is_unclear)


def shows_loss(outcome: Outcome) -> bool:
    """Return whether a commit was lost or probably lost. A transaction that a start drops may be its last copy."""
    return outcome.has_lost or bool(outcome.probably_lost)


def build_plan(outcome: Outcome, recording: OpenRecording) -> RecoveryPlan:
    from zabcheck.traces.restart import planner, problem, search  # noqa: PLC0415 - slow to import

    ensemble = problem.StoppedEnsemble(recording, search.WhatIf(), trees=outcome.replicas)
    return planner.plan_recovery(ensemble, search.search_problem, lambda: shows_loss(outcome))
