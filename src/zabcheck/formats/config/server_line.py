"""The value of ``server.N``: addresses, ports and role of a server.

``host:port:port[:participant|observer]``, several of them with ``|`` between, then ``;[host:]port`` for clients and
once more for encrypted ones. Split and refused as ``QuorumPeer.QuorumServer`` does it, where ``;`` and ``:`` at the
end mean nothing.
"""

from __future__ import annotations

from contextlib import suppress
from ipaddress import IPv6Address
from typing import TYPE_CHECKING

from zabcheck.formats.config.ensemble import PeerAddress, QuorumServer
from zabcheck.formats.java_compat import split

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

ANY_HOST = "0.0.0.0"  # noqa: S104 - the name that ZooKeeper shows where a line has a port alone
SERVER_SYNTAX = "host:port:port[:participant|observer][;[host:]port]"


def parse_server_line(line: JavaProperty, sid: int) -> QuorumServer:
    """The server that a line describes."""
    addresses, *clients = split(line.value, ";") or [""]
    for_clients = [
        _parse_client_address(line, client) for client in (clients if len(clients) == 2 else clients[:1])
    ]
    found = []
    roles: set[str] = set()
    for text in split(addresses, "|") or [""]:
        parts = _split_address(line, text)
        if len(parts) not in (3, 4):
            raise line.make_error(f"{line.value!r} has not the form {SERVER_SYNTAX}")
        address = PeerAddress(parts[0], _parse_port(line, parts[1]), _parse_port(line, parts[2]))
        if address.quorum_port == address.election_port:
            raise line.make_error(f"the two ports must differ, but both are {address.quorum_port}")
        found.append(address)
        roles.update(_parse_peer_type(line, part) for part in parts[3:])
    if len(roles) > 1:
        raise line.make_error("its addresses have different roles; give all of them the same")
    return QuorumServer(
        sid, tuple(found), is_observer=roles == {"observer"}, client=next(iter(for_clients), None)
    )


def format_server_line(server: QuorumServer) -> str:
    """The line of a server (``QuorumServer.toString``)."""
    addresses = sorted(server.addresses, key=lambda at: _format_host(at.host).strip("[]"))
    texts = (f"{_format_host(at.host)}:{at.quorum_port}:{at.election_port}" for at in addresses)
    line = f"server.{server.sid}={'|'.join(texts)}:{'observer' if server.is_observer else 'participant'}"
    if server.client is None:
        return line
    host, port = server.client
    return f"{line};{_format_host(host or ANY_HOST)}:{port}"


def _format_host(host: str) -> str:
    """A host as Java shows it: every part of an IPv6 address, in brackets."""
    if ":" not in host:
        return host
    with suppress(ValueError):
        host = ":".join(f"{int(part, 16):x}" for part in IPv6Address(host).exploded.split(":"))
    return f"[{host}]"


def _parse_peer_type(line: JavaProperty, text: str) -> str:
    role = text.strip().lower()
    if role not in ("observer", "participant"):
        raise line.make_error(f"unknown peer type {text!r}; it is participant or observer")
    return role


def _parse_client_address(line: JavaProperty, text: str) -> tuple[str, int] | None:
    """The address for clients; an empty text is none."""
    if not text:
        return None
    *host, port = _split_address(line, text)
    if len(host) > 1:
        raise line.make_error(f"{text!r} is no address for clients; that is port or host:port")
    return "".join(host), _parse_port(line, port)


def _parse_port(line: JavaProperty, text: str) -> int:
    port = line.parse_int(text, bits=32)
    if not 0 <= port <= 65535:
        raise line.make_error(f"there is no port {port}; it is between 0 and 65535")
    return port


def _split_address(line: JavaProperty, text: str) -> list[str]:
    """The parts between colons; an IPv6 address in brackets is one of them."""
    if not text.startswith("["):
        return split(text, ":")
    host, bracket, rest = text[1:].partition("]")
    if not bracket or len(rest) == 1:
        raise line.make_error(f"{text!r} begins with '[' but does not go on with ]:port")
    return [host, *split(rest[1:], ":")] if rest else [host]
