"""Parses and formats ``server.N`` lines, accepting the same input as ``QuorumPeer.QuorumServer``.

The value is one or more ``host:port:port[:participant|observer]`` separated by ``|``, optionally followed by
``;[host:]port`` for clients and another for TLS clients. Trailing ``;`` and ``:`` are ignored.
"""

from contextlib import suppress
from ipaddress import IPv6Address
from typing import TYPE_CHECKING

from zabcheck.formats.config.ensemble import PeerAddress, QuorumServer
from zabcheck.formats.java_compat import split

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

ANY_HOST = "0.0.0.0"  # noqa: S104 - ZooKeeper's host for a client address with only a port
SERVER_SYNTAX = "host:port:port[:participant|observer][;[host:]port]"


def parse_server_line(line: JavaProperty, sid: int) -> QuorumServer:
    """Parse the value of a ``server.N`` line; raise `UsageError` if ZooKeeper would reject it."""
    peer_part, *clients = split(line.value, ";") or [""]
    client_addresses = [
        _parse_client_address(line, client) for client in (clients if len(clients) == 2 else clients[:1])
    ]
    addresses = []
    roles: set[str] = set()
    for text in split(peer_part, "|") or [""]:
        parts = _split_address(line, text)
        if len(parts) not in (3, 4):
            raise line.make_error(f"invalid server address {line.value!r}", hint=f"use {SERVER_SYNTAX}")
        address = PeerAddress(parts[0], _parse_port(line, parts[1]), _parse_port(line, parts[2]))
        if address.quorum_port == address.election_port:
            raise line.make_error(
                f"the quorum and election ports must differ, but both are {address.quorum_port}"
            )
        addresses.append(address)
        roles.update(_parse_peer_type(line, part) for part in parts[3:])
    if len(roles) > 1:
        raise line.make_error(
            "the addresses have different peer types", hint="use the same type for all of them"
        )
    return QuorumServer(
        sid, tuple(addresses), is_observer=roles == {"observer"}, client=next(iter(client_addresses), None)
    )


def format_server_line(server: QuorumServer) -> str:
    """Return the canonical ``server.N=...`` line (``QuorumServer.toString``)."""
    addresses = sorted(server.addresses, key=lambda address: _format_host(address.host).strip("[]"))
    texts = (
        f"{_format_host(address.host)}:{address.quorum_port}:{address.election_port}" for address in addresses
    )
    line = f"server.{server.sid}={'|'.join(texts)}:{'observer' if server.is_observer else 'participant'}"
    if server.client is None:
        return line
    host, port = server.client
    return f"{line};{_format_host(host or ANY_HOST)}:{port}"


def _format_host(host: str) -> str:
    """Format a host as Java does: an IPv6 address is bracketed and has all eight groups."""
    if ":" not in host:
        return host
    with suppress(ValueError):
        host = ":".join(f"{int(part, 16):x}" for part in IPv6Address(host).exploded.split(":"))
    return f"[{host}]"


def _parse_peer_type(line: JavaProperty, text: str) -> str:
    role = text.strip().lower()
    if role not in ("observer", "participant"):
        raise line.make_error(f"unknown peer type {text!r}", hint="use participant or observer")
    return role


def _parse_client_address(line: JavaProperty, text: str) -> tuple[str, int] | None:
    """Parse ``[host:]port``; return ``None`` for an empty string."""
    if not text:
        return None
    *host, port = _split_address(line, text) or [""]
    if len(host) > 1:
        raise line.make_error(f"invalid client address {text!r}", hint="use PORT or HOST:PORT")
    return "".join(host), _parse_port(line, port)


def _parse_port(line: JavaProperty, text: str) -> int:
    port = line.parse_int(text, bits=32)
    if not 0 <= port <= 65535:
        raise line.make_error(f"port {port} is out of range (0 to 65535)")
    return port


def _split_address(line: JavaProperty, text: str) -> list[str]:
    """Split ``text`` at colons, treating a leading bracketed IPv6 address as one part."""
    if not text.startswith("["):
        return split(text, ":")
    host, bracket, rest = text[1:].partition("]")
    if not bracket or len(rest) == 1:
        raise line.make_error(f"invalid IPv6 address {text!r}", hint="use [ADDRESS]:PORT")
    return [host, *split(rest[1:], ":")] if rest else [host]
