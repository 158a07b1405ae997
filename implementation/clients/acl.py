"""Permissions of nodes, and the schemes by which clients prove who they are.

As ``ZooKeeperServer.checkACL``, ``PrepRequestProcessor.fixupACL`` and the providers of the schemes ``world``,
``ip`` and ``digest`` do it. Others need a set-up of their own and are refused as unknown schemes are.
"""

from __future__ import annotations

from base64 import b64encode
from hashlib import sha1
from ipaddress import ip_address, ip_network
from typing import TYPE_CHECKING

from zabcheck.formats.jute import Acl
from zabcheck.implementation.clients.opcodes import Permission
from zabcheck.implementation.errors import ErrorCode, KeeperError

if TYPE_CHECKING:
    from collections.abc import Iterable

Identities = tuple[tuple[str, str], ...]
"""Schemes and identities of a client."""

ANYONE = ("world", "anyone")
OPEN_ACL_UNSAFE = (Acl(Permission.ALL, *ANYONE),)
"""All permissions for everybody."""

READ_ACL_UNSAFE = (Acl(Permission.READ, *ANYONE),)
"""Permission to read for everybody."""


def authenticate(scheme: str, secret: bytes | None, superuser: str = "") -> Identities:
    """The identities that a client proves; none if the scheme is not known (``DigestAuthenticationProvider``).

    ``superuser`` is the user and hash that may do everything; empty if there is none.
    """
    if scheme != "digest" or secret is None:
        return ()
    user = secret.decode("utf-8", "replace").partition(":")[0]
    digest = f"{user}:{b64encode(sha1(secret, usedforsecurity=False).digest()).decode()}"
    return (("super", ""), ("digest", digest)) if digest == superuser else (("digest", digest),)


def is_allowed(acl: Iterable[Acl], wanted: Permission, identities: Identities) -> bool:
    """True if one of ``identities`` has one of the ``wanted`` permissions, or if there are no entries."""
    entries = tuple(acl)
    if not entries or any(scheme == "super" for scheme, _ in identities):
        return True
    return any(
        entry.permissions & wanted
        and (
            (entry.scheme, entry.identity) == ANYONE
            or any(
                scheme == entry.scheme and _identity_matches(scheme, own, entry.identity)
                for scheme, own in identities
            )
        )
        for entry in entries
    )


def check_acl(acl: Iterable[Acl], wanted: Permission, identities: Identities) -> None:
    """Refuse identities that have none of the ``wanted`` permissions."""
    if not is_allowed(acl, wanted, identities):
        raise KeeperError(ErrorCode.NO_AUTH)


def fixup_acl(acl: Iterable[Acl], identities: Identities) -> tuple[Acl, ...]:
    """The permissions that a client gives to a node: each once, ``auth`` replaced by its own identities."""
    found: list[Acl] = []
    for entry in dict.fromkeys(acl):
        if entry.scheme == "auth":
            own = [Acl(entry.permissions, *identity) for identity in identities if identity[0] == "digest"]
            if not own:
                raise KeeperError(ErrorCode.INVALID_ACL)
            found += own
        elif (entry.scheme, entry.identity) == ANYONE or _is_valid_identity(entry.scheme, entry.identity):
            found.append(entry)
        else:
            raise KeeperError(ErrorCode.INVALID_ACL)
    if not found:
        raise KeeperError(ErrorCode.INVALID_ACL)
    return tuple(found)


def redact_digests(acl: Iterable[Acl]) -> tuple[Acl, ...]:
    """The permissions as readers are shown them: without hashes of passwords."""
    return tuple(
        Acl(entry.permissions, entry.scheme, entry.identity.partition(":")[0] + ":x")
        if entry.scheme == "digest" and ":" in entry.identity
        else entry
        for entry in acl
    )


def _identity_matches(scheme: str, own: str, wanted: str) -> bool:
    if scheme != "ip":
        return own == wanted
    try:
        return ip_address(own) in ip_network(wanted, strict=False)
    except ValueError:
        return False


def _is_valid_identity(scheme: str, identity: str) -> bool:
    if scheme == "digest":
        return identity.count(":") == 1
    if scheme != "ip":
        return False
    try:
        ip_network(identity, strict=False)
    except ValueError:
        return False
    return True
