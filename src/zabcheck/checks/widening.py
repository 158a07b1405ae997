"""Replays the known bugs of a release on the ensemble of a ``zoo.cfg``, without a search.

Only the bugs in `SCHEDULES` are replayed, for three to nine voters and at most three observers. With weights or groups,
a schedule may not fit the quorums. Larger ensembles can need more faults: a committed write is lost only if the
followers that still have it miss the next election. With an even number of voters, two majorities share at least two
servers, and both must lose the write, so ``trunc-of-committed`` needs two servers to reconnect.
"""

import time
from collections.abc import Callable, Iterator
from dataclasses import fields, replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker.counterexample.builder import build_counterexample
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.declarations import ViolationContext
from zabcheck.checker.dsl.property_catalog import LabeledDict
from zabcheck.checker.evaluation.evaluator import Evaluator, PathStep
from zabcheck.checker.evaluation.selection import build_selection
from zabcheck.checker.exploration.early_stop import build_unstarted_result
from zabcheck.checker.exploration.problem import Options
from zabcheck.checker.exploration.watchdog import enforce_limits, run_within_limits
from zabcheck.checker.result import PropertyResult, append_remarks
from zabcheck.checker.run import add_query_details
from zabcheck.checks.ensemble_query import build_ensemble_query
from zabcheck.checks.root_cause import add_root_causes
from zabcheck.checks.widened_schedules import SCHEDULES, choose_quorums
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model.properties import STATEMENT_BY_GUARANTEE
from zabcheck.model.zookeeper import Scope, model
from zabcheck.model.zookeeper.bug_attribution import attribute_violation
from zabcheck.model.zookeeper.catalog.releases import RELEASE_SWITCHES, list_release_bugs
from zabcheck.model.zookeeper.catalog.versions import resolve_release

if TYPE_CHECKING:
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult, Trace
    from zabcheck.checks.widened_schedules import Quorums, Run
    from zabcheck.formats.config.ensemble import EnsembleConfig

_MAXIMUM = {option.name: option.metadata.get("maximum", 0) for option in fields(Scope)}


def replay_known_bugs(
    release: str, quorum: str, options: Options | None = None, ensemble: EnsembleConfig | None = None
) -> Iterator[tuple[str, Query, CheckResult]]:
    """Yield the name, query and result of each bug of ``release`` that is shown on the ensemble of the file ``quorum``.

    Each counterexample is a fixed schedule, and need not be a shortest one. Only the first has its root cause, which
    takes several more replays. A bug that is not yielded may still apply.

    Of ``options``, only the limits are used. They apply to each bug, or to all within the caller's `enforce_limits`.
    Reaching one ends the iteration. ``ensemble`` avoids reading the file again, which a pipe does not allow.
    """
    ensemble, limits = ensemble or read_ensemble(Path(quorum)), (options or Options()).limits
    if len(ensemble.voters) > _MAXIMUM["servers"] or len(ensemble.observers) > _MAXIMUM["observers"]:
        return
    if (quorums := choose_quorums(ensemble.quorums)) is None:
        return
    name = resolve_release(release)[0]
    present = {bug.name for bug in list_release_bugs(name)}
    get_evaluator, is_first = cache(_build_evaluator), True
    for bug in filter(present.__contains__, SCHEDULES):
        schedule = SCHEDULES[bug]
        bounds = schedule.bounds(quorums, RELEASE_SWITCHES[name])
        scope = {"release": release, "quorum": quorum, "discovery": "coarse", **bounds}
        with enforce_limits(limits):
            query = build_ensemble_query(
                model, scope, Options((schedule.violates,), limits=limits), (), ensemble
            )
            result = run_within_limits(
                partial(_replay, bug, query, quorums, get_evaluator), lambda stop: stop
            )
            if isinstance(result, StopReason):
                return
            if result is not None and is_first:
                result, is_first = add_root_causes(query, result), False
        if result is not None:
            yield bug, query, result


def _build_evaluator(scope: Scope) -> Evaluator:
    return Evaluator(model, scope, build_selection(model, scope, tuple(STATEMENT_BY_GUARANTEE)))


def _replay(
    bug: str, query: Query, quorums: Quorums, get_evaluator: Callable[[Scope], Evaluator]
) -> CheckResult | StopReason | None:
    """Return the result of a bug's schedule; ``None`` unless it ends in a violation that is attributed to the bug."""
    started, schedule, scope = time.monotonic(), SCHEDULES[bug], query.varied_scope
    if not (run := schedule.run(scope, quorums)).is_violated:
        return None
    # Other switches change the steps of NEWLEADER, so the attribution repeats the schedule instead of its steps.
    violation = ViolationContext[Scope](
        schedule.violates,
        lambda other: schedule.run(other, quorums).is_violated,
        iterate_states=lambda other: schedule.run(other, quorums).iterate_states(),
    )
    causes = tuple(attribute_violation(scope, violation))
    if all(cause.name != bug for cause in causes):
        return None
    trace = _build_trace(get_evaluator(scope), run, schedule.violates)
    prop, seconds = model.properties[trace.property], time.monotonic() - started
    fault = model.glossary.entries[prop.name].fault
    verdict = PropertyResult("violated", prop.kind.value, prop.sentence, where=prop.where, fault=fault)
    result = replace(
        build_unstarted_result(query, "interpreted", StopReason(StopCause.OTHER), seconds),
        verdict="violated",
        reason="",
        stop_reason=None,
        properties=LabeledDict(model.glossary, {prop.name: verdict}),
        counterexample=trace,
        known_bugs=causes,
    )
    return add_query_details(query, append_remarks(result, *causes), ())


def _build_trace(evaluator: Evaluator, run: Run, guarantee: str) -> Trace:
    """Replay ``run`` in the interpreter, which confirms the violation."""
    instances = {(each.name, each.arguments): each for each in evaluator.selection.transitions}
    root = state = evaluator.initial[run.initial]
    path = []
    for name, arguments, given in run.steps:
        successors = evaluator.successors(state, instance := instances[name, arguments])
        choices, state = next(found for found in successors if found[0][: len(given)] == given)
        path.append(PathStep(instance, choices))
    return build_counterexample(evaluator, model.properties[guarantee], root, path)
