"""A change from one configuration to another: whether it is safe, and the servers that must be up for it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.model.formatting import together
from zabcheck.reports.commands.quorum import brief_of_quorums, quorums_document, show_quorums
from zabcheck.reports.tty.summary import Brief, show_brief

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import Ensemble

WAYS = {"reconfig": "by reconfig", "restart": "by a rolling restart"}


@dataclass(frozen=True)
class QuorumChange:
    """The analyses of two configurations, each alone and ``both`` at once."""

    old: Ensemble
    new: Ensemble
    by: str
    before: QuorumAnalysis
    after: QuorumAnalysis
    both: QuorumAnalysis
    """of the sets that contain a quorum of each; ``disjoint`` are an old and a new quorum"""

    @property
    def needed(self) -> list[int]:
        """The servers without any one of which there is no such set."""
        return sorted(sid for loss in self.both.losses if len(loss) == 1 for sid in loss)


def brief_of_change(change: QuorumChange) -> Brief:
    """The short answer."""
    for ensemble, alone in ((change.new, change.after), (change.old, change.before)):
        if alone.verdict != "holds":
            return brief_of_quorums(ensemble, alone)
    both, about = change.both, f"from {change.old.files[0]} to {change.new.files[0]} {WAYS[change.by]}"
    if both.reason:
        return Brief("incomplete", f"{about}: not decided, because {both.reason}")
    if not both.smallest:
        advice = "observers do not count for that: remove them first, and add them as voters then"
        return Brief("violated", f"{about} is refused: no new quorum can follow the leader", known=(advice,))
    proviso = ", unless a server restarts twice meanwhile" if both.disjoint else ""
    is_safe = change.by == "reconfig" or not both.disjoint
    return Brief(
        "holds" if is_safe else "violated",
        f"{about} {f'is safe{proviso}' if is_safe else 'can leave two leaders'}",
        known=(*_overlap(change), *_up(change)),
        open=tuple(f"warning: {warning}" for warning in change.new.warnings),
    )


def _overlap(change: QuorumChange) -> Iterator[str]:
    if not change.both.disjoint:
        yield "every old quorum has a server of every new one"
        return
    old, new = map(_servers, change.both.disjoint)
    yield f"an old quorum ({old}) and a new one ({new}) have no server in common"
    if change.by == "reconfig":
        yield "after two restarts both could have a leader: zabcheck bugs reconfig-forgotten"
    yield "adding or removing one voter at a time avoids that"


def _up(change: QuorumChange) -> Iterator[str]:
    yield f"a quorum of each must be up, such as {_servers(change.both.smallest or ())}"
    yield f"it cannot do without {_servers(change.needed)}" if change.needed else "any one server may be down"
    if change.by == "reconfig" and (joiners := change.new.quorums.voters - change.old.endpoints.keys()):
        yield f"start {_servers(joiners)} first: a new server counts once it follows the leader"


def _servers(sids: Iterable[int]) -> str:
    named = sorted(sids)
    return f"server{'s' * (len(named) > 1)} {together(named)}"


def show_change(console: Console, change: QuorumChange) -> None:
    """Print the answer, and all that is known of either configuration."""
    show_brief(console, brief_of_change(change))
    for ensemble, alone in ((change.old, change.before), (change.new, change.after)):
        console.print()
        show_quorums(console, ensemble, alone)


def change_document(change: QuorumChange) -> dict[str, Any]:
    """The same as plain JSON values."""
    both = change.both
    return {
        "verdict": brief_of_change(change).verdict,
        "change_by": change.by,
        "disjoint": both.disjoint and [sorted(quorum) for quorum in both.disjoint],
        "smallest": both.smallest and sorted(both.smallest),
        "needed": change.needed,
        "losses": [sorted(loss) for loss in both.losses],
        "losses_complete": both.losses_complete,
        "old": quorums_document(change.old, change.before),
        "new": quorums_document(change.new, change.after),
    }
