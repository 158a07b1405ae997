"""Reads the configuration files of a recording, and selects the ensemble that they describe."""

from collections.abc import Sequence
from dataclasses import replace
from itertools import chain, combinations, repeat
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config import zoo_cfg
from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.dynamic_files import NEXT_SUFFIX
from zabcheck.formats.config.java_properties import MAX_FILE_SIZE
from zabcheck.model.formatting import join_with_and
from zabcheck.traces.event import (
    Configured,
)
from zabcheck.traces.ingest.duplicate_ids import describe_duplicate_id
from zabcheck.traces.membership.config_events import (
    encode_configuration,
)
from zabcheck.traces.results.incident import ConflictKind
from zabcheck.traces.track import Track

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig, PeerAddress
    from zabcheck.formats.streams.source import Source
    from zabcheck.traces.ingest.discovered_files import DiscoveredFiles

# A server in a container often lists itself with one of these.
WILDCARD_HOSTS = frozenset({"0.0.0.0", "::"})  # noqa: S104 - only compared


def read_config_files(sources: Sequence[Source], read_errors: list[str]) -> list[EnsembleConfig]:
    """Parse configuration files, appending failures to ``read_errors``.

    Files inside archives are extracted first, because a zoo.cfg may refer to a dynamic file next to it.
    """
    configs = []
    with TemporaryDirectory() as folder:
        paths = {source.name: Path(source.name) for source in sources}
        for source in sources:
            if not paths[source.name].is_file():
                path = paths[source.name] = Path(folder) / source.name.lstrip("/").replace("..", "__")
                path.parent.mkdir(parents=True, exist_ok=True)
                with source.open() as stream:
                    path.write_bytes(stream.read(MAX_FILE_SIZE + 1))  # the parser refuses a longer file
        for name, path in paths.items():
            try:
                configs.append(replace(zoo_cfg.read_ensemble(path), files=(name,)))
            except UsageError as error:
                read_errors.append(str(error).replace(str(path), name))
    return configs


def build_config_events(configs: Sequence[EnsembleConfig]) -> tuple[Configured, ...]:
    """Return one `Configured` event per versioned configuration. Those in ``.next`` files are not committed."""
    track = Track("configurations")
    unique = {
        (config.version, not config.files[-1].endswith(NEXT_SUFFIX)): config
        for config in configs
        if config.version
    }
    return tuple(
        track.create_event(
            Configured, "", **encode_configuration(to_model_configuration(config), committed=is_committed)
        )
        for (_, is_committed), config in sorted(unique.items())
    )


def select_latest_ensembles(configs: Sequence[EnsembleConfig]) -> list[EnsembleConfig]:
    """Return the distinct committed configurations with the highest version. More than one is a conflict."""
    configs = [config for config in configs if not config.files[-1].endswith(NEXT_SUFFIX)]
    latest = max((config.version for config in configs), default=0)
    configs = [config for config in configs if config.version == latest]
    return [
        config
        for index, config in enumerate(configs)
        if all(config.quorums != other.quorums for other in configs[:index])
    ]


def are_lists_of_one_ensemble(configs: Sequence[EnsembleConfig]) -> bool:
    """Return whether these are static lists that shared servers link, and that give each id one address."""
    if not configs or any(config.version for config in configs):
        return False
    for one, other in combinations((config.endpoints for config in configs), 2):
        if not all(is_same_address(one[sid], other[sid]) for sid in one.keys() & other.keys()):
            return False
    linked = set(configs[0].endpoints)
    for config in chain.from_iterable(repeat(configs, len(configs))):
        if not linked.isdisjoint(config.endpoints):
            linked.update(config.endpoints)
    return all(linked.issuperset(config.endpoints) for config in configs)


def is_same_address(one: PeerAddress, other: PeerAddress) -> bool:
    """Return whether two lines have the same ports, and the same host unless one has a wildcard."""
    return one == other or (
        not WILDCARD_HOSTS.isdisjoint((one.host, other.host)) and replace(one, host=other.host) == other
    )


def find_membership_conflict(
    ensembles: Sequence[EnsembleConfig], files: DiscoveredFiles
) -> tuple[ConflictKind, str] | tuple[None, None]:
    """Return the kind and description of the first disagreement on the membership, if there is one."""
    if len(ensembles) > 1:
        configs = join_with_and(
            f"{config.files[-1]} ({', '.join(str(s.sid) for s in config.voters)})" for config in ensembles
        )
        return ConflictKind.DIFFERENT_CONFIGS, f"{configs} list different ensembles"
    if files.duplicate_ids:
        sid, locations = next(iter(files.duplicate_ids.items()))
        return ConflictKind.DUPLICATE_ID, describe_duplicate_id(sid, locations)
    return None, None
