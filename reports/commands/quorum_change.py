"""Output of ``zabcheck quorum`` for a membership change: quorum intersection, and which servers must be running."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from zabcheck.model.formatting import join_with_and
from zabcheck.reports.commands.quorum import print_quorums, serialize_quorums, summarize_quorums
from zabcheck.reports.tty.summary import Field, Summary, print_summary

if TYPE_CHECKING:
    from rich.console import Console

    from zabcheck.checker.result import QuorumAnalysis
    from zabcheck.formats.config.ensemble import EnsembleConfig

METHOD_DESCRIPTIONS = {"reconfig": "reconfig", "restart": "rolling restart"}
DISJOINT_QUORUM_BUGS = {
    "reconfig-forgotten": "a restarted server can forget the change",
    "reconfig-old-quorum-epoch": "failed elections can lose a write",
}
JOINER_BUGS = {
    "reconfig-joiner-ahead": "the leader's failure can still leave no leader",
    "reconfig-stalls-election": "so can restarts of the voters",
}
PROMOTION_BUGS = {
    "reconfig-stalls-promotion": "a follower's failure can stall all writes",
    "reconfig-promotes-unlogged": "a new leader can commit the change on too few disks",
}
RUNNING_OBSERVER_BUG = "promoted-observer-truncates"
_NOT_COVERED = Field(
    "Not covered",
    "ZooKeeper's implementation of the change, and crashes during it; only quorums are compared",
)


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

    @property
    def unsafe_leaders(self) -> list[int]:
        """The voters that a reconfig removes although every old quorum needs them (``reconfig-leader-removed``)."""
        quorums = self.old.quorums
        removed = quorums.voters - self.new.endpoints.keys() if self.method == "reconfig" else ()
        return sorted(sid for sid in removed if not quorums.contains_quorum(quorums.voters - {sid}))

    @property
    def joiners(self) -> frozenset[int]:
        """The voters that a reconfig adds, which were not observers before."""
        is_reconfig = self.method == "reconfig"
        return self.new.quorums.voters.difference(self.old.endpoints) if is_reconfig else frozenset()

    @property
    def promoted(self) -> frozenset[int]:
        """The observers that a reconfig makes voters."""
        observers = self.old.endpoints.keys() - self.old.quorums.voters if self.method == "reconfig" else ()
        return self.new.quorums.voters.intersection(observers)

    @property
    def may_need_joiner(self) -> bool:
        """Whether a quorum of the old voters can need a joiner's vote to be a quorum of the new ones too."""
        deciding = self.joiners.intersection(sid for loss in self.joint.losses for sid in loss)
        return bool(deciding if self.joint.losses_complete else self.joiners)

    @property
    def may_need_observer(self) -> bool:
        """Whether failures can leave a quorum of both configurations only if a promoted observer is counted."""
        if not self.promoted:
            return False
        old, new = self.old.quorums, self.new.quorums
        return not self.joint.losses_complete or any(
            all(quorums.contains_quorum(quorums.voters - loss) for quorums in (old, new))
            for loss in self.joint.losses
        )

    @property
    def known_bugs(self) -> list[str]:
        """The names of the ZooKeeper bugs to which these two quorum systems expose the change."""
        has_disjoint_quorums = self.method == "reconfig" and self.joint.disjoint
        exposed = {
            **dict.fromkeys(DISJOINT_QUORUM_BUGS, has_disjoint_quorums),
            "reconfig-leader-removed": self.unsafe_leaders,
            **dict.fromkeys(JOINER_BUGS, self.may_need_joiner),
            **dict.fromkeys(PROMOTION_BUGS, self.may_need_observer),
            RUNNING_OBSERVER_BUG: self.promoted,
        }
        return [name for name, is_exposed in exposed.items() if is_exposed]


