"""The quorums of an ensemble, on the terminal and as JSON: the verdict first, then servers, and losses that stop it."""

from __future__ import annotations

from itertools import combinations
from math import comb
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.model.quorums import Hierarchical
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.console import print_heading, print_inline_list, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Summary, print_verdict

if TYPE_CHECKING:
    from collections.abc import Iterable

    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import EnsembleConfig, QuorumServer

_MAX_PRINTED_SETS = 12
"""Losses that are shown one by one; the JSON report has the others."""


def summarize_quorums(ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> Summary:
    """The short answer: whether any two quorums intersect, and what stops the ensemble."""
    return Summary(
        analysis.verdict,
        f"{' + '.join(ensemble.files)}: {_explain_verdict(analysis)}",
        details=(f"a quorum is {describe_quorum_rule(ensemble)}",),
        print_body=(lambda console: _print_blocking_sets(console, analysis)) if analysis.smallest else None,
        caveats=tuple(f"warning: {warning}" for warning in ensemble.warnings),
        statistics=f"{format_count(len(ensemble.voters), 'voter')}, {format_duration(analysis.seconds)}",
    )


def print_quorums(console: Console, ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> None:
    """Print what is known of the quorums of an ensemble."""
    print_verdict(console, summarize_quorums(ensemble, analysis))
    print_wrapped(console, Text(f"a quorum is {describe_quorum_rule(ensemble)}"))
    if analysis.smallest:
        smallest = f"the smallest has {format_count(len(analysis.smallest), 'server')}, such as {_format_server_set(analysis.smallest)}"
        print_inline_list(console, smallest, f"z3 took {format_duration(analysis.seconds)}")
    for warning in ensemble.warnings:
        print_wrapped(console, Text(f"warning: {warning}", style="yellow"), hanging=2)
    _print_membership(console, ensemble)
    if analysis.smallest:
        console.print()
        _print_blocking_sets(console, analysis)


def _explain_verdict(analysis: QuorumAnalysis) -> str:
    """The reason for the verdict, in words."""
    if analysis.disjoint:
        one, other = map(_format_server_set, analysis.disjoint)
        return f"two quorums have no server in common: {one} and {other}"
    if analysis.verdict == "violated":
        return "there is no quorum: all servers together are none, so no leader is ever elected"
    if analysis.verdict == "incomplete":
        return f"not decided, because {analysis.reason}"
    return "any two quorums have a server in common"


def describe_quorum_rule(ensemble: EnsembleConfig) -> str:
    """The definition of a quorum in this ensemble, in words."""
    if not isinstance(ensemble.quorums, Hierarchical):
        return f"more than half of {format_count(len(ensemble.voters), 'voter')}"
    counting = [g.number for g in ensemble.quorums.groups if ensemble.quorums.group_weight(g)]
    if len(counting) == 1:
        return f"more than half of the weight of group {counting[0]}"
    return f"more than half of the weight in more than half of {format_count(len(counting), 'group')}"


def _print_membership(console: Console, ensemble: EnsembleConfig) -> None:
    """The voters by group, and the observers, each with where it is."""
    quorums = ensemble.quorums
    if isinstance(quorums, Hierarchical):
        for group in quorums.groups:
            whole = quorums.group_weight(group)
            half = "more than half of it decides" if whole else "it does not count"
            print_heading(console, f"Group {group.number}", f"weight {whole}; {half}")
            _print_servers(console, (s for s in ensemble.voters if s.sid in group.sids), ensemble)
    else:
        print_heading(console, "Voters")
        _print_servers(console, ensemble.voters, ensemble)
    if ensemble.observers:
        print_heading(console, "Observers", "in no quorum")
        _print_servers(console, ensemble.observers, None)


def _print_servers(
    console: Console, servers: Iterable[QuorumServer], ensemble: EnsembleConfig | None
) -> None:
    servers = list(servers)
    wide = max((len(str(s.sid)) for s in servers), default=0)
    for s in servers:
        line = Text(f"{s.sid:>{wide}}", style="cyan")
        if ensemble and isinstance(ensemble.quorums, Hierarchical):
            weight = ensemble.quorums.weight(s.sid)
            line.append(f"  weight {weight}", style="" if weight else "yellow")
        print_with_prefix(console, line.append("  "), Text(" | ".join(map(str, s.addresses)), style="dim"))


def _print_blocking_sets(console: Console, analysis: QuorumAnalysis) -> None:
    """Losses that stop the ensemble: single servers first, then the sets without those."""
    print_wrapped(console, Text("Losses that stop the ensemble:"), indent=0)
    single = [loss for loss in analysis.losses if len(loss) == 1]
    for sid in sorted(frozenset().union(*single)):
        print_wrapped(console, Text(f"server {sid} alone", style="bold red"))
    larger = analysis.losses[len(single) :]
    if larger and not single:
        survived = len(larger[0]) - 1
        print_wrapped(
            console,
            Text("no server alone" + (f", nor any {survived} together" if survived > 1 else ""), "green"),
        )
    if analysis.losses_complete and (any_of := _describe_as_threshold(larger)):
        print_wrapped(console, Text(any_of), hanging=2)
        return
    if larger:
        print_inline_list(console, *map(_format_server_set, larger[:_MAX_PRINTED_SETS]))
    _print_omitted_sets(console, analysis, len(larger) - _MAX_PRINTED_SETS)


def _describe_as_threshold(losses: tuple[frozenset[int], ...]) -> str:
    """``any 2 of 1, 2, 3``, when the losses are just these."""
    if len(losses) < 2:
        return ""
    servers, size = sorted(frozenset().union(*losses)), len(losses[0])
    if comb(len(servers), size) != len(losses) or set(losses) != set(
        map(frozenset, combinations(servers, size))
    ):
        return ""
    return f"any {size} of {', '.join(map(str, servers))}"


def _print_omitted_sets(console: Console, analysis: QuorumAnalysis, hidden: int) -> None:
    """The number of losses that are not shown, or the reason for which they are not known."""
    if analysis.losses_complete and hidden > 0:
        print_wrapped(console, Text(f"… and {hidden} more, which --json FILE lists", style="dim"))
    elif not analysis.losses_complete:
        why = analysis.reason or f"the first {len(analysis.losses)} are in --json FILE"
        print_wrapped(console, Text(f"… and more: {why}", style="dim"))


def _format_server_set(sids: frozenset[int]) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"


def serialize_quorums(ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> dict[str, Any]:
    """An ensemble and the answer about it as plain JSON values; sets are sorted lists."""
    quorums = ensemble.quorums
    groups = quorums.groups if isinstance(quorums, Hierarchical) else ()
    return {
        "files": list(ensemble.files),
        "verdict": analysis.verdict,
        "reason": analysis.reason,
        "disjoint_quorums": [sorted(q) for q in analysis.disjoint] if analysis.disjoint else None,
        "smallest_quorum": None if analysis.smallest is None else sorted(analysis.smallest),
        "stopping_servers": [sid for loss in analysis.losses if len(loss) == 1 for sid in loss],
        "stopping_sets": [sorted(loss) for loss in analysis.losses],
        "stopping_sets_complete": analysis.losses_complete,
        "quorums": "hierarchical" if isinstance(quorums, Hierarchical) else "majority",
        "groups": [{"group": group.number, "servers": sorted(group.sids)} for group in groups],
        "voters": [
            {**entry, "weight": quorums.weight(entry["server"])}
            for entry in _serialize_servers(ensemble.voters)
        ],
        "observers": _serialize_servers(ensemble.observers),
        "warnings": list(ensemble.warnings),
        "seconds": analysis.seconds,
    }


def _serialize_servers(servers: Iterable[QuorumServer]) -> list[dict[str, Any]]:
    return [{"server": s.sid, "addresses": list(map(str, s.addresses))} for s in servers]
