"""Type checks for the numeric and boolean settings of ``zoo.cfg``.

The keys are those that ``QuorumPeerConfig.parseProperties`` converts. ZooKeeper passes other keys on unchecked, and
so they are not checked here.
"""

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from zabcheck.formats.config.java_properties import JavaProperty

INT_KEYS = frozenset(
    {
        "autopurge.snapRetainCount",
        "clientPort",
        "clientPortListenBacklog",
        "connectToLearnerMasterLimit",
        "electionAlg",
        "initLimit",
        "maxClientCnxns",
        "maxSessionTimeout",
        "minSessionTimeout",
        "multiAddress.reachabilityCheckTimeoutMs",
        "observerMasterPort",
        "quorum.cnxn.threads.size",
        "secureClientPort",
        "syncLimit",
        "tickTime",
    }
)
LONG_KEYS = frozenset(
    {"jvm.pause.info-threshold.ms", "jvm.pause.sleep.time.ms", "jvm.pause.warn-threshold.ms"}
)
BOOLEAN_KEYS = frozenset(
    {
        "jvm.pause.monitor",
        "localSessionsEnabled",
        "localSessionsUpgradingEnabled",
        "multiAddress.enabled",
        "multiAddress.reachabilityCheckEnabled",
        "portUnification",
        "quorum.auth.enableSasl",
        "quorum.auth.learnerRequireSasl",
        "quorum.auth.serverRequireSasl",
        "quorumListenOnAllIPs",
        "reconfigEnabled",
        "sslQuorum",
        "sslQuorumReloadCertFiles",
        "standaloneEnabled",
        "syncEnabled",
    }
)


PURGE_INTERVAL_KEY = "autopurge.purgeInterval"
_INTERVAL = re.compile(r"(.*?)(ms|MS|[smhdSMHD]?)", re.DOTALL)
_MS_PER_UNIT = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}


def parse_purge_interval(setting: JavaProperty) -> int:
    """Return the interval in milliseconds. A value without a unit is in hours (``Time.parseTimeInterval``)."""
    match = _INTERVAL.fullmatch(setting.trimmed)
    number, unit = match.groups() if match else ("", "")
    return setting.parse_int(number, bits=32) * _MS_PER_UNIT[unit.lower() or "h"]


def check_settings(properties: dict[str, JavaProperty]) -> None:
    """Raise `UsageError` for the first setting whose value ZooKeeper would reject."""
    for key, setting in properties.items():
        if key in INT_KEYS or key in LONG_KEYS:
            number = setting.parse_int(setting.trimmed, bits=32 if key in INT_KEYS else 64)
            if key == "electionAlg" and number != 3:
                raise setting.make_error("only the value 3 is supported", hint="remove the line")
            if key == "tickTime" and number == 0:
                raise setting.make_error("must not be 0")
        elif key == PURGE_INTERVAL_KEY:
            parse_purge_interval(setting)
        elif key in BOOLEAN_KEYS:
            setting.parse_bool()
        elif key == "peerType" and setting.trimmed.lower() not in ("observer", "participant"):
            raise setting.make_error(
                f"unknown peer type {setting.value!r}", hint="use participant or observer"
            )
