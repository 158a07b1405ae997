"""Refuses a ``zoo.cfg`` that asks for authentication or TLS, which the reference server does not implement.

The check follows the author's intent, so it also refuses spellings that ZooKeeper ignores: a ``zookeeper.`` prefix, a
key in the wrong case, or ``yes`` for ``true``. Settings that only grant access (``superUser``, ``skipACL``) or that
configure a disabled feature (``ssl.keyStore.location``) weaken nothing when they are ignored.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from zabcheck.checker import UsageError
from zabcheck.formats.config.dynamic_files import get_next_config_path
from zabcheck.formats.config.java_properties import load_properties
from zabcheck.formats.config.zoo_cfg import parse_ensemble
from zabcheck.implementation.errors import ServerError

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

_DISABLED = ("false", "no", "off", "0", "")
_PROVIDER_PACKAGE = "org.apache.zookeeper.server.auth."
# Each security setting, with the values that the server can honor. Keys and values are compared in lower case.
HARMLESS_VALUES: dict[str, tuple[str, ...]] = {
    # Client authentication
    "enforce.auth.enabled": _DISABLED,
    "sessionRequireClientSASLAuth": _DISABLED,
    "requireClientAuthScheme": ("",),  # widely used, although no release reads it
    "java.security.auth.login.config": ("",),
    "ensembleAuthName": ("",),
    "authProvider": tuple(f"{_PROVIDER_PACKAGE}{name}authenticationprovider" for name in ("ip", "digest")),
    "DigestAuthenticationProvider.enabled": ("true",),
    "DigestAuthenticationProvider.digestAlg": ("sha", "sha1", "sha-1"),
    # Client TLS
    "secureClientPort": (),
    "secureClientPortAddress": (),
    "client.portUnification": _DISABLED,
    # Quorum authentication and TLS
    "quorum.auth.enableSasl": _DISABLED,
    "quorum.auth.learnerRequireSasl": _DISABLED,
    "quorum.auth.serverRequireSasl": _DISABLED,
    "sslQuorum": _DISABLED,
    "portUnification": _DISABLED,
}
_HARMLESS_BY_LOWER_KEY = {key.lower(): values for key, values in HARMLESS_VALUES.items()}
# A UTF-8 byte order mark read as Latin-1, white space, and the prefixes of a Java system property.
_KEY_PREFIX = re.compile(r"^(?:ï»¿)?[\0- ]*(?:-d)?(?:zookeeper\.)*")


def asks_for_security(line: JavaProperty) -> bool:
    """Return whether ignoring ``line`` would leave the server less protected than its author expects."""
    key = _KEY_PREFIX.sub("", line.key.lower()).strip()
    if key.startswith("server."):
        return has_secure_client_port(line.value)
    harmless = _HARMLESS_BY_LOWER_KEY.get("authprovider" if key.startswith("authprovider.") else key)
    return harmless is not None and line.trimmed.lower() not in harmless


def has_secure_client_port(server_line: str) -> bool:
    """Return whether a ``server.N`` line has a second client address, which is the TLS port."""
    return any(part.strip() for part in server_line.split(";")[2:])


def find_security_settings(path: Path, properties: dict[str, JavaProperty]) -> list[JavaProperty]:
    """Return the security settings among the ``properties`` of the file at ``path``, and in its dynamic files."""
    lines = (*properties.values(), *_read_dynamic_lines(path, properties))
    return list(filter(asks_for_security, lines))


def _read_dynamic_lines(path: Path, properties: dict[str, JavaProperty]) -> Iterator[JavaProperty]:
    """Yield the lines of the committed and the proposed configuration. The server reports an invalid file itself."""
    if "dynamicConfigFile" in properties:
        with suppress(UsageError):
            yield from load_properties(Path(parse_ensemble(path, properties).files[-1])).values()
        with suppress(UsageError):
            yield from load_properties(get_next_config_path(path)).values()


def refuse_security_settings(path: Path, properties: dict[str, JavaProperty]) -> None:
    """Raise `ServerError` if `find_security_settings` finds any."""
    if lines := find_security_settings(path, properties):
        raise ServerError(
            f"{lines[0].location}: refusing to start, because the reference server does not implement "
            f"the authentication or TLS required by {format_keys(lines)}",
            hint="remove these settings, or pass --insecure to serve unauthenticated plaintext connections",
        )


def format_keys(lines: list[JavaProperty]) -> str:
    """Join the distinct keys of ``lines``. Values are omitted, because they can be secrets."""
    return ", ".join(dict.fromkeys(line.key for line in lines))
