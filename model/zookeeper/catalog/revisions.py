"""The table of the model's revisions, with the corrections and switches that each adds.

A checkpoint or a trace is valid only in the model that wrote it, so it stores its revision, and a released revision
never changes. Only this module compares revisions: other code reads `Scope.features` or `Scope.switches`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class Features:
    """Corrections of the model that are the same for every ZooKeeper release. Revision 1 has none."""

    # Whatever a serving server has applied counts as committed, even if no handler has reported it.
    observes_commits: bool = False
    # A state without a successor is a deadlock even if some server has reached the highest epoch or round.
    reports_deadlocks_at_bounds: bool = False
    # Liveness does not depend on a restart, a healed partition or a membership change, and no server may exit.
    assumes_no_help: bool = False
    # Properties observe the ACK of NEWLEADER and the established epoch, instead of inferring them from epoch files.
    observes_synchronization: bool = False
    # Reductions erase every field that they assume unread, with a placeholder that detects a read.
    erases_with_placeholders: bool = False
    # The remedy `truncs_snapshots` also covers a SNAP that precedes the learner's newest snapshot.
    truncs_below_snapshot: bool = False
    # A variant that turns off `ignores_late_acks` lists it in `Scope.changed`, which checkpoints store.
    lists_late_acks_switch: bool = False
    # In the coarse election, a joiner's vote counts if any supporter knows of its addition, and not only the candidate.
    counts_joiners_vote: bool = False
    # The remedy `activates_committed_only` also refuses a reconfig that needs a follower which is already demoted.
    refuses_demoted_followers: bool = False
    # AckDurability also applies to an observer that is being promoted.
    checks_promoted_observers: bool = False
    # The invariants on delivery have coverage goals.
    has_delivery_goals: bool = False
    # P2 reads the tree of a server that has joined, and not only its disk. Its coverage goal needs a truncation.
    observes_discarding: bool = False
    # The guarantees and the ordering properties cover every epoch and delivery of a run, and not only the latest.
    checks_whole_history: bool = False
    # With `takes_joiners_round`, an observer does not count a vote for a non-voter as equal to its own null vote.
    ignored_votes_match_none: bool = False
    # An ACK that does not count for a proposal, such as a removed voter's, still commits it if it has its quorums.
    commits_on_uncounted_ack: bool = False


@dataclass(frozen=True)
class Revision:
    """The differences between a revision and the one before it."""

    features: tuple[str, ...] = ()
    """The fields of `Features` that it turns on."""
    former_switches: dict[str, Any] = field(default_factory=dict)
    """The switches that it adds, each with the value that all releases have in the earlier revisions."""


REVISIONS = {
    1: Revision(),  # zabcheck 0.2.0
    2: Revision(  # zabcheck 0.3.0
        features=("observes_commits", "reports_deadlocks_at_bounds"),
        former_switches={"resigns_for_later_epoch": False},
    ),
    3: Revision(  # zabcheck 0.4.0
        features=(
            "assumes_no_help",
            "observes_synchronization",
            "erases_with_placeholders",
            "truncs_below_snapshot",
            "lists_late_acks_switch",
        ),
        former_switches={"ignores_late_acks": False},
    ),
    4: Revision(  # zabcheck 0.5.0
        features=("counts_joiners_vote", "refuses_demoted_followers", "checks_promoted_observers"),
        former_switches={
            "replaces_snapshots": True,
            "takes_joiners_round": False,
            "pings_followers_only": False,
            "logs_before_promotion": False,
            "exempts_joiner_ahead": False,
        },
    ),
    5: Revision(  # zabcheck 0.6.0
        features=("has_delivery_goals", "observes_discarding"),
        former_switches={"truncs_missing_zxid": True, "awaits_snapshot": True},
    ),
    6: Revision(  # zabcheck 0.7.0
        features=("checks_whole_history", "ignored_votes_match_none", "commits_on_uncounted_ack"),
        former_switches={"discovers_with_both_quorums": False, "trunc_feeds_committed_log": True},
    ),
}
LATEST_REVISION = max(REVISIONS)
FIRST_REVISION_BY_FEATURE = {name: number for number, row in REVISIONS.items() for name in row.features}


def collect_features(revision: int) -> Features:
    return Features(**{name: first <= revision for name, first in FIRST_REVISION_BY_FEATURE.items()})


def collect_former_switches(revision: int) -> dict[str, Any]:
    """Return the values that ``revision`` has for the switches of later revisions."""
    later = (row for number, row in REVISIONS.items() if number > revision)
    return {name: value for row in later for name, value in row.former_switches.items()}
