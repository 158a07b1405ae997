"""Former property names, which remain keys of the JSON results of ``check`` and ``simulate``."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.checker.result import CheckResult, PropertyResult, Trace

_EPOCH_FILES = {"EpochOrder": "EpochFiles", "LogEpoch": "EpochFiles"}
# By model: each former name with its current name.
_ALIASES = {
    "zab": {
        **_EPOCH_FILES,
        "AcceptedEpochMonotone": "EpochsMonotone",
        "CurrentEpochMonotone": "EpochsMonotone",
        "CommittedLogDurability": "CommittedLogKept",
        "PrimaryIntegrityOrder": "PrimaryIntegrity",
    },
    "zookeeper": {
        **_EPOCH_FILES,
        "LaterEpochEstablished": "TwoEpochsEstablished",
        "VoteOrder": "NoVoteCircle",
    },
}
_MONOTONE_FIELDS = {"AcceptedEpochMonotone": ".accepted_epoch", "CurrentEpochMonotone": ".current_epoch"}


def find_aliases(result: CheckResult) -> dict[str, str]:
    """Map former names to current names, for the properties in ``result``."""
    return {
        alias: name
        for alias, name in _ALIASES.get(result.model, {}).items()
        if name in result.properties and alias not in result.properties
    }


def derive_outcome(result: CheckResult, alias: str, name: str) -> PropertyResult:
    """Derive the outcome of a former property from that of its successor ``name``.

    Some successors are conjunctions of two former properties. A violation then refutes only the conjunct
    that is false in the counterexample, and leaves the other undecided.
    """
    outcome = result.properties[name]
    if outcome.verdict != "violated" or alias not in (*_EPOCH_FILES, *_MONOTONE_FIELDS):
        return outcome
    traces = (result.counterexample, *result.other_violations)
    if any(trace and trace.property == name and _refutes(trace, alias) for trace in traces):
        return outcome
    return replace(
        outcome, verdict="incomplete", depth=None, note=f"checked only as part of {name}, which is violated"
    )


def _refutes(trace: Trace, alias: str) -> bool:
    """Return whether ``trace``, which violates a merged property, violates the former conjunct ``alias``."""
    try:
        if field := _MONOTONE_FIELDS.get(alias):
            changes = (change for change in trace.steps[-1].changes if change.field.endswith(field))
            return any(int(change.after) < int(change.before) for change in changes)
        server = {path.rpartition(".")[2]: value for path, value in trace.evidence}
        is_ordered = int(server["current_epoch"]) <= int(server["accepted_epoch"])
    except (LookupError, ValueError):  # a user's model with the same name and other fields
        return False
    return alias == ("LogEpoch" if is_ordered else "EpochOrder")
