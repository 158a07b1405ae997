"""Replays the known bugs of a release on the ensemble of a ``zoo.cfg``, without a search."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.api import prepare_query
from zabcheck.checker.diagnostics import StopReason
from zabcheck.checker.exploration.problem import Options, Problem, PropertyHit, SearchStats
from zabcheck.checker.exploration.verdicts import build_result
from zabcheck.checker.exploration.watchdog import enforce_limits, run_within_limits
from zabcheck.checker.run import _add_query_details
from zabcheck.checks.root_cause import add_root_causes
from zabcheck.checks.widened_schedules import SCHEDULES, Run, StepDisabledError, choose_quorums
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model import shipped
from zabcheck.model.zookeeper.catalog.releases import list_release_bugs
from zabcheck.model.zookeeper.catalog.versions import resolve_release
from zabcheck.model.zookeeper.scope import Scope

if TYPE_CHECKING:
    from collections.abc import Iterator

    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.checks.widened_schedules import Quorums

_MAXIMUM = {option.name: option.metadata.get("maximum", 0) for option in fields(Scope)}


def replay_known_bugs(
    release: str, quorum: str, options: Options | None = None
) -> Iterator[tuple[str, Query, CheckResult]]:
    """Yield the name, query and result of each bug of ``release`` that violates a guarantee in the file ``quorum``.

    Each counterexample is a fixed schedule, which need not be a shortest one. A bug that is not yielded may still
    apply. Of ``options``, only the limits are used: they apply to each bug, or to all within `enforce_limits`.
    """
    ensemble, options = read_ensemble(Path(quorum)), Options(limits=(options or Options()).limits)
    if len(ensemble.voters) > _MAXIMUM["servers"] or len(ensemble.observers) > _MAXIMUM["observers"]:
        return
    if (quorums := choose_quorums(ensemble.quorums)) is None:
        return
    present = {bug.name for bug in list_release_bugs(resolve_release(release)[0])}
    for bug in filter(present.__contains__, SCHEDULES):
        schedule = SCHEDULES[bug]
        scope = {
            "release": release,
            "quorum": quorum,
            "discovery": "coarse",
            **schedule.bounds(len(quorums.shared)),
        }
        with enforce_limits(options.limits):
            query = prepare_query(
                shipped("zookeeper"), scope, replace(options, properties=(schedule.violates,))
            )
            result = run_within_limits(partial(_replay, bug, query, quorums), lambda reason: reason)
        if isinstance(result, StopReason):
            return
        if result:
            yield bug, query, result


def _replay(bug: str, query: Query, quorums: Quorums) -> CheckResult | StopReason | None:
    """Return the result of a bug's schedule up to its first violation; ``None`` unless that is due to the bug."""
    problem = Problem(query.model, query.varied_scope, query.options, coverage=False)
    run, name = Run(problem.evaluator), SCHEDULES[bug].violates
    with suppress(StepDisabledError):  # the violation may precede that step
        SCHEDULES[bug].take_steps(run, quorums)
    length = next((i for i, state in enumerate(run.states) if name in problem.find_decided(state)), None)
    if length is None:
        return None
    hit = PropertyHit(length + 1, 0, lambda: (run.states[0], run.path[:length]))
    result = build_result(problem, SearchStats("interpreted", hits={name: hit}))
    if all(known.name != bug for known in result.known_bugs):
        return None
    return replace(add_root_causes(query, _add_query_details(query, result, ())), seconds=problem.seconds)
