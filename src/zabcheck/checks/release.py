"""``check --release R --quorum FILE``: the known bugs of a release that apply to one ensemble."""

from __future__ import annotations

import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.api import prepare_query
from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.report_data import Remark, RemarkKind
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.early_stop import build_empty_result
from zabcheck.checker.exploration.watchdog import enforce_limits, run_within_limits
from zabcheck.checker.result import append_remarks
from zabcheck.checks.suite import list_model_flags, make_model_error
from zabcheck.checks.widening import replay_known_bugs
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.defects import Feature
from zabcheck.model.zookeeper.catalog.releases import compare_with_newest, list_known_bugs
from zabcheck.model.zookeeper.catalog.unmodeled_settings import find_unmodeled_settings
from zabcheck.model.zookeeper.catalog.versions import FIXED, is_in_ranges
from zabcheck.traces.results.release_check import Exposure, ReleaseCheck

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.formats.config.ensemble import EnsembleConfig

ALWAYS_RECONFIGURES = "3.5.0-3.5.2"  # these releases have no reconfigEnabled
NOT_REPLAYED = StopReason(
    StopCause.OTHER, detail="no known counterexample could be replayed on this ensemble"
)


def check_release(
    scope: Mapping[str, Any], options: Options, variant: str | Sequence[str] = ()
) -> tuple[ReleaseCheck, Query]:
    """Return the result, and the query in which its trace replays. Nothing is searched, so it is never a pass."""
    bounds = (name for name in scope if name not in ("release", "quorum"))
    if flags := [*list_model_flags(bounds, options), *["--variant"] * bool(variant)]:
        raise make_model_error(flags[0], "the list of a release's bugs")
    if not (scope.get("release") and scope["quorum"]):
        raise UsageError(
            "without a model, --quorum needs a file and --release",
            hint="use `zabcheck check --release 3.9.5 --quorum conf/zoo.cfg`, or name a model, such as failover",
        )
    started, file = time.monotonic(), str(scope["quorum"])
    query = prepare_query(model, scope, options)
    release, notes = query.scope.release, query.warning_remarks
    ensemble = read_ensemble(Path(file))
    replayed: dict[str, tuple[CheckResult, Query]] = {}

    def replay() -> StopReason:
        for name, its_query, its_result in replay_known_bugs(release, file, options):
            replayed[name] = its_result, its_query
        return NOT_REPLAYED

    with enforce_limits(options.limits):
        reason = run_within_limits(replay, lambda reason: reason)
    seconds = time.monotonic() - started
    empty = replace(
        build_empty_result(model.name, options, "interpreted", reason, seconds), chosen=query.chosen
    )
    result, query = next(iter(replayed.values()), (empty, query))
    unused = find_unused_features(ensemble, release)
    exposures = tuple(
        Exposure(bug, bug.name in replayed, unused.get(bug.feature, "")) for bug in list_known_bugs(release)
    )
    settings = (f"{file} has {each}" for each in find_unmodeled_settings(ensemble.settings) if each.guarantee)
    warnings = (*notes, *(Remark(RemarkKind.WARNING, text) for text in settings))
    size = f"{format_count(len(ensemble.voters), 'voter')}"
    size += f" and {format_count(len(ensemble.observers), 'observer')}" * bool(ensemble.observers)
    result = replace(result, subject=f"ZooKeeper {release} with {size}", seconds=seconds)
    upgrade = compare_with_newest(release, unused)
    return ReleaseCheck(
        **vars(append_remarks(result, *warnings)), release=release, exposures=exposures, upgrade=upgrade
    ), query


def find_unused_features(ensemble: EnsembleConfig, release: str) -> dict[Feature | None, str]:
    """Return the features that a configuration rules out, each with the reason."""
    settings, unused = ensemble.settings, dict[Feature | None, str]()
    if "dataDir" not in settings:  # a dynamic file, or part of a zoo.cfg
        return unused
    if not ensemble.allows_reconfig and (release == FIXED or not is_in_ranges(release, ALWAYS_RECONFIGURES)):
        unused[Feature.RECONFIG] = "reconfigEnabled is off"
        if not ensemble.observers:  # a reconfig could add one
            unused[Feature.OBSERVERS] = unused[Feature.OBSERVER_MASTERS] = "there is no observer"
    if "observerMasterPort" not in settings:
        unused.setdefault(Feature.OBSERVER_MASTERS, "observerMasterPort is not set")
    if settings.get("admin.enableServer") == "false":
        unused[Feature.ADMIN_SERVER] = "admin.enableServer is false"
    return unused
