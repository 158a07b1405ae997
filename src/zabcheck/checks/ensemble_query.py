"""``--quorum FILE``: builds a query with the voters, observers and quorums of a ``zoo.cfg``."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from zabcheck.checker.errors import UsageError
from zabcheck.checker.exploration.query import build_query
from zabcheck.formats.config.zoo_cfg import read_ensemble
from zabcheck.model.zookeeper.catalog.unmodeled_settings import find_unmodeled_settings
from zabcheck.reports.commands.quorum import describe_quorum_rule

if TYPE_CHECKING:
    from zabcheck.checker.dsl.model import Model
    from zabcheck.checker.exploration.problem import Options
    from zabcheck.checker.exploration.query import Query
    from zabcheck.formats.config.ensemble import EnsembleConfig


def build_ensemble_query(
    model: Model[Any],
    scope: Mapping[str, Any],
    options: Options | None,
    variant: str | Sequence[str] = (),
    ensemble: EnsembleConfig | None = None,
) -> Query:
    """Return the query for a ``scope`` whose ``quorum`` names the file. ``ensemble`` avoids reading it again."""
    bounds = dict(scope)
    file = str(bounds.pop("quorum"))
    ensemble = ensemble or read_ensemble(Path(file))
    for name, noun, members in (
        ("servers", "voters", ensemble.voters),
        ("observers", "observers", ensemble.observers),
    ):
        if bounds.setdefault(name, len(members)) != len(members):
            raise UsageError(
                f"--{name} {bounds[name]} conflicts with --quorum '{file}', whose number of {noun} is {len(members)}",
                hint=f"omit --{name}",
            )
    bounds["quorum_system"] = ensemble.quorums
    bounds["observer_numbers"] = tuple(sorted(server.sid for server in ensemble.observers))
    query = build_query(model, bounds, options, variant)
    remarks = (*query.remarks, f"in {file}, a quorum is {describe_quorum_rule(ensemble)}")
    warnings = (*query.warnings, *(f"in {file}: {warning}" for warning in ensemble.warnings))
    gaps = tuple(map(str, find_unmodeled_settings(ensemble.settings)))
    if ensemble.allows_reconfig and not getattr(query.varied_scope, "reconfigurations", 0):
        gaps += (f"reconfigurations, which {file} enables",)
    return replace(
        query,
        remarks=remarks,
        warnings=warnings,
        files={"quorum": file},
        given=frozenset(scope),
        not_covered=gaps,
    )
