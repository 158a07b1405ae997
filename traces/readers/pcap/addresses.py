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
from zabcheck.formats.config.java_properties import parse_properties
from zabcheck.formats.config.quorum_groups import index_by_number
from zabcheck.formats.config.server_line import parse_server_line
from zabcheck.traces.readers.pcap.segments import normalize_host

if TYPE_CHECKING:
    from collections.abc import Mapping

    from zabcheck.traces.readers.pcap.segments import Endpoint

LOOPBACK_ADDRESSES = ("127.0.0.1", "::1")
"""Addresses of the machine itself, on which all servers of an ensemble may be."""
MAX_ADDRESSES = 4096
"""Addresses that are learned at most."""


@dataclass
class _SidIndex:
    """Sids by address; ``None`` for an address of several servers."""

    by_endpoint: dict[Endpoint, int | None] = field(default_factory=dict)
    by_host: dict[str, int | None] = field(default_factory=dict)

    def add(self, host: str, port: int | None, sid: int) -> None:
        if len(self.by_host) < MAX_ADDRESSES and len(self.by_endpoint) < MAX_ADDRESSES:
            if port is not None:
                self.by_endpoint[host, port] = sid if self.by_endpoint.get((host, port), sid) == sid else None
            self.by_host[host] = sid if self.by_host.get(host, sid) == sid else None


class SidResolver:
    """The known addresses. ``given`` has addresses with ports, or hosts alone."""

    def __init__(self, given: Mapping[Endpoint | str, int]) -> None:
        self._given, self._from_configs, self._from_handshakes = _SidIndex(), _SidIndex(), _SidIndex()
        self._by_port = _SidIndex()
        self._parsed_configs: set[str] = set()
        for address, sid in given.items():
            host, port = (address, None) if isinstance(address, str) else address
            self._given.add(normalize_host(host), port, sid)

    def resolve(self, endpoint: Endpoint) -> int | None:
        """The server at an address, also if the port is not one it listens on."""
        known = (self._given, self._from_configs, self._from_handshakes)
        by_port = [names.by_endpoint[endpoint] for names in known if endpoint in names.by_endpoint]
        by_host = [names.by_host[endpoint[0]] for names in known if endpoint[0] in names.by_host]
        by_name = (
            self._by_port.by_endpoint.get(("", endpoint[1])) if endpoint[0] in LOOPBACK_ADDRESSES else None
        )
        return next(iter(by_port + by_host), by_name)

    def add_configuration(self, text: str) -> None:
        """Take the addresses from lines ``server.N=host:port:port``; of a host with a name, the ports alone."""
        if text in self._parsed_configs or len(self._parsed_configs) > 64:
            return
        self._parsed_configs.add(text)
        with suppress(UsageError):
            for sid, line in index_by_number(parse_properties(text, "a message"), "server.").items():
                for at in parse_server_line(line, sid).addresses:
                    for port in (at.quorum_port, at.election_port):
                        if _is_ip_address(at.host):
                            self._from_configs.add(normalize_host(at.host), port, sid)
                        else:
                            self._by_port.add("", port, sid)

    def add_sender(self, host: str, sid: int) -> None:
        """A server speaks from this host. On an address of the machine itself, others may too."""
        if host not in LOOPBACK_ADDRESSES:
            self._from_handshakes.add(host, None, sid)


def _is_ip_address(host: str) -> bool:
    try:
        ip_address(host.strip("[]"))
    except ValueError:
        return False
    return True
