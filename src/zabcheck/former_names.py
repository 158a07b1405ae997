"""Translates the names in the stored files of earlier releases. Only the readers of such files import this module.

A model that still has a name keeps it, because a user's model may use it for something else.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    Choices = Mapping[str, Collection[str]]  # by option; empty for a number

# Up to release 0.7.0, this option selected an earlier behavior of `zab` and of the models of ZooKeeper.
REVISION = "revision"
_LAST_ZAB_REVISION, _LAST_ZOOKEEPER_REVISION = 3, 6

_RELEASES = {"mended": "fixed"}
# Before a release was cataloged, a checkpoint stored it under one of these names, which have the same model.
FORMER_RELEASE_NAMES = {
    "3.8.7": ("3.8.6",),
    "3.8.8": ("3.8.6", "3.8.7"),
    "3.9.6": ("3.9.5",),
    "3.9.7": ("3.9.5", "3.9.6"),
    "3.10.0": ("master",),
}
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

# Up to release 0.7.0, the models of ZooKeeper had a transition for each kind of interruption, and for late ACKs.
_TRANSITIONS = {
    "break_with_late_acks": "stall_handler",
    "leader_process_late_ack": "resume_handler",
    "crash_in_snapshot": "crash_during",
    "epoch_write_fail": "fail_during",
    "log_write_fail": "fail_during",
}
# By former transition: its parameters, the step that it interrupts, and the choices that select the first write.
_INTERRUPTIONS = {
    "crash_in_snapshot": (("leader", "supporters"), "elect", (1, 0)),
    "epoch_write_fail": (("learner", "leader"), "learner_process_leaderinfo", (1,)),
    "log_write_fail": (("server",), "log_thread_write", (1,)),
}
# This field had the zxids of the ACKs, and now has the packets.
_LATE_ACKS = re.compile(r"(servers\[\d+\]\.handlers\[\d+\])\.late_acks")


class StoredStep(NamedTuple):
    """A transition with its rendered arguments and its choices."""

    transition: str
    arguments: dict[str, str]
    choices: tuple[int, ...]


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


def translate_step(step: StoredStep, scope: Mapping[str, Any], transitions: Collection[str]) -> StoredStep:
    """Return today's form of a step, for the model that has these ``transitions``."""
    name = _translate(step.transition, _TRANSITIONS, transitions)
    if name == step.transition or step.transition not in _INTERRUPTIONS:
        return step._replace(transition=name)
    parameters, interrupted, choices = _INTERRUPTIONS[step.transition]
    if step.arguments.keys() != set(parameters):
        return step
    values = [step.arguments[parameter] for parameter in parameters]
    if interrupted == "elect" and scope.get("election") == "fine":
        interrupted, values = "finalize_election", values[:1]
    arguments = {"server": values[0], "step": interrupted, "arguments": f"⟨{', '.join(values)}⟩"}
    return StoredStep(name, arguments, choices)


def parse_former_step(text: str) -> StoredStep | None:
    """Return the step that a name such as ``log_write_fail(1)`` denotes, or ``None`` unless its transition is gone."""
    transition, _, rest = text.partition("(")
    if transition not in _TRANSITIONS:
        return None
    parameters = _INTERRUPTIONS[transition][0] if transition in _INTERRUPTIONS else ("leader", "learner")
    values = rest.removesuffix(")").split(", ", len(parameters) - 1)
    return StoredStep(transition, dict(zip(parameters, values, strict=False)), ())


def translate_field(label: str, value: str, transitions: Collection[str]) -> tuple[str, str]:
    """Return today's label and rendered value of a state field, for the model that has these ``transitions``."""
    if "stall_handler" in transitions and (match := _LATE_ACKS.fullmatch(label)):
        return f"{match[1]}.stalled", re.sub(r"\d+\.\d+", r"Ack(zxid=\g<0>)", value)
    return label, value


def find_earlier_revision(scope: Mapping[str, Any], options: Collection[str]) -> str:
    """Return the revision that a whole stored scope names, unless today's model behaves like it; else ``""``."""
    if REVISION not in scope or REVISION in options:
        return ""
    last = _LAST_ZOOKEEPER_REVISION if "release" in scope else _LAST_ZAB_REVISION
    return "" if str(scope[REVISION]) == str(last) else str(scope[REVISION])


def _translate(name: str, current_names: Mapping[str, str], known: Collection[str]) -> str:
    is_renamed = name not in known and current_names.get(name) in known
    return current_names[name] if is_renamed else name
