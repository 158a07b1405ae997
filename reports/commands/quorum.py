"""Output of ``zabcheck quorum`` for one configuration.

A *blocking set* (a "loss" in `QuorumAnalysis`) is a minimal set of servers whose failure leaves no quorum.
"""

from collections.abc import Iterable
from itertools import combinations
from math import comb
from typing import TYPE_CHECKING, Any

from rich.text import Text

from zabcheck.model.quorums import Hierarchical
from zabcheck.reports.text.humanize import format_count, format_duration
from zabcheck.reports.tty.console import print_heading, print_inline_list, print_with_prefix, print_wrapped
from zabcheck.reports.tty.summary import Field, Summary, print_fields, print_verdict

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import EnsembleConfig, QuorumServer

_MAX_PRINTED_SETS = 12  # the JSON report lists the rest


def summarize_quorums(ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> Summary:
    """Summarize whether all quorums intersect, and which server failures stop the ensemble."""
    return Summary(
        analysis.verdict,
        f"{' + '.join(ensemble.files)}: {_explain_verdict(analysis)}",
        details=(Field("Quorum", describe_quorum_rule(ensemble)), *_describe_tolerance(analysis)),
        print_body=(lambda console: _print_blocking_sets(console, analysis)) if analysis.smallest else None,
        caveats=tuple(Field("Warning", warning) for warning in ensemble.warnings),
        statistics=Field(
            "Solver", f"{format_count(len(ensemble.voters), 'voter')}, {format_duration(analysis.seconds)}"
        ),
    )


def print_quorums(console: Console, ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> None:
    """Print the verdict, the quorum rule, the members and the blocking sets."""
    summary = summarize_quorums(ensemble, analysis)
    print_verdict(console, summary)
    fields = list(summary.details)
    if analysis.smallest:
        size, example = format_count(len(analysis.smallest), "server"), _format_server_set(analysis.smallest)
        fields.append(Field("Smallest", f"a quorum of {size}, such as {example}"))
    print_fields(console, (*fields, *summary.caveats, Field("Solver", format_duration(analysis.seconds))))
    _print_membership(console, ensemble)
    if analysis.smallest:
        console.print()
        _print_blocking_sets(console, analysis)


def _explain_verdict(analysis: QuorumAnalysis) -> str:
    if analysis.disjoint:
        one, other = map(_format_server_set, analysis.disjoint)
        return f"quorums {one} and {other} are disjoint"
    if analysis.verdict == "violated":
        return "no set of servers is a quorum, so no leader can be elected"
    if analysis.verdict == "incomplete":
        return f"quorum intersection is undecided because {analysis.reason}"
    return "any two quorums intersect"


def _describe_tolerance(analysis: QuorumAnalysis) -> tuple[Field, ...]:
    """Return the number of arbitrary failures that always leave a quorum, if it is known and positive."""
    tolerated = len(analysis.losses[0]) - 1 if analysis.losses else 0  # the smallest sets are found first
    if tolerated < 1:
        return ()
    servers = "one server" if tolerated == 1 else f"{tolerated} servers"
    return (Field("Tolerates", f"the failure of any {servers}"),)


def describe_quorum_rule(ensemble: EnsembleConfig) -> str:
    """Describe the ensemble's quorum system, such as ``more than half of 3 voters``."""
    if not isinstance(ensemble.quorums, Hierarchical):
        return f"more than half of {format_count(len(ensemble.voters), 'voter')}"
    weighted = [group.number for group in ensemble.quorums.groups if ensemble.quorums.group_weight(group)]
    if len(weighted) == 1:
        return f"more than half of the weight of group {weighted[0]}"
    return f"more than half of the weight in more than half of {format_count(len(weighted), 'group')}"


def _print_membership(console: Console, ensemble: EnsembleConfig) -> None:
    """Print the voters, by group if quorums are hierarchical, and the observers."""
    quorums = ensemble.quorums
    if isinstance(quorums, Hierarchical):
        for group in quorums.groups:
            total_weight = quorums.group_weight(group)
            effect = "needs more than half" if total_weight else "ignored"
            print_heading(console, f"Group {group.number}", f"(total weight {total_weight}; {effect})")
            _print_servers(
                console, (server for server in ensemble.voters if server.sid in group.sids), ensemble
            )
    else:
        print_heading(console, "Voters")
        _print_servers(console, ensemble.voters, ensemble)
    if ensemble.observers:
        print_heading(console, "Observers", "(do not vote)")
        _print_servers(console, ensemble.observers, None)


def _print_servers(
    console: Console, servers: Iterable[QuorumServer], ensemble: EnsembleConfig | None
) -> None:
    """Print each server's id and addresses, and its weight if ``ensemble`` has hierarchical quorums."""
    servers = list(servers)
    width = max((len(str(server.sid)) for server in servers), default=0)
    for server in servers:
        line = Text(f"{server.sid:>{width}}", style="cyan")
        if ensemble and isinstance(ensemble.quorums, Hierarchical):
            weight = ensemble.quorums.weight(server.sid)
            line.append(f"  weight {weight}", style="" if weight else "yellow")
        print_with_prefix(
            console, line.append("  "), Text(" | ".join(map(str, server.addresses)), style="dim")
        )


def _print_blocking_sets(console: Console, analysis: QuorumAnalysis) -> None:
    """Print the minimal sets of servers whose failure leaves no quorum, single servers first."""
    print_wrapped(console, Text("Server failures that leave no quorum:"), indent=0)
    single = [loss for loss in analysis.losses if len(loss) == 1]
    for sid in sorted(frozenset().union(*single)):
        print_wrapped(console, Text(f"server {sid} (single point of failure)", style="bold red"))
    larger = analysis.losses[len(single) :]
    if analysis.losses_complete and (threshold := _describe_as_threshold(larger)):
        print_wrapped(console, Text(threshold), hanging=2)
        return
    if larger:
        print_inline_list(console, *map(_format_server_set, larger[:_MAX_PRINTED_SETS]))
    _print_omitted_sets(console, analysis, len(larger) - _MAX_PRINTED_SETS)


def _describe_as_threshold(losses: tuple[frozenset[int], ...]) -> str:
    """Return text like ``any 2 of servers 1, 2, 3`` if ``losses`` are exactly the k-subsets of a set, else ``""``."""
    if len(losses) < 2:
        return ""
    servers, size = sorted(frozenset().union(*losses)), len(losses[0])
    if comb(len(servers), size) != len(losses) or set(losses) != set(
        map(frozenset, combinations(servers, size))
    ):
        return ""
    return f"any {size} of servers {', '.join(map(str, servers))}"


def _print_omitted_sets(console: Console, analysis: QuorumAnalysis, hidden: int) -> None:
    """Print how many blocking sets were omitted, or why the list is incomplete."""
    if analysis.losses_complete and hidden > 0:
        print_wrapped(console, Text(f"… and {hidden} more (--json FILE lists all)", style="dim"))
    elif analysis.reason:
        print_wrapped(console, Text(f"… and possibly more ({analysis.reason})", style="dim"))
    elif not analysis.losses_complete:
        listed = f"--json FILE lists the first {len(analysis.losses)}"
        print_wrapped(console, Text(f"… and more ({listed})", style="dim"))


def _format_server_set(sids: frozenset[int]) -> str:
    return "{" + ", ".join(map(str, sorted(sids))) + "}"


def serialize_quorums(ensemble: EnsembleConfig, analysis: QuorumAnalysis) -> dict[str, Any]:
    """Return the JSON report. Sets become sorted lists."""
    quorums = ensemble.quorums
    groups = quorums.groups if isinstance(quorums, Hierarchical) else ()
    return {
        "files": list(ensemble.files),
        "verdict": analysis.verdict,
        "reason": analysis.reason,
        "disjoint_quorums": [sorted(quorum) for quorum in analysis.disjoint] if analysis.disjoint else None,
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
    return [{"server": server.sid, "addresses": list(map(str, server.addresses))} for server in servers]
