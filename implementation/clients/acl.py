"""Access control lists and client authentication.

Follows ``ZooKeeperServer.checkACL``, ``PrepRequestProcessor.fixupACL`` and the providers of the ``world``, ``ip``
and ``digest`` schemes. Other schemes need additional setup in ZooKeeper and are rejected as unknown.
"""

import re
from base64 import b64encode
from collections.abc import Iterable
from hashlib import sha1
from typing import TYPE_CHECKING

from zabcheck.formats.errors import UnreadableError
from zabcheck.formats.jute import Acl
from zabcheck.formats.keeper_error import ErrorCode, KeeperError
from zabcheck.implementation.clients import ip_scheme

if TYPE_CHECKING:
    from zabcheck.formats.jute import JuteReader
    from zabcheck.implementation.clients.opcodes import Permission

# A client's authenticated (scheme, id) pairs.
Identities = tuple[tuple[str, str], ...]

ANYONE = ("world", "anyone")
# Java's ``:.*``, in which the dot matches no line terminator.
_PASSWORD_HASH = re.compile(":[^\n\r\x85\u2028\u2029]*")


class _NullId(str):
    """The null id of an ACL entry in a request. kazoo sends an empty id as null."""

    __slots__ = ()


def read_requested_acl(reader: JuteReader) -> tuple[Acl, ...]:
    """Read the ACL of a request, marking null ids for `fixup_acl`."""
    count = reader.read_vector_length()
    return tuple(Acl(reader.read_int(), reader.read_string(), _read_id(reader)) for _ in range(count))


def _read_id(reader: JuteReader) -> str:
    data = reader.read_buffer()
    return _NullId() if data is None else data.decode("utf-8", "replace")


def authenticate(scheme: str, secret: bytes | None, super_digest: str = "", address: str = "") -> Identities:
    """Return the identities established by an auth packet, or none on failure (``handleAuthentication``).

    ``super_digest`` is the ``user:hash`` of the superuser, or empty if there is none. The ``ip`` scheme ignores the
    secret, and establishes the client's ``address``.
    """
    if scheme == "ip":
        return (("ip", address),)
    if scheme != "digest" or secret is None:
        return ()
    credentials = secret.decode("utf-8", "replace")  # ZooKeeper hashes the decoded string, not the bytes
    password_hash = b64encode(sha1(credentials.encode(), usedforsecurity=False).digest()).decode()
    digest = f"{credentials.partition(':')[0]}:{password_hash}"
    return (("super", ""), ("digest", digest)) if digest == super_digest else (("digest", digest),)


def is_allowed(acl: Iterable[Acl], permissions: Permission, identities: Identities) -> bool:
    """Return whether ``acl`` grants any of ``permissions`` to ``identities``.

    An empty ACL allows everyone, and the superuser is always allowed.
    """
    entries = tuple(acl)
    if not entries or any(scheme == "super" for scheme, _ in identities):
        return True
    return any(
        entry.permissions & permissions
        and (
            (entry.scheme, entry.identity) == ANYONE
            or any(
                scheme == entry.scheme and _identity_matches(scheme, client_id, entry.identity)
                for scheme, client_id in identities
            )
        )
        for entry in entries
    )


def check_acl(acl: Iterable[Acl], permissions: Permission, identities: Identities) -> None:
    """Raise `KeeperError` (``NO_AUTH``) unless ``acl`` grants any of ``permissions`` to ``identities``."""
    if not is_allowed(acl, permissions, identities):
        raise KeeperError(ErrorCode.NO_AUTH)


def fixup_acl(acl: Iterable[Acl], identities: Identities, *, accepts_ipv6: bool = True) -> tuple[Acl, ...]:
    """Validate a client-supplied ACL, remove duplicates and expand ``auth`` to the client's digest identities.

    Raises `KeeperError` (``INVALID_ACL``) if the ACL is empty or has an invalid entry. A null id of a known scheme
    raises `UnreadableError`, because ZooKeeper reports its ``NullPointerException`` as a marshalling error.
    """
    entries: list[Acl] = []
    for entry in dict.fromkeys(acl):
        if entry.scheme == "auth":
            expanded = [
                Acl(entry.permissions, *identity) for identity in identities if identity[0] == "digest"
            ]
            if not expanded:
                raise KeeperError(ErrorCode.INVALID_ACL)
            entries += expanded
        elif isinstance(entry.identity, _NullId) and entry.scheme in ("world", "digest", "ip"):
            raise UnreadableError("a request", None, "an ACL entry has a null id")
        elif (entry.scheme, entry.identity) == ANYONE or _is_valid_identity(
            entry.scheme, entry.identity, accepts_ipv6=accepts_ipv6
        ):
            entries.append(entry)
        else:
            raise KeeperError(ErrorCode.INVALID_ACL)
    if not entries:
        raise KeeperError(ErrorCode.INVALID_ACL)
    return tuple(entries)


def redact_digests(acl: Iterable[Acl]) -> tuple[Acl, ...]:
    """Return ``acl`` with password hashes replaced by ``x``, as shown to clients without ADMIN permission."""
    return tuple(
        Acl(entry.permissions, entry.scheme, _PASSWORD_HASH.sub(":x", entry.identity))
        if entry.scheme == "digest"
        else entry
        for entry in acl
    )


def _identity_matches(scheme: str, client_id: str, acl_id: str) -> bool:
    """Return whether a client's id matches the id in an ACL entry, which for ``ip`` may be a network."""
    if scheme == "ip":
        return ip_scheme.contains_client(acl_id, client_id)
    return scheme == "digest" and client_id == acl_id


def _is_valid_identity(scheme: str, identity: str, *, accepts_ipv6: bool) -> bool:
    """Return whether ``identity`` is a well-formed id of the ``digest`` or ``ip`` scheme."""
    if scheme == "digest":
        return identity.rstrip(":").count(":") == 1  # String.split drops trailing empty parts
    network = ip_scheme.parse_network(identity) if scheme == "ip" else None
    return network is not None and (accepts_ipv6 or network.width == ip_scheme.IPV4_BITS)
