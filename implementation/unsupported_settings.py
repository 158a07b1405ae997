"""Detects ``zoo.cfg`` settings that the reference server ignores, so that the user can be warned."""

from collections.abc import Iterable
from typing import TYPE_CHECKING

from zabcheck.formats.config.zoo_cfg import MEMBERSHIP_PREFIXES

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

SUPPORTED_KEYS = frozenset(
    {
        "4lw.commands.whitelist",
        "DigestAuthenticationProvider.superDigest",
        "autopurge.purgeInterval",
        "autopurge.snapRetainCount",
        "clientPort",
        "clientPortAddress",
        "clientPortListenBacklog",
        "dataDir",
        "dataLogDir",
        "dynamicConfigFile",
        "initLimit",
        "jute.maxbuffer",
        "maxClientCnxns",
        "maxSessionTimeout",
        "minSessionTimeout",
        "preAllocSize",
        "reconfigEnabled",
        "snapCount",
        "snapshotSizeFactor",
        "standaloneEnabled",
        "syncLimit",
        "tickTime",
    }
)
# Settings that are not fully implemented, each with the value that matches the reference server's behavior.
FIXED_VALUES = {
    "admin.enableServer": "false",
    "electionAlg": "3",
    "extendedTypesEnabled": "false",
    "forceSync": "yes",
    "localSessionsEnabled": "false",
    "localSessionsUpgradingEnabled": "false",
    "multiAddress.enabled": "false",
    "portUnification": "false",
    "quorum.auth.enableSasl": "false",
    "quorum.auth.learnerRequireSasl": "false",
    "quorum.auth.serverRequireSasl": "false",
    "quorumListenOnAllIPs": "false",
    "readonlymode.enabled": "false",
    "skipACL": "no",
    "sslQuorum": "false",
    "syncEnabled": "true",
}
# Settings that duplicate the server.N lines or have no effect on a server.
REDUNDANT_KEYS = ("peerType", "version")


def find_unsupported_settings(properties: Iterable[JavaProperty]) -> list[JavaProperty]:
    """Return the properties that ask for behavior which the reference server does not implement."""
    return [
        line
        for line in properties
        if line.key not in SUPPORTED_KEYS
        and line.key not in REDUNDANT_KEYS
        and not line.key.startswith(MEMBERSHIP_PREFIXES)
        and FIXED_VALUES.get(line.key) != line.trimmed.lower()
    ]
