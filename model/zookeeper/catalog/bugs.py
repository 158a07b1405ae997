"""The catalog of ZooKeeper's known bugs and of mutants. Variants, release switches and listings derive from it.

docs/development/changes.md has the steps to add a bug.
"""

from zabcheck.model.zookeeper.catalog.defects import Bug, Defect, Harm, HarmlessMutant
from zabcheck.model.zookeeper.catalog.mutants import MUTANTS
from zabcheck.model.zookeeper.catalog.protocol_bugs import PROTOCOL_BUGS
from zabcheck.model.zookeeper.catalog.reconfig_bugs import RECONFIG_BUGS
from zabcheck.model.zookeeper.catalog.unmodeled_bugs import UNMODELED

__all__ = [
    "BUGS",
    "HARMS",
    "MUTANTS",
    "UNMODELED",
    "UNMODELED_BUGS",
    "WIDER_BOUNDS",
    "Bug",
    "Defect",
    "Harm",
    "HarmlessMutant",
    "find_bug",
    "find_bugs",
]

# The modeled bugs.
BUGS = (*PROTOCOL_BUGS, *RECONFIG_BUGS)

# The reason why each issue is not modeled. ZOOKEEPER-2746 has no row, because it is no bug in a server.
UNMODELED_BUGS = {bug.name: bug.reason for bug in UNMODELED} | {
    "ZOOKEEPER-2746": "a server other than the designated leader is elected; this is legal, and only a test was wrong"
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
_FOLDED_NAMES = [(bug, {name.casefold() for name in (bug.name, *bug.aliases)}) for bug in (*BUGS, *UNMODELED)]


def find_bugs(name: str) -> tuple[Bug, ...]:
    """Return the bugs, modeled or not, with this name or alias. A JIRA number needs no prefix, and case is ignored."""
    names = {name.casefold(), f"zookeeper-{name}"}
    return tuple(bug for bug, known in _FOLDED_NAMES if not names.isdisjoint(known))


def find_bug(name: str) -> Bug | None:
    """Return the first result of `find_bugs`, if any."""
    return next(iter(find_bugs(name)), None)
