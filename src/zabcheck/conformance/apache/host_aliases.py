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
from zabcheck.formats.config.config_string import configuration_of
from zabcheck.formats.config.ensemble import Address, Ensemble, QuorumServer
from zabcheck.formats.zxids import number
from zabcheck.implementation.local.layout import HOST, EnsembleLayout
from zabcheck.implementation.local.proxy import Route

if TYPE_CHECKING:
    from zabcheck.model.configuration import Configuration

RELAYS = "127.0.0.2"


@dataclass(frozen=True)
class NamedLayout(EnsembleLayout):
    """The layout of an ensemble that changes; `configure` says who is in it."""

    @cached_property
    def _own(self) -> dict[int, Address]:
        return self._addresses()[0]

    def routes(self) -> list[Route]:
        """The ways between servers."""
        return [Route(sid, at, replace(at, host=RELAYS)) for sid, at in self._own.items()]

    def options_of_java(self, sid: int) -> list[str]:
        """The option that gives a server its file of hosts, which is written for it."""
        path = self.home(sid) / "conf" / "hosts"
        lines = (f"{HOST if other == sid else RELAYS} s{other}\n" for other in self.sids)
        path.write_text(f"{HOST} localhost\n{''.join(lines)}", encoding="ascii")
        return [f"-Djdk.net.hosts.file={path.resolve()}"]

    def with_lines(self, configuration: Configuration) -> Configuration:
        """A configuration of the model, with the addresses of these servers."""

        def servers(sids: frozenset[int]) -> tuple[QuorumServer, ...]:
            return tuple(
                QuorumServer(
                    sid,
                    (replace(self._own[sid], host=f"s{sid}"),),
                    sid in configuration.observers,
                    (HOST, self.port(sid)),
                )
                for sid in sids
            )

        voters, observers = servers(configuration.voters), servers(configuration.observers)
        return configuration_of(
            Ensemble((), voters, observers, configuration.quorums, number(configuration.version))
        )

    def configure(self, sid: int, configuration: Configuration) -> None:
        """Write the configuration with which a server starts next."""
        for path, text in dynamic_files.committing(
            self.home(sid) / "zoo.cfg", self.with_lines(configuration)
        ).items():
            path.write_text(text, encoding="latin-1")
