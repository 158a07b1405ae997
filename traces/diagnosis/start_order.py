"""Takes the order in which to start a stopped ensemble from the search in `zabcheck.traces.restart`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.results.restart import DoubtKind

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.traces.ingest.recording import OpenRecording
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.restart import RestartResult, StartOrder
    from zabcheck.traces.rules.disks.disk_consistency import DiskHistory


def needs_search(outcome: Outcome, recording: OpenRecording, disks: Mapping[int, DiskHistory]) -> bool:
    """Return whether every voter's directory is supplied, and the start order may matter."""
    voters, files = recording.members.voters, recording.files
    if len(voters) < 2 or not files.disks or {*voters} - {*files.disks, *files.myids}:
        return False
    if (outcome.incident and outcome.incident.needs_help) or any(each.repair for each in outcome.recoveries):
        return True  # the action is likely to start a server
    ends = {(disk.last_zxid, frozenset(disk.directory.epochs.items())) for disk in disks.values()}
    return len(ends) > 1 or not disks.keys() >= {*voters}


def search_restart(
    outcome: Outcome, recording: OpenRecording, repair: Sequence[int], down: Sequence[int]
) -> RestartResult:
    """Search the start orders after the servers ``repair`` are repaired, and without the servers ``down``."""
    from zabcheck.traces.restart.search import WhatIf, search_start_orders  # noqa: PLC0415 - slow to import

    members, trees = recording.members, outcome.replicas
    return search_start_orders(
        recording,
        WhatIf(
            down=tuple(sid for sid in down if sid in members.voters),
            repair=tuple(sid for sid in repair if sid in members.sids),
        ),
        trees if trees and not trees.is_diverged else None,
    )


def select_order(outcome: Outcome) -> StartOrder | None:
    """Return one of the best orders of a conclusive search.

    Of those, prefer one in which repaired servers only join an established leader, because a damaged file may once
    have held more. Then prefer one that begins with the servers that are running.
    """
    restart = outcome.restart
    if restart is None or (best := restart.recommended) is None:
        return None
    # Differing addresses, as with a proxy, may keep the first quorum from forming, but do not make it lose data.
    if any(doubt.kind is not DoubtKind.SERVER_LISTS for doubt in restart.doubts):
        return None
    repaired = {each.server for each in outcome.recoveries if each.repair}
    running = set(outcome.incident.left) if outcome.incident else set()
    return min(
        (order for order in restart.orders if _get_result(order) == _get_result(best)),
        key=lambda order: (len(repaired.intersection(order.first)), len(running.difference(order.first))),
    )


def is_order_free(restart: RestartResult) -> bool:
    """Return whether all start orders have the same result."""
    return len(set(map(_get_result, restart.orders))) == 1


def _get_result(order: StartOrder) -> tuple[object, ...]:
    return order.dropped, order.diverged, order.stranded
