"""The value of ``server.N``: addresses, ports and role of a server.

``host:port:port[:participant|observer]``, several of them with ``|`` between, then ``;[host:]port`` for clients and
once more for encrypted ones. Split and refused as ``QuorumPeer.QuorumServer`` does it, where ``;`` and ``:`` at the
end mean nothing.
"""

from __future__ import annotations

from contextlib import suppress
from ipaddress import IPv6Address
from typing import TYPE_CHECKING

from zabcheck.formats.config.ensemble import Address, QuorumServer
from zabcheck.formats.java_compat import split

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

ANY_HOST = "0.0.0.0"  # noqa: S104 - the name that ZooKeeper shows where a line has a port alone
FORM = "host:port:port[:participant|observer][;[host:]port]"


def server(line: JavaProperty, sid: int) -> QuorumServer:
    """The server that a line describes."""
    addresses, *clients = split(line.value, ";") or [""]
    for_clients = [_client(line, client) for client in (clients if len(clients) == 2 else clients[:1])]
    found = []
    roles: set[str] = set()
    for text in split(addresses, "|") or [""]:
        parts = _split_host(line, text)
        if len(parts) not in (3, 4):
            raise line.refusal(f"{line.value!r} has not the form {FORM}")
        address = Address(parts[0], _port(line, parts[1]), _port(line, parts[2]))
        if address.quorum_port == address.election_port:
            raise line.refusal(f"the two ports must differ, but both are {address.quorum_port}")
        found.append(address)
        roles.update(_role(line, part) for part in parts[3:])
    if len(roles) > 1:
        raise line.refusal("its addresses have different roles; give all of them the same")
    return QuorumServer(
        sid, tuple(found), is_observer=roles == {"observer"}, client=next(iter(for_clients), None)
    )


def written(server: QuorumServer) -> str:
    """The line of a server (``QuorumServer.toString``)."""
    addresses = sorted(server.addresses, key=lambda at: _java_host(at.host).strip("[]"))
    texts = (f"{_java_host(at.host)}:{at.quorum_port}:{at.election_port}" for at in addresses)
    line = f"server.{server.sid}={'|'.join(texts)}:{'observer' if server.is_observer else 'participant'}"
    if server.client is None:
        return line
    host, port = server.client
    return f"{line};{_java_host(host or ANY_HOST)}:{port}"


def _java_host(host: str) -> str:
    """A host as Java shows it: every part of an IPv6 address, in brackets."""
    if ":" not in host:
        return host
    with suppress(ValueError):
        host = ":".join(f"{int(part, 16):x}" for part in IPv6Address(host).exploded.split(":"))
    return f"[{host}]"


def _role(line: JavaProperty, text: str) -> str:
    role = text.strip().lower()
    if role not in ("observer", "participant"):
        raise line.refusal(f"unknown peer type {text!r}; it is participant or observer")
    return role


def _client(line: JavaProperty, text: str) -> tuple[str, int] | None:
    """The address for clients; an empty text is none."""
    if not text:
        return None
    *host, port = _split_host(line, text)
    if len(host) > 1:
        raise line.refusal(f"{text!r} is no address for clients; that is port or host:port")
    return "".join(host), _port(line, port)


def _port(line: JavaProperty, text: str) -> int:
    port = line.integer(text, bits=32)
    if not 0 <= port <= 65535:
        raise line.refusal(f"there is no port {port}; it is between 0 and 65535")
    return port


def _split_host(line: JavaProperty, text: str) -> list[str]:
    """The parts between colons; an IPv6 address in brackets is one of them."""
    if not text.startswith("["):
        return split(text, ":")
    host, bracket, rest = text[1:].partition("]")
    if not bracket or len(rest) == 1:
        raise line.refusal(f"{text!r} begins with '[' but does not go on with ]:port")
    return [host, *split(rest[1:], ":")] if rest else [host]
