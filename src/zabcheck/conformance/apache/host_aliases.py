"""Servers of Apache ZooKeeper that share one configuration, and yet talk through relays.

Elsewhere each server has a zoo.cfg of its own, with the ports of the relays for all others. ``reconfig`` would put an
end to that. So here the lines have names, and each server has its own file of hosts (``jdk.net.hosts.file``): its own
name is the address at which it listens, any other is that of the relays.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

from zabcheck.formats.config import dynamic_files
from zabcheck.formats.config.config_string import to_model_configuration
from zabcheck.formats.config.ensemble import EnsembleConfig, PeerAddress, QuorumServer
from zabcheck.formats.zxids import pack_zxid
from zabcheck.implementation.local.layout import HOST, EnsembleLayout
from zabcheck.implementation.local.proxy import ProxyRoute

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration

PROXY_HOST = "127.0.0.2"


@dataclass(frozen=True)
class AliasedLayout(EnsembleLayout):
    """The layout of an ensemble that changes; `configure` says who is in it."""

    @cached_property
    def _listen_addresses(self) -> dict[int, PeerAddress]:
        return self._read_addresses()[0]

    def routes(self) -> list[ProxyRoute]:
        """The ways between servers."""
        return [
            ProxyRoute(sid, at, replace(at, host=PROXY_HOST)) for sid, at in self._listen_addresses.items()
        ]

    def write_hosts_file(self, sid: int) -> list[str]:
        """The option that gives a server its file of hosts, which is written for it."""
        path = self.home(sid) / "conf" / "hosts"
        lines = (f"{HOST if other == sid else PROXY_HOST} s{other}\n" for other in self.sids)
        path.write_text(f"{HOST} localhost\n{''.join(lines)}", encoding="ascii")
        return [f"-Djdk.net.hosts.file={path.resolve()}"]

    def add_addresses(self, configuration: Configuration) -> Configuration:
        """A configuration of the model, with the addresses of these servers."""

        def servers(sids: frozenset[int]) -> tuple[QuorumServer, ...]:
            return tuple(
                QuorumServer(
                    sid,
                    (replace(self._listen_addresses[sid], host=f"s{sid}"),),
                    sid in configuration.observers,
                    (HOST, self.port(sid)),
                )
                for sid in sids
            )

        voters, observers = servers(configuration.voters), servers(configuration.observers)
        return to_model_configuration(
            EnsembleConfig((), voters, observers, configuration.quorums, pack_zxid(configuration.version))
        )

    def write_configuration(self, sid: int, configuration: Configuration) -> None:
        """Write the configuration with which a server starts next."""
        for path, text in dynamic_files.render_committed_files(
            self.home(sid) / "zoo.cfg", self.add_addresses(configuration)
        ).items():
            path.write_text(text, encoding="latin-1")
