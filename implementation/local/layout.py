"""Assigns the directories and ports of a local ensemble, and writes its configuration files.

With ``direct=True``, the servers connect to each other without the proxy, so there are no network faults.
"""

from __future__ import annotations

import os
import random
import re
import socket
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config import server_line, zoo_cfg
from zabcheck.formats.config.dynamic_files import find_former_server
from zabcheck.formats.config.ensemble import PeerAddress, QuorumServer
from zabcheck.formats.config.java_properties import load_properties, parse_properties
from zabcheck.formats.disk import epoch_files
from zabcheck.implementation.configuration import SettingsReader, parse_configuration
from zabcheck.implementation.disk.directory import replace_file
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.proxy import ProxyRoute
from zabcheck.implementation.security_settings import refuse_security_settings
from zabcheck.model.zookeeper.catalog.versions import FIXED

if TYPE_CHECKING:
    from zabcheck.formats.config.ensemble import EnsembleConfig

HOST = "127.0.0.1"
# Settings that the layout determines for each server, which users may not override.
PER_SERVER_KEYS = frozenset({"clientPort", "dataDir", "dataLogDir", "dynamicConfigFile", "peerType"})
# The range from which free_ports() chooses.
DEFAULT_PORT_RANGE = (12_000, 32_000)
# Environment variable that overrides DEFAULT_PORT_RANGE, as FIRST-LAST. A chosen port is unbound until its server
# starts, and while the server is down. Processes that run ensembles concurrently therefore need disjoint ranges.
PORTS_VARIABLE = "ZABCHECK_PORTS"


