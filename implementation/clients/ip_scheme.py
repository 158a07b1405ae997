"""The ids of the ``ip`` ACL scheme, parsed as by ``IPAuthenticationProvider``.

Java's integer parser accepts a sign, leading zeros and non-ASCII digits, so `ipaddress` cannot be used for ACLs.
"""

from functools import lru_cache
from ipaddress import IPv6Address
from typing import NamedTuple

from zabcheck.formats.java_compat import parse_int

IPV4_BITS, IPV6_BITS = 32, 128
_IPV6_GROUPS = 8
_MAX_CACHED_LENGTH = 64


class Network(NamedTuple):
    """An address of ``width`` bits, of which the first ``prefix`` are significant."""

    address: int
    width: int
    prefix: int


def parse_network(text: str) -> Network | None:
    """Parse ``ADDRESS[/BITS]``; return ``None`` if it is invalid."""
    return _parse_cached(text) if len(text) <= _MAX_CACHED_LENGTH else _parse_network(text)


def _parse_network(text: str) -> Network | None:
    host, slash, bits = text.partition("/")
    address, width = (_parse_ipv6(host), IPV6_BITS) if ":" in host else (_parse_ipv4(host), IPV4_BITS)
    prefix = parse_int(bits, bits=32) if slash else width
    if address is None or prefix is None or not 0 <= prefix <= width:
        return None
    return Network(address, width, prefix)


_parse_cached = lru_cache(1024)(_parse_network)


def _parse_ipv4(host: str) -> int | None:
    parts = host.split(".", 4)
    octets = [octet for part in parts if (octet := parse_int(part)) is not None and 0 <= octet <= 255]
    return int.from_bytes(octets, "big") if len(octets) == len(parts) == 4 else None


def _parse_ipv6(host: str) -> int | None:
    head, gap, tail = host.partition("::")
    before, after = (half.split(":", _IPV6_GROUPS) if half else [] for half in (head, tail))
    missing = _IPV6_GROUPS - len(before) - len(after)
    if missing < 0 or bool(missing) != bool(gap):
        return None
    address = 0
    for group in (*before, *["0"] * missing, *after):
        if len(group) > 4 or (value := parse_int(group, base=16)) is None:
            return None
        address = address << 16 | value & 0xFFFF
    return address


def contains_client(acl_id: str, client_id: str) -> bool:
    """Return whether the network ``acl_id`` contains the address ``client_id``."""
    network, client = parse_network(acl_id), parse_network(client_id)
    if network is None or client is None or network.width != client.width:
        return False
    return not (network.address ^ client.address) >> (network.width - network.prefix)


def format_client_address(address: str) -> str:
    """Format a socket's remote address as ``InetAddress.getHostAddress`` does, with all groups of an IPv6 address."""
    if ":" not in address:
        return address
    parsed = IPv6Address(address.partition("%")[0])
    return str(parsed.ipv4_mapped or ":".join(f"{int(group, 16):x}" for group in parsed.exploded.split(":")))
