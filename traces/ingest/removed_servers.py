"""Recognizes the outdated ``zoo.cfg`` of servers that were removed by a rolling restart of the others."""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

from zabcheck.traces.ingest.duplicate_ids import measure_time_span

if TYPE_CHECKING:
    from collections.abc import Sequence

    from zabcheck.formats.config.ensemble import EnsembleConfig
    from zabcheck.traces.ingest.discovery import DiscoveredFiles


def drop_configs_of_removed_servers(
    configs: Sequence[EnsembleConfig], files: DiscoveredFiles
) -> Sequence[EnsembleConfig]:
    """Return the smallest static server list alone if all other lists belong to removed servers, or else all lists.

    A server counts as removed if that list omits it and its log ends before a remaining server last started. An idle
    server logs nothing either, so the removed servers must also be too few to form a quorum of their own.
    """
    if not configs or any(config.version for config in configs):
        return configs
    final = min(configs, key=lambda config: len(config.endpoints))
    outdated = [config for config in configs if config.quorums != final.quorums]
    owners = {_find_owner(config, files) for config in outdated}
    removed = {sid for sid in files.logs if sid in owners and sid not in final.endpoints}
    if not outdated or removed != owners:
        return configs
    for config in outdated:
        if config.quorums.contains_quorum(removed) or not final.endpoints.keys() < config.endpoints.keys():
            return configs
    spans = {sid: measure_time_span(chain.from_iterable(logs.values())) for sid, logs in files.logs.items()}
    starts = [start for sid in final.endpoints.keys() & spans.keys() for start in spans[sid].starts]
    if not starts or any(spans[sid].last >= max(starts) for sid in removed):
        return configs
    return [config for config in configs if config.quorums == final.quorums]


def _find_owner(config: EnsembleConfig, files: DiscoveredFiles) -> int | None:
    """Return the only server whose files are in the innermost folder that encloses both them and the configuration."""
    folder = config.files[0]
    while folder := folder.rpartition("/")[0]:
        sids = [sid for sid, home in files.server_folders.items() if f"{home}/".startswith(f"{folder}/")]
        if sids:
            return sids[0] if len(sids) == 1 else None
    return None
