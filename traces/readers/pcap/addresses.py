"""Maps network addresses to server ids, using the configuration and the captured traffic.

Notifications carry the sender's configuration, and an election handshake carries its sid, so a capture that
contains an election identifies its own servers. An address that maps to several servers is not used.
"""

from collections.abc import Mapping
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
    from zabcheck.traces.readers.pcap.segments import Endpoint

# All servers of an ensemble may share these.
LOOPBACK_ADDRESSES = ("127.0.0.1", "::1")
# Bounds the memory used by each index.
MAX_ADDRESSES = 4096


@dataclass
class _SidIndex:
    """Server ids by endpoint and by host. An address shared by several servers maps to ``None``."""

    by_endpoint: dict[Endpoint, int | None] = field(default_factory=dict)
    by_host: dict[str, int | None] = field(default_factory=dict)

    def add(self, host: str, port: int | None, sid: int) -> None:
        """Record an address of server ``sid``, or mark the address as ambiguous if another server has it."""
        if len(self.by_host) < MAX_ADDRESSES and len(self.by_endpoint) < MAX_ADDRESSES:
            if port is not None:
                self.by_endpoint[host, port] = sid if self.by_endpoint.get((host, port), sid) == sid else None
            self.by_host[host] = sid if self.by_host.get(host, sid) == sid else None


class SidResolver:
    """Resolves endpoints to server ids. ``given`` maps endpoints or bare hosts to ids and takes precedence."""

    def __init__(self, given: Mapping[Endpoint | str, int]) -> None:
        self._given, self._from_configs, self._from_handshakes = _SidIndex(), _SidIndex(), _SidIndex()
        # Ports of servers that are configured by host name, which are used to resolve loopback endpoints.
        self._by_port = _SidIndex()
        self._parsed_configs: set[str] = set()
        for address, sid in given.items():
            host, port = (address, None) if isinstance(address, str) else address
            self._given.add(normalize_host(host), port, sid)

    def resolve(self, endpoint: Endpoint) -> int | None:
        """Return the server at an endpoint: by exact match, else by host, else (on loopback) by port."""
        indexes = (self._given, self._from_configs, self._from_handshakes)
        exact_matches = [index.by_endpoint[endpoint] for index in indexes if endpoint in index.by_endpoint]
        host_matches = [index.by_host[endpoint[0]] for index in indexes if endpoint[0] in index.by_host]
        port_match = (
            self._by_port.by_endpoint.get(("", endpoint[1])) if endpoint[0] in LOOPBACK_ADDRESSES else None
        )
        return next(iter(exact_matches + host_matches), port_match)

    def add_configuration(self, text: str) -> None:
        """Add the addresses in ``server.N=host:port:port`` lines. For host names, only the ports are used."""
        if text in self._parsed_configs or len(self._parsed_configs) > 64:
            return
        self._parsed_configs.add(text)
        with suppress(UsageError):
            for sid, line in index_by_number(parse_properties(text, "a message"), "server.").items():
                for address in parse_server_line(line, sid).addresses:
                    for port in (address.quorum_port, address.election_port):
                        if _is_ip_address(address.host):
                            self._from_configs.add(normalize_host(address.host), port, sid)
                        else:
                            self._by_port.add("", port, sid)

    def add_sender(self, host: str, sid: int) -> None:
        """Record that server ``sid`` sends from ``host``, unless that is a loopback address."""
        if host not in LOOPBACK_ADDRESSES:
            self._from_handshakes.add(host, None, sid)


def _is_ip_address(host: str) -> bool:
    try:
        ip_address(host.strip("[]"))
    except ValueError:
        return False
    return True
