"""Output of ``zabcheck quorum`` for a membership change: whether it is safe, and which servers must be running."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.model.formatting import join_with_and
from zabcheck.reports.commands.quorum import print_quorums, serialize_quorums, summarize_quorums
from zabcheck.reports.tty.summary import Summary, print_summary

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import EnsembleConfig

METHOD_DESCRIPTIONS = {"reconfig": "by reconfig", "restart": "by a rolling restart"}


@dataclass(frozen=True)
class QuorumChange:
    """The quorum analyses of a membership change: old configuration, new configuration, and both jointly."""

    old: EnsembleConfig
    new: EnsembleConfig
    method: str  # "reconfig" or "restart"
    before: QuorumAnalysis
    after: QuorumAnalysis
    # Analyses the sets that contain a quorum of both configurations. Its `disjoint` is an old and a new quorum.
    joint: QuorumAnalysis

    @property
    def required_servers(self) -> list[int]:
        """The servers that belong to every joint quorum."""
        return sorted(sid for loss in self.joint.losses if len(loss) == 1 for sid in loss)


def summarize_quorum_change(change: QuorumChange) -> Summary:
    """Summarize whether the change is safe. A defect of either configuration alone takes precedence."""
    for ensemble, analysis in ((change.new, change.after), (change.old, change.before)):
        if analysis.verdict != "holds":
            return summarize_quorums(ensemble, analysis)
    joint = change.joint
    subject = f"from {change.old.files[0]} to {change.new.files[0]} {METHOD_DESCRIPTIONS[change.method]}"
    if joint.reason:
        return Summary("incomplete", f"{subject}: not decided, because {joint.reason}")
    if not joint.smallest:
        advice = "observers do not count for that: remove them first, and add them as voters then"
        return Summary(
            "violated", f"{subject} is refused: no new quorum can follow the leader", details=(advice,)
        )
    proviso = ", unless a server restarts twice meanwhile" if joint.disjoint else ""
    is_safe = change.method == "reconfig" or not joint.disjoint
    return Summary(
        "holds" if is_safe else "violated",
        f"{subject} {f'is safe{proviso}' if is_safe else 'can leave two leaders'}",
        details=(*_describe_intersection(change), *_describe_availability(change)),
        caveats=tuple(f"warning: {warning}" for warning in change.new.warnings),
    )


def _describe_intersection(change: QuorumChange) -> Iterator[str]:
    """Yield whether old and new quorums intersect and, if not, the risk and how to avoid it."""
    if not change.joint.disjoint:
        yield "every old quorum has a server of every new one"
        return
    old, new = map(_format_servers, change.joint.disjoint)
    yield f"an old quorum ({old}) and a new one ({new}) have no server in common"
    if change.method == "reconfig":
        yield "after two restarts both could have a leader: zabcheck bugs reconfig-forgotten"
    yield "adding or removing one voter at a time avoids that"


def _describe_availability(change: QuorumChange) -> Iterator[str]:
    """Yield which servers must be running during the change."""
    yield f"a quorum of each must be up, such as {_format_servers(change.joint.smallest or ())}"
    yield (
        f"it cannot do without {_format_servers(change.required_servers)}"
        if change.required_servers
        else "any one server may be down"
    )
    if change.method == "reconfig" and (joiners := change.new.quorums.voters - change.old.endpoints.keys()):
        yield f"start {_format_servers(joiners)} first: a new server counts once it follows the leader"


def _format_servers(sids: Iterable[int]) -> str:
    ordered = sorted(sids)
    return f"server{'s' * (len(ordered) > 1)} {join_with_and(ordered)}"


def print_quorum_change(console: Console, change: QuorumChange) -> None:
    """Print the summary of the change, then the full analysis of each configuration."""
    print_summary(console, summarize_quorum_change(change))
    for ensemble, analysis in ((change.old, change.before), (change.new, change.after)):
        console.print()
        print_quorums(console, ensemble, analysis)


def serialize_quorum_change(change: QuorumChange) -> dict[str, Any]:
    joint = change.joint
    return {
        "verdict": summarize_quorum_change(change).verdict,
        "change_by": change.method,
        "disjoint": joint.disjoint and [sorted(quorum) for quorum in joint.disjoint],
        "smallest": joint.smallest and sorted(joint.smallest),
        "needed": change.required_servers,
        "losses": [sorted(loss) for loss in joint.losses],
        "losses_complete": joint.losses_complete,
        "old": serialize_quorums(change.old, change.before),
        "new": serialize_quorums(change.new, change.after),
    }
