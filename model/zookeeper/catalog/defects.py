"""The row types of the bug catalog: known bugs and mutants."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from zabcheck.model.formatting import format_count, join_with_and
from zabcheck.model.zookeeper.catalog.versions import (
    MASTER,
    NEWEST_RELEASE,
    close_ranges,
    format_ranges,
    is_in_ranges,
    list_fix_releases,
    list_upgrade_targets,
    version_key,
)

MAX_LISTED_RELEASES = 4  # more would not fit on a line of a result
JIRA_URL = "https://issues.apache.org/jira/browse/"
# The base bounds of the defects that need a membership change.
ONE_RECONFIG = {"reconfigurations": 1, "transactions": 0, "grain": "coarse", "discovery": "coarse"}


class Harm(StrEnum):
    """The worst consequence of a bug for ZooKeeper's users, most severe first. The values appear in JSON."""

    WRITE_LOST = "a write is lost"
    FAILED_WRITE_RETURNS = "a failed write returns"
    SERVERS_DIVERGE = "servers differ"
    NO_LEADER = "no leader"
    SERVER_FAILS = "a server fails"
    STALE_READ = "a stale read"

    @property
    def label(self) -> str:
        """The noun phrase that text output uses."""
        return HARM_LABELS[self]


HARM_LABELS = {
    Harm.WRITE_LOST: "lost write",
    Harm.FAILED_WRITE_RETURNS: "discarded write reappears",
    Harm.SERVERS_DIVERGE: "servers diverge",
    Harm.NO_LEADER: "no working leader",
    Harm.SERVER_FAILS: "server failure",
    Harm.STALE_READ: "stale read",
}
# The harms that persist after all servers are running again.
DATA_HARMS = (Harm.WRITE_LOST, Harm.FAILED_WRITE_RETURNS, Harm.SERVERS_DIVERGE)


class Fault(StrEnum):
    """An event that ZooKeeper must tolerate. A clean restart or an election is none. The values appear in JSON."""

    CRASH = "crash"
    DISCONNECT = "lost connection"  # by a timeout, a reset or a partition
    DISK_ERROR = "disk error"
    POWER_LOSS = "power loss"


class Feature(StrEnum):
    """An optional part of ZooKeeper that a zoo.cfg can turn off. The values appear in JSON."""

    RECONFIG = "reconfig"
    OBSERVERS = "observers"
    OBSERVER_MASTERS = "observerMasterPort"
    RESTORE = "restore"  # the admin command


CRASH, DISCONNECT, DISK_ERROR, POWER_LOSS = Fault
NO_ACTION = "none known"
# A plain rolling upgrade can lose znodes by replay-unlinks-znode and by torn-multi.
UPGRADE_STEPS = (
    "Stop the clients, and run `zabcheck validate DIR --release NEW` on a copy of all servers' data and zoo.cfg "
    "before each start. Follow all its advice"
)


@dataclass(frozen=True, kw_only=True)
class Defect:
    """A bug or mutant: the switch values that inject it, and the bounds and properties that expose it."""

    name: str
    title: str  # the cause, short enough for one row of `zabcheck bugs` or `zabcheck variants`
    sentence: str  # the cause
    switches: Mapping[str, Any]  # the fields of `Switches` that differ from release "fixed"
    # The smallest known bounds that expose the defect when all other bugs are fixed, as fields of `Scope`.
    needs: Mapping[str, Any] = field(default_factory=dict)
    caught_by: tuple[str, ...] = ()  # the violated properties, most informative first
    source: str = ""  # the Java methods involved, and duplicate JIRA issues


@dataclass(frozen=True, kw_only=True)
class HarmlessMutant(Defect):
    """A mutant that violates no property, with the reason why."""

    reason: str


