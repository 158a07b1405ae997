"""Describes the bounds of a search in words, for the summary of a pass."""

from collections.abc import Mapping

from zabcheck.checker.dsl.scope import format_flags, list_options
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper.scope import Scope

# By option: what it counts.
NOUNS = {
    "servers": "server",
    "transactions": "write",
    "crashes": "crash",
    "partitions": "partition",
    "timeouts": "timeout",
}
# By option and value: the behaviors that the search leaves out.
_SIMPLIFICATIONS = {
    ("grain", "coarse"): "threads not interleaved",
    ("election", "coarse"): "election in one step",
    ("election", "abstract"): "abstract election",
    ("discovery", "coarse"): "discovery in one step",
    ("start", "serving"): "no faults during startup",
}


def describe_bounds(scope: Scope) -> str:
    """Describe the counts and simplifications of ``scope``, followed by the minor options that it changes."""
    counts = [
        describe_counts({name: getattr(scope, name) for name in NOUNS}),
        _describe_epochs(scope),
        *[format_count(scope.rounds, "election round")] * (scope.election == "fine"),
    ]
    omitted = [text for (name, value), text in _SIMPLIFICATIONS.items() if getattr(scope, name) == value]
    minor = {
        option.name: value
        for option in list_options(Scope)
        if option.metadata["minor"] and (value := getattr(scope, option.name)) != option.default
    }
    return "; ".join(filter(None, (", ".join(counts), ", ".join(omitted), format_flags(minor))))


def _describe_epochs(scope: Scope) -> str:
    epochs, changes = format_count(scope.epochs, "epoch"), _count_spare_epochs(scope)
    if scope.phases == "election":  # no leader takes an epoch
        return epochs
    return f"{epochs} ({f'up to {_format_changes(changes)}' if changes else 'no leader change'})"


def _format_changes(count: int) -> str:
    return format_count(count, "leader change")


def _count_spare_epochs(scope: Scope) -> int:
    return max(scope.epochs - scope.first_epoch, 0)


def _count_leader_faults(scope: Scope) -> int:
    """Return the number of events in ``scope`` that can each end a leader's epoch. A reset affects only elections."""
    faults = scope.crashes + scope.partitions + scope.timeouts + scope.write_failures + scope.late_acks
    # A reconfig can move the leadership once. A rolling restart stops every server, and each may be leading.
    moves = scope.reconfigurations * (len(scope.sids) if scope.rolls else 1)
    # The write after the last counter of an epoch makes the leader resign.
    rollovers = scope.transactions // (scope.counter + 1)
    return faults + moves + rollovers


def describe_missed_leader_changes(scope: Scope) -> str:
    """Describe the leader changes that the faults allow and the epochs do not; ``""`` if there are none."""
    # In some divergent starts, the others have already spent an epoch that one server missed.
    spent = 1 if scope.start == "divergent" else 0
    wanted = _count_leader_faults(scope)
    needed = scope.first_epoch + spent + wanted
    if scope.phases == "election" or not wanted or scope.epochs >= needed:
        return ""
    allowed = max(_count_spare_epochs(scope) - spent, 0)
    missed = f"more than {_format_changes(allowed)}" if allowed else "a leader change"
    start = " after a missed epoch" if spent else ""
    return f"{missed}{start}, although the faults allow {wanted} (--epochs {needed})"


def describe_counts(counts: Mapping[str, int]) -> str:
    """Describe values of the options in `NOUNS`: ``3 servers, 2 crashes, no timeout``."""
    return ", ".join(
        format_count(count, NOUNS[name]) if count else f"no {NOUNS[name]}" for name, count in counts.items()
    )
