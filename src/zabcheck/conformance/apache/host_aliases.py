"""Routes traffic through the proxies when all servers must share one configuration.

Normally each server has its own zoo.cfg, which lists proxy ports for its peers. ``reconfig`` would replace those with
one common list. Here the configuration uses host names instead, and each server has its own hosts file
(``jdk.net.hosts.file``) that maps its own name to its listening address and every other name to the proxies.
"""

import socket
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.ensemble import EnsembleConfig, PeerAddress, QuorumServer
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.errors import ServerError
from zabcheck.implementation.local.layout import HOST, EnsembleLayout
from zabcheck.implementation.local.proxy import ProxyRoute

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration

PROXY_HOST = "127.0.0.2"


def require_proxy_host() -> None:
    """Raise `ServerError` unless `PROXY_HOST` is a local address. By default, macOS has only 127.0.0.1."""
    with socket.socket() as probe:
        try:
            probe.bind((PROXY_HOST, 0))
        except OSError as error:
            raise ServerError(
                f"reconfiguration on Apache ZooKeeper needs the address {PROXY_HOST}: {error.strerror}",
                hint=f"on macOS, add it with `sudo ifconfig lo0 alias {PROXY_HOST}`",
            ) from error


@dataclass(frozen=True)
class AliasedLayout(EnsembleLayout):
    """Layout of a reconfigurable ensemble whose servers address each other by the aliases ``s1``, ``s2``, ...."""

    @cached_property
    def _listen_addresses(self) -> dict[int, PeerAddress]:
        return self._read_addresses()[0]

    def get_own_address(self, sid: int) -> PeerAddress:
        """Return the server's original address, even after its removal: the server must decide whether it can start."""
        return self._listen_addresses[sid]

    def routes(self) -> list[ProxyRoute]:
        """Return one proxy route per server, using the server's own ports on `PROXY_HOST`."""
        return [
            ProxyRoute(sid, address, replace(address, host=PROXY_HOST))
            for sid, address in self._listen_addresses.items()
        ]

    def write_hosts_file(self, sid: int) -> list[str]:
        """Write a server's hosts file and return the JVM options that select it."""
        path = self.home(sid) / "conf" / "hosts"
        lines = (f"{HOST if other == sid else PROXY_HOST} s{other}\n" for other in self.sids)
        path.write_text(f"{HOST} localhost\n{''.join(lines)}", encoding="ascii")
        return [f"-Djdk.net.hosts.file={path.resolve()}"]

    def add_addresses(self, configuration: Configuration) -> Configuration:
        """Return a model configuration with the ``server.N`` address lines of this ensemble filled in."""

        def list_servers(sids: frozenset[int]) -> tuple[QuorumServer, ...]:
            return tuple(
                QuorumServer(
                    sid,
                    (replace(self._listen_addresses[sid], host=f"s{sid}"),),
                    sid in configuration.observers,
                    (HOST, self.port(sid)),
                )
                for sid in sids
            )

        voters, observers = list_servers(configuration.voters), list_servers(configuration.observers)
        return to_model_configuration(
            EnsembleConfig((), voters, observers, configuration.quorums, pack_zxid(configuration.version))
        )

    def write_configuration(self, sid: int, configuration: Configuration) -> None:
        """Write the configuration files that a server reads at its next start."""
        for path, text in dynamic_files.render_committed_files(
            self.home(sid) / "zoo.cfg", self.add_addresses(configuration)
        ).items():
            path.write_text(text, encoding="latin-1")
