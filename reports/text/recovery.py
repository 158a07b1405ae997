"""Text for the predicted recovery of data directories."""

from __future__ import annotations

from typing import TYPE_CHECKING

from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, Status

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.recovery import Recovery


def is_lone_server(outcome: Outcome) -> bool:
    """Return whether the only data directory has the id 0, as does one that names no id."""
    return [recovery.server for recovery in outcome.recoveries] == [0]


def list_recovery_fields(outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield a line for each damaged directory: why the server fails or lacks transactions, or that it recovers."""
    causes = {
        problem.servers[0]
        for problem in outcome.problems
        if problem.kind in RECOVERY_PROBLEM_KINDS and problem.status in (outcome.status, Status.OUTAGE)
    }
    for recovery in outcome.recoveries:
        server = "the server" if is_lone_server(outcome) else f"server {recovery.server}"
        if recovery.reason:
            is_confirmed = outcome.incident is not None and recovery.server in outcome.incident.out
            condition = "" if is_confirmed or recovery.is_certain else f", unless {_describe_doubt(recovery)}"
            label = "Cause" if recovery.server in causes else "Warning"
            yield label, f"{server} {_describe_fault(recovery)}{condition}"
        elif recovery.other_damage:
            first, *others = recovery.other_damage
            more = f" (and {len(others)} more)" * bool(others)
            source = f" from {recovery.snapshot}" * bool(recovery.snapshot)
            yield (
                "Warning",
                f"{server} can start{source}, at zxid {recovery.zxid}, despite damage to {first}{more}",
            )


def _describe_fault(recovery: Recovery) -> str:
    if recovery.resumes_at:
        lost = f"the transactions between {recovery.last_readable} and {recovery.resumes_at}"
        return f"{'would' if recovery.starts else 'cannot'} start without {lost} ({recovery.reason})"
    if recovery.had:
        return f"would start at zxid {recovery.zxid}, although it had {recovery.had} ({recovery.reason})"
    if recovery.file is None:
        return "cannot start: it has transaction logs, but no snapshot"
    position = f" (last readable zxid {recovery.last_readable})" * bool(recovery.last_readable)
    return f"cannot load {recovery.reason}{position}"


def _describe_doubt(recovery: Recovery) -> str:
    if recovery.starts:
        return "the files were copied while it wrote that snapshot"
    if recovery.snapshot:
        return "it runs 3.9.3 or later (see `--release`)"
    return "its snapshots were left out of the copy"
