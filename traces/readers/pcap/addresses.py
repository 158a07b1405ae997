"""The addresses of servers, from configurations and from what the servers tell each other.

The servers' notifications carry their configuration, and who opens an election connection says its sid. So a capture
that contains an election names its servers itself. What is told twice and differently is not used.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config.java_properties import parse
from zabcheck.formats.config.quorum_groups import numbered
from zabcheck.formats.config.server_line import server
from zabcheck.traces.readers.pcap.segments import normal

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.readers.pcap.segments import Endpoint

OWN = ("127.0.0.1", "::1")
"""Addresses of the machine itself, on which all servers of an ensemble may be."""
MOST_ADDRESSES = 4096
"""Addresses that are learned at most."""


@dataclass
class _Names:
    """Sids by address; ``None`` for an address of several servers."""

    exact: dict[Endpoint, int | None] = field(default_factory=dict)
    hosts: dict[str, int | None] = field(default_factory=dict)

    def add(self, host: str, port: int | None, sid: int) -> None:
        if len(self.hosts) < MOST_ADDRESSES and len(self.exact) < MOST_ADDRESSES:
            if port is not None:
                self.exact[host, port] = sid if self.exact.get((host, port), sid) == sid else None
            self.hosts[host] = sid if self.hosts.get(host, sid) == sid else None


class Addresses:
    """The known addresses. ``given`` has addresses with ports, or hosts alone."""

    def __init__(self, given: Mapping[Endpoint | str, int]) -> None:
        self._given, self._configured, self._seen = _Names(), _Names(), _Names()
        self._named = _Names()
        self._texts: set[str] = set()
        for address, sid in given.items():
            host, port = (address, None) if isinstance(address, str) else address
            self._given.add(normal(host), port, sid)

    def sid(self, endpoint: Endpoint) -> int | None:
        """The server at an address, also if the port is not one it listens on."""
        known = (self._given, self._configured, self._seen)
        by_port = [names.exact[endpoint] for names in known if endpoint in names.exact]
        by_host = [names.hosts[endpoint[0]] for names in known if endpoint[0] in names.hosts]
        by_name = self._named.exact.get(("", endpoint[1])) if endpoint[0] in OWN else None
        return next(iter(by_port + by_host), by_name)

    def learn_configuration(self, text: str) -> None:
        """Take the addresses from lines ``server.N=host:port:port``; of a host with a name, the ports alone."""
        if text in self._texts or len(self._texts) > 64:
            return
        self._texts.add(text)
        with suppress(UsageError):
            for sid, line in numbered(parse(text, "a message"), "server.").items():
                for at in server(line, sid).addresses:
                    for port in (at.quorum_port, at.election_port):
                        if _is_address(at.host):
                            self._configured.add(normal(at.host), port, sid)
                        else:
                            self._named.add("", port, sid)

    def learn_sender(self, host: str, sid: int) -> None:
        """A server speaks from this host. On an address of the machine itself, others may too."""
        if host not in OWN:
            self._seen.add(host, None, sid)


def _is_address(host: str) -> bool:
    try:
        ip_address(host.strip("[]"))
    except ValueError:
        return False
    return True