def summarize_quorum_change(change: QuorumChange) -> Summary:
    """Summarize the quorums of the change. A defect of either configuration alone takes precedence."""
    for ensemble, analysis in ((change.new, change.after), (change.old, change.before)):
        if analysis.verdict != "holds":
            return summarize_quorums(ensemble, analysis)
    joint = change.joint
    subject = f"{METHOD_DESCRIPTIONS[change.method]} from {change.old.files[0]} to {change.new.files[0]}"
    if joint.reason:
        return Summary("incomplete", f"{subject} is undecided because {joint.reason}")
    if not joint.smallest:
        return Summary(
            "violated",
            f"{subject} cannot form a quorum of the new configuration",
            details=(
                Field("Cause", "an observer does not count toward the new quorum while it is being promoted"),
                Field(
                    "Action",
                    "stop and remove the observers, start them with the new configuration, and then add them as voters",
                ),
            ),
        )
    if not joint.disjoint and change.unsafe_leaders:
        verdict = "holds"
        headline = (
            f"{subject} has a joint quorum, but one crash can leave no leader if the removed server leads"
        )
    elif not joint.disjoint:
        verdict, headline = "holds", f"old and new quorums intersect in a {subject}"
    elif change.method == "reconfig":
        verdict = "holds"
        headline = f"{subject} has a joint quorum, but can leave two leaders if a server restarts twice"
    else:
        verdict, headline = "violated", f"{subject} can leave two leaders"
    warnings = tuple(Field("Warning", warning) for warning in change.new.warnings)
    return Summary(
        verdict,
        headline,
        details=(
            *_describe_disjoint_quorums(change),
            *_describe_unsafe_leaders(change),
            *_describe_availability(change),
            *_describe_stalls(change),
            *_describe_promotion(change),
        ),
        caveats=(*warnings, _NOT_COVERED) if verdict == "holds" else warnings,
    )


def _describe_disjoint_quorums(change: QuorumChange) -> Iterator[Field]:
    """Yield an old and a new quorum that are disjoint, if any, with the risk and how to avoid it."""
    if not change.joint.disjoint:
        return
    old, new = map(_format_servers, change.joint.disjoint)
    yield Field("Cause", f"an old quorum ({old}) and a new quorum ({new}) are disjoint")
    if change.method == "reconfig":
        for name, risk in DISJOINT_QUORUM_BUGS.items():
            yield Field("Known bug", f"{risk}; see `zabcheck bugs {name}`")
    yield Field("Action", "add or remove one voter at a time")


def _describe_unsafe_leaders(change: QuorumChange) -> Iterator[Field]:
    """Yield the risk of removing a leader without which the old configuration has no quorum, and how to avoid it."""
    if not change.unsafe_leaders:
        return
    server = " or ".join(f"server {sid}" for sid in change.unsafe_leaders)
    yield Field(
        "Warning",
        f"if {server} leads and crashes as the change commits, it cannot restart, and no leader can be elected "
        "without its vote",
    )
    yield Field("Known bug", "see `zabcheck bugs reconfig-leader-removed`")
    yield Field("Action", f"make sure that {server} does not lead, or first make it an observer")


def _describe_availability(change: QuorumChange) -> Iterator[Field]:
    """Yield which servers must be running during the change."""
    example = _format_servers(change.joint.smallest or ())
    yield Field("Needs", f"a running quorum of each configuration, such as {example}")
    if change.required_servers:
        yield Field("Warning", f"{_format_servers(change.required_servers)} must stay up during the change")
    else:
        yield Field("Tolerates", "the failure of any one server")
    if joiners := change.joiners:
        advice = "a new server counts only after it has connected to the leader"
        yield Field("Action", f"start {_format_servers(joiners)} before the change; {advice}")


def _describe_stalls(change: QuorumChange) -> Iterator[Field]:
    """Yield the bugs by which a failure can harm the change although a joint quorum is running."""
    effects = JOINER_BUGS | PROMOTION_BUGS
    names = [name for name in change.known_bugs if name in effects]
    for name in names:
        yield Field("Known bug", f"{effects[name]}; see `zabcheck bugs {name}`")
    if names:
        yield Field("Action", "keep all voters running until the change commits")


def _describe_promotion(change: QuorumChange) -> Iterator[Field]:
    """Yield the risk of promoting an observer while it runs, and how to avoid it."""
    if not change.promoted:
        return
    risk = "before 3.9.4, an observer that is promoted while it runs can later erase its followers' logs"
    yield Field("Known bug", f"{risk}; see `zabcheck bugs {RUNNING_OBSERVER_BUG}`")
    servers = _format_servers(change.promoted)
    yield Field(
        "Action", f"on those releases, keep {servers} stopped from before the change until it commits"
    )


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
        "known_bugs": change.known_bugs,
        "unsafe_leaders": change.unsafe_leaders,
        "losses": [sorted(loss) for loss in joint.losses],
        "losses_complete": joint.losses_complete,
        "old": serialize_quorums(change.old, change.before),
        "new": serialize_quorums(change.new, change.after),
    }