@dataclass(frozen=True, kw_only=True)
class Bug(Defect):
    """A defect in released versions of ZooKeeper."""

    # Version ranges, in the syntax of `is_in_ranges`. Where JIRA and the repository's tags disagree, the tags win.
    affects: str
    harm: Harm
    trigger: str  # the events that lead to the bug, for operators
    faults: tuple[Fault, ...] = ()  # the fewest that are known to cause the harm
    precondition: str = ""  # what else the harm needs
    feature: Feature | None = None  # without which the bug cannot occur
    action: str = NO_ACTION  # besides an upgrade; it has been carried out on real servers
    sign: str = ""  # known symptoms in logs and recordings
    # The releases on which real servers showed the bug. Required for a bug without a JIRA issue.
    reproduced_on: tuple[str, ...] = ()
    upstream_status: str = "not reported upstream"  # of a bug without a JIRA issue
    # Each switch is one part of the fix, so setting any one of them enables the bug.
    any_switch_injects: bool = False

    @property
    def requirements(self) -> str:
        """The faults and the precondition, such as ``2 crashes; a lagging follower``."""
        counts = [format_count(count, fault) for fault, count in Counter(self.faults).items()]
        return f"{join_with_and(counts) or 'no fault'}; {self.precondition}"

    @property
    def harms_data(self) -> bool:
        return self.harm in DATA_HARMS

    @property
    def fixed_in(self) -> tuple[str, ...]:
        """The first fixed release of each affected release line; empty if no line has a fix."""
        return list_fix_releases(self.affects)

    @property
    def is_open(self) -> bool:
        """Whether the bug is still present on ``master``."""
        return is_in_ranges(MASTER, self.affects)

    @property
    def history(self) -> str:
        """The affected and the fixed releases, such as ``affects 3.9.0 and 3.9.1; fixed in 3.9.2``."""
        return f"affects {self.affected}; {self.describe_fix()}" if self.url else self.evidence

    @property
    def evidence(self) -> str:
        """The status of a bug that has no JIRA issue, and the releases on which it was reproduced."""
        releases = sorted(self.reproduced_on, key=version_key)
        summary = f"{len(releases)} releases from {releases[0]} to {releases[-1]}"
        listed = summary if len(releases) > MAX_LISTED_RELEASES else join_with_and(releases)
        return f"reproduced on {listed}; {self.upstream_status}"

    @property
    def url(self) -> str:
        """The JIRA URL, or an empty string for a bug that zabcheck found."""
        return JIRA_URL + self.name if self.name.startswith("ZOOKEEPER-") else ""

    @property
    def aliases(self) -> tuple[str, ...]:
        """The other JIRA issues that report this bug or shipped its fix."""
        return tuple(word for word in self.source.split() if word.startswith("ZOOKEEPER-"))

    @property
    def cataloged_ranges(self) -> str:
        """The ranges of `affects` without open ends, with a mark if no release has the fix."""
        return f"{close_ranges(self.affects)} (open)" if self.is_open else close_ranges(self.affects)

    @property
    def affected(self) -> str:
        """The affected releases, as prose."""
        return format_ranges(self.affects)

    def find_upgrade(self, release: str) -> str | None:
        """Return the nearest upgrade of ``release`` that lacks the bug."""
        targets = list_upgrade_targets(release)
        return next((name for name in targets if not is_in_ranges(name, self.affects)), None)

    def choose_action(self, release: str | None = None) -> str:
        """Return the `action`, or else the upgrade that fixes the bug, for a user of ``release`` or of any."""
        if release:
            target = self.find_upgrade(release)
        else:
            target = None if self.is_open else "the newest patch of a series with the fix"
        if target and self.action == NO_ACTION:
            return f"upgrade to {target}, but see Upgrade first"
        return self.action

    def describe_fix(self, after: str = "0") -> str:
        """Describe the cataloged releases later than ``after`` that fix the bug, or say that none does."""
        fixed = join_with_and([name for name in self.fixed_in if version_key(name) > version_key(after)])
        if fixed:
            return f"fixed in {fixed}{' but not in later release lines' * self.is_open}"
        return f"not fixed as of {NEWEST_RELEASE}" if self.is_open else "fixed on master"


@dataclass(frozen=True, kw_only=True)
class UnmodeledBug(Bug):
    """A known bug that no switch injects, with the reason why."""

    reason: str
    switches: Mapping[str, Any] = field(default_factory=dict)
