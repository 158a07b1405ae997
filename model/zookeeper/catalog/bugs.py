"""The catalog of ZooKeeper's known bugs and of mutants. Variants, release switches and listings derive from it.

To add a bug, add a switch to `switches.Switches`, read it in a handler, and add a row to `protocol_bugs` or
`reconfig_bugs`.
"""

from __future__ import annotations

from zabcheck.model.zookeeper.catalog.defects import Bug, Defect, Harm, HarmlessMutant
from zabcheck.model.zookeeper.catalog.mutants import MUTANTS
from zabcheck.model.zookeeper.catalog.protocol_bugs import PROTOCOL_BUGS
from zabcheck.model.zookeeper.catalog.reconfig_bugs import RECONFIG_BUGS

__all__ = [
    "BUGS",
    "DATA_HARMS",
    "HARMS",
    "MUTANTS",
    "UNMODELED_BUGS",
    "WIDER_BOUNDS",
    "Bug",
    "Defect",
    "Harm",
    "HarmlessMutant",
    "find_bug",
]

BUGS = (*PROTOCOL_BUGS, *RECONFIG_BUGS)

# Known reconfiguration bugs that no property can catch, each with the reason.
UNMODELED_BUGS = {
    "ZOOKEEPER-2080": "lock deadlock when a server restarts its election; the model has no locks",
    "ZOOKEEPER-2778": "lock deadlock while a server synchronizes; the model has no locks",
    "ZOOKEEPER-2746": "a server other than the designated leader is elected; this is legal, and only a test was wrong",
    "ZOOKEEPER-2819": "/zookeeper/config is stale after a rolling restart; the model has no znodes",
    "ZOOKEEPER-4708": "a leader mistakes its unresolved address for a new one; the model has no name resolution",
}

# For (bug, property): the bounds that this violation needs in addition to the bug's own `needs`.
WIDER_BOUNDS: dict[tuple[str, str], dict[str, int | str]] = {
    ("ZOOKEEPER-1136", "P1s"): {"crashes": 2},
    ("ZOOKEEPER-1136", "LeaderLogCompleteness"): {"crashes": 2},
    ("ZOOKEEPER-3911", "P1s"): {"crashes": 2},
    ("ZOOKEEPER-3911", "LeaderLogCompleteness"): {"crashes": 2},
    ("trunc-of-committed", "P1s"): {"crashes": 2},
}

# Most severe first.
HARMS = tuple(Harm)
# The harms that persist after all servers are running again.
DATA_HARMS = (Harm.WRITE_LOST, Harm.FAILED_WRITE_RETURNS, Harm.SERVERS_DIVERGE)


def find_bug(name: str) -> Bug | None:
    """Return the bug called ``name``, or the one that lists ``name`` as a duplicate issue in its ``source``."""
    return next((bug for bug in BUGS if name == bug.name or name in bug.source.split()), None)
