"""The front door: `check` asks a model, `validate` judges a recording, each with all that belongs to the answer.

The command line, the gate, the fixtures of pytest and the explorer translate words into these calls.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.dsl.model import LIVENESS_KINDS, PropertyKind
from zabcheck.checker.dsl.scope import format_flags
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.query import build_query as plain_question
from zabcheck.checker.run import run_query as plain_answer
from zabcheck.model_loader import ModelSource, load_model

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from zabcheck.checker.dsl.model import Model, Variant
    from zabcheck.checker.exploration.problem import Limits, Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.exploration.simulation import Simulation
    from zabcheck.checker.result import CheckResult
    from zabcheck.traces.results.outcome import Outcome

ENSEMBLE_FIELDS = {"servers", "observers", "quorum_system", "observer_numbers"}
"""The fields of a scope that a ``zoo.cfg`` decides; a model that has them takes one."""


def check(
    model: ModelSource,
    scope: object = None,
    options: Options | None = None,
    *,
    variant: str | Sequence[str] = (),
    engine: str | None = None,
) -> CheckResult:
    """Explore a model in a scope, and decide its properties.

    Args:
        model: the name of a model, the path of a ``.py`` file, a module, a `Model`, or a function ``(client, me)`` that
            uses kazoo.
        scope: bounds by name, such as ``{"servers": 3, "release": "3.8.0"}``, or an instance of the model's scope
            class, of which a field that equals its default counts as not set. What is not set is widened where a
            variant or a property needs it, and a remark of the result says so. Of model ``zookeeper``, ``quorum`` names
            a ``zoo.cfg`` that says who votes and what is a quorum.
        options: properties, limits, workers, symmetry, witness.
        variant: a known bug, ambiguity or mutant to switch on, or several.
        engine: ``"native"`` or ``"interpreted"``; native by default, where it was built.

    Raises:
        UsageError: an unknown name, an impossible scope, options that exclude each other, or an unreadable file.
        ContractError: a model that broke the rules for models.
    """
    return run_and_explain(prepare_query(load_model(model), scope, options, variant), engine)


def run_and_explain(
    asked: Query, engine: str | None = None, simulation: Simulation | None = None
) -> CheckResult:
    """The answer to a question that was put together before, with the turning point of what is violated.

    A known bug often violates something small long before it does harm: it is first asked by the property that tells
    what it is known for, and by all others only if that one holds. Likewise, a variant that only goals catch is first
    checked against those goals, because an unreached goal fails a check only if the goal is selected.
    """
    from zabcheck.root_cause import add_root_causes  # noqa: PLC0415 - needs the engines

    result = None
    if simulation is None and (telling := _select_priority_properties(asked)):
        options = dataclasses.replace(asked.options, properties=telling)
        result = plain_answer(dataclasses.replace(asked, options=options), engine)
    if result is None or result.verdict == "holds":
        result = plain_answer(asked, engine, simulation)
    remarks = (*result.remarks, *_explain_variants(asked, result))
    return add_root_causes(asked, dataclasses.replace(result, remarks=remarks))


def _select_priority_properties(asked: Query) -> tuple[str, ...]:
    """Return the properties to check first for a single variant; none if the caller selected properties."""
    options = asked.options
    if (
        len(asked.variants) != 1
        or options.properties
        or options.witness
        or options.all_violations
        or options.checkpoint
        or options.resume
    ):
        return ()
    bug, properties = asked.model.variants[asked.variants[0]], asked.model.properties
    if all(name in properties and properties[name].kind is PropertyKind.GOAL for name in bug.caught_by):
        return bug.caught_by
    is_about_runs = bug.caught_by and properties[bug.caught_by[0]].kind in LIVENESS_KINDS
    return bug.caught_by[:1] if bug.affects and (options.liveness or not is_about_runs) else ()


def _explain_variants(asked: Query, result: CheckResult) -> Iterator[str]:
    """Yield a remark for each harmless variant, and for each harmful variant that a passing check missed."""
    for name in asked.variants:
        variant = asked.model.variants[name]
        if variant.harmless:
            yield f"{name} is harmless by design: {variant.harmless}"
        elif variant.caught_by and result.verdict == "holds":
            yield from _explain_miss(asked, result, variant)


def _explain_miss(asked: Query, result: CheckResult, variant: Variant) -> Iterator[str]:
    """Yield the differences between a passing check and the check that catches ``variant``."""
    # `question` already reports conflicts with `variant.needs`; all other bounds are expected at their defaults.
    defaults = {f.name: f.default for f in dataclasses.fields(asked.model.scope)}
    changed = {
        name: value
        for name, value in asked.chosen.items()
        if name in defaults and name not in variant.needs and value != defaults[name]
    }
    if changed:
        expected = format_flags({name: defaults[name] for name in changed})
        yield f"{variant.name} is known to show with {expected}, but {format_flags(changed)} was asked for"
    checked = {name for name, each in result.properties.items() if each.verdict != "not checked"}
    if checked.isdisjoint(variant.caught_by):
        yield f"{variant.name} is caught by properties that were not checked: {', '.join(variant.caught_by)}"


def validate(
    paths: str | Path | Iterable[str | Path],
    release: str | None = None,
    *,
    config: str | Path | None = None,
    limits: Limits | None = None,
    locks: Iterable[str] = (),
    redact: bool = False,
) -> Outcome:
    """Judge what a real ensemble left behind by the model.

    Args:
        paths: folders, files or archives that together are one recording: logs, data directories, packet captures,
            histories of clients, events of zabcheck itself.
        release: the release of ZooKeeper that ran; by default the one that the logs name.
        config: the ``zoo.cfg``, if it does not lie with the rest.
        limits: seconds and memory; an outcome that reaches one is inconclusive.
        locks: paths of nodes below which clients stand in line for a lock; transaction logs tell who does so twice.
        redact: have names such as ``host-1`` in place of what identifies people and machines.

    Raises:
        UsageError: a file that cannot be read, an unknown release, or nothing that can be validated.
    """
    from zabcheck.traces.ingest.recording import open_recording  # noqa: PLC0415 - a check needs none of it
    from zabcheck.traces.ingest.redaction import Redactor  # noqa: PLC0415 - as above
    from zabcheck.traces.validate import validate_recording  # noqa: PLC0415 - as above

    names = [paths] if isinstance(paths, (str, Path)) else paths
    redaction = Redactor() if redact else None
    whole = open_recording(
        map(str, names), release, None if config is None else str(config), locks, redaction
    )
    return validate_recording(whole, limits)


def prepare_query(
    model: Model[Any],
    scope: object = None,
    options: Options | None = None,
    variant: str | Sequence[str] = (),
) -> Query:
    """The question that `check` answers, for a caller that needs its parts; arguments and errors are the same."""
    if not (isinstance(scope, Mapping) and scope.get("quorum") and accepts_zoo_cfg(model)):
        return plain_question(model, scope, options, variant)
    from zabcheck.formats.config.zoo_cfg import read_ensemble  # noqa: PLC0415 - as above
    from zabcheck.reports.commands.quorum import describe_quorum_rule  # noqa: PLC0415 - only where a file is named

    given = dict(scope)
    file = str(given.pop("quorum"))
    ensemble = read_ensemble(Path(file))
    for name, what, members in (
        ("servers", "voters", ensemble.voters),
        ("observers", "observers", ensemble.observers),
    ):
        if given.setdefault(name, len(members)) != len(members):
            raise UsageError(
                f"--{name} {given[name]} contradicts --quorum {file}, which has {len(members)} {what}: "
                "leave one of them out"
            )
    given["quorum_system"] = ensemble.quorums
    given["observer_numbers"] = tuple(sorted(server.sid for server in ensemble.observers))
    asked = plain_question(model, given, options, variant)
    about = (
        f"a quorum is {describe_quorum_rule(ensemble)}",
        *(f"warning: {warning}" for warning in ensemble.warnings),
    )
    remarks = (*asked.remarks, *(f"{file}: {remark}" for remark in about))
    return dataclasses.replace(asked, remarks=remarks, files={"quorum": file}, given=frozenset(scope))


def accepts_zoo_cfg(model: Model[Any]) -> bool:
    """True if the scope of a model can be that of a ``zoo.cfg``."""
    return {f.name for f in dataclasses.fields(model.scope)} >= ENSEMBLE_FIELDS
