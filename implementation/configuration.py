"""The part of ``zoo.cfg`` about one server: folders, clock and clients (``QuorumPeerConfig``).

`formats.config.zoo_cfg` reads the rest of the ensemble. Unlike ZooKeeper, which listens everywhere if no address is
given, a server of ours listens to this machine alone.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.config.server_line import ANY_HOST
from zabcheck.formats.config.settings import PURGE_INTERVAL_KEY, check_settings, parse_purge_interval
from zabcheck.formats.config.zoo_cfg import parse_ensemble
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.clients.client_port import DEFAULT_MAX_FRAME_SIZE, ClientSettings
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig, QuorumServer
    from zabcheck.formats.config.java_properties import JavaProperty

VERSION_DIR = "version-2"
"""The folder in ``dataDir`` and ``dataLogDir`` for files of this version of the format."""

DEFAULT_PREALLOC_SIZE = 2**26
"""Bytes by which a log file grows in front of what is written (``zookeeper.preAllocSize``)."""

SNAPSHOT_SIZE_FACTOR = 0.33
"""The size of the log that is sent to a learner, beside that of a snapshot (``zookeeper.snapshotSizeFactor``)."""


class SettingsReader:
    """Values with their defaults."""

    def __init__(self, path: Path, properties: dict[str, JavaProperty]) -> None:
        self.path = path
        self.properties = properties

    def get_string(self, key: str, default: str = "") -> str:
        """A value without the white space around it."""
        line = self.properties.get(key)
        return line.trimmed if line else default

    def get_int(self, key: str, default: int, minimum: int = 0) -> int:
        """A number that may be left out."""
        if (line := self.properties.get(key)) is None:
            return default
        number = line.parse_int(line.trimmed, bits=32)
        if number < minimum:
            raise line.make_error(f"it must not be less than {minimum}")
        return number

    def get_ratio(self, key: str, default: float) -> float:
        """A ratio that may be left out; ``default`` instead of more than 1, as ``ZKDatabase`` has it."""
        if (line := self.properties.get(key)) is None:
            return default
        try:
            found = float(line.trimmed)
        except ValueError:
            found = math.nan
        if math.isnan(found):
            raise line.make_error(f"expected a number, not {line.value!r}")
        return found if found <= 1 else default

    def get_required_int(self, key: str, remedy: str) -> int:
        """A number, 1 or more, that ZooKeeper requires."""
        if key not in self.properties:
            raise ServerError(f"{self.path}: {key} is not set; {remedy}")
        return self.get_int(key, 1, minimum=1)

    def get_path(self, key: str) -> Path | None:
        """A folder, where one is given."""
        return Path(self.get_string(key)) if self.get_string(key) else None


@dataclass(frozen=True)
class ServerConfiguration:
    """The configuration of a server; times are milliseconds."""

    settings: SettingsReader
    snap_dir: Path
    """the folder of snapshots and epochs"""
    log_dir: Path
    """the folder of transaction logs"""
    tick_ms: int
    clients: ClientSettings
    snap_count: int
    """transactions between two snapshots, about"""
    prealloc_size: int
    snap_retain_count: int | None
    """snapshots to keep when a new one is written; ``None`` keeps all"""
    snapshot_size_factor: float
    """the log on disk is sent to a learner if it is smaller than this part of a snapshot; never if negative"""
    ensemble: EnsembleConfig | None
    """the other servers, unless this one is alone (``QuorumPeerConfig.isDistributed``)"""


def read_configuration(path: Path) -> ServerConfiguration:
    """The configuration of the server at ``path``, or a refusal that names the line."""
    return parse_configuration(path, load_properties(path))


def parse_configuration(path: Path, properties: dict[str, JavaProperty]) -> ServerConfiguration:
    """The configuration of a server with these lines, which need not be in the file yet."""
    check_settings(properties)
    settings = SettingsReader(path, properties)
    data = settings.get_path("dataDir")
    if data is None:
        raise ServerError(f"{path}: dataDir is not set; say where the server keeps its data")
    tick = settings.get_int("tickTime", 3000)
    snapshots = data / VERSION_DIR
    logs = (settings.get_path("dataLogDir") or data) / VERSION_DIR
    purge = properties.get(PURGE_INTERVAL_KEY)
    ensemble = _parse_ensemble_if_present(path, properties)
    return ServerConfiguration(
        settings=settings,
        snap_dir=snapshots,
        log_dir=logs,
        tick_ms=tick,
        clients=_parse_client_settings(settings, _find_own_server(ensemble, data), tick, snapshots, logs),
        snap_count=max(2, settings.get_int("snapCount", 100_000)),
        prealloc_size=settings.get_int("preAllocSize", DEFAULT_PREALLOC_SIZE // 1024) * 1024,
        snap_retain_count=max(3, settings.get_int("autopurge.snapRetainCount", 3))
        if purge and parse_purge_interval(purge) > 0
        else None,
        snapshot_size_factor=settings.get_ratio("snapshotSizeFactor", SNAPSHOT_SIZE_FACTOR),
        ensemble=None if ensemble is None or _is_standalone(ensemble, properties) else ensemble,
    )


def _find_own_server(ensemble: EnsembleConfig | None, data: Path) -> QuorumServer | None:
    """The line ``server.N`` of the server whose folder this is."""
    sid = epoch_files.read_long_if_exists(data / epoch_files.MYID) if ensemble else None
    servers = (*ensemble.voters, *ensemble.observers) if ensemble else ()
    return next((server for server in servers if server.sid == sid), None)


def _parse_client_settings(
    settings: SettingsReader, own: QuorumServer | None, tick: int, snapshots: Path, logs: Path
) -> ClientSettings:
    port, host = settings.get_int("clientPort", 0), settings.get_string("clientPortAddress")
    if own and own.client:  # QuorumPeerConfig.setupClientPort
        there = (own.client[0] or ANY_HOST, own.client[1])
        if (port and port != there[1]) or host not in ("", ANY_HOST, there[0]):
            raise ServerError(
                f"{settings.path}: clientPort and clientPortAddress are not those in server.{own.sid}; remove them"
            )
        host, port = own.client
    if not port:
        raise ServerError(f"{settings.path}: clientPort is not set; say where clients connect")
    if port > 65535:
        raise ServerError(f"{settings.path}: clientPort: there is no port {port}")
    shortest = settings.get_int("minSessionTimeout", -1, minimum=-1)
    longest = settings.get_int("maxSessionTimeout", -1, minimum=-1)
    shortest = 2 * tick if shortest == -1 else shortest
    longest = 20 * tick if longest == -1 else longest
    if shortest > longest:
        raise ServerError(f"{settings.path}: minSessionTimeout must not be larger than maxSessionTimeout")
    most = settings.get_int("maxClientCnxns", 60)
    words = settings.get_string("4lw.commands.whitelist", "srvr")
    return ClientSettings(
        host=host or "127.0.0.1",
        port=port,
        min_session_timeout=shortest,
        max_session_timeout=longest,
        max_client_connections=most,
        max_frame_size=settings.get_int("jute.maxbuffer", DEFAULT_MAX_FRAME_SIZE, minimum=1),
        backlog=settings.get_int("clientPortListenBacklog", 512, minimum=1),
        command_whitelist=frozenset(word.strip() for word in words.split(",")),
        super_digest=settings.get_string("DigestAuthenticationProvider.superDigest"),
        conf_values={
            "clientPort": str(port),
            "dataDir": str(snapshots),
            "dataLogDir": str(logs),
            "tickTime": str(tick),
            "maxClientCnxns": str(most),
            "minSessionTimeout": str(shortest),
            "maxSessionTimeout": str(longest),
        },
    )


def _parse_ensemble_if_present(path: Path, properties: dict[str, JavaProperty]) -> EnsembleConfig | None:
    if "dynamicConfigFile" not in properties and not any(key.startswith("server.") for key in properties):
        return None
    return parse_ensemble(path, properties)


def _is_standalone(ensemble: EnsembleConfig, properties: dict[str, JavaProperty]) -> bool:
    """True if a server without others is no ensemble."""
    alone = properties.get("standaloneEnabled")
    return len(ensemble.voters) == 1 and (alone is None or alone.parse_bool())
