"""The quorums of an ensemble, on the terminal and as JSON: the verdict first, then servers, and losses that stop it."""

from __future__ import annotations

from itertools import combinations
from math import comb
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.model.quorums import Hierarchical
from zabcheck.reports.text.humanize import count, duration
from zabcheck.reports.tty.console import beside, flow, heading, say
from zabcheck.reports.tty.summary import Brief, show_verdict

if TYPE_CHECKING:
    from collections.abc import Iterable

    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import Ensemble, QuorumServer

_SHOWN = 12
"""Losses that are shown one by one; the JSON report has the others."""


def brief_of_quorums(ensemble: Ensemble, analysis: QuorumAnalysis) -> Brief:
    """The short answer: whether any two quorums intersect, and what stops the ensemble."""
    return Brief(
        analysis.verdict,
        f"{' + '.join(ensemble.files)}: {_explained(analysis)}",
        known=(f"a quorum is {rule(ensemble)}",),
        story=(lambda console: _show_losses(console, analysis)) if analysis.smallest else None,
        open=tuple(f"warning: {warning}" for warning in ensemble.warnings),
        size=f"{count(len(ensemble.voters), 'voter')}, {duration(analysis.seconds)}",
    )


def show_quorums(console: Console, ensemble: Ensemble, analysis: QuorumAnalysis) -> None:
    """Print what is known of the quorums of an ensemble."""
    show_verdict(console, brief_of_quorums(ensemble, analysis))
    say(console, Text(f"a quorum is {rule(ensemble)}"))
    if analysis.smallest:
        smallest = (
            f"the smallest has {count(len(analysis.smallest), 'server')}, such as {_set(analysis.smallest)}"
        )
        flow(console, smallest, f"z3 took {duration(analysis.seconds)}")
    for warning in ensemble.warnings:
        say(console, Text(f"warning: {warning}", style="yellow"), hanging=2)
    _show_servers(console, ensemble)
    if analysis.smallest:
        console.print()
        _show_losses(console, analysis)


def _explained(analysis: QuorumAnalysis) -> str:
    """The reason for the verdict, in words."""
    if analysis.disjoint:
        one, other = map(_set, analysis.disjoint)
        return f"two quorums have no server in common: {one} and {other}"
    if analysis.verdict == "violated":
        return "there is no quorum: all servers together are none, so no leader is ever elected"
    if analysis.verdict == "incomplete":
        return f"not decided, because {analysis.reason}"
    return "any two quorums have a server in common"


def rule(ensemble: Ensemble) -> str:
    """The definition of a quorum in this ensemble, in words."""
    if not isinstance(ensemble.quorums, Hierarchical):
        return f"more than half of {count(len(ensemble.voters), 'voter')}"
    counting = [g.number for g in ensemble.quorums.groups if ensemble.quorums.group_weight(g)]
    if len(counting) == 1:
        return f"more than half of the weight of group {counting[0]}"
    return f"more than half of the weight in more than half of {count(len(counting), 'group')}"


def _show_servers(console: Console, ensemble: Ensemble) -> None:
    """The voters by group, and the observers, each with where it is."""
    quorums = ensemble.quorums
    if isinstance(quorums, Hierarchical):
        for group in quorums.groups:
            whole = quorums.group_weight(group)
            half = "more than half of it decides" if whole else "it does not count"
            heading(console, f"Group {group.number}", f"weight {whole}; {half}")
            _show_rows(console, (s for s in ensemble.voters if s.sid in group.sids), ensemble)
    else:
        heading(console, "Voters")
        _show_rows(console, ensemble.voters, ensemble)
    if ensemble.observers:
        heading(console, "Observers", "in no quorum")
        _show_rows(console, ensemble.observers, None)


def _show_rows(console: Console, servers: Iterable[QuorumServer], ensemble: Ensemble | None) -> None:
    servers = list(servers)
    wide = max((len(str(s.sid)) for s in servers), default=0)
    for s in servers:
        line = Text(f"{s.sid:>{wide}}", style="cyan")
        if ensemble and isinstance(ensemble.quorums, Hierarchical):
            weight = ensemble.quorums.weight(s.sid)
            line.append(f"  weight {weight}", style="" if weight else "yellow")
        beside(console, line.append("  "), Text(" | ".join(map(str, s.addresses)), style="dim"))


def _show_losses(console: Console, analysis: QuorumAnalysis) -> None:
    """Losses that stop the ensemble: single servers first, then the sets without those."""
    say(console, Text("Losses that stop the ensemble:"), indent=0)
    single = [loss for loss in analysis.losses if len(loss) == 1]
    for sid in sorted(frozenset().union(*single)):
        say(console, Text(f"server {sid} alone", style="bold red"))
    larger = analysis.losses[len(single) :]
    if larger and not single:
        survived = len(larger[0]) - 1
        say(
            console,
            Text("no server alone" + (f", nor any {survived} together" if survived > 1 else ""), "green"),
        )
    if analysis.losses_complete and (any_of := _any_of(larger)):
        say(console, Text(any_of), hanging=2)
        return
    if larger:
        flow(console, *map(_set, larger[:_SHOWN]))
    _say_rest(console, analysis, len(larger) - _SHOWN)


def _any_of(losses: tuple[frozenset[int], ...]) -> str:
    """``any 2 of 1, 2, 3``, when the losses are just these."""
    if len(losses) < 2:
        return ""
    servers, size = sorted(frozenset().union(*losses)), len(losses[0])
    if comb(len(servers), size) != len(losses) or set(losses) != set(
        map(frozenset, combinations(servers, size))
    ):
        return ""
    return f"any {size} of {', '.join(map(str, servers))}"


def _say_rest(console: Console, analysis: QuorumAnalysis, hidden: int) -> None:
    """The number of losses that are not shown, or the reason for which they are not known."""
    if analysis.losses_complete and hidden > 0:
        say(console, Text(f"… and {hidden} more, which --json FILE lists", style="dim"))
    elif not analysis.losses_complete:
        why = analysis.reason or f"the first {len(analysis.losses)} are in --json FILE"
        say(console, Text(f"… and more: {why}", style="dim"))


def _set(sids: frozenset[int]) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"


def quorums_document(ensemble: Ensemble, analysis: QuorumAnalysis) -> dict[str, Any]:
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
            {**entry, "weight": quorums.weight(entry["server"])} for entry in _servers(ensemble.voters)
        ],
        "observers": _servers(ensemble.observers),
        "warnings": list(ensemble.warnings),
        "seconds": analysis.seconds,
    }


def _servers(servers: Iterable[QuorumServer]) -> list[dict[str, Any]]:
    return [{"server": s.sid, "addresses": list(map(str, s.addresses))} for s in servers]
