"""The layout of an ensemble on this machine: servers, folders and ports, and their configurations."""

from __future__ import annotations

import os
import random
import re
import socket
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config import server_line, zoo_cfg
from zabcheck.formats.config.ensemble import PeerAddress, QuorumServer
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.configuration import SettingsReader, parse_configuration
from zabcheck.implementation.disk.directory import replace_file
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.proxy import ProxyRoute
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from collections.abc import Collection

    from zabcheck.formats.config.ensemble import EnsembleConfig

HOST = "127.0.0.1"
PER_SERVER_KEYS = frozenset({"clientPort", "dataDir", "dataLogDir", "dynamicConfigFile", "peerType"})
"""Settings that each server has for itself."""
DEFAULT_PORT_RANGE = (12_000, 32_000)
"""The range in which ports are chosen where none is given."""
PORTS_VARIABLE = "ZABCHECK_PORTS"
"""The environment variable that replaces `PORTS`, as ``FIRST-LAST``.

A chosen port is unbound until its server starts, and while the server is down. Processes that run ensembles
concurrently therefore need disjoint ranges.
"""


@dataclass(frozen=True)
class EnsembleLayout:
    """The servers, ports and settings of an ensemble."""

    folder: Path
    servers: int = 3
    observers: int = 0
    client_port: int = 2181
    """of the first server; the others count on from there"""
    tick: int = 500
    """milliseconds"""
    init_limit: int = 20
    sync_limit: int = 10
    release: str = FIXED
    """the release that the servers behave like"""
    bugs: tuple[str, ...] = ()
    """variants of the model that they have besides"""
    settings: tuple[str, ...] = ()
    """further lines of each configuration"""
    direct: bool = False
    """servers talk to each other without a relay between: faster, and no link can be cut"""
    capture: Path | None = None
    """the pcap file for all that the relays carry"""

    @property
    def sids(self) -> range:
        """The numbers of all servers, those of the voters first."""
        return range(1, self.servers + self.observers + 1)

    @property
    def changes(self) -> bool:
        """True if clients may change the ensemble: all servers then share one configuration, without relays."""
        return "reconfigenabled=true" in (line.replace(" ", "").lower() for line in self.settings)

    def require(self, *sids: int) -> None:
        """Refuse servers that are not in it."""
        if strange := set(sids) - set(self.sids):
            raise ServerError(f"there is no server {min(strange)}; there are 1 to {len(self.sids)}")

    @property
    def options(self) -> list[str]:
        """The options of each server besides its configuration."""
        return ["--release", self.release, *(word for bug in self.bugs for word in ("--bug", bug))]

    def home(self, sid: int) -> Path:
        """The folder of a server."""
        return self.folder / f"s{sid}"

    @classmethod
    def in_folder(cls, folder: Path) -> EnsembleLayout:
        """The layout of the ensemble in a folder, or the usual one where there is none."""
        for sid, ensemble in read_server_configs(folder).items():
            path = Path(ensemble.files[0])
            settings = SettingsReader(path, zoo_cfg.load_checked_properties(path))
            return cls(
                folder,
                len(ensemble.voters),
                len(ensemble.observers),
                settings.get_int("clientPort", cls.client_port + sid - 1) - sid + 1,
                settings.get_int("tickTime", cls.tick),
                settings.get_int("initLimit", cls.init_limit),
                settings.get_int("syncLimit", cls.sync_limit),
            )
        return cls(folder)

    def write(self) -> None:
        """Write the configurations; an ensemble that is there keeps its ports, and lines that are not set anew."""
        self.check_settings()
        there = self.in_folder(self.folder)
        own, relays = self._read_addresses()
        if self.changes and own != relays:
            raise ServerError(
                f"{self.folder} has relays between its servers, which reconfig cannot keep: take an empty folder"
            )
        if any(self.folder.glob("s*/zoo.cfg.dynamic.*")):
            if self.settings and not self.changes:
                raise ServerError(
                    f"the servers in {self.folder} rewrite their zoo.cfg: edit it there, in place of --set"
                )
            return
        if not own:
            own, relays = self._allocate_addresses()
        elif (there.servers, there.observers) != (self.servers, self.observers):
            raise ServerError(
                f"{self.folder} has another ensemble, of {there.servers} servers and {there.observers} observers; "
                "go on with that, or take an empty folder"
            )
        elif there.client_port != self.client_port:
            raise ServerError(
                f"{self.folder} was made with --client-port {there.client_port}; go on with that, "
                "or take an empty folder"
            )
        try:
            for sid in own:
                self._write_server_config(sid, {**relays, sid: own[sid]})
        except OSError as error:
            raise ServerError(f"cannot use {error.filename or self.folder}: {error.strerror}") from error

    def _write_server_config(self, sid: int, addresses: dict[int, PeerAddress]) -> None:
        """Write the configuration of a server, which sees the others at these addresses."""
        home = self.home(sid)
        path, data = home / "zoo.cfg", home / "data"
        if not path.exists():
            data.mkdir(parents=True, exist_ok=True)
            (data / epoch_files.MYID).write_text(f"{sid}\n", encoding="ascii")
        before = path.read_text(encoding="latin-1") if path.exists() else ""
        settings = index_lines_by_key(
            *before.splitlines(),
            f"tickTime={self.tick}",
            f"initLimit={self.init_limit}",
            f"syncLimit={self.sync_limit}",
            f"dataDir={data.resolve()}",
            f"clientPort={self.port(sid)}",
            f"clientPortAddress={HOST}",
            *(["peerType=observer"] if sid > self.servers else []),
            *self.settings,
        )
        host = settings["clientPortAddress"].partition("=")[2]
        for other, at in sorted(addresses.items()):
            client = (host, self.port(other))
            server = QuorumServer(other, (at,), is_observer=other > self.servers, client=client)
            settings[f"server.{other}"] = server_line.format_server_line(server)
        if (text := "\n".join(settings.values()) + "\n") != before:
            replace_file(path, text.encode("latin-1", "backslashreplace"))

    def check_settings(self) -> None:
        """Refuse further lines that no server could start with, or that each server has for itself."""
        members = [
            f"server.{sid}=a:1:2:{'observer' if sid > self.servers else 'participant'}" for sid in self.sids
        ]
        text = "\n".join(["dataDir=.", "clientPort=1", *members, *self.settings])
        lines = {key: replace(line, location="zoo.cfg") for key, line in parse_properties(text, "").items()}
        for key in parse_properties("\n".join(self.settings), ""):
            if key in PER_SERVER_KEYS or key.startswith("server."):
                raise lines[key].make_error("each server has its own, which the ensemble gives it")
        found = parse_configuration(Path("zoo.cfg"), lines)
        for key in ("initLimit", "syncLimit"):
            found.settings.get_int(key, 1, minimum=1)
        if not found.clients.command_whitelist & {"srvr", "*"}:
            line = lines["4lw.commands.whitelist"]
            raise line.make_error("srvr must be in it: that is how the roles of the servers are known")
        if found.clients.host not in (HOST, server_line.ANY_HOST):
            line = lines["clientPortAddress"]
            raise line.make_error(
                f"it must be {HOST}, or {server_line.ANY_HOST} for clients of other machines too"
            )

    def _read_addresses(self) -> tuple[dict[int, PeerAddress], dict[int, PeerAddress]]:
        """The servers' own addresses and those at which others see them, as the configurations say."""
        seen = {sid: ensemble.endpoints for sid, ensemble in read_server_configs(self.folder).items()}
        others = {sid: at for reader, every in seen.items() for sid, at in every.items() if sid != reader}
        return {sid: every[sid] for sid, every in seen.items() if sid in every}, others

    def _allocate_addresses(self) -> tuple[dict[int, PeerAddress], dict[int, PeerAddress]]:
        """The same for an ensemble that is made."""
        ports = free_ports(4 * len(self.sids), besides=[self.port(sid) for sid in self.sids])
        own = {sid: PeerAddress(HOST, ports.pop(), ports.pop()) for sid in self.sids}
        return own, own if self.direct or self.changes else {
            sid: PeerAddress(HOST, ports.pop(), ports.pop()) for sid in self.sids
        }

    def port(self, sid: int) -> int:
        """The port for clients of a server."""
        return self.client_port + sid - 1

    def ports(self) -> set[int]:
        """All ports of the servers and their relays."""
        addresses = (at for some in self._read_addresses() for at in some.values())
        return {
            *map(self.port, self.sids),
            *(port for at in addresses for port in (at.quorum_port, at.election_port)),
        }

    def require_ports(self, sid: int) -> None:
        """Refuse to start a server if somebody else listens where it is to listen."""
        own = zoo_cfg.read_ensemble(self.home(sid) / "zoo.cfg").endpoints.get(sid)
        if own is None:
            raise ServerError("it is no member of the ensemble, as its configuration has it")
        for port in (self.port(sid), own.quorum_port, own.election_port):
            if not _is_port_free(port):
                raise ServerError(f"{HOST}:{port} is taken by another process")

    def has_quorum(self, without: Collection[int]) -> bool:
        """True if the servers can have a leader without some of them."""
        left = set(self.sids) - set(without)
        return any(one.quorums.contains_quorum(left) for one in read_server_configs(self.folder).values())

    def routes(self) -> list[ProxyRoute]:
        """The ways between servers, as their configurations say; none if there are no relays."""
        own, relays = self._read_addresses()
        return [ProxyRoute(sid, at, relays[sid]) for sid, at in own.items() if relays.get(sid, at) != at]


