"""``check --release R --quorum FILE``: the known bugs of a release that apply to one ensemble."""

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.diagnostics import StopCause, StopReason
from zabcheck.checker.dsl.report_data import Remark, RemarkKind
from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.early_stop import build_empty_result
from zabcheck.checker.exploration.query import build_query
from zabcheck.checker.exploration.watchdog import enforce_limits, poll_deadline, run_within_limits
from zabcheck.checker.result import append_remarks
from zabcheck.checks.suite import RELEASE_CHECK, list_model_flags, make_model_error
from zabcheck.checks.widening import replay_known_bugs
from zabcheck.formats.config.audit import (
    REFUSES_RECENT_SYNTAX,
    describe_recent_syntax,
    describe_storage_risks,
    read_all_settings,
)
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model.formatting import format_count
from zabcheck.model.zookeeper import model
from zabcheck.model.zookeeper.catalog.defects import Feature
from zabcheck.model.zookeeper.catalog.releases import list_known_bugs, list_upgrades
from zabcheck.model.zookeeper.catalog.single_server import NEEDS_SECOND_SERVER
from zabcheck.model.zookeeper.catalog.unmodeled_settings import find_unmodeled_settings
from zabcheck.model.zookeeper.catalog.versions import FIXED, NEWEST_RELEASE, is_in_ranges
from zabcheck.traces.results.release_check import Exposure, ReleaseCheck

if TYPE_CHECKING:
    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.checker.result import CheckResult
    from zabcheck.formats.config.ensemble import EnsembleConfig

ALWAYS_RECONFIGURES = "3.5.0-3.5.2"  # these releases have no reconfigEnabled
LACKS_ORACLE = "up to 3.7.x"
NOT_REPLAYED = StopReason(
    StopCause.OTHER, detail="nothing was searched, and no known counterexample replays on this ensemble"
)


def check_release(
    scope: Mapping[str, Any], options: Options, variant: str | Sequence[str] = ()
) -> tuple[ReleaseCheck, Query]:
    """Return the result, and the query in which its trace replays. Nothing is searched, so it is never a pass."""
    bounds = (name for name in scope if name not in ("release", "quorum"))
    if flags := [*list_model_flags(bounds, options), *["--variant"] * bool(variant)]:
        raise make_model_error(flags[0], RELEASE_CHECK)
    if not (scope.get("release") and scope["quorum"]):
        raise UsageError(
            "without a model, --quorum needs a file and --release",
            hint=f"use `zabcheck check --release {NEWEST_RELEASE} --quorum conf/zoo.cfg`, "
            "or name a model, such as failover",
        )
    started, file = time.monotonic(), str(scope["quorum"])
    plain = build_query(model, {"release": scope["release"]}, options)
    release, replayed = plain.scope.release, dict[str, tuple["CheckResult", "Query"]]()
    try:
        ensemble = read_ensemble(Path(file))
    except UsageError as error:
        hints = error.hint, f"`zabcheck releases {release}` lists the bugs without a file"
        raise UsageError(error.message, hint="; ".join(filter(None, hints))) from error

    def replay() -> StopReason:
        # An older release ignores oraclePath, so its quorums may differ from those that were read.
        if not (ensemble.has_oracle and is_in_ranges(release, LACKS_ORACLE)):
            for name, its_query, its_result in replay_known_bugs(scope["release"], file, options, ensemble):
                replayed[name] = its_result, its_query
        poll_deadline()  # a limit also ends the replays
        return NOT_REPLAYED

    with enforce_limits(options.limits):
        reason = run_within_limits(replay, lambda reason: reason)
    empty = build_empty_result(model.name, options, "interpreted", reason, 0.0)
    result, query = next(
        iter(replayed.values()), (replace(empty, chosen=plain.chosen | {"quorum": file}), plain)
    )
    unused = find_unused_features(ensemble, release)
    # A reconfig could add a server.
    is_single = Feature.RECONFIG in unused and len(ensemble.voters) + len(ensemble.observers) == 1
    need_peers = dict.fromkeys(NEEDS_SECOND_SERVER if is_single else (), "there is only one server")
    exposures = tuple(
        Exposure(bug, bug.name in replayed, unused.get(bug.feature) or need_peers.get(bug.name, ""))
        for bug in list_known_bugs(release)
    )
    # Even a note on the release is a warning here, because the patches of one line have different bugs.
    warnings = [*plain.remarks, *plain.warnings, *_list_warnings(ensemble, file, release)]
    warnings += (
        [f"some bugs were not replayed, because {reason}"] if replayed and reason != NOT_REPLAYED else []
    )
    remarks = [Remark(RemarkKind.WARNING, text) for text in warnings if text not in result.warnings]
    if names := [each.bug.name for each in exposures if each.bug.harms_data and not each.exclusion]:
        text = f"these known bugs can lose or corrupt data in this ensemble, worst first: {', '.join(names)}"
        remarks.append(Remark(RemarkKind.NOT_COVERED, text))
    result = replace(
        append_remarks(
            replace(result, remarks=tuple(r for r in result.remarks if r not in plain.remarks)), *remarks
        ),
        subject=f"ZooKeeper {release} with {_describe_size(ensemble)}",
        seconds=time.monotonic() - started,
    )
    upgrades = list_upgrades(release, unused, need_peers)
    return ReleaseCheck(**vars(result), release=release, exposures=exposures, upgrades=upgrades), query


def _describe_size(ensemble: EnsembleConfig) -> str:
    observers = f" and {format_count(len(ensemble.observers), 'observer')}" * bool(ensemble.observers)
    dynamic_file = "".join(f" (in {name})" for name in ensemble.files[1:])
    return f"{format_count(len(ensemble.voters), 'voter')}{observers}{dynamic_file}"


def _list_warnings(ensemble: EnsembleConfig, file: str, release: str) -> Iterator[str]:
    if release != FIXED and is_in_ranges(release, REFUSES_RECENT_SYNTAX):
        yield from describe_recent_syntax(read_all_settings(ensemble))
    yield from describe_storage_risks(ensemble.settings)
    for setting in find_unmodeled_settings(ensemble.settings):
        if setting.guarantee and setting.key != Feature.OBSERVER_MASTERS:  # that one has a row
            yield f"remove {setting.key} from {file} unless you accept that {setting.effect}"
    yield from (f"in {file}: {warning}" for warning in ensemble.warnings)


def find_unused_features(ensemble: EnsembleConfig, release: str) -> dict[Feature | None, str]:
    """Return the features that a configuration rules out, each with the reason."""
    settings, unused = ensemble.settings, dict[Feature | None, str]()
    # Without dataDir, this is a dynamic file or part of a zoo.cfg. A malformed key may still enable a feature.
    if "dataDir" not in settings or not all(key.isascii() and key == key.strip() for key in settings):
        return unused
    if not ensemble.allows_reconfig and not is_in_ranges(release, ALWAYS_RECONFIGURES):
        unused[Feature.RECONFIG] = "reconfigEnabled is off"
        if not ensemble.observers:  # a reconfig could add one
            unused[Feature.OBSERVERS] = unused[Feature.OBSERVER_MASTERS] = "there is no observer"
    if "observerMasterPort" not in settings:
        unused.setdefault(Feature.OBSERVER_MASTERS, "observerMasterPort is not set")
    for key in ("admin.restore.enabled", "admin.enableServer"):
        if settings.get(key) == "false":
            unused[Feature.RESTORE] = f"{key} is false"
    return unused
