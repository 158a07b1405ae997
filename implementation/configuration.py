"""Parses the per-server settings of ``zoo.cfg``: directories, tick time and client limits (``QuorumPeerConfig``).

`zabcheck.formats.config.zoo_cfg` parses the membership. Without ``clientPortAddress``, ZooKeeper listens on all
interfaces, whereas this server listens on loopback only.

``4lw.commands.whitelist`` defaults to ``srvr``. Any positive ``autopurge.purgeInterval`` purges after each snapshot.
A learner that is more than 500 transactions behind gets a DIFF only if the log files are within the fraction
``snapshotSizeFactor`` (default 0.33) of the snapshot's size; 0 means always, and -1 never.
``extendedTypesEnabled=true`` limits server ids to 254.
"""

import math
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.formats.config.dynamic_files import find_former_server
from zabcheck.formats.config.server_line import ANY_HOST
from zabcheck.formats.config.settings import PURGE_INTERVAL_KEY, check_settings, parse_purge_interval
from zabcheck.formats.config.zoo_cfg import parse_ensemble
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.clients.client_port import DEFAULT_MAX_FRAME_SIZE, ClientSettings
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig, QuorumServer
    from zabcheck.formats.config.java_properties import JavaProperty

# Subdirectory of dataDir and dataLogDir that holds the data files.
VERSION_DIR = "version-2"

# Bytes by which a log file is extended ahead of the write position (zookeeper.preAllocSize).
DEFAULT_PREALLOC_SIZE = 2**26

# Default of zookeeper.snapshotSizeFactor.
SNAPSHOT_SIZE_FACTOR = 0.33


class SettingsReader:
    """Typed access to the properties of one ``zoo.cfg``, with defaults."""

    def __init__(self, path: Path, properties: dict[str, JavaProperty]) -> None:
        self.path = path
        self.properties = properties

    def get_string(self, key: str, default: str = "") -> str:
        """Return the trimmed value of ``key``."""
        line = self.properties.get(key)
        return line.trimmed if line else default

    def get_int(self, key: str, default: int, minimum: int = 0) -> int:
        """Return the 32-bit value of ``key``; raise `UsageError` if it is malformed or below ``minimum``."""
        if (line := self.properties.get(key)) is None:
            return default
        number = line.parse_int(line.trimmed, bits=32)
        if number < minimum:
            raise line.make_error(f"must be at least {minimum}")
        return number

    def get_ratio(self, key: str, default: float) -> float:
        """Return the float value of ``key``, or ``default`` if it is unset or exceeds 1, as ``ZKDatabase`` does."""
        if (line := self.properties.get(key)) is None:
            return default
        try:
            ratio = float(line.trimmed)
        except ValueError:
            ratio = math.nan
        if math.isnan(ratio):
            raise line.make_error(f"expected a number, got {line.value!r}")
        return ratio if ratio <= 1 else default

    def get_required_int(self, key: str, hint: str) -> int:
        """Return the positive value of ``key``; raise `ServerError` with ``hint`` if it is unset."""
        if key not in self.properties:
            raise ServerError(f"{self.path}: {key} is not set", hint=hint)
        return self.get_int(key, 1, minimum=1)

    def get_path(self, key: str) -> Path | None:
        """Return the value of ``key`` as a path, or ``None`` if it is unset or empty."""
        return Path(self.get_string(key)) if self.get_string(key) else None


@dataclass(frozen=True)
class ServerConfiguration:
    """The parsed ``zoo.cfg`` of one server, standalone or replicated."""

    settings: SettingsReader
    # Holds the snapshots and the epoch files.
    snap_dir: Path
    log_dir: Path
    tick_ms: int
    clients: ClientSettings
    # Approximate number of transactions between snapshots.
    snap_count: int
    # In bytes.
    prealloc_size: int
    # Number of snapshots to keep after writing one; None disables purging.
    snap_retain_count: int | None
    # A learner is synchronized from the on-disk log if that is smaller than this fraction of a snapshot. A negative
    # value disables synchronization from the on-disk log.
    snapshot_size_factor: float
    # None for a standalone server (QuorumPeerConfig.isDistributed).
    ensemble: EnsembleConfig | None
    # This server's ``server.N`` entry. For a server that a reconfig removed, the last one that it had.
    own_server: QuorumServer | None = None

    @property
    def extended_types_enabled(self) -> bool:
        """Whether an ``ephemeralOwner`` can be a TTL marker."""
        return self.settings.get_string("extendedTypesEnabled").lower() == "true"