def read_server_configs(folder: Path) -> dict[int, EnsembleConfig]:
    """The ensemble in a folder as each server's configuration has it, where that can be read."""
    found: dict[int, EnsembleConfig] = {}
    failure: UsageError | None = None
    try:
        paths = sorted(folder.glob("s*/zoo.cfg"))
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    for path in paths:
        if (name := path.parent.name[1:]).isdecimal():
            try:
                found[int(name)] = zoo_cfg.read_ensemble(path)
            except UsageError as error:
                failure = failure or error
    if failure and not found:
        raise failure
    return found


def index_lines_by_key(*lines: str) -> dict[str, str]:
    """Lines of a configuration by their keys; of two with one key, the last counts."""
    return {line.partition("=")[0].strip(): line for line in lines}


def free_ports(count: int, besides: Collection[int] = ()) -> list[int]:
    """Ports in a row that nobody uses now, and that are not ``besides``.

    They are below those that the kernel gives to whoever connects: one of those could be taken while its server is
    down.
    """
    allowed = _read_port_range()
    starts = range(allowed.start, allowed.stop - count + 1, count)
    for first in random.sample(starts, len(starts)):
        ports = range(first, first + count)
        if not any(port in besides for port in ports) and all(map(_is_port_free, ports)):
            return list(ports)
    raise UsageError(f"cannot find {count} consecutive free ports from {allowed[0]} to {allowed[-1]}")


def _read_port_range() -> range:
    text = os.environ.get(PORTS_VARIABLE)
    if not text:
        return range(*DEFAULT_PORT_RANGE)
    bounds = re.fullmatch(r"([0-9]{1,5})-([0-9]{1,5})", text)
    if not bounds or not 0 < int(bounds[1]) <= int(bounds[2]) < 2**16:
        raise UsageError(f"{PORTS_VARIABLE}: expected a range of ports such as 12000-16999, not {text!r}")
    return range(int(bounds[1]), int(bounds[2]) + 1)


def _is_port_free(port: int) -> bool:
    with socket.socket() as tried:
        tried.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as servers do, after old connections
        try:
            tried.bind((HOST, port))
        except OSError:
            return False
    return True