@dataclass(frozen=True)
class EnsembleLayout:
    """The directory, size, ports and settings of a local ensemble."""

    folder: Path
    servers: int = 3
    observers: int = 0
    client_port: int = 2181
    """The client port of server 1. The other servers use the following ports."""
    tick: int = 500
    """``tickTime``, in milliseconds."""
    init_limit: int = 20
    sync_limit: int = 10
    release: str = FIXED
    """The ZooKeeper release whose behavior the servers emulate."""
    bugs: tuple[str, ...] = ()
    """Model variants to enable in addition to the bugs of the release."""
    settings: tuple[str, ...] = ()
    """Additional ``key=value`` lines for each ``zoo.cfg``."""
    direct: bool = False
    """Connect the servers without the proxy, which is faster but rules out link faults."""
    capture: Path | None = None
    """The pcap file to which the proxy writes all traffic between servers."""
    insecure: bool = False
    """Start reference servers even if their settings require authentication or TLS, which they do not implement."""

    @property
    def sids(self) -> range:
        """The ids of all servers, voters first."""
        return range(1, self.servers + self.observers + 1)

    @property
    def changes(self) -> bool:
        """Whether ``reconfigEnabled`` is set. If so, all servers share one configuration and there is no proxy."""
        return "reconfigenabled=true" in (line.replace(" ", "").lower() for line in self.settings)

    def require(self, *sids: int) -> None:
        """Raise `ServerError` if any of ``sids`` is not a server of this ensemble."""
        if unknown := set(sids) - set(self.sids):
            raise ServerError(f"unknown server {min(unknown)}", hint=f"server ids are 1 to {len(self.sids)}")

    @property
    def options(self) -> list[str]:
        """The options to pass to each ``zabcheck server``."""
        bugs = (word for bug in self.bugs for word in ("--bug", bug))
        return ["--release", self.release, *bugs, *(["--insecure"] if self.insecure else [])]

    def home(self, sid: int) -> Path:
        """Return the directory of server ``sid``."""
        return self.folder / f"s{sid}"

    @classmethod
    def in_folder(cls, folder: Path) -> EnsembleLayout:
        """Return the layout of the ensemble stored in ``folder``, or the default layout if there is none."""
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
        """Write each server's ``zoo.cfg`` and ``myid``.

        An existing ensemble keeps its ports and any settings that this layout does not override. Raises
        `ServerError` if its size or client port differs from this layout's.
        """
        self.check_settings()
        existing = self.in_folder(self.folder)
        own, proxied = self._read_addresses()
        if self.changes and own != proxied:
            raise ServerError(
                f"the ensemble in {self.folder} uses proxies, which are incompatible with reconfigEnabled",
                hint="choose an empty directory",
            )
        if any(self.folder.glob("s*/zoo.cfg.dynamic.*")):
            if self.settings and not self.changes:
                raise ServerError(
                    f"--set cannot be applied, because the servers in {self.folder} rewrite their own zoo.cfg",
                    hint="edit each server's zoo.cfg instead",
                )
            return
        if not own:
            own, proxied = self._allocate_addresses()
        elif (existing.servers, existing.observers) != (self.servers, self.observers):
            raise ServerError(
                f"{self.folder} contains an ensemble with --servers {existing.servers} "
                f"--observers {existing.observers}",
                hint="use the same options, or choose an empty directory",
            )
        elif existing.client_port != self.client_port:
            raise ServerError(
                f"{self.folder} contains an ensemble with --client-port {existing.client_port}",
                hint="use the same port, or choose an empty directory",
            )
        try:
            for sid in own:
                self._write_server_config(sid, {**proxied, sid: own[sid]})
        except OSError as error:
            raise ServerError(f"cannot use {error.filename or self.folder}: {error.strerror}") from error

    def _write_server_config(self, sid: int, addresses: dict[int, PeerAddress]) -> None:
        """Create or update the configuration of server ``sid``, listing the servers at ``addresses``."""
        home = self.home(sid)
        path, data = home / "zoo.cfg", home / "data"
        if not path.exists():
            data.mkdir(parents=True, exist_ok=True)
            (data / epoch_files.MYID).write_text(f"{sid}\n", encoding="ascii")
        old_text = path.read_text(encoding="latin-1") if path.exists() else ""
        settings = index_lines_by_key(
            *old_text.splitlines(),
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
        for other, address in sorted(addresses.items()):
            client = (host, self.port(other))
            server = QuorumServer(other, (address,), is_observer=other > self.servers, client=client)
            settings[f"server.{other}"] = server_line.format_server_line(server)
        if (text := "\n".join(settings.values()) + "\n") != old_text:
            replace_file(path, text.encode("latin-1", "backslashreplace"))

    def check_settings(self) -> None:
        """Raise `UsageError` if ``settings`` are invalid, or conflict with those that the ensemble relies on."""
        members = [
            f"server.{sid}=a:1:2:{'observer' if sid > self.servers else 'participant'}" for sid in self.sids
        ]
        text = "\n".join(["dataDir=.", "clientPort=1", *members, *self.settings])
        lines = {key: replace(line, location="zoo.cfg") for key, line in parse_properties(text, "").items()}
        for key in parse_properties("\n".join(self.settings), ""):
            if key in PER_SERVER_KEYS or key.startswith("server."):
                raise lines[key].make_error("cannot be overridden, because it is generated for each server")
        configuration = parse_configuration(Path("zoo.cfg"), lines)
        for key in ("initLimit", "syncLimit"):
            configuration.settings.get_int(key, 1, minimum=1)
        if not configuration.clients.command_whitelist & {"srvr", "*"}:
            line = lines["4lw.commands.whitelist"]
            raise line.make_error("must include srvr, which zabcheck uses to read each server's role")
        if configuration.clients.host not in (HOST, server_line.ANY_HOST):
            line = lines["clientPortAddress"]
            raise line.make_error(
                f"must be {HOST}, or {server_line.ANY_HOST} to accept clients from other machines"
            )

    def refuse_security_settings(self) -> None:
        """Raise `ServerError` if ``settings`` or an existing server's files require authentication or TLS."""
        overrides = parse_properties("\n".join(self.settings), "settings")
        for path in (self.home(sid) / "zoo.cfg" for sid in self.sids):
            existing = {}
            with suppress(UsageError):  # a new server, or one that will report the error itself
                existing = load_properties(path)
            refuse_security_settings(path, existing | overrides)

    def _read_addresses(self) -> tuple[dict[int, PeerAddress], dict[int, PeerAddress]]:
        """Read from the configurations each server's real address, and the address that its peers use to reach it."""
        views = {sid: ensemble.endpoints for sid, ensemble in read_server_configs(self.folder).items()}
        others = {
            sid: address
            for viewer, endpoints in views.items()
            for sid, address in endpoints.items()
            if sid != viewer
        }
        return {sid: endpoints[sid] for sid, endpoints in views.items() if sid in endpoints}, others

    def _allocate_addresses(self) -> tuple[dict[int, PeerAddress], dict[int, PeerAddress]]:
        """Choose free ports for each server's real address and its proxy address, which are equal without a proxy."""
        ports = free_ports(4 * len(self.sids), besides=[self.port(sid) for sid in self.sids])
        own = {sid: PeerAddress(HOST, ports.pop(), ports.pop()) for sid in self.sids}
        return own, own if self.direct or self.changes else {
            sid: PeerAddress(HOST, ports.pop(), ports.pop()) for sid in self.sids
        }

    def port(self, sid: int) -> int:
        """Return the client port of server ``sid``."""
        return self.client_port + sid - 1

    def ports(self) -> set[int]:
        """Return all client, quorum and election ports of the servers and the proxy."""
        addresses = (address for by_sid in self._read_addresses() for address in by_sid.values())
        return {
            *map(self.port, self.sids),
            *(port for address in addresses for port in (address.quorum_port, address.election_port)),
        }

    def get_own_address(self, sid: int) -> PeerAddress:
        """Return the address on which server ``sid`` listens; raise `ServerError` if it never had one."""
        path = self.home(sid) / "zoo.cfg"
        own = zoo_cfg.read_ensemble(path).find_server(sid) or find_former_server(path, sid)
        if own is None:
            raise ServerError(f"server {sid} is not a member of the ensemble in its own configuration")
        return own.addresses[0]

    def require_ports(self, sid: int) -> None:
        """Raise `ServerError` if server ``sid`` has no address or one of its ports is in use."""
        own = self.get_own_address(sid)
        for port in (self.port(sid), own.quorum_port, own.election_port):
            if not _is_port_free(port):
                raise ServerError(f"{HOST}:{port} is in use by another process")

    def has_quorum(self, without: Collection[int]) -> bool:
        """Return whether the servers other than those in ``without`` contain a quorum."""
        remaining = set(self.sids) - set(without)
        return any(
            ensemble.quorums.contains_quorum(remaining)
            for ensemble in read_server_configs(self.folder).values()
        )

    def routes(self) -> list[ProxyRoute]:
        """Return the proxy route to each server according to the configurations; empty if there is no proxy."""
        own, proxied = self._read_addresses()
        return [
            ProxyRoute(sid, address, proxied[sid])
            for sid, address in own.items()
            if proxied.get(sid, address) != address
        ]


def read_server_configs(folder: Path) -> dict[int, EnsembleConfig]:
    """Return the ensemble that each server's ``zoo.cfg`` defines, by server id.

    Unreadable files are skipped, unless none can be read.
    """
    configs: dict[int, EnsembleConfig] = {}
    failure: UsageError | None = None
    try:
        paths = sorted(folder.glob("s*/zoo.cfg"))
    except OSError as error:
        raise UsageError(f"cannot use {folder}: {error.strerror}") from error
    for path in paths:
        if (name := path.parent.name[1:]).isdecimal():
            try:
                configs[int(name)] = zoo_cfg.read_ensemble(path)
            except UsageError as error:
                failure = failure or error
    if failure and not configs:
        raise failure
    return configs


def index_lines_by_key(*lines: str) -> dict[str, str]:
    """Return configuration lines by key. The last line with a given key wins."""
    return {line.partition("=")[0].strip(): line for line in lines}


def free_ports(count: int, besides: Collection[int] = ()) -> list[int]:
    """Return ``count`` consecutive ports that are currently free and not in ``besides``.

    The default range lies below the kernel's ephemeral ports, one of which an outgoing connection could take while
    its server is down. ``ZABCHECK_PORTS`` overrides the range.
    """
    allowed = _read_port_range()
    starts = range(allowed.start, allowed.stop - count + 1, count)
    for first in random.sample(starts, len(starts)):
        ports = range(first, first + count)
        if not any(port in besides for port in ports) and all(map(_is_port_free, ports)):
            return list(ports)
    raise UsageError(
        f"cannot find {count} consecutive free ports from {allowed[0]} to {allowed[-1]}",
        hint=f"set {PORTS_VARIABLE} to a range with more free ports, such as 12000-16999",
    )


def _read_port_range() -> range:
    """Return the range set by ``ZABCHECK_PORTS``, or the default range."""
    text = os.environ.get(PORTS_VARIABLE)
    if not text:
        return range(*DEFAULT_PORT_RANGE)
    bounds = re.fullmatch(r"([0-9]{1,5})-([0-9]{1,5})", text)
    if not bounds or not 0 < int(bounds[1]) <= int(bounds[2]) < 2**16:
        raise UsageError(f"{PORTS_VARIABLE}: expected a port range such as 12000-16999, got {text!r}")
    return range(int(bounds[1]), int(bounds[2]) + 1)


def _is_port_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as servers do, to ignore TIME_WAIT
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True