def parse_configuration(path: Path, properties: dict[str, JavaProperty]) -> ServerConfiguration:
    """Build a server's configuration from ``properties``. The file at ``path`` need not exist."""
    check_settings(properties)
    settings = SettingsReader(path, properties)
    data_dir = settings.get_path("dataDir")
    if data_dir is None:
        raise ServerError(f"{path}: dataDir is not set", hint="add a line such as dataDir=data")
    tick_ms = settings.get_int("tickTime", 3000)
    snap_dir = data_dir / VERSION_DIR
    log_dir = (settings.get_path("dataLogDir") or data_dir) / VERSION_DIR
    purge = properties.get(PURGE_INTERVAL_KEY)
    ensemble = _parse_ensemble_if_present(path, properties)
    own_server = _find_own_server(path, ensemble, data_dir)
    return ServerConfiguration(
        settings=settings,
        snap_dir=snap_dir,
        log_dir=log_dir,
        tick_ms=tick_ms,
        clients=_parse_client_settings(settings, own_server, tick_ms, snap_dir, log_dir),
        snap_count=max(2, settings.get_int("snapCount", 100_000)),
        prealloc_size=settings.get_int("preAllocSize", DEFAULT_PREALLOC_SIZE // 1024) * 1024,
        snap_retain_count=max(3, settings.get_int("autopurge.snapRetainCount", 3))
        if purge and parse_purge_interval(purge) > 0
        else None,
        snapshot_size_factor=settings.get_ratio("snapshotSizeFactor", SNAPSHOT_SIZE_FACTOR),
        ensemble=None if ensemble is None or _is_standalone(ensemble, properties) else ensemble,
        own_server=own_server,
    )


def _find_own_server(path: Path, ensemble: EnsembleConfig | None, data_dir: Path) -> QuorumServer | None:
    """Return the ``server.N`` entry that matches the ``myid`` file in ``data_dir``, if any."""
    sid = epoch_files.read_long_if_exists(data_dir / epoch_files.MYID) if ensemble else None
    if ensemble is None or sid is None:
        return None
    is_dynamic = len(ensemble.files) > 1
    return ensemble.find_server(sid) or (find_former_server(path, sid) if is_dynamic else None)


def _parse_client_settings(
    settings: SettingsReader, own_server: QuorumServer | None, tick_ms: int, snap_dir: Path, log_dir: Path
) -> ClientSettings:
    """Parse the client settings. A client address in the server's own ``server.N`` line takes precedence."""
    port, host = settings.get_int("clientPort", 0), settings.get_string("clientPortAddress")
    if own_server and own_server.client:  # QuorumPeerConfig.setupClientPort
        line_address = (own_server.client[0] or ANY_HOST, own_server.client[1])
        if (port and port != line_address[1]) or host not in ("", ANY_HOST, line_address[0]):
            raise ServerError(
                f"{settings.path}: clientPort or clientPortAddress conflicts with server.{own_server.sid}",
                hint="remove clientPort and clientPortAddress",
            )
        host, port = own_server.client
    if not port:
        raise ServerError(
            f"{settings.path}: clientPort is not set", hint="add a line such as clientPort=2181"
        )
    if port > 65535:
        raise ServerError(f"{settings.path}: clientPort: {port} is out of range (1 to 65535)")
    min_timeout = settings.get_int("minSessionTimeout", -1, minimum=-1)
    max_timeout = settings.get_int("maxSessionTimeout", -1, minimum=-1)
    min_timeout = 2 * tick_ms if min_timeout == -1 else min_timeout
    max_timeout = 20 * tick_ms if max_timeout == -1 else max_timeout
    if min_timeout > max_timeout:
        raise ServerError(f"{settings.path}: minSessionTimeout must not be larger than maxSessionTimeout")
    max_connections = settings.get_int("maxClientCnxns", 60)
    whitelist = settings.get_string("4lw.commands.whitelist", "srvr")
    return ClientSettings(
        host=host or "127.0.0.1",
        port=port,
        min_session_timeout=min_timeout,
        max_session_timeout=max_timeout,
        max_client_connections=max_connections,
        max_frame_size=settings.get_int("jute.maxbuffer", DEFAULT_MAX_FRAME_SIZE, minimum=1),
        backlog=settings.get_int("clientPortListenBacklog", 512, minimum=1),
        command_whitelist=frozenset(word.strip() for word in whitelist.split(",")),
        super_digest=settings.get_string("DigestAuthenticationProvider.superDigest"),
        conf_values={
            "clientPort": str(port),
            "dataDir": str(snap_dir),
            "dataLogDir": str(log_dir),
            "tickTime": str(tick_ms),
            "maxClientCnxns": str(max_connections),
            "minSessionTimeout": str(min_timeout),
            "maxSessionTimeout": str(max_timeout),
        },
    )


def _parse_ensemble_if_present(path: Path, properties: dict[str, JavaProperty]) -> EnsembleConfig | None:
    if "dynamicConfigFile" not in properties and not any(key.startswith("server.") for key in properties):
        return None
    return parse_ensemble(path, properties)


def _is_standalone(ensemble: EnsembleConfig, properties: dict[str, JavaProperty]) -> bool:
    """Return whether the configuration has a single voter and ``standaloneEnabled`` is not false."""
    standalone_enabled = properties.get("standaloneEnabled")
    return len(ensemble.voters) == 1 and (standalone_enabled is None or standalone_enabled.parse_bool())
