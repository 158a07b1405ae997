"""Text for the predicted recovery of data directories."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

from zabcheck.reports.text.advice import format_servers
from zabcheck.reports.text.humanize import join_with_and
from zabcheck.reports.text.load_faults import (
    describe_damage,
    describe_logged_failure,
    describe_next_start,
    describe_remedy,
)
from zabcheck.reports.text.restart import count_lost, format_ranges
from zabcheck.traces.results.advice import AdviceKind
from zabcheck.traces.results.recovery import StartFailure
from zabcheck.traces.results.status import RECOVERY_PROBLEM_KINDS, Status

if TYPE_CHECKING:
    from zabcheck.traces.results.outcome import Outcome
    from zabcheck.traces.results.recovery import Recovery
    from zabcheck.traces.results.restart import RestartResult


def is_lone_server(outcome: Outcome) -> bool:
    """Return whether the only data directory has the id 0, as does one that names no id."""
    return [recovery.server for recovery in outcome.recoveries] == [0]


def _name_server(outcome: Outcome, recovery: Recovery) -> str:
    return "the server" if is_lone_server(outcome) else f"server {recovery.server}"


def _describe_risk(server: str, recovery: Recovery) -> str:
    return f"{describe_next_start(server, recovery)}; {describe_remedy(recovery)}"


def list_restart_risks(outcome: Outcome) -> list[str]:
    """Return the warning for each serving server whose next start would go wrong, and that on a harmful order."""
    at_risk = (each for each in outcome.recoveries if each.is_only_at_risk)
    harm = describe_restart_harm(outcome.restart) if outcome.restart else None
    return [*(_describe_risk(_name_server(outcome, each), each) for each in at_risk), *filter(None, [harm])]


def list_recovery_fields(outcome: Outcome, outage_label: str) -> Iterator[tuple[str, str]]:
    """Yield a line for each damaged directory: why the server fails or lacks transactions, or that it recovers."""
    causes = {
        problem.servers[0]: "Cause" if problem.status is outcome.status else outage_label
        for problem in outcome.problems
        if problem.kind in RECOVERY_PROBLEM_KINDS and problem.status in (outcome.status, Status.OUTAGE)
    }
    # Servers with the same fault share a line.
    groups: dict[object, list[Recovery]] = defaultdict(list)
    for each in outcome.recoveries:
        is_shared = (
            each.server in causes and each.file and each.is_certain and not (each.faults or each.damage)
        )
        groups[replace(each, server=0, snapshot=None, advice=None) if is_shared else each.server].append(each)
    for recovery, *twins in groups.values():
        server, label = _name_server(outcome, recovery), causes.get(recovery.server, "Warning")
        server = format_servers([each.server for each in (recovery, *twins)]) if twins else server
        if recovery.damage:
            yield "Cause", describe_damage(server, recovery.damage)
        if recovery.is_only_at_risk:
            yield "Warning", _describe_risk(server, recovery)
        elif recovery.faults and recovery.faults != recovery.damage:
            yield label, describe_next_start(server, recovery)
        if recovery.damage and recovery.repair:
            yield "Note", f"{server} would load the complete tree without {join_with_and(recovery.repair)}"
        if recovery.reason and (not recovery.faults or recovery.lacks_transactions):
            is_confirmed = outcome.incident is not None and recovery.server in outcome.incident.out
            condition = "" if is_confirmed or recovery.is_certain else f", unless {_describe_doubt(recovery)}"
            yield label, f"{server} {_describe_fault(recovery)}{condition}"
        elif recovery.other_damage and not recovery.faults:
            first, *others = recovery.other_damage
            more = f" (and {len(others)} more)" * bool(others)
            source = f" from {recovery.snapshot}" * bool(recovery.snapshot)
            yield (
                "Warning",
                f"{server} can start{source}, at zxid {recovery.zxid}, despite damage to {first}{more}",
            )
    if (
        outcome.advice
        and outcome.advice.kind in (AdviceKind.RESYNC_FROM_LEADER, AdviceKind.RESYNC_AFTER_FAILOVER)
        and any(each.faults or each.damage for each in outcome.recoveries)
    ):
        yield (
            "Warning",
            "a fetched snapshot is fuzzy too; pause writes until the server serves, and validate again",
        )


def list_restart_fields(outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield a warning if some start order does harm, and the setting that keeps an empty server from voting."""
    restart, advice = outcome.restart, outcome.advice
    if restart and (warning := describe_restart_harm(restart)):
        yield "Warning", warning
    if advice and advice.kind is AdviceKind.BACK_UP_BEFORE_START and not (advice.peers or advice.plan):
        replaced = outcome.incident.replaced if outcome.incident else ()
        # The setting does not affect a server that falls back to an older snapshot.
        if not replaced or any(disk.damaged_snapshot is None for disk in replaced):
            setting = "zookeeper.db.autocreate=false (since 3.6) prevents that"
            yield "Note", f"a server with an empty data directory votes; {setting}"


def describe_restart_harm(restart: RestartResult) -> str | None:
    """Describe the worst start order, if it does harm."""
    if not restart.is_harmful:
        return None
    order = next(each for each in reversed(restart.orders) if each.is_harmful)
    if order.lost:
        harm = f"lose {count_lost(order.lost)}, {format_ranges(order.lost)}"
    elif order.diverged:
        harm = f"leave {format_servers(order.diverged)} with another data tree than the leader"
        harm += f" ({', '.join(restart.known_bugs)})" if restart.known_bugs else ""
    else:
        harm = f"leave {format_servers(order.stranded)} unable to join"
    others = "; every order does harm" if restart.recommended and restart.recommended.is_harmful else ""
    verb = "would" if order.is_certain else "can"
    return f"starting {format_servers(order.first)} first {verb} {harm}{others}"


def _describe_fault(recovery: Recovery) -> str:
    if recovery.resumes_at:
        lost = f"the transactions between {recovery.last_readable} and {recovery.resumes_at}"
        return f"{'would' if recovery.starts else 'cannot'} start without {lost} ({recovery.reason})"
    if recovery.had:
        return f"would start at zxid {recovery.zxid}, although it had {recovery.had} ({recovery.reason})"
    if recovery.failure is StartFailure.LOGGED:
        return f"cannot start, although its files show no fault; {describe_logged_failure(recovery.reason)}"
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
