"""Translates the names in the stored files of earlier releases. Only the readers of such files import this module.

A model that still has a name keeps it, because a user's model may use it for something else.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    Choices = Mapping[str, Collection[str]]  # by option; empty for a number

# Up to release 0.7.0, this option selected an earlier behavior of `zab` and of the models of ZooKeeper.
REVISION = "revision"
_LAST_ZAB_REVISION, _LAST_ZOOKEEPER_REVISION = 3, 6

_RELEASES = {"mended": "fixed"}
# Up to release 0.5.0, a checkpoint of these releases names their predecessors, which have the same model.
PREDECESSORS = {"3.8.7": "3.8.6", "3.9.6": "3.9.5"}
# This variant also allowed a write to fail, before the option `write_failures` existed.
_FAILING_WRITES = "log-writes-fail=yes"
_VARIANTS = {_FAILING_WRITES: "stops-when-log-fails=no"}

_MODEL_PROPERTIES = {
    "AcceptedEpochMonotone": "EpochsMonotone",
    "CommittedLogDurability": "CommittedLogKept",  # in zab; zookeeper has a property of this name
    "CurrentEpochMonotone": "EpochsMonotone",
    "EpochOrder": "EpochFiles",
    "LaterEpochEstablished": "TwoEpochsEstablished",
    "LogEpoch": "EpochFiles",
    "PrimaryIntegrityOrder": "PrimaryIntegrity",
    "VoteOrder": "NoVoteCircle",
}
_RECORDING_PROPERTIES = {
    "ActivationQuorum": "ActivationSupport",
    "CommitQuorum": "CommitSupport",
    "EpochOrder": "EpochsMonotone",
    "InitialHistoryIntegrity": "LeaderLogCompleteness",
    "Leadership1": "Leadership2",
    "ProposalAgreement": "SameZxid",
    "RecordAgreement": "SameZxid",
}
# The values that the query of a model may need translated.
QUERY_VALUES = frozenset({*_RELEASES, *_VARIANTS, *_MODEL_PROPERTIES})


def translate_release(name: str) -> str:
    return _RELEASES.get(name, name)


def translate_property(name: str, properties: Collection[str]) -> str:
    """Return today's name of a property of the model that has these ``properties``."""
    return _translate(name, _MODEL_PROPERTIES, properties)


def translate_recording_property(name: str, properties: Collection[str]) -> str:
    """Return today's name of a property of the validation that has these ``properties``."""
    return _translate(name, _RECORDING_PROPERTIES, properties)


def translate_variants(names: Iterable[str], variants: Collection[str]) -> tuple[str, ...]:
    """Return today's names of variants of the model that has these ``variants``."""
    return tuple(_translate(name, _VARIANTS, variants) for name in names)


def translate_query(
    scope: Mapping[str, Any], names: Sequence[str], options: Choices, variants: Collection[str]
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return a stored scope and its variants' ``names`` for the model that has these ``options`` and ``variants``."""
    translated = {name: value for name, value in scope.items() if name != REVISION or name in options}
    if isinstance(release := scope.get("release"), str):
        translated["release"] = _translate(release, _RELEASES, options.get("release", ()))
    current_names = translate_variants(names, variants)
    if _FAILING_WRITES in names and _FAILING_WRITES not in current_names:
        translated["write_failures"] = scope.get("write_failures") or 1
    return translated, current_names


def find_earlier_revision(scope: Mapping[str, Any], options: Collection[str]) -> str:
    """Return the revision that a whole stored scope names, unless today's model behaves like it; else ``""``."""
    if REVISION not in scope or REVISION in options:
        return ""
    last = _LAST_ZOOKEEPER_REVISION if "release" in scope else _LAST_ZAB_REVISION
    return "" if str(scope[REVISION]) == str(last) else str(scope[REVISION])


def _translate(name: str, current_names: Mapping[str, str], known: Collection[str]) -> str:
    is_renamed = name not in known and current_names.get(name) in known
    return current_names[name] if is_renamed else name
