"""The part of ``zoo.cfg`` about one server: folders, clock and clients (``QuorumPeerConfig``).

`formats.config.zoo_cfg` reads the rest of the ensemble. Unlike ZooKeeper, which listens everywhere if no address is
given, a server of ours listens to this machine alone.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.formats.config.java_properties import load
from zabcheck.formats.config.server_line import ANY_HOST
from zabcheck.formats.config.settings import PURGE_INTERVAL, check_settings, purge_interval
from zabcheck.formats.config.zoo_cfg import ensemble_in
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.clients.client_port import LARGEST_FRAME, ClientSettings
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import Ensemble, QuorumServer
    from zabcheck.formats.config.java_properties import JavaProperty

FOLDER = "version-2"
"""The folder in ``dataDir`` and ``dataLogDir`` for files of this version of the format."""

PREALLOCATION = 2**26
"""Bytes by which a log file grows in front of what is written (``zookeeper.preAllocSize``)."""

SNAPSHOT_SIZE_FACTOR = 0.33
"""The size of the log that is sent to a learner, beside that of a snapshot (``zookeeper.snapshotSizeFactor``)."""


class Settings:
    """Values with their defaults."""

    def __init__(self, path: Path, properties: dict[str, JavaProperty]) -> None:
        self.path = path
        self.properties = properties

    def text(self, key: str, default: str = "") -> str:
        """A value without the white space around it."""
        line = self.properties.get(key)
        return line.trimmed if line else default

    def number(self, key: str, default: int, least: int = 0) -> int:
        """A number that may be left out."""
        if (line := self.properties.get(key)) is None:
            return default
        number = line.integer(line.trimmed, bits=32)
        if number < least:
            raise line.refusal(f"it must not be less than {least}")
        return number

    def ratio(self, key: str, default: float) -> float:
        """A ratio that may be left out; ``default`` instead of more than 1, as ``ZKDatabase`` has it."""
        if (line := self.properties.get(key)) is None:
            return default
        try:
            found = float(line.trimmed)
        except ValueError:
            found = math.nan
        if math.isnan(found):
            raise line.refusal(f"expected a number, not {line.value!r}")
        return found if found <= 1 else default

    def required(self, key: str, remedy: str) -> int:
        """A number, 1 or more, that ZooKeeper requires."""
        if key not in self.properties:
            raise ServerError(f"{self.path}: {key} is not set; {remedy}")
        return self.number(key, 1, least=1)

    def folder(self, key: str) -> Path | None:
        """A folder, where one is given."""
        return Path(self.text(key)) if self.text(key) else None


@dataclass(frozen=True)
class Configuration:
    """The configuration of a server; times are milliseconds."""

    settings: Settings
    snapshots: Path
    """the folder of snapshots and epochs"""
    logs: Path
    """the folder of transaction logs"""
    tick: int
    clients: ClientSettings
    snapshot_after: int
    """transactions between two snapshots, about"""
    preallocation: int
    retained: int | None
    """snapshots to keep when a new one is written; ``None`` keeps all"""
    snapshot_size_factor: float
    """the log on disk is sent to a learner if it is smaller than this part of a snapshot; never if negative"""
    ensemble: Ensemble | None
    """the other servers, unless this one is alone (``QuorumPeerConfig.isDistributed``)"""


def read_configuration(path: Path) -> Configuration:
    """The configuration of the server at ``path``, or a refusal that names the line."""
    return configuration_of(path, load(path))


def configuration_of(path: Path, properties: dict[str, JavaProperty]) -> Configuration:
    """The configuration of a server with these lines, which need not be in the file yet."""
    check_settings(properties)
    settings = Settings(path, properties)
    data = settings.folder("dataDir")
    if data is None:
        raise ServerError(f"{path}: dataDir is not set; say where the server keeps its data")
    tick = settings.number("tickTime", 3000)
    snapshots = data / FOLDER
    logs = (settings.folder("dataLogDir") or data) / FOLDER
    purge = properties.get(PURGE_INTERVAL)
    ensemble = _ensemble(path, properties)
    return Configuration(
        settings=settings,
        snapshots=snapshots,
        logs=logs,
        tick=tick,
        clients=_clients(settings, _own_line(ensemble, data), tick, snapshots, logs),
        snapshot_after=max(2, settings.number("snapCount", 100_000)),
        preallocation=settings.number("preAllocSize", PREALLOCATION // 1024) * 1024,
        retained=max(3, settings.number("autopurge.snapRetainCount", 3))
        if purge and purge_interval(purge) > 0
        else None,
        snapshot_size_factor=settings.ratio("snapshotSizeFactor", SNAPSHOT_SIZE_FACTOR),
        ensemble=None if ensemble is None or _is_alone(ensemble, properties) else ensemble,
    )


def _own_line(ensemble: Ensemble | None, data: Path) -> QuorumServer | None:
    """The line ``server.N`` of the server whose folder this is."""
    sid = epoch_files.read_at(data / epoch_files.IDENTITY) if ensemble else None
    servers = (*ensemble.voters, *ensemble.observers) if ensemble else ()
    return next((server for server in servers if server.sid == sid), None)


def _clients(
    settings: Settings, own: QuorumServer | None, tick: int, snapshots: Path, logs: Path
) -> ClientSettings:
    port, host = settings.number("clientPort", 0), settings.text("clientPortAddress")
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
    shortest = settings.number("minSessionTimeout", -1, least=-1)
    longest = settings.number("maxSessionTimeout", -1, least=-1)
    shortest = 2 * tick if shortest == -1 else shortest
    longest = 20 * tick if longest == -1 else longest
    if shortest > longest:
        raise ServerError(f"{settings.path}: minSessionTimeout must not be larger than maxSessionTimeout")
    most = settings.number("maxClientCnxns", 60)
    words = settings.text("4lw.commands.whitelist", "srvr")
    return ClientSettings(
        host=host or "127.0.0.1",
        port=port,
        shortest_timeout=shortest,
        longest_timeout=longest,
        most_connections=most,
        largest_frame=settings.number("jute.maxbuffer", LARGEST_FRAME, least=1),
        backlog=settings.number("clientPortListenBacklog", 512, least=1),
        words=frozenset(word.strip() for word in words.split(",")),
        superuser=settings.text("DigestAuthenticationProvider.superDigest"),
        shown={
            "clientPort": str(port),
            "dataDir": str(snapshots),
            "dataLogDir": str(logs),
            "tickTime": str(tick),
            "maxClientCnxns": str(most),
            "minSessionTimeout": str(shortest),
            "maxSessionTimeout": str(longest),
        },
    )


def _ensemble(path: Path, properties: dict[str, JavaProperty]) -> Ensemble | None:
    if "dynamicConfigFile" not in properties and not any(key.startswith("server.") for key in properties):
        return None
    return ensemble_in(path, properties)


def _is_alone(ensemble: Ensemble, properties: dict[str, JavaProperty]) -> bool:
    """True if a server without others is no ensemble."""
    alone = properties.get("standaloneEnabled")
    return len(ensemble.voters) == 1 and (alone is None or alone.boolean())
